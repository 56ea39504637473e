/* SPDX-License-Identifier: Apache-2.0 */
/* The hosts' BMCs: some answer whatever happens, some die with their host, some are
 * another host's; all are late at times. */
#include <inttypes.h>
#include <stdlib.h>

#include "tests/sim/sim.h"

#define OLD_STATUS_MS 30000u

/* What the BMC says of the machine that it belongs to. */
static bool seems_off(const struct sim *sim, unsigned index)
{
    const struct sim_host *machine = &sim->hosts[index];
    bool off = !sim_clone_bmc_powered(sim, index);
    if (sim->mutation == SIM_MUTATION_OLD_STATUS) {
        off |= machine->off_ms != 0 && sim->now_ms - machine->off_ms < OLD_STATUS_MS;
    }
    return off;
}

static void on_answer(struct sim *sim, struct sim_event *event)
{
    struct sim_host *host = &sim->hosts[event->host];
    const struct power_answer answer = {.question_id = event->a,
                                        .done = event->b != 0,
                                        .off = event->c != 0,
                                        .text = "no answer"};
    controller_power_answer(host->controller, host->view, &answer,
                            sim_local_ms(sim, event->host));
    sim_agent_wake(sim, event->host, sim->now_ms);
}

static void answer_later(struct sim *sim, const struct sim_event *question, bool done,
                         bool off)
{
    uint64_t delay_ms = sim_chance(sim, 20) ? sim_random(sim, 15000) : 50;
    struct sim_event *event =
        sim_at_host(sim, sim->now_ms + delay_ms, on_answer, question->host);
    event->agent_run = sim->hosts[question->host].agent_run;
    event->a = question->a;
    event->b = done;
    event->c = off;
}

/* A host may be switched off by others only when none of its VMs runs under a lease, and
 * nothing else would end what hangs there. */
static void check_off(struct sim *sim, unsigned index)
{
    if (!sim->hosts[index].no_watchdog && !sim_late_justifies_off(sim, index)) {
        sim_fail(sim, "invariant 4: h%u has a watchdog, and is switched off", index);
    }
    for (unsigned i = 0; i < SIM_VMMS_MAX; i++) {
        const struct sim_vmm *vmm = &sim->vmms[i];
        if (vmm->life != 0 && vmm->host == index && vmm->ha &&
            sim_vmm_executes(sim, vmm)) {
            sim_fail(sim,
                     "invariant 4: h%u is switched off while its VM %" PRIu64 " runs",
                     index, vmm->vm_id);
        }
    }
}

static void on_question(struct sim *sim, struct sim_event *event)
{
    struct sim_host *host = &sim->hosts[event->b];
    bool other = host->bmc == SIM_BMC_OTHER;
    unsigned machine = (unsigned)(event->b + other) % sim->host_count;
    bool powered = sim_clone_bmc_powered(sim, machine);
    bool dead = host->bmc == SIM_BMC_WITH_HOST && !powered;
    if (dead || sim_chance(sim, 10)) {
        answer_later(sim, event, false, sim_chance(sim, 50));
        return;
    }
    if (event->c == POWER_ACTION_OFF && powered) {
        machine = sim->hosts[machine].moves != 0 ? SIM_FIRST : machine;
        check_off(sim, machine);
        sim_power_off(sim, machine, "its BMC");
        answer_later(sim, event, true, true);
        return;
    }
    answer_later(sim, event, true, seems_off(sim, machine));
}

void sim_power_ask(struct sim *sim, unsigned host, uint64_t question_id,
                   const Drover__HostPower *power, enum power_action action)
{
    unsigned asked = (unsigned)strtoul(power->options[0]->value, NULL, 10);
    sim_trace(sim, "h%u asks the BMC of h%u for %d", host, asked, (int)action);
    struct sim_event *event =
        sim_at_host(sim, sim->now_ms + 1 + sim_random(sim, 20), on_question, host);
    event->a = question_id;
    event->b = asked;
    event->c = action;
}

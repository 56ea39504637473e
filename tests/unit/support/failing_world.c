/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/support/failing_world.h"

#include <stdio.h>

#include "consensus/commands/command.h"
#include "node-agent/decide/leader/controller.h"
#include "tests/unit/support/unit.h"

#define LEADER 1u
#define TERM   1u

#define RETURN_APPLIED(f, member, case_, order)                                                                        \
    Drover__Command command = DROVER__COMMAND__INIT;                                                                   \
    command.what_case = DROVER__COMMAND__WHAT_##case_;                                                                 \
    command.member = (order);                                                                                          \
    return world_apply(&(f)->world, &command)

static void propose(void *owner, uint64_t proposal_id, const Drover__Command *command)
{
    struct failing_world *f = owner;
    assert_true(f->proposal_count < FAILING_WORLD_PROPOSALS);
    f->proposal_ids[f->proposal_count] = proposal_id;
    assert_int_equal(command_encode(command, &f->proposals[f->proposal_count++]), 0);
}

static void send_confirm(void *owner, uint64_t host_id, const Drover__ConfirmRequest *request)
{
    struct failing_world *f = owner;
    (void)host_id;
    f->round = request->round;
}

static void send_lease_reply(void *owner, uint64_t host_id, const Drover__LeaseReply *reply)
{
    (void)owner;
    (void)host_id;
    assert_true(reply->granted);
}

static unsigned voters(void *owner, uint64_t *ret_ids, unsigned size)
{
    (void)owner;
    (void)size;
    ret_ids[0] = LEADER;
    return 1;
}

static void note(void *owner, const char *text)
{
    (void)owner;
    (void)text;
}

void failing_world_init(struct failing_world *f, unsigned host_count, uint32_t lease_ms)
{
    static const struct controller_ops ops = {.propose = propose,
                                              .send_confirm = send_confirm,
                                              .send_lease_reply = send_lease_reply,
                                              .voters = voters,
                                              .note = note};
    *f = (struct failing_world){.host_count = host_count, .now_ms = 1};
    world_init(&f->world);
    world_hosts(&f->world, host_count);
    assert_int_equal(timing_from_lease(lease_ms, &f->timing, NULL), 0);
    assert_int_equal(controller_create(&f->timing, LEADER, &ops, f, &f->controller), 0);
    controller_lead(f->controller, TERM, f->now_ms);
}

void failing_world_done(struct failing_world *f)
{
    controller_free(f->controller);
    world_done(&f->world);
}

static int create_vm(struct failing_world *f, Drover__VmCreate *order)
{
    RETURN_APPLIED(f, vm_create, VM_CREATE, order);
}

uint64_t failing_world_vm(struct failing_world *f, uint64_t host_id)
{
    return failing_world_vm_on(f, host_id, NULL);
}

uint64_t failing_world_vm_on(struct failing_world *f, uint64_t host_id, const char *disk_name)
{
    Drover__DiskSpec disk = DROVER__DISK_SPEC__INIT, *disks = &disk;
    char name[16], kernel[] = "/k";
    Drover__NicSpec nic = DROVER__NIC_SPEC__INIT, *nics = &nic;
    Drover__VmSpec spec = DROVER__VM_SPEC__INIT;
    Drover__VmCreate create = DROVER__VM_CREATE__INIT;
    assert_true(f->vm_count < FAILING_WORLD_VMS);
    (void)snprintf(name, sizeof(name), "vm%u", ++f->vm_count);
    spec.name = name;
    spec.kernel = kernel;
    spec.memory_bytes = 128 * MIB;
    spec.cpus = 1;
    spec.ha = true;
    spec.n_nics = 1;
    spec.nics = &nics;
    disk.disk = (char *)(uintptr_t)disk_name;
    spec.n_disks = disk_name != NULL;
    spec.disks = &disks;
    create.spec = &spec;
    create.wanted = DROVER__VM_WANTED__VM_WANTED_RUNNING;
    assert_done(create_vm(f, &create));
    if (host_id != 0) {
        assert_done(world_assign(&f->world, f->vm_count, host_id));
    }
    return f->vm_count;
}

static void renew(struct failing_world *f, uint64_t host_id)
{
    Drover__VmStatus statuses[FAILING_WORLD_VMS], *pointers[FAILING_WORLD_VMS];
    Drover__LeaseRequest request = DROVER__LEASE_REQUEST__INIT;
    Drover__ConfirmReply reply = DROVER__CONFIRM_REPLY__INIT;
    request.level = LEVEL_NEWEST;
    request.host_id = host_id;
    request.boot_id = world_host(&f->world, host_id)->boot_id;
    request.incarnation = world_host(&f->world, host_id)->incarnation;
    request.sequence = ++f->sequence;
    request.unix_ms = f->world.now_unix_ms;
    request.vms = pointers;
    for (unsigned id = 1; id <= f->vm_count; id++) {
        const Drover__VmRecord *vm = world_vm(&f->world, id);
        if (vm->owner_host_id == host_id) {
            Drover__VmStatus *status = pointers[request.n_vms] = &statuses[request.n_vms];
            request.n_vms++;
            drover__vm_status__init(status);
            status->vm_id = id;
            status->epoch = vm->epoch;
            status->run_state = DROVER__VM_RUN_STATE__VM_RUN_RUNNING;
        }
    }
    controller_lease_request(f->controller, f->world.state, &request, f->now_ms);
    reply.term = TERM;
    reply.round = f->round;
    reply.voter_id = LEADER;
    reply.confirmed = true;
    controller_confirm_reply(f->controller, f->world.state, &reply, f->now_ms);
}

static void commit(struct failing_world *f)
{
    for (unsigned i = 0; i < f->proposal_count; i++) {
        Drover__Command *command = drover__command__unpack(NULL, f->proposals[i].size, f->proposals[i].data);
        assert_non_null(command);
        controller_proposal_done(f->controller, f->proposal_ids[i], world_apply(&f->world, command), f->now_ms);
        drover__command__free_unpacked(command, NULL);
        buffer_done(&f->proposals[i]);
    }
    f->proposal_count = 0;
}

static void run_vm(struct failing_world *f, uint64_t id)
{
    const Drover__VmRecord *vm = world_vm(&f->world, id);
    if (vm->migration == NULL) {
        if (vm->owner_host_id != 0 && vm->started_epoch != vm->epoch) {
            assert_done(world_started(&f->world, id, vm->epoch, vm->owner_host_id));
        }
    } else if (f->arrives_ms[id] == 0) {
        f->arrives_ms[id] = f->now_ms + f->timing.lease_ms;
        f->migrations++;
        if (f->begun != NULL) {
            f->begun(f->owner, vm);
        }
        assert_done(world_ready(&f->world, id));
    } else if (f->now_ms >= f->arrives_ms[id]) {
        f->arrives_ms[id] = 0;
        assert_done(f->migrations_fail
                        ? world_abort(&f->world, id, DROVER__MIGRATION_ABORT_BY__MIGRATION_ABORT_BY_SOURCE)
                        : world_migrated(&f->world, id));
    }
}

void failing_world_pass(struct failing_world *f, uint64_t ms)
{
    for (uint64_t until_ms = f->now_ms + ms; f->now_ms < until_ms;) {
        f->now_ms += f->timing.renew_ms;
        f->world.now_unix_ms += f->timing.renew_ms;
        for (unsigned id = 1; id <= f->host_count; id++) {
            if (id != f->silent_id) {
                renew(f, id);
            }
        }
        (void)controller_tick(f->controller, f->world.state, f->now_ms); /* it is called at each renewal */
        commit(f);
        for (unsigned id = 1; id <= f->vm_count; id++) {
            run_vm(f, id);
        }
    }
}

unsigned failing_world_count(const struct failing_world *f, uint64_t host_id)
{
    unsigned count = 0;
    for (unsigned id = 1; id <= f->vm_count; id++) {
        count += world_vm(&f->world, id)->owner_host_id == host_id;
    }
    return count;
}

int failing_world_fault(struct failing_world *f, uint64_t host_id, Drover__HostFault fault, bool severe)
{
    char key[16], word[] = "part", text[] = "has failed";
    Drover__Ailment ailment = DROVER__AILMENT__INIT, *ailments = &ailment;
    Drover__HostHealth health = DROVER__HOST_HEALTH__INIT;
    (void)snprintf(key, sizeof(key), "%d", fault);
    ailment.key = key;
    ailment.kind = ailment.part = ailment.advice = word;
    ailment.text = text;
    ailment.fault = fault;
    ailment.severe = severe;
    health.host_id = host_id;
    health.incarnation = world_host(&f->world, host_id)->incarnation;
    health.cleared_index = world_host(&f->world, host_id)->cleared_index;
    health.n_ailments = fault != DROVER__HOST_FAULT__HOST_FAULT_UNSPECIFIED;
    health.ailments = &ailments;
    RETURN_APPLIED(f, host_health, HOST_HEALTH, &health);
}

int failing_world_uplink(struct failing_world *f, uint64_t host_id, Drover__UplinkState state)
{
    char bridge[] = "br0", port[] = "eth0";
    Drover__Uplink uplink = DROVER__UPLINK__INIT, *uplinks = &uplink;
    Drover__HostUplinks report = DROVER__HOST_UPLINKS__INIT;
    uplink.bridge = report.default_bridge = bridge;
    uplink.port = port;
    uplink.state = state;
    report.host_id = host_id;
    report.incarnation = world_host(&f->world, host_id)->incarnation;
    report.n_uplinks = 1;
    report.uplinks = &uplinks;
    RETURN_APPLIED(f, host_uplinks, HOST_UPLINKS, &report);
}

int failing_world_regrade(struct failing_world *f, uint64_t host_id, Drover__RegradeAction action)
{
    const Drover__HostGrading *grading = world_host(&f->world, host_id)->grading;
    Drover__HostRegrade order = DROVER__HOST_REGRADE__INIT;
    order.host_id = host_id;
    order.action = action;
    order.since_index = grading != NULL ? grading->since_index : 0;
    RETURN_APPLIED(f, host_regrade, HOST_REGRADE, &order);
}

int failing_world_set(struct failing_world *f, Drover__ClusterSetting setting, uint64_t value)
{
    Drover__ClusterSet order = DROVER__CLUSTER_SET__INIT;
    order.setting = setting;
    order.value = value;
    RETURN_APPLIED(f, cluster_set, CLUSTER_SET, &order);
}

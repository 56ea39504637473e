/* SPDX-License-Identifier: Apache-2.0 */
/* Requests to the leader's API. Each has its own API core, whose caches would follow the real clock. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "node-agent/api/core/api_core.h"
#include "node-agent/decide/leader/controller.h"
#include "tests/sim/pairs/pairs.h"
#include "tests/unit/node-agent/api/fake_backend.h"

#define TURNS 20u /* of the loop, for a request */

struct exchange {
    struct fake_backend backend; /* first, for the operations that stay the fake's */
    struct pairs *sim;
    api_committed committed;
    api_done confirmed;
    void *request;
    bool applied;
    unsigned status;
    json_t *answer;
};

static struct pairs *sim_of(void *owner)
{
    return ((struct exchange *)owner)->sim;
}

static uint64_t unix_ms(void *owner)
{
    return sim_of(owner)->world.now_unix_ms;
}

static const Drover__VmStatus *observed(void *owner, uint64_t vm_id, uint64_t *ret_host_id, uint64_t *ret_at_ms)
{
    return controller_observed(sim_of(owner)->controller, vm_id, ret_host_id, ret_at_ms);
}

static bool host_usable(void *owner, uint64_t host_id)
{
    return controller_host_usable(sim_of(owner)->controller, host_id, sim_of(owner)->now_ms);
}

static bool host_expected(void *owner, uint64_t host_id)
{
    return controller_host_expected(sim_of(owner)->controller, host_id, sim_of(owner)->now_ms);
}

static uint64_t host_silent_ms(void *owner, uint64_t host_id)
{
    return controller_host_silent_ms(sim_of(owner)->controller, host_id, sim_of(owner)->now_ms);
}

static int propose(void *owner, const Drover__Command *command, api_committed done, void *request, struct error *err)
{
    struct exchange *exchange = owner;
    exchange->applied = pairs_apply(exchange->sim, command) == 0;
    exchange->committed = done;
    exchange->request = request;
    return 0;
}

static int confirm(void *owner, api_done done, void *request, struct error *err)
{
    struct exchange *exchange = owner;
    exchange->confirmed = done;
    exchange->request = request;
    return 0;
}

static void deliver(struct exchange *exchange)
{
    api_committed committed = exchange->committed;
    api_done confirmed = exchange->confirmed;
    exchange->committed = NULL;
    exchange->confirmed = NULL;
    if (committed != NULL) {
        struct error outcome = apply_result_error(&exchange->sim->world.result);
        committed(exchange->request, &outcome, exchange->sim->world.result.result_id);
    } else if (confirmed != NULL) {
        confirmed(exchange->request, 0, "", 0);
    }
}

static void on_answer(void *request, unsigned status, const char *body, size_t size)
{
    struct exchange *exchange = request;
    exchange->status = status;
    exchange->answer = json_loadb(body, size, 0, NULL);
    CHECK(exchange->answer != NULL);
    if (exchange->sim->trace && status >= 300) {
        (void)printf("refused: %.*s\n", (int)size, body);
    }
}

static void on_closed(void *owner)
{
}

static void serve(struct exchange *exchange, const struct api_incoming *incoming)
{
    struct api_backend ops = fake_backend_ops;
    struct api_core *core = NULL;
    struct api_call *call = NULL;
    uv_loop_t loop;
    ops.unix_ms = unix_ms;
    ops.observed = observed;
    ops.host_usable = host_usable;
    ops.host_expected = host_expected;
    ops.host_silent_ms = ops.host_unleased_ms = host_silent_ms;
    ops.propose = propose;
    ops.confirm = confirm;
    CHECK(uv_loop_init(&loop) == 0 && api_core_create(&loop, &ops, exchange, &core) == 0);
    CHECK(api_core_serve(core, incoming, on_answer, exchange, &call) == 0);
    for (unsigned turn = 0; exchange->answer == NULL && turn < TURNS; turn++) {
        (void)uv_run(&loop, UV_RUN_NOWAIT);
        deliver(exchange);
    }
    if (exchange->answer == NULL) { /* it waits for the hosts, by the real clock: the client gives up */
        api_call_cancel(call);
        exchange->status = exchange->applied ? 202 : 504;
        exchange->answer = json_object();
    }
    api_core_close(core, on_closed, NULL);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    api_core_free(core);
    CHECK(uv_loop_close(&loop) == 0);
}

json_t *pairs_ask(struct pairs *sim, const char *format, ...)
{
    char line[4096], method[8], path[128] = "/api/v1";
    int used = 0;
    va_list arguments;
    va_start(arguments, format);
    CHECK(vsnprintf(line, sizeof(line), format, arguments) < (int)sizeof(line));
    va_end(arguments);
    for (char *quote = line; (quote = strchr(quote, '\'')) != NULL;) {
        *quote = '"';
    }
    CHECK(sscanf(line, "%7s %100s %n", method, path + strlen(path), &used) == 2);
    if (sim->trace && strcmp(method, "GET") != 0) {
        (void)printf("%.150s\n", line);
    }
    struct exchange exchange = {.sim = sim, .backend.state = sim->world.state};
    exchange.backend.self = (struct api_self){.host_id = PAIRS_LEADER,
                                              .leader_host_id = PAIRS_LEADER,
                                              .term = sim->term,
                                              .leads = true,
                                              .shutdown_move_s = 60,
                                              .shutdown_stop_s = 60};
    serve(&exchange, &(struct api_incoming){
                         .method = method, .path = path, .body = line + used, .body_size = strlen(line + used)});
    if (exchange.status >= 300) {
        json_decref(exchange.answer);
        return NULL;
    }
    return exchange.answer;
}

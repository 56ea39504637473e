/* SPDX-License-Identifier: Apache-2.0 */
/* /nodes/NAME/power and /fence: who switches a host off. */
#include <stdlib.h>
#include <string.h>

#include "consensus/state/cluster_state.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_shared.h"
#include "node-agent/api/host/host_handlers.h"
#include "node-agent/api/json/json_reader.h"

static void propose_power(struct api_call *call, uint64_t host_id,
                          Drover__HostPower *power)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__HostSetPower set = DROVER__HOST_SET_POWER__INIT;
    set.host_id = host_id;
    set.power = power;
    command.what_case = DROVER__COMMAND__WHAT_HOST_SET_POWER;
    command.host_set_power = &set;
    api_propose(call, &command, api_node_drained);
}

/* Options that hold passwords, whatever the caller says. */
static bool is_secret(const char *name)
{
    return strstr(name, "passw") != NULL || strstr(name, "secret") != NULL ||
           strstr(name, "token") != NULL || strcmp(name, "community") == 0 ||
           strcmp(name, "hexadecimal_kg") == 0 || strcmp(name, "hexadecimal-kg") == 0;
}

static int read_options(const json_t *list, Drover__PowerOption *options, struct error *err)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        char where[32];
        struct json_reader reader;
        (void)snprintf(where, sizeof(where), "options[%zu].", i);
        json_reader_init(&reader, json_array_get(list, i), where, err);
        json_reader_require(&reader, "name");
        drover__power_option__init(&options[i]);
        const char *name = json_reader_text(&reader, "name", "");
        options[i].name = (char *)(uintptr_t)name; /* only packed from */
        options[i].value = (char *)(uintptr_t)json_reader_text(&reader, "value", "");
        options[i].secret = json_reader_bool(&reader, "secret", false) || is_secret(name);
        int rv = json_reader_end(&reader);
        if (rv != 0) {
            return rv;
        }
    }
    return 0;
}

void api_power_set(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    Drover__PowerOption options[LIMIT_POWER_OPTIONS];
    Drover__PowerOption *pointers[LIMIT_POWER_OPTIONS];
    Drover__HostPower power = DROVER__HOST_POWER__INIT;
    api_reader_init(&reader, call, &err);
    json_reader_require(&reader, "agent");
    power.agent = (char *)(uintptr_t)json_reader_text(&reader, "agent", "");
    const json_t *list = json_reader_array(&reader, "options", LIMIT_POWER_OPTIONS);
    int rv = json_reader_end(&reader);
    rv = rv != 0 ? rv : read_options(list, options, &err);
    if (rv != 0) {
        api_fail_err(call, &err);
        return;
    }
    const Drover__HostRecord *host = api_node_named(call);
    if (host == NULL) {
        return;
    }
    power.n_options = json_array_size(list);
    power.options = pointers;
    for (size_t i = 0; i < power.n_options; i++) {
        pointers[i] = &options[i];
    }
    propose_power(call, host->host_id, &power);
}

void api_power_remove(struct api_call *call)
{
    const Drover__HostRecord *host = api_node_named(call);
    if (host != NULL) {
        propose_power(call, host->host_id, NULL);
    }
}

static void order(struct api_call *call, enum api_power_order order)
{
    struct error err = {0};
    const Drover__HostRecord *host = api_node_named(call);
    if (host == NULL) {
        return;
    }
    int rv = call->core->backend->power(call->core->owner, host->host_id, order, &err);
    if (rv != 0) {
        api_fail_untouched(call, rv, &err);
        return;
    }
    api_host_answer(call, 202);
}

void api_power_test(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    api_reader_init(&reader, call, &err);
    bool cycle = json_reader_bool(&reader, "power_cycle", false);
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
        return;
    }
    order(call, cycle ? API_POWER_TEST_CYCLE : API_POWER_TEST);
}

void api_power_fence(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    api_reader_init(&reader, call, &err);
    (void)json_reader_bool(&reader, "confirm_off", false); /* which is another request */
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
        return;
    }
    order(call, API_POWER_FENCE);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* /bridge: how VMs on the host that is asked reach its network. */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "consensus/state/cluster_state.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/host/api_child.h"
#include "node-agent/api/host/host_handlers.h"
#include "node-agent/api/json/json_reader.h"
#include "node-agent/network/nics.h"

#define POLL_MS      200u
#define NAME_DEFAULT "br0"

static json_t *shown(const char *text)
{
    char bridge[IFNAMSIZ] = "", card[IFNAMSIZ] = "";
    bool has_bridge = nics_bridge_find(bridge);
    bool has_card = nics_default(card);
    return json_pack("{s:s?, s:s?, s:s}", "bridge", has_bridge ? bridge : NULL, "card",
                     has_card ? card : NULL, "text", text);
}

void api_bridge_show(struct api_call *call)
{
    api_finish(call, 200, shown(""));
}

/* The program that makes it, which goes to the background at once; its words come by the pipe. */
static void start(struct api_call *call, struct api_child *child, const char *bridge, const char *card)
{
    const char *argv[5 + LIMIT_HOSTS] = {"droverd", "--make-bridge", bridge, card};
    size_t count = 4;
    const Drover__ClusterState *view =
        api_self_of(call).host_id != 0 ? cluster_state_view(api_state(call)) : NULL;
    for (size_t i = 0; view != NULL && i < view->n_hosts; i++) {
        if (view->hosts[i]->host_id != api_self_of(call).host_id && count < 4 + LIMIT_HOSTS) {
            argv[count++] = view->hosts[i]->address;
        }
    }
    api_child_start(call, child, argv, PROCESS_PIPE);
}

static void read_word(struct api_call *call, const struct api_child *child)
{
    char text[ERROR_TEXT_SIZE * 2] = "";
    if (child->error != 0) {
        api_refuse(call, child->error, "program_start_failed", "cannot start the bridge setup");
        return;
    }
    ssize_t got = child->starting != NULL ? 0 : read(child->fd, text, sizeof(text) - 1);
    if (child->starting != NULL || (got < 0 && errno == EAGAIN)) {
        api_wait(call, clock_now_ms() + POLL_MS);
    } else if (got > 0 && text[0] == '+') {
        api_finish(call, 200, shown(text + 1));
    } else {
        api_refuse(call, DROVER_EWRONGSTATE, "bridge_setup_failed", "%s",
                   got > 0 ? text + 1 : "the bridge setup exited without a result: see 'ip link'");
    }
}

void api_bridge_make(struct api_call *call)
{
    struct api_child *child = api_child_of(call);
    if (child == NULL) {
        return;
    }
    if (child->fd != 0) {
        read_word(call, child);
        return;
    }
    struct error err = {0};
    struct json_reader reader;
    char card[IFNAMSIZ] = "";
    api_reader_init(&reader, call, &err);
    const char *name = json_reader_text(&reader, "name", NAME_DEFAULT);
    const char *given = json_reader_text(&reader, "card", "");
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
        return;
    }
    const char *forbidden = " /:%";
    if (name[0] == '\0' || name[0] == '-' || name[0] == '.' || strlen(name) >= IFNAMSIZ ||
        strpbrk(name, forbidden) != NULL) {
        api_refuse_field(call, DROVER_EBADINPUT, "name_invalid", "name",
                         "name: specify a bridge name of 1 to 15 characters, such as br0");
        return;
    }
    if (given[0] != '\0' ? strlen(given) >= IFNAMSIZ || if_nametoindex(given) == 0 : !nics_default(card)) {
        api_refuse_field(call, DROVER_EBADINPUT, "bridge_uplink_invalid", ERROR_CERTAIN "card",
                         "card: specify the NIC that connects this host (see 'ip address')");
        return;
    }
    start(call, child, name, given[0] != '\0' ? given : card);
    read_word(call, child);
}

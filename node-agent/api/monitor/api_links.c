/* SPDX-License-Identifier: Apache-2.0 */
/* /cluster/links: who sees whom, and what is likely to be at fault where one does not. */
#include "base/clock.h"
#include "consensus/state/cluster_state.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_shared.h"
#include "node-agent/api/monitor/monitor_handlers.h"
#include "node-agent/links/link_table.h"

static json_t *json_known(bool known, json_int_t value)
{
    return known ? json_integer(value) : json_null();
}

/* With direct cables, each link of a host has its own address and speed. */
static void set_migration_ends(json_t *link, const Drover__HostRecord *one, const Drover__HostRecord *other)
{
    const Drover__HostNetwork *near = link_table_migration_end(one, other), *far = link_table_migration_end(other, one);
    uint32_t mbits = near->mbits < far->mbits ? near->mbits : far->mbits;
    (void)json_object_set_new(link, "addresses", json_pack("[s, s]", near->ip, far->ip));
    (void)json_object_set_new(link, "mbits", json_known(mbits != 0, mbits));
}

static void add_pairs(json_t *list, const struct cluster_state *state, const struct link_view *view, unsigned network)
{
    for (size_t i = 0; i < view->count; i++) {
        for (size_t j = i + 1; j < view->count; j++) {
            const struct link_pair *pair = &view->pairs[i][j];
            bool heard = pair->state == LINK_HEARD;
            (void)json_array_append_new(list,
                                        json_pack("{s:[s, s], s:i, s:s, s:o, s:o, s:o}", "nodes", view->hosts[i].name,
                                                  view->hosts[j].name, "network", (int)network + 1, "state",
                                                  heard                        ? "up"
                                                  : pair->state == LINK_SILENT ? "cut"
                                                                               : "unknown",
                                                  "round_trip_us", json_known(heard, pair->round_trip_us),
                                                  "lost_permille", json_known(heard, pair->lost_permille), "mbits",
                                                  json_known(pair->mbits != 0, pair->mbits)));
            if (network == LINK_MIGRATION) {
                set_migration_ends(json_array_get(list, json_array_size(list) - 1),
                                   cluster_state_host_by_name(state, view->hosts[i].name),
                                   cluster_state_host_by_name(state, view->hosts[j].name));
            }
        }
    }
}

static void add_causes(json_t *list, const struct link_view *view, unsigned network)
{
    char text[LINK_JUDGE_TEXT_SIZE];
    bool (*const judges[])(const struct link_view *, char *) = {link_judge_cut, link_judge_missed, link_judge_lossy};
    for (size_t i = 0; i < sizeof(judges) / sizeof(judges[0]); i++) {
        if (judges[i](view, text)) {
            (void)json_array_append_new(list,
                                        json_pack("{s:i, s:o}", "network", (int)network + 1, "text", json_text(text)));
        }
    }
}

static unsigned count_networks(const struct api_call *call, const struct link_table *table)
{
    struct link_view view;
    unsigned networks = 1;
    for (unsigned network = 1; table != NULL && network < LINK_NETWORKS; network++) {
        link_table_view(table, cluster_state_view(api_state(call)), network, clock_now_ms(), &view);
        networks = view.count > 1 ? network + 1 : networks;
    }
    return networks;
}

json_t *api_links_cut(const struct api_call *call)
{
    const struct api_core *core = call->core;
    const struct link_table *table = core->backend->links == NULL ? NULL : core->backend->links(core->owner);
    unsigned networks = count_networks(call, table);
    char text[LINK_JUDGE_TEXT_SIZE];
    struct link_view view;
    for (unsigned network = 0; table != NULL && network < networks; network++) {
        link_table_view(table, cluster_state_view(api_state(call)), network, clock_now_ms(), &view);
        view.only = networks == 1;
        if (link_judge_cut(&view, text)) {
            return view.only ? json_text(text) : json_sprintf("network %u: %s", network + 1, text);
        }
    }
    return json_null();
}

void api_links_show(struct api_call *call)
{
    const struct api_core *core = call->core;
    const struct link_table *table = core->backend->links == NULL ? NULL : core->backend->links(core->owner);
    const Drover__ClusterState *record = cluster_state_view(api_state(call));
    json_t *pairs = json_array(), *causes = json_array();
    struct link_view view;
    unsigned networks = count_networks(call, table);
    for (unsigned network = 0; table != NULL && network < LINK_NETWORKS; network++) {
        link_table_view(table, record, network, clock_now_ms(), &view);
        view.only = networks == 1;
        add_pairs(pairs, api_state(call), &view, network);
        add_causes(causes, &view, network);
    }
    if (table != NULL) { /* without causes, which assume a switch */
        link_table_view(table, record, LINK_MIGRATION, clock_now_ms(), &view);
        add_pairs(pairs, api_state(call), &view, LINK_MIGRATION);
    }
    api_finish(call, 200, json_pack("{s:i, s:o, s:o}", "networks", (int)networks, "links", pairs, "causes", causes));
}

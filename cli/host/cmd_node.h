/* SPDX-License-Identifier: Apache-2.0 */
/* Between the files of `drover node`. */
#ifndef DROVER_CLI_HOST_CMD_NODE_H
#define DROVER_CLI_HOST_CMD_NODE_H

#include "base/err.h"
#include "cli/core/cli.h"

extern const char cli_node_fence_help[];
int cli_node_fence(struct cli *cli, int argc, char **argv);
extern const char cli_node_address_help[];
int cli_node_address(struct cli *cli, int argc, char **argv);
extern const char cli_node_address2_help[];
int cli_node_address2(struct cli *cli, int argc, char **argv);
extern const char cli_node_bridge_help[];
int cli_node_bridge(struct cli *cli, int argc, char **argv);
/* After this host has become a member: makes the bridge if that is `wanted`, or if a person says so
 * now; nothing where there is one. */
int cli_node_bridge_offer(struct cli *cli, bool wanted);
extern const char cli_node_check_help[];
int cli_node_check(struct cli *cli, int argc, char **argv);
/* The part that takes no time, for a host that has just become a member: says only what is not good. */
void cli_node_check_quickly(struct cli *cli, bool witness);
extern const char cli_node_health_help[];
int cli_node_health(struct cli *cli, int argc, char **argv);
/* For a table: the host's grade, or that an uplink is down. */
const char *cli_node_grade_summary(const json_t *node);
/* The grade with its reason and its effect, and the uplinks. */
void cli_node_grade_print(const json_t *node, const char *indent);
extern const char cli_node_drain_help[];
extern const char cli_node_reboot_help[];
int cli_node_reboot(struct cli *cli, int argc, char **argv);
extern const char cli_node_shutdown_help[];
int cli_node_drain(struct cli *cli, int argc, char **argv);
int cli_node_undrain(struct cli *cli, int argc, char **argv);
extern const char cli_node_maintenance_help[];
int cli_node_maintenance(struct cli *cli, int argc, char **argv);
int cli_node_shutdown(struct cli *cli, int argc, char **argv);
/* The same for this host, without the cluster: VMs do not move. `answers`: its droverd does. */
int cli_shutdown_alone(struct cli *cli, const char *name, uint64_t stop_s, bool answers);
/* Warns on stderr, unless with --json, if the cluster has no quorum without the host. */
void cli_node_warn_of_quorum(const struct cli *cli, const char *name);
/* Fails if VMs could not run without that host. */
int cli_node_check_quorum(struct cli *cli, const char *name);
/* Waits as long as an election may take. */
bool cli_has_leader(struct cli *cli);
/* Prints a host, as JSON or for people. Takes `node`. Returns CLI_OK. */
int cli_node_show_answer(struct cli *cli, json_t *node);

/* What keeps a host from being empty. */
struct cli_remainder {
    size_t count;
    bool stuck;                 /* no other host can take any of these */
    char text[ERROR_TEXT_SIZE]; /* for people */
};
void cli_remainder_read(const json_t *node, struct cli_remainder *ret_remainder);
/* Unless it is what was told before. */
void cli_remainder_tell(const struct cli *cli, const char *name,
                        const struct cli_remainder *now,
                        const struct cli_remainder *before);

#endif

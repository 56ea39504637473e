/* SPDX-License-Identifier: Apache-2.0 */
/* Between the files of `droverd --check`. */
#ifndef DROVER_NODE_AGENT_CHECK_PRIVATE_H
#define DROVER_NODE_AGENT_CHECK_PRIVATE_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "node-agent/config/config.h"

#define CHECK_WITH_MAX  16u
#define CHECK_LINE_SIZE 256u

enum check_state { CHECK_GOOD, CHECK_WEAK, CHECK_BAD };

struct check {
    const char *root; /* "" outside of tests: where /proc, /sys and /etc are */
    bool quick;       /* only what takes no time */
    struct agent_config config;
    json_t *found;
};

/* One line: what is good, or what it means and what to do. */
void check_add(struct check *check, const char *what, enum check_state state, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
/* The first line of ROOT/FORMAT, without blanks around it; false: there is none. */
bool check_read_line(const struct check *check, char ret_line[CHECK_LINE_SIZE], const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* The program that has a file or socket open whose link in /proc is `link`: "nginx"; false: none. */
bool check_find_holder(const char *link, char ret_name[32]);
/* A tool's answer; as process_tool_run(), but -ENOENT is told by the caller. */
int check_ask_tool(const char *const arguments[], uint32_t limit_ms, char *ret_text, size_t size);

/* check_server.c: what belongs to the server itself */
void check_system(struct check *check);
void check_processor(struct check *check);
void check_memory(struct check *check);
void check_watchdog(struct check *check);
void check_bmc(struct check *check);
void check_clock(struct check *check);
void check_modules(struct check *check);
void check_kernel(struct check *check);
void check_drivers(struct check *check);
void check_firmware(struct check *check);
void check_encryption(struct check *check);

/* check_disk.c */
void check_room(struct check *check);
void check_flushes(struct check *check);
/* Rates droverd's last measurement, or else the directory that would hold a pool in a file. */
void check_pool(struct check *check);
/* One that is meant for the cluster's disks. Nothing on it changes: only what is empty is written to, with the zeros that are there. */
void check_device(struct check *check, const char *path);

/* check_network.c */
void check_links(struct check *check);
void check_own_name(struct check *check);
void check_own_ports(struct check *check);
/* Another server. `member`: its droverd must answer. `host`: "10.0.0.2", "n2.example.org:7400" */
void check_other(struct check *check, const char *host, bool member);
void check_migration_address(struct check *check);
/* A member's end of the migration network: "10.2.0.2:7400". */
void check_migration_peer(struct check *check, const char *address);

/* check_filter.c */
void check_filter(struct check *check);
/* Pure. `rules`: as `iptables -S` says them. Whether they keep one machine on `bridge` from another. */
bool check_filter_drops(const char *rules, const char *bridge);

#endif

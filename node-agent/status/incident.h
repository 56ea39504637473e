/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An incident answers four questions: what is affected, what the cluster is doing, how long that takes, and what an
 * administrator should do. Its texts are finished, so the web UI, the CLI and the alerts all say the same. Pure.
 */
#ifndef DROVER_NODE_AGENT_STATUS_INCIDENT_H
#define DROVER_NODE_AGENT_STATUS_INCIDENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/limits.h"

struct buffer;

#define INCIDENT_TEXT_SIZE   640
#define INCIDENT_LINES_MAX   7
#define INCIDENT_NAMES_SHOWN 6

/* Worst first. */
enum incident_kind {
    INCIDENT_QUORUM_LOST,
    INCIDENT_POWER_FAILURE,
    INCIDENT_HOST_DOWN,
    INCIDENT_VMS_UNAVAILABLE,
    INCIDENT_BLOCKS_LOST,
    INCIDENT_UPLINK_DOWN,
    INCIDENT_CLUSTER_SHUTDOWN,
    INCIDENT_HOST_FAILING,
    INCIDENT_REPLICAS_DEGRADED,
    INCIDENT_HA_INACTIVE,
    INCIDENT_BACKUP_FAILED,
    INCIDENT_HOST_MAINTENANCE,
};

enum incident_mark {
    INCIDENT_MARK_OK,
    INCIDENT_MARK_RUNNING,
    INCIDENT_MARK_WAITING,
    INCIDENT_MARK_WARNING,
    INCIDENT_MARK_CRITICAL,
};

struct incident_lines {
    size_t count;
    struct {
        enum incident_mark mark;
        char text[INCIDENT_TEXT_SIZE];
    } at[INCIDENT_LINES_MAX];
};

/* Some names, and how many there are in all. Zeroed: none. The names are borrowed. */
struct incident_names {
    size_t count;
    const char *first[INCIDENT_NAMES_SHOWN];
};

struct incident {
    enum incident_kind kind;
    bool critical;             /* service is affected; else it is at risk */
    const char *host;          /* borrowed from the state; NULL: it is about no single host */
    struct incident_names vms; /* those that are unavailable because of it */
    size_t restarting_count;   /* of these, by a failover that needs no input */
    uint64_t since_unix_ms;    /* 0: not known */
    uint64_t remaining_ms;     /* of the step that is running; 0: not known */
    char title[INCIDENT_TEXT_SIZE];
    char outlook[INCIDENT_TEXT_SIZE]; /* how and when it ends, in a few words */
    struct incident_lines impact, steps;
    char action[INCIDENT_TEXT_SIZE];
    char command[INCIDENT_TEXT_SIZE];
};

/* Part of the API. */
const char *incident_kind_name(enum incident_kind kind);
const char *incident_mark_name(enum incident_mark mark);

/* Texts that are too long are cut, and lines beyond the limit are dropped. */
void incident_set(char text[INCIDENT_TEXT_SIZE], const char *format, ...) __attribute__((format(printf, 2, 3)));
void incident_add_line(struct incident_lines *lines, enum incident_mark mark, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

void incident_names_add(struct incident_names *names, const char *name);
/* "db, mail and 3 more". Returns `ret_text`. */
const char *incident_names_text(const struct incident_names *names, char ret_text[INCIDENT_TEXT_SIZE]);
/* "1 VM", "2 VMs". Returns `ret_text`. */
const char *incident_count_text(size_t count, const char *noun, char ret_text[INCIDENT_TEXT_SIZE]);
/* "8 s", "12 min", "3 h", rounded up. Returns `ret_text`. */
const char *incident_duration_text(uint64_t duration_ms, char ret_text[INCIDENT_TEXT_SIZE]);

/* The same with a buffer that lasts until the end of the block. */
#define INCIDENT_NAMES(names)       incident_names_text(names, (char[INCIDENT_TEXT_SIZE]){0})
#define INCIDENT_COUNT(count, noun) incident_count_text(count, noun, (char[INCIDENT_TEXT_SIZE]){0})
#define INCIDENT_DURATION(ms)       incident_duration_text(ms, (char[INCIDENT_TEXT_SIZE]){0})

/* Appends it as a paragraph of plain text. */
int incident_print(const struct incident *incident, struct buffer *out);

#endif

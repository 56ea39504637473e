/* SPDX-License-Identifier: Apache-2.0 */
/*
 * droverd's settings: a file of "key = value" lines (/etc/drover/droverd.conf) and the command line, which wins.
 * Every mistake is told in one line with file and line number. Pure but for reading the file.
 */
#ifndef DROVER_NODE_AGENT_CONFIG_H
#define DROVER_NODE_AGENT_CONFIG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/limits.h"

struct error;

#define CONFIG_PATH_DEFAULT      "/etc/drover/droverd.conf"
#define CONFIG_PEER_PORT_DEFAULT 7400u
#define CONFIG_API_PORT_DEFAULT  7401u

/* A pool that completes no request for this long is reported as hanging: the timeout of a SCSI or NVMe command. */
#define CONFIG_STORAGE_STALL_S 30u

/* Not set: by the network card's speed. */
#define CONFIG_MEMORY_RESERVE_AUTO  UINT64_MAX
#define CONFIG_MEMORY_RESERVE_LEAST (UINT64_C(512) << 20) /* the part of the automatic reserve that no VM ever gets */
#define CONFIG_MOVE_BANDWIDTH_AUTO UINT64_MAX

struct agent_config {
    char name[LIMIT_NAME_SIZE];            /* of this host; default: the first label of its hostname */
    char address[LIMIT_ADDRESS_SIZE];      /* HOST:PORT that other hosts reach this one at; default: first global address, port 7400 */
    char address2[LIMIT_NAME_SIZE];        /* IP of a second card, on another switch, for the cluster's own traffic; empty: none */
    char listen[LIMIT_ADDRESS_SIZE];       /* IP:PORT to listen at; empty: where the host is to be reached */
    char api_address[LIMIT_ADDRESS_SIZE];  /* HOST:PORT of the API over TLS; default: the address's host, port 7401 */
    char web_address[LIMIT_ADDRESS_SIZE];  /* HOST:PORT of the page, or "none"; empty: the host of the API, port 7443 */
    char trusted_proxies[LIMIT_PATH_SIZE]; /* with blanks between them; empty: none */
    char state_dir[LIMIT_PATH_SIZE];       /* /var/lib/drover */
    char run_dir[LIMIT_PATH_SIZE];         /* /run/drover: API socket (api.sock), a folder per VMM */
    char rdma_address[LIMIT_NAME_SIZE];    /* of the card that VMs come in by over RDMA; empty: the address's host */
    char migration_address[LIMIT_ADDRESS_SIZE]; /* IP addresses with blanks between them; empty: the fastest network */
    char vmm_path[LIMIT_PATH_SIZE];        /* drover-vmm beside droverd, else in PATH */
    char bridge[LIMIT_NAME_SIZE];          /* default bridge of VMs' NICs; empty: none */
    char watchdog[LIMIT_PATH_SIZE];        /* device, or "none" */
    uint32_t lease_ms;                     /* for `cluster init` when it names none */
    uint64_t move_bandwidth;               /* for VMs that leave, bytes/s; 0: no limit; or CONFIG_MOVE_BANDWIDTH_AUTO */
    uint64_t memory_reserve_bytes;         /* of the host's memory, not for VMs */
    uint32_t shutdown_move_s;              /* so long VMs may move away from a host that is shut down */
    uint32_t shutdown_stop_s;              /* and so long the others may take to shut down */
    uint32_t start_pause_s;                /* between two VMs that start by themselves */
    uint32_t storage_timeout_s;            /* so long the pool may hang before its VMs fail over; 0: for ever */
    uint32_t health_every_s;               /* between two looks at the host's parts; 0: never */
    char health_ignore[LIMIT_PATH_SIZE];   /* kinds of ailments, and words of parts, that nobody is told of */
    char disk_address[LIMIT_NAME_SIZE];    /* IP, to which other hosts copy disks; empty: the address's host */
    bool no_door;                          /* no setting: the API is served on this machine only, and needs no HAProxy */
    bool no_disks;                         /* keeps none of the cluster's */
    bool witness;                          /* votes, runs no VMs */
    bool debug;
    uint32_t given;                        /* which of them somebody has set: config_given() */
};

enum config_action {
    CONFIG_ACTION_RUN,
    CONFIG_ACTION_HELP,
    CONFIG_ACTION_VERSION,
    CONFIG_ACTION_PRINT_TIMING,
    CONFIG_ACTION_VALIDATE,
};

/* Defaults, then the file that --config names (or the default one, if it exists), then the rest of the command line. */
int config_load(int argc, char **argv, struct agent_config *ret_config, enum config_action *ret_action,
                struct error *err);
/* One setting; `where` ("FILE:LINE" or "--NAME") starts the error text. */
int config_set(struct agent_config *config, const char *key, const char *value, const char *where,
               struct error *err);
/* Whether the file or the command line has this setting; else it is a default. */
bool config_given(const struct agent_config *config, const char *key);
/* The text of --help, cut to size; returns its whole length. */
int config_help(char *text, size_t size);

/* Splits "HOST:PORT" or "[V6]:PORT" (port optional: `default_port`); DROVER_EBADINPUT with the reason. */
int config_split_address(const char *text, unsigned default_port, char ret_host[LIMIT_ADDRESS_SIZE],
                         unsigned *ret_port, struct error *err);
/* Its reverse: brackets around IPv6; DROVER_ELIMIT when it does not fit. */
int config_join_address(const char *host, unsigned port, char *ret_text, size_t size);
/* A host's name in the cluster, by its host name: "Srv_01.example.com" is srv-01; "": nothing of it fits. */
void config_name_from(const char *hostname, char ret_name[LIMIT_NAME_SIZE]);
/* What is still empty is looked up on this host (its name, its address, where drover-vmm is). Name and address stay
 * empty if there are none as yet: a member knows its own, others are asked for them when they become one. */
int config_fill_defaults(struct agent_config *config, struct error *err);

struct config_memory {
    uint64_t limit_bytes, budget_bytes; /* as HostRecord.memory_bytes and memory_budget_bytes */
};
/* What a host with so much memory offers to VMs. A configured reserve is all that it keeps. */
struct config_memory config_memory_for_vms(const struct agent_config *config, uint64_t total_bytes);

#endif

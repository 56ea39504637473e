/* SPDX-License-Identifier: Apache-2.0 */
/* drover-standby: transfers disks to another site (docs/how-to/disaster-recovery.md), or to another host for a replica move. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "proto/disk/pool_copy.h"
#include "proto/standby_protocol.h"
#include "proto/standby_secrets.h"
#include "standby/disk_receiver.h"
#include "standby/offline_seed.h"
#include "standby/pool_move/copy_disk.h"
#include "standby/repair/repair.h"
#include "standby/replica_move/seed.h"
#include "standby/replica_move/seed_receive.h"
#include "standby/replica_move/seed_send.h"
#include "standby/sandbox.h"
#include "standby/serve.h"
#include "standby/transfer/channel.h"
#include "standby/tunnel.h"

static const char help[] =
    "usage: drover-standby serve VIEW\n"
    "       drover-standby save VIEW DIRECTORY\n"
    "\n"
    "Replicate recovery points of VMs between sites. droverd and 'drover standby seed-export' run this\n"
    "program; use 'drover standby' instead. VIEW is the file in which droverd lists the work to do.\n";

/* `needs` has a path and its name for users, in turn, for all that the VM needs on this host. */
static int receive_replicas(struct channel *channel, const char *view_path, char **needs)
{
    for (size_t i = 0; needs[i] != NULL; i += 2) {
        if (access(needs[i], F_OK) != 0 && (errno == ENOENT || errno == ENOTDIR)) {
            (void)fprintf(stderr, "that host lacks %s, which the VM needs\n", needs[i + 1]);
            return SEED_STATUS_FATAL;
        }
    }
    return seed_receive_run(channel, view_path);
}

/* The verbs that get a connection to another host. A repair may have none. */
static int run_connected(int argc, char **argv, bool has_secrets)
{
    CLEANUP(channel_close) struct channel channel = {.fd = -1};
    const char *verb = argc > 1 ? argv[1] : "";
    int rv = fcntl(SEED_LINE_FD, F_GETFD) >= 0 ? channel_open(SEED_LINE_FD, has_secrets, &channel) : 0;
    if (rv != 0) {
        (void)fprintf(stderr, "cannot take over the connection: %s; restart droverd\n", err_text(rv));
        return STANDBY_STATUS_USAGE;
    }
    if (argc == 3 && strcmp(verb, "seed-send") == 0) {
        return seed_send_run(&channel, argv[2]);
    }
    if (argc >= 3 && argc % 2 == 1 && strcmp(verb, "seed-receive") == 0) {
        return receive_replicas(&channel, argv[2], argv + 3);
    }
    if (argc == 2 && strcmp(verb, "repair") == 0) {
        return repair_run(&channel);
    }
    if (argc == 2 && strcmp(verb, "repair-serve") == 0) {
        return repair_serve(&channel);
    }
    (void)fputs(help, stderr);
    return STANDBY_STATUS_USAGE;
}

int main(int argc, char **argv)
{
    static struct jobs view;
    const char *verb = argc > 1 ? argv[1] : "";
    view.path = argc > 2 ? argv[2] : "";
    (void)signal(SIGPIPE, SIG_IGN);
    if (argc == 3 && strcmp(verb, "serve") == 0) {
        return serve_run(&view);
    }
    if (argc == 4 && strcmp(verb, "save") == 0) {
        return offline_seed_save(&view, argv[3]);
    }
    if (argc >= 3 && strcmp(verb, "seed-tidy") == 0) {
        return seed_send_tidy(argv[2], argv + 3, (size_t)argc - 3);
    }
    if (argc == 2 + POOL_COPY_ARGUMENTS && strcmp(verb, POOL_COPY_VERB) == 0) {
        return copy_disk_main(argv + 2);
    }
    /* Cells (sandbox.h), which may call nothing that an ordinary end needs. */
    if (argc == 2 && (strcmp(verb, "tls-dial") == 0 || strcmp(verb, "tls-accept") == 0)) {
        _exit(tunnel_main(strcmp(verb, "tls-dial") == 0));
    }
    if (argc == 2 && strcmp(verb, "take") == 0) {
        (void)setpriority(PRIO_PROCESS, 0, SANDBOX_NICE);
        _exit(disk_receiver_main());
    }
    if (strcmp(verb, "--help") == 0) {
        (void)fputs(help, stdout);
        return 0;
    }
    bool has_secrets = strcmp(verb, STANDBY_SECRETS_OPTION) == 0;
    return run_connected(argc - has_secrets, argv + has_secrets, has_secrets);
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One thread does everything, so nothing writes while the chain changes. The daemon starts when a request needs it, from the
 * layers that exist then. Every acknowledged write is in those layers, whenever this process or its host dies.
 */
#include "vmm/chain/chain_server.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "proto/disk/chain_wire.h"
#include "vmm/chain/chain_daemon.h"
#include "vmm/chain/chain_file.h"
#include "vmm/virtio/vhost_ring.h"
#include "vmm/virtio/vhost_user.h"

#define CLIENTS      8
#define RETRY_MS     1000u
#define HOLD_MS      500u /* unless the next poll of the merge renews it */
#define LEAVE_MS     10000
#define IDLE_MS      5000
#define REPORT_MS    60000u
#define DISK_TRIES   30 /* of a read that fails although the server responds */
#define READER_TRIES 3

enum { POLL_FUSE = CLIENTS, POLL_LISTENER, POLL_DAEMON, POLL_VHOST, POLL_COUNT };

struct server {
    const char *directory, *name;
    const char *snapshot; /* "": it serves the disk */
    uid_t owner;          /* 0: the pool cannot fence */
    int directory_fd, links_fd, fuse_fd, listener_fd, lock_fd;
    int clients[CLIENTS];
    int *guest;   /* the client whose ring the daemon has; NULL: none */
    int vhost_fd; /* its connection */
    bool guest_asked, guest_left;
    bool arriving;  /* another host may be writing, so no daemon outlasts its reads */
    bool throttled; /* so that a merge catches up */
    bool ended;
    uint64_t retry_at_ms, report_at_ms, hold_until_ms;
    struct chain_file *file;
    struct chain_layers layers; /* of the daemon */
    struct chain_daemon daemon;
};

static void report(struct server *server, const char *problem)
{
    if (clock_now_ms() >= server->report_at_ms) {
        server->report_at_ms = clock_now_ms() + REPORT_MS;
        (void)fprintf(stderr, "drover-chain: %s: %.*s\n", server->directory, (int)strcspn(problem, "\n\r\033"),
                      problem);
    }
}

static void tell(int fd, enum chain_kind kind, int result)
{
    (void)chain_send(fd, &(struct chain_message){.kind = kind, .result = result}, NULL); /* poll() reports its end */
}

/* ---- The daemon ---- */

static int layers_list(const struct server *server, struct chain_layers *ret_layers, struct error *err)
{
    return chain_layers_list(server->directory_fd, server->name, server->snapshot, ret_layers, err);
}

static void daemon_reap(struct server *server)
{
    if (!chain_daemon_kill(&server->daemon)) {
        chain_layers_settle(server->directory_fd, &server->layers);
    }
}

static int daemon_start(struct server *server, unsigned merge_index, uint64_t grow_bytes, struct error *err)
{
    const struct chain_daemon_config config = {.directory = server->directory,
                                               .layers = &server->layers,
                                               .uid = server->owner,
                                               .lock_fd = server->lock_fd,
                                               .read_only = server->arriving || server->snapshot[0] != '\0',
                                               .merge_index = merge_index,
                                               .grow_bytes = grow_bytes};
    if (server->daemon.pid != 0) {
        return 0;
    }
    int rv = layers_list(server, &server->layers, err);
    rv = rv != 0 ? rv : chain_daemon_start(&server->daemon, &config, err);
    if (rv != 0) {
        daemon_reap(server);
    }
    return rv;
}

static void daemon_kill(struct server *server, int failure)
{
    daemon_reap(server);
    chain_file_reset(server->file, failure);
    if (server->guest != NULL) {
        tell(*TAKE(server->guest), CHAIN_GONE, failure);
    }
    cleanup_fd(&server->vhost_fd);
    server->vhost_fd = -1;
    server->guest_asked = server->guest_left = server->throttled = false;
}

static void daemon_lost(struct server *server)
{
    report(server, "the storage daemon has died");
    daemon_kill(server, -EIO);
}

/* A merge overwrites a snapshot only after its link is gone, so what was read before this check is right. */
static bool snapshot_is_intact(const struct server *server)
{
    struct stat status;
    return server->snapshot[0] == '\0' ||
           fstatat(server->links_fd, server->snapshot, &status, AT_SYMLINK_NOFOLLOW) == 0;
}

static void reply_take(struct server *server)
{
    if (chain_file_take_reply(server->file, server->daemon.nbd_fd, snapshot_is_intact(server)) != 0) {
        daemon_lost(server);
    }
}

static void file_drain(struct server *server)
{
    while (chain_file_status(server->file).sent > 0) {
        reply_take(server);
    }
}

/* A daemon that has nothing unflushed writes nothing here. That matters after a migration. */
static void daemon_stop(struct server *server)
{
    file_drain(server);
    if (server->daemon.pid != 0) {
        (void)chain_daemon_flush(&server->daemon); /* nobody was promised that the rest is durable */
        chain_daemon_merge_abandon(&server->daemon);
    }
    daemon_kill(server, 0);
}

/* This host is the only writer from now on. */
static void arrive(struct server *server)
{
    if (server->arriving) {
        server->arriving = false;
        daemon_kill(server, 0);
    }
}

/* ---- The VMM's shortcut ---- */

static void guest_welcome(const struct server *server, int fd)
{
    CLEANUP(vhost_ring_done) struct vhost_ring ring = {.fd = -1};
    if (server->owner != 0 && vhost_ring_init(&ring) == 0) {
        const struct unix_files files = {.count = 1, .fds = {ring.fd}};
        (void)chain_send(fd, &(struct chain_message){.kind = CHAIN_WELCOME}, &files); /* else it uses the device */
    }
}

static void guest_join(struct server *server, int *client, const struct chain_message *message,
                       const struct unix_files *files)
{
    if (files->count != 4 || server->guest != NULL || server->owner == 0) {
        tell(*client, CHAIN_GONE, -EBUSY);
        return;
    }
    struct vhost_user_memory memory[1 + CHAIN_REGIONS] = {{VHOST_RING_ADDRESS, VHOST_RING_BYTES, 0, files->fds[0]}};
    struct vhost_user_setup setup = {.memory = memory,
                                     .memory_count = 1,
                                     .ring_size = VHOST_RING_SIZE,
                                     .desc = VHOST_RING_ADDRESS + VHOST_RING_DESC,
                                     .avail = VHOST_RING_ADDRESS + VHOST_RING_AVAIL,
                                     .used = VHOST_RING_ADDRESS + VHOST_RING_USED,
                                     .kick_fd = files->fds[2],
                                     .call_fd = files->fds[3]};
    for (unsigned i = 0; i < CHAIN_REGIONS && message->regions[i].size_bytes != 0; i++) {
        memory[setup.memory_count++] = (struct vhost_user_memory){
            message->regions[i].address, message->regions[i].size_bytes, message->regions[i].offset, files->fds[1]};
    }
    struct vhost_user_disk disk = {0};
    struct error err = {0};
    arrive(server);
    server->guest = client;
    int rv = daemon_start(server, 0, 0, &err);
    rv = rv != 0 ? rv : chain_daemon_connect(&server->daemon, &server->vhost_fd);
    rv = rv != 0 ? rv : vhost_user_start(server->vhost_fd, &setup, &disk, &err);
    if (rv != 0) {
        report(server, err.text[0] != '\0' ? err.text : err_text(rv));
        daemon_kill(server, -EIO);
        return;
    }
    uint64_t sectors =
        disk.discard_sectors_max < disk.zeroes_sectors_max ? disk.discard_sectors_max : disk.zeroes_sectors_max;
    const struct chain_message ready = {.kind = CHAIN_READY, .size_bytes = sectors * 512};
    (void)chain_send(*client, &ready, NULL); /* poll() reports its end */
}

static void client_close(struct server *server, int *client)
{
    if (client == server->guest) {
        daemon_stop(server);
    }
    (void)close(take_fd(client)); /* nothing is left to send */
    server->ended |= server->fuse_fd < 0;
}

static void guest_ask(struct server *server)
{
    if (server->guest != NULL && !server->guest_asked) {
        server->guest_asked = true;
        tell(*server->guest, CHAIN_LEAVE, 0);
    }
}

/* On success, nothing writes, and all acknowledged writes are durable. The daemon may have ended. */
static int quiesce(struct server *server, struct error *err)
{
    guest_ask(server);
    file_drain(server);
    if (server->guest != NULL && !server->guest_left) {
        CLEANUP(unix_files_done) struct unix_files files = {0};
        struct chain_message message;
        if (poll(&(struct pollfd){.fd = *server->guest, .events = POLLIN}, 1, LEAVE_MS) <= 0) {
            return error_set(err, -EBUSY, "the VM's requests do not complete");
        }
        server->guest_left = chain_receive(*server->guest, &message, &files) == 0 && message.kind == CHAIN_LEFT;
        if (!server->guest_left) {
            client_close(server, server->guest);
        }
    }
    return 0;
}

/* ---- Commands ---- */

static int chain_close(struct server *server, struct error *err)
{
    arrive(server);
    int rv = quiesce(server, err);
    if (rv == 0) {
        daemon_stop(server);
    }
    return rv;
}

static int take(struct server *server, const char *snapshot, struct error *err)
{
    int rv = chain_close(server, err);
    rv = rv != 0 ? rv : layers_list(server, &server->layers, err);
    return rv != 0 ? rv : chain_layers_add(server->directory_fd, server->owner, &server->layers, snapshot);
}

static int grow(struct server *server, uint64_t size_bytes, struct error *err)
{
    struct chain_layers layers;
    uint64_t old_bytes = 0;
    int rv = layers_list(server, &layers, err);
    rv = rv != 0 ? rv : chain_layers_size(server->directory_fd, &layers, &old_bytes);
    if (rv == 0 && old_bytes < size_bytes) {
        rv = chain_close(server, err);
        rv = rv != 0 ? rv : daemon_start(server, 0, size_bytes, err);
        rv = rv != 0 ? rv : chain_daemon_flush(&server->daemon);
    }
    if (rv == 0) {
        chain_file_grow(server->file, size_bytes);
    }
    return rv;
}

/* The upper layer masks all that is copied, and gets all new writes until it is unlinked. So each step may be the last. */
static int merge_finish(struct server *server, struct error *err)
{
    int rv = quiesce(server, err);
    unsigned index = server->daemon.merge_index;
    if (rv != 0 || index == 0) {
        return rv != 0 ? rv : -EINPROGRESS;
    }
    rv = chain_daemon_merge_finish(&server->daemon, err);
    daemon_kill(server, 0);
    return rv != 0 ? rv : chain_layers_drop(server->directory_fd, server->owner, &server->layers, index);
}

/* A merge takes space before it frees any, and must leave some to the guests. */
static int space_check(const struct server *server, struct error *err)
{
    return chain_layers_fit(server->directory_fd, 0) ? 0
                                                     : error_set(err, -ENOSPC, "it is nearly full: free some space");
}

static int merge(struct server *server, const char *snapshot, struct error *err)
{
    if (server->daemon.merge_index == 0) {
        struct chain_layers layers;
        int rv = layers_list(server, &layers, err);
        unsigned index = rv != 0 ? 0 : chain_layers_find(&layers, snapshot);
        if (index == 0) {
            return rv;
        }
        uint64_t size_bytes = 0;
        layers.count = index + 1;
        rv = chain_layers_size(server->directory_fd, &layers, &size_bytes);
        rv = rv != 0 ? rv : space_check(server, err);
        rv = rv != 0 ? rv : chain_close(server, err);
        rv = rv != 0 ? rv : daemon_start(server, index, size_bytes, err);
        return rv != 0 ? rv : -EINPROGRESS;
    }
    int progress = chain_daemon_merge_poll(&server->daemon, err);
    progress = progress >= 0 && progress != CHAIN_MERGE_READY && space_check(server, err) != 0 ? -ENOSPC : progress;
    if (progress < 0) {
        (void)chain_close(server, NULL); /* else the next command reports the same failure */
        return progress;
    }
    if (progress == CHAIN_MERGE_OUTRUN || progress == CHAIN_MERGE_BEHIND) {
        server->hold_until_ms = progress == CHAIN_MERGE_BEHIND ? clock_now_ms() + HOLD_MS : 0;
        server->throttled = true;
        guest_ask(server);
    }
    /* The merge may be that of another snapshot, so the next command looks again. */
    int rv = progress == CHAIN_MERGE_READY ? merge_finish(server, err) : 0;
    return rv != 0 ? rv : -EINPROGRESS;
}

static int execute(struct server *server, const struct chain_message *message, struct error *err)
{
    switch (message->kind) {
    case CHAIN_TAKE:
        return take(server, message->text, err);
    case CHAIN_MERGE:
        return merge(server, message->text, err);
    case CHAIN_GROW:
        return grow(server, message->size_bytes, err);
    case CHAIN_FLUSH:
        return server->daemon.pid != 0 ? chain_daemon_flush(&server->daemon) : 0;
    case CHAIN_HALT:
        return server->daemon.merge_index != 0 ? chain_close(server, err) : 0;
    default:
        return -EOPNOTSUPP;
    }
}

static void lend(struct server *server, int client)
{
    CLEANUP(unix_files_done) struct unix_files files = {0};
    arrive(server);
    int rv = daemon_start(server, 0, 0, NULL);
    rv = rv != 0 ? rv : chain_daemon_connect_move(&server->daemon, &files.fds[0]);
    files.count = rv == 0;
    const struct chain_message reply = {.kind = CHAIN_LEND, .result = rv};
    (void)chain_send(client, &reply, &files); /* poll() reports its end */
}

/* Whoever connects for a VMM sends HELLO before the jail gets the socket. That socket takes no commands. */
static void client_serve(struct server *server, int *client, bool *is_vmm)
{
    CLEANUP(unix_files_done) struct unix_files files = {0};
    struct chain_message message;
    int rv = chain_receive(*client, &message, &files);
    if (rv == -EAGAIN) {
        return;
    }
    if (rv != 0) {
        client_close(server, client);
    } else if (message.kind == CHAIN_HELLO && !*is_vmm) {
        *is_vmm = true;
        guest_welcome(server, *client);
    } else if (message.kind == CHAIN_LEND && !*is_vmm) {
        lend(server, *client);
    } else if (!*is_vmm) {
        struct error err = {0};
        message.result = execute(server, &message, &err);
        (void)snprintf(message.text, sizeof(message.text), "%.255s", err.text);
        (void)chain_send(*client, &message, NULL); /* poll() reports its end */
    } else if (message.kind == CHAIN_JOIN) {
        guest_join(server, client, &message, &files);
    } else if (message.kind == CHAIN_LEFT && client == server->guest) {
        server->guest_left = true;
        if (!server->throttled) {
            daemon_stop(server); /* the command that asked has given up */
        }
    }
}

/* ---- The raw file ---- */

/* A guest waits for a server that rejects writes, or has lost the export. Once the disk is another host's, its VMM must be able to end. */
static int tries_allowed(const struct server *server)
{
    char grant[PATH_MAX];
    struct stat status;
    if (server->snapshot[0] != '\0') {
        return snapshot_is_intact(server) ? READER_TRIES : 0;
    }
    (void)snprintf(grant, sizeof(grant), CHAIN_GRANT, server->name); /* fits */
    if (server->listener_fd < 0 || access(grant, F_OK) != 0) {
        return 0;
    }
    if (stat(server->directory, &status) != 0) {
        return -1;
    }
    if (server->owner != 0 && status.st_gid != server->owner) {
        return 0;
    }
    return server->daemon.pid == 0 || chain_file_status(server->file).writes_fail ? -1 : DISK_TRIES;
}

/* A recreated export has other file handles. droverd mounts it again. */
static void directory_renew(struct server *server)
{
    struct stat status;
    int fd = fstat(server->directory_fd, &status) != 0 && errno == ESTALE
                 ? open(server->directory, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
                 : -1;
    if (fd >= 0 && fstat(server->directory_fd, &status) != 0) { /* else the export was only absent */
        daemon_kill(server, 0);
        cleanup_fd(&server->directory_fd);
        server->directory_fd = take_fd(&fd);
    }
    cleanup_fd(&fd);
}

static void failures_handle(struct server *server)
{
    int failure = chain_file_status(server->file).failure;
    if (failure == 0 || clock_now_ms() < server->retry_at_ms) {
        return;
    }
    directory_renew(server);
    int tries = tries_allowed(server);
    if (server->snapshot[0] != '\0') {
        daemon_kill(server, 0); /* a layer may have been merged away */
    } else if (server->listener_fd >= 0) {
        report(server, err_text(failure));
    }
    chain_file_retry(server->file, tries);
    server->retry_at_ms = clock_now_ms() + (tries != 0 ? RETRY_MS : 0);
}

static void file_serve(struct server *server)
{
    failures_handle(server);
    struct chain_file_status status = chain_file_status(server->file);
    if (server->arriving) {
        char path[PATH_MAX];
        (void)snprintf(path, sizeof(path), CHAIN_ARRIVING, server->name); /* fits */
        if (status.writes || access(path, F_OK) != 0) {
            arrive(server);
        } else if (status.sent == 0) {
            daemon_kill(server, 0);
        }
    }
    struct error err = {0};
    if (chain_file_status(server->file).queued == 0) {
        return;
    }
    if (daemon_start(server, 0, 0, &err) != 0) {
        report(server, err.text);
        daemon_kill(server, -EIO);
    } else if (chain_file_send(server->file, server->daemon.nbd_fd) != 0) {
        daemon_lost(server);
    }
}

static void file_receive(struct server *server)
{
    int rv;
    while ((rv = chain_file_receive(server->file)) == 0 && !server->throttled) {
    }
    server->ended |= rv == -ENODEV;
}

/* ---- The loop ---- */

/* Returns the index of an unused client, or -1. */
static int events_wait(struct server *server, struct pollfd polled[POLL_COUNT])
{
    struct chain_file_status status = chain_file_status(server->file);
    int unused = -1;
    for (int i = 0; i < POLL_COUNT; i++) {
        polled[i] = (struct pollfd){.fd = i < CLIENTS ? server->clients[i] : -1, .events = POLLIN};
        unused = i < CLIENTS && server->clients[i] < 0 ? i : unused;
    }
    bool held = server->throttled && (status.open > 0 || clock_now_ms() < server->hold_until_ms);
    polled[POLL_FUSE].fd = status.full || held ? -1 : server->fuse_fd;
    polled[POLL_LISTENER].fd = unused >= 0 ? server->listener_fd : -1;
    polled[POLL_DAEMON].fd = server->daemon.pid != 0 ? server->daemon.nbd_fd : -1;
    polled[POLL_VHOST].fd = server->vhost_fd;
    if (poll(polled, POLL_COUNT, status.failure != 0 || held ? (int)RETRY_MS / 10 : IDLE_MS) == 0) {
        chain_file_shrink(server->file);
        if (server->guest != NULL) {
            directory_renew(server); /* its flush may be failing unseen */
        }
    }
    return unused;
}

static void run(struct server *server)
{
    bool is_vmm[CLIENTS] = {false};
    while (!server->ended) {
        struct pollfd polled[POLL_COUNT];
        file_serve(server);
        int unused = events_wait(server, polled);
        if (polled[POLL_VHOST].revents != 0) {
            daemon_lost(server);
        } else if (polled[POLL_DAEMON].revents != 0) {
            reply_take(server);
        }
        if (polled[POLL_FUSE].revents != 0) {
            file_receive(server);
        }
        for (int i = 0; i < CLIENTS; i++) {
            if (polled[i].revents != 0 && server->clients[i] >= 0) {
                client_serve(server, &server->clients[i], &is_vmm[i]);
            }
        }
        if (polled[POLL_LISTENER].revents != 0 && unused >= 0) {
            server->clients[unused] = accept4(server->listener_fd, NULL, NULL, SOCK_CLOEXEC);
            is_vmm[unused] = false;
        }
    }
    daemon_stop(server);
}

static int inherited(int fd)
{
    return fcntl(fd, F_SETFD, FD_CLOEXEC) == 0 ? fd : -1;
}

int chain_server_main(int argc, char **argv)
{
    struct server server = {.fuse_fd = inherited(CHAIN_FD_FUSE),
                            .listener_fd = inherited(CHAIN_FD_LISTENER),
                            .lock_fd = inherited(CHAIN_FD_LOCK),
                            .vhost_fd = -1};
    for (int i = 0; i < CLIENTS; i++) {
        server.clients[i] = i == 0 ? inherited(CHAIN_FD_CLIENT) : -1;
    }
    if (argc != 4 || argv[0][0] != '/' || (server.fuse_fd < 0 && server.clients[0] < 0)) {
        (void)fputs("drover-vmm " CHAIN_VERB " serves a disk of an NFS pool, and is started by Drover itself\n",
                    stderr);
        return 2;
    }
    server.directory = argv[0];
    server.name = strrchr(argv[0], '/') + 1;
    server.owner = (uid_t)strtoul(argv[1], NULL, 10);
    server.snapshot = argv[3];
    server.arriving = server.listener_fd >= 0;
    server.directory_fd = open(server.directory, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    server.links_fd = openat(server.directory_fd, CHAIN_LINKS, O_PATH | O_DIRECTORY | O_CLOEXEC);
    server.file = server.directory_fd < 0
                      ? NULL
                      : chain_file_create(server.fuse_fd, strtoull(argv[2], NULL, 10), argv[3][0] != '\0');
    pid_t pid = server.file == NULL ? -1 : fork();
    if (pid < 0) {
        report(&server, err_text(-errno));
    } else if (pid == 0) {
        (void)setsid(); /* a new child leads no group */
        (void)signal(SIGPIPE, SIG_IGN);
        (void)prctl(PR_SET_NAME, "drover-chain", 0, 0, 0);
        /* Writeback needs this process, so its allocations must not wait for it. Not every host allows this. */
        (void)prctl(PR_SET_IO_FLUSHER, 1, 0, 0, 0);
        run(&server);
    }
    chain_file_free(server.file);
    return pid < 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}

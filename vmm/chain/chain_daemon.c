/* SPDX-License-Identifier: Apache-2.0 */
#include "vmm/chain/chain_daemon.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/nbd_reader.h"
#include "vmm/storage/daemon/storage_folder.h"
#include "vmm/storage/daemon/storage_jail.h"
#include "vmm/storage/daemon/storage_process.h"

#define MOVE_SOCKET    "move.sock"
#define JOB            "merge"
#define REPLY_MS       (UINT64_C(7) * 24 * 3600 * 1000) /* a kill would lose the guest's unflushed writes */
#define FINISH_POLL_US 2000
/* 1 MiB of metadata maps 8 GiB. The base and the top have a cache of this size each, and the other layers share a third. */
#define CACHE_BYTES       (32u << 20)
#define CACHE_ENTRY_BYTES 4096 /* what a miss reads, and a flush writes */

static json_t *node_name(unsigned index)
{
    return json_sprintf("layer%u", index);
}

static int query(struct chain_daemon *daemon, const char *name, json_t *arguments, json_t **ret_value,
                 struct error *err)
{
    char reason[ERROR_TEXT_SIZE];
    int rv = storage_qmp_query(&daemon->qmp, name, arguments, clock_now_ms() + REPLY_MS, reason, ret_value);
    return rv == 0 ? 0
                   : error_set(err, -EIO, "the storage daemon failed: %s",
                               rv == DROVER_EWRONGSTATE ? reason : err_text(rv));
}

static int order(struct chain_daemon *daemon, const char *name, json_t *arguments, struct error *err)
{
    return query(daemon, name, arguments, NULL, err);
}

/* A link that the NFS server shows must not bring one of the host's files into the jail. */
static int files_list(const struct chain_daemon_config *config, struct storage_chain *files, struct error *err)
{
    for (unsigned i = 0; i < config->layers->count; i++) {
        struct storage_chain_file *file = &files->files[i];
        struct stat status;
        if (asprintf(&file->path, "%s/%s", config->directory, config->layers->names[i]) < 0) {
            return error_set(err, -ENOMEM, "out of memory");
        }
        files->count++;
        file->writable = !config->read_only && (i + 1 == config->layers->count || i + 1 == config->merge_index);
        if (lstat(file->path, &status) != 0 || !S_ISREG(status.st_mode)) {
            return error_set(err, -EIO, "%s is missing, or is no regular file", file->path);
        }
    }
    return 0;
}

/*
 * An explicit "backing" makes the daemon ignore the header's. A dead host's file lock would delay the failover. Native AIO would
 * take a partly failed read for the end of the file, and return zeros. A merge would write discarded space out as zeros.
 */
static int layer_open(struct chain_daemon *daemon, const struct storage_chain *files, unsigned index, struct error *err)
{
    const struct storage_chain_file *file = &files->files[index];
    json_int_t cache_bytes = index == 0 || index + 1 == files->count ? CACHE_BYTES : CACHE_BYTES / (files->count - 2);
    json_t *below =
        json_pack("{s:s,s:s,s:s,s:s}", "driver", "file", "filename", file->path, "aio", "threads", "locking", "off");
    return order(daemon, "blockdev-add",
                 json_pack("{s:s,s:o,s:b,s:s,s:s,s:I,s:i,s:{s:b},s:o,s:o}", "driver", "qcow2", "node-name",
                           node_name(index), "read-only", !file->writable, "discard", "unmap", "detect-zeroes",
                           index + 1 == daemon->merge_index ? "unmap" : "off", "l2-cache-size", cache_bytes,
                           "l2-cache-entry-size", CACHE_ENTRY_BYTES, "cache", "direct", true, "file", below, "backing",
                           index == 0 ? json_null() : node_name(index - 1)),
                 err);
}

static int nbd_export(struct chain_daemon *daemon, unsigned index, bool writable, struct error *err)
{
    int rv = order(daemon, "nbd-server-start",
                   json_pack("{s:{s:s,s:{s:s}}}", "addr", "type", "unix", "data", "path",
                             STORAGE_JAIL_FOLDER "/" STORAGE_FOLDER_NBD),
                   err);
    json_t *arguments = rv != 0 ? NULL
                                : json_pack("{s:s,s:o,s:o,s:s,s:b}", "type", "nbd", "id", node_name(index), "node-name",
                                            node_name(index), "name", "", "writable", writable);
    return rv != 0 ? rv : order(daemon, "block-export-add", arguments, err);
}

static int vhost_export(struct chain_daemon *daemon, unsigned index, const char *socket_name, struct error *err)
{
    return order(daemon, "block-export-add",
                 json_pack("{s:s,s:s,s:o,s:b,s:{s:s,s:s+}}", "type", "vhost-user-blk", "id", socket_name, "node-name",
                           node_name(index), "writable", true, "addr", "type", "unix", "path", STORAGE_JAIL_FOLDER "/",
                           socket_name),
                 err);
}

static int nbd_connect(const struct chain_daemon *daemon, int *ret_fd)
{
    uint64_t size_bytes;
    int rv = storage_folder_connect(daemon->folder_fd, "", STORAGE_FOLDER_NBD, ret_fd);
    return rv != 0 ? rv : nbd_reader_open(*ret_fd, -1, &size_bytes);
}

/* The exports precede the merge, whose filter then sees all their writes. */
static int serve(struct chain_daemon *daemon, const struct chain_daemon_config *config, struct error *err)
{
    unsigned top = config->layers->count - 1;
    int rv = nbd_export(daemon, top, !config->read_only, err);
    if (rv == 0 && !config->read_only) {
        rv = vhost_export(daemon, top, STORAGE_FOLDER_SOCKET, err);
        rv = rv != 0 ? rv : vhost_export(daemon, top, MOVE_SOCKET, err);
    }
    if (rv == 0 && config->merge_index != 0) {
        rv = order(daemon, "block-commit",
                   json_pack("{s:s,s:o,s:o,s:o,s:b,s:b}", "job-id", JOB, "device", node_name(top), "top-node",
                             node_name(config->merge_index), "base-node", node_name(config->merge_index - 1),
                             "auto-finalize", false, "auto-dismiss", false),
                   err);
    }
    if (rv == 0 && (rv = nbd_connect(daemon, &daemon->nbd_fd)) != 0) {
        return error_set(err, rv, "cannot reach the storage daemon: %s", err_text(rv));
    }
    return rv;
}

int chain_daemon_start(struct chain_daemon *daemon, const struct chain_daemon_config *config, struct error *err)
{
    const struct storage_disk disk = {.path = config->directory,
                                      .lock_fd = config->lock_fd,
                                      .jailed = true,
                                      .jail_uid = config->uid,
                                      .seccomp = SECCOMP_KILL};
    CLEANUP(storage_chain_done) struct storage_chain files = {0};
    struct storage_process process = {0};
    int rv = files_list(config, &files, err);
    rv = rv != 0 ? rv : storage_process_start(&disk, &files, &process, err);
    if (rv != 0) {
        return rv;
    }
    *daemon = (struct chain_daemon){
        .pid = process.pid, .nbd_fd = -1, .merge_index = config->merge_index, .folder_fd = process.folder_fd};
    rv = storage_qmp_open(&daemon->qmp, process.talk_fd, clock_now_ms() + REPLY_MS);
    if (rv != 0) {
        (void)error_set(err, rv, "the storage daemon does not start: %s", err_text(rv));
    }
    for (unsigned i = 0; rv == 0 && i < files.count; i++) {
        rv = layer_open(daemon, &files, i, err);
        /* A job that has grown its target would not let it be exported for the flush. */
        if (rv == 0 && config->grow_bytes != 0 &&
            i + 1 == (config->merge_index != 0 ? config->merge_index : files.count)) {
            rv = order(daemon, "block_resize",
                       json_pack("{s:o,s:I}", "node-name", node_name(i), "size", (json_int_t)config->grow_bytes), err);
        }
    }
    return rv != 0 ? rv : serve(daemon, config, err);
}

/* A kill ends a thread's wait for the NFS server, but not its request. A stop takes effect only after that wait. */
bool chain_daemon_kill(struct chain_daemon *daemon)
{
    siginfo_t change = {0};
    if (daemon->pid == 0) {
        return true;
    }
    (void)kill(daemon->pid, SIGSTOP); /* it is this process's child */
    (void)TEMP_FAILURE_RETRY(waitid(P_PID, (id_t)daemon->pid, &change, WSTOPPED | WEXITED | WNOWAIT));
    (void)kill(daemon->pid, SIGKILL);
    (void)TEMP_FAILURE_RETRY(waitpid(daemon->pid, NULL, 0));
    storage_qmp_close(&daemon->qmp);
    cleanup_fd(&daemon->nbd_fd);
    cleanup_fd(&daemon->folder_fd);
    *daemon = (struct chain_daemon){0};
    return change.si_code == CLD_STOPPED;
}

int chain_daemon_connect(struct chain_daemon *daemon, int *ret_fd)
{
    return storage_folder_connect(daemon->folder_fd, "", STORAGE_FOLDER_SOCKET, ret_fd);
}

int chain_daemon_connect_move(struct chain_daemon *daemon, int *ret_fd)
{
    return storage_folder_connect(daemon->folder_fd, "", MOVE_SOCKET, ret_fd);
}

int chain_daemon_flush(struct chain_daemon *daemon)
{
    CLEANUP(cleanup_fd) int fd = -1;
    uint64_t cookie;
    int result = 0, rv = nbd_connect(daemon, &fd);
    rv = rv != 0 ? rv : nbd_request_send(fd, &(struct nbd_request){.command = NBD_COMMAND_FLUSH});
    rv = rv != 0 ? rv : nbd_reply_receive(fd, &cookie, &result);
    rv = rv != 0 ? rv : nbd_request_send(fd, &(struct nbd_request){.command = NBD_COMMAND_DISCONNECT});
    return rv != 0 ? rv : result;
}

struct job {
    bool ready;   /* the top layer is mirrored into the one below */
    bool pending; /* all is copied */
    uint64_t done_bytes, total_bytes;
};

static int job_query(struct chain_daemon *daemon, struct job *ret_job, struct error *err)
{
    json_auto_t *jobs = NULL;
    const char *status = "", *problem = NULL;
    json_int_t done = 0, total = 0;
    int rv = query(daemon, "query-jobs", NULL, &jobs, err);
    if (rv != 0) {
        return rv;
    }
    if (json_unpack(jobs, "[{s:s,s:I,s:I,s?s}]", "status", &status, "current-progress", &done, "total-progress", &total,
                    "error", &problem) != 0 ||
        problem != NULL || strcmp(status, "concluded") == 0) {
        return error_set(err, -EIO, "%s", problem != NULL ? problem : "the storage daemon has dropped the job");
    }
    *ret_job =
        (struct job){strcmp(status, "ready") == 0, strcmp(status, "pending") == 0, (uint64_t)done, (uint64_t)total};
    return 0;
}

int chain_daemon_merge_poll(struct chain_daemon *daemon, struct error *err)
{
    struct job job = {0};
    int rv = job_query(daemon, &job, err);
    if (rv != 0 || job.ready || job.pending) {
        return rv != 0 ? rv : CHAIN_MERGE_READY;
    }
    return (int)chain_pace_judge(&daemon->pace, job.done_bytes, job.total_bytes);
}

/* The job's own completion would ignore a failed flush, and QMP has no command for one. */
static int lower_flush(struct chain_daemon *daemon, struct error *err)
{
    int rv = order(daemon, "nbd-server-stop", NULL, err);
    rv = rv != 0 ? rv : nbd_export(daemon, daemon->merge_index - 1, false, err);
    if (rv == 0 && (rv = chain_daemon_flush(daemon)) != 0) {
        return error_set(err, rv, "%s", err_text(rv));
    }
    return rv;
}

int chain_daemon_merge_finish(struct chain_daemon *daemon, struct error *err)
{
    struct job job = {0};
    bool completing = false;
    int rv = 0;
    while (rv == 0 && (rv = job_query(daemon, &job, err)) == 0 && !job.pending) {
        if (job.ready && !completing) {
            completing = true;
            rv = order(daemon, "job-complete", json_pack("{s:s}", "id", JOB), err);
        }
        (void)usleep(FINISH_POLL_US); /* a shorter sleep does no harm */
    }
    /* A mirror has flushed its target by now, or else failed. It keeps its nodes drained, so another flush could hang. */
    return rv != 0 || completing ? rv : lower_flush(daemon, err);
}

void chain_daemon_merge_abandon(struct chain_daemon *daemon)
{
    if (daemon->merge_index != 0) {
        (void)order(daemon, "job-pause", json_pack("{s:s}", "id", JOB), NULL); /* the chain is valid either way */
        (void)lower_flush(daemon, NULL);
    }
}

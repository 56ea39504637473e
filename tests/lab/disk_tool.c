/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Drives this host's engine of disks, without a cluster:
 *
 *   disk_tool FOLDER seen UID
 *   disk_tool FOLDER ORDER UID [slot=N] [size=BYTES] [own=IP] [peer=IP] [secret=TEXT]
 * [two] [discard] [alone] disk_tool FOLDER keep UID slot=N     lets writes go on whenever
 * they wait for the cluster's word disk_tool FOLDER pool | pool-add DEVICE... |
 * pool-remove DEVICE
 *   disk_tool FOLDER snapshot UID slot=N size=BYTES name=UID [base=UID] [vmm=SOCKET]     with a base: from tracked changes
 *
 * `connect` turns the barrier flushes off, as a cluster does for replicas in sync, except with `discard`, `leads` or `barrier-flushes`.
 *
 * Prints one line of JSON. Ends with 1 when the order has failed.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/write_through.h"
#include "node-agent/storage/disk_engine.h"
#include "storage/disk/disk_task.h"
#include "storage/drbd/drbd_control.h"

enum action {
    ACTION_SEEN,
    ACTION_ORDER,
    ACTION_SNAPSHOT,
    ACTION_KEEP,
    ACTION_POOL,
    ACTION_POOL_ADD,
    ACTION_POOL_REMOVE
};

struct tool {
    uv_loop_t loop;
    struct disk_engine *engine;
    enum action action;
    struct disk_order order;
    struct disk_snapshot_order snapshot;
    struct disk_snapshot *step;
    const char *const *devices;
    size_t device_count;
    bool ordered, over, barrier_flushes;
    uint64_t start_ns, wait_ns;
    int status;
};

static const char *const orders[] = {
    [DISK_ORDER_NONE] = "none",
    [DISK_ORDER_MAKE] = "make",
    [DISK_ORDER_ATTACH] = "attach",
    [DISK_ORDER_CONNECT] = "connect",
    [DISK_ORDER_DISCONNECT] = "disconnect",
    [DISK_ORDER_FIRST] = "first",
    [DISK_ORDER_PROMOTE] = "promote",
    [DISK_ORDER_FLUSH] = "flush",
    [DISK_ORDER_RESUME] = "resume",
    [DISK_ORDER_DEMOTE] = "demote",
    [DISK_ORDER_DETACH] = "detach",
    [DISK_ORDER_GROW] = "grow",
    [DISK_ORDER_REMOVE] = "remove",
};

static const char *yes(bool value)
{
    return value ? "true" : "false";
}

static void on_closed(void *owner)
{
    (void)owner;
}

static void end(struct tool *tool, int status)
{
    if (!tool->over) {
        tool->over = true;
        tool->status = status;
        disk_engine_close(tool->engine, on_closed, tool);
    }
}

static void print_seen(struct tool *tool)
{
    static const char *const links[] = {"off", "waits", "connected", "refused"};
    static const char *const data[] = {"unknown", "empty", "old", "whole"};
    struct disk_seen seen;
    bool found = disk_engine_seen(tool->engine, tool->order.uid, &seen);
    printf(
        "{\"found\": %s, \"made\": %s, \"attached\": %s, \"primary\": %s, \"held\": %s, "
        "\"suspended\": %s, \"failing\": %s, \"link\": \"%s\", \"two_writers\": %s, "
        "\"own\": \"%s\", "
        "\"other\": \"%s\", \"size\": %" PRIu64 ", \"behind\": %" PRIu64
        ", \"used\": %" PRIu64 ", \"flushes\": %u, \"ms\": %" PRIu64
        ", \"error\": %d, \"text\": \"%s\"}\n",
        yes(found), yes(seen.made), yes(seen.attached), yes(seen.primary), yes(seen.held),
        yes(seen.suspended), yes(seen.failing), links[seen.link], yes(seen.two_writers),
        data[seen.own], data[seen.other], seen.size_bytes, seen.behind_bytes,
        seen.used_bytes, seen.flushes, (uv_hrtime() - tool->start_ns) / 1000000u,
        seen.last_error, seen.last_text);
    end(tool, seen.last_error != 0);
}

static void on_pool(void *owner, int error, const char *text)
{
    struct tool *tool = owner;
    printf("{\"ms\": %" PRIu64 ", \"error\": %d, \"text\": \"%s\"}\n",
           (uv_hrtime() - tool->start_ns) / 1000000u, error, text);
    end(tool, error != 0);
}

static void print_pool(struct tool *tool)
{
    struct disk_pool pool;
    disk_engine_pool(tool->engine, &pool);
    printf("{\"ready\": %s, \"size\": %" PRIu64 ", \"used\": %" PRIu64
           ", \"metadata\": %u, \"sync_write_us\": %u, \"devices\": \"%s\", \"problem\": \"%s\"}\n",
           yes(pool.ready), pool.size_bytes, pool.used_bytes, pool.metadata_permille, pool.sync_write_us,
           pool.devices, pool.problem);
    end(tool, 0);
}

static void give(struct tool *tool, int error)
{
    if (error != 0) {
        printf("{\"error\": %d, \"text\": \"%s\"}\n", error, err_text(error));
        end(tool, 1);
    }
}

static void keep(struct tool *tool)
{
    struct disk_seen seen;
    (void)disk_engine_seen(tool->engine, tool->order.uid, &seen);
    if (seen.suspended && tool->wait_ns == 0) {
        tool->wait_ns = uv_hrtime();
        tool->order.kind = DISK_ORDER_RESUME;
        give(tool, disk_engine_order(tool->engine, &tool->order));
    } else if (!seen.suspended && !seen.busy && tool->wait_ns != 0) {
        printf("{\"resumed_ms\": %" PRIu64 ", \"error\": %d, \"text\": \"%s\"}\n",
               (uv_hrtime() - tool->wait_ns) / 1000000u, seen.last_error, seen.last_text);
        (void)fflush(stdout);
        tool->wait_ns = 0;
    }
}

static void on_snapshot_told(void *owner, const struct disk_snapshot_order *order)
{
    const struct tool *tool = owner;
    (void)order;
    disk_engine_snapshot_release(tool->step);
}

static void on_snapshot_done(void *owner, const struct disk_snapshot_result *result);
static const struct disk_snapshot_ops snapshot_ops = {.told = on_snapshot_told, .done = on_snapshot_done};

static void on_snapshot_done(void *owner, const struct disk_snapshot_result *result)
{
    struct tool *tool = owner;
    tool->snapshot = *result->order;
    if (result->error == 0 && tool->snapshot.step == DISK_SNAPSHOT_PREPARE) {
        tool->snapshot.step = DISK_SNAPSHOT_PAUSE;
        give(tool, disk_engine_snapshot(tool->engine, &tool->snapshot, &snapshot_ops, tool, &tool->step));
        return;
    }
    printf("{\"held_ms\": %" PRIu32 ", \"text\": \"%s\"}\n", result->stood_ms, result->error != 0 ? result->text : "");
    end(tool, result->error != 0);
}

static void take_snapshot(struct tool *tool)
{
    struct disk_snapshot_order *order = &tool->snapshot;
    order->step = order->tracking.base_uid[0] != '\0' ? DISK_SNAPSHOT_TRACK : DISK_SNAPSHOT_PREPARE;
    order->writes = order->tracking.socket[0] != '\0';
    order->tracking.generation = order->writes;
    order->limit_ms = 10000;
    order->tracking.copy_ms = 30000;
    order->count = 1;
    order->volumes[0] = (struct disk_snapshot_volume){.place = 1, .base_place = 1, .slot = tool->order.slot, .size_bytes = tool->order.size_bytes};
    (void)snprintf(order->volumes[0].disk_uid, sizeof(order->volumes[0].disk_uid), "%s", tool->order.uid);
    give(tool, disk_engine_snapshot(tool->engine, order, &snapshot_ops, tool, &tool->step));
}

static int skip_flushes(const struct disk_order *order)
{
    struct drbd_control control;
    int error = drbd_control_open(&control);
    error = error != 0 ? error : drbd_set_barrier_flushes(&control, DISK_MINOR_FIRST + order->slot, false);
    drbd_control_close(&control);
    if (error != 0) {
        (void)fprintf(stderr, "disk_tool: cannot turn the barrier flushes off: error %d\n", error);
    }
    return error != 0;
}

static void on_changed(void *owner)
{
    struct tool *tool = owner;
    struct disk_seen seen;
    const struct disk_engine_change change = {.devices = tool->devices, .count = tool->device_count};
    if (tool->over || !disk_engine_ready(tool->engine)) {
        return;
    }
    if (tool->start_ns == 0) {
        tool->start_ns = uv_hrtime();
    }
    switch (tool->action) {
    case ACTION_SEEN:
        print_seen(tool);
        return;
    case ACTION_POOL:
        print_pool(tool);
        return;
    case ACTION_SNAPSHOT:
        if (!tool->ordered) {
            tool->ordered = true;
            take_snapshot(tool);
        }
        return;
    case ACTION_KEEP:
        keep(tool);
        return;
    case ACTION_POOL_ADD:
    case ACTION_POOL_REMOVE:
        if (!tool->ordered) {
            tool->ordered = true;
            give(tool, tool->action == ACTION_POOL_ADD ? disk_engine_pool_add(tool->engine, &change, on_pool, tool)
                                                       : disk_engine_pool_remove(tool->engine, &change, on_pool, tool));
        }
        return;
    case ACTION_ORDER:
        break;
    }
    if (!tool->ordered) {
        tool->ordered = true;
        give(tool, disk_engine_order(tool->engine, &tool->order));
    } else if (!disk_engine_seen(tool->engine, tool->order.uid, &seen) || !seen.busy) {
        print_seen(tool);
    }
}

static void on_note(void *owner, const char *text)
{
    (void)owner;
    (void)fprintf(stderr, "%s\n", text);
}

static _Alignas(4096) uint64_t block[512];

/* Numbered blocks, over and over the same 4 MiB, as drover-vmm writes them. */
static int write_blocks(const char *path, uint64_t seconds)
{
    struct write_through writer;
    uint64_t longest_ns = 0, count = 0, start_ns = uv_hrtime(), now_ns = start_ns;
    int fd = open(path, O_RDWR | O_DIRECT | O_CLOEXEC);
    if (fd < 0 || write_through_init(&writer, fd) != 0) {
        perror(path);
        return 1;
    }
    while (now_ns - start_ns < seconds * 1000000000u) {
        uint64_t before_ns = now_ns;
        block[0] = ++count;
        uint64_t offset = count % 1024u * sizeof(block);
        int error = write_through_write(&writer, block, sizeof(block), offset);
        if (error != 0) {
            (void)fprintf(stderr, "%s: %s\n", path, err_text(error));
            return 1;
        }
        now_ns = uv_hrtime();
        longest_ns = now_ns - before_ns > longest_ns ? now_ns - before_ns : longest_ns;
    }
    printf("{\"writes\": %" PRIu64 ", \"longest_ms\": %" PRIu64 "}\n", count,
           longest_ns / 1000000u);
    write_through_done(&writer);
    return close(fd) == 0 ? 0 : 1;
}

/* One is under way nearly all the time. */
static int flush_often(const char *path, uint64_t seconds)
{
    int fd = open(path, O_RDWR | O_DIRECT | O_CLOEXEC);
    for (uint64_t start_ns = uv_hrtime(); uv_hrtime() - start_ns < seconds * 1000000000u;) {
        if (fdatasync(fd) != 0) {
            perror(path);
            return 1;
        }
    }
    return close(fd) == 0 ? 0 : 1;
}

static void read_options(struct tool *tool, int count, char **words)
{
    struct disk_order *order = &tool->order;
    struct disk_snapshot_order *snapshot = &tool->snapshot;
    for (int i = 0; i < count; i++) {
        char *value = strchr(words[i], '=');
        size_t length = value != NULL ? (size_t)(value - words[i]) : strlen(words[i]);
        value = words[i] + length + (value != NULL ? 1 : 0);
        if (strncmp(words[i], "slot", length) == 0) {
            order->slot = (uint32_t)strtoul(value, NULL, 10);
        } else if (strncmp(words[i], "size", length) == 0) {
            order->size_bytes = strtoull(value, NULL, 10);
        } else if (strncmp(words[i], "own", length) == 0) {
            order->own_address = value;
        } else if (strncmp(words[i], "peer", length) == 0) {
            order->peer_address = value;
        } else if (strncmp(words[i], "secret", length) == 0) {
            order->secret = value;
        } else if (strncmp(words[i], "name", length) == 0) {
            (void)snprintf(snapshot->uid, sizeof(snapshot->uid), "%s", value);
        } else if (strncmp(words[i], "base", length) == 0) {
            (void)snprintf(snapshot->tracking.base_uid, sizeof(snapshot->tracking.base_uid), "%s", value);
        } else if (strncmp(words[i], "vmm", length) == 0) {
            (void)snprintf(snapshot->tracking.socket, sizeof(snapshot->tracking.socket), "%s", value);
        } else if (strcmp(words[i], "two") == 0) {
            order->two_writers = true;
        } else if (strcmp(words[i], "discard") == 0) {
            order->discard = true;
        } else if (strcmp(words[i], "expendable") == 0) {
            order->expendable = true;
        } else if (strcmp(words[i], "leads") == 0) {
            order->leads = true;
        } else if (strcmp(words[i], "barrier-flushes") == 0) {
            tool->barrier_flushes = true;
        } else if (strcmp(words[i], "alone") == 0) {
            order->alone = true;
        } else {
            (void)fprintf(stderr, "disk_tool: what is '%s'?\n", words[i]);
            exit(2);
        }
    }
}

static void read_action(struct tool *tool, const char *word)
{
    static const char *const actions[] = {"seen", "", "snapshot", "keep",
                                          "pool", "pool-add", "pool-remove"};
    for (size_t i = 0; i < sizeof(actions) / sizeof(actions[0]); i++) {
        if (strcmp(word, actions[i]) == 0) {
            tool->action = (enum action)i;
            return;
        }
    }
    tool->action = ACTION_ORDER;
    for (size_t i = 0; i < sizeof(orders) / sizeof(orders[0]); i++) {
        if (strcmp(word, orders[i]) == 0) {
            tool->order.kind = (enum disk_order_kind)i;
            return;
        }
    }
    (void)fprintf(stderr, "disk_tool: no order '%s'\n", word);
    exit(2);
}

int main(int count, char **words)
{
    struct tool tool = {.order.traps = true};
    const struct disk_engine_ops ops = {.changed = on_changed, .note = on_note};
    if (count < 3) {
        (void)fprintf(stderr, "usage: disk_tool FOLDER ORDER UID ...\n");
        return 2;
    }
    if (strcmp(words[2], "flushes") == 0 && count == 5) {
        return flush_often(words[3], strtoull(words[4], NULL, 10));
    }
    if (strcmp(words[2], "write") == 0 && count == 5) {
        return write_blocks(words[3], strtoull(words[4], NULL, 10));
    }
    read_action(&tool, words[2]);
    if (tool.action <= ACTION_KEEP) {
        if (count < 4) {
            (void)fprintf(stderr, "disk_tool: of which disk?\n");
            return 2;
        }
        tool.order.uid = words[3];
        read_options(&tool, count - 4, words + 4);
    } else {
        tool.devices = (const char *const *)(words + 3);
        tool.device_count = (size_t)count - 3;
    }
    const struct disk_engine_config config = {.folder = words[1]};
    CHECK(uv_loop_init(&tool.loop) == 0);
    int error = disk_engine_create(&tool.loop, &config, &ops, &tool, &tool.engine);
    if (error != 0) {
        (void)fprintf(stderr, "disk_tool: %s\n", err_text(error));
        return 1;
    }
    (void)uv_run(&tool.loop, UV_RUN_DEFAULT);
    disk_engine_free(tool.engine);
    CHECK(uv_loop_close(&tool.loop) == 0);
    bool in_sync = tool.status == 0 && tool.order.kind == DISK_ORDER_CONNECT && !tool.order.discard && !tool.order.leads;
    return in_sync && !tool.barrier_flushes ? skip_flushes(&tool.order) : tool.status;
}

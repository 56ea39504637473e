/* SPDX-License-Identifier: Apache-2.0 */
#include "base/device_map.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/dm-ioctl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/ipc.h>
#include <sys/sem.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <time.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "base/replica/device_sever.h"

#define SEVERED    "severed-%s"
#define DATA_SIZE  4096u
#define NAMES_SIZE (4u << 20) /* of all devices of the host */

/*
 * libdm's agreement with udev's rules (95-dm-notify.rules): an event carries a number;
 * its upper half says which rules leave the device alone, its lower half names a
 * semaphore that udev lowers when it is done.
 */
#define COOKIE_MAGIC    0x0d4du
#define COOKIE_LEAVE_IT 0x006fu /* all rules; the event is the device's own */
#define COOKIE_TRIES    100u
#define COOKIE_WAIT_S   5
#define UDEV_IS_THERE   "/run/udev/control"

struct request {
    struct dm_ioctl head;
    char data[DATA_SIZE];
};

struct cookie {
    uint32_t event;
    int semaphore; /* -1: no udev */
};

static void fill(struct request *request, const char *name)
{
    memset(request, 0, sizeof(*request));
    request->head.version[0] = DM_VERSION_MAJOR;
    request->head.data_size = sizeof(*request);
    request->head.data_start = offsetof(struct request, data);
    (void)snprintf(request->head.name, sizeof(request->head.name), "%s", name);
}

static int ask(unsigned long command, struct request *request)
{
    CLEANUP(cleanup_fd) int fd = open("/dev/mapper/control", O_RDWR | O_CLOEXEC);
    if (fd < 0 || ioctl(fd, command, request) != 0) {
        return -errno;
    }
    return 0;
}

static void cookie_make(struct cookie *ret_cookie)
{
    struct timespec now;
    *ret_cookie = (struct cookie){.semaphore = -1};
    if (access(UDEV_IS_THERE, F_OK) != 0 || clock_gettime(CLOCK_MONOTONIC, &now) != 0) {
        return;
    }
    for (unsigned i = 0; i < COOKIE_TRIES && ret_cookie->semaphore < 0; i++) {
        uint32_t base = ((uint32_t)now.tv_nsec / 1000u + (uint32_t)getpid() * 31u + i) & 0xffffu;
        if (base != 0) {
            ret_cookie->semaphore = semget((key_t)(COOKIE_MAGIC << 16 | base), 1, IPC_CREAT | IPC_EXCL | 0600);
            ret_cookie->event = COOKIE_LEAVE_IT << 16 | base;
        }
    }
    if (ret_cookie->semaphore < 0 || semctl(ret_cookie->semaphore, 0, SETVAL, 1) != 0) {
        ret_cookie->event = COOKIE_LEAVE_IT << 16 | 1u;
    }
}

/* Without it, udev may hold a device open that is to be removed next. */
static void cookie_wait(struct cookie *cookie, bool came)
{
    struct sembuf is_zero = {0};
    const struct timespec limit = {.tv_sec = COOKIE_WAIT_S};
    if (cookie->semaphore >= 0) {
        if (came) {
            (void)semtimedop(cookie->semaphore, &is_zero, 1, &limit); /* late: go on without it */
        }
        (void)semctl(cookie->semaphore, 0, IPC_RMID);
        cookie->semaphore = -1;
    }
}

static void read_info(const struct request *request, struct device_map_info *ret_info)
{
    *ret_info = (struct device_map_info){
        .major = major(request->head.dev),
        .minor = minor(request->head.dev),
        .open_count = request->head.open_count > 0 ? (unsigned)request->head.open_count : 0,
        .active = (request->head.flags & DM_ACTIVE_PRESENT_FLAG) != 0,
        .suspended = (request->head.flags & DM_SUSPEND_FLAG) != 0,
    };
}

int device_map_info(const char *name, struct device_map_info *ret_info)
{
    struct request request;
    fill(&request, name);
    int error = ask(DM_DEV_STATUS, &request);
    if (error == 0) {
        read_info(&request, ret_info);
    }
    return error;
}

int device_map_uuid(const char *name, char *text, size_t size)
{
    struct request request;
    fill(&request, name);
    int error = ask(DM_DEV_STATUS, &request);
    if (error == 0) {
        (void)snprintf(text, size, "%.*s", (int)sizeof(request.head.uuid), request.head.uuid);
    }
    return error;
}

uint64_t device_map_bytes(unsigned major, unsigned minor)
{
    char path[64], text[32] = "";
    (void)snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/size", major, minor);
    if (file_read_text(path, text, sizeof(text)) <= 0) {
        return 0;
    }
    return strtoull(text, NULL, 10) * 512u;
}

static int load(const char *name, const struct device_map_table *table)
{
    struct request request;
    fill(&request, name);
    struct dm_target_spec *target = (struct dm_target_spec *)(void *)request.data;
    size_t length = strlen(table->parameters) + 1;
    if (sizeof(*target) + length > sizeof(request.data)) {
        return -E2BIG;
    }
    target->length = table->sectors;
    (void)snprintf(target->target_type, sizeof(target->target_type), "%s", table->target);
    memcpy(target + 1, table->parameters, length);
    target->next = (uint32_t)((sizeof(*target) + length + 7) / 8 * 8);
    request.head.target_count = 1;
    request.head.flags = table->readonly ? DM_READONLY_FLAG : 0;
    return ask(DM_TABLE_LOAD, &request);
}

/* The last table that was loaded is in force from then on. */
static int resume(const char *name)
{
    struct request request;
    struct cookie cookie;
    fill(&request, name);
    cookie_make(&cookie);
    request.head.event_nr = cookie.event;
    int error = ask(DM_DEV_SUSPEND, &request);
    cookie_wait(&cookie, error == 0 && (request.head.flags & DM_UEVENT_GENERATED_FLAG) != 0);
    return error;
}

static void link_path(const char *name, char *path, size_t size)
{
    (void)snprintf(path, size, "/dev/mapper/%s", name);
}

static int make_link(const char *name, unsigned number)
{
    char path[DM_NAME_LEN + 16], target[32], old[32];
    link_path(name, path, sizeof(path));
    (void)snprintf(target, sizeof(target), "../dm-%u", number);
    ssize_t length = readlink(path, old, sizeof(old) - 1);
    if (length >= 0) {
        old[length] = '\0';
        if (strcmp(old, target) == 0) {
            return 0;
        }
    }
    if (unlink(path) != 0 && errno != ENOENT) {
        return -errno;
    }
    return symlink(target, path) == 0 ? 0 : -errno;
}

int device_map_create(const char *name, const char *uuid, const struct device_map_table *table,
                      struct device_map_info *ret_info)
{
    struct device_map_info info;
    struct request request;
    int error = device_map_info(name, &info);
    if (error == -ENXIO) {
        fill(&request, name);
        (void)snprintf(request.head.uuid, sizeof(request.head.uuid), "%s", uuid);
        error = ask(DM_DEV_CREATE, &request);
        if (error == 0) {
            read_info(&request, &info);
        }
    }
    if (error == 0 && !info.active) {
        error = load(name, table);
        if (error == 0) {
            error = resume(name);
        }
        if (error != 0) {
            (void)device_map_remove(name); /* the first error counts */
        }
    }
    if (error == 0) {
        error = make_link(name, info.minor);
    }
    if (error == 0) {
        *ret_info = info;
    }
    return error;
}

/* Requests that are under way end on the old table, or wait for the new one. */
static int take_over(const char *name, bool drain)
{
    struct request request;
    fill(&request, name);
    request.head.flags = DM_SUSPEND_FLAG | DM_SKIP_LOCKFS_FLAG | (drain ? 0 : DM_NOFLUSH_FLAG);
    int error = ask(DM_DEV_SUSPEND, &request);
    int resumed = resume(name);
    return error != 0 ? error : resumed;
}

int device_map_change(const char *name, const struct device_map_table *table, bool drain)
{
    int error = load(name, table);
    return error != 0 ? error : take_over(name, drain);
}

int device_map_swap(const char *name, const struct device_map_table *table)
{
    int error = load(name, table);
    return error != 0 ? error : resume(name);
}

int device_map_drop_loaded(const char *name)
{
    struct request request;
    fill(&request, name);
    return ask(DM_TABLE_CLEAR, &request);
}

int device_map_suspend(const char *name)
{
    struct request request;
    fill(&request, name);
    request.head.flags = DM_SUSPEND_FLAG | DM_SKIP_LOCKFS_FLAG;
    return ask(DM_DEV_SUSPEND, &request);
}

int device_map_hold(const char *name)
{
    struct request request;
    fill(&request, name);
    request.head.flags = DM_SUSPEND_FLAG | DM_SKIP_LOCKFS_FLAG | DM_NOFLUSH_FLAG;
    return ask(DM_DEV_SUSPEND, &request);
}

int device_map_resume(const char *name)
{
    return resume(name);
}

int device_map_remove(const char *name)
{
    struct request request;
    struct cookie cookie;
    char path[DM_NAME_LEN + 16];
    fill(&request, name);
    cookie_make(&cookie);
    request.head.event_nr = cookie.event;
    int error = ask(DM_DEV_REMOVE, &request);
    cookie_wait(&cookie, error == 0 && (request.head.flags & DM_UEVENT_GENERATED_FLAG) != 0);
    if (error != 0 && error != -ENXIO) {
        return error;
    }
    link_path(name, path, sizeof(path));
    return unlink(path) == 0 || errno == ENOENT ? 0 : -errno;
}

int device_sever_begin(const char *name)
{
    struct request request;
    struct cookie cookie;
    fill(&request, name);
    (void)snprintf(request.data, DM_NAME_LEN, SEVERED, name);
    cookie_make(&cookie);
    request.head.event_nr = cookie.event;
    int error = ask(DM_DEV_RENAME, &request);
    cookie_wait(&cookie, error == 0 && (request.head.flags & DM_UEVENT_GENERATED_FLAG) != 0);
    return error != 0 ? error : device_map_remove(name); /* only its link is left */
}

int device_sever_finish(const char *name)
{
    char severed[DM_NAME_LEN];
    struct device_map_info info;
    struct request request;
    (void)snprintf(severed, sizeof(severed), SEVERED, name);
    int error = device_map_info(severed, &info);
    if (error == 0) {
        const struct device_map_table table = {
            .target = "error", .parameters = "", .sectors = device_map_bytes(info.major, info.minor) / 512u};
        error = device_map_change(severed, &table, true);
    }
    fill(&request, severed);
    request.head.flags = DM_DEFERRED_REMOVE;
    error = error != 0 ? error : ask(DM_DEV_REMOVE, &request);
    return error == -ENXIO ? 0 : error;
}

static int read_target(const char *name, uint32_t flags, char *text, size_t size)
{
    struct request request;
    fill(&request, name);
    request.head.flags = flags;
    int error = ask(DM_TABLE_STATUS, &request);
    if (error != 0) {
        return error;
    }
    if (request.head.target_count == 0 || (request.head.flags & DM_BUFFER_FULL_FLAG) != 0) {
        return -ENODATA;
    }
    request.data[sizeof(request.data) - 1] = '\0';
    (void)snprintf(text, size, "%s", request.data + sizeof(struct dm_target_spec));
    return 0;
}

int device_map_status(const char *name, char *text, size_t size)
{
    return read_target(name, DM_NOFLUSH_FLAG, text, size);
}

int device_map_parameters(const char *name, char *text, size_t size)
{
    return read_target(name, DM_NOFLUSH_FLAG | DM_STATUS_TABLE_FLAG, text, size);
}

int device_map_each(const char *beginning, void (*each)(void *owner, const char *name), void *owner)
{
    struct dm_ioctl *head = calloc(1, NAMES_SIZE);
    CLEANUP(cleanup_fd) int fd = open("/dev/mapper/control", O_RDWR | O_CLOEXEC);
    if (head == NULL || fd < 0) {
        free(head);
        return fd < 0 ? -errno : -ENOMEM;
    }
    head->version[0] = DM_VERSION_MAJOR;
    head->data_size = NAMES_SIZE;
    head->data_start = sizeof(*head);
    int error = ioctl(fd, DM_LIST_DEVICES, head) != 0 ? -errno : (head->flags & DM_BUFFER_FULL_FLAG) != 0 ? -E2BIG : 0;
    const struct dm_name_list *at = (const struct dm_name_list *)(const void *)((const char *)head + head->data_start);
    while (error == 0 && at->dev != 0) {
        if (strncmp(at->name, beginning, strlen(beginning)) == 0) {
            each(owner, at->name);
        }
        if (at->next == 0) {
            break;
        }
        at = (const struct dm_name_list *)(const void *)((const char *)at + at->next);
    }
    free(head);
    return error;
}

int device_map_query(const char *name, const char *text, char *ret_answer, size_t size)
{
    struct request request;
    fill(&request, name);
    struct dm_target_msg *message = (struct dm_target_msg *)(void *)request.data;
    size_t length = strlen(text) + 1;
    if (sizeof(*message) + length > sizeof(request.data)) {
        return -E2BIG;
    }
    memcpy(message->message, text, length);
    int error = ask(DM_TARGET_MSG, &request);
    bool answered = error == 0 && (request.head.flags & DM_DATA_OUT_FLAG) != 0;
    (void)snprintf(ret_answer, size, "%s", answered ? (const char *)&request + request.head.data_start : "");
    return error;
}

int device_map_message(const char *name, const char *text)
{
    char unused[DATA_SIZE];
    return device_map_query(name, text, unused, sizeof(unused));
}

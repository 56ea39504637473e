/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Controls the kernel's DRBD 8.4 by netlink, so that no program is started and no secret appears in a command line.
 * Each call may block on a device indefinitely.
 */
#ifndef DROVER_STORAGE_DRBD_DRBD_CONTROL_H
#define DROVER_STORAGE_DRBD_DRBD_CONTROL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "storage/disk/disk_order.h"

#define DRBD_NAME_SIZE    64u
#define DRBD_ADDRESS_SIZE 128u
/*
 * After a local I/O error, DRBD runs its helper on the thread that sends requests to the peer, so later writes wait for it.
 * On a primary with an UpToDate peer, the helper creates this file, followed by "minor-N", and waits until that is removed.
 */
#define DRBD_HOLD_PREFIX "/run/drover-hold-"

/* Errors are -errno, or DRBD's own: -(1000 + N) for its positive numbers, and -900 - N
 * for -N. */
enum {
    DRBD_REFUSED = -900,
    DRBD_REFUSED_LAST = -2000,
    DRBD_NEEDS_WHOLE_DATA = -902,  /* SS_NO_UP_TO_DATE_DISK */
    DRBD_HELD_OPEN = -912,         /* SS_DEVICE_IN_USE */
    DRBD_NO_ADDRESS_FREE = -1102,  /* ERR_LOCAL_ADDR */
    DRBD_HAS_DISK = -1124,         /* ERR_DISK_CONFIGURED */
    DRBD_HAS_LINK = -1125,         /* ERR_NET_CONFIGURED */
    DRBD_UNKNOWN_MINOR = -1127,    /* ERR_MINOR_INVALID */
    DRBD_UNKNOWN_RESOURCE = -1158, /* ERR_RES_NOT_KNOWN */
    DRBD_NEEDS_RECOVERY = -1165,   /* ERR_MD_UNCLEAN */
};

struct drbd_address {
    uint8_t bytes[DRBD_ADDRESS_SIZE]; /* a struct sockaddr */
    size_t size;                      /* 0: no link is configured */
};

/* The configuration of a DRBD device. */
struct drbd_device {
    char resource[DRBD_NAME_SIZE];
    uint32_t minor;
    bool two_writers, patient;
    bool old_options;   /* its link has the settings of an older release */
    bool written_alone; /* it has a generation that the peer cannot know */
    uint64_t bitmap_uuid; /* the generation since which its bitmap counts; 0: none */
    struct drbd_address own, peer;
    uint64_t pair_index; /* as in drbd_link_settings */
};

struct drbd_disk_settings {
    struct resync_pace pace; /* zero: DRBD's defaults */
    uint32_t chunk_bytes; /* the discard granularity of the pool */
};

struct drbd_link_settings {
    const char *secret;
    uint64_t pair_index; /* unless 0, DRBD's secret is "SECRET-INDEX" */
    bool two_writers, discard;
    bool patient; /* the peer's writes may take longer before it is disconnected */
    bool checksums; /* with `discard` and a pair's index: only blocks whose checksums differ are resynced */
};

struct mnl_socket;

struct drbd_control {
    struct mnl_socket *socket; /* NULL: not open */
    uint16_t family;
    uint32_t events_group;
    uint32_t sequence;
};

/* -ENOENT: the kernel has no DRBD (yet). */
int drbd_control_open(struct drbd_control *control);
void drbd_control_close(struct drbd_control *control);
/* Returns a socket that becomes readable at each DRBD event. */
int drbd_events_open(uint32_t events_group);

/* Whether the error is one of DRBD's own. */
bool drbd_refused(int error);
/* Describes the error. */
void drbd_error_text(int error, char *text, size_t size);

/* Calls `found` for each device, including foreign ones, until it returns false. */
int drbd_devices(struct drbd_control *control,
                 bool (*found)(void *owner, const struct drbd_device *), void *owner);

int drbd_address_read(const char *text, uint16_t port, struct drbd_address *ret_address);
/* The IP address without its port; "" where there is none. */
void drbd_address_text(const struct drbd_address *address, char *text, size_t size);
/* DRBD's max-buffers, in pages, for a disk that is resynced on a host with so much memory. */
uint32_t drbd_resync_buffers(uint64_t memory_pages);
/* Creates a resource with one device, unless it exists. */
int drbd_make(struct drbd_control *control, const char *resource, uint32_t minor);
int drbd_attach(struct drbd_control *control, const char *resource, uint32_t minor,
                const char *data, const char *metadata, const struct drbd_disk_settings *settings);
/* The peer adopts all of it but `min_kib`. */
int drbd_set_pace(struct drbd_control *control, uint32_t minor, const struct resync_pace *pace);
/*
 * Whether this side flushes after each group of the peer's writes, as it does after every attach. Call it only to change that.
 * FUA and the flushes of DRBD's metadata are not affected.
 */
int drbd_set_barrier_flushes(struct drbd_control *control, uint32_t minor, bool flushes);
int drbd_detach(struct drbd_control *control, uint32_t minor, bool force);
int drbd_connect(struct drbd_control *control, const char *resource, const struct drbd_address *own,
                 const struct drbd_address *peer, const struct drbd_link_settings *settings);
/* Changes `two_writers` and `patient` of an existing link. */
int drbd_change_link(struct drbd_control *control, const struct drbd_device *device,
                     const struct drbd_link_settings *settings);
int drbd_disconnect(struct drbd_control *control, const struct drbd_device *device, bool force);
int drbd_primary(struct drbd_control *control, uint32_t minor, bool force);
int drbd_secondary(struct drbd_control *control, uint32_t minor);
/*
 * Starts a new data generation, which makes a disconnected peer the next resync target. `equal` also clears the bitmap;
 * while connected, that is valid only for a new disk.
 */
int drbd_new_generation(struct drbd_control *control, uint32_t minor, bool equal);
int drbd_suspend(struct drbd_control *control, uint32_t minor);
int drbd_resume(struct drbd_control *control, uint32_t minor);
/* Only while disconnected: otherwise the kernel sets the replica to UpToDate. */
int drbd_outdate(struct drbd_control *control, uint32_t minor);
/* Starts an online verification, which marks differences in the bitmap. `end_bytes` 0: to the end. */
int drbd_compare(struct drbd_control *control, uint32_t minor, uint64_t start_bytes, uint64_t end_bytes);
/* Grows to the size that both replicas allow. The new space counts as in sync, unless this replica grows `alone`. */
int drbd_grow(struct drbd_control *control, uint32_t minor, bool alone);
/* Removes the resource with its device and link. */
int drbd_remove(struct drbd_control *control, const char *resource);

#endif

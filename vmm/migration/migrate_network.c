/* SPDX-License-Identifier: Apache-2.0 */
#include "vmm/migration/migrate_network.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/formats/loss_report.h"
#include "migration/network.h"
#include "vmm/bus/pci.h"
#include "vmm/device.h"
#include "vmm/devices/e1000e.h"
#include "vmm/virtio/net/net_announce.h"
#include "vmm/virtio/net/net_filter.h"
#include "vmm/virtio/net/net_inbox.h"
#include "vmm/virtio/net/net_nic.h"
#include "vmm/virtio/net/net_snoop.h"
#include "vmm/virtio/net/net_tap.h"
#include "vmm/virtio/net/virtio_net.h"
#include "vmm/vm.h"

/* Then the next queue gets its turn. */
#define TURN_FRAMES       64u
#define LINE_SIZE         512
#define COLUMN_TX_DROPPED 12u /* in /proc/net/dev */

struct source_nic {
    struct net_nic *nic;
    uint16_t slot;
    uint32_t lost_count;              /* before the tap, as droverd reports */
    unsigned backlogs[NET_PAIRS_MAX]; /* frames since each queue was last empty */
};

struct tap_drops {
    char name[NET_TAP_NAME_SIZE];
    bool was_backed_up; /* else the tap has dropped only what the guest's filter rejects */
    uint64_t total;
};

/* A guest can begin to leave while frames still arrive for it, so the two sides share only the file. */
struct migrate_network {
    struct migration_network network; /* first */
    struct vm *vm;
    FILE *statistics; /* NULL: drops of the taps are not counted */
    /* the source's thread */
    struct tap_drops source_drops[PCI_SLOTS];
    struct source_nic nics[PCI_SLOTS];
    unsigned nic_count, queue_count;
    unsigned nic_index, queue, turn_frames; /* where take() continues */
    uint8_t *packet;
    /* the target's thread */
    struct net_inbox *inboxes[PCI_SLOTS];
    struct tap_drops target_drops[PCI_SLOTS];
};

static struct migrate_network *self_of(struct migration_network *network)
{
    return (struct migrate_network *)network;
}

static struct net_nic *nic_of(struct device *device)
{
    struct net_nic *nic = virtio_net_nic(device) != NULL ? virtio_net_nic(device) : e1000e_nic(device);
    CHECK(device->slot < PCI_SLOTS);
    return device->is_gone || device->is_leaving || device->is_new ? NULL : nic;
}

static uint64_t drops_parse(struct tap_drops *drops, char *line)
{
    uint64_t before = drops->total;
    size_t length = strlen(drops->name);
    char *at = line + strspn(line, " ");
    if (length > 0 && strncmp(at, drops->name, length) == 0 && at[length] == ':') {
        at += length + 1;
        for (unsigned i = 0; i < COLUMN_TX_DROPPED; i++) {
            drops->total = strtoull(at, &at, 10);
        }
    }
    return drops->was_backed_up && drops->total > before ? drops->total - before : 0;
}

/* Returns what the backed-up taps have dropped since the previous call. */
static uint64_t drops_read(FILE *statistics, struct tap_drops taps[PCI_SLOTS])
{
    char line[LINE_SIZE];
    uint64_t count = 0;
    if (statistics == NULL) {
        return 0;
    }
    flockfile(statistics);
    /* The flush discards what was buffered. */
    bool is_rewound = fflush(statistics) == 0 && fseek(statistics, 0, SEEK_SET) == 0;
    while (is_rewound && fgets(line, sizeof(line), statistics) != NULL) {
        for (unsigned i = 0; i < PCI_SLOTS; i++) {
            count += drops_parse(&taps[i], line);
        }
    }
    funlockfile(statistics);
    return count;
}

static struct tap_drops drops_of(const struct net_nic *nic)
{
    struct tap_drops drops = {0};
    memcpy(drops.name, nic->tap->name, sizeof(drops.name));
    return drops;
}

/* ---- source ---- */

static bool prepare(struct migration_network *network)
{
    struct migrate_network *self = self_of(network);
    self->nic_count = self->queue_count = 0;
    for (struct device *device = vm_devices(self->vm); device != NULL; device = device->next) {
        struct net_nic *nic = nic_of(device);
        if (nic != NULL) {
            CHECK(self->nic_count < PCI_SLOTS);
            self->nics[self->nic_count++] = (struct source_nic){.nic = nic, .slot = (uint16_t)device->slot};
            self->source_drops[device->slot] = drops_of(nic);
            self->queue_count += nic->tap->count;
        }
    }
    if (self->nic_count == 0) {
        return false;
    }
    (void)drops_read(self->statistics, self->source_drops); /* counting begins here */
    self->packet = self->packet != NULL ? self->packet : malloc(MIGRATION_FRAME_BYTES_MAX);
    return self->packet != NULL;
}

static enum migration_taken classify(const struct migrate_network *self, const struct net_nic *nic,
                                     const struct migration_frame *frame)
{
    if (frame->size < NET_HEADER_SIZE + NET_ETHERNET_SIZE) {
        return MIGRATION_TAKEN_ECHO; /* a duplicate from the previous migration, which is skipped likewise */
    }
    const uint8_t *destination = frame->data + NET_HEADER_SIZE, *source = destination + NET_MAC_SIZE;
    if (net_announce_is_own(destination, frame->size - NET_HEADER_SIZE)) {
        return MIGRATION_TAKEN_ECHO; /* the target sends its own, and receives those of others */
    }
    bool is_group = (destination[0] & 1) != 0;
    for (unsigned i = 0; i < self->nic_count; i++) {
        const struct net_nic *sender = self->nics[i].nic;
        if ((is_group || sender == nic) && memcmp(source, sender->mac, NET_MAC_SIZE) == 0) {
            return MIGRATION_TAKEN_ECHO;
        }
    }
    return !is_group && net_filter_may_send(nic->filter, destination) ? MIGRATION_TAKEN_DIRECT
                                                                      : MIGRATION_TAKEN_FLOODED;
}

static bool report_take(struct source_nic *nic, const struct migration_frame *frame)
{
    uint32_t total = frame->size > NET_HEADER_SIZE
                         ? loss_report_decode(frame->data + NET_HEADER_SIZE, frame->size - NET_HEADER_SIZE)
                         : 0;
    nic->lost_count = total > nic->lost_count ? total : nic->lost_count;
    return total > 0;
}

static bool queue_read(struct migrate_network *self, struct net_nic *nic, struct migration_frame *frame)
{
    frame->size = nic->surrender(nic->owner, frame->queue, &frame->data);
    if (frame->size > 0) {
        return true;
    }
    struct net_packet packet = {.data = self->packet, .room = MIGRATION_FRAME_BYTES_MAX};
    enum net_read result = net_nic_read(nic, frame->queue, NULL, &packet);
    frame->data = packet.data;
    frame->size = packet.size;
    return result == NET_READ_PACKET;
}

static void turn_pass(struct migrate_network *self)
{
    self->turn_frames = 0;
    if (++self->queue == self->nics[self->nic_index].nic->tap->count) {
        self->queue = 0;
        self->nic_index = (self->nic_index + 1) % self->nic_count;
    }
}

static enum migration_taken take(struct migration_network *network, struct migration_frame *ret_frame)
{
    struct migrate_network *self = self_of(network);
    for (unsigned i = 0; i < self->queue_count; i++) {
        struct source_nic *nic = &self->nics[self->nic_index];
        struct migration_frame frame = {.nic = nic->slot, .queue = (uint16_t)self->queue};
        if (!nic->nic->has_driver(nic->nic->owner) || !queue_read(self, nic->nic, &frame)) {
            nic->backlogs[self->queue] = 0;
            turn_pass(self);
            continue;
        }
        self->source_drops[nic->slot].was_backed_up |= ++nic->backlogs[self->queue] >= NET_BACKLOG_PACKETS;
        if (++self->turn_frames == TURN_FRAMES) {
            turn_pass(self);
        }
        *ret_frame = frame;
        return report_take(nic, &frame) ? MIGRATION_TAKEN_ECHO : classify(self, nic->nic, &frame);
    }
    return MIGRATION_TAKEN_NOTHING;
}

static uint64_t overflow(struct migration_network *network)
{
    struct migrate_network *self = self_of(network);
    uint64_t count = drops_read(self->statistics, self->source_drops);
    for (unsigned i = 0; i < self->nic_count; i++) {
        count += self->nics[i].lost_count;
    }
    return count;
}

static void counted(struct migration_network *network)
{
    vm_state_changed(self_of(network)->vm);
}

/* ---- target ---- */

static void expect(struct migration_network *network)
{
    struct migrate_network *self = self_of(network);
    for (struct device *device = vm_devices(self->vm); device != NULL; device = device->next) {
        struct net_nic *nic = nic_of(device);
        /* Without memory for an inbox, the NIC's frames count as dropped. */
        if (nic != NULL &&
            net_inbox_create(nic->tap->count, nic->wake, nic->owner, &self->inboxes[device->slot]) == 0) {
            nic->inbox = self->inboxes[device->slot];
            self->target_drops[device->slot] = drops_of(nic);
        }
    }
}

static int give(struct migration_network *network, const struct migration_frame *frame)
{
    struct net_inbox *inbox = frame->nic < PCI_SLOTS ? self_of(network)->inboxes[frame->nic] : NULL;
    return inbox != NULL ? net_inbox_put(inbox, frame->queue, frame->data, frame->size) : -ENODEV;
}

static void caught_up(struct migration_network *network)
{
    for (unsigned i = 0; i < PCI_SLOTS; i++) {
        if (self_of(network)->inboxes[i] != NULL) {
            net_inbox_release(self_of(network)->inboxes[i]);
        }
    }
}

static uint64_t target_overflow(struct migration_network *network)
{
    struct migrate_network *self = self_of(network);
    for (unsigned i = 0; i < PCI_SLOTS; i++) {
        self->target_drops[i].was_backed_up = self->inboxes[i] != NULL && net_inbox_tap_was_backed_up(self->inboxes[i]);
    }
    return drops_read(self->statistics, self->target_drops);
}

static void end(struct migration_network *network)
{
    for (unsigned i = 0; i < PCI_SLOTS; i++) {
        net_inbox_close(self_of(network)->inboxes[i]);
        self_of(network)->inboxes[i] = NULL;
    }
    counted(network);
}

void migrate_network_announce(struct vm *vm, struct migration_network *network)
{
    struct migrate_network *self = self_of(network);
    for (struct device *device = vm_devices(vm); device != NULL; device = device->next) {
        const struct net_nic *nic = nic_of(device);
        if (nic != NULL && self == NULL) {
            net_snoop_forget_others(nic->snoop); /* they may have moved since the snapshot */
        }
        if (nic != NULL && (!vm_config(vm)->ha || clock_now_ns() < vm_lease_deadline_ns(vm))) {
            net_announce_send(nic);
        }
        /* A bridge in the guest would conclude that the network has a querier, and stop flooding. */
        if (nic != NULL && !nic->filter->any_mac && self != NULL && self->inboxes[device->slot] != NULL) {
            net_announce_query_groups(nic, self->inboxes[device->slot]);
        }
    }
    if (self != NULL) {
        (void)drops_read(self->statistics, self->target_drops); /* the source got what was dropped so far */
    }
}

int migrate_network_create(struct vm *vm, struct migration_network **ret_network)
{
    static const struct migration_network_ops ops = {
        .prepare = prepare,
        .take = take,
        .overflow = overflow,
        .counted = counted,
        .expect = expect,
        .give = give,
        .caught_up = caught_up,
        .target_overflow = target_overflow,
        .end = end,
    };
    struct migrate_network *self = calloc(1, sizeof(*self));
    if (self == NULL) {
        return -ENOMEM;
    }
    self->network.ops = &ops;
    self->vm = vm;
    /* A tap's descriptor does not tell its drops, and this file also covers taps that are added later. */
    self->statistics = fopen("/proc/self/net/dev", "re");
    *ret_network = &self->network;
    return 0;
}

void migrate_network_free(struct migration_network *network)
{
    if (network == NULL) {
        return;
    }
    if (self_of(network)->statistics != NULL) {
        (void)fclose(self_of(network)->statistics); /* it was only read */
    }
    free(self_of(network)->packet);
    free(network);
}

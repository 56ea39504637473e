/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A driver for one virtio device, whose queues all raise guest_interrupt(). It runs on any PC: it finds the device by the
 * configuration ports, and places the BARs itself.
 */
#ifndef DROVER_TESTS_GUESTS_VIRTIO_H
#define DROVER_TESTS_GUESTS_VIRTIO_H

#include <stdbool.h>
#include <stdint.h>

#define QUEUE_SIZE 128u

enum { DESC_NEXT = 1, DESC_WRITE = 2 };

struct virtio_queue {
    struct {
        uint64_t address;
        uint32_t size;
        uint16_t flags, next;
    } descriptors[QUEUE_SIZE];
    struct {
        uint16_t flags, index, ring[QUEUE_SIZE], used_event;
    } available __attribute__((aligned(64)));
    struct {
        uint16_t flags, index;
        struct {
            uint32_t head, written;
        } ring[QUEUE_SIZE];
        uint16_t available_event;
    } used __attribute__((aligned(64)));
    volatile uint16_t *notify;
} __attribute__((aligned(4096)));

/* `id`: the PCI device and vendor. `features`: the low 32 bits. False if there is no such device. */
bool virtio_start(uint32_t id, uint32_t features, struct virtio_queue *queues, uint16_t queue_count);
/* Sleeps until the index of the used ring is no longer `used_seen`. */
void virtio_wait(struct virtio_queue *queue, uint16_t used_seen);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/fuzz/fuzz_block_guest.h"

#include <string.h>

#include "tests/fuzz/fuzz_input.h"
#include "vmm/virtio/block/block_io.h"

#define SEGMENTS_MAX 200
#define HEADER_GPA   DRIVER_DATA_GPA
#define STATUS_GPA   (DRIVER_DATA_GPA + 0x8000u)
#define PAYLOAD_GPA  0x200000u

static void start(struct fuzz_block_guest *guest, struct input *input)
{
    uint8_t shape = (uint8_t)take(input, 1);
    uint64_t features = driver_features(&guest->driver);

    features &= (shape & 1) != 0 ? ~BLOCK_FEATURE_FLUSH : ~UINT64_C(0);
    features &= (shape & 2) != 0 ? ~DRIVER_F_EVENT_IDX : ~UINT64_C(0);
    (void)driver_start(&guest->driver, features, guest->queue_count, (uint16_t)(16u << (shape >> 2) % 5));
}

/* One request: mostly what a driver would ask for. */
static void request_add(struct fuzz_block_guest *guest, struct input *input)
{
    static const uint8_t types[] = {0, 1, 4, 13, 11, 8, 0, 1};
    static struct driver_buffer buffers[SEGMENTS_MAX + 2];
    unsigned queue = take(input, 1) % guest->queue_count;
    uint8_t kind = (uint8_t)take(input, 1);
    uint8_t shape = (uint8_t)take(input, 1);
    uint32_t type = (kind & 0x80) != 0 ? kind : types[kind % 8];
    bool writes = type == 0 || type == 8;
    unsigned limit = guest->driver.queues[queue].size;
    unsigned segments = type == 4 ? 0 : 1 + (shape & 7) * (shape & 7) * 4;
    uint32_t size = (shape & 0x80) != 0 ? (shape & 0x60u) << 14 : 512;
    uint64_t header_gpa = HEADER_GPA + UINT64_C(64) * (guest->headers++ % 256);
    uint8_t header[32] = {0};

    if (limit < 3) {
        return;
    }
    segments = segments > limit - 2 ? limit - 2 : segments;
    segments = segments > SEGMENTS_MAX ? SEGMENTS_MAX : segments;
    memcpy(header, &type, 4);
    header[8] = (uint8_t)take(input, 1);
    header[10] = (shape & 0x18) == 0x18 ? 0xff : 0; /* beyond the disk's end */
    if (type == 11 || type == 13) {                 /* a range, behind the header */
        memcpy(header + 16, header + 8, 8);
        header[24] = (uint8_t)take(input, 1);
        header[25] = (uint8_t)take(input, 1);
        header[28] = kind >> 5 & 1;
        segments = 1;
    }
    driver_memory_write(&guest->driver, header_gpa, header, sizeof(header));
    buffers[0] = (struct driver_buffer){header_gpa, 16};
    for (unsigned i = 0; i < segments; i++) {
        buffers[1 + i] = (struct driver_buffer){PAYLOAD_GPA + 512u * i, size};
    }
    if (type == 11 || type == 13) {
        buffers[1] = (struct driver_buffer){header_gpa + 16, 16};
    }
    buffers[1 + segments] = (struct driver_buffer){STATUS_GPA + guest->headers % 256, 1};
    (void)driver_add(&guest->driver, queue, buffers, writes ? 1 : 1 + segments, writes ? 1 + segments : 1);
    if ((shape & 0x08) == 0) {
        driver_kick(&guest->driver, queue);
    }
}

/* Many at once: more than the ring to the back end has room for. */
static void requests_add(struct fuzz_block_guest *guest, struct input *input)
{
    unsigned count = 1 + take(input, 1);
    const struct input again = *input;

    for (unsigned i = 0; i < count; i++) {
        *input = again;
        request_add(guest, input);
    }
}

static void scribble(struct fuzz_block_guest *guest, struct input *input)
{
    uint64_t gpa = DRIVER_RINGS_GPA + take(input, 3) % 0x20000;
    uint32_t value = take(input, 4);

    driver_memory_write(&guest->driver, gpa, &value, sizeof(value));
    driver_kick(&guest->driver, 0);
}

void fuzz_block_guest_act(struct fuzz_block_guest *guest, struct input *input, unsigned action)
{
    switch (action) {
    case 0:
    case 1:
        request_add(guest, input);
        break;
    case 2:
        requests_add(guest, input);
        break;
    case 3:
        start(guest, input);
        break;
    case 4:
        scribble(guest, input);
        break;
    case 5:
        driver_write(&guest->driver, guest->driver.common + DRIVER_STATUS, 0, 1);
        break;
    case 6:
        (void)driver_read(&guest->driver, guest->driver.config + take(input, 1), 4);
        break;
    default:
        driver_kick(&guest->driver, take(input, 1) % guest->queue_count);
        break;
    }
}

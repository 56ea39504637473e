/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Orders for a VMM that runs: as words that people and programs type, and as the messages that bring a disk or a tap. What must hold: no
 * crash; a refusal says why, in one line; what is taken comes out of its message again; no descriptor is lost or closed twice.
 *
 * usage: fuzz_control [COUNT [SEED]]; or with libFuzzer's main(): tests/fuzz/run SECONDS fuzz_control
 *
 * fuzz-sources: tests/unit/vmm/fake_vm.c
 */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/err.h"
#include "proto/unix_files.h"
#include "vmm/control/control_request.h"
#include "vmm/storage/block_disk.h"
#include "vmm/storage/disk_handed.h"
#include "vmm/virtio/net/net_handed.h"
#include "vmm/virtio/net/net_tap.h"

#define COUNT_DEFAULT 20000
#define INPUT_MAX     1024
#define WORDS_MAX     8

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct {
    unsigned long orders, disks, cards, refusals;
} seen;

static void check_refusal(const struct error *err)
{
    CHECK(err->code != 0 && err->text[0] != '\0' && strchr(err->text, '\n') == NULL);
    seen.refusals++;
}

static void take_disk(const Drover__ControlAddDisk *message, struct unix_files *files)
{
    struct block_disk disk;
    struct error err = {0};
    if (disk_handed_take(message, files, &disk, &err) != 0) {
        check_refusal(&err);
        return;
    }
    CHECK(disk.size_bytes > 0 && disk.size_bytes % disk.offset_align == 0);
    (void)close(disk.fd);
    seen.disks++;
}

static void take_card(const Drover__ControlAddNic *message, struct unix_files *files)
{
    struct net_tap tap;
    struct error err = {0};
    if (net_handed_take(message, files, &tap, &err) != 0) {
        check_refusal(&err);
        return;
    }
    CHECK(tap.count == message->queues);
    net_tap_close(&tap);
    seen.cards++;
}

/* With so many descriptors as if they had come along. */
static void take(const Drover__ControlRequest *request, unsigned count)
{
    int first = open("/proc/self/exe", O_RDONLY | O_CLOEXEC); /* a file, as a disk may be */
    struct unix_files files = {0};
    CHECK(first >= 0);
    while (files.count < count) {
        files.fds[files.count++] = fcntl(first, F_DUPFD_CLOEXEC, 0);
    }
    if (request->order_case == DROVER__CONTROL_REQUEST__ORDER_ADD_DISK && request->add_disk->disk != NULL) {
        take_disk(request->add_disk, &files);
    } else if (request->order_case == DROVER__CONTROL_REQUEST__ORDER_ADD_NIC) {
        take_card(request->add_nic, &files);
    }
    unix_files_done(&files);
    int next = fcntl(first, F_DUPFD_CLOEXEC, 0);
    CHECK(next == first + 1); /* all others are closed */
    (void)close(next);
    (void)close(first);
}

static void unpack(const uint8_t *data, size_t size, unsigned files)
{
    Drover__ControlRequest *request = drover__control_request__unpack(NULL, size, data);
    if (request != NULL) {
        take(request, files);
        drover__control_request__free_unpacked(request, NULL);
    }
}

static void parse(const uint8_t *data, size_t size)
{
    static uint8_t packed[1 << 16];
    char text[INPUT_MAX + 1];
    char *words[WORDS_MAX];
    char *rest = text;
    struct control_request request;
    struct error err = {0};
    int count = 0;
    memcpy(text, data, size);
    text[size] = '\0';
    while (count < WORDS_MAX && (words[count] = strsep(&rest, " ")) != NULL) {
        count++;
    }
    if (control_request_parse(count, words, &request, &err) != 0) {
        check_refusal(&err);
        return;
    }
    size_t length = drover__control_request__get_packed_size(&request.message);
    CHECK(length <= sizeof(packed));
    CHECK(drover__control_request__pack(&request.message, packed) == length);
    Drover__ControlRequest *again = drover__control_request__unpack(NULL, length, packed);
    CHECK(again != NULL && again->order_case == request.message.order_case);
    for (unsigned files = 0; files <= 4; files++) {
        take(again, files);
    }
    drover__control_request__free_unpacked(again, NULL);
    seen.orders++;
}

/* The first byte: words, or a message with so many descriptors. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size < 2 || size > INPUT_MAX) {
        return 0;
    }
    if (data[0] % 2 == 0) {
        parse(data + 1, size - 1);
    } else {
        unpack(data + 1, size - 1, data[0] / 2 % (UNIX_FILES_MAX + 1));
    }
    return 0;
}

#ifndef LIBFUZZER
#include "tests/fuzz/fuzz_replay.h"

static uint64_t state;

static uint64_t next(uint64_t below)
{
    state ^= state >> 12;
    state ^= state << 25;
    state ^= state >> 27;
    return (state * UINT64_C(2685821657736338717) >> 33) % below;
}

/* A disk or card as the client sends it, once it is open. */
static size_t make_message(uint8_t *out)
{
    Drover__ControlRequest request = DROVER__CONTROL_REQUEST__INIT;
    Drover__ControlAddDisk disk = DROVER__CONTROL_ADD_DISK__INIT;
    Drover__ControlAddNic nic = DROVER__CONTROL_ADD_NIC__INIT;
    Drover__DiskSpec spec = DROVER__DISK_SPEC__INIT;
    char path[] = "/srv/b.img", tap[] = "dr7e3n0";
    spec.path = path;
    disk.disk = &spec;
    disk.size_bytes = 4096 * (1 + next(9));
    disk.offset_align = disk.memory_align = 512;
    nic.tap = tap;
    nic.queues = (uint32_t)(1 + next(4));
    nic.locked = next(2) != 0;
    nic.speaker = next(2) != 0;
    if (next(2) != 0) {
        request.order_case = DROVER__CONTROL_REQUEST__ORDER_ADD_DISK;
        request.add_disk = &disk;
    } else {
        request.order_case = DROVER__CONTROL_REQUEST__ORDER_ADD_NIC;
        request.add_nic = &nic;
    }
    out[0] = (uint8_t)(1 + 2 * next(UNIX_FILES_MAX + 1));
    return 1 + drover__control_request__pack(&request, out + 1);
}

static size_t make_words(uint8_t *out)
{
    static const char *const words[] = {
        "add-disk", "add-net", "remove", "cdrom", "balloon", "pause", "snapshot", "migrate", "/srv/b.img", "/srv/b.img,ro,format=raw",
        "tap=tap7", "tap=tap7,mac=52:54:00:00:00:07,queues=2", "00:05.0", "00:40.0", "none", "512M", "3", "",
    };
    size_t size = 1;
    out[0] = 0;
    for (uint64_t count = 1 + next(4); count > 0; count--) {
        const char *word = words[next(sizeof(words) / sizeof(words[0]))];
        size += (size_t)sprintf((char *)out + size, "%s%s", size > 1 ? " " : "", word);
    }
    return size;
}

int main(int argc, char **argv)
{
    unsigned long count = argc > 1 ? strtoul(argv[1], NULL, 10) : COUNT_DEFAULT;
    unsigned long seed = argc > 2 ? strtoul(argv[2], NULL, 10) : 1;
    for (unsigned long i = 0; i < count; i++) {
        uint8_t input[INPUT_MAX];
        state = (seed << 32) + i + 1;
        for (unsigned k = 0; k < 8; k++) {
            (void)next(2); /* near seeds give near first numbers */
        }
        size_t size = next(2) != 0 ? make_message(input) : make_words(input);
        (void)LLVMFuzzerTestOneInput(input, size); /* always 0 */
        input[next(size)] ^= (uint8_t)(1 + next(255));
        (void)LLVMFuzzerTestOneInput(input, size); /* always 0 */
    }
    unsigned kept = fuzz_replay("fuzz_control");
    printf("%lu orders, %lu disks and %lu cards taken, %lu refusals; %u of the corpus\n", seen.orders, seen.disks, seen.cards, seen.refusals,
           kept);
    /* Else it tests nothing. */
    return count < 1000 || (seen.orders > 0 && seen.disks > 0 && seen.cards > 0 && seen.refusals > 0) ? 0 : 1;
}

#endif

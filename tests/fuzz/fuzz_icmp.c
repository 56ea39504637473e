/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Any host can send ICMP packets: a decoded reply lies inside its packet, and a request has a valid checksum.
 *
 * usage: fuzz_icmp [COUNT [SEED]]; or with libFuzzer's main(): tests/fuzz/run SECONDS fuzz_icmp
 * fuzz-sources: node-agent/network/icmp.c
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "node-agent/network/icmp.h"

#define COUNT_DEFAULT 200000ul

static unsigned long reply_count;

static void try_packet(int family, enum icmp_kind kind, const uint8_t *data, size_t size)
{
    struct icmp_reply reply;
    uint8_t *packet = malloc(size > 0 ? size : 1); /* so that a sanitizer sees its end */
    CHECK(packet != NULL);
    memcpy(packet, data, size);
    if (icmp_decode(family, kind, packet, size, &reply)) {
        CHECK(size >= ICMP_HEADER_SIZE && reply.payload_size <= size - ICMP_HEADER_SIZE);
        CHECK(reply.payload + reply.payload_size == packet + size);
        icmp_encode(family, kind, reply.id, reply.sequence, packet, size);
        CHECK(memcmp(packet + 4, data + size - reply.payload_size - 4, 4) == 0);
        CHECK(family == AF_INET6 || icmp_checksum(packet, size) == 0);
        reply_count++;
    }
    free(packet);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    try_packet(AF_INET, ICMP_KIND_ECHO, data, size);
    try_packet(AF_INET, ICMP_KIND_TIMESTAMP, data, size);
    try_packet(AF_INET6, ICMP_KIND_ECHO, data, size);
    return 0;
}

#ifndef LIBFUZZER

int main(int argc, char **argv)
{
    static const uint8_t likely[] = {0, 14, 129, 0x45, 0xff};
    unsigned long count = argc > 1 ? strtoul(argv[1], NULL, 10) : COUNT_DEFAULT;
    srandom(argc > 2 ? (unsigned)strtoul(argv[2], NULL, 10) : 1);
    for (unsigned long i = 0; i < count; i++) {
        uint8_t packet[ICMP_REPLY_SIZE] = {0};
        size_t size = (size_t)random() % (sizeof(packet) + 1);
        for (size_t at = 0; at < size; at++) {
            size_t value = (size_t)random();
            packet[at] = value & 0x100 ? likely[value % sizeof(likely)] : (uint8_t)value;
        }
        (void)LLVMFuzzerTestOneInput(packet, size); /* always 0 */
    }
    printf("%lu packets: %lu replies\n", count, reply_count);
    return count < 1000 || reply_count > 0 ? 0 : 1; /* else it tests nothing */
}

#endif

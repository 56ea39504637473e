/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The senders in a NIC's saved state come from another host: whatever is loaded yields a bounded list of valid
 * announcements, which survives the next migration.
 *
 * usage: fuzz_net_senders [COUNT [SEED]]; or with libFuzzer's main(): tests/fuzz/run SECONDS fuzz_net_senders
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "vmm/virtio/net/net_senders.h"

#define COUNT_DEFAULT 1000ul
#define VLANS         (32 * NET_SENDERS_VLAN_WORDS)
#define NEXT_HOST_MS  UINT64_C(5000000000)

static unsigned long other_count;

static void announcements_check(const struct net_senders *senders)
{
    uint32_t words[NET_SENDERS_WORDS];
    struct net_senders copy;
    struct net_sender sender, same;
    unsigned copy_at = 0;
    net_senders_load(&copy, words, net_senders_save(senders, 0, words), NEXT_HOST_MS);
    for (unsigned at = 0, next; (next = net_senders_next(senders, at, 0, &sender)) != 0; at = next) {
        CHECK(next > at && next < VLANS + NET_SENDERS_OTHERS && sender.vlan < VLANS);
        CHECK((sender.mac[0] & 1) == 0 && sender.is_other == (memcmp(sender.mac, (uint8_t[6]){0}, 6) != 0));
        copy_at = net_senders_next(&copy, copy_at, NEXT_HOST_MS, &same);
        CHECK(copy_at != 0 && same.vlan == sender.vlan && memcmp(same.mac, sender.mac, sizeof(same.mac)) == 0);
        other_count += sender.is_other;
    }
    CHECK(net_senders_next(&copy, copy_at, NEXT_HOST_MS, &same) == 0);
}

/* Skipping the VLANs lets short inputs reach the other senders. */
static void try_words(const uint8_t *data, size_t count, size_t skipped)
{
    struct net_senders senders;
    uint32_t *words = calloc(skipped + count, sizeof(*words)); /* so that a sanitizer sees its end */
    CHECK(words != NULL);
    memcpy(words + skipped, data, count * sizeof(*words));
    net_senders_load(&senders, words, skipped + count, 0);
    announcements_check(&senders);
    for (size_t i = skipped; i + 2 <= skipped + count; i += 2) {
        uint64_t sender = (uint64_t)words[i + 1] << 32 | words[i];
        if (i % 8 == 0) {
            net_senders_forget(&senders, sender);
        } else {
            net_senders_note(&senders, sender, (const uint8_t[6]){2}, 0);
        }
    }
    announcements_check(&senders);
    free(words);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size >= sizeof(uint32_t)) {
        try_words(data, size / sizeof(uint32_t), 0);
        try_words(data, size / sizeof(uint32_t), NET_SENDERS_VLAN_WORDS);
    }
    return 0;
}

#ifndef LIBFUZZER

int main(int argc, char **argv)
{
    static const uint32_t likely[] = {0, 1, 2, 0x5e0000, NET_SENDERS_AGE_MS, VLANS << 16, UINT32_MAX};
    unsigned long count = argc > 1 ? strtoul(argv[1], NULL, 10) : COUNT_DEFAULT;
    srandom(argc > 2 ? (unsigned)strtoul(argv[2], NULL, 10) : 1);
    for (unsigned long i = 0; i < count; i++) {
        uint32_t words[2 * NET_SENDERS_WORDS];
        for (size_t at = 0; at < sizeof(words) / sizeof(words[0]); at++) {
            uint32_t value = (uint32_t)random();
            words[at] = value & 1 ? likely[value % (sizeof(likely) / sizeof(likely[0]))] : value >> value % 31;
        }
        (void)LLVMFuzzerTestOneInput((const uint8_t *)words, (size_t)random() % sizeof(words)); /* always 0 */
    }
    printf("%lu states: %lu other senders\n", count, other_count);
    return count < 100 || other_count > 0 ? 0 : 1; /* else it tests nothing */
}

#endif

/* SPDX-License-Identifier: Apache-2.0 */
#include "vmm/virtio/net/net_senders.h"

#include <string.h>

#include "vmm/host/net_samples.h"
#include "vmm/virtio/net/net_filter.h"

#define VLANS (32 * NET_SENDERS_VLAN_WORDS)

static unsigned vlan_of(uint64_t sender)
{
    return (unsigned)(sender >> NET_SENDER_VLAN_SHIFT);
}

static bool is_valid(uint64_t sender)
{
    return (sender & 1) == 0 && sender << (64 - NET_SENDER_VLAN_SHIFT) != 0 && vlan_of(sender) < VLANS;
}

static bool is_recent(const struct net_other_sender *other, uint64_t now_ms)
{
    bool is_router = net_filter_is_virtual_router((const uint8_t *)&other->sender);
    return (int64_t)now_ms - other->seen_ms <= (is_router ? NET_SENDERS_ROUTER_AGE_MS : NET_SENDERS_AGE_MS);
}

static struct net_other_sender *slot_for(struct net_senders *senders, uint64_t sender)
{
    struct net_other_sender *oldest = senders->others;
    for (unsigned i = 0; i < senders->other_count; i++) {
        if (senders->others[i].sender == sender) {
            return &senders->others[i];
        }
        oldest = senders->others[i].seen_ms < oldest->seen_ms ? &senders->others[i] : oldest;
    }
    return senders->other_count < NET_SENDERS_OTHERS ? &senders->others[senders->other_count++] : oldest;
}

void net_senders_note(struct net_senders *senders, uint64_t sender, const uint8_t *own_mac, uint64_t now_ms)
{
    unsigned vlan = vlan_of(sender);
    if (!is_valid(sender)) {
        return;
    }
    if (vlan != 0) {
        senders->vlans[vlan / 32] |= UINT32_C(1) << vlan % 32;
    }
    if (memcmp(&sender, own_mac, NET_MAC_SIZE) != 0) {
        *slot_for(senders, sender) = (struct net_other_sender){sender, (int64_t)now_ms};
    }
}

void net_senders_forget(struct net_senders *senders, uint64_t sender)
{
    for (unsigned i = 0; i < senders->other_count; i++) {
        if (senders->others[i].sender == sender) {
            senders->others[i] = senders->others[--senders->other_count];
            return;
        }
    }
}

unsigned net_senders_next(const struct net_senders *senders, unsigned after, uint64_t now_ms,
                          struct net_sender *ret_sender)
{
    unsigned at = after + 1;
    for (; at < VLANS; at = (at | 31) + 1) {
        uint32_t bits = senders->vlans[at / 32] >> at % 32;
        if (bits != 0) {
            *ret_sender = (struct net_sender){.vlan = at + (unsigned)__builtin_ctz(bits)};
            return ret_sender->vlan;
        }
    }
    for (; at < VLANS + senders->other_count; at++) {
        const struct net_other_sender *other = &senders->others[at - VLANS];
        if (is_recent(other, now_ms)) {
            *ret_sender = (struct net_sender){.is_other = true, .vlan = vlan_of(other->sender)};
            memcpy(ret_sender->mac, &other->sender, NET_MAC_SIZE);
            return at;
        }
    }
    return 0;
}

/*
 * | 256 words of VLANs | for each other sender: low half, high half, age in ms |
 *
 * Without other senders, zeros at the end are omitted.
 */
size_t net_senders_save(const struct net_senders *senders, uint64_t now_ms, uint32_t ret_words[NET_SENDERS_WORDS])
{
    size_t count = NET_SENDERS_VLAN_WORDS;
    memcpy(ret_words, senders->vlans, sizeof(senders->vlans));
    for (unsigned i = 0; i < senders->other_count; i++) {
        const struct net_other_sender *other = &senders->others[i];
        if (is_recent(other, now_ms)) {
            ret_words[count++] = (uint32_t)other->sender;
            ret_words[count++] = (uint32_t)(other->sender >> 32);
            ret_words[count++] = (uint32_t)((int64_t)now_ms - other->seen_ms);
        }
    }
    while (count > 0 && count <= NET_SENDERS_VLAN_WORDS && ret_words[count - 1] == 0) {
        count--;
    }
    return count;
}

void net_senders_load(struct net_senders *senders, const uint32_t *words, size_t count, uint64_t now_ms)
{
    senders->other_count = 0;
    for (size_t i = 0; i < NET_SENDERS_VLAN_WORDS; i++) {
        senders->vlans[i] = i < count ? words[i] : 0;
    }
    for (size_t i = NET_SENDERS_VLAN_WORDS; i + 3 <= count && i < NET_SENDERS_WORDS; i += 3) {
        uint64_t sender = (uint64_t)words[i + 1] << 32 | words[i];
        if (is_valid(sender)) {
            *slot_for(senders, sender) = (struct net_other_sender){sender, (int64_t)now_ms - words[i + 2]};
        }
    }
}

/* SPDX-License-Identifier: Apache-2.0 */
/* The card's saved state: its registers that are not zero. A frame that was on its way is begun again, or lost as on a wire. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "proto/device_state.pb-c.h"
#include "vmm/bus/pci.h"
#include "vmm/devices/e1000e_internal.h"
#include "vmm/state.h"

#define REGS (E1000E_REGS_BYTES / 4)

static int pack(struct e1000e *card, const struct buffer *pci, struct buffer *out)
{
    CLEANUP(cleanup_free) uint32_t *pairs = calloc(2 * REGS, sizeof(*pairs));
    Drover__E1000eState state = DROVER__E1000E_STATE__INIT;
    uint32_t phy[E1000E_PHY_REGS], vlans[NET_SENDERS_WORDS];
    uint8_t contexts[E1000E_TRANSMIT_QUEUES * E1000E_DESC_BYTES];
    if (pairs == NULL) {
        return -ENOMEM;
    }
    state.regs = pairs;
    for (uint32_t i = 0; i < REGS; i++) {
        if (card->regs[i] != 0) {
            pairs[state.n_regs++] = i;
            pairs[state.n_regs++] = card->regs[i];
        }
    }
    for (unsigned i = 0; i < E1000E_PHY_REGS; i++) {
        phy[i] = card->phy[i];
    }
    for (unsigned i = 0; i < E1000E_TRANSMIT_QUEUES; i++) {
        memcpy(contexts + i * E1000E_DESC_BYTES, card->frames[i].raw_context, E1000E_DESC_BYTES);
    }
    state.phy = phy;
    state.n_phy = E1000E_PHY_REGS;
    state.port_register = card->port_register;
    state.n_vlans = net_snoop_save(&card->speaker, vlans);
    state.vlans = vlans;
    state.contexts = (ProtobufCBinaryData){.len = sizeof(contexts), .data = contexts};
    state.mac = (ProtobufCBinaryData){.len = NET_MAC_SIZE, .data = card->filter.own};
    state.pci = (ProtobufCBinaryData){.len = pci->size, .data = pci->data};
    return state_pack(&state.base, out);
}

int e1000e_save(struct device *device, struct buffer *out)
{
    struct e1000e *card = (struct e1000e *)device;
    CLEANUP(buffer_done) struct buffer pci = {0};
    int result = pci_function_save(card->function, &pci);
    for (unsigned i = 0; i < E1000E_TRANSMIT_QUEUES; i++) { /* nothing else of the device runs */
        if (card->frames[i].begun) {
            *e1000e_reg(card, E1000E_TDH + i * E1000E_QUEUE_STEP) = card->frames[i].first;
            card->frames[i].begun = false;
        }
    }
    return result < 0 ? result : pack(card, &pci, out);
}

static bool is_valid(const Drover__E1000eState *state)
{
    bool valid = state->n_regs <= 2 * (size_t)REGS && state->n_regs % 2 == 0 && state->n_phy == E1000E_PHY_REGS &&
                 state->contexts.len == (size_t)E1000E_TRANSMIT_QUEUES * E1000E_DESC_BYTES &&
                 state->mac.len == NET_MAC_SIZE && (state->mac.data[0] & 1) == 0;
    for (size_t i = 0; valid && i < state->n_regs; i += 2) {
        valid = state->regs[i] < REGS;
    }
    for (size_t i = 0; valid && i < state->n_phy; i++) {
        valid = state->phy[i] <= UINT16_MAX;
    }
    valid = valid && state->port_register < E1000E_BAR_BYTES && state->port_register % 4 == 0;
    return valid;
}

static void take(struct e1000e *card, const Drover__E1000eState *state)
{
    memcpy(card->filter.own, state->mac.data, NET_MAC_SIZE);
    e1000e_registers_reset(card);
    memset(card->regs, 0, sizeof(card->regs));
    for (size_t i = 0; i < state->n_regs; i += 2) {
        card->regs[state->regs[i]] = state->regs[i + 1];
    }
    for (unsigned i = 0; i < E1000E_PHY_REGS; i++) {
        card->phy[i] = (uint16_t)state->phy[i];
    }
    card->link_due_ns = 0;
    card->port_register = state->port_register;
    for (unsigned i = 0; i < E1000E_TRANSMIT_QUEUES; i++) {
        e1000e_context_take(&card->frames[i], state->contexts.data + i * E1000E_DESC_BYTES);
    }
    e1000e_free_look(card);
    /* The guest has had its messages for these. */
    card->asserted = *e1000e_reg(card, E1000E_ICR) & *e1000e_reg(card, E1000E_IMS);
    e1000e_interrupt(card, 0);
    net_snoop_load(&card->speaker, state->vlans, state->n_vlans);
    net_nic_drop_stale(&card->nic);
}

int e1000e_load(struct device *device, uint32_t version, const uint8_t *payload, size_t size, struct error *err)
{
    struct e1000e *card = (struct e1000e *)device;
    (void)version; /* 1 is the first */
    Drover__E1000eState *state = drover__e1000e_state__unpack(NULL, size, payload);
    int result = 0;
    if (state == NULL || !is_valid(state)) {
        result = error_set(err, DROVER_EMALFORMED, "the saved NIC at tap %s is malformed", card->tap.name);
    } else if (card->has_own_mac && memcmp(card->filter.own, state->mac.data, NET_MAC_SIZE) != 0) {
        const uint8_t *own = state->mac.data;
        result = error_set(err, DROVER_EBADINPUT,
                           "the guest's NIC at tap %s has the address %02x:%02x:%02x:%02x:%02x:%02x: specify it with "
                           "mac=, or omit mac=",
                           card->tap.name, own[0], own[1], own[2], own[3], own[4], own[5]);
    }
    if (result == 0 && state != NULL) {
        result = pci_function_load(card->function, state->pci.data, (uint32_t)state->pci.len, err);
        if (result == 0) {
            take(card, state);
        }
    }
    drover__e1000e_state__free_unpacked(state, NULL);
    return result;
}

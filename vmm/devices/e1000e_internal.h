/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shared by e1000e.c (the device and its interrupts), e1000e_registers.c, e1000e_phy.c (PHY and EEPROM),
 * e1000e_receive.c, e1000e_transmit.c and e1000e_state.c only. The card's lock guards all of it: vCPU threads touch
 * registers, the I/O loop moves frames.
 */
#ifndef DROVER_VMM_DEVICES_E1000E_INTERNAL_H
#define DROVER_VMM_DEVICES_E1000E_INTERNAL_H

#include <pthread.h>
#include <stdatomic.h>

#include "vmm/device.h"
#include "vmm/devices/e1000e.h"
#include "vmm/virtio/net/net_filter.h"
#include "vmm/virtio/net/net_nic.h"
#include "vmm/virtio/net/net_snoop.h"
#include "vmm/virtio/net/net_tap.h"
#include "vmm/virtio/rate_limit.h"

#define E1000E_BAR_BYTES  0x20000u
#define E1000E_LINK_MS    500u    /* until it is up again after a reset, or a new negotiation */
#define E1000E_REGS_BYTES 0xc000u /* of these, those that are kept */
#define E1000E_FRAME_MAX  (65536u + 256u)
#define E1000E_RUN_FRAMES 256 /* before others on the I/O loop get their turn */
#define E1000E_PHY_REGS   32
#define E1000E_NVM_WORDS  64
#define E1000E_DESC_BYTES 16u /* of a frame that is sent */

/* Registers, by their offset. */
enum {
    E1000E_CTRL = 0x0000,
    E1000E_STATUS = 0x0008,
    E1000E_EECD = 0x0010,
    E1000E_EERD = 0x0014,
    E1000E_CTRL_EXT = 0x0018,
    E1000E_MDIC = 0x0020,
    E1000E_VET = 0x0038,
    E1000E_ICR = 0x00c0,
    E1000E_ICS = 0x00c8,
    E1000E_IMS = 0x00d0,
    E1000E_IMC = 0x00d8,
    E1000E_IAM = 0x00e0,
    E1000E_RCTL = 0x0100,
    E1000E_TCTL = 0x0400,
    E1000E_LEDCTL = 0x0e00,
    E1000E_PBA = 0x1000,
    E1000E_EEMNGCTL = 0x1010,
    E1000E_PSRCTL = 0x2170,
    E1000E_RDBAL = 0x2800,
    E1000E_RDBAH = 0x2804,
    E1000E_RDLEN = 0x2808,
    E1000E_RDH = 0x2810,
    E1000E_RDT = 0x2818,
    E1000E_TDBAL = 0x3800, /* as the next; the second queue's are 0x100 behind */
    E1000E_TDBAH = 0x3804,
    E1000E_TDLEN = 0x3808,
    E1000E_TDH = 0x3810,
    E1000E_TDT = 0x3818,
    E1000E_QUEUE_STEP = 0x0100,
    E1000E_STATS = 0x4000,
    E1000E_STATS_END = 0x4128,
    E1000E_RFCTL = 0x5008,
    E1000E_MTA = 0x5200,
    E1000E_RAL = 0x5400, /* 16 pairs with E1000E_RAH */
    E1000E_RAH = 0x5404,
    E1000E_SWSM = 0x5b50,
};
#define E1000E_TRANSMIT_QUEUES   2u
#define E1000E_RECEIVE_ADDRESSES 16u

/* Causes of interrupts. */
#define E1000E_CAUSE_SENT     UINT32_C(0x00400003) /* TXDW, TXQE, TXQ0 */
#define E1000E_CAUSE_LINK     UINT32_C(0x00000004)
#define E1000E_CAUSE_RECEIVED UINT32_C(0x00100080) /* RXT0, RXQ0 */
#define E1000E_CAUSE_MDIO     UINT32_C(0x00000200)
#define E1000E_CAUSE_ASSERTED UINT32_C(0x80000000)

#define E1000E_CTRL_EXT_DRIVER UINT32_C(0x10000000) /* one is loaded; FreeBSD's does not say so */
#define E1000E_ENABLE          UINT32_C(0x00000002) /* of RCTL and TCTL */
#define E1000E_CTRL_VLAN       UINT32_C(0x40000000)

/* What the last context descriptor of a queue said. */
struct e1000e_context {
    uint8_t ip_start, ip_sum, transport_start, transport_sum, header_bytes, command;
    uint16_t ip_end, segment_bytes;
};

/* A queue's frame, as far as its descriptors have come. */
struct e1000e_frame {
    struct e1000e_context context;
    uint8_t raw_context[E1000E_DESC_BYTES];
    uint32_t first; /* its place in the ring */
    uint32_t size;
    bool begun;
    bool too_long;
    bool segments, sums_ip, sums_transport, tagged; /* as its first descriptor says, as the next */
    uint8_t sum_start, sum_at;                      /* of the transport */
    uint16_t tag;
    uint8_t data[E1000E_FRAME_MAX];
};

struct e1000e {
    struct device device;
    struct vm *vm;
    struct pci_function *function;
    pthread_mutex_t lock;
    atomic_bool stopped;
    uint32_t regs[E1000E_REGS_BYTES / 4];
    uint32_t asserted; /* causes that the guest has an interrupt for */
    uint16_t phy[E1000E_PHY_REGS];
    uint32_t port_register; /* which the guest reaches by ports */
    uint64_t link_due_ns;   /* when the link is up again; 0: the I/O loop has not heard of it yet */
    struct net_tap tap;
    struct net_filter filter; /* its own address, and what it may send */
    bool has_own_mac;
    int event_fd;                                                        /* a vCPU has work for the I/O loop */
    struct event_source *event_source, *tap_source, *timer, *link_timer; /* I/O loop, as the next */
    bool listening;
    bool broken_logged;
    atomic_bool spoof_logged;
    atomic_uint_least64_t transmitted; /* frames; the guest clears its own statistics */
    struct net_nic nic;
    struct rate_limit receive_limit, transmit_limit;
    struct e1000e_frame frames[E1000E_TRANSMIT_QUEUES];
    size_t received_size; /* of the frame that waits for the guest's buffers; 0: none */
    uint8_t received[NET_HEADER_SIZE + E1000E_FRAME_MAX];
    struct net_snoop speaker; /* has its own lock */
};

static inline uint32_t *e1000e_reg(struct e1000e *card, unsigned offset)
{
    return &card->regs[offset / 4];
}

/* ---- e1000e.c ---- */
/* With the lock: sets causes, or looks at them again; an interrupt goes out for those that are new and wanted. */
void e1000e_interrupt(struct e1000e *card, uint32_t causes);
/* Wakes the I/O loop. */
void e1000e_kick(struct e1000e *card);
/* I/O loop, with the lock: frames may pass now; else it looks again by itself. */
bool e1000e_io_allowed(struct e1000e *card);
/* The same, of a limit. */
bool e1000e_limit_allows(struct e1000e *card, struct rate_limit *limit);
/* The guest's memory is not where it said: once in the log. */
void e1000e_broken(struct e1000e *card, const char *how);
/* Counters of frames and bytes that have passed, each way. */
void e1000e_count(struct e1000e *card, bool sent, const uint8_t *frame, size_t size);

/* ---- e1000e_registers.c ---- */
/* With the lock. */
uint32_t e1000e_register_read(struct e1000e *card, unsigned offset);
void e1000e_register_write(struct e1000e *card, unsigned offset, uint32_t value);
/* Whether a driver uses the card. */
void e1000e_free_look(struct e1000e *card);
/* As after power-on, or after the guest's own reset: all but the PHY. */
void e1000e_registers_reset(struct e1000e *card);

/* ---- e1000e_phy.c: pure ---- */
void e1000e_phy_reset(uint16_t phy[E1000E_PHY_REGS]);
bool e1000e_phy_link(const uint16_t phy[E1000E_PHY_REGS]);
void e1000e_phy_link_set(uint16_t phy[E1000E_PHY_REGS], bool up);
/* The guest's order to the PHY (MDIC), and what stands there afterwards. A new negotiation takes the link down. */
uint32_t e1000e_phy_order(uint16_t phy[E1000E_PHY_REGS], uint32_t order);
/* A word of the EEPROM of a card with that address. */
uint16_t e1000e_phy_nvm(const uint8_t mac[NET_MAC_SIZE], unsigned word);

/* What a context descriptor says. Pure. */
void e1000e_context_take(struct e1000e_frame *frame, const uint8_t raw[E1000E_DESC_BYTES]);

/* ---- I/O loop, with the lock ---- */
void e1000e_transmit(struct e1000e *card);
void e1000e_receive(struct e1000e *card);
/* Whether the guest takes in a frame with this destination. */
bool e1000e_receive_takes(struct e1000e *card, const uint8_t destination[NET_MAC_SIZE]);

/* For struct net_nic. */
size_t e1000e_receive_surrender(void *owner, unsigned queue, const uint8_t **ret_packet);

/* ---- e1000e_state.c ---- */
int e1000e_save(struct device *device, struct buffer *out);
int e1000e_load(struct device *device, uint32_t version, const uint8_t *payload, size_t size, struct error *err);

#endif

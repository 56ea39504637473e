/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The Watchdog Action Table, after Microsoft's "Hardware Watchdog Timers Design Specification". For each action of a
 * generic driver it names one access to a register of vmm/devices/watchdog.h.
 *
 *   header:  36 length (4) | 40 PCI segment (2), bus, device, function | 48 period, ms (4) | 52 most counts (4) |
 *            56 least counts (4) | 60 flags | 64 number of entries (4)
 *   entry:    0 action | 1 instruction | 4 register (12) | 16 value (4) | 20 mask (4)
 *
 * The watchdog uses WDAT, which Windows and all Debian 6.1 and 6.12 kernels support. Windows and some cloud kernels
 * lack i6300esb and iTCO_wdt.
 */
#include "base/buffer.h"
#include "base/clock.h"
#include "vmm/boot/acpi_internal.h"
#include "vmm/devices/watchdog.h"
#include "vmm/layout.h"

#define WDAT_HEADER_SIZE 32u
#define ENTRY_SIZE       24u
#define NOT_ON_PCI       0xffu
#define FLAG_ENABLED     0x01u
#define COUNT_MASK       0xffffu

enum instruction { READ_VALUE = 0, READ_COUNTDOWN = 1, WRITE_VALUE = 2, WRITE_COUNTDOWN = 3 };

static const struct entry {
    uint8_t action;
    enum instruction instruction;
    enum watchdog_register offset;
    uint32_t value;
    uint32_t mask;
} entries[] = {
    {0x01, WRITE_VALUE, WATCHDOG_LEFT, 1, 1},                 /* feed */
    {0x04, READ_COUNTDOWN, WATCHDOG_LEFT, 0, COUNT_MASK},     /* query the time that is left */
    {0x05, READ_COUNTDOWN, WATCHDOG_TIMEOUT, 0, COUNT_MASK},  /* query the timeout */
    {0x06, WRITE_COUNTDOWN, WATCHDOG_TIMEOUT, 0, COUNT_MASK}, /* set the timeout */
    {0x08, READ_VALUE, WATCHDOG_RUNNING, 1, 1},               /* is it running? */
    {0x09, WRITE_VALUE, WATCHDOG_RUNNING, 1, 1},              /* start */
    {0x0a, READ_VALUE, WATCHDOG_RUNNING, 0, 1},               /* is it stopped? */
    {0x0b, WRITE_VALUE, WATCHDOG_RUNNING, 0, 1},              /* stop */
    {0x20, READ_VALUE, WATCHDOG_FIRED, 1, 1},                 /* did it cause this boot? */
    {0x21, WRITE_VALUE, WATCHDOG_FIRED, 1, 1},                /* clear that */
};

#define ENTRY_COUNT (sizeof(entries) / sizeof(entries[0]))

int acpi_wdat_make(struct buffer *out)
{
    uint8_t table[ACPI_HEADER_SIZE + WDAT_HEADER_SIZE + ENTRY_COUNT * ENTRY_SIZE] = {0};
    acpi_header_set(table, "WDAT", 1);
    acpi_set(table + 36, WDAT_HEADER_SIZE, 4);
    acpi_set(table + 40, NOT_ON_PCI, 2);
    table[42] = NOT_ON_PCI;
    table[43] = NOT_ON_PCI;
    table[44] = NOT_ON_PCI;
    acpi_set(table + 48, MS_PER_S, 4);
    acpi_set(table + 52, WATCHDOG_TIMEOUT_S_MAX, 4);
    acpi_set(table + 56, 1, 4);
    table[60] = FLAG_ENABLED;
    acpi_set(table + 64, ENTRY_COUNT, 4);
    for (size_t i = 0; i < ENTRY_COUNT; i++) {
        uint8_t *at = table + ACPI_HEADER_SIZE + WDAT_HEADER_SIZE + i * ENTRY_SIZE;
        at[0] = entries[i].action;
        at[1] = (uint8_t)entries[i].instruction;
        acpi_port_set(at + 4, 32, 3, LAYOUT_PORT_WATCHDOG + entries[i].offset);
        acpi_set(at + 16, entries[i].value, 4);
        acpi_set(at + 20, entries[i].mask, 4);
    }
    acpi_table_seal(table, sizeof(table));
    return buffer_append(out, table, sizeof(table));
}

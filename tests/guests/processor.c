/* SPDX-License-Identifier: Apache-2.0 */
/* Reports its CPUID, feature MSRs and 64-bit PCI window in one line, again and again. The power button resets it. */
#include "guest.h"

#define CMOS_LIFE         0x40
#define PM1_STATUS        0x600
#define PM1_ENABLE        0x602
#define POWER_BUTTON      (1u << 8)
#define ARCH_CAPABILITIES (1u << 29)
#define ACPI_START        0xe0000u
#define ACPI_END          0x100000u

struct leaf {
    uint32_t eax, ebx, ecx, edx;
};

static struct leaf cpuid(uint32_t function, uint32_t index)
{
    struct leaf leaf;
    __asm__ volatile("cpuid"
                     : "=a"(leaf.eax), "=b"(leaf.ebx), "=c"(leaf.ecx), "=d"(leaf.edx)
                     : "a"(function), "c"(index));
    return leaf;
}

static uint64_t msr(uint32_t index)
{
    uint32_t low;
    uint32_t high;
    __asm__ volatile("rdmsr" : "=a"(low), "=d"(high) : "c"(index));
    return (uint64_t)high << 32 | low;
}

static uint64_t cpuid_hash(void)
{
    static const uint32_t ranges[] = {0, 0x40000000, 0x80000000};
    uint64_t hash = 0;
    for (unsigned i = 0; i < sizeof(ranges) / sizeof(ranges[0]); i++) {
        for (uint32_t function = ranges[i]; function <= cpuid(ranges[i], 0).eax; function++) {
            for (uint32_t index = 0; index < (function == 0xd ? 20 : 3); index++) {
                struct leaf leaf = cpuid(function, index);
                hash = (((hash * 31 + leaf.eax) * 31 + leaf.ebx) * 31 + leaf.ecx) * 31 + leaf.edx;
            }
        }
    }
    return hash;
}

/* The end of the range in the DSDT's QWord address space descriptor (ACPI 6.5, 6.4.3.5.1). */
static uint64_t window_end(void)
{
    for (const volatile uint8_t *at = (const uint8_t *)ACPI_START; at < (const uint8_t *)ACPI_END; at++) {
        if (at[0] == 0x8a && at[1] == 43 && at[2] == 0 && at[3] == 0) {
            return *(const volatile uint64_t *)(at + 22) + 1;
        }
    }
    return 0;
}

static void report(const char *name, uint64_t value)
{
    print(name);
    print_number(value);
}

void guest_main(struct guest_start_info *info)
{
    (void)info;
    uint8_t life = cmos_read(CMOS_LIFE);
    cmos_write(CMOS_LIFE, (uint8_t)(life + 1));
    uint64_t window = window_end();
    port_write16(PM1_ENABLE, POWER_BUTTON);
    while ((port_read16(PM1_STATUS) & POWER_BUTTON) == 0) {
        bool has_capabilities = (cpuid(7, 0).edx & ARCH_CAPABILITIES) != 0;
        report("life=", life);
        report(" cpuid=", cpuid_hash());
        report(" signature=", cpuid(1, 0).eax);
        report(" features=", cpuid(1, 0).ecx);
        report(" brand=", cpuid(0x80000002, 0).eax);
        report(" address_bits=", cpuid(0x80000008, 0).eax & 0xff);
        report(" has_capabilities=", has_capabilities);
        report(" capabilities=", has_capabilities ? msr(0x10a) : 0);
        report(" microcode=", msr(0x8b));
        report(" fast_strings=", msr(0x1a0) & 1);
        report(" window_end=", window);
        print("\n");
    }
    port_write8(0xcf9, 0x06);
    for (;;) {
        __asm__ volatile("hlt");
    }
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reports all that a guest can see of a machine with three vCPUs, for tests/kvm/test_qemu. It runs in the place of the
 * firmware (rom.S), and takes commands of one letter on the serial port:
 *
 *     d   dump the state
 *     c   configure: write to the registers that an operating system would; only after a dump
 *     r   reset the machine; answered once the guest runs again
 *     x   report a crash by Hyper-V's registers
 *
 * The answer is one byte there. Its content is in memory at ANSWER, as a byte on the serial port costs an exit: the size
 * (4 bytes), then records of kind (1), unit (1), size (2) and data.
 */
#include "guest.h"

#define VCPUS        3u
#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

#define PORT_SERIAL      0x3f8
#define PORT_LINE_STATUS 0x3fd
#define PORT_FW_CFG      0x510
#define PORT_PCI         0xcf8
#define PORT_RESET       0xcf9
#define CMOS_RESETTING   0x40

#define RESET_REGISTERS 0x500u /* see rom.S */
#define IOAPIC          0xfec00000u
/* Memory beyond the image. */
#define STACKS         0x200000u
#define STACK_BYTES    0x4000u
#define SHARED         0x300000u /* with the hypervisor */
#define PAGE           0x1000u
#define HYPERCALL_PAGE 0x400000u
#define HYPERCALL_DATA 0x402000u
#define ANSWER         0x500000u
#define FILE_BYTES_MAX 0x4000u /* QEMU pads its files with zeros */

#define MSR_APIC_BASE 0x1bu
#define MSR_X2APIC    0x800u
#define BASE_BSP      0x100u
#define BASE_X2APIC   0x400u
#define APIC_COMMAND  0x300u
#define APIC_TARGET   0x310u
#define IPI_NMI       0x4400u
#define IPI_SELF      0x44000u

enum record {
    RECORD_CPUID = 1, /* unit: the vCPU; leaf, subleaf, EAX to EDX */
    RECORD_MSR,       /* index, value; only those that can be read */
    RECORD_APIC,      /* offset, value */
    RECORD_REGISTER,  /* enum cpu_register, value */
    RECORD_IOAPIC,    /* index, value */
    RECORD_PORT,      /* port, value */
    RECORD_PCI,       /* unit: slot and function; the configuration space */
    RECORD_FILE,      /* unit: the place in `files`; the content */
    RECORD_HYPERCALL, /* code, result */
};

enum cpu_register { REGISTER_RESET_EDX, REGISTER_RESET_CR0, REGISTER_CR2, REGISTER_CR4, REGISTER_DR0, REGISTER_DR7 };

static void (*volatile ap_job)(unsigned vcpu);
static volatile unsigned ap_index;
static volatile uint32_t ap_started[VCPUS], ap_done[VCPUS];
static uint32_t answer_bytes;

/* ---- answers ---- */

/* Returns where the record's data go. */
static void *record_add(enum record kind, unsigned unit, uint32_t size)
{
    uint32_t *head = (uint32_t *)(uintptr_t)(ANSWER + sizeof(uint32_t) + answer_bytes);
    *head = kind | unit << 8 | size << 16;
    answer_bytes += (uint32_t)sizeof(*head) + size;
    return head + 1;
}

static void record_value(enum record kind, unsigned unit, uint32_t index, uint64_t value)
{
    uint32_t *words = record_add(kind, unit, 3 * sizeof(*words));
    words[0] = index;
    words[1] = (uint32_t)value;
    words[2] = (uint32_t)(value >> 32);
}

static void answer_end(void)
{
    *(volatile uint32_t *)ANSWER = answer_bytes;
    answer_bytes = 0;
    __asm__ volatile("" : : : "memory");
    print(".");
}

/* ---- the processor ---- */

/* A general protection fault skips RDMSR or WRMSR, and sets ESI. */
void fault_entry(void);
void interrupt_entry(void);
__asm__(".text\nfault_entry: add $8, %rsp; addq $2, (%rsp); mov $1, %esi; iretq");

static void handlers_load(void)
{
    static struct {
        uint16_t low, selector, flags, middle;
        uint32_t high, reserved;
    } table[14];
    const struct {
        unsigned vector;
        uintptr_t entry;
    } gates[] = {{2, (uintptr_t)interrupt_entry}, {13, (uintptr_t)fault_entry}};
    for (size_t i = 0; i < COUNT(gates); i++) {
        table[gates[i].vector].low = (uint16_t)gates[i].entry;
        table[gates[i].vector].selector = 8;
        table[gates[i].vector].flags = 0x8e00;
        table[gates[i].vector].middle = (uint16_t)(gates[i].entry >> 16);
    }
    const struct __attribute__((packed)) {
        uint16_t limit;
        uint64_t base;
    } pointer = {sizeof(table) - 1, (uintptr_t)table};
    __asm__ volatile("lidt %0" : : "m"(pointer) : "memory");
}

static bool msr_try(uint32_t index, uint64_t *ret_value)
{
    uint32_t low = 0;
    uint32_t high = 0;
    uint32_t fault = 0;
    __asm__ volatile("rdmsr" : "+a"(low), "+d"(high), "+S"(fault) : "c"(index));
    *ret_value = (uint64_t)high << 32 | low;
    return fault == 0;
}

static uint64_t msr_read(uint32_t index)
{
    uint64_t value = 0;
    return msr_try(index, &value) ? value : 0;
}

/* A write that is refused shows in the next dump. */
static void msr_write(uint32_t index, uint64_t value)
{
    __asm__ volatile("wrmsr" : : "a"((uint32_t)value), "d"((uint32_t)(value >> 32)), "c"(index) : "rsi", "memory");
}

struct leaf {
    uint32_t function, index, eax, ebx, ecx, edx;
};

static struct leaf cpuid(uint32_t function, uint32_t index)
{
    struct leaf leaf = {.function = function, .index = index};
    __asm__ volatile("cpuid"
                     : "=a"(leaf.eax), "=b"(leaf.ebx), "=c"(leaf.ecx), "=d"(leaf.edx)
                     : "a"(function), "c"(index));
    return leaf;
}

static bool is_hyperv(void)
{
    return cpuid(0x40000001, 0).eax == 0x31237648; /* "Hv#1" */
}

static bool is_x2apic(void)
{
    return (msr_read(MSR_APIC_BASE) & BASE_X2APIC) != 0;
}

static void lapic_write(uint32_t offset, uint32_t value)
{
    if (is_x2apic()) {
        msr_write(MSR_X2APIC + offset / 16, value);
    } else {
        apic_write(offset, value);
    }
}

static void ipi_send(unsigned vcpu, uint32_t command)
{
    if (is_x2apic()) {
        msr_write(MSR_X2APIC + APIC_COMMAND / 16, (uint64_t)vcpu << 32 | command);
    } else {
        apic_write(APIC_TARGET, vcpu << 24);
        apic_write(APIC_COMMAND, command);
    }
}

static unsigned subleaf_count(uint32_t function)
{
    static const uint32_t indexed[] = {0x4,  0x7,  0xb,  0xf,  0x10, 0x12,       0x14,       0x17,      0x18,
                                       0x1d, 0x1e, 0x1f, 0x23, 0x24, 0x8000001d, 0x80000020, 0x80000026};
    for (size_t i = 0; i < COUNT(indexed); i++) {
        if (indexed[i] == function) {
            return 5;
        }
    }
    return function == 0xd ? 20 : 1;
}

static void cpuid_dump(unsigned vcpu)
{
    static const uint32_t bases[] = {0, 0x40000000, 0x80000000};
    for (size_t i = 0; i < COUNT(bases); i++) {
        uint32_t last = cpuid(bases[i], 0).eax;
        for (uint32_t function = bases[i]; function <= last && function <= bases[i] + 0xff; function++) {
            for (uint32_t index = 0; index < subleaf_count(function); index++) {
                struct leaf leaf = cpuid(function, index);
                if ((leaf.eax | leaf.ebx | leaf.ecx | leaf.edx) != 0) {
                    *(struct leaf *)record_add(RECORD_CPUID, vcpu, sizeof(leaf)) = leaf;
                }
            }
        }
    }
}

/* The ranges in which KVM implements MSRs, but for the x2APIC's. */
static void msrs_dump(unsigned vcpu)
{
    static const uint32_t ranges[][2] = {
        {0x0, 0x4cf},
        {0x560, 0x587},
        {0x600, 0x641},
        {0x6a0, 0x6e0},
        {0xd90, 0xda0},
        {0x40000000, 0x40000118},
        {0x4b564d00, 0x4b564d08},
        {0xc0000080, 0xc0000084},
        {0xc0000100, 0xc0000104},
        {0xc0000300, 0xc0000303},
        {0xc0010000, 0xc0010058},
        {0xc0010110, 0xc0010141},
        {0xc0010200, 0xc001020b},
        {0xc0011020, 0xc001102f},
    };
    for (size_t i = 0; i < COUNT(ranges); i++) {
        for (uint32_t index = ranges[i][0]; index <= ranges[i][1]; index++) {
            uint64_t value = 0;
            if (msr_try(index, &value)) {
                record_value(RECORD_MSR, vcpu, index, value);
            }
        }
    }
}

/* Not the reserved registers: KVM answers those with stale data. */
static void lapic_dump(unsigned vcpu)
{
    static const uint32_t ranges[][2] = {{0x20, 0x30},  {0x80, 0x80},   {0xa0, 0xa0},
                                         {0xd0, 0x280}, {0x300, 0x390}, {0x3e0, 0x3e0}};
    bool x2apic = is_x2apic();
    for (size_t i = 0; i < COUNT(ranges); i++) {
        for (uint32_t offset = ranges[i][0]; offset <= ranges[i][1]; offset += 0x10) {
            uint64_t value = x2apic ? msr_read(MSR_X2APIC + offset / 16) : apic_read(offset);
            record_value(RECORD_APIC, vcpu, offset, value);
        }
    }
}

#define REGISTER_DUMP(vcpu, which, name)                                                                               \
    do {                                                                                                               \
        uint64_t value = 0;                                                                                            \
        __asm__ volatile("mov %%" name ", %0" : "=r"(value));                                                          \
        record_value(RECORD_REGISTER, vcpu, which, value);                                                             \
    } while (0)

static void cpu_dump(unsigned vcpu)
{
    cpuid_dump(vcpu);
    msrs_dump(vcpu);
    lapic_dump(vcpu);
    REGISTER_DUMP(vcpu, REGISTER_CR2, "cr2");
    REGISTER_DUMP(vcpu, REGISTER_CR4, "cr4");
    REGISTER_DUMP(vcpu, REGISTER_DR0, "dr0");
    REGISTER_DUMP(vcpu, REGISTER_DR7, "dr7");
}

/* Bits to set in an MSR; `step` is added for each vCPU, so that one which gets another's value shows. */
struct msr_bits {
    uint32_t index;
    uint64_t bits, step;
};

#define TSC_AGED (UINT64_C(1) << 55) /* months of uptime */

/* Not AMD's HWCR: under KVM of Linux 6.1 no VMM can clear it again. */
static const struct msr_bits common_msrs[] = {
    {0x3b, TSC_AGED, 0},                                           /* TSC_ADJUST */
    {0x48, 0x1, 0},                                                /* SPEC_CTRL */
    {0x174, 0x10, 8},                                              /* SYSENTER */
    {0x175, 0x1750, PAGE},                                         /* its stack */
    {0x176, 0x1760, PAGE},                                         /* its entry */
    {0x17b, UINT64_MAX, 0},                                        /* MCG_CTL */
    {0x1a0, 0x8, 0},                                               /* MISC_ENABLE */
    {0x200, 0xc0000000, 0},                                        /* the first variable MTRR */
    {0x201, 0xfc0000800, 0},                                       /* its mask */
    {0x20e, 0x80000000, PAGE},                                     /* the last */
    {0x250, 0x0606060606060606, 0},                                /* the first fixed MTRR */
    {0x26f, 0x0505050505050505, 0},                                /* the last */
    {0x277, 0x100, 0},                                             /* PAT */
    {0x2ff, 0xc06, 0},                                             /* the default memory type */
    {0x400, UINT64_MAX, 0},                                        /* MC0_CTL */
    {0x47c, UINT64_MAX, 0},                                        /* MC31_CTL */
    {0x6e0, TSC_AGED + (UINT64_C(0x81) << 35), UINT64_C(1) << 36}, /* the TSC deadline: in half an hour */
    {0xc0000080, 0x801, 0},                                        /* EFER: SYSCALL, no-execute */
    {0xc0000081, 0x0023001000000000, PAGE},                        /* STAR */
    {0xc0000082, 0x820, PAGE},                                     /* LSTAR */
    {0xc0000083, 0x830, PAGE},                                     /* CSTAR */
    {0xc0000084, 0x4700, 0},                                       /* SFMASK */
    {0xc0000100, 0x1000, PAGE},                                    /* FS base */
    {0xc0000101, 0x1010, PAGE},                                    /* GS base */
    {0xc0000102, 0x1020, PAGE},                                    /* the kernel's GS base */
    {0xc0000103, 0x100, 1},                                        /* TSC_AUX */
    {0xc001011f, 0x4, 0},                                          /* VIRT_SPEC_CTRL */
};

static const struct msr_bits kvm_msrs[] = {
    {0x4b564d01, SHARED | 1, PAGE},             /* the clock */
    {0x4b564d06, 0xec, 0},                      /* asynchronous page faults: the vector */
    {0x4b564d02, SHARED + 0x10000, PAGE},       /* their page; not enabled, as there is no handler */
    {0x4b564d03, (SHARED + 0x20000) | 1, PAGE}, /* steal time */
    {0x4b564d04, (SHARED + 0x30000) | 1, PAGE}, /* end of interrupt */
};

static const struct msr_bits hyperv_msrs[] = {
    {0x40000000, 0x0001040a00003839, 0},          /* the guest's identity */
    {0x40000001, HYPERCALL_PAGE | 1, 0},          /* the hypercall page */
    {0x40000021, (HYPERCALL_PAGE + PAGE) | 1, 0}, /* the reference TSC page */
    {0x40000073, SHARED | 1, PAGE},               /* the assist page */
    {0x40000080, 1, 0},                           /* SCONTROL */
    {0x40000082, (SHARED + 0x10000) | 1, PAGE},   /* SIEFP */
    {0x40000083, (SHARED + 0x20000) | 1, PAGE},   /* SIMP */
    {0x40000090, 0x30, 1},                        /* SINT0 */
    {0x4000009f, 0x40, 1},                        /* SINT15 */
    {0x400000b1, UINT64_C(1) << 40, 1},           /* the first timer: in a day, */
    {0x400000b0, 0x1d11, 0x10},                   /* by a vector */
    {0x400000b7, UINT64_C(1) << 41, 1},           /* the last timer, */
    {0x400000b6, 0xf0001, 0},                     /* by a message */
    {0x40000100, 0x7b, 0},                        /* the first crash parameter */
};

static void msrs_configure(unsigned vcpu, const struct msr_bits *msrs, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        msr_write(msrs[i].index, msr_read(msrs[i].index) | (msrs[i].bits + vcpu * msrs[i].step));
    }
}

static void cpu_configure(unsigned vcpu)
{
    if (vcpu != 1) { /* both modes are tested */
        msr_write(MSR_APIC_BASE, msr_read(MSR_APIC_BASE) | BASE_X2APIC);
    } else {
        apic_write(0xd0, 0x02000000); /* logical destination */
        apic_write(0xe0, 0x0fffffff); /* cluster model */
    }
    lapic_write(0xf0, 0x1df);              /* enabled */
    lapic_write(0x80, 0x20 + vcpu * 0x10); /* task priority */
    lapic_write(0x320, 0x400d1);           /* the timer, by TSC deadline */
    lapic_write(0x350, 0x1001f);           /* LINT0 */
    lapic_write(0x360, 0x400);             /* LINT1 */
    lapic_write(0x370, 0xe2);              /* errors */
    lapic_write(0x3e0, 0xb);               /* the timer's divisor */
    ipi_send(0, IPI_SELF | (0x50 + vcpu)); /* stays pending */
    msrs_configure(vcpu, common_msrs, COUNT(common_msrs));
    if (is_hyperv()) {
        msrs_configure(vcpu, hyperv_msrs, COUNT(hyperv_msrs));
    } else {
        msrs_configure(vcpu, kvm_msrs, COUNT(kvm_msrs));
    }
    uint64_t address = SHARED + vcpu;
    __asm__ volatile("mov %0, %%cr2; mov %0, %%dr0; mov %1, %%dr7; mov %2, %%cr4"
                     :
                     : "r"(address), "r"(UINT64_C(0x10400)), "r"(UINT64_C(0x6a0)));
}

/* One vCPU works at a time, the others are halted. NMIs wake them, as other interrupts must stay pending. */
void guest_interrupt(void)
{
    if ((msr_read(MSR_APIC_BASE) & BASE_BSP) != 0) {
        return;
    }
    unsigned vcpu = ap_index;
    ap_job(vcpu);
    ap_done[vcpu] = 1;
    do { /* the first vCPU may take one just before it halts */
        ipi_send(0, IPI_NMI);
    } while (ap_done[vcpu] != 0);
}

void guest_ap(void)
{
    handlers_load();
    __asm__ volatile("mov %1, %%rsp; movl $1, %0; 1: hlt; jmp 1b"
                     : "=m"(ap_started[ap_index])
                     : "r"((uint64_t)STACKS + ap_index * STACK_BYTES));
}

static void aps_run(void (*job)(unsigned vcpu))
{
    ap_job = job;
    for (unsigned vcpu = 1; vcpu < VCPUS; vcpu++) {
        ap_index = vcpu;
        if (ap_started[vcpu] == 0) {
            processor_start(vcpu);
        }
        while (ap_started[vcpu] == 0) {
        }
        __asm__ volatile("mfence" : : : "memory");
        ipi_send(vcpu, IPI_NMI);
        while (ap_done[vcpu] == 0) {
            __asm__ volatile("hlt" : : : "memory");
        }
        ap_done[vcpu] = 0;
    }
}

/* The IPIs stay pending in the local APICs of the vCPUs with these VP indexes. */
static void hypercalls_make(void)
{
    static const struct {
        uint64_t control;
        uint64_t input[5];
    } calls[] = {
        {0x2, {0, 0, 0x6}},                /* flush the TLBs of VPs 1 and 2 */
        {0x13 | 1 << 17, {0, 0, 0, 1, 6}}, /* the same by an extended mask */
        {0xb, {0x61, 0x2}},                /* an IPI to VP 1 */
        {0x15 | 1 << 17, {0x72, 0, 1, 4}}, /* to VP 2, by an extended mask */
        {0x8 | 1 << 16, {0}},              /* a long wait for a spinlock */
    };
    for (size_t i = 0; i < COUNT(calls); i++) {
        for (size_t j = 0; j < COUNT(calls[i].input); j++) {
            ((volatile uint64_t *)HYPERCALL_DATA)[j] = calls[i].input[j];
        }
        uint64_t result = 0;
        __asm__ volatile("xor %%r8d, %%r8d; call *%3"
                         : "=a"(result)
                         : "c"(calls[i].control), "d"((uint64_t)HYPERCALL_DATA), "b"((uint64_t)HYPERCALL_PAGE)
                         : "r8", "memory");
        record_value(RECORD_HYPERCALL, 0, (uint16_t)calls[i].control, result);
    }
}

/* ---- devices ---- */

static volatile uint32_t *ioapic_register(uint32_t index)
{
    *(volatile uint32_t *)IOAPIC = index;
    return (volatile uint32_t *)(IOAPIC + 0x10);
}

static void pci_select(unsigned place, unsigned offset)
{
    __asm__ volatile("outl %0, %1" : : "a"(0x80000000 | place << 8 | (offset & 0xfc)), "Nd"((uint16_t)PORT_PCI));
}

static uint32_t pci_read(unsigned place, unsigned offset)
{
    pci_select(place, offset);
    return port_read32(PORT_PCI + 4);
}

static void pci_write(unsigned place, unsigned offset, uint32_t value)
{
    pci_select(place, offset);
    __asm__ volatile("outl %0, %1" : : "a"(value), "Nd"((uint16_t)(PORT_PCI + 4)));
}

#define PLACE_HOST_BRIDGE 0x00u
#define PLACE_LPC         0xf8u
#define SPACE_BYTES       256u
#define PLACES            256u

static void pci_dump(void)
{
    for (unsigned place = 0; place < PLACES; place++) {
        if (pci_read(place, 0) == UINT32_MAX) {
            continue;
        }
        uint32_t *space = record_add(RECORD_PCI, place, SPACE_BYTES);
        for (unsigned i = 0; i < SPACE_BYTES / 4; i++) {
            space[i] = pci_read(place, 4 * i);
        }
    }
}

/* Ones show which bits can be written, and so the sizes of the BARs. Decoding stays off. */
static void function_configure(unsigned place)
{
    pci_write(place, 0x04, 0x0544);
    pci_write(place, 0x0c, 0xffff);
    for (unsigned offset = 0x10; offset <= 0x24; offset += 4) {
        pci_write(place, offset, UINT32_MAX);
    }
    pci_write(place, 0x30, 0xfffffffe);
    pci_write(place, 0x3c, 0x0b);
    for (unsigned at = pci_read(place, 0x34) & 0xfc; at != 0; at = pci_read(place, at) >> 8 & 0xfc) {
        uint32_t head = pci_read(place, at);
        if ((head & 0xff) == 0x05) { /* MSI */
            pci_write(place, at + 4, 0xfee01000);
            pci_write(place, at + ((head & 0x800000) != 0 ? 12 : 8), 0x71);
            pci_write(place, at, head | 0x10000);
        } else if ((head & 0xff) == 0x11) { /* MSI-X */
            pci_write(place, at, head | 0xc0000000);
        } else if ((head & 0xff) == 0x10) { /* PCI Express: error reporting */
            pci_write(place, at + 8, 0xf);
        }
    }
}

/* What firmware does before it reads the ACPI tables, which depend on it. */
static void chipset_prepare(void)
{
    pci_write(PLACE_HOST_BRIDGE, 0x60, 0xb0000001); /* ECAM */
    pci_write(PLACE_LPC, 0x40, 0x601);              /* the power management ports */
    pci_write(PLACE_LPC, 0x44, 0x80);
}

static void ports_dump(void)
{
    static const uint16_t ports[] = {0x21, 0xa1, 0x4d0, 0x4d1, 0x92, 0x3fb, 0x3ff};
    for (size_t i = 0; i < COUNT(ports); i++) {
        record_value(RECORD_PORT, 0, ports[i], port_read8(ports[i]));
    }
    record_value(RECORD_PORT, 0, 0x602, port_read16(0x602));
    record_value(RECORD_PORT, 0, 0x604, port_read16(0x604));
    record_value(RECORD_PORT, 0, 0x71, cmos_read(0xb));
    port_write8(0x43, 0xe2); /* the status of the PIT's first channel, without its output */
    record_value(RECORD_PORT, 0, 0x40, port_read8(0x40) & 0x3f);
}

static void devices_configure(void)
{
    static const uint16_t writes[][2] = {
        {0x21, 0xfb},  {0xa1, 0xef},  {0x4d0, 0x20}, {0x4d1, 0x0e}, /* the PICs */
        {0x43, 0x34},  {0x40, 0x00},  {0x40, 0x00},                 /* the PIT */
        {0x70, 0x0b},  {0x71, 0x22},                                /* the clock's alarm interrupt */
        {0x3fb, 0x03}, {0x3ff, 0x5a},                               /* the serial port */
        {0x92, 0x02},
    };
    for (size_t i = 0; i < COUNT(writes); i++) {
        port_write8(writes[i][0], (uint8_t)writes[i][1]);
    }
    port_write16(0x602, 0x0120); /* the power button, and the global lock */
    *ioapic_register(0) = 0x05000000;
    ioapic_pin_set(5, 0x35, 1);
    ioapic_pin_set(23, 0x1a047, 2);
    for (unsigned place = 0; place < PLACES; place++) {
        if (pci_read(place, 0) != UINT32_MAX) {
            function_configure(place);
        }
    }
    pci_write(PLACE_HOST_BRIDGE, 0x90, 0x33333300); /* PAM */
    pci_write(PLACE_LPC, 0x60, 0x0b0b0a0a);         /* the routes of INTx */
    pci_write(PLACE_LPC, 0x68, 0x0b0b0a0a);
    pci_write(PLACE_LPC, 0xf0, 0xfed1c001); /* RCBA */
}

static void fw_cfg_read(void *data, size_t size)
{
    __asm__ volatile("rep insb" : "+D"(data), "+c"(size) : "d"(PORT_FW_CFG + 1) : "memory");
}

static bool is_same(const char *one, const char *other)
{
    while (*one != '\0' && *one == *other) {
        one++;
        other++;
    }
    return *one == *other;
}

/* The tables as the VMM hands them to any firmware. */
static void file_dump(unsigned unit, const char *name)
{
    struct {
        uint32_t size; /* big endian, as the next */
        uint16_t key, reserved;
        char name[56];
    } entry = {0};
    uint32_t count = 0;
    port_write16(PORT_FW_CFG, 0x19); /* the directory */
    fw_cfg_read(&count, sizeof(count));
    for (count = __builtin_bswap32(count); count > 0; count--) {
        fw_cfg_read(&entry, sizeof(entry));
        if (is_same(entry.name, name)) {
            uint32_t size = __builtin_bswap32(entry.size);
            size = size < FILE_BYTES_MAX ? size : FILE_BYTES_MAX;
            port_write16(PORT_FW_CFG, __builtin_bswap16(entry.key));
            fw_cfg_read(record_add(RECORD_FILE, unit, size), size);
            return;
        }
    }
}

/* ---- commands ---- */

static void dump(void)
{
    static const char *const files[] = {"etc/table-loader",         "etc/acpi/rsdp",
                                        "etc/acpi/tables",          "etc/smbios/smbios-anchor",
                                        "etc/smbios/smbios-tables", "etc/e820"};
    const volatile uint32_t *at_reset = (const volatile uint32_t *)RESET_REGISTERS;
    __asm__("" : "+r"(at_reset)); /* the compiler takes so low an address for a null pointer */
    record_value(RECORD_REGISTER, 0, REGISTER_RESET_EDX, at_reset[0]);
    record_value(RECORD_REGISTER, 0, REGISTER_RESET_CR0, at_reset[1]);
    cpu_dump(0);
    for (uint32_t index = 0; index < 0x40; index = index == 2 ? 0x10 : index + 1) {
        record_value(RECORD_IOAPIC, 0, index, *ioapic_register(index));
    }
    pci_dump();
    chipset_prepare();
    ports_dump();
    for (unsigned i = 0; i < COUNT(files); i++) {
        file_dump(i, files[i]);
    }
    aps_run(cpu_dump);
}

static void configure(void)
{
    cpu_configure(0);
    aps_run(cpu_configure);
    devices_configure();
    if (is_hyperv()) {
        hypercalls_make();
    }
}

static void crash_report(void)
{
    for (uint32_t i = 0; i < 5; i++) {
        msr_write(0x40000100 + i, 0x7b + i);
    }
    msr_write(0x40000105, UINT64_C(1) << 63);
}

static void reset(void)
{
    cmos_write(CMOS_RESETTING, 1);
    port_write8(PORT_RESET, 0x06);
    for (;;) {
        __asm__ volatile("hlt");
    }
}

void guest_main(struct guest_start_info *info)
{
    (void)info;
    handlers_load();
    if (cmos_read(CMOS_RESETTING) != 0) {
        answer_end();
    }
    for (;;) {
        while ((port_read8(PORT_LINE_STATUS) & 1) == 0) {
        }
        switch (port_read8(PORT_SERIAL)) {
        case 'd':
            dump();
            break;
        case 'c':
            configure();
            break;
        case 'x':
            crash_report();
            break;
        case 'r':
            reset();
            break;
        default:
            break;
        }
        answer_end();
    }
}

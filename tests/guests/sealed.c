/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A UEFI application. At its first boot it stores a secret in the TPM, under a policy on PCRs 0, 2, 4 and 7: those of BitLocker
 * with and without Secure Boot. At every boot it prints the secret or "locked", and powers off unless STAYS_ON is defined.
 * Commands: TPM 2.0 Library, part 3.
 */
#include <stdint.h>

#define REGISTERS        ((volatile uint32_t *)0xfed40000)
#define BUFFER           ((volatile uint8_t *)0xfed40080)
#define U16(value)       (uint8_t)((value) >> 8), (uint8_t)(value)
#define U32(value)       U16((value) >> 16), U16(value)
#define PLAIN(code)      U16(0x8001), U32(0), U32(code)
#define AUTHORIZED(code) U16(0x8002), U32(0), U32(code)
#define BY(session)      U32(9), U32(session), U16(0), 1, U16(0)
#define ASK(...)         ask((const uint8_t[]){__VA_ARGS__}, sizeof((const uint8_t[]){__VA_ARGS__}))

enum { CRB_LOCALITY = 0x08 / 4, CRB_READY = 0x40 / 4, CRB_START = 0x4c / 4 };
enum { OWNER = 0x40000001, NOBODY = 0x40000007, PASSWORD = 0x40000009, INDEX = 0x01500000 };
enum {
    NV_DEFINE = 0x12a,
    NV_WRITE = 0x137,
    NV_READ = 0x14e,
    START_SESSION = 0x176,
    POLICY_PCR = 0x17f,
    POLICY_DIGEST = 0x189
};
enum {
    SHA256 = 0x0b,
    NO_CIPHER = 0x10,
    POLICY_SESSION = 1,
    OWNER_WRITES_POLICY_READS = 0x80002,
    POLICY_FAILED = 0x99d
};
enum { PCRS = 1 << 0 | 1 << 2 | 1 << 4 | 1 << 7, SECRET_SIZE = 6 };

void efi_main(void);

static void print(const volatile void *text, unsigned size)
{
    for (unsigned i = 0; i < size; i++) {
        __asm__ volatile("outb %0, %w1" : : "a"(((const volatile uint8_t *)text)[i]), "d"(0x3f8));
    }
}

static uint32_t answer_at(unsigned at)
{
    return (uint32_t)BUFFER[at] << 24 | (uint32_t)BUFFER[at + 1] << 16 | (uint32_t)BUFFER[at + 2] << 8 | BUFFER[at + 3];
}

static uint32_t ask(const uint8_t *command, uint8_t size)
{
    REGISTERS[CRB_READY] = 1;
    for (unsigned i = 0; i < size; i++) {
        BUFFER[i] = command[i];
    }
    BUFFER[5] = size;
    REGISTERS[CRB_START] = 1;
    while (REGISTERS[CRB_START] != 0) {
    }
    return answer_at(6);
}

static void seal_once(uint32_t session)
{
    uint8_t define[] = {
        AUTHORIZED(NV_DEFINE),          U32(OWNER), BY(PASSWORD),           U16(0), U16(46), U32(INDEX), U16(SHA256),
        U32(OWNER_WRITES_POLICY_READS), U16(32),    [75] = U16(SECRET_SIZE)};
    ASK(PLAIN(POLICY_DIGEST), U32(session));
    for (unsigned i = 0; i < 32; i++) {
        define[43 + i] = BUFFER[12 + i];
    }
    if (ask(define, sizeof(define)) == 0) {
        ASK(AUTHORIZED(NV_WRITE), U32(OWNER), U32(INDEX), BY(PASSWORD), U16(SECRET_SIZE), 's', 'e', 's', 'a', 'm', 'e',
            U16(0));
        print("new ", 4);
    }
}

void efi_main(void)
{
    REGISTERS[CRB_LOCALITY] = 1;
    ASK(PLAIN(START_SESSION), U32(NOBODY), U32(NOBODY), U16(16), U32(1), U32(2), U32(3), U32(4), U16(0), POLICY_SESSION,
        U16(NO_CIPHER), U16(SHA256));
    uint32_t session = answer_at(10);
    ASK(PLAIN(POLICY_PCR), U32(session), U16(0), U32(1), U16(SHA256), 3, PCRS, 0, 0);
    print("secret: ", 8);
    seal_once(session);
    uint32_t code = ASK(AUTHORIZED(NV_READ), U32(INDEX), U32(INDEX), BY(session), U16(SECRET_SIZE), U16(0));
    if (code == 0) {
        print(BUFFER + 16, SECRET_SIZE);
    } else {
        print(code == POLICY_FAILED ? "locked" : "failed", 6);
    }
    print("\n", 1);
#ifdef STAYS_ON
    for (;;) {
        __asm__ volatile("cli; hlt");
    }
#else
    __asm__ volatile("outw %w0, %w1" : : "a"(0x3400), "d"(0x604));
#endif
}

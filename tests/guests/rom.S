/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Makes a BIOS image of 128 KiB from a test guest (GUEST: its memory image), so that the guest finds the machine as a
 * reset leaves it. Copies the guest to 1 MiB and enters it as by PVH, without start information. EDX and CR0 of the
 * reset are kept at 0x500.
 */
#define ROM_BYTES  0x20000
#define ROM_START  (0x100000000 - ROM_BYTES)
#define SEGMENT    0x10000 /* where the code segment of a reset begins in the image */
#define GUEST_AT   0x100000
#define NOTE_ENTRY 16 /* the guest begins with its PVH note */

    .text
guest:
    .incbin GUEST
guest_end:

    .org ROM_BYTES - 0x100
    .code16
real_mode:
    mov %edx, 0x500
    mov %cr0, %eax
    mov %eax, 0x504
    lgdtl %cs:gdt_pointer - guest - SEGMENT
    or $1, %eax
    mov %eax, %cr0
    ljmpl $8, $ROM_START + protected_mode - guest

    .code32
protected_mode:
    mov $16, %eax
    mov %eax, %ds
    mov %eax, %es
    mov %eax, %ss
    mov $ROM_START, %esi
    mov $GUEST_AT, %edi
    mov $(guest_end - guest + 3) / 4, %ecx
    rep movsl
    xor %ebx, %ebx
    jmp *GUEST_AT + NOTE_ENTRY

    .align 8
gdt:
    .quad 0
    .quad 0x00cf9b000000ffff
    .quad 0x00cf93000000ffff
gdt_pointer:
    .word gdt_pointer - gdt - 1
    .long ROM_START + gdt - guest

    .org ROM_BYTES - 0x10
    .code16
    .byte 0xe9 /* the long form of a near jump, by which a BIOS is recognised */
    .word real_mode - . - 2
    .org ROM_BYTES

    .section .note.GNU-stack, "", @progbits

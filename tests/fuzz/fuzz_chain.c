/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a storage daemon controls: a qcow2 image, and its NBD replies. The input is a list of changes to valid ones. What must
 * hold: no crash, a size within the limit, and no reply to the kernel but one for each request.
 *
 * usage: fuzz_chain [COUNT [SEED]]; or with libFuzzer's main(): tests/fuzz/run SECONDS fuzz_chain
 *
 * fuzz-sources: base/formats/qcow2.c base/nbd_reader.c vmm/chain/chain_file.c
 */
#include <linux/fuse.h>
#include <sys/socket.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "base/file.h"
#include "base/formats/qcow2.h"
#include "proto/disk/chain_wire.h"
#include "vmm/chain/chain_file.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void image_read(const uint8_t *data, size_t size)
{
    CLEANUP(cleanup_fd) int fd = file_in_memory("", 0);
    CLEANUP(qcow2_done) struct qcow2 image = {0};
    uint8_t clusters[QCOW2_TABLE_ENTRIES];
    CHECK(qcow2_create(fd, UINT64_C(2) << 30, "base") == 0);
    CHECK(file_write_at(fd, "\2", 1, 3 * QCOW2_CLUSTER_BYTES + 5) == 0); /* the refcounts serve as a table */
    for (size_t i = 0; i + 1 < size; i += 2) {
        CHECK(file_write_at(fd, data + i + 1, 1, data[i] < 128 ? data[i] : 3 * QCOW2_CLUSTER_BYTES + data[i] % 32) ==
              0);
    }
    int rv = qcow2_init(&image, fd);
    CHECK(image.size_bytes <= QCOW2_SIZE_MAX);
    for (uint64_t table = 0; table < 6; table++) {
        rv |= qcow2_read_table(&image, table, clusters);
    }
    CHECK((qcow2_set_backing(fd, "another") | rv) == 0 || size > 1);
}

static void replies_take(const uint8_t *data, size_t size)
{
    /* For a write, its flush, and a read of 8 bytes. */
    uint8_t replies[56] = {0x67, 0x44,      0x66,        0x98, [16] = 0x67, 0x44, 0x66,
                           0x98, [24] = 16, [32] = 0x67, 0x44, 0x66,        0x98, [40] = 1};
    int kernel[2], daemon[2];
    CHECK(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, kernel) == 0);
    CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, daemon) == 0);
    struct chain_file *file = chain_file_create(kernel[0], 4096, false);
    for (unsigned i = 0; i < 2; i++) {
        const struct {
            struct fuse_in_header header;
            struct fuse_read_in range;
        } request = {{.opcode = i == 0 ? FUSE_WRITE : FUSE_READ}, {.offset = CHAIN_HEAD_BYTES, .size = 8}};
        CHECK(file_write_all(kernel[1], &request, sizeof(request)) == 0 && chain_file_receive(file) == 0);
    }
    for (size_t i = 0; i + 1 < size; i += 2) {
        replies[data[i] % sizeof(replies)] = data[i + 1];
    }
    CHECK(file_write_all(daemon[1], replies, sizeof(replies)) == 0 && shutdown(daemon[1], SHUT_WR) == 0);
    CHECK(chain_file_send(file, daemon[0]) == 0);
    while (chain_file_take_reply(file, daemon[0], true) == 0) {
    }
    unsigned answered = 0;
    while (read(kernel[1], replies, sizeof(replies)) > 0) {
        answered++;
    }
    CHECK(answered + chain_file_status(file).open == 2 && (answered == 2 || size > 1));
    chain_file_free(file);
    for (unsigned i = 0; i < 2; i++) {
        cleanup_fd(&kernel[i]);
        cleanup_fd(&daemon[i]);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    image_read(data, size);
    replies_take(data, size);
    return 0;
}

#ifndef LIBFUZZER

int main(int argc, char **argv)
{
    unsigned long count = argc > 1 ? strtoul(argv[1], NULL, 10) : 2000;
    unsigned short dice[3] = {(unsigned short)(argc > 2 ? strtoul(argv[2], NULL, 10) : 1), 0, 0};
    for (unsigned long i = 0; i < count; i++) {
        uint8_t changes[12];
        for (size_t k = 0; k < sizeof(changes); k++) {
            changes[k] = (uint8_t)(nrand48(dice) % (k % 4 == 1 ? 17 : 256));
        }
        (void)LLVMFuzzerTestOneInput(changes, i % sizeof(changes));
    }
    return 0;
}

#endif

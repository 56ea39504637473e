/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The answers of Ceph's monitors. What must hold: no crash, no address that could add an option for the kernel, and no more used
 * space than the pool has.
 *
 * usage: fuzz_ceph_answer [COUNT [SEED]]; or with libFuzzer's main(): tests/fuzz/run SECONDS fuzz_ceph_answer
 *
 * fuzz-sources: storage/ceph/ceph_answer.c
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "storage/ceph/ceph_answer.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool is_understood(const char *text)
{
    struct ceph_access access;
    uint64_t used_bytes, size_bytes;
    bool has_monitors = ceph_answer_monitors(text, &access) == 0;
    CHECK(!has_monitors || strpbrk(access.addresses, " \n=") == NULL);
    ceph_answer_space(text, "vms", &used_bytes, &size_bytes);
    CHECK(used_bytes <= size_bytes);
    return ceph_answer_blocked_until(text, "[::1]:0/7") != 0 || has_monitors || size_bytes != 0 ||
           ceph_answer_is_serving(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = strndup((const char *)data, size);
    CHECK(text != NULL);
    (void)is_understood(text);
    free(text);
    return 0;
}

#ifndef LIBFUZZER

int main(int argc, char **argv)
{
    static const char *const seeds[] = {
        "{\"mons\":[{\"public_addrs\":{\"addrvec\":[{\"type\":\"v1\",\"addr\":\"[::1]:6789\"}]}}]}",
        "{\"pools\":[{\"name\":\"vms\",\"stats\":{\"stored\":190,\"max_avail\":9223372036854775807,\"quota_bytes\":100}"
        "}]}",
        "[{\"addr\":\"[::1]:0/7\",\"until\":\"2036-12-29T13:39:34.344117+0000\"}][]",
        "{\"mgrmap\":{\"available\":true},\"pgmap\":{\"pgs_by_state\":[{\"state_name\":\"active+backfill_wait\"}]}}",
    };
    static const char bytes[] = "0123456789-.e\"\\ ,:[]{}n=\xc3";
    unsigned long count = argc > 1 ? strtoul(argv[1], NULL, 10) : 20000;
    unsigned short dice[3] = {(unsigned short)(argc > 2 ? strtoul(argv[2], NULL, 10) : 1), 0, 0};
    for (unsigned long i = 0; i < count; i++) {
        char input[256];
        int size = snprintf(input, sizeof(input), "%s", seeds[i % (sizeof(seeds) / sizeof(seeds[0]))]);
        long changes = nrand48(dice) % 4;
        for (long k = 0; k < changes; k++) {
            input[nrand48(dice) % size] = bytes[(size_t)nrand48(dice) % (sizeof(bytes) - 1)];
        }
        CHECK(is_understood(input) || changes > 0);
    }
    return 0;
}

#endif

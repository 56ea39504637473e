/* SPDX-License-Identifier: Apache-2.0 */
/* Lost sectors in the disk that holds a VM's UEFI variables and TPM state. */
#include "tests/unit/support/unit.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "base/replica/lost_sector.h"
#include "vmm/firmware/vars_store.h"
#include "vmm/tpm/tpm_store.h"

#define PAGE 4096u

static int disk_create(char *path)
{
    int fd = mkstemp(path);
    assert_int_equal(ftruncate(fd, 4 << 20), 0);
    return fd;
}

static void lose(int fd, uint64_t offset)
{
    uint8_t sector[LOST_SECTOR_BYTES];
    lost_sector_mark(sector, offset);
    assert_int_equal(pwrite(fd, sector, sizeof(sector), (off_t)offset), sizeof(sector));
}

/* The newer of the two states is in the first place. */
static void test_tpm_never_falls_back_to_an_older_state(void **state)
{
    static const struct {
        uint64_t offset;
        int result;
    } cases[] = {{0, -EIO}, {PAGE, -EIO}, {LOST_SECTOR_BYTES, 0}, {TPM_STORE_PLACE_SIZE + PAGE, 0}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char path[] = "/tmp/test-lost-XXXXXX";
        CLEANUP(cleanup_fd) int fd = disk_create(path);
        CLEANUP(buffer_done) struct buffer out = {0};
        struct tpm_store *store = NULL;
        struct error err = {0};
        assert_int_equal(tpm_store_open(path, NULL, &store, &err), 0);
        assert_int_equal(unlink(path), 0);
        assert_int_equal(tpm_store_write(store, (const uint8_t *)"old", 4), 0);
        assert_int_equal(tpm_store_write(store, (const uint8_t *)"new", 4), 0);
        lose(fd, TPM_STORE_OFFSET + cases[i].offset);
        assert_int_equal(tpm_store_read(store, &out, &err), cases[i].result);
        assert_non_null(cases[i].result == 0 ? strstr((char *)out.data, "new") : strstr(err.text, "lost block"));
        tpm_store_close(store);
    }
}

static void test_lost_variables_prevent_a_start_but_no_migration(void **state)
{
    static const uint8_t initial[PAGE];
    char path[] = "/tmp/test-lost-XXXXXX";
    CLEANUP(cleanup_fd) int fd = disk_create(path);
    lose(fd, 0);
    for (int incoming = 0; incoming < 2; incoming++) {
        CLEANUP(cleanup_free) uint8_t *data = NULL;
        struct vars_store *store = NULL;
        struct error err = {0};
        assert_int_equal(vars_store_open(path, initial, PAGE, incoming, &store, &err), 0);
        assert_int_equal(vars_store_read(store, PAGE, &data, &err), incoming ? 0 : -EIO);
        vars_store_close(store);
    }
    assert_int_equal(unlink(path), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_tpm_never_falls_back_to_an_older_state),
        cmocka_unit_test(test_lost_variables_prevent_a_start_but_no_migration),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Locks that Debian's restic leaves behind: those of the dead go, and those of the living stay. */
#include "tests/unit/support/unit.h"

#include <dirent.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "backup/repository/locks.h"
#include "backup/repository/restic.h"
#include "base/cleanup.h"
#include "base/err.h"

#define SKIPPED 77
#define HOUR_S  3600

struct store {
    char folder[32], repository[64], key[64];
    struct restic restic;
};

static void make(struct store *store)
{
    struct error err = {0};
    (void)strcpy(store->folder, "/tmp/drover-test.XXXXXX");
    assert_non_null(mkdtemp(store->folder));
    (void)snprintf(store->repository, sizeof(store->repository), "%s/web", store->folder);
    (void)snprintf(store->key, sizeof(store->key), "%s/key", store->folder);
    CLEANUP(cleanup_fd) int fd = open(store->key, O_WRONLY | O_CREAT, 0600);
    assert_int_equal(write(fd, "invented", 8), 8);
    store->restic = (struct restic){.repository = store->repository, .named = "nfs://nas/web", .key_file = store->key};
    assert_int_equal(restic_make(&store->restic, &err), 0);
}

static void done(const struct store *store)
{
    char command[64];
    (void)snprintf(command, sizeof(command), "rm -rf %s", store->folder);
    assert_int_equal(system(command), 0);
}

static unsigned count_locks(const struct store *store)
{
    char path[96];
    unsigned count = 0;
    (void)snprintf(path, sizeof(path), "%s/locks", store->repository);
    DIR *folder = opendir(path);
    assert_non_null(folder);
    for (const struct dirent *entry = readdir(folder); entry != NULL; entry = readdir(folder)) {
        count += strlen(entry->d_name) == 64;
    }
    (void)closedir(folder);
    return count;
}

static int save(const struct store *store, struct error *err)
{
    const char *const words[] = {"backup", store->key, NULL};
    return restic_do(&store->restic, words, err);
}

static void test_two_clocks_must_say_that_a_lock_is_old(void **state)
{
    (void)state;
    assert_false(lock_is_dead(&(struct lock_seen){.readable = true, .file_age_s = 600, .age_s = 600}));
    assert_true(lock_is_dead(&(struct lock_seen){.readable = true, .file_age_s = HOUR_S, .age_s = HOUR_S}));
    /* A host that is alive, and whose clock is an hour behind; a NAS that has just got the right time. */
    assert_false(lock_is_dead(&(struct lock_seen){.readable = true, .file_age_s = 60, .age_s = HOUR_S}));
    assert_false(lock_is_dead(&(struct lock_seen){.readable = true, .file_age_s = HOUR_S * 9999L, .age_s = 60}));
    /* A dead one's clock was ahead: that must not count for good. */
    assert_true(lock_is_dead(&(struct lock_seen){.readable = true, .file_age_s = HOUR_S, .age_s = -HOUR_S * 9999L}));
    assert_true(lock_is_dead(&(struct lock_seen){.readable = true, .ended = true}));
    assert_false(lock_is_dead(&(struct lock_seen){.file_age_s = 600}));
    assert_true(lock_is_dead(&(struct lock_seen){.file_age_s = HOUR_S}));
}

static void test_the_lock_of_a_killed_check_goes_and_that_of_a_living_one_stays(void **state)
{
    static const char *const check[] = {"check", "--read-data", NULL};
    struct store store;
    struct restic_run run;
    struct error err = {0};
    char said[64];
    (void)state;
    make(&store);
    assert_int_equal(restic_start(&store.restic, check, "/", &run, &err), 0);
    while (count_locks(&store) == 0) {
        assert_int_equal(waitpid(run.child.process.pid, NULL, WNOHANG), 0);
        (void)usleep(1000);
    }
    assert_int_equal(kill(run.child.process.pid, SIGSTOP), 0);
    locks_clear(&store.restic, 0);
    assert_int_equal(count_locks(&store), 1);
    assert_int_equal(save(&store, &err), DROVER_EINUSE);
    assert_non_null(strstr(err.text, "try again"));
    assert_int_equal(kill(run.child.process.pid, SIGKILL), 0);
    siginfo_t how;
    assert_int_equal(waitid(P_PID, (id_t)run.child.process.pid, &how, WEXITED | WNOWAIT),
                     0);                         /* nobody asks for its end yet */
    assert_int_not_equal(save(&store, &err), 0); /* restic would never take it away */
    locks_clear(&store.restic, 0);
    assert_int_equal(count_locks(&store), 0);
    (void)child_end(&run.child, said, sizeof(said));
    assert_int_equal(save(&store, &err), 0);
    done(&store);
}

/* Newer ones of restic refuse to work beside it, and their `unlock` leaves it. */
static void test_an_unreadable_lock_goes_once_it_is_old(void **state)
{
    struct store store, other;
    char path[192];
    const struct timespec times[2] = {{.tv_sec = time(NULL) - HOUR_S}, {.tv_sec = time(NULL) - HOUR_S}};
    (void)state;
    make(&store);
    (void)snprintf(path, sizeof(path), "%s/locks/%064d", store.repository, 7);
    CLEANUP(cleanup_fd) int fd = open(path, O_WRONLY | O_CREAT, 0600);
    assert_true(fd >= 0);
    locks_clear(&store.restic, 0);
    assert_int_equal(count_locks(&store), 1);
    assert_int_equal(futimens(fd, times), 0);
    other = store;
    other.restic.key_file = "/etc/hostname"; /* with a wrong key nothing can be read */
    locks_clear(&other.restic, 0);
    assert_int_equal(count_locks(&store), 1);
    locks_clear(&store.restic, 0);
    assert_int_equal(count_locks(&store), 0);
    (void)snprintf(path, sizeof(path), "%s/damaged-mark", store.repository);
    assert_int_not_equal(access(path, F_OK), 0); /* the backups are well */
    done(&store);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_two_clocks_must_say_that_a_lock_is_old),
        cmocka_unit_test(test_the_lock_of_a_killed_check_goes_and_that_of_a_living_one_stays),
        cmocka_unit_test(test_an_unreadable_lock_goes_once_it_is_old),
    };
    return system("restic version >/dev/null 2>&1") != 0 ? SKIPPED : cmocka_run_group_tests(tests, NULL, NULL);
}

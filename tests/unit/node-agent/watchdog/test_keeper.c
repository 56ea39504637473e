/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The keeper as a process of its own, with a device of ours that counts feeds in shared
 * memory, and with VMMs that answer as real ones do (tests/unit/node-agent/vmms/fake_vmm.c), some of
 * which would not stop.
 */
#include "tests/unit/support/unit.h"

#include <errno.h>
#include <linux/watchdog.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>
#include <uv.h>

#include "base/clock.h"
#include "base/err.h"
#include "fencing/watchdog_device.h"
#include "node-agent/watchdog/keeper.h"
#include "node-agent/vmms/vmm_folder.h"
#include "node-agent/vmms/vmm_supervisor.h"

#define WATCHDOG_MS 1000u

/* Shared with the keeper's process. */
struct device {
    volatile unsigned feeds;
    volatile bool open, disarmed;
    volatile bool unusable; /* too slow, and nowayout */
    volatile pid_t unusable_feeder;
};

struct fixture {
    uv_loop_t loop;
    uv_timer_t tick;
    char run[64];
    struct device *device;
    pid_t keeper_pid;
    const char *program; /* NULL: the test starts keepers itself */
    struct keeper_client *client;
    struct vmm_supervisor *supervisor;
    unsigned ready_count, lost_count, release_count, status_count, gone_count,
        closed_count;
    uint32_t watchdog_ms;
    int release_error;
};

/* ---- the device
 * --------------------------------------------------------------------------------- */

static int device_open(void *owner, const char *path)
{
    struct device *device = owner;
    assert_string_equal(path, "/dev/fake");
    device->open = true;
    return 99;
}

static int device_ioctl(void *owner, int fd, unsigned long request, void *argument)
{
    struct device *device = owner;
    (void)fd;
    switch (request) {
    case WDIOC_GETSUPPORT:
        ((struct watchdog_info *)argument)->options =
            WDIOF_SETTIMEOUT | WDIOF_MAGICCLOSE | WDIOF_KEEPALIVEPING;
        return 0;
    case WDIOC_SETTIMEOUT:
    case WDIOC_GETTIMEOUT:
        *(int *)argument = device->unusable ? 120 : (int)(WATCHDOG_MS / 1000);
        return 0;
    case WDIOC_KEEPALIVE:
        if (device->unusable) {
            device->unusable_feeder = getpid();
        }
        device->feeds++;
        return 0;
    default:
        errno = device->unusable ? EBUSY : ENOTTY;
        return -1;
    }
}

static long device_write(void *owner, int fd, const void *data, size_t size)
{
    struct device *device = owner;
    (void)fd;
    if (size == 1 && *(const char *)data == 'V') {
        device->disarmed = true;
    } else {
        device->feeds++;
    }
    return (long)size;
}

static int device_close(void *owner, int fd)
{
    (void)fd;
    ((struct device *)owner)->open = false;
    return 0;
}

static const struct watchdog_device_ops device_ops = {device_open, device_ioctl,
                                                      device_write, device_close, NULL};

/* ---- fixture
 * -------------------------------------------------------------------------------------
 */

static void on_ready(void *owner, uint32_t watchdog_ms, const char *text)
{
    struct fixture *f = owner;
    assert_non_null(text);
    f->ready_count++;
    f->watchdog_ms = watchdog_ms;
}

static void on_lost(void *owner, const char *text)
{
    ((struct fixture *)owner)->lost_count++;
    (void)text;
}

static const struct keeper_client_ops client_ops = {on_ready, on_lost};

static void on_released(void *owner, int error, const char *text)
{
    struct fixture *f = owner;
    f->release_count++;
    f->release_error = error;
    assert_true(error == 0 || text[0] != '\0');
}

static void on_status(void *owner, const Drover__VmStatus *status)
{
    (void)status;
    ((struct fixture *)owner)->status_count++;
}

static void on_gone(void *owner, uint64_t vm_id, uint64_t epoch, const char *reason,
                    bool off)
{
    (void)vm_id;
    (void)epoch;
    (void)reason;
    (void)off;
    ((struct fixture *)owner)->gone_count++;
}

static void on_order_failed(void *owner, uint64_t vm_id, uint64_t epoch, int error,
                            const char *text)
{
    (void)owner;
    (void)vm_id;
    (void)epoch;
    (void)error;
    (void)text;
}

static void on_nothing(void *owner)
{
    (void)owner;
}

static void on_note(void *owner, const char *text)
{
    (void)owner;
    (void)text;
}

static const struct vmm_supervisor_ops supervisor_ops = {
    on_status, on_gone, on_order_failed, on_nothing, on_note};

static void on_closed(void *owner)
{
    ((struct fixture *)owner)->closed_count++;
}

static void on_tick(uv_timer_t *timer)
{
    (void)timer;
}

static void run_until(struct fixture *f, const unsigned *count, unsigned wanted)
{
    uint64_t end_ms = clock_now_ms() + UNIT_WAIT_MS;
    while (*count < wanted && clock_now_ms() < end_ms) {
        (void)uv_run(&f->loop, UV_RUN_ONCE);
    }
    assert_true(*count >= wanted);
}

static void run_for(struct fixture *f, uint64_t ms)
{
    uint64_t end_ms = clock_now_ms() + ms;
    while (clock_now_ms() < end_ms) {
        (void)uv_run(&f->loop, UV_RUN_ONCE);
    }
}

static void start_keeper(struct fixture *f)
{
    char path[96];
    (void)snprintf(path, sizeof(path), "%s/keeper.sock", f->run);
    (void)unlink(path);
    f->keeper_pid = fork();
    assert_true(f->keeper_pid >= 0);
    if (f->keeper_pid == 0) {
        const struct keeper_options options = {
            .run_directory = f->run, .device = "/dev/fake", .watchdog_ms = WATCHDOG_MS};
        _exit(keeper_main(&options, &device_ops, f->device));
    }
    assert_soon(access(path, F_OK) == 0, (void)usleep(1000));
}

static void start_client(struct fixture *f, const char *device)
{
    struct error err = {0};
    const struct keeper_client_config config = {
        .loop = &f->loop,
        .options = {.run_directory = f->run,
                    .device = device,
                    .watchdog_ms = WATCHDOG_MS},
        .program = f->program != NULL ? f->program : "/bin/false",
        .ops = &client_ops,
        .owner = f,
    };
    assert_int_equal(keeper_client_create(&config, &f->client, &err), 0);
}

/* As droverd does that was started again with another configuration. */
static void restart_client(struct fixture *f, const char *device)
{
    keeper_client_close(f->client, on_closed, f);
    run_until(f, &f->closed_count, 1);
    f->closed_count = 0;
    keeper_client_free(f->client);
    start_client(f, device);
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));
    struct error err = {0};
    assert_non_null(f);
    (void)signal(SIGPIPE, SIG_IGN);
    (void)snprintf(f->run, sizeof(f->run), "/tmp/drover-test-XXXXXX");
    assert_non_null(mkdtemp(f->run));
    f->device = mmap(NULL, sizeof(*f->device), PROT_READ | PROT_WRITE,
                     MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    assert_ptr_not_equal(f->device, MAP_FAILED);
    assert_int_equal(uv_loop_init(&f->loop), 0);
    start_keeper(f);
    assert_int_equal(uv_timer_init(&f->loop, &f->tick), 0);
    assert_int_equal(uv_timer_start(&f->tick, on_tick, 10, 10), 0);
    const struct vmm_supervisor_config supervisor_config = {
        .loop = &f->loop,
        .run_directory = f->run,
        .vmm_program = "tests/unit/node-agent/vmms/fake_vmm",
        .incoming = "tcp:127.0.0.1:0",
        .ops = &supervisor_ops,
        .owner = f,
    };
    assert_int_equal(vmm_supervisor_create(&supervisor_config, &f->supervisor, &err), 0);
    start_client(f, "/dev/fake");
    run_until(f, &f->ready_count, 1);
    assert_int_equal(f->watchdog_ms, WATCHDOG_MS);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    char command[96];
    Drover__ControlRequest request = DROVER__CONTROL_REQUEST__INIT;
    Drover__ControlQuit quit = DROVER__CONTROL_QUIT__INIT;
    request.order_case = DROVER__CONTROL_REQUEST__ORDER_QUIT;
    request.quit = &quit;
    if (vmm_supervisor_count(f->supervisor) > 0) {
        vmm_supervisor_order(f->supervisor, 7, 3, &request);
        run_until(f, &f->gone_count, 1);
    }
    (void)kill(f->keeper_pid, SIGKILL);
    (void)waitpid(f->keeper_pid, NULL, 0);
    if (f->device->unusable_feeder != 0) {
        (void)kill(f->device->unusable_feeder, SIGKILL);
    }
    keeper_client_close(f->client, on_closed, f);
    vmm_supervisor_close(f->supervisor, on_closed, f);
    run_until(f, &f->closed_count, 2);
    keeper_client_free(f->client);
    vmm_supervisor_free(f->supervisor);
    uv_close((uv_handle_t *)&f->tick, NULL);
    (void)uv_run(&f->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&f->loop), 0);
    (void)snprintf(command, sizeof(command), "rm -rf %s", f->run);
    assert_int_equal(system(command), 0);
    (void)munmap(f->device, sizeof(*f->device));
    free(f);
    return 0;
}

static void launch_vm(struct fixture *f, const char *name, bool ha)
{
    Drover__VmRecord record = DROVER__VM_RECORD__INIT;
    Drover__VmSpec spec = DROVER__VM_SPEC__INIT;
    spec.name = (char *)name;
    spec.memory_bytes = 16 << 20;
    spec.cpus = 1;
    spec.ha = ha;
    record.vm_id = 7;
    record.spec = &spec;
    vmm_supervisor_start(f->supervisor, &record, 3, false);
}

static void start_vm(struct fixture *f, const char *name, bool ha)
{
    launch_vm(f, name, ha);
    run_until(f, &f->status_count, 1);
}

/* A keeper that feeds does so every WATCHDOG_MS / 10. */
static void assert_feeds(struct fixture *f)
{
    unsigned before = f->device->feeds;
    assert_soon(f->device->feeds - before >= 4, run_for(f, 10));
}

static bool feeds_not(struct fixture *f)
{
    unsigned before = f->device->feeds;
    run_for(f, WATCHDOG_MS * 6 / 10);
    return f->device->feeds == before;
}

/* It may take the keeper a while to hear of what has changed. */
static void assert_feeds_no_more(struct fixture *f)
{
    assert_soon(feeds_not(f), (void)0);
}

static void lease_for(struct fixture *f, uint64_t ms)
{
    keeper_client_lease(f->client, (clock_now_ms() + ms) * NS_PER_MS);
}

/* ---- tests
 * ---------------------------------------------------------------------------------------
 */

static void test_without_vms_it_feeds_without_a_lease(void **state)
{
    assert_feeds(*state);
}

static void test_a_running_vm_without_a_lease_stops_the_feeding(void **state)
{
    struct fixture *f = *state;
    start_vm(f, "runs", true);
    assert_feeds_no_more(f);
    unsigned before = f->device->feeds;
    assert_soon(f->device->feeds - before >= 4, (lease_for(f, 2000), run_for(f, 100)));
    assert_feeds_no_more(f); /* the lease is over */
}

static void test_a_frozen_vm_lets_it_feed_on(void **state)
{
    struct fixture *f = *state;
    start_vm(f, "frozen", true);
    assert_feeds(f);
}

static void test_a_vm_that_is_not_for_ha_does_not_matter(void **state)
{
    struct fixture *f = *state;
    start_vm(f, "runs", false);
    assert_feeds(f);
}

static void test_a_vm_that_does_not_answer_stops_the_feeding(void **state)
{
    struct fixture *f = *state;
    Drover__VmmRecord *record = NULL;
    start_vm(f, "frozen", true);
    assert_int_equal(vmm_folder_record_load(f->run, 7, 3, &record), 0);
    assert_int_equal(kill(record->pid, SIGSTOP), 0);
    assert_feeds_no_more(f);
    assert_int_equal(kill(record->pid, SIGCONT), 0);
    assert_feeds(f);
    drover__vmm_record__free_unpacked(record, NULL);
}

static void test_a_dead_vm_lets_it_feed_on(void **state)
{
    struct fixture *f = *state;
    Drover__VmmRecord *record = NULL;
    start_vm(f, "runs", true);
    assert_int_equal(vmm_folder_record_load(f->run, 7, 3, &record), 0);
    assert_int_equal(kill(record->pid, SIGKILL), 0);
    drover__vmm_record__free_unpacked(record, NULL);
    assert_feeds(f);
}

static void test_release_disarms_only_when_no_vm_runs(void **state)
{
    struct fixture *f = *state;
    start_vm(f, "runs", true);
    lease_for(f, 60000);
    keeper_client_release(f->client, on_released, f);
    assert_int_equal(f->release_count, 0);
    run_until(f, &f->release_count, 1);
    assert_int_equal(f->release_error, DROVER_EINUSE);
    assert_false(f->device->disarmed);
    assert_feeds(f);
}

static void test_release_without_vms_ends_the_keeper(void **state)
{
    struct fixture *f = *state;
    keeper_client_release(f->client, on_released, f);
    run_until(f, &f->release_count, 1);
    assert_int_equal(f->release_error, 0);
    assert_true(f->device->disarmed);
    int status = 1;
    assert_int_equal(waitpid(f->keeper_pid, &status, 0), f->keeper_pid);
    assert_int_equal(status, 0);
    run_for(f, 100);
    assert_int_equal(f->lost_count, 0); /* it went because it was told to */
}

static void test_second_keeper_of_a_run_directory_ends_at_once(void **state)
{
    struct fixture *f = *state;
    pid_t pid = fork();
    assert_true(pid >= 0);
    if (pid == 0) {
        const struct keeper_options options = {
            .run_directory = f->run, .device = "/dev/fake", .watchdog_ms = WATCHDOG_MS};
        _exit(keeper_main(&options, &device_ops, f->device));
    }
    int status = 1;
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
    assert_feeds(f);
}

static void test_no_second_keeper_is_started_beside_a_slow_one(void **state)
{
    struct fixture *f = *state;
    char program[96], starts[112];
    struct stat found = {0};
    (void)snprintf(program, sizeof(program), "%s/slow", f->run);
    (void)snprintf(starts, sizeof(starts), "%s.starts", program);
    FILE *file = fopen(program, "we");
    assert_non_null(file);
    /* The first one notes its start and its end, the others their start. */
    assert_true(fputs("#!/bin/sh\nmkdir $0.first || exec printf b >> $0.starts\n"
                      "printf a >> $0.starts; sleep 1; printf z >> $0.starts\n", file) >= 0);
    assert_int_equal(fchmod(fileno(file), 0755), 0);
    assert_int_equal(fclose(file), 0);
    (void)kill(f->keeper_pid, SIGKILL);
    (void)waitpid(f->keeper_pid, NULL, 0);
    f->program = program;
    restart_client(f, "/dev/fake");
    assert_soon(stat(starts, &found) == 0 && found.st_size >= 3, (void)uv_run(&f->loop, UV_RUN_ONCE));
    char said[4] = "";
    file = fopen(starts, "re");
    assert_non_null(file);
    assert_non_null(fgets(said, sizeof(said), file));
    assert_int_equal(fclose(file), 0);
    assert_string_equal(said, "azb");
    start_keeper(f);
    run_until(f, &f->ready_count, 2);
}

static void test_lost_keeper_is_told_and_the_next_one_learns_the_lease(void **state)
{
    struct fixture *f = *state;
    start_vm(f, "runs", true);
    lease_for(f, 60000);
    (void)kill(f->keeper_pid, SIGKILL);
    (void)waitpid(f->keeper_pid, NULL, 0);
    run_until(f, &f->lost_count, 1);
    assert_false(f->device->disarmed);
    start_keeper(f);
    run_until(f, &f->ready_count, 2);
    assert_feeds(f);
}

static void test_sigterm_waits_until_no_vm_needs_it(void **state)
{
    struct fixture *f = *state;
    start_vm(f, "runs", true);
    lease_for(f, 60000);
    assert_int_equal(kill(f->keeper_pid, SIGTERM), 0);
    assert_feeds(f);
    assert_false(f->device->disarmed);
    Drover__VmmRecord *record = NULL;
    assert_int_equal(vmm_folder_record_load(f->run, 7, 3, &record), 0);
    assert_int_equal(kill(record->pid, SIGKILL), 0);
    drover__vmm_record__free_unpacked(record, NULL);
    int status = 1;
    assert_int_equal(waitpid(f->keeper_pid, &status, 0), f->keeper_pid);
    assert_int_equal(status, 0);
    assert_true(f->device->disarmed);
}

static void assert_keeper_ends(struct fixture *f)
{
    int status = 1;
    assert_soon(f->device->disarmed, run_for(f, 10));
    assert_int_equal(waitpid(f->keeper_pid, &status, 0), f->keeper_pid);
    assert_int_equal(status, 0);
    run_for(f, 100);
    assert_int_equal(f->lost_count, 0);
}

static void test_a_keeper_of_another_device_is_replaced(void **state)
{
    struct fixture *f = *state;
    restart_client(f, "none");
    assert_keeper_ends(f);
    assert_int_equal(f->ready_count, 2); /* the old one is no answer, and no new one is needed */
    assert_int_equal(f->watchdog_ms, 0);
}

static void test_a_vm_keeps_another_device_until_the_cluster_knows(void **state)
{
    struct fixture *f = *state;
    start_vm(f, "runs", true);
    restart_client(f, "none");
    run_until(f, &f->ready_count, 2);
    assert_int_equal(f->watchdog_ms, WATCHDOG_MS);
    lease_for(f, 60000);
    assert_feeds(f);
    assert_false(f->device->disarmed);
    keeper_client_unguard(f->client);
    assert_keeper_ends(f);
}

static void test_an_unusable_nowayout_device_is_fed_after_the_keeper_has_ended(void **state)
{
    struct fixture *f = *state;
    (void)kill(f->keeper_pid, SIGKILL);
    (void)waitpid(f->keeper_pid, NULL, 0);
    run_until(f, &f->lost_count, 1);
    f->device->unusable = true;
    start_keeper(f);
    run_until(f, &f->ready_count, 2);
    assert_int_equal(f->watchdog_ms, 0);
    assert_feeds(f);

    assert_int_equal(kill(f->device->unusable_feeder, SIGTERM), 0);
    assert_int_equal(kill(f->keeper_pid, SIGTERM), 0);
    assert_int_equal(waitpid(f->keeper_pid, NULL, 0), f->keeper_pid);
    assert_feeds(f);

    f->device->unusable = false;
    start_keeper(f);
    run_until(f, &f->ready_count, 3);
    assert_int_equal(f->watchdog_ms, WATCHDOG_MS);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

static int recorded_pid(const struct fixture *f)
{
    Drover__VmmRecord *record = NULL;
    assert_int_equal(vmm_folder_record_load(f->run, 7, 3, &record), 0);
    int pid = record->pid;
    drover__vmm_record__free_unpacked(record, NULL);
    return pid;
}

/* A VMM does not respond while it allocates memory and opens disks. */
static void test_a_starting_vm_matters_only_from_its_first_lease(void **state)
{
    struct fixture *f = *state;
    Drover__ControlRequest request = DROVER__CONTROL_REQUEST__INIT;
    Drover__ControlLease lease = DROVER__CONTROL_LEASE__INIT;
    launch_vm(f, "mute", true);
    assert_soon(recorded_pid(f) != 0, run_for(f, 10));
    assert_feeds(f);
    assert_int_equal(f->gone_count, 0);
    request.order_case = DROVER__CONTROL_REQUEST__ORDER_LEASE;
    request.lease = &lease;
    vmm_supervisor_order(f->supervisor, 7, 3, &request);
    assert_feeds_no_more(f);
    assert_int_equal(kill(recorded_pid(f), SIGKILL), 0);
    run_until(f, &f->gone_count, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(test_without_vms_it_feeds_without_a_lease),
        CASE(test_a_starting_vm_matters_only_from_its_first_lease),
        CASE(test_a_running_vm_without_a_lease_stops_the_feeding),
        CASE(test_a_frozen_vm_lets_it_feed_on),
        CASE(test_a_vm_that_is_not_for_ha_does_not_matter),
        CASE(test_a_vm_that_does_not_answer_stops_the_feeding),
        CASE(test_a_dead_vm_lets_it_feed_on),
        CASE(test_release_disarms_only_when_no_vm_runs),
        CASE(test_release_without_vms_ends_the_keeper),
        CASE(test_second_keeper_of_a_run_directory_ends_at_once),
        CASE(test_no_second_keeper_is_started_beside_a_slow_one),
        CASE(test_lost_keeper_is_told_and_the_next_one_learns_the_lease),
        CASE(test_sigterm_waits_until_no_vm_needs_it),
        CASE(test_a_keeper_of_another_device_is_replaced),
        CASE(test_a_vm_keeps_another_device_until_the_cluster_knows),
        CASE(test_an_unusable_nowayout_device_is_fed_after_the_keeper_has_ended),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

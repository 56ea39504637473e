/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The loop keeps running while a program cannot be loaded. A write lease on the program's file holds execve() in the
 * kernel, as a stalled disk does. If the loop waits for it, the kernel revokes the lease after 45 s, and the test fails.
 */
#include "tests/unit/node-agent/api/api_fixture.h"

#include <fcntl.h>
#include <ftw.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/file.h"
#include "node-agent/agent/host/agent_reboot.h"
#include "node-agent/child/child_run.h"
#include "node-agent/proxy/proxy.h"
#include "node-agent/watchdog/keeper.h"

#define PENDING 1000

static char directory[] = "/tmp/test_stalled_start.XXXXXX", program[64];
static int lease_fd, result;

static void turn(struct fixture *f)
{
    (void)uv_run(&f->loop, UV_RUN_ONCE);
}

/* The directory is all of PATH. */
static void stall(const char *name, const char *content)
{
    (void)snprintf(program, sizeof(program), "%s/%s", directory, name);
    assert_int_equal(file_replace(program, content, strlen(content), 0700, FILE_UNTIL_REBOOT), 0);
    lease_fd = open(program, O_RDONLY | O_CLOEXEC);
    assert_int_equal(fcntl(lease_fd, F_SETLEASE, F_WRLCK), 0);
    result = PENDING;
}

static void assert_loop_runs_during_stall(struct fixture *f)
{
    assert_soon(fcntl(lease_fd, F_GETLEASE) != F_WRLCK, turn(f)); /* a reader waits */
    turn(f);
    assert_int_equal(open(program, O_RDONLY | O_NONBLOCK), -1);
    assert_int_equal(errno, EWOULDBLOCK);
}

static void end_stall(void)
{
    assert_int_equal(fcntl(lease_fd, F_SETLEASE, F_UNLCK), 0);
    assert_int_equal(close(lease_fd), 0);
}

static void assert_result(struct fixture *f, int wanted)
{
    assert_soon(result != PENDING, turn(f));
    assert_int_equal(result, wanted);
}

static void on_done(void *owner, const struct child_run_end *end)
{
    result = end->error != 0 ? end->error : end->status;
}

static struct child_run *start_helper(struct fixture *f, uint32_t limit_ms)
{
    static const struct child_run_ops ops = {.done = on_done};
    const char *const arguments[] = {program, NULL};
    const struct child_run_order order = {.arguments = arguments, .limit_ms = limit_ms, .whole_group = true};
    struct child_run *run = NULL;
    stall("helper", "#!/bin/sh\nexit 7\n");
    assert_int_equal(child_run_start(&f->loop, &order, &ops, NULL, &run), 0);
    return run;
}

static void test_a_stalled_helper_holds_no_descriptor_and_runs_later(void **state)
{
    int ends[2];
    assert_int_equal(pipe2(ends, O_CLOEXEC | O_NONBLOCK), 0);
    (void)start_helper(*state, 0);
    assert_loop_runs_during_stall(*state);
    assert_true(close(ends[1]) == 0 && read(ends[0], &(char){0}, 1) == 0 && close(ends[0]) == 0);
    end_stall();
    assert_result(*state, 7);
}

static void test_a_stalled_helper_times_out_or_is_stopped(void **state)
{
    (void)start_helper(*state, 100);
    assert_result(*state, -ETIMEDOUT);
    end_stall();
    child_run_stop(start_helper(*state, 0));
    assert_result(*state, DROVER_ECANCELLED);
    end_stall();
}

static void assert_answer(struct fixture *f, const char *content, const char *path, const char *body)
{
    unsigned before = f->answers;
    stall("droverd", content);
    begin(f, body != NULL ? "POST" : "GET", path, body);
    assert_loop_runs_during_stall(f);
    assert_int_equal(f->answers, before);
    end_stall();
    finish(f, before + 1);
}

static void test_a_report_waits_beside_the_loop(void **state)
{
    struct fixture *f = *state;
    assert_answer(f, "#!/bin/sh\necho '{\"host\":\"n1\"}' &", "/nodes/n1/report", NULL);
    assert_string_equal(text_of(f->body, "host"), "n1");
    assert_answer(f, "#!/bin/sh\nexit 1", "/nodes/n1/report", NULL);
    assert_string_equal(text_of(json_object_get(f->body, "error"), "reason"), "program_start_failed");
}

static void test_a_bridge_setup_waits_beside_the_loop(void **state)
{
    struct fixture *f = *state;
    assert_answer(f, "#!/bin/sh\nprintf +$2 &", "/bridge", "{\"card\":\"lo\"}");
    assert_string_equal(text_of(f->body, "text"), "br0");
    assert_answer(f, "#!/bin/sh\nexit 1", "/bridge", "{\"card\":\"lo\"}");
    assert_string_equal(text_of(json_object_get(f->body, "error"), "reason"), "program_start_failed");
}

static void test_a_child_is_reaped_after_its_request_has_gone(void **state)
{
    struct fixture *f = *state;
    stall("droverd", "#!/bin/sh\n");
    begin(f, "GET", "/nodes/n1/report", NULL);
    assert_loop_runs_during_stall(f);
    api_core_end_calls(f->core, NULL);
    turn(f);
    end_stall();
    assert_soon(waitid(P_ALL, 0, &(siginfo_t){0}, WEXITED | WNOHANG | WNOWAIT) != 0, turn(f));
}

static void on_rebooted(void *request, int error, const char *text, uint64_t result_id)
{
    result = error;
}

static void test_a_reboot_waits_beside_the_loop(void **state)
{
    struct fixture *f = *state;
    stall("systemctl", "#!/bin/sh\nexit 1");
    assert_int_equal(setenv("INVOCATION_ID", "1", 1), 0);
    assert_int_equal(agent_reboot(&f->loop, false, on_rebooted, NULL, &(struct error){0}), 0);
    assert_loop_runs_during_stall(f);
    end_stall();
    assert_result(f, -EIO);
}

static void on_text(void *owner, const char *text)
{
    result = strstr(text, directory) != NULL;
}

static void test_the_proxy_starts_beside_the_loop(void **state)
{
    struct fixture *f = *state;
    char folder[64], alias[96];
    (void)snprintf(folder, sizeof(folder), "%s/proxy", directory);
    const struct proxy_settings settings = {.loop = &f->loop, .folder = folder, .trusted_proxies = "", .said = on_text};
    const struct proxy_open port = {.host = "127.0.0.1", .certificate_file = "/dev/null", .key_file = "/dev/null"};
    struct proxy *proxy = NULL;
    struct error err = {0};
    stall("haproxy", "#!/bin/sh\necho \"[ALERT] (1) : $0\" >&2");
    assert_int_equal(proxy_create(&settings, &proxy, &err), 0);
    (void)snprintf(alias, sizeof(alias), "%s/drover-haproxy", folder);
    assert_true(unlink(alias) != 0 || symlink(program, alias) == 0); /* without HAProxy, PATH is searched */
    assert_int_equal(proxy_open(proxy, PROXY_PORT_WEB, &port, &err), 0);
    assert_loop_runs_during_stall(f);
    end_stall();
    assert_result(f, true);
    proxy_close(proxy);
}

static void on_keeper_closed(void *owner)
{
    keeper_client_free(owner);
}

static void test_the_watchdog_daemon_starts_beside_the_loop_and_a_failure_is_reported(void **state)
{
    static const struct keeper_client_ops ops = {.lost = on_text};
    struct fixture *f = *state;
    const struct keeper_client_config config = {.loop = &f->loop,
                                                .ops = &ops,
                                                .program = program,
                                                .options = {.run_directory = directory, .device = "/dev/null"}};
    struct keeper_client *client = NULL;
    stall("keeper", "not a program");
    assert_int_equal(keeper_client_create(&config, &client, &(struct error){0}), 0);
    assert_loop_runs_during_stall(f);
    end_stall();
    assert_result(f, true);
    keeper_client_close(client, on_keeper_closed, client);
}

static int remove_entry(const char *path, const struct stat *status, int type, struct FTW *place)
{
    return remove(path);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup_cluster, teardown)

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_stalled_helper_holds_no_descriptor_and_runs_later),
        TEST(test_a_stalled_helper_times_out_or_is_stopped),
        TEST(test_a_report_waits_beside_the_loop),
        TEST(test_a_bridge_setup_waits_beside_the_loop),
        TEST(test_a_child_is_reaped_after_its_request_has_gone),
        TEST(test_a_reboot_waits_beside_the_loop),
        TEST(test_the_proxy_starts_beside_the_loop),
        TEST(test_the_watchdog_daemon_starts_beside_the_loop_and_a_failure_is_reported),
    };
    if (strcmp(argv[0], "droverd") == 0) { /* the API has started its own program, which is this one */
        return execvp("droverd", argv);
    }
    if (mkdtemp(directory) == NULL || setenv("PATH", directory, 1) != 0 || signal(SIGIO, SIG_IGN) == SIG_ERR) {
        return 1;
    }
    int failures = cmocka_run_group_tests(tests, NULL, NULL);
    return nftw(directory, remove_entry, 4, FTW_DEPTH | FTW_PHYS) != 0 || failures != 0;
}

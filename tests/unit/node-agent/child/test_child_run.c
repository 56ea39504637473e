/* SPDX-License-Identifier: Apache-2.0 */
/* Programs that droverd runs: what they get, what is heard of them, and that their end comes once. They are small scripts. */
#include "node-agent/child/child_run.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/file.h"
#include "base/process.h"
#include "base/process_tool.h"
#include "tests/unit/support/unit.h"

struct fixture {
    uv_loop_t loop;
    struct child_run *run;
    struct child_run_order order;
    const char *arguments[4];
    unsigned ends, lines;
    int error, status;
    char output[CHILD_RUN_TEXT_SIZE], errors[CHILD_RUN_TEXT_SIZE], last_line[CHILD_RUN_LINE_SIZE];
    size_t data_size, data_ends;
    size_t pause_at; /* 0: never */
    bool stop_at_data, done_while_paused, paused;
};

/* calloc() of the module fails once this has counted down. */
static int allocations_left = -1;

void *__real_calloc(size_t count, size_t size);
void *__wrap_calloc(size_t count, size_t size);
void *__wrap_calloc(size_t count, size_t size)
{
    if (allocations_left == 0) {
        return NULL;
    }
    allocations_left -= allocations_left > 0;
    return __real_calloc(count, size);
}

static int setup(void **state)
{
    static struct fixture f;
    f = (struct fixture){.arguments = {"sh", "-c"}};
    f.order.arguments = f.arguments;
    assert_int_equal(uv_loop_init(&f.loop), 0);
    *state = &f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(uv_loop_close(&f->loop), 0); /* nothing is left open */
    return 0;
}

static void on_done(void *owner, const struct child_run_end *end)
{
    struct fixture *f = owner;
    f->ends++;
    f->error = end->error;
    f->status = end->status;
    f->done_while_paused = f->paused;
    (void)snprintf(f->output, sizeof(f->output), "%s", end->output);
    (void)snprintf(f->errors, sizeof(f->errors), "%s", end->errors);
}

static void on_line(void *owner, const char *line)
{
    struct fixture *f = owner;
    f->lines++;
    (void)snprintf(f->last_line, sizeof(f->last_line), "%s", line);
}

static void on_data(void *owner, const void *data, size_t size)
{
    struct fixture *f = owner;
    assert_false(f->paused);
    assert_true(size == 0 || data != NULL);
    f->data_size += size;
    f->data_ends += size == 0;
    if (f->stop_at_data) {
        child_run_stop(f->run);
    } else if (f->pause_at > 0 && f->data_size >= f->pause_at) {
        f->pause_at = 0;
        f->paused = true;
        child_run_pause(f->run);
    }
}

static void start(struct fixture *f, const char *script)
{
    static const struct child_run_ops ops = {.data = on_data, .line = on_line, .done = on_done};
    f->arguments[2] = script;
    assert_int_equal(child_run_start(&f->loop, &f->order, &ops, f, &f->run), 0);
    assert_int_equal(f->ends, 0); /* never inside the call */
}

static void run(struct fixture *f, const char *script)
{
    start(f, script);
    (void)uv_run(&f->loop, UV_RUN_DEFAULT);
    assert_int_equal(f->ends, 1);
}

static void test_it_gets_its_input_and_all_that_it_says_is_heard(void **state)
{
    struct fixture *f = *state;
    f->order.input = "one\ntwo\n";
    f->order.input_size = 8;
    run(f, "cat; echo three >&2; exit 4");
    assert_int_equal(f->error, 0);
    assert_int_equal(f->status, 4);
    assert_string_equal(f->output, "one\ntwo\n");
    assert_string_equal(f->errors, "three\n");
    assert_int_equal(f->data_size, 8);
    assert_int_equal(f->data_ends, 1);
}

static void test_without_input_it_reads_nothing(void **state)
{
    struct fixture *f = *state;
    run(f, "cat; echo end");
    assert_string_equal(f->output, "end\n");
}

static void test_a_signal_is_its_status(void **state)
{
    struct fixture *f = *state;
    run(f, "kill -TERM $$");
    assert_int_equal(f->error, 0);
    assert_int_equal(f->status, 128 + SIGTERM);
}

static void test_what_is_too_much_is_read_and_forgotten(void **state)
{
    struct fixture *f = *state;
    run(f, "head -c 1000000 /dev/zero | tr '\\0' x; echo end >&2");
    assert_int_equal(f->status, 0);
    assert_int_equal(strlen(f->output), CHILD_RUN_TEXT_SIZE - 1);
    assert_int_equal(f->data_size, 1000000);
    assert_string_equal(f->errors, "end\n");
}

static void test_zero_bytes_do_not_cut_what_it_says(void **state)
{
    struct fixture *f = *state;
    run(f, "printf 'a\\0b'");
    assert_string_equal(f->output, "a b");
    assert_string_equal(f->last_line, "a b");
}

static void test_lines_come_whole(void **state)
{
    struct fixture *f = *state;
    run(f, "printf 'one\\r\\n\\n(1.00/100%%)\\r'; printf thr >&2; sleep 0.1; printf 'ee\\nfour' >&2");
    assert_int_equal(f->lines, 4);
    assert_string_equal(f->last_line, "four");
    f->ends = f->lines = 0;
    run(f, "head -c 2000 /dev/zero | tr '\\0' x");
    assert_int_equal(f->lines, 1);
    assert_int_equal(strlen(f->last_line), CHILD_RUN_LINE_SIZE - 1);
}

static void test_a_missing_program_is_told_later(void **state)
{
    struct fixture *f = *state;
    f->arguments[0] = "no-such-program";
    run(f, "");
    assert_int_equal(f->error, -ENOENT);
    char line[ERROR_TEXT_SIZE];
    const struct child_run_end end = {.error = f->error, .errors = f->errors};
    child_run_explain(&end, "no-such-program", line);
    assert_string_equal(line, "cannot start no-such-program: No such file or directory");
}

static void test_it_gets_no_other_descriptor(void **state)
{
    struct fixture *f = *state;
    int stray = open("/dev/null", O_RDONLY); /* without O_CLOEXEC, as libraries do it */
    assert_true(stray > STDERR_FILENO);
    run(f, "exec ls /proc/self/fd");
    assert_string_equal(f->output, "0\n1\n2\n3\n"); /* the last one is the folder */
    f->ends = 0;
    f->order.extra_fd = file_in_memory("extra", 5);
    assert_true(f->order.extra_fd > 0);
    run(f, "cat <&3; exec ls /proc/self/fd");
    assert_string_equal(f->output, "extra0\n1\n2\n3\n4\n");
    assert_int_equal(close(f->order.extra_fd), 0);
    assert_int_equal(close(stray), 0);
}

static void test_it_gets_no_other_variable(void **state)
{
    static const char *const environment[] = {"PATH=/usr/bin:/bin", "A=b", NULL};
    struct fixture *f = *state;
    assert_int_equal(setenv("DROVER_SECRET", "g3heim", 1), 0);
    f->arguments[0] = "env";
    f->arguments[1] = NULL;
    run(f, NULL);
    assert_string_equal(f->output, "PATH=/usr/sbin:/usr/bin:/sbin:/bin\nLC_ALL=C\n");
    f->ends = 0;
    f->order.environment = environment;
    run(f, NULL);
    assert_string_equal(f->output, "PATH=/usr/bin:/bin\nA=b\n");
}

static void test_it_ends_at_its_limit(void **state)
{
    struct fixture *f = *state;
    uint64_t begin_ms = clock_now_ms();
    f->order.limit_ms = 100;
    run(f, "exec sleep 100");
    assert_int_equal(f->error, -ETIMEDOUT);
    assert_true(clock_now_ms() - begin_ms < 90000);
}

static void test_what_it_leaves_behind_ends_with_it(void **state)
{
    struct fixture *f = *state;
    uint64_t begin_ms = clock_now_ms();
    f->order.whole_group = true;
    run(f, "sleep 100 & echo left");
    assert_int_equal(f->error, 0);
    assert_string_equal(f->output, "left\n");
    assert_true(clock_now_ms() - begin_ms < 90000);
}

/* It holds the output open, in another group. */
static void test_what_can_not_be_ended_is_left_behind_after_the_limit(void **state)
{
    struct fixture *f = *state;
    f->order.whole_group = true;
    f->order.limit_ms = 1000;
    run(f, "setsid sh -c 'echo left; exec sleep 15' & wait");
    assert_int_equal(f->error, -ETIMEDOUT);
    assert_string_equal(f->output, "left\n");
}

static void test_a_stopped_one_is_heard_no_more_and_ends_once(void **state)
{
    struct fixture *f = *state;
    start(f, "echo much; exec sleep 100");
    child_run_stop(f->run);
    child_run_stop(f->run);
    (void)uv_run(&f->loop, UV_RUN_DEFAULT);
    assert_int_equal(f->ends, 1);
    assert_int_equal(f->error, DROVER_ECANCELLED);
    assert_int_equal(f->data_size + f->lines, 0);
    f->ends = 0;
    f->stop_at_data = true;
    run(f, "while echo much; do :; done");
    assert_int_equal(f->error, DROVER_ECANCELLED);
    assert_int_equal(f->data_ends, 0);
}

static void on_time(uv_timer_t *timer)
{
    struct fixture *f = timer->data;
    assert_int_equal(f->ends, 0); /* though the program may be gone */
    f->paused = false;
    child_run_resume(f->run);
    uv_close((uv_handle_t *)timer, NULL);
}

static void assert_waits(struct fixture *f, size_t pause_at, const char *script, size_t size)
{
    uv_timer_t timer = {.data = f};
    f->ends = 0;
    f->data_size = 0;
    f->pause_at = pause_at;
    assert_int_equal(uv_timer_init(&f->loop, &timer), 0);
    assert_int_equal(uv_timer_start(&timer, on_time, 300, 0), 0);
    run(f, script);
    assert_int_equal(f->error, 0);
    assert_false(f->done_while_paused);
    assert_int_equal(f->data_size, size);
}

static void test_a_paused_one_waits_and_loses_nothing(void **state)
{
    struct fixture *f = *state;
    assert_waits(f, 1, "head -c 1000000 /dev/zero", 1000000);
    assert_waits(f, 3, "printf abc", 3);
}

static void test_a_paused_one_can_be_stopped(void **state)
{
    struct fixture *f = *state;
    f->pause_at = 1;
    start(f, "while echo much; do :; done");
    assert_soon(f->paused, (void)uv_run(&f->loop, UV_RUN_ONCE));
    child_run_stop(f->run);
    f->paused = false;
    (void)uv_run(&f->loop, UV_RUN_DEFAULT);
    assert_int_equal(f->ends, 1);
    assert_int_equal(f->error, DROVER_ECANCELLED);
}

static void test_without_memory_nothing_begins(void **state)
{
    static const struct child_run_ops ops = {.done = on_done};
    struct fixture *f = *state;
    f->arguments[2] = "exit 0";
    allocations_left = 0;
    int rv = child_run_start(&f->loop, &f->order, &ops, f, &f->run);
    allocations_left = -1;
    assert_int_equal(rv, -ENOMEM);
    (void)uv_run(&f->loop, UV_RUN_DEFAULT);
    assert_int_equal(f->ends, 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

/* Each round moves the tool's descriptors up by one, so they meet the numbers that libuv had in the parent. */
static int feed_tools(const void *context)
{
    const struct process_tool tool = {.arguments = (const char *const[]){"cat", NULL}, .input = "key"};
    char output[8];
    for (int i = 0; i < 16; i++) {
        if (process_tool_run(&tool, output, sizeof(output), NULL) != 0 || strcmp(output, "key") != 0 ||
            dup(STDIN_FILENO) < 0) {
            return 1;
        }
    }
    return 0;
}

static void test_a_job_forked_from_the_loop_gives_tools_their_input(void **state)
{
    assert_int_equal(process_run(&(struct process_command){.function = feed_tools}, 0, NULL, NULL), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_it_gets_its_input_and_all_that_it_says_is_heard),
        TEST(test_without_input_it_reads_nothing),
        TEST(test_a_signal_is_its_status),
        TEST(test_what_is_too_much_is_read_and_forgotten),
        TEST(test_zero_bytes_do_not_cut_what_it_says),
        TEST(test_lines_come_whole),
        TEST(test_a_missing_program_is_told_later),
        TEST(test_it_gets_no_other_descriptor),
        TEST(test_it_gets_no_other_variable),
        TEST(test_it_ends_at_its_limit),
        TEST(test_what_it_leaves_behind_ends_with_it),
        TEST(test_what_can_not_be_ended_is_left_behind_after_the_limit),
        TEST(test_a_stopped_one_is_heard_no_more_and_ends_once),
        TEST(test_a_paused_one_waits_and_loses_nothing),
        TEST(test_a_paused_one_can_be_stopped),
        TEST(test_without_memory_nothing_begins),
        TEST(test_a_job_forked_from_the_loop_gives_tools_their_input),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/child/child_run.h"

#include <errno.h>
#include <grp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "base/file.h"
#include "node-agent/child/child_watch.h"

#define KILL_MS 5000u /* for a killed one to be gone, where there is a limit */
#define NOBODY  65534u

struct stream {
    uv_pipe_t pipe;
    struct child_run *run;
    char text[CHILD_RUN_TEXT_SIZE];
    size_t text_size;
    char line[CHILD_RUN_LINE_SIZE];
    size_t line_size;
    char chunk[CHILD_RUN_CHUNK_SIZE];
};

struct child_run {
    const struct child_run_ops *ops;
    void *owner;
    struct child_watch *watch; /* NULL: it does not run */
    uv_timer_t timer;
    struct stream output, errors;
    struct child_run_end end;
    unsigned waits;   /* for its end, those of both streams, and child_run_resume() */
    unsigned handles; /* that are being closed */
    bool whole_group, limited, paused, output_over;
};

/* ---- its end ----------------------------------------------------------------------- */

static void on_closed(uv_handle_t *handle)
{
    struct child_run *run = handle->data;
    if (--run->handles == 0) {
        run->end.output = run->output.text;
        run->end.errors = run->errors.text;
        run->ops->done(run->owner, &run->end);
        free(run);
    }
}

static void close_all(struct child_run *run)
{
    uv_handle_t *const handles[] = {(uv_handle_t *)&run->timer, (uv_handle_t *)&run->output.pipe,
                                    (uv_handle_t *)&run->errors.pipe};
    if (run->handles > 0) {
        return;
    }
    for (size_t i = 0; i < sizeof(handles) / sizeof(handles[0]); i++) {
        run->handles++;
        handles[i]->data = run;
        uv_close(handles[i], on_closed);
    }
}

static void one_less(struct child_run *run)
{
    CHECK(run->waits > 0);
    if (--run->waits == 0) {
        close_all(run);
    }
}

static void send_signal(const struct child_run *run, int number)
{
    if (run->watch != NULL) {
        process_kill(&run->watch->process, number);
    }
}

static void kill_it(const struct child_run *run)
{
    send_signal(run, SIGKILL); /* it may not have created its group yet */
    if (run->watch != NULL && run->whole_group) {
        (void)kill(-run->watch->process.pid, SIGKILL);
    }
}

static void on_ended(void *owner, int result)
{
    struct child_run *run = owner;
    if (result >= 0) {
        run->end.status = result;
    } else if (run->end.error == 0) {
        run->end.error = result;
    }
    kill_it(run); /* what it has left behind would hold its output open */
    run->watch = NULL;
    one_less(run);
}

static void on_stuck(uv_timer_t *timer)
{
    struct child_run *run = timer->data;
    if (run->watch != NULL) {
        child_watch_abandon(TAKE(run->watch));
    }
    close_all(run);
}

static void end_by(struct child_run *run, int error)
{
    run->end.error = error;
    kill_it(run);
    if (run->limited) {
        (void)uv_timer_start(&run->timer, on_stuck, KILL_MS, 0); /* fails once it is being closed */
    }
    child_run_resume(run);
}

static void on_late(uv_timer_t *timer)
{
    end_by(timer->data, -ETIMEDOUT);
}

void child_run_stop(struct child_run *run)
{
    end_by(run, DROVER_ECANCELLED);
}

void child_run_terminate(struct child_run *run)
{
    run->end.error = DROVER_ECANCELLED;
    child_run_interrupt(run);
}

void child_run_interrupt(struct child_run *run)
{
    send_signal(run, SIGTERM);
    send_signal(run, SIGCONT); /* it may be held */
    child_run_resume(run);
}

void child_run_explain(const struct child_run_end *end, const char *program, char ret_line[ERROR_TEXT_SIZE])
{
    int length = (int)strcspn(end->errors, "\r\n");
    if (end->error == DROVER_ECANCELLED) {
        (void)snprintf(ret_line, ERROR_TEXT_SIZE, "it was stopped");
    } else if (end->error == -ETIMEDOUT) {
        (void)snprintf(ret_line, ERROR_TEXT_SIZE, "%.200s timed out", program);
    } else if (end->error != 0) {
        (void)snprintf(ret_line, ERROR_TEXT_SIZE, "cannot start %.200s: %s", program, strerror(-end->error));
    } else if (length > 0) {
        (void)snprintf(ret_line, ERROR_TEXT_SIZE, "%.*s", length, end->errors); /* cut is fine */
    } else {
        (void)snprintf(ret_line, ERROR_TEXT_SIZE, "%.200s failed without an error message", program);
    }
}

/* ---- what it says ------------------------------------------------------------------ */

static bool is_heard(const struct child_run *run)
{
    return run->end.error == 0;
}

static void keep_text(struct stream *stream, const char *data, size_t size)
{
    for (size_t i = 0; i < size && stream->text_size < sizeof(stream->text) - 1; i++) {
        stream->text[stream->text_size++] = data[i] != '\0' ? data[i] : ' ';
    }
}

static void end_line(struct stream *stream)
{
    const struct child_run *run = stream->run;
    if (stream->line_size > 0 && is_heard(run)) {
        stream->line[stream->line_size] = '\0';
        run->ops->line(run->owner, stream->line);
    }
    stream->line_size = 0;
}

static void take_lines(struct stream *stream, const char *data, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        if (data[i] == '\n' || data[i] == '\r') {
            end_line(stream);
        } else if (stream->line_size < sizeof(stream->line) - 1) {
            stream->line[stream->line_size++] = data[i] != '\0' ? data[i] : ' ';
        }
    }
}

static void tell_data(struct stream *stream, const char *data, size_t size)
{
    const struct child_run *run = stream->run;
    if (stream == &run->output && run->ops->data != NULL && is_heard(run)) {
        run->ops->data(run->owner, data, size);
    }
}

static void on_room(uv_handle_t *handle, size_t suggested, uv_buf_t *buf)
{
    struct stream *stream = handle->data;
    (void)suggested;
    *buf = uv_buf_init(stream->chunk, sizeof(stream->chunk));
}

static void on_stream_end(struct stream *stream)
{
    struct child_run *run = stream->run;
    (void)uv_read_stop((uv_stream_t *)&stream->pipe);
    end_line(stream);
    run->output_over |= stream == &run->output;
    tell_data(stream, NULL, 0);
    one_less(run);
}

static void on_text(uv_stream_t *pipe, ssize_t size, const uv_buf_t *buf)
{
    struct stream *stream = pipe->data;
    if (size < 0) {
        on_stream_end(stream);
    } else if (size > 0) {
        keep_text(stream, buf->base, (size_t)size);
        if (stream->run->ops->line != NULL) {
            take_lines(stream, buf->base, (size_t)size);
        }
        tell_data(stream, buf->base, (size_t)size);
    }
}

void child_run_pause(struct child_run *run)
{
    if (!run->paused && is_heard(run)) {
        run->paused = true;
        run->waits++;
        (void)uv_read_stop((uv_stream_t *)&run->output.pipe);
    }
}

void child_run_resume(struct child_run *run)
{
    if (!run->paused) {
        return;
    }
    run->paused = false;
    if (!run->output_over) {
        (void)uv_read_start((uv_stream_t *)&run->output.pipe, on_room, on_text); /* fails once it is being closed */
    }
    one_less(run);
}

void child_run_hold(struct child_run *run, bool hold)
{
    send_signal(run, hold ? SIGTSTP : SIGCONT);
}

/* ---- its start --------------------------------------------------------------------- */

/* In a user namespace of tests there is nobody else than root. */
static bool has_nobody(void)
{
    unsigned first = 0, outside = 0, count = 0;
    char map[64];
    return geteuid() == 0 && file_read_line("/proc/self/uid_map", map, sizeof(map)) &&
           sscanf(map, "%u %u %u", &first, &outside, &count) == 3 && count > NOBODY;
}

static int become_nobody(const void *context)
{
    (void)setgroups(0, NULL); /* a user namespace may forbid it */
    return setgid(NOBODY) != 0 || setuid(NOBODY) != 0 ? -errno : 0;
}

static int spawn(uv_loop_t *loop, struct child_run *run, const struct child_run_order *order, int input)
{
    static const char *const environment[] = {"PATH=" PROCESS_SYSTEM_PATH, "LC_ALL=C", NULL};
    CLEANUP(cleanup_fd) int output = child_watch_stream(&run->output.pipe);
    CLEANUP(cleanup_fd) int errors = output < 0 ? output : child_watch_stream(&run->errors.pipe);
    const struct process_command command = {
        .arguments = order->arguments,
        .environment = order->environment != NULL ? order->environment : environment,
        .directory = "/",
        .fds = {input < 0 ? PROCESS_NONE : input, output, errors, order->extra_fd < 0 ? PROCESS_NONE : order->extra_fd},
        .flags = PROCESS_CHILD_PATH | (order->whole_group ? PROCESS_NEW_SESSION : 0),
        .prepare = order->as_nobody && has_nobody() ? become_nobody : NULL};
    return errors < 0 ? errors : child_watch_start(loop, &command, on_ended, run, &run->watch);
}

static void open_stream(uv_loop_t *loop, struct child_run *run, struct stream *stream)
{
    CHECK(uv_pipe_init(loop, &stream->pipe, 0) == 0); /* libuv: always */
    stream->pipe.data = stream;
    stream->run = run;
}

int child_run_start(uv_loop_t *loop, const struct child_run_order *order, const struct child_run_ops *ops, void *owner,
                    struct child_run **ret_run)
{
    CLEANUP(cleanup_fd) int input = order->input != NULL ? file_in_memory(order->input, order->input_size) : -1;
    if (order->input != NULL && input < 0) {
        return input;
    }
    struct child_run *run = calloc(1, sizeof(*run));
    if (run == NULL) {
        return -ENOMEM;
    }
    run->ops = ops;
    run->owner = owner;
    run->whole_group = order->whole_group;
    run->limited = order->limit_ms > 0;
    open_stream(loop, run, &run->output);
    open_stream(loop, run, &run->errors);
    CHECK(uv_timer_init(loop, &run->timer) == 0);
    run->timer.data = run;
    run->end.error = spawn(loop, run, order, input);
    *ret_run = run;
    if (run->end.error != 0) {
        close_all(run);
        return 0;
    }
    run->waits = 3;
    (void)uv_read_start((uv_stream_t *)&run->output.pipe, on_room, on_text);
    (void)uv_read_start((uv_stream_t *)&run->errors.pipe, on_room, on_text);
    if (run->limited) {
        CHECK(uv_timer_start(&run->timer, on_late, order->limit_ms, 0) == 0);
    }
    return 0;
}

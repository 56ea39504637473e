/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs another program: hands it its input, reads what it says, and waits until it has ended and nobody holds its output any more.
 * Of droverd's descriptors and variables it gets those that the order names, and no others. Loop thread.
 */
#ifndef DROVER_NODE_AGENT_CHILD_RUN_H
#define DROVER_NODE_AGENT_CHILD_RUN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#include "base/err.h"

#define CHILD_RUN_TEXT_SIZE  65536u /* of its output, and of its errors; the rest is read, and forgotten */
#define CHILD_RUN_LINE_SIZE  512u   /* longer lines are cut */
#define CHILD_RUN_CHUNK_SIZE 65536u /* most that comes at once: what a pipe holds */

struct child_run;

/* Borrowed for the call. */
struct child_run_order {
    const char *const *arguments;   /* the program first, looked up in PATH; NULL at the end */
    const char *const *environment; /* NULL: PATH and LC_ALL=C */
    const void *input;              /* NULL: none */
    size_t input_size;
    int extra_fd;      /* its descriptor 3; 0: none */
    uint32_t limit_ms; /* then it is killed, and left behind if it hangs in the kernel; 0: none */
    bool as_nobody;    /* it reads what strangers send: without droverd's rights */
    bool whole_group;  /* what it has started ends with it */
};

struct child_run_end {
    int error; /* 0: it ended by itself; DROVER_ECANCELLED: by child_run_stop(); -ETIMEDOUT; else it could not be started */
    int status;            /* its exit status, or 128 and the number of the signal */
    char *output, *errors; /* what it said; until `done` returns */
};

struct child_run_ops {
    /* Its output as it comes; size 0: that was all. May be NULL. */
    void (*data)(void *owner, const void *data, size_t size);
    /* Each line of its output or errors that is not empty; '\r' ends one, too. May be NULL. */
    void (*line)(void *owner, const char *line);
    /* Once, later. The run is gone then. */
    void (*done)(void *owner, const struct child_run_end *end);
};

/* -errno. What can't be started ends later, as others do. */
int child_run_start(uv_loop_t *loop, const struct child_run_order *order, const struct child_run_ops *ops, void *owner,
                    struct child_run **ret_run);
/* Until child_run_resume() there is no more `data`, and no `done`: the program waits once its pipe is full. */
void child_run_pause(struct child_run *run);
void child_run_resume(struct child_run *run);
/* The program stands still (SIGTSTP), or goes on. */
void child_run_hold(struct child_run *run, bool hold);
/* Kills it: only `done` comes after this. */
void child_run_stop(struct child_run *run);
/* The same by SIGTERM, for a program that cleans up and limits the time for that itself. */
void child_run_terminate(struct child_run *run);
/* Only sends SIGTERM. The program may still finish its work: its exit status tells. */
void child_run_interrupt(struct child_run *run);

/* Why it failed, in one line for people: the first one of its errors. `program`: as they know it. */
void child_run_explain(const struct child_run_end *end, const char *program, char ret_line[ERROR_TEXT_SIZE]);

#endif

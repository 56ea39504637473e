/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Starts programs. A command describes all that the child gets. By default, that is /dev/null as its standard
 * descriptors and no others, default signal handling, and the caller's environment and directory. Any thread.
 *
 * Loading a program takes as long as the system disk stalls. An event loop therefore calls no function that is marked
 * "Blocks"; droverd's loop uses node-agent/child/.
 */
#ifndef DROVER_BASE_PROCESS_H
#define DROVER_BASE_PROCESS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#define PROCESS_SELF        "/proc/self/exe" /* works even after an update has replaced the file */
#define PROCESS_SYSTEM_PATH "/usr/sbin:/usr/bin:/sbin:/bin"
#define PROCESS_STDIO       3
#define PROCESS_FDS         8

/* What process_command.fds may hold instead of one of the caller's descriptors. */
enum process_fd {
    PROCESS_NONE = 0,            /* /dev/null for a standard descriptor, else nothing */
    PROCESS_INHERIT = INT32_MIN, /* the caller's descriptor of the same number */
    /* For standard descriptors only: */
    PROCESS_PIPE,    /* a pipe, whose other end is in process_handle.fds */
    PROCESS_CAPTURE, /* a file in memory, which is also in process_handle.fds */
    PROCESS_MERGE,   /* for standard error: the same as standard output */
};

enum process_flag {
    PROCESS_KEEP_FDS = 1,     /* it also inherits all descriptors without FD_CLOEXEC */
    PROCESS_KEEP_SIGNALS = 2, /* it inherits the signal mask and the ignored signals */
    PROCESS_KEEP_IGNORED = 4, /* it inherits only the ignored signals */
    PROCESS_NEW_SESSION = 8,
    PROCESS_CHILD_PATH = 16, /* the program is found as by a shell with `environment`, not in the caller's PATH */
};

/* Borrowed for the call, as are the descriptors. */
struct process_command {
    const char *const *arguments;   /* the program's name first, NULL last */
    const char *program;            /* NULL: arguments[0] */
    const char *const *environment; /* NULL: the caller's */
    const char *directory;          /* NULL: the caller's */
    int fds[PROCESS_FDS];           /* by their numbers in the child */
    unsigned flags;
    int death_signal; /* sent when the calling thread ends, and never inherited as ignored; 0: none */
    /* Optional. Runs first in the child, to change its user, limits, cgroup or namespaces. Returns 0 or -errno. */
    int (*prepare)(const void *context);
    /* Optional. Runs in the child instead of a program, and returns the exit status. */
    int (*function)(const void *context);
    const void *context;
};

/* A zeroed handle has no process. */
struct process_handle {
    pid_t pid;
    int fds[PROCESS_STDIO]; /* for PROCESS_PIPE and PROCESS_CAPTURE, else -1; the caller may take_fd() them */
    bool running;           /* it has not been reaped */
    int result;   /* afterwards: the exit status, 128 + `signal`, or -errno if it never ran (-ENOENT: not installed) */
    int signal;   /* that killed it, or 0 */
    int start_fd; /* private */
};

/* Receives the beginning of an output as a string. The rest is discarded. */
struct process_text {
    char *text;
    size_t size;
};

/* Creates the process without waiting for its program to load: a failure of that becomes its result. */
int process_spawn(const struct process_command *command, struct process_handle *ret_process);
/* Reaps the process if it has ended. */
bool process_ended(struct process_handle *process);
/* Does nothing once the process has been reaped. */
void process_kill(const struct process_handle *process, int signal_number);
/* Closes the descriptors and zeroes the handle. A running process continues, and the caller has to reap it. */
void process_close(struct process_handle *process);

/* Blocks until the program is loaded, and fails if it cannot be. */
int process_start(const struct process_command *command, struct process_handle *ret_process);
/*
 * Blocks until the process ends, and returns its result. After `limit_ms` (0: no limit), kills it with its descendants
 * and returns -ETIMEDOUT; a process that hangs in the kernel is left behind.
 */
int process_wait(struct process_handle *process, uint32_t limit_ms);
/* Blocks: starts, waits as above, and closes. `output` and `errors`, unless NULL, replace descriptors 1 and 2. */
int process_run(const struct process_command *command, uint32_t limit_ms, const struct process_text *output,
                const struct process_text *errors);

/*
 * Looks for an executable in `directories`, which colons separate. Relative ones start at the directory of the running
 * program, so "." is beside it. If there is none, returns false and sets `ret_path` to `name`.
 */
bool process_find(const char *name, const char *directories, char *ret_path, size_t size);
/* The path of `name` in the directory of `program`. Does not access the disk. */
void process_beside(const char *program, const char *name, char *ret_path, size_t size);
/* The path of the running program, or PROCESS_SELF if that file has been replaced. */
void process_own_path(char *ret_path, size_t size);

#endif

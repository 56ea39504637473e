/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/image/registry_image.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "base/process.h"
#include "cli/core/cli.h"

#define SCHEME     "docker://"
#define TRANSPORT  "oci-archive:"
#define ERROR_SIZE 2048

bool registry_image_is(const char *source)
{
    return strncmp(source, SCHEME, strlen(SCHEME)) == 0;
}

/* skopeo's last line has the form: time="..." level=fatal msg="TEXT" */
static int fail_with_last_line(const char *source, int errors_fd)
{
    char text[ERROR_SIZE];
    file_read_last_line(errors_fd, text, sizeof(text));
    for (size_t size = strlen(text); size > 0 && strchr("\" ", text[size - 1]) != NULL; size--) {
        text[size - 1] = '\0';
    }
    const char *message = strstr(text, "msg=\"");
    const char *line = message != NULL ? message + strlen("msg=\"") : text;
    return cli_fail("cannot pull %s: %.600s; check the name, and run `skopeo login` for a private registry", source,
                    line[0] != '\0' ? line : "skopeo failed");
}

/* The signals in `caught` are blocked. */
static int copy(const struct cli *cli, const char *source, const char *directory, const sigset_t *caught, int *ret_fd)
{
    char target[sizeof(TRANSPORT) + PATH_MAX + sizeof("/image.tar")];
    (void)snprintf(target, sizeof(target), TRANSPORT "%s/image.tar", directory);
    const char *const words[] = {"skopeo",
                                 "--override-os=linux",
                                 "--override-arch=amd64",
                                 "--tmpdir",
                                 directory,
                                 "copy",
                                 "--remove-signatures",
                                 source,
                                 target,
                                 NULL};
    /* skopeo prints its progress on stdout, which must not mix with --json. */
    const struct process_command command = {
        .arguments = words,
        .fds = {PROCESS_INHERIT, cli_shows_progress(cli) ? STDERR_FILENO : PROCESS_NONE, PROCESS_CAPTURE},
        .flags = PROCESS_KEEP_FDS | PROCESS_KEEP_IGNORED};
    CLEANUP(process_close) struct process_handle skopeo = {0};
    int error = -process_start(&command, &skopeo);
    if (error != 0) {
        return cli_fail("cannot pull %s: cannot run skopeo: %s; install it on this machine (apt install skopeo)",
                        source, strerror(error));
    }
    while (!process_ended(&skopeo)) {
        int number = sigwaitinfo(caught, NULL);
        if (number > 0 && number != SIGCHLD) {
            process_kill(&skopeo, SIGKILL);
            (void)process_wait(&skopeo, 0); /* only reaps it */
            return cli_fail("interrupted");
        }
    }
    if (skopeo.result != 0) {
        return fail_with_last_line(source, skopeo.fds[STDERR_FILENO]);
    }
    *ret_fd = open(target + strlen(TRANSPORT), O_RDONLY | O_CLOEXEC);
    return *ret_fd >= 0 ? CLI_OK : cli_fail("cannot pull %s: skopeo wrote no archive: %s", source, strerror(errno));
}

static int remove_entry(const char *path, const struct stat *status, int type, struct FTW *position)
{
    (void)remove(path); /* the other entries should go even if this one stays */
    return 0;
}

int registry_image_pull(const struct cli *cli, const char *source, int *ret_fd)
{
    /* /tmp is often in memory, and images can be large. */
    const char *parent = getenv("TMPDIR");
    parent = parent != NULL && parent[0] != '\0' ? parent : "/var/tmp";
    char directory[PATH_MAX];
    (void)snprintf(directory, sizeof(directory), "%s/drover-pull-XXXXXX", parent);

    /* Signals wait until the directory has been removed. These calls fail only for invalid arguments. */
    sigset_t caught;
    sigset_t mask;
    (void)sigemptyset(&caught);
    (void)sigaddset(&caught, SIGINT);
    (void)sigaddset(&caught, SIGTERM);
    (void)sigaddset(&caught, SIGHUP);
    (void)sigaddset(&caught, SIGCHLD);
    (void)signal(SIGCHLD, SIG_DFL);
    (void)sigprocmask(SIG_BLOCK, &caught, &mask);
    int status = CLI_OK;
    if (mkdtemp(directory) == NULL) {
        status = cli_fail("cannot pull %s: cannot create a directory in %s: %s; set TMPDIR to another one", source,
                          parent, strerror(errno));
    } else {
        status = copy(cli, source, directory, &caught, ret_fd);
        (void)nftw(directory, remove_entry, 8, FTW_DEPTH | FTW_PHYS);
    }
    (void)sigprocmask(SIG_SETMASK, &mask, NULL);
    return status;
}

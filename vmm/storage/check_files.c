/* SPDX-License-Identifier: Apache-2.0 */
#include "vmm/storage/check_files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/formats/file_check.h"

/* Devices are not opened, because that may have effects. A file is, because NFS answers stat() from its cache. */
static int check(char use, const char *path)
{
    struct stat status;
    if (stat(path, &status) != 0) {
        return -errno;
    }
    if (use == FILE_CHECK_EXISTS) {
        return 0;
    }
    if (!S_ISREG(status.st_mode)) {
        return S_ISDIR(status.st_mode) ? -EISDIR : 0;
    }
    CLEANUP(cleanup_fd) int fd = open(path, O_RDONLY | O_CLOEXEC);
    return fd < 0 || (use == FILE_CHECK_WRITE && access(path, W_OK) != 0) ? -errno : 0;
}

int check_files_main(int count, char **entries)
{
    for (int i = 0; i < count && entries[i][0] != '\0'; i++) {
        (void)dprintf(STDOUT_FILENO, "\n%s", entries[i] + 1);
        int rv = check(entries[i][0], entries[i] + 1);
        if (rv != 0) {
            (void)dprintf(STDOUT_FILENO, ": %s", err_text(rv));
            return FILE_CHECK_EXIT_UNUSABLE;
        }
    }
    return 0;
}

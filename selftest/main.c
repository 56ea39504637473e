/* SPDX-License-Identifier: Apache-2.0 */
/* `drover-selftest`: builds the initramfs of the self-test's guest on a host, and is the init process in that guest. */
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "backup/initramfs.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/process.h"
#include "selftest/guest.h"

static const char usage[] = "usage: drover-selftest initramfs FILE\n"
                            "\n"
                            "Build the initramfs of a test guest for the running kernel. droverd runs this for\n"
                            "'drover cluster selftest'.\n";

static int add_init(struct initramfs *archive, struct error *err)
{
    struct stat status;
    CLEANUP(cleanup_fd) int fd = open(PROCESS_SELF, O_RDONLY | O_CLOEXEC);
    void *data = fd >= 0 && fstat(fd, &status) == 0 ? mmap(NULL, (size_t)status.st_size, PROT_READ, MAP_PRIVATE, fd, 0)
                                                    : MAP_FAILED;
    if (data == MAP_FAILED) {
        return error_set(err, -EIO, "cannot read /proc/self/exe: %s", strerror(errno));
    }
    int rv = initramfs_text(archive, "init", data, (size_t)status.st_size, 0755, err);
    (void)munmap(data, (size_t)status.st_size); /* the range is valid */
    return rv;
}

static int build(const char *path, struct error *err)
{
    static const char *const directories[] = {"dev", "proc", "sys"};
    static const char *const programs[] = {"modprobe", NULL}, *const modules[] = {GUEST_MODULES, NULL};
    char kernel[LIMIT_PATH_SIZE];
    struct utsname system;
    if (uname(&system) != 0) {
        return error_set(err, -EIO, "cannot read the kernel's release: %s", strerror(errno));
    }
    (void)snprintf(kernel, sizeof(kernel), "/boot/vmlinuz-%s", system.release);
    if (access(kernel, R_OK) != 0) {
        return error_set(err, DROVER_ENOTFOUND,
                         "cannot read the running kernel %s: %s; reboot the host into an installed kernel", kernel,
                         strerror(errno));
    }
    CLEANUP(cleanup_free) struct initramfs *archive = calloc(1, sizeof(*archive));
    int rv = archive != NULL ? initramfs_create(archive, path, err) : error_set(err, -ENOMEM, "out of memory");
    if (rv != 0) {
        return rv;
    }
    for (size_t i = 0; rv == 0 && i < sizeof(directories) / sizeof(directories[0]); i++) {
        rv = initramfs_folder(archive, directories[i], err);
    }
    rv = rv != 0 ? rv : add_init(archive, err);
    rv = rv != 0 ? rv : initramfs_programs(archive, programs, err);
    rv = rv != 0 ? rv : initramfs_modules(archive, system.release, modules, err);
    if (initramfs_close(archive, NULL) != 0 && rv == 0) {
        rv = error_set(err, DROVER_ENOSPACE, "cannot write %s; free some space in its file system", path);
    }
    return rv;
}

int main(int argc, char **argv)
{
    struct error err = {0};
    if (getpid() == 1 && strcmp(argv[0], "/init") == 0) {
        guest_run();
    }
    if (argc != 3 || strcmp(argv[1], "initramfs") != 0) {
        bool asked = argc == 2 && strcmp(argv[1], "--help") == 0;
        (void)fputs(usage, asked ? stdout : stderr);
        return asked ? 0 : 2;
    }
    if (build(argv[2], &err) != 0) {
        (void)fprintf(stderr, "%s\n", err.text);
        return 1;
    }
    return 0;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An entry is "070701", thirteen numbers of eight hexadecimal digits, the name with a NUL, and the data; name and data are filled up
 * to a multiple of four bytes each (the kernel's Documentation/driver-api/early-userspace/buffer-format.rst).
 */
#include "backup/initramfs.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "backup/child.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "base/limits.h"

#define NAMES_MAX  (sizeof(((struct initramfs *)NULL)->names) / sizeof(((struct initramfs *)NULL)->names[0]))
#define WORDS_MAX  64u
#define PIECE_SIZE 65536u
#define TRAILER    "TRAILER!!!"

/* ---- entries ----------------------------------------------------------------------- */

static void fill_up(struct initramfs *archive, size_t size)
{
    static const char zeros[4];
    (void)fwrite(zeros, 1, (4 - size % 4) % 4, archive->file); /* initramfs_close() tells of failures, as for all that follows */
}

static void write_head(struct initramfs *archive, const char *name, unsigned mode, size_t size)
{
    int written = fprintf(archive->file, "070701%08X%08X%08X%08X%08X%08X%08X%08X%08X%08X%08X%08X%08X%s", ++archive->count, mode, 0u, 0u, 1u,
                          0u, (unsigned)size, 0u, 0u, 0u, 0u, (unsigned)strlen(name) + 1, 0u, name);
    (void)fputc('\0', archive->file);
    fill_up(archive, written > 0 ? (size_t)written + 1 : 0);
}

/* False: it was there already. */
static bool is_new(struct initramfs *archive, const char *name, size_t length)
{
    for (size_t i = 0; i < archive->name_count; i++) {
        if (strlen(archive->names[i]) == length && strncmp(archive->names[i], name, length) == 0) {
            return false;
        }
    }
    if (archive->name_count < NAMES_MAX) { /* more come twice, which does no harm */
        (void)snprintf(archive->names[archive->name_count++], sizeof(archive->names[0]), "%.*s", (int)length, name);
    }
    return true;
}

/* All folders on the way to it. */
static void write_parents(struct initramfs *archive, const char *name)
{
    char folder[LIMIT_PATH_SIZE];
    for (const char *end = strchr(name, '/'); end != NULL; end = strchr(end + 1, '/')) {
        if (is_new(archive, name, (size_t)(end - name))) {
            (void)snprintf(folder, sizeof(folder), "%.*s", (int)(end - name), name);
            write_head(archive, folder, S_IFDIR | 0755u, 0);
        }
    }
}

static int add_file(struct initramfs *archive, const char *name, const char *source, struct error *err)
{
    static char data[PIECE_SIZE]; /* this process does one thing */
    struct stat status;
    while (*name == '/') {
        name++;
    }
    if (!is_new(archive, name, strlen(name))) {
        return 0;
    }
    CLEANUP(cleanup_fd) int fd = open(source, O_RDONLY | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &status) != 0 || !S_ISREG(status.st_mode)) {
        return error_set(err, DROVER_ENOTFOUND, "cannot read %s: %s", source, strerror(errno));
    }
    size_t left = (size_t)status.st_size;
    write_parents(archive, name);
    write_head(archive, name, S_IFREG | (status.st_mode & 0777u), left);
    while (left > 0) {
        ssize_t got = read(fd, data, left < sizeof(data) ? left : sizeof(data));
        if (got <= 0) {
            return error_set(err, -EIO, "cannot read all of %s", source);
        }
        (void)fwrite(data, 1, (size_t)got, archive->file);
        left -= (size_t)got;
    }
    fill_up(archive, (size_t)status.st_size);
    return 0;
}

int initramfs_text(struct initramfs *archive, const char *name, const void *data, size_t size, unsigned mode, struct error *err)
{
    (void)err;
    write_parents(archive, name);
    write_head(archive, name, S_IFREG | mode, size);
    (void)fwrite(data, 1, size, archive->file);
    fill_up(archive, size);
    return 0;
}

int initramfs_folder(struct initramfs *archive, const char *name, struct error *err)
{
    (void)err;
    write_parents(archive, name);
    if (is_new(archive, name, strlen(name))) {
        write_head(archive, name, S_IFDIR | 0755u, 0);
    }
    return 0;
}

/* ---- programs ---------------------------------------------------------------------- */

/* What `ldd` names: "libc.so.6 => /lib/x86_64-linux-gnu/libc.so.6 (0x...)", or the path alone. */
static int add_libraries(struct initramfs *archive, const char *const programs[], struct error *err)
{
    struct child child;
    char said[ERROR_TEXT_SIZE / 2];
    CLEANUP(cleanup_free) char *line = NULL;
    size_t size = 0;
    int rv = child_start(programs, "/", &child);
    if (rv != 0) {
        return error_set(err, rv, "cannot start ldd: %s", strerror(-rv));
    }
    while (getline(&line, &size, child.output) > 0) {
        char *path = strchr(line, '/');
        bool library = line[0] == '\t' && path != NULL; /* other lines name the programs */
        if (library && rv == 0) {
            path[strcspn(path, " \n")] = '\0';
            rv = add_file(archive, path, path, err);
        }
    }
    /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): the linter does not know CLEANUP */
    (void)child_end(&child, said, sizeof(said)); /* it complains of programs without libraries */
    return rv;
}

int initramfs_programs(struct initramfs *archive, const char *const names[], struct error *err)
{
    char paths[WORDS_MAX][64], name[64];
    const char *words[WORDS_MAX + 2] = {"ldd"};
    int rv = 0;
    for (size_t i = 0; rv == 0 && names[i] != NULL && i < WORDS_MAX; i++) {
        if (!process_find(names[i], "/usr/bin:/usr/sbin:/bin:/sbin", paths[i], sizeof(paths[i]))) {
            return error_set(err, DROVER_ENOTFOUND, "the program %s is not installed on this host", names[i]);
        }
        (void)snprintf(name, sizeof(name), "bin/%s", names[i]);
        rv = add_file(archive, name, paths[i], err);
        words[i + 1] = paths[i];
    }
    return rv != 0 ? rv : add_libraries(archive, words, err);
}

/* ---- modules ----------------------------------------------------------------------- */

/* By which modprobe finds them there. */
static int add_lists(struct initramfs *archive, const char *release, struct error *err)
{
    static const char *const lists[] = {"dep.bin", "alias.bin", "softdep", "symbols.bin", "builtin.bin", "builtin.alias.bin", "order"};
    char path[LIMIT_PATH_SIZE];
    int rv = 0;
    for (size_t i = 0; rv == 0 && i < sizeof(lists) / sizeof(lists[0]); i++) {
        (void)snprintf(path, sizeof(path), "/lib/modules/%s/modules.%s", release, lists[i]);
        rv = access(path, R_OK) == 0 ? add_file(archive, path, path, err) : 0;
    }
    return rv;
}

int initramfs_modules(struct initramfs *archive, const char *release, const char *const names[], struct error *err)
{
    const char *words[WORDS_MAX + 8] = {"modprobe", "-S", release, "--show-depends", "-a"};
    struct child child;
    char said[ERROR_TEXT_SIZE / 2];
    CLEANUP(cleanup_free) char *line = NULL;
    size_t size = 0, count = 5;
    for (size_t i = 0; names[i] != NULL && i < WORDS_MAX; i++) {
        words[count++] = names[i];
    }
    int rv = child_start(words, "/", &child);
    if (rv != 0) {
        return error_set(err, rv, "cannot start modprobe: %s", strerror(-rv));
    }
    while (getline(&line, &size, child.output) > 0) { /* "insmod /lib/modules/..." */
        char *path = strchr(line, '/');
        if (strncmp(line, "insmod ", 7) == 0 && path != NULL && rv == 0) {
            path[strcspn(path, " \n")] = '\0';
            rv = add_file(archive, path, path, err);
        }
    }
    /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): the linter does not know CLEANUP */
    (void)child_end(&child, said, sizeof(said)); /* it complains of those that this kernel lacks */
    return rv != 0 ? rv : add_lists(archive, release, err);
}

/* ---- its life ---------------------------------------------------------------------- */

int initramfs_create(struct initramfs *archive, const char *path, struct error *err)
{
    *archive = (struct initramfs){.file = fopen(path, "we")};
    return archive->file != NULL ? 0 : error_set(err, -errno, "cannot write %s: %s", path, strerror(errno));
}

int initramfs_close(struct initramfs *archive, struct error *err)
{
    write_head(archive, TRAILER, 0, 0);
    bool failed = ferror(archive->file) != 0;
    failed |= fclose(archive->file) != 0;
    return failed ? error_set(err, DROVER_ENOSPACE, "not enough free space for the file-restore VM") : 0;
}

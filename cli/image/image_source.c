/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/image/image_source.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/file.h"
#include "cli/core/cli.h"
#include "cli/image/image_send.h"
#include "cli/image/web_source.h"

#define BLOCK_BYTES       65536u
#define SKIP_BLOCKS       4096u       /* that are read in one go, to see whether they are zero */
#define DESCRIPTION_BYTES (16u << 20) /* a larger file names no others */
#define LISTED_DIRECTORY  (-1)
#define LISTED_LINK       (-2)

/* ---- the source itself ------------------------------------------------------------- */

/* `offset` below 0: from where the file is. */
static int read_file(int fd, const char *name, off_t offset, uint8_t *data, size_t size, size_t *ret_size)
{
    ssize_t got = offset < 0 ? file_read_most(fd, data, size) : file_read_most_at(fd, data, size, (uint64_t)offset);
    if (got < 0) {
        return cli_fail("%s: %s", name, strerror((int)-got));
    }
    *ret_size = (size_t)got;
    return CLI_OK;
}

static int read_next(struct image_source *source, uint8_t *data, size_t size, size_t *ret_size)
{
    struct error err = {0};
    if (source->web == NULL) {
        return read_file(source->fd, source->title, -1, data, size, ret_size);
    }
    return web_source_read(source->web, data, size, ret_size, &err) == 0 ? CLI_OK
                                                                         : cli_fail("%s: %s", source->title, err.text);
}

static int open_url(struct image_source *source, const char *sha256)
{
    struct error err = {0};
    char sum[WEB_SUM_SIZE] = "";
    size_t length = 0;
    const char *name = web_source_file(source->path, &length);
    (void)snprintf(source->name, sizeof(source->name), "%.*s", (int)length, name);
    if ((sha256 == NULL && web_source_published(source->path, sum, &err) != 0) ||
        web_source_open(source->path, sha256 != NULL ? sha256 : sum, &source->web, &err) != 0) {
        return cli_fail("%s", err.text);
    }
    source->checked = sha256 != NULL || sum[0] != '\0';
    source->size_bytes = web_source_size(source->web) != 0 ? web_source_size(source->web) : IMAGE_SOURCE_ANY_SIZE;
    return CLI_OK;
}

static int open_file(struct image_source *source)
{
    bool standard = strcmp(source->path, "-") == 0;
    const char *slash = strrchr(source->path, '/');
    struct stat file;
    source->title = standard ? "standard input" : source->path;
    (void)snprintf(source->name, sizeof(source->name), "%s", slash != NULL ? slash + 1 : source->title);
    source->fd = standard ? fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0) : open(source->path, O_RDONLY | O_CLOEXEC);
    if (source->fd < 0 || fstat(source->fd, &file) != 0) {
        return cli_fail("%s: %s", source->path, strerror(errno));
    }
    if (S_ISDIR(file.st_mode)) {
        return cli_fail("%s is a directory; specify a file", source->path);
    }
    off_t size = S_ISREG(file.st_mode) ? file.st_size : S_ISBLK(file.st_mode) ? lseek(source->fd, 0, SEEK_END) : -1;
    if (S_ISBLK(file.st_mode) && lseek(source->fd, 0, SEEK_SET) != 0) {
        return cli_fail("%s: %s", source->path, strerror(errno));
    }
    source->regular = S_ISREG(file.st_mode) && !standard;
    source->seekable = size >= 0 && !standard;
    source->size_bytes = size >= 0 ? (uint64_t)size : IMAGE_SOURCE_ANY_SIZE;
    if (S_ISREG(file.st_mode)) {
        source->room_bytes = (uint64_t)(file.st_blocks * 512 < size ? file.st_blocks * 512 : size);
    }
    return CLI_OK;
}

int image_source_open(const char *path, const char *sha256, struct image_source *ret_source)
{
    struct image_source *source = ret_source;
    *source = (struct image_source){.path = path, .title = path, .fd = -1};
    int status = image_send_is_url(path) ? open_url(source, sha256) : open_file(source);
    return status != CLI_OK ? status : read_next(source, source->head, sizeof(source->head), &source->head_size);
}

void image_source_close(struct image_source *source)
{
    cleanup_fd(&source->fd);
    web_source_free(source->web);
}

int image_source_finish(struct image_source *source, const struct cli *cli)
{
    uint8_t rest[BLOCK_BYTES];
    int status = CLI_OK;
    for (size_t got = 1; source->web != NULL && status == CLI_OK && got > 0;) {
        status = read_next(source, rest, sizeof(rest), &got);
    }
    if (source->web != NULL && !source->checked && status == CLI_OK && !cli->quiet) {
        (void)fprintf(stderr, "no published checksum was found for %s, so the image is not verified\n", source->path);
    }
    return status;
}

/* ---- files beside it --------------------------------------------------------------- */

static bool names_files(const struct image_source *source)
{
    return source->regular && source->size_bytes <= DESCRIPTION_BYTES &&
           disk_header_is_text(source->head, source->head_size);
}

/* The disks of an OVF may be links; the parts of a VMDK may not. */
static bool follows_links(const struct image_source *source)
{
    const char *end = strrchr(source->name, '.');
    return end != NULL && strcasecmp(end, ".ovf") == 0;
}

/* The host chooses the path, so it must stay in the source's directory, and may not name hidden files. -errno */
static int open_beside(const struct image_source *source, const char *path, int flags)
{
    char text[PATH_MAX];
    const char *slash = strrchr(source->path, '/');
    (void)snprintf(text, sizeof(text), "%.*s.", slash != NULL ? (int)(slash + 1 - source->path) : 0, source->path);
    if (!names_files(source) || strlen(path) >= sizeof(text)) {
        return -EACCES;
    }
    int fd = open(text, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    fd = fd < 0 ? -errno : fd;
    (void)snprintf(text, sizeof(text), "%s", path);
    for (char *rest = path[0] != '\0' ? text : NULL; fd >= 0 && rest != NULL;) {
        CLEANUP(cleanup_fd) int parent = fd;
        const char *name = strsep(&rest, "/");
        int follow = rest == NULL && (flags & O_DIRECTORY) == 0 && follows_links(source) ? 0 : O_NOFOLLOW;
        if (name[0] == '.' || name[0] == '\0') {
            return -EACCES;
        }
        fd = openat(parent, name, O_RDONLY | O_CLOEXEC | O_NONBLOCK | follow | (rest != NULL ? O_DIRECTORY : flags));
        fd = fd < 0 ? -errno : fd;
    }
    return fd;
}

static int open_named(const struct image_source *source, const char *file, int *ret_fd)
{
    int fd = file[0] != '\0' ? open_beside(source, file, 0) : fcntl(source->fd, F_DUPFD_CLOEXEC, 0);
    if (fd < 0) {
        return cli_fail("%s: cannot read a file that it refers to: %s", source->title,
                        strerror(file[0] != '\0' ? -fd : errno));
    }
    *ret_fd = fd;
    return CLI_OK;
}

int image_source_read(struct image_source *source, const char *file, uint64_t offset, void *data, size_t size,
                      size_t *ret_size)
{
    if (source->seekable || file[0] != '\0') {
        CLEANUP(cleanup_fd) int fd = -1;
        int status = open_named(source, file, &fd);
        return status != CLI_OK ? status : read_file(fd, source->title, (off_t)offset, data, size, ret_size);
    }
    if (offset != source->position) {
        return cli_fail("%s cannot be read twice; save it to a file, and specify that file", source->title);
    }
    size_t known = offset < source->head_size ? source->head_size - (size_t)offset : 0, got = 0;
    known = known < size ? known : size;
    memcpy(data, source->head + (known > 0 ? offset : 0), known);
    int status = read_next(source, (uint8_t *)data + known, size - known, &got);
    source->position += known + got;
    *ret_size = known + got;
    return status;
}

int image_source_skip(struct image_source *source, const char *file, uint64_t *offset)
{
    static const uint8_t zeros[BLOCK_BYTES];
    uint8_t block[BLOCK_BYTES];
    CLEANUP(cleanup_fd) int fd = -1;
    int status = source->seekable ? open_named(source, file, &fd) : CLI_OK;
    for (unsigned i = 0; fd >= 0 && status == CLI_OK && i < SKIP_BLOCKS; i++) {
        size_t got = 0;
        off_t data = lseek(fd, (off_t)*offset, SEEK_DATA);
        data = data < 0 && errno == ENXIO ? lseek(fd, 0, SEEK_END) : data;
        *offset = data > (off_t)*offset ? (uint64_t)data : *offset;
        status = read_file(fd, source->title, (off_t)*offset, block, sizeof(block), &got);
        if (got == 0 || memcmp(block, zeros, got) != 0) {
            break;
        }
        *offset += got;
    }
    return status;
}

static void list_entry(const struct image_source *source, int directory, const char *name, json_t *files)
{
    struct stat file;
    if (name[0] == '.' || fstatat(directory, name, &file, AT_SYMLINK_NOFOLLOW) != 0) {
        return;
    }
    bool link = S_ISLNK(file.st_mode) &&
                (!follows_links(source) || fstatat(directory, name, &file, 0) != 0 || !S_ISREG(file.st_mode));
    if (link || S_ISDIR(file.st_mode) || S_ISREG(file.st_mode)) {
        json_int_t size = link ? LISTED_LINK : S_ISDIR(file.st_mode) ? LISTED_DIRECTORY : file.st_size;
        (void)json_object_set_new(files, name, json_integer(size)); /* no description names one that is no UTF-8 */
    }
}

int image_source_list(struct image_source *source, const char *directory, json_t **ret_files)
{
    if (!names_files(source)) {
        *ret_files = json_object();
        return CLI_OK;
    }
    CLEANUP(cleanup_fd) int fd = open_beside(source, directory, O_DIRECTORY);
    DIR *entries = fd >= 0 ? fdopendir(fd) : NULL;
    if (entries == NULL) {
        return cli_fail("%s: its directory cannot be read: %s", source->title, strerror(fd < 0 ? -fd : errno));
    }
    int kept = take_fd(&fd);
    *ret_files = json_object();
    for (const struct dirent *entry = readdir(entries); entry != NULL; entry = readdir(entries)) {
        list_entry(source, kept, entry->d_name, *ret_files);
    }
    (void)closedir(entries);
    return CLI_OK;
}

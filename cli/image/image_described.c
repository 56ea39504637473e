/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/image/image_described.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/id.h"
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "cli/image/disk_images.h"
#include "cli/image/image_send.h"
#include "cli/image/registry_image.h"
#include "cli/image/web_source.h"

#define READ_BYTES  (1024u * 1024u)
#define MARK_DIGITS 8 /* of the content's checksum, in the name of an image whose own is taken */
#define PASSING     "import-"
#define MARK        "typed"

/* A file or URL that is to be an image. */
struct wanted {
    struct cli *cli;
    const char *source, *disk; /* the description's disk that is filled from it; NULL: it is a CD-ROM or a kernel */
    const char *title;         /* of the source in messages; NULL: the source itself */
    const json_t *object;
    json_t *images; /* of the cluster */
    uint64_t file_bytes;
    char name[LIMIT_IMAGE_NAME_SIZE];
    char sum[IMAGE_SUM_SIZE], origin[IMAGE_ORIGIN_SIZE]; /* "": not known */
    bool done;
};

/* ---- known ones -------------------------------------------------------------------- */

static const json_t *find(const json_t *images, const char *field, const char *value)
{
    size_t index;
    const json_t *image;
    json_array_foreach(json_object_get(images, "images"), index, image)
    {
        if (value[0] != '\0' && strcmp(cli_text(image, field), value) == 0 &&
            !json_is_true(json_object_get(image, "passing"))) {
            return image;
        }
    }
    return NULL;
}

/* The one with this content, if there is one: by preference the one that has the name, too. */
static bool take_known(struct wanted *wanted)
{
    const json_t *named = find(wanted->images, "name", wanted->name);
    const json_t *same = find(wanted->images, "sha256", wanted->sum);
    same = same != NULL ? same : find(wanted->images, "origin", wanted->origin);
    if (same != NULL && named != NULL && strcmp(cli_text(named, "sha256"), cli_text(same, "sha256")) == 0) {
        same = named;
    }
    if (same != NULL) {
        (void)snprintf(wanted->name, sizeof(wanted->name), "%s", cli_text(same, "name"));
    }
    wanted->done = same != NULL;
    return same != NULL;
}

/* "seed.iso" is taken: "seed-1a2b3c4d.iso". */
static void choose_name(struct wanted *wanted)
{
    char name[LIMIT_IMAGE_NAME_SIZE];
    if (find(wanted->images, "name", wanted->name) == NULL) {
        return;
    }
    const char *end = strrchr(wanted->name, '.');
    int stem = end != NULL ? (int)(end - wanted->name) : (int)strlen(wanted->name);
    end = end != NULL ? end : "";
    int most = LIMIT_IMAGE_NAME_SIZE - 2 - MARK_DIGITS - (int)strlen(end);
    (void)snprintf(name, sizeof(name), "%.*s-%.*s%s", stem < most ? stem : most, wanted->name, MARK_DIGITS, wanted->sum,
                   end);
    if (!wanted->cli->quiet) {
        (void)fprintf(stderr, "note: the existing image %s has different content, so this one is named %s\n",
                      wanted->name, name);
    }
    (void)snprintf(wanted->name, sizeof(wanted->name), "%s", name);
}

bool image_described_is(const char *disc, const char *typed)
{
    char name[LIMIT_IMAGE_NAME_SIZE];
    if (strcmp(disc, typed) == 0) {
        return true;
    }
    if (disc[0] == '\0' || disc[0] == '/' || typed[0] == '/' || !image_send_name(typed, name)) {
        return false;
    }
    const char *end = strrchr(name, '.');
    size_t stem = end != NULL ? (size_t)(end - name) : strlen(name);
    bool marked = strncmp(disc, name, stem) == 0 && disc[stem] == '-' &&
                  strspn(disc + stem + 1, "0123456789abcdef") == MARK_DIGITS &&
                  strcmp(disc + stem + 1 + MARK_DIGITS, end != NULL ? end : "") == 0;
    return strcmp(disc, name) == 0 || marked;
}

/* ---- what a source is -------------------------------------------------------------- */

static int sum_file(const char *path, char ret_sum[IMAGE_SUM_SIZE])
{
    CLEANUP(cleanup_fd) int fd = open(path, O_RDONLY | O_CLOEXEC);
    CLEANUP(cleanup_free) uint8_t *data = malloc(READ_BYTES);
    EVP_MD_CTX *digest = EVP_MD_CTX_new();
    uint8_t bytes[EVP_MAX_MD_SIZE];
    unsigned size = 0;
    ssize_t got = fd < 0 ? -1 : 1;
    bool good = data != NULL && digest != NULL && EVP_DigestInit_ex(digest, EVP_sha256(), NULL) == 1;
    while (good && got > 0) {
        got = read(fd, data, READ_BYTES);
        good = got <= 0 || EVP_DigestUpdate(digest, data, (size_t)got) == 1;
    }
    /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): the linter does not know CLEANUP */
    int error = got < 0 ? errno : 0;
    good = good && EVP_DigestFinal_ex(digest, bytes, &size) == 1;
    EVP_MD_CTX_free(digest);
    for (unsigned i = 0; i < size; i++) {
        (void)snprintf(ret_sum + (size_t)2 * i, 3, "%02x", bytes[i]);
    }
    return error != 0 ? cli_fail("%s: %s", path, strerror(error)) : good ? CLI_OK : cli_fail("out of memory");
}

static bool has_size(const json_t *images, uint64_t bytes)
{
    size_t index;
    const json_t *image;
    json_array_foreach(json_object_get(images, "images"), index, image)
    {
        if (cli_number(image, "bytes") == bytes) {
            return true;
        }
    }
    return false;
}

/* What is known of it before it is read as an image. */
static int look(struct wanted *wanted)
{
    if (!image_send_is_url(wanted->source)) {
        return has_size(wanted->images, wanted->file_bytes) ? sum_file(wanted->source, wanted->sum) : CLI_OK;
    }
    char sum[WEB_SUM_SIZE];
    /* The download, if one is needed, asks again and reports a failure. */
    if (web_source_published(wanted->source, sum, NULL) == 0 && strlen(sum) == IMAGE_SUM_SIZE - 1) {
        (void)snprintf(wanted->sum, sizeof(wanted->sum), "%.64s", sum);
    }
    web_source_mark(wanted->source, wanted->origin);
    return CLI_OK;
}

/* ---- sent -------------------------------------------------------------------------- */

static int begin_image(void *owner, const struct disk_image *image)
{
    const struct wanted *wanted = owner;
    if (image->place > 0 || wanted->done) {
        return cli_fail("%s has several disks; import it as a VM with 'drover vm import NAME %s'", wanted->source,
                        wanted->source);
    }
    if (wanted->disk == NULL || image->disk_bytes == 0) {
        return CLI_OK;
    }
    uint64_t given = cli_bytes_field(wanted->object, "size");
    return disk_images_check_room(wanted->cli, given > image->disk_bytes ? given : image->disk_bytes, wanted->object);
}

static int end_image(void *owner, const struct disk_image *image, struct image_stream *stream)
{
    struct wanted *wanted = owner;
    char random[ID_TEXT_SIZE] = "";
    int status = image_stream_sum(stream, wanted->sum);
    if (status != CLI_OK || take_known(wanted)) {
        image_stream_drop(stream);
        return status;
    }
    if (image->file[0] != '\0') {
        (void)image_send_name(image->file, wanted->name);
    }
    if (wanted->disk != NULL && find(wanted->images, "name", wanted->name) != NULL) {
        (void)id_random_text(random); /* then the name is taken, at worst */
        (void)snprintf(wanted->name, sizeof(wanted->name), PASSING "%.12s", random);
        image_stream_pass(stream);
    } else {
        choose_name(wanted);
        image_stream_comes_from(stream, wanted->origin);
    }
    wanted->done = true;
    return image_stream_end(stream, wanted->name, "");
}

/* Without what says how it is packed. */
static void plain_name(char *name)
{
    static const char *const ends[] = {".xz", ".gz", ".zst", ".bz2", ".lz4", ".lz", ".zip", ".tar"};
    for (size_t i = 0; i < sizeof(ends) / sizeof(ends[0]); i++) {
        size_t size = strlen(name), length = strlen(ends[i]);
        if (size > length && strcasecmp(name + size - length, ends[i]) == 0) {
            name[size - length] = '\0';
        }
    }
}

static int send_wanted(struct wanted *wanted, bool as_is)
{
    struct disk_images images = {.cli = wanted->cli,
                                 .source = wanted->source,
                                 .title = wanted->title,
                                 .begin = begin_image,
                                 .end = end_image,
                                 .owner = wanted,
                                 .as_is = as_is};
    int status = look(wanted);
    if (status != CLI_OK || take_known(wanted)) {
        return status;
    }
    if (!as_is) {
        plain_name(wanted->name);
    }
    return disk_images_send(&images);
}

/* docker://docker.io/library/nginx:1.27 becomes the image nginx-1.27.tar. */
static int send_pulled(struct wanted *wanted)
{
    CLEANUP(cleanup_fd) int fd = -1;
    char path[32];
    struct stat file;
    int status = registry_image_pull(wanted->cli, wanted->source, &fd);
    if (status != CLI_OK) {
        return status;
    }
    (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
    size_t length = strnlen(wanted->name, sizeof(wanted->name) - sizeof(".tar"));
    memcpy(wanted->name + length, ".tar", sizeof(".tar"));
    wanted->file_bytes = fstat(fd, &file) == 0 ? (uint64_t)file.st_size : 0;
    wanted->title = wanted->source;
    wanted->source = path;
    status = send_wanted(wanted, true);
    wanted->source = wanted->title;
    return status;
}

/* ---- in descriptions --------------------------------------------------------------- */

/* The field names an image, a file of this machine, or a URL: an image's name stands there afterwards. A container's
 * `archive` can also come from a registry, is never a path on the hosts, and is unpacked only when a disk is filled. */
static int settle(struct cli *cli, json_t *object, const char *field, bool archive)
{
    const char *text = json_string_value(json_object_get(object, field));
    struct wanted wanted = {
        .cli = cli, .source = text, .object = object, .disk = strcmp(field, "image") == 0 ? field : NULL};
    struct stat file;
    if (text == NULL || text[0] == '\0' || (!archive && (text[0] == '/' || strncmp(text, "nbd", 3) == 0))) {
        return CLI_OK;
    }
    if (!image_send_name(text, wanted.name)) {
        return cli_fail("%s is neither an image nor a file", text);
    }
    int status = cli_call(cli, "GET", NULL, &wanted.images, "/images");
    bool is_file = !image_send_is_url(text) && stat(text, &file) == 0 && S_ISREG(file.st_mode);
    wanted.file_bytes = is_file ? (uint64_t)file.st_size : 0;
    if (status == CLI_OK && archive && registry_image_is(text)) {
        status = send_pulled(&wanted);
    } else if (status == CLI_OK && (is_file || image_send_is_url(text))) {
        status = send_wanted(&wanted, archive || strcmp(field, "kernel") == 0 || strcmp(field, "initrd") == 0);
    } else if (status == CLI_OK && archive && find(wanted.images, "name", text) == NULL) {
        status = cli_fail("%s: no such image (see 'drover image list') or local file; for a registry, write "
                          "docker://REGISTRY/NAME:TAG",
                          text);
    } else if (status == CLI_OK && find(wanted.images, "name", wanted.name) == NULL) {
        status =
            cli_fail("%s: no such image (see 'drover image list') or local file; a path on the hosts must start with "
                     "'/'",
                     text);
    }
    json_decref(wanted.images);
    return status == CLI_OK && json_object_set_new(object, field, json_string(wanted.name)) != 0
               ? cli_fail("out of memory")
               : status;
}

void image_described_mark(json_t *object)
{
    (void)json_object_set_new(object, MARK, json_true()); /* else what is there already counts */
}

static bool take_mark(json_t *object)
{
    return json_object_del(object, MARK) == 0;
}

int image_described_settle(struct cli *cli, json_t *body, bool marked)
{
    size_t index;
    json_t *disk;
    int status = CLI_OK;
    if (take_mark(body) || !marked) {
        status = settle(cli, body, "kernel", false);
        status = status != CLI_OK ? status : settle(cli, body, "initrd", false);
    }
    json_array_foreach(json_object_get(body, "disks"), index, disk)
    {
        if ((take_mark(disk) || !marked) && status == CLI_OK) {
            status = json_is_true(json_object_get(disk, "cdrom"))
                         ? settle(cli, disk, "path", false)
                         : settle(cli, disk, "image", json_is_true(json_object_get(body, "container")));
        }
    }
    return status;
}

void image_described_forget(struct cli *cli, const json_t *body)
{
    size_t index;
    const json_t *disk;
    json_array_foreach(json_object_get(body, "disks"), index, disk)
    {
        const char *image = cli_text(disk, "image");
        char path[LIMIT_IMAGE_NAME_SIZE + 16];
        struct error err = {0};
        json_t *answer = NULL;
        (void)snprintf(path, sizeof(path), "/images/%s", image);
        if (strncmp(image, PASSING, strlen(PASSING)) == 0 &&
            client_call(cli->client, "DELETE", path, NULL, &answer, NULL, &err) == 0) {
            json_decref(answer);
        }
    }
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/import/disk_import.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/id.h"
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "cli/image/disk_images.h"
#include "cli/image/image_send.h"

#define POLL_MS      300u
#define DIRECT_BYTES (UINT64_C(1) << 30)

static void show_part(const struct cli *cli, const char *name, const char *what, uint64_t permille)
{
    if (cli_shows_progress(cli)) {
        (void)fprintf(stderr, "\r%s: %s, %3" PRIu64 " %%  ", name, what, permille / 10);
    }
}

int disk_import_wait(struct cli *cli, const char *name)
{
    for (;;) {
        json_t *disk = NULL;
        int status = cli_call(cli, "GET", NULL, &disk, "/disks/%s", name);
        const json_t *task = json_object_get(disk, "task");
        if (status != CLI_OK || !json_is_object(task)) {
            if (status == CLI_OK && cli_shows_progress(cli)) {
                show_part(cli, name, "importing", 1000);
                (void)fputc('\n', stderr);
            }
            json_decref(disk);
            return status;
        }
        if (strcmp(cli_text(task, "error"), "-") != 0) {
            status = cli_fail("cannot import disk %s: %s", name, cli_text(task, "error"));
            json_decref(disk);
            return status;
        }
        show_part(cli, name, "importing", cli_number(task, "permille"));
        json_decref(disk);
        (void)cli_sleep_ms(POLL_MS);
    }
}

void disk_import_name(const struct disk_import *import, unsigned place, char ret_name[DISK_IMPORT_NAME_SIZE])
{
    (void)snprintf(ret_name, DISK_IMPORT_NAME_SIZE, place == 0 ? "%s" : "%s-%u", import->name, place + 1);
}

/* With an image, or (NULL) an empty one. */
static int make_disk(struct disk_import *import, unsigned place, const char *image, uint64_t size_bytes)
{
    char name[DISK_IMPORT_NAME_SIZE];
    json_t *disk = NULL, *body = json_copy(import->options);
    disk_import_name(import, place, name);
    (void)json_object_set_new(body, "name", json_string(name));
    if (image != NULL) {
        (void)json_object_set_new(body, "image", json_string(image));
    } else {
        (void)json_object_set_new(body, "size", json_sprintf("%" PRIu64 "M", (size_bytes + (1u << 20) - 1) >> 20));
    }
    int status = cli_call(import->cli, "POST", body, &disk, "/disks");
    json_decref(disk);
    if (status == CLI_OK) {
        import->made[place] = true;
        status = disk_import_wait(import->cli, name);
    }
    return status;
}

static void forget(struct cli *cli, const char *path)
{
    struct error err = {0};
    json_t *answer = NULL;
    if (client_call(cli->client, "DELETE", path, NULL, &answer, NULL, &err) == 0) {
        json_decref(answer);
    }
}

static int check_name(const struct disk_import *import, unsigned place)
{
    char path[DISK_IMPORT_NAME_SIZE + 16], name[DISK_IMPORT_NAME_SIZE];
    struct error err = {0};
    json_t *disk = NULL;
    disk_import_name(import, place, name);
    (void)snprintf(path, sizeof(path), "/disks/%s", name);
    int rv = client_call(import->cli->client, "GET", path, NULL, &disk, NULL, &err);
    json_decref(disk);
    return rv == 0                  ? cli_fail("disk '%s' already exists; choose another name", name)
           : rv == DROVER_ENOTFOUND ? CLI_OK
                                    : cli_fail("%s", err.text);
}

int disk_import_check_vm_name(struct cli *cli, const char *name)
{
    char path[LIMIT_NAME_SIZE + 16];
    struct error err = {0};
    json_t *vm = NULL;
    (void)snprintf(path, sizeof(path), "/vms/%s", name);
    int rv = client_call(cli->client, "GET", path, NULL, &vm, NULL, &err);
    json_decref(vm);
    return rv == 0                  ? cli_fail("VM '%s' already exists; choose another name", name)
           : rv == DROVER_ENOTFOUND ? CLI_OK
                                    : cli_fail("%s", err.text);
}

bool disk_import_mac_in_use(struct cli *cli, const char *vm, const json_t *nics, struct error *err)
{
    if (json_array_size(nics) == 0) {
        return false;
    }
    char path[DISK_IMPORT_NAME_SIZE + 16];
    json_t *answer = NULL;
    json_t *body = json_pack("{s:s, s:s, s:o}", "memory", "1G", "firmware", "bios", "nics", json_deep_copy(nics));
    (void)snprintf(path, sizeof(path), "/vms/%s/compare", vm);
    int rv = client_call(cli->client, "POST", path, body, &answer, NULL, err);
    json_decref(answer);
    json_decref(body);
    return rv != 0 && client_refused(cli->client, "mac_in_use");
}

/* A MAC address in use would refuse the VM only after its disks were copied. Other refusals are left to its creation. */
static int check_macs(const struct disk_import *import, const json_t *nics)
{
    struct error err = {0};
    return disk_import_mac_in_use(import->cli, import->name, nics, &err)
               ? cli_fail("%s (--net default, once for each NIC)", err.text)
               : CLI_OK;
}

static int check_described(void *owner, const json_t *machine)
{
    const struct disk_import *import = owner;
    return import->for_vm && import->nics == NULL
               ? check_macs(import, json_object_get(json_object_get(machine, "spec"), "nics"))
               : CLI_OK;
}

static int begin_image(void *owner, const struct disk_image *image)
{
    const struct disk_import *import = owner;
    if (image->place >= LIMIT_VM_DISKS) {
        return cli_fail("%s has more disks than a VM can have (%d)", import->source, LIMIT_VM_DISKS);
    }
    uint64_t given = cli_bytes_field(import->options, "size");
    int status = image->place > 0 ? check_name(import, image->place) : CLI_OK;
    uint64_t bytes = given > image->disk_bytes ? given : image->disk_bytes;
    return status != CLI_OK || bytes == 0 ? status : disk_images_check_room(import->cli, bytes, import->options);
}

/* Whether this host's system disk has room for the image's file. */
static bool has_room(const struct disk_import *import, const struct disk_image *image)
{
    char path[64];
    struct error err = {0};
    json_t *answer = NULL,
           *body = json_pack("{s:I}", "bytes",
                             (json_int_t)(image->room_bytes != 0 ? image->room_bytes : image->disk_bytes));
    int rv = client_call(import->cli->client, "POST", "/uploads", body, &answer, NULL, &err);
    if (rv == 0) {
        (void)snprintf(path, sizeof(path), "/uploads/%" PRIu64, cli_number(answer, "id"));
        forget(import->cli, path);
    }
    json_decref(answer);
    json_decref(body);
    return rv != DROVER_ENOCAPACITY;
}

/* A pool has room for what the system's disk has not: then the data go there as they come. So they do from a reader. */
static int open_disk(void *owner, const struct disk_image *image, const char *title, struct image_stream **ret_stream)
{
    struct disk_import *import = owner;
    char name[DISK_IMPORT_NAME_SIZE];
    struct error err = {0};
    json_t *disk = NULL;
    uint64_t given = cli_bytes_field(import->options, "size");
    uint64_t bytes = given > image->disk_bytes ? given : image->disk_bytes;
    if (image->sized && given != 0 && given < image->disk_bytes) {
        return cli_fail("--size is smaller than the disk in %s, which has %" PRIu64 " MiB", title,
                        (image->disk_bytes + (1u << 20) - 1) >> 20);
    }
    if (!image->sized && ((image->raw ? bytes < DIRECT_BYTES : image->room_bytes == 0) || has_room(import, image))) {
        return CLI_OK;
    }
    if (!image->raw) {
        return cli_fail(
            "%s needs %" PRIu64
            " MiB of temporary space on the host's system disk, which has less free. Convert it first with 'qemu-img "
            "convert -O raw %s disk.raw'; a raw image is written directly to the storage pool",
            title, (image->room_bytes >> 20) + 1, title);
    }
    json_t *body = json_copy(import->options);
    disk_import_name(import, image->place, name);
    (void)json_object_set_new(body, "name", json_string(name));
    (void)json_object_set_new(body, "size", json_sprintf("%" PRIu64 "M", (bytes + (1u << 20) - 1) >> 20));
    (void)json_object_set_new(body, "receive", json_true());
    int rv = client_call(import->cli->client, "POST", "/disks", body, &disk, NULL, &err);
    json_decref(body);
    json_decref(disk);
    if (!image->sized && (rv == DROVER_EWRONGSTATE || rv == DROVER_EBADINPUT)) {
        return CLI_OK; /* hosts of the release before take a file */
    }
    if (rv != 0) {
        return cli_fail("%s", err.text);
    }
    import->made[image->place] = true;
    return image_stream_open_disk(import->cli, title, name,
                                  image->sized || image->file[0] == '\0' ? image->disk_bytes : 0, ret_stream);
}

static void tell_ready(const struct disk_import *import, int status, unsigned place, const char *what)
{
    char name[DISK_IMPORT_NAME_SIZE];
    disk_import_name(import, place, name);
    if (status == CLI_OK && !import->cli->json) {
        (void)printf("disk %s is ready%s%s\n", name, what[0] != '\0' ? ": " : "", what);
    }
}

int disk_import_end_temporary(struct image_stream *stream, char ret_name[LIMIT_IMAGE_NAME_SIZE])
{
    char random[ID_TEXT_SIZE] = "";
    (void)id_random_text(random); /* then the name is taken, at worst */
    (void)snprintf(ret_name, LIMIT_IMAGE_NAME_SIZE, "import-%.12s", random);
    image_stream_pass(stream);
    return image_stream_end(stream, ret_name, "");
}

static int end_image(void *owner, const struct disk_image *image, struct image_stream *stream)
{
    struct disk_import *import = owner;
    if (image_stream_is_disk(stream)) {
        char disk[DISK_IMPORT_NAME_SIZE];
        disk_import_name(import, image->place, disk);
        int ended = image_stream_end_disk(stream);
        ended = ended != CLI_OK ? ended : disk_import_wait(import->cli, disk);
        tell_ready(import, ended, image->place, image->file);
        return ended;
    }
    char name[LIMIT_IMAGE_NAME_SIZE], path[LIMIT_IMAGE_NAME_SIZE + 16];
    int status = disk_import_end_temporary(stream, name);
    if (status != CLI_OK) {
        return status;
    }
    status = make_disk(import, image->place, name, 0);
    if (status != CLI_OK) {
        (void)snprintf(path, sizeof(path), "/images/%s", name);
        forget(import->cli, path); /* nobody else wants it */
    }
    tell_ready(import, status, image->place, image->file);
    return status;
}

int disk_import_run(struct disk_import *import)
{
    struct disk_images images = {.cli = import->cli,
                                 .source = import->source,
                                 .described = check_described,
                                 .begin = begin_image,
                                 .open = open_disk,
                                 .end = end_image,
                                 .owner = import,
                                 .vm = import->for_vm ? import->name : NULL};
    int status = check_name(import, 0);
    status = status == CLI_OK ? check_macs(import, import->nics) : status;
    status = status == CLI_OK ? disk_images_send(&images) : status;
    import->machine = images.machine;
    for (unsigned i = 0; status == CLI_OK && i < LIMIT_VM_DISKS; i++) {
        const json_t *disk = json_array_get(json_object_get(images.machine, "disks"), i);
        if (json_is_true(json_object_get(disk, "empty"))) {
            status = make_disk(import, i, NULL, cli_number(disk, "disk_bytes"));
            tell_ready(import, status, i, "empty");
        }
    }
    for (unsigned i = 0; status != CLI_OK && i < LIMIT_VM_DISKS; i++) {
        char path[DISK_IMPORT_NAME_SIZE + 16], name[DISK_IMPORT_NAME_SIZE];
        disk_import_name(import, i, name);
        (void)snprintf(path, sizeof(path), "/disks/%s", name);
        if (import->made[i]) { /* half a server */
            forget(import->cli, path);
            (void)fprintf(stderr, "removed the incomplete import of disk %s\n", name);
        }
    }
    return status;
}

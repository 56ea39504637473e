/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/image/disk_images.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/id.h"
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "cli/formats/disk_chain.h"
#include "cli/formats/disk_header.h"
#include "cli/image/host_reader.h"
#include "cli/image/image_send.h"
#include "cli/image/image_source.h"

#define COPY_BYTES (1u << 18)
#define MIB        (1u << 20)

struct sending {
    struct disk_images *images;
    struct image_source source;
    struct image_stream *pending; /* sent, but what is around it was not read to its end */
    struct disk_image image;      /* what `pending` is, or is becoming */
    json_t *told;                 /* the texts of the notes that were printed */
};

static int end_pending(struct sending *sending)
{
    struct image_stream *stream = TAKE(sending->pending);
    return stream != NULL ? sending->images->end(sending->images->owner, &sending->image, stream) : CLI_OK;
}

/* Asks whether `image` is wanted, and opens its stream as `pending`. `size_bytes`: of what is sent; 0: not known. */
static int begin(struct sending *sending, const struct disk_image *image, uint64_t size_bytes)
{
    struct disk_images *images = sending->images;
    const char *title = image->file[0] != '\0' ? image->file : sending->source.title;
    int status = end_pending(sending);
    sending->image = *image;
    status = status != CLI_OK ? status : images->begin(images->owner, image);
    if (status == CLI_OK && images->open != NULL) {
        status = images->open(images->owner, image, title, &sending->pending);
    }
    if (status == CLI_OK && sending->pending == NULL) {
        sending->pending = image_stream_open(images->cli, title, size_bytes, image->room_bytes);
        status = sending->pending != NULL ? CLI_OK : CLI_FAIL;
    }
    return status;
}

/* ---- a file that is one image ------------------------------------------------------ */

static int send_plain(struct sending *sending)
{
    struct image_source *source = &sending->source;
    uint8_t data[COPY_BYTES];
    struct disk_image image = {.disk_bytes = disk_header_size(source->head, source->head_size, source->size_bytes),
                               .room_bytes = source->room_bytes};
    /* A VHD of a fixed size has its mark at its end. */
    image.raw = !disk_header_known(source->head, source->head_size) && !sending->images->as_is &&
                image.disk_bytes % MIB != 512u && strcasestr(source->name, ".vhd") == NULL;
    int status = begin(sending, &image, source->size_bytes != IMAGE_SOURCE_ANY_SIZE ? source->size_bytes : 0);
    size_t size = sizeof(data);
    for (uint64_t offset = 0; status == CLI_OK && size > 0; offset += size) {
        status = image_source_read(source, "", offset, data, sizeof(data), &size);
        status = status != CLI_OK ? status : image_stream_write(sending->pending, data, size);
    }
    return status;
}

/* ---- through a host's reader ------------------------------------------------------- */

/* Fails with the first problem that stops the import. The others are printed once. */
static int tell_problems(struct sending *sending, json_t *machine)
{
    json_t *problem, *problems = json_object_get(machine, "problems");
    size_t index;
    cli_texts_plain(problems);
    json_array_foreach(problems, index, problem)
    {
        const char *text = cli_text(problem, "text");
        if (json_is_true(json_object_get(problem, "stops"))) {
            return cli_fail("%s: %s%s %s", sending->source.title, text, text[strlen(text) - 1] == '.' ? "" : ".",
                            cli_text(problem, "do"));
        }
    }
    json_array_foreach(problems, index, problem)
    {
        const char *text = cli_text(problem, "text");
        if (json_object_get(sending->told, text) == NULL && !sending->images->cli->quiet) {
            (void)fprintf(stderr, "note: %s %s\n", text, cli_text(problem, "do"));
            (void)json_object_set_new(sending->told, text, json_true()); /* else it is printed twice */
        }
    }
    return CLI_OK;
}

static int check_machine(struct sending *sending, json_t *machine)
{
    const struct disk_images *images = sending->images;
    int status = tell_problems(sending, machine);
    return status == CLI_OK && images->described != NULL && json_is_true(json_object_get(machine, "described"))
               ? images->described(images->owner, machine)
               : status;
}

static int begin_read(struct sending *sending, json_t *message)
{
    uint64_t size_bytes = cli_number(message, "output_bytes");
    cli_texts_plain(message);
    const char *file = json_string_value(json_object_get(message, "file"));
    struct disk_image image = {.place = (unsigned)cli_number(message, "place"),
                               .disk_bytes = cli_number(message, "disk_bytes"),
                               .raw = strcmp(cli_text(message, "format"), "raw") == 0};
    image.sized = image.raw && size_bytes > 0;
    image.room_bytes = image.raw || json_is_true(json_object_get(message, "holes")) ? 0 : size_bytes;
    (void)snprintf(image.file, sizeof(image.file), "%s", file != NULL ? file : "");
    return begin(sending, &image, size_bytes);
}

/* Acts on a message, and makes its answer; NULL: it was the last one. */
static int take_message(struct sending *sending, json_t *message, json_t **ret_answer)
{
    const char *step = cli_text(message, "step");
    if (strcmp(step, "machines") == 0) {
        *ret_answer = json_pack("{s:i}", "machine", 0);
        return check_machine(sending, json_array_get(json_object_get(message, "machines"), 0));
    }
    if (strcmp(step, "disk") == 0) {
        int status = begin_read(sending, message);
        bool sparse = status == CLI_OK && image_stream_is_disk(sending->pending);
        *ret_answer = json_pack("{s:s}", "write", sparse ? "sparse" : "all");
        return status;
    }
    if (strcmp(step, "written") == 0 && sending->pending != NULL) {
        image_stream_set_sum(sending->pending, cli_text(message, "sha256"));
        *ret_answer = json_object();
        return CLI_OK;
    }
    json_t *machine = json_object_get(message, "machine");
    *ret_answer = NULL;
    if (strcmp(step, "done") != 0 || machine == NULL) {
        return cli_fail("the host runs a newer release; update `drover` on this machine");
    }
    if (sending->images->open != NULL && json_is_true(json_object_get(machine, "described"))) {
        sending->images->machine = json_incref(machine);
    }
    return tell_problems(sending, machine);
}

static json_t *order_of(const struct sending *sending)
{
    const struct image_source *source = &sending->source;
    bool sized = source->size_bytes != IMAGE_SOURCE_ANY_SIZE;
    return json_pack("{s:o?, s:o?, s:b, s:s, s:o?}", "name", json_string(source->name), "bytes",
                     sized ? json_integer((json_int_t)source->size_bytes) : NULL, "seekable", source->seekable,
                     "purpose", sending->images->open != NULL ? "disks" : "images", "vm",
                     sending->images->vm != NULL ? json_string(sending->images->vm) : NULL);
}

static int send_read(struct sending *sending)
{
    struct host_reader reader = {.cli = sending->images->cli, .source = &sending->source};
    json_t *answer = order_of(sending);
    bool writes = false;
    int status = answer != NULL ? host_reader_open(&reader) : cli_fail("out of memory");
    while (status == CLI_OK && answer != NULL) {
        json_t *message = NULL;
        status = host_reader_answer(&reader, TAKE(answer), writes ? sending->pending : NULL, &message);
        writes = strcmp(cli_text(message, "step"), "disk") == 0;
        status = status != CLI_OK ? status : take_message(sending, message, &answer);
        json_decref(message);
    }
    json_decref(answer);
    host_reader_close(&reader);
    return status;
}

/* ---- either ------------------------------------------------------------------------ */

static int send_source(struct sending *sending)
{
    const struct image_source *source = &sending->source;
    struct error err = {0};
    if (sending->images->as_is) {
        return send_plain(sending);
    }
    if (source->head_size == 0) {
        return cli_fail("%s is empty", source->title);
    }
    if ((source->regular ? disk_chain_check(source->path, source->fd, &err)
                         : disk_chain_look(source->name, source->head, source->head_size, &err)) != 0) {
        return cli_fail("%s", err.text);
    }
    bool read = disk_header_needs_reader(source->head, source->head_size, source->name, sending->images->open == NULL);
    return read ? send_read(sending) : send_plain(sending);
}

/* Hosts of older releases don't know. */
int disk_images_check_room(struct cli *cli, uint64_t disk_bytes, const json_t *disk)
{
    const char *hosts = json_string_value(json_object_get(disk, "hosts")),
               *pool = json_string_value(json_object_get(disk, "pool"));
    if (pool != NULL && !id_name_valid(pool)) {
        return cli_fail("'%s' is not the name of a pool: see 'drover pool list'", pool);
    }
    char path[1024];
    struct error err = {0};
    json_t *answer = NULL;
    int size = snprintf(path, sizeof(path), "/storage/room?bytes=%" PRIu64 "&copies=%" PRIu64 "&hosts=%s%s%s",
                        disk_bytes, cli_number(disk, "copies"), hosts != NULL ? hosts : "",
                        pool != NULL ? "&pool=" : "", pool != NULL ? pool : "");
    int rv = size < (int)sizeof(path) ? client_call(cli->client, "GET", path, NULL, &answer, NULL, &err) : 0;
    json_decref(answer);
    return rv == 0 || (rv == DROVER_ENOTFOUND && pool == NULL) ? CLI_OK : cli_fail("%s", err.text);
}

int disk_images_send(struct disk_images *images)
{
    struct sending sending = {.images = images, .told = json_object()};
    int status = image_source_open(images->source, images->sha256, &sending.source);
    sending.source.title = images->title != NULL ? images->title : sending.source.title;
    status = status == CLI_OK ? send_source(&sending) : status;
    status = status == CLI_OK ? image_source_finish(&sending.source, images->cli) : status;
    status = status == CLI_OK ? end_pending(&sending) : status;
    if (sending.pending != NULL) {
        image_stream_drop(sending.pending);
    }
    image_source_close(&sending.source);
    json_decref(sending.told);
    return status;
}

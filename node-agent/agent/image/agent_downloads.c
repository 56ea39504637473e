/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/image/agent_downloads.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/log.h"
#include "node-agent/agent/image/agent_images.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/images/web_fetch.h"

#define DOWNLOADS_MAX 8u
#define IDLE_MS       300000u /* how long one that is over can be asked about */
#define TRIES_MAX     6u      /* one after the other in which nothing comes */
#define AGAIN_MS      1000u   /* before the first of them; then twice as long each time */
#define RESTARTS_MAX  3u
#define SUMS_BYTES    (1024u * 1024u)
#define SUMS_LIMIT_S  20u
#define SUMS_TRIES    3u /* for each list */
#define URL_SIZE      2048u

/*
 *   SUMS --none is left, or found--> FILE --whole--> FINISHING --judged--> OVER
 *                                     | ^               |
 *                                     +-+ broken off    +--> OVER, as from each of them when it fails
 */
enum step { STEP_SUMS, STEP_FILE, STEP_FINISHING, STEP_OVER };

/* Where distributors publish checksums: beside the file, or under its name with an end. */
static const char *const lists[] = {"SHA256SUMS", "SHA512SUMS", "CHECKSUM", "*.sha256", "*.sha512"};
#define LISTS (sizeof(lists) / sizeof(lists[0]))

struct download {
    struct download *next;
    struct agent_downloads *downloads;
    uint64_t id, used_ms;
    char url[URL_SIZE];
    char name[LIMIT_IMAGE_NAME_SIZE], by[LIMIT_NAME_SIZE];
    char sum[WEB_SUM_SIZE]; /* that it must have; "": any */
    enum step step;
    size_t list; /* the next of `lists` */
    struct buffer text;      /* of one of them */
    bool too_long;           /* it is no list */
    struct web_fetch *fetch; /* NULL: none is under way */
    uint64_t upload_id;      /* 0: none yet */
    bool asks;               /* the images, which will answer */
    const void *piece;       /* that waits for them */
    size_t piece_size;
    uint64_t got_bytes, size_bytes; /* 0: not known */
    char same[WEB_SAME_SIZE];
    unsigned tries, restarts;
    uint64_t again_ms;
    bool dropped;
    char error[ERROR_TEXT_SIZE];
};

struct agent_downloads {
    const struct member_context *context;
    struct agent_images *images;
    struct download *first;
    uint64_t last_id;
    void (*closed)(void *owner);
    void *closed_owner;
};

static void go_on(struct download *download);

/* ---- the end ----------------------------------------------------------------------- */

static void ignore_answer(void *owner, int error, const char *text, uint64_t result_id)
{
    (void)owner;
    (void)error; /* what is not dropped now ends by itself */
    (void)text;
    (void)result_id;
}

static void drop_upload(struct download *download)
{
    const struct api_upload order = {.kind = API_UPLOAD_DROP, .id = download->upload_id};
    struct error err = {0};
    if (download->upload_id != 0 && download->downloads->closed == NULL) {
        (void)agent_images_upload(download->downloads->images, &order, ignore_answer, NULL, &err);
    }
    download->upload_id = 0;
    download->got_bytes = 0;
}

/* Once nothing refers to it any more. */
static void free_dropped(struct download *download)
{
    struct agent_downloads *downloads = download->downloads;
    struct download **at = &downloads->first;
    if (!download->dropped || download->fetch != NULL || download->asks) {
        return;
    }
    while (*at != download) {
        at = &(*at)->next;
    }
    *at = download->next;
    drop_upload(download);
    buffer_done(&download->text);
    free(download);
}

static void stop_fetch(struct download *download)
{
    if (download->fetch != NULL) {
        web_fetch_stop(download->fetch);
    }
}

static void end(struct download *download, const char *error)
{
    download->step = STEP_OVER;
    download->used_ms = clock_now_ms();
    (void)snprintf(download->error, sizeof(download->error), "%s", error);
    if (error[0] == '\0') {
        log_notice(download->downloads->context->log, "downloaded image=%s: %" PRIu64 " bytes", download->name,
                   download->got_bytes);
    } else {
        log_notice(download->downloads->context->log, "cannot download image=%s: %s", download->name, error);
        stop_fetch(download);
        drop_upload(download);
    }
}

/* ---- to the images ----------------------------------------------------------------- */

/* Whether an answer of the images still counts; else all is done for it. */
static bool answered(struct download *download, int error, const char *text)
{
    download->asks = false;
    if (download->downloads->closed != NULL) {
        return false;
    }
    if (download->dropped) {
        free_dropped(download);
        return false;
    }
    if (error != 0 && download->step != STEP_OVER) {
        end(download, text);
    }
    return error == 0 && download->step != STEP_OVER;
}

static void ask_images(struct download *download, const struct api_upload *order, api_done done)
{
    struct error err = {0};
    download->asks = true;
    if (agent_images_upload(download->downloads->images, order, done, download, &err) != 0) {
        download->asks = false;
        end(download, err.text);
    }
}

static void on_written(void *owner, int error, const char *text, uint64_t result_id)
{
    struct download *download = owner;
    size_t size = download->piece_size;
    (void)result_id;
    if (answered(download, error, text)) {
        download->got_bytes += size;
        download->tries = 0;
        web_fetch_next(download->fetch);
    }
}

static void write_piece(struct download *download)
{
    const struct api_upload order = {.kind = API_UPLOAD_WRITE,
                                     .id = download->upload_id,
                                     .offset = download->got_bytes,
                                     .data = download->piece,
                                     .size = download->piece_size};
    ask_images(download, &order, on_written);
}

static void on_begun(void *owner, int error, const char *text, uint64_t result_id)
{
    struct download *download = owner;
    if (error == 0) {
        download->upload_id = result_id;
    }
    if (answered(download, error, text)) {
        write_piece(download);
    }
}

static void on_finished(void *owner, int error, const char *text, uint64_t result_id)
{
    struct download *download = owner;
    (void)result_id;
    download->upload_id = 0; /* it is the image, or was dropped */
    if (answered(download, error, text)) {
        end(download, "");
    }
}

/* ---- from the server --------------------------------------------------------------- */

static void on_piece(void *owner, const struct http_response *answer, const void *data, size_t size)
{
    struct download *download = owner;
    if (download->step == STEP_SUMS) {
        download->too_long |= buffer_append(&download->text, data, size) != 0;
        web_fetch_next(download->fetch);
        return;
    }
    download->piece = data;
    download->piece_size = size;
    if (download->upload_id != 0) {
        write_piece(download);
        return;
    }
    download->size_bytes = answer->size_bytes;
    (void)snprintf(download->same, sizeof(download->same), "%s", answer->same);
    const struct api_upload order = {
        .kind = API_UPLOAD_BEGIN, .size = answer->size_bytes, .sha512 = strlen(download->sum) == WEB_SUM_SIZE - 1};
    ask_images(download, &order, on_begun);
}

/* The last part of the address's path. */
static const char *file_of(const struct download *download, size_t *ret_folder_size, size_t *ret_size)
{
    size_t size = strcspn(download->url, "?#"), folder = size;
    while (folder > 0 && download->url[folder - 1] != '/') {
        folder--;
    }
    *ret_folder_size = folder;
    *ret_size = size;
    return download->url + folder;
}

/* A list that could not be fetched may exist, so the file must not be accepted without it. */
static void sums_failed(struct download *download, enum web_end how, const char *text)
{
    char error[ERROR_TEXT_SIZE];
    if (how == WEB_END_BROKEN && download->tries + 1 < SUMS_TRIES) {
        download->again_ms = clock_now_ms() + ((uint64_t)AGAIN_MS << download->tries);
        download->tries++;
        return;
    }
    (void)snprintf(error, sizeof(error),
                   "%.200s; cannot read a published checksum (%s): try again, or specify the checksum", text,
                   lists[download->list]);
    end(download, error);
}

static void sums_done(struct download *download, enum web_end how, const char *text)
{
    size_t folder = 0, size = 0;
    char name[URL_SIZE];
    const char *file = file_of(download, &folder, &size);
    (void)snprintf(name, sizeof(name), "%.*s", (int)(size - folder), file);
    bool found = how == WEB_END_WHOLE &&
                 web_sum_find((const char *)download->text.data, download->text.size, name, download->sum);
    bool known = how == WEB_END_WHOLE || how == WEB_END_ABSENT || download->too_long;
    buffer_consume(&download->text, download->text.size);
    download->too_long = false;
    if (!known) {
        sums_failed(download, how, text);
        return;
    }
    download->tries = 0;
    download->list = found ? LISTS : download->list + 1;
    download->step = download->list < LISTS ? STEP_SUMS : STEP_FILE;
}

static void file_done(struct download *download, enum web_end how, const char *text)
{
    const struct api_upload order = {
        .kind = API_UPLOAD_FINISH, .id = download->upload_id, .name = download->name, .sha256 = download->sum, .by = download->by};
    if (how == WEB_END_WHOLE && download->upload_id == 0) {
        end(download, "the file is empty");
    } else if (how == WEB_END_WHOLE) {
        download->step = STEP_FINISHING;
        ask_images(download, &order, on_finished);
    } else if (how == WEB_END_REFUSED || how == WEB_END_ABSENT || download->upload_id == 0 || download->tries >= TRIES_MAX ||
               (how == WEB_END_CHANGED && download->restarts >= RESTARTS_MAX)) {
        end(download, text);
    } else {
        /* Halves of two files would not be noticed, unless there is a checksum. */
        if (how == WEB_END_CHANGED || (download->same[0] == '\0' && download->sum[0] == '\0')) {
            drop_upload(download);
            download->restarts++;
        }
        download->again_ms = clock_now_ms() + ((uint64_t)AGAIN_MS << download->tries);
        download->tries++;
    }
}

static void on_done(void *owner, enum web_end how, const char *text)
{
    struct download *download = owner;
    download->fetch = NULL;
    if (download->step == STEP_SUMS) {
        sums_done(download, how, text);
    } else if (download->step == STEP_FILE) {
        file_done(download, how, text);
    }
    go_on(download);
}

static void on_stopped(void *owner)
{
    struct download *download = owner;
    struct agent_downloads *downloads = download->downloads;
    download->fetch = NULL;
    if (downloads->closed == NULL) {
        free_dropped(download);
        return;
    }
    for (download = downloads->first; download != NULL; download = download->next) {
        if (download->fetch != NULL) {
            return;
        }
    }
    downloads->closed(downloads->closed_owner);
}

static const struct web_fetch_ops fetch_ops = {.piece = on_piece, .done = on_done, .stopped = on_stopped};

static void list_url(const struct download *download, char ret_url[URL_SIZE + 16])
{
    size_t folder = 0, size = 0;
    (void)file_of(download, &folder, &size);
    const char *list = lists[download->list];
    bool named = list[0] == '*';
    (void)snprintf(ret_url, URL_SIZE + 16, "%.*s%s", (int)(named ? size : folder), download->url, named ? list + 1 : list);
}

/* What comes next from the server, if it is time for it. */
static void go_on(struct download *download)
{
    char url[URL_SIZE + 16];
    struct web_fetch_order order = {.url = download->url, .offset = download->got_bytes, .same = download->same};
    if (download->fetch != NULL || download->dropped || download->step > STEP_FILE || clock_now_ms() < download->again_ms) {
        agent_turn_wake(download->downloads->context->turn);
        return;
    }
    if (download->step == STEP_SUMS) {
        list_url(download, url);
        order = (struct web_fetch_order){.url = url, .limit_s = SUMS_LIMIT_S};
    }
    int rv = web_fetch_start(download->downloads->context->loop, &order, &fetch_ops, download, &download->fetch);
    if (rv != 0) {
        end(download, err_text(rv));
    }
}

/* ---- for the API ------------------------------------------------------------------- */

static struct download *find(const struct agent_downloads *downloads, uint64_t id)
{
    struct download *download = downloads->first;
    while (download != NULL && (download->id != id || download->dropped)) {
        download = download->next;
    }
    return download;
}

int agent_downloads_begin(struct agent_downloads *downloads, const struct api_download_order *order, uint64_t *ret_id,
                          struct error *err)
{
    unsigned count = 0;
    if (!web_url_valid(order->url)) {
        return error_refuse_field(err, DROVER_EBADINPUT, "url_invalid", "url",
                                  "url: specify a URL that starts with https:// or http://, without spaces");
    }
    if (order->sum[0] != '\0' && !web_sum_valid(order->sum)) {
        return error_refuse_field(err, DROVER_EBADINPUT, "checksum_invalid", "checksum",
                                  "checksum: specify a SHA-256 or SHA-512: 64 or 128 of 0-9 and a-f");
    }
    for (const struct download *other = downloads->first; other != NULL; other = other->next) {
        if (other->step != STEP_OVER && strcmp(other->name, order->name) == 0 && !other->dropped) {
            return error_refuse(err, DROVER_EEXISTS, "download_exists", "%s is already being downloaded", order->name);
        }
        count += other->step != STEP_OVER;
    }
    if (count >= DOWNLOADS_MAX || downloads->closed != NULL) {
        return error_refuse(err, DROVER_ELIMIT, "download_limit",
                            "this host is already downloading %u files: wait for one to finish", count);
    }
    struct download *download = calloc(1, sizeof(*download));
    if (download == NULL) {
        return error_set(err, -ENOMEM, "out of memory");
    }
    uint64_t now_ms = clock_wall_ms(); /* numbers of before a restart don't come again */
    downloads->last_id = now_ms > downloads->last_id ? now_ms : downloads->last_id + 1;
    *download = (struct download){.next = downloads->first, .downloads = downloads, .id = downloads->last_id, .used_ms = clock_now_ms()};
    buffer_init(&download->text, SUMS_BYTES);
    (void)snprintf(download->url, sizeof(download->url), "%s", order->url);
    (void)snprintf(download->name, sizeof(download->name), "%s", order->name);
    (void)snprintf(download->by, sizeof(download->by), "%s", order->by);
    for (size_t i = 0; order->sum[i] != '\0'; i++) {
        download->sum[i] = (char)tolower((unsigned char)order->sum[i]);
    }
    download->step = order->sum[0] != '\0' ? STEP_FILE : STEP_SUMS;
    downloads->first = download;
    *ret_id = download->id;
    /* Without what may be secret: a password before the server's name, a key behind the path. */
    const char *server = strstr(order->url, "//") + 2, *path = strchr(server, '/');
    const char *at = memchr(server, '@', path == NULL ? strlen(server) : (size_t)(path - server));
    server = at != NULL ? at + 1 : server;
    log_notice(downloads->context->log, "user=%s started a download of image=%s from %.*s",
               order->by[0] != '\0' ? order->by : "-", order->name, (int)strcspn(server, "?#"), server);
    go_on(download);
    return 0;
}

bool agent_downloads_seen(struct agent_downloads *downloads, uint64_t id, size_t index, struct api_download *ret_download)
{
    struct download *download = id != 0 ? find(downloads, id) : downloads->first;
    for (; id == 0 && download != NULL && (download->dropped || index > 0); download = download->next) {
        index -= !download->dropped;
    }
    if (download == NULL) {
        return false;
    }
    download->used_ms = id != 0 ? clock_now_ms() : download->used_ms;
    *ret_download = (struct api_download){
        .id = download->id,
        .name = download->name,
        .state = download->step == STEP_FINISHING    ? "checking"
                 : download->step != STEP_OVER       ? "running"
                 : download->error[0] != '\0'        ? "failed"
                                                     : "done",
        .bytes = download->got_bytes + (download->step == STEP_FILE && download->fetch != NULL ? web_fetch_waiting(download->fetch) : 0),
        .size_bytes = download->size_bytes,
        .checked = download->sum[0] != '\0',
        .error = download->error,
    };
    return true;
}

static void drop(struct download *download)
{
    download->dropped = true;
    stop_fetch(download);
    free_dropped(download);
}

bool agent_downloads_drop(struct agent_downloads *downloads, uint64_t id)
{
    struct download *download = find(downloads, id);
    if (download != NULL) {
        drop(download);
    }
    return download != NULL;
}

/* ---- its life ---------------------------------------------------------------------- */

uint32_t agent_downloads_tick(struct agent_downloads *downloads)
{
    uint64_t now_ms = clock_now_ms();
    uint32_t wait_ms = UINT32_MAX;
    for (struct download *download = downloads->first, *next; download != NULL; download = next) {
        next = download->next;
        if (download->step == STEP_OVER && now_ms - download->used_ms >= IDLE_MS) {
            drop(download);
        } else if (download->step == STEP_OVER) {
            wait_ms = agent_turn_sooner(wait_ms, IDLE_MS / 4);
        } else if (download->fetch == NULL && download->again_ms > now_ms) {
            wait_ms = agent_turn_sooner(wait_ms, (uint32_t)(download->again_ms - now_ms));
        } else if (download->fetch == NULL && download->step <= STEP_FILE && !download->dropped) {
            go_on(download);
        }
    }
    return wait_ms;
}

int agent_downloads_create(const struct member_context *context, struct agent_images *images, struct agent_downloads **ret_downloads)
{
    struct agent_downloads *downloads = calloc(1, sizeof(*downloads));
    if (downloads == NULL) {
        return -ENOMEM;
    }
    downloads->context = context;
    downloads->images = images;
    *ret_downloads = downloads;
    return 0;
}

void agent_downloads_close(struct agent_downloads *downloads, void (*closed)(void *owner), void *owner)
{
    bool fetches = false;
    downloads->closed = closed;
    downloads->closed_owner = owner;
    for (struct download *download = downloads->first; download != NULL; download = download->next) {
        fetches |= download->fetch != NULL;
        stop_fetch(download);
    }
    if (!fetches) {
        closed(owner);
    }
}

void agent_downloads_free(struct agent_downloads *downloads)
{
    while (downloads != NULL && downloads->first != NULL) {
        struct download *download = downloads->first;
        downloads->first = download->next;
        buffer_done(&download->text);
        free(download);
    }
    free(downloads);
}

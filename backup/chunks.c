/* SPDX-License-Identifier: Apache-2.0 */
#include "backup/chunks.h"

#include <errno.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/err.h"
#include "storage/byte_ranges.h"

#define TIME_NEW         (-1)

int chunks_init(struct chunks *chunks, uint32_t place, uint64_t size_bytes)
{
    *chunks = (struct chunks){.place = place, .size_bytes = size_bytes};
    if (size_bytes == 0 || size_bytes > CHUNKS_BYTES_MAX) {
        return DROVER_EBADINPUT;
    }
    chunks->count = (size_t)((size_bytes + CHUNK_BYTES - 1) / CHUNK_BYTES);
    chunks->times = calloc(chunks->count, sizeof(*chunks->times));
    return chunks->times != NULL ? 0 : -ENOMEM;
}

void chunks_done(struct chunks *chunks)
{
    free(chunks->times);
    free(chunks->empty);
    *chunks = (struct chunks){0};
}

size_t chunks_folders(const struct chunks *chunks)
{
    return (chunks->count + CHUNKS_A_FOLDER - 1) / CHUNKS_A_FOLDER;
}

uint64_t chunks_file_bytes(const struct chunks *chunks, size_t index)
{
    uint64_t left = chunks->size_bytes - index * CHUNK_BYTES;
    return left < CHUNK_BYTES ? left : CHUNK_BYTES;
}

uint64_t chunks_shown_bytes(const struct chunks *chunks, size_t index)
{
    return chunks->empty != NULL && chunks->empty[index] != 0 ? 0 : chunks_file_bytes(chunks, index);
}

bool chunks_is_hole(const struct chunks *chunks, size_t folder)
{
    size_t first = folder * CHUNKS_A_FOLDER;
    return chunks->empty != NULL && first + CHUNKS_A_FOLDER <= chunks->count &&
           memchr(chunks->empty + first, 0, CHUNKS_A_FOLDER) == NULL;
}

int64_t chunks_folder_time(const struct chunks *chunks, size_t folder)
{
    int64_t latest = 0;
    for (size_t i = folder * CHUNKS_A_FOLDER; i < chunks->count && i < (folder + 1) * CHUNKS_A_FOLDER; i++) {
        latest = chunks->times[i] > latest ? chunks->times[i] : latest;
    }
    return latest;
}

size_t chunks_find(const struct chunks *chunks, const char *path, size_t *ret_index)
{
    uint32_t place = 0, folder = 0, file = 0;
    char same[CHUNK_PATH_SIZE];
    int words = sscanf(path, "/%9" SCNu32 "/%9" SCNu32 "/%9" SCNu32, &place, &folder, &file);
    if (words < 2) {
        return 0;
    }
    int length = snprintf(same, sizeof(same), "/%" PRIu32 "/%05" PRIu32, place, folder);
    if (words == 3) {
        (void)snprintf(same + length, sizeof(same) - (size_t)length, "/%03" PRIu32, file);
    }
    size_t index = (size_t)folder * CHUNKS_A_FOLDER + file, count = words == 3 ? 1 : CHUNKS_A_FOLDER;
    if (strcmp(same, path) != 0 || place != chunks->place || file >= CHUNKS_A_FOLDER || index + count > chunks->count) {
        return 0;
    }
    *ret_index = index;
    return count;
}

/* "2026-12-21T02:00:07Z", with or without a fraction; 0: it is none. */
static int64_t read_time(const char *text)
{
    struct tm parts = {0};
    const char *end = text != NULL ? strptime(text, "%Y-%m-%dT%H:%M:%S", &parts) : NULL;
    return end != NULL && text[strlen(text) - 1] == 'Z' ? (int64_t)timegm(&parts) : 0;
}

/* A folder has the path of 256 empty parts: only a file counts. */
void chunks_take_listed(struct chunks *disks, size_t count, const char *line)
{
    json_t *node = json_loads(line, 0, NULL);
    const char *path = json_string_value(json_object_get(node, "path"));
    const char *type = json_string_value(json_object_get(node, "type"));
    size_t index = 0;
    for (size_t i = 0; path != NULL && type != NULL && strcmp(type, "file") == 0 && i < count; i++) {
        json_int_t size = json_integer_value(json_object_get(node, "size")); /* 0: it was empty */
        size_t parts = chunks_find(&disks[i], path, &index);
        if (parts > 0 && (size == 0 || (parts == 1 && (uint64_t)size == chunks_file_bytes(&disks[i], index)))) {
            int64_t time = read_time(json_string_value(json_object_get(node, "mtime")));
            for (size_t k = index; k < index + parts; k++) {
                disks[i].times[k] = disks[i].times[k] == TIME_NEW ? TIME_NEW : time;
            }
            disks[i].latest = time > disks[i].latest ? time : disks[i].latest;
        }
    }
    json_decref(node);
}

/* Of the volume, in bytes. */
static void renew(struct chunks *chunks, uint64_t begin, uint64_t end, uint64_t head_bytes)
{
    begin = begin > head_bytes ? begin - head_bytes : 0;
    end = end > head_bytes ? end - head_bytes : 0;
    end = end < chunks->size_bytes ? end : chunks->size_bytes;
    for (uint64_t i = begin / CHUNK_BYTES; i * CHUNK_BYTES < end; i++) {
        chunks->times[i] = TIME_NEW;
    }
}

void chunks_forget(struct chunks *chunks)
{
    renew(chunks, 0, chunks->size_bytes, 0);
}

int chunks_take_filled(struct chunks *chunks, const struct byte_ranges *allocated, uint64_t head_bytes)
{
    uint8_t *empty = malloc(chunks->count);
    if (empty == NULL) {
        return -ENOMEM;
    }
    memset(empty, 1, chunks->count);
    for (size_t k = 0; k < allocated->count; k++) {
        uint64_t first = allocated->at[k].begin, end = allocated->at[k].end;
        first = first > head_bytes ? first - head_bytes : 0;
        end = end > head_bytes ? end - head_bytes : 0;
        for (uint64_t i = first / CHUNK_BYTES; i < chunks->count && i * CHUNK_BYTES < end; i++) {
            empty[i] = 0;
        }
    }
    chunks->empty = empty;
    return 0;
}

void chunks_take_changes(struct chunks *chunks, const struct byte_ranges *changed, uint64_t head_bytes)
{
    for (size_t i = 0; i < changed->count; i++) {
        renew(chunks, changed->at[i].begin, changed->at[i].end, head_bytes);
    }
}

size_t chunks_renew(struct chunks *disks, size_t count, int64_t now)
{
    size_t renewed = 0;
    for (size_t i = 0; i < count; i++) {
        now = disks[i].latest >= now ? disks[i].latest + 1 : now;
    }
    for (size_t i = 0; i < count; i++) {
        for (size_t k = 0; k < disks[i].count; k++) {
            renewed += disks[i].times[k] <= 0;
            disks[i].times[k] = disks[i].times[k] <= 0 ? now : disks[i].times[k];
        }
    }
    return renewed;
}

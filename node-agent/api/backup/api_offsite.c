/* SPDX-License-Identifier: Apache-2.0 */
/* /backups/copies: second places, to which backups are copied. */
#include "node-agent/api/backup/api_offsite.h"

#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/formats/share.h"
#include "consensus/state/backup/offsite.h"
#include "consensus/state/cluster_state.h"
#include "node-agent/api/backup/backup_handlers.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_error.h"
#include "node-agent/api/json/json_reader.h"

#define SUM_SIZE  32u
#define TEXT_SIZE 128u
#define KIB       1024u

/* ---- shown ------------------------------------------------------------------------- */

json_t *api_offsite_host_key(const char *host_key)
{
    char text[TEXT_SIZE];
    unsigned char sum[SUM_SIZE], encoded[SUM_SIZE * 2];
    const char *blank = strchr(host_key, ' '), *blob = blank != NULL ? blank + 1 : "";
    size_t length = strcspn(blob, " ");
    CLEANUP(buffer_done) struct buffer data = {0};
    if (length == 0 || length % 4 != 0 || buffer_reserve(&data, length) != 0) {
        return NULL;
    }
    int size = EVP_DecodeBlock(data.data, (const unsigned char *)blob, (int)length);
    size -= size > 0 ? (blob[length - 1] == '=') + (blob[length - 2] == '=') : 0;
    if (size <= 0 || EVP_Digest(data.data, (size_t)size, sum, NULL, EVP_sha256(), NULL) != 1) {
        return NULL;
    }
    (void)EVP_EncodeBlock(encoded, sum, sizeof(sum));
    (void)snprintf(text, sizeof(text), "%.*s SHA256:%.*s", (int)(blank - host_key), host_key,
                   (int)strcspn((const char *)encoded, "="), (const char *)encoded);
    return json_string(text);
}

static json_t *place_json(const struct api_call *call, const Drover__BackupCopyPlace *place)
{
    size_t count = 0;
    uint64_t failed_ms = 0;
    for (size_t i = 0; i < place->n_stores; i++) {
        count += place->stores[i]->n_uids;
        failed_ms = place->stores[i]->failed_unix_ms > failed_ms ? place->stores[i]->failed_unix_ms : failed_ms;
    }
    const char *host = place->host_id != 0 ? json_host_name(api_state(call), place->host_id) : NULL;
    return json_pack("{s:s, s:b, s:I, s:b, s:i, s:o, s:I, s:I, s:I, s:b, s:I, s:s?, s:I, s:o?}", "to", place->folder,
                     "disk", offsite_is_disk(place), "whole_unix_ms", (json_int_t)place->whole_unix_ms, "late",
                     offsite_is_late(place, clock_wall_ms()), "days", (int)offsite_days(place), "reason",
                     json_text(offsite_problem(place)), "failed_unix_ms", (json_int_t)failed_ms, "backups",
                     (json_int_t)count, "asked_unix_ms", (json_int_t)place->asked_unix_ms, "held",
                     offsite_is_held(place), "tried_unix_ms", (json_int_t)place->tried_unix_ms, "host", host,
                     "limit_kib", (json_int_t)place->limit_kib, "host_key", api_offsite_host_key(place->host_key));
}

json_t *api_offsite_list(const struct api_call *call)
{
    const Drover__ClusterState *record = cluster_state_view(api_state(call));
    json_t *list = json_array();
    for (size_t i = 0; i < record->n_backup_copies; i++) {
        (void)json_array_append_new(list, place_json(call, record->backup_copies[i]));
    }
    return list;
}

/* ---- set --------------------------------------------------------------------------- */

static void answer(struct api_call *call, uint64_t result_id)
{
    (void)result_id;
    api_finish(call, 200, json_pack("{s:o}", "copies", api_offsite_list(call)));
}

static void propose(struct api_call *call, Drover__BackupCopySet *order)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_BACKUP_COPY_SET;
    command.backup_copy_set = order;
    api_propose(call, &command, answer);
}

/* "to", as it is written in the state. */
static void read_place(struct json_reader *reader, Drover__BackupCopySet *order, char place[LIMIT_PATH_SIZE])
{
    json_reader_require(reader, "to");
    const char *to = json_reader_text(reader, "to", "");
    share_tidy(to, place, LIMIT_PATH_SIZE);
    order->folder = strlen(to) + 1 < LIMIT_PATH_SIZE ? place : (char *)(uintptr_t)to; /* that is refused */
}

void api_offsite_set(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    char place[LIMIT_PATH_SIZE], any[] = OFFSITE_ANY_KEY;
    Drover__BackupCopySet order = DROVER__BACKUP_COPY_SET__INIT;
    api_reader_init(&reader, call, &err);
    read_place(&reader, &order, place);
    order.password = (char *)(uintptr_t)json_reader_text(&reader, "password", "");
    order.host_key = json_reader_bool(&reader, "new_host_key", false) ? any : order.host_key;
    order.days = (uint32_t)json_reader_number(&reader, "days", 1, OFFSITE_DAYS_MAX, 0);
    order.limits = json_object_get(call->body, "limit") != NULL;
    order.limit_kib = (uint32_t)((json_reader_size(&reader, "limit", true) + KIB - 1) / KIB);
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
        return;
    }
    propose(call, &order);
}

static void order_place(struct api_call *call, bool gone)
{
    struct error err = {0};
    struct json_reader reader;
    char place[LIMIT_PATH_SIZE];
    Drover__BackupCopySet order = DROVER__BACKUP_COPY_SET__INIT;
    api_reader_init(&reader, call, &err);
    read_place(&reader, &order, place);
    order.gone = gone;
    order.ask = !gone;
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
        return;
    }
    propose(call, &order);
}

void api_offsite_now(struct api_call *call)
{
    order_place(call, false);
}

void api_offsite_end(struct api_call *call)
{
    order_place(call, true);
}

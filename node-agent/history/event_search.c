/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/history/event_search.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "consensus/events/event.h"
#include "consensus/events/event_template.h"
#include "consensus/events/legacy_reason.h"
#include "consensus/events/reason.h"
#include "consensus/state/auth/access_audit.h"
#include "consensus/state/record.h"
#include "node-agent/history/audit_filter.h"
#include "node-agent/history/event_page.h"

#define GROWTH 256u /* of both lists */

#define TOKENS_MAX 8u /* further ones are not used to skip a page */

#define KIND_HASHES 4096u /* two kinds with the same hash only let more pages through */

#define SPAN_TAG         0x0au /* of HistoryEvents */
#define EVENT_TAG        0x12u
#define KIND_TAG         0x1au /* of Event */
#define TEXT_TAG         0x22u
#define MESSAGE_TAG      (2200u << 3)
#define CODED_REASON_TAG "\xe2\xf3\x01" /* of EventArguments, packed */
#define WIRE_TYPES       8u
#define TOKEN_LETTERS    "abcdefghijklmnopqrstuvwxyz"
#define TOKEN_CHARACTERS TOKEN_LETTERS "0123456789-"

void event_search_done(struct event_search *search)
{
    for (size_t i = 0; i < search->count; i++) {
        record_free(search->found[i]);
    }
    free(search->found);
    free(search->vm_ids);
    buffer_done(&search->names);
    *search = (struct event_search){0};
}

static uint8_t small(uint8_t letter)
{
    return (uint8_t)(letter + ((uint8_t)(letter - 'A') < 26 ? 'a' - 'A' : 0));
}

/* Each word ends with a NUL, and an empty one is the last. */
void event_search_words(struct event_search *search, const char *text)
{
    size_t used = 0;
    memset(search->words, 0, sizeof(search->words));
    for (; *text != '\0' && used < EVENT_SEARCH_TEXT_SIZE - 1; text++) {
        if ((uint8_t)*text > ' ') {
            search->words[used++] = (char)small((uint8_t)*text);
        } else if (used > 0 && search->words[used - 1] != '\0') {
            used++;
        }
    }
}

/* Where it is, or belongs. */
static size_t vm_place(const struct event_search *search, uint64_t vm_id)
{
    size_t low = 0, high = search->vm_count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (search->vm_ids[middle] < vm_id) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static bool has_vm(const struct event_search *search, uint64_t vm_id)
{
    size_t place = vm_place(search, vm_id);
    return place < search->vm_count && search->vm_ids[place] == vm_id;
}

int event_search_add_vm(struct event_search *search, uint64_t vm_id)
{
    if (has_vm(search, vm_id)) {
        return 0;
    }
    if (search->vm_count % GROWTH == 0) {
        uint64_t *larger = realloc(search->vm_ids, (search->vm_count + GROWTH) * sizeof(*larger));
        if (larger == NULL) {
            return -ENOMEM;
        }
        search->vm_ids = larger;
    }
    size_t place = vm_place(search, vm_id);
    memmove(search->vm_ids + place + 1, search->vm_ids + place, (search->vm_count - place) * sizeof(vm_id));
    search->vm_ids[place] = vm_id;
    if (search->vm_count == EVENT_SEARCH_VMS_MAX) {
        memmove(search->vm_ids, search->vm_ids + 1, search->vm_count * sizeof(vm_id));
    } else {
        search->vm_count++;
    }
    return 0;
}

static bool may_read(const void *owner, const char *vm_name)
{
    const struct event_search *search = owner;
    char quoted[LEGACY_EVENT_NAME_SIZE + 2];
    (void)snprintf(quoted, sizeof(quoted), "'%s'", vm_name); /* one that is cut is no VM's */
    return search->names.size > 0 && memmem(search->names.data, search->names.size, quoted, strlen(quoted)) != NULL;
}

static bool fits(const struct event_search *search, const Drover__Event *event)
{
    if ((search->only_vms && !has_vm(search, event->vm_id)) ||
        (search->host_id != 0 && event->host_id != search->host_id) || event->unix_ms < search->since_unix_ms ||
        (search->until_unix_ms != 0 && event->unix_ms > search->until_unix_ms) ||
        (search->by[0] != '\0' && strcmp(event->by, search->by) != 0)) {
        return false;
    }
    if (search->audit != NULL ? !audit_filter_fits_event(search->audit, event) : access_audit_is_private(event->kind)) {
        return false;
    }
    char rendered[ERROR_TEXT_SIZE];
    bool read = search->words[0] != '\0' && (!search->only_names || event_names_only(event, may_read, search));
    const char *text = read ? event_text(event, rendered) : "";
    for (const char *word = search->words; *word != '\0'; word += strlen(word) + 1) {
        if (strcasestr(text, word) == NULL && strcasestr(event->kind, word) == NULL &&
            strcasestr(event->by, word) == NULL) {
            return false;
        }
    }
    return true;
}

static int keep(struct event_search *search, const Drover__Event *event)
{
    if (search->count % GROWTH == 0) {
        Drover__Event **larger = realloc(search->found, (search->count + GROWTH) * sizeof(Drover__Event *));
        if (larger == NULL) {
            return -ENOMEM;
        }
        search->found = larger;
    }
    search->found[search->count] = record_copy(event);
    if (search->found[search->count] == NULL) {
        return -ENOMEM;
    }
    search->count++;
    return 0;
}

/* Of the first event with this index, or a higher one. */
static size_t place_of(Drover__Event *const *events, size_t count, uint64_t index)
{
    size_t low = 0;
    while (low < count) {
        size_t middle = low + (count - low) / 2;
        if (events[middle]->index < index) {
            low = middle + 1;
        } else {
            count = middle;
        }
    }
    return low;
}

int event_search_look(struct event_search *search, Drover__Event *const *events, size_t count)
{
    size_t begin = place_of(events, count, search->first_index), end = place_of(events, count, search->end_index);
    int rv = 0;
    for (size_t i = 0; rv == 0 && begin + i < end; i++) {
        const Drover__Event *event = events[search->backwards ? end - 1 - i : begin + i];
        if (search->count >= search->limit &&
            (search->count == 0 || event->index != search->found[search->count - 1]->index)) {
            break;
        }
        rv = fits(search, event) ? keep(search, event) : 0;
    }
    return rv;
}

bool event_search_wants(const struct event_search *search, const Drover__HistoryHead *head)
{
    bool has = !search->only_vms;
    for (size_t i = 0; !has && i < search->vm_count; i++) {
        has = event_page_may_have(head, search->vm_ids[i]);
    }
    return has && head->first_index != 0 && head->latest_unix_ms >= search->since_unix_ms &&
           (search->until_unix_ms == 0 || head->earliest_unix_ms <= search->until_unix_ms);
}

/*
 * A run of TOKEN_CHARACTERS in a search word. In the text of an event it comes as a whole from the template, from a
 * reworded reason, from a formatter, or from the stored bytes.
 */
struct token {
    char text[EVENT_SEARCH_TEXT_SIZE];
    size_t length;
    bool reasons_looked_up, in_reasons; /* whether it is in the text of any coded reason */
    bool looked_up[EVENT_MESSAGES_MAX], in_template[EVENT_MESSAGES_MAX];
    bool kinds_looked_up, in_kind[KIND_HASHES]; /* whether it is in the template of any message of that kind */
};

struct sieve {
    struct token tokens[TOKENS_MAX]; /* without those that a formatter can write, such as numbers */
    size_t token_count;
    uint8_t smaller[]; /* the packed page in small letters */
};

static void add_tokens(struct sieve *sieve, const char *word)
{
    for (word += strcspn(word, TOKEN_CHARACTERS); *word != '\0' && sieve->token_count < TOKENS_MAX;
         word += strcspn(word, TOKEN_CHARACTERS)) {
        struct token *token = &sieve->tokens[sieve->token_count];
        *token = (struct token){.length = strspn(word, TOKEN_CHARACTERS)};
        memcpy(token->text, word, token->length);
        sieve->token_count +=
            strpbrk(token->text, TOKEN_LETTERS) != NULL && strcasestr(EVENT_TEMPLATE_WORDS, token->text) == NULL;
        word += token->length;
    }
}

static bool is_in_template(struct token *token, uint32_t message)
{
    const struct event_row *row = event_row(message);
    if (row != NULL && !token->looked_up[message]) {
        token->looked_up[message] = true;
        token->in_template[message] =
            strcasestr(row->template, token->text) != NULL || legacy_reason_may_write(message, token->text);
    }
    return row != NULL && token->in_template[message];
}

static bool is_in_reasons(struct token *token)
{
    token->in_reasons = token->reasons_looked_up ? token->in_reasons : reason_may_write(token->text);
    token->reasons_looked_up = true;
    return token->in_reasons;
}

static size_t hash_kind(const char *kind, size_t size)
{
    size_t hash = 0;
    for (size_t i = 0; i < size && kind[i] != '\0'; i++) {
        hash = (hash * 31 + (uint8_t)kind[i]) % KIND_HASHES;
    }
    return hash;
}

static bool is_in_kind(struct token *token, size_t kind_hash)
{
    for (uint32_t message = 0; !token->kinds_looked_up && message < EVENT_MESSAGES_MAX; message++) {
        if (is_in_template(token, message)) {
            token->in_kind[hash_kind(event_row(message)->kind, SIZE_MAX)] = true;
        }
    }
    token->kinds_looked_up = true;
    return token->in_kind[kind_hash];
}

/* Its lowest 32 bits, as protobuf-c takes them. */
static uint32_t read_varint(const uint8_t *data, size_t end, size_t *at)
{
    uint32_t value = 0;
    for (unsigned shift = 0; *at < end; shift += 7) {
        uint8_t byte = data[(*at)++];
        value |= shift < 32 ? (uint32_t)(byte & 0x7f) << shift : 0;
        if (byte < 0x80) {
            break;
        }
    }
    return value;
}

/* Of the packed event between `begin` and `end`. One that has a text is shown by any template of its kind. */
static bool may_fit(struct sieve *sieve, const uint8_t *body, size_t begin, size_t end)
{
    uint32_t message = EVENT_UNTYPED;
    size_t kind_hash = 0;
    bool has_text = false;
    for (size_t at = begin; at < end;) {
        uint32_t tag = read_varint(body, end, &at), value = read_varint(body, end, &at);
        bool has_length = tag % WIRE_TYPES == PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED;
        size_t length = has_length ? value : 0;
        if ((!has_length && tag % WIRE_TYPES != PROTOBUF_C_WIRE_TYPE_VARINT) || length > end - at) {
            return true; /* the decoder judges it */
        }
        message = tag == MESSAGE_TAG ? value : message;
        kind_hash = tag == KIND_TAG ? hash_kind((const char *)body + at, length) : kind_hash;
        has_text |= tag == TEXT_TAG && length > 0;
        at += length;
    }
    bool coded = memmem(body + begin, end - begin, CODED_REASON_TAG, strlen(CODED_REASON_TAG)) != NULL;
    for (size_t i = 0; i < sieve->token_count; i++) {
        struct token *token = &sieve->tokens[i];
        if (!is_in_template(token, message) && !(coded && is_in_reasons(token)) &&
            !((has_text || message == EVENT_UNTYPED) && is_in_kind(token, kind_hash)) &&
            memmem(sieve->smaller + begin, end - begin, token->text, token->length) == NULL) {
            return false;
        }
    }
    return true;
}

static bool any_may_fit(struct sieve *sieve, const uint8_t *body, size_t size)
{
    for (size_t at = 0; at < size;) {
        uint32_t tag = read_varint(body, size, &at), length = read_varint(body, size, &at);
        if ((tag != SPAN_TAG && tag != EVENT_TAG) || length > size - at) {
            return true; /* the decoder judges it */
        }
        if (tag == EVENT_TAG && may_fit(sieve, body, at, at + length)) {
            return true;
        }
        at += length;
    }
    return false;
}

/* Texts stand in a packed message as they are: this takes less time than to unpack it. */
bool event_search_wants_body(const struct event_search *search, const uint8_t *body, size_t size)
{
    if (search->by[0] != '\0' && memmem(body, size, search->by, strlen(search->by)) == NULL) {
        return false;
    }
    if (search->audit != NULL && !audit_filter_wants_body(search->audit, body, size)) {
        return false;
    }
    struct sieve *sieve = search->words[0] == '\0' ? NULL : malloc(sizeof(*sieve) + size);
    if (sieve == NULL) {
        return true;
    }
    sieve->token_count = 0;
    for (const char *word = search->words; *word != '\0'; word += strlen(word) + 1) {
        add_tokens(sieve, word);
    }
    for (size_t i = 0; i < size; i++) {
        sieve->smaller[i] = small(body[i]);
    }
    bool has = any_may_fit(sieve, body, size);
    free(sieve);
    return has;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Files of the history, from a damaged disk or another host. Each input is taken as a file, as the body of a page of events, as
 * a host's audit tallies, and as the beginning of a VM's figures: checksums would keep nearly all from the last two. What must hold: no crash, and a page that was
 * taken can be searched, and gives a good one when it is merged. The input also seeds a typed event, which a search must find by
 * each word of its text, and damages its template.
 *
 * usage: fuzz_history [COUNT [SEED]]; or with libFuzzer's main(): tests/fuzz/run SECONDS fuzz_history
 *
 * fuzz-sources: node-agent/history/history_file.c node-agent/history/event_page.c node-agent/history/event_search.c node-agent/metrics/metrics.c node-agent/metrics/metrics_year.c consensus/state/record.c consensus/state/auth/access_audit.c
 * fuzz-sources: node-agent/history/audit_filter.c node-agent/history/audit_tally.c
 * fuzz-sources: consensus/events/[elr]*.c consensus/spec/text.c
 */
#include <stdio.h>
#include <string.h>

#include "base/buffer.h"
#include "base/check.h"
#include "base/cleanup.h"
#include "consensus/events/event_template.h"
#include "consensus/events/reason.h"
#include "consensus/events/refusal.h"
#include "consensus/spec/text.h"
#include "consensus/state/auth/access_audit.h"
#include "consensus/state/record.h"
#include "node-agent/history/audit_filter.h"
#include "node-agent/history/audit_tally.h"
#include "node-agent/history/event_page.h"
#include "node-agent/history/event_search.h"
#include "node-agent/history/history_file.h"
#include "node-agent/metrics/metrics_year.h"
#include "tests/unit/support/event_sample.h"

#define COUNT_DEFAULT 1500
#define NOW_MS        UINT64_C(1800000000000)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool as_file(const uint8_t *data, size_t size, struct buffer *body)
{
    Drover__HistoryHead *head = NULL;
    bool good = history_file_head(data, size, &head) == 0 && history_file_body(data, size, body) == 0;
    record_free(head);
    return good;
}

static bool as_page(const uint8_t *data, size_t size, struct buffer *file)
{
    const Drover__HistoryEvents none = DROVER__HISTORY_EVENTS__INIT;
    Drover__HistoryEvents *page = NULL, *again = NULL;
    CLEANUP(buffer_done) struct buffer body = {0};
    CLEANUP(event_search_done)
    struct event_search search = {.end_index = UINT64_MAX, .limit = 2, .backwards = size % 2 == 0};
    if (event_page_decode(0, data, size, &page) != 0) {
        return false;
    }
    event_search_words(&search, "vm web");
    CHECK(event_search_look(&search, page->events, page->n_events) == 0);
    CHECK(search.count == 0 || event_search_wants_body(&search, data, size));
    const struct audit_filter filter = {.action = "vm"};
    for (size_t i = 0; i < page->n_events; i++) {
        CHECK(!audit_filter_fits_event(&filter, page->events[i]) || audit_filter_wants_body(&filter, data, size));
    }
    CHECK(event_page_merge("ours", 0, &none, page, file) == 0 && as_file(file->data, file->size, &body));
    CHECK(event_page_decode(0, body.data, body.size, &again) == 0 && !event_page_gains(0, again, page, UINT64_MAX));
    record_free(again);
    record_free(page);
    return true;
}

static void find_by_each_word(Drover__Event *event)
{
    Drover__HistoryEvents page = DROVER__HISTORY_EVENTS__INIT;
    uint8_t body[2 * EVENT_ARGUMENTS_BYTES_MAX];
    char text[ERROR_TEXT_SIZE], *rest = NULL;
    page.events = &event;
    page.n_events = 1;
    CHECK(drover__history_events__get_packed_size(&page) <= sizeof(body));
    size_t size = drover__history_events__pack(&page, body);
    const char *shown = event_text(event, text);
    CHECK(text_line_valid(shown) && strlen(shown) < sizeof(text));
    memmove(text, shown, strlen(shown) + 1);
    for (const char *word = strtok_r(text, " ", &rest); word != NULL; word = strtok_r(NULL, " ", &rest)) {
        CLEANUP(event_search_done) struct event_search search = {.end_index = UINT64_MAX, .limit = 1};
        event_search_words(&search, word);
        CHECK(event_search_wants_body(&search, body, size));
        CHECK(event_search_look(&search, &event, 1) == 0);
        CHECK(search.count == (access_audit_is_private(event->kind) ? 0 : 1));
    }
    struct event_search absent = {0};
    event_search_words(&absent, "zebra");
    CHECK(!event_search_wants_body(&absent, body, size));
}

static void as_typed_event(const uint8_t *data, size_t size)
{
    struct event_sample sample;
    struct event_draft draft;
    char template[ERROR_TEXT_SIZE] = "", text[ERROR_TEXT_SIZE];
    uint64_t seed = size;
    for (size_t i = 0; i < size; i++) {
        seed = seed * 31 + data[i];
    }
    uint32_t message = 0;
    while (event_row(message) == NULL) {
        (void)event_sample_number(&seed);
        message = (uint32_t)(seed >> 33) % EVENT_MESSAGES_MAX;
    }
    event_sample_fill(&sample, &seed);
    event_draft_init(&draft, EVENT_TYPED_LEVEL, message, &sample.arguments);
    find_by_each_word(&draft.event);
    sample.arguments.reason = size % 2 == 0 ? "a disk of it is missing" : "it is to run"; /* frozen ones */
    for (uint32_t level = 0; level <= EVENT_TYPED_LEVEL; level++) {
        event_draft_init(&draft, level, message, &sample.arguments);
        find_by_each_word(&draft.event);
    }

    (void)snprintf(template, sizeof(template), "%s", event_row(message)->template); /* cut is fine */
    for (size_t i = 0; i + 1 < size && i < 8; i += 2) {
        template[(data[i] + seed) % (strlen(template) + 1) % (sizeof(template) - 1)] = "{|}?*=:\xff"[data[i + 1] % 8];
    }
    (void)event_template_render(template, &draft.arguments, text); /* either is fine */
    CHECK(text_line_valid(text));
}

/* The search skips no page whose only match is in the text of a coded reason. */
static void as_coded_reason(const uint8_t *data, size_t size)
{
    struct event_draft draft;
    struct reason_draft why;
    unsigned dice = 0;
    for (size_t i = 0; i < size; i++) {
        dice += data[i];
    }
    struct error refusal = {.detail.message = dice % UINT8_MAX};
    /* Real arguments are whole words, too: one that precedes a word of the format ends with a space. */
    bool has_phrase = refusal.detail.message == REFUSAL_NUMBER_HOST_UNAVAILABLE;
    error_argument_add(&refusal.detail, "", "a ");
    error_argument_add(&refusal.detail, "", has_phrase ? LEGACY_REFUSAL_HOST_UNAVAILABLE_PART : "b ");
    bool refuses = refusal_row(refusal.detail.message) != NULL;
    reason_draft_init(&why, REASON_CODED_LEVEL,
                      refuses ? REASON_REFUSAL(&refusal) : REASON_BY_CODE(dice % REASON_COUNT));
    event_draft_init(&draft, REASON_CODED_LEVEL, EVENT_VM_NOTICE, EVENT_ARGUMENTS(.vm = "web", .reason = why.text));
    draft.arguments.coded_reason = (Drover__Reason *)(uintptr_t)why.coded;
    find_by_each_word(&draft.event);
}

static void as_figures(const uint8_t *data, size_t size)
{
    double values[METRICS_YEAR_STEPS_MAX];
    CLEANUP(buffer_done) struct buffer saved = {0};
    struct metrics_year *year = metrics_year_create();
    CHECK(year != NULL);
    metrics_year_add(year, METRICS_OF_VM, 0, (const double[METRICS_KINDS]){1}, NOW_MS);
    CHECK(metrics_year_save(year, 0, &saved) == 0);
    (void)metrics_year_merge(year, 0, data, size, NOW_MS); /* either is fine, as below */
    size_t place = size % 2 == 0 ? 0 : saved.size / 8;
    for (size_t i = 0; i < size && place + i < saved.size; i++) {
        saved.data[place + i] = data[i];
    }
    (void)metrics_year_merge(year, 0, saved.data, saved.size, size % 3 == 0 ? size : NOW_MS);
    for (enum metrics_year_span span = 0; span < METRICS_YEAR_SPANS; span++) {
        CHECK(metrics_year_past(year, METRICS_OF_VM, 0, METRICS_CPU, span, NOW_MS, values) <= METRICS_YEAR_STEPS_MAX);
    }
    metrics_year_free(year);
}

/* The input damages a file with one tally and one pending entry, and is also taken as it is. */
static void as_tallies(const uint8_t *data, size_t size)
{
    uint8_t body[] = "\x0a\x0b\x0a\x03\x0a\x01x\x18\x05\x28\x01\x38\x00"
                     "\x12\x11\xc2\xac\x01\x09\x31\x01\x00\x00\x00\x00\x00\x00\x00\xca\xac\x01\x00";
    const Drover__Audit attempt = DROVER__AUDIT__INIT;
    Drover__HostAudit *logs[3] = {NULL};
    CHECK(audit_tally_decode(body, sizeof(body) - 1, &logs[0]) == 0);
    for (size_t i = 0; i + 1 < size && i < 4; i += 2) {
        body[(data[i] + size) % (sizeof(body) - 1)] = data[size - 1 - i];
    }
    (void)audit_tally_decode(body, sizeof(body) - 1, &logs[1]); /* either is fine, as below */
    (void)audit_tally_decode(data, size, &logs[2]);
    for (size_t i = 1; i < 3; i++) {
        CHECK(logs[i] == NULL || audit_tally_count(logs[i], "", &attempt, size) == 0);
        CHECK(logs[i] == NULL || audit_tally_join(logs[0], logs[i]) == 0);
        record_free(logs[i]);
    }
    record_free(logs[0]);
}

static bool take(const uint8_t *data, size_t size)
{
    CLEANUP(buffer_done) struct buffer body = {0};
    CLEANUP(buffer_done) struct buffer file = {0};
    as_figures(data, size);
    as_tallies(data, size);
    as_typed_event(data, size);
    as_coded_reason(data, size);
    return as_file(data, size, &body) ? as_page(body.data, body.size, &file) : as_page(data, size, &file);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    (void)take(data, size); /* either is fine */
    return 0;
}

#ifndef LIBFUZZER

int main(int argc, char **argv)
{
    /* Entries 1 to 9, of which one has deleted a VM, and one has an event of a person's. */
    static const uint8_t page[] = "\x0a\x06\x08\x01\x10\x09\x18\x02"
                                  "\x12\x1c\x08\x02\x10\x05\x1a\x0avm.deleted\x22\x08VM 'web'\x30\x07"
                                  "\x12\x12\x08\x04\x1a\x09vm.screen\xa2\x24\x02ul";
    CLEANUP(buffer_done) struct buffer file = {0};
    unsigned long count = argc > 1 ? strtoul(argv[1], NULL, 10) : COUNT_DEFAULT, taken = 0;
    srandom(argc > 2 ? (unsigned)strtoul(argv[2], NULL, 10) : 1);
    CHECK(as_page(page, sizeof(page) - 1, &file));
    for (unsigned long i = 0; i < count; i++) {
        size_t size = i % 4 == 0 ? file.size : sizeof(page) - 1;
        size -= random() % 8 == 0 ? (size_t)random() % size : 0;
        uint8_t *input = malloc(size); /* its end is its end */
        CHECK(input != NULL);
        memcpy(input, i % 4 == 0 ? file.data : page, size);
        for (long changes = 1 + random() % 3; changes > 0; changes--) {
            input[(size_t)random() % size] = (uint8_t)random();
        }
        taken += take(input, size);
        free(input);
    }
    printf("%lu inputs: %lu pages were taken\n", count, taken);
    return count < 1000 || (taken > 0 && taken < count) ? 0 : 1; /* else it tests nothing */
}

#endif

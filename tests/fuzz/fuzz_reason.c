/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Stored reasons, which a peer, a snapshot or a history file may have filled with anything. What must hold: each one
 * reads as one valid line, and its conversion to an error and back is stable.
 *
 * usage: fuzz_reason [COUNT [SEED]]; or with libFuzzer's main(): tests/fuzz/run SECONDS fuzz_reason
 * fuzz-sources: consensus/events/[elr]*.c consensus/spec/text.c
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "consensus/events/reason.h"
#include "consensus/spec/text.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    Drover__Reason *coded = drover__reason__unpack(NULL, size, data);
    if (coded == NULL) {
        return 0;
    }
    const struct reason stored = {.text = coded->code, .coded = coded};
    const char *text = REASON_SHOWN(&stored);
    CHECK(strlen(text) < ERROR_TEXT_SIZE && text_line_valid(text));

    struct error_detail detail;
    struct reason_wire wire;
    reason_wire_detail(coded, &detail);
    const struct reason again = {.text = coded->code, .coded = reason_wire_init(&wire, coded->code, &detail)};
    CHECK(again.coded->incomplete || again.coded->n_arguments == coded->n_arguments);
    CHECK(strcmp(REASON_SHOWN(&again), text) == 0);
    drover__reason__free_unpacked(coded, NULL);
    return 0;
}

#ifndef LIBFUZZER

#define COUNT_DEFAULT 50000
#define ITEMS_MAX     (REASON_WIRE_ARGUMENTS_MAX + 4)
#define VALUE_SIZE    600u

static size_t below(size_t limit)
{
    return (size_t)random() % limit;
}

static void fill_value(char ret_value[VALUE_SIZE])
{
    static const char *const pieces[] = {"%s",     "%n",        "%",    "{vm}", "'a' ",        "; 'b' ",
                                         "says: ", "is not up", "\xff", "\n",   "\xe2\x82\xac"};
    size_t length = below(below(4) == 0 ? VALUE_SIZE : 12), used = 0;
    while (used < length) {
        used += (size_t)snprintf(ret_value + used, VALUE_SIZE - used, "%s",
                                 pieces[below(sizeof(pieces) / sizeof(pieces[0]))]);
    }
    ret_value[length] = '\0';
}

/* A known or unknown row, with any number of hostile arguments. */
static void try_one(void)
{
    char values[ITEMS_MAX][VALUE_SIZE];
    uint8_t packed[2 * sizeof(values)];
    Drover__ReasonArgument items[ITEMS_MAX], *list[ITEMS_MAX];
    struct reason_draft draft;
    reason_draft_init(&draft, REASON_CODED_LEVEL, REASON_BY_CODE(1 + below(REASON_COUNT - 1)));
    Drover__Reason coded = *draft.coded;
    for (size_t i = 0; i < ITEMS_MAX; i++) {
        fill_value(values[i]);
        drover__reason_argument__init(&items[i]);
        items[i].value = values[i];
        list[i] = &items[i];
    }
    coded.code = below(8) == 0 ? values[0] : coded.code;
    coded.field = values[1];
    coded.message = below(2) == 0 ? (uint32_t)below(UINT8_MAX) : 0;
    coded.arguments = list;
    coded.n_arguments = below(below(4) == 0 ? ITEMS_MAX : 5);
    size_t size = drover__reason__pack(&coded, packed);
    if (size > 0 && below(4) == 0) {
        packed[below(size)] = (uint8_t)random();
    }
    (void)LLVMFuzzerTestOneInput(packed, size);
}

int main(int argc, char **argv)
{
    unsigned long count = argc > 1 ? strtoul(argv[1], NULL, 10) : COUNT_DEFAULT;
    srandom(argc > 2 ? (unsigned)strtoul(argv[2], NULL, 10) : 1);
    for (unsigned long i = 0; i < count; i++) {
        try_one();
    }
    printf("%lu reasons\n", count);
    return 0;
}

#endif

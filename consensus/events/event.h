/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writes and reads events. From cluster level 3 on an event is typed: a kind, a message of the catalog, and arguments.
 * Below that level it has a frozen text instead (legacy_event.h). Both stay in the state and the history for a year, so
 * read events only through these functions. Pure.
 */
#ifndef DROVER_CONSENSUS_EVENTS_EVENT_H
#define DROVER_CONSENSUS_EVENTS_EVENT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "consensus/events/event_arguments.h"
#include "consensus/events/event_catalog.h"
#include "consensus/events/legacy_event.h"
#include "proto/cluster.pb-c.h"

#define EVENT_TYPED_LEVEL 3u

struct event_row {
    const char *name, *kind, *template;
};

/* NULL: the message is 0, or of a newer release. */
const struct event_row *event_row(uint32_t message);

/* ---- writing ---- */

/* An event before it is stored or proposed. It borrows its arguments and points into itself, so it cannot be copied. */
struct event_draft {
    Drover__Event event; /* the caller adds the host, the VM and the epoch */
    Drover__EventArguments arguments;
    Drover__EventAdd add;
    char text[ERROR_TEXT_SIZE];
};

/* In the form that a cluster of this level stores. */
void event_draft_init(struct event_draft *draft, uint32_t level, enum event_message message,
                      const struct event_arguments *arguments);
/* The EventAdd that proposes it. */
Drover__Command event_draft_command(struct event_draft *draft);

/* ---- reading ---- */

/* The text for users: `buffer`, or a string of the event. An unknown message reads as its kind. */
const char *event_text(const Drover__Event *event, char buffer[ERROR_TEXT_SIZE]);
/* The same sentence without an event, for a warning. Returns `ret_text`. */
const char *event_format(enum event_message message, const struct event_arguments *arguments,
                         char ret_text[ERROR_TEXT_SIZE]);

/* Never NULL. Of an untyped event, the few that legacy_event_arguments() recovers into `storage`. */
const Drover__EventArguments *event_read(const Drover__Event *event, struct legacy_event_storage *storage);
/* The API's `epoch`, in which some kinds have always shown another value (legacy_event_epoch()). */
uint64_t event_epoch(const Drover__Event *event);

/* The result of a migration that was only to be predicted; NULL: the event has none. */
const char *event_prediction(const Drover__Event *event);

bool event_has_reason(const Drover__Event *event, const char *reason);
/* Whether both have the same message and arguments, or the same text. */
bool event_says_same(const Drover__Event *one, const Drover__Event *other);
/* Whether `allowed` holds for every VM that the event names. */
bool event_names_only(const Drover__Event *event, bool (*allowed)(const void *owner, const char *vm_name),
                      const void *owner);

#endif

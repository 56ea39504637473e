/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shows a reason that the replicated state holds in frozen words (legacy_record.h, legacy_refusal.h) in the present
 * wording. Only for display: a command handler that stored the result would make hosts of two releases diverge. Pure.
 */
#ifndef DROVER_CONSENSUS_EVENTS_LEGACY_REASON_H
#define DROVER_CONSENSUS_EVENTS_LEGACY_REASON_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"

/* Returns `buffer`, or `stored` unless all of it is a frozen sentence. Names and quoted values are kept. */
const char *legacy_reason_text(const char *stored, char buffer[ERROR_TEXT_SIZE]);
/* As error_render(), for a format whose arguments may be frozen phrases. */
const char *legacy_reason_render(const char *format, const struct error_detail *detail, char buffer[ERROR_TEXT_SIZE]);
/* Whether the present wording of any phrase contains the word. */
bool legacy_reason_phrase_has(const char *word);

/* The same for the {reason} of an event. That of most messages is never frozen, and is returned as it is. */
const char *legacy_reason_of_event(uint32_t message, const char *stored, char buffer[ERROR_TEXT_SIZE]);
/* False: that function adds no such word to a reason of this message. Case is ignored. */
bool legacy_reason_may_write(uint32_t message, const char *word);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Recognises in the English text of an older host what a newer one answers in typed fields.
 * Frozen: these are the texts of the releases up to 0.2.0, so they must not follow any rewording. */
#ifndef DROVER_CLI_CORE_LEGACY_ANSWERS_H
#define DROVER_CLI_CORE_LEGACY_ANSWERS_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

/* `error.reason` of the few errors on which a command branches; else "". */
const char *legacy_answers_error_reason(const char *message);
/* `error.field` of a message that begins with the name of a field; else "". */
void legacy_answers_error_field(const char *message, char *ret_field, size_t size);
/* `reason_kind` of a site or a standby, or `problem_kind` of a host's storage, from the text beside it. */
const char *legacy_answers_kind(const char *text);
/* A new array in place of `alerts`; only those about CPUs have their `area`. */
json_t *legacy_answers_alerts(const json_t *warnings);
/* `fills_disk` of a VM, from its `reason`. */
bool legacy_answers_fills_disk(const char *reason);
/* `prediction` from the text of a migration.aborted event; NULL: it has none. */
const char *legacy_answers_prediction(const char *text);

#endif

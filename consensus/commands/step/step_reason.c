/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/commands/step/step_reason.h"

#include "base/cleanup.h"
#include "consensus/commands/step/step.h"
#include "consensus/spec/text.h"
#include "consensus/state/record.h"

void step_reason_set(struct apply_step *step, char **text, Drover__Reason **coded, const struct reason *reason)
{
    struct reason_draft draft;
    reason_draft_init(&draft, step->record->level, reason);
    Drover__Reason *copy = draft.coded != NULL ? record_copy(draft.coded) : NULL;
    step->no_memory |= draft.coded != NULL && copy == NULL;
    char printable[ERROR_TEXT_SIZE];
    text_for_people(draft.text, printable, sizeof(printable));
    step->no_memory |= record_set_string(text, printable) != 0;
    record_free(*coded);
    *coded = copy;
}

void step_reason_clear(char **text, Drover__Reason **coded)
{
    record_clear_string(text);
    record_free(TAKE(*coded));
}

struct error step_reason_take_refusal(struct apply_step *step)
{
    struct error refusal = error_of_text(step->result->error, step->result->reason, step->result->text);
    refusal.detail = step->result->detail;
    step->result->text[0] = '\0';
    return refusal;
}

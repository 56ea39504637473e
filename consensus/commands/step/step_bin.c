/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/commands/step/step_bin.h"

#include <stdlib.h>

#include "base/check.h"
#include "consensus/commands/step/step.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/bin.h"

Drover__BinItem *step_bin_add(struct apply_step *step)
{
    Drover__BinItem *item = malloc(sizeof(*item));
    CHECK(step->bin.added == NULL);
    if (item == NULL) {
        step->no_memory = true;
        return NULL;
    }
    drover__bin_item__init(item);
    step->bin.added = item;
    item->bin_id = step->index;
    item->unix_ms = step->command->at_unix_ms;
    step_set_text(step, &item->by, step->command->by);
    return item;
}

static bool goes(const struct step_bin *bin, uint64_t bin_id)
{
    for (size_t i = 0; i < bin->gone_count; i++) {
        if (bin->gone_ids[i] == bin_id) {
            return true;
        }
    }
    return false;
}

void step_bin_drop(struct apply_step *step, uint64_t bin_id)
{
    struct step_bin *bin = &step->bin;
    if (!goes(bin, bin_id)) {
        CHECK(bin->gone_count < LIMIT_BIN + 1);
        bin->gone_ids[bin->gone_count++] = bin_id;
    }
}

bool step_bin_has(const struct apply_step *step, uint64_t bin_id)
{
    return !goes(&step->bin, bin_id);
}

bool step_bin_reserve(const struct step_bin *bin, Drover__ClusterState *record)
{
    if (bin->added == NULL) {
        return true;
    }
    Drover__BinItem **larger = realloc(record->bin, (record->n_bin + 1) * sizeof(Drover__BinItem *));
    record->bin = larger != NULL ? larger : record->bin;
    return larger != NULL;
}

void step_bin_take(struct step_bin *bin, Drover__ClusterState *record)
{
    size_t kept = 0;
    for (size_t i = 0; i < record->n_bin; i++) {
        Drover__BinItem *item = record->bin[i];
        item->kept_ms += bin_is_held(item) ? 0 : bin->passed_ms;
        if (goes(bin, item->bin_id)) {
            record_free(item);
        } else {
            record->bin[kept++] = item;
        }
    }
    record->n_bin = kept;
    if (bin->added != NULL) { /* there is room */
        record->bin[record->n_bin++] = bin->added;
        bin->added = NULL;
    }
}

void step_bin_done(struct step_bin *bin)
{
    record_free(bin->added);
}

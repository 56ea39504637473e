/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An agent of level 3 passes on a newer VMM's figures without knowing them. Its migration must end all the same: a
 * newer leader trims them, and those that an older leader has logged are stored whole, as its release does. Pure.
 */
#ifndef DROVER_CONSENSUS_COMMANDS_MIGRATION_PASSED_FIGURES_H
#define DROVER_CONSENSUS_COMMANDS_MIGRATION_PASSED_FIGURES_H

#include "proto/cluster.pb-c.h"

/* NULL: the command has none. */
static inline Drover__MigrationFigures *passed_figures_of(const Drover__Command *command)
{
    switch (command->what_case) {
    case DROVER__COMMAND__WHAT_MIGRATION_DONE:
        return command->migration_done->figures;
    case DROVER__COMMAND__WHAT_MIGRATION_COMPLETE:
        return command->migration_complete->figures;
    default:
        return NULL;
    }
}

#endif

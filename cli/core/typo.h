/* SPDX-License-Identifier: Apache-2.0 */
/* How far a typed word is from the name of a command or option. */
#ifndef DROVER_CLI_CORE_TYPO_H
#define DROVER_CLI_CORE_TYPO_H

#define TYPO_UNLIKE 3u /* edits; fewer make a typo */

/* An abbreviation counts as one edit. Short words must be closer than long ones. */
unsigned typo_distance(const char *typed, const char *name);

#endif

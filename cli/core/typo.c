/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/core/typo.h"

#include <ctype.h>
#include <string.h>

#define WORD_MAX 24u /* no name is longer */

static unsigned least(unsigned one, unsigned other)
{
    return one < other ? one : other;
}

/* The optimal string alignment distance: swapping two neighbouring letters is one edit. */
static unsigned edits(const char *typed, const char *name, size_t rows, size_t columns)
{
    unsigned cost[WORD_MAX + 1][WORD_MAX + 1] = {{0}};
    for (size_t i = 0; i <= rows; i++) {
        for (size_t j = 0; j <= columns; j++) {
            if (i == 0 || j == 0) {
                cost[i][j] = (unsigned)(i + j);
                continue;
            }
            unsigned differs = tolower((unsigned char)typed[i - 1]) != name[j - 1];
            cost[i][j] = least(least(cost[i - 1][j], cost[i][j - 1]) + 1, cost[i - 1][j - 1] + differs);
            if (i > 1 && j > 1 && typed[i - 1] == name[j - 2] && typed[i - 2] == name[j - 1]) {
                cost[i][j] = least(cost[i][j], cost[i - 2][j - 2] + 1);
            }
        }
    }
    return cost[rows][columns];
}

unsigned typo_distance(const char *typed, const char *name)
{
    size_t rows = strlen(typed), columns = strlen(name);
    if (rows > WORD_MAX || columns > WORD_MAX) {
        return TYPO_UNLIKE;
    }
    if (rows >= 3 && rows < columns && strncmp(typed, name, rows) == 0) {
        return 1;
    }
    unsigned count = edits(typed, name, rows, columns);
    return count <= (rows < 6 ? 1u : 2u) ? count : TYPO_UNLIKE;
}

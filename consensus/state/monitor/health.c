/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/monitor/health.h"

#include <stdio.h>
#include <string.h>

#include "consensus/spec/text.h"

const Drover__Ailment *health_find(const Drover__HostHealth *health, const char *key)
{
    for (size_t i = 0; health != NULL && i < health->n_ailments; i++) {
        if (strcmp(health->ailments[i]->key, key) == 0) {
            return health->ailments[i];
        }
    }
    return NULL;
}

static bool fits(const char *text)
{
    return text[0] != '\0' && strnlen(text, HEALTH_TEXT_SIZE) < HEALTH_TEXT_SIZE && text_line_valid(text);
}

bool health_valid(const Drover__HostHealth *health)
{
    bool valid = health->n_ailments <= HEALTH_AILMENTS_MAX && health->n_unseen <= HEALTH_UNSEEN_MAX;
    for (size_t i = 0; valid && i < health->n_ailments; i++) {
        const Drover__Ailment *ailment = health->ailments[i];
        valid = fits(ailment->key) && text_word_valid(ailment->kind, HEALTH_KIND_SIZE) && fits(ailment->part) &&
                fits(ailment->text) && fits(ailment->advice) && health_find(health, ailment->key) == ailment;
    }
    for (size_t i = 0; valid && i < health->n_unseen; i++) {
        valid = fits(health->unseen[i]);
    }
    return valid;
}

bool health_is_told(const Drover__HostHealth *found, const Drover__HostHealth *told)
{
    bool same = told != NULL && told->n_ailments == found->n_ailments && told->n_unseen == found->n_unseen &&
                told->cleared_index == found->cleared_index;
    for (size_t i = 0; same && i < found->n_ailments; i++) {
        const Drover__Ailment *one = found->ailments[i], *other = health_find(told, one->key);
        same = other != NULL && one->urgent == other->urgent && one->fault == other->fault &&
               one->severe == other->severe && one->extent == other->extent && strcmp(one->part, other->part) == 0 &&
               strcmp(one->text, other->text) == 0 && strcmp(one->advice, other->advice) == 0;
    }
    for (size_t i = 0; same && i < found->n_unseen; i++) {
        same = strcmp(found->unseen[i], told->unseen[i]) == 0;
    }
    return same;
}

bool health_check_pending(const Drover__HostRecord *host)
{
    return host->health != NULL && host->health->cleared_index != host->cleared_index;
}

void health_line(const char *host_name, const Drover__Ailment *ailment, char ret_line[HEALTH_LINE_SIZE])
{
    (void)snprintf(ret_line, HEALTH_LINE_SIZE, "host '%s': %s %s: %s", host_name, ailment->part, ailment->text,
                   ailment->advice);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Validates the host and affinity rules of a VM's specification, which are lists of names. */
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/id.h"
#include "base/limits.h"
#include "consensus/events/refusal.h"
#include "consensus/spec/text.h"
#include "consensus/spec/vm_spec.h"

/* Takes the next name off the list; false: there is none left, or it is none (NULL). */
static bool next_name(const char **list, char ret_name[LIMIT_NAME_SIZE], bool *ret_valid)
{
    size_t length = strcspn(*list, ",");
    if ((*list)[0] == '\0') {
        return false;
    }
    (void)snprintf(ret_name, LIMIT_NAME_SIZE, "%.*s", (int)length, *list);
    *ret_valid = length < LIMIT_NAME_SIZE && id_name_valid(ret_name);
    *list += length;
    if ((*list)[0] == ',') {
        (*list)++;
        *ret_valid &= (*list)[0] != '\0';
    }
    return true;
}

static int check_list(const char *field, const char *list, struct error *err)
{
    char name[LIMIT_NAME_SIZE];
    bool valid = true;
    for (const char *at = list; next_name(&at, name, &valid);) {
        if (!valid) {
            return error_blame(err, refusal_set(err, REFUSAL(NAME_LIST_INVALID), field, list), field);
        }
    }
    return 0;
}

/* The first name that is in both; false: none is. */
static bool share(const char *one, const char *other, char ret_name[LIMIT_NAME_SIZE])
{
    bool valid = true;
    while (next_name(&one, ret_name, &valid)) {
        if (text_list_has(other, ret_name)) {
            return true;
        }
    }
    return false;
}

int vm_spec_affinity_check(const Drover__VmSpec *spec, struct error *err)
{
    char name[LIMIT_NAME_SIZE];
    int rv = check_list("apart_from", spec->apart_from, err);
    rv = rv != 0 ? rv : check_list("together_with", spec->together_with, err);
    rv = rv != 0 ? rv : check_list("hosts", spec->hosts, err);
    rv = rv != 0 ? rv : check_list("not_hosts", spec->not_hosts, err);
    if (rv != 0) {
        return rv;
    }
    if (share(spec->apart_from, spec->together_with, name)) {
        return refusal_set(err, REFUSAL(VM_AFFINITY_CONFLICT), name);
    }
    if (share(spec->hosts, spec->not_hosts, name)) {
        return refusal_set(err, REFUSAL(HOST_AFFINITY_CONFLICT), name);
    }
    return 0;
}

static int check_hosts(const Drover__ClusterState *record, const char *field, const char *list,
                       struct error *err)
{
    char name[LIMIT_NAME_SIZE];
    bool valid = true;
    while (next_name(&list, name, &valid)) {
        bool known = false;
        for (size_t i = 0; i < record->n_hosts; i++) {
            known |= strcmp(record->hosts[i]->name, name) == 0;
        }
        if (!known) {
            return error_blame(err, refusal_set(err, REFUSAL(AFFINITY_HOST_NOT_FOUND), field, name), field);
        }
    }
    return 0;
}

int vm_spec_affinity_check_hosts(const Drover__ClusterState *record, const Drover__VmSpec *spec,
                              struct error *err)
{
    int rv = check_hosts(record, "hosts", spec->hosts, err);
    return rv != 0 ? rv : check_hosts(record, "not_hosts", spec->not_hosts, err);
}

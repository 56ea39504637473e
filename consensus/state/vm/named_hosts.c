/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/vm/named_hosts.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "consensus/spec/text.h"
#include "consensus/spec/vm_spec.h"
#include "consensus/spec/vm_spec_usb.h"
#include "consensus/state/record.h"

#define ITEM_SIZE (LIMIT_NAME_SIZE + VM_SPEC_USB_PORT_SIZE + 1)

enum list { LIST_HOSTS, LIST_NOT_HOSTS, LIST_USB, LIST_COUNT };

static char **field_of(Drover__VmSpec *spec, enum list list)
{
    return list == LIST_HOSTS ? &spec->hosts : list == LIST_NOT_HOSTS ? &spec->not_hosts : &spec->usb;
}

static const char *text_of(const Drover__VmSpec *spec, enum list list)
{
    return list == LIST_HOSTS ? spec->hosts : list == LIST_NOT_HOSTS ? spec->not_hosts : spec->usb;
}

static bool next_item(const char **at, char ret_item[ITEM_SIZE])
{
    size_t length = strcspn(*at, ",");
    (void)snprintf(ret_item, ITEM_SIZE, "%.*s", (int)length, *at);
    *at += length + ((*at)[length] == ',');
    return length > 0;
}

static int check_item(const Drover__ClusterState *record, uint64_t own_id, enum list list, char *item,
                      struct error *err)
{
    Drover__VmSpec only = DROVER__VM_SPEC__INIT;
    *field_of(&only, list) = item;
    return list == LIST_USB ? vm_spec_usb_check_use(record, own_id, item, err)
                            : vm_spec_affinity_check_hosts(record, &only, err);
}

bool named_hosts_has(const Drover__VmSpec *spec, const char *host_name)
{
    struct vm_spec_usb device;
    for (const char *at = spec->usb; vm_spec_usb_next(&at, &device);) {
        if (strcmp(device.host, host_name) == 0) {
            return true;
        }
    }
    return text_list_has(spec->hosts, host_name) || text_list_has(spec->not_hosts, host_name);
}

int named_hosts_check(const Drover__ClusterState *record, uint64_t own_id, const Drover__VmSpec *before,
                      const Drover__VmSpec *spec, struct error *err)
{
    char item[ITEM_SIZE];
    int rv = 0;
    for (enum list list = 0; list < LIST_COUNT; list++) {
        for (const char *at = text_of(spec, list); rv == 0 && next_item(&at, item);) {
            bool unchanged = before != NULL && text_list_has(text_of(before, list), item);
            rv = unchanged ? 0 : check_item(record, own_id, list, item, err);
        }
    }
    return rv;
}

static int drop_from(const Drover__ClusterState *record, uint64_t own_id, enum list list, char **field)
{
    char item[ITEM_SIZE];
    size_t size = strlen(*field) + 1, used = 0;
    char *kept = calloc(size, 1);
    if (kept == NULL) {
        return -ENOMEM;
    }
    for (const char *at = *field; next_item(&at, item);) {
        if (check_item(record, own_id, list, item, &(struct error){0}) == 0) {
            used += (size_t)snprintf(kept + used, size - used, "%s%s", used > 0 ? "," : "", item);
        }
    }
    int rv = record_set_string(field, kept);
    free(kept);
    return rv;
}

int named_hosts_drop_unavailable(const Drover__ClusterState *record, uint64_t own_id, Drover__VmSpec *spec)
{
    int rv = 0;
    for (enum list list = 0; rv == 0 && list < LIST_COUNT; list++) {
        rv = drop_from(record, own_id, list, field_of(spec, list));
    }
    return rv;
}

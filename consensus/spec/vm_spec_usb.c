/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/spec/vm_spec_usb.h"

#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/id.h"
#include "consensus/events/refusal.h"
#include "consensus/spec/text.h"

#define DIGITS "0123456789"

bool vm_spec_usb_port_valid(const char *port)
{
    size_t length = strspn(port, DIGITS);
    char before = '-';
    const char *at = port + length;
    while (length > 0 && *at == before) {
        length = strspn(at + 1, DIGITS);
        at += length + 1;
        before = '.';
    }
    return length > 0 && *at == '\0' && before == '.' && strlen(port) < VM_SPEC_USB_PORT_SIZE;
}

bool vm_spec_usb_next(const char **list, struct vm_spec_usb *ret_device)
{
    struct vm_spec_usb device;
    size_t length = strcspn(*list, ",");
    bool dangles = (*list)[length] == ',' && (*list)[length + 1] == '\0';
    if (length == 0 || dangles || length >= sizeof(device.name)) {
        return false;
    }
    (void)snprintf(device.name, sizeof(device.name), "%.*s", (int)length, *list);
    const char *colon = strchr(device.name, ':');
    size_t host = colon != NULL ? (size_t)(colon - device.name) : sizeof(device.host);
    if (host >= sizeof(device.host) || !vm_spec_usb_port_valid(colon + 1)) {
        return false;
    }
    (void)snprintf(device.host, sizeof(device.host), "%.*s", (int)host, device.name);
    (void)snprintf(device.port, sizeof(device.port), "%.31s", colon + 1);
    *list += length + ((*list)[length] == ',' ? 1 : 0);
    *ret_device = device;
    return id_name_valid(device.host);
}

int vm_spec_usb_check(const char *list, struct error *err)
{
    struct vm_spec_usb device;
    unsigned count = 0;
    for (const char *at = list; *at != '\0'; count++) {
        if (!vm_spec_usb_next(&at, &device)) {
            return refusal_set(err, REFUSAL(USB_INVALID), list);
        }
        if (text_list_has(at, device.name)) {
            return refusal_set(err, REFUSAL(USB_DUPLICATE), device.name);
        }
    }
    return count <= VM_SPEC_USB_MOST ? 0 : refusal_set(err, REFUSAL(USB_LIMIT), VM_SPEC_USB_MOST);
}

int vm_spec_usb_check_use(const Drover__ClusterState *record, uint64_t own_id, const char *list, struct error *err)
{
    struct vm_spec_usb device;
    while (vm_spec_usb_next(&list, &device)) {
        bool known = false;
        for (size_t i = 0; i < record->n_hosts; i++) {
            known = known || strcmp(record->hosts[i]->name, device.host) == 0;
        }
        if (!known) {
            return refusal_set(err, REFUSAL(USB_HOST_NOT_FOUND), device.host);
        }
        for (size_t i = 0; i < record->n_vms; i++) {
            const Drover__VmRecord *vm = record->vms[i];
            if (vm->vm_id != own_id && text_list_has(vm->spec->usb, device.name)) {
                return refusal_set(err, REFUSAL(USB_IN_USE), vm->spec->name, device.name);
            }
        }
    }
    return 0;
}

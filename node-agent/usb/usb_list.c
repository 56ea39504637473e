/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/usb/usb_list.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/file.h"
#include "consensus/spec/text.h"
#include "consensus/spec/vm_spec_usb.h"
#include "consensus/state/vm/usb_identity.h"

#define CLASS_HUB 0x09u

/* One line of a file; "" if there is none. */
static void line_read(const char *folder, const char *device, const char *file, char ret_text[USB_LIST_TEXT_SIZE])
{
    char path[512], line[256] = "";
    ret_text[0] = '\0';
    (void)snprintf(path, sizeof(path), "%s/%s/%s", folder, device, file); /* the kernel's names are short */
    if (file_read_text(path, line, sizeof(line)) > 0) {
        line[strcspn(line, "\n")] = '\0';
        text_for_people(line, ret_text, USB_LIST_TEXT_SIZE);
    }
}

static unsigned number_read(const char *folder, const char *device, const char *file, int base)
{
    char text[USB_LIST_TEXT_SIZE];
    line_read(folder, device, file, text);
    return (unsigned)strtoul(text, NULL, base);
}

/* By the class of its first interface (usb.org: "Defined Class Codes"). */
static const char *kind_of(const char *folder, const char *device, unsigned device_class)
{
    static const struct {
        unsigned code;
        const char *kind;
    } kinds[] = {{0x01, "sound"},   {0x02, "serial"},      {0x03, "input"},  {0x06, "camera"}, {0x07, "printer"},
                 {0x08, "storage"}, {0x0b, "card reader"}, {0x0e, "camera"}, {0xe0, "radio"}};
    char interface[64];
    (void)snprintf(interface, sizeof(interface), "%.31s:1.0", device);
    unsigned code = device_class != 0 && device_class != 0xef ? device_class
                                                              : number_read(folder, interface, "bInterfaceClass", 16);
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        if (kinds[i].code == code) {
            return kinds[i].kind;
        }
    }
    return "";
}

static int compare(const void *a, const void *b)
{
    return strverscmp(((const struct usb_list_device *)a)->port, ((const struct usb_list_device *)b)->port);
}

void usb_list_read(const char *folder, struct usb_list *ret_list)
{
    ret_list->count = 0;
    DIR *entries = opendir(folder);
    const struct dirent *entry;
    while (entries != NULL && ret_list->count < USB_LIST_MOST && (entry = readdir(entries)) != NULL) {
        struct usb_list_device *device = &ret_list->devices[ret_list->count];
        unsigned device_class = 0;
        if (!vm_spec_usb_port_valid(entry->d_name) ||
            (device_class = number_read(folder, entry->d_name, "bDeviceClass", 16)) == CLASS_HUB) {
            continue;
        }
        *device = (struct usb_list_device){
            .bus = number_read(folder, entry->d_name, "busnum", 10),
            .number = number_read(folder, entry->d_name, "devnum", 10),
            .vendor = number_read(folder, entry->d_name, "idVendor", 16),
            .product = number_read(folder, entry->d_name, "idProduct", 16),
            .kind = kind_of(folder, entry->d_name, device_class),
        };
        (void)snprintf(device->port, sizeof(device->port), "%.31s", entry->d_name);
        line_read(folder, entry->d_name, "product", device->name);
        line_read(folder, entry->d_name, "serial", device->serial);
        ret_list->count += device->number != 0 ? 1 : 0; /* else it has just gone */
    }
    if (entries != NULL) {
        (void)closedir(entries); /* only read */
    }
    qsort(ret_list->devices, ret_list->count, sizeof(ret_list->devices[0]), compare);
}

const struct usb_list_device *usb_list_find(const struct usb_list *list, const char *port)
{
    for (unsigned i = 0; i < list->count; i++) {
        if (strcmp(list->devices[i].port, port) == 0) {
            return &list->devices[i];
        }
    }
    return NULL;
}

const struct usb_list_device *usb_list_same(const struct usb_list *list, const char *port,
                                            const Drover__UsbDevice *known,
                                            bool (*taken)(const void *owner, const char *port), const void *owner)
{
    const struct usb_list_device *found = NULL;
    unsigned count = 0;
    for (unsigned i = 0; i < list->count; i++) {
        const struct usb_list_device *device = &list->devices[i];
        if (!usb_identity_is(known, device->vendor, device->product, device->serial)) {
            continue;
        }
        if (strcmp(device->port, port) == 0) {
            return device;
        }
        if (!taken(owner, device->port)) {
            found = device;
            count++;
        }
    }
    return count == 1 ? found : NULL;
}

bool usb_list_is_told(const struct usb_list *list, const Drover__HostUsb *told)
{
    bool same = list->count == (told != NULL ? told->n_devices : 0);
    for (unsigned i = 0; same && i < list->count; i++) {
        const struct usb_list_device *device = &list->devices[i];
        const Drover__UsbDevice *known = told->devices[i];
        same = strcmp(device->port, known->port) == 0 && device->vendor == known->vendor &&
               device->product == known->product && strcmp(device->name, known->name) == 0 &&
               strcmp(device->serial, known->serial) == 0 && strcmp(device->kind, known->kind) == 0;
    }
    return same;
}

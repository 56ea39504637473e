/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/network/vlan_device.h"

#include <errno.h>
#include <linux/if_link.h>
#include <linux/rtnetlink.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/netlink.h"

#define LINE_SIZE 128

static void close_file(FILE **file)
{
    if (*file != NULL) {
        (void)fclose(*file); /* was only read */
    }
}

/* "eth0.10        | 10  | eth0" */
void vlan_devices_read(struct vlan_devices *ret_devices)
{
    CLEANUP(close_file) FILE *file = fopen("/proc/net/vlan/config", "re"); /* none where the kernel knows no VLANs */
    char line[LINE_SIZE];
    size_t room = 0;
    *ret_devices = (struct vlan_devices){0};
    while (file != NULL && fgets(line, sizeof(line), file) != NULL) {
        struct vlan_device device;
        if (sscanf(line, "%15s | %u | %15s", device.name, &device.vlan, device.below) != 3) {
            continue; /* the head */
        }
        if (ret_devices->count == room) {
            room = room == 0 ? 16 : 2 * room;
            struct vlan_device *more = reallocarray(ret_devices->all, room, sizeof(*more));
            if (more == NULL) {
                return; /* what is not found is refused by the kernel as being there */
            }
            ret_devices->all = more;
        }
        ret_devices->all[ret_devices->count++] = device;
    }
}

void vlan_devices_done(struct vlan_devices *devices)
{
    free(devices->all);
    *devices = (struct vlan_devices){0};
}

const char *vlan_devices_find(const struct vlan_devices *devices, const char *below, unsigned vlan)
{
    for (size_t i = 0; i < devices->count; i++) {
        if (devices->all[i].vlan == vlan && strcmp(devices->all[i].below, below) == 0) {
            return devices->all[i].name;
        }
    }
    return NULL;
}

void vlan_device_name(const char *below, unsigned vlan, char ret_name[IFNAMSIZ])
{
    uint32_t hash = 0x811c9dc5; /* FNV-1a */
    for (const char *at = below; *at != '\0'; at++) {
        hash = (hash ^ (uint8_t)*at) * 0x01000193;
    }
    (void)snprintf(ret_name, IFNAMSIZ, "dr%08x.%u", hash, vlan & 0xfff);
}

int vlan_device_make(const char *below, unsigned vlan, const char *name)
{
    uint32_t index = if_nametoindex(below);
    uint16_t id = (uint16_t)vlan;
    const struct ifinfomsg link = {0};
    struct netlink_request request;
    if (index == 0) {
        return -ENODEV;
    }
    netlink_request_init(&request, RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL, &link, sizeof(link));
    netlink_put_u32(&request, IFLA_LINK, index);
    netlink_put_string(&request, IFLA_IFNAME, name);
    struct nlattr *info = netlink_nest_start(&request, IFLA_LINKINFO);
    netlink_put_string(&request, IFLA_INFO_KIND, "vlan");
    struct nlattr *data = netlink_nest_start(&request, IFLA_INFO_DATA);
    netlink_put(&request, IFLA_VLAN_ID, &id, sizeof(id));
    netlink_nest_end(&request, data);
    netlink_nest_end(&request, info);
    return netlink_route_call(&request);
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/vmms/vlan.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/sockios.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/file.h"
#include "node-agent/network/nic_state.h"
#include "node-agent/network/nics.h"
#include "node-agent/network/vlan_device.h"

#define PATH_SIZE 96

void vlan_bridge_name(const char *bridge, unsigned vlan, char ret_name[IFNAMSIZ])
{
    char text[2 * IFNAMSIZ];
    int length = snprintf(text, sizeof(text), "%.15sv%u", bridge, vlan);
    if (length < IFNAMSIZ) {
        memcpy(ret_name, text, (size_t)length + 1);
        return;
    }
    uint32_t hash = 0x811c9dc5; /* FNV-1a */
    for (const char *at = bridge; *at != '\0'; at++) {
        hash = (hash ^ (uint8_t)*at) * 0x01000193;
    }
    (void)snprintf(ret_name, IFNAMSIZ, "dr%06xv%u", hash & 0xffffff, vlan & 0xfff);
}

/* The host itself stays out of the VLAN: without this it would answer there by its link-local address. */
static void leave_host_out(const char *name)
{
    char path[PATH_SIZE];
    (void)snprintf(path, sizeof(path), "/proc/sys/net/ipv6/conf/%.15s/disable_ipv6", name);
    (void)file_write_text(path, "1"); /* a kernel without IPv6 has none */
}

static int set_up(int control, const char *name)
{
    struct ifreq request = {0};
    (void)snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", name);
    if (ioctl(control, SIOCGIFFLAGS, &request) != 0) {
        return -errno;
    }
    request.ifr_flags |= IFF_UP;
    /* A VLAN comes up with its card. */
    return ioctl(control, SIOCSIFFLAGS, &request) == 0 || errno == ENETDOWN ? 0 : -errno;
}

static int make_bridge(int control, const char *name, struct error *err)
{
    if (if_nametoindex(name) == 0) {
        if (ioctl(control, SIOCBRADDBR, name) != 0 && errno != EEXIST) {
            return error_set(err, -errno, "cannot create the bridge %s: %s", name, strerror(errno));
        }
        leave_host_out(name);
    }
    int rv = set_up(control, name);
    return rv == 0 ? 0 : error_set(err, rv, "cannot bring up the bridge %s: %s", name, err_text(rv));
}

/* The VLAN of a card or tap, as a port of the VLAN's bridge; one that is another bridge's port stays there. */
static int join(int control, const struct vlan_devices *devices, const char *port, unsigned vlan, const char *bridge,
                struct error *err)
{
    char name[IFNAMSIZ], master[IFNAMSIZ];
    const char *there = vlan_devices_find(devices, port, vlan);
    if (there != NULL) {
        memcpy(name, there, sizeof(name));
    } else {
        vlan_device_name(port, vlan, name);
        int rv = vlan_device_make(port, vlan, name);
        if (rv != 0) {
            return error_set(err, rv,
                             "cannot create VLAN %u on %s: %s: check that the kernel module 8021q is available", vlan,
                             port, err_text(rv));
        }
    }
    if (nics_master(name, master)) {
        return 0;
    }
    struct ifreq request = {.ifr_ifindex = (int)if_nametoindex(name)};
    (void)snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", bridge);
    if (ioctl(control, SIOCBRADDIF, &request) != 0) {
        return error_set(err, -errno, "cannot attach %s to %s: %s", name, bridge, strerror(errno));
    }
    leave_host_out(name);
    int rv = set_up(control, name);
    return rv == 0 ? 0 : error_set(err, rv, "cannot bring up %s: %s", name, err_text(rv));
}

/* VMs' taps are ports, too. */
static bool is_uplink(const char *name)
{
    char path[PATH_SIZE];
    (void)snprintf(path, sizeof(path), "/sys/class/net/%.15s/tun_flags", name);
    return name[0] != '.' && access(path, F_OK) != 0;
}

static void close_folder(DIR **folder)
{
    if (*folder != NULL) {
        (void)closedir(*folder); /* was only read */
    }
}

/* The bridge that has the VLAN of an uplink already: made here, or by the host's own settings. */
static int find_bridge(DIR *ports, const struct vlan_devices *devices, unsigned vlan, char name[IFNAMSIZ], struct error *err)
{
    for (const struct dirent *port; (port = readdir(ports)) != NULL;) {
        const char *device = vlan_devices_find(devices, port->d_name, vlan);
        char master[IFNAMSIZ];
        struct nic_state state;
        if (device == NULL || !is_uplink(port->d_name)) {
            continue;
        }
        if (nics_master(device, master)) {
            if (nics_is_bridge(master)) {
                memcpy(name, master, IFNAMSIZ);
            }
            break;
        }
        nic_state_read(device, &state);
        if (state.count > 0) {
            return error_set(
                err, DROVER_EWRONGSTATE,
                "%s has %s of this host: to let VMs share VLAN %u, run 'drover node bridge --card %s --name %s' there",
                device, state.texts[0], vlan, device, name);
        }
    }
    rewinddir(ports);
    return 0;
}

int vlan_bridge(const char *bridge, unsigned vlan, char ret_name[IFNAMSIZ], struct error *err)
{
    char path[PATH_SIZE], own[IFNAMSIZ], name[IFNAMSIZ];
    (void)snprintf(path, sizeof(path), "/sys/class/net/%.15s/brif", bridge);
    CLEANUP(close_folder) DIR *ports = opendir(path);
    if (ports == NULL) {
        return error_set(
            err, DROVER_ENOTFOUND,
            "bridge %s does not exist on this host: create it ('drover node bridge'), or specify another for the NIC",
            bridge);
    }
    CLEANUP(cleanup_fd) int control = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (control < 0) {
        return error_set(err, -errno, "cannot open a socket: %s", strerror(errno));
    }
    CLEANUP(vlan_devices_done) struct vlan_devices devices;
    vlan_devices_read(&devices);
    vlan_bridge_name(bridge, vlan, own);
    memcpy(name, own, sizeof(name));
    int rv = find_bridge(ports, &devices, vlan, name, err);
    bool made_here = strcmp(name, own) == 0;
    rv = rv != 0 || !made_here ? rv : make_bridge(control, name, err);
    for (const struct dirent *port; rv == 0 && (port = readdir(ports)) != NULL;) {
        struct error ignored = {0}; /* of a tap that is just going */
        bool uplink = is_uplink(port->d_name);
        if (uplink && made_here) {
            rv = join(control, &devices, port->d_name, vlan, name, err);
        } else if (!uplink && port->d_name[0] != '.') {
            (void)join(control, &devices, port->d_name, vlan, name, &ignored);
        }
    }
    if (rv == 0) {
        memcpy(ret_name, name, sizeof(name));
    }
    return rv;
}

void vlan_join_tap(const char *tap)
{
    char bridge[IFNAMSIZ], master[IFNAMSIZ];
    CLEANUP(cleanup_fd) int control = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (control < 0 || !nics_master(tap, bridge)) {
        return;
    }
    CLEANUP(vlan_devices_done) struct vlan_devices devices;
    vlan_devices_read(&devices);
    for (size_t i = 0; i < devices.count; i++) {
        const struct vlan_device *device = &devices.all[i];
        struct error ignored = {0}; /* the guest has the other VLANs */
        if (nics_master(device->below, master) && strcmp(master, bridge) == 0 && is_uplink(device->below) &&
            nics_master(device->name, master) && nics_is_bridge(master)) {
            (void)join(control, &devices, tap, device->vlan, master, &ignored);
        }
    }
}

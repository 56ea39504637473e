/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/network/nics.h"

#include <dirent.h>
#include <errno.h>
#include <linux/if_bridge.h>
#include <linux/sockios.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/cleanup.h"

#define PATH_SIZE 128

static bool exists(const char *name, const char *what)
{
    char path[PATH_SIZE];
    (void)snprintf(path, sizeof(path), "/sys/class/net/%.15s/%s", name, what);
    return name[0] != '.' && access(path, F_OK) == 0;
}

bool nics_is_bridge(const char *name)
{
    return exists(name, "bridge");
}

static int compare_names(const void *one, const void *other)
{
    return strcmp(one, other);
}

/* Unlike /sys, the ioctl always shows the network namespace in which taps are created. */
int nics_bridges(char (*ret_names)[IFNAMSIZ], unsigned most)
{
    CLEANUP(cleanup_fd) int control = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    int *indexes = control >= 0 ? calloc(most, sizeof(*indexes)) : NULL;
    if (indexes == NULL) {
        return -errno;
    }
    unsigned long request[3] = {BRCTL_GET_BRIDGES, (unsigned long)indexes, most};
    int count = ioctl(control, SIOCGIFBR, request), rv = count < 0 ? -errno : count;
    for (int i = 0; rv >= 0 && i < count; i++) {
        rv = if_indextoname((unsigned)indexes[i], ret_names[i]) != NULL ? rv : -errno;
    }
    free(indexes);
    qsort(ret_names, rv > 0 ? (size_t)rv : 0, IFNAMSIZ, compare_names);
    return rv;
}

/* Of the machine's own, or several of them. */
static bool is_card(const char *name)
{
    return exists(name, "device") || exists(name, "bonding");
}

bool nics_master(const char *name, char ret_master[IFNAMSIZ])
{
    char path[PATH_SIZE], target[PATH_SIZE];
    (void)snprintf(path, sizeof(path), "/sys/class/net/%.15s/master", name);
    ssize_t size = readlink(path, target, sizeof(target) - 1);
    if (size <= 0) {
        return false;
    }
    target[size] = '\0';
    const char *last = strrchr(target, '/');
    (void)snprintf(ret_master, IFNAMSIZ, "%.15s", last != NULL ? last + 1 : target);
    return true;
}

static void close_folder(DIR **folder)
{
    if (*folder != NULL) {
        (void)closedir(*folder); /* was only read */
    }
}

/* A VLAN that is the host's own way to the network: "eth0.10" in br0. Those of VMs are in bridges of their own, such as br0v10
 * (vmms/vlan.c). */
static bool is_own_vlan(const char *name, const char *bridge)
{
    char path[PATH_SIZE], suffix[IFNAMSIZ];
    const char *number = strrchr(name, '.');
    (void)snprintf(path, sizeof(path), "/proc/net/vlan/%.15s", name);
    if (number == NULL || access(path, F_OK) != 0) {
        return false;
    }
    (void)snprintf(suffix, sizeof(suffix), "v%.10s", number + 1);
    size_t size = strlen(bridge), length = strlen(suffix);
    return size < length || strcmp(bridge + size - length, suffix) != 0;
}

bool nics_bridge_find(char ret_name[IFNAMSIZ])
{
    CLEANUP(close_folder) DIR *all = opendir("/sys/class/net");
    const struct dirent *entry;
    while (all != NULL && (entry = readdir(all)) != NULL) {
        char master[IFNAMSIZ];
        if (nics_master(entry->d_name, master) && nics_is_bridge(master) &&
            (is_card(entry->d_name) || is_own_vlan(entry->d_name, master))) {
            memcpy(ret_name, master, sizeof(master));
            return true;
        }
    }
    return false;
}

static void close_file(FILE **file)
{
    if (*file != NULL) {
        (void)fclose(*file); /* was only read */
    }
}

static bool default_route(char ret_name[IFNAMSIZ])
{
    CLEANUP(close_file) FILE *routes = fopen("/proc/net/route", "re");
    char line[256], name[IFNAMSIZ];
    while (routes != NULL && fgets(line, sizeof(line), routes) != NULL) {
        unsigned target = 1;
        if (sscanf(line, "%15s %x", name, &target) == 2 && target == 0) {
            memcpy(ret_name, name, sizeof(name));
            return true;
        }
    }
    return false;
}

bool nics_has_cable(const char *name)
{
    char path[PATH_SIZE];
    (void)snprintf(path, sizeof(path), "/sys/class/net/%.15s/carrier", name);
    CLEANUP(close_file) FILE *file = fopen(path, "re");
    return file != NULL && fgetc(file) == '1';
}

bool nics_default(char ret_name[IFNAMSIZ])
{
    if (default_route(ret_name)) {
        return true;
    }
    CLEANUP(close_folder) DIR *all = opendir("/sys/class/net");
    const struct dirent *entry;
    unsigned count = 0;
    while (all != NULL && (entry = readdir(all)) != NULL) {
        if (is_card(entry->d_name) && nics_has_cable(entry->d_name)) {
            (void)snprintf(ret_name, IFNAMSIZ, "%.15s", entry->d_name);
            count++;
        }
    }
    return count == 1;
}

bool nics_is_wireless(const char *name)
{
    return exists(name, "phy80211") || exists(name, "wireless");
}

unsigned nics_mtu(const char *name)
{
    struct ifreq request = {0};
    CLEANUP(cleanup_fd) int control = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    (void)snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", name);
    return ioctl(control, SIOCGIFMTU, &request) == 0 ? (unsigned)request.ifr_mtu : 0;
}

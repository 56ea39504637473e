/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/nfs/nfs_mount.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/time.h>

#include "base/cleanup.h"
#include "base/process_tool.h"

#define CONNECT_S    3
#define MODPROBE_MS  20000u
#define NFS_PORT     2049
#define PORTMAP_PORT 111
/* Other hosts add and remove layers, so nothing is cached. The fence needs numeric UIDs. */
#define FIXED_OPTIONS "hard,sec=sys,actimeo=0,lookupcache=none,nosharecache"

struct route {
    char server[NI_MAXHOST], client[NI_MAXHOST];
};

/* The value of `name`, which ends in "=", up to the end of all options; NULL: it is absent. */
static const char *option_find(const char *options, const char *name)
{
    for (const char *at = options; (at = strstr(at, name)) != NULL; at++) {
        if (at == options || at[-1] == ',') {
            return at + strlen(name);
        }
    }
    return NULL;
}

static int address_try(const struct addrinfo *address, struct route *ret_route)
{
    const struct timeval limit = {.tv_sec = CONNECT_S};
    struct sockaddr_storage own;
    socklen_t size = sizeof(own);
    CLEANUP(cleanup_fd) int fd = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit)) != 0 ||
        connect(fd, address->ai_addr, address->ai_addrlen) != 0 ||
        getsockname(fd, (struct sockaddr *)&own, &size) != 0) {
        return errno == EINPROGRESS ? -ETIMEDOUT : -errno;
    }
    return getnameinfo(address->ai_addr, address->ai_addrlen, ret_route->server, NI_MAXHOST, NULL, 0, NI_NUMERICHOST) !=
                       0 ||
                   getnameinfo((struct sockaddr *)&own, size, ret_route->client, NI_MAXHOST, NULL, 0, NI_NUMERICHOST) !=
                       0
               ? -EINVAL
               : 0;
}

/* The kernel resolves no names, and would try a wrong address for minutes. */
static int route_find(const char *server, long port, struct route *ret_route, struct error *err)
{
    char host[NI_MAXHOST], service[24];
    const char *bare = server + (server[0] == '[');
    struct addrinfo *found = NULL;
    (void)snprintf(host, sizeof(host), "%.*s", (int)strcspn(bare, "]"), bare); /* a cut one is not found */
    (void)snprintf(service, sizeof(service), "%ld", port);
    int rv = getaddrinfo(host, service, &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &found);
    if (rv != 0) {
        return error_set(err, -EHOSTUNREACH, "cannot resolve the NFS server %s: %s; check its name", server,
                         gai_strerror(rv));
    }
    rv = -EHOSTUNREACH;
    for (const struct addrinfo *address = found; rv != 0 && address != NULL; address = address->ai_next) {
        rv = address_try(address, ret_route);
    }
    freeaddrinfo(found);
    return rv == 0
               ? 0
               : error_set(err, rv,
                           "cannot reach the NFS server %s on port %ld: %s; check its address, and that it serves NFS",
                           server, port, err_text(rv));
}

static int version_try(const Drover__NfsPool *export, const char *place, const struct route *route, const char *version)
{
    char source[PATH_MAX], options[PATH_MAX];
    bool is_3 = version[0] == '3';
    const char *tcp = strchr(route->server, ':') != NULL ? "tcp6" : "tcp";
    (void)snprintf(source, sizeof(source), "%s:%s", export->server, export->path); /* the state limits these */
    (void)snprintf(options, sizeof(options), "vers=%.*s,proto=%s,%s%s,%s%s" FIXED_OPTIONS ",addr=%s",
                   (int)strcspn(version, ","), version, tcp,
                   is_3 ? "nolock,noacl,mountproto=" : "clientaddr=", is_3 ? tcp : route->client, export->options,
                   export->options[0] != '\0' ? "," : "", route->server);
    return mount(source, place, "nfs", MS_NOSUID | MS_NODEV | MS_NOEXEC, options) == 0 ? 0 : -errno;
}

/* Version 3 comes first: it has neither delegations nor a grace period, either of which can delay a fence by 90 s. */
static int versions_try(const Drover__NfsPool *export, const char *place, const struct route *route)
{
    static const char *const later[] = {"4.1", "4.0", "4.2"}; /* NFS-Ganesha before 6.2 fails the reads of 4.2 */
    const char *wanted = option_find(export->options, "vers=");
    wanted = wanted != NULL ? wanted : option_find(export->options, "nfsvers=");
    if (wanted != NULL) {
        return version_try(export, place, route, wanted);
    }
    struct route unused;
    bool has_3 = option_find(export->options, "mountport=") != NULL ||
                 route_find(route->server, PORTMAP_PORT, &unused, NULL) == 0;
    int first = has_3 ? version_try(export, place, route, "3") : -EPROTONOSUPPORT;
    for (size_t i = 0; first != 0 && i < sizeof(later) / sizeof(later[0]); i++) {
        int rv = version_try(export, place, route, later[i]);
        if (rv != -EPROTONOSUPPORT && rv != -EINVAL) {
            return rv;
        }
    }
    return first;
}

static bool is_mounted(const char *place)
{
    struct statx status;
    return statx(AT_FDCWD, place, AT_STATX_DONT_SYNC, 0, &status) == 0
               ? (status.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0
               : errno != ENOENT;
}

/* Without udev, their control devices do not exist before. */
static void modules_load(void)
{
    const struct process_tool tool = {
        .arguments = (const char *const[]){"modprobe", "-qa", "fuse", "loop", "dm-mod", NULL}, .limit_ms = MODPROBE_MS};
    (void)process_tool_run(&tool, NULL, 0, NULL); /* else opening a disk names the missing one */
}

int nfs_mount(const Drover__NfsPool *export, const char *place, struct error *err)
{
    if (is_mounted(place)) {
        return 0;
    }
    struct route route = {0};
    const char *port = option_find(export->options, "port=");
    int rv = route_find(export->server, port != NULL ? strtol(port, NULL, 10) : NFS_PORT, &route, err);
    if (rv != 0) {
        return rv;
    }
    modules_load();
    rv = mkdir(place, 0700) != 0 && errno != EEXIST ? -errno : versions_try(export, place, &route);
    if (rv == -ENOENT || rv == -EACCES || rv == -EPERM) {
        return error_set(err, rv,
                         "the NFS server %s does not export %s to %s: check the path, and the export's list of clients",
                         export->server, export->path, route.client);
    }
    return rv == 0 ? 0
                   : error_set(err, rv, "cannot mount %s:%s: %s; %s", export->server, export->path, err_text(rv),
                               rv == -ENODEV ? "use a kernel with the module nfs"
                                             : "check the server's NFS versions, and the options");
}

int nfs_unmount(const char *place, struct error *err)
{
    while (umount2(place, MNT_DETACH) == 0) {
    }
    return rmdir(place) == 0 || errno == ENOENT
               ? 0
               : error_set(err, -errno, "cannot unmount %s: %s", place, err_text(-errno));
}

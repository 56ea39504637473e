/* SPDX-License-Identifier: Apache-2.0 */
#include "container/runner/dhcp.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "base/file.h"
#include "base/process.h"
#include "container/group.h"
#include "container/runner/guest_file.h"
#include "container/runner/instance.h"
#include "container/runner/network.h"

#define BUSYBOX  "/bin/busybox"
#define MARK     "DROVER_DHCP_DNS" /* in the script's environment: 1 if it is to write resolv.conf */
#define FIRST_MS 3000              /* many applications exit if they cannot resolve a name at their start */
#define BOUND_FD STDOUT_FILENO     /* the script reports a lease there */
#define SELF_FD  STDIN_FILENO      /* its program, whose path the container's user may not be able to reach */

static int enter_container(const void *context)
{
    const struct instance *instance = context;
    (void)file_write_text("/proc/self/oom_score_adj", "0"); /* fails only if it is higher already */
    int rv = file_write_text_in(instance->group->fd, GROUP_DHCP "/cgroup.procs", "0");
    rv = rv != 0 ? rv : userns_enter(&instance->userns);
    if (rv == 0 && (setns(instance->userns.net_fd, CLONE_NEWNET) != 0 || fchdir(instance->volumes[0].root_fd) != 0)) {
        return -errno;
    }
    return rv;
}

/* The runner reaps it. */
static int client_start(const struct instance *instance, size_t index, int bound_fd)
{
    const Drover__VmSpec *spec = instance->launch->spec;
    char nic[32], name[128];
    (void)snprintf(nic, sizeof(nic), "eth%zu", index);
    (void)snprintf(name, sizeof(name), "hostname:%s", spec->name);
    const char *const arguments[] = {
        "udhcpc", "-f", "-T", "1", "-t", "10", "-A", "10", "-i", nic, "-x", name, "-s", "/proc/self/fd/0", NULL};
    const char *const environment[] = {spec->dns[0] == '\0' ? MARK "=1" : MARK "=0", NULL};
    CLEANUP(cleanup_fd) int self_fd = open(PROCESS_SELF, O_PATH | O_CLOEXEC);
    const struct process_command command = {.program = BUSYBOX,
                                            .arguments = arguments,
                                            .environment = environment,
                                            .fds = {[SELF_FD] = self_fd, [BOUND_FD] = bound_fd},
                                            .flags = PROCESS_KEEP_IGNORED,
                                            .prepare = enter_container,
                                            .context = instance};
    CLEANUP(process_close) struct process_handle client = {0};
    return self_fd < 0 ? -errno : process_start(&command, &client);
}

static bool has_own_client(const struct instance *instance)
{
    static const char *const signs[] = {
        "/sbin/dhclient",   "/sbin/dhcpcd",
        "/sbin/udhcpc",     "/usr/sbin/NetworkManager",
        "/usr/sbin/wicked", "/etc/systemd/system/multi-user.target.wants/systemd-networkd.service"};
    char byte;
    bool found = false;
    for (size_t i = 0; !instance->init.is_application && !found && i < sizeof(signs) / sizeof(signs[0]); i++) {
        found = init_process_read(instance->volumes[0].root_fd, signs[i], &byte, 1) > 0;
    }
    return found;
}

int dhcp_start(const struct instance *instance, struct error *err)
{
    const Drover__VmSpec *spec = instance->launch->spec;
    int ends[2] = {-1, -1}, failure = 0;
    for (size_t i = 0; i < spec->n_nics; i++) {
        if (!network_uses_dhcp(spec, i) || has_own_client(instance)) {
            continue;
        }
        if (access(BUSYBOX, X_OK) != 0) {
            return error_set(err, -ENOENT,
                             "the container has no address: give it --ip, or install busybox on its hosts for DHCP");
        }
        if (ends[0] < 0 && socketpair(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0, ends) != 0) {
            return error_set(err, -errno, "cannot start the DHCP client: %s", strerror(errno));
        }
        (void)mkdirat(instance->group->fd, GROUP_DHCP, 0755); /* it exists after a reboot */
        int rv = client_start(instance, i, ends[1]);
        failure = failure != 0 ? failure : rv; /* the other NICs still get their clients */
    }
    bool answered = ends[0] < 0 || !instance->init.is_application ||
                    TEMP_FAILURE_RETRY(poll(&(struct pollfd){ends[0], POLLIN, 0}, 1, FIRST_MS)) > 0;
    cleanup_fd(&ends[0]);
    cleanup_fd(&ends[1]);
    if (failure != 0) {
        return error_set(err, failure, "cannot start the DHCP client: %s; restart the container, or give it --ip",
                         strerror(-failure));
    }
    return answered ? 0
                    : error_set(
                          err, -ETIMEDOUT,
                          "no DHCP server had answered when the container started: check its network, or give it --ip");
}

/* ---- the script. udhcpc has checked the syntax of addresses and names. ---- */

bool dhcp_is_script(void)
{
    return getenv(MARK) != NULL;
}

static const char *option(const char *name)
{
    const char *value = getenv(name);
    return value != NULL ? value : "";
}

static int resolver_write(struct error *err)
{
    CLEANUP(buffer_done) struct buffer text = {0};
    const char *search = option("search")[0] != '\0' ? option("search") : option("domain");
    int rv = search[0] != '\0' ? buffer_printf(&text, "search %s\n", search) : 0;
    for (const char *at = option("dns"); rv == 0 && *at != '\0'; at += strspn(at, " ")) {
        rv = buffer_printf(&text, "nameserver %.*s\n", (int)strcspn(at, " "), at);
        at += strcspn(at, " ");
    }
    rv = rv != 0 || chroot(".") == 0 ? rv : -errno;
    return rv != 0 || text.size == 0 ? rv : guest_file_write("/etc/resolv.conf", &text, 0644, err);
}

int dhcp_script_run(const char *event, struct error *err)
{
    bool is_bound = strcmp(event, "bound") == 0;
    char cidr[64], gateway[64];
    if (!is_bound && strcmp(event, "deconfig") != 0) {
        return 0;
    }
    (void)snprintf(cidr, sizeof(cidr), "%s/%s", option("ip"), option("mask")[0] != '\0' ? option("mask") : "24");
    (void)snprintf(gateway, sizeof(gateway), "%.*s", (int)strcspn(option("router"), " "), option("router"));
    int rv = network_lease_set(option("interface"), is_bound ? cidr : "", gateway);
    if (rv == 0 && is_bound) {
        rv = strcmp(option(MARK), "1") == 0 ? resolver_write(err) : 0;
        (void)send(BOUND_FD, "", 1, MSG_DONTWAIT | MSG_NOSIGNAL); /* only the first lease is awaited */
    }
    return rv;
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "backup/verify/restore_test.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <sched.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "backup/child.h"
#include "backup/verify/overlay.h"
#include "backup/repository/restic.h"
#include "backup/verify/sandbox.h"
#include "backup/verify/boot_detect.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "proto/backup_protocol.h"

#define LOOK_MS 200u

/* ---- places and network of its own ------------------------------------------------- */

/* As the VMM opens them: with several queues. */
static int make_tap(const char *name)
{
    struct ifreq request = {0};
    CLEANUP(cleanup_fd) int fd = open("/dev/net/tun", O_RDWR | O_CLOEXEC);
    CLEANUP(cleanup_fd) int control = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    (void)snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", name);
    request.ifr_flags = IFF_TAP | IFF_NO_PI | IFF_VNET_HDR | IFF_MULTI_QUEUE;
    if (fd < 0 || control < 0 || ioctl(fd, TUNSETIFF, &request) != 0 || ioctl(fd, TUNSETPERSIST, 1) != 0) {
        return -errno;
    }
    request.ifr_flags = IFF_UP;
    return ioctl(control, SIOCSIFFLAGS, &request) == 0 ? 0 : -errno;
}

/* Of all "--net tap=NAME,...": they end nowhere. */
static int make_taps(const char *const words[], size_t *ret_count, struct error *err)
{
    char name[IFNAMSIZ];
    *ret_count = 0;
    for (size_t i = 0; words[i] != NULL; i++) {
        if (!boot_detect_tap(words, (unsigned)i, name)) {
            continue;
        }
        int rv = make_tap(name);
        if (rv != 0) {
            return error_set(err, rv, "cannot create the test VM's NIC: %s", strerror(-rv));
        }
        ++*ret_count;
    }
    return *ret_count > 0
               ? 0
               : error_set(err, DROVER_EWRONGSTATE, "the VM has no NIC, which the restore test needs to detect a boot");
}

/* ---- the VM ------------------------------------------------------------------------ */

static bool has_ended(pid_t pid)
{
    siginfo_t info = {0};
    return waitid(P_PID, (id_t)pid, &info, WEXITED | WNOHANG | WNOWAIT) != 0 || info.si_pid != 0;
}

static int watch(const struct restore_test_order *order, const struct overlay *layer, struct child *vmm, uint64_t begun_ms,
                 struct error *err)
{
    static const struct timespec pause = {.tv_nsec = LOOK_MS * 1000000L};
    char said[ERROR_TEXT_SIZE / 2] = "";
    bool ended = false, spoken = false;
    struct boot_detect voice = {.words = order->words};
    while (!(ended = has_ended(vmm->process.pid)) && !(spoken = boot_detect_heard(&voice)) &&
           clock_now_ms() < begun_ms + order->wait_s * MS_PER_S) {
        (void)nanosleep(&pause, NULL);
    }
    uint64_t took_ms = clock_now_ms() - begun_ms;
    process_kill(&vmm->process, SIGKILL); /* nothing of it is kept */
    (void)child_end(vmm, said, sizeof(said));
    if (spoken) {
        (void)printf(BACKUP_PROTOCOL_SPOKE "%" PRIu64 "\n", took_ms);
        return 0;
    }
    if (layer != NULL && overlay_failure(layer) != 0) {
        return error_set(err, overlay_failure(layer), "the VM started, but reading its backup then failed");
    }
    said[strcspn(said, "\r\n")] = '\0';
    if (!ended && voice.any) {
        return error_set(err, DROVER_ETIMEDOUT2,
                         "only the VM's firmware used the NIC within %u minutes: the operating system does not boot",
                         order->wait_s / 60);
    }
    return ended ? error_set(err, -EIO, "the VM exited before it sent any network traffic: %s",
                             said[0] != '\0' ? said : "no output")
                 : error_set(err, DROVER_ETIMEDOUT2, "the VM sent no network traffic within %u minutes",
                             order->wait_s / 60);
}

int restore_test_boot(const struct restore_test_order *order, struct error *err)
{
    struct child vmm = {0};
    size_t taps = 0;
    uint64_t begun_ms = clock_now_ms();
    int rv = sandbox_make(err);
    if (rv == 0 && unshare(CLONE_NEWNET) != 0) {
        rv = error_set(err, -errno, "cannot create the test VM's network namespace: %s", strerror(errno));
    }
    rv = rv != 0 ? rv : make_taps(order->words, &taps, err);
    if (rv != 0) {
        return rv;
    }
    rv = child_start(order->words, "/", &vmm);
    return rv != 0 ? error_set(err, rv, "cannot start drover-vmm: %s", strerror(-rv)) : watch(order, NULL, &vmm, begun_ms, err);
}

int restore_test_start(const struct restore_test_order *order, struct error *err)
{
    struct restic_run run = {0};
    struct overlay *layer = NULL;
    struct child vmm = {0};
    char parts[128];
    size_t taps = 0;
    uint64_t begun_ms = clock_now_ms();
    int rv = sandbox_make(err);
    rv = rv != 0 ? rv : sandbox_mount_backup(order->restic, order->name, &run, parts, sizeof(parts), err);
    if (rv != 0) {
        return rv;
    }
    rv = make_taps(order->words, &taps, err);
    rv = rv != 0 ? rv : overlay_open(SANDBOX_DISKS, order->disks, order->count, parts, order->scratch, &layer, err);
    if (rv == 0) {
        rv = child_start(order->words, "/", &vmm);
        rv = rv != 0 ? error_set(err, rv, "cannot start drover-vmm: %s", strerror(-rv))
                     : watch(order, layer, &vmm, begun_ms, err);
        if (rv != 0 && overlay_failure(layer) != 0) {
            restic_mark(&run);
        }
    }
    rv = overlay_explain(layer, rv, err);
    overlay_close(layer);
    sandbox_unmount_backup(&run);
    return rv;
}

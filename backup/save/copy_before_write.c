/* SPDX-License-Identifier: Apache-2.0 */
#include "backup/save/copy_before_write.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "backup/failure.h"
#include "base/cbw_store.h"
#include "base/err.h"
#include "base/limits.h"
#include "proto/control.pb-c.h"
#include "proto/control_call.h"
#include "proto/legacy_texts.h"
#include "proto/unix_files.h"

#define WAIT_S     5 /* the guest stands until its last write is over: if that hangs, there is no backup */
#define ROOM_SHARE 2 /* of what is free: the host needs the rest */

struct copy_before_write {
    struct control_call call;
    int fd;
    struct cbw_store_layout layout;
};

/* ---- orders to the VMM ---------------------------------------------------------------- */

static int ask(struct copy_before_write *keeper, Drover__ControlRequest *request, const struct unix_files *files, struct error *err)
{
    const Drover__ControlReply *reply = NULL;
    int rv = control_call_ask(&keeper->call, request, files, &reply);
    if (rv == -ETIMEDOUT) {
        return error_set(err, rv, "cannot quiesce the VM's disks: a write to one of them hangs");
    }
    if (rv != 0) {
        return rv == DROVER_EMALFORMED ? error_set(err, rv, "unexpected reply from the VM's process")
                                       : error_refuse(err, rv, FAILURE_VM_GONE, OLD_TEXT_BACKUP_VM_GONE);
    }
    bool lost = reply->error == DROVER_EHANDEDOVER || reply->error == DROVER_EWRONGSTATE;
    return reply->error == 0 ? 0
           : lost ? error_refuse(err, reply->error, FAILURE_VM_GONE, OLD_TEXT_BACKUP_VM_GONE ": %s", reply->message)
                  : error_set(err, reply->error, "%s", reply->message);
}

/* ---- the moment ------------------------------------------------------------------------ */

static int connect_vmm(struct copy_before_write *keeper, const char *path, struct error *err)
{
    int rv = control_call_connect(&keeper->call, path, WAIT_S);
    if (rv == -ENAMETOOLONG) {
        return error_set(err, DROVER_EBADINPUT, "%s is too long for a socket path", path);
    }
    return rv == 0 ? 0 : error_refuse(err, rv, FAILURE_VM_GONE, OLD_TEXT_BACKUP_VM_GONE ": %s", strerror(-rv));
}

int copy_before_write_ask_image(const char *socket_path, const char *path, int channel, struct error *err)
{
    struct copy_before_write client = {.call = CONTROL_CALL_NONE};
    Drover__ControlReadImage order = DROVER__CONTROL_READ_IMAGE__INIT;
    Drover__ControlRequest request = DROVER__CONTROL_REQUEST__INIT;
    const struct unix_files files = {.count = 1, .fds = {channel}};
    order.path = (char *)(uintptr_t)path; /* only packed from */
    request.order_case = DROVER__CONTROL_REQUEST__ORDER_READ_IMAGE;
    request.read_image = &order;
    int rv = connect_vmm(&client, socket_path, err);
    rv = rv != 0 ? rv : ask(&client, &request, &files, err);
    control_call_done(&client.call);
    return rv != DROVER_EBADINPUT ? rv
                                  : error_set(err, rv, "cannot read image %s through a drover-vmm of an older release: "
                                                       "migrate or restart the VM", path);
}

/* Without a name: it is gone with the last who has it open. */
static int make_file(struct copy_before_write *keeper, const char *folder, uint64_t *ret_room_bytes, struct error *err)
{
    char path[LIMIT_PATH_SIZE + 32];
    struct statvfs status;
    (void)snprintf(path, sizeof(path), "%s/kept-XXXXXX", folder);
    keeper->fd = mkostemp(path, O_CLOEXEC);
    if (keeper->fd < 0 || unlink(path) != 0 || fstatvfs(keeper->fd, &status) != 0) {
        return error_set(err, -errno, "cannot create the copy-before-write file in %s: %s", folder, strerror(errno));
    }
    *ret_room_bytes = (uint64_t)status.f_bavail * status.f_frsize / ROOM_SHARE;
    return 0;
}

static int order_keep(struct copy_before_write *keeper, const struct copy_before_write_disk *disks, size_t count, uint64_t room_bytes, struct error *err)
{
    Drover__ControlKeepDisk list[CBW_STORE_DISKS_MAX], *pointers[CBW_STORE_DISKS_MAX];
    Drover__ControlKeep order = DROVER__CONTROL_KEEP__INIT;
    Drover__ControlRequest request = DROVER__CONTROL_REQUEST__INIT;
    const struct unix_files files = {.count = 1, .fds = {keeper->fd}};
    for (size_t i = 0; i < count; i++) {
        drover__control_keep_disk__init(&list[i]);
        list[i].path = (char *)(uintptr_t)disks[i].path; /* only packed from */
        list[i].size_bytes = disks[i].size_bytes;
        pointers[i] = &list[i];
    }
    order.disks = pointers;
    order.n_disks = count;
    order.room_bytes = room_bytes;
    request.order_case = DROVER__CONTROL_REQUEST__ORDER_KEEP;
    request.keep = &order;
    return ask(keeper, &request, &files, err);
}

int copy_before_write_open(const char *socket_path, const char *folder, const struct copy_before_write_disk *disks, size_t count, struct copy_before_write **ret_keeper,
                struct error *err)
{
    struct copy_before_write *keeper = calloc(1, sizeof(*keeper));
    uint64_t sizes[CBW_STORE_DISKS_MAX], room_bytes = 0;
    if (keeper == NULL) {
        return error_set(err, -ENOMEM, "out of memory");
    }
    keeper->call = CONTROL_CALL_NONE;
    keeper->fd = -1;
    for (size_t i = 0; i < count && i < CBW_STORE_DISKS_MAX; i++) {
        sizes[i] = disks[i].size_bytes;
    }
    int rv = cbw_store_layout_init(&keeper->layout, sizes, count);
    rv = rv != 0 ? error_set(err, rv, "a VM with these disks cannot be backed up while it runs") : connect_vmm(keeper, socket_path, err);
    rv = rv != 0 ? rv : make_file(keeper, folder, &room_bytes, err);
    rv = rv != 0 ? rv : order_keep(keeper, disks, count, room_bytes, err);
    if (rv != 0) {
        copy_before_write_close(keeper);
        return rv;
    }
    *ret_keeper = keeper;
    return 0;
}

int copy_before_write_mend(const struct copy_before_write *keeper, size_t disk, void *data, size_t size, uint64_t at)
{
    return disk >= keeper->layout.count ? 0 : cbw_store_mend(&keeper->layout, keeper->fd, disk, data, size, at);
}

int copy_before_write_judge(struct copy_before_write *keeper, struct error *err)
{
    Drover__ControlKept order = DROVER__CONTROL_KEPT__INIT;
    Drover__ControlRequest request = DROVER__CONTROL_REQUEST__INIT;
    const struct unix_files none = {0};
    request.order_case = DROVER__CONTROL_REQUEST__ORDER_KEPT;
    request.kept = &order;
    return ask(keeper, &request, &none, err);
}

void copy_before_write_close(struct copy_before_write *keeper)
{
    if (keeper == NULL) {
        return;
    }
    control_call_done(&keeper->call); /* which ends it at the VMM */
    if (keeper->fd >= 0) {
        (void)close(keeper->fd);
    }
    free(keeper);
}

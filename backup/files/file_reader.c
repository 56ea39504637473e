/* SPDX-License-Identifier: Apache-2.0 */
#include "backup/files/file_reader.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "backup/child.h"
#include "backup/chunks.h"
#include "backup/files/file_reader_init.h"
#include "backup/files/file_reply.h"
#include "backup/files/output_disk.h"
#include "backup/initramfs.h"
#include "backup/repository/restic.h"
#include "backup/verify/overlay.h"
#include "backup/verify/sandbox.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"

#define INITRD     SANDBOX_FOLDER "/initrd"
#define OUT        SANDBOX_FOLDER "/out"
#define CONTROL    SANDBOX_FOLDER "/control.sock"
#define MEMORY     "512M"
#define SILENCE_MS 600000 /* the longest that a slow store may take for what the VM reads next */
#define LINE_SIZE  4096u
#define PIECE_SIZE 65536u
#define WORDS_MAX  (2 * LIMIT_VM_DISKS + 32u)
#define DISK_SIZE  64u

/* ---- what it boots ----------------------------------------------------------------- */

/* "C:\Users" is below volume "C", "disk1-part2:/boot" below "disk1-part2". */
static void split(const char *path, char ret_volume[LIMIT_NAME_SIZE], char ret_path[LIMIT_PATH_SIZE])
{
    size_t length = strcspn(path, ":/\\");
    bool named = path[length] == ':' && length > 0 && length < LIMIT_NAME_SIZE;
    (void)snprintf(ret_volume, LIMIT_NAME_SIZE, "%.*s", named ? (int)length : 0, path);
    (void)snprintf(ret_path, LIMIT_PATH_SIZE, "%s", named ? path + length + 1 : path);
    for (char *at = ret_path; named && length == 1 && *at != '\0'; at++) {
        *at = *at == '\\' ? '/' : *at;
    }
}

static int add_order(struct initramfs *archive, const struct file_reader_order *order, struct error *err)
{
    static const char lvm[] = "devices { scan = \"/dev\" use_devicesfile = 0 } activation { udev_sync = 0 udev_rules = 0 } "
                              "global { thin_check_executable = \"\" }";
    char volume[LIMIT_NAME_SIZE], path[LIMIT_PATH_SIZE];
    const char *wanted = order->path[0] == '\0' ? "volumes" : order->whole ? "whole" : "look";
    split(order->path, volume, path);
    int rv = initramfs_text(archive, "order/wanted", wanted, strlen(wanted), 0600, err);
    rv = rv != 0 ? rv : initramfs_text(archive, "order/volume", volume, strlen(volume), 0600, err);
    rv = rv != 0 ? rv : initramfs_text(archive, "order/path", path, strlen(path), 0600, err);
    return rv != 0 ? rv : initramfs_text(archive, "order/lvm", lvm, strlen(lvm), 0600, err);
}

static int add_programs(struct initramfs *archive, struct error *err)
{
    static const char *const needed[] = {"sh", "blkid", "cat", "dd", "du", "find", "mkdir", "modprobe", "mount", "readlink",
                                         "rmdir", "sed", "sleep", "stat", "tail", "tar", NULL};
    static const char *const lvm[] = {"lvm", NULL}, *const ntfs[] = {"ntfs-3g", NULL}; /* without them fewer disks can be read */
    struct error missing = {0};
    int rv = initramfs_programs(archive, needed, err);
    rv = rv != 0 ? rv : initramfs_programs(archive, lvm, &missing);
    rv = rv != 0 && rv != DROVER_ENOTFOUND ? rv : initramfs_programs(archive, ntfs, &missing);
    return rv == DROVER_ENOTFOUND ? 0 : rv;
}

static int make_initrd(const struct file_reader_order *order, const char *release, struct error *err)
{
    static const char *const folders[] = {"dev", "proc", "sys", "run", "tmp"};
    static const char *const modules[] = {"virtio_pci", "virtio_blk", "dm-mod", "dm-thin-pool", "dm-snapshot", "ext4", "xfs", "btrfs", "ntfs3", "fuse",
                                          "vfat", "exfat", "nls_utf8", "nls_cp437", "nls_ascii", "nls_iso8859-1", NULL};
    static const char modprobe[] = "#!/bin/sh\nexec /bin/modprobe \"$@\"\n"; /* where the kernel looks for it */
    struct initramfs *archive = calloc(1, sizeof(*archive));
    int rv = archive != NULL ? initramfs_create(archive, INITRD, err) : error_set(err, -ENOMEM, "out of memory");
    if (rv != 0) {
        free(archive);
        return rv;
    }
    for (size_t i = 0; rv == 0 && i < sizeof(folders) / sizeof(folders[0]); i++) {
        rv = initramfs_folder(archive, folders[i], err);
    }
    rv = rv != 0 ? rv : initramfs_text(archive, "init", file_reader_init, file_reader_init_size, 0755, err);
    rv = rv != 0 ? rv : initramfs_text(archive, "sbin/modprobe", modprobe, strlen(modprobe), 0755, err);
    rv = rv != 0 ? rv : add_order(archive, order, err);
    rv = rv != 0 ? rv : add_programs(archive, err);
    rv = rv != 0 ? rv : initramfs_modules(archive, release, modules, err);
    struct error unused = {0};
    int closed = initramfs_close(archive, rv != 0 ? &unused : err);
    free(archive);
    return rv != 0 ? rv : closed;
}

/* ---- the small VM ------------------------------------------------------------------ */

static int start(const struct file_reader_order *order, struct child *ret_vmm, struct error *err)
{
    char kernel[LIMIT_PATH_SIZE], disks[LIMIT_VM_DISKS + 1][DISK_SIZE];
    struct utsname system;
    if (uname(&system) != 0) {
        return error_set(err, -errno, "cannot determine the host's kernel release");
    }
    (void)snprintf(kernel, sizeof(kernel), "/boot/vmlinuz-%s", system.release);
    const char *path = order->kernel != NULL ? order->kernel : kernel;
    if (access(path, R_OK) != 0) {
        return error_set(err, DROVER_ENOTFOUND, "cannot start the file-restore VM: %s is missing; reboot this "
                                                "host into an installed kernel, or use another host",
                         path);
    }
    int rv = make_initrd(order, system.release, err);
    if (rv != 0) {
        return rv;
    }
    const char *const initrd = INITRD, *const control = CONTROL;
    /* Processor: what emulated hosts have, too. */
    const char *words[WORDS_MAX] = {order->vmm, "--name", "files", "--memory", MEMORY, "--cpus", "1", "--cpu", "x86-64-v2", "--kernel", path,
                                    "--initrd", initrd, "--cmdline", "console=ttyS0 loglevel=3 panic=-1 edd=off cryptomgr.notests", "--serial", "stdio",
                                    "--control", control};
    size_t count = 19;
    for (size_t i = 0; i < order->count && i <= LIMIT_VM_DISKS; i++) {
        (void)snprintf(disks[i], sizeof(disks[i]), SANDBOX_DISKS "/%u,serial=%u", order->disks[i].place, order->disks[i].place);
        words[count++] = "--disk";
        words[count++] = disks[i];
    }
    words[count++] = "--disk";
    words[count++] = OUT "/" OUTPUT_DISK_NAME ",serial=out";
    rv = child_start(words, "/", ret_vmm);
    return rv == 0 ? 0 : error_set(err, rv, "cannot start drover-vmm: %s", strerror(-rv));
}

static int write_out(void *owner, const void *data, size_t size)
{
    (void)owner;
    return file_write_all(STDOUT_FILENO, data, size);
}

struct talk {
    struct file_reply answer;
    int words, data; /* where they come from */
    char line[LINE_SIZE];
    size_t length;
};

/* The guest's serial port, line by line. 1: it has ended. */
static int take_words(struct talk *talk, struct error *err)
{
    char piece[LINE_SIZE];
    ssize_t got = read(talk->words, piece, sizeof(piece));
    int rv = got <= 0 ? 1 : 0;
    for (ssize_t i = 0; rv == 0 && i < got; i++) {
        if (piece[i] == '\n') {
            talk->line[talk->length] = '\0';
            talk->length = 0;
            rv = file_reply_word(&talk->answer, talk->line, err);
        } else if (piece[i] != '\r' && talk->length < sizeof(talk->line) - 1) {
            talk->line[talk->length++] = piece[i];
        }
    }
    return rv;
}

static int take_data(struct talk *talk, struct error *err)
{
    static char piece[PIECE_SIZE]; /* this process does one thing */
    ssize_t got = read(talk->data, piece, sizeof(piece));
    return got > 0 ? file_reply_data(&talk->answer, piece, (size_t)got, err) : error_set(err, -EIO, "cannot read the data from the file-restore VM");
}

/* What is there of the data goes before the words: all of them have come when it says that it is over. Before it says what they are,
 * they wait. */
static int listen_to(struct talk *talk, struct error *err)
{
    int rv = 0;
    while (rv == 0) {
        struct pollfd waits[] = {{.fd = talk->words, .events = POLLIN},
                                 {.fd = talk->answer.kind != FILE_REPLY_NONE ? talk->data : -1, .events = POLLIN}};
        int ready = poll(waits, 2, talk->answer.over ? 0 : SILENCE_MS);
        if (ready < 0 && errno != EINTR) {
            return error_set(err, -errno, "cannot read from the file-restore VM: %s", strerror(errno));
        }
        if ((waits[1].revents & POLLIN) != 0) {
            rv = take_data(talk, err);
        } else if (talk->answer.over) {
            return file_reply_end(&talk->answer, err);
        } else if (ready == 0) {
            return error_set(err, DROVER_ETIMEDOUT2, "the file-restore VM has not responded for %d minutes", SILENCE_MS / 60000);
        } else if (waits[0].revents != 0) {
            rv = take_words(talk, err);
        }
    }
    return rv;
}

static int talk_with(const struct file_reader_order *order, int data, struct error *err)
{
    struct child vmm = {0};
    char said[ERROR_TEXT_SIZE / 2];
    int rv = start(order, &vmm, err);
    if (rv != 0) {
        return rv;
    }
    struct talk *talk = calloc(1, sizeof(*talk));
    if (talk != NULL) {
        /* NOLINTNEXTLINE(clang-analyzer-core.NonNullParamChecker): error_set() in start() never returns 0 */
        *talk = (struct talk){.answer = {.write = write_out, .path = order->path}, .words = fileno(vmm.output), .data = data};
        file_reply_init(&talk->answer);
        rv = listen_to(talk, err);
        file_reply_done(&talk->answer);
        free(talk);
    }
    process_kill(&vmm.process, SIGKILL); /* nothing of it is kept */
    (void)child_end(&vmm, said, sizeof(said));
    said[strcspn(said, "\r\n")] = '\0';
    return rv != 1 ? rv : error_set(err, -EIO, "the file-restore VM exited: %s", said[0] != '\0' ? said : "no output");
}

int file_reader_run(const struct file_reader_order *order, struct error *err)
{
    struct restic_run run = {0};
    struct overlay *layer = NULL;
    struct output_disk *output_disk = NULL;
    char parts[128];
    int data = -1;
    int rv = sandbox_make(err);
    rv = rv != 0 ? rv : sandbox_mount_backup(order->restic, order->name, &run, parts, sizeof(parts), err);
    if (rv != 0) {
        return rv;
    }
    if (mkdir(OUT, 0711) != 0) {
        rv = error_set(err, -errno, "cannot create %s: %s", OUT, strerror(errno));
    }
    rv = rv != 0 ? rv : overlay_open(SANDBOX_DISKS, order->disks, order->count, parts, order->scratch, &layer, err);
    rv = rv != 0 ? rv : output_disk_open(OUT, &output_disk, &data, err);
    rv = rv != 0 ? rv : talk_with(order, data, err);
    rv = overlay_explain(layer, rv, err);
    if (rv != 0 && layer != NULL && overlay_failure(layer) != 0) {
        restic_mark(&run);
        rv = error_set(err, overlay_failure(layer), "cannot read the backup: %s", strerror(-overlay_failure(layer)));
    }
    output_disk_close(output_disk);
    overlay_close(layer);
    sandbox_unmount_backup(&run);
    return rv;
}

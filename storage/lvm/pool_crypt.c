/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The file NOTE_NAME is a LUKS header without data. That it is there says that the host has a key, and it tells a wrong key from the right
 * one while no device is there. Its UUID is in the label of each of the host's devices, by which they are found under any name. Each
 * device has a whole header of its own, so cryptsetup opens it on any machine.
 */
#include "storage/lvm/pool_crypt.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <linux/keyctl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/device_map.h"
#include "base/err.h"
#include "base/file.h"
#include "base/formats/key_text.h"
#include "storage/tool_run.h"

#define NOTE_NAME    "encrypted"
#define MAPPED       "drover_crypt_" /* not "drover-": LVM and udev are told to leave those alone */
#define LABEL        "drover-"
#define LABEL_SIZE   48u
#define PATH_SIZE    600u
#define TOOL_MS      120000u
#define BLOCK_BYTES  4096u
#define DEVICES_ONCE 64u /* that one blkid looks at */

/* ---- the key ---- */

static void note_path(const char *folder, char ret_path[PATH_SIZE])
{
    (void)snprintf(ret_path, PATH_SIZE, "%s/" NOTE_NAME, folder);
}

/* Root's keyring outlasts droverd, and is never swapped out. A service may read from it only what it has linked. */
static void reach_keyring(const char *folder, char ret_name[PATH_SIZE])
{
    (void)snprintf(ret_name, PATH_SIZE, "drover:%s", folder);
    (void)syscall(SYS_keyctl, KEYCTL_LINK, KEY_SPEC_USER_KEYRING, KEY_SPEC_PROCESS_KEYRING); /* the next call fails */
}

static bool recall_key(const char *folder, char ret_key[KEY_TEXT_SIZE])
{
    char name[PATH_SIZE];
    reach_keyring(folder, name);
    memset(ret_key, 0, KEY_TEXT_SIZE);
    long id = syscall(SYS_keyctl, KEYCTL_SEARCH, KEY_SPEC_USER_KEYRING, "user", name, 0);
    long size = id < 0 ? 0 : syscall(SYS_keyctl, KEYCTL_READ, id, ret_key, (size_t)KEY_TEXT_SIZE - 1);
    return size > 0 && size < (long)KEY_TEXT_SIZE;
}

static int remember_key(const char *folder, const char *key, struct error *err)
{
    char name[PATH_SIZE];
    reach_keyring(folder, name);
    return syscall(SYS_add_key, "user", name, key, strlen(key), KEY_SPEC_USER_KEYRING) >= 0
               ? 0
               : error_set(err, -EIO, "cannot add the key to the kernel keyring: %s", strerror(errno));
}

bool pool_crypt_has_key(const char *folder)
{
    char path[PATH_SIZE];
    note_path(folder, path);
    return access(path, F_OK) == 0 || errno != ENOENT; /* in doubt nothing is plain */
}

bool pool_crypt_lacks_key(const char *folder)
{
    char key[KEY_TEXT_SIZE];
    bool lacks = pool_crypt_has_key(folder) && !recall_key(folder, key);
    explicit_bzero(key, sizeof(key));
    return lacks;
}

/* ---- cryptsetup ---- */

/* Never -ENOENT, which says to the engine that this host keeps no disks. */
static int run(const char *const arguments[], const char *key, char *text, size_t size, struct error *err)
{
    int error = tool_run_fed(arguments, key, TOOL_MS, text, size, err);
    return error == -ENOENT
               ? error_set(err, DROVER_EWRONGSTATE, "%s is missing on this host: apt install cryptsetup-bin util-linux",
                           arguments[0])
               : error;
}

#define CRYPTSETUP(key, err, ...) run((const char *const[]){"cryptsetup", "-q", __VA_ARGS__, NULL}, key, NULL, 0, err)

/* A chosen key may be guessed, so each try takes time and 128 MiB, which a host that is full of VMs still has. */
static int format(const char *device, const char *key, int sector_bytes, struct error *err)
{
    char sector[32], offset[32];
    bool made = key_text_is_made(key);
    (void)snprintf(sector, sizeof(sector), "--sector-size=%d", sector_bytes);
    (void)snprintf(offset, sizeof(offset), "--offset=%u", POOL_CRYPT_HEAD_BYTES / 512u);
    return CRYPTSETUP(key, err, "luksFormat", "--type=luks2", "--cipher=aes-xts-plain64", "--key-size=512",
                      "--key-file=-", sector, offset, device, made ? "--pbkdf=pbkdf2" : "--pbkdf=argon2id",
                      made ? "--pbkdf-force-iterations=1000" : "--pbkdf-force-iterations=4",
                      made ? NULL : "--pbkdf-memory=131072");
}

static int make_note(const char *folder, const char *key, struct error *err)
{
    char path[PATH_SIZE], fresh[PATH_SIZE + 8];
    note_path(folder, path);
    (void)snprintf(fresh, sizeof(fresh), "%s.new", path);
    CLEANUP(cleanup_fd) int fd = open(fresh, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0 || ftruncate(fd, (off_t)2 * POOL_CRYPT_HEAD_BYTES) != 0) {
        return error_set(err, -EIO, "%s: %s", fresh, strerror(errno));
    }
    int error = format(fresh, key, 512, err);
    error = error != 0 ? error : remember_key(folder, key, err); /* first: the host is not locked for a moment */
    if (error == 0 && (fsync(fd) != 0 || rename(fresh, path) != 0 || file_sync_folder(folder) != 0)) {
        error = error_set(err, -EIO, "%s: %s", path, strerror(errno));
    }
    (void)unlink(fresh); /* gone, if all went well */
    return error;
}

int pool_crypt_begin(const char *folder, const char *key, struct error *err)
{
    if (pool_crypt_has_key(folder)) {
        return pool_crypt_unlock(folder, key, err);
    }
    if (access("/sys/module/dm_crypt", F_OK) != 0 &&
        tool_run((const char *const[]){"modprobe", "dm_crypt", NULL}, TOOL_MS, NULL, 0, err) != 0) {
        return error_set(err, DROVER_EWRONGSTATE,
                         "this host's kernel has no dm_crypt: boot Debian's kernel (package linux-image-amd64)");
    }
    return make_note(folder, key, err);
}

int pool_crypt_unlock(const char *folder, const char *key, struct error *err)
{
    char path[PATH_SIZE];
    if (!pool_crypt_has_key(folder)) {
        return error_set(err, DROVER_EWRONGSTATE, "this host's storage is not encrypted and needs no key");
    }
    note_path(folder, path);
    int error = CRYPTSETUP(key, err, "open", "--test-passphrase", "--key-file=-", path);
    if (error != 0 && strstr(err->text, "No key available") != NULL) {
        return error_set(err, DROVER_EBADINPUT,
                         "incorrect key for the host's storage: enter the key that it was encrypted with");
    }
    return error != 0 ? error : remember_key(folder, key, err);
}

/* ---- above and below ---- */

/* The device mapper's name of "dm-3"; "": it is none of its devices. */
static void mapped_name(const char *kernel_name, char *ret_name, size_t size)
{
    char path[PATH_SIZE];
    (void)snprintf(path, sizeof(path), "/sys/class/block/%s/dm/name", kernel_name);
    ssize_t got = file_read_text(path, ret_name, size);
    ret_name[got > 0 ? got - 1 : 0] = '\0'; /* without the line's end */
}

static void device_path(const char *kernel_name, char ret_path[POOL_CRYPT_PATH_SIZE])
{
    char name[POOL_CRYPT_PATH_SIZE / 2];
    mapped_name(kernel_name, name, sizeof(name));
    (void)snprintf(ret_path, POOL_CRYPT_PATH_SIZE, "/dev/%s%.200s", name[0] != '\0' ? "mapper/" : "",
                   name[0] != '\0' ? name : kernel_name);
    for (char *at = ret_path; name[0] == '\0' && (at = strchr(at, '!')) != NULL; at++) {
        *at = '/'; /* as sysfs writes "cciss/c0d0" */
    }
}

/* The first of a device's "holders" or "slaves". */
static bool neighbour(const char *device, const char *side, char ret_path[POOL_CRYPT_PATH_SIZE])
{
    char path[PATH_SIZE];
    struct stat info;
    if (stat(device, &info) != 0 || !S_ISBLK(info.st_mode)) {
        return false;
    }
    (void)snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/%s", major(info.st_rdev), minor(info.st_rdev), side);
    DIR *names = opendir(path);
    if (names == NULL) {
        return false;
    }
    const struct dirent *entry = readdir(names);
    while (entry != NULL && entry->d_name[0] == '.') {
        entry = readdir(names);
    }
    bool found = entry != NULL;
    if (found) {
        device_path(entry->d_name, ret_path);
    }
    (void)closedir(names);
    return found;
}

static bool begins(const char *text, const char *beginning)
{
    return strncmp(text, beginning, strlen(beginning)) == 0;
}

const char *pool_crypt_above(const char *device, char ret_path[POOL_CRYPT_PATH_SIZE])
{
    return neighbour(device, "holders", ret_path) && begins(ret_path, "/dev/mapper/" MAPPED) ? ret_path : device;
}

const char *pool_crypt_below(const char *device, char ret_path[POOL_CRYPT_PATH_SIZE])
{
    char path[POOL_CRYPT_PATH_SIZE];
    if (begins(device, "/dev/dm-")) {
        device_path(device + strlen("/dev/"), path);
    } else {
        (void)snprintf(path, sizeof(path), "%s", device);
    }
    return begins(path, "/dev/mapper/" MAPPED) && neighbour(device, "slaves", ret_path) ? ret_path : device;
}

/* ---- devices ---- */

/* One process at a time opens and closes devices: while it has this. */
struct keyed {
    int lock;
    char key[KEY_TEXT_SIZE], label[LABEL_SIZE];
};

static void keyed_done(struct keyed *keyed)
{
    cleanup_fd(&keyed->lock);
    explicit_bzero(keyed->key, sizeof(keyed->key));
}

static int lock_note(const char *folder, int *ret_lock, struct error *err)
{
    /* Not the note itself, which cryptsetup locks. */
    char path[PATH_SIZE];
    (void)snprintf(path, sizeof(path), "%s/" NOTE_NAME ".lock", folder);
    *ret_lock = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    return *ret_lock >= 0 && flock(*ret_lock, LOCK_EX) == 0 ? 0 : error_set(err, -EIO, "%s: %s", path, strerror(errno));
}

static int keyed_init(struct keyed *keyed, const char *folder, struct error *err)
{
    char path[PATH_SIZE], uuid[40] = "";
    if (!recall_key(folder, keyed->key)) {
        return error_set(err, DROVER_EWRONGSTATE, "the host's storage is locked: drover storage unlock");
    }
    note_path(folder, path);
    int error = lock_note(folder, &keyed->lock, err);
    error = error != 0
                ? error
                : run((const char *const[]){"cryptsetup", "luksUUID", path, NULL}, NULL, uuid, sizeof(uuid), err);
    (void)snprintf(keyed->label, sizeof(keyed->label), LABEL "%.36s", uuid);
    return error;
}

static int open_one(const struct keyed *keyed, const char *device, const char *uuid, struct error *err)
{
    char name[64];
    struct device_map_info info;
    struct error said = {0};
    (void)snprintf(name, sizeof(name), MAPPED "%.36s", uuid);
    if (device_map_info(name, &info) == 0) {
        return 0; /* by another way to the same device */
    }
    int error = CRYPTSETUP(keyed->key, &said, "open", "--type=luks2", "--allow-discards", "--key-file=-", device, name);
    return error != 0 ? error_set(err, error, "cannot unlock %s (if it has failed, unplug it): %s", device, said.text)
                      : 0;
}

struct batch {
    char paths[DEVICES_ONCE][POOL_CRYPT_PATH_SIZE];
    size_t count;
};

/* Those of them that are this host's. blkid says "DEVNAME=...", and "UUID=..." below. */
static int open_batch(const struct keyed *keyed, struct batch *batch, struct error *err)
{
    enum { FIXED = 6 };
    char token[LABEL_SIZE + 32], text[DEVICES_ONCE * POOL_CRYPT_PATH_SIZE], *next = NULL;
    const char *arguments[FIXED + DEVICES_ONCE + 1] = {
        "blkid", "--cache-file=/dev/null", "--output=export", "--match-tag=UUID", "--no-encoding", token};
    const char *device = "";
    (void)snprintf(token, sizeof(token), "--match-token=LABEL=%s", keyed->label);
    for (size_t i = 0; i < batch->count; i++) {
        arguments[FIXED + i] = batch->paths[i];
    }
    text[0] = '\0';
    int error = batch->count > 0 ? run(arguments, NULL, text, sizeof(text), err) : 0;
    batch->count = 0;
    if (error == -EIO) { /* none is */
        *err = (struct error){0};
        error = 0;
    }
    for (const char *line = strtok_r(text, "\n", &next); error == 0 && line != NULL;
         line = strtok_r(NULL, "\n", &next)) {
        if (begins(line, "DEVNAME=")) {
            device = line + strlen("DEVNAME=");
        } else if (begins(line, "UUID=")) {
            error = open_one(keyed, device, line + strlen("UUID="), err);
        }
    }
    return error;
}

/* Not guests' disks, which may be frozen; nor what is below another device, as the paths of a multipath device are. */
static bool may_be_ours(const char *path)
{
    char above[POOL_CRYPT_PATH_SIZE];
    struct stat info;
    return !begins(path, "/dev/drbd") && !begins(path, "/dev/mapper/drover-") && !begins(path, "/dev/mapper/" MAPPED) &&
           !begins(path, "/dev/rbd") && !begins(path, "/dev/sr") && !begins(path, "/dev/fd") &&
           stat(path, &info) == 0 &&
           device_map_bytes(major(info.st_rdev), minor(info.st_rdev)) > POOL_CRYPT_HEAD_BYTES &&
           !neighbour(path, "holders", above);
}

/* One whose device has died holds that one's name, and its own, which the device needs if it comes back. */
static void close_if_dead(void *owner, const char *name)
{
    char path[POOL_CRYPT_PATH_SIZE];
    _Alignas(BLOCK_BYTES) char block[BLOCK_BYTES];
    struct device_map_info info;
    struct error unused; /* the next time */
    (void)owner;
    if (device_map_info(name, &info) != 0 || info.open_count > 0) {
        return;
    }
    (void)snprintf(path, sizeof(path), "/dev/dm-%u", info.minor);
    int fd = open(path, O_RDONLY | O_DIRECT | O_CLOEXEC);
    bool dead = fd >= 0 && pread(fd, block, sizeof(block), 0) != (ssize_t)sizeof(block);
    cleanup_fd(&fd);
    if (dead) {
        (void)CRYPTSETUP(NULL, &unused, "close", name);
    }
}

int pool_crypt_open(const char *folder, struct error *err)
{
    CLEANUP(keyed_done) struct keyed keyed = {.lock = -1};
    struct batch batch = {.count = 0};
    if (!pool_crypt_has_key(folder)) {
        return 0;
    }
    int error = keyed_init(&keyed, folder, err);
    if (error != 0) {
        return error;
    }
    (void)device_map_each(MAPPED, close_if_dead, NULL); /* no device mapper yet: none */
    DIR *all = opendir("/sys/class/block");
    if (all == NULL) {
        return error_set(err, -EIO, "/sys/class/block: %s", strerror(errno));
    }
    const struct dirent *entry = NULL;
    while (error == 0 && (entry = readdir(all)) != NULL) {
        device_path(entry->d_name, batch.paths[batch.count]);
        batch.count += entry->d_name[0] != '.' && may_be_ours(batch.paths[batch.count]);
        error = batch.count == DEVICES_ONCE ? open_batch(&keyed, &batch, err) : 0;
    }
    (void)closedir(all);
    return error != 0 ? error : open_batch(&keyed, &batch, err);
}

int pool_crypt_check_unused(const char *device, struct error *err)
{
    char text[1024], above[POOL_CRYPT_PATH_SIZE];
    if (pool_crypt_above(device, above) != device) {
        return 0;
    }
    int error = run((const char *const[]){"wipefs", "--noheadings", "--output", "TYPE,LABEL", device, NULL}, NULL, text,
                    sizeof(text), err);
    return error == 0 && strstr(text, "crypto_LUKS") != NULL && strstr(text, LABEL) != NULL
               ? error_set(err, DROVER_EINUSE, "%s holds encrypted disks that this host has not unlocked", device)
               : error;
}

int pool_crypt_seal(const char *folder, const char *device, struct error *err)
{
    CLEANUP(keyed_done) struct keyed keyed = {.lock = -1};
    struct batch batch = {.count = 1};
    char above[POOL_CRYPT_PATH_SIZE];
    int sector_bytes = 0;
    if (!pool_crypt_has_key(folder) || pool_crypt_above(device, above) != device) {
        return 0;
    }
    /* cryptsetup would choose 4096 for a 512e disk: guests write single sectors, and LVM mixes no sizes. */
    int fd = open(device, O_RDONLY | O_CLOEXEC);
    int error = fd < 0 || ioctl(fd, BLKSSZGET, &sector_bytes) != 0
                    ? error_set(err, -EIO, "%s: %s", device, strerror(errno))
                    : 0;
    cleanup_fd(&fd);
    error = error != 0 ? error : keyed_init(&keyed, folder, err);
    error = error != 0 ? error : format(device, keyed.key, sector_bytes, err);
    /* Only now: a power cut leaves no device with the label that the key does not open. */
    error = error != 0 ? error : CRYPTSETUP(NULL, err, "config", "--label", keyed.label, device);
    (void)snprintf(batch.paths[0], sizeof(batch.paths[0]), "%s", device);
    error = error != 0 ? error : open_batch(&keyed, &batch, err);
    return error == 0 && pool_crypt_above(device, above) == device
               ? error_set(err, -EIO, "cannot open %s after encrypting it: see `dmesg`", device)
               : error;
}

int pool_crypt_release(const char *folder, const char *device, struct error *err)
{
    char above[POOL_CRYPT_PATH_SIZE];
    CLEANUP(cleanup_fd) int lock = -1;
    if (pool_crypt_above(device, above) == device) {
        return 0;
    }
    int error = lock_note(folder, &lock, err);
    error = error != 0 ? error : CRYPTSETUP(NULL, err, "close", above + strlen("/dev/mapper/"));
    return error != 0 ? error
                      : run((const char *const[]){"wipefs", "--quiet", "--all", device, NULL}, NULL, NULL, 0, err);
}

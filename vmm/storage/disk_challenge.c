/* SPDX-License-Identifier: Apache-2.0 */
/* The same disk on both hosts, or another one. */
#include "vmm/storage/disk_challenge.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdalign.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/id.h"
#include "migration/wire/crc32c.h"
#include "vmm/host/write_route.h"
#include "vmm/storage/disk_identity.h"
#include "vmm/storage/storage.h"
#include "vmm/storage/storage_chain.h"

#define FILES_MAX    128u /* what is beyond is not compared */
#define SAMPLE_SIZE  4096u
#define SAMPLE_COUNT 16u
#define SAMPLE_HEAD  8u /* a CD-ROM's description is here */
/* Bytes that no file is long enough for, so that nobody else locks them. */
#define MARK_FIRST (UINT64_C(1) << 61)

struct file {
    char *path; /* for people */
    bool writable;
    bool carried; /* its content moves along: another file is as good */
    char identity[DISK_IDENTITY_SIZE];
    int fd;        /* -1: words are enough, or it can't be read */
    bool markable; /* a file that other hosts may have, too */
    bool missing;  /* there was none when the VMM started */
    bool is_new;   /* where the guest comes from, there is none, or none any more */
    bool leaves;   /* where it goes next, there is none */
    bool first;    /* of a disk of the VM */
    unsigned disc; /* in CD-ROM drive number disc - 1; 0: it is no disc */
    uint64_t mark; /* the byte that is locked; 0: none */
    Drover__LateCause late_cause;
    uint32_t samples[SAMPLE_COUNT];
    Drover__MachineDisk message;
    Drover__FoundDisk found;
};

struct disk_challenge {
    unsigned count;
    struct file files[FILES_MAX];
    Drover__MachineDisk *messages[FILES_MAX];
    unsigned found_count;
    Drover__FoundDisk *found[FILES_MAX];
};

struct disk_challenge *disk_challenge_create(void)
{
    return calloc(1, sizeof(struct disk_challenge));
}

void disk_challenge_free(struct disk_challenge *proof)
{
    for (unsigned i = 0; proof != NULL && i < proof->count; i++) {
        free(proof->files[i].path);
        cleanup_fd(&proof->files[i].fd);
    }
    free(proof);
}

/* ---- what is there -------------------------------------------------------- */

/* Past this host's cache, which may be older than what another host wrote. */
static void file_open(struct file *file, enum disk_identity_kind kind)
{
    struct stat st;

    if (stat(file->path, &st) < 0 || !(S_ISREG(st.st_mode) || S_ISBLK(st.st_mode))) {
        return;
    }
    file->markable = S_ISREG(st.st_mode) && kind != DISK_IDENTITY_HOST;
    file->fd = open(file->path, O_RDONLY | O_DIRECT | O_NONBLOCK | O_CLOEXEC);
    if (file->fd < 0) {
        file->fd = open(file->path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    }
}

static int file_add(struct disk_challenge *proof, const char *path, bool writable)
{
    struct file *file = &proof->files[proof->count];
    enum disk_identity_kind kind;

    if (proof->count == FILES_MAX) {
        return 0;
    }
    *file = (struct file){.path = strdup(path), .writable = writable, .fd = -1};
    if (file->path == NULL) {
        return -ENOMEM;
    }
    file->missing = access(path, F_OK) < 0 && errno == ENOENT && !storage_is_remote(path);
    kind = disk_identity_find(path, file->identity);
    if (!writable || kind == DISK_IDENTITY_UNKNOWN || kind == DISK_IDENTITY_SERVER) {
        file_open(file, kind);
    }
    if (kind != DISK_IDENTITY_UNKNOWN) {
        drover__found_disk__init(&file->found);
        file->found.path = file->path;
        file->found.identity = file->identity;
        file->found.writable = writable;
        proof->found[proof->found_count++] = &file->found;
    }
    proof->count++;
    return 0;
}

static Drover__LateCause late_cause_of(const struct file *file, enum write_route_writer writer)
{
    if (!file->writable) {
        return DROVER__LATE_CAUSE__LATE_NONE;
    }
    if (!storage_is_remote(file->path)) {
        return write_route_judge("", file->path, writer);
    }
    /* The connection to a server is aborted, but a server on this host, which has no identity, may be a proxy. */
    return file->identity[0] == '\0' ? DROVER__LATE_CAUSE__LATE_LOCAL_NBD : DROVER__LATE_CAUSE__LATE_NONE;
}

static int disk_add(struct disk_challenge *proof, const struct storage_disk *disk)
{
    CLEANUP(storage_chain_done) struct storage_chain chain = {0};
    struct storage_disk image = *disk;
    int ret = 0;

    image.key = NULL; /* a wrong one opens nothing */
    if (storage_is_remote(disk->path) ||
        !storage_needs_daemon(disk->path, disk->format) ||
        storage_chain_find(&image, &chain, NULL) < 0 || chain.count == 0) {
        return file_add(proof, disk->path, !disk->read_only);
    }
    for (unsigned i = 0; ret == 0 && i < chain.count; i++) {
        ret = file_add(proof, chain.files[i].path, chain.files[i].writable);
    }
    return ret;
}

int disk_challenge_add(struct disk_challenge *proof, const struct storage_disk *disk)
{
    unsigned index = proof->count;
    int ret = disk_add(proof, disk);

    if (proof->count > index) {
        proof->files[index].first = true;
    }
    for (; index < proof->count; index++) {
        bool daemon = storage_needs_daemon(disk->path, disk->format);
        proof->files[index].late_cause =
            late_cause_of(&proof->files[index], daemon ? WRITE_ROUTE_DAEMON : WRITE_ROUTE_DIRECT);
    }
    return ret;
}

/* Files have moved, and what points into them. */
static void found_renew(struct disk_challenge *proof)
{
    proof->found_count = 0;
    for (unsigned i = 0; i < proof->count; i++) {
        struct file *file = &proof->files[i];

        if (file->found.path != NULL) {
            file->found.identity = file->identity;
            proof->found[proof->found_count++] = &file->found;
        }
    }
}

int disk_challenge_insert(struct disk_challenge *proof, const struct disk_challenge_file *disk, int fd)
{
    CLEANUP(cleanup_fd) int own = fd;
    struct file file = {.fd = -1, .writable = disk->writable, .markable = disk->markable, .first = true};
    unsigned at = proof->count, followers = disk->followers;

    if (proof->count == FILES_MAX) {
        return 0;
    }
    file.path = strdup(disk->path);
    if (file.path == NULL) {
        return -ENOMEM;
    }
    (void)snprintf(file.identity, sizeof(file.identity), "%s", disk->identity); /* another text is another disk */
    while (at > 0 && (proof->files[at - 1].disc != 0 || proof->files[at - 1].carried)) {
        at--;
    }
    for (; at > 0 && followers > 0; at--) {
        followers -= proof->files[at - 1].first && !proof->files[at - 1].leaves;
    }
    memmove(&proof->files[at + 1], &proof->files[at], (proof->count - at) * sizeof(file));
    file.fd = take_fd(&own);
    file.late_cause = disk->writable ? disk->late_cause : DROVER__LATE_CAUSE__LATE_NONE;
    proof->files[at] = file;
    proof->count++;
    found_renew(proof);
    return 0;
}

/* The files of the disk are those from the one returned to before *ret_end; none: both are proof->count. */
static unsigned disk_files(const struct disk_challenge *proof, const char *path, unsigned *ret_end)
{
    unsigned at = 0, end;

    while (at < proof->count && !(proof->files[at].first && strcmp(proof->files[at].path, path) == 0)) {
        at++;
    }
    for (end = at + (at < proof->count); end < proof->count && !proof->files[end].first &&
                                         proof->files[end].disc == 0 && !proof->files[end].carried;) {
        end++;
    }
    *ret_end = end;
    return at;
}

void disk_challenge_source_has(struct disk_challenge *proof, const char *path, bool has)
{
    unsigned end;

    for (unsigned i = disk_files(proof, path, &end); i < end; i++) {
        proof->files[i].is_new = !has;
    }
}

void disk_challenge_remove(struct disk_challenge *proof, const char *path)
{
    unsigned end, at = disk_files(proof, path, &end);

    for (unsigned i = at; i < end; i++) {
        free(proof->files[i].path);
        cleanup_fd(&proof->files[i].fd);
    }
    memmove(&proof->files[at], &proof->files[end], (proof->count - end) * sizeof(proof->files[0]));
    proof->count -= end - at;
    found_renew(proof);
}

int disk_challenge_add_new(struct disk_challenge *proof, const struct storage_disk *disk)
{
    unsigned index = proof->count;
    int ret = disk_challenge_add(proof, disk);

    for (; index < proof->count; index++) {
        proof->files[index].is_new = true;
    }
    return ret;
}

int disk_challenge_add_leaving(struct disk_challenge *proof, const struct storage_disk *disk)
{
    unsigned index = proof->count;
    int ret = disk_challenge_add(proof, disk);

    for (; index < proof->count; index++) {
        proof->files[index].leaves = true;
    }
    return ret;
}

void disk_challenge_forget_leaving(struct disk_challenge *proof)
{
    for (unsigned i = 0; i < proof->count; i++) {
        if (proof->files[i].leaves) {
            cleanup_fd(&proof->files[i].fd);
            proof->files[i].fd = -1;
            proof->files[i].late_cause = DROVER__LATE_CAUSE__LATE_NONE;
        }
    }
}

int disk_challenge_add_carried(struct disk_challenge *proof, const char *path)
{
    unsigned index = proof->count;
    int ret = file_add(proof, path, true);

    if (ret == 0 && proof->count > index) {
        proof->files[index].carried = true;
        proof->files[index].late_cause = late_cause_of(&proof->files[index], WRITE_ROUTE_DIRECT);
    }
    return ret;
}

int disk_challenge_add_disc(struct disk_challenge *proof, unsigned drive, const char *path)
{
    unsigned index = proof->count;
    int ret = file_add(proof, path, false);

    if (ret == 0 && proof->count > index) {
        proof->files[index].disc = drive + 1;
    }
    return ret;
}

static void found_forget(struct disk_challenge *proof, const struct file *file)
{
    unsigned left = 0;

    for (unsigned i = 0; i < proof->found_count; i++) {
        if (proof->found[i] != &file->found) {
            proof->found[left++] = proof->found[i];
        }
    }
    proof->found_count = left;
}

int disk_challenge_change_disc(struct disk_challenge *proof, unsigned drive, const char *path, int fd)
{
    CLEANUP(cleanup_fd) int own = fd;
    struct file *file = proof->files;
    char *copy = strdup(path);

    while (file < proof->files + proof->count && file->disc != drive + 1) {
        file++;
    }
    if (copy == NULL || file == proof->files + proof->count) {
        free(copy);
        return copy == NULL ? -ENOMEM : 0; /* beyond FILES_MAX nothing is compared */
    }
    found_forget(proof, file);
    free(file->path);
    cleanup_fd(&file->fd); /* and its mark */
    /* Its content tells, as its name can't be looked up from a jail. */
    *file = (struct file){.path = copy, .fd = take_fd(&own), .disc = drive + 1};
    file->missing = file->fd < 0;
    return 0;
}

Drover__FoundDisk **disk_challenge_found(struct disk_challenge *proof, size_t *ret_count)
{
    *ret_count = proof->found_count;
    return proof->found;
}

void disk_challenge_late_writes(const struct disk_challenge *proof, Drover__LateWrites *ret_late)
{
    drover__late_writes__init(ret_late);
    for (unsigned i = 0; i < proof->count; i++) {
        if (proof->files[i].late_cause != DROVER__LATE_CAUSE__LATE_NONE) {
            ret_late->cause = proof->files[i].late_cause;
            ret_late->path = proof->files[i].path;
            return;
        }
    }
}

/* ---- samples -------------------------------------------------------------- */

static uint64_t file_size(const struct file *file)
{
    off_t size = file->fd < 0 ? 0 : lseek(file->fd, 0, SEEK_END);

    return size < 0 ? 0 : (uint64_t)size;
}

/* One of a file that is `size` long where the guest comes from. */
static int sample_read(const struct file *file, uint64_t size, unsigned index,
                       uint32_t *ret_sample)
{
    alignas(SAMPLE_SIZE) uint8_t data[SAMPLE_SIZE] = {0};
    uint64_t blocks = (size + SAMPLE_SIZE - 1) / SAMPLE_SIZE;
    uint64_t block = (blocks - 1) * index / (SAMPLE_COUNT - 1);
    ssize_t got;

    if (index == 1 && blocks > SAMPLE_HEAD) {
        block = SAMPLE_HEAD;
    }
    got = pread(file->fd, data, sizeof(data), (off_t)(block * SAMPLE_SIZE));
    if (got <= 0) {
        return got < 0 ? -errno : DROVER_ENOTFOUND;
    }
    *ret_sample = crc32c_pick()(0, data, sizeof(data));
    return 0;
}

static bool samples_take(const struct file *file, uint64_t size,
                         uint32_t ret_samples[SAMPLE_COUNT])
{
    for (unsigned i = 0; i < SAMPLE_COUNT; i++) {
        if (size == 0 || sample_read(file, size, i, &ret_samples[i]) < 0) {
            return false;
        }
    }
    return true;
}

/* ---- the source ----------------------------------------------------------- */

static bool is_gone(const struct file *file)
{
    struct stat st;

    return file->missing || (file->fd >= 0 && fstat(file->fd, &st) == 0 && st.st_nlink == 0);
}

static int mark_lock(int fd, uint64_t mark, short type)
{
    struct flock range = {
        .l_type = type, .l_whence = SEEK_SET, .l_start = (off_t)mark, .l_len = 1};

    return fcntl(fd, F_OFD_SETLK, &range) < 0 ? -errno : 0;
}

static void mark_set(struct file *file)
{
    uint64_t number = 0;

    if (!file->markable || file->fd < 0 || id_random_bytes(&number, sizeof(number)) < 0) {
        return;
    }
    number = MARK_FIRST | (number & (MARK_FIRST - 1));
    if (mark_lock(file->fd, number, F_RDLCK) == 0) {
        file->mark = number;
    }
}

void disk_challenge_unlock(struct disk_challenge *proof)
{
    for (unsigned i = 0; i < proof->count; i++) {
        struct file *file = &proof->files[i];

        if (file->mark != 0) {
            (void)mark_lock(file->fd, file->mark, F_UNLCK); /* it is held */
            file->mark = 0;
        }
    }
}

void disk_challenge_say(struct disk_challenge *proof, Drover__MachineConfig *machine)
{
    unsigned count = 0;

    disk_challenge_unlock(proof);
    for (unsigned i = 0; i < proof->count; i++) {
        struct file *file = &proof->files[i];
        Drover__MachineDisk *message = &file->message;

        if (file->leaves) {
            continue;
        }
        mark_set(file);
        drover__machine_disk__init(message);
        message->identity = file->identity;
        message->writable = file->writable;
        message->mark = file->mark;
        message->gone = is_gone(file);
        message->size_bytes = file_size(file);
        if (samples_take(file, message->size_bytes, file->samples)) {
            message->samples = file->samples;
            message->n_samples = SAMPLE_COUNT;
        }
        proof->messages[count++] = message;
    }
    machine->disks = proof->messages;
    machine->n_disks = count;
}

/* ---- the target ----------------------------------------------------------- */

enum verdict { SAME, OTHER, UNSURE };

static bool mark_seen(const struct file *file, uint64_t mark)
{
    struct flock range = {
        .l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = (off_t)mark, .l_len = 1};

    return file->markable && file->fd >= 0 && mark >= MARK_FIRST &&
           mark < 2 * MARK_FIRST && fcntl(file->fd, F_OFD_GETLK, &range) == 0 &&
           range.l_type != F_UNLCK;
}

/* The guest may write a few of them between the source's look and this one. */
static enum verdict samples_compare(const struct file *file,
                                    const Drover__MachineDisk *theirs)
{
    static const uint8_t zeros[SAMPLE_SIZE];
    uint32_t ours[SAMPLE_COUNT];
    uint32_t empty = crc32c_pick()(0, zeros, sizeof(zeros));
    unsigned filled = 0;
    unsigned different = 0;

    if (theirs->n_samples != SAMPLE_COUNT || file->fd < 0) {
        return UNSURE;
    }
    if (!samples_take(file, theirs->size_bytes, ours) ||
        (!theirs->writable && file_size(file) != theirs->size_bytes)) {
        return OTHER;
    }
    for (unsigned i = 0; i < SAMPLE_COUNT; i++) {
        filled += theirs->samples[i] != empty;
        different += theirs->samples[i] != ours[i];
    }
    return different <= (theirs->writable ? filled / 4 : 0) ? SAME : OTHER;
}

static enum verdict file_judge(const struct file *file, const Drover__MachineDisk *theirs)
{
    enum disk_identity_kind their = disk_identity_kind(theirs->identity);
    enum disk_identity_kind our = disk_identity_kind(file->identity);
    bool told = their != DISK_IDENTITY_UNKNOWN && our != DISK_IDENTITY_UNKNOWN;
    enum verdict verdict;

    if (file->carried) {
        return SAME;
    }
    if (!theirs->writable && (theirs->gone || file->missing)) {
        return theirs->gone ? SAME : OTHER;
    }
    if ((told && strcmp(theirs->identity, file->identity) == 0) ||
        mark_seen(file, theirs->mark)) {
        return SAME;
    }
    if (theirs->writable &&
        (told || their == DISK_IDENTITY_HOST || our == DISK_IDENTITY_HOST)) {
        return OTHER;
    }
    /* Not all file systems show one host's locks to others. */
    verdict = samples_compare(file, theirs);
    return verdict == UNSURE && theirs->mark != 0 ? OTHER : verdict;
}

static int refuse(const struct file *file, const Drover__MachineDisk *theirs,
                  struct error *err)
{
    if (file->missing) {
        return error_set(err, DROVER_EBADINPUT,
                         "%.120s does not exist on the target: copy it there, or put it on shared storage",
                         file->path);
    }
    if (!theirs->writable) {
        return error_set(err, DROVER_EBADINPUT,
                         "%.120s has different content on the target: copy it there, or put it on shared storage",
                         file->path);
    }
    return error_set(
        err, DROVER_EBADINPUT,
        "disk %.120s is a different disk on the target: put it on shared storage",
        file->path);
}

int disk_challenge_judge(const struct disk_challenge *proof, const Drover__MachineConfig *theirs,
                     struct error *err)
{
    if (theirs->n_disks == 0) {
        return 0;
    }
    unsigned count = 0;

    for (unsigned i = 0; i < proof->count; i++) {
        const struct file *file = &proof->files[i];

        if (file->is_new) {
            continue;
        }
        if (count < theirs->n_disks && file_judge(file, theirs->disks[count]) == OTHER) {
            return refuse(file, theirs->disks[count], err);
        }
        count++;
    }
    if (theirs->n_disks != count) {
        return error_set(
            err, DROVER_EBADINPUT,
            "the disk images consist of %zu files on the source and %u on the target: put them on shared storage",
            theirs->n_disks, count);
    }
    return 0;
}

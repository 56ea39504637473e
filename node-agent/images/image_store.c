/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/images/image_store.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "node-agent/child/child_task.h"
#include "node-agent/images/image_probe.h"
#include "node-agent/images/image_worker.h"
#include "proto/disc_files.h"
#include "proto/unix_files.h"

#define PATH_SIZE    (LIMIT_PATH_SIZE + 128)
#define SYNC_BYTES   (16u * 1024u * 1024u) /* raft's log is on the same disk, and shall not wait for more */
#define SPARE_BYTES  (UINT64_C(1) << 30)   /* stay free for the host, or a tenth where that is less */
#define NEW_PREFIX   "new-"
#define HOLE_BYTES   65536u

struct image_store {
    uv_loop_t *loop;
    struct image_worker *worker;
    char folder[LIMIT_PATH_SIZE + 16], program[LIMIT_PATH_SIZE];
    char (*names)[IMAGE_SHA256_SIZE]; /* that are there */
    size_t count;
    uint64_t next_id;
    uint64_t leaving_bytes; /* of files that are being removed */
    unsigned runs;          /* qemu-img */
    void (*closed)(void *owner);
    void *closed_owner;
};

struct image_upload {
    struct image_job job;
    struct image_store *store;
    char path[PATH_SIZE];
    int fd;
    EVP_MD_CTX *digest, *sha512; /* the latter NULL: it is not wanted */
    uint64_t size_bytes, synced_bytes;
    bool busy, dropped, checked;
    uint8_t *data; /* being written */
    size_t data_size;
    struct error err;
    image_store_done done;
    image_upload_done finished;
    void *owner;
    char wanted[2 * EVP_MAX_MD_SIZE + 1];
    struct image_facts facts;
    struct child_task *run;
};

/* ---- what is there ----------------------------------------------------------------- */

void image_store_path(const struct image_store *store, const char *sha256, char *ret_path, size_t size)
{
    (void)snprintf(ret_path, size, "%s/%s", store->folder, sha256);
}

static size_t position(const struct image_store *store, const char *sha256)
{
    size_t at = 0;
    while (at < store->count && strcmp(store->names[at], sha256) != 0) {
        at++;
    }
    return at;
}

bool image_store_has(const struct image_store *store, const char *sha256)
{
    return position(store, sha256) < store->count;
}

static int note(struct image_store *store, const char *sha256)
{
    if (image_store_has(store, sha256)) {
        return 0;
    }
    char(*larger)[IMAGE_SHA256_SIZE] = realloc(store->names, (store->count + 1) * IMAGE_SHA256_SIZE);
    if (larger == NULL) {
        return -ENOMEM;
    }
    store->names = larger;
    (void)snprintf(store->names[store->count++], IMAGE_SHA256_SIZE, "%s", sha256);
    return 0;
}

int image_store_room(const struct image_store *store, uint64_t size_bytes, struct error *err)
{
    struct statvfs space;
    if (statvfs(store->folder, &space) != 0) {
        return error_set(err, -errno, "%s: %s", store->folder, strerror(errno));
    }
    uint64_t free_bytes = (uint64_t)space.f_bavail * space.f_frsize + store->leaving_bytes;
    uint64_t tenth = (uint64_t)space.f_blocks * space.f_frsize / 10;
    uint64_t spare = tenth < SPARE_BYTES ? tenth : SPARE_BYTES;
    if (free_bytes >= spare && free_bytes - spare >= size_bytes) {
        return 0;
    }
    return error_set(err, DROVER_ENOCAPACITY,
                     "this host has too little space for the image: %" PRIu64 " MiB free at %s, of which %" PRIu64
                     " MiB are reserved; remove images, use another host, or mount a larger file system there",
                     free_bytes >> 20, store->folder, spare >> 20);
}

struct removal {
    struct image_job job;
    struct image_store *store;
    uint64_t bytes;
    char path[PATH_SIZE];
};

static void removal_work(struct image_job *job)
{
    (void)unlink(((struct removal *)job)->path); /* gone already: as wanted */
}

static void removal_done(struct image_job *job)
{
    struct removal *removal = (struct removal *)job;
    removal->store->leaving_bytes -= removal->bytes;
    free(removal);
}

static void remove_file(struct image_store *store, const char *path)
{
    struct removal *removal = calloc(1, sizeof(*removal));
    if (removal != NULL) { /* else it is removed with the next start */
        struct stat found;
        removal->store = store;
        removal->bytes = stat(path, &found) == 0 ? (uint64_t)found.st_blocks * 512u : 0;
        store->leaving_bytes += removal->bytes;
        removal->job = (struct image_job){.work = removal_work, .done = removal_done};
        (void)snprintf(removal->path, sizeof(removal->path), "%s", path);
        image_worker_add(store->worker, &removal->job);
    }
}

void image_store_remove(struct image_store *store, const char *sha256)
{
    char path[PATH_SIZE];
    size_t at = position(store, sha256);
    if (at < store->count) {
        store->count--;
        memmove(store->names[at], store->names[store->count], IMAGE_SHA256_SIZE);
    }
    image_store_path(store, sha256, path, sizeof(path));
    remove_file(store, path);
}

/* ---- reading ----------------------------------------------------------------------- */

struct reading {
    struct image_job job;
    char path[PATH_SIZE];
    uint64_t offset;
    ssize_t size; /* or -errno */
    image_store_read_done done;
    void *owner;
    uint8_t data[IMAGE_CHUNK_BYTES];
};

static void reading_work(struct image_job *job)
{
    struct reading *reading = (struct reading *)job;
    CLEANUP(cleanup_fd) int fd = open(reading->path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    reading->size = fd < 0 ? -1 : pread(fd, reading->data, sizeof(reading->data), (off_t)reading->offset);
    reading->size = reading->size < 0 ? -errno : reading->size;
}

static void reading_done(struct image_job *job)
{
    struct reading *reading = (struct reading *)job;
    int error = reading->size < 0 ? (int)reading->size : 0;
    reading->done(reading->owner, error == -ENOENT ? DROVER_ENOTFOUND : error,
                  error == 0 ? "" : "this host cannot read that file", reading->data,
                  error == 0 ? (size_t)reading->size : 0);
    free(reading);
}

int image_store_read(struct image_store *store, const char *name, uint64_t offset, image_store_read_done done,
                     void *owner)
{
    struct reading *reading = malloc(sizeof(*reading));
    if (reading == NULL || strchr(name, '/') != NULL || name[0] == '.' || offset > INT64_MAX) {
        free(reading);
        return reading == NULL ? -ENOMEM : DROVER_EBADINPUT;
    }
    reading->job = (struct image_job){.work = reading_work, .done = reading_done};
    reading->offset = offset;
    reading->done = done;
    reading->owner = owner;
    image_store_path(store, name, reading->path, sizeof(reading->path));
    image_worker_add(store->worker, &reading->job);
    return 0;
}

/* ---- discs ------------------------------------------------------------------------- */

struct opening {
    struct image_job job;
    struct unix_files files;
    image_store_opened done;
    void *owner;
    char path[];
};

static void opening_work(struct image_job *job)
{
    struct opening *opening = (struct opening *)job;
    (void)disc_files_open(opening->path, &opening->files); /* whoever gets none says so */
}

static void opening_done(struct image_job *job)
{
    struct opening *opening = (struct opening *)job;
    opening->done(opening->owner, &opening->files);
    free(opening);
}

int image_store_open_disc(struct image_store *store, const char *path, image_store_opened done, void *owner)
{
    size_t size = strlen(path) + 1;
    struct opening *opening = calloc(1, sizeof(*opening) + size);
    if (opening == NULL) {
        return -ENOMEM;
    }
    opening->job = (struct image_job){.work = opening_work, .done = opening_done};
    opening->done = done;
    opening->owner = owner;
    memcpy(opening->path, path, size);
    image_worker_add(store->worker, &opening->job);
    return 0;
}

/* ---- writing ----------------------------------------------------------------------- */

int image_upload_start(struct image_store *store, uint64_t size_bytes, struct image_upload **ret_upload,
                       struct error *err)
{
    int rv = image_store_room(store, size_bytes, err);
    if (rv != 0) {
        return rv;
    }
    struct image_upload *upload = calloc(1, sizeof(*upload));
    if (upload == NULL) {
        return error_set(err, -ENOMEM, "out of memory");
    }
    upload->store = store;
    (void)snprintf(upload->path, sizeof(upload->path), "%s/" NEW_PREFIX "%" PRIu64, store->folder, ++store->next_id);
    upload->fd = open(upload->path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    upload->digest = EVP_MD_CTX_new();
    if (upload->fd < 0 || upload->digest == NULL ||
        EVP_DigestInit_ex(upload->digest, EVP_sha256(), NULL) != 1) {
        rv = upload->fd < 0 ? -errno : -ENOMEM;
        image_upload_drop(upload);
        return error_set(err, rv, "%s: %s", store->folder, err_text(rv));
    }
    *ret_upload = upload;
    return 0;
}

int image_upload_want_sha512(struct image_upload *upload)
{
    upload->sha512 = EVP_MD_CTX_new();
    return upload->sha512 != NULL && EVP_DigestInit_ex(upload->sha512, EVP_sha512(), NULL) == 1 ? 0 : -ENOMEM;
}

uint64_t image_upload_size(const struct image_upload *upload)
{
    return upload->size_bytes;
}

static void upload_free(struct image_upload *upload)
{
    if (upload->fd >= 0) {
        (void)close(upload->fd); /* what counts was flushed */
        remove_file(upload->store, upload->path);
    }
    EVP_MD_CTX_free(upload->digest);
    EVP_MD_CTX_free(upload->sha512);
    free(upload->data);
    free(upload);
}

void image_upload_drop(struct image_upload *upload)
{
    upload->dropped = true;
    if (upload->run != NULL) {
        child_task_stop(upload->run);
    } else if (!upload->busy) {
        upload_free(upload);
    }
}

/* What is zero takes no room. */
static int write_pieces(const struct image_upload *upload)
{
    for (size_t at = 0; at < upload->data_size;) {
        size_t size = upload->data_size - at < HOLE_BYTES ? upload->data_size - at : HOLE_BYTES;
        const uint8_t *piece = upload->data + at;
        int rv = file_is_zero(piece, size) ? 0 : file_write_at(upload->fd, piece, size, upload->size_bytes + at);
        if (rv != 0) {
            return rv;
        }
        at += size;
    }
    return 0;
}

static void write_work(struct image_job *job)
{
    struct image_upload *upload = (struct image_upload *)job;
    int rv = image_store_room(upload->store, upload->data_size, &upload->err);
    if (rv == 0 && upload->data_size > 0) {
        rv = write_pieces(upload);
        rv = rv == 0 ? 0 : error_set(&upload->err, rv, "%s: %s", upload->store->folder, strerror(-rv));
    }
    if (rv != 0) {
        return;
    }
    CHECK(EVP_DigestUpdate(upload->digest, upload->data, upload->data_size) == 1);
    CHECK(upload->sha512 == NULL || EVP_DigestUpdate(upload->sha512, upload->data, upload->data_size) == 1);
    upload->size_bytes += upload->data_size;
    if (upload->size_bytes - upload->synced_bytes >= SYNC_BYTES) {
        (void)fdatasync(upload->fd); /* the last one tells */
        (void)posix_fadvise(upload->fd, 0, (off_t)upload->size_bytes, POSIX_FADV_DONTNEED);
        upload->synced_bytes = upload->size_bytes;
    }
}

static void write_done(struct image_job *job)
{
    struct image_upload *upload = (struct image_upload *)job;
    upload->busy = false;
    free(upload->data);
    upload->data = NULL;
    if (upload->dropped) {
        upload_free(upload);
        return;
    }
    struct error err = upload->err;
    upload->err = (struct error){0};
    upload->done(upload->owner, err.code, err.text);
}

int image_upload_write(struct image_upload *upload, uint64_t offset, const void *data, size_t size,
                       image_store_done done, void *owner)
{
    if (upload->busy) {
        return -EBUSY;
    }
    if (offset != upload->size_bytes) {
        return DROVER_ECONFLICT;
    }
    upload->data = malloc(size + 1);
    if (upload->data == NULL) {
        return -ENOMEM;
    }
    memcpy(upload->data, data, size);
    upload->data_size = size;
    upload->done = done;
    upload->owner = owner;
    upload->busy = true;
    upload->job = (struct image_job){.work = write_work, .done = write_done};
    image_worker_add(upload->store->worker, &upload->job);
    return 0;
}

/* ---- whole ------------------------------------------------------------------------- */

static void finish(struct image_upload *upload)
{
    struct error err = upload->err;
    upload->err = (struct error){0};
    upload->busy = false;
    if (upload->dropped) {
        upload_free(upload);
        return;
    }
    if (err.code == 0 && note(upload->store, upload->facts.sha256) != 0) {
        (void)error_set(&err, -ENOMEM, "out of memory");
    }
    struct image_facts facts = upload->facts;
    upload->finished(upload->owner, err.code, err.text, &facts);
    if (err.code == 0) {
        upload_free(upload);
    }
}

static void name_work(struct image_job *job)
{
    struct image_upload *upload = (struct image_upload *)job;
    char path[PATH_SIZE];
    image_store_path(upload->store, upload->facts.sha256, path, sizeof(path));
    int rv = rename(upload->path, path) != 0 ? -errno : file_sync_folder(upload->store->folder);
    if (rv != 0) {
        (void)error_set(&upload->err, rv, "%s: %s", path, strerror(-rv));
    }
}

static void name_done(struct image_job *job)
{
    finish((struct image_upload *)job);
}

static void name(struct image_upload *upload)
{
    upload->job = (struct image_job){.work = name_work, .done = name_done};
    image_worker_add(upload->store->worker, &upload->job);
}

static void run_over(struct image_store *store)
{
    store->runs--;
    if (store->closed != NULL && store->runs == 0) {
        image_worker_close(store->worker, store->closed, store->closed_owner);
    }
}

/* Without "Could not open 'PATH': ", once or twice: the path is nothing that anybody knows. */
static const char *reason(const char *text)
{
    static const char before[] = "Could not open '", after[] = "': ";
    const char *rest = text;
    while (rest != NULL) {
        text = rest;
        rest = strncmp(text, before, strlen(before)) == 0 ? strstr(text, after) : NULL;
        rest = rest != NULL ? rest + strlen(after) : NULL;
    }
    return text;
}

static void ask_qemu(struct image_upload *upload, const char *what, const struct child_task_ops *ops)
{
    bool told = upload->facts.format[0] != '\0';
    const char *const arguments[] = {upload->store->program, "image", what, upload->path, told ? "-f" : NULL,
                                     upload->facts.format,   NULL};
    int rv = child_task_start(upload->store->loop, arguments, ops, upload, &upload->run);
    if (rv != 0) {
        (void)error_set(&upload->err, rv, "%s", err_text(rv));
        finish(upload);
        return;
    }
    upload->store->runs++;
}

static void after_run(struct image_upload *upload)
{
    struct image_store *store = upload->store;
    if (upload->err.code != 0 || upload->dropped) {
        finish(upload);
    } else {
        name(upload);
    }
    run_over(store);
}

/* What is missing at its end would be read as zeroes. Other faults are the guest's as they were. */
static void on_checked(void *owner, int error, const char *text)
{
    static const char *const ends[] = {"the end of the file", "after EOF", "outside image"};
    struct image_upload *upload = owner;
    upload->run = NULL;
    for (size_t i = 0; error != 0 && upload->err.code == 0 && i < sizeof(ends) / sizeof(ends[0]); i++) {
        if (strstr(text, ends[i]) != NULL) {
            (void)error_set(&upload->err, DROVER_EBADINPUT, "this image is truncated: copy it again");
        }
    }
    after_run(upload);
}

static void on_info(void *owner, int error, const char *text)
{
    static const struct child_task_ops ops = {.done = on_checked};
    struct image_upload *upload = owner;
    struct image_store *store = upload->store;
    upload->run = NULL;
    if (error != 0) {
        const char *why = reason(text);
        bool open = strstr(text, "log that needs to be replayed") != NULL;
        bool odd = strncmp(why, "Invalid argument", strlen("Invalid argument")) == 0;
        (void)error_set(&upload->err, DROVER_EBADINPUT,
                        open  ? "this image was not closed cleanly, as after a host crash: repair it with 'qemu-img "
                                "check -r all FILE'"
                        : odd ? "this image is damaged, or is the delta of a snapshot or checkpoint: delete the VM's "
                                "snapshots at the source, then copy the disk again"
                              : "cannot read this image: %s",
                        why);
    } else {
        (void)image_probe_info(text, &upload->facts, &upload->err);
    }
    bool checks = strcmp(upload->facts.format, "qcow2") == 0 || strcmp(upload->facts.format, "vmdk") == 0;
    if (upload->err.code == 0 && !upload->dropped && checks) {
        ask_qemu(upload, "check", &ops);
        run_over(store);
    } else {
        after_run(upload);
    }
}

static unsigned digest_end(EVP_MD_CTX *digest, char ret_text[2 * EVP_MAX_MD_SIZE + 1])
{
    uint8_t bytes[EVP_MAX_MD_SIZE];
    unsigned size = 0;
    CHECK(EVP_DigestFinal_ex(digest, bytes, &size) == 1);
    for (unsigned i = 0; i < size; i++) {
        (void)snprintf(ret_text + (size_t)2 * i, 3, "%02x", bytes[i]);
    }
    return 2 * size;
}

static void check_work(struct image_job *job)
{
    struct image_upload *upload = (struct image_upload *)job;
    uint8_t tail[IMAGE_TAIL_BYTES], *head = malloc(IMAGE_PROBE_BYTES);
    char sum[2 * EVP_MAX_MD_SIZE + 1];
    CHECK(digest_end(upload->digest, sum) + 1 == sizeof(upload->facts.sha256));
    memcpy(upload->facts.sha256, sum, sizeof(upload->facts.sha256));
    if (upload->sha512 != NULL) {
        (void)digest_end(upload->sha512, sum);
    }
    upload->facts.size_bytes = upload->size_bytes;
    off_t tail_at = upload->size_bytes > sizeof(tail) ? (off_t)(upload->size_bytes - sizeof(tail)) : 0;
    ssize_t head_size = head == NULL ? -1 : pread(upload->fd, head, IMAGE_PROBE_BYTES, 0);
    ssize_t tail_size = pread(upload->fd, tail, sizeof(tail), tail_at);
    if (ftruncate(upload->fd, (off_t)upload->size_bytes) != 0 || fsync(upload->fd) != 0 || head_size < 0 || tail_size < 0) {
        (void)error_set(&upload->err, -errno, "%s: %s", upload->path, strerror(errno));
    } else if (upload->size_bytes == 0) {
        (void)error_set(&upload->err, DROVER_EBADINPUT, "the file is empty");
    } else if (upload->wanted[0] != '\0' && strcmp(upload->wanted, sum) != 0) {
        (void)error_set(&upload->err, DROVER_EBADINPUT,
                        "its checksum is %s instead of %s: the file was modified, or corrupted in transit", sum,
                        upload->wanted);
    } else if (!upload->checked) {
        (void)image_probe(head, (size_t)head_size, tail, (size_t)tail_size, &upload->facts, &upload->err);
    }
    free(head);
}

static void check_done(struct image_job *job)
{
    struct image_upload *upload = (struct image_upload *)job;
    bool told = upload->facts.format[0] != '\0' && strcmp(upload->facts.format, "vpc") != 0;
    if (upload->err.code != 0 || upload->dropped) {
        finish(upload);
    } else if (upload->checked || told) {
        name(upload);
    } else {
        static const struct child_task_ops ops = {.done = on_info};
        ask_qemu(upload, "info", &ops);
    }
}

int image_upload_finish(struct image_upload *upload, const char *sha256, const struct image_facts *facts,
                        image_upload_done done, void *owner)
{
    if (upload->busy) {
        return -EBUSY;
    }
    upload->busy = true;
    upload->finished = done;
    upload->owner = owner;
    upload->checked = facts != NULL;
    if (facts != NULL) {
        upload->facts = *facts;
    }
    (void)snprintf(upload->wanted, sizeof(upload->wanted), "%s", sha256);
    upload->job = (struct image_job){.work = check_work, .done = check_done};
    image_worker_add(upload->store->worker, &upload->job);
    return 0;
}

/* ---- its life ---------------------------------------------------------------------- */

static bool is_image(const char *name)
{
    return strspn(name, "0123456789abcdef") == IMAGE_SHA256_SIZE - 1 && strlen(name) == IMAGE_SHA256_SIZE - 1;
}

void image_store_clean(const char *folder_path)
{
    DIR *folder = opendir(folder_path);
    const struct dirent *entry = NULL;
    while (folder != NULL && (entry = readdir(folder)) != NULL) {
        if (entry->d_name[0] != '.' && !is_image(entry->d_name)) {
            (void)unlinkat(dirfd(folder), entry->d_name, 0); /* the next start tries again */
        }
    }
    if (folder != NULL) {
        (void)closedir(folder);
    }
}

static int look_around(struct image_store *store)
{
    DIR *folder = opendir(store->folder);
    const struct dirent *entry = NULL;
    int rv = 0;
    if (folder == NULL) {
        return -errno;
    }
    while (rv == 0 && (entry = readdir(folder)) != NULL) {
        rv = is_image(entry->d_name) ? note(store, entry->d_name) : 0;
    }
    (void)closedir(folder);
    return rv;
}

int image_store_create(uv_loop_t *loop, const char *folder, const char *program, struct image_store **ret_store,
                       struct error *err)
{
    struct image_store *store = calloc(1, sizeof(*store));
    int rv = store == NULL ? -ENOMEM : 0;
    if (rv == 0) {
        store->loop = loop;
        (void)snprintf(store->folder, sizeof(store->folder), "%s", folder);
        (void)snprintf(store->program, sizeof(store->program), "%s", program);
        image_store_clean(folder);
        rv = mkdir(folder, 0700) != 0 && errno != EEXIST ? -errno : look_around(store);
    }
    rv = rv != 0 ? rv : image_worker_create(loop, &store->worker);
    if (rv != 0) {
        image_store_free(store);
        return error_set(err, rv, "cannot store images in %s: %s", folder, err_text(rv));
    }
    *ret_store = store;
    return 0;
}

void image_store_close(struct image_store *store, void (*closed)(void *owner), void *owner)
{
    store->closed = closed;
    store->closed_owner = owner;
    if (store->runs == 0) {
        image_worker_close(store->worker, closed, owner);
    }
}

void image_store_free(struct image_store *store)
{
    if (store != NULL) {
        image_worker_free(store->worker);
        free(store->names);
        free(store);
    }
}

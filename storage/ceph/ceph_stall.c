/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/ceph/ceph_stall.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "storage/ceph/ceph_answer.h"
#include "storage/ceph/ceph_device.h"
#include "storage/io_stall.h"
#include "storage/shared/store.h"

#define GAP_MS 30000u /* between two checks, after which Ceph may have been away */

/* Of the disks with requests in flight. Each probe is a new process, so a file keeps them. */
struct samples {
    uint64_t taken_ms;
    size_t count;
    struct {
        char client[STORE_TOKEN_SIZE];
        struct io_stall stall;
    } disks[STORE_DISKS_MAX];
};

struct check {
    struct samples before, now;
    uint64_t longest_ms;
    struct storage_name slowest;
};

static struct storage_name path_of(const char *word)
{
    return name_format("/run/drover-%s.stalls", word);
}

static size_t size_of(const struct samples *samples)
{
    return offsetof(struct samples, disks) + samples->count * sizeof(samples->disks[0]);
}

static void load(const char *word, uint64_t now_ms, struct samples *samples)
{
    CLEANUP(cleanup_fd) int fd = open(path_of(word).text, O_RDONLY | O_CLOEXEC);
    ssize_t size = fd >= 0 ? file_read_most(fd, samples, sizeof(*samples)) : 0;
    if (samples->count > STORE_DISKS_MAX || (size_t)size != size_of(samples) || now_ms - samples->taken_ms > GAP_MS) {
        samples->count = 0;
    }
}

static int sample(void *owner, const struct ceph_device *device)
{
    struct check *check = owner;
    struct io_stall stall = {0};
    char text[512] = "";
    if (name_replica_uid(device->volume.text) == NULL || check->now.count == STORE_DISKS_MAX) {
        return 0;
    }
    for (size_t i = 0; i < check->before.count; i++) {
        if (strncmp(check->before.disks[i].client, device->client, STORE_TOKEN_SIZE) == 0) {
            stall = check->before.disks[i].stall;
        }
    }
    (void)file_read_text(name_format("/sys/block/rbd%u/stat", device->id).text, text, sizeof(text)); /* else idle */
    uint64_t waited_ms = io_stall_sample(&stall, text, check->now.taken_ms);
    if (stall.since_ms != 0) {
        memcpy(check->now.disks[check->now.count].client, device->client, STORE_TOKEN_SIZE);
        check->now.disks[check->now.count++].stall = stall;
    }
    if (waited_ms > check->longest_ms) {
        check->longest_ms = waited_ms;
        check->slowest = device->volume;
    }
    return 0;
}

static bool is_serving(const struct ceph_client *client)
{
    CLEANUP(cleanup_free) char *answer = NULL;
    return ceph_client_command(client, "{\"prefix\":\"status\",\"format\":\"json\"}", &answer) == 0 &&
           ceph_answer_is_serving(answer);
}

int ceph_stall_check(const struct ceph_client *client, const char *word, uint64_t now_ms, struct error *err)
{
    struct check check = {.now.taken_ms = now_ms};
    load(word, now_ms, &check.before);
    if (ceph_device_each(word, sample, &check) != 0 || check.now.count == 0 ||
        (check.longest_ms > 0 && !is_serving(client))) {
        ceph_stall_forget(word);
        return 0;
    }
    /* A full /run must not pause VMs. */
    (void)file_replace(path_of(word).text, &check.now, size_of(&check.now), 0600, FILE_UNTIL_REBOOT);
    if (check.longest_ms < CEPH_STALL_MS) {
        return 0;
    }
    return error_set(err, -ETIMEDOUT,
                     "requests to image %s get no answer, although Ceph is working: check this host's network to every "
                     "OSD, and its kernel log",
                     check.slowest.text);
}

void ceph_stall_forget(const char *word)
{
    (void)unlink(path_of(word).text); /* it exists only while disks are busy */
}

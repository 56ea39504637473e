/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/ceph/ceph_fence.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdalign.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "storage/ceph/ceph_answer.h"
#include "storage/ceph/ceph_device.h"
#include "storage/ceph/ceph_image.h"
#include "storage/ceph/ceph_ranges.h"
#include "storage/shared/store.h"

#define YEAR_S      (365L * 24 * 3600)
#define FENCE_S     (10 * YEAR_S)
#define YEARS_LEAST 3
#define TEST_S      3600
#define BLOCK_BYTES 4096u
#define RECORDS_MAX 256u

/* Without a nonce, the entry would block every client of that host. */
static bool is_one_client(const char *address)
{
    const char *slash = address + strspn(address, "0123456789abcdef.:[]");
    return slash > address && slash[0] == '/' && slash[1] > '0' && slash[1 + strspn(slash + 1, "0123456789")] == '\0';
}

/* Ceph 16 reports success for an existing entry, but keeps its expiry, so that is read back. */
static int block(const struct ceph_client *client, const char *address, long seconds, long year_least,
                 struct error *err)
{
    CLEANUP(cleanup_free) char *list = NULL;
    char command[256];
    if (strlen(address) >= STORE_TOKEN_SIZE || !is_one_client(address)) {
        return error_set(err, DROVER_EMALFORMED, "'%s' is not the address of a Ceph client", address);
    }
    (void)snprintf(command, sizeof(command),
                   "{\"prefix\":\"osd blocklist\",\"blocklistop\":\"add\",\"addr\":\"%s\",\"expire\":%ld.0}", address,
                   seconds);
    int rv = ceph_client_command(client, command, NULL);
    rv = rv != 0 ? rv : client->call.rados_wait_for_latest_osdmap(client->cluster);
    rv = rv != 0 ? rv : ceph_client_command(client, "{\"prefix\":\"osd blocklist ls\",\"format\":\"json\"}", &list);
    long year = rv == 0 ? ceph_answer_blocked_until(list, address) : 0;
    if (year != 0 && year < year_least) {
        return error_set(err, DROVER_ECONFLICT,
                         "Ceph has a blocklist entry that expires too soon for a fence: run 'ceph osd blocklist rm %s'",
                         address);
    }
    return ceph_client_explain(rv == 0 && year == 0 ? -EPROTO : rv, "fence client", address, err);
}

int ceph_fence_client(const struct ceph_client *client, const char *address, struct error *err)
{
    return block(client, address, FENCE_S, 1970 + time(NULL) / YEAR_S + YEARS_LEAST, err);
}

/* The key has the image's name, because a clone inherits its parent's metadata. */
int ceph_fence_record(const struct ceph_client *client, const char *image_name, uint64_t host_id, const char *address)
{
    struct rbd_image *image;
    int rv = client->call.rbd_open(client->pool, image_name, &image, NULL);
    if (rv == 0) {
        rv = client->call.rbd_metadata_set(image, name_format("%s.client-%" PRIu64, image_name, host_id).text, address);
        (void)client->call.rbd_close(image); /* it has written no data */
    }
    return rv;
}

int ceph_fence_recorded(const struct ceph_client *client, const char *image_name, struct error *err)
{
    char keys[RECORDS_MAX * STORE_TOKEN_SIZE], values[sizeof(keys)];
    size_t keys_size = sizeof(keys), values_size = sizeof(values);
    struct rbd_image *image;
    int rv = client->call.rbd_open_read_only(client->pool, image_name, &image, NULL);
    if (rv != 0) {
        return ceph_client_explain(rv == -ENOENT ? 0 : rv, "open", image_name, err);
    }
    rv = client->call.rbd_metadata_list(image, image_name, RECORDS_MAX, keys, &keys_size, values, &values_size);
    (void)client->call.rbd_close(image); /* it was only read */
    rv = ceph_client_explain(rv, "list the clients of", image_name, err);
    const char *key = keys, *value = values;
    while (rv == 0 && key < keys + keys_size && strncmp(key, image_name, strlen(image_name)) == 0) {
        rv = ceph_fence_client(client, value, err);
        key += strlen(key) + 1;
        value += strlen(value) + 1;
    }
    return rv;
}

static int test_device(const struct ceph_client *client, const struct ceph_device *device, struct error *err)
{
    alignas(BLOCK_BYTES) const char data[BLOCK_BYTES] = "fence test";
    const char *image = device->volume.text;
    CLEANUP(byte_ranges_done) struct byte_ranges ranges = {0};
    CLEANUP(cleanup_fd) int fd = open(ceph_device_path(device).text, O_WRONLY | O_DIRECT | O_CLOEXEC);
    int rv = ceph_client_explain(fd < 0 ? -errno : file_write_at(fd, data, sizeof(data), 0), "write to", image, err);
    rv = rv != 0 ? rv : block(client, device->client, TEST_S, 0, err);
    /* Like a successor's first read, this makes the OSD learn of the entry. */
    rv = rv != 0 ? rv : ceph_client_explain(ceph_ranges_list(client, image, NULL, &ranges), "read", image, err);
    if (rv != 0) {
        return rv;
    }
    rv = file_write_at(fd, data, sizeof(data), 0);
    if (rv == 0) {
        return error_set(err, STORE_ENOFENCE,
                         "Ceph accepted a write from the blocklisted client %s: connect the hosts without NAT",
                         device->client);
    }
    return rv == -EIO ? 0 : ceph_client_explain(rv, "write to", image, err);
}

int ceph_fence_test(const struct ceph_client *client, const char *word, const char *image, struct error *err)
{
    struct ceph_device device;
    int rv = ceph_device_unmap(word, image); /* of an interrupted test */
    rv = ceph_client_explain(rv != 0 ? rv : ceph_image_create(client, image, CEPH_RANGES_UNIT_BYTES, NULL), "create",
                             image, err);
    rv = rv != 0 ? rv : ceph_device_map(word, image, NULL, &device, err);
    rv = rv != 0 ? rv : test_device(client, &device, err);
    if (ceph_device_unmap(word, image) == 0) {
        (void)ceph_image_remove(client, image); /* it holds one block */
    }
    return rv;
}

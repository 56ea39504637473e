/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/vmms/cloud_seed.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "base/file.h"
#include "base/text.h"
#include "consensus/spec/vm_spec.h"
#include "consensus/spec/vm_static_ip.h"
#include "node-agent/vmms/cloud_network.h"

/*
 * Microsoft FAT specification: boot sector, two FATs of 12 bits an entry, the root directory,
 * and clusters of one sector.
 */
#define SECTOR_SIZE    512u
#define SECTOR_COUNT   512u
#define FAT_SECTORS    2u
#define ROOT_ENTRIES   64u
#define ENTRY_SIZE     32u
#define ROOT_SECTOR    (1 + 2 * FAT_SECTORS)
#define DATA_SECTOR    (ROOT_SECTOR + ROOT_ENTRIES * ENTRY_SIZE / SECTOR_SIZE)
#define CLUSTER_FIRST  2u
#define LONG_NAME_MAX  13u /* of one entry */
#define ATTRIBUTE_LONG 0x0f

static const char label[] = "cidata     ";

bool cloud_seed_wanted(const Drover__VmSpec *spec)
{
    return vm_cloud_wanted(spec);
}

/* ---- what it says ------------------------------------------------------------------------ */

static uint32_t character_at(const unsigned char *at, size_t length)
{
    uint32_t c = length == 1 ? at[0] : at[0] & (0x7fu >> length);
    for (size_t i = 1; i < length; i++) {
        c = c << 6 | (at[i] & 0x3f);
    }
    return c;
}

/* A double-quoted scalar in ASCII (YAML 1.2, 5.7): nothing in it can end it. */
static int add_quoted(struct buffer *out, const char *text, size_t size)
{
    int rv = buffer_printf(out, "\"");
    for (size_t i = 0; rv == 0 && i < size;) {
        const unsigned char *at = (const unsigned char *)text + i;
        size_t length = text_utf8_length(at);
        uint32_t c = length == 0 ? '?' : character_at(at, length);
        if (c == '"' || c == '\\') {
            rv = buffer_printf(out, "\\%c", (char)c);
        } else if (c >= ' ' && c < 0x7f) {
            rv = buffer_append(out, &(char){(char)c}, 1);
        } else {
            rv = buffer_printf(out, "\\U%08x", c);
        }
        i += length == 0 ? 1 : length;
    }
    return rv != 0 ? rv : buffer_printf(out, "\"");
}

static int add_field(struct buffer *out, const char *name, const char *text)
{
    int rv = buffer_printf(out, "%s: ", name);
    rv = rv != 0 ? rv : add_quoted(out, text, strlen(text));
    return rv != 0 ? rv : buffer_printf(out, "\n");
}

static int write_meta_data(const Drover__VmSpec *spec, struct buffer *out)
{
    /* cloud-init ignores the first network configuration of an instance that it already knows. */
    char id[INSTANCE_ID_SIZE + sizeof("-net")];
    (void)snprintf(id, sizeof(id), "%s%s", spec->instance_id, vm_static_ip_wanted(spec) ? "-net" : "");
    int rv = add_field(out, "instance-id", id);
    rv = rv != 0 ? rv : add_field(out, "local-hostname", spec->name);
    rv = rv != 0 || spec->ssh_keys[0] == '\0' ? rv : buffer_printf(out, "public-keys:\n");
    for (const char *line = spec->ssh_keys; rv == 0 && *line != '\0';) {
        size_t size = strcspn(line, "\r\n");
        if (size > 0 && line[0] != '#') {
            rv = buffer_printf(out, "  - ");
            rv = rv != 0 ? rv : add_quoted(out, line, size);
            rv = rv != 0 ? rv : buffer_printf(out, "\n");
        }
        line += size + strspn(line + size, "\r\n");
    }
    return rv;
}

static int write_user_data(const Drover__VmSpec *spec, struct buffer *out)
{
    const char *text = spec->user_data[0] != '\0' ? spec->user_data : "#cloud-config\n{}\n";
    return buffer_append(out, text, strlen(text));
}

/* Below what the user's own data says. `user` renames the image's default user. */
static int write_vendor_data(const Drover__VmSpec *spec, struct buffer *out)
{
    int rv = buffer_printf(out, "#cloud-config\n");
    if (rv == 0 && vm_static_ip_wanted(spec)) { /* a later address then needs no new instance, with new SSH host keys */
        rv = buffer_printf(out, "updates:\n  network:\n    when: [boot-new-instance, boot]\n");
    }
    return rv != 0 || spec->user[0] == '\0' ? rv : add_field(out, "user", spec->user);
}

/* ---- the volume ---------------------------------------------------------------------------- */

struct volume {
    uint8_t *data;
    unsigned next_cluster, next_entry;
};

static void put16(uint8_t *at, unsigned value)
{
    at[0] = (uint8_t)value;
    at[1] = (uint8_t)(value >> 8);
}

static void put32(uint8_t *at, uint32_t value)
{
    put16(at, value & 0xffff);
    put16(at + 2, value >> 16);
}

static void set_fat(const struct volume *volume, unsigned cluster, unsigned value)
{
    for (unsigned copy = 0; copy < 2; copy++) {
        uint8_t *at = volume->data + (1 + copy * FAT_SECTORS) * SECTOR_SIZE + cluster * 3 / 2;
        if (cluster % 2 == 0) {
            at[0] = (uint8_t)value;
            at[1] = (uint8_t)((at[1] & 0xf0) | value >> 8);
        } else {
            at[0] = (uint8_t)((at[0] & 0x0f) | (value & 0x0f) << 4);
            at[1] = (uint8_t)(value >> 4);
        }
    }
}

static void write_boot_sector(const struct volume *volume)
{
    uint8_t *at = volume->data;
    static const uint8_t jump[] = {0xeb, 0x3c, 0x90};
    memcpy(at, jump, sizeof(jump));
    memcpy(at + 3, "drover  ", 8);
    put16(at + 11, SECTOR_SIZE);
    at[13] = 1; /* sectors a cluster */
    put16(at + 14, 1);
    at[16] = 2; /* FATs */
    put16(at + 17, ROOT_ENTRIES);
    put16(at + 19, SECTOR_COUNT);
    at[21] = 0xf8; /* a fixed disk */
    put16(at + 22, FAT_SECTORS);
    put16(at + 24, 32); /* sectors a track, heads: nobody asks */
    put16(at + 26, 2);
    at[36] = 0x80;
    at[38] = 0x29; /* the next three are there */
    put32(at + 39, 0x20c1da7a);
    memcpy(at + 43, label, 11);
    memcpy(at + 54, "FAT12   ", 8);
    put16(at + 510, 0xaa55);
    set_fat(volume, 0, 0xff8);
    set_fat(volume, 1, 0xfff);
}

static uint8_t *next_entry(struct volume *volume)
{
    return volume->data + ROOT_SECTOR * SECTOR_SIZE + volume->next_entry++ * ENTRY_SIZE;
}

/* The long name of the short one that follows. */
static void write_long_name(struct volume *volume, const char *name, const uint8_t *short_name)
{
    static const uint8_t places[LONG_NAME_MAX] = {1, 3, 5, 7, 9, 14, 16, 18, 20, 22, 24, 28, 30};
    uint8_t sum = 0;
    for (unsigned i = 0; i < 11; i++) {
        sum = (uint8_t)((sum << 7 | sum >> 1) + short_name[i]);
    }
    size_t size = strlen(name), parts = (size + LONG_NAME_MAX - 1) / LONG_NAME_MAX;
    for (size_t part = parts; part > 0; part--) { /* the last part comes first, and is marked */
        uint8_t *at = next_entry(volume);
        at[0] = (uint8_t)(part == parts ? 0x40 | part : part);
        at[11] = ATTRIBUTE_LONG;
        at[13] = sum;
        for (size_t k = 0; k < LONG_NAME_MAX; k++) {
            size_t i = (part - 1) * LONG_NAME_MAX + k;
            put16(at + places[k], i < size ? (unsigned char)name[i] : i == size ? 0 : 0xffff);
        }
    }
}

static int write_file(struct volume *volume, const char *name, const char *short_name,
                      const struct buffer *content)
{
    unsigned count = (unsigned)((content->size + SECTOR_SIZE - 1) / SECTOR_SIZE);
    unsigned first = volume->next_cluster;
    if (DATA_SECTOR + first - CLUSTER_FIRST + count > SECTOR_COUNT) {
        return DROVER_ELIMIT;
    }
    write_long_name(volume, name, (const uint8_t *)short_name);
    uint8_t *at = next_entry(volume);
    memcpy(at, short_name, 11);
    at[11] = 0x01;              /* read-only */
    put16(at + 16, 0x21);       /* made, used and written on 1980-01-01 */
    put16(at + 18, 0x21);
    put16(at + 24, 0x21);
    put16(at + 26, count != 0 ? first : 0);
    put32(at + 28, (uint32_t)content->size);
    memcpy(volume->data + (DATA_SECTOR + first - CLUSTER_FIRST) * SECTOR_SIZE, content->data,
           content->size);
    for (unsigned i = 0; i < count; i++) {
        set_fat(volume, first + i, i + 1 < count ? first + i + 1 : 0xfff);
    }
    volume->next_cluster += count;
    return 0;
}

int cloud_seed_build(const Drover__VmSpec *spec, struct buffer *out)
{
    static const struct {
        const char *name, *short_name;
        int (*write)(const Drover__VmSpec *spec, struct buffer *out);
    } files[] = {
        {"meta-data", "META-D~1   ", write_meta_data},
        {"user-data", "USER-D~1   ", write_user_data},
        {"vendor-data", "VENDOR~1   ", write_vendor_data},
        {"network-config", "NETWOR~1   ", cloud_network_write}, /* the last one is optional */
    };
    size_t count = sizeof(files) / sizeof(files[0]) - (vm_static_ip_wanted(spec) ? 0 : 1);
    int rv = buffer_reserve(out, SECTOR_COUNT * SECTOR_SIZE);
    if (rv != 0) {
        return rv;
    }
    struct volume volume = {.data = out->data + out->size, .next_cluster = CLUSTER_FIRST};
    memset(volume.data, 0, SECTOR_COUNT * SECTOR_SIZE);
    write_boot_sector(&volume);
    uint8_t *entry = next_entry(&volume);
    memcpy(entry, label, 11);
    entry[11] = 0x08; /* the volume's name */
    for (size_t i = 0; rv == 0 && i < count; i++) {
        CLEANUP(buffer_done) struct buffer content = {0};
        rv = files[i].write(spec, &content);
        rv = rv != 0 ? rv : write_file(&volume, files[i].name, files[i].short_name, &content);
    }
    out->size += rv == 0 ? SECTOR_COUNT * SECTOR_SIZE : 0;
    return rv;
}

int cloud_seed_save(const Drover__VmSpec *spec, const char *path, struct error *err)
{
    CLEANUP(buffer_done) struct buffer volume = {0};
    int rv = cloud_seed_build(spec, &volume);
    CLEANUP(cleanup_fd)
    int fd = rv != 0 ? -1 : open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (rv == 0 && fd < 0) {
        rv = -errno;
    }
    rv = rv != 0 ? rv : file_write_all(fd, volume.data, volume.size);
    return rv == 0 ? 0 : error_set(err, rv, "cannot write the cloud-init disk %s: %s", path, err_text(rv));
}

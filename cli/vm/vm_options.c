/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/vm/vm_options.h"

#include <getopt.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <strings.h>

#include "base/buffer.h"
#include "base/check.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "base/formats/smbios_lines.h"
#include "base/id.h"
#include "base/limits.h"
#include "cli/core/cli.h"
#include "cli/core/file_text.h"
#include "cli/core/options.h"
#include "cli/core/quantity.h"
#include "cli/image/image_described.h"
#include "cli/vm/ip_options.h"
#include "cli/vm/user_data.h"
#include "cli/vm/vm_sizes.h"
#include "cli/vm/vm_spec.h"
#include "proto/spec_fields.h"

enum kind {
    KIND_TEXT,
    KIND_NUMBER,
    KIND_TRUE,
    KIND_FALSE,
    KIND_DISK,
    KIND_CDROM,
    KIND_NIC,
    KIND_NO_DISK,
    KIND_EJECT,
    KIND_NO_NIC,
    KIND_TAGS, /* and other sets of names */
    KIND_ADD_TAG,
    KIND_NO_TAG,
    KIND_KEY_FILE,
    KIND_TEXT_FILE,
    KIND_IP,
    KIND_LIST, /* each option adds one item */
    KIND_CONTAINER,
    /* Of the command, not of the VM. */
    KIND_POOL,
    KIND_WINDOWS,
    KIND_NO_START,
    KIND_NO_WAIT,
    KIND_RESTART,
    KIND_VIRTIO,
    KIND_TIMEOUT,
};

enum where { ANYWHERE, CREATE_ONLY, SET_ONLY };

struct row {
    const char *name, *field;
    enum kind kind;
    enum where where;
    uint64_t most;
    bool adds; /* an earlier option has set its field */
};

static bool read_plain(const char *text, uint64_t *ret_number)
{
    char *end = NULL;
    *ret_number = strtoull(text, &end, 10);
    return end != text && *end == '\0';
}

static bool read_cpu_limit(const char *text, uint64_t *ret_percent)
{
    return quantity_read_cpu(vm_spec_is_no_limit(text) ? "0" : text, ret_percent);
}

/* Numbers that have a unit, or whose bare limits would mislead. */
static const struct {
    const char *field;
    bool (*read)(const char *text, uint64_t *ret_number);
    const char *wanted;
} numbers[] = {
    {"cpu_quota", read_cpu_limit, "a whole percentage of one host CPU, such as 50%, or CPUs, such as 1.5"},
    {"ha_priority", read_plain, "1 (highest) to 1000 (lowest)"},
    {"heartbeat", quantity_read_seconds, "30 to 3600 seconds, such as 90 or 5min"},
    {"stop_timeout", quantity_read_seconds, "up to 86400 seconds, such as 90 or 5min"},
};

/* Beside those of the rows in proto/spec_fields.c. */
static const struct row others[] = {
    {"name", "name", KIND_TEXT, CREATE_ONLY, 0, false},
    {"cdrom", "disks", KIND_CDROM, ANYWHERE, 0, false},
    {"disk", "disks", KIND_DISK, ANYWHERE, 0, false},
    {"no-disk", "disks", KIND_NO_DISK, SET_ONLY, 0, false},
    {"eject", "disks", KIND_EJECT, SET_ONLY, 0, false},
    {"net", "nics", KIND_NIC, ANYWHERE, 0, false},
    {"no-net", "nics", KIND_NO_NIC, SET_ONLY, 0, false},
    {"ip", "nics", KIND_IP, ANYWHERE, 0, false},
    {"gateway", "nics", KIND_IP, ANYWHERE, 0, false},
    {"add-tag", "tags", KIND_ADD_TAG, SET_ONLY, 0, false},
    {"no-tag", "tags", KIND_NO_TAG, SET_ONLY, 0, false},
    {"add-usb", "usb", KIND_ADD_TAG, SET_ONLY, 0, false},
    {"no-usb", "usb", KIND_NO_TAG, SET_ONLY, 0, false},
    {"container", "container", KIND_CONTAINER, CREATE_ONLY, 0, false},
    {"pool", NULL, KIND_POOL, CREATE_ONLY, 0, false},
    {"windows", NULL, KIND_WINDOWS, CREATE_ONLY, 0, false},
    {"no-start", NULL, KIND_NO_START, CREATE_ONLY, 0, false},
    {"no-wait", NULL, KIND_NO_WAIT, ANYWHERE, 0, false},
    {"restart", NULL, KIND_RESTART, SET_ONLY, 0, false},
    {"virtio", "disks", KIND_VIRTIO, SET_ONLY, 0, false},
    {"timeout", NULL, KIND_TIMEOUT, ANYWHERE, 0, false},
};
#define OTHER_COUNT (sizeof(others) / sizeof(others[0]))
#define ROWS_MAX    100
#define NAMES_SIZE  2048
#define FIRST_ROW 256 /* behind ':' and '?', by which getopt_long() says that something is wrong */

static enum kind kind_of(const struct spec_field *field)
{
    if (field->unordered || strcmp(field->name, "usb") == 0) {
        return KIND_TAGS;
    }
    if (strcmp(field->name, "dns") == 0 || strcmp(field->name, "dns_search") == 0) {
        return KIND_IP;
    }
    if (field->joint != NULL && field->joint[0] != ' ' && !field->from_file) {
        return KIND_LIST;
    }
    switch (field->kind) {
    case SPEC_FLAG:
        return KIND_TRUE;
    case SPEC_NUMBER_32:
    case SPEC_NUMBER_64:
        return KIND_NUMBER;
    default:
        return !field->from_file ? KIND_TEXT : field->joint != NULL ? KIND_KEY_FILE : KIND_TEXT_FILE;
    }
}

static size_t rows_fill(struct row rows[ROWS_MAX])
{
    const struct spec_table table = spec_vm();
    size_t count = 0;
    for (size_t i = 0; i < table.count; i++) {
        const struct spec_field *field = &table.fields[i];
        CHECK(count + 2 + OTHER_COUNT <= ROWS_MAX);
        if (field->word != NULL) {
            /* Hosts of a newer release may know newer machines. */
            uint64_t most = strcmp(field->name, "machine") == 0 ? UINT32_MAX : field->most;
            rows[count++] = (struct row){field->word, field->name, kind_of(field), ANYWHERE, most, false};
        }
        if (field->undo != NULL) {
            rows[count++] = (struct row){field->undo, field->name, KIND_FALSE, ANYWHERE, 0, false};
        }
    }
    memcpy(rows + count, others, sizeof(others));
    return count + OTHER_COUNT;
}

static bool has_value(enum kind kind)
{
    return kind != KIND_TRUE && kind != KIND_FALSE && kind != KIND_WINDOWS && kind != KIND_NO_START &&
           kind != KIND_NO_WAIT && kind != KIND_RESTART && kind != KIND_VIRTIO;
}

static bool is_repeatable(enum kind kind)
{
    return kind != KIND_TEXT && kind != KIND_NUMBER && kind != KIND_TEXT_FILE && kind != KIND_CONTAINER &&
           kind != KIND_TIMEOUT;
}

/* The first option for a list replaces what the VM has, and later ones add to it. */
static const char *earlier_items(const struct vm_options *options, const struct row *row)
{
    bool keeps = row->adds || row->kind == KIND_ADD_TAG || row->kind == KIND_NO_TAG;
    const char *items = keeps ? json_string_value(json_object_get(options->body, row->field)) : NULL;
    return items != NULL ? items : "";
}

/* Steals `value`; NULL: it was no UTF-8. */
static int set(const struct vm_options *options, const struct row *row, json_t *value)
{
    return json_object_set_new(options->body, row->field, value) == 0
               ? CLI_OK
               : cli_usage(options->verb, "--%s is not valid UTF-8", row->name);
}

/* ---- disks and network cards --------------------------------------------------------------- */

static json_t *list_of(const struct vm_options *options, const char *field)
{
    json_t *list = json_object_get(options->body, field);
    if (list == NULL) {
        list = json_array();
        (void)json_object_set_new(options->body, field, list);
    }
    return list;
}

/* The device with the same value of `key`; json_array_size(): there is none. */
static size_t find(const json_t *list, const char *key, const char *value)
{
    size_t index;
    json_t *item;
    json_array_foreach(list, index, item)
    {
        const char *text = json_string_value(json_object_get(item, key));
        if (value != NULL && text != NULL && strcasecmp(text, value) == 0) {
            return index;
        }
    }
    return json_array_size(list);
}

/* The first drive with this disc ("": with none), by whatever name it is meant; json_array_size(): there is none. The disc for Windows
 * Setup has no path. */
static size_t find_drive(const json_t *list, const char *disc)
{
    size_t index, found = json_array_size(list);
    json_t *item;
    json_array_foreach(list, index, item)
    {
        const char *text = json_string_value(json_object_get(item, "path")), *path = text != NULL ? text : "";
        path = json_is_true(json_object_get(item, "answers")) ? VM_OPTIONS_ANSWERS : path;
        if (json_is_true(json_object_get(item, "cdrom")) && image_described_is(path, disc)) {
            bool exact = strcmp(path, disc) == 0;
            found = exact || found == json_array_size(list) ? index : found;
            if (exact) {
                break;
            }
        }
    }
    return found;
}

/* A named network and a bridge with a VLAN replace each other. False: the change gives only half of the latter. */
static bool leave_network(json_t *nic, const json_t *change, const char *text)
{
    bool has_bridge = json_object_get(change, "bridge") != NULL, has_vlan = json_object_get(change, "vlan") != NULL;
    if (json_object_get(change, "network") != NULL) {
        (void)json_object_del(nic, "bridge");
        (void)json_object_del(nic, "vlan");
    } else if ((has_bridge && has_vlan) || strncmp(text, "default,", strlen("default,")) == 0) {
        (void)json_object_del(nic, "network");
    } else if (has_bridge || has_vlan) {
        return json_string_length(json_object_get(nic, "network")) == 0;
    }
    return true;
}

/* In `vm set` a device that is there already gets these options beside its own, and a disc goes into an empty drive. */
static int add_device(const struct vm_options *options, const struct row *row, const char *text)
{
    struct error err = {0};
    json_t *device = NULL;
    int rv = row->kind == KIND_NIC    ? vm_spec_nic(text, &device, &err)
             : row->kind == KIND_DISK ? vm_spec_disk(text, &device, &err)
                                      : vm_spec_cdrom(text, &device, &err);
    if (rv != 0) {
        return cli_usage(options->verb, "%s", err.text);
    }
    if (options->set && row->kind != KIND_NIC) {
        image_described_mark(device);
    }
    json_t *list = list_of(options, row->field);
    const char *key = row->kind == KIND_NIC                     ? "mac"
                      : json_object_get(device, "disk") != NULL ? "disk"
                                                                : "path";
    size_t at = options->set ? find(list, key, json_string_value(json_object_get(device, key)))
                             : json_array_size(list);
    if (options->set && row->kind == KIND_CDROM && at == json_array_size(list)) {
        at = find_drive(list, "");
    }
    if (!leave_network(json_array_get(list, at), device, text)) {
        json_decref(device);
        return cli_fail("--net: the NIC is on a named network; to leave it, specify both bridge= and vlan=, or begin "
                        "with `default,` for the default bridge");
    }
    if (options->set && row->kind == KIND_NIC && at > 0 && json_object_get(device, "mac") == NULL && isatty(STDERR_FILENO) == 1) {
        (void)fputs("note: --net adds another NIC; to change an existing one, use --net0 or add mac=MAC\n", stderr);
    }
    rv = at < json_array_size(list) ? json_object_update(json_array_get(list, at), device)
                                    : json_array_append(list, device);
    json_decref(device);
    return rv == 0 ? CLI_OK : cli_fail("out of memory");
}

static int remove_device(const struct vm_options *options, const struct row *row, const char *text)
{
    json_t *list = list_of(options, row->field);
    size_t at = find(list, row->kind == KIND_NO_NIC ? "mac" : "path", text);
    if (at == json_array_size(list) && row->kind == KIND_NO_DISK) {
        at = find(list, "disk", text);
    }
    if (at == json_array_size(list)) {
        return cli_fail("%s has no %s %s; `drover vm show %s` lists its devices", options->name,
                        row->kind == KIND_NO_NIC ? "NIC" : "disk", text, options->name);
    }
    return json_array_remove(list, at) == 0 ? CLI_OK : cli_fail("out of memory");
}

/* Whether `text` begins with "net0" to "net9", followed by `next`. */
static bool is_nic_position(const char *text, char next)
{
    return strncmp(text, "net", 3) == 0 && text[3] >= '0' && text[3] <= '9' && text[4] == next;
}

/* NULL: the VM has no NIC at that position. */
static const char *mac_at(const struct vm_options *options, const char *position)
{
    const json_t *nic = json_array_get(options->nics_before, (size_t)(position[3] - '0'));
    return json_string_value(json_object_get(nic, "mac"));
}

/* NULL: the VM has none, or several. */
static const char *only_disk(const struct vm_options *options)
{
    const char *name = NULL;
    size_t index, count = 0;
    json_t *disk;
    json_array_foreach(list_of(options, "disks"), index, disk)
    {
        if (!json_is_true(json_object_get(disk, "cdrom"))) {
            name = cli_text(disk, json_string_length(json_object_get(disk, "disk")) > 0 ? "disk" : "path");
            count++;
        }
    }
    return count == 1 ? name : NULL;
}

static bool begins_with_limit(const char *text)
{
    static const char *const words[] = {"iops=", "bandwidth=", "mbps=", "rate="};
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        if (strncmp(text, words[i], strlen(words[i])) == 0) {
            return true;
        }
    }
    return false;
}

/* "net0,OPTION" selects a NIC by its position. The first free position adds one, and a model may come first. */
static int change_nic_at(const struct vm_options *options, const struct row *row, const char *text)
{
    const char *mac = mac_at(options, text), *rest = text + strlen("net0,");
    bool is_next = (size_t)(text[3] - '0') == json_array_size(options->nics_before);
    if (mac == NULL && (!is_next || begins_with_limit(rest))) {
        return cli_fail("%s has no NIC %.4s (the first is net0); to add one, use --net network=NETWORK", options->name,
                        text);
    }
    bool has_model = strncmp(rest, "virtio,", strlen("virtio,")) == 0 || strncmp(rest, "e1000e,", strlen("e1000e,")) == 0;
    json_auto_t *whole =
        json_sprintf("%s%s%s%s", has_model ? "model=" : "", rest, mac != NULL ? ",mac=" : "", mac != NULL ? mac : "");
    return add_device(options, row, whole != NULL ? json_string_value(whole) : text);
}

/* In `vm set`, a limit alone selects the only disk. */
static int change_device(const struct vm_options *options, const struct row *row, const char *text)
{
    if (row->kind == KIND_NIC && is_nic_position(text, ',') && strstr(text, ",mac") == NULL) {
        return change_nic_at(options, row, text);
    }
    const char *disk = row->kind == KIND_DISK && begins_with_limit(text) ? only_disk(options) : NULL;
    json_auto_t *whole = disk != NULL ? json_sprintf("%s,%s", disk, text) : NULL;
    return add_device(options, row, whole != NULL ? json_string_value(whole) : text);
}

static int eject(const struct vm_options *options, const struct row *row, const char *disc)
{
    json_t *list = list_of(options, row->field);
    size_t at = find_drive(list, disc);
    if (disc[0] == '\0' || at == json_array_size(list)) {
        return cli_fail("%s has no CD-ROM %s; `drover vm show %s` lists its devices", options->name, disc,
                        options->name);
    }
    json_t *empty = json_pack("{s:s, s:b}", "path", "", "answers", 0);
    int rv = json_object_update(json_array_get(list, at), empty);
    json_decref(empty);
    return rv == 0 ? CLI_OK : cli_fail("out of memory");
}

/* ---- tags ------------------------------------------------------------------------------------- */

#define BETWEEN_TAGS ",;" /* not a blank: "Customer A" is not meant as two */
#define TAG_MAX      (2 * (size_t)LIMIT_NAME_SIZE) /* also a host and its USB port */

/* Appends those of "Shop, office" to `list` that are not in it yet, and not in `left_out`. Both are lists such as ",shop,office,". */
static int append_tags(struct buffer *list, const char *typed, const struct buffer *left_out)
{
    int rv = list->size == 0 ? buffer_append(list, ",", 1) : 0;
    while (rv == 0 && *(typed += strspn(typed, BETWEEN_TAGS " ")) != '\0') {
        char tag[TAG_MAX + 3];
        size_t length = strcspn(typed, BETWEEN_TAGS);
        while (typed[length - 1] == ' ') {
            length--;
        }
        size_t size = (size_t)snprintf(tag, sizeof(tag), ",%.*s,", (int)(length < TAG_MAX ? length : TAG_MAX), typed);
        (void)id_name_typed(tag); /* for its capitals: the cluster says what else is wrong with it */
        if (memmem(list->data, list->size, tag, size) == NULL &&
            (left_out == NULL || memmem(left_out->data, left_out->size, tag, size) == NULL)) {
            rv = buffer_append(list, tag + 1, size - 1);
        }
        typed += length;
    }
    return rv;
}

static int change_tags(struct vm_options *options, const struct row *row, const char *typed)
{
    CLEANUP(buffer_done) struct buffer list = {0};
    CLEANUP(buffer_done) struct buffer gone = {0};
    if (append_tags(&gone, row->kind == KIND_NO_TAG ? typed : "", NULL) != 0 ||
        append_tags(&list, earlier_items(options, row), &gone) != 0 || append_tags(&list, typed, &gone) != 0) {
        return cli_fail("out of memory");
    }
    return set(options, row, json_stringn((const char *)list.data + 1, list.size > 1 ? list.size - 2 : 0));
}

static int add_item(struct vm_options *options, const struct row *row, const char *item)
{
    bool lines = strcmp(row->field, "env") == 0 || strcmp(row->field, "smbios") == 0;
    const char *before = earlier_items(options, row);
    return set(options, row, json_sprintf("%s%s%s", before, before[0] == '\0' ? "" : lines ? "\n" : ",", item));
}

int vm_options_merge_smbios(const json_t *before, json_t *body)
{
    const char *lines = json_string_value(json_object_get(before, "smbios"));
    const char *changes = json_string_value(json_object_get(body, "smbios"));
    if (changes == NULL || changes[0] == '\0') {
        return 0;
    }
    CLEANUP(cleanup_free) char *merged = smbios_lines_merge(lines != NULL ? lines : "", changes);
    return json_object_set_new(body, "smbios", json_string(merged));
}

/* ---- files ------------------------------------------------------------------------------------ */

static int read_file(const struct vm_options *options, const struct row *row, const char *path,
                     struct buffer *text)
{
    struct error err = {0};
    char option[32];
    (void)snprintf(option, sizeof(option), "--%s", row->name);
    buffer_init(text, LIMIT_USER_DATA_SIZE - 1);
    int rv = options->set && path[0] == '\0' ? 0 : file_text_read(path, option, text, &err);
    if (rv == 0 && text->size == 0 && !options->set) {
        return cli_fail("%s: %s is empty; omit %s, or specify another file", options->verb, path, option);
    }
    text->limit_bytes++;
    rv = rv != 0 ? rv : buffer_append(text, "", 1);
    return rv == 0 ? CLI_OK : cli_fail("%s: %s", options->verb, err.text[0] != '\0' ? err.text : err_text(rv));
}

/* Who names his private key means the public one beside it; a private one goes nowhere. */
static int add_key(struct vm_options *options, const struct row *row, const char *path)
{
    CLEANUP(buffer_done) struct buffer text = {0};
    int status = read_file(options, row, path, &text);
    if (status == CLI_OK && strncmp((char *)text.data, "-----BEGIN", 10) == 0) {
        char public_path[LIMIT_PATH_SIZE];
        (void)snprintf(public_path, sizeof(public_path), "%s.pub", path);
        buffer_done(&text);
        status = read_file(options, row, public_path, &text);
    }
    if (status != CLI_OK) {
        return status;
    }
    const char *before = earlier_items(options, row);
    CLEANUP(cleanup_free) char *all = NULL;
    const char *key = (const char *)text.data;
    size_t size = strlen(key);
    while (size > 0 && (key[size - 1] == '\n' || key[size - 1] == '\r' || key[size - 1] == ' ')) {
        size--;
    }
    if (asprintf(&all, "%s%s%.*s", before, before[0] != '\0' ? "\n" : "", (int)size, key) < 0) {
        all = NULL;
        return cli_fail("out of memory");
    }
    return set(options, row, json_string(all));
}

static int set_user_data(const struct vm_options *options, const struct row *row, const char *path, const char *text)
{
    CLEANUP(cleanup_free) char *mended = NULL;
    char note[USER_DATA_NOTE_SIZE] = "";
    struct error err = {0};
    if (user_data_mend(path, text, &mended, note, &err) != 0) {
        return cli_fail("%s", err.text);
    }
    if (note[0] != '\0') {
        (void)fprintf(stderr, "note: %s; corrected\n", note);
    }
    return set(options, row, json_string(mended));
}

static int set_file(const struct vm_options *options, const struct row *row, const char *path)
{
    CLEANUP(buffer_done) struct buffer text = {0};
    int status = read_file(options, row, path, &text);
    return status != CLI_OK ? status : set_user_data(options, row, path, (const char *)text.data);
}

/* ---- all of them -------------------------------------------------------------------------------- */

static int take_device(const struct vm_options *options, const struct row *row, const char *value)
{
    if (row->kind == KIND_EJECT) {
        return eject(options, row, value);
    }
    if (row->kind == KIND_NO_DISK || row->kind == KIND_NO_NIC) {
        const char *mac = row->kind == KIND_NO_NIC && is_nic_position(value, '\0') ? mac_at(options, value) : NULL;
        return remove_device(options, row, mac != NULL ? mac : value);
    }
    bool none = row->kind == KIND_NIC && strcmp(value, "none") == 0;
    return none ? set(options, row, json_array()) : (options->set ? change_device : add_device)(options, row, value);
}

/* After an import, or the setup of Windows: the guest has the drivers. Cards keep their addresses. */
static int use_virtio(const struct vm_options *options)
{
    json_t *device;
    size_t i;
    json_array_foreach(json_object_get(options->body, "disks"), i, device)
    {
        if (!json_is_true(json_object_get(device, "cdrom")) && strcmp(cli_text(device, "bus"), "scsi") != 0) {
            (void)json_object_set_new(device, "bus", json_string("virtio"));
        }
    }
    json_array_foreach(json_object_get(options->body, "nics"), i, device)
    {
        (void)json_object_set_new(device, "model", json_string("virtio"));
    }
    return CLI_OK;
}

static int take_number(struct vm_options *options, const struct row *row, const char *option, const char *value)
{
    char digits[sizeof("18446744073709551615")];
    uint64_t number = 0;
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
        if (strcmp(row->field, numbers[i].field) != 0) {
            continue;
        }
        if (!numbers[i].read(value, &number) || number > row->most) {
            return cli_usage(options->verb, "%s \"%s\": specify %s", option, value, numbers[i].wanted);
        }
        (void)snprintf(digits, sizeof(digits), "%" PRIu64, number);
        value = digits;
    }
    return cli_parse_number(options->verb, option, value, options->set ? 0 : 1, row->most, &number) != CLI_OK
               ? CLI_USAGE
               : set(options, row, json_integer((json_int_t)number));
}

static int take(struct vm_options *options, const struct row *row, const char *value)
{
    char option[32];
    (void)snprintf(option, sizeof(option), "--%s", row->name);
    switch (row->kind) {
    case KIND_TEXT:
        if (options->set && (strcmp(row->field, "kernel") == 0 || strcmp(row->field, "initrd") == 0)) {
            image_described_mark(options->body);
        }
        return set(options, row, strcmp(row->field, "memory") == 0 ? vm_sizes_memory(value) : json_string(value));
    case KIND_NUMBER:
        return take_number(options, row, option, value);
    case KIND_TRUE:
    case KIND_FALSE:
        if (row->kind == KIND_FALSE && strcmp(row->field, "secure_boot") == 0) {
            (void)json_object_del(options->body, "secure_boot_keys"); /* the variables keep what they have */
        }
        return set(options, row, json_boolean(row->kind == KIND_TRUE));
    case KIND_TAGS:
    case KIND_ADD_TAG:
    case KIND_NO_TAG:
        return change_tags(options, row, value);
    case KIND_LIST:
        return add_item(options, row, value);
    case KIND_CONTAINER:
        options->container = value;
        return set(options, row, json_true());
    case KIND_KEY_FILE:
        return add_key(options, row, value);
    case KIND_TEXT_FILE:
        return set_file(options, row, value);
    case KIND_POOL:
        options->pool = value;
        return options->imports ? CLI_OK : cli_usage(options->verb, "specify the pool with each disk: --disk 40G,pool=%s", value);
    case KIND_WINDOWS:
        options->windows = true;
        return CLI_OK;
    case KIND_NO_START:
        options->start = false;
        return CLI_OK;
    case KIND_NO_WAIT:
        options->wait = false;
        return CLI_OK;
    case KIND_RESTART:
        options->restart = true;
        return CLI_OK;
    case KIND_VIRTIO:
        return use_virtio(options);
    case KIND_TIMEOUT:
        return quantity_parse_seconds(options->verb, option, value, 1, 86400, &options->timeout_s);
    default:
        return take_device(options, row, value);
    }
}

/* `vm set` reads its options again for each attempt, and warns only when it first looks at them. */
static void list_repeatable(const struct row *rows, size_t count, bool all, char ret_names[NAMES_SIZE])
{
    size_t used = 0;
    for (size_t i = 0; i < count; i++) {
        if (all || is_repeatable(rows[i].kind)) {
            used += (size_t)snprintf(ret_names + used, NAMES_SIZE - used, "%s,", rows[i].name);
            CHECK(used < NAMES_SIZE);
        }
    }
}

static void note_field(struct row *rows, size_t count, const char *field)
{
    for (size_t i = 0; field != NULL && i < count; i++) {
        rows[i].adds |= rows[i].field != NULL && strcmp(rows[i].field, field) == 0;
    }
}

static int parse(struct vm_options *options, int argc, char **argv, bool describe)
{
    struct row rows[ROWS_MAX];
    struct option known[ROWS_MAX + 1] = {0};
    size_t row_count = rows_fill(rows), count = 0;
    for (size_t i = 0; i < row_count; i++) {
        if (rows[i].where == ANYWHERE || (rows[i].where == SET_ONLY) == options->set) {
            known[count++] = (struct option){
                rows[i].name, has_value(rows[i].kind) ? required_argument : no_argument, NULL,
                (int)i + FIRST_ROW};
        }
    }
    char lists[NAMES_SIZE] = "";
    list_repeatable(rows, row_count, options->set && describe, lists);
    struct ip_options ip = {0};
    int option, status = CLI_OK;
    optind = 0; /* from the beginning, also the second time */
    while (status == CLI_OK && (option = options_next_of(argc, argv, ":", known, NULL, lists)) != -1) {
        if (option == '?' || option == ':') {
            return cli_bad_option(options->verb, argv, option);
        }
        const struct row *row = &rows[option - FIRST_ROW];
        status = row->kind == KIND_IP             ? ip_options_take(&ip, options->verb, row->name, optarg)
                 : describe || row->field == NULL ? take(options, row, optarg)
                                                  : CLI_OK;
        note_field(rows, row_count, row->field);
    }
    status = status == CLI_OK && describe ? ip_options_put_spec(&ip, options->verb, options->body) : status;
    if (status != CLI_OK) {
        return status;
    }
    int most = options->imports ? 2 : 1;
    if (optind + most < argc) {
        return cli_usage(options->verb, "unexpected argument %s", argv[optind + most]);
    }
    options->source = options->imports && optind + 1 < argc ? argv[optind + 1] : NULL;
    options->name = optind < argc ? argv[optind] : NULL;
    if (options->name != NULL) {
        (void)id_name_typed(options->name); /* the cluster says what is wrong with it */
    }
    return CLI_OK;
}

int vm_options_parse(struct vm_options *options, int argc, char **argv)
{
    return parse(options, argc, argv, true);
}

int vm_options_look(struct vm_options *options, int argc, char **argv)
{
    return parse(options, argc, argv, false);
}

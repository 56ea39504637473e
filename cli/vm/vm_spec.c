/* SPDX-License-Identifier: Apache-2.0 */
/* A VM's description as JSON. */
#include "cli/vm/vm_spec.h"

#include <errno.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/id.h"
#include "base/formats/size.h"
#include "cli/vm/vm_sizes.h"
#include "proto/spec_fields.h"

#define OPTIONS_USAGE "[,OPTION]... (see `drover vm create --help`)" /* an error has no room for all of them */

/* What may stand between the commas of an option. */
struct grammar {
    const char *option; /* "--disk" */
    const char *usage;
    struct spec_table table;
    bool cdrom; /* only what a CD-ROM drive has */
};

static bool undoes(const struct spec_field *field, const char *name)
{
    return field->undo != NULL && strcmp(field->undo, name) == 0;
}

static const struct spec_field *find_word(const struct grammar *grammar, const char *name)
{
    for (size_t i = 0; i < grammar->table.count; i++) {
        const struct spec_field *field = &grammar->table.fields[i];
        if ((field->word != NULL && strcmp(field->word, name) == 0) || undoes(field, name)) {
            return field->cdrom || !grammar->cdrom ? field : NULL;
        }
    }
    return NULL;
}

static bool is_text(const struct spec_field *field)
{
    return field->kind == SPEC_TEXT || field->kind == SPEC_SIZE;
}

bool vm_spec_is_no_limit(const char *value)
{
    return strcmp(value, "0") == 0 || strcmp(value, "none") == 0 || strcmp(value, "off") == 0 ||
           strcmp(value, "unlimited") == 0;
}

/* The listed name of an option that was typed as the web UI or Proxmox VE calls it. */
static const char *listed_word(const char *typed)
{
    static const char *const aliases[][2] = {
        {"iops-limit", "iops"}, {"bandwidth-limit", "bandwidth"}, {"rate", "bandwidth"},
        {"tag", "vlan"}, {"macaddr", "mac"}};
    for (size_t i = 0; i < sizeof(aliases) / sizeof(aliases[0]); i++) {
        if (strcmp(typed, aliases[i][0]) == 0) {
            return aliases[i][1];
        }
    }
    return typed;
}

static json_t *word_value(const struct spec_field *field, const char *value)
{
    char *end = NULL;
    if (field->kind == SPEC_FLAG) {
        return value == NULL ? json_true() : NULL;
    }
    if (value == NULL || value[0] == '\0') {
        return NULL;
    }
    if (field->limit && vm_spec_is_no_limit(value)) {
        return is_text(field) ? json_string("") : json_integer(0);
    }
    if (is_text(field)) {
        size_t length = strlen(value);
        /* Older hosts take only sizes. "Mb/s" stays whole, or they would read it as bytes. */
        uint64_t bytes = 0;
        bool per_second =
            field->limit && length > 2 && strcmp(value + length - 2, "/s") == 0 && !size_read_bit_rate(value, &bytes);
        return json_stringn(value, per_second ? length - 2 : length);
    }
    errno = 0;
    long long number = strtoll(value, &end, 10);
    if (field->limit && number > 0 && number <= INT32_MAX && (*end == 'k' || *end == 'K')) {
        number *= 1000;
        end++;
    }
    bool fine = errno == 0 && value[0] >= '0' && value[0] <= '9' && *end == '\0';
    return fine ? json_integer(number) : NULL;
}

static int take_word(const struct grammar *grammar, char *text, json_t *object,
                     struct error *err)
{
    char *value = strchr(text, '=');
    if (value != NULL) {
        *value++ = '\0';
    }
    /* Proxmox VE counts these in MiB/s. For a NIC, "mbps" would mean bits. */
    char rate[32];
    bool is_mib = value != NULL && strtod(value, NULL) > 0 && strlen(value) < sizeof(rate) - 1 &&
                  value[strspn(value, "0123456789.")] == '\0' &&
                  strcmp(text, strcmp(grammar->option, "--net") == 0 ? "rate" : "mbps") == 0;
    if (is_mib) {
        (void)snprintf(rate, sizeof(rate), "%sM", value);
        value = rate;
    }
    if (strcmp(text, "link_down") == 0 || strcmp(text, "link") == 0 || strcmp(text, "connected") == 0) {
        return error_set(err, DROVER_EBADINPUT,
                         "%s: a link cannot be disconnected; remove the NIC with --no-net, and add it again with its mac=",
                         grammar->option);
    }
    const struct spec_field *field = find_word(grammar, is_mib ? "bandwidth" : listed_word(text));
    if (field == NULL && strncmp(text, "mbps", 4) == 0) {
        return error_set(err, DROVER_EBADINPUT, "%s: unknown option \"%s\"; use bandwidth=SIZE, such as 100Mbit/s or 10MB/s",
                         grammar->option, text);
    }
    if (value != NULL && (strcmp(text, "network") == 0 || strcmp(text, "pool") == 0)) {
        (void)id_name_typed(value); /* the cluster says what is wrong with it */
    }
    if (field == NULL) {
        return error_set(err, DROVER_EBADINPUT, "%s: unknown option \"%s\"; the syntax is %s",
                         grammar->option, text, grammar->usage);
    }
    json_t *json = value == NULL && undoes(field, text) ? json_false() : word_value(field, value);
    if (json == NULL && field->undo != NULL) {
        return error_set(err, DROVER_EBADINPUT, "%s: %s takes no value; write %s or %s", grammar->option, text, field->word,
                         field->undo);
    }
    if (json == NULL) {
        const char *wanted = field->kind == SPEC_FLAG ? "no value" : "a whole number";
        return error_set(err, DROVER_EBADINPUT, "%s: %s takes %s; the syntax is %s",
                         grammar->option, text, is_text(field) ? "a value" : wanted,
                         grammar->usage);
    }
    const json_t *before = json_object_get(object, field->name);
    if (before != NULL && !json_equal(before, json)) {
        (void)fprintf(stderr, "warning: %s: %s is repeated; only its last value is used\n", grammar->option, text);
    }
    return json_object_set_new(object, field->name, json) == 0 ? 0 : -ENOMEM;
}

/* The words of `rest`, which is written into. */
static int take_words(const struct grammar *grammar, char *rest, json_t *object,
                      struct error *err)
{
    for (char *word = strsep(&rest, ","); word != NULL; word = strsep(&rest, ",")) {
        int rv = take_word(grammar, word, object, err);
        if (rv != 0) {
            return rv == -ENOMEM ? error_set(err, rv, "out of memory") : rv;
        }
    }
    return 0;
}

static bool is_remote(const char *path)
{
    return strncmp(path, "nbd://", 6) == 0 || strncmp(path, "nbd+unix://", 11) == 0;
}

/* "40G", "512MiB": also where a disk has that name. "4gb" is first of all a disk's name (cli/vm/vm_sizes.h). */
static bool is_size(const char *text)
{
    size_t digits = strspn(text, "0123456789");
    const char *unit = text + digits;
    bool known = digits > 0 && unit[0] != '\0' && strchr("KMGTkmgt", unit[0]) != NULL;
    return known && (unit[1] == '\0' || strcmp(unit + 1, "B") == 0 || strcmp(unit + 1, "iB") == 0);
}

/* A path, and not for a CD-ROM: the name of a disk of the cluster's, or the size of a new one. */
static const char *what_is(const struct grammar *grammar, const char *text)
{
    if (text[0] == '/' || is_remote(text) || grammar->cdrom) {
        return "path"; /* or an image's, which cli/image/image_send.h settles */
    }
    uint64_t bytes = 0;
    return is_size(text) ? "size" : id_name_valid(text) ? "disk" : size_read(text, SIZE_OF_API, &bytes, NULL) == 0 ? "size" : NULL;
}

/* Steals `disk`. */
static int read_words(const struct grammar *grammar, char *rest, json_t *disk, json_t **ret_disk,
                      struct error *err)
{
    int rv = rest == NULL ? 0 : take_words(grammar, rest, disk, err);
    if (rv != 0) {
        json_decref(disk);
        return rv;
    }
    *ret_disk = disk;
    return 0;
}

static int read_disk(const struct grammar *grammar, const char *text, json_t **ret_disk,
                     struct error *err)
{
    CLEANUP(cleanup_free) char *copy = strdup(text);
    if (copy == NULL) {
        return error_set(err, -ENOMEM, "out of memory");
    }
    char *rest = copy;
    if (!grammar->cdrom && (strncmp(copy, "image=", 6) == 0 || strncmp(copy, "size=", 5) == 0)) {
        return read_words(grammar, rest, json_object(), ret_disk, err);
    }
    const char *path = strsep(&rest, ",");
    const char *field = what_is(grammar, path);
    if (field == NULL && strchr(path, '=') != NULL) {
        return error_set(err, DROVER_EBADINPUT, "--disk %s: begin with a size or the disk's name, as in --disk DISK,%s", text, text);
    }
    if (field == NULL) {
        return error_set(err, DROVER_EBADINPUT,
                         "%s %s: specify %san absolute path that is the same on every host that may run the VM",
                         grammar->option, text,
                         grammar->cdrom ? "" : "a size for a new disk (40G), the name of an existing disk, or ");
    }
    json_t *disk = json_pack("{s:s}", field, path);
    if (disk == NULL) {
        return error_set(err, DROVER_EBADINPUT, "%s: the path is not valid UTF-8",
                         grammar->option);
    }
    return read_words(grammar, rest, disk, ret_disk, err);
}

int vm_spec_disk(const char *text, json_t **ret_disk, struct error *err)
{
    const struct grammar grammar = {
        .option = "--disk", .usage = "SIZE|image=IMAGE|DISK|PATH" OPTIONS_USAGE, .table = spec_disk()};
    int rv = vm_sizes_check(grammar.option, text, err);
    return rv != 0 ? rv : read_disk(&grammar, text, ret_disk, err);
}

int vm_spec_cdrom(const char *text, json_t **ret_disk, struct error *err)
{
    const struct grammar grammar = {.option = "--cdrom",
                                    .usage = "IMAGE|FILE|URL|PATH|none[,boot=N][,next-boot=N]",
                                    .table = spec_disk(),
                                    .cdrom = true};
    json_t *disk = NULL;
    int rv = read_disk(&grammar, text, &disk, err);
    if (rv == 0 && strcmp(json_string_value(json_object_get(disk, "path")), "none") == 0) {
        rv = json_object_set_new(disk, "path", json_string("")) == 0 ? 0 : -ENOMEM; /* an empty drive */
    }
    if (rv == 0 && json_object_set_new(disk, "cdrom", json_true()) != 0) {
        json_decref(disk);
        return error_set(err, -ENOMEM, "out of memory");
    }
    if (rv == 0) {
        *ret_disk = disk;
    }
    return rv;
}

/* The first word names a network, unless it is an option or looks like a device. "Office LAN" is office-lan. */
static bool take_network(const struct grammar *grammar, const char *text, json_t *nic)
{
    CLEANUP(cleanup_free) char *typed = strndup(text, strcspn(text, ","));
    char name[LIMIT_NAME_SIZE + 1];
    if (typed == NULL || strpbrk(typed, "_.") != NULL) {
        return false;
    }
    id_name_tidy(typed, name);
    if (!id_name_valid(name) || strcmp(name, "none") == 0 || strcmp(name, "default") == 0) {
        return false;
    }
    return find_word(grammar, name) == NULL && json_object_set_new(nic, "network", json_string(name)) == 0;
}

int vm_spec_nic(const char *text, json_t **ret_nic, struct error *err)
{
    const struct grammar grammar = {.option = "--net", .usage = "NETWORK|default" OPTIONS_USAGE, .table = spec_nic()};
    CLEANUP(cleanup_free) char *copy = strdup(text);
    json_t *nic = json_object();
    if (copy == NULL || nic == NULL) {
        json_decref(nic);
        return error_set(err, -ENOMEM, "out of memory");
    }
    char *rest = copy;
    if (strcmp(copy, "default") == 0 || copy[0] == '\0') {
        rest = NULL;
    } else if (strncmp(copy, "default,", 8) == 0) {
        rest = copy + 8;
    } else if (take_network(&grammar, copy, nic)) {
        (void)strsep(&rest, ",");
    }
    int rv = vm_sizes_check(grammar.option, text, err);
    rv = rv != 0 || rest == NULL ? rv : take_words(&grammar, rest, nic, err);
    if (rv != 0) {
        json_decref(nic);
        return rv;
    }
    *ret_nic = nic;
    return 0;
}

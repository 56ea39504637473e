/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/storage/disk_protection.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "cli/core/client.h"

#define NAMES_SIZE 400
/* A network of 1 Gbit/s; what a copy really gets is not known before. */
#define LINK_BYTES_PER_S 110000000u

static bool is_current(const json_t *copy)
{
    return strcmp(cli_text(copy, "state"), "current") == 0;
}

/* Its copies that count; whether `host` has one of them. */
static size_t current_copies(const json_t *disk, const char *host, bool *ret_there)
{
    size_t index, count = 0;
    json_t *copy;
    *ret_there = false;
    json_array_foreach(json_object_get(disk, "copies"), index, copy)
    {
        count += is_current(copy) ? 1 : 0;
        *ret_there = *ret_there || (is_current(copy) && strcmp(cli_text(copy, "host"), host) == 0);
    }
    return count;
}

void disk_protection_without_host(const json_t *disks, const char *host, char ret_text[DISK_PROTECTION_TEXT_SIZE])
{
    char names[NAMES_SIZE] = "", more[32] = "";
    size_t index, used = 0, count = 0, named = 0;
    json_t *disk;
    json_array_foreach(disks, index, disk)
    {
        bool there;
        const char *name = cli_text(disk, "name");
        if (current_copies(disk, host, &there) != 2 || !there) {
            continue;
        }
        count++;
        if (named + 1 == count && used + strlen(name) + 3 < sizeof(names)) {
            used += (size_t)snprintf(names + used, sizeof(names) - used, "%s%s", used > 0 ? ", " : "", name);
            named++;
        }
    }
    if (count > named) {
        (void)snprintf(more, sizeof(more), " and %zu more", count - named);
    }
    ret_text[0] = '\0';
    if (count > 0) {
        (void)snprintf(ret_text, DISK_PROTECTION_TEXT_SIZE, "Without %s, only one replica remains of %s: %s%s", host,
                       count == 1 ? "this disk" : "these disks", names, more);
    }
}

void disk_protection_tell(const struct cli *cli, const char *host)
{
    char text[DISK_PROTECTION_TEXT_SIZE];
    json_t *answer = NULL;
    struct error err = {0};
    /* A host of an older release knows no disks: there is nothing to tell. */
    if (cli->json || cli->quiet || client_call(cli->client, "GET", "/disks", NULL, &answer, NULL, &err) != 0) {
        return;
    }
    cli_texts_plain(answer);
    disk_protection_without_host(json_object_get(answer, "disks"), host, text);
    if (text[0] != '\0') {
        (void)fprintf(stderr, "%s\n", text);
    }
    json_decref(answer);
}

/* That the new copy gets: what is used, or all of it where no host has told that. */
static uint64_t bytes_to_copy(const json_t *disk)
{
    size_t index;
    json_t *copy;
    uint64_t used = 0;
    json_array_foreach(json_object_get(disk, "copies"), index, copy)
    {
        uint64_t here = is_current(copy) ? cli_number(copy, "used_bytes") : 0;
        used = here > used ? here : used;
    }
    return used != 0 ? used : cli_bytes_field(disk, "size");
}

void disk_protection_while_moved(const json_t *disk, char ret_text[DISK_PROTECTION_TEXT_SIZE])
{
    bool there;
    char size[CLI_SIZE_SIZE];
    uint64_t bytes = bytes_to_copy(disk);
    ret_text[0] = '\0';
    if (current_copies(disk, "", &there) == 2) {
        (void)snprintf(ret_text, DISK_PROTECTION_TEXT_SIZE,
                       json_is_true(json_object_get(disk, "make_before_break"))
                           ? "Disk %s stays redundant while %s are copied: about %" PRIu64 " min at 1 Gbit/s."
                           : "Disk %s is not redundant until %s are resynced: about %" PRIu64 " min at 1 Gbit/s.",
                       cli_text(disk, "name"), cli_size(bytes, size), bytes / LINK_BYTES_PER_S / 60 + 1);
    }
}

int disk_protection_ask(struct cli *cli, const char *name, bool yes)
{
    char text[DISK_PROTECTION_TEXT_SIZE], answer[16] = "";
    json_t *disk = NULL;
    if (cli->json || cli->quiet) {
        return CLI_OK;
    }
    int status = cli_call(cli, "GET", NULL, &disk, "/disks/%s", name);
    if (status != CLI_OK) {
        return status;
    }
    disk_protection_while_moved(disk, text);
    bool is_move = json_is_true(json_object_get(disk, "make_before_break"));
    json_decref(disk);
    if (text[0] == '\0') {
        return CLI_OK;
    }
    (void)fprintf(stderr, "%s\n", text);
    if (is_move) {
        (void)fprintf(stderr, "Its snapshots and its VM's other disks move too, and are not counted. To cancel, use "
                              "'drover task cancel'.\n");
    }
    if (yes || is_move || isatty(STDIN_FILENO) != 1 || isatty(STDERR_FILENO) != 1) {
        return CLI_OK;
    }
    (void)fprintf(stderr, "Continue? [y/N] ");
    if (fgets(answer, sizeof(answer), stdin) == NULL) {
        (void)fputc('\n', stderr);
    }
    return answer[0] == 'y' || answer[0] == 'Y' ? CLI_OK : cli_fail("not confirmed: nothing was done");
}

/* SPDX-License-Identifier: Apache-2.0 */
/* drover disk import, and export. */
#include "cli/storage/cmd_disk_import.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "base/file.h"
#include "base/id.h"
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "cli/core/options.h"
#include "cli/import/disk_import.h"

#define POLL_MS      300u
#define PIECES_BYTES (4u * 1024u * 1024u)

enum { OPTION_SIZE = 1, OPTION_COPIES, OPTION_ON, OPTION_POOL, OPTION_FORMAT };

const char cli_disk_import_help[] =
    "usage: drover disk import NAME FILE|URL|- [--size SIZE] [--copies 1|2] [--on HOST]... [--pool POOL]\n"
    "\n"
    "Creates a disk from a qcow2, VMDK, VHD, VHDX, VDI or raw image, which may be compressed or inside a\n"
    "tar or zip archive; \"-\" reads stdin. If an OVA contains several disks, they are named NAME, NAME-2\n"
    "and so on. --copies, --on and --pool work as in `drover disk create`.\n"
    "\n"
    "  --size SIZE  Make the disk larger than the image.\n"
    "\n"
    "examples:\n"
    "  drover disk import web old-server.vmdk\n"
    "  drover disk import web server.img.xz\n"
    "  ssh old-server cat /dev/sda | drover disk import web -\n";

const char cli_disk_export_help[] =
    "usage: drover disk export DISK FILE|- [--format qcow2|raw|vmdk|vhd|vhdx|vdi]\n"
    "\n"
    "Writes the disk to a local file; \"-\" writes to stdout. The disk must not be in use by a running VM.\n"
    "The format defaults to the file name's extension, or to qcow2.\n";

/* ---- import ------------------------------------------------------------------------ */

static int read_options(int argc, char **argv, json_t *options)
{
    static const struct option known[] = {{"size", required_argument, NULL, OPTION_SIZE},
                                          {"copies", required_argument, NULL, OPTION_COPIES},
                                          {"on", required_argument, NULL, OPTION_ON},
{"pool", required_argument, NULL, OPTION_POOL},
                                          {NULL, 0, NULL, 0}};
    int option;
    while ((option = options_next_of(argc, argv, ":", known, NULL, "on")) != -1) {
        uint64_t copies = 0;
        const char *before = json_string_value(json_object_get(options, "hosts"));
        if (option == '?' || option == ':') {
            return cli_bad_option("disk import", argv, option);
        }
        if (option == OPTION_COPIES && cli_parse_number("disk import", "--copies", optarg, 1, 2, &copies) != CLI_OK) {
            return CLI_USAGE;
        }
        if (option == OPTION_COPIES) {
            (void)json_object_set_new(options, "copies", json_integer((json_int_t)copies));
        } else if (option == OPTION_SIZE || option == OPTION_POOL) {
            (void)json_object_set_new(options, option == OPTION_SIZE ? "size" : "pool", json_string(optarg));
        } else {
            (void)json_object_set_new(options, "hosts",
                                      before == NULL ? json_string(optarg) : json_sprintf("%s,%s", before, optarg));
        }
    }
    return CLI_OK;
}

int cli_disk_import(struct cli *cli, int argc, char **argv)
{
    struct disk_import import = {.cli = cli, .options = json_object()};
    int status = read_options(argc, argv, import.options);
    if (status == CLI_OK && (argc - optind != 2 || !id_name_typed(argv[optind]))) {
        status = cli_usage("disk import", "specify a name for the disk, and a file, a URL or -");
    }
    if (status == CLI_OK) {
        import.name = argv[optind];
        import.source = argv[optind + 1];
        status = disk_import_run(&import);
    }
    const char *firmware = cli_text(json_object_get(import.machine, "spec"), "firmware");
    if (status == CLI_OK && strcmp(firmware, "uefi") == 0 && !cli->quiet) {
        (void)fprintf(stderr, "note: the source VM boots with UEFI; pass --firmware uefi to 'drover vm create'\n");
    }
    json_decref(import.options);
    json_decref(import.machine);
    return status;
}

/* ---- export ------------------------------------------------------------------------ */

static void show_part(const struct cli *cli, const char *name, const char *what, uint64_t permille)
{
    if (cli_shows_progress(cli)) {
        (void)fprintf(stderr, "\r%s: %s, %3" PRIu64 " %%  ", name, what, permille / 10);
    }
}

/* The disk is given to nobody for it any more. */
static bool is_over(struct cli *cli, const char *name)
{
    json_t *disk = NULL;
    bool over = cli_call(cli, "GET", NULL, &disk, "/disks/%s", name) == CLI_OK &&
                !json_is_object(json_object_get(disk, "task"));
    json_decref(disk);
    return over;
}

/* Until its host has written the file there; `*ret_bytes`: its size. */
static int wait_written(struct cli *cli, const char *name, const char *node, uint64_t id, uint64_t *ret_bytes)
{
    for (bool ended = false;;) {
        json_t *export = NULL;
        int status = cli_call(cli, "GET", NULL, &export, "/nodes/%s/export?id=%" PRIu64, node, id);
        const char *state = cli_text(export, "state");
        bool over = status != CLI_OK || strcmp(state, "ready") == 0 || strcmp(state, "failed") == 0;
        if (status == CLI_OK && strcmp(state, "failed") == 0) {
            status = cli_fail("cannot export disk %s: %s", name, cli_text(export, "error"));
        }
        if (status == CLI_OK && strcmp(state, "waiting") == 0) {
            if (ended) {
                json_decref(export);
                return cli_fail("the export of disk %s was cancelled; see `drover events`", name);
            }
            ended = is_over(cli, name); /* then the file is there, or never will be */
        }
        show_part(cli, name, "exporting", cli_number(export, "permille"));
        *ret_bytes = cli_number(export, "bytes");
        json_decref(export);
        if (over) {
            return status;
        }
        if (cli_sleep_ms(POLL_MS)) {
            return cli_fail("interrupted");
        }
    }
}

static int receive(struct cli *cli, const char *node, uint64_t id, uint64_t bytes, int fd, const char *target)
{
    char path[LIMIT_NAME_SIZE + 96];
    uint64_t got = 0;
    while (got < bytes) {
        CLEANUP(buffer_done) struct buffer piece;
        struct error err = {0};
        buffer_init(&piece, PIECES_BYTES);
        (void)snprintf(path, sizeof(path), "/nodes/%s/file/data?name=export-%" PRIu64 "&offset=%" PRIu64, node, id, got);
        if (client_read(cli->client, path, &piece, &err) != 0) {
            return cli_fail("%s", err.text);
        }
        if (piece.size == 0) {
            return cli_fail("%s: the file on the host is truncated; try again", target);
        }
        if (file_write_all(fd, piece.data, piece.size) != 0) {
            return cli_fail("%s: %s", target, strerror(errno));
        }
        got += piece.size;
        show_part(cli, target, "received", got * 1000 / bytes);
        if (cli_sleep_ms(0)) {
            return cli_fail("interrupted");
        }
    }
    if (cli_shows_progress(cli)) {
        (void)fputc('\n', stderr);
    }
    return CLI_OK;
}

static const char *format_of(const char *file)
{
    static const char *const known[] = {"qcow2", "raw", "vmdk", "vhd", "vhdx", "vdi"};
    const char *end = strrchr(file, '.');
    for (size_t i = 0; end != NULL && i < sizeof(known) / sizeof(known[0]); i++) {
        if (strcasecmp(end + 1, known[i]) == 0) {
            return known[i];
        }
    }
    return end != NULL && strcasecmp(end, ".img") == 0 ? "raw" : "qcow2";
}

static int export(struct cli *cli, const char *name, const char *target, const char *format, int fd)
{
    json_t *begun = NULL, *answer = NULL;
    uint64_t bytes = 0;
    int status = cli_call(cli, "POST", json_pack("{s:s}", "format", format), &begun, "/disks/%s/export", name);
    if (status != CLI_OK) {
        return status;
    }
    const char *node = cli_text(begun, "node");
    uint64_t id = cli_number(begun, "id");
    status = wait_written(cli, name, node, id, &bytes);
    status = status != CLI_OK ? status : receive(cli, node, id, bytes, fd, target);
    /* If this fails, the host forgets the file by itself. */
    char path[LIMIT_NAME_SIZE + 64];
    struct error err = {0};
    (void)snprintf(path, sizeof(path), "/nodes/%s/export?id=%" PRIu64, node, id);
    if (client_call(cli->client, "DELETE", path, NULL, &answer, NULL, &err) == 0) {
        json_decref(answer);
    }
    json_decref(begun);
    return status;
}

int cli_disk_export(struct cli *cli, int argc, char **argv)
{
    static const struct option known[] = {{"format", required_argument, NULL, OPTION_FORMAT}, {NULL, 0, NULL, 0}};
    const char *format = NULL;
    int option;
    while ((option = options_next(argc, argv, ":", known, NULL)) != -1) {
        if (option != OPTION_FORMAT) {
            return cli_bad_option("disk export", argv, option);
        }
        format = optarg;
    }
    if (argc - optind != 2 || !id_name_typed(argv[optind])) {
        return cli_usage("disk export", "specify a disk (see `drover disk list`), and a file or -");
    }
    const char *target = argv[optind + 1];
    bool standard = strcmp(target, "-") == 0;
    cli_catch_interrupt(); /* half a file is removed then */
    /* One that is there may be the last copy of something. */
    CLEANUP(cleanup_fd) int own = standard ? -1 : open(target, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (!standard && own < 0) {
        return cli_fail("%s: %s", target, strerror(errno));
    }
    int status = export(cli, argv[optind], target, format != NULL ? format : format_of(target),
                        standard ? STDOUT_FILENO : own);
    if (status != CLI_OK && !standard) {
        (void)unlink(target); /* half a disk */
    } else if (!standard && fsync(own) != 0) {
        status = cli_fail("%s: %s", target, strerror(errno));
    }
    return status;
}

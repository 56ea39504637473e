/* SPDX-License-Identifier: Apache-2.0 */
/* drover vm files: lists a folder of a backup, or gives back what is in it. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/process.h"
#include "cli/core/options.h"
#include "cli/vm/cmd_vm.h"
#include "cli/backup/file_stream.h"
#include "cli/core/table.h"
#include "cli/core/time_text.h"

enum { OPTION_AT = 1, OPTION_TO, OPTION_TAR };

const char cli_vm_files_help[] =
    "usage: drover vm files VM [PATH] [--at TIME] [--to FILE|DIRECTORY] [--tar]\n"
    "\n"
    "Reads the VM's latest backup; the VM may be running or deleted. If PATH is a directory, the command\n"
    "lists it. If PATH is a file, the command writes it to stdout. Without PATH, the command lists the\n"
    "file systems. A small helper VM opens the backup, which takes a few seconds.\n"
    "\n"
    "  PATH       For example /etc/fstab or 'C:\\Users\\ann'. If several file systems contain the path,\n"
    "             put the file system's name first: disk1-part2:/etc/fstab\n"
    "  --at TIME  Use the last backup before TIME, such as\n"
    "             " TIME_TEXT_EXAMPLES ".\n"
    "  --to DEST  Save the file or directory tree as DEST. If DEST is an existing directory, save it\n"
    "             inside DEST. Existing files are never overwritten, and the new files belong to you.\n"
    "  --tar      Write a directory as a tar archive.\n"
    "\n"
    "example: drover vm files web /etc/fstab --at 14:00 > fstab\n";

struct files_options {
    const char *vm, *path, *at, *to;
    bool tar;
};

/* ---- where it goes ----------------------------------------------------------------- */

/* A file's data, or what tar unpacks. */
struct sink {
    int fd;
    struct process_handle tar;
    bool terminal;
    char path[LIMIT_PATH_SIZE]; /* what was made; "": nothing */
};

/* Its last part, as a name here; a file system as a whole has none. */
static const char *name_of(const char *path, char ret_name[LIMIT_PATH_SIZE])
{
    size_t length = strlen(path);
    while (length > 0 && (path[length - 1] == '/' || path[length - 1] == '\\')) {
        length--;
    }
    size_t begin = length;
    while (begin > 0 && strchr("/\\:", path[begin - 1]) == NULL) {
        begin--;
    }
    (void)snprintf(ret_name, LIMIT_PATH_SIZE, "%.*s", (int)(length - begin), path + begin);
    return ret_name[0] == '\0' || strcmp(ret_name, ".") == 0 || strcmp(ret_name, "..") == 0 ? "files" : ret_name;
}

/* As cp does. */
static void find_place(const struct files_options *options, struct sink *sink)
{
    char name[LIMIT_PATH_SIZE];
    struct stat status;
    bool below = stat(options->to, &status) == 0 && S_ISDIR(status.st_mode);
    (void)snprintf(sink->path, sizeof(sink->path), below ? "%.500s/%.500s" : "%.1000s", options->to, name_of(options->path, name));
}

/* A folder of its own, so that nothing which is there already is in its way. */
static int start_tar(struct sink *sink)
{
    if (mkdir(sink->path, 0700) != 0) {
        int status = cli_fail("%s: %s", sink->path, strerror(errno));
        sink->path[0] = '\0';
        return status;
    }
    const char *const arguments[] = {"tar", "-x", "-f", "-", "-C", sink->path, "--no-same-owner", "-p", NULL};
    const struct process_command command = {.arguments = arguments,
                                            .fds = {PROCESS_PIPE, PROCESS_INHERIT, PROCESS_INHERIT},
                                            .flags = PROCESS_KEEP_FDS | PROCESS_KEEP_IGNORED};
    int rv = process_start(&command, &sink->tar);
    if (rv != 0) {
        return cli_fail("cannot start tar: %s", strerror(-rv));
    }
    sink->fd = take_fd(&sink->tar.fds[STDIN_FILENO]);
    return CLI_OK;
}

static int open_sink(const struct files_options *options, bool archive, struct sink *sink)
{
    *sink = (struct sink){.fd = STDOUT_FILENO, .terminal = options->to == NULL && isatty(STDOUT_FILENO) == 1};
    if (options->to == NULL) {
        return !archive || !sink->terminal ? CLI_OK : cli_fail(
            "refusing to write an archive to a terminal; add > FILE or --to FILE");
    }
    find_place(options, sink);
    if (archive && !options->tar) {
        return start_tar(sink);
    }
    sink->fd = open(sink->path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (sink->fd < 0) {
        int status = cli_fail("%s: %s", sink->path, strerror(errno));
        sink->path[0] = '\0';
        return status;
    }
    return CLI_OK;
}

/* What a guest wrote must not steer the terminal: control characters, also those of two bytes in UTF-8 (C1). */
static void make_plain(uint8_t *data, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        bool control = (data[i] < ' ' && data[i] != '\n' && data[i] != '\t') || data[i] == 0x7f;
        bool two = data[i] == 0xc2 && (i + 1 == size || (data[i + 1] & 0xe0) == 0x80);
        data[i] = control || two ? '?' : data[i];
    }
}

static int write_sink(const struct sink *sink, uint8_t *data, size_t size)
{
    if (sink->terminal) {
        make_plain(data, size);
    }
    int rv = file_write_all(sink->fd, data, size);
    return rv == 0 ? CLI_OK : cli_fail("%s: %s", sink->path[0] != '\0' ? sink->path : "standard output", strerror(-rv));
}

static int close_sink(struct sink *sink, int status)
{
    bool unpacks = sink->tar.pid != 0;
    bool failed = sink->fd > STDOUT_FILENO && close(sink->fd) != 0;
    failed |= unpacks && process_wait(&sink->tar, 0) != 0;
    process_close(&sink->tar);
    if (status == CLI_OK && failed) {
        status = cli_fail("%s was not written completely", sink->path);
    } else if (status != CLI_OK && !unpacks && sink->path[0] != '\0') {
        (void)unlink(sink->path); /* half of a file is worse than none */
    } else if (status != CLI_OK && unpacks) {
        (void)cli_fail("%s is incomplete", sink->path);
    }
    return status;
}

/* ---- what came --------------------------------------------------------------------- */

static int print_entries(const json_t *answer)
{
    static const char *const titles[] = {"SIZE", "MODIFIED", "NAME", NULL};
    struct table *table = table_create(titles);
    int rv = table == NULL ? -1 : 0;
    const json_t *entry;
    size_t index;
    json_array_foreach(json_object_get(answer, "entries"), index, entry)
    {
        char size[CLI_SIZE_SIZE], when[TIME_TEXT_SIZE];
        const char *kind = cli_text(entry, "kind"), *target = cli_text(entry, "target");
        bool folder = strcmp(kind, "folder") == 0, link = strcmp(kind, "link") == 0;
        uint64_t bytes = cli_number(entry, "bytes");
        (void)snprintf(size, sizeof(size), "%" PRIu64, bytes);
        (void)time_text_seconds(cli_number(entry, "modified") * MS_PER_S, when);
        rv = rv != 0 ? rv : table_cell(table, "%s", folder || link ? "-" : bytes < 1024 ? size : cli_size(bytes, size));
        rv = rv != 0 ? rv : table_cell(table, "%s", when);
        rv = rv != 0 ? rv : table_cell(table, "%s%s%s", cli_text(entry, "name"), folder ? "/" : link ? " -> " : "", link ? target : "");
    }
    if (rv == 0) {
        table_print(table, stdout);
    }
    table_free(table);
    return rv == 0 ? CLI_OK : cli_fail("out of memory");
}

static int print_volumes(const json_t *answer)
{
    static const char *const titles[] = {"NAME", "SIZE", "TYPE", "CONTENT", NULL};
    struct table *table = table_create(titles);
    int rv = table == NULL ? -1 : 0;
    const json_t *volume;
    size_t index;
    json_array_foreach(json_object_get(answer, "volumes"), index, volume)
    {
        char size[CLI_SIZE_SIZE];
        const char *holds = cli_text(volume, "holds");
        rv = rv != 0 ? rv : table_cell(table, "%s", cli_text(volume, "name"));
        rv = rv != 0 ? rv : table_cell(table, "%s", cli_size(cli_number(volume, "bytes"), size));
        rv = rv != 0 ? rv : table_cell(table, "%s", cli_text(volume, "type"));
        rv = rv != 0 ? rv
                     : table_cell(table, "%s", strcmp(holds, "windows") == 0  ? "Windows (C:)"
                                               : strcmp(holds, "system") == 0 ? "root file system (/)"
                                                                              : "-");
    }
    if (rv == 0) {
        table_print(table, stdout);
    }
    table_free(table);
    return rv == 0 ? CLI_OK : cli_fail("out of memory");
}

static int print_answer(const struct cli *cli, json_t *answer)
{
    if (!cli->json || isatty(STDOUT_FILENO) == 1) {
        cli_texts_plain(answer);
    }
    if (cli->json) {
        cli_print_json(answer);
        return CLI_OK;
    }
    return strcmp(cli_text(answer, "kind"), "list") == 0 ? print_entries(answer) : print_volumes(answer);
}

static void show_progress(const struct file_stream *stream, const char *name, uint64_t all_bytes)
{
    char got[CLI_SIZE_SIZE], all[CLI_SIZE_SIZE];
    if (cli_shows_progress(stream->cli)) {
        (void)fprintf(stderr, "\r%s: %s of %s ", name, cli_size(stream->got_bytes, got), cli_size(all_bytes, all));
    }
}

static int receive(struct file_stream *stream, const struct files_options *options, const json_t *head)
{
    struct sink sink;
    bool archive = strcmp(cli_text(head, "kind"), "tar") == 0;
    int status = open_sink(options, archive, &sink);
    while (status == CLI_OK && !(stream->over && stream->data.size == 0)) {
        status = write_sink(&sink, stream->data.data, stream->data.size);
        buffer_consume(&stream->data, stream->data.size);
        if (!sink.terminal) {
            show_progress(stream, options->vm, cli_number(head, "bytes"));
        }
        status = status == CLI_OK ? file_stream_next(stream) : status;
    }
    if (cli_shows_progress(stream->cli) && !sink.terminal) {
        (void)fputc('\n', stderr);
    }
    return close_sink(&sink, status);
}

/* A line of JSON, and then what it announces. */
static int take_answer(struct file_stream *stream, const struct files_options *options)
{
    const uint8_t *end = NULL;
    int status = CLI_OK;
    while (status == CLI_OK && !stream->over && end == NULL) {
        status = file_stream_next(stream);
        end = stream->data.size > 0 ? memchr(stream->data.data, '\n', stream->data.size) : NULL;
    }
    if (status != CLI_OK) {
        return status;
    }
    size_t size = end != NULL ? (size_t)(end - stream->data.data) : 0;
    json_t *head = end != NULL ? json_loadb((const char *)stream->data.data, size, 0, NULL) : NULL;
    if (head == NULL) {
        return cli_fail("cannot parse the host's reply; check that `drover` is as new as the host");
    }
    buffer_consume(&stream->data, size + 1);
    const char *kind = cli_text(head, "kind");
    status = strcmp(kind, "file") == 0 || strcmp(kind, "tar") == 0 ? receive(stream, options, head) : print_answer(stream->cli, head);
    json_decref(head);
    return status;
}

/* ---- the command ------------------------------------------------------------------- */

static int parse(int argc, char **argv, struct files_options *options)
{
    static const struct option known[] = {{"at", required_argument, NULL, OPTION_AT},
                                          {"to", required_argument, NULL, OPTION_TO},
                                          {"tar", no_argument, NULL, OPTION_TAR},
                                          {NULL, 0, NULL, 0}};
    int option;
    while ((option = options_next(argc, argv, ":", known, NULL)) != -1) {
        if (option == '?' || option == ':') {
            return cli_bad_option("vm files", argv, option);
        }
        options->at = option == OPTION_AT ? optarg : options->at;
        options->to = option == OPTION_TO ? optarg : options->to;
        options->tar |= option == OPTION_TAR;
    }
    int status = cli_vm_check_name("vm files", argc - optind > 1 ? optind + 1 : argc, argv, optind);
    if (status != CLI_OK || argc - optind > 2) {
        return status != CLI_OK ? status : cli_usage("vm files",
            "unexpected argument %s; quote a path that contains spaces", argv[optind + 2]);
    }
    options->vm = argv[optind];
    options->path = argc - optind == 2 ? argv[optind + 1] : "";
    return options->path[0] != '\0' || (options->to == NULL && !options->tar) ? CLI_OK : cli_usage("vm files",
        "specify the file or directory to restore");
}

int cli_vm_files(struct cli *cli, int argc, char **argv)
{
    struct files_options options = {0};
    struct file_stream stream;
    json_t *backup = NULL;
    char when[TIME_TEXT_SIZE];
    int status = parse(argc, argv, &options);
    status = status != CLI_OK ? status : cli_backup_find(cli, "vm files", options.vm, options.at, &backup);
    if (status != CLI_OK) {
        json_decref(backup);
        return status;
    }
    (void)time_text_seconds(cli_number(backup, "unix_ms"), when);
    if (cli_shows_progress(cli)) {
        (void)fprintf(stderr, "reading the backup of %s\n", when);
    }
    (void)signal(SIGPIPE, SIG_IGN); /* write() says it, too */
    status = file_stream_open(&stream, cli, cli_number(backup, "id"), options.path, options.to != NULL || options.tar);
    status = status != CLI_OK ? status : take_answer(&stream, &options);
    file_stream_close(&stream);
    json_decref(backup);
    return status;
}

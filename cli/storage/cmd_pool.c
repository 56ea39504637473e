/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/storage/cmd_pool.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/file.h"
#include "base/formats/encoding.h"
#include "base/id.h"
#include "cli/core/cli.h"
#include "cli/core/options.h"
#include "cli/core/secret.h"
#include "cli/core/table.h"

#define TEST_WAIT_MS  300000u /* longer than the hosts take to give up */
#define POLL_MS       250u
#define LINE_SIZE     512u
#define KEYRING_BYTES 32768u
#define NFS_SCHEME    "nfs://"

/* ---- output ---- */

static bool is(const json_t *object, const char *key, const char *value)
{
    return strcmp(cli_text(object, key), value) == 0;
}

static const char *size_of(const json_t *object, const char *key, char text[CLI_SIZE_SIZE])
{
    return cli_number(object, key) != 0 ? cli_size(cli_number(object, key), text) : "-";
}

static const char *default_mark(const json_t *pool)
{
    return json_is_true(json_object_get(pool, "default")) ? " (default)" : "";
}

static int print_list(const json_t *answer)
{
    static const char *const titles[] = {"NAME", "KIND",  "STATE",   "SIZE", "PROVISIONED",
                                         "USED", "DISKS", "PROBLEM", NULL};
    const json_t *pools = json_object_get(answer, "pools");
    struct table *table = table_create(titles);
    int rv = table == NULL;
    for (size_t i = 0; rv == 0 && i < json_array_size(pools); i++) {
        const json_t *pool = json_array_get(pools, i);
        char size[CLI_SIZE_SIZE];
        rv |= table_cell(table, "%s%s", cli_text(pool, "name"), default_mark(pool));
        rv |= table_cell(table, "%s", cli_text(pool, "kind"));
        rv |= table_cell(table, "%s", cli_text(pool, "state"));
        rv |= table_cell(table, "%s", size_of(pool, "size_bytes", size));
        rv |= table_cell(table, "%s", size_of(pool, "given_bytes", size));
        rv |= table_cell(table, "%s", size_of(pool, "used_bytes", size));
        rv |= table_cell(table, "%" PRIu64, cli_number(pool, "disks"));
        rv |= table_cell(table, "%s", cli_text(pool, "problem"));
    }
    if (rv == 0) {
        table_print(table, stdout);
    }
    table_free(table);
    return rv == 0 ? CLI_OK : cli_fail("out of memory");
}

static void print_host(const json_t *host)
{
    const json_t *devices = json_object_get(host, "devices");
    char size[CLI_SIZE_SIZE], used[CLI_SIZE_SIZE];
    (void)printf("host      %s: %s", cli_text(host, "node"),
                 is(host, "problem", "-") ? "ready" : cli_text(host, "problem"));
    if (cli_number(host, "size_bytes") != 0) {
        (void)printf("; %s of %s used", cli_size(cli_number(host, "used_bytes"), used),
                     size_of(host, "size_bytes", size));
    }
    for (size_t i = 0; json_is_string(json_array_get(devices, i)); i++) {
        (void)printf("%s %s", i == 0 ? ";" : "", json_string_value(json_array_get(devices, i)));
    }
    (void)putchar('\n');
}

static void print_server(const json_t *pool)
{
    const json_t *ceph = json_object_get(pool, "ceph"), *nfs = json_object_get(pool, "nfs");
    if (ceph != NULL) {
        (void)printf("monitors  %s\nCeph pool %s, as client.%s\n", cli_text(ceph, "monitors"), cli_text(ceph, "pool"),
                     cli_text(ceph, "user"));
    } else {
        (void)printf("export    %s:%s\noptions   %s\n", cli_text(nfs, "server"), cli_text(nfs, "path"),
                     cli_text(nfs, "options"));
    }
    if (json_is_true(json_object_get(pool, "fencing"))) {
        (void)puts("fencing   works: the server rejects the writes of a failed host");
    } else if (!is(pool, "fencing_problem", "-")) {
        (void)printf("fencing   does not work%s: %s\n",
                     nfs != NULL && !is(pool, "state", "unavailable") ? ", so the rules of path disks apply" : "",
                     cli_text(pool, "fencing_problem"));
    }
}

static int print_pool(const json_t *pool)
{
    const json_t *hosts = json_object_get(pool, "hosts");
    char size[CLI_SIZE_SIZE], given[CLI_SIZE_SIZE], used[CLI_SIZE_SIZE];
    (void)printf("name      %s%s\nkind      %s\nstate     %s\n", cli_text(pool, "name"), default_mark(pool),
                 cli_text(pool, "kind"), cli_text(pool, "state"));
    if (is(pool, "state", "ready") && !is(pool, "problem", "-")) {
        (void)printf("warning   %s\n", cli_text(pool, "problem"));
    }
    if (!is(pool, "kind", "replicated")) {
        print_server(pool);
    }
    if (cli_number(pool, "size_bytes") != 0) {
        (void)printf("size      %s, %s provisioned, %s used\n", size_of(pool, "size_bytes", size),
                     cli_size(cli_number(pool, "given_bytes"), given), cli_size(cli_number(pool, "used_bytes"), used));
    }
    (void)printf("disks     %" PRIu64 "\n", cli_number(pool, "disks"));
    for (size_t i = 0; i < json_array_size(hosts); i++) {
        print_host(json_array_get(hosts, i));
    }
    if (is(pool, "state", "empty")) {
        (void)printf("\nAdd devices on at least two hosts: drover storage add HOST DEVICE --pool %s\n",
                     cli_text(pool, "name"));
    }
    return CLI_OK;
}

static int print_added(const json_t *pool)
{
    const char *name = cli_text(pool, "name");
    int status = print_pool(pool);
    if (!json_is_true(json_object_get(pool, "default"))) {
        (void)printf("\nUse it with `--disk SIZE,pool=%s`, or for all new disks: drover pool set %s --default\n", name,
                     name);
    }
    return status;
}

static void warn_of_default(const json_t *pool)
{
    if (is(pool, "kind", "nfs")) {
        (void)fputs("warning: VMs with a disk on NFS get no DR replication and no default snapshots, and containers "
                    "need another pool\n",
                    stderr);
    }
}

static int finish(const struct cli *cli, int status, const json_t *answer, int (*print)(const json_t *answer))
{
    if (status == CLI_OK && cli->json) {
        cli_print_json(answer);
        return CLI_OK;
    }
    return status == CLI_OK ? print(answer) : status;
}

/* ---- options ---- */

enum { NAME, CEPH_POOL, USER, NFS, OPTIONS, DEFAULT, CEPH, KEY_FILE, WORD_COUNT };

/* `pool set` takes those from --default on. */
static const struct option options[] = {
    {"ceph-pool", required_argument, NULL, CEPH_POOL},
    {"user", required_argument, NULL, USER},
    {"nfs", required_argument, NULL, NFS},
    {"options", required_argument, NULL, OPTIONS},
    {"default", no_argument, NULL, DEFAULT},
    {"ceph", required_argument, NULL, CEPH},
    {"key-file", required_argument, NULL, KEY_FILE},
    {NULL, 0, NULL, 0},
};

/* Accepts the options from `first` on. */
static int parse(const char *verb, int first, int argc, char **argv, const char *ret_words[WORD_COUNT])
{
    optind = 0;
    for (int option; (option = options_next(argc, argv, ":", &options[first - 1], NULL)) != -1;) {
        if (option >= WORD_COUNT) {
            return cli_bad_option(verb, argv, option);
        }
        json_auto_t *text = json_string(option == DEFAULT ? "yes" : optarg);
        if (json_string_length(text) == 0) {
            return cli_usage(verb, "--%s is empty, or not valid UTF-8", options[option - 1].name);
        }
        ret_words[option] = option == DEFAULT ? "yes" : optarg;
    }
    if (argc - optind > 1 && ret_words[CEPH] != NULL) {
        return cli_usage(verb, "specify the name of one pool, and put a list of monitors with spaces in quotes");
    }
    if (argc - optind != 1 || !id_name_typed(argv[optind])) {
        return cli_usage(verb, "specify the name of one pool, in lowercase letters, digits and hyphens");
    }
    ret_words[NAME] = argv[optind];
    return CLI_OK;
}

static void wipe(struct buffer *buffer)
{
    if (buffer->data != NULL) {
        explicit_bzero(buffer->data, buffer->size);
    }
    buffer_done(buffer);
}

static int set_key(json_t *ceph, const void *text, size_t size)
{
    bool is_text = size > 0 && memchr(text, '\0', size) == NULL;
    return is_text && json_object_set_new(ceph, "key", json_stringn(text, size)) == 0
               ? CLI_OK
               : cli_fail("no key was found: use the user's keyring, or the output of `ceph auth get-key client.USER`");
}

static int ask_key(json_t *ceph)
{
    char line[LINE_SIZE] = "";
    int status = set_key(ceph, line, secret_ask("Ceph key", line, sizeof(line)) ? strlen(line) : 0);
    explicit_bzero(line, sizeof(line));
    return status;
}

/* The API finds the key in a keyring. */
static int read_key(const char *path, json_t *ceph)
{
    bool is_input = path == NULL || strcmp(path, "-") == 0;
    if (is_input && isatty(STDIN_FILENO)) {
        return ask_key(ceph);
    }
    if (path == NULL) {
        return cli_usage("pool add", "specify the Ceph user's key with --key-file FILE, or - for stdin");
    }
    CLEANUP(wipe) struct buffer raw = {.limit_bytes = KEYRING_BYTES};
    CLEANUP(wipe) struct buffer text = {0};
    int rv = is_input ? file_read_rest(STDIN_FILENO, &raw) : file_load(path, &raw);
    if (rv != 0 && rv != DROVER_ELIMIT) { /* its name may be the key, so it is not printed */
        return cli_fail("--key-file takes a file or -, and the file cannot be read: %s", err_text(rv));
    }
    bool decoded = rv == 0 && raw.size > 0 && encoding_to_utf8(raw.data, raw.size, &text) == 0;
    return set_key(ceph, text.data, decoded ? text.size : 0);
}

static int add_ceph(const char *const words[WORD_COUNT], bool with_key, json_t *body)
{
    json_t *ceph =
        json_pack("{s:s*, s:s*, s:s*}", "monitors", words[CEPH], "pool", words[CEPH_POOL], "user", words[USER]);
    if (json_object_set_new(body, "ceph", ceph) != 0) {
        return cli_fail("out of memory");
    }
    return with_key ? read_key(words[KEY_FILE], ceph) : CLI_OK;
}

static int add_nfs(const char *export, const char *mount_options, json_t *body)
{
    const char *server = export + (strncmp(export, NFS_SCHEME, strlen(NFS_SCHEME)) == 0 ? strlen(NFS_SCHEME) : 0);
    const char *path = strchr(server, '/');
    if (path == NULL || path == server || path[1] == '/') {
        return cli_usage("pool add", "--nfs takes SERVER:/PATH, such as nas:/volume1/vms");
    }
    size_t length = (size_t)(path - server) - (path[-1] == ':');
    json_t *nfs = json_pack("{s:s%, s:s, s:s*}", "server", server, length, "path", path, "options", mount_options);
    return json_object_set_new(body, "nfs", nfs) == 0 ? CLI_OK : cli_fail("out of memory");
}

static int add_server(const char *const words[WORD_COUNT], json_t *body)
{
    bool ceph = words[CEPH] != NULL || words[CEPH_POOL] != NULL || words[USER] != NULL || words[KEY_FILE] != NULL;
    if (words[NFS] != NULL) {
        return ceph ? cli_usage("pool add", "specify either --nfs or the options for Ceph")
                    : add_nfs(words[NFS], words[OPTIONS], body);
    }
    if (words[OPTIONS] != NULL) {
        return cli_usage("pool add", "--options requires --nfs");
    }
    if (ceph && (words[CEPH] == NULL || words[CEPH_POOL] == NULL)) {
        return cli_usage("pool add", "a Ceph pool requires both --ceph MONITORS and --ceph-pool POOL");
    }
    return ceph ? add_ceph(words, true, body) : CLI_OK;
}

/* ---- commands ---- */

/* Replaces `*answer`. Takes `body`. */
static int call(struct cli *cli, const char *method, const char *name, json_t *body, json_t **answer)
{
    json_decref(*answer);
    *answer = NULL;
    return cli_call(cli, method, body, answer, "/pools/%s", name);
}

/* As call(). */
static int change(struct cli *cli, const char *name, json_t *body, json_t **pool)
{
    bool makes_default = json_object_get(body, "default") != NULL;
    int status = call(cli, "PUT", name, body, pool);
    if (status == CLI_OK && makes_default) {
        warn_of_default(*pool);
    }
    return status;
}

/* A pool that fails its test is removed again, so that the corrected command can be repeated. */
static int await_test(struct cli *cli, const char *name, json_t **pool)
{
    uint64_t end_ms = clock_now_ms() + TEST_WAIT_MS;
    int status = CLI_OK;
    if (cli_shows_progress(cli)) {
        (void)fputs("connecting the hosts, and testing whether the server can fence them\n", stderr);
    }
    cli_catch_interrupt();
    while (status == CLI_OK && is(*pool, "state", "testing") && clock_now_ms() < end_ms && !cli_sleep_ms(POLL_MS)) {
        status = call(cli, "GET", name, NULL, pool);
    }
    bool unfinished = is(*pool, "state", "testing");
    if (status != CLI_OK || (!unfinished && !is(*pool, "state", "unavailable"))) {
        return status;
    }
    json_auto_t *unused = NULL;
    (void)call(cli, "DELETE", name, NULL, &unused); /* it prints its own failure */
    return cli_fail("cannot add pool %s: %s", name,
                    unfinished ? "its test has not ended; see `drover node log HOST`" : cli_text(*pool, "problem"));
}

static int run_add(struct cli *cli, int argc, char **argv)
{
    const char *words[WORD_COUNT] = {NULL};
    int status = parse("pool add", CEPH_POOL, argc, argv, words);
    json_auto_t *body = json_pack("{s:s*}", "name", words[NAME]);
    json_auto_t *pool = NULL;
    status = status != CLI_OK ? status : add_server(words, body);
    status = status != CLI_OK ? status : cli_call(cli, "POST", json_incref(body), &pool, "/pools");
    if (status == CLI_OK && !is(pool, "kind", "replicated")) {
        status = await_test(cli, words[NAME], &pool);
    }
    if (status == CLI_OK && words[DEFAULT] != NULL) {
        status = change(cli, words[NAME], json_pack("{s:b}", "default", true), &pool);
    }
    return finish(cli, status, pool, print_added);
}

static int run_set(struct cli *cli, int argc, char **argv)
{
    const char *words[WORD_COUNT] = {NULL};
    int status = parse("pool set", DEFAULT, argc, argv, words);
    json_auto_t *body = words[DEFAULT] != NULL ? json_pack("{s:b}", "default", true) : json_object();
    json_auto_t *pool = NULL;
    if (status == CLI_OK && (words[CEPH] != NULL || words[KEY_FILE] != NULL)) {
        status = add_ceph(words, words[KEY_FILE] != NULL, body);
    }
    if (status == CLI_OK && json_object_size(body) == 0) {
        status = cli_usage("pool set", "specify what to change, such as --default");
    }
    status = status != CLI_OK ? status : change(cli, words[NAME], json_incref(body), &pool);
    return finish(cli, status, pool, print_pool);
}

static int run_list(struct cli *cli, int argc, char **argv)
{
    static const struct cli_show show = {"pool list", "/pools", print_list};
    return cli_show(cli, &show, argc, argv);
}

static int run_show(struct cli *cli, int argc, char **argv)
{
    const char *words[WORD_COUNT] = {NULL};
    json_auto_t *pool = NULL;
    int status = parse("pool show", WORD_COUNT, argc, argv, words);
    status = status != CLI_OK ? status : call(cli, "GET", words[NAME], NULL, &pool);
    return finish(cli, status, pool, print_pool);
}

static int run_remove(struct cli *cli, int argc, char **argv)
{
    const char *words[WORD_COUNT] = {NULL};
    json_auto_t *pools = NULL;
    int status = parse("pool remove", WORD_COUNT, argc, argv, words);
    status = status != CLI_OK ? status : call(cli, "DELETE", words[NAME], NULL, &pools);
    if (status == CLI_OK && !cli->json) {
        (void)printf("pool %s was removed\n", words[NAME]);
        return CLI_OK;
    }
    return finish(cli, status, pools, print_list);
}

#define SETTINGS_HELP                                                                                                  \
    "  --default           New disks go to this pool, unless they name another.\n"                                     \
    "  --ceph MONITORS     Comma-separated Ceph monitors, as HOST or HOST:PORT, or mon_host of ceph.conf.\n"           \
    "  --key-file FILE     Read the Ceph user's key or keyring from FILE; - reads stdin.\n"

static const struct cli_command commands[] = {
    {"list", run_list, "List the storage pools",
     "usage: drover pool list [--json]\n"
     "\n"
     "The built-in pool is named main. The sizes of a replicated pool are totals over all hosts, so a disk\n"
     "with two replicas counts twice.\n"
     "\n"
     "  STATE  ready, empty (it has no devices), testing, full (or nearly so), degraded (some hosts cannot\n"
     "         use it), or unavailable.\n"},
    {"show", run_show, "Show a pool, and its state on each host", "usage: drover pool show POOL [--json]\n"},
    {"add", run_add, "Add a replicated, Ceph or NFS pool (datastore)",
     "usage: drover pool add NAME [OPTION]...\n"
     "\n"
     "Without --ceph or --nfs, the pool is replicated between the hosts' own devices, which `drover storage\n"
     "add` then puts into it. Otherwise the command connects all hosts to the server, and tests whether it\n"
     "can fence a failed host. An NFS server that cannot do so gets the rules of path disks.\n"
     "\n" SETTINGS_HELP "  --ceph-pool POOL    The RBD pool in Ceph.\n"
     "  --user USER         The Ceph user (default: that of the keyring, or else drover).\n"
     "  --nfs SERVER:/PATH  An export with the options rw, sync and no_root_squash.\n"
     "  --options OPTIONS   Comma-separated NFS mount options, such as vers=4.1,nconnect=4.\n"
     "\n"
     "examples:\n"
     "  drover pool add hdd\n"
     "  drover pool add nas --nfs nas:/volume1/vms\n"
     "  drover pool add ceph --ceph mon1,mon2,mon3 --ceph-pool vms --key-file drover.keyring\n"},
    {"set", run_set, "Choose the default pool, or change a Ceph pool's access",
     "usage: drover pool set POOL OPTION...\n"
     "\n"
     "With wrong monitors or a wrong key, the pool's VMs pause until you correct them. `drover pool show`\n"
     "reports that within a minute.\n"
     "\n" SETTINGS_HELP},
    {"remove", run_remove, "Remove a pool that holds no disks",
     "usage: drover pool remove POOL\n"
     "\n"
     "Remove the devices of a replicated pool first, with `drover storage remove`.\n"},
    {NULL, NULL, NULL, NULL},
};

const struct cli_noun *cli_pool_noun(void)
{
    static const struct cli_noun noun = {"pool", "Named storage pools", commands};
    return &noun;
}

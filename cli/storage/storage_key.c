/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/storage/storage_key.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/formats/key_text.h"
#include "base/id.h"
#include "cli/core/cli.h"
#include "cli/core/options.h"
#include "cli/core/secret.h"
#include "cli/storage/storage_parts.h"

#define LINE_SIZE 512

struct wish {
    const char *node; /* NULL: all */
    const char *key_file;
    bool ask;
};

struct key {
    char text[KEY_TEXT_SIZE];
    bool made;
};

static void key_done(struct key *key)
{
    explicit_bzero(key, sizeof(*key));
}

static bool is_set(const json_t *host, const char *field)
{
    return json_is_true(json_object_get(host, field));
}

/* ---- the key ---- */

static int read_line(const char *key_file, const char *prompt, char ret_line[LINE_SIZE])
{
    bool is_input = key_file == NULL || strcmp(key_file, "-") == 0;
    if (is_input && isatty(STDIN_FILENO)) {
        return secret_ask(prompt, ret_line, LINE_SIZE) ? CLI_OK : cli_fail("no key entered");
    }
    if (key_file == NULL) {
        return cli_fail("cannot prompt for the storage key without a terminal; use --key FILE or --key -");
    }
    FILE *file = is_input ? stdin : fopen(key_file, "re");
    if (file == NULL) { /* not its name, which may be the key */
        return cli_fail("--key takes a key file or -, and the file cannot be read: %s", strerror(errno));
    }
    bool whole = secret_read_line(file, ret_line, LINE_SIZE);
    if (!is_input) {
        (void)fclose(file); /* only read */
    }
    return whole ? CLI_OK : cli_fail("--key: the first line must be the key");
}

static int read_key(const char *key_file, const char *prompt, struct key *key)
{
    char line[LINE_SIZE] = "";
    struct error err = {0};
    int status = read_line(key_file, prompt, line);
    if (status == CLI_OK && key_text_read(line, key->text, &err) != 0) {
        status = cli_fail("%s", err.text);
    }
    explicit_bzero(line, sizeof(line));
    return status;
}

/* A slip of the finger would be the key for good. */
static int read_new_key(const char *key_file, struct key *key)
{
    CLEANUP(key_done) struct key again = {.made = false};
    bool typed = (key_file == NULL || strcmp(key_file, "-") == 0) && isatty(STDIN_FILENO);
    int status = read_key(key_file, "New key", key);
    if (status != CLI_OK || !typed) {
        return status;
    }
    status = read_key(key_file, "Confirm key", &again);
    return status == CLI_OK && strcmp(key->text, again.text) != 0
               ? cli_fail("the keys do not match; nothing was encrypted")
               : status;
}

/* It is shown before any host has it. */
static int make_key(const struct cli *cli, struct key *key)
{
    uint8_t random[KEY_TEXT_RANDOM];
    if (getrandom(random, sizeof(random), 0) != (ssize_t)sizeof(random)) {
        return cli_fail("cannot generate a key: %s", strerror(errno));
    }
    key_text_make(random, key->text);
    explicit_bzero(random, sizeof(random));
    key->made = true;
    if (cli->json) {
        (void)printf("{\"key\": \"%s\"}\n", key->text);
    } else {
        (void)printf("Storage key:\n"
                     "\n"
                     "    %s\n"
                     "\n"
                     "Record the key and keep it away from the hosts. It is shown only once, and the disks are lost "
                     "without it.\n"
                     "Enter it after every boot of a host: drover storage unlock\n"
                     "\n",
                     key->text);
    }
    return fflush(stdout) == 0 && !ferror(stdout) ? CLI_OK : cli_fail("cannot print the key; nothing was encrypted");
}

/* ---- hosts ---- */

/* `ret_host` may be NULL. */
static int send_key(struct cli *cli, const json_t *host, const char *action, const struct key *key, json_t **ret_host)
{
    json_t *answer = NULL;
    const char *pool = strcmp(action, "encrypt") == 0 ? storage_parts_pool(host) : NULL;
    int status = cli_call(cli, "POST", json_pack("{s:s, s:s*}", "key", key->text, "pool", pool), &answer,
                          "/nodes/%s/storage/%s", cli_text(host, "node"), action);
    if (ret_host != NULL) {
        *ret_host = answer;
    } else {
        json_decref(answer);
    }
    return status;
}

/* The storage of all hosts. Those that the wish is about have "meant". */
static int list_hosts(struct cli *cli, const struct wish *wish, bool by_pool, json_t **ret_hosts)
{
    json_t *answer = NULL, *named = NULL, *host = NULL;
    size_t index = 0;
    int status = wish->node != NULL ? cli_call(cli, "GET", NULL, &named, "/nodes/%s/storage", wish->node) : CLI_OK;
    status = status != CLI_OK ? status : cli_call(cli, "GET", NULL, &answer, "/storage");
    *ret_hosts = by_pool ? storage_parts_list(answer) : json_incref(json_object_get(answer, "storage"));
    json_array_foreach(*ret_hosts, index, host)
    {
        bool meant = named != NULL ? strcmp(cli_text(host, "node"), cli_text(named, "node")) == 0
                                   : !cli_is_kind(host, "problem", "disks_disabled");
        (void)json_object_set_new(host, "meant", json_boolean(meant));
    }
    json_decref(named);
    json_decref(answer);
    return status;
}

static bool is_due(const json_t *host)
{
    return is_set(host, "meant") && !is_set(host, "encrypted");
}

/* A host that has the key already, and best one that answers; NULL: none has. */
static int find_keyed(struct cli *cli, json_t *hosts, const json_t **ret_keyed)
{
    json_t *host = NULL;
    size_t index = 0;
    json_array_foreach(hosts, index, host)
    {
        json_t *answer = NULL;
        if (is_due(host) &&
            cli_call(cli, "GET", NULL, &answer, "/nodes/%s/storage/key", cli_text(host, "node")) != CLI_OK) {
            return CLI_FAIL;
        }
        bool has = is_set(answer, "has_key");
        json_decref(answer);
        if (has ||
            ((is_set(host, "encrypted") || is_set(host, "locked")) && (*ret_keyed == NULL || is_set(host, "seen")))) {
            *ret_keyed = host;
        }
    }
    return CLI_OK;
}

static int choose_key(struct cli *cli, const struct wish *wish, json_t *hosts, struct key *key)
{
    const json_t *keyed = NULL;
    int status = find_keyed(cli, hosts, &keyed);
    if (status != CLI_OK || keyed == NULL) {
        return status != CLI_OK                      ? status
               : wish->key_file != NULL || wish->ask ? read_new_key(wish->key_file, key)
                                                     : make_key(cli, key);
    }
    status = read_key(wish->key_file, "Existing storage key", key);
    return status != CLI_OK ? status : send_key(cli, keyed, "unlock", key, NULL); /* no host gets another one */
}

static size_t count_hosts(const json_t *hosts, bool (*counts)(const json_t *host))
{
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(hosts); i++) {
        count += counts(json_array_get(hosts, i));
    }
    return count;
}

/* One that fails holds up no other. `ret_due`: how many were not encrypted before. */
static int encrypt_hosts(struct cli *cli, const struct wish *wish, struct key *key, size_t *ret_due)
{
    json_t *hosts = NULL;
    int status = list_hosts(cli, wish, true, &hosts);
    *ret_due = count_hosts(hosts, is_due);
    status = status != CLI_OK || *ret_due == 0 ? status : choose_key(cli, wish, hosts, key);
    bool has_key = status == CLI_OK;
    for (size_t i = 0; has_key && i < json_array_size(hosts); i++) {
        const json_t *host = json_array_get(hosts, i);
        if (!is_due(host)) {
            continue;
        }
        if ((is_set(host, "locked") && send_key(cli, host, "unlock", key, NULL) != CLI_OK) ||
            send_key(cli, host, "encrypt", key, NULL) != CLI_OK) {
            status = CLI_FAIL;
        } else if (!cli->json) {
            (void)printf("the storage of %s is encrypted\n", storage_parts_label(host).text);
        }
    }
    json_decref(hosts);
    return status;
}

/* ---- commands ---- */

static int read_wish(const char *verb, int argc, char **argv, struct wish *ret_wish)
{
    static const struct option options[] = {
        {"key", required_argument, NULL, 'k'}, {"ask", no_argument, NULL, 'a'}, {NULL, 0, NULL, 0}};
    int option = 0;
    optind = 0;
    while ((option = options_next(argc, argv, ":", options, NULL)) != -1) {
        if (option == 'k') {
            ret_wish->key_file = optarg;
        } else if (option == 'a') {
            ret_wish->ask = true;
        } else {
            return cli_bad_option(verb, argv, option);
        }
    }
    ret_wish->node = optind < argc ? argv[optind] : NULL;
    if (ret_wish->ask && ret_wish->key_file != NULL) {
        return cli_usage(verb, "specify either --key or --ask");
    }
    return argc - optind > 1 || (ret_wish->node != NULL && !id_name_typed(argv[optind]))
               ? cli_usage(verb, "specify one host, or none for all; the key is never passed as an argument")
               : CLI_OK;
}

int storage_key_encrypt_all(struct cli *cli, const char *key_file)
{
    CLEANUP(key_done) struct key key = {.made = false};
    size_t due = 0;
    return encrypt_hosts(cli, &(struct wish){.key_file = key_file}, &key, &due);
}

int storage_key_encrypt(struct cli *cli, int argc, char **argv)
{
    CLEANUP(key_done) struct key key = {.made = false};
    struct wish wish = {0};
    size_t due = 0;
    int status = read_wish("storage encrypt", argc, argv, &wish);
    status = status != CLI_OK ? status : encrypt_hosts(cli, &wish, &key, &due);
    if (status == CLI_OK && cli->json && !key.made) {
        (void)printf("{\"key\": null}\n");
    } else if (status == CLI_OK && !cli->json && due == 0) {
        (void)printf("all storage is already encrypted\n");
    }
    return status;
}

static bool is_locked(const json_t *host)
{
    return is_set(host, "meant") && is_set(host, "locked");
}

static bool is_encrypted(const json_t *host)
{
    return is_set(host, "meant") && is_set(host, "encrypted");
}

static bool is_meant(const json_t *host)
{
    return is_set(host, "meant");
}

int storage_key_unlock(struct cli *cli, int argc, char **argv)
{
    CLEANUP(key_done) struct key key = {.made = false};
    struct wish wish = {0};
    json_t *hosts = NULL, *answers = json_array();
    int status = read_wish("storage unlock", argc, argv, &wish);
    status = status != CLI_OK ? status : list_hosts(cli, &wish, false, &hosts);
    /* A host that has only just booted has not told yet that it is locked. */
    bool (*wanted)(const json_t *host) = wish.node != NULL                   ? is_meant
                                         : count_hosts(hosts, is_locked) > 0 ? is_locked
                                                                             : is_encrypted;
    if (status == CLI_OK && count_hosts(hosts, wanted) == 0) {
        status = cli_fail("no host has locked or encrypted storage; see `drover storage list`");
    }
    status = status != CLI_OK ? status : read_key(wish.key_file, "Key", &key);
    bool has_key = status == CLI_OK;
    for (size_t i = 0; has_key && i < json_array_size(hosts); i++) {
        const json_t *host = json_array_get(hosts, i);
        json_t *answer = NULL;
        if (wanted(host) && send_key(cli, host, "unlock", &key, &answer) != CLI_OK) {
            status = CLI_FAIL;
        } else if (answer != NULL) {
            bool well = strcmp(cli_text(answer, "problem"), "-") == 0 || is_set(answer, "locked");
            if (!cli->json) {
                (void)printf("the storage of %s is unlocked%s%s\n", cli_text(host, "node"), well ? "" : "; ",
                             well ? "" : cli_text(answer, "problem"));
            }
            (void)json_array_append_new(answers, answer);
        }
    }
    json_t *all = json_pack("{s:o}", "storage", answers);
    if (status == CLI_OK && cli->json) {
        cli_print_json(all);
    }
    json_decref(all);
    json_decref(hosts);
    return status;
}

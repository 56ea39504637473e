/* SPDX-License-Identifier: Apache-2.0 */
/* drover vm apply: VMs as a file describes them. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/id.h"
#include "base/limits.h"
#include "cli/core/options.h"
#include "cli/core/quantity.h"
#include "cli/vm/boot_change.h"
#include "cli/core/client.h"
#include "cli/vm/cmd_vm.h"
#include "cli/image/image_described.h"
#include "cli/vm/user_data.h"
#include "cli/vm/vm_file.h"
#include "cli/vm/vm_wait.h"

enum { OPTION_DRY_RUN = 1, OPTION_NO_WAIT, OPTION_TIMEOUT };

const char cli_vm_apply_help[] =
    "usage: drover vm apply [-f|--file] FILE [--dry-run] [--no-wait] [--timeout SECONDS]\n"
    "\n"
    "Creates and starts the VMs in a YAML file, one VM per document; \"-\" reads stdin. If a stopped VM of\n"
    "the same name exists, it is updated; it starts only if the file says `start: true`. A running VM\n"
    "accepts only the changes that `drover vm set` applies without a restart. The fields are listed under\n"
    "VmSpec in docs/reference/api-fields.md.\n"
    "\n"
    "  --dry-run          Show the changes without applying them. Fails if the cluster would refuse them.\n"
    "  --no-wait          Do not wait until the VMs are running.\n"
    "  --timeout SECONDS  Wait this long for each VM (default: 120).\n"
    "\n"
    "Settings that the file omits are removed from the VM, and each removal is reported. Disks and NICs\n"
    "are an exception: the file must list them, or remove them explicitly with `disks: []` and\n"
    "`nics: []`.\n"
    "\n"
    "  name: web\n"
    "  memory: 512M\n"
    "  cpus: 2\n"
    "  kernel: /srv/vmlinuz\n"
    "  initrd: /srv/initrd.img\n"
    "  cmdline: root=/dev/vda console=ttyS0\n"
    "  disks:\n"
    "    - path: /srv/web.img\n"
    "  nics:\n"
    "    - bridge: br0\n"
    "  ha: true\n";

/* The API's about one VM. */
struct answer {
    json_t *compared; /* NULL: an older release's can't tell */
    json_t *applied;
};

struct apply {
    struct cli *cli;
    struct vm_file file;
    struct answer *answers; /* of each VM */
    const char *path;
    bool dry_run, wait;
    uint64_t timeout_s;
};

static const char *name_of(const struct apply *apply, size_t index)
{
    return json_string_value(json_object_get(apply->file.vms[index].body, "name"));
}

/* "web.yaml:3: ...", where the API complains of what stands there. */
static int fail_at(const struct apply *apply, size_t index, long status, const char *text)
{
    bool judged = status == 400 || status == 409 || status == 413 || client_refused_field(apply->cli->client)[0] != '\0';
    int line = judged ? vm_file_line(&apply->file.vms[index], client_refused_field(apply->cli->client)) : 0;
    return line > 0 ? cli_fail("%s:%d: %s", apply->path, line, text) : cli_fail("%s", text);
}

static int check_names(const struct apply *apply)
{
    for (size_t i = 0; i < apply->file.count; i++) {
        const char *name = name_of(apply, i);
        if (name == NULL || !id_name_valid(name)) {
            return cli_fail("%s:%d: `name` is missing or invalid; use 1 to 63 characters of a-z, 0-9 and -",
                            apply->path, vm_file_line(&apply->file.vms[i], "name"));
        }
        for (size_t j = 0; j < i; j++) {
            if (strcmp(name, name_of(apply, j)) == 0) {
                return cli_fail("%s:%d: VM '%s' is defined twice; remove or rename one definition", apply->path,
                                vm_file_line(&apply->file.vms[i], "name"), name);
            }
        }
    }
    return CLI_OK;
}

/* ---- what it would change --------------------------------------------------------------- */

/* Devices must be named: a file of another VM, or one that was cut, would take them away. */
static int check_left_out(const struct apply *apply, size_t index)
{
    static const char *const lists[] = {"disks", "nics"};
    const json_t *body = apply->file.vms[index].body;
    for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++) {
        size_t at;
        json_t *change;
        json_array_foreach(json_object_get(apply->answers[index].compared, "changes"), at, change)
        {
            if (json_object_get(body, lists[i]) == NULL &&
                strcmp(cli_text(change, "field"), lists[i]) == 0) {
                return cli_fail("%s:%d: VM '%s' has %s that the file does not list (%s); list them, or write `%s: "
                                "[]` to remove them",
                                apply->path, apply->file.vms[index].line, name_of(apply, index),
                                lists[i], cli_text(change, "from"), lists[i]);
            }
        }
    }
    return CLI_OK;
}

static int compare(struct apply *apply, size_t index)
{
    struct error err = {0};
    long status = 0;
    char path[LIMIT_NAME_SIZE + sizeof("/vms//compare")];
    (void)snprintf(path, sizeof(path), "/vms/%s/compare", name_of(apply, index));
    int rv = client_call(apply->cli->client, "POST", path, apply->file.vms[index].body,
                         &apply->answers[index].compared, &status, &err);
    bool older = client_refused(apply->cli->client, "path_not_found") || status == 405; /* the leader is of an older release */
    if (rv != 0 && older && !apply->dry_run) {
        return CLI_OK;
    }
    return rv != 0 ? fail_at(apply, index, status, err.text) : check_left_out(apply, index);
}

void cli_vm_print_changes(const json_t *compared)
{
    size_t at;
    json_t *change;
    const char *name = cli_text(compared, "name");
    if (!json_is_true(json_object_get(compared, "exists"))) {
        (void)printf("%s: new\n", name);
        return;
    }
    json_array_foreach(json_object_get(compared, "changes"), at, change)
    {
        (void)printf("%s: %s: %s -> %s\n", name, cli_text(change, "field"),
                     cli_text(change, "from"), cli_text(change, "to"));
    }
    char note[BOOT_CHANGE_NOTE_SIZE];
    if (boot_change_note(compared, note)[0] != '\0') {
        (void)fflush(stdout); /* it follows what it is about */
        (void)fprintf(stderr, "note: %s\n", note);
    }
}

static int show_changes(const struct apply *apply, size_t index)
{
    json_t *compared = apply->answers[index].compared;
    if (compared == NULL || apply->cli->json) {
        return CLI_OK;
    }
    cli_texts_plain(compared);
    bool exists = json_is_true(json_object_get(compared, "exists"));
    bool same = exists && json_array_size(json_object_get(compared, "changes")) == 0;
    if (apply->dry_run && same) {
        (void)printf("%s: no change\n", cli_text(compared, "name"));
    } else if (apply->dry_run || exists) {
        cli_vm_print_changes(compared);
        (void)boot_change_warn(compared);
    }
    return CLI_OK;
}

/* Each VM was tried alone, so a refusal is certain only if no earlier VM of the file changes. */
static int check_refusals(const struct apply *apply)
{
    bool follows_change = false;
    (void)fflush(stdout);
    for (size_t i = 0; i < apply->file.count; i++) {
        json_t *compared = apply->answers[i].compared, *refusal = json_object_get(compared, "refusal");
        cli_texts_plain(compared);
        /* A real run first uploads or downloads the image. */
        if (refusal != NULL && strcmp(cli_text(refusal, "reason"), "image_not_found") != 0) {
            if (!follows_change) {
                return cli_fail("%s:%d: %s", apply->path, apply->file.vms[i].line, cli_text(refusal, "message"));
            }
            (void)fprintf(stderr, "note: VM '%s' would be refused, unless the earlier changes resolve this: %s\n",
                          name_of(apply, i), cli_text(refusal, "message"));
        } else if (json_is_true(json_object_get(compared, "restart"))) {
            (void)fprintf(stderr, "note: VM '%s' must be shut down for this change\n", name_of(apply, i));
        }
        follows_change |= json_array_size(json_object_get(compared, "changes")) > 0;
    }
    return CLI_OK;
}

/* ---- the change --------------------------------------------------------------------------- */

/* Replaces what was compared: whoever else changes it at the same time is told, or we are. */
static int put(struct apply *apply, size_t index)
{
    struct error err = {0};
    long status = 0;
    char path[LIMIT_NAME_SIZE + sizeof("/vms/")];
    (void)snprintf(path, sizeof(path), "/vms/%s", name_of(apply, index));
    const char *revision =
        json_string_value(json_object_get(apply->answers[index].compared, "revision"));
    client_expect(apply->cli->client, revision != NULL && revision[0] != '\0' ? revision : NULL);
    int rv = client_call(apply->cli->client, "PUT", path, apply->file.vms[index].body,
                         &apply->answers[index].applied, &status, &err);
    return rv != 0 ? fail_at(apply, index, status, err.text) : show_changes(apply, index);
}

static int wait_for(struct apply *apply, size_t index)
{
    json_t **vm = &apply->answers[index].applied;
    if (!apply->wait || strcmp(cli_text(*vm, "wanted"), "running") != 0) {
        return CLI_OK;
    }
    return vm_wait_edit(apply->cli, name_of(apply, index), (unsigned)apply->timeout_s, vm);
}

/* One object, or {"vms": [...]}. */
static void print_json(const struct apply *apply)
{
    json_t *list = json_array();
    for (size_t i = 0; i < apply->file.count; i++) {
        const struct answer *answer = &apply->answers[i];
        (void)json_array_append(list, apply->dry_run ? answer->compared : answer->applied);
    }
    json_t *all = json_pack("{s:o}", "vms", list);
    cli_print_json(apply->file.count == 1 ? json_array_get(list, 0) : all);
    json_decref(all);
}

static int show(const struct apply *apply)
{
    if (apply->cli->json) {
        print_json(apply);
        return CLI_OK;
    }
    for (size_t i = 0; i < apply->file.count && !apply->dry_run; i++) {
        (void)printf("%s", i > 0 ? "\n" : "");
        (void)cli_vm_show_answer(apply->cli, apply->answers[i].applied);
    }
    return CLI_OK;
}

/* All are judged before the first is changed, and all are started before the first is waited
 * for. */
static int run(struct apply *apply)
{
    size_t count = apply->file.count;
    int status = check_names(apply);
    for (size_t i = 0; status == CLI_OK && !apply->dry_run && i < count; i++) {
        status = image_described_settle(apply->cli, apply->file.vms[i].body, false);
    }
    for (size_t i = 0; status == CLI_OK && i < count; i++) {
        status = compare(apply, i);
    }
    for (size_t i = 0; status == CLI_OK && i < count; i++) {
        status = apply->dry_run ? show_changes(apply, i) : put(apply, i);
    }
    if (status != CLI_OK) {
        return status;
    }
    for (size_t i = 0; !apply->dry_run && i < count; i++) {
        status = wait_for(apply, i) != CLI_OK ? CLI_FAIL : status; /* the others count, too */
    }
    status = status == CLI_OK ? show(apply) : status;
    return status == CLI_OK && apply->dry_run ? check_refusals(apply) : status;
}

/* As --user-data does. */
static int mend_user_data(struct vm_file *file)
{
    for (size_t i = 0; i < file->count; i++) {
        const char *text = json_string_value(json_object_get(file->vms[i].body, "user_data"));
        char *mended = NULL, name[LIMIT_PATH_SIZE], note[USER_DATA_NOTE_SIZE];
        struct error err = {0};
        (void)snprintf(name, sizeof(name), "user_data of %s", cli_text(file->vms[i].body, "name"));
        if (text != NULL && user_data_mend(name, text, &mended, note, &err) != 0) {
            return cli_fail("%s: %s", file->path, err.text);
        }
        if (mended != NULL && note[0] != '\0') {
            (void)fprintf(stderr, "note: %s: %s; corrected\n", file->path, note);
        }
        if (mended != NULL) {
            (void)json_object_set_new(file->vms[i].body, "user_data", json_string(mended));
        }
        free(mended);
    }
    return CLI_OK;
}

int cli_vm_apply(struct cli *cli, int argc, char **argv)
{
    static const struct option known[] = {
        {"file", required_argument, NULL, 'f'},
        {"dry-run", no_argument, NULL, OPTION_DRY_RUN},
        {"no-wait", no_argument, NULL, OPTION_NO_WAIT},
        {"timeout", required_argument, NULL, OPTION_TIMEOUT},
        {NULL, 0, NULL, 0},
    };
    struct apply apply = {.cli = cli, .wait = true, .timeout_s = CLI_WAIT_S_DEFAULT};
    int option;
    while ((option = options_next(argc, argv, ":f:", known, NULL)) != -1) {
        if (option == 'f') {
            apply.path = optarg;
        } else if (option == OPTION_DRY_RUN) {
            apply.dry_run = true;
        } else if (option == OPTION_NO_WAIT) {
            apply.wait = false;
        } else if (option != OPTION_TIMEOUT) {
            return cli_bad_option("vm apply", argv, option);
        } else if (quantity_parse_seconds("vm apply", "--timeout", optarg, 1, 86400,
                                          &apply.timeout_s) != CLI_OK) {
            return CLI_USAGE;
        }
    }
    if (apply.path == NULL && optind < argc) {
        apply.path = argv[optind++];
    }
    if (apply.path == NULL || optind < argc) {
        return cli_usage("vm apply", "specify one file");
    }
    struct error err = {0};
    if (vm_file_load(apply.path, &apply.file, &err) != 0) {
        return cli_fail("%s", err.text);
    }
    apply.answers = calloc(apply.file.count, sizeof(*apply.answers));
    int status = mend_user_data(&apply.file);
    status = status != CLI_OK ? status : apply.answers != NULL ? run(&apply) : cli_fail("out of memory");
    for (size_t i = 0; apply.answers != NULL && i < apply.file.count; i++) {
        json_decref(apply.answers[i].compared);
        json_decref(apply.answers[i].applied);
    }
    free(apply.answers);
    vm_file_done(&apply.file);
    return status;
}

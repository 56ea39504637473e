/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/storage/cmd_disk_move.h"

#include <stdio.h>

#include "base/err.h"
#include "base/limits.h"
#include "cli/core/cli.h"
#include "cli/core/client.h"

static int request(struct cli *cli, const char *kind, const char *name, json_t *body, json_t **ret_task,
                   struct error *err)
{
    char path[LIMIT_NAME_SIZE + 32];
    long code = 0;
    (void)snprintf(path, sizeof(path), "/%s/%.63s/move-pool", kind, name);
    return client_call(cli->client, "POST", path, body, ret_task, &code, err);
}

int cli_disk_move_to_pool(struct cli *cli, const char *name, json_t *options)
{
    bool waits = json_object_del(options, "no_wait") != 0;
    bool of_vm = json_object_del(options, "all") == 0 || json_object_get(options, "path") != NULL;
    struct error err = {0};
    json_t *task = NULL;
    int rv = request(cli, of_vm ? "vms" : "disks", name, options, &task, &err);
    if (rv != 0 && !of_vm && client_refused(cli->client, "disk_not_found")) {
        rv = request(cli, "vms", name, options, &task, &err);
    }
    json_decref(options);
    if (rv != 0 && !of_vm && client_refused(cli->client, "vm_not_found")) {
        return cli_fail("no disk or VM is named '%s': see 'drover disk list'", name);
    }
    if (rv != 0) {
        return client_refused(cli->client, "path_not_found")
                   ? cli_fail("the cluster runs a release without storage pools: update all hosts first")
                   : cli_fail("%s", err.text);
    }
    cli_take_answer(cli, task);
    int status = waits ? cli_task_follow(cli, cli_text(task, "id")) : CLI_OK;
    if (!waits && cli->json) {
        cli_print_json(task);
    } else if (!waits) {
        (void)printf("%s: task %s has begun\n", cli_text(task, "title"), cli_text(task, "id"));
    }
    json_decref(task);
    return status;
}

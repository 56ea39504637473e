/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/storage/cmd_disk_move.h"

#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/id.h"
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

/* NULL: it does not exist, or cannot be read. */
static json_t *find(struct cli *cli, const char *kind, const char *name)
{
    char path[LIMIT_NAME_SIZE + 32];
    struct error unused = {0};
    json_t *found = NULL;
    (void)snprintf(path, sizeof(path), "/%s/%.63s", kind, name);
    return id_name_valid(name) && client_call(cli->client, "GET", path, NULL, &found, NULL, &unused) == 0 ? found
                                                                                                          : NULL;
}

int cli_disk_move_check_host(struct cli *cli, const char *host)
{
    json_auto_t *node = find(cli, "nodes", host);
    json_auto_t *pool = node == NULL ? find(cli, "pools", host) : NULL;
    return pool != NULL ? cli_usage("disk move", "%s is a pool: use --pool %s instead of --to", host, host) : CLI_OK;
}

/* A VM's first disk has the VM's name, so the user may have meant all of them. */
static void print_notes(struct cli *cli, const char *name, const char *pool_name, bool is_one_disk)
{
    json_auto_t *pool = find(cli, "pools", pool_name);
    json_auto_t *vm = is_one_disk ? find(cli, "vms", name) : NULL;
    const json_t *disks = json_object_get(vm, "disk_pools");
    for (size_t i = 0; i < json_array_size(disks); i++) {
        const char *disk = cli_text(json_array_get(disks, i), "disk"),
                   *own = cli_text(json_array_get(disks, i), "pool");
        if (strcmp(disk, name) != 0 && strcmp(own, pool_name) != 0) {
            (void)fprintf(stderr, "note: disk %s stays in pool %s; --all moves all disks of the VM\n", disk, own);
        }
    }
    if (strcmp(cli_text(pool, "kind"), "nfs") == 0) {
        (void)fputs("warning: VMs with a disk on NFS get no DR replication and no default snapshots\n", stderr);
    }
}

int cli_disk_move_to_pool(struct cli *cli, const char *name, json_t *options)
{
    bool waits = json_object_del(options, "no_wait") != 0;
    bool of_vm = json_object_del(options, "all") == 0 || json_object_get(options, "path") != NULL;
    struct error err = {0};
    json_t *task = NULL;
    int rv = request(cli, of_vm ? "vms" : "disks", name, options, &task, &err);
    bool is_one_disk = rv == 0 && !of_vm;
    if (rv != 0 && !of_vm && client_refused(cli->client, "disk_not_found")) {
        rv = request(cli, "vms", name, options, &task, &err);
    }
    if (rv == 0 && !cli->json && !cli->quiet) {
        print_notes(cli, name, cli_text(options, "pool"), is_one_disk);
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

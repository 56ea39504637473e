/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/backup/agent_backup_target.h"
#include "consensus/state/cluster_state.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/formats/share.h"
#include "consensus/state/backup/backup.h"
#include "consensus/state/backup/offsite.h"
#include "consensus/state/record.h"
#include "node-agent/agent/backup/agent_backups.h"
#include "node-agent/agent/cluster/agent_cluster.h"
#include "node-agent/agent/core/agent_member.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/child/child_task.h"
#include "node-agent/config/config.h"
#include "proto/backup_protocol.h"

struct look {
    struct agent_cluster *cluster;
    Drover__Command *command;
    struct child_task *run;
    agent_committed done;
    void *owner;
};

/* What the command says of a place. */
struct place_order {
    char *folder, *password, **host_key;
    bool copies;
};

/* False: it names none. */
static bool read_order(const Drover__Command *command, struct place_order *ret_order)
{
    if (command->what_case == DROVER__COMMAND__WHAT_BACKUP_SET) {
        Drover__BackupSet *order = command->backup_set;
        *ret_order = (struct place_order){order->folder, order->password, &order->host_key, false};
        return true;
    }
    if (command->what_case == DROVER__COMMAND__WHAT_BACKUP_COPY_SET && !command->backup_copy_set->gone &&
        !command->backup_copy_set->ask) {
        Drover__BackupCopySet *order = command->backup_copy_set;
        *ret_order = (struct place_order){order->folder, order->password, &order->host_key, true};
        return true;
    }
    return false;
}

/* Who logs in there, as the cluster knows it. */
static struct backup_login known_login(const Drover__ClusterState *record, const struct place_order *order)
{
    const Drover__BackupTarget *target = record->backup_target;
    const Drover__BackupCopyPlace *place = offsite_find(record, order->folder);
    struct backup_login login = {.key = "", .password = order->password, .host_key = ""};
    if (place != NULL) {
        login.host_key = place->host_key;
        login.password = order->password[0] != '\0' ? order->password : place->password;
    } else if (target != NULL && strcmp(target->folder, order->folder) == 0) {
        login.host_key = target->host_key;
        login.password = order->password[0] != '\0' ? order->password : target->password;
    }
    login.host_key = strcmp(*order->host_key, OFFSITE_ANY_KEY) == 0 ? "" : login.host_key;
    return login;
}

bool agent_backup_target_is_new(const struct agent_cluster *cluster, const Drover__Command *command)
{
    const Drover__ClusterState *record = cluster_state_view(agent_cluster_state(cluster));
    const Drover__HostIdentity *identity = agent_cluster_identity(cluster);
    struct place_order order;
    struct share share;
    if (!read_order(command, &order) || identity == NULL || identity->witness) {
        return false;
    }
    if (share_read(order.folder, &share) && (share.sftp || share.s3)) {
        return known_login(record, &order).password[0] != '\0'; /* else it is refused */
    }
    bool known = order.copies
                     ? offsite_find(record, order.folder) != NULL
                     : command->backup_set->search ||
                           (record->backup_target != NULL && strcmp(record->backup_target->folder, order.folder) == 0);
    return order.folder[0] == '/' && !known;
}

static void look_free(struct look *look)
{
    if (look != NULL && look->command != NULL) {
        drover__command__free_unpacked(look->command, NULL);
    }
    free(look);
}

/* 0, or why the cluster is not told. */
static int judge(struct look *look, int error, const char *text, struct error *err)
{
    const struct cluster_state *state = agent_cluster_state(look->cluster);
    const Drover__HostIdentity *identity = agent_cluster_identity(look->cluster);
    const Drover__HostRecord *host = identity != NULL ? cluster_state_host(state, identity->host_id) : NULL;
    struct place_order order;
    if (!read_order(look->command, &order)) {
        return error_set(err, DROVER_EMALFORMED, "no backup target was specified");
    }
    if (order.folder[0] == '/') {
        return child_task_exit_status(look->run) != BACKUP_EXIT_MISSING
                   ? 0
                   : error_set(err, DROVER_EBADINPUT,
                               "directory %s does not exist on host '%s': create or mount it there",
                               order.folder, host != NULL ? host->name : "?");
    }
    struct share share;
    if (error == 0 && share_read(order.folder, &share) && share.s3) {
        return 0; /* it takes what is written there */
    }
    const char *key = error == 0 ? strstr(text, BACKUP_PROTOCOL_HOST_KEY) : NULL;
    if (key == NULL) {
        return error_set(err, DROVER_EBADINPUT, "%s", text);
    }
    key += strlen(BACKUP_PROTOCOL_HOST_KEY);
    record_clear_string(order.host_key);
    *order.host_key = strndup(key, strcspn(key, "\n"));
    return *order.host_key != NULL ? 0 : error_set(err, -ENOMEM, "out of memory");
}

static void on_looked(void *owner, int error, const char *text)
{
    struct look *look = owner;
    struct error err = {0};
    int rv = judge(look, error, text, &err);
    if (rv == 0) {
        rv = agent_cluster_propose(look->cluster, look->command, look->done, look->owner);
        (void)error_set(&err, rv, "%s", err_text(rv));
    }
    if (rv != 0) {
        look->done(look->owner, &err, 0, 0);
    }
    look_free(look);
}

static Drover__Command *copy_command(const Drover__Command *command)
{
    size_t size = drover__command__get_packed_size(command);
    CLEANUP(cleanup_free) uint8_t *packed = malloc(size + 1);
    return packed == NULL ? NULL : drover__command__unpack(NULL, drover__command__pack(command, packed), packed);
}

static int start(struct look *look, const struct place_order *order)
{
    static const struct child_task_ops ops = {.done = on_looked};
    char program[LIMIT_PATH_SIZE + 32], key_file[LIMIT_PATH_SIZE + 32];
    uv_loop_t *loop = agent_cluster_parts(look->cluster)->loop;
    if (order->folder[0] == '/') {
        const char *const arguments[] = {program, "exists", order->folder, NULL};
        agent_backups_program_path(agent_cluster_settings(look->cluster), program, sizeof(program));
        return child_task_start(loop, arguments, &ops, look, &look->run);
    }
    const char *const arguments[] = {program, "greet", "--to", order->folder, "--key-file", key_file, NULL};
    const struct agent_member_parts *member = agent_cluster_member(look->cluster);
    const struct backup_login login = known_login(cluster_state_view(agent_cluster_state(look->cluster)), order);
    int rv = member == NULL ? DROVER_ENOTLEADER
                            : agent_backups_program(member->context, &login, program, key_file, sizeof(program));
    return rv != 0 ? rv : child_task_start(loop, arguments, &ops, look, &look->run);
}

int agent_backup_target_propose(struct agent_cluster *cluster, const Drover__Command *command, agent_committed done,
                               void *owner)
{
    struct place_order order;
    struct look *look = calloc(1, sizeof(*look));
    if (look == NULL || (look->command = copy_command(command)) == NULL) {
        look_free(look);
        return -ENOMEM;
    }
    look->cluster = cluster;
    look->done = done;
    look->owner = owner;
    int rv = read_order(look->command, &order) ? start(look, &order) : DROVER_EMALFORMED;
    if (rv != 0) {
        look_free(look);
    }
    return rv;
}

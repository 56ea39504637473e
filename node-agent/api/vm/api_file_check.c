/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/api/vm/api_file_check.h"

#include <stdio.h>
#include <string.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/formats/file_check.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/monitor/host_files.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/vm/device_checks.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_shared.h"

struct listing {
    const Drover__VmSpec *spec;
    struct buffer *entries;
};

/* A start creates the file of the UEFI variables, and the devices of replicated disks. True: out of memory. */
static bool add_entry(void *owner, const char *path)
{
    const struct listing *listing = owner;
    if (path[0] != '/' || strchr(path, '\n') != NULL || strcmp(path, listing->spec->vars) == 0 ||
        strncmp(path, DISK_DEVICE_PREFIX, strlen(DISK_DEVICE_PREFIX)) == 0) {
        return false;
    }
    const Drover__DiskSpec *disk = device_checks_lookup(listing->spec, path).disk;
    int use = disk != NULL && !disk->cdrom && !disk->readonly ? FILE_CHECK_WRITE : FILE_CHECK_READ;
    return buffer_printf(listing->entries, "%c%s\n", listing->spec->container ? FILE_CHECK_EXISTS : use, path) != 0;
}

static void list_entries(enum api_file_check_scope scope, const Drover__VmSpec *current, struct listing *listing)
{
    bool failed = scope != API_FILE_CHECK_HOTPLUG && host_files_each(listing->spec, add_entry, listing);
    for (size_t i = 0; !failed && scope != API_FILE_CHECK_RESTORE && i < listing->spec->n_disks; i++) {
        const Drover__DiskSpec *disk = listing->spec->disks[i];
        if ((disk->cdrom || scope == API_FILE_CHECK_HOTPLUG) &&
            device_checks_lookup(current, disk->path).disk == NULL) {
            failed = add_entry(listing, disk->path);
        }
    }
}

static void on_answer(void *request, int error, const char *text, unsigned status, const void *body, size_t size)
{
    struct api_file_check_host *host = request;
    host->can_open = error == 0 && status == 200;
    if (error == 0 && status == FILE_CHECK_HTTP_UNUSABLE && size > 0) {
        (void)snprintf(host->problem, sizeof(host->problem), "%.*s", (int)size, (const char *)body);
    }
    if (--host->check->pending == 0) {
        host->check->call->lent = false;
        api_wait(host->check->call, clock_now_ms());
    }
}

/* A host that reports no bridges is too old for the question. */
static bool is_due(const struct api_file_check *check, const Drover__HostRecord *host)
{
    const struct api_core *core = check->call->core;
    for (unsigned i = 0; i < check->count; i++) {
        if (check->hosts[i].host_id == host->host_id) {
            return false;
        }
    }
    return check->count < LIMIT_HOSTS && host->bridges != NULL && !host->witness &&
           core->backend->host_expected(core->owner, host->host_id);
}

bool api_file_check_ask(struct api_file_check *check, struct api_call *call, const Drover__VmRecord *vm,
                        const Drover__VmSpec *spec, uint64_t host_id)
{
    const Drover__ClusterState *record = cluster_state_view(api_state(call));
    CLEANUP(buffer_done) struct buffer entries = {0};
    list_entries(check->scope, vm->spec, &(struct listing){spec, &entries});
    Drover__ApiForward message = DROVER__API_FORWARD__INIT;
    message.method = (char *)"GET";
    message.path = (char *)FILE_CHECK_VERB;
    message.body.data = entries.data;
    message.body.len = entries.size;
    check->call = call;
    for (size_t i = 0; entries.size > 0 && i < record->n_hosts; i++) {
        message.host_id = record->hosts[i]->host_id;
        if ((host_id == 0 || host_id == message.host_id) && is_due(check, record->hosts[i])) {
            struct api_file_check_host *host = &check->hosts[check->count++];
            struct error err = {0};
            *host = (struct api_file_check_host){.check = check, .host_id = message.host_id};
            check->pending += call->core->backend->forward(call->core->owner, &message, on_answer, host, &err) == 0;
        }
    }
    call->lent = check->pending > 0;
    return call->lent;
}

const struct api_file_check_host *api_file_check_problem(const struct api_file_check *check, uint64_t host_id)
{
    for (unsigned i = 0; i < check->count; i++) {
        if (check->hosts[i].problem[0] != '\0' && (host_id == 0 || check->hosts[i].host_id == host_id)) {
            return &check->hosts[i];
        }
    }
    return NULL;
}

bool api_file_check_can_open(const struct api_file_check *check, uint64_t host_id)
{
    for (unsigned i = 0; i < check->count; i++) {
        if (check->hosts[i].host_id == host_id) {
            return check->hosts[i].can_open;
        }
    }
    return false;
}

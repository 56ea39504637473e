/* SPDX-License-Identifier: Apache-2.0 */
/*
 * FROZEN: do not reword, and do not add to it. Releases up to 0.2.0 passed some results between programs as English
 * text. Current programs use exit statuses and fields, but still meet those releases: an old droverd starts the new
 * programs while its package is upgraded, old VMMs and watchdog daemons run on under a new droverd, and the replicated
 * state holds old texts. Only this file knows the wording. Delete it when upgrades from 0.2.0 are dropped.
 */
#ifndef DROVER_PROTO_LEGACY_TEXTS_H
#define DROVER_PROTO_LEGACY_TEXTS_H

#include <errno.h>
#include <stdbool.h>
#include <string.h>

#include "base/err.h"

/* ---- written for an old droverd ---- */

/* Parts of drover-backup's error messages. The first one must begin its message. */
#define OLD_TEXT_BACKUP_VM_GONE "the VM has started, ended or moved to another host while it was saved"
#define OLD_TEXT_BACKUP_PRUNED  "though older backups that were due to go were removed"
#define OLD_TEXT_BACKUP_SHARED  "another cluster backs up there, too"
#define OLD_TEXT_BACKUP_BUSY    "try again later"
/* The whole output of `drover-backup look`. */
#define OLD_TEXT_BACKUP_THERE   "there"
#define OLD_TEXT_BACKUP_MISSING "missing"
/* Begins the last log line of a VMM that ends in an orderly way. The reason and " vm=NAME" follow. */
#define OLD_TEXT_VMM_ENDED "the VM has ended: "
#define OLD_TEXT_GUEST_OFF "the guest powered off"
/* Begins the last line of a VMM whose guest has touched a poisoned page. */
#define OLD_TEXT_VMM_POISONED "drover-vmm: the host's RAM has an uncorrectable error in this VM's memory"

/* ---- read from old programs and old state ---- */

/* For a BackupTarget.state_problem that was stored below cluster level 3, without `state_shared`. */
static inline bool old_text_backup_is_shared(const char *state_problem)
{
    return strstr(state_problem, OLD_TEXT_BACKUP_SHARED) != NULL;
}

/* Returns the reason in an old VMM's last log line, which it cuts in place; NULL if the VMM did not end orderly. */
static inline const char *old_text_vmm_end(char *line, bool *ret_powered_off)
{
    if (strncmp(line, OLD_TEXT_VMM_ENDED, strlen(OLD_TEXT_VMM_ENDED)) != 0) {
        return NULL;
    }
    char *reason = line + strlen(OLD_TEXT_VMM_ENDED), *fields = strstr(reason, " vm=");
    if (fields != NULL) {
        *fields = '\0';
    }
    *ret_powered_off = strcmp(reason, OLD_TEXT_GUEST_OFF) == 0;
    return reason;
}

static inline bool old_text_vmm_is_poisoned(const char *line)
{
    return strncmp(line, OLD_TEXT_VMM_POISONED, strlen(OLD_TEXT_VMM_POISONED)) == 0;
}

/* For a VmMigrationStatus.error without `error_code`: whether the connection was lost before the handover. */
static inline bool old_text_link_is_lost(const char *error)
{
    bool lost = strstr(error, "no answer in time") != NULL || strstr(error, "the connection is closed") != NULL ||
                strstr(error, err_text(-EHOSTUNREACH)) != NULL || strstr(error, err_text(-ENETUNREACH)) != NULL;
    return lost && strstr(error, "no start command") == NULL;
}

/* A watchdog daemon that does not send KeeperStatus.device names its device in the first word of `text`. */
static inline bool old_text_watchdog_has_device(const char *text, const char *device)
{
    size_t size = strlen(device);
    return strncmp(text, device, size) == 0 && text[size] == ' ';
}

#endif

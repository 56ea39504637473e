/* SPDX-License-Identifier: Apache-2.0 */
/* An order as a person types it, judged and made into a message. Pure. */
#ifndef DROVER_VMM_CONTROL_CONTROL_REQUEST_H
#define DROVER_VMM_CONTROL_CONTROL_REQUEST_H

#include "proto/control.pb-c.h"
#include "proto/move_link.h"
#include "proto/unix_files.h"
#include "vmm/options/options_disk.h"
#include "vmm/options/options_net.h"
#include "vmm/storage/disk_identity.h"

struct error;

/* An order, and all that its message may point to; strings are those of argv. */
struct control_request {
    Drover__ControlRequest message;
    Drover__ControlMigrate migrate;
    Drover__ControlMigrateLinks links;
    Drover__ControlSnapshot snapshot;
    Drover__ControlBalloon balloon;
    Drover__ControlMigrateLimit limit;
    Drover__ControlDisc disc;
    Drover__ControlAddDisk add_disk;
    struct options_disk new_disk; /* its words */
    bool only_checks;             /* that disk is not added */
    Drover__ControlAddNic add_nic;
    Drover__ControlMove move;
    Drover__ControlRemoveDevice remove_device;
    Drover__ControlUsb usb;
    struct options_net new_nic; /* its words */
    char disk_identity[DISK_IDENTITY_SIZE];
    char uri[MOVE_LINK_URI_SIZE]; /* for who opens what goes with it, as the next */
    struct unix_files files;
};

/* What `drover-vmm control --help` prints. */
const char *control_request_help(void);
/* Fills `request` with the order's word and its arguments. It points to itself: it may
 * not be copied. DROVER_EBADINPUT with one line. */
int control_request_parse(int count, char **words, struct control_request *request, struct error *err);

#endif

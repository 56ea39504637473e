/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A tap that comes to a VM while it runs: who has the host's rights opens it, and the VMM takes
 * it over inside its jail (ControlAddNic).
 */
#ifndef DROVER_VMM_VIRTIO_NET_HANDED_H
#define DROVER_VMM_VIRTIO_NET_HANDED_H

#include <stdbool.h>

#include "proto/control.pb-c.h"

struct error;
struct net_tap;
struct unix_files;

/* Opens the tap that `message` names, and fills in the rest. One line in `err`, and then `ret_files` is untouched. */
int net_handed_open(Drover__ControlAddNic *message, bool queues_by_default, struct unix_files *ret_files,
                    struct error *err);
/* Takes all of `files`. DROVER_EBADINPUT. */
int net_handed_take(const Drover__ControlAddNic *message, struct unix_files *files, struct net_tap *ret_tap,
                    struct error *err);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* The units and limits of ControlChanges (proto/control.proto). */
#ifndef DROVER_PROTO_DISK_DISK_CHANGES_H
#define DROVER_PROTO_DISK_DISK_CHANGES_H

#define DISK_CHANGES_CHUNK_BYTES 65536u
#define DISK_CHANGES_TAKE_MAX    4096u
#define DISK_CHANGES_HOLD_MAX_MS 20000u /* below the 30 s after which guests time requests out */
#define DISK_CHANGES_LABEL_SIZE  96u

#endif

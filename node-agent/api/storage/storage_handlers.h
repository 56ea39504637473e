/* SPDX-License-Identifier: Apache-2.0 */
/* The handlers for storage pools, disks, snapshots and the recycle bin. Their routes are in core/api_route.c. */
#ifndef DROVER_NODE_AGENT_API_STORAGE_STORAGE_HANDLERS_H
#define DROVER_NODE_AGENT_API_STORAGE_STORAGE_HANDLERS_H

#include <stdint.h>

struct api_call;

/* api_bin.c */
void api_bin_list(struct api_call *call);
void api_bin_empty(struct api_call *call);
void api_bin_back(struct api_call *call);
void api_bin_came_back(struct api_call *call, uint64_t result_id);

/* api_disk.c */
void api_disk_list(struct api_call *call);
void api_disk_show(struct api_call *call);
void api_disk_create(struct api_call *call);
void api_disk_room(struct api_call *call);
void api_disk_created(struct api_call *call, uint64_t result_id);
void api_disk_delete(struct api_call *call);
void api_disk_deleted(struct api_call *call, uint64_t result_id);
void api_disk_grow(struct api_call *call);
void api_disk_set(struct api_call *call);
void api_disk_move(struct api_call *call);
void api_pool_move_disk(struct api_call *call);
void api_pool_move_vm(struct api_call *call);
void api_disk_copies(struct api_call *call);
void api_disk_use(struct api_call *call);
void api_disk_recover_blocks(struct api_call *call);
void api_disk_release_replica(struct api_call *call);
void api_disk_verify(struct api_call *call);
void api_disk_mend(struct api_call *call);
void api_disk_answer(struct api_call *call, uint64_t result_id);

/* api_disk_import.c */
void api_disk_export(struct api_call *call);
void api_disk_receive(struct api_call *call);
void api_receive_write(struct api_call *call);
void api_receive_finish(struct api_call *call);
void api_export_show(struct api_call *call);
void api_export_drop(struct api_call *call);

/* api_snapshot.c */
void api_snapshot_list(struct api_call *call);
void api_snapshot_show(struct api_call *call);
void api_snapshot_take(struct api_call *call);
void api_snapshot_answer(struct api_call *call, uint64_t result_id);
void api_snapshot_delete(struct api_call *call);
void api_vm_back(struct api_call *call);
void api_clone(struct api_call *call);

/* api_storage.c */
void api_storage_list(struct api_call *call);
void api_storage_show(struct api_call *call);
void api_storage_change(struct api_call *call);
void api_storage_recreate(struct api_call *call);
void api_storage_key_show(struct api_call *call);
void api_storage_key_give(struct api_call *call);
void api_spare_devices(struct api_call *call);

#endif

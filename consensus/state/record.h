/* SPDX-License-Identifier: Apache-2.0 */
/* Records of the state: the generated protobuf-c structs, decoded, copied and found. Pure. */
#ifndef DROVER_CONSENSUS_STATE_RECORD_H
#define DROVER_CONSENSUS_STATE_RECORD_H

#include <stddef.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

/* NULL: none is known. */
const Drover__VmFailure *record_failure(const Drover__VmRecord *vm, uint64_t host_id);

/* Decodes into `*ret_message`: 0, DROVER_EMALFORMED, or -ENOMEM, which must never look
 * like the former. */
int record_unpack(const ProtobufCMessageDescriptor *descriptor, const void *data, size_t size, void *ret_message);

/* A deep copy of any message; NULL when memory is short. */
void *record_copy(const void *message);
void record_free(void *message);

/* Sets a string field to a copy; -ENOMEM. An element of a repeated field must not become empty: protobuf-c would free the shared "". */
int record_set_string(char **field, const char *value);
/* Empties a string field. */
void record_clear_string(char **field);

/* Positions in the state; -1 if absent. */
long record_host_position(const Drover__ClusterState *record, uint64_t host_id);
long record_vm_position(const Drover__ClusterState *record, uint64_t vm_id);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* The cluster levels of a record's fields, which follow from their numbers (commands/command.h). Pure. */
#ifndef DROVER_CONSENSUS_STATE_RECORD_LEVEL_H
#define DROVER_CONSENSUS_STATE_RECORD_LEVEL_H

#include <protobuf-c/protobuf-c.h>
#include <stdint.h>

uint32_t record_level_of_number(uint32_t number);
/*
 * Frees all fields that are unknown or above `level`, at any depth, so that every release of that level sees the same
 * record. The message must be unpacked or copied, and its types must have no oneof.
 */
void record_level_trim(ProtobufCMessage *message, uint32_t level);

#endif

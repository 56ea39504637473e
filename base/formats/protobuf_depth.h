/* SPDX-License-Identifier: Apache-2.0 */
/* protobuf-c unpacks by unbounded recursion, so a message type that contains itself could exhaust the stack. Pure. */
#ifndef DROVER_BASE_FORMATS_PROTOBUF_DEPTH_H
#define DROVER_BASE_FORMATS_PROTOBUF_DEPTH_H

#include <stdbool.h>
#include <stddef.h>

struct ProtobufCMessageDescriptor;

#define PROTOBUF_DEPTH_MAX 32u /* including the outermost message */

/* Call it before unpacking. It is also false if the fields cannot be delimited. */
bool protobuf_depth_valid(const struct ProtobufCMessageDescriptor *descriptor, const void *data, size_t size);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/record.h"

#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/formats/protobuf_depth.h"

/* Ours, not the library's own allocator: running short must not look like malformed
 * bytes, and tests can make it fail. */
static void *allocate(void *allocator_data, size_t size)
{
    bool *no_memory = allocator_data;
    void *pointer = malloc(size);
    *no_memory |= pointer == NULL;
    return pointer;
}

static void release(void *allocator_data, void *pointer)
{
    free(pointer);
}

static int unpack(const ProtobufCMessageDescriptor *descriptor, const void *data, size_t size, void *ret_message)
{
    static const uint8_t empty[1];
    bool no_memory = false;
    ProtobufCAllocator allocator = {.alloc = allocate, .free = release, .allocator_data = &no_memory};
    ProtobufCMessage *message = protobuf_c_message_unpack(descriptor, &allocator, size, size == 0 ? empty : data);
    if (message == NULL) {
        return no_memory ? -ENOMEM : DROVER_EMALFORMED;
    }
    *(void **)ret_message = message;
    return 0;
}

int record_unpack(const ProtobufCMessageDescriptor *descriptor, const void *data, size_t size, void *ret_message)
{
    return protobuf_depth_valid(descriptor, data, size) ? unpack(descriptor, data, size, ret_message)
                                                        : DROVER_EMALFORMED;
}

void *record_copy(const void *message)
{
    const ProtobufCMessage *from = message;
    size_t size = protobuf_c_message_get_packed_size(from);
    uint8_t *packed = malloc(size + 1);
    if (packed == NULL) {
        return NULL;
    }
    CHECK(protobuf_c_message_pack(from, packed) == size);
    void *copy = NULL;
    int rv = unpack(from->descriptor, packed, size, &copy);
    free(packed);
    CHECK(rv == 0 || rv == -ENOMEM);
    return copy;
}

void record_free(void *message)
{
    if (message != NULL) {
        protobuf_c_message_free_unpacked(message, NULL);
    }
}

void record_clear_string(char **field)
{
    if (*field != protobuf_c_empty_string) {
        free(*field);
    }
    *field = (char *)(uintptr_t)protobuf_c_empty_string;
}

/* protobuf-c knows an empty text by its address, and does not free that one. */
int record_set_string(char **field, const char *value)
{
    char *copy = value[0] != '\0' ? strdup(value) : NULL;
    if (copy == NULL && value[0] != '\0') {
        return -ENOMEM;
    }
    record_clear_string(field);
    *field = copy != NULL ? copy : *field;
    return 0;
}

long record_host_position(const Drover__ClusterState *record, uint64_t host_id)
{
    for (size_t i = 0; i < record->n_hosts; i++) {
        if (record->hosts[i]->host_id == host_id) {
            return (long)i;
        }
    }
    return -1;
}

long record_vm_position(const Drover__ClusterState *record, uint64_t vm_id)
{
    size_t low = 0;
    size_t high = record->n_vms;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        uint64_t here = record->vms[middle]->vm_id;
        if (here == vm_id) {
            return (long)middle;
        }
        if (here < vm_id) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return -1;
}

const Drover__VmFailure *record_failure(const Drover__VmRecord *vm, uint64_t host_id)
{
    for (size_t i = 0; i < vm->n_failures; i++) {
        if (vm->failures[i]->host_id == host_id) {
            return vm->failures[i];
        }
    }
    return NULL;
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/name.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define PREFIX     "drover-"
#define UID_LENGTH 16

struct storage_name name_format(const char *format, ...)
{
    struct storage_name name;
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(name.text, sizeof(name.text), format, arguments);
    va_end(arguments);
    return name;
}

struct storage_name name_of_replica(const char *disk_uid)
{
    return name_format(PREFIX "%.*s", UID_LENGTH, disk_uid);
}

const char *name_replica_uid(const char *volume)
{
    size_t length = strlen(PREFIX);
    return strncmp(volume, PREFIX, length) == 0 && strlen(volume) == length + UID_LENGTH ? volume + length : NULL;
}

struct storage_name name_of_snapshot(const char *snapshot_uid, uint32_t place)
{
    return name_format("snap-%.*s-%" PRIu32, UID_LENGTH, snapshot_uid, place);
}

struct storage_name name_of_layer(const char *disk_uid, const char *suffix)
{
    return name_format(PREFIX "%.*s%s", UID_LENGTH, disk_uid, suffix);
}

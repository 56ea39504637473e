/* SPDX-License-Identifier: Apache-2.0 */
#include "vmm/storage/vars_device.h"

#include <stdint.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include "proto/disk/chain_wire.h"
#include "vmm/storage/block_disk.h"

#define IMAGE_SIZE_MIN (INT64_C(3) << 20) /* no file of variables is as large */

bool vars_device_is(const struct stat *status)
{
    return S_ISBLK(status->st_mode) || (S_ISREG(status->st_mode) && status->st_size >= IMAGE_SIZE_MIN);
}

bool vars_device_is_pooled(const struct block_disk *disk)
{
    return disk != NULL && disk->ruled;
}

/* A chain server sends this only if its NFS pool can fence. The message stays in the socket. */
static bool is_welcomed(int chain_fd)
{
    struct chain_message message;
    return recv(chain_fd, &message, sizeof(message), MSG_PEEK | MSG_DONTWAIT) == sizeof(message) &&
           message.kind == CHAIN_WELCOME;
}

bool vars_device_is_fenced(const struct block_disk *disk)
{
    return vars_device_is_pooled(disk) && (disk->chain_fd <= 0 || is_welcomed(disk->chain_fd));
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "base/replica/lost_sector.h"

#include <endian.h>
#include <string.h>

static const uint8_t magic[24] = "\x9d\x4c\xe1\x07"
                                 "DROVER LOST SECTOR\n";

void lost_sector_mark(uint8_t ret_sector[LOST_SECTOR_BYTES], uint64_t offset)
{
    const uint64_t stored = htobe64(offset);
    for (size_t at = 0; at < LOST_SECTOR_BYTES; at += sizeof(magic) + sizeof(stored)) {
        memcpy(ret_sector + at, magic, sizeof(magic));
        memcpy(ret_sector + at + sizeof(magic), &stored, sizeof(stored));
    }
}

bool lost_sector_is_marked(const uint8_t sector[LOST_SECTOR_BYTES], uint64_t offset)
{
    uint8_t marker[LOST_SECTOR_BYTES];
    if (memcmp(sector, magic, sizeof(uint64_t)) != 0) {
        return false;
    }
    lost_sector_mark(marker, offset);
    return memcmp(sector, marker, sizeof(marker)) == 0;
}

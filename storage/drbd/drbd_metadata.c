/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/drbd/drbd_metadata.h"

#include <endian.h>
#include <string.h>

#include "storage/disk/disk_task.h"

/* Words of struct meta_data_on_disk, in the kernel's drbd_main.c. */
enum superblock_word {
    WORD_GENERATION = 2,
    WORD_FLAGS = 14,
    WORD_MAGIC,
    WORD_SECTORS,
    WORD_LOG_SECTOR,
    WORD_LOG_EXTENTS,
    WORD_BITMAP_SECTOR,
    WORD_BYTES_PER_BIT,
    WORD_PEER_REQUEST_BYTES,
};

#define SECTOR          512u
#define MAGIC_CLEAN     0x8374026bu
#define GENERATION_NEW  4u
#define FLAG_CONSISTENT 0x01u
#define FLAG_FULL_SYNC  0x08u
#define FLAG_UP_TO_DATE 0x10u
#define FLAG_LOG_CLEAN  0x80u
#define LOG_EXTENTS     257u /* DRBD takes the real number from its settings */

static bool is_lost(const uint32_t block[DRBD_METADATA_WORDS])
{
    return block[0] == UINT32_MAX && memcmp(block, block + 1, (DRBD_METADATA_WORDS - 1) * sizeof(*block)) == 0;
}

static void create_superblock(struct drbd_metadata *metadata, const struct drbd_metadata_facts *facts)
{
    uint32_t *words = memset(metadata->superblock, 0, sizeof(metadata->superblock));
    uint64_t generation = htobe64(facts->generation != 0 ? facts->generation : GENERATION_NEW);
    memcpy(&words[WORD_GENERATION], &generation, sizeof(generation));
    words[WORD_FLAGS] = htobe32(FLAG_LOG_CLEAN | (facts->consistent ? FLAG_CONSISTENT | FLAG_UP_TO_DATE : 0));
    words[WORD_MAGIC] = htobe32(MAGIC_CLEAN);
    words[WORD_SECTORS] = htobe32(DISK_VOLUME_HEAD / SECTOR);
    words[WORD_LOG_SECTOR] = htobe32(sizeof(metadata->superblock) / SECTOR);
    words[WORD_LOG_EXTENTS] = htobe32(LOG_EXTENTS);
    words[WORD_BITMAP_SECTOR] = htobe32(sizeof(*metadata) / SECTOR);
    words[WORD_BYTES_PER_BIT] = htobe32(DRBD_METADATA_BITMAP_RATIO / 8);
    words[WORD_PEER_REQUEST_BYTES] = htobe32(1u << 20);
}

bool drbd_metadata_rebuild(struct drbd_metadata *metadata, const struct drbd_metadata_facts *facts)
{
    /* An unused transaction: its magic, number, CRC-32C and type. */
    const uint32_t unused[DRBD_METADATA_WORDS] = {htobe32(DRBD_METADATA_LOG_MAGIC), 0, htobe32(0x709cc651u),
                                                  htobe32(0xffff0000u)};
    bool lost = is_lost(metadata->superblock);
    if (lost && facts == NULL) {
        return false;
    }
    if (lost) {
        create_superblock(metadata, facts);
    }
    for (size_t i = 0; i < DRBD_METADATA_LOG_BLOCKS; i++) {
        lost |= is_lost(metadata->log[i]);
    }
    for (size_t i = 0; lost && i < DRBD_METADATA_LOG_BLOCKS; i++) {
        memcpy(metadata->log[i], unused, sizeof(unused));
    }
    metadata->superblock[WORD_FLAGS] |= lost ? htobe32(FLAG_FULL_SYNC) : 0;
    return lost;
}

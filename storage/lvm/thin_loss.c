/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/lvm/thin_loss.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"

#define RUN_MOST (1u << 26) /* names are blocks of the bookkeeping, of which there are fewer */

/* False: the line has no such attribute. */
static bool read_number(const char *line, const char *name, uint64_t *ret_value)
{
    char wanted[32], *end;
    int length = snprintf(wanted, sizeof(wanted), " %s=\"", name);
    const char *at = strstr(line, wanted);
    if (at == NULL) {
        return false;
    }
    *ret_value = strtoull(at + length, &end, 10);
    return end != at + length && *end == '"';
}

static bool is_tag(const char *line, const char *tag)
{
    line += strspn(line, " \t");
    return strncmp(line, tag, strlen(tag)) == 0;
}

static int add_device(struct thin_loss *loss)
{
    if (loss->count > 0 && loss->ids[loss->count - 1] == loss->device) {
        return 0;
    }
    uint32_t *larger = realloc(loss->ids, (loss->count + 1) * sizeof(*larger));
    if (larger == NULL) {
        return -ENOMEM;
    }
    loss->ids = larger;
    loss->ids[loss->count++] = loss->device;
    return 0;
}

static int add_run(struct thin_loss *loss)
{
    size_t byte = loss->run / 8u;
    if (byte >= loss->runs_size) {
        size_t size = (byte + 1) * 2;
        uint8_t *larger = realloc(loss->runs, size);
        if (larger == NULL) {
            return -ENOMEM;
        }
        memset(larger + loss->runs_size, 0, size - loss->runs_size);
        loss->runs = larger;
        loss->runs_size = size;
    }
    loss->runs[byte] |= (uint8_t)(1u << loss->run % 8u);
    return 0;
}

static int add(struct thin_loss *loss)
{
    return loss->in_run ? add_run(loss) : loss->in_device ? add_device(loss) : DROVER_EMALFORMED;
}

static int read_mapping(struct thin_loss *loss, const char *line, const char *first_name)
{
    uint64_t first, length = 1;
    if (!read_number(line, first_name, &first)) {
        return DROVER_EMALFORMED;
    }
    (void)read_number(line, "length", &length); /* a single one has none */
    if (loss->block_sectors == 0) {
        return DROVER_EMALFORMED;
    }
    return first * loss->block_sectors < loss->end && (first + length) * loss->block_sectors > loss->first ? add(loss)
                                                                                                           : 0;
}

int thin_loss_line(struct thin_loss *loss, const char *line)
{
    uint64_t value;
    if (is_tag(line, "<single_mapping ")) {
        return read_mapping(loss, line, "data_block");
    }
    if (is_tag(line, "<range_mapping ")) {
        return read_mapping(loss, line, "data_begin");
    }
    if (is_tag(line, "<device ")) {
        loss->in_device = read_number(line, "dev_id", &value) && value <= UINT32_MAX;
        loss->device = loss->in_device ? (uint32_t)value : 0;
        return loss->in_device ? 0 : DROVER_EMALFORMED;
    }
    if (is_tag(line, "<def ") || is_tag(line, "<ref ")) {
        if (!read_number(line, "name", &value) || value >= RUN_MOST) {
            return DROVER_EMALFORMED;
        }
        bool lost = value / 8u < loss->runs_size && (loss->runs[value / 8u] & 1u << value % 8u) != 0;
        if (is_tag(line, "<ref ")) {
            return lost ? add(loss) : 0;
        }
        loss->in_run = true;
        loss->run = (uint32_t)value;
    } else if (is_tag(line, "<superblock ")) {
        (void)read_number(line, "data_block_size", &loss->block_sectors); /* without it, no mapping is read */
    } else if (is_tag(line, "</def>")) {
        loss->in_run = false;
    } else if (is_tag(line, "</device>")) {
        loss->in_device = false;
    } else if (is_tag(line, "</superblock>")) {
        loss->whole = true;
    }
    return 0;
}

bool thin_loss_whole(const struct thin_loss *loss)
{
    return loss->whole;
}

bool thin_loss_has(const struct thin_loss *loss, uint32_t id)
{
    bool found = false;
    for (size_t i = 0; i < loss->count && !found; i++) {
        found = loss->ids[i] == id;
    }
    return found;
}

void thin_loss_done(struct thin_loss *loss)
{
    free(loss->ids);
    free(loss->runs);
    *loss = (struct thin_loss){0};
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "standby/disk_receiver.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <zstd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "standby/extents.h"
#include "standby/sandbox.h"
#include "standby/wan_link.h"

#define KEEP_MS    5000u
#define KEEP_BYTES (64u << 20) /* no more waits in the host's cache: the pool's figures tell how full it is */

struct taking {
    int line;
    struct extents_disk disk;
    struct disk_receiver_order *order;
    uint64_t done, changed_bytes, sent_bytes, kept_ms;
    uint8_t data[EXTENTS_BYTES], sums[EXTENTS_WINDOW / EXTENTS_SUMMED * EXTENTS_SUM_SIZE];
};

static int keep(struct taking *taking)
{
    if (fdatasync(taking->disk.fd) != 0) {
        return -errno;
    }
    (void)posix_fadvise(taking->disk.fd, 0, 0, POSIX_FADV_DONTNEED);
    taking->order->changed_bytes = taking->changed_bytes;
    taking->order->sent_bytes = taking->sent_bytes;
    __atomic_store_n(&taking->order->done, taking->done, __ATOMIC_RELEASE);
    taking->kept_ms = clock_now_ms();
    return 0;
}

static int take_piece(struct taking *taking, uint64_t end)
{
    CLEANUP(wan_link_free) Drover__StandbyPiece *piece = NULL;
    int rv = wan_link_read(taking->line, &drover__standby_piece__descriptor, EXTENTS_PIECE_BYTES, &piece);
    if (rv != 0) {
        return rv;
    }
    if (piece->problem[0] != '\0') {
        taking->order->refused = true;
        taking->order->no_base = piece->no_base;
        (void)snprintf(taking->order->problem, sizeof(taking->order->problem), "the other site reports: %.250s",
                       piece->problem);
        for (char *at = taking->order->problem; *at != '\0'; at++) { /* it goes to terminals and into mails */
            *at = (char)(*at >= ' ' && *at <= '~' ? *at : '?');
        }
        return DROVER_EPEER;
    }
    size_t size = piece->data.len > 0
                      ? ZSTD_decompress(taking->data, sizeof(taking->data), piece->data.data, piece->data.len)
                      : 0;
    if (ZSTD_isError(size) || piece->end < taking->done || piece->end > end ||
        (piece->end % EXTENTS_BLOCK != 0 && piece->end != end)) {
        return DROVER_EMALFORMED;
    }
    rv = extents_write(taking->data, size, &taking->disk, taking->done, piece->end, &taking->changed_bytes);
    taking->done = rv == 0 ? piece->end : taking->done;
    taking->sent_bytes += piece->data.len;
    bool due =
        clock_now_ms() - taking->kept_ms > KEEP_MS || taking->changed_bytes - taking->order->changed_bytes > KEEP_BYTES;
    return rv == 0 && due ? keep(taking) : rv;
}

static int take_part(struct taking *taking)
{
    struct disk_receiver_order *order = taking->order;
    Drover__StandbyRead read = DROVER__STANDBY_READ__INIT;
    int rv = 0;
    read.place = order->place;
    read.sha256 = order->sha256;
    read.offset = taking->done;
    read.end = order->sums && order->size - read.offset > EXTENTS_WINDOW ? read.offset + EXTENTS_WINDOW : order->size;
    read.base_id = order->sums ? read.base_id : order->base_id;
    read.base_place = order->base_place;
    read.lost_bounds = order->lost_bounds;
    read.n_lost_bounds = order->lost_bound_count;
    read.sums.data = taking->sums;
    for (uint64_t offset = read.offset; rv == 0 && order->sums && offset < read.end; offset += EXTENTS_SUMMED) {
        rv = extents_read(&taking->disk, offset, taking->data, EXTENTS_SUMMED);
        extents_sum(taking->data, taking->sums + read.sums.len);
        read.sums.len += EXTENTS_SUM_SIZE;
    }
    rv = rv != 0 ? rv : wan_link_send(taking->line, &read);
    while (rv == 0 && taking->done < read.end) {
        rv = take_piece(taking, read.end);
    }
    return rv;
}

void disk_receiver_run(int line, int disk, struct disk_receiver_order *order)
{
    static struct taking taking; /* large */
    int rv = 0;
    taking.line = line;
    taking.disk = (struct extents_disk){disk, order->head, order->size};
    taking.order = order;
    taking.done = order->done;
    taking.changed_bytes = order->changed_bytes;
    taking.sent_bytes = order->sent_bytes;
    taking.kept_ms = clock_now_ms();
    while (rv == 0 && taking.done < order->size) {
        rv = take_part(&taking);
    }
    if (rv == 0 || rv == DROVER_ECLOSED) { /* after a write that has failed, a second flush proves nothing */
        int kept = keep(&taking);
        rv = kept != 0 ? kept : rv;
    }
    if (rv != 0 && rv != DROVER_EPEER) {
        order->interrupted = rv == DROVER_ECLOSED;
        bool nonsense = rv == DROVER_EMALFORMED || rv == DROVER_ELIMIT;
        (void)snprintf(order->problem, sizeof(order->problem), "%s%s",
                       rv == DROVER_ECLOSED ? "the transfer was interrupted: it goes on where it was"
                       : nonsense           ? "the other site sent invalid disk data"
                                            : "cannot write the recovery point: ",
                       rv == DROVER_ECLOSED || nonsense ? "" : err_text(rv));
    }
}

int disk_receiver_main(void)
{
    static const uint8_t first[EXTENTS_SUMMED] = {1};
    uint8_t sum[EXTENTS_SUM_SIZE];
    struct disk_receiver_order *order = sandbox_map(SANDBOX_FD_FIRST + 2, sizeof(*order));
    if (order != NULL && order->sums) {
        extents_sum(first, sum); /* OpenSSL reads files when it is used first */
    }
    if (order == NULL || sandbox_shut() != 0) {
        return 1;
    }
    disk_receiver_run(SANDBOX_FD_FIRST, SANDBOX_FD_FIRST + 1, order);
    return 0;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Shared by virtio_block.c (the device), block_io.c, block_request.c and the two engines,
 * block_uring.c and block_vhost.c. The device's lock guards all of it. "I/O loop" is the one that
 * serves the disk at the time: block_loop.c. */
#ifndef DROVER_VMM_VIRTIO_BLOCK_IO_H
#define DROVER_VMM_VIRTIO_BLOCK_IO_H

#include <liburing.h>
#include <semaphore.h>

#include "base/write_through.h"
#include "proto/disk/disk_meter.h"
#include "vmm/storage/block_disk.h"
#include "vmm/virtio/block/block_limits.h"
#include "vmm/virtio/block/scsi_disk.h"
#include "vmm/virtio/rate_limit.h"
#include "vmm/virtio/virtio.h"

#define BLOCK_QUEUE_SIZE   256
#define BLOCK_SEGMENTS_MAX 253 /* data segments of one request: header, range and status take one each */
#define BLOCK_WRITEBACKS   256 /* requests of the write cache, beside the guest's */
#define BLOCK_BOUNCES      8
#define BLOCK_THREADS_MAX  4 /* requests at once of a disk without a ring */
#define BLOCK_BOUNCE_SIZE  (256u * 1024u)
#define BLOCK_RETRIES_MAX  16
#define BLOCK_FEW          8 /* segments of a small request, which touches less memory */
/* What a guest asks for at once is cut, so that stopping never waits long for what is
 * under way. */
#define BLOCK_SUBMIT_MAX (4u * 1024u * 1024u)

#define BLOCK_FEATURE_SEG_MAX      VIRTIO_FEATURE(2)
#define BLOCK_FEATURE_RO           VIRTIO_FEATURE(5)
#define BLOCK_FEATURE_BLK_SIZE     VIRTIO_FEATURE(6)
#define BLOCK_FEATURE_FLUSH        VIRTIO_FEATURE(9)
#define BLOCK_FEATURE_TOPOLOGY     VIRTIO_FEATURE(10)
#define BLOCK_FEATURE_CONFIG_WCE   VIRTIO_FEATURE(11)
#define BLOCK_FEATURE_MQ           VIRTIO_FEATURE(12)
#define BLOCK_FEATURE_DISCARD      VIRTIO_FEATURE(13)
#define BLOCK_FEATURE_WRITE_ZEROES VIRTIO_FEATURE(14)

enum block_status { BLOCK_STATUS_OK = 0, BLOCK_STATUS_IOERR = 1, BLOCK_STATUS_UNSUPP = 2 };

enum block_kind {
    BLOCK_READ,
    BLOCK_WRITE,
    BLOCK_FLUSH,
    BLOCK_DISCARD,
    BLOCK_ZEROES,
};

/* The read or write that the host's kernel has of a request. */
struct block_transfer {
    const struct iovec *vectors;
    int count;
    uint64_t offset;
    bool writes;
    bool through; /* stable at once */
};

/* Private to block_align.c. */
struct block_align {
    bool claimed, awaited;
    unsigned edges_read, edges_reading;
};

/* Written only by block_cache.c. */
struct block_cache_passage {
    uint64_t piece_bytes;    /* of a read: so much comes from the disk next; 0: the rest */
    uint64_t awaited_number; /* of a generation; 0: none */
    unsigned failure_count;
    bool has_waited, has_passed;
};

/* The SCSI command that a request serves: block_scsi.h. */
struct block_scsi_task {
    bool is_active;
    uint8_t response;                  /* enum block_scsi_response; an active command that has one is aborted */
    uint32_t out_at, in_at;            /* of the data in the chain's readable and writable part */
    uint32_t buffer_bytes;             /* that the guest has for data */
    unsigned range_index, range_count; /* of an UNMAP */
    uint64_t tag;
    struct scsi_command command;
};

/*
 * The way of a request:
 *
 *   free -> pending -> submitted -> free (given back)
 *             ^  \        |
 *             |   `-> waiting for a bounce buffer, a write to the same unit, or the write cache
 *             `-----------'  (short, or larger than one piece: the rest; or the storage
 *                             daemon has died, and another one gets it)
 */
struct block_request {
    struct block_request *next; /* in the list of free, pending or waiting ones */
    enum block_kind kind;
    bool unmap;     /* of BLOCK_ZEROES */
    bool fua;       /* of BLOCK_WRITE: it is durable when it ends */
    bool charged;   /* against the limits */
    bool flushing;  /* a write whose data is with the daemon, and not stable yet */
    uint8_t period; /* in which it was taken: see virtio_block_stalled() */
    unsigned queue_index;
    unsigned retries;
    uint32_t data_offset; /* in the chain: in its readable part for a write, in its writable part for a read */
    uint64_t offset;      /* on the disk, bytes */
    uint64_t size;
    uint64_t done;
    uint64_t flush_mark; /* of BLOCK_FLUSH: the writes that it covers */
    uint8_t *bounce;     /* NULL: none */
    size_t submitted_bytes;
    int worked;                      /* what a thread has said */
    struct disk_meter_ticket ticket; /* open once it has passed the limits */
    struct block_transfer transfer;
    struct block_align align;
    struct block_cache_passage cache;
    struct block_scsi_task scsi;
    uint8_t *writeback;          /* the write cache's data; NULL: it is the guest's request, and has a chain */
    struct block_keep *keep;     /* while that keeps what this one overwrites; else NULL */
    struct iovec few[BLOCK_FEW]; /* instead of `vectors` where they do */
    struct virtqueue_chain chain;
    struct iovec vectors[VIRTQUEUE_SEGMENTS_MAX];
};

struct block_list {
    struct block_request *first;
    struct block_request *last;
};

struct block_cache;
struct block_changes;
struct block_keep;
struct event_loop;
struct virtio_block;

/* Where requests go: the host's kernel, or a storage daemon. */
struct block_engine {
    /* Prepares the next piece of a request; false: something is not free that it needs,
     * and it waits. */
    bool (*prepare)(struct virtio_block *block, struct block_request *request);
    /* Hands on all that was prepared, also what an earlier call could not. */
    void (*submit)(struct virtio_block *block);
    /* True if something was prepared that is not handed on yet. */
    bool (*unsent)(const struct virtio_block *block);
    /* True if it takes requests now. */
    bool (*ready)(struct virtio_block *block);
    /* The request gives up what it holds of the engine. */
    void (*release)(struct virtio_block *block, struct block_request *request);
    /* On the I/O loop, once. */
    int (*attach)(struct virtio_block *block);
    /* True if nothing that was handed on can reach the disk any more. Main thread. */
    bool (*idle)(struct virtio_block *block);
    void (*free)(struct virtio_block *block); /* half-built is fine */
};

struct block_uring {
    struct io_uring ring;
    bool ring_ready;
    int done_fd; /* eventfd: the ring has completions */
    struct event_source *done_source;
    uint8_t *bounces[BLOCK_BOUNCES]; /* the free ones first */
    unsigned bounce_free_count;
    uint8_t *bounce_memory;
    unsigned partial_count; /* claimed writes that cover a unit only in part */
};

/* Requests that wait on threads: block_threads.c. */
struct block_threads {
    pthread_mutex_t lock;
    pthread_cond_t changed;
    int done_fd;             /* eventfd of the engine, which then calls block_threads_return() */
    bool ready;              /* the two above are made */
    bool asked;              /* for a thread; I/O loop */
    struct block_list batch; /* write-backs until block_threads_submit(); I/O loop */
    bool ending;             /* under lock, as the next */
    struct block_list wanted, done;
    unsigned count; /* main, as the next */
    pthread_t threads[BLOCK_THREADS_MAX];
    struct write_through writer; /* of a replicated disk */
};

/* A disk's own I/O thread while it is busy: block_loop.c. */
struct block_loop {
    atomic_uint state;
    uint64_t counted_since_ns; /* under the device's lock, as the next */
    unsigned request_count;
    struct event_loop *loop; /* NULL: there is no thread, and the rest means nothing */
    struct virtio_block *block;
    struct event_source *idle_timer; /* its owner is this struct, so it stays in `loop` */
    pthread_t thread;
    sem_t go;
    atomic_bool ending;
};

struct virtio_block {
    struct virtio_device virtio;
    struct block_disk disk;
    char *path;
    const char *found_format; /* "": it was said */
    uint32_t sector;          /* that the guest was promised; 0: none, the device's own */
    uint32_t unit_bytes;      /* of transfers to the device; may exceed the guest's sector */
    uint64_t known_bytes;     /* the disk's size as an arriving guest knows it */
    bool arrives_unflushed;   /* its state is from a VMM that did not write through */
    uint8_t serial[BLOCK_ID_SIZE];
    bool hidden; /* its requests come by block_front.h: the next two */
    void (*front_done)(void *owner, unsigned tag, bool good);
    void *front_owner;
    struct block_scsi *scsi; /* NULL: its queues carry no SCSI commands */
    const struct block_engine *engine;
    struct block_uring uring;
    struct block_threads threads;
    struct block_loop own;
    struct block_vhost *vhost;       /* NULL: none */
    struct block_shortcut *shortcut; /* NULL: it is not in an NFS pool, or read-only */
    struct block_cache *cache;       /* NULL: it is not replicated, or read-only */
    bool cache_off;                  /* by the guest */
    atomic_bool cache_changed;       /* waiting requests must look again */
    unsigned submitted_count;
    unsigned submitted_writebacks; /* of those */
    bool error_logged;
    bool starved;         /* a queue has more requests than there are structs for */
    unsigned first_queue; /* that was served first when it was starved last */
    struct rate_limit request_limit, byte_limit;
    struct block_keep *keep;            /* NULL: nobody reads it beside the guest */
    struct block_changes *changes;      /* NULL: writes are not tracked */
    struct block_changes *move_changes; /* the same for a move to other storage */
    struct event_source *limit_timer;
    struct event_source *room_timer;
    struct event_source *grown_timer;                /* NULL: its size stays */
    atomic_bool lost_writes;                         /* in the host's page cache */
    atomic_bool no_room;                             /* block_full.c */
    atomic_uint_least64_t read_bytes, written_bytes; /* that the guest has asked for, and got */
    atomic_uint period, unfinished[2];               /* requests by the period in which they were taken */
    struct block_list pending, waiting;
    struct block_list pending_writebacks;
    struct block_request *free; /* used last, taken first */
    struct block_request *requests;
    unsigned request_count; /* that the guest may have */
    unsigned guest_count;   /* that it has */
    unsigned request_begun; /* from here on none was ever touched */
    /* Taken before a migration, to be begun first: queue << 16 | head. */
    uint32_t taken_heads[BLOCK_QUEUE_SIZE];
    unsigned taken_count;
    struct disk_meter meter;
};

int block_uring_init(struct virtio_block *block, int lock_fd, struct error *err);
/* Instead, inside the jail, where no ring can be made: threads. */
int block_uring_init_threads(struct virtio_block *block, struct error *err);
/* After `disk` was replaced, while no other thread uses the device. A storage daemon ends. May be repeated. */
int block_uring_adopt(struct virtio_block *block, struct error *err);

int block_io_init(struct virtio_block *block, unsigned request_count, struct error *err);
void block_io_done(struct virtio_block *block);
/* On the I/O loop, once. */
int block_io_attach(struct virtio_block *block);
/* Takes what is in a queue's ring, as far as there are free requests. */
void block_io_take(struct virtio_block *block, unsigned queue_index);
/* The same if I/O is allowed, and submits. */
void block_io_run(struct virtio_block *block, unsigned queue_index);
/* Submits what is pending, and tells the guest what came back. */
void block_io_continue(struct virtio_block *block);
/* Main thread. 0: no limit. */
void block_io_limit(struct virtio_block *block, uint64_t iops, uint64_t bytes_per_s);
/* Makes a request pending again. */
void block_io_requeue(struct virtio_block *block, struct block_request *request);
/* Makes all waiting requests pending. */
void block_io_wake(struct virtio_block *block);
/* Counts a request as submitted, or as returned. */
void block_io_count(struct virtio_block *block, const struct block_request *request, bool submitted);
/* Drops requests that have not been submitted: the guest has reset the device. */
void block_io_forget(struct virtio_block *block);
/* The requests that have not been submitted, as queue << 16 | head; returns their number.
 */
unsigned block_io_taken(const struct virtio_block *block, uint32_t ret_heads[BLOCK_QUEUE_SIZE]);
/* The disk with that path. Main thread. */
int block_io_find(struct vm *vm, const char *path, struct virtio_block **ret_block, struct error *err);
/* For engines: a piece is back, with its bytes or 0 (what is no transfer), or -errno. */
void block_io_returned(struct virtio_block *block, struct block_request *request, int64_t ret);

void block_threads_init(struct virtio_block *block);
void block_threads_done(struct virtio_block *block);
/* So many threads, or some of them. Main thread. -errno: there is none. */
int block_threads_start(struct virtio_block *block, unsigned count);
/* False: the ring does it. I/O loop. */
bool block_threads_takes(struct virtio_block *block, struct block_request *request);
/* A thread has it until block_threads_return(). I/O loop. */
void block_threads_give(struct virtio_block *block, struct block_request *request);
/* Starts the write-backs that were given, as one batch. I/O loop. */
void block_threads_submit(struct virtio_block *block);
/* Takes back what the threads have done. I/O loop. */
void block_threads_return(struct virtio_block *block);

/* block_align.c. Shrinks a discard to whole units; false: none is left. */
bool block_align_shrink(const struct virtio_block *block, struct block_request *request);
/* False: the request must wait for another write to one of its units. */
bool block_align_claim(struct virtio_block *block, struct block_request *request);
/* Redirects `transfer` to a bounce buffer if necessary; false: it must wait for one. */
bool block_align_transfer(struct virtio_block *block, struct block_request *request);
/* True: the transfer has only read an edge, and the write is still to do. Turns a short read into an error. */
bool block_align_edge_returned(struct block_request *request, int64_t *result);
/* Turns the device's byte count into the guest's, and delivers what was read. */
int64_t block_align_returned(struct virtio_block *block, struct block_request *request, int64_t result);
void block_align_release(struct virtio_block *block, struct block_request *request);

/* block_loop.c. Counts a request that was taken from a queue. I/O loop, lock held. */
void block_loop_count(struct virtio_block *block);
/* The loop that serves the disk, for a handler that runs on it. */
struct event_loop *block_loop_current(struct virtio_block *block);
/* A member of struct device_ops. */
void block_loop_end(struct device *device);

/* block_cbw.c. True: a thread has it first; it is pending again after block_cbw_returned(). */
bool block_cbw_takes(struct virtio_block *block, struct block_request *request);
void block_cbw_returned(struct virtio_block *block, struct block_request *request);
void block_cbw_done(struct virtio_block *block);
/* On a thread. */
void block_cbw_work(struct virtio_block *block, const struct block_request *request);

/* block_cache.c. The memory is not touched before the cache is used. */
int block_cache_init(struct virtio_block *block, bool enabled, struct error *err);
int block_cache_attach(struct virtio_block *block);
void block_cache_done(struct virtio_block *block);
/* Forgets the driver, and keeps the data. */
void block_cache_reset(struct virtio_block *block);
/* True: the guest's request has ended or is waiting. False: it, or its next piece, goes to the disk. */
bool block_cache_takes(struct virtio_block *block, struct block_request *request);
/* Seals the open generation if that is due. True: waiting requests are pending again. */
bool block_cache_seal(struct virtio_block *block);
/* Fills `pending_writebacks`. False: nothing may be written back now. */
bool block_cache_prepare(struct virtio_block *block);
/* A write-back has ended. */
void block_cache_written(struct virtio_block *block, bool good);
/* Delays further write-backs after an error. */
void block_cache_postpone(struct virtio_block *block);
/* True if the VM need not wait for the cache. Main thread, lock held. */
bool block_cache_drained(struct virtio_block *block);
/* Makes the I/O loop look at the cache. Any thread, without the lock, as the next two. */
void block_cache_kick(struct virtio_block *block);
bool block_cache_is_dirty(const struct virtio_block *block);
bool block_cache_is_failing(const struct virtio_block *block);
/* The cache is disabled and empty, and nobody waits for caches to drain. */
bool block_cache_is_unused(const struct virtio_block *block);

/* block_changes.c. A piece of a request is back, as for block_io_returned(). */
void block_changes_mark(struct virtio_block *block, const struct block_request *request, int64_t result);
/* True: pending requests must wait, until `limit_timer` expires. */
bool block_changes_holds(struct virtio_block *block);

/* block_grown.c. On the I/O loop, once. */
int block_grown_attach(struct virtio_block *block);
/* Tells the guest that the disk has a new size. Lock held. */
void block_grown_tell(struct virtio_block *block);
/* block_full.c. On the I/O loop, once. */
int block_full_attach(struct virtio_block *block);
/* Whether a write may have failed for want of room: there is little, or that can't be told (network file systems). */
bool block_full_may_lack(const struct virtio_block *block);
/*
 * True if a request failed because the disk's storage is full: then it is pending again, and the
 * VM stands still until there may be room.
 */
bool block_full_waits(struct virtio_block *block, struct block_request *request, int64_t ret);

/* The disk after `block` (NULL: the first) among `devices`; NULL: there is none. */
struct virtio_block *virtio_block_next(struct device *devices, const struct virtio_block *block);

static inline struct virtqueue *block_ring(struct virtio_block *block, const struct block_request *request)
{
    return &block->virtio.queues[request->queue_index].ring;
}

/* False: each write must be durable when it completes. */
static inline bool block_guest_flushes(const struct virtio_block *block)
{
    /* The guest of a SATA disk without a cache switch may believe that it has turned the cache off. */
    bool may_cache = block->hidden ? (block->virtio.features & BLOCK_FEATURE_CONFIG_WCE) != 0
                                   : block->scsi != NULL || virtio_feature(&block->virtio, BLOCK_FEATURE_FLUSH);
    return may_cache && !block->cache_off;
}

/*
 * True if completed writes may be only in the host's page cache. There, FUA is a write and a flush: the ENOSPC of a synchronous
 * write would not say whether it was refused, or earlier writes were lost.
 */
static inline bool block_is_buffered(const struct virtio_block *block)
{
    return block->vhost == NULL && !block->disk.direct && !block->disk.networked;
}

/*
 * True if the request moves bytes. A replicated disk gets every write with FUA and no flush (base/write_through.h).
 * The kernel's write-zeroes has no FUA, so there the zeroes are written, as they are to parts of a unit.
 */
static inline bool block_request_transfers(const struct virtio_block *block, const struct block_request *request)
{
    return request->kind == BLOCK_READ || request->kind == BLOCK_WRITE ||
           (request->kind == BLOCK_ZEROES &&
            (block->disk.ruled || (request->offset | request->size) % block->unit_bytes != 0));
}

/* The most that the request's next piece covers. */
static inline uint64_t block_request_piece_bytes(const struct block_request *request)
{
    return request->size - request->done < BLOCK_RANGE_BYTES ? request->size - request->done : BLOCK_RANGE_BYTES;
}

void block_list_add(struct block_list *list, struct block_request *request);
/* The first, or NULL. */
struct block_request *block_list_take(struct block_list *list);
/* A free request. The caller keeps to its share. */
struct block_request *block_request_allocate(struct virtio_block *block);
/* A free request for the guest, or NULL. */
struct block_request *block_request_take(struct virtio_block *block);
/* Makes a request that holds nothing of the engine an empty one of this kind. Its chain stays. */
void block_request_init(struct block_request *request, enum block_kind kind);
void block_request_put(struct virtio_block *block, struct block_request *request);
/* Judges a request whose chain has been taken: ends it, or makes it pending. Takes
 * `request`, which is in no list. */
void block_request_begin(struct virtio_block *block, struct block_request *request);
/* Gives a request back, unless the guest has given the device up; it is free then. */
void block_request_end(struct virtio_block *block, struct block_request *request, enum block_status status);

#endif

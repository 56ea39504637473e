/* SPDX-License-Identifier: Apache-2.0 */
/* The virtio-blk device (virtio 1.2, 5.2): making it, its configuration, its state.
 * Requests: block_io.c. With bus=scsi it is a virtio-scsi controller: block_scsi.h. */
#include "vmm/virtio/block/virtio_block.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/replica/replicated_device.h"
#include "vmm/host/event_loop.h"
#include "vmm/machine.h"
#include "vmm/virtio/block/block_front.h"
#include "vmm/virtio/block/block_io.h"
#include "vmm/virtio/block/block_scsi.h"
#include "vmm/virtio/block/block_shortcut.h"
#include "vmm/virtio/block/block_vhost.h"
#include "vmm/state.h"
#include "vmm/virtio/virtio_state.h"
#include "vmm/vm.h"

#define CLASS_CODE 0x010000u /* mass storage, SCSI: what drivers expect of virtio-blk */

static struct virtio_block *from_device(struct device *device)
{
    return (struct virtio_block *)device;
}

static struct virtio_block *from_virtio(struct virtio_device *virtio)
{
    return (struct virtio_block *)virtio;
}

/* ---- called by the common part -------------------------------------------- */

/*
 * Configuration (5.2.4): 0 capacity u64 | 8 size_max u32 | 12 seg_max u32 | 16 geometry |
 * 20 blk_size u32 | 24 physical_block_exp u8 | 32 writeback u8 | 34 num_queues u16 | 36
 * max_discard_sectors u32 | 40 max_discard_seg u32 | 44 discard_alignment u32 48
 * max_write_zeroes_sectors u32 | 52 max_write_zeroes_seg u32 | 56 write_zeroes_may_unmap
 * u8
 */
enum { CONFIG_WRITEBACK = 32, CONFIG_SIZE = 60 };

/* 512 << 3: guests align what they write to 4096 bytes, whatever is below. */
#define PHYSICAL_EXPONENT 3

/* A driver may read the field before it has chosen its features. */
static bool announces_cache(const struct virtio_block *block)
{
    return virtio_feature(&block->virtio, BLOCK_FEATURE_CONFIG_WCE) ? block_guest_flushes(block)
                                                                    : (block->virtio.features & BLOCK_FEATURE_CONFIG_WCE) != 0;
}

static void config_write(struct virtio_device *virtio, unsigned offset, const uint8_t *data, unsigned size)
{
    if (virtio_feature(virtio, virtio->features & BLOCK_FEATURE_CONFIG_WCE) && offset <= CONFIG_WRITEBACK &&
        CONFIG_WRITEBACK - offset < size) {
        from_virtio(virtio)->cache_off = data[CONFIG_WRITEBACK - offset] == 0;
        block_cache_kick(from_virtio(virtio));
    }
}

static void config_read(struct virtio_device *virtio, unsigned offset, uint8_t *data,
                        unsigned size)
{
    const struct virtio_block *block = from_virtio(virtio);
    uint8_t config[CONFIG_SIZE] = {0};
    uint64_t capacity = block->disk.size_bytes / BLOCK_SECTOR_SIZE;
    bool is_coarse = machine_has_coarse_discards(vm_config(virtio->vm)->machine);
    uint32_t words[] = {[0] = BLOCK_SEGMENTS_MAX,
                        [1] = block->disk.offset_align,
                        [2] = BLOCK_RANGE_BYTES / BLOCK_SECTOR_SIZE,
                        [3] = 1,
                        [4] = (is_coarse ? BLOCK_CHUNK_BYTES : block->disk.offset_align) / BLOCK_SECTOR_SIZE};

    memcpy(config, &capacity, 8);
    memcpy(config + 12, &words[0], 4);
    memcpy(config + 20, &words[1], 4);
    config[24] = block->sector == BLOCK_SECTOR_SIZE ? PHYSICAL_EXPONENT : 0;
    config[CONFIG_WRITEBACK] = announces_cache(block);
    config[34] = (uint8_t)virtio->queue_count;
    memcpy(config + 36, &words[2], 4);
    memcpy(config + 40, &words[3], 4);
    memcpy(config + 44, &words[4], 4);
    memcpy(config + 48, &words[2], 4);
    memcpy(config + 52, &words[3], 4);
    config[56] = 1;
    if (offset < CONFIG_SIZE) {
        memcpy(data, config + offset,
               size < CONFIG_SIZE - offset ? size : CONFIG_SIZE - offset);
    }
}

static void queue_run(struct virtio_device *virtio, unsigned queue_index)
{
    block_io_run(from_virtio(virtio), queue_index);
}

static bool idle(struct virtio_device *virtio)
{
    struct virtio_block *block = from_virtio(virtio);

    return block_cache_drained(block) && block_shortcut_drained(block) && block->engine->idle(block);
}

static unsigned requests_out(const struct virtio_device *virtio)
{
    const struct virtio_block *block = (const struct virtio_block *)virtio;

    return block->submitted_count - block->submitted_writebacks;
}

static void forget(struct virtio_device *virtio)
{
    block_io_forget(from_virtio(virtio));
}

static int attach(struct virtio_device *virtio)
{
    return block_io_attach(from_virtio(virtio));
}

static const struct virtio_ops virtio_block_ops = {
    .type = VIRTIO_TYPE_BLOCK,
    .class_code = CLASS_CODE,
    .queue_count = 1,
    .queue_size = BLOCK_QUEUE_SIZE,
    .queue_run = queue_run,
    .config_read = config_read,
    .config_write = config_write,
    .idle = idle,
    .requests_out = requests_out,
    .reset = forget,
    .attach = attach,
};

/* The cache setting is the disk's, and drivers do not repeat it after they have reset the controller. */
static void scsi_forget(struct virtio_device *virtio)
{
    struct virtio_block *block = from_virtio(virtio);
    bool cache_off = block->cache_off;

    block_io_forget(block);
    block_scsi_reset(block->scsi);
    block->cache_off = cache_off;
}

static const struct virtio_ops virtio_scsi_ops = {
    .type = VIRTIO_TYPE_SCSI,
    .class_code = CLASS_CODE,
    .transitional_id = 0x1004, /* as in Proxmox VE: Windows may not boot if its controller's ID changes */
    .queue_size = BLOCK_QUEUE_SIZE,
    .queue_run = block_scsi_queue_run,
    .config_read = block_scsi_config_read,
    .config_write = block_scsi_config_write,
    .idle = idle,
    .requests_out = requests_out,
    .reset = scsi_forget,
    .attach = attach,
};

/* ---- state ---------------------------------------------------------------- */

static int save(struct device *device, struct buffer *out)
{
    struct virtio_block *block = from_device(device);
    Drover__VirtioBlockState message = DROVER__VIRTIO_BLOCK_STATE__INIT;
    Drover__VirtioScsiState scsi;
    uint32_t heads[BLOCK_QUEUE_SIZE];

    if (block_cache_is_dirty(block)) {
        return -EIO; /* the VM quits, and has dropped its cache */
    }
    message.capacity_sectors = block->disk.size_bytes / BLOCK_SECTOR_SIZE;
    message.block_size = block->disk.offset_align;
    message.read_only = block->disk.read_only;
    message.writes_durable = block->disk.ruled;
    message.cache_off = block->cache_off;
    message.serial.data = block->serial;
    message.serial.len = BLOCK_ID_SIZE;
    pthread_mutex_lock(&block->virtio.lock); /* the cache's timer moves requests between the lists */
    message.n_taken_heads = block_io_taken(block, heads);
    if (block->scsi != NULL) {
        block_scsi_save(block->scsi, &scsi);
        message.scsi = &scsi;
    }
    pthread_mutex_unlock(&block->virtio.lock);
    message.taken_heads = heads;
    return virtio_state_save(&block->virtio, &message.base, &message.virtio, out);
}

static int disk_judge(const struct virtio_block *block,
                      const Drover__VirtioBlockState *message, struct error *err)
{
    const struct block_disk *disk = &block->disk;

    /* A daemon's disk is not open yet: the one that will be is compared then. */
    bool open = block->vhost == NULL || disk->size_bytes != 0;

    if (message->capacity_sectors == 0 ||
        message->capacity_sectors > INT64_MAX / BLOCK_SECTOR_SIZE) {
        return virtio_state_malformed(&block->virtio, err, "its size is invalid");
    }
    /* One that was made larger is still the same. */
    if (open && message->capacity_sectors > disk->size_bytes / BLOCK_SECTOR_SIZE) {
        return error_set(err, DROVER_EBADINPUT,
                         "disk %s has %" PRIu64 " sectors here and %" PRIu64 " on the source: check that it is the "
                         "same disk",
                         disk->path, disk->size_bytes / BLOCK_SECTOR_SIZE,
                         message->capacity_sectors);
    }
    if (message->block_size != disk->offset_align) {
        return error_set(err, DROVER_EBADINPUT,
                         "disk %s has blocks of %" PRIu32 " bytes here and %" PRIu32 " on the source: use ,direct on "
                         "both or on neither",
                         disk->path, disk->offset_align, message->block_size);
    }
    if (message->read_only != disk->read_only) {
        return error_set(
            err, DROVER_EBADINPUT,
            "disk %s is read-only on one side only: use ,ro on both or on neither",
            disk->path);
    }
    if (block->scsi != NULL && !block_scsi_state_is_valid(message)) {
        return virtio_state_malformed(&block->virtio, err, "its SCSI part is invalid");
    }
    if (message->serial.len > BLOCK_ID_SIZE ||
        message->n_taken_heads > BLOCK_QUEUE_SIZE) {
        return virtio_state_malformed(&block->virtio, err, "a field is too long");
    }
    for (size_t i = 0; i < message->n_taken_heads; i++) {
        if ((message->taken_heads[i] & 0xffff) >= BLOCK_QUEUE_SIZE ||
            message->taken_heads[i] >> 16 >= block->virtio.queue_count) {
            return virtio_state_malformed(&block->virtio, err,
                                          "a request is outside of the queue");
        }
    }
    return 0;
}

static int message_load(struct virtio_device *virtio, const ProtobufCMessage *base,
                        struct error *err)
{
    struct virtio_block *block = from_virtio(virtio);
    const Drover__VirtioBlockState *message = (const Drover__VirtioBlockState *)base;
    uint16_t taken_counts[VIRTIO_QUEUES_MAX] = {0};
    int ret = disk_judge(block, message, err);

    if (ret < 0) {
        return ret;
    }
    for (size_t i = 0; i < message->n_taken_heads; i++) {
        taken_counts[message->taken_heads[i] >> 16]++;
    }
    ret = virtio_state_load(&block->virtio, message->virtio, taken_counts, err);
    if (ret < 0) {
        return ret;
    }
    block_io_forget(block);
    if (block->scsi != NULL) {
        block_scsi_load(block->scsi, message->scsi);
    }
    block->known_bytes = message->capacity_sectors * BLOCK_SECTOR_SIZE;
    if (block->disk.size_bytes == 0) {
        block->disk.size_bytes = block->known_bytes; /* the daemon tells more */
    }
    for (size_t i = 0; i < message->n_taken_heads; i++) {
        block->taken_heads[i] = message->taken_heads[i];
    }
    block->taken_count = (unsigned)message->n_taken_heads;
    block->arrives_unflushed = !message->writes_durable;
    block->cache_off = message->cache_off;
    memset(block->serial, 0, BLOCK_ID_SIZE);
    if (message->serial.len > 0) {
        memcpy(block->serial, message->serial.data, message->serial.len);
    }
    return 0;
}

static int load(struct device *device, uint32_t version, const uint8_t *payload,
                size_t size, struct error *err)
{
    return virtio_state_unpack((struct virtio_device *)device, version,
                               &drover__virtio_block_state__descriptor,
                               (struct state_payload){payload, size}, message_load, err);
}

/* Of a hidden disk: what was asked of it is begun again by who stands before it. */
static int hidden_save(struct device *device, struct buffer *out)
{
    struct virtio_block *block = from_device(device);
    Drover__VirtioBlockState message = DROVER__VIRTIO_BLOCK_STATE__INIT;

    if (block_cache_is_dirty(block)) {
        return -EIO; /* the VM quits, and has dropped its cache */
    }
    message.capacity_sectors = block->disk.size_bytes / BLOCK_SECTOR_SIZE;
    message.block_size = block->disk.offset_align;
    message.read_only = block->disk.read_only;
    message.writes_durable = block->disk.ruled;
    message.cache_off = block->cache_off;
    message.serial.data = block->serial;
    message.serial.len = BLOCK_ID_SIZE;
    return state_pack(&message.base, out);
}

static int hidden_message_load(struct virtio_device *virtio, const ProtobufCMessage *base,
                               struct error *err)
{
    struct virtio_block *block = from_virtio(virtio);
    const Drover__VirtioBlockState *message = (const Drover__VirtioBlockState *)base;
    int ret = disk_judge(block, message, err);

    if (ret < 0) {
        return ret;
    }
    block_io_forget(block);
    if (block->disk.size_bytes == 0) {
        block->disk.size_bytes = message->capacity_sectors * BLOCK_SECTOR_SIZE;
    }
    block->arrives_unflushed = !message->writes_durable;
    block->cache_off = message->cache_off;
    memset(block->serial, 0, BLOCK_ID_SIZE);
    if (message->serial.len > 0) {
        memcpy(block->serial, message->serial.data, message->serial.len);
    }
    return 0;
}

static int hidden_load(struct device *device, uint32_t version, const uint8_t *payload,
                       size_t size, struct error *err)
{
    return virtio_state_unpack((struct virtio_device *)device, version,
                               &drover__virtio_block_state__descriptor,
                               (struct state_payload){payload, size}, hidden_message_load, err);
}

static void hidden_reset(struct device *device)
{
    struct virtio_block *block = from_device(device);

    pthread_mutex_lock(&block->virtio.lock);
    block_io_forget(block);
    pthread_mutex_unlock(&block->virtio.lock);
}

/* I/O loop. */
static void size_tell(void *owner)
{
    struct virtio_block *block = owner;

    pthread_mutex_lock(&block->virtio.lock);
    if (block->disk.size_bytes != block->known_bytes) {
        block_grown_tell(block);
    }
    pthread_mutex_unlock(&block->virtio.lock);
}

/* Main thread, which does not wait for the lock: pages of the guest's may be missing. */
static void arrived(struct device *device)
{
    struct virtio_block *block = from_device(device);

    /* No memory: the guest sees the new size at its next look. */
    (void)event_loop_post(vm_io_loop(block->virtio.vm), size_tell, block);
}

/* ---- making and releasing ------------------------------------------------- */

static void block_free(struct device *device)
{
    struct virtio_block *block = from_device(device);

    block_io_done(block);
    virtio_done(&block->virtio);
    block_disk_close(&block->disk);
    free(block->scsi);
    free(block->path);
    free(block);
}

static bool io_cached(struct device *device)
{
    return block_cache_is_dirty(from_device(device)) || block_shortcut_is_dirty(from_device(device));
}

static void io_stop(struct device *device)
{
    virtio_io_stop(device);
    if (io_cached(device)) { /* a later write sees the stop by itself */
        block_cache_kick(from_device(device));
    }
}

static bool io_apart(struct device *device)
{
    return from_device(device)->disk.ruled && !block_shortcut_is_unfenced(from_device(device));
}

static const struct device_ops block_device_ops = {
    .name = "virtio-blk",
    .version = VIRTIO_STATE_VERSION,
    .io_stop = io_stop,
    .io_drained = virtio_io_drained,
    .io_apart = io_apart,
    .io_cached = io_cached,
    .io_start = virtio_io_start,
    .io_thread_end = block_loop_end,
    .save = save,
    .load = load,
    .arrived = arrived,
    .reset = virtio_machine_reset,
    .free = block_free,
};

static const struct device_ops scsi_device_ops = {
    .name = "virtio-scsi",
    .version = VIRTIO_STATE_VERSION,
    .io_stop = io_stop,
    .io_drained = virtio_io_drained,
    .io_apart = io_apart,
    .io_cached = io_cached,
    .io_start = virtio_io_start,
    .io_thread_end = block_loop_end,
    .save = save,
    .load = load,
    .arrived = arrived,
    .reset = virtio_machine_reset,
    .free = block_free,
};

static const struct device_ops hidden_device_ops = {
    .name = "sata-disk",
    .version = VIRTIO_STATE_VERSION,
    .io_stop = io_stop,
    .io_drained = virtio_io_drained,
    .io_apart = io_apart,
    .io_cached = io_cached,
    .io_start = virtio_io_start,
    .save = hidden_save,
    .load = hidden_load,
    .reset = hidden_reset,
    .free = block_free,
};

bool virtio_block_has_slot(const struct device *device)
{
    return device->ops == &block_device_ops || device->ops == &scsi_device_ops;
}

static bool is_disk(const struct device *device)
{
    return virtio_block_has_slot(device) || device->ops == &hidden_device_ops;
}

struct virtio_block *virtio_block_next(struct device *devices, const struct virtio_block *block)
{
    struct device *device = block != NULL ? block->virtio.device.next : devices;
    while (device != NULL && !is_disk(device)) {
        device = device->next;
    }
    return device != NULL ? from_device(device) : NULL;
}

static void serial_set(struct virtio_block *block, const char *serial)
{
    char text[BLOCK_ID_SIZE + 1];

    if (serial == NULL || serial[0] == '\0') {
        (void)snprintf(text, sizeof(text), "drover-%" PRIu32,
                       block->virtio.device.instance);
        serial = text;
    }
    memcpy(block->serial, serial, strnlen(serial, BLOCK_ID_SIZE));
}

static uint32_t next_instance(struct vm *vm)
{
    uint32_t count = 0;

    for (const struct device *device = vm_devices(vm); device != NULL;
         device = device->next) {
        count += is_disk(device);
    }
    return count;
}

/* A disk that begins like an image of another format is most likely one. */
static int raw_judge(const struct virtio_block *block, struct error *err)
{
    enum storage_format format = block_disk_probe(block->path);

    if (format == STORAGE_FORMAT_RAW) {
        return 0;
    }
    return error_set(err, DROVER_EBADINPUT,
                     "disk %s is a %s image: add ,format=%s (or ,format=raw if the guest wrote this content)",
                     block->path, storage_format_name(format),
                     storage_format_name(format));
}

static int opened_start(struct virtio_block *block, const struct virtio_block_config *config,
                        struct error *err)
{
    int ret;

    block->disk = *config->opened;
    block->disk.path = block->path;
    config->opened->fd = config->opened->lock_fd = config->opened->chain_fd = -1;
    ret = block_uring_init_threads(block, err);
    return ret < 0 ? ret : block_io_init(block, BLOCK_QUEUE_SIZE, err);
}

static int raw_start(struct virtio_block *block, const struct virtio_block_config *config,
                     struct error *err)
{
    int ret = config->format == STORAGE_FORMAT_NONE ? raw_judge(block, err) : 0;

    ret = ret < 0 ? ret
                  : block_disk_open(&block->disk, block->path, config->disk.readonly,
                                    config->disk.direct, err);
    ret = ret < 0 ? ret
                  : block_disk_broker_set(&block->disk, vm_broker(block->virtio.vm), err);
    if (ret == 0 && !config->unlocked) {
        ret = block_disk_lock(&block->disk, err);
    }
    ret = ret < 0 ? ret : block_disk_connect(&block->disk, err);
    ret = ret < 0 ? ret : block_uring_init(block, config->lock_fd, err);
    return ret < 0 ? ret : block_io_init(block, BLOCK_QUEUE_SIZE, err);
}

static int daemon_start(struct virtio_block *block,
                        const struct virtio_block_config *config, struct error *err)
{
    const struct block_vhost_config vhost = {
        .ops = config->storage,
        .owner = config->storage_owner,
        .index = config->storage_index,
        .caches = storage_format_caches(config->format),
        .later = config->unlocked,
    };
    int ret = block_io_init(block, VHOST_RING_SIZE, err);

    block->disk.path = block->path;
    block->disk.read_only = config->disk.readonly;
    block->disk.offset_align = BLOCK_SECTOR_SIZE;
    block->disk.memory_align = 1;
    block->disk.networked = storage_is_remote(block->path) || block_disk_is_networked(block->path);
    if (!storage_is_remote(block->path)) {
        /* Not to be read: only its file system is asked for room. Without it nobody is. */
        block->disk.fd = open(block->path, O_PATH | O_CLOEXEC);
    }
    return ret < 0 ? ret : block_vhost_init(block, &vhost, err);
}

static void sectors_set(struct virtio_block *block, uint32_t sector)
{
    block->unit_bytes = block->disk.offset_align;
    if (block->disk.ruled) {
        block->unit_bytes = block->disk.memory_align = REPLICATED_BLOCK_BYTES;
    }
    block->sector = sector;
    if (sector != 0) {
        block->disk.offset_align = sector;
    }
}

/* Release 0.2.0 emulated small sectors in a storage daemon, so its guests have discards whatever the device can do. */
static bool offers_discard(const struct virtio_block *block, const struct virtio_block_config *config)
{
    if (config->storage != NULL || (config->disk.sector != 0 && config->disk.sector < block->disk.offset_align)) {
        return true;
    }
    return config->opened != NULL ? config->discards : block_disk_discards(&block->disk);
}

static int cache_start(struct virtio_block *block, const char *mode, struct error *err)
{
    if (block->disk.ruled && !block->disk.read_only) {
        return block_cache_init(block, strcmp(mode, "writeback") == 0, err);
    }
    return mode[0] == '\0' ? 0
                           : error_set(err, DROVER_EBADINPUT,
                                       "disk %s: cache= applies only to writable replicated disks: omit it", block->path);
}

static int block_start(struct virtio_block *block, struct vm *vm,
                       const struct virtio_block_config *config, struct error *err)
{
    uint64_t features =
        BLOCK_FEATURE_SEG_MAX | BLOCK_FEATURE_BLK_SIZE | BLOCK_FEATURE_FLUSH;
    int ret;

    virtio_prepare(&block->virtio, vm);
    block->virtio.pci.slot = config->slot;
    ret = config->storage != NULL  ? daemon_start(block, config, err)
          : config->opened != NULL ? opened_start(block, config, err)
                                   : raw_start(block, config, err);
    ret = ret < 0 ? ret : cache_start(block, config->disk.cache != NULL ? config->disk.cache : "", err);
    if (ret < 0) {
        return ret;
    }
    features |= config->disk.readonly ? BLOCK_FEATURE_RO
                                  : BLOCK_FEATURE_DISCARD | BLOCK_FEATURE_WRITE_ZEROES;
    features |= machine_has_cache_switch(vm_config(vm)->machine) ? BLOCK_FEATURE_CONFIG_WCE : 0;
    features |= config->disk.queues > 1 ? BLOCK_FEATURE_MQ : 0;
    features |= config->disk.sector != 0 ? BLOCK_FEATURE_TOPOLOGY : 0;
    if (!offers_discard(block, config)) {
        features &= ~BLOCK_FEATURE_DISCARD;
    }
    sectors_set(block, config->disk.sector);
    block->virtio.queue_count = config->disk.queues;
    rate_limit_init(&block->request_limit, config->disk.iops, clock_now_ns());
    rate_limit_init(&block->byte_limit, config->disk.bandwidth, clock_now_ns());
    serial_set(block, config->disk.serial);
    if (block->virtio.ops == &virtio_scsi_ops) {
        features = BLOCK_SCSI_FEATURE_HOTPLUG | BLOCK_SCSI_FEATURE_CHANGE;
        ret = block_scsi_init(block, &config->disk, err);
    }
    return ret < 0 ? ret : virtio_init(&block->virtio, vm, features, err);
}

static int create(struct vm *vm, const struct virtio_block_config *config, bool hidden,
                  struct virtio_block **ret_block, struct error *err)
{
    struct virtio_block *block = calloc(1, sizeof(*block));
    bool is_scsi = !hidden && disk_is_scsi(&config->disk);
    int ret;

    if (block == NULL) {
        return error_set(err, -ENOMEM, "out of memory for disk %s", config->disk.path);
    }
    block->disk.fd = block->disk.lock_fd = block->uring.done_fd = -1;
    block->virtio.ops = is_scsi ? &virtio_scsi_ops : &virtio_block_ops;
    block->virtio.device.ops = hidden ? &hidden_device_ops : is_scsi ? &scsi_device_ops : &block_device_ops;
    block->hidden = block->virtio.hidden = hidden;
    block->virtio.device.instance = next_instance(vm);
    if (block->virtio.device.instance == LIMIT_VM_DISKS) {
        free(block);
        return error_set(err, DROVER_ELIMIT, "disk %s: a VM has at most %d disks: remove one first",
                         config->disk.path, LIMIT_VM_DISKS);
    }
    block->found_format = "";
    if (config->disk.format == NULL || config->disk.format[0] == '\0' ||
        strcmp(config->disk.format, "auto") == 0) {
        block->found_format = storage_format_name(config->format);
    }
    block->path = strdup(config->disk.path);
    ret = block->path == NULL
              ? error_set(err, -ENOMEM, "out of memory for disk %s", config->disk.path)
              : block_start(block, vm, config, err);
    if (ret < 0) {
        block_free(&block->virtio.device);
        return ret;
    }
    *ret_block = block;
    return 0;
}

int virtio_block_create(struct vm *vm, const struct virtio_block_config *config,
                        struct error *err)
{
    struct virtio_block *block = NULL;

    return create(vm, config, false, &block, err);
}

int block_front_create(struct vm *vm, const struct virtio_block_config *config,
                       struct virtio_block **ret_block, struct error *err)
{
    return create(vm, config, true, ret_block, err);
}

bool virtio_block_is_disk(const struct device *device)
{
    return is_disk(device);
}

const char *virtio_block_path(const struct device *disk)
{
    return ((const struct virtio_block *)disk)->path;
}

bool virtio_block_writes_through(struct device *devices, const char *path)
{
    struct virtio_block *block = virtio_block_next(devices, NULL);
    while (block != NULL && strcmp(block->path, path) != 0) {
        block = virtio_block_next(devices, block);
    }
    return block != NULL && block->disk.ruled;
}

size_t virtio_block_formats(struct device *devices, char **ret_formats, uint64_t *ret_sizes)
{
    size_t count = 0;

    for (struct device *device = devices; device != NULL; device = device->next) {
        if (is_disk(device)) {
            CHECK(count < LIMIT_VM_DISKS);
            ret_sizes[count] = from_device(device)->disk.size_bytes;
            ret_formats[count++] = (char *)(uintptr_t)from_device(device)->found_format;
        }
    }
    return count;
}

void virtio_block_trouble(struct device *devices, char *ret_text, size_t size)
{
    ret_text[0] = '\0';
    for (struct device *device = devices; device != NULL && ret_text[0] == '\0';
         device = device->next) {
        struct virtio_block *block = from_device(device);

        if (!is_disk(device)) {
            continue;
        }
        /* The main thread waits for no device: else what was told last. */
        if (block->vhost != NULL && pthread_mutex_trylock(&block->virtio.lock) == 0) {
            block->vhost->trouble_told = block->vhost->trouble;
            memcpy(block->vhost->why_told, block->vhost->why, sizeof(block->vhost->why_told));
            pthread_mutex_unlock(&block->virtio.lock);
        }
        if (atomic_load(&block->no_room) && block->vhost != NULL && block->disk.networked) {
            (void)snprintf(ret_text, size,
                           "disk %s rejects writes: its network storage is full or unreachable; the VM waits",
                           block->disk.path); /* cut is fine */
        } else if (atomic_load(&block->no_room)) {
            (void)snprintf(ret_text, size,
                           "the storage of disk %s is full: the VM waits for free space",
                           block->disk.path); /* cut is fine */
        } else if (atomic_load(&block->lost_writes)) {
            (void)snprintf(ret_text, size, "disk %s has lost writes, so flushes fail: repair its storage, then stop and start the VM",
                           block->disk.path); /* cut is fine */
        } else if (block_cache_is_failing(block)) {
            (void)snprintf(ret_text, size, "disk %s rejects writes: they stay in its write cache, and flushes fail",
                           block->disk.path); /* cut is fine */
        } else if (block->vhost != NULL && block->vhost->trouble_told) {
            (void)snprintf(ret_text, size, "disk %s: I/O is stalled: %s", block->disk.path,
                           block->vhost->why_told); /* cut is fine */
        }
    }
}

void virtio_block_bytes(struct device *devices, uint64_t *ret_read, uint64_t *ret_written)
{
    *ret_read = *ret_written = 0;
    for (struct device *device = devices; device != NULL; device = device->next) {
        if (is_disk(device)) {
            const struct virtio_block *block = from_device(device);
            *ret_read += atomic_load_explicit(&block->read_bytes, memory_order_relaxed);
            *ret_written += atomic_load_explicit(&block->written_bytes, memory_order_relaxed);
        }
    }
}

void virtio_block_report(struct device *devices, struct disk_meter_report *ret_report)
{
    uint64_t now_ns = clock_now_ns();

    disk_meter_report_init(ret_report);
    for (struct virtio_block *block = NULL; (block = virtio_block_next(devices, block)) != NULL;) {
        disk_meter_report_add(ret_report, &block->meter, now_ns / NS_PER_MS);
        ret_report->counters.limited_us +=
            rate_limit_held_us(&block->request_limit, now_ns) + rate_limit_held_us(&block->byte_limit, now_ns);
    }
}

uint64_t virtio_block_driver_resets(struct device *devices)
{
    uint64_t sum = 0;
    for (struct virtio_block *block = virtio_block_next(devices, NULL); block != NULL;
         block = virtio_block_next(devices, block)) {
        sum += atomic_load(&block->virtio.driver_resets);
    }
    return sum;
}

/* Two periods alternate. The next one begins only when all requests of its last turn have ended. */
bool virtio_block_stalled(struct device *devices)
{
    bool stalled = false;
    for (struct virtio_block *block = virtio_block_next(devices, NULL); block != NULL;
         block = virtio_block_next(devices, block)) {
        unsigned previous = atomic_load(&block->period) ^ 1;
        if (atomic_load(&block->unfinished[previous]) != 0) {
            stalled = true;
        } else {
            atomic_store(&block->period, previous);
        }
    }
    return stalled;
}

/* ---- locks ---------------------------------------------------------------- */

static int one_unlock(struct virtio_block *block, struct error *err)
{
    return block->vhost != NULL ? block_vhost_release(block, err)
                                : block_disk_unlock(&block->disk, err);
}

/* The guest's flushes will not reach a replicated disk, so what an older release has left in its cache is flushed now. */
static int arrived_flush(struct virtio_block *block, struct error *err)
{
    if (block->arrives_unflushed && block->disk.ruled && !block->disk.read_only && fdatasync(block->disk.fd) < 0) {
        return error_set(err, -errno, "cannot flush disk %s: %s", block->disk.path, err_text(-errno));
    }
    block->arrives_unflushed = false;
    return 0;
}

static int one_lock(struct virtio_block *block, struct error *err)
{
    int ret = arrived_flush(block, err);

    if (ret < 0) {
        return ret;
    }
    return block->vhost != NULL ? block_vhost_claim(block, err)
                                : block_disk_lock(&block->disk, err);
}

int virtio_block_unlock(struct device *devices, struct error *err)
{
    for (struct device *device = devices; device != NULL; device = device->next) {
        if (is_disk(device)) {
            int ret = one_unlock(from_device(device), err);

            if (ret < 0) {
                (void)virtio_block_lock(
                    devices, NULL); /* nobody else has been told to take them yet */
                return ret;
            }
        }
    }
    return 0;
}

int virtio_block_lock(struct device *devices, struct error *err)
{
    for (struct device *device = devices; device != NULL; device = device->next) {
        if (is_disk(device)) {
            int ret = one_lock(from_device(device), err);

            if (ret < 0) {
                /* What was locked here was not written since: there is nothing to make
                 * stable. */
                (void)virtio_block_unlock(devices, NULL);
                return ret;
            }
        }
    }
    return 0;
}

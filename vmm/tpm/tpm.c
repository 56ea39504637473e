/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Where a command is:
 *
 *   NONE --CTRL_START--> DUE --I/O is allowed--> WORKS --answer--> NONE
 *                                                  |                ^
 *                                the lease is over '--> ANSWERED ---' what it changed is durable
 *
 * I/O is drained in all of these but WORKS. A guest that moves takes a command that is DUE along, or an answer.
 * A disk in a pool is written by a thread (vars_writer.h). Meanwhile the command is ANSWERED, and I/O is not drained.
 */
#include "vmm/tpm/tpm.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/check.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "proto/device_state.pb-c.h"
#include "vmm/bus/bus.h"
#include "vmm/device.h"
#include "vmm/host/event_loop.h"
#include "vmm/layout.h"
#include "vmm/state.h"
#include "vmm/storage/vars_device.h"
#include "vmm/storage/vars_writer.h"
#include "vmm/tpm/crb.h"
#include "vmm/tpm/swtpm.h"
#include "vmm/tpm/tpm_store.h"
#include "vmm/vm.h"

#define RC_FAILURE      0x101u
#define RC_COMMAND_SIZE 0x142u
#define RC_CANCELED     0x909u
#define CODE_SHUTDOWN   0x145u

enum phase { PHASE_NONE, PHASE_DUE, PHASE_WORKS, PHASE_ANSWERED };

struct tpm {
    struct device device;
    struct vm *vm;
    struct swtpm *swtpm;
    const struct block_disk *variables;
    struct vars_writer writer;
    struct tpm_store *store;       /* NULL: what it keeps ends with this process */
    struct event_source *answered; /* on the I/O loop */
    atomic_bool stopped;           /* main's */
    pthread_mutex_t lock;          /* of all below. Held while a path is written: main only tries */
    struct crb crb;
    enum phase phase;
    struct buffer answer;
    struct buffer kept; /* the permanent state that is durable */
    bool keeping;       /* the writer owns `store` and `kept`, and no command begins */
    bool cancelled;     /* because the guest is to stand still: the command is given again */
    bool failed;        /* told once */
    bool unwarned;      /* its guest has not told it that power goes */
    bool has_run;       /* the guest has, here */
};

/* These change nothing that it keeps, unless they fail, as by a wrong password: after all others it is asked. (TPM 2.0 Library, part 2, table 12.) */
static const uint32_t harmless[] = {
    0x13e, /* SequenceComplete */
    0x143, /* SelfTest */
    0x14e, /* NV_Read */
    0x15c, /* SequenceUpdate */
    0x161, /* ContextLoad */
    0x162, /* ContextSave */
    0x165, /* FlushContext */
    0x169, /* NV_ReadPublic */
    0x173, /* ReadPublic */
    0x176, /* StartAuthSession */
    0x17a, /* GetCapability */
    0x17b, /* GetRandom */
    0x17c, /* GetTestResult */
    0x17d, /* Hash */
    0x17e, /* PCR_Read */
    0x181, /* ReadClock */
    0x182, /* PCR_Extend */
    0x186, /* HashSequenceStart */
};

static void lock(struct tpm *tpm)
{
    CHECK(pthread_mutex_lock(&tpm->lock) == 0);
}

static void unlock(struct tpm *tpm)
{
    CHECK(pthread_mutex_unlock(&tpm->lock) == 0);
}

/* Under lock, as all below. */
static void fail(struct tpm *tpm, const char *what, int result)
{
    if (!tpm->failed) {
        tpm->failed = true;
        log_error(vm_log(tpm->vm), "the TPM failed: %s: %s vm=%s", what, err_text(result), vm_config(tpm->vm)->name);
    }
}

static bool may_write(struct tpm *tpm)
{
    return !vm_config(tpm->vm)->ha || clock_now_ns() < vm_lease_deadline_ns(tpm->vm);
}

/* Makes durable what the TPM keeps, if that has changed. -EAGAIN: not before the next lease. */
static int keep(struct tpm *tpm)
{
    CLEANUP(buffer_done) struct buffer state = {0};
    int rv = tpm->store == NULL ? 0 : swtpm_part_get(tpm->swtpm, SWTPM_PERMANENT, &state);
    if (rv != 0 || state.size == 0 ||
        (state.size == tpm->kept.size && memcmp(state.data, tpm->kept.data, state.size) == 0)) {
        return rv;
    }
    if (!may_write(tpm)) {
        return -EAGAIN;
    }
    bool is_apart = tpm->keeping;
    if (is_apart) {
        unlock(tpm);
    }
    rv = tpm_store_write(tpm->store, state.data, state.size);
    if (is_apart) {
        lock(tpm);
    }
    if (rv == 0) {
        struct buffer older = tpm->kept;
        tpm->kept = state;
        state = older; /* freed */
    }
    return rv;
}

static void answer(struct tpm *tpm)
{
    int rv = keep(tpm);
    tpm->phase = rv == -EAGAIN ? PHASE_ANSWERED : PHASE_NONE;
    if (rv == 0) {
        crb_answer(&tpm->crb, tpm->answer.data, tpm->answer.size);
    } else if (rv != -EAGAIN) {
        fail(tpm, tpm->store != NULL ? tpm_store_path(tpm->store) : "its state", rv);
        crb_answer_code(&tpm->crb, RC_FAILURE);
    }
}

static void settle(struct tpm *tpm)
{
    if (tpm->phase == PHASE_ANSWERED) {
        answer(tpm);
    } else {
        (void)keep(tpm); /* else after the next command that changes it */
    }
}

static void settle_soon(struct tpm *tpm)
{
    tpm->keeping = tpm->keeping || vars_writer_wake(&tpm->writer);
    if (!tpm->keeping) {
        settle(tpm);
    }
}

/* A command that is due goes to the program, if the VM may do I/O. */
static void go(struct tpm *tpm)
{
    size_t size = crb_command_size(&tpm->crb);
    if (tpm->phase != PHASE_DUE || tpm->keeping || tpm->stopped || !vm_io_allowed(tpm->vm)) {
        return;
    }
    tpm->answer.size = 0;
    tpm->cancelled = false;
    if (size > 0 && write(swtpm_data_fd(tpm->swtpm), tpm->crb.buffer, size) == (ssize_t)size) {
        tpm->phase = PHASE_WORKS;
        tpm->unwarned = crb_command_code(&tpm->crb) != CODE_SHUTDOWN;
        return;
    }
    tpm->phase = PHASE_NONE;
    crb_answer_code(&tpm->crb, size > 0 ? RC_FAILURE : RC_COMMAND_SIZE);
    if (size > 0) {
        fail(tpm, SWTPM_PROGRAM, DROVER_ECLOSED);
    }
}

static uint32_t number_of(const struct tpm *tpm, size_t at)
{
    const uint8_t *data = tpm->answer.data + at;
    return (uint32_t)data[0] << 24 | (uint32_t)data[1] << 16 | (uint32_t)data[2] << 8 | data[3];
}

/* true: it is whole. */
static bool answer_read(struct tpm *tpm)
{
    uint8_t data[CRB_BUFFER_SIZE];
    ssize_t got = read(swtpm_data_fd(tpm->swtpm), data, sizeof(data));
    if (got < 0 && (errno == EAGAIN || errno == EINTR)) {
        return false;
    }
    if (got <= 0 || tpm->phase != PHASE_WORKS || tpm->answer.size + (size_t)got > CRB_BUFFER_SIZE ||
        buffer_append(&tpm->answer, data, (size_t)got) != 0) {
        fail(tpm, SWTPM_PROGRAM, got < 0 ? -errno : DROVER_ECLOSED);
        if (got <= 0) {
            event_loop_remove(TAKE(tpm->answered)); /* it has ended, and would be told without end */
        }
        if (tpm->phase == PHASE_WORKS) {
            tpm->phase = PHASE_NONE;
            crb_answer_code(&tpm->crb, RC_FAILURE);
        }
        return false;
    }
    return tpm->answer.size >= CRB_HEAD_SIZE && tpm->answer.size >= number_of(tpm, 2);
}

static bool is_harmless(const struct tpm *tpm)
{
    uint32_t code = crb_command_code(&tpm->crb);
    for (size_t i = 0; i < sizeof(harmless) / sizeof(harmless[0]); i++) {
        if (harmless[i] == code) {
            return true;
        }
    }
    return false;
}

/* On the I/O loop. */
static void on_answer(void *owner, uint32_t epoll_events)
{
    struct tpm *tpm = owner;
    (void)epoll_events;
    lock(tpm);
    if (answer_read(tpm)) {
        if (tpm->cancelled && number_of(tpm, 6) == RC_CANCELED) {
            tpm->phase = PHASE_DUE;
        } else if (is_harmless(tpm) && number_of(tpm, 6) == 0) {
            tpm->phase = PHASE_NONE;
            crb_answer(&tpm->crb, tpm->answer.data, tpm->answer.size);
        } else {
            tpm->phase = PHASE_ANSWERED;
            settle_soon(tpm);
        }
        go(tpm); /* the VM may go on meanwhile */
    }
    bool drained = tpm->phase != PHASE_WORKS;
    unlock(tpm);
    if (drained) {
        vm_device_drained(tpm->vm);
    }
}

/* On the I/O loop, soon after the VM goes on. */
static void on_start(void *owner)
{
    struct tpm *tpm = owner;
    lock(tpm);
    bool is_new = tpm->phase == PHASE_NONE && tpm->kept.size == 0;
    if (!tpm->stopped && (tpm->phase == PHASE_ANSWERED || is_new)) {
        settle_soon(tpm);
    }
    go(tpm);
    unlock(tpm);
}

/* On the writer's thread. */
static void settle_apart(void *owner)
{
    struct tpm *tpm = owner;
    lock(tpm);
    settle(tpm);
    tpm->keeping = false;
    go(tpm);
    unlock(tpm);
}

static const struct vars_writer_ops writer_ops = {settle_apart, vm_thread_confine, vm_io_allowed, vm_device_drained};

/* ---- of the machine ---------------------------------------------------------------- */

static void tpm_read(void *owner, uint64_t offset, uint8_t *data, unsigned size)
{
    struct tpm *tpm = owner;
    vars_writer_wait(&tpm->writer); /* a driver that polled would time out on a slow disk */
    lock(tpm);
    crb_read(&tpm->crb, offset, data, size);
    unlock(tpm);
}

static void tpm_write(void *owner, uint64_t offset, const uint8_t *data, unsigned size)
{
    struct tpm *tpm = owner;
    vars_writer_wait(&tpm->writer);
    lock(tpm);
    enum crb_order order = crb_write(&tpm->crb, offset, data, size);
    if (order == CRB_START) {
        tpm->phase = PHASE_DUE;
        go(tpm);
    } else if (order == CRB_CANCEL && tpm->phase == PHASE_WORKS) {
        (void)swtpm_cancel(tpm->swtpm); /* then it takes its time */
    }
    unlock(tpm);
}

static void tpm_io_stop(struct device *device)
{
    struct tpm *tpm = (struct tpm *)device;
    tpm->stopped = true;
    if (pthread_mutex_trylock(&tpm->lock) != 0) {
        return;
    }
    if (tpm->phase == PHASE_WORKS && !tpm->cancelled) { /* a new key takes seconds */
        tpm->cancelled = swtpm_cancel(tpm->swtpm) == 0;
    }
    unlock(tpm);
}

static bool tpm_io_drained(struct device *device)
{
    struct tpm *tpm = (struct tpm *)device;
    if (pthread_mutex_trylock(&tpm->lock) != 0) {
        return false;
    }
    bool drained = tpm->phase != PHASE_WORKS && !tpm->keeping;
    unlock(tpm);
    return drained;
}

static bool tpm_io_apart(struct device *device)
{
    return vars_device_is_fenced(((struct tpm *)device)->variables);
}

static void tpm_io_start(struct device *device)
{
    struct tpm *tpm = (struct tpm *)device;
    if (vars_device_is_pooled(tpm->variables)) {
        vars_writer_start(&tpm->writer, tpm->vm, &writer_ops, tpm);
    }
    tpm->stopped = false;
    tpm->has_run = true;
    (void)event_loop_post(vm_io_loop(tpm->vm), on_start,
                          tpm); /* without memory the guest's driver gives the command up */
}

static void tpm_reset(struct device *device)
{
    struct tpm *tpm = (struct tpm *)device;
    lock(tpm);
    crb_reset(&tpm->crb);
    tpm->phase = PHASE_NONE;
    if (tpm->unwarned) {
        (void)swtpm_power_warn(tpm->swtpm); /* what that changes is kept when it starts up */
        tpm->unwarned = false;
    }
    int rv = swtpm_power_on(tpm->swtpm, NULL, false);
    if (rv != 0) {
        fail(tpm, "it does not restart", rv);
    }
    unlock(tpm);
}

static int tpm_save(struct device *device, struct buffer *out)
{
    struct tpm *tpm = (struct tpm *)device;
    struct buffer parts[SWTPM_PARTS] = {0};
    Drover__TpmState state = DROVER__TPM_STATE__INIT;
    int rv = 0;
    lock(tpm);
    for (unsigned part = 0; rv == 0 && part < SWTPM_PARTS; part++) {
        rv = swtpm_part_get(tpm->swtpm, part, &parts[part]);
    }
    state.assigned = tpm->crb.assigned;
    state.idle = tpm->crb.idle;
    state.started = tpm->crb.started;
    state.buffer = (ProtobufCBinaryData){.len = CRB_BUFFER_SIZE, .data = tpm->crb.buffer};
    if (tpm->phase == PHASE_ANSWERED) {
        state.answer = (ProtobufCBinaryData){.len = tpm->answer.size, .data = tpm->answer.data};
    }
    state.permanent = (ProtobufCBinaryData){.len = parts[SWTPM_PERMANENT].size, .data = parts[SWTPM_PERMANENT].data};
    state.volatile_ = (ProtobufCBinaryData){.len = parts[SWTPM_VOLATILE].size, .data = parts[SWTPM_VOLATILE].data};
    state.saved = (ProtobufCBinaryData){.len = parts[SWTPM_SAVED].size, .data = parts[SWTPM_SAVED].data};
    rv = rv != 0 ? rv : state_pack(&state.base, out);
    unlock(tpm);
    for (unsigned part = 0; part < SWTPM_PARTS; part++) {
        buffer_done(&parts[part]);
    }
    return rv;
}

static struct buffer view_of(const ProtobufCBinaryData *data)
{
    return (struct buffer){.data = data->data, .size = data->len};
}

static int tpm_load(struct device *device, uint32_t version, const uint8_t *payload, size_t size, struct error *err)
{
    struct tpm *tpm = (struct tpm *)device;
    (void)version; /* 1 is the first */
    Drover__TpmState *state = drover__tpm_state__unpack(NULL, size, payload);
    if (state == NULL || state->buffer.len != CRB_BUFFER_SIZE || state->answer.len > CRB_BUFFER_SIZE ||
        state->permanent.len == 0) {
        drover__tpm_state__free_unpacked(state, NULL);
        return error_set(err, DROVER_EMALFORMED, "the saved TPM is malformed");
    }
    const struct buffer parts[SWTPM_PARTS] = {
        [SWTPM_PERMANENT] = view_of(&state->permanent),
        [SWTPM_VOLATILE] = view_of(&state->volatile_),
        [SWTPM_SAVED] = view_of(&state->saved),
    };
    lock(tpm);
    int rv = swtpm_power_on(tpm->swtpm, parts, true);
    (void)error_set(rv != 0 ? err : NULL, rv, "the TPM rejected its state: %s", err_text(rv));
    tpm->crb = (struct crb){.assigned = state->assigned, .idle = state->idle, .started = state->started};
    memcpy(tpm->crb.buffer, state->buffer.data, CRB_BUFFER_SIZE);
    tpm->phase = !state->started ? PHASE_NONE : state->answer.len > 0 ? PHASE_ANSWERED : PHASE_DUE;
    tpm->answer.size = 0;
    tpm->kept.size = 0;
    tpm->unwarned = true;
    rv = rv != 0 ? rv : buffer_append(&tpm->answer, state->answer.data, state->answer.len);
    unlock(tpm);
    drover__tpm_state__free_unpacked(state, NULL);
    return rv;
}

/* Whoever ends a VM cuts its power. What the TPM keeps is another host's once the guest has moved. */
static void last_keep(struct tpm *tpm)
{
    if (tpm->has_run && tpm->unwarned && tpm->phase == PHASE_NONE && !tpm->failed && !vm_handed_over(tpm->vm) &&
        may_write(tpm) && swtpm_power_warn(tpm->swtpm) == 0) {
        tpm->unwarned = false;
        settle_soon(tpm); /* without it, the next start counts as an attempt at a password */
    }
}

static void tpm_free(struct device *device)
{
    struct tpm *tpm = (struct tpm *)device;
    bus_remove(vm_memory_bus(tpm->vm), LAYOUT_TPM);
    event_loop_remove(tpm->answered);
    vars_writer_done(&tpm->writer);
    last_keep(tpm);
    swtpm_free(tpm->swtpm);
    tpm_store_close(tpm->store);
    buffer_done(&tpm->answer);
    buffer_done(&tpm->kept);
    (void)pthread_mutex_destroy(&tpm->lock); /* nobody uses it any more */
    free(tpm);
}

static const struct bus_ops tpm_bus_ops = {.read = tpm_read, .write = tpm_write};

static const struct device_ops tpm_device_ops = {
    .name = "tpm",
    .version = 1,
    .io_stop = tpm_io_stop,
    .io_drained = tpm_io_drained,
    .io_apart = tpm_io_apart,
    .io_start = tpm_io_start,
    .save = tpm_save,
    .load = tpm_load,
    .reset = tpm_reset,
    .free = tpm_free,
};

static int power_on(struct tpm *tpm, struct error *err)
{
    struct buffer parts[SWTPM_PARTS] = {0};
    int rv = tpm->store == NULL ? 0 : tpm_store_read(tpm->store, &parts[SWTPM_PERMANENT], err);
    if (rv == 0) {
        rv = swtpm_power_on(tpm->swtpm, parts, false);
        (void)error_set(rv != 0 ? err : NULL, rv, "the TPM does not start: %s", err_text(rv));
    }
    tpm->kept = parts[SWTPM_PERMANENT];
    return rv;
}

int tpm_create(struct vm *vm, const struct tpm_config *config, struct error *err)
{
    struct tpm *tpm = calloc(1, sizeof(*tpm));
    if (tpm == NULL) {
        return error_set(err, -ENOMEM, "out of memory");
    }
    tpm->device.ops = &tpm_device_ops;
    tpm->vm = vm;
    tpm->variables = config->variables;
    tpm->stopped = true;
    crb_reset(&tpm->crb);
    CHECK(pthread_mutex_init(&tpm->lock, NULL) == 0);
    int rv = bus_add(vm_memory_bus(vm), LAYOUT_TPM, CRB_SIZE, &tpm_bus_ops, tpm);
    if (rv != 0) {
        (void)pthread_mutex_destroy(&tpm->lock); /* nobody uses it yet */
        free(tpm);
        return error_set(err, rv, "cannot add the TPM: %s", err_text(rv));
    }
    vm_device_add(vm, &tpm->device); /* frees it */
    rv = swtpm_start(config->swtpm, &tpm->swtpm, err);
    if (rv == 0 && config->vars != NULL) {
        rv = tpm_store_open(config->vars, config->id, &tpm->store, err);
    }
    if (rv == 0 && !config->incoming) {
        rv = power_on(tpm, err);
    }
    if (rv == 0) {
        rv = event_loop_add(vm_io_loop(vm), swtpm_data_fd(tpm->swtpm), EPOLLIN, on_answer, tpm, &tpm->answered);
        (void)error_set(rv != 0 ? err : NULL, rv, "cannot add the TPM: %s", err_text(rv));
    }
    return rv;
}

static struct tpm *find(struct vm *vm)
{
    struct device *device = vm_devices(vm);
    while (device != NULL && device->ops != &tpm_device_ops) {
        device = device->next;
    }
    return (struct tpm *)device;
}

bool tpm_finish(struct vm *vm)
{
    struct tpm *tpm = find(vm);
    if (tpm == NULL || !vars_device_is_fenced(tpm->variables)) {
        return true;
    }
    if (!vars_writer_is_busy(&tpm->writer)) {
        lock(tpm);
        last_keep(tpm);
        unlock(tpm);
    }
    return !vars_writer_is_busy(&tpm->writer);
}

int tpm_switch(struct vm *vm, const struct block_disk *disk, struct error *err)
{
    struct tpm *tpm = find(vm);
    return tpm != NULL && tpm->store != NULL ? tpm_store_switch(tpm->store, disk, err) : 0;
}

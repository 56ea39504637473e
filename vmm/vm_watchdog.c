/* SPDX-License-Identifier: Apache-2.0 */
#include "vmm/vm_watchdog.h"

#include "base/clock.h"
#include "vmm/devices/ahci.h"
#include "vmm/devices/e1000e.h"
#include "vmm/devices/watchdog.h"
#include "vmm/kvm/vcpu.h"
#include "vmm/memory/guest_ram.h"
#include "vmm/storage/vars_writer.h"
#include "vmm/virtio/block/virtio_block.h"
#include "vmm/virtio/net/virtio_net.h"
#include "vmm/virtio/virtio_console.h"
#include "vmm/vm.h"

#define PINGS_PER_HEARTBEAT 4u
#define VARS_STALL_MS       1000u

static bool is_throttled(struct vm *vm)
{
    for (unsigned i = 0; i < vm_vcpu_count(vm); i++) {
        if (atomic_load(&vm_vcpu(vm, i)->throttle.percent) != 0) {
            return true;
        }
    }
    return false;
}

static void sample(struct vm *vm, uint32_t heartbeat_s, struct watchdog_sample *ret_sample)
{
    struct device *devices = vm_devices(vm);
    struct virtio_console_agent agent = virtio_console_agent_state(devices);
    bool memory_missing = vm_memory_missing(vm) || guest_ram_is_filling(vm_ram(vm));
    bool disk_stalled = virtio_block_stalled(devices), disc_stalled = ahci_disc_stalled(devices);
    disk_stalled |= vars_writer_stalled_ms(vm) >= VARS_STALL_MS;
    ret_sample->held_up = disk_stalled || disc_stalled || memory_missing || agent.frozen || is_throttled(vm);
    ret_sample->agent_open = agent.open;
    ret_sample->agent_replies = agent.replies;
    ret_sample->driver_resets = virtio_block_driver_resets(devices);
    /* The rings of NICs are guest memory, which may be missing. */
    if (memory_missing) {
        return;
    }
    if (heartbeat_s != 0 && !agent.frozen) {
        virtio_console_agent_ping(devices, heartbeat_s * NS_PER_S / PINGS_PER_HEARTBEAT);
    }
    uint64_t read_bytes = 0;
    uint64_t written_bytes = 0;
    virtio_block_bytes(devices, &read_bytes, &written_bytes);
    ret_sample->io_count = read_bytes + written_bytes + virtio_net_transmit_mark(devices) + e1000e_transmitted(devices);
}

int vm_watchdog_add(struct vm *vm, uint32_t heartbeat_s, struct error *err)
{
    const struct watchdog_config config = {
        .has_device = vm_config(vm)->watchdog, .heartbeat_s = heartbeat_s, .sample = sample};
    return config.has_device || heartbeat_s != 0 ? watchdog_create(vm, &config, err) : 0;
}

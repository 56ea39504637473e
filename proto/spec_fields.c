/* SPDX-License-Identifier: Apache-2.0 */
#include "proto/spec_fields.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/limits.h"
#include "proto/cluster.pb-c.h"
#include "proto/container_spec.h"
#include "proto/disk/disk_scsi.h"
#include "proto/io_limits.h"
#include "proto/machine.h"

#define ADMIN           SPEC_ADMIN
#define OPERATOR        SPEC_OPERATOR
#define TEXT_OF(number) #number
#define TEXT(number)    TEXT_OF(number)
#define COUNT(table)    (sizeof(table) / sizeof((table)[0]))

/* clang-format off */
/*
 * In each row: who may set it as he likes, and the level that the cluster must have. What names something on a host is for administrators.
 * The level of a new field follows from its number in cluster/vm_spec.proto: 0 here.
 */
#define AT(member) offsetof(Drover__DiskSpec, member)
static const struct spec_field disk_fields[] = {
    {"path", SPEC_TEXT, AT(path), ADMIN, 0, "a file or device with the same path on every host that may run the VM, or nbd://HOST:PORT/NAME",
     "Must not contain commas. Required unless disk, size or image is set. For a CD-ROM drive it can also be an image name, or empty for an empty drive. Operators can specify only images",
     .required = true, .cdrom = true},
    {"disk", SPEC_TEXT, AT(disk), OPERATOR, 1, "name of a cluster disk, instead of a path", .word = NULL},
    {"size", SPEC_SIZE, AT(size), OPERATOR, 0, "size of a new cluster disk", "The disk is named after the VM. Applying the same specification again reuses the disk",
     .word = "size", .value = "SIZE", .example = "40G"},
    {"image", SPEC_TEXT, AT(image), OPERATOR, 0, "image from which a new disk is created", "Also sets the size if none is specified",
     .word = "image", .value = "IMAGE"},
    {"copies", SPEC_NUMBER_32, AT(copies), OPERATOR, 0, "number of replicas of a new disk, each on a different host", .by_default = "two, if two hosts have disk storage",
     .most = 2, .word = "copies", .value = "1|2"},
    {"pool", SPEC_TEXT, AT(pool), OPERATOR, 0, "storage pool of a new disk", "`drover disk move` changes that of an existing one",
     .by_default = "the default pool", .word = "pool", .value = "POOL"},
    {"readonly", SPEC_FLAG, AT(readonly), OPERATOR, 0, "read-only for the guest", .word = "ro", .vmm_word = "ro"},
    {"direct", SPEC_FLAG, AT(direct), OPERATOR, 0, "bypass the host's page cache", .word = "direct", .vmm_word = "direct"},
    {"cache", SPEC_TEXT, AT(cache), OPERATOR, 0, "with writeback, a replicated disk caches writes until the guest flushes them",
     "Only for a new disk: `drover disk set` changes an existing one", .by_default = "the cluster setting disk-cache",
     .word = "cache", .value = "writeback|writethrough", .unsaid = "auto", .vmm_word = "cache", .vmm_most = 12},
    {"format", SPEC_TEXT, AT(format), OPERATOR, 0, "file format",
     "If omitted, it is detected at the first start and then stored. Required if the file name suggests a different format than the content has",
     .word = "format", .value = "raw|qcow2|luks|vmdk|vdi|vhdx", .unsaid = "auto", .vmm_word = "format", .vmm_most = 10, .filled_in = true},
    {"serial", SPEC_TEXT, AT(serial), OPERATOR, 0, "serial number that the guest sees", "Letters, digits, '.', '_' and '-'",
     .most = 20, .word = "serial", .value = "TEXT", .vmm_word = "serial", .vmm_most = 20},
    {"bus", SPEC_TEXT, AT(bus), OPERATOR, 1, "scsi is virtio-scsi; use sata for guests without virtio drivers", "scsi needs machine version 5. sata cannot be combined with readonly or queues. At most 6 SATA devices, including CD-ROM drives", .by_default = "virtio", .implied = "virtio",
     .word = "bus", .value = "virtio|scsi|sata", .vmm_word = "bus", .vmm_most = 10},
    {"queues", SPEC_NUMBER_32, AT(queues), OPERATOR, 0, "number of request queues, at most one per vCPU", .by_default = "one per vCPU, up to 8; one before machine version 4, and for Windows from version 5",
     .most = LIMIT_VCPUS, .word = "queues", .value = "N", .vmm_word = "queues", .vmm_most = 16},
    {"iops", SPEC_NUMBER_64, AT(iops), OPERATOR, 0, "limit in requests per second", .by_default = "no limit",
     .most = INT64_MAX, .limit = true, .word = "iops", .value = "N", .vmm_word = "iops", .vmm_most = IO_LIMITS_IOPS_MAX},
    {"bandwidth", SPEC_SIZE, AT(bandwidth), OPERATOR, 0, "limit in bytes per second", .by_default = "no limit",
     .limit = true, .word = "bandwidth", .value = "SIZE", .example = "20M", .vmm_word = "bps"},
    {"boot", SPEC_NUMBER_32, AT(boot), OPERATOR, 0, "position in the boot order", .by_default = "after devices that have a position, disks before CD-ROM drives",
     .most = LIMIT_VM_BOOT, .word = "boot", .value = "N", .vmm_word = "boot", .vmm_most = 100, .cdrom = true},
    {"next_boot", SPEC_NUMBER_32, AT(next_boot), OPERATOR, 0, "new position in the boot order, applied at the next start",
     "If any disk or NIC sets it, it replaces `boot` in all of them at the next start", .by_default = "none",
     .most = LIMIT_VM_BOOT, .at_once = true, .word = "next-boot", .value = "N", .cdrom = true},
    {"key_file", SPEC_TEXT, AT(key_file), ADMIN, 0, "file with the passphrase of an encrypted image", .word = "key", .value = "FILE", .vmm_word = "key", .vmm_most = 255},
    {"cdrom", SPEC_FLAG, AT(cdrom), OPERATOR, 0, "a CD-ROM drive with this image", "At most 4. Only path, boot and next_boot apply", .word = NULL},
    {"answers", SPEC_FLAG, AT(answers), OPERATOR, 0, "for an empty CD-ROM drive: an answer disc that points Windows Setup to the virtio drivers",
     "The drive is removed once Windows is installed, that is, when the guest has shut down or its guest agent has replied", .cdrom = true},
    {"place", SPEC_TEXT, AT(place), OPERATOR, 1, "PCI address, 00:01.0 to 00:1e.0", .by_default = "the current address, or a free one",
     .word = "place", .value = "00:NN.0", .example = "00:05.0", .filled_in = true},
    {"sector", SPEC_NUMBER_32, AT(sector), OPERATOR, 1, "sector size in bytes that the guest sees", "Use 4096 for an image that was partitioned with that sector size", .by_default = "512 for a new disk",
     .most = 4096, .word = "sector", .value = "512|4096", .vmm_word = "sector", .vmm_most = 4096, .filled_in = true},
    {"no_backup", SPEC_FLAG, AT(no_backup), OPERATOR, 3, "exclude from backups",
     "A restore in place leaves the disk attached and unchanged. Any other restore creates it empty", .at_once = true, .word = "no-backup", .undo = "backup"},
    {"mount", SPEC_TEXT, AT(mount), OPERATOR, 0, "where a container mounts the disk", "Required for each disk of a container except the first, which is its root file system",
     .word = "mount", .value = "PATH", .example = "/srv"},
    {"vendor", SPEC_TEXT, AT(vendor), OPERATOR, 0, "vendor name of a SCSI disk", "Letters, digits, spaces, '.', '_' and '-'", .by_default = "DROVER",
     .most = DISK_SCSI_VENDOR_SIZE, .word = "vendor", .value = "TEXT", .vmm_word = "vendor", .vmm_most = DISK_SCSI_VENDOR_SIZE},
    {"product", SPEC_TEXT, AT(product), OPERATOR, 0, "product name of a SCSI disk", "Letters, digits, spaces, '.', '_' and '-'", .by_default = "HARDDISK",
     .most = DISK_SCSI_PRODUCT_SIZE, .word = "product", .value = "TEXT", .vmm_word = "product", .vmm_most = DISK_SCSI_PRODUCT_SIZE},
    {"wwn", SPEC_TEXT, AT(wwn), OPERATOR, 0, "World Wide Name of a SCSI disk", "0x and 16 hexadecimal digits", .by_default = "none",
     .most = DISK_SCSI_WWN_SIZE, .word = "wwn", .value = "WWN", .example = "0x5000c50015ea71ac", .vmm_word = "wwn", .vmm_most = DISK_SCSI_WWN_SIZE},
};
#undef AT

#define AT(member) offsetof(Drover__NicSpec, member)
static const struct spec_field nic_fields[] = {
    {"network", SPEC_TEXT, AT(network), ADMIN, 0, "named network, instead of bridge and vlan", "Operators can specify networks that are open to them",
     .by_default = "none", .most = 32, .word = "network", .value = "NAME", .example = "office"},
    {"bridge", SPEC_TEXT, AT(bridge), ADMIN, 0, "bridge on the host", .by_default = "the bridge in the host's configuration", .most = 15, .word = "bridge", .value = "NAME"},
    {"mac", SPEC_TEXT, AT(mac), OPERATOR, 0, "MAC address", .by_default = "generated by the cluster",
     .word = "mac", .value = "MAC", .example = "52:54:00:12:34:56", .vmm_word = "mac", .filled_in = true},
    {"model", SPEC_TEXT, AT(model), OPERATOR, 2, "use e1000e for guests without virtio drivers", "e1000e is slower, and cannot be combined with queues, mtu or vhost", .by_default = "virtio", .implied = "virtio",
     .word = "model", .value = "virtio|e1000e", .vmm_word = "model"},
    {"queues", SPEC_NUMBER_32, AT(queues), OPERATOR, 0, "number of queue pairs, at most one per vCPU", .by_default = "one per vCPU, up to 4; before machine version 4, one",
     .most = LIMIT_VCPUS, .word = "queues", .value = "N", .vmm_word = "queues"},
    {"mtu", SPEC_NUMBER_32, AT(mtu), OPERATOR, 0, "1280 to 65535", .by_default = "the MTU of the bridge", .most = UINT16_MAX, .word = "mtu", .value = "N", .vmm_word = "mtu"},
    {"bandwidth", SPEC_SIZE, AT(bandwidth), OPERATOR, 0, "limit in bytes per second, in each direction", .by_default = "no limit",
     .limit = true, .word = "bandwidth", .value = "SIZE", .example = "20M", .vmm_word = "bps"},
    {"any_mac", SPEC_FLAG, AT(any_mac), ADMIN, 0, "allow frames with other source MAC addresses", "Needed for bridges and containers in the guest",
     .word = "any-mac", .vmm_word = "any-mac"},
    {"boot", SPEC_NUMBER_32, AT(boot), OPERATOR, 0, "position in the boot order", .by_default = "none",
     .most = LIMIT_VM_BOOT, .word = "boot", .value = "N", .vmm_word = "boot"},
    {"next_boot", SPEC_NUMBER_32, AT(next_boot), OPERATOR, 0, "new position in the boot order, applied at the next start", .by_default = "none",
     .most = LIMIT_VM_BOOT, .at_once = true, .word = "next-boot", .value = "N"},
    {"vhost", SPEC_TEXT, AT(vhost), OPERATOR, 0, "process packets in the host kernel with vhost-net", .by_default = "on where supported", .implied = "auto",
     .word = "vhost", .value = "on|off", .unsaid = "auto", .vmm_word = "vhost"},
    {"offload", SPEC_TEXT, AT(offload), OPERATOR, 2, "use off for pfSense and other FreeBSD routers",
     "With off, the guest computes checksums itself and receives no coalesced packets", .by_default = "on", .implied = "on",
     .word = "offload", .value = "on|off", .vmm_word = "offload"},
    {"acpi_slot", SPEC_NUMBER_32, AT(acpi_slot), OPERATOR, 0, "slot number N, after which Linux names the NIC ensN", "Needs machine version 5", .by_default = "none",
     .most = UINT16_MAX, .word = "acpi-slot", .value = "N", .vmm_word = "acpi-slot"},
    {"place", SPEC_TEXT, AT(place), OPERATOR, 1, "PCI address, 00:01.0 to 00:1e.0", .by_default = "the current address, or a free one",
     .word = "place", .value = "00:NN.0", .example = "00:05.0", .filled_in = true},
    {"vlan", SPEC_NUMBER_32, AT(vlan), ADMIN, 1, "VLAN ID; its bridge is created on the host that runs the VM", "Frames are tagged on the uplinks of the bridge", .by_default = "none",
     .most = 4094, .word = "vlan", .value = "N"},
    {"cluster_ports", SPEC_FLAG, AT(cluster_ports), ADMIN, 2, "let cluster traffic pass, for a VM that routes between the hosts", .word = "cluster-ports"},
    {"ip", SPEC_TEXT, AT(ip), OPERATOR, 0, "static IPv4 address with its prefix length, or dhcp; set by cloud-init", "An address that another VM has on the same network is refused",
     .by_default = "DHCP on the first NIC, unless it has ip6", .word = "ip", .value = "CIDR", .example = "10.0.0.20/24"},
    {"gateway", SPEC_TEXT, AT(gateway), OPERATOR, 0, "IPv4 default gateway", "On one NIC only. It must be in the subnet of `ip`, unless that is a /32", .word = "gateway", .value = "IP", .example = "10.0.0.1"},
    {"ip6", SPEC_TEXT, AT(ip6), OPERATOR, 0, "static IPv6 address with its prefix length; set by cloud-init", .word = "ip6", .value = "CIDR", .example = "2001:db8::20/64"},
    {"gateway6", SPEC_TEXT, AT(gateway6), OPERATOR, 0, "IPv6 default gateway", "On one NIC only. It must be link-local or in the subnet of `ip6`, unless that is a /128", .word = "gateway6", .value = "IP", .example = "fe80::1"},
};
#undef AT

#define AT(member) offsetof(Drover__VmSpec, member)
static const struct spec_field vm_fields[] = {
    {"name", SPEC_TEXT, AT(name), OPERATOR, 0, "lowercase letters, digits and hyphens", .word = NULL},
    {"memory", SPEC_SIZE, AT(memory_bytes), OPERATOR, 0, "memory size, such as 512M or 4G", "16M to 16T, a multiple of 4K", .required = true, .word = "memory", .value = "SIZE",
     .example = "512M"},
    {"cpus", SPEC_NUMBER_32, AT(cpus), OPERATOR, 0, "number of vCPUs, 1 to " TEXT(LIMIT_VCPUS), .by_default = "1", .least = 1, .most = LIMIT_VCPUS, .fallback = 1, .word = "cpus", .value = "N"},
    {"next_memory", SPEC_SIZE, AT(next_memory_bytes), OPERATOR, 0, "new memory size, applied at the next start; the VM keeps running", "After a failover the VM starts with its previous size",
     .by_default = "unchanged", .at_once = true, .word = "next-memory", .value = "SIZE", .example = "4G"},
    {"next_cpus", SPEC_NUMBER_32, AT(next_cpus), OPERATOR, 0, "new number of vCPUs, applied at the next start; the VM keeps running", .by_default = "unchanged", .most = LIMIT_VCPUS, .at_once = true, .word = "next-cpus", .value = "N"},
    {"kernel", SPEC_TEXT, AT(kernel), ADMIN, 0, "a Linux bzImage, or an ELF file with a PVH entry", "Specify either kernel or firmware. Operators can specify only cluster images",
     .word = "kernel", .value = "FILE", .vmm_word = "kernel"},
    {"initrd", SPEC_TEXT, AT(initrd), ADMIN, 0, "initial RAM disk for the kernel", "Operators can specify only cluster images", .word = "initrd", .value = "FILE", .vmm_word = "initrd"},
    {"cmdline", SPEC_TEXT, AT(cmdline), OPERATOR, 0, "kernel arguments, such as \"console=ttyS0 root=/dev/vda\"",
     .most = 2047, .joint = " ", .word = "cmdline", .value = "TEXT", .vmm_word = "cmdline"},
    {"firmware", SPEC_TEXT, AT(firmware), ADMIN, 0, "boot from disk with SeaBIOS (Debian package seabios), OVMF (ovmf), or a firmware image file",
     "Operators can specify only bios or uefi", .word = "firmware", .value = "bios|uefi|FILE", .vmm_word = "firmware"},
    {"vars", SPEC_TEXT, AT(vars), ADMIN, 0, "file or block device for the UEFI variables, created if missing", .by_default = "next to the first disk",
     .filled_in = true, .word = "vars", .value = "FILE", .vmm_word = "vars"},
    {"secure_boot", SPEC_FLAG, AT(secure_boot), OPERATOR, 0, "enable Secure Boot with Microsoft's certificates, for Windows and the major Linux distributions",
     "Requires firmware uefi. Suspend BitLocker before you change it", .word = "secure-boot", .undo = "no-secure-boot"},
    {"secure_boot_keys", SPEC_TEXT, AT(secure_boot_keys), OPERATOR, 0, "Microsoft's Secure Boot certificates, applied at the next start. The 2023 set includes the 2011 set",
     "Suspend BitLocker before you change them: see `drover vm certificates`", .by_default = "unchanged; a new VM has the 2023 set", .word = "secure-boot-keys", .value = "2011|2023"},
    {"tpm", SPEC_FLAG, AT(tpm), OPERATOR, 0, "add a TPM 2.0, for Windows 11 and BitLocker", "Requires firmware uefi", .word = "tpm", .undo = "no-tpm"},
    {"tpm_id", SPEC_TEXT, AT(tpm_id), OPERATOR, 0, "identity of the TPM. With a new ID, as in a clone, the TPM is empty and BitLocker asks for its recovery key",
     .by_default = "generated when the VM is created", .filled_in = true, .word = "tpm-id", .value = "WORD", .example = "second"},
    {"uuid", SPEC_TEXT, AT(uuid), OPERATOR, 0, "SMBIOS UUID, by which the guest and its licenses identify the machine", "Requires a firmware", .by_default = "generated when the VM is created or cloned",
     .filled_in = true, .word = "uuid", .value = "UUID", .example = "3d0c1a5e-8f2b-4b6e-9d37-5a1f0c9e2b44"},
    {"smbios", SPEC_TEXT, AT(smbios), OPERATOR, 0, "SMBIOS string that licenses may check, such as manufacturer, product, serial or oem",
     "For several strings, use one line per string. Requires a firmware and machine version 5. A clone keeps all but the serial numbers and asset tags",
     .joint = "\n", .word = "smbios", .value = "KEY=VALUE", .example = "serial=4XK2P93"},
    {"cpu_model", SPEC_TEXT, AT(cpu_model), OPERATOR, 0, "CPU model, for live migration between different hosts", .by_default = "the features that all hosts with the same CPU vendor share when the VM starts",
     .word = "cpu-model", .value = "x86-64-v2|x86-64-v3|x86-64-v4|host", .vmm_word = "cpu"},
    {"cpu_weight", SPEC_NUMBER_32, AT(cpu_weight), OPERATOR, 0, "relative CPU share on a busy host, 1 to 10000", .by_default = "100", .implied = "100",
     .most = 10000, .limit = true, .word = "cpu-weight", .value = "N", .vmm_word = "cpu-weight"},
    {"cpu_quota", SPEC_NUMBER_32, AT(cpu_quota), OPERATOR, 0, "CPU limit, in percent of one host CPU", .by_default = "no limit",
     .most = 100 * LIMIT_VCPUS, .limit = true, .word = "cpu-quota", .value = "N", .vmm_word = "cpu-quota"},
    {"cpu_affinity", SPEC_TEXT, AT(cpu_affinity), ADMIN, 0, "run only on these host CPUs, such as 0-3,8", .joint = ",",
     .word = "cpu-affinity", .value = "LIST", .example = "0-3,8", .vmm_word = "cpu-affinity"},
    {"start_order", SPEC_NUMBER_32, AT(start_order), OPERATOR, 1, "1 to 1000: when many VMs start at once, as after a power failure, the lowest number starts first",
     "Later VMs wait until each earlier VM is ready, as shown by its `ready_port`, or else by its guest agent if it has one. They wait at most five minutes per start order", .by_default = "after all others",
     .most = 1000, .at_once = true, .word = "start-order", .value = "N"},
    {"ha_priority", SPEC_NUMBER_32, AT(ha_priority), OPERATOR, 3, "1 to 1000: when a failover or a drain lacks capacity for all VMs, the lowest number is placed first",
     .by_default = "its start order", .most = 1000, .at_once = true, .word = "ha-priority", .value = "N"},
    {"ready_port", SPEC_NUMBER_32, AT(ready_port), OPERATOR, 2, "TCP port that accepts connections once the VM's service is ready; VMs with a higher start order wait for it",
     .by_default = "wait for the guest agent, if there is one", .most = UINT16_MAX, .at_once = true, .word = "ready-port", .value = "PORT"},
    {"description", SPEC_TEXT, AT(description), OPERATOR, 0, "notes, such as the VM's purpose and owner: one or more lines of text", .most = LIMIT_DESCRIPTION_SIZE - 1, .at_once = true,
     .word = "description", .value = "TEXT"},
    {"tags", SPEC_TEXT, AT(tags), OPERATOR, 0, "tags for filtering: `drover vm list --tag TAG`", "Lowercase letters, digits and hyphens. At most 16 tags", .joint = ",", .at_once = true,
     .unordered = true, .word = "tags", .value = "TAG[,TAG]...", .example = "web,customer-a"},
    {"no_backup", SPEC_FLAG, AT(no_backup), OPERATOR, 1, "exclude from nightly backups", .at_once = true, .word = "no-backup", .undo = "backup"},
    {"no_balance", SPEC_FLAG, AT(no_balance), OPERATOR, 4, "exclude from load balancing", "Drains, evacuations and failovers still apply", .at_once = true, .word = "no-balance", .undo = "balance"},
    {"no_snapshots", SPEC_FLAG, AT(no_snapshots), OPERATOR, 1, "exclude from automatic snapshots", .at_once = true, .word = "no-snapshots", .undo = "snapshots"},
    {"no_standby", SPEC_FLAG, AT(no_standby), ADMIN, 2, "exclude from replication to the DR site", .at_once = true, .word = "no-standby", .undo = "standby"},
    {"protected", SPEC_FLAG, AT(protected_), OPERATOR, 2, "prevent deletion of the VM and its disks", .at_once = true, .word = "protected", .undo = "unprotected"},
    {"machine", SPEC_NUMBER_32, AT(machine), OPERATOR, 1, "machine version (the set of virtual devices), from the next start", .by_default = "unchanged, or the newest for a new VM",
     .most = MACHINE_NEWEST, .word = "machine", .value = "N"},
    {"huge_pages", SPEC_FLAG, AT(huge_pages), OPERATOR, 0, "use huge pages that the host has reserved", .word = "huge-pages", .vmm_word = "huge-pages"},
    {"mergeable", SPEC_FLAG, AT(mergeable), OPERATOR, 0, "share identical pages between VMs (KSM); requires raw disks", .word = "mergeable", .vmm_word = "mergeable"},
    {"prealloc", SPEC_FLAG, AT(prealloc), OPERATOR, 0, "allocate all memory at start", .word = "prealloc", .vmm_word = "prealloc"},
    {"hyperv", SPEC_FLAG, AT(hyperv), OPERATOR, 1, "provide Hyper-V clocks and timers instead of KVM's, for Windows", .word = "hyperv", .undo = "no-hyperv", .vmm_word = "hyperv"},
    {"clock", SPEC_TEXT, AT(clock), OPERATOR, 2, "initial time of the real-time clock; use local for Windows",
     "If the guest sets the clock, the offset persists across shutdowns, failovers and restores. local is the time zone of the host on which the VM first starts",
     .by_default = "utc", .implied = "utc", .word = "clock", .value = "utc|local"},
    {"stop_timeout", SPEC_NUMBER_32, AT(stop_timeout), OPERATOR, 2, "time allowed for a graceful shutdown before the VM is powered off",
     "In seconds, up to one day. Windows installs updates during shutdown. A guest that does not respond to the power button gets 60 s", .by_default = TEXT(LIMIT_STOP_S), .implied = TEXT(LIMIT_STOP_S),
     .most = 86400, .at_once = true, .word = "stop-timeout", .value = "SECONDS"},
    {"vsock_cid", SPEC_NUMBER_32, AT(vsock_cid), ADMIN, 0, "add a vsock device with this CID, 3 or higher", .by_default = "none",
     .most = UINT32_MAX - 1, .word = "vsock", .value = "CID"},
    {"on_panic", SPEC_TEXT, AT(on_panic), OPERATOR, 0, "action after a guest kernel panic",
     "stop: end the VMM; while the desired state is running, the VM restarts after 1 s, and the delay doubles up to 32 s if it crashes again soon. reset: reboot immediately. pause: keep the VM paused with its memory intact, also across migrations, until it is stopped, or paused and resumed. ignore: only log the event vm.panicked",
     .by_default = "stop", .implied = "stop", .word = "on-panic", .value = "stop|reset|pause|ignore", .vmm_word = "on-panic"},
    {"watchdog", SPEC_TEXT, AT(watchdog), OPERATOR, 0, "add a watchdog device, which resets a guest that has armed it and stops feeding it",
     "At most three times an hour. on needs machine version 4. A new VM gets `default`: on, unless it is for Windows or has an older machine version",
     .by_default = "on for a new VM that is not for Windows",
     .implied = "off", .filled_in = true, .word = "watchdog", .value = "on|off", .unsaid = "default", .vmm_word = "watchdog"},
    {"heartbeat", SPEC_NUMBER_32, AT(heartbeat), OPERATOR, 0, "reset the guest after this long without a guest agent reply and without disk or network I/O",
     "In seconds, 30 to 3600. Needs machine version 4", .by_default = "never",
     .most = MACHINE_HEARTBEAT_S_MAX, .word = "heartbeat", .value = "SECONDS", .vmm_word = "heartbeat"},
    {"screen", SPEC_TEXT, AT(screen), OPERATOR, 1, "a display with keyboard and mouse", .by_default = "on for a new VM that boots from firmware and has at least 64M of memory",
     .implied = "off", .filled_in = true, .word = "screen", .value = "on|off"},
    {"usb", SPEC_TEXT, AT(usb), ADMIN, 0, "pass through a USB device from any host: see `drover usb list`",
     "At most 8. The device stays attached when the VM migrates. A VM that was started without USB devices needs a restart for the first one", .joint = ",", .at_once = true,
     .word = "usb", .value = "HOST:PORT[,HOST:PORT]...", .example = "n1:2-1.4"},
    {"apart_from", SPEC_TEXT, AT(apart_from), OPERATOR, 1, "run on a different host than these VMs, whenever possible",
     "The rule also applies to the named VMs. A violated rule is repaired by live migration, and never keeps a VM from running",
     .joint = ",", .at_once = true, .unordered = true, .word = "apart-from", .value = "VM[,VM]..."},
    {"together_with", SPEC_TEXT, AT(together_with), OPERATOR, 1, "run on the same host as these VMs, whenever possible", .joint = ",", .at_once = true,
     .unordered = true, .word = "together-with", .value = "VM[,VM]..."},
    {"hosts", SPEC_TEXT, AT(hosts), OPERATOR, 1, "run only on these hosts, even if the VM then cannot start", .joint = ",", .at_once = true, .unordered = true, .word = "hosts", .value = "HOST[,HOST]..."},
    {"not_hosts", SPEC_TEXT, AT(not_hosts), OPERATOR, 1, "never run on these hosts, even if the VM then cannot start", .joint = ",", .at_once = true, .unordered = true, .word = "not-hosts", .value = "HOST[,HOST]..."},
    {"ssh_keys", SPEC_TEXT, AT(ssh_keys), OPERATOR, 1, "SSH public key for logging in to a cloud image", "For several keys, use one line per key",
     .joint = "\n", .word = "ssh-key", .value = "FILE", .from_file = true},
    {"user", SPEC_TEXT, AT(user), OPERATOR, 1, "guest user for whom the SSH keys are installed", .by_default = "the image's default user", .word = "user", .value = "NAME"},
    {"user_data", SPEC_TEXT, AT(user_data), OPERATOR, 1, "cloud-init user data", "At most 16 KiB", .word = "user-data", .value = "FILE", .from_file = true},
    {"dns", SPEC_TEXT, AT(dns), OPERATOR, 0, "name servers of a guest with a static IP address", .joint = ",", .word = "dns", .value = "IP[,IP]...", .example = "10.0.0.1"},
    {"dns_search", SPEC_TEXT, AT(dns_search), OPERATOR, 0, "search domains of a guest with a static IP address", .joint = ",", .word = "dns-search", .value = "DOMAIN[,DOMAIN]...", .example = "example.org"},
    {"instance_id", SPEC_TEXT, AT(instance_id), OPERATOR, 1, "ID by which cloud-init recognizes a guest that it has already configured", .by_default = "generated when the VM is created", .filled_in = true},
    {"container", SPEC_FLAG, AT(container), OPERATOR, 0, "a system container on the host's kernel, instead of a virtual machine", "Cannot be changed after creation", .word = NULL},
    {"init", SPEC_TEXT, AT(init), OPERATOR, 0, "a container's first process, with its arguments", "Quotes and backslashes work as in a shell; nothing is expanded",
     .by_default = "the command of the OCI image, or /sbin/init", .most = CONTAINER_INIT_SIZE - 1, .word = "init", .value = "COMMAND", .example = "/usr/sbin/dnsmasq -k"},
    {"env", SPEC_TEXT, AT(env), OPERATOR, 0, "environment variable of a container's first process", "For several variables, use one line per variable",
     .most = CONTAINER_ENV_SIZE - 1, .joint = "\n", .word = "env", .value = "NAME=VALUE", .example = "TZ=Europe/Berlin"},
    {"host_paths", SPEC_TEXT, AT(host_paths), ADMIN, 0, "mount a directory of the host in a container",
     "At most 16. The directory must exist on every host that may run the container. It is not replicated or backed up",
     .joint = ",", .word = "host-path", .value = "DIR:PATH[:ro]", .example = "/srv/media:/media:ro"},
    {"devices", SPEC_TEXT, AT(devices), ADMIN, 0, "allow a container to use a character device of the host", "At most 16. The device must exist on every host that may run the container",
     .joint = ",", .word = "device", .value = "DEVICE", .example = "/dev/net/tun"},
    {"no_restart", SPEC_FLAG, AT(no_restart), OPERATOR, 0, "never migrate a container, because a migration restarts it", "While the container runs, its host cannot be drained or updated. Failover is not affected",
     .at_once = true, .word = "no-restart", .undo = "allow-restart"},
    {"ha", SPEC_FLAG, AT(ha), OPERATOR, 0, "high availability: restart the VM on another host if its host fails. The VM freezes while its host is cut off from quorum", .fallback = true, .word = "ha", .undo = "no-ha"},
};
#undef AT
/* clang-format on */

struct spec_table spec_disk(void)
{
    return (struct spec_table){disk_fields, COUNT(disk_fields)};
}

struct spec_table spec_vm(void)
{
    return (struct spec_table){vm_fields, COUNT(vm_fields)};
}

struct spec_table spec_nic(void)
{
    return (struct spec_table){nic_fields, COUNT(nic_fields)};
}

const char *spec_text(const void *message, const struct spec_field *field)
{
    const char *text = *(char *const *)((const char *)message + field->offset);
    return text != NULL ? text : "";
}

uint64_t spec_number(const void *message, const struct spec_field *field)
{
    const void *at = (const char *)message + field->offset;
    switch (field->kind) {
    case SPEC_FLAG:
        return *(const protobuf_c_boolean *)at != 0;
    case SPEC_NUMBER_32:
        return *(const uint32_t *)at;
    default:
        return *(const uint64_t *)at;
    }
}

void spec_number_set(void *message, const struct spec_field *field, uint64_t value)
{
    void *at = (char *)message + field->offset;
    switch (field->kind) {
    case SPEC_FLAG:
        *(protobuf_c_boolean *)at = value != 0;
        break;
    case SPEC_NUMBER_32:
        *(uint32_t *)at = (uint32_t)value;
        break;
    default:
        *(uint64_t *)at = value;
        break;
    }
}

uint32_t spec_level(struct spec_table table, const void *message)
{
    uint32_t level = 0;
    for (size_t i = 0; i < table.count; i++) {
        const struct spec_field *field = &table.fields[i];
        bool is_set =
            field->kind == SPEC_TEXT ? spec_text(message, field)[0] != '\0' : spec_number(message, field) != 0;
        level = is_set && field->level > level ? field->level : level;
    }
    return level;
}

const char *spec_disk_named(const char *path)
{
    static const char *const formats[] = {"qcow2", "vmdk", "vdi", "vhdx"};
    const char *end = strrchr(path, '.');
    for (size_t i = 0; end != NULL && i < COUNT(formats); i++) {
        if (strcasecmp(end + 1, formats[i]) == 0) {
            return formats[i];
        }
    }
    return NULL;
}

void spec_usage(struct spec_table table, bool vmm, char *ret_text, size_t size)
{
    size_t used = 0;
    ret_text[0] = '\0';
    for (size_t i = 0; i < table.count && used < size; i++) {
        const char *word = vmm ? table.fields[i].vmm_word : table.fields[i].word;
        const char *value = table.fields[i].value;
        if (word != NULL) {
            used += (size_t)snprintf(ret_text + used, size - used, "[,%s%s%s]", word, value != NULL ? "=" : "",
                                     value != NULL ? value : "");
        }
    }
}

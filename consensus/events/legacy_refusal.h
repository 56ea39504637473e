/* SPDX-License-Identifier: Apache-2.0 */
/*
 * FROZEN: NEVER REWORD. The refusals that can end up in the replicated state.
 * Hosts of different releases apply one log and must arrive at the same bytes; tests/tree/test_frozen_texts pins them.
 *
 * Some handlers run a check or another handler, accept the command although that refuses, and store the refusal.
 * They set `stored` in their struct error, or `stores_refusal` in the step. Below cluster level 4, they store these
 * twins of refusal_catalog.h. The phrases that stand for a conversion are stored at every level, as arguments.
 */
#ifndef DROVER_CONSENSUS_EVENTS_LEGACY_REFUSAL_H
#define DROVER_CONSENSUS_EVENTS_LEGACY_REFUSAL_H

/* clang-format off */
#define LEGACY_REFUSAL_BOOT_SOURCE_MISSING \
    "VM '%s' needs either a kernel or a firmware to boot from: give one of the two (--kernel, --firmware)"
#define LEGACY_REFUSAL_KERNEL_PATH_INVALID "kernel '%s': give an absolute path without '.' or '..'"
#define LEGACY_REFUSAL_FIRMWARE_INVALID "firmware '%s': give 'bios', 'uefi' or an absolute path"
#define LEGACY_REFUSAL_VARS_MISSING \
    "VM '%s' boots by UEFI and has no disk that is a file: name a file or a block device for its variables (vars), " \
    "the same on every host"
#define LEGACY_REFUSAL_KERNEL_OPTIONS_WITH_FIRMWARE "initrd and cmdline go with a kernel: VM '%s' boots from a firmware"
#define LEGACY_REFUSAL_INITRD_PATH_INVALID "initrd '%s': give an absolute path without '.' or '..'"
#define LEGACY_REFUSAL_CMDLINE_TOO_LONG "the kernel's command line is longer than %d bytes: shorten it"
#define LEGACY_REFUSAL_CMDLINE_NOT_TEXT \
    "the kernel's command line has control characters or broken UTF-8: give one line of text"
#define LEGACY_REFUSAL_NIC_LIMIT "VM '%s' has %zu NICs: at most %d are possible"
#define LEGACY_REFUSAL_MAC_INVALID \
    "MAC '%.40s': give a unicast address in lower case, such as 52:54:00:12:34:56, or none to have one made"
#define LEGACY_REFUSAL_BRIDGE_INVALID "bridge '%.40s': give the name of a bridge of the hosts (at most %d characters)"
#define LEGACY_REFUSAL_MAC_DUPLICATE "two NICs of VM '%s{vm}' have the MAC %s{mac}: change one"
#define LEGACY_REFUSAL_VM_DISK_LIMIT "VM '%s' has %zu disks: at most %d are possible"
#define LEGACY_REFUSAL_SATA_DISK_LIMIT \
    "VM '%s' has more than %d SATA disks and CD-ROM drives: take some out, or leave out bus"
#define LEGACY_REFUSAL_CDROM_LIMIT "VM '%s' has more than %d CD-ROM drives: take some out"
#define LEGACY_REFUSAL_VARS_IS_DISK "'%s' is both a disk and vars: give vars a file of its own"
#define LEGACY_REFUSAL_DISK_DUPLICATE "disk '%s' is given twice: name each disk once"
#define LEGACY_REFUSAL_SPEC_MISSING "a VM without a description: send one"
#define LEGACY_REFUSAL_VM_NAME_INVALID \
    "VM name '%.70s': use 1 to 63 of a-z, 0-9 and '-', with a letter or digit at both ends"
#define LEGACY_REFUSAL_MEMORY_INVALID "memory of %llu bytes: give 1 MiB to 16 TiB, in whole pages of 4 KiB"
#define LEGACY_REFUSAL_CPUS_INVALID "%u CPUs: give 1 to %d"
#define LEGACY_REFUSAL_NAME_LIST_INVALID "%s '%.80s': give names with commas between them, such as a,b"
#define LEGACY_REFUSAL_VM_AFFINITY_CONFLICT "VM '%s' is in apart_from and in together_with: leave it out of one"
#define LEGACY_REFUSAL_HOST_AFFINITY_CONFLICT "host '%s' is in hosts and in not_hosts: leave it out of one"
#define LEGACY_REFUSAL_AFFINITY_HOST_NOT_FOUND "%s: there is no host '%s': 'drover node list' shows all"
#define LEGACY_REFUSAL_TAGS_INVALID \
    "tags '%.80s': give small letters, digits and '-', with commas between the tags, such as web,customer-a"
#define LEGACY_REFUSAL_TAG_DUPLICATE "tag '%s' is given twice: leave one out"
#define LEGACY_REFUSAL_TAG_LIMIT "%u tags are too many: give at most %d"
#define LEGACY_REFUSAL_DESCRIPTION_TOO_LONG "the description of VM '%s' is longer than %d bytes: shorten it"
#define LEGACY_REFUSAL_DESCRIPTION_NOT_TEXT \
    "the description of VM '%s' has control characters or broken UTF-8: give plain text"
#define LEGACY_REFUSAL_CPU_MODEL_INVALID "cpu_model '%.40s': give x86-64-v2, x86-64-v3, x86-64-v4 or host"
#define LEGACY_REFUSAL_CPU_WEIGHT_INVALID "cpu_weight %u: give 1 to 10000 (100 is usual)"
#define LEGACY_REFUSAL_CPU_QUOTA_INVALID "cpu_quota %u: %u CPUs never use more than %u: give less, or more CPUs"
#define LEGACY_REFUSAL_CPU_AFFINITY_INVALID "cpu_affinity '%.40s': give processors of the host such as 0-3,8"
#define LEGACY_REFUSAL_MERGEABLE_WITH_STORAGE_DAEMON \
    "mergeable and disk '%s' contradict each other: its storage daemon shares the guest's memory, and shared " \
    "memory is not merged; leave out mergeable, or use a raw disk"
#define LEGACY_REFUSAL_PCI_SLOT_INVALID \
    "place '%.20s': give a disk or a NIC a place of its own, from 00:01.0 to 00:1e.0, or leave it out (CD-ROM " \
    "drives have theirs)"
#define LEGACY_REFUSAL_ON_PANIC_INVALID "on_panic '%.40s': give stop, reset, pause or ignore"
#define LEGACY_REFUSAL_SCREEN_INVALID "screen '%.40s': give on or off"
#define LEGACY_REFUSAL_CLOCK_INVALID "clock '%.40s': give utc, or local for Windows"
#define LEGACY_REFUSAL_STOP_TIMEOUT_INVALID "stop_timeout %u: give up to %u seconds"
#define LEGACY_REFUSAL_MEMORY_TOO_SMALL_FOR_SCREEN "a screen takes 16M of the memory: give 64M or more, or screen off"
#define LEGACY_REFUSAL_MACHINE_TOO_OLD "machine %u has no %s: give %u, or leave these out"
#define LEGACY_REFUSAL_MACHINE_TOO_OLD_PART "firmware, CD-ROM drive, vsock, panic device, SATA disk or hyperv"
#define LEGACY_REFUSAL_MACHINE_TOO_OLD_PART_2 "SATA disks or hyperv"
#define LEGACY_REFUSAL_HUGE_PAGES_WITH_MERGEABLE \
    "huge_pages and mergeable contradict each other: huge pages are never merged; choose one"
#define LEGACY_REFUSAL_PREALLOC_WITH_MERGEABLE \
    "prealloc and mergeable contradict each other: one takes all memory, the other saves it; choose one"
#define LEGACY_REFUSAL_MEMORY_NOT_IN_HUGE_PAGES "huge_pages: give memory in whole pages of 2 MiB"
#define LEGACY_REFUSAL_VSOCK_CID_INVALID "vsock_cid %u: give 3 to 4294967294"
#define LEGACY_REFUSAL_VARS_WITH_BIOS "vars goes with UEFI: firmware 'bios' keeps no variables"
#define LEGACY_REFUSAL_VARS_WITH_KERNEL "vars goes with a firmware: VM '%s' boots a kernel"
#define LEGACY_REFUSAL_OPTION_NEEDS_UEFI "%s goes with UEFI: give firmware uefi"
#define LEGACY_REFUSAL_SECURE_BOOT_KEYS_INVALID "secure_boot_keys '%.40s': give 2011 or 2023"
#define LEGACY_REFUSAL_SECURE_BOOT_KEYS_WITHOUT_SECURE_BOOT \
    "secure_boot_keys goes with secure_boot, which VM '%s' has not"
#define LEGACY_REFUSAL_TPM_ID_INVALID "tpm_id: give 1 to %d letters, digits, '.', '_', '-'"
#define LEGACY_REFUSAL_UUID_INVALID "uuid '%.40s': give one such as 3d0c1a5e-8f2b-4b6e-9d37-5a1f0c9e2b44"
#define LEGACY_REFUSAL_VARS_PATH_INVALID "vars '%s': give an absolute path without '.' or '..'"
#define LEGACY_REFUSAL_DISK_BUS_INVALID "disk '%s': bus '%.20s': give virtio or sata"
#define LEGACY_REFUSAL_SATA_OPTIONS_INVALID \
    "disk '%s': bus sata is for disks that are written, with one queue: leave it out (CD-ROM drives are on SATA " \
    "anyway), or leave out readonly and queues"
#define LEGACY_REFUSAL_DISK_QUEUES_INVALID "disk '%s' has %u queues for %u CPUs: give at most one each"
#define LEGACY_REFUSAL_DISK_IOPS_INVALID "disk '%s': iops %llu is too few to work with: give %d or more"
#define LEGACY_REFUSAL_DISK_BANDWIDTH_INVALID "disk '%s': bandwidth is bytes a second: give 64K or more"
#define LEGACY_REFUSAL_DISK_SECTOR_INVALID "disk '%s': sector %u: give 512 or 4096 (none for a CD-ROM)"
#define LEGACY_REFUSAL_DISK_BOOT_INVALID "disk '%s': boot %u: give 1 to %d"
#define LEGACY_REFUSAL_DISK_NEXT_BOOT_INVALID "disk '%s': next_boot %u: give 1 to %d"
#define LEGACY_REFUSAL_DISK_PATH_INVALID \
    "disk '%s': give an absolute path without '.', '..' or '//', or nbd://HOST:PORT/NAME"
#define LEGACY_REFUSAL_DISK_PATH_HAS_COMMA "disk '%s': commas are not possible in a disk's path: rename it"
#define LEGACY_REFUSAL_DISK_FORMAT_INVALID "disk '%s': format '%.20s': give raw, qcow2, luks, vmdk, vdi or vhdx"
#define LEGACY_REFUSAL_DISK_SERIAL_INVALID "disk '%s': a serial has 1 to 20 letters, digits, '.', '_', '-'"
#define LEGACY_REFUSAL_DISK_KEY_FILE_MISSING "disk '%s' is encrypted: name the file with its key (key_file)"
#define LEGACY_REFUSAL_DISK_KEY_FILE_INVALID "disk '%s': key_file '%.100s': give an absolute path without commas"
#define LEGACY_REFUSAL_CDROM_OPTIONS_INVALID "disk '%s' is a CD-ROM: give path and boot only"
#define LEGACY_REFUSAL_NIC_QUEUES_INVALID "a NIC of VM '%s' has %u queues for %u CPUs: give at most one each"
#define LEGACY_REFUSAL_MTU_INVALID "mtu %u: give %u to %u"
#define LEGACY_REFUSAL_NIC_BANDWIDTH_INVALID "a NIC's bandwidth is bytes a second: give 8K or more"
#define LEGACY_REFUSAL_VLAN_INVALID "vlan %u: give 1 to %u"
#define LEGACY_REFUSAL_NIC_BOOT_INVALID "boot %u of a NIC: give 1 to %d"
#define LEGACY_REFUSAL_NIC_NEXT_BOOT_INVALID "next_boot %u of a NIC: give 1 to %d"
#define LEGACY_REFUSAL_NIC_MODEL_INVALID "model '%.20s' of a NIC: give virtio or e1000e"
#define LEGACY_REFUSAL_E1000E_OPTIONS_INVALID \
    "a NIC with model e1000e has one queue, no MTU of its own and no vhost: leave these out"
#define LEGACY_REFUSAL_OFFLOAD_INVALID "offload '%.20s': give on or off"
#define LEGACY_REFUSAL_VHOST_INVALID "vhost '%.20s': give on, off or auto"
#define LEGACY_REFUSAL_USB_INVALID "usb '%.80s': give HOST:PORT such as n1:2-1.4, as 'drover usb list' shows them"
#define LEGACY_REFUSAL_USB_DUPLICATE "usb: %s is there twice: leave out one"
#define LEGACY_REFUSAL_USB_LIMIT "usb: a VM has at most %d of them"
#define LEGACY_REFUSAL_USB_HOST_NOT_FOUND "usb: there is no host '%s': 'drover usb list' shows what is plugged in where"
#define LEGACY_REFUSAL_USB_IN_USE "usb: VM '%s' has %s: take it away from there first"
#define LEGACY_REFUSAL_CLOUD_INIT_TOO_LONG "%s: is longer than %d bytes: shorten it"
#define LEGACY_REFUSAL_CLOUD_INIT_NOT_TEXT "%s: has control characters or broken UTF-8: give plain text"
#define LEGACY_REFUSAL_SSH_KEY_INVALID \
    "ssh_keys: '%.*s' is no public key: give lines such as 'ssh-ed25519 AAAA... me' (the file that ends with .pub)"
#define LEGACY_REFUSAL_CLOUD_INIT_USER_INVALID \
    "user '%.40s': give a name of 1 to 32 of a-z, 0-9, '_' and '-', and not root"
#define LEGACY_REFUSAL_INSTANCE_ID_INVALID "instance_id '%.40s': give 1 to %d letters, digits, '.', '_', '-'"
#define LEGACY_REFUSAL_CLOUD_INIT_DISK_LIMIT "VM '%s' has %zu disks: ssh_keys, user and user_data need one more"
#define LEGACY_REFUSAL_VM_EXISTS \
    "there is a VM '%s' already: choose another name, or delete that one first (drover vm delete %s)"
#define LEGACY_REFUSAL_DISK_IN_USE \
    "disk '%s{disk}' belongs to VM '%s{vm}': use another disk, or make it read-only in both"
#define LEGACY_REFUSAL_MAC_IN_USE "MAC %s belongs to VM '%s': give another, or none to have one made"
#define LEGACY_REFUSAL_STANDBY_DISKS_MISMATCH "its disks are not those of its description"
#define LEGACY_REFUSAL_STANDBY_DISK_MISSING "a disk of it is missing"
#define LEGACY_REFUSAL_STANDBY_SPEC_INVALID "its description makes no sense"
#define LEGACY_REFUSAL_STANDBY_NEEDS_NEWER_RELEASE "it has devices of a newer release: update this site"
#define LEGACY_REFUSAL_STANDBY_BOOTS_HOST_FILE \
    "it boots from a file of its host's: make an image of that ('drover image add')"
#define LEGACY_REFUSAL_VM_NOT_FOUND "there is no VM number %llu: see 'drover vm list'"
#define LEGACY_REFUSAL_VM_HAS_NO_WRITABLE_DISK \
    "VM '%s' has no disk that it writes to, so there is nothing to save: 'drover vm set %s --disk 20G' gives it one"
#define LEGACY_REFUSAL_VM_HAS_NO_REPLICATED_DISK \
    "VM '%s' has no disk of the cluster's: take a snapshot on the storage that its disks are on, or back it up " \
    "('drover backup now %s')"
#define LEGACY_REFUSAL_SNAPSHOT_IN_PROGRESS "snapshot '%s' of disk '%s' is being taken: wait for it"
#define LEGACY_REFUSAL_SNAPSHOT_EXISTS \
    "disk '%s' has a snapshot '%s' already: choose another name, or delete that one first"
#define LEGACY_REFUSAL_SNAPSHOT_LIMIT "disk '%s' has %d snapshots, as many as it can: delete some first"
#define LEGACY_REFUSAL_NO_CURRENT_REPLICA \
    "no host that is up has a current copy of disk '%s'%s: see 'drover disk show %s'"
#define LEGACY_REFUSAL_NO_CURRENT_REPLICA_PART " and the VM's other disks"
#define LEGACY_REFUSAL_NAME_INVALID \
    "snapshot name '%.70s': use 1 to 63 of a-z, 0-9 and '-', with a letter or digit at both ends"
#define LEGACY_REFUSAL_SNAPSHOT_UID_INVALID "a new snapshot needs a uid of 16 hex digits"
#define LEGACY_REFUSAL_VM_MIGRATING "VM '%s' is being migrated: try again when it has arrived"
#define LEGACY_REFUSAL_SNAPSHOT_NOT_FOUND "there is no snapshot number %llu (any more)"
#define LEGACY_REFUSAL_SNAPSHOT_HOSTS_DOWN \
    "no host that has snapshot '%s' of disk '%s' is up: start one of them ('drover disk snapshots %s')"
#define LEGACY_REFUSAL_ROLLBACK_WOULD_LOSE_DATA \
    "what VM '%s' has written since would be lost: take a snapshot of it first, while it is stopped"
#define LEGACY_REFUSAL_ROLLBACK_VOLUMES_MISSING "VM '%s{vm}' needs names for more new volumes"
#define LEGACY_REFUSAL_SNAPSHOT_NOT_FOUND_2 "VM '%s' has no such snapshot: see 'drover vm snapshots %s'"
#define LEGACY_REFUSAL_VM_RUNNING "VM '%s' runs: stop it first ('drover vm stop %s')"
#define LEGACY_REFUSAL_DISK_NOT_FOUND "there is no disk number %llu: see 'drover disk list'"
#define LEGACY_REFUSAL_DISK_NOT_FILLED "disk '%s' is still to be filled from %s: wait until it is"
#define LEGACY_REFUSAL_DISK_NOT_FILLED_PART "a backup"
#define LEGACY_REFUSAL_DISK_NOT_FILLED_PART_2 "where its VM is imported from"
#define LEGACY_REFUSAL_DISK_NOT_FILLED_PART_3 "what is sent to it"
#define LEGACY_REFUSAL_DISK_NOT_FILLED_PART_4 "an image"
#define LEGACY_REFUSAL_DISK_TASK_IN_PROGRESS \
    "disk '%s' is %s on host %s: wait until that has ended ('drover disk show %s')"
#define LEGACY_REFUSAL_DISK_TASK "being filled"
#define LEGACY_REFUSAL_DISK_TASK_2 "being restored"
#define LEGACY_REFUSAL_DISK_TASK_3 "being imported"
#define LEGACY_REFUSAL_DISK_TASK_4 "being exported"
#define LEGACY_REFUSAL_DISK_SIZE_INVALID "disk '%s' of %llu bytes: give 1 MiB to 256 TiB, in whole MiB"
#define LEGACY_REFUSAL_NAME_INVALID_2 \
    "disk name '%.70s': use 1 to 63 of a-z, 0-9 and '-', with a letter or digit at both ends"
#define LEGACY_REFUSAL_DISK_EXISTS \
    "there is a disk '%s' already: choose another name, or delete that one first (drover disk delete %s)"
#define LEGACY_REFUSAL_REPLICA_COUNT_INVALID "disk '%s': a disk has one or two copies, and no more hosts than copies"
#define LEGACY_REFUSAL_DISK_LIMIT "the cluster has as many disks as it can (%d): delete one first"
#define LEGACY_REFUSAL_DISK_IDENTITY_INVALID "a new disk needs a uid of 16 and a secret of 32 hex digits"
#define LEGACY_REFUSAL_DISK_UID_EXISTS "there is a disk with this uid already: try again"
#define LEGACY_REFUSAL_HOST_UNFIT_FOR_DISK "disk '%s' of %s can't be on host %s, which %s: choose another host"
#define LEGACY_REFUSAL_STORAGE_INSUFFICIENT "%s can keep disk '%s' of %s%s: %s"
#define LEGACY_REFUSAL_STORAGE_INSUFFICIENT_PART "no host"
#define LEGACY_REFUSAL_STORAGE_INSUFFICIENT_PART_2 "only one host"
#define LEGACY_REFUSAL_STORAGE_INSUFFICIENT_PART_3 " (one copy is enough with '--copies 1')"
#define LEGACY_REFUSAL_HOST_UNFIT "is a witness"
#define LEGACY_REFUSAL_HOST_UNFIT_2 "has a copy already"
#define LEGACY_REFUSAL_HOST_UNFIT_3 "is not up"
#define LEGACY_REFUSAL_HOST_UNFIT_4 "is being drained"
#define LEGACY_REFUSAL_HOST_UNFIT_5 "may not run the VM"
#define LEGACY_REFUSAL_HOST_UNFIT_6 "has not told yet what it can keep disks on"
#define LEGACY_REFUSAL_HOST_UNFIT_7 "has no storage for disks"
#define LEGACY_REFUSAL_HOST_UNFIT_8 "is not in this cluster"
#define LEGACY_REFUSAL_HOST_UNFIT_9 "says: %s"
#define LEGACY_REFUSAL_HOST_UNFIT_10 "has %s left"
#define LEGACY_REFUSAL_DESIRED_STATE_INVALID "a new VM is wanted running, paused or stopped: say which"
#define LEGACY_REFUSAL_VM_LIMIT "the cluster has as many VMs as it can (%zu): delete one first"
#define LEGACY_REFUSAL_VM_HAS_OWNER "VM '%s' belongs to host %s: look at the state again"
#define LEGACY_REFUSAL_VM_OWNER_CHANGED "VM '%s' has changed hands since this was decided: decide anew"
#define LEGACY_REFUSAL_VM_STOPPED "VM '%s' is wanted stopped: start it first ('drover vm start %s')"
#define LEGACY_REFUSAL_VM_MAY_BE_AT_OTHER_SITE "VM '%s' may be the other site's: see 'drover standby list'"
#define LEGACY_REFUSAL_HOST_NOT_FOUND "host number %llu is not in this cluster: see 'drover node list'"
#define LEGACY_REFUSAL_HOST_UNAVAILABLE "host '%s{host}' %s: choose another host"
#define LEGACY_REFUSAL_HOST_UNAVAILABLE_PART "is not up"
#define LEGACY_REFUSAL_HOST_UNAVAILABLE_PART_2 "is a witness and runs no VMs"
#define LEGACY_REFUSAL_HOST_UNAVAILABLE_PART_3 "is to be shut down"
#define LEGACY_REFUSAL_HOST_UNAVAILABLE_PART_4 "is being drained"
#define LEGACY_REFUSAL_HOST_NOT_ALLOWED \
    "VM '%s' may not run on host '%s', says its description: choose another host, or change its hosts and not_hosts"
#define LEGACY_REFUSAL_HOST_MEMORY_INSUFFICIENT \
    "VM '%s' needs %s of memory and host '%s' has %s left: choose another host, or stop a VM there"
#define LEGACY_REFUSAL_NO_CURRENT_REPLICA_2 \
    "host %s has no current copy of disk '%s' of VM '%s': choose a host that has one ('drover disk show %s')"
#define LEGACY_REFUSAL_RDMA_NOT_ALLOWED \
    "moves over RDMA are not encrypted, and not allowed here: 'drover cluster set allow-unencrypted-rdma on' " \
    "allows them"
#define LEGACY_REFUSAL_TRANSPORT_UNKNOWN "transport %u is unknown here: give tcp, rdma or auto"
#define LEGACY_REFUSAL_VM_MIGRATING_2 "VM '%s' is being moved already: wait for it, or cancel it"
#define LEGACY_REFUSAL_POSTCOPY_IN_PROGRESS \
    "memory of VM '%s' is still on its way from its last move: wait until it is there"
#define LEGACY_REFUSAL_VM_NOT_RUNNING "VM '%s{vm}' is not running: start it first ('drover vm start %s')"
#define LEGACY_REFUSAL_VM_OWNER_CHANGED_2 "VM '%s' has changed hands since this was asked: try again"
#define LEGACY_REFUSAL_VM_STOPPING "VM '%s' is being stopped: start it first"
#define LEGACY_REFUSAL_HOST_NOT_UP "host '%s', which has VM '%s', is not up: wait until it is back"
#define LEGACY_REFUSAL_VM_ALREADY_ON_HOST "VM '%s' is on host '%s' already: choose another host"
#define LEGACY_REFUSAL_WATCHDOG_INVALID \
    "watchdog '%.40s': give on or off"
#define LEGACY_REFUSAL_HEARTBEAT_INVALID \
    "heartbeat %u: give %u to %u seconds, or 0 for none"
#define LEGACY_REFUSAL_MACHINE_WITHOUT_WATCHDOG \
    "machine %u has no watchdog and no heartbeat: give %u, or watchdog off and heartbeat 0"
#define LEGACY_REFUSAL_IP_INVALID \
    "IP address '%.60s{address}': specify an %s address with its prefix length, such as %s"
#define LEGACY_REFUSAL_IP_RESERVED \
    "IP address %s{address} is a network, broadcast or reserved address: specify a host address"
#define LEGACY_REFUSAL_GATEWAY_INVALID \
    "gateway '%.60s{value}': specify the router's address without a prefix length, such as %s"
#define LEGACY_REFUSAL_GATEWAY_WITHOUT_IP \
    "gateway %s needs a static %s address on the same NIC: add one, or omit the gateway"
#define LEGACY_REFUSAL_GATEWAY_OUTSIDE_SUBNET \
    "gateway %s is outside the subnet of %s: correct one of them, or use /%u for an address with an on-link " \
    "gateway"
#define LEGACY_REFUSAL_GATEWAY_RESERVED \
    "gateway %s is the VM's own, the network or the broadcast address: specify the router's"
#define LEGACY_REFUSAL_IP_DUPLICATE "two NICs have the same IP address: give each NIC its own"
#define LEGACY_REFUSAL_GATEWAY_DUPLICATE \
    "two NICs have a default gateway: keep only the one that leads to the other networks"
#define LEGACY_REFUSAL_DNS_INVALID \
    "dns '%.60s{value}': specify IP addresses with commas between them, such as 10.0.0.1,10.0.0.2"
#define LEGACY_REFUSAL_DNS_SEARCH_INVALID \
    "dns_search '%.60s{value}': specify domains with commas between them, such as example.org"
#define LEGACY_REFUSAL_IP_USED_BY_VM \
    "VM '%s{vm}' already has the IP address %s{address}: choose another address, or change that VM's"
#define LEGACY_REFUSAL_IP_USED_BY_HOST "host '%s{host}' has the IP address %s{address}: choose another address"
#define LEGACY_REFUSAL_OPTION_NEEDS_CONTAINER \
    "VM '%s{vm}' cannot have the option '%s{option}', which is for containers only: omit it"
#define LEGACY_REFUSAL_OPTION_NEEDS_VM \
    "container '%s{vm}' cannot have the %soption '%s{option}', which is for VMs only: omit it, or use a VM"
#define LEGACY_REFUSAL_CONTAINER_MEMORY_INVALID "container '%s{vm}' has too little memory: specify at least 16M"
#define LEGACY_REFUSAL_MOUNT_DUPLICATE "container '%s{vm}' has two mounts at %.120s: choose another path for one"
#define LEGACY_REFUSAL_ROOT_DISK_MISSING "container '%s{vm}' has no disk for its root file system: add one (--disk 4G)"
#define LEGACY_REFUSAL_ROOT_DISK_INVALID \
    "the first disk of container '%s{vm}' is its writable root file system: omit its option '%s{option}'"
#define LEGACY_REFUSAL_MOUNT_INVALID \
    "disk %zu of container '%s{vm}' has no valid mount point: specify an absolute path outside /dev, /proc and " \
    "/sys, such as mount=/srv"
#define LEGACY_REFUSAL_HOST_PATHS_INVALID \
    "invalid host paths of container '%s{vm}': specify up to %u{limit} as DIR:PATH or DIR:PATH:ro, with absolute" \
    " paths, and PATH outside /dev, /proc and /sys"
#define LEGACY_REFUSAL_CONTAINER_DEVICES_INVALID \
    "invalid devices of container '%s{vm}': specify up to %u{limit} paths below /dev, such as /dev/net/tun"
#define LEGACY_REFUSAL_INIT_INVALID \
    "invalid init of container '%s{vm}': specify a command of at most %u{limit} bytes on one line, and close its" \
    " quotes"
#define LEGACY_REFUSAL_ENV_INVALID \
    "invalid environment of container '%s{vm}': specify NAME=VALUE on each line, and at most %u{limit} bytes in " \
    "total"
/* clang-format on */

#endif

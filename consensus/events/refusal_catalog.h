/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The refusals that can end up in the replicated state: (number, name, code, reason, field, format). The field and the
 * format are as in error_refuse_field(). The words may change at any time, but all else is stored and may not.
 * A TWIN also has a frozen wording in legacy_refusal.h, which it names while the two are equal. A new refusal is a ROW
 * with the next number.
 */
#ifndef DROVER_CONSENSUS_EVENTS_REFUSAL_CATALOG_H
#define DROVER_CONSENSUS_EVENTS_REFUSAL_CATALOG_H

#include "consensus/events/legacy_refusal.h"

/* clang-format off */
#define REFUSAL_CATALOG(TWIN, ROW) \
    TWIN(1, BOOT_SOURCE_MISSING, EBADINPUT, "boot_source_missing", "", \
        "VM '%s{vm}' needs either a kernel or a firmware to boot: specify exactly one (--kernel, --firmware)") \
    TWIN(2, KERNEL_PATH_INVALID, EBADINPUT, "kernel_path_invalid", "kernel", \
        "kernel '%s{value}': specify an absolute path without '.' or '..'") \
    TWIN(3, FIRMWARE_INVALID, EBADINPUT, "firmware_invalid", "firmware", \
        "firmware '%s{value}': specify 'bios', 'uefi' or an absolute path") \
    TWIN(4, VARS_MISSING, EBADINPUT, "vars_missing", "vars", \
        "VM '%s{vm}' boots with UEFI and has no file-backed disk: specify a file or block device for its UEFI " \
        "variables (vars) that has the same path on every host") \
    TWIN(5, KERNEL_OPTIONS_WITH_FIRMWARE, EBADINPUT, "kernel_options_with_firmware", "initrd,cmdline", \
        "initrd and cmdline require a kernel, but VM '%s{vm}' boots from firmware") \
    TWIN(6, INITRD_PATH_INVALID, EBADINPUT, "initrd_path_invalid", "initrd", \
        "initrd '%s{value}': specify an absolute path without '.' or '..'") \
    TWIN(7, CMDLINE_TOO_LONG, ELIMIT, "cmdline_too_long", "cmdline", \
        "the kernel command line exceeds %d{limit} bytes: shorten it") \
    TWIN(8, CMDLINE_NOT_TEXT, EBADINPUT, "cmdline_not_text", "cmdline", \
        "the kernel command line contains control characters or invalid UTF-8: use one line of text") \
    TWIN(9, NIC_LIMIT, ELIMIT, "nic_limit", "nics", \
        "VM '%s{vm}' has %zu{count} NICs: the limit is %d{limit}") \
    TWIN(10, MAC_INVALID, EBADINPUT, "mac_invalid", "nics[].mac", \
        "MAC '%.40s{mac}': specify a unicast address in lowercase, such as 52:54:00:12:34:56, or omit it to generate" \
        " one") \
    TWIN(11, BRIDGE_INVALID, EBADINPUT, "bridge_invalid", "nics[].bridge", \
        "bridge '%.40s{value}': specify the name of a bridge on the hosts (at most %d{limit} characters)") \
    TWIN(12, MAC_DUPLICATE, EBADINPUT, "mac_duplicate", "nics[].mac", LEGACY_REFUSAL_MAC_DUPLICATE) \
    TWIN(13, VM_DISK_LIMIT, ELIMIT, "vm_disk_limit", "disks", \
        "VM '%s{vm}' has %zu{count} disks: the limit is %d{limit}") \
    TWIN(14, SATA_DISK_LIMIT, ELIMIT, "sata_disk_limit", "disks", \
        "VM '%s{vm}' has more than %d{limit} SATA disks and CD-ROM drives: remove some, or omit bus") \
    TWIN(15, CDROM_LIMIT, ELIMIT, "cdrom_limit", "disks", \
        "VM '%s{vm}' has more than %d{limit} CD-ROM drives: remove some") \
    TWIN(16, VARS_IS_DISK, EBADINPUT, "vars_is_disk", "vars", \
        "'%s' is used both as a disk and as vars: use a separate file for vars") \
    TWIN(17, DISK_DUPLICATE, EBADINPUT, "disk_duplicate", "disks[].path", \
        "disk '%s{disk}' is specified twice: list each disk once") \
    TWIN(18, SPEC_MISSING, EMALFORMED, "spec_missing", "", \
        "the request contains no VM specification") \
    TWIN(19, VM_NAME_INVALID, EBADINPUT, "vm_name_invalid", "name", \
        "invalid VM name '%.70s{value}': use 1 to 63 of a-z, 0-9 and '-', starting and ending with a letter or digit") \
    TWIN(20, MEMORY_INVALID, EBADINPUT, "memory_invalid", "memory", \
        "invalid memory size (%llu bytes): specify 1 MiB to 16 TiB, as a multiple of 4 KiB") \
    TWIN(21, CPUS_INVALID, EBADINPUT, "cpus_invalid", "cpus", \
        "%u{value} CPUs: specify 1 to %d{limit}") \
    TWIN(22, NAME_LIST_INVALID, EBADINPUT, "name_list_invalid", "apart_from,together_with,hosts,not_hosts", \
        "%s '%.80s': specify lowercase names separated by commas, such as a,b") \
    TWIN(23, VM_AFFINITY_CONFLICT, EBADINPUT, "vm_affinity_conflict", "together_with", \
        "VM '%s{vm}' is in both apart_from and together_with: remove it from one") \
    TWIN(24, HOST_AFFINITY_CONFLICT, EBADINPUT, "host_affinity_conflict", "not_hosts", \
        "host '%s{host}' is in both hosts and not_hosts: remove it from one") \
    TWIN(25, AFFINITY_HOST_NOT_FOUND, ENOTFOUND, "affinity_host_not_found", "hosts,not_hosts", \
        "%s: host '%s{host}' does not exist: see 'drover node list'") \
    TWIN(26, TAGS_INVALID, EBADINPUT, "tags_invalid", "tags", \
        "tags '%.80s{value}': use lowercase letters, digits and '-', and separate tags with commas, such as " \
        "web,customer-a") \
    TWIN(27, TAG_DUPLICATE, EBADINPUT, "tag_duplicate", "tags", \
        "tag '%s{tag}' is specified twice: remove one") \
    TWIN(28, TAG_LIMIT, ELIMIT, "tag_limit", "tags", \
        "too many tags (%u): the limit is %d{limit}") \
    TWIN(29, DESCRIPTION_TOO_LONG, ELIMIT, "description_too_long", "description", \
        "the description of VM '%s{vm}' exceeds %d{limit} bytes: shorten it") \
    TWIN(30, DESCRIPTION_NOT_TEXT, EBADINPUT, "description_not_text", "description", \
        "the description of VM '%s{vm}' contains control characters or invalid UTF-8: use plain text") \
    TWIN(31, CPU_MODEL_INVALID, EBADINPUT, "cpu_model_invalid", "cpu_model", \
        "cpu_model '%.40s{value}': specify x86-64-v2, x86-64-v3, x86-64-v4 or host") \
    TWIN(32, CPU_WEIGHT_INVALID, EBADINPUT, "cpu_weight_invalid", "cpu_weight", \
        "cpu_weight %u{value}: specify 1 to 10000 (default: 100)") \
    TWIN(33, CPU_QUOTA_INVALID, EBADINPUT, "cpu_quota_invalid", "cpu_quota", \
        "cpu_quota %u{value}: the maximum for %u CPUs is %u: lower the quota, or add CPUs") \
    TWIN(34, CPU_AFFINITY_INVALID, EBADINPUT, "cpu_affinity_invalid", "cpu_affinity", \
        "cpu_affinity '%.40s{value}': specify host CPUs, such as 0-3,8") \
    TWIN(35, MERGEABLE_WITH_STORAGE_DAEMON, EBADINPUT, "mergeable_with_storage_daemon", "mergeable", \
        "mergeable conflicts with disk '%s{disk}': its storage daemon shares the guest's memory, which KSM then " \
        "cannot merge; omit mergeable, or use a raw disk") \
    TWIN(36, PCI_SLOT_INVALID, EBADINPUT, "pci_slot_invalid", "disks[].place,nics[].place", \
        "place '%.20s{value}': specify a unique PCI address from 00:01.0 to 00:1e.0, or omit it (CD-ROM drives have " \
        "fixed addresses)") \
    TWIN(37, ON_PANIC_INVALID, EBADINPUT, "on_panic_invalid", "on_panic", \
        "on_panic '%.40s{value}': specify stop, reset, pause or ignore") \
    TWIN(38, SCREEN_INVALID, EBADINPUT, "screen_invalid", "screen", \
        "screen '%.40s{value}': specify on or off") \
    TWIN(39, CLOCK_INVALID, EBADINPUT, "clock_invalid", "clock", \
        "clock '%.40s{value}': specify utc, or local for Windows") \
    TWIN(40, STOP_TIMEOUT_INVALID, EBADINPUT, "stop_timeout_invalid", "stop_timeout", \
        "stop_timeout %u{value}: specify at most %u{limit} seconds") \
    TWIN(41, MEMORY_TOO_SMALL_FOR_SCREEN, EBADINPUT, "memory_too_small_for_screen", "memory", \
        "a screen uses 16M of the memory: specify at least 64M, or set screen off") \
    TWIN(42, MACHINE_TOO_OLD, EBADINPUT, "machine_too_old", "machine", \
        "machine version %u has no %s: use version %u, or omit these") \
    TWIN(43, HUGE_PAGES_WITH_MERGEABLE, EBADINPUT, "huge_pages_with_mergeable", "mergeable", \
        "huge_pages conflicts with mergeable, because huge pages are never merged: choose one") \
    TWIN(44, PREALLOC_WITH_MERGEABLE, EBADINPUT, "prealloc_with_mergeable", "mergeable", \
        "prealloc conflicts with mergeable, because one allocates all memory and the other saves memory: choose one") \
    TWIN(45, MEMORY_NOT_IN_HUGE_PAGES, EBADINPUT, "memory_not_in_huge_pages", "memory", \
        "huge_pages: memory must be a multiple of 2 MiB") \
    TWIN(46, VSOCK_CID_INVALID, EBADINPUT, "vsock_cid_invalid", "vsock_cid", \
        "vsock_cid %u{value}: specify 3 to 4294967294") \
    TWIN(47, VARS_WITH_BIOS, EBADINPUT, "vars_with_bios", "vars", \
        "vars requires UEFI: firmware 'bios' stores no variables") \
    TWIN(48, VARS_WITH_KERNEL, EBADINPUT, "vars_with_kernel", "vars", \
        "vars requires a firmware, but VM '%s{vm}' boots a kernel") \
    TWIN(49, OPTION_NEEDS_UEFI, EBADINPUT, "option_needs_uefi", "tpm,secure_boot", \
        "%s requires UEFI: set firmware uefi") \
    TWIN(50, SECURE_BOOT_KEYS_INVALID, EBADINPUT, "secure_boot_keys_invalid", "secure_boot_keys", \
        "secure_boot_keys '%.40s{value}': specify 2011 or 2023") \
    TWIN(51, SECURE_BOOT_KEYS_WITHOUT_SECURE_BOOT, EBADINPUT, "secure_boot_keys_without_secure_boot", \
        "secure_boot_keys", \
        "secure_boot_keys requires secure_boot, which is off for VM '%s{vm}'") \
    TWIN(52, TPM_ID_INVALID, EBADINPUT, "tpm_id_invalid", "tpm_id", \
        "tpm_id: specify 1 to %d{limit} letters, digits, '.', '_', '-'") \
    TWIN(53, UUID_INVALID, EBADINPUT, "uuid_invalid", "uuid", \
        "uuid '%.40s{value}': specify a UUID such as 3d0c1a5e-8f2b-4b6e-9d37-5a1f0c9e2b44") \
    TWIN(54, VARS_PATH_INVALID, EBADINPUT, "vars_path_invalid", "vars", \
        "vars '%s{value}': specify an absolute path without '.' or '..'") \
    TWIN(55, DISK_BUS_INVALID, EBADINPUT, "disk_bus_invalid", "disks[].bus", \
        "disk '%s{disk}': bus '%.20s{value}': specify virtio, scsi or sata") \
    TWIN(56, SATA_OPTIONS_INVALID, EBADINPUT, "sata_options_invalid", "disks[].bus", \
        "disk '%s{disk}': bus sata supports only writable disks with one queue: omit bus (CD-ROM drives always use " \
        "SATA), or omit readonly and queues") \
    TWIN(57, DISK_QUEUES_INVALID, EBADINPUT, "disk_queues_invalid", "disks[].queues", \
        "disk '%s{disk}' has %u{count} queues for %u CPUs: specify at most one queue per CPU") \
    TWIN(58, DISK_IOPS_INVALID, EBADINPUT, "disk_iops_invalid", "disks[].iops", \
        "disk '%s{disk}': iops %llu{value} is too low: specify at least %d") \
    TWIN(59, DISK_BANDWIDTH_INVALID, EBADINPUT, "disk_bandwidth_invalid", "disks[].bandwidth", \
        "disk '%s{disk}': bandwidth is in bytes per second: specify at least 64K") \
    TWIN(60, DISK_SECTOR_INVALID, EBADINPUT, "disk_sector_invalid", "disks[].sector", \
        "disk '%s{disk}': sector %u{value}: specify 512 or 4096 (omit it for a CD-ROM)") \
    TWIN(61, DISK_BOOT_INVALID, EBADINPUT, "disk_boot_invalid", "disks[].boot", \
        "disk '%s{disk}': boot %u{value}: specify 1 to %d{limit}") \
    TWIN(62, DISK_NEXT_BOOT_INVALID, EBADINPUT, "disk_next_boot_invalid", "disks[].next_boot", \
        "disk '%s{disk}': next_boot %u{value}: specify 1 to %d{limit}") \
    TWIN(63, DISK_PATH_INVALID, EBADINPUT, "disk_path_invalid", "disks[].path", \
        "disk '%s{disk}': specify an absolute path without '.', '..' or '//', or nbd://HOST:PORT/NAME") \
    TWIN(64, DISK_PATH_HAS_COMMA, EBADINPUT, "disk_path_has_comma", "disks[].path", \
        "disk '%s{disk}': the path must not contain commas: rename it") \
    TWIN(65, DISK_FORMAT_INVALID, EBADINPUT, "disk_format_invalid", "disks[].format", \
        "disk '%s{disk}': format '%.20s{value}': specify raw, qcow2, luks, vmdk, vdi or vhdx") \
    TWIN(66, DISK_SERIAL_INVALID, EBADINPUT, "disk_serial_invalid", "disks[].serial", \
        "disk '%s{disk}': serial must have 1 to 20 letters, digits, '.', '_', '-'") \
    TWIN(67, DISK_KEY_FILE_MISSING, EBADINPUT, "disk_key_file_missing", "disks[].key_file", \
        "disk '%s{disk}' is encrypted: specify its key file (key_file)") \
    TWIN(68, DISK_KEY_FILE_INVALID, EBADINPUT, "disk_key_file_invalid", "disks[].key_file", \
        "disk '%s{disk}': key_file '%.100s{value}': specify an absolute path without commas") \
    TWIN(69, CDROM_OPTIONS_INVALID, EBADINPUT, "cdrom_options_invalid", "disks[].cdrom", \
        "disk '%s{disk}' is a CD-ROM: specify only path and boot") \
    TWIN(70, NIC_QUEUES_INVALID, EBADINPUT, "nic_queues_invalid", "nics[].queues", \
        "a NIC of VM '%s{vm}' has %u{count} queues for %u CPUs: specify at most one queue per CPU") \
    TWIN(71, MTU_INVALID, EBADINPUT, "mtu_invalid", "nics[].mtu", \
        "mtu %u{value}: specify %u to %u{limit}") \
    TWIN(72, NIC_BANDWIDTH_INVALID, EBADINPUT, "nic_bandwidth_invalid", "nics[].bandwidth", \
        "NIC bandwidth is in bytes per second: specify at least 8K") \
    TWIN(73, VLAN_INVALID, EBADINPUT, "vlan_invalid", "nics[].vlan", \
        "vlan %u{value}: specify 1 to %u{limit}") \
    TWIN(74, NIC_BOOT_INVALID, EBADINPUT, "nic_boot_invalid", "nics[].boot", \
        "boot %u{value} of a NIC: specify 1 to %d{limit}") \
    TWIN(75, NIC_NEXT_BOOT_INVALID, EBADINPUT, "nic_next_boot_invalid", "nics[].next_boot", \
        "next_boot %u{value} of a NIC: specify 1 to %d{limit}") \
    TWIN(76, NIC_MODEL_INVALID, EBADINPUT, "nic_model_invalid", "nics[].model", \
        "model '%.20s{value}' of a NIC: specify virtio or e1000e") \
    TWIN(77, E1000E_OPTIONS_INVALID, EBADINPUT, "e1000e_options_invalid", "nics[].model", \
        "an e1000e NIC does not support queues, mtu or vhost: omit them") \
    TWIN(78, OFFLOAD_INVALID, EBADINPUT, "offload_invalid", "nics[].offload", \
        "offload '%.20s{value}': specify on or off") \
    TWIN(79, VHOST_INVALID, EBADINPUT, "vhost_invalid", "nics[].vhost", \
        "vhost '%.20s{value}': specify on, off or auto") \
    TWIN(80, USB_INVALID, EBADINPUT, "usb_invalid", "usb", \
        "usb '%.80s{value}': specify HOST:PORT, such as n1:2-1.4 (see 'drover usb list')") \
    TWIN(81, USB_DUPLICATE, EBADINPUT, "usb_duplicate", "usb", \
        "usb: %s is specified twice: remove one") \
    TWIN(82, USB_LIMIT, EBADINPUT, "usb_limit", "usb", \
        "usb: a VM can have at most %d{limit} USB devices") \
    TWIN(83, USB_HOST_NOT_FOUND, ENOTFOUND, "usb_host_not_found", "usb", \
        "usb: host '%s{host}' does not exist: see 'drover usb list'") \
    TWIN(84, USB_IN_USE, EINUSE, "usb_in_use", "usb", \
        "usb: VM '%s{vm}' is using %s: detach it from that VM first") \
    TWIN(85, CLOUD_INIT_TOO_LONG, ELIMIT, "cloud_init_too_long", "user_data,ssh_keys", \
        "%s: exceeds %d{limit} bytes: shorten it") \
    TWIN(86, CLOUD_INIT_NOT_TEXT, EBADINPUT, "cloud_init_not_text", "user_data,ssh_keys", \
        "%s: contains control characters or invalid UTF-8: use plain text") \
    TWIN(87, SSH_KEY_INVALID, EBADINPUT, "ssh_key_invalid", "ssh_keys", \
        "ssh_keys: '%.*s' is not a public key: specify lines such as 'ssh-ed25519 AAAA... me' (from the .pub file)") \
    TWIN(88, CLOUD_INIT_USER_INVALID, EBADINPUT, "cloud_init_user_invalid", "user", \
        "user '%.40s{user}': specify 1 to 32 of a-z, 0-9, '_' and '-'; root is not allowed") \
    TWIN(89, INSTANCE_ID_INVALID, EBADINPUT, "instance_id_invalid", "instance_id", \
        "instance_id '%.40s{value}': specify 1 to %d{limit} letters, digits, '.', '_', '-'") \
    TWIN(90, CLOUD_INIT_DISK_LIMIT, ELIMIT, "cloud_init_disk_limit", "", \
        "VM '%s{vm}' already has %zu{count} disks, and cloud-init (ssh_keys, user, user_data) needs one more") \
    TWIN(91, VM_EXISTS, EEXISTS, "vm_exists", "name", \
        "VM '%s{vm}' already exists: choose another name, or delete it first (drover vm delete %s)") \
    TWIN(92, DISK_IN_USE, EINUSE, "disk_in_use", "disks[].path", LEGACY_REFUSAL_DISK_IN_USE) \
    TWIN(93, MAC_IN_USE, EINUSE, "mac_in_use", "nics[].mac", \
        "MAC %s{mac} belongs to VM '%s{vm}': specify another, or omit it to generate one") \
    TWIN(94, STANDBY_DISKS_MISMATCH, EBADINPUT, "standby_disks_mismatch", "", \
        "its disks do not match its specification") \
    TWIN(95, STANDBY_DISK_MISSING, EBADINPUT, "standby_disk_missing", "", \
        "one of its disks is missing") \
    TWIN(96, STANDBY_SPEC_INVALID, EBADINPUT, "standby_spec_invalid", "", \
        "its specification is invalid") \
    TWIN(97, STANDBY_NEEDS_NEWER_RELEASE, EBADINPUT, "standby_needs_newer_release", "", \
        "it has devices that require a newer release: update this site") \
    TWIN(98, STANDBY_BOOTS_HOST_FILE, EBADINPUT, "standby_boots_host_file", "", \
        "it boots from a file on its host: add that file as an image ('drover image add')") \
    TWIN(99, VM_NOT_FOUND, ENOTFOUND, "vm_not_found", "", \
        "no VM has the ID %llu{id}: see 'drover vm list'") \
    TWIN(100, VM_HAS_NO_WRITABLE_DISK, EWRONGSTATE, "vm_has_no_writable_disk", "", \
        "VM '%s{vm}' has no writable disk, so there is nothing to save: add one with 'drover vm set %s --disk 20G'") \
    TWIN(101, VM_HAS_NO_REPLICATED_DISK, EWRONGSTATE, "vm_has_no_replicated_disk", "", \
        "VM '%s{vm}' has no cluster disk: take a snapshot on its external storage, or back it up ('drover backup run" \
        " %s')") \
    TWIN(102, SNAPSHOT_IN_PROGRESS, EWRONGSTATE, "snapshot_in_progress", "", \
        "snapshot '%s{snapshot}' of disk '%s{disk}' is being created: wait until it is ready") \
    TWIN(103, SNAPSHOT_EXISTS, EEXISTS, "snapshot_exists", "name", \
        "disk '%s{disk}' already has a snapshot '%s{snapshot}': choose another name, or delete that snapshot first") \
    TWIN(104, SNAPSHOT_LIMIT, ELIMIT, "snapshot_limit", "", \
        "disk '%s{disk}' has reached its limit of %d{limit} snapshots: delete some first") \
    TWIN(105, NO_CURRENT_REPLICA, EWRONGSTATE, "no_current_replica", "", \
        "no online host has an in-sync replica of disk '%s{disk}'%s: see 'drover disk show %s'") \
    TWIN(106, NAME_INVALID, EBADINPUT, "name_invalid", "name", \
        "invalid snapshot name '%.70s{value}': use 1 to 63 of a-z, 0-9 and '-', starting and ending with a letter or" \
        " digit") \
    TWIN(107, SNAPSHOT_UID_INVALID, EBADINPUT, "snapshot_uid_invalid", "", LEGACY_REFUSAL_SNAPSHOT_UID_INVALID) \
    TWIN(108, VM_MIGRATING, EWRONGSTATE, "vm_migrating", "", \
        "VM '%s{vm}' is migrating: try again when the migration has ended") \
    TWIN(109, SNAPSHOT_NOT_FOUND, ENOTFOUND, "snapshot_not_found", "", \
        "no snapshot has the ID %llu{id}") \
    TWIN(110, SNAPSHOT_HOSTS_DOWN, EWRONGSTATE, "snapshot_hosts_down", "", \
        "no host with snapshot '%s{snapshot}' of disk '%s{disk}' is online: start one of them ('drover disk " \
        "snapshots %s')") \
    TWIN(111, ROLLBACK_WOULD_LOSE_DATA, EWRONGSTATE, "rollback_would_lose_data", "", \
        "the rollback would discard the latest data of VM '%s{vm}': take a snapshot first, while the VM is stopped") \
    TWIN(112, ROLLBACK_VOLUMES_MISSING, EBADINPUT, "rollback_volumes_missing", "", \
        LEGACY_REFUSAL_ROLLBACK_VOLUMES_MISSING) \
    TWIN(113, SNAPSHOT_NOT_FOUND_2, ENOTFOUND, "snapshot_not_found", "", \
        "VM '%s{vm}' has no such snapshot: see 'drover snapshot list %s'") \
    TWIN(114, VM_RUNNING, EWRONGSTATE, "vm_running", "", \
        "VM '%s{vm}' is running: shut it down first ('drover vm shutdown %s')") \
    TWIN(115, DISK_NOT_FOUND, ENOTFOUND, "disk_not_found", "", \
        "no disk has the ID %llu{id}: see 'drover disk list'") \
    TWIN(116, DISK_NOT_FILLED, EINUSE, "disk_not_filled", "", \
        "disk '%s{disk}' is still waiting for its data from %s: wait until it is ready") \
    TWIN(117, DISK_TASK_IN_PROGRESS, EINUSE, "disk_task_in_progress", "", \
        "disk '%s{disk}' is %s on host %s: wait until that task has ended ('drover disk show %s')") \
    TWIN(118, DISK_SIZE_INVALID, EBADINPUT, "disk_size_invalid", "size,disks[].size", \
        "invalid size of disk '%s{disk}' (%llu bytes): specify 1 MiB to 256 TiB, in whole MiB") \
    TWIN(119, NAME_INVALID_2, EBADINPUT, "name_invalid", "name", \
        "invalid disk name '%.70s{value}': use 1 to 63 of a-z, 0-9 and '-', starting and ending with a letter or " \
        "digit") \
    TWIN(120, DISK_EXISTS, EEXISTS, "disk_exists", "name", \
        "disk '%s{disk}' already exists: choose another name, or delete it first (drover disk delete %s)") \
    TWIN(121, REPLICA_COUNT_INVALID, EBADINPUT, "replica_count_invalid", "copies,disks[].copies", \
        "disk '%s{disk}': specify one or two replicas, and no more hosts than replicas") \
    TWIN(122, DISK_LIMIT, ELIMIT, "disk_limit", "", \
        "the cluster has reached its limit of %d{limit} disks: delete one first") \
    TWIN(123, DISK_IDENTITY_INVALID, EBADINPUT, "disk_identity_invalid", "", LEGACY_REFUSAL_DISK_IDENTITY_INVALID) \
    TWIN(124, DISK_UID_EXISTS, EEXISTS, "disk_uid_exists", "", \
        "a disk with this uid already exists: try again") \
    TWIN(125, HOST_UNFIT_FOR_DISK, ENOCAPACITY, "host_unfit_for_disk", "", \
        "cannot place disk '%s{disk}' (%s) on host %s, which %s: choose another host") \
    TWIN(126, STORAGE_INSUFFICIENT, ENOCAPACITY, "storage_insufficient", "", \
        "%s can store disk '%s{disk}' of %s%s: %s") \
    TWIN(127, DESIRED_STATE_INVALID, EBADINPUT, "desired_state_invalid", "", \
        "the desired state of a new VM must be running, paused or stopped") \
    TWIN(128, VM_LIMIT, ELIMIT, "vm_limit", "", \
        "the cluster has reached its limit of %zu{limit} VMs: delete one first") \
    TWIN(129, VM_HAS_OWNER, ECONFLICT, "vm_has_owner", "", \
        "VM '%s{vm}' is already assigned to host %s") \
    TWIN(130, VM_OWNER_CHANGED, ECONFLICT, "vm_owner_changed", "", \
        "VM '%s{vm}' has changed hosts since its placement was decided") \
    TWIN(131, VM_STOPPED, EWRONGSTATE, "vm_stopped", "", \
        "VM '%s{vm}' is stopped: start it first ('drover vm start %s')") \
    TWIN(132, VM_MAY_BE_AT_OTHER_SITE, EWRONGSTATE, "vm_may_be_at_other_site", "", \
        "VM '%s{vm}' may be active at the other site: see 'drover standby list'") \
    TWIN(133, HOST_NOT_FOUND, ENOTFOUND, "host_not_found", "", \
        "no host in this cluster has the ID %llu{id}: see 'drover node list'") \
    TWIN(134, HOST_UNAVAILABLE, EWRONGSTATE, "host_unavailable", "", LEGACY_REFUSAL_HOST_UNAVAILABLE) \
    TWIN(135, HOST_NOT_ALLOWED, EWRONGSTATE, "host_not_allowed", "", \
        "the host rules of VM '%s{vm}' exclude host '%s{host}': choose another host, or change its hosts and " \
        "not_hosts") \
    TWIN(136, HOST_MEMORY_INSUFFICIENT, ENOCAPACITY, "host_memory_insufficient", "", \
        "VM '%s{vm}' needs %s{needed} of memory, but host '%s{host}' has %s{free} free: choose another host, or stop" \
        " a VM there") \
    TWIN(137, NO_CURRENT_REPLICA_2, EWRONGSTATE, "no_current_replica", "", \
        "host %s has no in-sync replica of disk '%s{disk}' of VM '%s{vm}': choose a host that has one ('drover disk " \
        "show %s')") \
    TWIN(138, RDMA_NOT_ALLOWED, EWRONGSTATE, "rdma_not_allowed", "transport", \
        "live migration over RDMA is unencrypted and disabled: enable it with 'drover cluster set " \
        "allow-unencrypted-rdma on'") \
    TWIN(139, TRANSPORT_UNKNOWN, EBADINPUT, "transport_unknown", "transport", \
        "unknown transport %u: specify tcp, rdma or auto") \
    TWIN(140, VM_MIGRATING_2, EINUSE, "vm_migrating", "", \
        "VM '%s{vm}' is already migrating: wait, or cancel the migration") \
    TWIN(141, POSTCOPY_IN_PROGRESS, EINUSE, "postcopy_in_progress", "", \
        "the last post-copy migration of VM '%s{vm}' is still transferring memory: wait until it ends") \
    TWIN(142, VM_NOT_RUNNING, EWRONGSTATE, "vm_not_running", "", LEGACY_REFUSAL_VM_NOT_RUNNING) \
    TWIN(143, VM_OWNER_CHANGED_2, ECONFLICT, "vm_owner_changed", "", \
        "VM '%s{vm}' has changed hosts since the request: try again") \
    TWIN(144, VM_STOPPING, EWRONGSTATE, "vm_stopping", "", \
        "VM '%s{vm}' is shutting down: start it first") \
    TWIN(145, HOST_NOT_UP, EWRONGSTATE, "host_not_up", "", \
        "host '%s{host}' of VM '%s{vm}' is not online: wait until it is back") \
    TWIN(146, VM_ALREADY_ON_HOST, EBADINPUT, "vm_already_on_host", "target", \
        "VM '%s{vm}' is already on host '%s{host}': choose another host") \
    TWIN(147, WATCHDOG_INVALID, EBADINPUT, "watchdog_invalid", "watchdog", \
        "watchdog '%.40s{value}': specify on or off") \
    TWIN(148, HEARTBEAT_INVALID, EBADINPUT, "heartbeat_invalid", "heartbeat", \
        "heartbeat %u{value}: specify %u to %u{limit} seconds, or 0 to disable it") \
    TWIN(149, MACHINE_WITHOUT_WATCHDOG, EBADINPUT, "machine_too_old", "machine", \
        "machine version %u has no watchdog or heartbeat: use version %u, or set watchdog off and heartbeat 0") \
    TWIN(150, IP_INVALID, EBADINPUT, "ip_invalid", "nics[]", LEGACY_REFUSAL_IP_INVALID) \
    TWIN(151, IP_RESERVED, EBADINPUT, "ip_invalid", "nics[]", LEGACY_REFUSAL_IP_RESERVED) \
    TWIN(152, GATEWAY_INVALID, EBADINPUT, "gateway_invalid", "nics[]", LEGACY_REFUSAL_GATEWAY_INVALID) \
    TWIN(153, GATEWAY_WITHOUT_IP, EBADINPUT, "gateway_invalid", "nics[]", LEGACY_REFUSAL_GATEWAY_WITHOUT_IP) \
    TWIN(154, GATEWAY_OUTSIDE_SUBNET, EBADINPUT, "gateway_invalid", "nics[]", LEGACY_REFUSAL_GATEWAY_OUTSIDE_SUBNET) \
    TWIN(155, GATEWAY_RESERVED, EBADINPUT, "gateway_invalid", "nics[]", LEGACY_REFUSAL_GATEWAY_RESERVED) \
    TWIN(156, IP_DUPLICATE, EBADINPUT, "ip_invalid", "nics[]", LEGACY_REFUSAL_IP_DUPLICATE) \
    TWIN(157, GATEWAY_DUPLICATE, EBADINPUT, "gateway_invalid", "nics[]", LEGACY_REFUSAL_GATEWAY_DUPLICATE) \
    TWIN(158, DNS_INVALID, EBADINPUT, "dns_invalid", "dns", LEGACY_REFUSAL_DNS_INVALID) \
    TWIN(159, DNS_SEARCH_INVALID, EBADINPUT, "dns_invalid", "dns_search", LEGACY_REFUSAL_DNS_SEARCH_INVALID) \
    TWIN(160, IP_USED_BY_VM, EINUSE, "ip_in_use", "nics[]", LEGACY_REFUSAL_IP_USED_BY_VM) \
    TWIN(161, IP_USED_BY_HOST, EINUSE, "ip_in_use", "nics[]", LEGACY_REFUSAL_IP_USED_BY_HOST) \
    TWIN(162, OPTION_NEEDS_CONTAINER, EBADINPUT, "option_needs_container", "", LEGACY_REFUSAL_OPTION_NEEDS_CONTAINER) \
    TWIN(163, OPTION_NEEDS_VM, EBADINPUT, "option_needs_vm", "", LEGACY_REFUSAL_OPTION_NEEDS_VM) \
    TWIN(164, CONTAINER_MEMORY_INVALID, EBADINPUT, "memory_invalid", "memory", \
        LEGACY_REFUSAL_CONTAINER_MEMORY_INVALID) \
    TWIN(165, MOUNT_DUPLICATE, EBADINPUT, "mount_duplicate", "", LEGACY_REFUSAL_MOUNT_DUPLICATE) \
    TWIN(166, ROOT_DISK_MISSING, EBADINPUT, "root_disk_missing", "", LEGACY_REFUSAL_ROOT_DISK_MISSING) \
    TWIN(167, ROOT_DISK_INVALID, EBADINPUT, "root_disk_invalid", "", LEGACY_REFUSAL_ROOT_DISK_INVALID) \
    TWIN(168, MOUNT_INVALID, EBADINPUT, "mount_invalid", "", LEGACY_REFUSAL_MOUNT_INVALID) \
    TWIN(169, HOST_PATHS_INVALID, EBADINPUT, "host_paths_invalid", "", LEGACY_REFUSAL_HOST_PATHS_INVALID) \
    TWIN(170, CONTAINER_DEVICES_INVALID, EBADINPUT, "container_devices_invalid", "", \
        LEGACY_REFUSAL_CONTAINER_DEVICES_INVALID) \
    TWIN(171, INIT_INVALID, EBADINPUT, "init_invalid", "", LEGACY_REFUSAL_INIT_INVALID) \
    TWIN(172, ENV_INVALID, EBADINPUT, "env_invalid", "", LEGACY_REFUSAL_ENV_INVALID) \
    ROW(173, KEPT_REPLICA_HAS_LOST_BLOCKS, EINUSE, "replica_kept", "", \
        "a kept replica may hold lost blocks: run 'drover disk recover-blocks' or 'drover disk release-replica " \
        "%s{disk} %s{host}'") \
    ROW(174, KEPT_REPLICA_DISPUTED, EINUSE, "replica_kept", "", \
        "a kept replica may have better data than its successor: check the guest's data, and then run 'drover disk " \
        "release-replica %s{disk} %s{host}'") \
    ROW(175, MOVED_REPLICA_DIFFERS, EINUSE, "replica_kept", "", \
        "a moved replica differs from its source: run 'drover disk repair %s{disk}'") \
    ROW(176, VM_DISK_UNCHECKED, EWRONGSTATE, "devices_pending", "", \
        "a new disk of VM '%s{vm}' is still being checked: try again, or detach the disk") \
    ROW(177, MACHINE_WITHOUT_OPTION, EBADINPUT, "machine_too_old", "machine", \
        "machine version %u does not support %s: use version %u, or omit that option") \
    ROW(178, SCSI_CDROM, EBADINPUT, "cdrom_options_invalid", "disks[].bus", \
        "CD-ROM drive '%s{disk}' always uses SATA: omit bus") \
    ROW(179, SCSI_IDENTITY_INVALID, EBADINPUT, "scsi_identity_invalid", "disks[]", \
        "disk '%s{disk}': vendor, product or wwn is invalid, or its bus is not scsi: correct or omit them") \
    ROW(180, SMBIOS_INVALID, EBADINPUT, "smbios_invalid", "smbios", \
        "the SMBIOS strings of VM '%s{vm}' are invalid or too long: correct or remove them") \
    ROW(181, SMBIOS_WITH_KERNEL, EBADINPUT, "smbios_with_kernel", "smbios", \
        "VM '%s{vm}' boots a kernel directly, so it has no SMBIOS tables: specify a firmware, or omit smbios") \
    ROW(182, ACPI_SLOT_INVALID, EBADINPUT, "acpi_slot_invalid", "nics[].acpi_slot", \
        "acpi_slot %u{value}: specify a number from 1 to 65535 that no other NIC of the VM has") \
    ROW(183, NFS_DISK_CHANGING, EWRONGSTATE, "disk_changing", "", \
        "disk '%s{disk}' is growing, or one of its snapshots is being created or merged: try again afterwards") \
    ROW(184, NFS_SNAPSHOT_UNFENCED, EWRONGSTATE, "pool_cannot_fence", "", \
        "disk '%s{disk}' cannot have snapshots, because pool '%s{pool}' cannot fence: move it to another pool, " \
        "such as an export with no_root_squash") \
    ROW(185, REPLICA_RECOVERS, EWRONGSTATE, "no_current_replica", "", \
        "the replica of disk '%s{disk}' on its VM's host is not in sync: try again after the resync")

/* Phrases that stand for a conversion. */
#define REFUSAL_MACHINE_TOO_OLD_PART LEGACY_REFUSAL_MACHINE_TOO_OLD_PART
#define REFUSAL_MACHINE_TOO_OLD_PART_2 LEGACY_REFUSAL_MACHINE_TOO_OLD_PART_2
#define REFUSAL_NO_CURRENT_REPLICA_PART LEGACY_REFUSAL_NO_CURRENT_REPLICA_PART
#define REFUSAL_DISK_NOT_FILLED_PART LEGACY_REFUSAL_DISK_NOT_FILLED_PART
#define REFUSAL_DISK_NOT_FILLED_PART_2 "the import source"
#define REFUSAL_DISK_NOT_FILLED_PART_3 "an upload"
#define REFUSAL_DISK_NOT_FILLED_PART_4 LEGACY_REFUSAL_DISK_NOT_FILLED_PART_4
#define REFUSAL_DISK_TASK "being uploaded"
#define REFUSAL_DISK_TASK_2 LEGACY_REFUSAL_DISK_TASK_2
#define REFUSAL_DISK_TASK_3 LEGACY_REFUSAL_DISK_TASK_3
#define REFUSAL_DISK_TASK_4 LEGACY_REFUSAL_DISK_TASK_4
#define REFUSAL_STORAGE_INSUFFICIENT_PART LEGACY_REFUSAL_STORAGE_INSUFFICIENT_PART
#define REFUSAL_STORAGE_INSUFFICIENT_PART_2 LEGACY_REFUSAL_STORAGE_INSUFFICIENT_PART_2
#define REFUSAL_STORAGE_INSUFFICIENT_PART_3 " (use '--copies 1' for a single replica)"
#define REFUSAL_HOST_UNFIT LEGACY_REFUSAL_HOST_UNFIT
#define REFUSAL_HOST_UNFIT_2 "already has a replica"
#define REFUSAL_HOST_UNFIT_3 "is not online"
#define REFUSAL_HOST_UNFIT_4 "is draining or in maintenance mode"
#define REFUSAL_HOST_UNFIT_5 "is excluded by the VM's host rules"
#define REFUSAL_HOST_UNFIT_6 "has not reported its storage yet"
#define REFUSAL_HOST_UNFIT_7 "has no disk storage"
#define REFUSAL_HOST_UNFIT_8 LEGACY_REFUSAL_HOST_UNFIT_8
#define REFUSAL_HOST_UNFIT_9 "reports: %s"
#define REFUSAL_HOST_UNFIT_10 "has %s free"
#define REFUSAL_HOST_UNAVAILABLE_PART "is not online"
#define REFUSAL_HOST_UNAVAILABLE_PART_2 LEGACY_REFUSAL_HOST_UNAVAILABLE_PART_2
#define REFUSAL_HOST_UNAVAILABLE_PART_3 "is shutting down"
#define REFUSAL_HOST_UNAVAILABLE_PART_4 "is draining or in maintenance mode"
/* clang-format on */

#endif

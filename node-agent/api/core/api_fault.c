/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the field of a request that an error is about, for `error.field`. */
#include "node-agent/api/core/api_fault.h"

#include <stdio.h>
#include <string.h>

#include "consensus/spec/text.h"
#include "consensus/state/cluster_state.h"
#include "node-agent/api/core/api_call.h"
#include "proto/spec_fields.h"

struct fault_row {
    const char *reason;
    const char *fields; /* the candidates, with commas between them; several routes share a reason */
    bool always;        /* the field is named even if the body lacks it */
};

/* docs/make-api-errors reads this table. */
static const struct fault_row rows[] = {
    {"address_invalid", .fields = "address"},
    {"affinity_host_not_found", .fields = "hosts,not_hosts"},
    {"api_address_invalid", .fields = "api_address"},
    {"backup_host_key_invalid", .fields = "host_key"},
    {"backup_key_invalid", .fields = "key"},
    {"backup_password_invalid", .fields = "password"},
    {"backup_target_invalid", .fields = "to"},
    {"balloon_size_invalid", .fields = "memory"},
    {"bridge_invalid", .fields = "nics[].bridge"},
    {"bridge_uplink_invalid", .fields = "card", .always = true},
    {"by_invalid", .fields = "by"},
    {"cdrom_limit", .fields = "disks"},
    {"cdrom_options_invalid", .fields = "disks[].cdrom"},
    {"checksum_invalid", .fields = "checksum"},
    {"clock_invalid", .fields = "clock"},
    {"cloud_init_not_text", .fields = "user_data,ssh_keys"},
    {"cloud_init_too_long", .fields = "user_data,ssh_keys"},
    {"cloud_init_user_invalid", .fields = "user"},
    {"cmdline_not_text", .fields = "cmdline"},
    {"cmdline_too_long", .fields = "cmdline"},
    {"confirm_off_host_not_found", .fields = "confirm_off"},
    {"confirm_off_invalid", .fields = "confirm_off", .always = true},
    {"confirm_off_is_this_host", .fields = "confirm_off"},
    {"confirm_off_missing", .fields = "confirm_off", .always = true},
    {"cpu_affinity_invalid", .fields = "cpu_affinity"},
    {"cpu_model_invalid", .fields = "cpu_model"},
    {"cpu_quota_invalid", .fields = "cpu_quota"},
    {"cpu_weight_invalid", .fields = "cpu_weight"},
    {"cpus_invalid", .fields = "cpus"},
    {"description_not_text", .fields = "description"},
    {"description_too_long", .fields = "description"},
    {"devices_invalid", .fields = "devices", .always = true},
    {"directory_base_invalid", .fields = "base"},
    {"directory_bind_name_missing", .fields = "bind_name", .always = true},
    {"directory_bind_password_invalid", .fields = "bind_password"},
    {"directory_bind_password_missing", .fields = "bind_password", .always = true},
    {"directory_ca_invalid", .fields = "ca"},
    {"directory_domain_invalid", .fields = "domain"},
    {"directory_filter_invalid", .fields = "people_filter"},
    {"directory_group_invalid", .fields = "group"},
    {"directory_group_not_found", .fields = "group"},
    {"directory_role_invalid", .fields = "role"},
    {"directory_servers_invalid", .fields = "servers"},
    {"disk_bandwidth_invalid", .fields = "disks[].bandwidth"},
    {"disk_boot_invalid", .fields = "disks[].boot"},
    {"disk_bus_invalid", .fields = "disks[].bus"},
    {"disk_cannot_shrink", .fields = "size"},
    {"disk_duplicate", .fields = "disks[].path"},
    {"disk_exists", .fields = "name"},
    {"disk_format_invalid", .fields = "disks[].format"},
    {"disk_in_use", .fields = "disks[].path"},
    {"disk_iops_invalid", .fields = "disks[].iops"},
    {"disk_key_file_invalid", .fields = "disks[].key_file"},
    {"disk_key_file_missing", .fields = "disks[].key_file"},
    {"disk_next_boot_invalid", .fields = "disks[].next_boot"},
    {"disk_path_has_comma", .fields = "disks[].path"},
    {"disk_path_invalid", .fields = "disks[].path"},
    {"disk_path_with_size", .fields = "disks[].path"},
    {"disk_queues_invalid", .fields = "disks[].queues"},
    {"disk_sector_invalid", .fields = "disks[].sector"},
    {"disk_serial_invalid", .fields = "disks[].serial"},
    {"disk_size_differs", .fields = "disks[].size"},
    {"disk_size_invalid", .fields = "size,disks[].size"},
    {"dns_invalid", .fields = "dns,dns_search"},
    {"e1000e_options_invalid", .fields = "nics[].model"},
    {"fence_agent_invalid", .fields = "agent"},
    {"fence_option_invalid", .fields = "options"},
    {"fence_option_limit", .fields = "options"},
    {"fence_option_value_invalid", .fields = "options"},
    {"filter_host_not_found", .fields = "node", .always = true},
    {"filter_vm_not_found", .fields = "vm", .always = true},
    {"firmware_invalid", .fields = "firmware"},
    {"format_invalid", .fields = "format", .always = true},
    {"gateway_invalid", .fields = "nics[]"},
    {"groups_invalid", .fields = "groups", .always = true},
    {"heartbeat_invalid", .fields = "heartbeat"},
    {"host_affinity_conflict", .fields = "not_hosts"},
    {"huge_pages_with_mergeable", .fields = "mergeable"},
    {"image_exists", .fields = "name"},
    {"image_not_found", .fields = "image,disks[].image"},
    {"initrd_path_invalid", .fields = "initrd"},
    {"instance_id_invalid", .fields = "instance_id"},
    {"ip_in_use", .fields = "nics[]"},
    {"ip_invalid", .fields = "nics[]"},
    {"kernel_options_with_firmware", .fields = "initrd,cmdline"},
    {"kernel_path_invalid", .fields = "kernel"},
    {"limit_invalid", .fields = "limit", .always = true},
    {"mac_duplicate", .fields = "nics[].mac"},
    {"mac_in_use", .fields = "nics[].mac"},
    {"mac_invalid", .fields = "nics[].mac"},
    {"machine_too_old", .fields = "machine"},
    {"mail_from_invalid", .fields = "mail_from", .always = true},
    {"mail_password_invalid", .fields = "mail_password"},
    {"mail_server_invalid", .fields = "mail_server", .always = true},
    {"mail_to_invalid", .fields = "mail_to", .always = true},
    {"mail_user_invalid", .fields = "mail_user"},
    {"memory_invalid", .fields = "memory"},
    {"memory_not_in_huge_pages", .fields = "memory"},
    {"memory_too_small_for_screen", .fields = "memory"},
    {"mergeable_with_storage_daemon", .fields = "mergeable"},
    {"mtu_invalid", .fields = "nics[].mtu"},
    {"name_invalid", .fields = "name"},
    {"name_list_invalid", .fields = "apart_from,together_with,hosts,not_hosts"},
    {"name_mismatch", .fields = "name"},
    {"new_password_invalid", .fields = "new_password", .always = true},
    {"new_password_unchanged", .fields = "new_password"},
    {"next_memory_too_large", .fields = "next_memory"},
    {"nic_bandwidth_invalid", .fields = "nics[].bandwidth"},
    {"nic_boot_invalid", .fields = "nics[].boot"},
    {"nic_limit", .fields = "nics"},
    {"nic_model_invalid", .fields = "nics[].model"},
    {"nic_next_boot_invalid", .fields = "nics[].next_boot"},
    {"nic_queues_invalid", .fields = "nics[].queues"},
    {"offload_invalid", .fields = "nics[].offload"},
    {"offsite_target_invalid", .fields = "to"},
    {"offsite_target_is_primary", .fields = "to"},
    {"on_panic_invalid", .fields = "on_panic"},
    {"option_needs_uefi", .fields = "tpm,secure_boot"},
    {"password_invalid", .fields = "password"},
    {"password_missing", .fields = "password", .always = true},
    {"path_invalid", .fields = "path"},
    {"pci_slot_invalid", .fields = "disks[].place,nics[].place"},
    {"postcopy_invalid", .fields = "postcopy"},
    {"postcopy_over_rdma", .fields = "postcopy"},
    {"postcopy_unsupported", .fields = "postcopy"},
    {"prealloc_with_mergeable", .fields = "mergeable"},
    {"rdma_not_allowed", .fields = "transport"},
    {"rdma_unsupported", .fields = "transport"},
    {"replica_count_invalid", .fields = "copies,disks[].copies"},
    {"replica_host_not_found", .fields = "hosts,host,to,from"},
    {"revision_invalid", .fields = "revision"},
    {"revision_mismatch", .fields = "revision"},
    {"role_invalid", .fields = "role"},
    {"sata_disk_limit", .fields = "disks"},
    {"sata_options_invalid", .fields = "disks[].bus"},
    {"screen_invalid", .fields = "screen"},
    {"second_address_invalid", .fields = "address2"},
    {"secure_boot_keys_invalid", .fields = "secure_boot_keys"},
    {"secure_boot_keys_without_secure_boot", .fields = "secure_boot_keys"},
    {"shutdown_mode_invalid", .fields = "vms"},
    {"site_addresses_invalid", .fields = "addresses"},
    {"site_network_map_invalid", .fields = "networks"},
    {"site_token_damaged", .fields = "token"},
    {"site_token_invalid", .fields = "token"},
    {"site_token_is_own", .fields = "token"},
    {"snapshot_exists", .fields = "name"},
    {"spec_disk_not_found", .fields = "disks[].disk"},
    {"ssh_key_invalid", .fields = "ssh_keys"},
    {"stop_timeout_invalid", .fields = "stop_timeout"},
    {"syslog_server_invalid", .fields = "syslog"},
    {"tag_duplicate", .fields = "tags"},
    {"tag_limit", .fields = "tags"},
    {"tag_needs_admin", .fields = "tags"},
    {"tags_invalid", .fields = "tags"},
    {"target_not_found", .fields = "target"},
    {"text_invalid", .fields = "text", .always = true},
    {"token_exists", .fields = "name"},
    {"tpm_id_invalid", .fields = "tpm_id"},
    {"transport_unknown", .fields = "transport"},
    {"two_factor_key_code_wrong", .fields = "code", .always = true},
    {"two_factor_key_invalid", .fields = "key"},
    {"update_schedule_invalid", .fields = "every"},
    {"ups_feeds_missing", .fields = "feeds", .always = true},
    {"ups_host_not_found", .fields = "feeds"},
    {"ups_unreachable", .fields = "address"},
    {"url_invalid", .fields = "url"},
    {"usb_duplicate", .fields = "usb"},
    {"usb_host_not_found", .fields = "usb"},
    {"usb_in_use", .fields = "usb"},
    {"usb_invalid", .fields = "usb"},
    {"usb_limit", .fields = "usb"},
    {"user_exists", .fields = "name"},
    {"user_invalid", .fields = "user"},
    {"uuid_invalid", .fields = "uuid"},
    {"vars_is_disk", .fields = "vars"},
    {"vars_missing", .fields = "vars", .always = true},
    {"vars_path_invalid", .fields = "vars"},
    {"vars_with_bios", .fields = "vars"},
    {"vars_with_kernel", .fields = "vars"},
    {"vhost_invalid", .fields = "nics[].vhost"},
    {"vlan_invalid", .fields = "nics[].vlan"},
    {"vm_affinity_conflict", .fields = "together_with"},
    {"vm_already_on_host", .fields = "target"},
    {"vm_disk_limit", .fields = "disks"},
    {"vm_exists", .fields = "name"},
    {"vm_name_invalid", .fields = "name"},
    {"vsock_cid_invalid", .fields = "vsock_cid"},
    {"watchdog_invalid", .fields = "watchdog"},
    {"webhook_invalid", .fields = "webhook"},
};

static const struct fault_row *row_of(const char *reason)
{
    static const struct fault_row none = {.fields = ""};
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        if (strcmp(rows[i].reason, reason) == 0) {
            return &rows[i];
        }
    }
    return &none;
}

/* The note changes nothing that a handler reads, so functions that only look at the call may make one. */
struct json_fault *api_fault(const struct api_call *call)
{
    return (struct json_fault *)(uintptr_t)&call->fault;
}

void api_reader_init(struct json_reader *reader, const struct api_call *call, struct error *err)
{
    json_reader_init(reader, call->body, "", err);
    reader->fault = api_fault(call);
}

void api_fault_device(const struct api_call *call, const char *reason, const char *list, size_t index)
{
    char prefix[16];
    if (reason == NULL) {
        return;
    }
    (void)snprintf(prefix, sizeof(prefix), "%s[]", list);
    const char *found = strstr(row_of(reason)->fields, prefix);
    const char *member = found != NULL ? found + strlen(prefix) : "";
    json_fault_note(api_fault(call), reason, "%s[%zu]%.*s", list, index, (int)strcspn(member, ","), member);
}

/* ---- the part of a spec that is refused ---- */

static bool is_refused(const struct api_call *call, uint64_t vm_id, const Drover__VmSpec *spec, const char *reason)
{
    struct error err = {0};
    return cluster_state_check_spec(api_state(call), vm_id, spec, &err) != 0 && err.reason != NULL &&
           strcmp(err.reason, reason) == 0;
}

/* Adds one device after the other until the refusal appears. */
static void locate_device(const struct api_call *call, uint64_t vm_id, const Drover__VmSpec *spec, const char *reason)
{
    Drover__VmSpec part = *spec;
    part.n_disks = part.n_nics = 0;
    while (part.n_disks < spec->n_disks || part.n_nics < spec->n_nics) {
        bool disk = part.n_disks < spec->n_disks;
        size_t index = disk ? part.n_disks++ : part.n_nics++;
        if (is_refused(call, vm_id, &part, reason)) {
            api_fault_device(call, reason, disk ? "disks" : "nics", index);
            return;
        }
    }
}

/* Empties one candidate after the other until the refusal disappears. */
static void locate_text(const struct api_call *call, uint64_t vm_id, const Drover__VmSpec *spec, const char *reason)
{
    static const char *const empty = "";
    const struct spec_table table = spec_vm();
    Drover__VmSpec part = *spec;
    for (size_t i = 0; i < table.count; i++) {
        const struct spec_field *field = &table.fields[i];
        if (field->kind != SPEC_TEXT || !text_list_has(row_of(reason)->fields, field->name)) {
            continue;
        }
        *(const char **)((char *)&part + field->offset) = empty;
        if (!is_refused(call, vm_id, &part, reason)) {
            json_fault_note(api_fault(call), reason, "%s", field->name);
            return;
        }
    }
}

void api_fault_locate(const struct api_call *call, uint64_t vm_id, const Drover__VmSpec *spec)
{
    struct error err = {0};
    if (cluster_state_check_spec(api_state(call), vm_id, spec, &err) == 0 || err.reason == NULL) {
        return;
    }
    if (strchr(row_of(err.reason)->fields, '[') != NULL) {
        locate_device(call, vm_id, spec, err.reason);
    } else {
        locate_text(call, vm_id, spec, err.reason);
    }
}

/* ---- the answer ---- */

static bool has_value(const json_t *object, const char *name, size_t size)
{
    const json_t *value = json_object_getn(object, name, size);
    return value != NULL && !json_is_false(value);
}

/* The one candidate that `object` has; of a device that was not located, its list. */
static bool choose(const struct fault_row *row, const json_t *object, char ret_name[JSON_FIELD_SIZE])
{
    unsigned count = 0;
    for (const char *at = row->fields; *at != '\0'; at += *at == ',') {
        size_t size = strcspn(at, "[,");
        if (row->always || has_value(object, at, size)) {
            (void)snprintf(ret_name, JSON_FIELD_SIZE, "%.*s", (int)size, at);
            count++;
        }
        at += strcspn(at, ",");
    }
    return count == 1;
}

const char *api_fault_field(const struct api_call *call, const char *reason, char ret_field[JSON_FIELD_SIZE])
{
    char name[JSON_FIELD_SIZE];
    const json_t *spec = json_object_get(call->body, "spec"); /* a restart has the VM's fields there */
    if (reason == NULL) {
        return NULL;
    }
    if (call->fault.reason != NULL && strcmp(call->fault.reason, reason) == 0) {
        memcpy(name, call->fault.field, sizeof(name));
    } else if (!choose(row_of(reason), json_is_object(spec) ? spec : call->body, name)) {
        return NULL;
    }
    bool nested = json_is_object(spec) && json_object_getn(call->body, name, strcspn(name, "[.")) == NULL;
    (void)snprintf(ret_field, JSON_FIELD_SIZE, "%s%.120s", nested ? "spec." : "", name);
    return ret_field;
}

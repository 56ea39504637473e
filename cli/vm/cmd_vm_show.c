/* SPDX-License-Identifier: Apache-2.0 */
/* What people are shown of a VM. */
#include "base/formats/smbios_lines.h"
#include "cli/vm/cmd_vm.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/formats/size.h"
#include "cli/monitor/incidents.h"
#include "cli/storage/move_text.h"
#include "cli/vm/vm_options.h"

static void print_text(const json_t *object, const char *before, const char *field)
{
    const char *text = json_string_value(json_object_get(object, field));
    if (text != NULL && text[0] != '\0') {
        (void)printf("%s%s", before, text);
    }
}

static void print_number(const json_t *object, const char *before, const char *field)
{
    if (cli_number(object, field) != 0) {
        (void)printf("%s%" PRIu64, before, cli_number(object, field));
    }
}

static void print_bandwidth(const json_t *device, bool in_bits)
{
    char text[SIZE_RATE_TEXT_SIZE];
    uint64_t bytes = 0;
    if (size_read(cli_text(device, "bandwidth"), 'B', &bytes, NULL) == 0) {
        (void)printf(", bandwidth limit %s", size_rate_text(bytes, in_bits, text));
    }
}

static void print_flag(const json_t *object, const char *text, const char *field)
{
    if (json_is_true(json_object_get(object, field))) {
        (void)printf("%s", text);
    }
}

bool cli_vm_is_container(const json_t *vm)
{
    return json_is_true(json_object_get(json_object_get(vm, "spec"), "container"));
}

static void print_line(const json_t *object, const char *title, const char *field)
{
    print_text(object, title, field);
    (void)printf("%s", json_string_length(json_object_get(object, field)) > 0 ? "\n" : "");
}

/* The values of the variables are often secrets, so only --json shows them. */
static void print_container(const json_t *spec)
{
    print_line(spec, "init      ", "init");
    if (json_string_length(json_object_get(spec, "env")) > 0) {
        (void)printf("env       set; --json shows it\n");
    }
    print_line(spec, "host dirs ", "host_paths");
    print_line(spec, "devices   ", "devices");
    print_flag(spec, "migration never, because it would restart the container\n", "no_restart");
}

static void print_smbios(const json_t *spec)
{
    const char *line = json_string_value(json_object_get(spec, "smbios"));
    for (size_t length = 0; line != NULL && (length = smbios_lines_next(&line, length)) > 0;) {
        (void)printf("SMBIOS    %.*s\n", (int)length, line);
    }
}

/* A cluster disk's format depends on its pool. */
static void print_pool_or_format(const json_t *vm, const json_t *disk)
{
    const json_t *pools = json_object_get(vm, "disk_pools");
    for (size_t i = 0; i < json_array_size(pools); i++) {
        if (strcmp(cli_text(json_array_get(pools, i), "disk"), cli_text(disk, "disk")) == 0) {
            print_text(json_array_get(pools, i), ", pool ", "pool");
            return;
        }
    }
    print_text(disk, ", ", "format");
}

static void print_disk(const json_t *vm, const json_t *disk)
{
    bool cdrom = json_is_true(json_object_get(disk, "cdrom"));
    bool own = json_string_length(json_object_get(disk, "disk")) > 0;
    bool answers = json_is_true(json_object_get(disk, "answers"));
    (void)printf("%s%s", cdrom ? "CD-ROM    " : "disk      ",
                 answers ? VM_OPTIONS_ANSWERS ", for Windows Setup" : cli_text(disk, own ? "disk" : "path"));
    print_text(disk, ", ", "size");
    print_text(disk, ", mounted at ", "mount");
    print_pool_or_format(vm, disk);
    (void)printf("%s", strcmp(cli_text(disk, "bus"), "sata") == 0 ? ", SATA" : "");
    (void)printf("%s", strcmp(cli_text(disk, "bus"), "scsi") == 0 ? ", SCSI" : "");
    print_flag(disk, ", read-only", "readonly");
    print_flag(disk, ", direct", "direct");
    print_flag(disk, ", excluded from backups", "no_backup");
    print_text(disk, ", serial ", "serial");
    print_text(disk, ", vendor ", "vendor");
    print_text(disk, ", product ", "product");
    print_text(disk, ", WWN ", "wwn");
    print_number(disk, ", queues ", "queues");
    print_number(disk, ", IOPS limit ", "iops");
    print_bandwidth(disk, false);
    print_number(disk, ", boot ", "boot");
    print_number(disk, ", boot order at next start ", "next_boot");
    print_text(disk, ", key in ", "key_file");
    (void)printf("\n");
}

static void print_nic(const json_t *nic)
{
    const char *bridge = cli_text(nic, "bridge");
    const char *network = strcmp(cli_text(nic, "network"), "-") != 0 ? cli_text(nic, "network") : "default bridge";
    (void)printf("network   %s%s, %s", strcmp(bridge, "-") == 0 ? "" : "bridge ",
                 strcmp(bridge, "-") == 0 ? network : bridge, cli_text(nic, "mac"));
    (void)printf("%s", strcmp(cli_text(nic, "model"), "e1000e") == 0 ? ", Intel e1000e" : "");
    print_text(nic, ", offload ", "offload");
    print_number(nic, ", ACPI slot ", "acpi_slot");
    print_number(nic, ", queues ", "queues");
    print_number(nic, ", MTU ", "mtu");
    print_bandwidth(nic, true);
    print_flag(nic, ", any MAC", "any_mac");
    print_number(nic, ", boot ", "boot");
    print_number(nic, ", boot order at next start ", "next_boot");
    print_text(nic, ", vhost ", "vhost");
    print_number(nic, ", VLAN ", "vlan");
    print_text(nic, ", IP ", "ip");
    print_text(nic, ", gateway ", "gateway");
    print_text(nic, ", IPv6 ", "ip6");
    print_text(nic, ", gateway ", "gateway6");
    (void)printf("\n");
}

static void print_guest_memory(const json_t *vm)
{
    char size[CLI_SIZE_SIZE];
    const json_t *seen = json_object_get(vm, "guest_memory");
    const char *wanted = cli_text(vm, "memory_wanted");
    if (strcmp(wanted, cli_text(json_object_get(vm, "spec"), "memory")) != 0) {
        (void)printf("balloon   target %s", cli_size_field(vm, "memory_wanted", size));
        if (json_is_object(seen)) {
            (void)printf(", %s now", cli_size(cli_number(seen, "actual_bytes"), size));
        }
        (void)printf("\n");
    }
    if (cli_number(seen, "total_bytes") != 0) {
        (void)printf("in guest  %s free", cli_size(cli_number(seen, "free_bytes"), size));
        (void)printf(", %s available",
                     cli_size(cli_number(seen, "available_bytes"), size));
        (void)printf(" of %s\n", cli_size(cli_number(seen, "total_bytes"), size));
    }
}

static const char *timer_text(const char *state, const char *waiting)
{
    return strcmp(state, "armed") == 0 ? ", armed: a hung guest is reset" : strcmp(state, "waiting") == 0 ? waiting : "";
}

static void print_hang_detection(const json_t *vm, const json_t *spec)
{
    const json_t *states = json_object_get(vm, "hang_detection");
    const char *watchdog = cli_text(states, "watchdog");
    if (states != NULL) {
        (void)printf("watchdog  %s%s\n", strcmp(watchdog, "off") == 0 ? "off" : "on",
                     timer_text(watchdog, ", but not armed: the guest has not started it"));
    }
    if (cli_number(spec, "heartbeat") != 0) {
        (void)printf("heartbeat %" PRIu64 " s%s\n", cli_number(spec, "heartbeat"),
                     timer_text(cli_text(states, "heartbeat"), ", but not armed: the guest agent is not running"));
    }
}

/* `vm`: what its processor is where its description names none. Leaves the last line open. */
static void print_sizes(const json_t *vm, const json_t *spec)
{
    char memory[CLI_SIZE_SIZE];
    bool container = cli_vm_is_container(vm);
    (void)printf("memory    %s", cli_size_field(spec, "memory", memory));
    print_text(spec, ", at next start ", "next_memory");
    print_flag(spec, ", huge pages", "huge_pages");
    print_flag(spec, ", mergeable", "mergeable");
    print_flag(spec, ", preallocated", "prealloc");
    print_flag(spec, ", Hyper-V clocks", "hyperv");
    print_flag(spec, ", Secure Boot", "secure_boot");
    print_flag(spec, ", TPM 2.0", "tpm");
    (void)printf("\nCPUs      %" PRIu64, cli_number(spec, "cpus"));
    print_number(spec, ", at next start ", "next_cpus");
    print_text(strcmp(cli_text(vm, "cpu_model"), "host") != 0 && !container ? vm : spec, ", ", "cpu_model");
    print_number(spec, ", weight ", "cpu_weight");
    if (cli_number(spec, "cpu_quota") != 0) {
        (void)printf(", limit %" PRIu64 "%% of one CPU", cli_number(spec, "cpu_quota"));
    }
    print_text(spec, ", pinned to CPUs ", "cpu_affinity");
}

static void print_spec(const json_t *vm, const json_t *spec)
{
    size_t index;
    json_t *item;
    bool container = cli_vm_is_container(vm);
    print_sizes(vm, spec);
    print_text(container ? NULL : vm, "\n          hidden for live migration: ", "cpu_hidden");
    (void)printf("\n");
    print_flag(spec, "balancing none: the VM is excluded\n", "no_balance");
    print_flag(spec, "backups   none: the VM is excluded\n", "no_backup");
    if (json_is_true(json_object_get(spec, "protected"))) {
        (void)printf("protected yes: the VM and its disks cannot be deleted\n");
    }
    if (cli_number(spec, "ha_priority") != 0) {
        (void)printf("priority  %" PRIu64 " when capacity is short\n", cli_number(spec, "ha_priority"));
    }
    if (cli_number(spec, "start_order") != 0) {
        (void)printf("startup   order %" PRIu64 " when several VMs start together\n",
                     cli_number(spec, "start_order"));
    }
    if (cli_number(spec, "stop_timeout") != 0) {
        (void)printf("shutdown  timeout %" PRIu64 " s, then powered off\n", cli_number(spec, "stop_timeout"));
    }
    if (strcmp(cli_text(spec, "clock"), "local") == 0) {
        (void)printf("clock     local time\n");
    }
    if (container) {
        print_container(spec);
    } else if (strcmp(cli_text(spec, "firmware"), "-") != 0) {
        (void)printf("firmware  %s", cli_text(spec, "firmware"));
        print_text(spec, ", variables in ", "vars");
        (void)printf("\n");
        print_smbios(spec);
    } else {
        (void)printf("kernel    %s\n", cli_text(spec, "kernel"));
        (void)printf("initrd    %s\n", cli_text(spec, "initrd"));
        (void)printf("cmdline   %s\n", cli_text(spec, "cmdline"));
    }
    json_array_foreach(json_object_get(spec, "disks"), index, item)
    {
        print_disk(vm, item);
    }
    json_array_foreach(json_object_get(spec, "nics"), index, item)
    {
        print_nic(item);
    }
    if (container) {
        print_line(spec, "DNS       ", "dns");
        print_line(spec, "search    ", "dns_search");
        return;
    }
    if (strcmp(cli_text(spec, "instance_id"), "-") != 0) {
        (void)printf("cloud     instance %s", cli_text(spec, "instance_id"));
        print_text(spec, ", user ", "user");
        print_text(spec, ", DNS ", "dns");
        print_text(spec, ", search ", "dns_search");
        (void)printf("%s%s\n", strcmp(cli_text(spec, "ssh_keys"), "-") != 0 ? ", SSH key" : "",
                     strcmp(cli_text(spec, "user_data"), "-") != 0 ? ", user data" : "");
    }
    uint64_t machine = cli_number(cli_number(vm, "machine") != 0 ? vm : spec, "machine");
    if (machine != 0) {
        (void)printf("machine   version %" PRIu64, machine);
        print_number(cli_number(spec, "machine") != machine ? spec : NULL, ", at next start ", "machine");
        (void)printf("\n");
    }
    if (cli_number(spec, "vsock_cid") != 0) {
        (void)printf("vsock     CID %" PRIu64 "\n", cli_number(spec, "vsock_cid"));
    }
    if (strcmp(cli_text(spec, "on_panic"), "-") != 0) {
        (void)printf("on panic  %s\n", cli_text(spec, "on_panic"));
    }
    print_hang_detection(vm, spec);
    if (strcmp(cli_text(spec, "screen"), "on") == 0) {
        (void)printf("screen    drover vm screen %s\n", cli_text(spec, "name"));
    }
}

/* "about     Payroll" */
static void print_words(const json_t *spec)
{
    const char *title = "notes     ";
    print_text(spec, "tags      ", "tags");
    (void)printf("%s", strcmp(cli_text(spec, "tags"), "-") != 0 ? "\n" : "");
    for (const char *at = cli_text(spec, "description"); *at != '\0' && strcmp(at, "-") != 0; title = "          ") {
        int size = (int)strcspn(at, "\n");
        (void)printf("%s%.*s\n", title, size, at);
        at += size + (at[size] == '\n');
    }
}

static void print_place(const json_t *spec)
{
    static const struct {
        const char *title, *field;
    } rows[] = {{"rule      apart from ", "apart_from"},
                {"rule      together with ", "together_with"},
                {"rule      only on hosts ", "hosts"},
                {"rule      never on hosts ", "not_hosts"}};
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        if (strcmp(cli_text(spec, rows[i].field), "-") != 0) {
            (void)printf("%s%s\n", rows[i].title, cli_text(spec, rows[i].field));
        }
    }
}

/* A cluster always uses TLS over TCP, even where it has not recorded which component encrypted. */
static void print_encryption(const json_t *encryption, const char *title)
{
    const char *source = cli_text(encryption, "source");
    const char *target = cli_text(encryption, "target");
    if (encryption != NULL && (strcmp(source, "unknown") != 0 || strcmp(target, "unknown") != 0)) {
        (void)printf("%s encryption: TLS 1.3 (source %s, target %s)\n", title, source, target);
    } else if (encryption != NULL) {
        (void)printf("%s encryption: TLS 1.3\n", title);
    }
}

/* What an older VMM has not measured is left out. */
static void print_impact(const json_t *figures, const char *title)
{
    const json_t *frames = json_object_get(figures, "frames");
    uint64_t streams = cli_number(figures, "streams"), percent = cli_number(figures, "max_throttle_percent");
    if (streams != 0) {
        char speed[CLI_SIZE_SIZE];
        (void)printf("%s throughput: %s/s over %" PRIu64 " %s\n", title,
                     cli_size(cli_number(figures, "average_bytes_per_second"), speed), streams,
                     streams == 1 ? "stream" : "streams");
        (void)printf("%s downtime limit: %" PRIu64 " ms, ", title, cli_number(figures, "max_downtime_ms"));
        if (percent == 0) {
            (void)puts("not throttled");
        } else {
            (void)printf("throttled by up to %" PRIu64 " %% for %" PRIu64 " ms\n", percent,
                         cli_number(figures, "throttled_ms"));
        }
    }
    if (json_is_object(frames)) {
        (void)printf("%s network frames: %" PRIu64 " forwarded, %" PRIu64 " dropped%s\n", title,
                     cli_number(frames, "forwarded"), cli_number(frames, "dropped"),
                     json_is_true(json_object_get(frames, "ongoing")) ? " so far" : "");
    }
}

void cli_vm_show_figures(const json_t *vm, const char *title)
{
    char sent[CLI_SIZE_SIZE];
    const json_t *figures = json_object_get(vm, "last_migration");
    if (cli_vm_is_container(vm)) {
        (void)printf("%s restarted, total %" PRIu64 " ms, downtime %.0f ms\n", title, cli_number(figures, "total_ms"),
                     json_number_value(json_object_get(figures, "downtime_ms")));
        return;
    }
    (void)printf(
        "%s total %" PRIu64 " ms, downtime %.1f ms (predicted %.1f ms), %s sent, %" PRIu64
        " rounds\n",
        title, cli_number(figures, "total_ms"),
        json_number_value(json_object_get(figures, "downtime_ms")),
        json_number_value(json_object_get(figures, "predicted_downtime_ms")),
        cli_size(cli_number(figures, "bytes_sent"), sent), cli_number(figures, "rounds"));
    print_impact(figures, title);
    if (cli_number(figures, "postcopy_pages") != 0) {
        (void)printf("%s post-copy: %" PRIu64 " pages\n", title,
                     cli_number(figures, "postcopy_pages"));
    }
    if (strcmp(cli_text(figures, "transport"), "rdma") == 0) {
        (void)printf("%s over RDMA: this migration was not encrypted\n", title);
    } else {
        print_encryption(json_object_get(figures, "encryption"), title);
    }
    if (strcmp(cli_text(figures, "network_address"), "-") != 0) {
        (void)printf("%s network: %s (%s)\n", title, cli_text(figures, "network"), cli_text(figures, "network_address"));
    }
    if (strcmp(cli_text(figures, "notice"), "-") != 0) {
        (void)printf("%s notice: %s\n", title, cli_text(figures, "notice"));
    }
}

static void print_failures(const json_t *failures)
{
    size_t index;
    json_t *failure;
    json_array_foreach(failures, index, failure)
    {
        (void)printf("failed on %s: %s\n", cli_text(failure, "host"),
                     cli_text(failure, "reason"));
    }
}

static void print_addresses(const json_t *addresses)
{
    size_t index;
    json_t *address;
    json_array_foreach(addresses, index, address)
    {
        (void)printf("%s%s", index == 0 ? "address   " : ", ", json_string_value(address));
    }
    (void)printf("%s", json_array_size(addresses) > 0 ? "\n" : "");
}

static void print_usb(const json_t *vm)
{
    const char *wanted = json_string_value(json_object_get(json_object_get(vm, "spec"), "usb"));
    const char *there = json_string_value(json_object_get(vm, "usb"));
    if (wanted != NULL && wanted[0] != '\0') {
        bool lacks = strcmp(cli_text(vm, "state"), "running") == 0 && there != NULL && strcmp(wanted, there) != 0;
        (void)printf("usb       %s%s\n", wanted, lacks ? ": some devices are unavailable (see `drover usb list`)" : "");
    }
}

/* What its agent says; nothing where none answers: most VMs need none. */
static void print_guest(const json_t *vm)
{
    if (json_is_true(json_object_get(vm, "agent_answers"))) {
        const char *system = cli_text(vm, "guest_system");
        (void)printf("guest     %s%s\n", system[0] != '\0' && strcmp(system, "-") != 0 ? system : "unknown OS",
                     cli_vm_is_container(vm) ? "" : ", guest agent responding");
    }
}

void cli_vm_show_warnings(const json_t *vm)
{
    const json_t *warnings = json_object_get(vm, "rule_warnings");
    for (size_t i = 0; i < json_array_size(warnings); i++) {
        const char *text = json_string_value(json_array_get(warnings, i));
        (void)printf("warning   %s\n", text != NULL ? text : "");
    }
    if (json_is_string(json_object_get(vm, "host_warning"))) {
        (void)printf("warning   %s\n", cli_text(vm, "host_warning"));
    }
}

static void print_pending_limits(const json_t *kinds)
{
    for (size_t i = 0; i < json_array_size(kinds); i++) {
        const char *kind = json_string_value(json_array_get(kinds, i));
        (void)printf("%s%s", i == 0 ? "limits    pending restart or migration: " : ", ", kind != NULL ? kind : "?");
    }
    (void)fputs(json_array_size(kinds) > 0 ? "\n" : "", stdout);
}

static bool has_changed(const json_t *changes, const char *part)
{
    for (size_t i = 0; i < json_array_size(changes); i++) {
        if (strstr(cli_text(json_array_get(changes, i), "field"), part) != NULL) {
            return true;
        }
    }
    return false;
}

void cli_vm_show_effects(const json_t *vm, const json_t *changes)
{
    const json_t *spec = json_object_get(vm, "spec");
    const json_t *disks = has_changed(changes, "disks") ? json_object_get(spec, "disks") : NULL;
    const json_t *nics = has_changed(changes, "nics") ? json_object_get(spec, "nics") : NULL;
    if (has_changed(changes, "cpu") || has_changed(changes, "memory")) {
        print_sizes(vm, spec);
        (void)putchar('\n');
    }
    for (size_t i = 0; i < json_array_size(disks); i++) {
        print_disk(vm, json_array_get(disks, i));
    }
    if (disks != NULL) {
        print_line(vm, "warning   ", "pool_warning");
    }
    for (size_t i = 0; i < json_array_size(nics); i++) {
        print_nic(json_array_get(nics, i));
    }
    if (has_changed(changes, "usb")) {
        print_usb(vm);
    }
    if (incidents_vm_ha_reason(vm)[0] != '\0') {
        (void)printf("HA        %s: %s\n", incidents_vm_ha(vm), incidents_vm_ha_reason(vm));
    }
    print_line(vm, "reason    ", "reason");
    print_pending_limits(json_object_get(vm, "pending_limits"));
    cli_vm_show_warnings(vm);
}

int cli_vm_show_answer(struct cli *cli, const json_t *vm)
{
    if (cli->json) {
        cli_print_json(vm);
        return CLI_OK;
    }
    (void)printf("name      %s (id %" PRIu64 ")\n", cli_text(vm, "name"),
                 cli_number(vm, "id"));
    (void)printf("%s", cli_vm_is_container(vm) ? "type      container\n" : "");
    (void)printf("state     %s, desired %s\n", incidents_vm_state(vm),
                 cli_text(vm, "wanted"));
    if (strcmp(cli_text(vm, "state"), "stopping") == 0 && json_is_string(json_object_get(vm, "task"))) {
        (void)printf("task      see `drover task show %s`\n", cli_text(vm, "task"));
    }
    if (strcmp(cli_text(vm, "reason"), "-") != 0) {
        (void)printf("reason    %s\n", cli_text(vm, "reason"));
    }
    const char *no_ha = incidents_vm_ha_reason(vm);
    (void)printf("HA        %s%s%s\n", incidents_vm_ha(vm), no_ha[0] != '\0' ? ": " : "", no_ha);
    (void)printf("host      %s, epoch %" PRIu64 "\n", cli_text(vm, "host"),
                 cli_number(vm, "epoch"));
    print_words(json_object_get(vm, "spec"));
    print_addresses(json_object_get(vm, "addresses"));
    print_usb(vm);
    print_guest(vm);
    print_failures(json_object_get(vm, "failures"));
    if (json_is_true(json_object_get(vm, "needs_restart_to_migrate"))) {
        (void)printf("VMM       old drover-vmm that cannot migrate more than 8 vCPUs; restart the VM once\n");
    } else {
        print_flag(vm,
                   "VMM       old drover-vmm; updated at the next migration or start\n",
                   "vmm_outdated");
    }
    print_pending_limits(json_object_get(vm, "pending_limits"));
    print_number(vm, "crashes   ", "panics");
    (void)printf("%s", cli_number(vm, "panics") != 0 ? "\n" : "");
    if (cli_number(vm, "hang_resets") != 0) {
        (void)printf("hangs     %" PRIu64 ", each followed by a reset\n", cli_number(vm, "hang_resets"));
    }
    print_spec(vm, json_object_get(vm, "spec"));
    print_line(vm, "warning   ", "pool_warning");
    print_place(json_object_get(vm, "spec"));
    print_guest_memory(vm);
    char moved[MOVE_TEXT_SIZE];
    if (json_is_object(json_object_get(vm, "replica_move"))) {
        (void)printf("replicas  %s\n", move_text(json_object_get(vm, "replica_move"), moved));
        move_print_problem(stdout, "          ", json_object_get(vm, "replica_move"));
    }
    const json_t *migration = json_object_get(vm, "migration");
    if (json_is_object(migration) && cli_vm_is_container(vm)) {
        (void)printf("migration %s -> %s, by restart\n", cli_text(migration, "source"), cli_text(migration, "target"));
    } else if (json_is_object(migration)) {
        (void)printf("migration %s -> %s, %s, %" PRIu64 " %%\n",
                     cli_text(migration, "source"), cli_text(migration, "target"),
                     strcmp(cli_text(migration, "phase"), "moving_replicas") == 0 ? "moving replicas" : cli_text(migration, "phase"),
                     cli_number(migration, "progress_percent"));
    }
    const json_t *postcopy = json_object_get(vm, "postcopy");
    if (json_is_object(postcopy)) {
        char left[CLI_SIZE_SIZE];
        (void)printf("post-copy memory is still on %s%s: %s\n",
                     cli_text(postcopy, "source"),
                     json_is_true(json_object_get(postcopy, "lost")) ? ", which has failed"
                     : json_is_true(json_object_get(postcopy, "interrupted"))
                         ? ", connection lost"
                         : "",
                     cli_size(cli_number(postcopy, "bytes_remaining"), left));
    }
    if (json_is_object(json_object_get(vm, "last_migration"))) {
        cli_vm_show_figures(vm, "last migration:");
    }
    cli_vm_show_warnings(vm);
    return CLI_OK;
}

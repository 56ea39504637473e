/* SPDX-License-Identifier: Apache-2.0 */
/* Containers in the replicated state: their specification, what may reach their disks, and their migration. */
#include "tests/unit/support/standby_world.h"
#include "tests/unit/support/unit.h"

#include <stdio.h>
#include <string.h>

#include "consensus/commands/cluster_state_valid.h"
#include "consensus/placement/balance.h"
#include "consensus/placement/memory_budget.h"
#include "consensus/placement/placement_processor.h"
#include "consensus/spec/vm_spec.h"
#include "consensus/state/backup/backup.h"
#include "consensus/state/record.h"
#include "node-agent/decide/backup/restore_test_plan.h"
#include "node-agent/decide/cluster/daily_schedule.h"
#include "node-agent/decide/storage/snapshot_schedule.h"
#include "proto/container_spec.h"
#include "proto/machine.h"
#include "proto/spec_fields.h"

#define DAY_MS     UINT64_C(86400000)
#define TASK(name) DROVER__DISK_TASK_KIND__DISK_TASK_KIND_##name
#define FOREIGN    "container_disk_source_invalid"

#define assert_reason(expression, wanted)                                                                              \
    do {                                                                                                               \
        assert_int_not_equal((expression), 0);                                                                         \
        assert_string_equal(world->result.reason, (wanted));                                                           \
    } while (0)

/* A guest with one NIC and one new disk, and the parts for a second disk. It points into itself. */
struct guest {
    Drover__VmSpec spec;
    Drover__DiskSpec disks[3], *disk_list[3];
    Drover__NicSpec nic, *nics;
    Drover__DiskCreate orders[2], *order_list[2];
    size_t order_count;
    char uids[2][17];
};

static void guest_init(struct guest *guest, const char *name, bool container)
{
    static unsigned uid;
    *guest = (struct guest){.spec = DROVER__VM_SPEC__INIT, .nic = DROVER__NIC_SPEC__INIT, .order_count = 1};
    for (size_t i = 0; i < 3; i++) {
        drover__disk_spec__init(guest->disk_list[i] = &guest->disks[i]);
    }
    for (uint32_t i = 0; i < 2; i++) {
        drover__disk_create__init(guest->order_list[i] = &guest->orders[i]);
        (void)snprintf(guest->uids[i], sizeof(guest->uids[i]), "c%015x", ++uid);
        guest->orders[i].uid = guest->uids[i];
        guest->orders[i].secret = TEXT("0123456789abcdef0123456789abcdef");
        guest->orders[i].size_bytes = 2 * GIB;
        guest->orders[i].vm_disk = i + 1;
    }
    guest->orders[0].image = TEXT(container ? "debian.tar" : "");
    guest->disks[1].mount = TEXT(container ? "/srv" : "");
    guest->nics = &guest->nic;
    guest->spec.name = TEXT(name);
    guest->spec.container = container;
    guest->spec.kernel = TEXT(container ? "" : "/boot/vmlinuz");
    guest->spec.memory_bytes = 256 * MIB;
    guest->spec.cpus = 1;
    guest->spec.ha = true;
    guest->spec.disks = guest->disk_list;
    guest->spec.n_disks = 1;
    guest->spec.nics = &guest->nics;
    guest->spec.n_nics = 1;
}

/* ---- commands ---------------------------------------------------------------------- */

static int add_image(struct world *world, const char *name, const char *format, uint64_t disk_bytes)
{
    Drover__ImageAdd order = DROVER__IMAGE_ADD__INIT;
    order.name = TEXT(name);
    order.sha256 = TEXT("0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef");
    order.size_bytes = MIB;
    order.format = TEXT(format);
    order.disk_bytes = disk_bytes;
    order.host_id = 1;
    order.incarnation = world_host(world, 1)->incarnation;
    COMMAND(image_add, IMAGE_ADD, &order);
    return world_apply(world, &command);
}

static int create_from(struct world *world, struct guest *guest, Drover__ImportSource *import)
{
    Drover__VmCreate order = DROVER__VM_CREATE__INIT;
    order.spec = &guest->spec;
    order.new_disks = guest->order_list;
    order.n_new_disks = guest->order_count;
    order.wanted = WANTED(STOPPED);
    order.import = import;
    COMMAND(vm_create, VM_CREATE, &order);
    return world_apply(world, &command);
}

static int create(struct world *world, struct guest *guest)
{
    return create_from(world, guest, NULL);
}

static int update(struct world *world, uint64_t vm_id, Drover__VmSpec *spec, Drover__DiskCreate *new_disk)
{
    Drover__VmUpdate order = DROVER__VM_UPDATE__INIT;
    order.vm_id = vm_id;
    order.spec = spec;
    order.new_disks = &new_disk;
    order.n_new_disks = new_disk != NULL;
    COMMAND(vm_update, VM_UPDATE, &order);
    return world_apply(world, &command);
}

static int restart(struct world *world, uint64_t vm_id, Drover__VmSpec *spec, Drover__DiskCreate *new_disk)
{
    Drover__VmRestart order = DROVER__VM_RESTART__INIT;
    order.vm_id = vm_id;
    order.spec = spec;
    order.new_disks = &new_disk;
    order.n_new_disks = new_disk != NULL;
    COMMAND(vm_restart, VM_RESTART, &order);
    return world_apply(world, &command);
}

static int create_disk(struct world *world, Drover__DiskCreate order, const char *name, bool container)
{
    order.name = TEXT(name);
    order.container = container;
    COMMAND(disk_create, DISK_CREATE, &order);
    return world_apply(world, &command);
}

static int begin_task(struct world *world, uint64_t disk_id, Drover__DiskTaskKind kind)
{
    Drover__DiskTaskBegin order = DROVER__DISK_TASK_BEGIN__INIT;
    order.disk_id = disk_id;
    order.kind = kind;
    COMMAND(disk_task_begin, DISK_TASK_BEGIN, &order);
    return world_apply(world, &command);
}

static void fill(struct world *world, uint64_t disk_id)
{
    Drover__DiskTaskEnd order = DROVER__DISK_TASK_END__INIT;
    assert_done(begin_task(world, disk_id, TASK(FILL)));
    const Drover__DiskTask *task = disk_world_disk(world, disk_id)->task;
    order.disk_id = disk_id;
    order.index = task->index;
    order.host_id = task->host_id;
    order.incarnation = world_host(world, task->host_id)->incarnation;
    COMMAND(disk_task_end, DISK_TASK_END, &order);
    assert_done(world_apply(world, &command));
}

static int migrate(struct world *world, uint64_t vm_id, Drover__MigrationBegin order)
{
    order.vm_id = vm_id;
    order.expected_epoch = world_vm(world, vm_id)->epoch;
    order.target_host_id = 3 - world_vm(world, vm_id)->owner_host_id;
    COMMAND(migration_begin, MIGRATION_BEGIN, &order);
    return world_apply(world, &command);
}

static void set(struct world *world, Drover__ClusterSetting setting, uint64_t value)
{
    Drover__ClusterSet order = DROVER__CLUSTER_SET__INIT;
    order.setting = setting;
    order.value = value;
    COMMAND(cluster_set, CLUSTER_SET, &order);
    assert_done(world_apply(world, &command));
}

static void take_snapshot(struct world *world, uint64_t vm_id, uint64_t snapshot_id)
{
    uint64_t host_ids[] = {1, 2};
    Drover__SnapshotTaken order = DROVER__SNAPSHOT_TAKEN__INIT;
    order.snapshot_id = snapshot_id;
    order.host_id = 1;
    order.incarnation = world_host(world, 1)->incarnation;
    order.epoch_high = world_vm(world, vm_id)->epoch_high;
    order.host_ids = host_ids;
    order.n_host_ids = 2;
    COMMAND(snapshot_taken, SNAPSHOT_TAKEN, &order);
    assert_done(world_apply(world, &command));
}

static uint64_t begin_snapshot(struct world *world, uint64_t vm_id, Drover__AutoSnapshot *automatic)
{
    Drover__SnapshotTake order = DROVER__SNAPSHOT_TAKE__INIT;
    order.vm_id = vm_id;
    order.name = TEXT("before");
    order.uid = TEXT("00000000000000ab");
    order.automatic = automatic;
    COMMAND(snapshot_take, SNAPSHOT_TAKE, &order);
    assert_done(world_apply(world, &command));
    return world->result.result_id;
}

static void report_backup(struct world *world, uint64_t backup_id, Drover__BackupState backup_state)
{
    Drover__BackupWord order = DROVER__BACKUP_WORD__INIT;
    order.backup_id = backup_id;
    order.host_id = 2;
    order.incarnation = world_host(world, 2)->incarnation;
    order.state = backup_state;
    COMMAND(backup_word, BACKUP_WORD, &order);
    assert_done(world_apply(world, &command));
}

static uint64_t back_up(struct world *world, uint64_t vm_id)
{
    char uid[17];
    Drover__BackupBegin order = DROVER__BACKUP_BEGIN__INIT;
    (void)snprintf(uid, sizeof(uid), "%016x", (unsigned)world->index);
    order.vm_id = vm_id;
    order.uid = uid;
    COMMAND(backup_begin, BACKUP_BEGIN, &order);
    assert_done(world_apply(world, &command));
    uint64_t backup_id = world->result.result_id;
    take_snapshot(world, vm_id, backup_id);
    report_backup(world, backup_id, DROVER__BACKUP_STATE__BACKUP_STATE_RUNNING);
    report_backup(world, backup_id, DROVER__BACKUP_STATE__BACKUP_STATE_DONE);
    return backup_id;
}

/* ---- the cluster ------------------------------------------------------------------- */

static const Drover__DiskRecord *root_of(const struct world *world, uint64_t vm_id)
{
    return disk_world_disk(world, world_vm(world, vm_id)->spec->disks[0]->disk_id);
}

/* It runs on host 1, and has its second replica on host 2. */
static uint64_t run(struct world *world, const char *name, bool container)
{
    struct guest guest;
    guest_init(&guest, name, container);
    assert_done(create(world, &guest));
    uint64_t vm_id = world->result.result_id, disk_id = root_of(world, vm_id)->disk_id;
    assert_done(disk_world_made(world, disk_id, 1));
    assert_done(disk_world_made(world, disk_id, 2));
    assert_done(disk_world_current(world, disk_id, 1, 0));
    if (container) {
        fill(world, disk_id);
    }
    assert_done(world_wanted(world, vm_id, WANTED(RUNNING)));
    assert_done(world_assign(world, vm_id, 1));
    assert_done(world_started(world, vm_id, 1, 1));
    return vm_id;
}

static void stop(struct world *world, uint64_t vm_id)
{
    const Drover__VmRecord *vm = world_vm(world, vm_id);
    assert_done(world_stopped(world, vm_id, vm->epoch, vm->owner_host_id, true));
}

static int setup(void **state)
{
    static struct world world;
    Drover__BackupSet order = DROVER__BACKUP_SET__INIT;
    world_init(&world);
    world.now_unix_ms = 20000 * DAY_MS;
    disk_world_hosts(&world, 2);
    assert_done(add_image(&world, "debian.tar", "tar", 0));
    assert_done(add_image(&world, "debian.tar.zst", "archive", 0));
    assert_done(add_image(&world, "cloud.qcow2", "qcow2", 2 * GIB));
    order.folder = TEXT("/mnt/backup");
    order.key = TEXT("0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef");
    COMMAND(backup_set, BACKUP_SET, &order);
    assert_done(world_apply(&world, &command));
    *state = &world;
    return 0;
}

static int teardown(void **state)
{
    world_done(*state);
    return 0;
}

/* ---- the specification ------------------------------------------------------------- */

/* A valid specification with two disks, as the cluster stores it. */
static void spec_init(struct guest *guest, bool container)
{
    guest_init(guest, "dns", container);
    guest->spec.n_disks = 2;
    guest->disks[0].path = TEXT("/dev/a");
    guest->disks[1].path = TEXT("/dev/b");
    guest->disks[2].path = TEXT("/dev/c");
}

/* `reason` NULL: the specification is valid. */
static void assert_spec(const struct guest *guest, const char *reason, const char *part)
{
    struct error err = {0};
    int rv = vm_spec_check(&guest->spec, &err);
    if (reason == NULL ? rv != 0 : rv == 0 || strcmp(err.reason, reason) != 0 || strstr(err.text, part) == NULL) {
        fail_msg("expected %s with \"%s\", got \"%s\"", reason != NULL ? reason : "success", part, err.text);
    }
}

static void test_a_container_has_the_options_that_apply_and_those_that_are_filled_in(void **state)
{
    struct world *world = *state;
    struct guest guest;
    guest_init(&guest, "dns", true);
    Drover__VmSpec *spec = &guest.spec;
    spec->n_disks = guest.order_count = 2;
    spec->memory_bytes = 16 * MIB;
    spec->next_cpus = spec->cpu_weight = spec->cpu_quota = spec->start_order = spec->ha_priority = 2;
    spec->ready_port = spec->stop_timeout = 53;
    spec->no_balance = true;
    spec->no_backup = spec->no_snapshots = spec->no_standby = spec->protected_ = spec->no_restart = true;
    spec->cpu_affinity = TEXT("0-1");
    spec->tags = spec->description = spec->user = spec->apart_from = TEXT("web");
    spec->hosts = TEXT("host1,host2");
    spec->ssh_keys = TEXT("ssh-ed25519 AAAA");
    spec->dns = guest.nic.gateway = TEXT("10.0.0.1");
    spec->dns_search = TEXT("example.org");
    spec->init = TEXT("/bin/sh -c 'sleep 1'");
    spec->env = TEXT("A=1\ndiscovery.type=a b=c\nEMPTY=\n");
    spec->host_paths = TEXT("/srv/media:/media:ro,/srv/x:/x");
    spec->devices = TEXT("/dev/net/tun,/dev/fuse");
    spec->watchdog = TEXT("default");
    spec->screen = TEXT("off");
    spec->machine = MACHINE_NEWEST;
    guest.nic.ip = TEXT("10.0.0.20/24");
    guest.nic.bridge = TEXT("br0");
    guest.nic.vlan = 7;
    guest.nic.mtu = 1400;
    guest.nic.any_mac = guest.nic.cluster_ports = guest.disks[1].readonly = guest.disks[1].no_backup = true;
    assert_done(create(world, &guest));
    const Drover__VmRecord *vm = world_vm(world, world->result.result_id);
    assert_false(vm_spec_has_watchdog(vm->spec, "default", MACHINE_NEWEST));
    assert_false(vm_cloud_wanted(vm->spec));
    assert_done(update(world, vm->vm_id, vm->spec, NULL));
}

static void test_each_container_gets_an_instance_id_of_its_own(void **state)
{
    struct world *world = *state;
    uint64_t one = run(world, "one", true), other = run(world, "other", true);
    assert_string_not_equal(world_vm(world, one)->spec->instance_id, "");
    assert_string_not_equal(world_vm(world, one)->spec->instance_id, world_vm(world, other)->spec->instance_id);
}

/* Sets each option of the list alone in `message`, which is a part of the guest. */
static void assert_each_refused(struct guest *guest, void *message, struct spec_table table, const char *names)
{
    bool container = guest->spec.container;
    for (const char *at = names; *at != '\0'; at += strcspn(at, " "), at += *at == ' ') {
        char name[32], quoted[36];
        size_t row = 0;
        (void)snprintf(name, sizeof(name), "%.*s", (int)strcspn(at, " "), at);
        (void)snprintf(quoted, sizeof(quoted), "'%s'", name);
        while (strcmp(table.fields[row].name, name) != 0) {
            assert_true(++row < table.count);
        }
        spec_init(guest, container);
        if (table.fields[row].kind == SPEC_TEXT) {
            *(char **)((char *)message + table.fields[row].offset) = TEXT("x");
        } else {
            spec_number_set(message, &table.fields[row], 1);
        }
        assert_spec(guest, container ? "option_needs_vm" : "option_needs_container", quoted);
    }
}

static void test_an_option_of_the_other_kind_is_refused_by_name(void **state)
{
    struct guest guest;
    spec_init(&guest, true);
    assert_spec(&guest, NULL, "");
    assert_each_refused(
        &guest, &guest.spec, spec_vm(),
        "kernel initrd cmdline firmware vars secure_boot secure_boot_keys tpm tpm_id uuid smbios "
        "cpu_model huge_pages mergeable prealloc hyperv clock vsock_cid on_panic watchdog heartbeat screen usb "
        "user_data");
    assert_each_refused(&guest, &guest.disks[1], spec_disk(),
                        "direct serial bus vendor product wwn queues iops bandwidth boot next_boot key_file "
                        "cdrom answers sector");
    assert_each_refused(&guest, &guest.nic, spec_nic(),
                        "model queues bandwidth boot next_boot vhost offload acpi_slot");
    spec_init(&guest, false);
    assert_spec(&guest, NULL, "");
    assert_each_refused(&guest, &guest.spec, spec_vm(), "init env host_paths devices no_restart");
    assert_each_refused(&guest, &guest.disks[1], spec_disk(), "mount");
}

static void test_invalid_texts_are_refused(void **state)
{
    static char long_text[CONTAINER_ENV_SIZE + 1] = "A=", paths[512], devices[512];
    struct guest guest;
    memset(long_text + 2, 'a', CONTAINER_ENV_SIZE - 2);
    for (unsigned i = 0; i <= CONTAINER_HOST_PATHS_MAX; i++) {
        (void)snprintf(paths + strlen(paths), 32, "%s/a:/m%u", i > 0 ? "," : "", i);
        (void)snprintf(devices + strlen(devices), 32, "%s/dev/d%u", i > 0 ? "," : "", i);
    }
    const struct {
        char **field;
        const char *text, *reason;
    } cases[] = {
        {&guest.disks[0].mount, "/srv", "root_disk_invalid"},
        {&guest.disks[1].mount, "", "mount_invalid"},
        {&guest.disks[1].mount, "/", "mount_invalid"},
        {&guest.disks[1].mount, "/srv/../etc", "mount_invalid"},
        {&guest.disks[1].mount, "/proc/x", "mount_invalid"},
        {&guest.disks[1].mount, "/\xff", "mount_invalid"},
        {&guest.spec.host_paths, "/a:/srv", "mount_duplicate"},
        {&guest.spec.host_paths, "/a:/x,/b:/x:ro", "mount_duplicate"},
        {&guest.spec.host_paths, "/a", "host_paths_invalid"},
        {&guest.spec.host_paths, paths, "host_paths_invalid"},
        {&guest.spec.devices, "/etc/shadow", "container_devices_invalid"},
        {&guest.spec.devices, devices, "container_devices_invalid"},
        {&guest.spec.init, "sh -c 'x", "init_invalid"},
        {&guest.spec.init, " ", "init_invalid"},
        {&guest.spec.init, "a\nb", "init_invalid"},
        {&guest.spec.init, long_text, "init_invalid"},
        {&guest.spec.env, "A=1\nB", "env_invalid"},
        {&guest.spec.env, "=1", "env_invalid"},
        {&guest.spec.env, "A B=1", "env_invalid"},
        {&guest.spec.env, long_text, "env_invalid"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        spec_init(&guest, true);
        *cases[i].field = TEXT(cases[i].text);
        assert_spec(&guest, cases[i].reason, "container 'dns'");
    }
    spec_init(&guest, true);
    *strrchr(paths, ',') = *strrchr(devices, ',') = '\0';
    guest.spec.host_paths = paths;
    guest.spec.devices = devices;
    assert_spec(&guest, NULL, "");
}

static void test_a_container_needs_memory_a_writable_root_and_distinct_mounts(void **state)
{
    struct guest guest;
    spec_init(&guest, true);
    guest.spec.next_memory_bytes = 15 * MIB;
    assert_spec(&guest, "memory_invalid", "16M");
    spec_init(&guest, true);
    guest.spec.memory_bytes = 15 * MIB;
    assert_spec(&guest, "memory_invalid", "16M");
    spec_init(&guest, true);
    guest.spec.n_disks = 0;
    assert_spec(&guest, "root_disk_missing", "--disk");
    guest.spec.n_disks = 3;
    guest.disks[2].mount = TEXT("/srv");
    assert_spec(&guest, "mount_duplicate", "/srv");
    guest.disks[2].mount = TEXT("/srv/data");
    assert_spec(&guest, NULL, "");
    guest.disks[0].readonly = true;
    assert_spec(&guest, "root_disk_invalid", "'readonly'");
}

static void test_the_kind_of_a_guest_never_changes(void **state)
{
    struct world *world = *state;
    for (unsigned container = 0; container < 2; container++) {
        const char *name = container ? "dns" : "web";
        uint64_t vm_id = run(world, name, container);
        struct guest other;
        guest_init(&other, name, !container);
        assert_reason(restart(world, vm_id, &other.spec, other.orders), "guest_kind_immutable");
        stop(world, vm_id);
        assert_reason(update(world, vm_id, &other.spec, other.orders), "guest_kind_immutable");
    }
}

static void test_devices_of_a_running_container_change_only_with_a_restart(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = run(world, "dns", true);
    struct guest guest;
    guest_init(&guest, "dns", true);
    standby_world_record(world)->vms[0]->machine = MACHINE_NEWEST; /* with which a VM has hot-plug */
    Drover__VmSpec spec = *world_vm(world, vm_id)->spec;
    spec.n_nics = 0;
    assert_reason(update(world, vm_id, &spec, NULL), "change_needs_stop");
    spec.n_nics = 1;
    guest.disk_list[0] = spec.disks[0];
    spec.disks = guest.disk_list;
    spec.n_disks = 2;
    assert_reason(update(world, vm_id, &spec, &guest.orders[1]), "change_needs_stop");
    assert_done(restart(world, vm_id, &spec, &guest.orders[1]));
    stop(world, vm_id);
    assert_true(disk_world_disk(world, world_vm(world, vm_id)->spec->disks[1]->disk_id)->container);
}

static void test_nothing_of_containers_is_accepted_below_level_3(void **state)
{
    struct world old, *world = &old;
    struct guest guest;
    world_init(world);
    world->level = 2;
    disk_world_hosts(world, 2);
    assert_reason(add_image(world, "debian.tar", "tar", 0), "level_too_low");
    assert_done(add_image(world, "debian.tar", "archive", 0));
    guest_init(&guest, "dns", true);
    assert_reason(create(world, &guest), "level_too_low");
    assert_reason(create_disk(world, guest.orders[1], "data", true), "level_too_low");
    world_done(world);
}

/* ---- disks ------------------------------------------------------------------------- */

struct origin {
    uint64_t vm_id, disk_id, snapshot_id;
    Drover__DiskBackup backup;
};

static struct origin origin_make(struct world *world, const char *name, bool container)
{
    struct origin origin = {.vm_id = run(world, name, container), .backup = DROVER__DISK_BACKUP__INIT};
    origin.disk_id = root_of(world, origin.vm_id)->disk_id;
    origin.backup.backup_id = back_up(world, origin.vm_id);
    origin.backup.place = 1;
    origin.snapshot_id = begin_snapshot(world, origin.vm_id, NULL);
    take_snapshot(world, origin.vm_id, origin.snapshot_id);
    return origin;
}

enum source { FROM_SNAPSHOT, FROM_BACKUP, FROM_IMAGE, FROM_UPLOAD, FROM_IMPORT, FROM_COUNT };

static void source_set(Drover__DiskCreate *order, enum source source, struct origin *origin)
{
    order->from_disk_id = source == FROM_SNAPSHOT ? origin->disk_id : 0;
    order->from_snapshot_id = source == FROM_SNAPSHOT ? origin->snapshot_id : 0;
    order->backup = source == FROM_BACKUP ? &origin->backup : NULL;
    order->image = TEXT(source == FROM_IMAGE ? "cloud.qcow2" : "");
    order->receive = source == FROM_UPLOAD;
    order->import_place = source == FROM_IMPORT;
}

/* Recovery points are tried in test_standby.c. */
static void test_no_command_creates_a_container_disk_from_foreign_data(void **state)
{
    struct world *world = *state;
    struct origin web = origin_make(world, "web", false), dns = origin_make(world, "dns", true);
    uint64_t idle_id = run(world, "idle", true);
    struct guest guest;
    stop(world, idle_id);
    for (enum source source = 0; source < FROM_COUNT; source++) {
        for (size_t disk = 0; disk < 2; disk++) {
            guest_init(&guest, "new", true);
            guest.spec.n_disks = guest.order_count = 2;
            source_set(&guest.orders[disk], source, &web);
            assert_int_not_equal(create(world, &guest), 0);
            bool blank_root = disk == 0 && source >= FROM_UPLOAD;
            assert_string_equal(world->result.reason, blank_root ? "root_disk_source_missing" : FOREIGN);
        }
        assert_reason(create_disk(world, guest.orders[1], "data", true), FOREIGN);
        guest.disks[0].disk = guest.spec.name = TEXT("idle");
        assert_reason(update(world, idle_id, &guest.spec, &guest.orders[1]), FOREIGN);
        guest.disks[0].disk = guest.spec.name = TEXT("dns");
        assert_reason(restart(world, dns.vm_id, &guest.spec, &guest.orders[1]), FOREIGN);
        if (source != FROM_SNAPSHOT) { /* a legitimate source beside it is no cover */
            guest.orders[1].from_disk_id = dns.disk_id;
            guest.orders[1].from_snapshot_id = dns.snapshot_id;
            assert_reason(create_disk(world, guest.orders[1], "data", false),
                          source == FROM_UPLOAD ? "disk_not_empty" : FOREIGN);
        }
    }
    Drover__ImportSource import = DROVER__IMPORT_SOURCE__INIT;
    guest_init(&guest, "new", true);
    assert_reason(create_from(world, &guest, &import), FOREIGN);
}

static void test_no_task_writes_to_a_container_disk_later(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = run(world, "dns", true), disk_id = root_of(world, vm_id)->disk_id;
    stop(world, vm_id);
    assert_reason(begin_task(world, disk_id, TASK(FILL)), "disk_task_not_applicable");
    assert_reason(begin_task(world, disk_id, TASK(RESTORE)), "disk_source_missing");
    assert_reason(begin_task(world, disk_id, TASK(RECEIVE)), "disk_not_ready");
    assert_reason(begin_task(world, disk_id, TASK(IMPORT)), "disk_task_invalid");
    assert_done(begin_task(world, disk_id, TASK(EXPORT)));
}

static void test_a_disk_is_attached_only_to_its_kind_of_guest(void **state)
{
    struct world *world = *state;
    struct guest vm, container;
    char device[64];
    guest_init(&vm, "web", false);
    guest_init(&container, "dns", true);
    assert_done(create_disk(world, vm.orders[1], "of-vm", false));
    assert_done(create_disk(world, container.orders[1], "of-container", true));
    (void)snprintf(device, sizeof(device), "/dev/mapper/drover-%s", container.uids[1]);
    vm.spec.n_disks = container.spec.n_disks = 2;
    container.disks[1].path = TEXT("/srv/data.img");
    assert_reason(create(world, &container), "container_needs_cluster_disk");
    container.disks[1].disk = TEXT("of-vm");
    assert_reason(create(world, &container), "disk_needs_vm");
    vm.disks[1].path = device;
    assert_reason(create(world, &vm), "disk_named_by_device");
    vm.disks[1].disk = TEXT("of-container");
    assert_reason(create(world, &vm), "disk_needs_container");
    vm.disks[1].disk = TEXT("of-vm");
    vm.orders[0].container = true;
    assert_reason(create(world, &vm), "disk_needs_container");
    vm.orders[0].container = false;
    vm.spec.kernel = TEXT("");
    vm.spec.firmware = TEXT("uefi");
    vm.spec.vars = device;
    assert_reason(create(world, &vm), "disk_needs_container");
    vm.spec.vars = TEXT("/srv/web.vars");
    container.disks[1].disk = TEXT("of-container");
    assert_done(create(world, &vm));
    assert_done(create(world, &container));
}

static void test_copies_of_a_container_disk_are_container_disks(void **state)
{
    struct world *world = *state;
    struct origin dns = origin_make(world, "dns", true);
    for (enum source source = FROM_SNAPSHOT; source <= FROM_BACKUP; source++) {
        const char *name = source == FROM_SNAPSHOT ? "clone" : "restored";
        struct guest guest;
        guest_init(&guest, name, false);
        source_set(&guest.orders[0], source, &dns);
        assert_reason(create(world, &guest), "disk_needs_container");
        assert_done(create_disk(world, guest.orders[0], name, false));
        assert_true(disk_world_disk(world, world->result.result_id)->container);
        guest_init(&guest, name, true);
        source_set(&guest.orders[0], source, &dns);
        assert_done(create(world, &guest));
        assert_true(root_of(world, world->result.result_id)->container);
    }
}

static void test_a_root_disk_needs_an_archive_and_a_size(void **state)
{
    struct world *world = *state;
    struct guest guest;
    guest_init(&guest, "web", false);
    guest.orders[0].image = TEXT("debian.tar");
    assert_reason(create(world, &guest), "image_unsuitable");
    guest.orders[0].image = TEXT("debian.tar.zst");
    assert_reason(create(world, &guest), "image_unsuitable");
    guest_init(&guest, "dns", true);
    guest.orders[0].image = TEXT("");
    assert_reason(create(world, &guest), "root_disk_source_missing");
    guest.orders[0].image = TEXT("debian.tar.zst");
    guest.orders[0].size_bytes = 0;
    assert_reason(create(world, &guest), "disk_size_missing");
    guest.orders[0].size_bytes = GIB;
    assert_done(create(world, &guest));
}

static void test_a_backup_without_the_root_disk_can_be_restored(void **state)
{
    struct world *world = *state;
    struct origin dns = origin_make(world, "dns", true);
    struct guest guest;
    guest_init(&guest, "restored", true);
    guest.spec.n_disks = guest.order_count = 2;
    guest.orders[0].image = TEXT("");
    source_set(&guest.orders[1], FROM_BACKUP, &dns);
    assert_done(create(world, &guest));
}

static void test_a_disk_keeps_its_kind_through_the_recycle_bin(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = run(world, "dns", true);
    stop(world, vm_id);
    assert_done(standby_world_delete(world, vm_id));
    assert_done(standby_world_undelete(world, vm_id));
    assert_true(world_vm(world, vm_id)->spec->container && root_of(world, vm_id)->container);
}

static void test_a_state_that_mixes_the_kinds_is_invalid(void **state)
{
    struct world *world = *state;
    uint64_t web_id = run(world, "web", false), dns_id = run(world, "dns", true);
    const Drover__ClusterState *record = standby_world_record(world);
    Drover__DiskRecord *web = record->disks[0], *dns = record->disks[1];
    struct error err = {0};
    assert_true(web->vm_id == web_id && dns->vm_id == dns_id);
    protobuf_c_boolean *const flags[] = {&web->container, &dns->container, &dns->receiving, &dns->importing};
    for (size_t i = 0; i < sizeof(flags) / sizeof(flags[0]); i++) {
        *flags[i] = !*flags[i];
        assert_false(cluster_state_valid(world->state, &err));
        *flags[i] = !*flags[i];
    }
    dns->image_id = record->images[2]->image_id;
    assert_false(cluster_state_valid(world->state, &err));
    dns->image_id = 0;
    record->vms[1]->spec->disks[0]->disk_id = 0;
    assert_false(cluster_state_valid(world->state, &err));
    record->vms[1]->spec->disks[0]->disk_id = dns->disk_id;
    assert_true(cluster_state_valid(world->state, &err));
}

/* ---- migration and placement ------------------------------------------------------- */

static void test_a_migration_is_a_restart_without_options(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = run(world, "dns", true);
    Drover__MigrationBegin order = DROVER__MIGRATION_BEGIN__INIT;
    assert_done(world_allow_rdma(world, 1));
    set(world, DROVER__CLUSTER_SETTING__CLUSTER_SETTING_MIGRATION_TRANSPORT,
        DROVER__MIGRATION_TRANSPORT__MIGRATION_TRANSPORT_AUTO);
    set(world, DROVER__CLUSTER_SETTING__CLUSTER_SETTING_MIGRATION_POSTCOPY,
        DROVER__MIGRATION_POSTCOPY__MIGRATION_POSTCOPY_AUTO);
    set(world, DROVER__CLUSTER_SETTING__CLUSTER_SETTING_MIGRATION_DOWNTIME_MS, 50);
    order.predict_only = true;
    assert_reason(migrate(world, vm_id, order), "operation_needs_vm");
    order.predict_only = false;
    order.deadline_s = 10;
    assert_done(migrate(world, vm_id, order));
    const Drover__Migration *migration = world_vm(world, vm_id)->migration;
    assert_int_equal(migration->transport, DROVER__MIGRATION_TRANSPORT__MIGRATION_TRANSPORT_TCP);
    assert_int_equal(migration->postcopy, DROVER__MIGRATION_POSTCOPY__MIGRATION_POSTCOPY_NEVER);
    assert_true(migration->deadline_s == 0 && migration->max_downtime_ms == 0);
    assert_non_null(strstr(world_event_text(world, "migration.begun"), "to host 'host2', which restarts it"));
    world->now_unix_ms += DAY_MS;
    assert_done(world_ready(world, vm_id));
    assert_done(world_migrated(world, vm_id));
    assert_non_null(strstr(world_event_text(world, "migration.done"), "container 'dns' migrated by restart from"));
    assert_true(world_vm(world, vm_id)->started_unix_ms >= 20001 * DAY_MS);
}

static void test_no_restart_forbids_migration_at_once(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = run(world, "dns", true);
    Drover__VmSpec spec = *world_vm(world, vm_id)->spec;
    spec.no_restart = true;
    assert_done(update(world, vm_id, &spec, NULL));
    assert_reason(world_begin(world, vm_id, 2), "container_no_restart");
    assert_non_null(strstr(world->result.text, "'drover vm set dns --allow-restart'"));
    spec = *world_vm(world, vm_id)->spec;
    spec.no_restart = false;
    assert_done(update(world, vm_id, &spec, NULL));
    assert_done(world_begin(world, vm_id, 2));
}

static bool is_usable(const void *owner, uint64_t host_id)
{
    return true;
}

static uint32_t no_cpu(const void *owner, uint64_t vm_id)
{
    return 0;
}

static void test_load_balancing_counts_containers_and_migrates_only_vms(void **state)
{
    struct world *world = *state;
    const struct balance_view view = {.hosts = {is_usable}, .cpu = no_cpu, .fills = 2};
    struct balance_advice advice;
    (void)run(world, "one", true);
    (void)run(world, "two", true);
    assert_done(balance_advise(world->state, &view, &advice));
    assert_int_equal(advice.shares[0].memory, BALANCE_WHOLE / 2);
    assert_int_equal(advice.change.vm_id, 0);
    uint64_t web_id = run(world, "web", false);
    assert_done(balance_advise(world->state, &view, &advice));
    assert_int_equal(advice.change.vm_id, web_id);
}

static void test_a_container_fits_any_cpu_and_has_little_overhead(void **state)
{
    struct world *world = *state;
    Drover__VmRecord vm = *world_vm(world, run(world, "dns", true));
    Drover__HostRecord host = *world_host(world, 2);
    Drover__Processor old = DROVER__PROCESSOR__INIT;
    old.level = 2;
    host.processor = &old;
    host.memory_budget_bytes = 64 * GIB;
    vm.cpu_level = 4;
    assert_int_equal(placement_processor_judge(standby_world_record(world), &vm, &host), PLACEMENT_PROCESSOR_FITS);
    assert_int_equal(placement_processor_of(&vm), 0);
    assert_int_equal(memory_budget_overhead(&host, vm.spec), 4 * MIB);
}

/* ---- what needs a VMM -------------------------------------------------------------- */

static struct daily_schedule_clock next_noon(struct world *world)
{
    uint64_t midnight_ms = (world->now_unix_ms / DAY_MS + 1) * DAY_MS;
    world->now_unix_ms = midnight_ms + DAY_MS / 2;
    return (struct daily_schedule_clock){world->now_unix_ms, midnight_ms, midnight_ms - DAY_MS};
}

static void test_a_container_has_no_balloon(void **state)
{
    struct world *world = *state;
    Drover__VmSetBalloon order = DROVER__VM_SET_BALLOON__INIT;
    order.vm_id = run(world, "dns", true);
    order.memory_bytes = 64 * MIB;
    COMMAND(vm_set_balloon, VM_SET_BALLOON, &order);
    assert_reason(world_apply(world, &command), "operation_needs_vm");
}

static void test_restore_tests_include_containers(void **state)
{
    struct world *world = *state;
    Drover__BackupProve order = DROVER__BACKUP_PROVE__INIT;
    order.backup_id = back_up(world, run(world, "dns", true));
    order.host_id = 2;
    COMMAND(backup_prove, BACKUP_PROVE, &order);
    const struct daily_schedule_clock clock = next_noon(world);
    assert_int_equal(restore_test_plan_next(world->state, 1, &clock), order.backup_id);
    assert_done(world_apply(world, &command));
}

static uint64_t none_used(const void *owner, uint64_t host_id, uint64_t pool_id)
{
    return 0;
}

static uint64_t none_written(const void *owner, const Drover__VmRecord *vm)
{
    return 0;
}

static void test_automatic_snapshots_do_not_rely_on_a_write_counter(void **state)
{
    struct world *world = *state;
    const struct snapshot_seen seen = {none_used, none_written, NULL};
    struct snapshot_chore chore;
    uint64_t vm_id = run(world, "dns", true);
    set(world, DROVER__CLUSTER_SETTING__CLUSTER_SETTING_SNAPSHOT_TIMES, DROVER__SNAPSHOT_TIMES__SNAPSHOT_TIMES_NIGHTLY);
    struct daily_schedule_clock clock = next_noon(world);
    snapshot_schedule_next(world->state, &seen, &clock, 0, &chore);
    assert_int_equal(chore.kind, SNAPSHOT_CHORE_TAKE);
    take_snapshot(world, vm_id, begin_snapshot(world, vm_id, &chore.mark));
    clock = next_noon(world);
    snapshot_schedule_next(world->state, &seen, &clock, 0, &chore);
    assert_int_equal(chore.kind, SNAPSHOT_CHORE_TAKE);
}

#define WORLD_TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        WORLD_TEST(test_a_container_has_the_options_that_apply_and_those_that_are_filled_in),
        WORLD_TEST(test_each_container_gets_an_instance_id_of_its_own),
        WORLD_TEST(test_an_option_of_the_other_kind_is_refused_by_name),
        WORLD_TEST(test_invalid_texts_are_refused),
        WORLD_TEST(test_a_container_needs_memory_a_writable_root_and_distinct_mounts),
        WORLD_TEST(test_the_kind_of_a_guest_never_changes),
        WORLD_TEST(test_devices_of_a_running_container_change_only_with_a_restart),
        WORLD_TEST(test_nothing_of_containers_is_accepted_below_level_3),
        WORLD_TEST(test_no_command_creates_a_container_disk_from_foreign_data),
        WORLD_TEST(test_no_task_writes_to_a_container_disk_later),
        WORLD_TEST(test_a_disk_is_attached_only_to_its_kind_of_guest),
        WORLD_TEST(test_copies_of_a_container_disk_are_container_disks),
        WORLD_TEST(test_a_root_disk_needs_an_archive_and_a_size),
        WORLD_TEST(test_a_backup_without_the_root_disk_can_be_restored),
        WORLD_TEST(test_a_disk_keeps_its_kind_through_the_recycle_bin),
        WORLD_TEST(test_a_state_that_mixes_the_kinds_is_invalid),
        WORLD_TEST(test_a_migration_is_a_restart_without_options),
        WORLD_TEST(test_no_restart_forbids_migration_at_once),
        WORLD_TEST(test_load_balancing_counts_containers_and_migrates_only_vms),
        WORLD_TEST(test_a_container_fits_any_cpu_and_has_little_overhead),
        WORLD_TEST(test_a_container_has_no_balloon),
        WORLD_TEST(test_restore_tests_include_containers),
        WORLD_TEST(test_automatic_snapshots_do_not_rely_on_a_write_counter),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

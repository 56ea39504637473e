/* SPDX-License-Identifier: Apache-2.0 */
/* What `drover node check` says of servers: their /proc, /sys and /etc are laid out in a folder. */
#include "tests/unit/support/unit.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "node-agent/check/check_private.h"

static char root[40];

/* With the folders above it. */
static void put(const char *name, const char *text)
{
    char path[400];
    (void)snprintf(path, sizeof(path), "%s%s", root, name);
    for (char *slash = strchr(path + strlen(root) + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        (void)mkdir(path, 0700); /* may be there */
        *slash = '/';
    }
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    assert_true(fprintf(file, "%s\n", text) > 0);
    assert_int_equal(fclose(file), 0);
}

static int setup(void **state)
{
    struct check *check = calloc(1, sizeof(*check));
    (void)snprintf(root, sizeof(root), "/tmp/drover-check-XXXXXX");
    if (check == NULL || mkdtemp(root) == NULL) {
        free(check);
        return -1;
    }
    check->root = root;
    check->found = json_array();
    check->config.memory_reserve_bytes = UINT64_C(512) << 20;
    (void)snprintf(check->config.watchdog, sizeof(check->config.watchdog), "/dev/watchdog");
    (void)snprintf(check->config.state_dir, sizeof(check->config.state_dir), "%.40s/var/lib/drover", root);
    *state = check;
    return 0;
}

static int teardown(void **state)
{
    struct check *check = *state;
    char command[64];
    (void)snprintf(command, sizeof(command), "rm -r %s", root);
    json_decref(check->found);
    free(check);
    return system(command);
}

/* The last thing that was found, which is forgotten then. */
static void assert_found(struct check *check, const char *state, const char *words)
{
    size_t count = json_array_size(check->found);
    assert_true(count > 0);
    const json_t *last = json_array_get(check->found, count - 1);
    const char *text = json_string_value(json_object_get(last, "text"));
    if (strcmp(json_string_value(json_object_get(last, "state")), state) != 0 || strstr(text, words) == NULL) {
        fail_msg("not %s with '%s': %s", state, words, text);
    }
    (void)json_array_remove(check->found, count - 1);
}

static void a_processor_without_virtualization_is_told_where_to_switch_it_on(void **state)
{
    put("/proc/cpuinfo", "model name\t: Xeon \"Gold\"\nflags\t\t: fpu vmx sse");
    check_processor(*state);
    assert_found(*state, "bad", "modprobe kvm_intel");
    put("/proc/cpuinfo", "model name\t: EPYC\nflags\t\t: fpu sse");
    check_processor(*state);
    assert_found(*state, "bad", "EPYC cannot run VMs: enable virtualization (VT-x, AMD-V, SVM) in the firmware");
    put("/proc/cpuinfo", "model name\t: EPYC\nflags\t\t: fpu hypervisor sse");
    check_processor(*state);
    assert_found(*state, "bad", "nested virtualization");
    put("/dev/kvm", "");
    check_processor(*state);
    assert_found(*state, "weak", "is itself a VM");
    put("/proc/cpuinfo", "model name\t: EPYC\nflags\t\t: fpu svm sse");
    check_processor(*state);
    assert_found(*state, "good", "EPYC, ");
}

static void memory_counts_without_the_hosts_own_part(void **state)
{
    put("/proc/meminfo", "MemTotal:       16777216 kB\nMemFree: 1 kB");
    check_memory(*state);
    assert_found(*state, "good", "16.0 GiB, of which 15.5 for VMs");
    put("/proc/meminfo", "MemTotal:       1048576 kB");
    check_memory(*state);
    assert_found(*state, "weak", "1.0 GiB, of which 0.5");
    put("/proc/meminfo", "MemTotal:       262144 kB");
    check_memory(*state);
    assert_found(*state, "bad", "no memory is left for VMs");
}

static void other_systems_are_named(void **state)
{
    put("/etc/os-release", "PRETTY_NAME=\"Debian GNU/Linux 13 (trixie)\"\nVERSION_CODENAME=trixie");
    check_system(*state);
    assert_found(*state, "good", "Debian GNU/Linux 13 (trixie), Linux ");
    put("/etc/os-release", "PRETTY_NAME=\"Ubuntu 24.04\"\nVERSION_CODENAME=noble");
    check_system(*state);
    assert_found(*state, "weak", "Ubuntu 24.04: Drover is tested only on Debian 12 and 13");
}

static void an_unusable_watchdog_is_passed_over(void **state)
{
    struct check *check = *state;
    put("/sys/class/watchdog/watchdog8/identity", "iamt_wdt");
    put("/sys/class/watchdog/watchdog8/min_timeout", "120");
    put("/sys/module/softdog/refcnt", "0");
    check_watchdog(check);
    assert_found(check, "good", "120 s: the droverd service loads softdog");
    put("/sys/class/watchdog/watchdog9/identity", "iTCO_wdt");
    check_watchdog(check);
    assert_found(check, "good", "iTCO_wdt");
    (void)snprintf(check->config.watchdog, sizeof(check->config.watchdog), "/dev/watchdog8");
    check_watchdog(check);
    assert_found(check, "weak", "iamt_wdt");
    (void)snprintf(check->config.watchdog, sizeof(check->config.watchdog), "/dev/watchdog7");
    check_watchdog(check);
    assert_found(check, "weak", "/dev/watchdog7");
}

static void missing_drivers_and_firmware_are_listed(void **state)
{
    struct check *check = *state;
    put("/sys/bus/pci/devices/0000:3b:00.0/class", "0x020000");
    put("/sys/bus/pci/devices/0000:3b:00.0/vendor", "0x8086");
    put("/sys/bus/pci/devices/0000:3b:00.0/device", "0x57b0");
    check_drivers(check);
    assert_found(check, "weak", "0000:3b:00.0 (PCI ID 8086:57b0)");
    check_firmware(check);
    assert_found(check, "weak", "get-firmware");
    put("/sys/bus/pci/devices/0000:3b:00.0/driver/bind", "");
    put("/usr/share/drover/firmware/OVMF_CODE_4M.fd", "");
    check_drivers(check);
    check_firmware(check);
    assert_int_equal(json_array_size(check->found), 0);
}

static void the_watchdog_is_named_with_its_time_out(void **state)
{
    struct check *check = *state;
    put("/sys/class/watchdog/watchdog0/identity", "iTCO_wdt");
    put("/sys/class/watchdog/watchdog0/timeout", "30");
    check_watchdog(check);
    assert_found(check, "good", "iTCO_wdt, timeout 30 s");
    (void)snprintf(check->config.watchdog, sizeof(check->config.watchdog), "none");
    check_watchdog(check);
    assert_found(check, "weak", "disabled in droverd.conf");
}

static void a_bmc_that_nothing_drives_is_seen(void **state)
{
    check_bmc(*state);
    assert_found(*state, "good", "none");
    put("/sys/firmware/dmi/entries/38-0", "");
    check_bmc(*state);
    assert_found(*state, "weak", "ipmi_devintf");
}

static void slow_links_are_weak(void **state)
{
    put("/sys/class/net/eno1/device", "");
    put("/sys/class/net/eno1/carrier", "1");
    put("/sys/class/net/eno1/speed", "100");
    put("/sys/class/net/eno1/duplex", "half");
    put("/sys/class/net/eno1/mtu", "1500");
    put("/sys/class/net/tap0/carrier", "1"); /* no card */
    check_links(*state);
    (void)json_array_remove(((struct check *)*state)->found, 1); /* this machine's own addresses */
    assert_found(*state, "weak",
                 "eno1: 100 Mbit/s, half duplex, MTU 1500: disk replication and live migration need 1 Gbit/s");
    put("/sys/class/net/eno1/speed", "10000");
    put("/sys/class/net/eno1/duplex", "full");
    check_links(*state);
    (void)json_array_remove(((struct check *)*state)->found, 1);
    assert_found(*state, "good", "eno1: 10000 Mbit/s, MTU 1500");
}

static void flushes_leave_nothing_behind(void **state)
{
    char command[100];
    check_flushes(*state);
    const json_t *found = json_array_get(((struct check *)*state)->found, 0);
    assert_non_null(strstr(json_string_value(json_object_get(found, "text")), "/var/lib/drover"));
    (void)snprintf(command, sizeof(command), "test -z \"$(find %s -type f)\"", root);
    assert_int_equal(system(command), 0);
}

static void a_pool_without_power_loss_protection_is_weak(void **state)
{
    struct check *check = *state;
    put("/var/lib/drover/disks/write-times", "a 500 500");
    check_pool(check);
    assert_found(check, "good", "0.50 ms");
    put("/var/lib/drover/disks/write-times", "a 60 60\nb 2000 2100");
    check_pool(check);
    assert_found(check, "weak", "power-loss protection");
    check->config.witness = true;
    check_pool(check);
    assert_int_equal(json_array_size(check->found), 0);
}

static void what_is_no_disk_is_no_device(void **state)
{
    check_device(*state, "/etc/passwd");
    assert_found(*state, "bad", "/etc/passwd is not a disk");
    check_device(*state, "/dev/no-such-disk");
    assert_found(*state, "bad", "see `lsblk`");
}

static void a_firewall_that_keeps_vms_from_the_network_is_seen(void **state)
{
    static const char docker[] =
        "-P INPUT ACCEPT\n-P FORWARD DROP\n-P OUTPUT ACCEPT\n-N DOCKER\n-N DOCKER-USER\n-A FORWARD -j DOCKER-USER\n"
        "-A FORWARD -o docker0 -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT\n-A FORWARD -i docker0 ! -o "
        "docker0 -j ACCEPT\n"
        "-A INPUT -i br0 -p tcp -j ACCEPT\n-A DOCKER-USER -j RETURN\n";
    static const char *const mends[] = {"-A DOCKER-USER -i br0 -o br0 -j ACCEPT", "-A FORWARD -i br0 -j ACCEPT",
                                        "-A FORWARD -j ACCEPT", "-A FORWARD -m physdev --physdev-is-bridged -j ACCEPT"};
    char rules[1000];
    (void)state;
    assert_true(check_filter_drops(docker, "br0"));
    assert_false(check_filter_drops("-P FORWARD ACCEPT\n", "br0"));
    for (size_t i = 0; i < sizeof(mends) / sizeof(mends[0]); i++) {
        (void)snprintf(rules, sizeof(rules), "%s%s\n", docker, mends[i]);
        assert_false(check_filter_drops(rules, "br0"));
        assert_true(check_filter_drops(rules, "br7") == (strstr(mends[i], "br0") != NULL));
    }
}

static void a_kernel_that_corrupts_disks_is_weak(void **state)
{
    static const struct {
        const char *release, *version, *said;
    } kernels[] = {
        {"6.1.0-47-amd64", "#1 SMP PREEMPT_DYNAMIC Debian 6.1.174-1 (2026-05-26)", "Linux 6.1.175 fixes"},
        {"6.1.0-9-amd64", "#1 SMP PREEMPT_DYNAMIC Debian 6.1.27-1 (2023-05-08)", "Linux 6.1.27 has a known bug"},
        {"6.1.0-50-amd64", "#1 SMP PREEMPT_DYNAMIC Debian 6.1.175-1", NULL},
        {"6.5.0-0.deb12.4-amd64", "#1 SMP Debian 6.5.10-1~bpo12+1", "Linux 6.12.120 fixes"},
        {"6.10.11+bpo-amd64", "#1 SMP Debian 6.10.11-1~bpo12+1", "Linux 6.12.120 fixes"},
        {"6.12.95+deb12-amd64", "#1 SMP Debian 6.12.95-1~bpo12+1", "Linux 6.12.120 fixes"},
        {"6.12.117+deb13-amd64", "#1 SMP Debian 6.12.117-1", "Linux 6.12.120 fixes"},
        {"6.12.120+deb13-amd64", "#1 SMP Debian 6.12.120-1", NULL},
        {"6.18.66", "#2 SMP Debian build", NULL},
        {"7.0.9+deb13-amd64", "#1 SMP Debian 7.0.9-1~bpo13+1", "Linux 7.3.7 fixes"},
        {"7.3.0-custom", "#1 SMP", "Linux 7.3.7 fixes"},
        {"7.3.10+deb13-amd64", "#1 SMP Debian 7.3.10-1~bpo13+1", NULL},
        {"7.4-amd64", "#1 SMP Debian 7.4~rc5-1~exp1", NULL},
        {"10.0.1", "", NULL},
        {"", "", NULL},
    };
    struct check *check = *state;
    for (size_t i = 0; i < sizeof(kernels) / sizeof(kernels[0]); i++) {
        put("/proc/sys/kernel/osrelease", kernels[i].release);
        put("/proc/sys/kernel/version", kernels[i].version);
        check->config.no_disks = false;
        check_kernel(check);
        if (kernels[i].said != NULL) {
            assert_found(check, "weak", kernels[i].said);
        }
        check->config.no_disks = true;
        check_kernel(check);
        assert_int_equal(json_array_size(check->found), 0);
    }
}

static void drbd_9_is_weak(void **state)
{
    put("/sys/module/tun/refcnt", "0");
    put("/sys/module/drbd/refcnt", "0");
    put("/sys/module/dm_thin_pool/refcnt", "0");
    put("/sys/module/dm_raid/refcnt", "0");
    put("/sys/module/raid1/refcnt", "0");
    put("/sys/module/dm_delay/refcnt", "0");
    put("/sys/module/loop/refcnt", "0");
    put("/sys/module/xfrm_user/refcnt", "0");
    put("/sys/module/esp4/refcnt", "0");
    put("/proc/drbd", "version: 9.2.12 (api:2/proto:118-122)");
    check_modules(*state);
    assert_found(*state, "weak", "apt remove drbd-dkms");
    put("/proc/drbd", "version: 8.4.11 (api:1/proto:86-101)");
    check_modules(*state);
    assert_found(*state, "good", "all modules");
}

static void a_replica_without_a_read_gate_is_weak(void **state)
{
    drbd_9_is_weak(state);
    put("/dev/mapper/drover-0123456789abcdef-data", "");
    put("/dev/mapper/drover-0123456789abcdef-gateraid", "");
    check_modules(*state);
    assert_found(*state, "weak", "drover node reboot");
    put("/dev/mapper/drover-0123456789abcdef-gate", "");
    check_modules(*state);
    assert_found(*state, "good", "all modules");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_processor_without_virtualization_is_told_where_to_switch_it_on, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(memory_counts_without_the_hosts_own_part, setup, teardown),
        cmocka_unit_test_setup_teardown(other_systems_are_named, setup, teardown),
        cmocka_unit_test_setup_teardown(the_watchdog_is_named_with_its_time_out, setup, teardown),
        cmocka_unit_test_setup_teardown(an_unusable_watchdog_is_passed_over, setup, teardown),
        cmocka_unit_test_setup_teardown(missing_drivers_and_firmware_are_listed, setup, teardown),
        cmocka_unit_test_setup_teardown(a_bmc_that_nothing_drives_is_seen, setup, teardown),
        cmocka_unit_test_setup_teardown(a_replica_without_a_read_gate_is_weak, setup, teardown),
        cmocka_unit_test_setup_teardown(slow_links_are_weak, setup, teardown),
        cmocka_unit_test_setup_teardown(flushes_leave_nothing_behind, setup, teardown),
        cmocka_unit_test_setup_teardown(a_pool_without_power_loss_protection_is_weak, setup, teardown),
        cmocka_unit_test_setup_teardown(what_is_no_disk_is_no_device, setup, teardown),
        cmocka_unit_test(a_firewall_that_keeps_vms_from_the_network_is_seen),
        cmocka_unit_test_setup_teardown(drbd_9_is_weak, setup, teardown),
        cmocka_unit_test_setup_teardown(a_kernel_that_corrupts_disks_is_weak, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

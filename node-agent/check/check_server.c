/* SPDX-License-Identifier: Apache-2.0 */
/* What belongs to the server itself. */
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "fencing/timing.h"
#include "fencing/watchdog_choice.h"
#include "node-agent/check/check_private.h"
#include "node-agent/health/health_kernel.h"
#include "node-agent/health/health_parts.h"
#include "node-agent/metrics/metrics_read.h"
#include "storage/pool.h"

#define GIB           (UINT64_C(1) << 30)
#define MEMORY_LEAST  (UINT64_C(3) * GIB) /* room for a VM or two beside the host's own */
#define TOOL_MS       5000u
#define BMC_TEXT_SIZE 4096u

#define FIRMWARE_DIRECTORY "/usr/share/drover/firmware"
#define PCI_DEVICES        "/sys/bus/pci/devices/"

/* The value of "KEY<blanks><separator> VALUE" in a file; "": there is none. */
static void find_value(const struct check *check, const char *name, const char *key, char separator, char *ret_value,
                       size_t size)
{
    char path[LIMIT_PATH_SIZE];
    CLEANUP(cleanup_free) char *line = NULL;
    size_t capacity = 0;
    ret_value[0] = '\0';
    (void)snprintf(path, sizeof(path), "%s%s", check->root, name);
    FILE *file = fopen(path, "re");
    while (file != NULL && ret_value[0] == '\0' && getline(&line, &capacity, file) > 0) {
        const char *after = line + strlen(key);
        if (strncmp(line, key, strlen(key)) != 0 || after[strspn(after, " \t")] != separator) {
            continue;
        }
        after = strchr(after, separator) + 1;
        after += strspn(after, " \t\"");
        (void)snprintf(ret_value, size, "%.*s", (int)strcspn(after, "\"\n"), after);
    }
    /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): the linter does not know CLEANUP */
    if (file != NULL) {
        (void)fclose(file); /* only read */
    }
}

void check_system(struct check *check)
{
    char name[CHECK_LINE_SIZE], release[CHECK_LINE_SIZE];
    struct utsname kernel = {0};
    (void)uname(&kernel); /* can't fail */
    find_value(check, "/etc/os-release", "PRETTY_NAME", '=', name, sizeof(name));
    find_value(check, "/etc/os-release", "VERSION_CODENAME", '=', release, sizeof(release));
    bool known = strcmp(release, "bookworm") == 0 || strcmp(release, "trixie") == 0;
    if (known) {
        check_add(check, "system", CHECK_GOOD, "%s, Linux %s", name, kernel.release);
    } else {
        check_add(check, "system", CHECK_WEAK, "%s: Drover is tested only on Debian 12 and 13",
                  name[0] != '\0' ? name : "unknown distribution");
    }
}

void check_processor(struct check *check)
{
    static char flags[8192]; /* the process has one thread */
    char model[CHECK_LINE_SIZE], path[LIMIT_PATH_SIZE];
    find_value(check, "/proc/cpuinfo", "model name", ':', model, sizeof(model));
    find_value(check, "/proc/cpuinfo", "flags", ':', flags, sizeof(flags));
    bool can = strstr(flags, " vmx") != NULL || strstr(flags, " svm") != NULL;
    bool nested = strstr(flags, " hypervisor") != NULL;
    (void)snprintf(path, sizeof(path), "%s/dev/kvm", check->root);
    CLEANUP(cleanup_fd) int kvm = open(path, O_RDWR | O_CLOEXEC);
    long threads = sysconf(_SC_NPROCESSORS_ONLN);
    if (check->config.witness) {
        check_add(check, "processor", CHECK_GOOD, "%s: a witness runs no VMs", model);
    } else if (kvm < 0 && can) {
        check_add(
            check, "processor", CHECK_BAD,
            "%s supports virtualization, but /dev/kvm is missing: run `modprobe kvm_%s`, and see `dmesg | grep kvm`",
            model, strstr(flags, " vmx") != NULL ? "intel" : "amd");
    } else if (kvm < 0) {
        check_add(check, "processor", CHECK_BAD,
                  nested
                      ? "%s cannot run VMs: this server is itself a VM. Enable nested virtualization on its hypervisor"
                      : "%s cannot run VMs: enable virtualization (VT-x, AMD-V, SVM) in the firmware setup",
                  model);
    } else if (nested) {
        check_add(check, "processor", CHECK_WEAK, "%s, %ld threads: this server is itself a VM, so its VMs are slow",
                  model, threads);
    } else {
        check_add(check, "processor", CHECK_GOOD, "%s, %ld threads", model, threads);
    }
}

void check_memory(struct check *check)
{
    char text[32];
    find_value(check, "/proc/meminfo", "MemTotal", ':', text, sizeof(text));
    uint64_t total = strtoull(text, NULL, 10) * 1024;
    const struct config_memory memory = config_memory_for_vms(&check->config, total);
    double gib = (double)total / (double)GIB;
    if (check->config.witness) {
        check_add(check, "memory", CHECK_GOOD, "%.1f GiB", gib);
    } else if (memory.limit_bytes == 0) {
        check_add(check, "memory", CHECK_BAD,
                  "%.1f GiB: no memory is left for VMs after the host's reserve (memory-reserve)", gib);
    } else {
        check_add(check, "memory", total < MEMORY_LEAST ? CHECK_WEAK : CHECK_GOOD, "%.1f GiB, of which %.1f for VMs%s",
                  gib, (double)(memory.budget_bytes != 0 ? memory.budget_bytes : memory.limit_bytes) / (double)GIB,
                  total < MEMORY_LEAST ? ": enough for only a few VMs" : "");
    }
}

/* Built in, loaded, or to be loaded. */
static bool has_module(const struct check *check, const char *name)
{
    static const char *const places[] = {"module", "class/misc"}; /* what is built in may be in the second alone */
    char path[LIMIT_PATH_SIZE], said[64];
    for (size_t i = 0; i < 2; i++) {
        (void)snprintf(path, sizeof(path), "%s/sys/%s/%s", check->root, places[i], name);
        if (access(path, F_OK) == 0) {
            return true;
        }
    }
    return check_ask_tool((const char *const[]){"modprobe", "--dry-run", "--quiet", name, NULL}, TOOL_MS, said,
                          sizeof(said)) == 0;
}

static size_t count_layers(const struct check *check, const char *suffix)
{
    char pattern[PATH_MAX];
    glob_t found = {0};
    (void)snprintf(pattern, sizeof(pattern), "%s/dev/mapper/drover-????????????????%s", check->root, suffix);
    size_t count = glob(pattern, 0, NULL, &found) == 0 ? found.gl_pathc : 0;
    globfree(&found);
    return count;
}

/* The loaded module, or else the one that would be loaded. False if its version is unknown. */
static bool has_other_drbd(const struct check *check)
{
    char version[64];
    find_value(check, "/proc/drbd", "version", ':', version, sizeof(version));
    if (version[0] == '\0' && check_ask_tool((const char *const[]){"modinfo", "-F", "version", "drbd", NULL}, TOOL_MS,
                                             version, sizeof(version)) != 0) {
        return false;
    }
    return version[0] != '\0' && strncmp(version, "8.4.", 4) != 0;
}

void check_modules(struct check *check)
{
    static const struct {
        const char *name, *use;
    } modules[] = {{"tun", "VM networking"}, {"drbd", "disk replication"}, {"dm_thin_pool", "cluster disks"}};
    char missing[CHECK_LINE_SIZE] = "";
    if (check->config.witness) {
        return;
    }
    for (size_t i = 0; i < sizeof(modules) / sizeof(modules[0]); i++) {
        size_t used = strlen(missing);
        if ((i == 0 || !check->config.no_disks) && !has_module(check, modules[i].name)) {
            (void)snprintf(missing + used, sizeof(missing) - used, "%s%s (%s)", used > 0 ? ", " : "", modules[i].name,
                           modules[i].use);
        }
    }
    if (missing[0] != '\0') {
        check_add(check, "kernel", CHECK_BAD, "missing modules %s: run `apt install linux-image-amd64`, and reboot",
                  missing);
    } else if (!check->config.no_disks && has_other_drbd(check)) {
        check_add(check, "kernel", CHECK_WEAK,
                  "cluster disks need DRBD 8.4 from Debian's kernel: run `apt remove drbd-dkms`, and reboot");
    } else if (!check->config.no_disks && !(has_module(check, "dm_raid") && has_module(check, "raid1") &&
                                            has_module(check, "dm_delay") && has_module(check, "loop"))) {
        check_add(check, "kernel", CHECK_WEAK,
                  "missing modules dm_raid, raid1, dm_delay or loop, so a crash just after a drive error can lose "
                  "writes, and VMs wait for their last host after a power failure: use Debian's kernel");
    } else if (count_layers(check, "-gate") < count_layers(check, "-data")) {
        check_add(check, "kernel", CHECK_WEAK,
                  "a replica has no read gate, so a crash just after a read error can lose a write: "
                  "run `drover cluster update --finish`, and then `drover node reboot`");
    } else if (!check->config.no_disks && !(has_module(check, "xfrm_user") && has_module(check, "esp4"))) {
        check_add(check, "kernel", CHECK_WEAK,
                  "missing modules xfrm_user or esp4, which encrypt-replication needs: use Debian's kernel");
    } else {
        check_add(check, "kernel", CHECK_GOOD, "all modules for VM disks and networking are available");
    }
}

/* Never bad, which would keep the host from joining the cluster that can update it. */
void check_kernel(struct check *check)
{
    struct health_kernel kernel;
    if (!check->config.witness && !check->config.no_disks && health_kernel_is_faulty(check->root, &kernel)) {
        check_add(check, "kernel", CHECK_WEAK, "%s " HEALTH_KERNEL_FAULT ": %s", kernel.name, kernel.advice);
    }
}

/* Only of a host whose storage has a key. */
void check_encryption(struct check *check)
{
    char folder[LIMIT_PATH_SIZE + 16], said[256], swap[32];
    (void)snprintf(folder, sizeof(folder), "%s/disks", check->config.state_dir);
    if (access(folder, X_OK) != 0 || !pool_has_key(folder)) {
        return;
    }
    find_value(check, "/proc/meminfo", "SwapTotal", ':', swap, sizeof(swap));
    if (check_ask_tool((const char *const[]){"cryptsetup", "--version", NULL}, TOOL_MS, said, sizeof(said)) != 0) {
        check_add(check, "encryption", CHECK_BAD,
                  "cryptsetup is needed to unlock the storage: `apt install cryptsetup-bin`");
    } else if (!has_module(check, "dm_crypt")) {
        check_add(check, "encryption", CHECK_BAD,
                  "the kernel lacks dm_crypt: run `apt install linux-image-amd64`, and reboot");
    } else if (strtoull(swap, NULL, 10) > 0) {
        check_add(check, "encryption", CHECK_WEAK,
                  "VM memory and the key can be written to swap: disable swap, or encrypt it");
    } else {
        check_add(check, "encryption", CHECK_GOOD,
                  "the storage must be unlocked after every boot: `drover storage unlock`");
    }
}

void check_firmware(struct check *check)
{
    char path[LIMIT_PATH_SIZE];
    (void)snprintf(path, sizeof(path), "%s" FIRMWARE_DIRECTORY "/OVMF_CODE_4M.fd", check->root);
    if (!check->config.witness && access(path, R_OK) != 0) {
        check_add(check, "firmware", CHECK_WEAK,
                  "VMs with a TPM boot Debian's UEFI firmware, whose updates can lock their encrypted disks: install "
                  "drover-host, or run `deploy/get-firmware " FIRMWARE_DIRECTORY "`");
    }
}

/* Disk controllers, Fibre Channel adapters and Ethernet NICs. Virtual functions often have no driver on purpose. */
static bool lacks_driver(const struct check *check, const char *slot)
{
    char line[CHECK_LINE_SIZE];
    unsigned long kind = check_read_line(check, line, PCI_DEVICES "%s/class", slot) ? strtoul(line, NULL, 16) >> 8 : 0;
    char path[LIMIT_PATH_SIZE];
    (void)snprintf(path, sizeof(path), "%s" PCI_DEVICES "%s/driver", check->root, slot);
    return (kind >> 8 == 0x01 || kind == 0x0c04 || kind == 0x0200) && access(path, F_OK) != 0 &&
           !check_read_line(check, line, PCI_DEVICES "%s/physfn/class", slot);
}

void check_drivers(struct check *check)
{
    char pattern[LIMIT_PATH_SIZE], vendor[CHECK_LINE_SIZE], device[CHECK_LINE_SIZE];
    glob_t found = {0};
    (void)snprintf(pattern, sizeof(pattern), "%s" PCI_DEVICES "*", check->root);
    size_t count = glob(pattern, 0, NULL, &found) == 0 ? found.gl_pathc : 0;
    for (size_t i = 0; i < count; i++) {
        const char *slot = found.gl_pathv[i] + strlen(pattern) - 1;
        if (lacks_driver(check, slot) && check_read_line(check, vendor, PCI_DEVICES "%s/vendor", slot) &&
            check_read_line(check, device, PCI_DEVICES "%s/device", slot)) {
            check_add(check, "drivers", CHECK_WEAK,
                      "the NIC or disk controller at %s (PCI ID %04lx:%04lx) has no driver: to use it, install a newer "
                      "kernel, or the firmware that `dmesg` asks for",
                      slot, strtoul(vendor, NULL, 16), strtoul(device, NULL, 16));
        }
    }
    globfree(&found);
}

/* From the worst to the best. */
enum watchdog_grade { WATCHDOG_ABSENT, WATCHDOG_TOO_SLOW, WATCHDOG_BUSY, WATCHDOG_USABLE, WATCHDOG_ARMED };

struct watchdog_rating {
    enum watchdog_grade grade;
    char text[3 * CHECK_LINE_SIZE];
};

static bool watchdog_is_allowed(const struct check *check, const char *path)
{
    CLEANUP(cleanup_free) char *real = realpath(check->config.watchdog, NULL);
    const char *configured = real != NULL ? real : check->config.watchdog;
    return strcmp(configured, WATCHDOG_CHOICE_ANY) == 0 || strcmp(configured, path) == 0;
}

static uint32_t watchdog_max_ms(const struct check *check)
{
    struct timing timing = {0};
    if (timing_from_lease(check->config.lease_ms, &timing, NULL) != 0) {
        (void)timing_from_lease(TIMING_LEASE_MS_DEFAULT, &timing, NULL); /* it is valid */
    }
    return timing_watchdog_max_ms(&timing);
}

static struct watchdog_rating rate_watchdog(const struct check *check, unsigned index)
{
    struct watchdog_rating rating = {WATCHDOG_ABSENT, ""};
    char path[32], name[CHECK_LINE_SIZE], seconds[CHECK_LINE_SIZE], holder[32];
    (void)snprintf(path, sizeof(path), WATCHDOG_CHOICE_ANY "%u", index);
    if (!watchdog_is_allowed(check, path) ||
        !check_read_line(check, name, "/sys/class/watchdog/watchdog%u/identity", index)) {
        return rating;
    }
    bool held = check_find_holder(path, holder) || (index == 0 && check_find_holder(WATCHDOG_CHOICE_ANY, holder));
    uint64_t min_ms = watchdog_choice_min_timeout_ms(check->root, index);
    if (held && strcmp(holder, "droverd") != 0) {
        rating.grade = WATCHDOG_BUSY;
        (void)snprintf(rating.text, sizeof(rating.text), "%s, but it is in use by '%s': %s", name, holder,
                       strcmp(holder, "systemd") == 0
                           ? "remove RuntimeWatchdogSec= from /etc/systemd/system.conf, and reboot"
                           : "stop and disable that program");
    } else if (!held && min_ms > watchdog_max_ms(check)) {
        rating.grade = WATCHDOG_TOO_SLOW;
        (void)snprintf(rating.text, sizeof(rating.text),
                       "%s is unusable, because its shortest timeout is %" PRIu64 " s", name, min_ms / 1000);
    } else {
        bool timed = check_read_line(check, seconds, "/sys/class/watchdog/watchdog%u/timeout", index);
        rating.grade = held ? WATCHDOG_ARMED : WATCHDOG_USABLE;
        (void)snprintf(rating.text, sizeof(rating.text), "%s%s%s%s", name, timed ? ", timeout " : "", seconds,
                       timed ? " s" : "");
    }
    return rating;
}

void check_watchdog(struct check *check)
{
    if (check->config.witness) {
        return;
    }
    if (strcmp(check->config.watchdog, "none") == 0) {
        check_add(check, "watchdog", CHECK_WEAK,
                  "disabled in droverd.conf: if this host fails, its VMs fail over only after a fence agent confirms "
                  "that it is off");
        return;
    }
    struct watchdog_rating best = {WATCHDOG_ABSENT, "no hardware watchdog"};
    for (unsigned index = 0; index < WATCHDOG_CHOICE_DEVICES_MAX; index++) {
        const struct watchdog_rating rating = rate_watchdog(check, index);
        best = rating.grade > best.grade ? rating : best;
    }
    if (best.grade >= WATCHDOG_BUSY) {
        check_add(check, "watchdog", best.grade == WATCHDOG_BUSY ? CHECK_WEAK : CHECK_GOOD, "%s", best.text);
    } else if (strcmp(check->config.watchdog, WATCHDOG_CHOICE_ANY) != 0) {
        check_add(check, "watchdog", CHECK_WEAK, "%s: %s; remove the setting `watchdog` from droverd.conf",
                  check->config.watchdog, best.text);
    } else if (has_module(check, "softdog")) {
        check_add(check, "watchdog", CHECK_GOOD, "%s: the droverd service loads softdog", best.text);
    } else {
        check_add(check, "watchdog", CHECK_WEAK,
                  "%s, and there is no softdog module: if this host fails, its VMs fail over only after a fence agent "
                  "confirms that it is off",
                  best.text);
    }
}

void check_bmc(struct check *check)
{
    char path[LIMIT_PATH_SIZE], said[BMC_TEXT_SIZE];
    (void)snprintf(path, sizeof(path), "%s/sys/firmware/dmi/entries/38-0",
                   check->root); /* SMBIOS: "IPMI Device Information" */
    bool there = access(path, F_OK) == 0;
    (void)snprintf(path, sizeof(path), "%s/dev/ipmi0", check->root);
    bool driven = access(path, F_OK) == 0;
    if (!there && !driven) {
        check_add(check, "BMC", CHECK_GOOD, "none: this host is fenced by its watchdog only");
        return;
    }
    int rv = driven
                 ? check_ask_tool((const char *const[]){"ipmitool", "lan", "print", NULL}, TOOL_MS, said, sizeof(said))
                 : -ENODEV;
    const char *line = rv == 0 ? strstr(said, "\nIP Address  ") : NULL;
    const char *address = line != NULL ? strchr(line, ':') : NULL;
    if (rv == -ENOENT) {
        check_add(
            check, "BMC", CHECK_WEAK,
            "present: for faster failover, run `apt install fence-agents ipmitool`, then `drover node fence-agent`");
    } else if (rv == -ENODEV) {
        check_add(check, "BMC", CHECK_WEAK,
                  "present, but its driver is not loaded: run `modprobe -a ipmi_si ipmi_devintf` to read its address");
    } else if (address == NULL) {
        check_add(check, "BMC", CHECK_WEAK,
                  "present, but `ipmitool lan print` finds no address: set one in the firmware setup");
    } else {
        address += strspn(address, ": ");
        bool set = strncmp(address, "0.0.0.0", 7) != 0;
        check_add(check, "BMC", set ? CHECK_GOOD : CHECK_WEAK,
                  set ? "at %.*s: configure it for fencing with `drover node fence-agent`"
                      : "no address is configured (%.*s): set one in the firmware setup",
                  (int)strcspn(address, "\n"), address);
    }
}

void check_clock(struct check *check)
{
    bool set = health_parts_clock_is_set();
    check_add(check, "clock", set ? CHECK_GOOD : CHECK_WEAK,
              set ? "synchronised" : "not synchronised: run `apt install systemd-timesyncd`, or see `timedatectl`");
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/core/aliases.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

static const struct alias groups[] = {
    {"right", "permission"},    {"permissions", "permission"},
    {"acl", "permission"},      {"bin", "recycle-bin"},
    {"trash", "recycle-bin"},   {"host", "node"},
    {"hosts", "node"},          {"nodes", "node"},
    {"ldap", "directory"},      {"vms", "vm"},
    {"snapshots", "snapshot"},  {"disks", "disk"},
    {"volume", "disk"},         {"datastore", "storage"},
    {"images", "image"},        {"iso", "image"},
    {"backups", "backup"},      {"dr", "standby"},
    {"users", "user"},          {"tokens", "token"},
    {"notification", "notify"}, {"notifications", "notify"},
    {"event", "events"},        {"log", "events"},
    {"logs", "events"},         {"net", "network"},
    {"networks", "network"},    {NULL, NULL},
};

static const struct alias commands[] = {
    /* These come before "vm snapshot", which takes a snapshot of the VM that the next word names. */
    {"vm snapshot create *", "snapshot create"},
    {"vm snapshot list *", "snapshot list"},
    {"vm snapshot ls *", "snapshot list"},
    {"vm snapshot rollback *", "snapshot rollback"},
    {"vm snapshot revert *", "snapshot rollback"},
    {"vm snapshot restore *", "snapshot rollback"},
    {"vm snapshot delete *", "snapshot delete"},
    {"vm snapshot remove *", "snapshot delete"},
    {"vm snapshot rm *", "snapshot delete"},

    /* Names of earlier releases. */
    {"vm stop", "vm shutdown"},
    {"vm restart", "vm reboot"},
    {"vm back", "vm rollback"},
    {"vm snapshots", "snapshot list"},
    {"vm snapshot", "snapshot create"},
    {"disk grow", "disk resize"},
    {"disk copies", "disk replicas"},
    {"disk use", "disk choose-replica"},
    {"disk mend", "disk repair"},
    {"node power", "node fence-agent"},
    {"cluster refill", "cluster resync"},
    {"user second-factor", "user two-factor"},
    {"token remove", "token revoke"},
    {"backup to", "backup target"},
    {"backup copy", "backup offsite"},
    {"backup now", "backup run"},
    {"import finish", "import cutover"},
    {"import undo", "import rollback"},
    {"import keep", "import commit"},
    {"standby from", "standby connect"},
    {"standby now", "standby sync"},
    {"standby try", "standby inspect"},
    {"standby start", "standby failover"},
    {"standby move", "standby switchover"},
    {"standby stay", "standby cancel-switchover"},
    {"standby follow", "standby resolve"},
    {"standby save", "standby seed-export"},
    {"standby load", "standby seed-import"},
    {"standby end", "standby disconnect"},

    /* Words of Proxmox VE, vSphere, virsh and Incus. */
    {"list", "vm list"},
    {"ls", "vm list"},
    {"ps", "vm list"},
    {"ha status", "cluster status"},
    {"quorum", "cluster status"},
    {"cluster quorum", "cluster status"},
    {"cluster health", "cluster status"},
    {"cluster list", "node list"},
    {"cluster ls", "node list"},
    {"cluster nodes", "node list"},
    {"cluster members", "node list"},
    {"cluster evacuate", "node drain"},
    {"node evacuate", "node drain"},
    {"node remove", "cluster remove"},
    {"node delete", "cluster remove"},
    {"node rm", "cluster remove"},
    {"vm poweron", "vm start"},
    {"vm power-on", "vm start"},
    {"vm poweroff", "vm kill"},
    {"vm power-off", "vm kill"},
    {"vm suspend", "vm pause"},
    {"vm unpause", "vm resume"},
    {"vm move", "vm migrate"},
    {"vm copy", "vm clone"},
    {"vm config", "vm show"},
    {"vm pending", "vm show"},
    {"tasks", "task list"},
    {"alerts", "cluster status"},
    {"alarms", "cluster status"},
    {"health", "cluster status"},
    {"cluster log", "events"},
    {"cluster events", "events"},
    {"cluster tasks", "task list"},
    {"cluster stats", "node stats"},
    {"support-bundle", "report"},
    {"vm dominfo", "vm show"},
    {"vm terminal", "vm console"},
    {"vm vnc", "vm screen"},
    {"vm revert", "vm rollback"},
    {"vm snapshot-revert", "vm rollback"},
    {"snapshot take", "snapshot create"},
    {"vm snapshot-create", "snapshot create"},
    {"vm snapshot-create-as", "snapshot create"},
    {"vm listsnapshot", "snapshot list"},
    {"vm snapshot-list", "snapshot list"},
    {"snapshot revert", "snapshot rollback"},
    {"snapshot restore", "snapshot rollback"},
    {"vm delsnapshot", "snapshot delete"},
    {"vm snapshot-delete", "snapshot delete"},
    {"disk extend", "disk resize"},
    {"disk expand", "disk resize"},
    {"disk migrate", "disk move"},
    {"image upload", "image add"},
    {"image import", "image add"},
    {"image download", "image add"},
    {"vm backup *", "backup run"},
    {"backup target set", "backup target"},
    {"backup create", "backup run"},
    {"backup start", "backup run"},
    {"backup restore", "vm restore"},
    {"backup retention", "backup schedule"},
    {"recycle-bin rm *", "recycle-bin empty"},
    {"recycle-bin delete *", "recycle-bin empty"},
    {"recycle-bin remove *", "recycle-bin empty"},
    {"standby failback", "standby switchover"},
    {"user passwd", "user password"},
    {"user 2fa", "user two-factor"},
    {"permission grant", "permission add"},
    {"permission revoke", "permission remove"},
    {"permission modify", "permission add"},
    {"permission set", "permission add"},
    {"node syslog", "node log"},
    {"node journal", "node log"},

    /* Labels of the web UI. */
    {"vm diagnosis", "vm diagnose"},
    {"vm hardware", "vm show"},
    {"vm summary", "vm show"},
    {"node summary", "node show"},
    {"network test", "network check"},
    {"node enter-maintenance", "node maintenance"},
    {"node maintenance-mode", "node maintenance"},
    {"node exit-maintenance", "node undrain"},
    {NULL, NULL},
};

static const struct alias phrases[] = {
    {"vm events *", "events --vm *"},
    {"vm history *", "events --vm *"},
    {"vm tasks *", "task list --vm *"},
    {"vm permissions *", "permission list --vm *"},
    {"user permissions *", "permission list --user *"},
    {"node events *", "events --node *"},
    {"node vms *", "vm list --node *"},
    {"vm list --sort *", "vm stats --sort *"},
    {"node list --sort *", "node stats --sort *"},
    {"vm set * --name *", "vm rename * *"},
    {"vm set * --delete cpulimit", "vm set * --cpu-quota 0"},
    {"vm set * --delete cpuunits", "vm set * --cpu-weight 0"},
    {"vm set * --no-cpu-limit", "vm set * --cpu-quota 0"},
    {"top", "vm stats --sort cpu"},
    {NULL, NULL},
};

static const struct alias verbs[] = {
    {"ls", "list"},       {"ls", "show"},     {"list", "show"},     {"rm", "delete"},         {"remove", "delete"},
    {"del", "delete"},    {"rm", "remove"},   {"delete", "remove"}, {"del", "remove"},        {"rm", "revoke"},
    {"delete", "revoke"}, {"del", "revoke"},  {"add", "create"},    {"new", "create"},        {"create", "add"},
    {"new", "add"},       {"edit", "set"},    {"modify", "set"},    {"update", "set"},        {"config", "set"},
    {"status *", "show"}, {"info *", "show"}, {"get *", "show"},    {"status", "list"},       {"info", "list"},
    {"status", "show"},   {"info", "show"},   {"get", "show"},      {"show", "status"},       {"info", "status"},
    {"logs", "log"},      {"top", "stats"},   {"metrics", "stats"}, {"performance", "stats"}, {"perf", "stats"},
    {"graphs", "stats"},  {NULL, NULL},
};

#define VM_DESTROY "use `drover vm kill VM` to power off a VM, or `drover vm delete VM` to delete it"
#define ADD_DISK                                                                                                       \
    "use `drover vm set VM --disk SIZE|DISK` to attach a disk to a VM, or `drover disk create NAME SIZE` for an "      \
    "unattached disk"
#define DETACH_DISK "use `drover vm set VM --no-disk DISK`; the disk keeps its data"
#define ADD_HOST    "run `drover cluster token` on a member, then `drover cluster join TOKEN` on the new host"
#define UPDATE      "use `drover cluster update` for a rolling update of all hosts; --dry-run previews it"
#define SHELL       "use `drover vm console VM`, `drover vm exec CONTAINER`, or SSH (see `drover vm list`)"
#define CDROM       "use `drover vm set VM --cdrom IMAGE` to insert an ISO, and --eject IMAGE to eject it"
#define ALERTS      "`drover cluster status` shows alerts, and `drover notify set` sends them by email or webhook"
#define METRICS     "use `drover node stats` or `drover vm stats`; the web UI has graphs (`drover web show`)"
#define CPU_LIMIT   "use --cpu-limit PERCENT, where 100 is one host CPU and 0 removes the limit"
#define IO_LIMIT                                                                                                       \
    "use --disk DISK,iops=N,bandwidth=SIZE or --net mac=MAC,bandwidth=SIZE; `drover vm show VM` lists the devices"
#define LIMITS                                                                                                         \
    "use `drover vm set VM` with --cpu-limit PERCENT, --disk DISK,iops=N,bandwidth=SIZE or --net "                     \
    "mac=MAC,bandwidth=SIZE"
#define CONNECT "`drover vm set VM --net NETWORK` adds a NIC, and --net0 NETWORK changes the network of the first"
#define REPLICATION                                                                                                    \
    "`drover disk list` shows replicas within the cluster, and `drover standby list` replication to a DR site"

static const struct alias hints[] = {
    {"vm destroy", VM_DESTROY},
    {"destroy", VM_DESTROY},
    {"vm undefine", "use `drover vm delete VM`"},
    {"vm launch", "use `drover vm create NAME --disk image=IMAGE --ssh-key FILE`"},
    {"vm resize", "use `drover disk resize DISK SIZE` for a disk, or `drover vm set VM --memory SIZE --cpus N`"},
    {"vm template", "any stopped VM serves as a template: use `drover vm clone VM NEW`"},
    {"vm export", "use `drover disk export DISK FILE` for each disk of the VM"},
    {"vm backup", "use `drover backup run [VM]`"},
    {"vm tag", "use `drover vm set VM --add-tag TAG`"},
    {"vm limit", LIMITS},
    {"vm limits", LIMITS},
    {"vm throttle", LIMITS},
    {"disk limit", LIMITS},
    {"vm nic", CONNECT},
    {"vm network", CONNECT},
    {"network attach", CONNECT},
    {"network connect", CONNECT},
    {"node diagnose", "use `drover node stats HOST` for its load, or `drover node health HOST` for faults"},
    {"user set", "use `drover user role NAME ROLE` or `drover user groups NAME GROUP...`"},
    {"user show", "`drover user list` shows roles, and `drover permission list` those on single VMs"},
    {"vm events", "use `drover events --vm VM`"},
    {"node events", "use `drover events --node HOST`"},
    {"vm permissions", "use `drover permission list --vm VM`"},
    {"vm shell", SHELL},
    {"vm ssh", SHELL},
    {"vm attach-disk", ADD_DISK},
    {"vm add-disk", ADD_DISK},
    {"vm disk", ADD_DISK},
    {"disk add", ADD_DISK},
    {"disk attach", ADD_DISK},
    {"vm detach-disk", DETACH_DISK},
    {"disk detach", DETACH_DISK},
    {"vm attach-iso", CDROM},
    {"vm change-media", CDROM},
    {"vm cdrom", CDROM},
    {"vm eject", CDROM},
    {"cluster create", "use `drover cluster init`"},
    {"cluster add", ADD_HOST},
    {"node add", ADD_HOST},
    {"node join", ADD_HOST},
    {"cluster upgrade", UPDATE},
    {"node update", UPDATE},
    {"node upgrade", UPDATE},
    {"update", UPDATE},
    {"upgrade", UPDATE},
    {"node poweroff", "use `drover node reboot HOST --off`, which migrates the VMs away first"},
    {"node restart", "use `drover node reboot HOST`, which migrates the VMs away first"},
    {"recycle-bin rm", "use `drover recycle-bin empty [NAME]`; without a name it permanently deletes everything"},
    {"recycle-bin restore",
     "use `drover vm undelete VM`, `drover disk undelete DISK` or `drover image undelete IMAGE`"},
    {"import rm", "use `drover import cancel VM`, which removes the VM from this cluster"},
    {"standby rm",
     "use `drover standby forget VM` for a VM's recovery points, or `drover standby disconnect SITE` for a site"},
    {"notify rm", "use `drover notify set` with an empty value, such as --webhook ''"},
    {"usb rm", "use `drover vm set VM --no-usb HOST:PORT`"},
    {"web rm", "use `drover web certificate --remove`"},
    {"ha", "`drover cluster status` shows the HA state, and `drover vm set VM --ha` or --no-ha sets it for a VM"},
    {"role", "use `drover user role NAME ROLE`, or `drover permission add` for a role on selected VMs"},
    {"template", "any stopped VM serves as a template: use `drover vm clone VM NEW`"},
    {"replication", REPLICATION},
    {"alert", ALERTS},
    {"metrics", METRICS},
    {"stats", METRICS},
    {NULL, NULL},
};

#define VM_SPEC         "vm create,vm set,vm clone,vm import"
#define VM_SETTINGS     "vm create,vm set,vm import"
#define LOGS            "vm log,node log"
#define NETWORKS        "network add,network set"
#define AUTOSTART       "VMs that were running start automatically; --start-order and --ready-port set the order"
#define WITH_REPLICAS   "disk create,disk import"
#define DISKS_ONLY      "snapshots hold disks only, not memory; omit the option"
#define ONE_TARGET      "all backups go to the target set with `drover backup target`; omit the option"
#define TARGET_ARGUMENT "the target is an argument, as in `drover backup target /srv/backup`"
#define DR_TEST         "use `drover standby test VM` for a boot test, or `drover standby inspect VM` for an isolated copy"
#define HARD_STOP       "use `drover vm kill VM` to power off a VM immediately"
#define HARD_RESET      "use `drover vm reset VM` to reset a VM immediately"

static const struct option_alias options[] = {
    {NULL, "-h", "--help", NULL},
    {NULL, "-y", "--yes", NULL},
    {VM_SPEC, "--cores", "--cpus", NULL},
    {VM_SPEC, "--cpu", "--cpus", NULL},
    {VM_SPEC, "--vcpus", "--cpus", NULL},
    {VM_SPEC, "--ram", "--memory", NULL},
    {VM_SPEC, "--iso", "--cdrom", NULL},
    {VM_SPEC, "--network", "--net", NULL},
    {VM_SPEC, "--nic", "--net", NULL},
    {VM_SPEC, "--sshkeys", "--ssh-key", NULL},
    {VM_SPEC, "--ciuser", "--user", NULL},
    {VM_SPEC, "--ip6", "--ip", NULL},
    {VM_SPEC, "--gw", "--gateway", NULL},
    {VM_SPEC, "--nameserver", "--dns", NULL},
    {VM_SPEC, "--searchdomain", "--dns-search", NULL},
    {VM_SETTINGS, "--cpu-limit", "--cpu-quota", NULL},
    {VM_SETTINGS, "--cpuunits", "--cpu-weight", NULL},
    {VM_SETTINGS, "--cpu-shares", "--cpu-weight", NULL},
    {VM_SETTINGS, "--notes", "--description", NULL},
    {VM_SETTINGS, "--comment", "--description", NULL},
    {VM_SETTINGS, "--allowed-hosts", "--hosts", NULL},
    {VM_SETTINGS, "--excluded-hosts", "--not-hosts", NULL},
    {VM_SETTINGS, "--anti-affinity", "--apart-from", NULL},
    {VM_SETTINGS, "--deletion-protection", "--protected", NULL},
    {VM_SETTINGS, "--protection", "--protected", NULL},
    {VM_SETTINGS, "--high-availability", "--ha", NULL},
    {VM_SETTINGS, "--cpulimit", "--cpu-quota=* CPUs", NULL},
    {VM_SETTINGS, "--shutdown-timeout", "--stop-timeout", NULL},
    {VM_SETTINGS, "--onboot", NULL, AUTOSTART},
    {VM_SETTINGS, "--autostart", NULL, AUTOSTART},
    {VM_SETTINGS, "--startup", NULL, AUTOSTART},
    {VM_SETTINGS, "--start-delay", NULL, AUTOSTART},
    {VM_SETTINGS, "--no-cpu-limit", NULL, CPU_LIMIT},
    {VM_SETTINGS, "--no-cpu-quota", NULL, CPU_LIMIT},
    {"vm set", "--iops", "--disk=iops=*", NULL},
    {"vm set", "--iops-limit", "--disk=iops=*", NULL},
    {"vm set", "--disk-iops", "--disk=iops=*", NULL},
    {"vm set", "--disk-bandwidth", "--disk=bandwidth=*", NULL},
    {VM_SETTINGS, "--iops", NULL, IO_LIMIT},
    {VM_SETTINGS, "--iops-limit", NULL, IO_LIMIT},
    {VM_SETTINGS, "--disk-limit", NULL, IO_LIMIT},
    {VM_SETTINGS, "--bandwidth", NULL, IO_LIMIT},
    {VM_SETTINGS, "--bandwidth-limit", NULL, IO_LIMIT},
    {VM_SETTINGS, "--net-limit", NULL, IO_LIMIT},
    {VM_SETTINGS, "--rate", NULL, IO_LIMIT},
    {"disk set", "--iops", NULL, LIMITS},
    {"disk set", "--iops-limit", NULL, LIMITS},
    {"disk set", "--bandwidth", NULL, LIMITS},
    {"vm set", "--net0", "--net=net0,*", NULL},
    {"vm set", "--net1", "--net=net1,*", NULL},
    {"vm set", "--net2", "--net=net2,*", NULL},
    {"vm set", "--net3", "--net=net3,*", NULL},
    {"vm set", "--remove-net", "--no-net", NULL},
    {"vm set", "--remove-nic", "--no-net", NULL},
    {"vm set", "--remove-tag", "--no-tag", NULL},
    {"vm set", "--delete", NULL, "0 or '' resets a setting; --no-net net0 and --no-disk DISK remove devices"},
    {"vm set", "--vlan", NULL, CONNECT},
    {"vm set", "--name", NULL, "use `drover vm rename VM NAME`"},
    {LOGS ",events,audit list", "--last", "--since", NULL},
    {LOGS ",events", "--lines", "--limit", NULL},
    {LOGS, "--tail", "--limit", NULL},
    {LOGS, "--priority", "--level", NULL},
    {LOGS, "--severity", "--level", NULL},
    {LOGS, "--grep", "--text", NULL},
    {LOGS, "--filter", "--text", NULL},
    {LOGS, "--search", "--text", NULL},
    {LOGS, "-p", "--level", NULL},
    {LOGS ",events", "-f", "--follow", NULL},
    {"events,audit list,task list", "-n", "--limit", NULL},
    {"audit list", "--vm", "--object=vm/*", NULL},
    {"events", "--tail", "--limit", NULL},
    {"events", "--grep", "--text", NULL},
    {"events", "--filter", "--text", NULL},
    {"events", "--search", "--text", NULL},
    {NETWORKS, "--tag", "--vlan", NULL},
    {NETWORKS, "--vlan-id", "--vlan", NULL},
    {NETWORKS, "--comment", "--description", NULL},
    {NETWORKS, "--notes", "--description", NULL},
    {"vm stats,node stats", "--timeframe", "--last", NULL},
    {"vm stats,node stats", "--range", "--last", NULL},
    {"vm stats,node stats", "--since", "--last", NULL},
    {"node maintenance", "--exit", "--off", NULL},
    {"node maintenance", "--enter", "", NULL},
    {"node maintenance,node drain", "--preview", "--dry-run", NULL},
    {"node maintenance,node drain", "--move-replicas", "--replicas", NULL},
    {"permission add,permission remove", "--users", "--user", NULL},
    {"permission add,permission remove", "--groups", "--group", NULL},
    {"permission add,permission remove", "--roles", "--role", NULL},
    {"check", "--host", "--node", NULL},
    {"vm migrate", "--host", "--to", NULL},
    {"vm migrate", "--node", "--to", NULL},
    {"vm migrate", "--live", "", NULL},
    {"vm migrate", "--online", "", NULL},
    {"vm list", "--host", "--node", NULL},
    {"vm list,node list", "--sort", NULL, METRICS},
    {"vm list", "--status", "--state", NULL},
    {"vm stats,node stats", "--sort-by", "--sort", NULL},
    {"vm migrate", "--dry-run", "--predict", NULL},
    {"vm list", "--all", "", NULL},
    {"vm shutdown", "--force", NULL, HARD_STOP},
    {"vm shutdown", "--hard", NULL, HARD_STOP},
    {"vm reboot", "--force", NULL, HARD_RESET},
    {"vm reboot", "--hard", NULL, HARD_RESET},
    {"vm delete", "--force", NULL, "power off the VM with `drover vm kill VM`, then delete it"},
    {"vm delete", "--purge", NULL, "use --disks to delete the VM's disks as well"},
    {WITH_REPLICAS, "--replicas", "--copies", NULL},
    {"node maintenance", "--on", "", NULL},
    {"node maintenance", "--enable", "", NULL},
    {"node maintenance", "--disable", "--off", NULL},
    {"node bridge", "--nic", "--card", NULL},
    {"node shutdown,cluster remove", "--lose-quorum", "--lose-majority", NULL},
    {"vm clone", "--full", NULL, "clones are always copy-on-write; omit the option"},
    {"snapshot create", "--memory", NULL, DISKS_ONLY},
    {"snapshot create", "--vmstate", NULL, DISKS_ONLY},
    {"snapshot create", "--stateful", NULL, DISKS_ONLY},
    {"vm restore", "--name", NULL, "use `drover vm restore VM --as NAME`; the latest backup is the default"},
    {"user add", "--password", NULL, "`drover user add NAME --role ROLE` generates a one-time password"},
    {"standby failover", "--test", NULL, DR_TEST},
    {"standby failover", "--dry-run", NULL, DR_TEST},
    {"backup run,backup schedule", "--storage", NULL, ONE_TARGET},
    {"backup run,backup schedule", "--target", NULL, ONE_TARGET},
    {"backup target", "--path", NULL, TARGET_ARGUMENT},
    {"backup schedule", "--all", NULL,
     "one schedule covers all VMs; use `drover backup schedule --time 02:00 --days 7`"},
    {"backup run", "--all", "", NULL},
    {"backup schedule", "--keep-daily", "--days", NULL},
    {"backup schedule", "--keep-weekly", "--weeks", NULL},
    {"backup schedule", "--keep-monthly", "--months", NULL},
    {"permission add,permission remove", "--person", "--user", NULL},
    {"directory set", "--user-filter", "--people-filter", NULL},
    {"events", "--host", "--node", NULL},
    {"events", "--user", "--by", NULL},
};

const struct alias *aliases_of_groups(void)
{
    return groups;
}

const struct alias *aliases_of_commands(void)
{
    return commands;
}

const struct alias *aliases_of_verbs(void)
{
    return verbs;
}

const struct alias *aliases_of_phrases(void)
{
    return phrases;
}

static bool is_word(const char *text, size_t length, const char *word)
{
    return strlen(word) == length && strncmp(text, word, length) == 0;
}

int aliases_match(const char *typed, const char *first, int count, char *const *rest)
{
    int used = 0;
    for (const char *at = typed; *at != '\0'; used++) {
        size_t length = strcspn(at, " ");
        if (used > count) {
            return 0;
        }
        const char *word = used == 0 ? first : rest[used - 1];
        if (*at == '*') {
            return word[0] != '-' ? used : 0;
        }
        if (!is_word(at, length, word)) {
            return 0;
        }
        at += length + (at[length] == ' ');
    }
    return used;
}

const char *aliases_group(const char *word)
{
    for (const struct alias *alias = groups; alias->typed != NULL; alias++) {
        if (strcmp(alias->typed, word) == 0) {
            return alias->meaning;
        }
    }
    return word;
}

const char *aliases_hint(const char *first, int count, char *const *rest)
{
    for (const struct alias *hint = hints; hint->typed != NULL; hint++) {
        if (aliases_match(hint->typed, first, count, rest) > 0) {
            return hint->meaning;
        }
    }
    return NULL;
}

static bool list_has(const char *list, const char *name)
{
    for (const char *at = list; *at != '\0';) {
        size_t length = strcspn(at, ",");
        if (is_word(at, length, name)) {
            return true;
        }
        at += length + (at[length] == ',');
    }
    return false;
}

const struct option_alias *aliases_option(const char *command, const char *word)
{
    for (size_t i = 0; i < sizeof(options) / sizeof(options[0]); i++) {
        const struct option_alias *alias = &options[i];
        /* A dropped option takes no value: "--online=0" must not pass for "--online". */
        bool dropped = alias->meaning != NULL && alias->meaning[0] == '\0';
        if (is_word(word, dropped ? strlen(word) : strcspn(word, "="), alias->typed) &&
            (alias->commands == NULL || list_has(alias->commands, command))) {
            return alias;
        }
    }
    return NULL;
}

const char *aliases_role(const char *word)
{
    return list_has("read-only,readonly,pveauditor", word) ? "viewer"
           : strcmp(word, "administrator") == 0            ? "admin"
                                                           : word;
}

const char *aliases_switch(const char *command, const char *option, const char *value)
{
    static const char *const pairs[][2] = {
        {"--protected", "--unprotected"}, {"--ha", "--no-ha"}, {"--backup", "--no-backup"}};
    for (size_t i = 0; list_has("vm create,vm set", command) && i < sizeof(pairs) / sizeof(pairs[0]); i++) {
        if (strcmp(option, pairs[i][0]) == 0) {
            return list_has("1,yes,on,true", value)    ? pairs[i][0]
                   : list_has("0,no,off,false", value) ? pairs[i][1]
                                                       : NULL;
        }
    }
    return NULL;
}

bool aliases_takes_names(const char *command, const char *word)
{
    static const struct {
        const char *commands, *options;
    } rows[] = {
        {VM_SPEC, "--hosts,--not-hosts,--apart-from,--together-with,--snapshot,--pool"},
        {WITH_REPLICAS ",disk move,disk choose-replica,disk recover-blocks", "--on,--to,--from,--copy-of,--pool"},
        {"vm restore,vm undelete,disk undelete,standby inspect,standby failover", "--as,--pool"},
        {"snapshot create,disk snapshot,import start", "--name,--delete,--pool"},
        {"check", "--vm,--node"},
        {"user add,token add", "--role"},
    };
    char option[32];
    (void)snprintf(option, sizeof(option), "%.*s", (int)strcspn(word, "="), word);
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        if (list_has(rows[i].commands, command) && list_has(rows[i].options, option)) {
            return true;
        }
    }
    return false;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * drover report: an archive for whoever helps. Each field of the API's answers that goes into it is named here, and each file of a host
 * in node-agent/report/: what is new stays out until somebody has decided that it is nobody's secret.
 */
#include <archive.h>
#include <archive_entry.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/limits.h"
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "cli/core/local_agent.h"
#include "cli/core/options.h"
#include "cli/monitor/cmd_report.h"

#define ANSWER_S    30u /* a host that is in trouble may not answer at all */
#define REPORT_SIZE (8u << 20)
#define FOLDER_SIZE 64

const char cli_report_help[] =
    "usage: drover report [--output FILE] [--here]\n"
    "\n"
    "Creates one archive with the cluster state and, for each reachable host, its configuration and its\n"
    "logs of the last 7 days (at most 8 MB per host). If you run the command as root, it works even while\n"
    "droverd is down. The archive contains names and addresses, but no passwords, keys, tokens, kernel\n"
    "command lines or cloud-init data.\n"
    "\n"
    "  --output FILE  Write to this file (default: drover-report-DATE.tar.gz).\n"
    "  --here         Collect from this host only.\n";

/* "copies.host": a field of the objects in the list (or object) `copies`. */
static const struct cli_report_part parts[] = {
    {"cluster", "/cluster",
     "formed cluster_id node leader term applied_index lease_ms voters without_vote voters_up failures_tolerated ha.on "
     "ha.why "
     "ha.losses_survived ha.limit ha.not_for.host ha.not_for.vm ha.not_for.why vms vms_running version settings.strict "
     "settings.second_factor settings.allow_unencrypted_rdma settings.snapshots settings.heal_minutes "
     "settings.fill_mib_per_second replication_encryption.state "
     "warnings alerts.area alerts.kind alerts.node cpu_model cpu_hidden silent.node silent.address silent.seconds "
     "silent.error notice stale incidents.kind incidents.severity incidents.node incidents.vm_count ha.state "
     "ha.summary"},
    {"hosts", "/nodes",
     "stale nodes.name nodes.id nodes.state nodes.leaving nodes.vote nodes.leader nodes.witness nodes.draining "
     "nodes.address "
     "nodes.api_address nodes.cpus nodes.memory nodes.memory_used_bytes nodes.memory_of nodes.vms nodes.watchdog_ms "
     "nodes.silent_ms "
     "nodes.version nodes.power.agent nodes.power.proven nodes.power.busy"},
    {"vms", "/vms",
     "stale vms.name vms.id vms.state vms.reason vms.wanted vms.host vms.epoch vms.since_ms vms.failures.host "
     "vms.failures.reason "
     "vms.failures.count vms.failures.unix_ms vms.guest_panicked vms.panics vms.vmm_outdated "
     "vms.needs_restart_to_migrate vms.agent_answers "
     "vms.guest_system "
     "vms.cpu_model vms.cpu_hidden vms.memory_wanted vms.addresses vms.migration.source vms.migration.target "
     "vms.migration.phase "
     "vms.migration.round "
     "vms.migration.elapsed_ms vms.migration.bytes_remaining vms.spec.memory vms.spec.cpus vms.spec.machine "
     "vms.spec.ha vms.spec.container "
     "vms.spec.huge_pages vms.spec.screen vms.spec.disks.disk vms.spec.disks.format vms.spec.disks.bus "
     "vms.spec.disks.place "
     "vms.spec.nics.network "
     "vms.spec.nics.bridge vms.spec.nics.mac vms.spec.nics.vlan vms.spec.nics.mtu vms.spec.nics.place"},
    {"disks", "/disks",
     "stale disks.name disks.id disks.uid disks.size disks.state disks.reason disks.vm disks.copies_wanted "
     "disks.cache disks.cache_active disks.copies.host "
     "disks.copies.state disks.copies.half_filled disks.copies.why disks.copies.since_unix_ms "
     "disks.copies.behind_bytes "
     "disks.copies.bytes_per_second disks.copies.used_bytes disks.copies.text disks.compared.unix_ms "
     "disks.compared.differs_bytes disks.copies.kept disks.lost_range_count disks.lost_blocks.offset "
     "disks.lost_blocks.bytes disks.lost_blocks.state "
     "disks.task.kind disks.task.host disks.task.permille disks.task.error"},
    {"storage", "/storage",
     "stale storage.node storage.address storage.devices storage.size_bytes storage.given_bytes storage.used_bytes "
     "storage.metadata_permille storage.seen storage.emptying storage.not_emptied storage.problem "
     "storage.sync_write_us"},
    {"pools", "/pools",
     "stale pools.name pools.kind pools.default pools.state pools.problem pools.size_bytes pools.used_bytes "
     "pools.given_bytes pools.disks pools.fencing pools.hosts.node "
     "pools.hosts.problem pools.hosts.size_bytes pools.hosts.used_bytes pools.hosts.devices"},
    {"backups", "/backups",
     "stale backups.id backups.vm backups.state backups.unix_ms backups.ended_unix_ms backups.host backups.percent "
     "backups.bytes "
     "backups.read_bytes backups.added_bytes backups.proof.state backups.proof.unix_ms"},
    {"selftest", "/cluster/selftest",
     "state available unverified id begun_unix_ms ended_unix_ms activity reason cpus memory_bytes checks.kind "
     "checks.node checks.target checks.result checks.reason checks.kernel checks.duration_ms checks.downtime_us "
     "checks.bytes_per_second"},
    {"events", "/events?limit=1000",
     "stale last_index events.index events.unix_ms events.kind events.text events.node events.vm events.vm_id "
     "events.epoch events.by"},
};

const struct cli_report_part *cli_report_part(size_t index)
{
    return index < sizeof(parts) / sizeof(parts[0]) ? &parts[index] : NULL;
}

static bool is_named(const char *fields, const char *path)
{
    size_t size = strlen(path);
    for (const char *at = strstr(fields, path); at != NULL; at = strstr(at + 1, path)) {
        if ((at == fields || at[-1] == ' ') && (at[size] == ' ' || at[size] == '\0')) {
            return true;
        }
    }
    return false;
}

/* "//USER:PASSWORD@HOST": somebody's address of a disk or an image, which a reason quotes. */
static bool has_login(const char *text)
{
    for (const char *at = strstr(text, "//"); at != NULL; at = strstr(at + 2, "//")) {
        if (at[2 + strcspn(at + 2, " /\t'\"@")] == '@') {
            return true;
        }
    }
    return false;
}

json_t *cli_report_keep(const json_t *value, const char *fields, const char *path)
{
    const char *key;
    size_t index;
    const json_t *part;
    if (json_is_array(value)) {
        json_t *list = json_array();
        json_array_foreach(value, index, part)
        {
            json_t *kept = cli_report_keep(part, fields, path);
            (void)(kept != NULL ? json_array_append_new(list, kept) : 0);
        }
        return list;
    }
    if (json_is_object(value)) {
        json_t *object = json_object();
        json_object_foreach((json_t *)(uintptr_t)value, key, part) /* is only read */
        {
            char inner[200];
            (void)snprintf(inner, sizeof(inner), "%s%s%s", path, path[0] != '\0' ? "." : "", key);
            json_t *kept = cli_report_keep(part, fields, inner);
            bool empty = (json_is_array(kept) && json_array_size(kept) == 0) ||
                         (json_is_object(kept) && json_object_size(kept) == 0);
            if (kept != NULL && (!empty || is_named(fields, inner))) {
                (void)json_object_set(object, key, kept);
            }
            json_decref(kept);
        }
        return object;
    }
    if (!is_named(fields, path)) {
        return NULL;
    }
    return json_is_string(value) && has_login(json_string_value(value))
               ? json_string("(omitted: contains a URL with a password)")
               : json_deep_copy(value);
}

struct report {
    struct cli *cli;
    struct archive *archive;
    char folder[FOLDER_SIZE];
    time_t now;
    struct buffer readme;
    bool silent; /* the caller has printed its own JSON */
    int error;   /* of the first file that could not be written */
};

static void add_file(struct report *report, const char *folder, const char *name, const void *data, size_t size)
{
    char path[LIMIT_PATH_SIZE];
    struct archive_entry *entry = archive_entry_new();
    (void)snprintf(path, sizeof(path), "%s/%s%s%s", report->folder, folder, folder[0] != '\0' ? "/" : "", name);
    if (entry == NULL) {
        report->error = -ENOMEM;
        return;
    }
    archive_entry_set_pathname(entry, path);
    archive_entry_set_size(entry, (la_int64_t)size);
    archive_entry_set_filetype(entry, AE_IFREG);
    archive_entry_set_perm(entry, 0600);
    archive_entry_set_mtime(entry, report->now, 0);
    if (report->error == 0 && (archive_write_header(report->archive, entry) != ARCHIVE_OK ||
                               archive_write_data(report->archive, data, size) != (la_ssize_t)size)) {
        report->error = archive_errno(report->archive) > 0 ? -archive_errno(report->archive) : -EIO;
    }
    archive_entry_free(entry);
}

static void add_cluster(struct report *report, struct client *client)
{
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
        char name[32];
        json_t *answer = NULL;
        struct error err = {0};
        long status = 0;
        int rv = client_call(client, "GET", parts[i].path, NULL, &answer, &status, &err);
        if (rv != 0) {
            (void)buffer_printf(&report->readme, "cluster/%s.json is missing: %s\n", parts[i].name, err.text);
            if (status == 0) {
                return; /* nobody answers: the next ones would take as long */
            }
            continue;
        }
        json_t *kept = cli_report_keep(answer, parts[i].fields, "");
        CLEANUP(cleanup_free) char *text = json_dumps(kept, JSON_INDENT(1) | JSON_PRESERVE_ORDER | JSON_ENSURE_ASCII);
        (void)snprintf(name, sizeof(name), "%s.json", parts[i].name);
        if (text != NULL) {
            add_file(report, "cluster", name, text, strlen(text));
        }
        json_decref(kept);
        json_decref(answer);
    }
}

/* What `droverd --report` there has said. */
static void add_host(struct report *report, const char *name, const json_t *answer)
{
    size_t index;
    const json_t *file;
    json_array_foreach(json_object_get(answer, "files"), index, file)
    {
        const char *text = json_string_value(json_object_get(file, "text"));
        const char *called = cli_text(file, "name");
        if (text != NULL && strchr(called, '/') == NULL) {
            add_file(report, name, called, text, strlen(text));
        }
    }
    (void)buffer_printf(&report->readme, "%s/ has logs and settings of this host\n", name);
}

/* Through the host that is asked. */
static void add_others(struct report *report, struct client *client)
{
    json_t *cluster = NULL, *nodes = NULL, *node = NULL;
    struct error err = {0};
    size_t index;
    if (client_call(client, "GET", "/cluster", NULL, &cluster, NULL, &err) == 0) {
        (void)client_call(client, "GET", "/nodes", NULL, &nodes, NULL, &err); /* else this host is all */
    }
    json_array_foreach(json_object_get(nodes, "nodes"), index, node)
    {
        const char *name = cli_text(node, "name");
        json_t *answer = NULL;
        char path[LIMIT_NAME_SIZE + 32];
        if (report->cli->config->url == NULL && strcmp(name, cli_text(cluster, "node")) == 0) {
            continue; /* add_own() */
        }
        (void)snprintf(path, sizeof(path), "/nodes/%.63s/report", name);
        if (client_call(client, "GET", path, NULL, &answer, NULL, &err) == 0) {
            add_host(report, name, answer);
        } else {
            (void)buffer_printf(&report->readme,
                                "logs and settings of %s are missing: %s. Run `drover report --here` on it\n", name,
                                err.text);
        }
        json_decref(answer);
    }
    json_decref(cluster);
    json_decref(nodes);
}

static void add_own(struct report *report, const char *name)
{
    static const char *const arguments[] = {"--report", NULL};
    struct buffer said = {0};
    struct error err = {0};
    buffer_init(&said, REPORT_SIZE);
    int rv = geteuid() != 0 ? error_set(&err, -EPERM, "reading them requires root; run `sudo drover report`")
                            : local_agent_run(arguments, &said, &err);
    json_t *answer = rv == 0 ? json_loadb((const char *)said.data, said.size, 0, NULL) : NULL;
    buffer_done(&said);
    if (answer != NULL) {
        add_host(report, name != NULL ? name : cli_text(answer, "host"), answer);
    } else {
        (void)buffer_printf(&report->readme, "logs and settings of this host are missing: %s\n",
                            rv < 0 ? err.text : "droverd --report failed");
    }
    json_decref(answer);
}

static int open_archive(struct report *report, const char *path, int *ret_fd)
{
    *ret_fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (*ret_fd < 0) {
        return cli_fail(errno == EEXIST ? "%s already exists; choose another file with --output"
                                        : "cannot write %s: %s",
                        path, strerror(errno));
    }
    report->archive = archive_write_new();
    if (report->archive == NULL || archive_write_set_format_pax_restricted(report->archive) != ARCHIVE_OK ||
        archive_write_add_filter_gzip(report->archive) != ARCHIVE_OK ||
        archive_write_open_fd(report->archive, *ret_fd) != ARCHIVE_OK) {
        return cli_fail("cannot write %s", path);
    }
    return CLI_OK;
}

static int finish(struct report *report, const char *path, int fd)
{
    add_file(report, "", "README.txt", report->readme.data, report->readme.size);
    if (archive_write_close(report->archive) != ARCHIVE_OK && report->error == 0) {
        report->error = -EIO;
    }
    off_t size = lseek(fd, 0, SEEK_END);
    if (report->error != 0) {
        (void)unlink(path); /* it was made just now, and is of no use */
        return cli_fail("cannot write %s: %s", path, err_text(report->error));
    }
    if (report->silent) {
        return CLI_OK;
    }
    if (report->cli->json) {
        json_t *answer = json_pack("{s:s, s:I}", "file", path, "bytes", (json_int_t)size);
        cli_print_json(answer);
        json_decref(answer);
    } else {
        char text[CLI_SIZE_SIZE];
        (void)printf("%s (%s)\n%.*s", path, cli_size((uint64_t)size, text), (int)report->readme.size,
                     (const char *)report->readme.data);
    }
    return CLI_OK;
}

/* An empty `path` stands for a name with the date. */
static int write_report(struct report report, const char *path, bool here)
{
    const struct cli *cli = report.cli;
    struct tm now = {0};
    char dated[FOLDER_SIZE + 8];
    int fd = -1;
    (void)buffer_printf(&report.readme, "Created by `drover report` " DROVER_VERSION
                                        ". cluster/ holds API responses, and every other directory belongs to one "
                                        "host.\n"
                                        "Passwords, keys, tokens, kernel command lines and cloud-init data are "
                                        "omitted.\n");
    (void)strftime(report.folder, sizeof(report.folder), "drover-report-%Y%m%d-%H%M%S", localtime_r(&report.now, &now));
    if (path[0] == '\0') {
        (void)snprintf(dated, sizeof(dated), "%s.tar.gz", report.folder);
        path = dated;
    }
    int status = open_archive(&report, path, &fd);
    if (status == CLI_OK) {
        struct client_config config = *cli->config;
        struct client *client = NULL;
        struct error err = {0};
        config.timeout_s = ANSWER_S;
        if (client_create(&config, &client, &err) == 0) {
            add_cluster(&report, client);
            if (!here) {
                add_others(&report, client);
            }
        }
        client_free(client);
        if (cli->config->url == NULL) {
            add_own(&report, NULL);
        }
        status = finish(&report, path, fd);
    }
    (void)archive_write_free(report.archive);
    buffer_done(&report.readme);
    if (fd >= 0) {
        (void)close(fd); /* all was written, or it is gone */
    }
    return status;
}

int cli_report_write(struct cli *cli, const char *path)
{
    return write_report((struct report){.cli = cli, .now = time(NULL), .silent = cli->json}, path, false);
}

int cli_report(struct cli *cli, int argc, char **argv)
{
    enum { OPTION_OUTPUT = 1, OPTION_HERE };
    static const struct option known[] = {
        {"output", required_argument, NULL, OPTION_OUTPUT},
        {"here", no_argument, NULL, OPTION_HERE},
        {NULL, 0, NULL, 0},
    };
    char path[LIMIT_PATH_SIZE] = "";
    bool here = false;
    int option;
    while ((option = options_next(argc, argv, ":", known, NULL)) != -1) {
        if (option != OPTION_OUTPUT && option != OPTION_HERE) {
            return cli_bad_option("report", argv, option);
        }
        here |= option == OPTION_HERE;
        if (option == OPTION_OUTPUT && snprintf(path, sizeof(path), "%s", optarg) >= (int)sizeof(path)) {
            return cli_usage("report", "--output: the name is too long");
        }
    }
    if (optind < argc) {
        return cli_usage("report", "unexpected argument %s", argv[optind]);
    }
    return write_report((struct report){.cli = cli, .now = time(NULL)}, path, here);
}

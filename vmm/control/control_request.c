/* SPDX-License-Identifier: Apache-2.0 */
/* The orders of `drover-vmm control`, word by word. */
#include "vmm/control/control_request.h"

#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/formats/size.h"
#include "base/limits.h"
#include "vmm/options/options.h"

#define DEADLINE_MAX 86400

static const char help[] =
    "usage: drover-vmm control PATH COMMAND\n"
    "\n"
    "Send a command to the VM whose control socket is PATH, and print the VM's status as JSON.\n"
    "The exit status is 0 only if the command succeeded.\n"
    "\n"
    "  status                Show the status\n"
    "  pause                 Stop the vCPUs, and wait until all I/O has completed\n"
    "  resume                Resume the vCPUs\n"
    "  stop                  Press the ACPI power button, so that the guest shuts down\n"
    "  quit                  Power off immediately\n"
    "  migrate tcp:HOST:PORT|rdma:HOST:PORT [--max-downtime MS] [--deadline S] [--streams N]\n"
    "          [--bandwidth SIZE] [--compress auto|never|always] [--predict]\n"
    "          [--post-copy auto|never|now]\n"
    "                        Live-migrate to a drover-vmm started with --incoming, unencrypted.\n"
    "                        rdma needs --rdma and otherwise falls back to TCP.\n"
    "                        --streams: number of connections, 1 to 8 (default 2)\n"
    "                        --bandwidth: bytes per second while the guest runs, such as 100M\n"
    "                        --compress auto: compress when the link is the bottleneck\n"
    "                        --predict: estimate downtime and duration without migrating\n"
    "                        --post-copy auto (default): use it if pre-copy cannot finish\n"
    "  migrate-resume tcp:HOST:PORT\n"
    "                        Reconnect an interrupted post-copy migration\n"
    "  migrate-limit SIZE|none       Change --bandwidth of the current migration\n"
    "  cancel                Cancel a migration or snapshot. On a post-copy target whose source\n"
    "                        is permanently lost, abandon the guest\n"
    "  reclaim               Resume after an unconfirmed handover, if the target never ran the guest\n"
    "  measure               Measure the guest's dirty page rate, which status then shows\n"
    "  balloon SIZE          Set the guest's memory size, such as 512M\n"
    "  cdrom FILE|none [N]   Change or eject the disc in CD-ROM drive N (default 1)\n"
    "  add-disk FILE[,OPTION]... [ADDRESS [N]]\n"
    "                        Hot-plug a local raw disk, with the options of --disk. ADDRESS is a PCI\n"
    "                        address such as 00:05.0 (default: the next free one). N is the number\n"
    "                        of disks that follow it on a migration target's command line\n"
    "  check-disk FILE[,OPTION]...   Print the size and identity of a raw disk, or why it is unusable\n"
    "  end-move ID FILE|none End a disk's move between pools, on its new device or the old one.\n"
    "                        Only droverd knows which of them is valid\n"
    "  add-net tap=NAME[,OPTION]... [ADDRESS]\n"
    "                        Hot-plug a NIC, with the options of --net. vhost= takes effect after\n"
    "                        the next migration or start\n"
    "  remove ADDRESS        Hot-unplug a disk or NIC. Unmount the disk in the guest first\n"
    "  usb N HOST:PORT|none  Attach the device served by `usbredirect --as HOST:PORT` to port N (1 to 8); needs --usb\n"
    "  snapshot DIR          Save memory and device state to a new directory. Disks are not copied:\n"
    "                        restore with drover-vmm --incoming file:DIR and unchanged disks\n";

const char *control_request_help(void)
{
    return help;
}

static int number_parse(const char *option, const char *text, unsigned long most, uint32_t *ret_number,
                        struct error *err)
{
    char *end = NULL;
    errno = 0;
    unsigned long number = text == NULL ? 0 : strtoul(text, &end, 10);
    if (text == NULL || errno != 0 || end == text || *end != '\0' || number == 0 || number > most || text[0] == '-') {
        return error_set(err, DROVER_EBADINPUT, "%s needs a number from 1 to %lu", option, most);
    }
    *ret_number = (uint32_t)number;
    return 0;
}

static int postcopy_parse(const char *text, Drover__MigratePostcopy *ret_postcopy, struct error *err)
{
    static const char *const words[] = {
        [DROVER__MIGRATE_POSTCOPY__MIGRATE_POSTCOPY_AUTO] = "auto",
        [DROVER__MIGRATE_POSTCOPY__MIGRATE_POSTCOPY_NEVER] = "never",
        [DROVER__MIGRATE_POSTCOPY__MIGRATE_POSTCOPY_NOW] = "now",
    };
    for (unsigned i = 0; text != NULL && i < sizeof(words) / sizeof(words[0]); i++) {
        if (strcmp(text, words[i]) == 0) {
            *ret_postcopy = (Drover__MigratePostcopy)i;
            return 0;
        }
    }
    return error_set(err, DROVER_EBADINPUT, "--post-copy needs auto, never or now");
}

/* A new connection for an interrupted post-copy. */
static int resume_parse(int count, char **words, struct control_request *request, struct error *err)
{
    if (count != 1) {
        return error_set(err, DROVER_EBADINPUT, "migrate-resume needs the migration's target: tcp:HOST:PORT");
    }
    request->migrate.uri = words[0];
    request->migrate.streams = 1;
    request->message.order_case = DROVER__CONTROL_REQUEST__ORDER_MIGRATE_LINKS;
    request->message.migrate_links = &request->links;
    return 0;
}

static int compress_parse(const char *text, Drover__MigrateCompress *ret_mode, struct error *err)
{
    static const char *const words[] = {"auto", "never", "always"}; /* by number */
    for (unsigned i = 0; text != NULL && i < sizeof(words) / sizeof(words[0]); i++) {
        if (strcmp(text, words[i]) == 0) {
            *ret_mode = (Drover__MigrateCompress)i;
            return 0;
        }
    }
    return error_set(err, DROVER_EBADINPUT, "--compress needs auto, never or always");
}

static int rate_parse(const char *text, uint64_t *ret_bytes)
{
    bool valid = size_read_limit(text, 'B', ret_bytes, NULL) == 0 && *ret_bytes != 0 && *ret_bytes <= INT64_MAX;
    return valid ? 0 : DROVER_EBADINPUT;
}

static int migrate_parse(int count, char **words, struct control_request *request, struct error *err)
{
    if (count < 1) {
        return error_set(err, DROVER_EBADINPUT, "migrate needs a target: tcp:HOST:PORT or rdma:HOST:PORT");
    }
    request->migrate.uri = words[0];
    for (int i = 1; i < count; i += 2) {
        const char *value = i + 1 < count ? words[i + 1] : NULL;
        int result = DROVER_EBADINPUT;
        if (strcmp(words[i], "--predict") == 0) {
            request->migrate.predict_only = true;
            i--; /* takes no value */
            continue;
        }
        if (strcmp(words[i], "--max-downtime") == 0) {
            result = number_parse(words[i], value, UINT32_MAX, &request->migrate.max_downtime_ms, err);
        } else if (strcmp(words[i], "--deadline") == 0) {
            result = number_parse(words[i], value, DEADLINE_MAX, &request->migrate.deadline_s, err);
        } else if (strcmp(words[i], "--compress") == 0) {
            result = compress_parse(value, &request->migrate.compress, err);
        } else if (strcmp(words[i], "--bandwidth") == 0) {
            result = value == NULL ? DROVER_EBADINPUT : rate_parse(value, &request->migrate.bandwidth_bytes_per_second);
            if (result < 0) {
                (void)error_set(err, result, "--bandwidth needs bytes per second, such as 100M");
            }
        } else if (strcmp(words[i], "--post-copy") == 0) {
            result = postcopy_parse(value, &request->migrate.postcopy, err);
        } else if (strcmp(words[i], "--streams") == 0) {
            result = number_parse(words[i], value, UNIX_FILES_MAX, &request->migrate.streams, err);
        } else {
            (void)error_set(err, result, "unknown option %s; see drover-vmm control --help", words[i]);
        }
        if (result < 0) {
            return result;
        }
    }
    request->message.order_case = DROVER__CONTROL_REQUEST__ORDER_MIGRATE;
    request->message.migrate = &request->migrate;
    return 0;
}

static int limit_parse(int count, char **words, struct control_request *request, struct error *err)
{
    uint64_t bytes = 0;
    bool none = count == 1 && strcmp(words[0], "none") == 0;
    if (count != 1 || (!none && rate_parse(words[0], &bytes) < 0)) {
        return error_set(err, DROVER_EBADINPUT, "migrate-limit needs bytes per second, such as 100M, or none");
    }
    request->limit.bandwidth_bytes_per_second = bytes;
    request->message.order_case = DROVER__CONTROL_REQUEST__ORDER_MIGRATE_LIMIT;
    request->message.migrate_limit = &request->limit;
    return 0;
}

static int balloon_parse(int count, char **words, struct control_request *request, struct error *err)
{
    uint64_t bytes = 0;
    if (count != 1 || options_size_parse(words[0], &bytes) < 0) {
        return error_set(err, DROVER_EBADINPUT, "balloon needs the guest's new memory size, such as 512M");
    }
    request->balloon.memory_bytes = bytes;
    request->message.order_case = DROVER__CONTROL_REQUEST__ORDER_BALLOON;
    request->message.balloon = &request->balloon;
    return 0;
}

static int cdrom_parse(int count, char **words, struct control_request *request, struct error *err)
{
    uint32_t drive = 1;
    if (count < 1 || count > 2 || words[0][0] == '\0') {
        return error_set(err, DROVER_EBADINPUT, "cdrom needs an image or none, and optionally a drive number");
    }
    int result = count == 2 ? number_parse("cdrom FILE", words[1], LIMIT_VM_CDROMS, &drive, err) : 0;
    request->disc.drive = drive - 1;
    request->disc.path = strcmp(words[0], "none") == 0 ? (char *)(uintptr_t) "" : words[0];
    request->message.order_case = DROVER__CONTROL_REQUEST__ORDER_DISC;
    request->message.disc = &request->disc;
    return result;
}

static int add_disk_parse(int count, char **words, struct control_request *request, struct error *err)
{
    if (count < 1 || count > 3) {
        return error_set(err, DROVER_EBADINPUT,
                         "add-disk needs FILE[,OPTION]... as for --disk, and optionally a PCI address such as 00:05.0");
    }
    int result = options_disk_parse(words[0], &request->new_disk, err);
    if (result == 0 && request->new_disk.is_sata) {
        return error_set(err, DROVER_EBADINPUT, "add-disk: SATA disks cannot be hot-plugged: omit bus=sata");
    }
    if (count > 1) {
        request->new_disk.spec.place = words[1];
    }
    if (result == 0 && count == 3) {
        result = number_parse("add-disk FILE PLACE", words[2], LIMIT_VM_DISKS, &request->add_disk.followers, err);
    }
    request->add_disk.disk = &request->new_disk.spec;
    request->message.order_case = DROVER__CONTROL_REQUEST__ORDER_ADD_DISK;
    request->message.add_disk = &request->add_disk;
    return result;
}

static int end_move_parse(int count, char **words, struct control_request *request, struct error *err)
{
    uint32_t move_id = 0;
    if (count != 2) {
        return error_set(err, DROVER_EBADINPUT, "end-move needs the move's ID, and the new disk or none");
    }
    int result = number_parse("end-move", words[0], UINT32_MAX, &move_id, err);
    drover__control_move__init(&request->move);
    request->move.move_id = move_id;
    request->move.step = DROVER__CONTROL_MOVE_STEP__CONTROL_MOVE_RELEASE;
    if (result == 0 && strcmp(words[1], "none") != 0) {
        result = add_disk_parse(1, words + 1, request, err);
        request->move.step = DROVER__CONTROL_MOVE_STEP__CONTROL_MOVE_SWITCH;
        request->move.target = &request->add_disk;
    }
    request->message.order_case = DROVER__CONTROL_REQUEST__ORDER_MOVE;
    request->message.move = &request->move;
    return result;
}

static int add_net_parse(int count, char **words, struct control_request *request, struct error *err)
{
    struct options_net *net = &request->new_nic;
    Drover__ControlAddNic *add = &request->add_nic;
    if (count < 1 || count > 2) {
        return error_set(
            err, DROVER_EBADINPUT,
            "add-net needs tap=NAME[,OPTION]... as for --net, and optionally a PCI address such as 00:05.0");
    }
    int result = options_net_parse(words[0], net, err);
    if (result == 0 && net->is_e1000e) {
        return error_set(
            err, DROVER_EBADINPUT,
            "a NIC with model=e1000e cannot be hot-plugged: omit the model, or restart the VM with the NIC");
    }
    add->tap = net->tap;
    add->mtu = net->mtu;
    add->bandwidth = net->bytes_per_s;
    add->any_mac = net->any_mac;
    add->no_offload = net->no_offload;
    if (net->has_mac) {
        add->mac = (ProtobufCBinaryData){.len = sizeof(net->mac), .data = net->mac};
    }
    if (count == 2) {
        add->place = words[1];
    }
    request->message.order_case = DROVER__CONTROL_REQUEST__ORDER_ADD_NIC;
    request->message.add_nic = add;
    return result;
}

static int usb_parse(int count, char **words, struct control_request *request, struct error *err)
{
    if (count != 2) {
        return error_set(err, DROVER_EBADINPUT,
                         "usb needs a port number, and the address of usbredirect (HOST:PORT) or none");
    }
    int result = number_parse("usb", words[0], UINT8_MAX, &request->usb.number, err);
    if (result == 0 && strcmp(words[1], "none") != 0 &&
        (size_t)snprintf(request->uri, sizeof(request->uri), "tcp:%s", words[1]) >= sizeof(request->uri)) {
        return error_set(err, DROVER_EBADINPUT, "%.40s... is not a valid address: specify HOST:PORT", words[1]);
    }
    request->usb.name = strcmp(words[1], "none") == 0 ? request->usb.name : words[1];
    request->message.order_case = DROVER__CONTROL_REQUEST__ORDER_USB;
    request->message.usb = &request->usb;
    return result;
}

/* Orders without arguments; their messages are empty. */
static const struct simple_order {
    const char *word;
    Drover__ControlRequest__OrderCase order_case;
} simple_orders[] = {
    {"status", DROVER__CONTROL_REQUEST__ORDER_STATUS},   {"pause", DROVER__CONTROL_REQUEST__ORDER_PAUSE},
    {"resume", DROVER__CONTROL_REQUEST__ORDER_RESUME},   {"stop", DROVER__CONTROL_REQUEST__ORDER_POWER_BUTTON},
    {"quit", DROVER__CONTROL_REQUEST__ORDER_QUIT},       {"cancel", DROVER__CONTROL_REQUEST__ORDER_MIGRATE_CANCEL},
    {"reclaim", DROVER__CONTROL_REQUEST__ORDER_RECLAIM}, {"measure", DROVER__CONTROL_REQUEST__ORDER_MEASURE},
};

static void simple_fill(Drover__ControlRequest *message)
{
    static Drover__ControlStatus status = DROVER__CONTROL_STATUS__INIT;
    static Drover__ControlPause pause = DROVER__CONTROL_PAUSE__INIT;
    static Drover__ControlResume resume = DROVER__CONTROL_RESUME__INIT;
    static Drover__ControlPowerButton button = DROVER__CONTROL_POWER_BUTTON__INIT;
    static Drover__ControlQuit quit = DROVER__CONTROL_QUIT__INIT;
    static Drover__ControlMigrateCancel cancel = DROVER__CONTROL_MIGRATE_CANCEL__INIT;
    static Drover__ControlReclaim reclaim = DROVER__CONTROL_RECLAIM__INIT;
    static Drover__ControlMeasure measure = DROVER__CONTROL_MEASURE__INIT;
    switch (message->order_case) {
    case DROVER__CONTROL_REQUEST__ORDER_STATUS:
        message->status = &status;
        break;
    case DROVER__CONTROL_REQUEST__ORDER_PAUSE:
        message->pause = &pause;
        break;
    case DROVER__CONTROL_REQUEST__ORDER_RESUME:
        message->resume = &resume;
        break;
    case DROVER__CONTROL_REQUEST__ORDER_POWER_BUTTON:
        message->power_button = &button;
        break;
    case DROVER__CONTROL_REQUEST__ORDER_QUIT:
        message->quit = &quit;
        break;
    case DROVER__CONTROL_REQUEST__ORDER_MIGRATE_CANCEL:
        message->migrate_cancel = &cancel;
        break;
    case DROVER__CONTROL_REQUEST__ORDER_MEASURE:
        message->measure = &measure;
        break;
    default:
        message->reclaim = &reclaim;
        break;
    }
}

int control_request_parse(int count, char **words, struct control_request *request, struct error *err)
{
    *request = (struct control_request){0};
    drover__control_request__init(&request->message);
    drover__control_migrate__init(&request->migrate);
    drover__control_migrate_links__init(&request->links);
    drover__control_snapshot__init(&request->snapshot);
    drover__control_balloon__init(&request->balloon);
    drover__control_migrate_limit__init(&request->limit);
    drover__control_disc__init(&request->disc);
    drover__control_add_disk__init(&request->add_disk);
    drover__control_add_nic__init(&request->add_nic);
    drover__control_remove_device__init(&request->remove_device);
    drover__control_usb__init(&request->usb);
    if (strcmp(words[0], "migrate") == 0) {
        return migrate_parse(count - 1, words + 1, request, err);
    }
    if (strcmp(words[0], "migrate-resume") == 0) {
        return resume_parse(count - 1, words + 1, request, err);
    }
    if (strcmp(words[0], "migrate-limit") == 0) {
        return limit_parse(count - 1, words + 1, request, err);
    }
    if (strcmp(words[0], "balloon") == 0) {
        return balloon_parse(count - 1, words + 1, request, err);
    }
    if (strcmp(words[0], "cdrom") == 0) {
        return cdrom_parse(count - 1, words + 1, request, err);
    }
    request->only_checks = strcmp(words[0], "check-disk") == 0;
    if (strcmp(words[0], "add-disk") == 0 || request->only_checks) {
        return add_disk_parse(count - 1, words + 1, request, err);
    }
    if (strcmp(words[0], "end-move") == 0) {
        return end_move_parse(count - 1, words + 1, request, err);
    }
    if (strcmp(words[0], "add-net") == 0) {
        return add_net_parse(count - 1, words + 1, request, err);
    }
    if (strcmp(words[0], "remove") == 0) {
        request->remove_device.place = count == 2 ? words[1] : request->remove_device.place;
        request->message.order_case = DROVER__CONTROL_REQUEST__ORDER_REMOVE_DEVICE;
        request->message.remove_device = &request->remove_device;
        return count == 2 ? 0 : error_set(err, DROVER_EBADINPUT, "remove needs a PCI address, such as 00:05.0");
    }
    if (strcmp(words[0], "usb") == 0) {
        return usb_parse(count - 1, words + 1, request, err);
    }
    if (strcmp(words[0], "snapshot") == 0 && count == 1) {
        return error_set(err, DROVER_EBADINPUT, "snapshot needs a directory");
    }
    if (strcmp(words[0], "snapshot") == 0 && count == 2) {
        request->snapshot.directory = words[1];
        request->message.order_case = DROVER__CONTROL_REQUEST__ORDER_SNAPSHOT;
        request->message.snapshot = &request->snapshot;
        return 0;
    }
    for (unsigned i = 0; i < sizeof(simple_orders) / sizeof(simple_orders[0]); i++) {
        if (strcmp(words[0], simple_orders[i].word) == 0) {
            if (count > 1) {
                return error_set(err, DROVER_EBADINPUT, "%s: unexpected argument \"%s\"; see drover-vmm control --help",
                                 words[0], words[1]);
            }
            request->message.order_case = simple_orders[i].order_case;
            simple_fill(&request->message);
            return 0;
        }
    }
    return error_set(err, DROVER_EBADINPUT, "unknown command \"%s\"; see drover-vmm control --help", words[0]);
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/health/health_judge.h"

#include <assert.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "consensus/spec/text.h"
#include "consensus/state/monitor/health.h"
#include "consensus/state/monitor/host_grade.h"
#include "node-agent/health/health_kernel.h"
#include "storage/pool.h"

#define HOUR_S INT64_C(3600)
#define DAY_S  (24 * HOUR_S)

#define NUMBER_MAX     (INT64_C(1) << 52)
#define CALM_LOOKS     3 /* without it, until an ailment is over or milder */
#define FORGOTTEN_S    (90 * DAY_S)
#define GONE_S         (7 * DAY_S) /* so long a disk is missed */
#define PENDING_LEAST  2           /* some SSDs have one now and then while they write */
#define REPLACED_MANY  1000        /* sectors of a disk's whole life */
#define WORN_PERCENT   90
#define MANY           HEALTH_JUDGE_CORRECTED_MANY
#define GIGABIT        1000
#define FULL_PERCENT   90
#define URGENT_PERCENT 97
#define MARGIN_PERCENT 3 /* so far below a mark, it counts no more */
#define PLENTY_GIB     50
#define SCARCE_GIB     2  /* on the system disk: the Raft log may soon have no space */
#define STALL_PERCENT  10 /* of five minutes in which all tasks waited for memory */
#define THROTTLE_S     (HOUR_S / 4)
#define THROTTLED_MS   60000 /* within THROTTLE_S, as the next */
#define CRAWLING_MS    300000
#define AGED_PERCENT   80 /* of a pool's lifetime snapshot limit; urgent from WORN_PERCENT on */

#define REPLACE        "replace it, but only after moving its data ('drover storage remove', or mdadm)"
#define REPLACE_HIDDEN "replace it, after checking with the controller's tool or the BMC that its array is healthy"
#define REPLACE_MODULE "drain the host ('drover node drain'), and replace the module"
#define OTHER_CABLE    "try another cable or switch port"
#define COOLING        "check the fans, the heat sinks and the air conditioning"

struct judging {
    json_t *ailments, *counters; /* of the memory */
    json_t *members;             /* of the memory: those that each array had when it was whole */
    json_t *working;             /* of the memory: sensors that have been good (true), or whose part was "present" */
    json_t *was_critical;        /* of the memory: the sensors that were critical at the last look */
    json_t *critical;            /* the same at this look */
    json_t *found;               /* by key, at this look */
    json_t *kept;                /* places of disks that did not tell this time */
    int64_t now_s;
    bool cleared, full_speed;
    bool quick, bmc_unread;
};

struct finding {
    const char *kind, *name; /* together its key */
    const json_t *thing;
    const char *advice;
    bool urgent;
    int looks; /* in a row, before it is told; 0: at once */
};

/* A counter is a worry when it grows by `least` within `within_s`, and stays one for `hold_s`. What it had before is none. */
struct growth {
    const char *fact;
    int64_t least, within_s, hold_s;
    bool from_boot;  /* it begins at 0 with each boot */
    bool from_first; /* what it has at the first look counts, too */
};

static const char *text_of(const json_t *object, const char *key)
{
    const char *text = json_string_value(json_object_get(object, key));
    return text != NULL ? text : "";
}

static int64_t number_of(const json_t *object, const char *key)
{
    int64_t number = json_integer_value(json_object_get(object, key));
    return number >= 0 && number < NUMBER_MAX ? number : 0;
}

static bool is(const json_t *object, const char *key)
{
    return json_is_true(json_object_get(object, key));
}

static void set_number(json_t *object, const char *key, int64_t number)
{
    (void)json_object_set_new(object, key, json_integer(number));
}

static json_t *line_of(const char *text)
{
    char line[HEALTH_TEXT_SIZE];
    text_for_people(text, line, sizeof(line));
    return json_string(line[0] != '\0' ? line : "?");
}

static json_t *object_in(json_t *object, const char *key)
{
    if (!json_is_object(json_object_get(object, key))) {
        (void)json_object_set_new(object, key, json_object());
    }
    return json_object_get(object, key);
}

static void key_of(const char *kind, const char *name, char ret_key[HEALTH_TEXT_SIZE])
{
    char key[HEALTH_LINE_SIZE];
    (void)snprintf(key, sizeof(key), "%s %s", kind, name);
    text_for_people(key, ret_key, HEALTH_TEXT_SIZE);
}

/* Of several findings with one key the first counts. */
static void __attribute__((format(printf, 3, 4)))
find(struct judging *judging, struct finding finding, const char *format, ...)
{
    char key[HEALTH_TEXT_SIZE], text[HEALTH_LINE_SIZE];
    va_list values;
    va_start(values, format);
    (void)vsnprintf(text, sizeof(text), format, values);
    va_end(values);
    key_of(finding.kind, finding.name, key);
    if (json_object_get(judging->found, key) == NULL) {
        (void)json_object_set_new(
            judging->found, key,
            json_pack("{s:s, s:o, s:o, s:s, s:b, s:s, s:i, s:b, s:b}", "kind", finding.kind, "part",
                      line_of(text_of(finding.thing, "part")), "text", line_of(text), "advice", finding.advice,
                      "urgent", finding.urgent, "place", text_of(finding.thing, "place"), "wait", finding.looks, "bmc",
                      is(finding.thing, "bmc"), "sensor", json_object_get(finding.thing, "good") != NULL));
    }
}

/* Makes what find() has found count for the host's grade. */
static void blame(struct judging *judging, struct finding finding, Drover__HostFault fault, bool severe)
{
    char key[HEALTH_TEXT_SIZE];
    key_of(finding.kind, finding.name, key);
    json_t *found = json_object_get(judging->found, key);
    if (found != NULL && json_object_get(found, "fault") == NULL) {
        set_number(found, "fault", fault);
        (void)json_object_set_new(found, "severe", json_boolean(severe));
    }
}

/* Records how bad a severe finding is (Ailment.extent). */
static void set_extent(struct judging *judging, struct finding finding, int64_t extent)
{
    char key[HEALTH_TEXT_SIZE];
    key_of(finding.kind, finding.name, key);
    json_t *found = json_object_get(judging->found, key);
    if (is(found, "severe")) {
        set_number(found, "extent", extent);
    }
}

/* A moment of the memory; one that is still to come is from before the clock was set back. */
static int64_t moment_of(const struct judging *judging, json_t *object, const char *key)
{
    if (number_of(object, key) > judging->now_s) {
        set_number(object, key, judging->now_s);
    }
    return number_of(object, key);
}

static bool grows(struct judging *judging, const char *name, const json_t *thing, struct growth rule)
{
    char key[HEALTH_TEXT_SIZE];
    key_of(rule.fact, name, key);
    json_t *counter = json_object_get(judging->counters, key);
    if (json_object_get(thing, rule.fact) != NULL) {
        int64_t value = number_of(thing, rule.fact);
        int64_t last = counter != NULL || rule.from_first ? number_of(counter, "last") : value;
        int64_t more = value >= last ? value - last : rule.from_boot ? value : 0;
        counter = object_in(judging->counters, key);
        if (more > 0 && judging->now_s - moment_of(judging, counter, "began") > rule.within_s) {
            set_number(counter, "began", judging->now_s);
            set_number(counter, "sum", 0);
        }
        set_number(counter, "last", value);
        set_number(counter, "sum", number_of(counter, "sum") + more);
        set_number(counter, "day", judging->now_s - judging->now_s % DAY_S);
        if (more > 0 && number_of(counter, "sum") >= rule.least) {
            set_number(counter, "worry", judging->now_s);
        }
    }
    int64_t worry_s = moment_of(judging, counter, "worry");
    return worry_s != 0 && judging->now_s - worry_s < rule.hold_s;
}

/* ---- disks ---- */

/* It stays when the disk gets another name or slot. */
static const char *name_of(const json_t *disk)
{
    return text_of(disk, text_of(disk, "serial")[0] != '\0' ? "serial" : "place");
}

static void judge_wear(struct judging *judging, const json_t *disk, const char *replace)
{
    char key[HEALTH_TEXT_SIZE];
    key_of("wear", name_of(disk), key);
    bool spent = number_of(disk, "used") >= 100 || (is(disk, "none_left") && json_object_get(disk, "used") == NULL &&
                                                    json_object_get(judging->ailments, key) != NULL);
    if (spent || number_of(disk, "used") >= WORN_PERCENT) {
        find(judging,
             (struct finding){"wear", name_of(disk), disk, spent ? replace : "order a replacement now", spent, 0},
             "has used %s of its write endurance", spent ? "all" : "90 %");
    }
}

/* Rises with the first error, and whenever their number reaches another power of two. */
static int64_t stage_of(int64_t errors)
{
    int64_t stage = 1;
    for (; errors > 0; errors /= 2) {
        stage++;
    }
    return stage;
}

static void judge_disk(struct judging *judging, const json_t *disk)
{
    const char *name = name_of(disk), *replace = is(disk, "hidden") ? REPLACE_HIDDEN : REPLACE;
    bool unread = grows(judging, name, disk, (struct growth){"unread", 1, 30 * DAY_S, 30 * DAY_S, false, false});
    bool replaced = grows(judging, name, disk, (struct growth){"replaced", 10, 30 * DAY_S, 30 * DAY_S, false, false});
    struct finding sick = {"disk", name, disk, replace, false, 0};
    if (text_of(disk, "failing")[0] != '\0') {
        sick.urgent = true;
        find(judging, sick, "is about to fail: %s", text_of(disk, "failing"));
    } else if (unread) {
        find(judging, sick, "has had recent read errors");
    } else if (replaced) {
        find(judging, sick, "has a growing number of bad sectors");
    } else if (number_of(disk, "pending") >= PENDING_LEAST) {
        sick.looks = 2;
        find(judging, sick, "has unreadable sectors");
    } else if (number_of(disk, "replaced") >= REPLACED_MANY) {
        find(judging, sick, "has a high number of bad sectors");
    }
    if (is(disk, "system")) {
        blame(judging, sick, DROVER__HOST_FAULT__HOST_FAULT_SYSTEM_DISK, sick.urgent);
        int64_t bad_sectors = number_of(disk, "replaced") + number_of(disk, "pending");
        set_extent(judging, sick, stage_of(bad_sectors) + stage_of(number_of(disk, "unread")));
    } else if (strstr(text_of(disk, "place"), "usb") == NULL) {
        blame(judging, sick, DROVER__HOST_FAULT__HOST_FAULT_DISK, false);
    }
    judge_wear(judging, disk, replace);
    if (is(disk, "hot")) {
        find(judging,
             (struct finding){"heat", name, disk, "check the fans, dust filters and air conditioning", false, 2},
             "is too hot");
    }
    if (grows(judging, name, disk, (struct growth){"garbled", 10, 7 * DAY_S, 7 * DAY_S, false, false})) {
        find(judging, (struct finding){"cable", name, disk, "reseat it, or try another cable or slot", false, 0},
             "has CRC errors on its cable");
    }
}

/* A disk that has died is missing from the list: of a controller (`hidden`), which hides its arrays' state, or of the host. Another one in its
 * place ends that. */
static void judge_missing(struct judging *judging, json_t *memory, const json_t *disks, bool hidden)
{
    const char *list = hidden ? "hidden" : "plain";
    json_t *before = object_in(memory, list), *now = json_object(), *disk;
    const char *place;
    size_t index;
    json_array_foreach(disks, index, disk)
    {
        if (is(disk, "hidden") == hidden && (hidden || strstr(text_of(disk, "place"), "usb") == NULL)) {
            const json_t *known = json_object_get(before, text_of(disk, "place"));
            bool read = strcmp(text_of(disk, "state"), "read") == 0;
            (void)json_object_set_new(now, text_of(disk, "place"),
                                      json_pack("{s:s, s:s}", "place", text_of(disk, "place"), "part",
                                                text_of(read || known == NULL ? disk : known, "part")));
        }
    }
    bool fewer = json_object_size(now) < json_object_size(before);
    json_object_foreach(before, place, disk)
    {
        if (!fewer || json_object_get(now, place) != NULL) {
            continue;
        }
        if (number_of(disk, "gone") == 0) {
            set_number(disk, "gone", judging->now_s);
        }
        if (judging->now_s - moment_of(judging, disk, "gone") < GONE_S) {
            (void)json_object_set(now, place, disk);
            const char *advice = hidden ? "check in the BMC whether an array is degraded, and replace it"
                                        : "unless you removed it, check 'dmesg'";
            find(judging, (struct finding){hidden ? "array" : "silence", place, disk, advice, hidden, 2}, "is missing");
        }
    }
    (void)json_object_set_new(memory, list, now);
}

/* One that did tell of itself, and can't even say its name now, is as good as dead. At a USB port it is likely to be another one. */
static void judge_disks(struct judging *judging, json_t *memory, const json_t *disks)
{
    json_t *before = object_in(memory, "answered"), *answered = json_object();
    size_t index;
    const json_t *disk;
    json_array_foreach(disks, index, disk)
    {
        const char *state = text_of(disk, "state"), *place = text_of(disk, "place");
        json_t *known = json_object_get(before, place);
        if (strcmp(state, "read") == 0) {
            (void)json_object_set_new(answered, place,
                                      json_pack("{s:s, s:s}", "place", place, "part", text_of(disk, "part")));
            judge_disk(judging, disk);
        } else if (strcmp(state, "twice") != 0) {
            bool dead = known != NULL && strcmp(state, "unread") == 0 && text_of(disk, "serial")[0] == '\0' &&
                        strstr(place, "usb") == NULL;
            (void)json_object_set(answered, place, known);
            (void)json_object_set_new(judging->kept, place, json_string(state));
            if (dead || strcmp(state, "silent") == 0) {
                find(judging,
                     (struct finding){"silence", place, known != NULL ? known : disk,
                                      "check 'dmesg', and have a replacement ready", true, 2},
                     "does not respond to SMART queries");
            }
        }
    }
    (void)json_object_set_new(memory, "answered", answered);
}

/* ---- the other parts ---- */

/* "/dev/sdb1 (ID, SLOT)" without the name, which a reboot may change. */
static const char *lasting(const json_t *member)
{
    const char *text = json_is_string(member) ? json_string_value(member) : "";
    return strchr(text, '(') != NULL ? strchr(text, '(') : text;
}

/* A disk that has died often has no serial number any more. "": it is not just one. */
static const char *find_lost(const json_t *before, const json_t *now)
{
    const char *lost = "";
    unsigned count = 0;
    for (size_t i = 0; i < json_array_size(before); i++) {
        const json_t *member = json_array_get(before, i);
        bool there = !json_is_string(member);
        for (size_t k = 0; k < json_array_size(now); k++) {
            there = there || strcmp(lasting(member), lasting(json_array_get(now, k))) == 0;
        }
        count += !there;
        lost = there ? lost : json_string_value(member);
    }
    return count == 1 ? lost : "";
}

static void judge_array(struct judging *judging, const json_t *array)
{
    struct finding finding = {
        "array", text_of(array, "name"), array, "do not remove any disk until the rebuild has finished", false, 0};
    if (is(array, "stopped")) { /* one that never ran here is what a used disk has brought along */
        finding.urgent = true;
        finding.advice = "'mdadm --detail' shows which disks are missing";
        if (json_array_size(json_object_get(judging->members, finding.name)) > 0) {
            find(judging, finding, "is inactive");
        }
        return;
    }
    if (number_of(array, "missing") == 0) {
        (void)json_object_set(judging->members, finding.name, json_object_get(array, "members"));
        finding.advice = "remove it from the array ('mdadm --remove'), and add a new spare";
        if (text_of(array, "faulty")[0] != '\0') {
            find(judging, finding, "is complete, but has marked %s as faulty", text_of(array, "faulty"));
        }
        return;
    }
    if (is(array, "rebuilds")) {
        find(judging, finding, "is being rebuilt");
        return;
    }
    finding.urgent = true;
    finding.advice = is(array, "hidden")
                         ? "identify the disk with the controller's tool or the BMC, and replace it"
                         : "install a new disk and add it ('mdadm --add'); a system disk also needs GRUB";
    const char *faulty = find_lost(json_object_get(judging->members, finding.name), json_object_get(array, "members"));
    faulty = faulty[0] != '\0' ? faulty : text_of(array, "faulty");
    find(judging, finding, "has lost %s",
         faulty[0] != '\0'                 ? faulty
         : number_of(array, "missing") > 1 ? "several disks"
                                           : "a disk");
}

/* Further errors change the warning's text, which ends its acknowledgement. The count survives a reboot. */
static void count_uncorrected(struct judging *judging, const json_t *module)
{
    char key[HEALTH_TEXT_SIZE], text[HEALTH_TEXT_SIZE];
    key_of("memory", text_of(module, "name"), key);
    const json_t *old = json_object_get(judging->ailments, key);
    json_t *found = json_object_get(judging->found, key);
    int64_t counter = number_of(module, "uncorrected"), before = number_of(old, "counter");
    int64_t errors = number_of(old, "errors") + (counter >= before ? counter - before : counter);
    set_number(found, "counter", counter);
    set_number(found, "errors", errors);
    if (errors > 1) {
        (void)snprintf(text, sizeof(text), "had %lld uncorrectable errors", (long long)errors);
        (void)json_object_set_new(found, "text", json_string(text));
    }
}

static void judge_module(struct judging *judging, const json_t *module)
{
    const char *name = text_of(module, "name");
    bool now = grows(judging, name, module, (struct growth){"uncorrected", 1, DAY_S, 7 * DAY_S, true, true});
    bool before = grows(judging, name, module, (struct growth){"recorded", 1, DAY_S, 7 * DAY_S, false, false});
    bool poisoned = grows(judging, name, module, (struct growth){"poisoned", 1, DAY_S, 7 * DAY_S, false, true});
    bool many = grows(judging, name, module, (struct growth){"corrected", MANY, DAY_S, 7 * DAY_S, true, false});
    bool logged = grows(judging, name, module, (struct growth){"logged", MANY, DAY_S, 7 * DAY_S, false, false});
    bool retired = grows(judging, name, module, (struct growth){"retired", 1, DAY_S, 7 * DAY_S, true, true});
    bool severe = now || before || poisoned;
    if (severe || many || logged || retired) {
        struct finding finding = {"memory", name, module, REPLACE_MODULE, severe, 0};
        find(judging, finding, "%s",
             severe    ? "had an uncorrectable error"
             : retired ? "has faulty pages that the kernel has taken out of use"
                       : "has many corrected errors");
        blame(judging, finding, DROVER__HOST_FAULT__HOST_FAULT_MEMORY, finding.urgent);
    }
    if (severe) {
        count_uncorrected(judging, module);
    }
}

static void judge_card(struct judging *judging, const json_t *card)
{
    const char *name = text_of(card, "name");
    int64_t mbits = number_of(card, "mbits");
    /* Held for more than a day: a cable that fails only under the night's backups is told once. */
    bool damaged = grows(judging, name, card, (struct growth){"damaged", 20, HOUR_S, 26 * HOUR_S, true, false});
    bool drops = grows(judging, name, card, (struct growth){"drops", 10, HOUR_S, 26 * HOUR_S, true, false});
    struct finding finding = {"link", name, card, OTHER_CABLE, false, 2};
    if (is(card, "down")) {
        find(judging, finding, "has no link, so its bond is degraded");
    } else if (mbits > 0 && mbits < GIGABIT) {
        find(judging, finding, "runs at only %lld Mbit/s", (long long)mbits);
    } else if (is(card, "half")) {
        find(judging, finding, "runs at half duplex");
    } else if (damaged || drops) {
        finding.looks = 0;
        find(judging, finding, damaged ? "receives corrupted frames" : "has a flapping link");
    }
    if (damaged || drops) {
        blame(judging, finding, DROVER__HOST_FAULT__HOST_FAULT_NIC, false);
    }
}

static void judge_filesystem(struct judging *judging, const json_t *system)
{
    char key[HEALTH_TEXT_SIZE];
    key_of("filesystem", text_of(system, "name"), key);
    int64_t least = json_object_get(judging->ailments, key) != NULL ? FULL_PERCENT - MARGIN_PERCENT : FULL_PERCENT;
    int64_t percent = number_of(system, "free_gib") < PLENTY_GIB ? number_of(system, "percent") : 0;
    int64_t inodes = number_of(system, "inodes_percent");
    int64_t worst =
        is(json_object_get(judging->ailments, key), "urgent") ? URGENT_PERCENT - MARGIN_PERCENT : URGENT_PERCENT;
    bool urgent = percent >= worst || inodes >= worst;
    struct finding finding = {"filesystem", text_of(system, "name"),           system, "",
                              urgent,       urgent || judging->cleared ? 0 : 2};
    if (number_of(system, "errors") > 0) {
        finding.advice = "see 'dmesg'; reboot the host at its console to run fsck";
        finding.urgent = true;
        finding.looks = 0;
        find(judging, finding, "is damaged and may be read-only");
    } else if (percent >= least && percent >= inodes) {
        finding.advice =
            strcmp(finding.name, "/boot") == 0
                ? "remove old kernels ('apt autoremove')"
                : "free up space: find large files with 'du -x', and try 'apt clean' and 'drover recycle-bin empty'";
        find(judging, finding, urgent ? "is almost full" : "is 90 %% full");
    } else if (inodes >= least) {
        finding.advice = "delete small files: find them with 'du -x --inodes'";
        find(judging, finding, "is running out of inodes");
    }
    if (is(system, "system")) {
        bool scarce = inodes >= worst || (percent >= worst && number_of(system, "free_gib") < SCARCE_GIB);
        blame(judging, finding, DROVER__HOST_FAULT__HOST_FAULT_SYSTEM_DISK, scarce || number_of(system, "errors") > 0);
        bool full = percent >= 100 || inodes >= 100;
        set_extent(judging, finding, 2 * stage_of(number_of(system, "errors")) + full);
    }
}

/* A reading is only a sample, so it takes two in a row to overheat. */
static void judge_temperature(struct judging *judging, struct finding finding, const char *key)
{
    if (is(finding.thing, "bmc_cpu") && judging->full_speed) { /* some BMCs have a limit below that of a Ryzen */
        return;
    }
    if (is(finding.thing, "critical")) {
        (void)json_object_set_new(judging->critical, key, json_true());
        finding.urgent = is(judging->was_critical, key) || is(json_object_get(judging->ailments, key), "urgent");
    }
    finding.advice = COOLING;
    find(judging, finding, "%s (%s)", finding.urgent ? "is overheating" : "is close to its limit",
         text_of(finding.thing, "reading"));
    blame(judging, finding, DROVER__HOST_FAULT__HOST_FAULT_HEAT, finding.urgent);
    set_extent(judging, finding, strtol(text_of(finding.thing, "reading"), NULL, 10));
}

/* Empty bays and unused connectors read as failed, so a sensor can fail only if it has been good, or its part present. */
static void judge_sensor(struct judging *judging, const json_t *sensor)
{
    char key[HEALTH_TEXT_SIZE];
    int looks = judging->cleared ? 0 : 2; /* a fault that outlasts its clearing needs no second reading */
    struct finding finding = {text_of(sensor, "kind"), text_of(sensor, "name"), sensor, "", false, looks};
    key_of(finding.kind, finding.name, key);
    bool pulled = json_is_string(json_object_get(judging->working, key)) && !is(sensor, "present");
    bool good = is(sensor, "good") && !pulled;
    if (judging->cleared && (pulled || is(sensor, "absent"))) { /* on purpose */
        (void)json_object_del(judging->working, key);
    } else if (good || is(sensor, "present")) {
        (void)json_object_set_new(judging->working, key, is(sensor, "present") ? json_string("present") : json_true());
    }
    if (good || json_object_get(judging->working, key) == NULL) {
        return;
    }
    if (strcmp(finding.kind, "temperature") == 0) {
        judge_temperature(judging, finding, key);
        return;
    }
    Drover__HostFault fault = DROVER__HOST_FAULT__HOST_FAULT_POWER;
    finding.advice = "check the power supply, its cable and its circuit";
    if (strcmp(finding.kind, "fan") == 0) {
        fault = DROVER__HOST_FAULT__HOST_FAULT_FAN;
        finding.advice = "replace the fan";
    } else if (strcmp(finding.kind, "memory") == 0) {
        fault = DROVER__HOST_FAULT__HOST_FAULT_MEMORY;
        finding.advice = REPLACE_MODULE;
    }
    find(judging, finding, "reports a failure (%s)", pulled ? "Absent" : text_of(sensor, "reading"));
    blame(judging, finding, fault, false);
}

static void judge_sensors(struct judging *judging, json_t *memory, const json_t *sensors)
{
    const json_t *sensor;
    size_t index;
    judging->was_critical = json_object_get(memory, "critical");
    judging->critical = json_object();
    json_array_foreach(sensors, index, sensor)
    {
        judge_sensor(judging, sensor);
    }
    (void)json_object_set_new(memory, "critical", judging->critical);
}

/* A finding about the host as a whole. */
static void find_in_host(struct judging *judging, struct finding finding, Drover__HostFault fault, const char *text)
{
    json_t *thing = json_pack("{s:s}", "part", finding.name);
    finding.thing = thing;
    find(judging, finding, "%s", text);
    blame(judging, finding, fault, finding.urgent);
    json_decref(thing);
}

/* The kernel adds an episode of throttling only when it has ended, so the counter alone does not show that it persists. */
static void judge_throttling(struct judging *judging, const json_t *load)
{
    bool throttled =
        grows(judging, "some", load, (struct growth){"throttled_ms", THROTTLED_MS, THROTTLE_S, HOUR_S, true, false});
    bool crawls =
        grows(judging, "much", load, (struct growth){"throttled_ms", CRAWLING_MS, THROTTLE_S, THROTTLE_S, true, false});
    if (throttled || crawls) {
        find_in_host(
            judging, (struct finding){"temperature", "the CPU", NULL, COOLING, crawls && !is(load, "cooled"), 0},
            DROVER__HOST_FAULT__HOST_FAULT_HEAT,
            crawls ? "was throttled for heat for 5 of 15 minutes" : "was throttled for heat for 1 of 15 minutes");
    }
    if (text_of(load, "held")[0] != '\0') {
        char text[HEALTH_LINE_SIZE];
        (void)snprintf(text, sizeof(text), "is held at %s", text_of(load, "held"));
        find_in_host(judging,
                     (struct finding){"power", "the CPU", NULL,
                                      "check the power supplies, and the BMC's power cap and log", false, 2},
                     DROVER__HOST_FAULT__HOST_FAULT_POWER, text);
    }
}

/* The kernel also counts kills at a cgroup's own limit, which say nothing about the host. */
static bool has_run_out(struct judging *judging, json_t *memory, const json_t *load)
{
    char key[HEALTH_TEXT_SIZE];
    key_of("oom_kills", "host", key);
    json_t *counter = json_object_get(judging->counters, key);
    if (json_object_get(load, "limit_hits") != NULL) {
        int64_t hits = number_of(load, "limit_hits");
        if (hits != 0 && hits != number_of(memory, "limit_hits")) {
            set_number(counter, "last", number_of(load, "oom_kills"));
        }
        set_number(memory, "limit_hits", hits);
    }
    return grows(judging, "host", load, (struct growth){"oom_kills", 1, HOUR_S, 2 * HOUR_S, true, false});
}

static void judge_pressure(struct judging *judging, json_t *memory, const json_t *load)
{
    bool killed = has_run_out(judging, memory, load);
    if (killed || number_of(load, "stalled_percent") >= STALL_PERCENT) {
        find_in_host(judging,
                     (struct finding){"pressure", "memory", NULL,
                                      "find what uses it besides the VMs, or raise the setting memory-reserve", false,
                                      killed ? 0 : 2},
                     DROVER__HOST_FAULT__HOST_FAULT_PRESSURE,
                     killed ? "ran out, and the OOM killer ended a process"
                            : "is so low that all processes stall for 10 % of the time");
    }
}

/* For a fact that cannot flap. */
static void end_at_once(struct judging *judging, struct finding finding)
{
    char key[HEALTH_TEXT_SIZE];
    key_of(finding.kind, finding.name, key);
    (void)json_object_del(judging->ailments, key);
}

/* It does not count for the grade: all hosts tend to run the same kernel, and the update needs them as targets. */
static void judge_kernel(struct judging *judging, const json_t *faulty)
{
    const struct finding finding = {"kernel", "running", faulty, text_of(faulty, "advice"), false, 0};
    if (faulty != NULL) {
        find(judging, finding, HEALTH_KERNEL_FAULT);
    } else {
        end_at_once(judging, finding);
    }
}

static void judge_pool(struct judging *judging, const json_t *pool)
{
    static const char advice[] = "move its replicas to other hosts, then run 'drover storage recreate'";
    int64_t percent = number_of(pool, "percent");
    const struct finding finding = {"pool", "snapshots", pool, advice, percent >= WORN_PERCENT, 0};
    if (percent >= POOL_WEAR_ROUTINE_PERCENT) {
        find(judging, finding, "has reached its lifetime snapshot limit, and refuses snapshots and backups");
    } else if (percent >= AGED_PERCENT) {
        find(judging, finding, "has used %d %% of its lifetime snapshot limit, and refuses snapshots at %d %%",
             (int)percent, POOL_WEAR_ROUTINE_PERCENT);
    } else if (pool != NULL) {
        end_at_once(judging, finding);
    }
}

/* After a repair. Warnings that rest on past errors end; a fault that persists is found again. */
static void forget_faults(struct judging *judging)
{
    const char *key;
    json_t *one;
    void *next;
    json_object_foreach_safe(judging->ailments, next, key, one)
    {
        if (number_of(one, "fault") != 0) {
            (void)json_object_del(judging->ailments, key);
        }
    }
    json_object_foreach(judging->counters, key, one)
    {
        set_number(one, "worry", 0);
        set_number(one, "sum", 0);
    }
}

/* ---- from findings to ailments ---- */

/* An ailment whose `wait` is more than 1 is not told yet. */
static void take_found(struct judging *judging)
{
    const char *key;
    json_t *found;
    json_object_foreach(judging->found, key, found)
    {
        json_t *old = json_object_get(judging->ailments, key);
        if (old != NULL && number_of(old, "wait") - 1 < number_of(found, "wait")) {
            set_number(found, "wait", number_of(old, "wait") > 0 ? number_of(old, "wait") - 1 : 0);
        }
        if (is(old, "urgent") && !is(found, "urgent") && number_of(old, "calm") + 1 < CALM_LOOKS) {
            set_number(old, "calm", number_of(old, "calm") + 1);
        } else {
            (void)json_object_set(judging->ailments, key, found);
        }
    }
}

static void end_others(struct judging *judging, bool disks_asked)
{
    const char *key;
    json_t *ailment;
    void *next;
    json_object_foreach_safe(judging->ailments, next, key, ailment)
    {
        const char *place = text_of(ailment, "place"), *state = text_of(judging->kept, place);
        bool answers = strcmp(text_of(ailment, "kind"), "silence") == 0 && strcmp(state, "skipped") != 0;
        bool unread = (judging->quick && is(ailment, "sensor")) || (judging->bmc_unread && is(ailment, "bmc"));
        if (json_object_get(judging->found, key) != NULL || unread ||
            (place[0] != '\0' && (!disks_asked || (state[0] != '\0' && !answers)))) {
            continue;
        }
        set_number(ailment, "calm", number_of(ailment, "calm") + 1);
        if (!json_is_object(ailment) || number_of(ailment, "wait") > 1 || number_of(ailment, "calm") >= CALM_LOOKS) {
            (void)json_object_del(judging->ailments, key);
        }
    }
    json_object_foreach_safe(judging->counters, next, key, ailment)
    {
        if (judging->now_s - moment_of(judging, ailment, "day") > FORGOTTEN_S) {
            (void)json_object_del(judging->counters, key);
        }
    }
}

void health_judge(json_t *memory, const json_t *facts, int64_t now_unix_s)
{
    static const struct {
        const char *list;
        void (*judge)(struct judging *judging, const json_t *thing);
    } families[] = {
        {"arrays", judge_array}, {"modules", judge_module}, {"cards", judge_card}, {"filesystems", judge_filesystem}};
    struct judging judging = {.ailments = object_in(memory, "ailments"),
                              .counters = object_in(memory, "counters"),
                              .members = object_in(memory, "members"),
                              .working = object_in(memory, "working"),
                              .found = json_object(),
                              .kept = json_object(),
                              .now_s = now_unix_s,
                              .full_speed = is(json_object_get(facts, "load"), "full_speed"),
                              .quick = is(facts, "quick"),
                              .bmc_unread = is(facts, "quick") || is(facts, "bmc_unread")};
    const json_t *disks = json_object_get(facts, "disks"), *thing;
    size_t index;
    if (json_object_get(facts, "cleared") != NULL && number_of(facts, "cleared") != number_of(memory, "cleared")) {
        set_number(memory, "cleared", number_of(facts, "cleared"));
        forget_faults(&judging);
        judging.cleared = true;
    }
    if (disks != NULL) {
        judge_disks(&judging, memory, disks);
        judge_missing(&judging, memory, disks, true);
    }
    if (json_array_size(disks) > 0) { /* no host runs without one: smartctl has failed */
        judge_missing(&judging, memory, disks, false);
    }
    for (size_t i = 0; i < sizeof(families) / sizeof(families[0]); i++) {
        json_array_foreach(json_object_get(facts, families[i].list), index, thing)
        {
            families[i].judge(&judging, thing);
        }
    }
    if (!judging.quick) {
        judge_sensors(&judging, memory, json_object_get(facts, "sensors"));
    }
    judge_throttling(&judging, json_object_get(facts, "load"));
    judge_pressure(&judging, memory, json_object_get(facts, "load"));
    judge_kernel(&judging, json_object_get(facts, "faulty_kernel"));
    judge_pool(&judging, json_object_get(facts, "pool"));
    if (is(facts, "dies_often")) {
        static_assert(HOST_GRADE_DEATHS == 3, "the text has the number");
        find_in_host(&judging,
                     (struct finding){"deaths", "the host", NULL,
                                      "check its power, its cables, and its journal ('journalctl -b -1')", false, 0},
                     DROVER__HOST_FAULT__HOST_FAULT_DEATHS, "went down 3 times within an hour");
    }
    if (is(facts, "clock_unset")) {
        json_t *clock = json_pack("{s:s}", "part", "its clock");
        find(&judging,
             (struct finding){"clock", "system", clock, "see 'timedatectl', or 'apt install systemd-timesyncd'", false,
                              HEALTH_JUDGE_CLOCK_LOOKS},
             "is not synchronised");
        json_decref(clock);
    }
    take_found(&judging);
    end_others(&judging, disks != NULL);
    (void)json_object_set(memory, "unseen", json_object_get(facts, "unseen")); /* without one the last stays */
    (void)json_object_set(memory, "disks_unseen", json_object_get(facts, "disks_unseen"));
    json_decref(judging.found);
    json_decref(judging.kept);
}

/* ---- what is told ---- */

/* As a whole word: "eth1" is not "eth10". */
static bool has_word(const char *text, const char *word, size_t length)
{
    for (const char *at = text; *at != '\0'; at++) {
        if ((at == text || strchr(" (", at[-1]) != NULL) && strncmp(at, word, length) == 0 &&
            strchr(" ,)", at[length]) != NULL) {
            return true;
        }
    }
    return false;
}

static bool is_ignored(const json_t *ailment, const char *ignored)
{
    for (const char *at = ignored + strspn(ignored, ", "); *at != '\0'; at += strspn(at, ", ")) {
        size_t length = strcspn(at, ", ");
        const char *name = strchr(text_of(ailment, "part"), ' '); /* its first word is "disk" for several kinds */
        if (has_word(text_of(ailment, "kind"), at, length) || (name != NULL && has_word(name, at, length))) {
            return true;
        }
        at += length;
    }
    return false;
}

bool health_judge_ignores(const char *ignored, const char *kind)
{
    json_t *ailment = json_pack("{s:s}", "kind", kind);
    bool ignores = is_ignored(ailment, ignored);
    json_decref(ailment);
    return ignores;
}

static void add_unseen(json_t *unseen, const char *text)
{
    if (json_array_size(unseen) < HEALTH_UNSEEN_MAX) {
        (void)json_array_append_new(unseen,
                                    line_of(json_array_size(unseen) + 1 < HEALTH_UNSEEN_MAX ? text : "and more"));
    }
}

/* How many had no room. */
static unsigned add_ailments(const json_t *memory, bool urgent, const char *ignored, json_t *ailments, json_t *unseen)
{
    unsigned left = 0;
    const char *key;
    json_t *ailment;
    json_object_foreach(json_object_get(memory, "ailments"), key, ailment)
    {
        char line[HEALTH_LINE_SIZE];
        if (is(ailment, "urgent") != urgent || number_of(ailment, "wait") > 1 ||
            !text_word_valid(text_of(ailment, "kind"), HEALTH_KIND_SIZE) || key[0] == '\0' ||
            strlen(key) >= HEALTH_TEXT_SIZE || !text_line_valid(key)) {
            continue;
        }
        if (is_ignored(ailment, ignored)) {
            (void)snprintf(line, sizeof(line), "ignored (health-ignore): %s %s", text_of(ailment, "part"),
                           text_of(ailment, "text"));
            add_unseen(unseen, line);
        } else if (json_array_size(ailments) >= HEALTH_AILMENTS_MAX) {
            left++;
        } else {
            (void)json_array_append_new(
                ailments, json_pack("{s:s, s:s, s:o, s:o, s:o, s:b, s:I, s:b, s:I}", "key", key, "kind",
                                    text_of(ailment, "kind"), "part", line_of(text_of(ailment, "part")), "text",
                                    line_of(text_of(ailment, "text")), "advice", line_of(text_of(ailment, "advice")),
                                    "urgent", urgent, "fault", (json_int_t)number_of(ailment, "fault"), "severe",
                                    is(ailment, "severe"), "extent", (json_int_t)number_of(ailment, "extent")));
        }
    }
    return left;
}

json_t *health_judge_verdict(const json_t *memory, const char *ignored)
{
    static const char *const lists[] = {"disks_unseen", "unseen"};
    json_t *ailments = json_array(), *unseen = json_array();
    const json_t *line;
    size_t index;
    unsigned left = add_ailments(memory, true, ignored, ailments, unseen);
    if (left + add_ailments(memory, false, ignored, ailments, unseen) > 0) {
        add_unseen(unseen, "more components are degraded than can be reported at once");
    }
    for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++) {
        json_array_foreach(json_object_get(memory, lists[i]), index, line)
        {
            add_unseen(unseen, json_is_string(line) ? json_string_value(line) : "");
        }
    }
    return json_pack("{s:o, s:o}", "ailments", ailments, "unseen", unseen);
}

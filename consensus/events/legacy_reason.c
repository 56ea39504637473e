/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/events/legacy_reason.h"

#include <string.h>

#include "consensus/events/event_catalog.h"
#include "consensus/events/legacy_record.h"
#include "consensus/events/legacy_refusal.h"
#include "consensus/spec/text.h"

#define VALUES_MAX  6u  /* conversions of a format */
#define NESTING_MAX 24u /* a list of hosts takes one level for each, and no stored text has room for more */
#define HOST_PREFIX "host '"

/* Two printf formats with the same conversions. The present one may be reworded. Tables end with an empty row. */
struct wording {
    const char *frozen, *present;
};

#define TWIN(name)                                                                                                     \
    {                                                                                                                  \
        LEGACY_REFUSAL_##name, REFUSAL_##name                                                                          \
    }

/* clang-format off */
/* Whole reasons. The first row that fits counts. */
static const struct wording sentences[] = {
    TWIN(BOOT_SOURCE_MISSING), TWIN(KERNEL_PATH_INVALID), TWIN(FIRMWARE_INVALID), TWIN(VARS_MISSING),
    TWIN(KERNEL_OPTIONS_WITH_FIRMWARE), TWIN(INITRD_PATH_INVALID), TWIN(CMDLINE_TOO_LONG), TWIN(CMDLINE_NOT_TEXT),
    TWIN(NIC_LIMIT), TWIN(MAC_INVALID), TWIN(BRIDGE_INVALID), TWIN(MAC_DUPLICATE), TWIN(VM_DISK_LIMIT),
    TWIN(SATA_DISK_LIMIT), TWIN(CDROM_LIMIT), TWIN(VARS_IS_DISK), TWIN(DISK_DUPLICATE), TWIN(SPEC_MISSING),
    TWIN(VM_NAME_INVALID), TWIN(MEMORY_INVALID), TWIN(CPUS_INVALID), TWIN(NAME_LIST_INVALID),
    TWIN(VM_AFFINITY_CONFLICT), TWIN(HOST_AFFINITY_CONFLICT), TWIN(AFFINITY_HOST_NOT_FOUND), TWIN(TAGS_INVALID),
    TWIN(TAG_DUPLICATE), TWIN(TAG_LIMIT), TWIN(DESCRIPTION_TOO_LONG), TWIN(DESCRIPTION_NOT_TEXT),
    TWIN(CPU_MODEL_INVALID), TWIN(CPU_WEIGHT_INVALID), TWIN(CPU_QUOTA_INVALID), TWIN(CPU_AFFINITY_INVALID),
    TWIN(MERGEABLE_WITH_STORAGE_DAEMON), TWIN(PCI_SLOT_INVALID), TWIN(ON_PANIC_INVALID), TWIN(SCREEN_INVALID),
    TWIN(CLOCK_INVALID), TWIN(STOP_TIMEOUT_INVALID), TWIN(MEMORY_TOO_SMALL_FOR_SCREEN), TWIN(MACHINE_TOO_OLD),
    TWIN(HUGE_PAGES_WITH_MERGEABLE), TWIN(PREALLOC_WITH_MERGEABLE), TWIN(MEMORY_NOT_IN_HUGE_PAGES),
    TWIN(VSOCK_CID_INVALID), TWIN(VARS_WITH_BIOS), TWIN(VARS_WITH_KERNEL), TWIN(OPTION_NEEDS_UEFI),
    TWIN(SECURE_BOOT_KEYS_INVALID), TWIN(SECURE_BOOT_KEYS_WITHOUT_SECURE_BOOT), TWIN(TPM_ID_INVALID),
    TWIN(UUID_INVALID), TWIN(VARS_PATH_INVALID), TWIN(DISK_BUS_INVALID), TWIN(SATA_OPTIONS_INVALID),
    TWIN(DISK_QUEUES_INVALID), TWIN(DISK_IOPS_INVALID), TWIN(DISK_BANDWIDTH_INVALID), TWIN(DISK_SECTOR_INVALID),
    TWIN(DISK_BOOT_INVALID), TWIN(DISK_NEXT_BOOT_INVALID), TWIN(DISK_PATH_INVALID), TWIN(DISK_PATH_HAS_COMMA),
    TWIN(DISK_FORMAT_INVALID), TWIN(DISK_SERIAL_INVALID), TWIN(DISK_KEY_FILE_MISSING), TWIN(DISK_KEY_FILE_INVALID),
    TWIN(CDROM_OPTIONS_INVALID), TWIN(NIC_QUEUES_INVALID), TWIN(MTU_INVALID), TWIN(NIC_BANDWIDTH_INVALID),
    TWIN(VLAN_INVALID), TWIN(NIC_BOOT_INVALID), TWIN(NIC_NEXT_BOOT_INVALID), TWIN(NIC_MODEL_INVALID),
    TWIN(E1000E_OPTIONS_INVALID), TWIN(OFFLOAD_INVALID), TWIN(VHOST_INVALID), TWIN(USB_INVALID), TWIN(USB_DUPLICATE),
    TWIN(USB_LIMIT), TWIN(USB_HOST_NOT_FOUND), TWIN(USB_IN_USE), TWIN(CLOUD_INIT_TOO_LONG), TWIN(CLOUD_INIT_NOT_TEXT),
    TWIN(SSH_KEY_INVALID), TWIN(CLOUD_INIT_USER_INVALID), TWIN(INSTANCE_ID_INVALID), TWIN(CLOUD_INIT_DISK_LIMIT),
    TWIN(VM_EXISTS), TWIN(DISK_IN_USE), TWIN(MAC_IN_USE), TWIN(STANDBY_DISKS_MISMATCH), TWIN(STANDBY_DISK_MISSING),
    TWIN(STANDBY_SPEC_INVALID), TWIN(STANDBY_NEEDS_NEWER_RELEASE), TWIN(STANDBY_BOOTS_HOST_FILE), TWIN(VM_NOT_FOUND),
    TWIN(VM_HAS_NO_WRITABLE_DISK), TWIN(VM_HAS_NO_REPLICATED_DISK), TWIN(SNAPSHOT_IN_PROGRESS), TWIN(SNAPSHOT_EXISTS),
    TWIN(SNAPSHOT_LIMIT), TWIN(NO_CURRENT_REPLICA), TWIN(NAME_INVALID), TWIN(SNAPSHOT_UID_INVALID), TWIN(VM_MIGRATING),
    TWIN(SNAPSHOT_NOT_FOUND), TWIN(SNAPSHOT_HOSTS_DOWN), TWIN(ROLLBACK_WOULD_LOSE_DATA), TWIN(ROLLBACK_VOLUMES_MISSING),
    TWIN(SNAPSHOT_NOT_FOUND_2), TWIN(VM_RUNNING), TWIN(DISK_NOT_FOUND), TWIN(DISK_NOT_FILLED),
    TWIN(DISK_TASK_IN_PROGRESS), TWIN(DISK_SIZE_INVALID), TWIN(NAME_INVALID_2), TWIN(DISK_EXISTS),
    TWIN(REPLICA_COUNT_INVALID), TWIN(DISK_LIMIT), TWIN(DISK_IDENTITY_INVALID), TWIN(DISK_UID_EXISTS),
    TWIN(HOST_UNFIT_FOR_DISK), TWIN(STORAGE_INSUFFICIENT), TWIN(DESIRED_STATE_INVALID), TWIN(VM_LIMIT),
    TWIN(VM_HAS_OWNER), TWIN(VM_OWNER_CHANGED), TWIN(VM_STOPPED), TWIN(VM_MAY_BE_AT_OTHER_SITE), TWIN(HOST_NOT_FOUND),
    TWIN(HOST_UNAVAILABLE), TWIN(HOST_NOT_ALLOWED), TWIN(HOST_MEMORY_INSUFFICIENT), TWIN(NO_CURRENT_REPLICA_2),
    TWIN(RDMA_NOT_ALLOWED), TWIN(TRANSPORT_UNKNOWN), TWIN(VM_MIGRATING_2), TWIN(POSTCOPY_IN_PROGRESS),
    TWIN(VM_NOT_RUNNING), TWIN(VM_OWNER_CHANGED_2), TWIN(VM_STOPPING), TWIN(HOST_NOT_UP), TWIN(VM_ALREADY_ON_HOST),
    TWIN(WATCHDOG_INVALID), TWIN(HEARTBEAT_INVALID), TWIN(MACHINE_WITHOUT_WATCHDOG),
    TWIN(IP_INVALID), TWIN(IP_RESERVED), TWIN(GATEWAY_INVALID), TWIN(GATEWAY_WITHOUT_IP),
    TWIN(GATEWAY_OUTSIDE_SUBNET), TWIN(GATEWAY_RESERVED), TWIN(IP_DUPLICATE), TWIN(GATEWAY_DUPLICATE),
    TWIN(DNS_INVALID), TWIN(DNS_SEARCH_INVALID), TWIN(IP_USED_BY_VM), TWIN(IP_USED_BY_HOST),
    TWIN(OPTION_NEEDS_CONTAINER), TWIN(OPTION_NEEDS_VM), TWIN(CONTAINER_MEMORY_INVALID), TWIN(MOUNT_DUPLICATE),
    TWIN(ROOT_DISK_MISSING), TWIN(ROOT_DISK_INVALID), TWIN(MOUNT_INVALID), TWIN(HOST_PATHS_INVALID),
    TWIN(CONTAINER_DEVICES_INVALID), TWIN(INIT_INVALID), TWIN(ENV_INVALID),
    {"its host '%s' is dead and it is not set for HA: it starts when '%s' is back",
     "its host '%s' is offline, and HA is disabled for the VM: it starts when '%s' is back"},
    {"its host '%s' is shut down and it is not set for HA: it starts when '%s' is back",
     "its host '%s' is shut down, and HA is disabled for the VM: it starts when '%s' is back"},
    {"its host '%s' is dead and it is not set for HA: it starts when '%s' is back, or elsewhere once you say that this "
     "host stays off ('drover node fence %s --confirm-off')",
     "its host '%s' is offline, and HA is disabled for the VM: it starts when '%s' is back, or on another host once "
     "you confirm that the host is powered off ('drover node fence %s --confirm-off')"},
    {"its host '%s' is shut down and it is not set for HA: it starts when '%s' is back, or elsewhere once you say that "
     "this host stays off ('drover node fence %s --confirm-off')",
     "its host '%s' is shut down, and HA is disabled for the VM: it starts when '%s' is back, or on another host once "
     "you confirm that the host is powered off ('drover node fence %s --confirm-off')"},
    {"it did not say why", "no reason was reported"},
    {"its host was not up when the VM started elsewhere", "its host was offline when the VM started elsewhere"},
    {"its host was reset, and may have lost writes", "its host was reset and may have lost writes"},
    {"the VM started on the copy where it ran before a reset",
     "the VM restarted on the replica that it used before a reset"},
    {"it differed from the copy on host '%s'", "it differed from the replica on host '%s'"},
    {LEGACY_MIGRATION_NO_RDMA " (host %s)", "over TCP: the target does not support RDMA (host %s)"},
    {LEGACY_UPDATE_BY_HAND, "it was cancelled"},
    {LEGACY_UPDATE_BY_HAND " (%s)", "it was cancelled by %s"},
    {LEGACY_PLACEMENT_BALANCE, "load balancing evens out the hosts"},
    {LEGACY_PROOF_HOST_LEFT, "it was shut down after reporting that it had no VMs left"},
    {LEGACY_REPLICA_DROPPED, "it was moved, or is no longer needed"},
    {LEGACY_REPLICA_CHOSEN, "an operator chose it as authoritative"},
    {LEGACY_REPLICA_NOT_CHOSEN, "an operator chose the other replica as authoritative"},
    {LEGACY_REPLICA_ROLLED_BACK, "the disk was rolled back to a snapshot"},
    {LEGACY_REPLICA_FROM_SNAPSHOT, "it is being created from a snapshot"},
    {LEGACY_DISK_TASK_HOST_LOST, "the host was restarted or has failed"},
    {LEGACY_SNAPSHOT_HOST_LOST, "its host failed"},
    {LEGACY_IMPORT_UNDONE_NOTE, "The VM no longer starts here: start it where its files came from."},
    {LEGACY_STANDBY_OFFER_NOT_NEWEST, "the offered recovery point is not the newest one"},
    {LEGACY_STANDBY_VERSION_LIMIT, "the DR site has reached its limit of recovery points"},
    {LEGACY_SELFTEST_NO_STORAGE, "a replicated disk needs two hosts with storage: host '%s' %s"},
    {"host '%s' " LEGACY_SELFTEST_HOST_DRAINED, "host '%s' is in maintenance mode or shutting down"},
    {0},
};

/* What stands for an unquoted %s. Each has a space, and so is no name. The last two make up a list of hosts. */
static const struct wording parts[] = {
    TWIN(MACHINE_TOO_OLD_PART), TWIN(MACHINE_TOO_OLD_PART_2), TWIN(NO_CURRENT_REPLICA_PART), TWIN(DISK_NOT_FILLED_PART),
    TWIN(DISK_NOT_FILLED_PART_2), TWIN(DISK_NOT_FILLED_PART_3), TWIN(DISK_NOT_FILLED_PART_4), TWIN(DISK_TASK),
    TWIN(DISK_TASK_2), TWIN(DISK_TASK_3), TWIN(DISK_TASK_4), TWIN(STORAGE_INSUFFICIENT_PART),
    TWIN(STORAGE_INSUFFICIENT_PART_2), TWIN(HOST_UNFIT), TWIN(HOST_UNFIT_2), TWIN(HOST_UNFIT_3), TWIN(HOST_UNFIT_4),
    TWIN(HOST_UNFIT_5), TWIN(HOST_UNFIT_6), TWIN(HOST_UNFIT_7), TWIN(HOST_UNFIT_8), TWIN(HOST_UNFIT_9),
    TWIN(HOST_UNFIT_10), TWIN(HOST_UNAVAILABLE_PART), TWIN(HOST_UNAVAILABLE_PART_2), TWIN(HOST_UNAVAILABLE_PART_3),
    TWIN(HOST_UNAVAILABLE_PART_4),
    {"%s" LEGACY_REFUSAL_STORAGE_INSUFFICIENT_PART_3, "%s" REFUSAL_STORAGE_INSUFFICIENT_PART_3},
    {0},
};
/* "'n1' is not up; 'n2' has 1 GiB left" */
static const struct wording lists[] = {
    {"%s; '%s' %s", "%s; '%s' %s"},
    {"'%s' %s", "'%s' %s"},
    {0},
};

/* Why a leader of 1c5d3d25 started a VM or declared a host dead. */
static const struct wording decisions[] = {
    {"it is to run", "a start was requested"},
    {"it is restarted", "a restart was requested"},
    {"its last host is dead", "its previous host is offline"},
    {"its host is being drained", "its host is entering maintenance mode"},
    {"silent for %llu s: its lease has ended, and its watchdog has reset it or all its VMs stand still",
     "no response for %llu s: its lease has expired, and its watchdog has reset it or all its VMs are frozen"},
    {0},
};
/* clang-format on */

struct span {
    const char *text;
    size_t length;
};

struct output {
    char text[2 * ERROR_TEXT_SIZE];
    size_t used;
};

static void put(struct output *out, const char *text, size_t length)
{
    size_t room = sizeof(out->text) - 1 - out->used;
    length = length < room ? length : room;
    memcpy(out->text + out->used, text, length);
    out->used += length;
    out->text[out->used] = '\0';
}

/* From a '%' to the letter that ends its conversion. */
static const char *conversion_end(const char *percent)
{
    return percent + strcspn(percent, "sdu");
}

static bool is_number(struct span value)
{
    size_t digits = 0;
    while (digits < value.length && value.text[digits] >= '0' && value.text[digits] <= '9') {
        digits++;
    }
    return digits > 0 && digits == value.length;
}

/*
 * Whether `format` writes all of `whole`. Each value ends at the first occurrence of the literal behind it, the last one
 * before the final literal, so nothing is tried twice.
 */
static bool match(const char *format, struct span whole, struct span ret_values[VALUES_MAX])
{
    const char *text = whole.text, *end = text + whole.length;
    for (; *format != '%' && *format != '\0'; format++, text++) {
        if (text == end || *text != *format) {
            return false;
        }
    }
    for (size_t i = 0; *format == '%' && i < VALUES_MAX; i++) {
        const char *letter = conversion_end(format), *literal = letter + 1;
        size_t length = strcspn(literal, "%"), left = (size_t)(end - text);
        if (length > left) {
            return false;
        }
        format = literal + length;
        const char *from = *format == '\0' ? end - length : text;
        const char *found = memmem(from, (size_t)(end - from), literal, length);
        if (found == NULL) {
            return false;
        }
        ret_values[i] = (struct span){text, (size_t)(found - text)};
        if (*letter != 's' && !is_number(ret_values[i])) {
            return false;
        }
        text = found + length;
    }
    return *format == '\0' && text == end;
}

static const struct wording *find(const struct wording *table, struct span text, struct span ret_values[VALUES_MAX])
{
    for (; table->frozen != NULL; table++) {
        if (match(table->frozen, text, ret_values)) {
            return table;
        }
    }
    return NULL;
}

/* A sentence that begins with a value begins with a field's name or with a part. Else it is quoted in another text. */
static const struct wording *find_sentence(struct span text, struct span ret_values[VALUES_MAX])
{
    struct span unused[VALUES_MAX];
    const struct wording *row = find(sentences, text, ret_values);
    if (row == NULL || row->frozen[0] != '%' || memchr(ret_values[0].text, ' ', ret_values[0].length) == NULL) {
        return row;
    }
    return find(parts, ret_values[0], unused) != NULL ? row : NULL;
}

static void put_present(struct output *out, const struct wording *row, const struct span values[VALUES_MAX],
                        unsigned nesting)
{
    const char *format = row->present;
    for (size_t i = 0; i < VALUES_MAX && strchr(format, '%') != NULL; i++) {
        const char *percent = strchr(format, '%');
        struct span inner[VALUES_MAX] = {0};
        const struct wording *part = NULL;
        put(out, format, (size_t)(percent - format));
        format = conversion_end(percent) + 1;
        format += *format == '{' ? strcspn(format, "}") + 1 : 0; /* the argument's name */
        if (*format != '\'' && nesting < NESTING_MAX) {
            part = find(lists, values[i], inner);
            part = part != NULL ? part : find(parts, values[i], inner);
        }
        if (part != NULL) {
            put_present(out, part, inner, nesting + 1);
        } else if (values[i].length > 0) {
            put(out, values[i].text, values[i].length);
        }
    }
    put(out, format, strlen(format));
}

/* The length of "host 'n1': " (legacy_record_host_problem()), or 0. */
static size_t host_prefix_length(const char *text)
{
    const char *quote =
        strncmp(text, HOST_PREFIX, strlen(HOST_PREFIX)) == 0 ? strchr(text + strlen(HOST_PREFIX), '\'') : NULL;
    return quote != NULL && strncmp(quote, "': ", 3) == 0 ? (size_t)(quote + 3 - text) : 0;
}

static const char *reword(bool sentence, const char *stored, char buffer[ERROR_TEXT_SIZE])
{
    size_t length = strnlen(stored, ERROR_TEXT_SIZE);
    if (length == 0 || length == ERROR_TEXT_SIZE) {
        return stored;
    }
    size_t prefix = host_prefix_length(stored);
    const struct span text = {stored + prefix, length - prefix};
    struct span values[VALUES_MAX] = {0};
    const struct wording *row = sentence ? find_sentence(text, values) : find(decisions, text, values);
    if (row == NULL) {
        return stored;
    }
    struct output out = {.used = 0};
    put(&out, stored, prefix);
    put_present(&out, row, values, 0);
    text_for_people(out.text, buffer, ERROR_TEXT_SIZE);
    return buffer;
}

const char *legacy_reason_text(const char *stored, char buffer[ERROR_TEXT_SIZE])
{
    const char *text = reword(true, stored, buffer);
    return text != stored ? text : reword(false, stored, buffer);
}

static bool gives_decision(uint32_t message)
{
    return message == EVENT_VM_ASSIGNED || message == EVENT_HOST_DEAD;
}

/* Few, because the history search has to unpack these for every word of the tables. */
static bool gives_sentence(uint32_t message)
{
    switch (message) {
    case EVENT_VM_SPEC_KEPT:
    case EVENT_VM_ROLLBACK_FAILED:
    case EVENT_REPLICA_BEHIND:
    case EVENT_IMPORT_FAILED:
    case EVENT_IMPORT_RETRIES:
    case EVENT_SWITCHOVER_CANCELLED:
    case EVENT_UPDATE_CHECK_FAILED:
    case EVENT_UPDATE_STOPPED:
    case EVENT_DRILL_SKIPPED:
    case EVENT_DRILL_FAILED:
        return true;
    default:
        return false;
    }
}

const char *legacy_reason_of_event(uint32_t message, const char *stored, char buffer[ERROR_TEXT_SIZE])
{
    return gives_sentence(message) || gives_decision(message) ? reword(gives_sentence(message), stored, buffer)
                                                              : stored;
}

static bool has_word(const struct wording *table, const char *word)
{
    while (table->present != NULL && strcasestr(table->present, word) == NULL) {
        table++;
    }
    return table->present != NULL;
}

bool legacy_reason_may_write(uint32_t message, const char *word)
{
    return gives_decision(message) ? has_word(decisions, word)
                                   : gives_sentence(message) && (has_word(sentences, word) || has_word(parts, word));
}

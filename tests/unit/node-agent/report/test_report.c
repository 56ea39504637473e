/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What `drover report` gives away. Each text of the cluster's state is replaced by its own name in proto/cluster.proto, and what then
 * comes through must be in the list below: a new field is either nobody's secret, or it stays out.
 */
#include "tests/unit/node-agent/api/api_fixture.h"

#include "cli/monitor/cmd_report.h"
#include "consensus/state/cluster_state_private.h"
#include "consensus/state/record.h"
#include "consensus/state/state_index.h"
#include "node-agent/logs/log_text.h"
#include "node-agent/report/report.h"

#define MARK      "s3cret:"
#define DEPTH_MAX 8

/* Names, addresses, and what Drover says for people. */
static const char *const told[] = {
    "Ailment.advice",
    "Ailment.part",
    "Ailment.text",
    "BackupCopyPlace.folder",
    "BackupTarget.folder",
    "BackupTarget.state_problem",
    "ClusterState.cluster_id",
    "DiskCopy.coded_why",
    "DiskCopy.why",
    "DiskRecord.coded_fault",
    "DiskRecord.fault",
    "DiskRecord.name",
    "DiskRecord.uid",
    "Event.by",
    "Event.kind",
    "Event.text",
    "HostPower.agent",
    "HostRecord.address",
    "HostRecord.api_address",
    "HostRecord.name",
    "HostRecord.version",
    "HostStorage.problem",
    "PoolRecord.name",
    "Selftest.problem",
    "SelftestCheck.kernel",
    "SelftestCheck.reason",
    "UpsRecord.problem",
    "UpsSettings.name",
    "VmFailure.coded_reason",
    "VmFailure.reason",
    "VmRecord.addresses",
    "VmSpec.name",
    "VmSpec.screen",
};

static void fill(ProtobufCMessage *message, unsigned depth);

static void *fill_message(const ProtobufCFieldDescriptor *field, unsigned depth)
{
    const ProtobufCMessageDescriptor *type = field->descriptor;
    ProtobufCMessage *inner = calloc(1, type->sizeof_message);
    assert_non_null(inner);
    protobuf_c_message_init(type, inner);
    fill(inner, depth + 1);
    return inner;
}

/* Many records have coded reasons. Their arguments get the name of the record's field, so that each is judged alone. */
static void mark_arguments(Drover__Reason *reason, const char *name)
{
    for (size_t i = 0; i < reason->n_arguments; i++) {
        assert_int_equal(record_set_string(&reason->arguments[i]->value, name), 0);
    }
}

static void fill_one(const ProtobufCMessage *message, const ProtobufCFieldDescriptor *field, void *at, unsigned depth)
{
    char name[128];
    const ProtobufCEnumDescriptor *values = field->descriptor;
    (void)snprintf(name, sizeof(name), MARK "%s.%s;", message->descriptor->short_name, field->name);
    switch (field->type) {
    case PROTOBUF_C_TYPE_STRING:
        *(char **)at = strdup(name);
        break;
    case PROTOBUF_C_TYPE_BYTES:
        *(ProtobufCBinaryData *)at = (ProtobufCBinaryData){.data = (uint8_t *)strdup(name), .len = strlen(name)};
        break;
    case PROTOBUF_C_TYPE_MESSAGE:
        *(void **)at = fill_message(field, depth);
        if (field->descriptor == &drover__reason__descriptor) {
            mark_arguments(*(void **)at, name);
        }
        break;
    case PROTOBUF_C_TYPE_ENUM:
        *(int *)at = values->values[values->n_values > 1].value;
        break;
    case PROTOBUF_C_TYPE_BOOL:
        *(protobuf_c_boolean *)at = true;
        break;
    case PROTOBUF_C_TYPE_UINT64:
    case PROTOBUF_C_TYPE_FIXED64:
    case PROTOBUF_C_TYPE_INT64:
        *(uint64_t *)at = 1; /* also each id: so all belongs together */
        break;
    default:
        *(uint32_t *)at = 1;
        break;
    }
}

static void fill(ProtobufCMessage *message, unsigned depth)
{
    for (unsigned i = 0; i < message->descriptor->n_fields && depth < DEPTH_MAX; i++) {
        const ProtobufCFieldDescriptor *field = &message->descriptor->fields[i];
        void *at = (char *)message + field->offset;
        if (field->label == PROTOBUF_C_LABEL_REPEATED) {
            void *list = calloc(1, sizeof(ProtobufCBinaryData)); /* the largest that one can be */
            assert_non_null(list);
            fill_one(message, field, list, depth);
            *(void **)at = list;
            *(size_t *)((char *)message + field->quantifier_offset) = 1;
        } else {
            fill_one(message, field, at, depth);
        }
    }
}

static bool is_told(const char *name, size_t size)
{
    for (size_t i = 0; i < sizeof(told) / sizeof(told[0]); i++) {
        if (strlen(told[i]) == size && strncmp(told[i], name, size) == 0) {
            return true;
        }
    }
    return false;
}

static void only_what_is_named_comes_through(void **state)
{
    struct fixture *f = *state;
    Drover__ClusterState *record = calloc(1, sizeof(*record));
    struct cluster_state all = {.record = record}, *before = f->backend.state;
    unsigned wrong = 0, seen = 0;
    drover__cluster_state__init(record);
    fill(&record->base, 0);
    assert_int_equal(state_index_create(&all.state_index), 0);
    assert_int_equal(state_index_reserve(all.state_index, record->vms, 1, 1), 0);
    state_index_replace(all.state_index, NULL, record->vms[0]);
    f->backend.state = &all;
    const struct cli_report_part *part;
    for (size_t i = 0; (part = cli_report_part(i)) != NULL; i++) {
        json_t *kept = cli_report_keep(ask(f, "GET", part->path, NULL, 200), part->fields, "");
        char *text = json_dumps(kept, 0);
        for (const char *at = strstr(text, MARK); at != NULL; at = strstr(at + 1, MARK)) {
            size_t size = strcspn(at + strlen(MARK), ";");
            seen++;
            if (!is_told(at + strlen(MARK), size)) {
                print_error("%s.json has %.*s\n", part->name, (int)size, at + strlen(MARK));
                wrong++;
            }
        }
        free(text);
        json_decref(kept);
    }
    f->backend.state = before;
    state_index_free(all.state_index);
    drover__cluster_state__free_unpacked(record, NULL);
    assert_true(seen > 20);
    assert_int_equal(wrong, 0);
}

static void reasons_with_a_login_are_left_out(void **state)
{
    (void)state;
    json_t *value = json_pack("{s:[{s:s, s:s, s:s}], s:i}", "vms", "name", "web", "reason",
                              "cannot open nbd://u:pw@10.0.0.9/x: refused", "cmdline", "pw", "vms_running", 1);
    json_t *kept = cli_report_keep(value, "vms.name vms.reason", "");
    char *text = json_dumps(kept, JSON_COMPACT | JSON_SORT_KEYS);
    assert_string_equal(text,
                        "{\"vms\":[{\"name\":\"web\",\"reason\":\"(omitted: contains a URL with a password)\"}]}");
    free(text);
    json_decref(kept);
    json_decref(value);
}

static void settings_are_those_that_droverd_knows(void **state)
{
    (void)state;
    char *text = report_settings(
        "# password: pw1\nname = n1 # pw2\n  address=\"10.0.0.1\"\n\npassword = pw3\napi-token-file = /pw4\n"
        "lease-ms = pw5\nbridge = br0\r\nstate-dir = pw6\nwords pw7");
    assert_string_equal(
        text, "name = n1\naddress = 10.0.0.1\n# line 5 is not a valid droverd setting\n"
              "# line 6 is not a valid droverd setting\n# line 7 is not a valid droverd setting\nbridge = br0\n"
              "# line 9 is not a valid droverd setting\n# line 10 is not a valid droverd setting\n");
    free(text);
}

static void the_kernels_command_line_stays_out(void **state)
{
    (void)state;
    char text[] = "kern  :notice: 2026 Linux version 6.1\nkern  :info  : 2026 Command line: pw=1\nkern  :warn  : 2026 "
                  "old firmware\n"
                  "kern  :notice: 2026 Kernel command line: pw=1\nkern  :info  : 2026 Run /init as init process\n"
                  "kern  :info  : 2026 eth0: link is up\ndaemon:info  : 2026 systemd[1]: pw=1\nkern  :notice: 2026 "
                  "audit: type=1309 a0=pw\n"
                  "kern  :info  : 2026 drbd";
    report_kernel_filter(text);
    assert_string_equal(
        text, "kern  :warn  : 2026 old firmware\nkern  :info  : 2026 eth0: link is up\nkern  :info  : 2026 drbd");
    char later[] = "kern  :info  : 2026 eth0: link is down\n";
    report_kernel_filter(later);
    assert_string_equal(later, "kern  :info  : 2026 eth0: link is down\n");
}

static void guests_text_stays_text(void **state)
{
    (void)state;
    char text[] = "a \x1b[2J b\tc\nGET https://u:pw@h/ 200\nhttps://h/a@b\n\xc2\x9b"
                  "1m \xc3\xa4 \xff\r\nend";
    log_text_clean(text);
    assert_string_equal(text, "a ?[2J b\tc\nhttps://h/a@b\n??1m \xc3\xa4 ??\nend");
    char lines[] = "3\n2\n\n1\n", none[] = "";
    assert_int_equal(report_reverse(lines), 0);
    assert_string_equal(lines, "1\n\n2\n3\n");
    assert_int_equal(report_reverse(none), 0);
    assert_string_equal(none, "");
}

/* Whatever programs say: text stays text, and has no login in it. */
static void any_bytes_become_text(void **state)
{
    static const char *const pieces[] = {"//u:p@h",
                                         "//",
                                         "@",
                                         "\n",
                                         "\xc3",
                                         "\xc2\x9b",
                                         "\xf0\x9f\x90\x91",
                                         "kern  :info  : ",
                                         "as init process",
                                         "name = n1",
                                         "\x1b[0m",
                                         " ",
                                         "\r\n",
                                         "x = \"",
                                         "#",
                                         "\"",
                                         "\xff"};
    (void)state;
    srand(1); /* the same ones each time */
    for (unsigned i = 0; i < 20000; i++) {
        char text[256] = "", copy[256];
        for (int count = rand() % 20; count > 0; count--) {
            (void)strcat(text, pieces[(size_t)rand() % (sizeof(pieces) / sizeof(pieces[0]))]);
            text[200] = '\0';
        }
        memcpy(copy, text, sizeof(copy));
        free(report_settings(text));
        report_kernel_filter(copy);
        assert_int_equal(report_reverse(copy), 0);
        log_text_clean(text);
        assert_null(strstr(text, "//u:p@h"));
        json_t *value = json_string(text); /* NULL: it is no UTF-8 */
        assert_non_null(value);
        json_decref(value);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(only_what_is_named_comes_through, setup_cluster, teardown),
        cmocka_unit_test(reasons_with_a_login_are_left_out),
        cmocka_unit_test(settings_are_those_that_droverd_knows),
        cmocka_unit_test(the_kernels_command_line_stays_out),
        cmocka_unit_test(guests_text_stays_text),
        cmocka_unit_test(any_bytes_become_text),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

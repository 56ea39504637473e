/* SPDX-License-Identifier: Apache-2.0 */
/* YAML files as people write them: what becomes of them, and that a bad one is told by file and
 * line. */
#include "tests/unit/support/unit.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "cli/vm/vm_file.h"

static int load_bytes(const void *data, size_t size, struct vm_file *ret_file, struct error *err)
{
    static char path[] = "/tmp/drover-test-XXXXXX";
    (void)snprintf(path, sizeof(path), "/tmp/drover-test-XXXXXX");
    int fd = mkstemp(path);
    assert_true(fd >= 0);
    assert_int_equal(write(fd, data, size), (ssize_t)size);
    assert_int_equal(close(fd), 0);
    int rv = vm_file_load(path, ret_file, err);
    assert_int_equal(unlink(path), 0);
    return rv;
}

/* Steals `expected`. */
static void assert_vm(const char *text, json_t *expected)
{
    struct vm_file file;
    struct error err = {0};
    if (load_bytes(text, strlen(text), &file, &err) != 0) {
        fail_msg("%s", err.text);
    }
    assert_int_equal(file.count, 1);
    if (!json_equal(file.vms[0].body, expected)) {
        json_dumpf(file.vms[0].body, stderr, 0);
        fail_msg(" is not what was expected of: %s", text);
    }
    json_decref(expected);
    vm_file_done(&file);
}

static void test_file_becomes_the_api_object(void **state)
{
    assert_vm("# a VM\nname: web\nmemory: 512M\ncpus: 2\nha: false\nkernel: \"7\"\n"
              "disks:\n  - path: /a\n    readonly: true\n  - {path: /b}\nnics: []\n",
              json_pack("{s:s,s:s,s:i,s:b,s:s,s:[{s:s,s:b},{s:s}],s:[]}", "name", "web", "memory",
                        "512M", "cpus", 2, "ha", 0, "kernel", "7", "disks", "path", "/a",
                        "readonly", 1, "path", "/b", "nics"));
}

static void test_a_field_decides_what_its_value_is(void **state)
{
    assert_vm("name: 101\nha: True\nmergeable: no\ncpus: \"2\"\nstart: YES\n"
              "disks: [{path: /a, serial: 0123}]\nnics: [{vhost: on}]\n",
              json_pack("{s:s,s:b,s:b,s:i,s:b,s:[{s:s,s:s}],s:[{s:s}]}", "name", "101", "ha", 1,
                        "mergeable", 0, "cpus", 2, "start", 1, "disks", "path", "/a", "serial",
                        "0123", "nics", "vhost", "on"));
    /* What is unclear is for the API to refuse. */
    assert_vm("cpus: 010\nha: 1\nmemory: 4096\n",
              json_pack("{s:s,s:s,s:s}", "cpus", "010", "ha", "1", "memory", "4096"));
    assert_vm("name: a\ninitrd:\ndisks:\n", json_pack("{s:s,s:[]}", "name", "a", "disks"));
}

static void test_lines_and_lists_of_one_value_are_joined(void **state)
{
    assert_vm("cmdline: >\n  root=/dev/vda\n  console=ttyS0\nhosts: [n1, n2]\n",
              json_pack("{s:s,s:s}", "cmdline", "root=/dev/vda console=ttyS0", "hosts", "n1,n2"));
    assert_vm("cmdline: |\n  root=/dev/vda\n  console=ttyS0\n",
              json_pack("{s:s}", "cmdline", "root=/dev/vda console=ttyS0"));
}

static void test_each_document_is_a_vm(void **state)
{
    static const char *const texts[] = {"---\nname: a\n---\nname: b\n---\n", "- name: a\n- name: b\n",
                                        "name: a\r\n...\r\n---\r\nname: b\r\n"};
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        struct vm_file file;
        struct error err = {0};
        assert_int_equal(load_bytes(texts[i], strlen(texts[i]), &file, &err), 0);
        assert_int_equal(file.count, 2);
        assert_string_equal(json_string_value(json_object_get(file.vms[1].body, "name")), "b");
        vm_file_done(&file);
    }
}

static void test_any_unicode_is_read(void **state)
{
    static const struct {
        const char *data;
        size_t size;
    } rows[] = {
        {"\xef\xbb\xbfname: w", 10},
        {"\xff\xfen\0a\0m\0e\0:\0 \0w\0", 16},
        {"\xfe\xff\0n\0a\0m\0e\0:\0 \0w", 16},
        {"n\0a\0m\0e\0:\0 \0w\0", 14},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct vm_file file;
        struct error err = {0};
        assert_int_equal(load_bytes(rows[i].data, rows[i].size, &file, &err), 0);
        assert_string_equal(json_string_value(json_object_get(file.vms[0].body, "name")), "w");
        vm_file_done(&file);
    }
}

static void assert_refused(const char *text, const char *why)
{
    struct vm_file file = {0};
    struct error err = {0};
    if (load_bytes(text, strlen(text), &file, &err) == 0) {
        fail_msg("was taken: %s", text);
    }
    if (strstr(err.text, why) == NULL) {
        fail_msg("\"%s\" does not tell \"%s\"", err.text, why);
    }
    assert_null(file.vms);
}

static void test_bad_files_are_refused_with_a_reason(void **state)
{
    assert_refused("", "is empty");
    assert_refused("# nothing\n", "is empty");
    assert_refused("- a\n- b\n", "expected one or more VMs");
    assert_refused("just text", "expected one or more VMs");
    assert_refused("name: web\ncpus: [1, 2\n", ":3: ");
    assert_refused("name: a\n---\nname: b\n  cpus: 1\n", ":3: ");
    assert_refused("a: {b: {c: {d: {e: {f: {g: {h: {i: {j: 1}}}}}}}}}\n", "nested too deeply");
    assert_refused("name: a\n# B\xfcro\n", ":2: invalid UTF-8");
    assert_refused("name: a\nmemory:\xc2\xa0" "4G\n", ":2: no-break space");
    assert_refused("name:\xc2\xa0web\n", ":1: no-break space");
    assert_refused("name: a\ndisks:\n  - path: /a\n  \xc2\xa0 format: raw\n", ":4: no-break space");
    assert_refused("name: a\ncpus\xc2\xa0: 2\n", ":2: no-break space");
}

static void test_aliases_are_bounded(void **state)
{
    char text[2048] = "a0: &a0 [x, x]\n";
    for (unsigned i = 1; i < 40; i++) {
        size_t used = strlen(text);
        (void)snprintf(text + used, sizeof(text) - used, "a%u: &a%u [*a%u, *a%u]\n", i, i, i - 1, i - 1);
    }
    assert_refused(text, "aliases expand");
    assert_refused("a: &a [*a]\n", "invalid alias");
    assert_refused("a: [x]\nb: */a\n", "invalid alias");
    assert_refused("cmdline: \"a\\0b\"\n", "NUL");
    assert_vm("name: &n web\ntags: *n\n", json_pack("{s:s, s:s}", "name", "web", "tags", "web"));
}

static void test_a_refused_field_finds_its_line(void **state)
{
    static const char text[] = "name: web\nmemory: 5\ncolour: red\n"
                               "disks:\n  - path: /a\n  - path: /b\n    serial: a b\n"
                               "nics:\n  - mac: 01:00:00:00:00:01\n";
    static const struct {
        const char *field;
        int line;
    } rows[] = {
        {"memory", 2}, {"colour", 3}, {"disks[1].serial", 7}, {"disks[1].path", 6}, {"disks[1].key_file", 6},
        {"disks[1]", 6}, {"nics[0].mac", 9}, {"mem", 1}, {"cpus", 1}, {"", 1},
    };
    struct vm_file file;
    struct error err = {0};
    assert_int_equal(load_bytes(text, strlen(text), &file, &err), 0);
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        int line = vm_file_line(&file.vms[0], rows[i].field);
        if (line != rows[i].line) {
            fail_msg("\"%s\" is told of line %d", rows[i].field, line);
        }
    }
    vm_file_done(&file);
}

static void test_missing_file_is_named(void **state)
{
    struct vm_file file;
    struct error err = {0};
    assert_int_equal(vm_file_load("/nonexistent/vm.yaml", &file, &err), -2);
    assert_string_equal(err.text, "cannot open /nonexistent/vm.yaml: No such file or directory; "
                                  "specify a readable file with -f");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_file_becomes_the_api_object),
        cmocka_unit_test(test_a_field_decides_what_its_value_is),
        cmocka_unit_test(test_lines_and_lists_of_one_value_are_joined),
        cmocka_unit_test(test_each_document_is_a_vm),
        cmocka_unit_test(test_any_unicode_is_read),
        cmocka_unit_test(test_bad_files_are_refused_with_a_reason),
        cmocka_unit_test(test_aliases_are_bounded),
        cmocka_unit_test(test_a_refused_field_finds_its_line),
        cmocka_unit_test(test_missing_file_is_named),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

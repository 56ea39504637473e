/* SPDX-License-Identifier: Apache-2.0 */
/* droverd's settings: file, command line, and that each mistake says where it is and what
 * to do. */
#include "tests/unit/support/unit.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/id.h"
#include "node-agent/config/config.h"

struct fixture {
    char path[64];
    struct agent_config config;
    enum config_action action;
    struct error err;
};

static int setup(void **state)
{
    struct fixture *fixture = calloc(1, sizeof(*fixture));
    (void)snprintf(fixture->path, sizeof(fixture->path), "/tmp/drover-config-XXXXXX");
    int fd = mkstemp(fixture->path);
    assert_true(fd >= 0);
    (void)close(fd);
    *state = fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;
    (void)unlink(fixture->path);
    free(fixture);
    return 0;
}

static int load(struct fixture *fixture, const char *text, const char *option,
                const char *value)
{
    FILE *file = fopen(fixture->path, "w");
    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
    char *argv[] = {(char *)"droverd", (char *)"--config", fixture->path,
                    (char *)option,    (char *)value,      NULL};
    int argc = option == NULL ? 3 : value == NULL ? 4 : 5;
    fixture->err = (struct error){0};
    return config_load(argc, argv, &fixture->config, &fixture->action, &fixture->err);
}

static void assert_refused(struct fixture *fixture, const char *text, const char *said)
{
    assert_int_equal(load(fixture, text, NULL, NULL), DROVER_EBADINPUT);
    if (strstr(fixture->err.text, said) == NULL) {
        fail_msg("'%s' is not in '%s'", said, fixture->err.text);
    }
}

static void test_file_is_read_and_command_line_wins(void **state)
{
    struct fixture *fixture = *state;
    const char *text =
        "# a comment\n\n name = n1\naddress = \"10.1.2.3\"\nwatchdog=none\n"
        "memory-reserve = 2G\nwitness = yes\nlease-ms = 3000\n"
        "api-token-file = /etc/drover/tokens\n"; /* which release 0.1 took */
    assert_int_equal(load(fixture, text, "--name", "other"), 0);
    assert_int_equal(fixture->action, CONFIG_ACTION_RUN);
    assert_string_equal(fixture->config.name, "other");
    assert_string_equal(fixture->config.address, "10.1.2.3:7400");
    assert_string_equal(fixture->config.listen, "");
    assert_string_equal(fixture->config.api_address, "10.1.2.3:7401");
    assert_string_equal(fixture->config.watchdog, "none");
    assert_string_equal(fixture->config.state_dir, "/var/lib/drover");
    assert_true(fixture->config.memory_reserve_bytes == UINT64_C(2) << 30);
    assert_true(fixture->config.witness);
    assert_int_equal(fixture->config.lease_ms, 3000);
}

static void test_sizes_are_read_as_people_type_them(void **state)
{
    struct fixture *fixture = *state;
    assert_int_equal(load(fixture, "name = n1\nmemory-reserve = 4 GB # for the host\nmigration-bandwidth = 1,5G\n", NULL, NULL), 0);
    assert_true(fixture->config.memory_reserve_bytes == UINT64_C(4) << 30);
    assert_true(fixture->config.move_bandwidth == UINT64_C(1536) << 20);
    assert_int_equal(load(fixture, "name = n1\nmigration-bandwidth = 800Mbit\n", NULL, NULL), 0);
    assert_int_equal(fixture->config.move_bandwidth, 100000000);
}

static void test_a_remark_is_no_part_of_the_value(void **state)
{
    struct fixture *fixture = *state;
    const char *text = "\xef\xbb\xbfname = n1\r\nbridge = br0 # the LAN\r\naddress = \"10.1.2.3\" # mine\r\n"
                       "run-dir = /run/a#b\r\nwatchdog = none# x\r\nwitness = yes\t#";
    assert_int_equal(load(fixture, text, NULL, NULL), 0);
    assert_string_equal(fixture->config.name, "n1");
    assert_string_equal(fixture->config.bridge, "br0");
    assert_string_equal(fixture->config.address, "10.1.2.3:7400");
    assert_string_equal(fixture->config.run_dir, "/run/a#b");
    assert_string_equal(fixture->config.watchdog, "none# x");
    assert_true(fixture->config.witness);
}

static void test_each_mistake_names_its_line(void **state)
{
    struct fixture *fixture = *state;
    assert_refused(fixture, "name = n1\nnonsense\n", ":2: 'nonsense': expected KEY = VALUE");
    assert_refused(fixture, "colour = red\n", ":1: unknown setting 'colour'");
    assert_refused(fixture, "name = Bad_Name\n", ":1: name 'Bad_Name'");
    assert_refused(fixture, "\n\nstate-dir = var/lib\n",
                   ":3: state-dir 'var/lib': specify an absolute path");
    assert_refused(fixture, "address = host:99999\n",
                   "the port must be a number from 1 to 65535");
    assert_refused(fixture, "lease-ms = 10\n", " milliseconds");
    assert_refused(fixture, "memory-reserve = lots\n", "specify a size such as 512M or 2G");
    assert_refused(fixture, "memory-reserve = 1.500G\n",
                   "memory-reserve '1.500G': ambiguous number: 1500 or 1.500? Write it without the '.'");
    assert_refused(fixture, "witness = perhaps\n", "specify yes or no");
}

static void test_unknown_option_and_missing_value_are_told(void **state)
{
    struct fixture *fixture = *state;
    assert_int_equal(load(fixture, "", "--nonsense", "1"), DROVER_EBADINPUT);
    assert_non_null(strstr(fixture->err.text, "droverd --help"));
    assert_int_equal(load(fixture, "", "--name", NULL), DROVER_EBADINPUT);
    assert_non_null(strstr(fixture->err.text, "--name NAME"));
}

/* Whatever Linux takes for a host name. */
static void test_every_host_name_gives_a_name_in_the_cluster_or_none(void **state)
{
    static const struct {
        const char *hostname, *name;
    } rows[] = {
        {"n1", "n1"},
        {"Srv_01.example.com", "srv-01"},
        {"__db__master__", "db-master"},
        {"-x-", "x"},
        {"b\xc3\xbcro", "b-ro"},
        {"(none)", ""},
        {"___", ""},
        {"", ""},
        {"abcdefghijabcdefghijabcdefghijabcdefghijabcdefghijabcdefghijab-d",
         "abcdefghijabcdefghijabcdefghijabcdefghijabcdefghijabcdefghijab"},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        char name[LIMIT_NAME_SIZE];
        config_name_from(rows[i].hostname, name);
        assert_string_equal(name, rows[i].name);
        assert_true(name[0] == '\0' || id_name_valid(name));
    }
}

static void test_a_named_file_must_exist(void **state)
{
    struct fixture *fixture = *state;
    char *argv[] = {(char *)"droverd", (char *)"--config",
                    (char *)"/nonexistent/droverd.conf", NULL};
    assert_int_not_equal(
        config_load(3, argv, &fixture->config, &fixture->action, &fixture->err), 0);
    assert_non_null(strstr(fixture->err.text, "/nonexistent/droverd.conf"));
}

static void test_addresses_split_and_join(void **state)
{
    char host[LIMIT_ADDRESS_SIZE], text[LIMIT_ADDRESS_SIZE];
    unsigned port = 0;
    assert_int_equal(config_split_address("[fe80::1]:80", 1, host, &port, NULL), 0);
    assert_string_equal(host, "fe80::1");
    assert_int_equal(port, 80);
    assert_int_equal(config_join_address(host, port, text, sizeof(text)), 0);
    assert_string_equal(text, "[fe80::1]:80");
    assert_int_equal(config_split_address("h", 7400, host, &port, NULL), 0);
    assert_int_equal(port, 7400);
    static const char *const bad[] = {"",    ":80",  "[::1",  "h:",    "h:0",
                                      "h:x", "h:1x", "a b:1", "[::1]x"};
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        assert_int_equal(config_split_address(bad[i], 1, host, &port, NULL),
                         DROVER_EBADINPUT);
    }
    assert_int_equal(config_join_address("host", 1, text, 5), DROVER_ELIMIT);
}

static void test_help_and_version_need_no_valid_file(void **state)
{
    struct fixture *fixture = *state;
    assert_int_equal(load(fixture, "nonsense\n", "--help", NULL), 0);
    assert_int_equal(fixture->action, CONFIG_ACTION_HELP);
    char text[8192];
    int size = config_help(text, sizeof(text));
    assert_in_range(size, 500, sizeof(text) - 1);
    assert_non_null(strstr(text, "--state-dir DIR"));
}

/* A release's file with every setting: each still has its effect. */
static void assert_settings_of(struct fixture *fixture, const char *release)
{
    const struct agent_config *config = &fixture->config;
    const char *sources = getenv("srcdir"); /* as automake tells it */
    char path[512];
    (void)snprintf(path, sizeof(path), "%s/tests/golden/%s/droverd.conf",
                   sources != NULL ? sources : ".", release);
    char *argv[] = {(char *)"droverd", (char *)"--config", path, NULL};
    if (config_load(3, argv, &fixture->config, &fixture->action, &fixture->err) != 0) {
        fail_msg("%s", fixture->err.text);
    }
    assert_string_equal(config->name, "n7");
    assert_string_equal(config->address, "10.0.0.7:7500");
    assert_string_equal(config->listen, "0.0.0.0:7500");
    assert_string_equal(config->api_address, "10.0.0.7:7501");
    assert_string_equal(config->state_dir, "/srv/drover/state");
    assert_string_equal(config->run_dir, "/run/drover-7");
    assert_string_equal(config->vmm_path, "/opt/drover/drover-vmm");
    assert_string_equal(config->bridge, "br7");
    assert_string_equal(config->watchdog, "/dev/watchdog1");
    assert_int_equal(config->lease_ms, 4000);
    assert_int_equal(config->memory_reserve_bytes, UINT64_C(768) << 20);
    assert_int_equal(config->move_bandwidth, UINT64_C(90) << 20);
    assert_string_equal(config->rdma_address, "10.1.0.7");
    assert_true(config->witness);
    assert_true(config->debug);
}

static void test_settings_of_an_earlier_release_have_their_effect(void **state)
{
    struct fixture *fixture = *state;
    const struct agent_config *config = &fixture->config;
    assert_settings_of(fixture, "5823d9b");
    assert_settings_of(fixture, "95c0ca87");
    assert_string_equal(config->web_address, "10.0.0.7:7543");
    assert_int_equal(config->shutdown_move_s, 60);
    assert_int_equal(config->shutdown_stop_s, 90);
    assert_int_equal(config->start_pause_s, 3);
    assert_string_equal(config->disk_address, "10.2.0.7");
    assert_true(config->no_disks);
    assert_settings_of(fixture, "1c5d3d25");
    assert_string_equal(config->address2, "10.3.0.7");
    assert_string_equal(config->trusted_proxies, "10.0.0.9 10.0.1.0/24");
    assert_int_equal(config->health_every_s, 120);
    assert_string_equal(config->health_ignore, "eno4, clock");
    assert_settings_of(fixture, "0.2.0");
    assert_string_equal(config->migration_address, "10.4.0.7 10.5.0.7");
    assert_settings_of(fixture, "0.3.0");
    assert_int_equal(config->storage_timeout_s, 300);
}

static void test_storage_may_hang_for_longer_than_a_controller_reset(void **state)
{
    struct fixture *fixture = *state;
    assert_int_equal(load(fixture, "name = n1\n", NULL, NULL), 0);
    assert_int_equal(fixture->config.storage_timeout_s, 120);
    assert_int_equal(load(fixture, "name = n1\nstorage-timeout = 0\n", NULL, NULL), 0);
    assert_int_equal(fixture->config.storage_timeout_s, 0);
    assert_refused(fixture, "storage-timeout = 29\n", "specify 30 to 86400 seconds, or 0");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_file_is_read_and_command_line_wins, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_sizes_are_read_as_people_type_them, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_remark_is_no_part_of_the_value, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_each_mistake_names_its_line, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_unknown_option_and_missing_value_are_told,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_named_file_must_exist, setup, teardown),
        cmocka_unit_test(test_every_host_name_gives_a_name_in_the_cluster_or_none),
        cmocka_unit_test(test_addresses_split_and_join),
        cmocka_unit_test_setup_teardown(test_help_and_version_need_no_valid_file, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(
            test_settings_of_an_earlier_release_have_their_effect, setup, teardown),
        cmocka_unit_test_setup_teardown(test_storage_may_hang_for_longer_than_a_controller_reset, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* What the API takes as a pool's settings, and its alerts and metrics of pools. */
#include <string.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/pool/shared.h"
#include "node-agent/api/monitor/api_pool_health.h"
#include "node-agent/api/pool/pool_input.h"
#include "tests/unit/support/unit.h"

#define TEXT(text) ((char *)(uintptr_t)(text))
#define KEY        "AQAAAAAAAAAAABAAAAAAAAAAAAAAAAAAAAA+/A=="
#define OTHER_KEY  "AQBBBBBBBBBBBBAAAAAAAAAAAAAAAAAAAAAAAA=="

/* ---- input ---- */

static void assert_text(struct buffer *found, const char *wanted)
{
    assert_int_equal(buffer_append(found, "", 1), 0);
    assert_string_equal((const char *)found->data, wanted);
}

static void assert_monitors(const char *text, const char *wanted)
{
    struct pool_monitors monitors;
    CLEANUP(buffer_done) struct buffer list = {0};
    pool_input_monitors(text, &monitors);
    for (size_t i = 0; i < monitors.count; i++) {
        assert_int_equal(buffer_printf(&list, "%s%s", i > 0 ? "|" : "", monitors.at[i].text), 0);
    }
    assert_text(&list, wanted);
}

static void test_monitors_are_read_as_ceph_writes_them(void **state)
{
    assert_monitors("mon1, mon2:3300;mon3 monhost,\r\n", "mon1|mon2:3300|mon3|monhost");
    assert_monitors("\tmon_host = 192.0.2.1 192.0.2.2", "192.0.2.1|192.0.2.2");
    assert_monitors("mon host=\"a\"", "a");
    assert_monitors("monhost a b", "a|b");
    assert_monitors("mon-host1,mon-host2", "mon-host1|mon-host2");
    assert_monitors("[v2:a:3300/0,v1:a:6789/0] [v1:b:6789, v2:b:3300],[v1:c],d:6789/0", "a:3300|b:3300|c|d:6789");
    assert_monitors("[v2:[fd00::1],v1:[fd00::1]] v2:[fd00::2]:3300/0 fd00::3", "[fd00::1]|[fd00::2]:3300|[fd00::3]");
    assert_monitors("epoch 1\ncreated 2027-01-01T21:38:06.693022+0000\nelection_strategy: 1\n"
                    "0: [v2:[::1]:3300/0,v1:[::1]:6789/0] mon.a; crush_location {room=1}\n"
                    "1: v2:[::1]:3301/0 mon.b 2: 192.0.2.3:6789/0 mon.c\ndumped monmap epoch 1",
                    "[::1]:3300|[::1]:3301|192.0.2.3:6789");
    assert_monitors("2001:db8:: 0:", "[2001:db8::]|0:");
    assert_monitors("192.0.2.1/24 v2: [v", "192.0.2.1/24||v");
    assert_monitors("a b c d e f g h i j k", "a|b|c|d|e|f|g|h|i|j");
}

/* `wanted_user` NULL: it is refused. */
static void assert_login(const char *keyring, const char *user, const char *wanted_user)
{
    struct pool_login login;
    struct error err = {0};
    assert_int_equal(pool_input_login(keyring, user, &login, &err), wanted_user != NULL ? 0 : DROVER_EBADINPUT);
    assert_null(strstr(err.text, "AQ"));
    if (wanted_user != NULL) {
        assert_string_equal(login.user.text, wanted_user);
        assert_string_equal(login.key.text, KEY);
    }
}

static void test_the_key_of_the_right_user_is_taken(void **state)
{
    static const char two[] = "[client.admin]\n\tkey = " OTHER_KEY "\n\n[client.vms]\n\tkey = " KEY "\n";
    assert_login("\xef\xbb\xbf " KEY " \r\n", "", "drover");
    assert_login("key=" KEY, " client.vms ", "vms");
    assert_login("[client.admin]\r\n# key = " OTHER_KEY "\r\n\tkey = \"" KEY "\"\r\n", "", "admin");
    assert_login("[client.admin]\tkey = " KEY "\tcaps mon = \"allow *\"", "", "admin");
    assert_login("osd.0\n\tkey: " OTHER_KEY "\nclient.drover\n\tkey: " KEY "\n", "", "drover");
    assert_login(two, "vms", "vms");
    assert_login(two, "", NULL);
    assert_login("[client.admin]\n\tkey = " KEY, "drover", NULL);
    assert_login("[client.admin]\n\tkeyring = /etc/ceph/keyring", "", NULL);
    assert_login("key =", "", NULL);
    assert_login("", "", NULL);
}

static void test_an_export_is_tidied(void **state)
{
    assert_string_equal(pool_input_server(" fd00::1 ").text, "[fd00::1]");
    assert_string_equal(pool_input_path("/volume1/My VMs//\r\n").text, "/volume1/My VMs");
    assert_string_equal(pool_input_path("/").text, "/");
    assert_string_equal(pool_input_options(" vers=4.1, nconnect=4,").text, "vers=4.1,nconnect=4");
}

/* ---- alerts and metrics ---- */

/* Hosts n1 and n2 reach the pool nas, and n1 has a part of the pool hdd. */
struct site {
    Drover__ClusterState record;
    Drover__HostRecord hosts[2], *host_list[2];
    Drover__PoolRecord pools[2], *pool_list[2];
    Drover__PoolReach reports[2], *report_list[2];
    Drover__SharedPool nas;
    Drover__HostStorage storage, part, *part_list[1];
};

static void site_init(struct site *site)
{
    *site = (struct site){
        .record = {.n_hosts = 2, .hosts = site->host_list, .n_pools = 2, .pools = site->pool_list},
        .hosts = {{.name = TEXT("n1"), .storage = &site->storage}, {.name = TEXT("n2")}},
        .pools = {{.pool_id = 1, .name = TEXT("hdd")},
                  {.pool_id = 2, .name = TEXT("nas"), .kind = POOL_KIND(NFS), .shared = &site->nas}},
        .nas = {.fencing = POOL_FENCING(WORKS), .n_hosts = 2, .hosts = site->report_list, .size_bytes = 1000},
        .storage = {.n_pools = 1, .pools = site->part_list},
        .part = {.pool_id = 1, .pool_bytes = 500, .used_bytes = 20},
        .part_list = {&site->part},
    };
    for (size_t i = 0; i < 2; i++) {
        site->hosts[i].host_id = i + 1;
        site->hosts[i].state = DROVER__HOST_STATE__HOST_STATE_UP;
        site->reports[i] = (Drover__PoolReach){.host_id = i + 1, .problem = TEXT("")};
        site->host_list[i] = &site->hosts[i];
        site->pool_list[i] = &site->pools[i];
        site->report_list[i] = &site->reports[i];
    }
}

/* `kind` NULL: there is none. */
static void assert_only_alert(const struct site *site, const char *kind, const char *summary)
{
    json_auto_t *alerts = json_array();
    api_pool_health_alerts(alerts, &site->record);
    assert_int_equal(json_array_size(alerts), kind != NULL);
    if (kind != NULL) {
        assert_string_equal(json_string_value(json_object_get(json_array_get(alerts, 0), "kind")), kind);
        assert_string_equal(json_string_value(json_object_get(json_array_get(alerts, 0), "summary")), summary);
    }
}

static void test_a_filling_pool_has_one_alert(void **state)
{
    struct site site;
    site_init(&site);
    site.nas.used_bytes = 849;
    assert_only_alert(&site, NULL, NULL);
    site.nas.used_bytes = 850;
    assert_only_alert(&site, "pool_nearly_full", "pool 'nas' is 85 % full");
    site.reports[0].full = site.reports[1].full = true;
    assert_only_alert(&site, "pool_full", "pool 'nas' is full, so its VMs cannot write");
}

static void test_an_outage_has_one_alert(void **state)
{
    struct site site;
    site_init(&site);
    site.reports[1].problem = TEXT("no route");
    assert_only_alert(&site, "pool_unreachable", "host 'n2' does not reach pool 'nas': no route");
    site.reports[0].problem = TEXT("no route");
    assert_only_alert(&site, "pool_unavailable", "no host reaches pool 'nas': no route");
    site.reports[0].problem = TEXT("");
    site.hosts[1].state = DROVER__HOST_STATE__HOST_STATE_DEAD;
    assert_only_alert(&site, NULL, NULL);
}

/* The Zabbix template relies on the order of the labels. */
static void test_metrics_cover_each_kind_of_pool(void **state)
{
    struct site site;
    CLEANUP(buffer_done) struct buffer all = {0};
    CLEANUP(buffer_done) struct buffer samples = {0};
    site_init(&site);
    site.nas.used_bytes = 300;
    site.reports[1].problem = TEXT("no route");
    api_pool_health_metrics(&all, &site.record);
    assert_int_equal(buffer_append(&all, "", 1), 0);
    for (char *rest = (char *)all.data, *line; (line = strsep(&rest, "\n")) != NULL;) {
        assert_true(line[0] == '#' || line[0] == '\0' || buffer_printf(&samples, "%s\n", line) == 0);
    }
    assert_text(&samples, "drover_pool_size_bytes{pool=\"hdd\",host=\"n1\"} 500\n"
                          "drover_pool_size_bytes{pool=\"nas\"} 1000\n"
                          "drover_pool_used_bytes{pool=\"hdd\",host=\"n1\"} 20\n"
                          "drover_pool_used_bytes{pool=\"nas\"} 300\n"
                          "drover_pool_reachable{pool=\"nas\",host=\"n1\"} 1\n"
                          "drover_pool_reachable{pool=\"nas\",host=\"n2\"} 0\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_monitors_are_read_as_ceph_writes_them),
        cmocka_unit_test(test_the_key_of_the_right_user_is_taken),
        cmocka_unit_test(test_an_export_is_tidied),
        cmocka_unit_test(test_a_filling_pool_has_one_alert),
        cmocka_unit_test(test_an_outage_has_one_alert),
        cmocka_unit_test(test_metrics_cover_each_kind_of_pool),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Without memory a command changes nothing: the Nth allocation fails, for N = 0, 1, ...
 * until the command goes through. The allocating functions of our own code are wrapped by
 * the linker (tests/unit/local.mk).
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "consensus/commands/cluster_state_apply.h"
#include "consensus/commands/cluster_state_load.h"
#include "consensus/commands/cluster_state_valid.h"
#include "consensus/commands/command.h"
#include "consensus/state/cluster_state.h"
#include "tests/unit/support/cluster_scribe.h"
#include "tests/unit/support/scarce_memory.h"
#include "tests/unit/support/unit.h"

#include "base/buffer.h"
#include "base/cleanup.h"

#define COMMAND_COUNT 1500u

static void save(const struct cluster_state *state, struct buffer *out)
{
    out->size = 0;
    assert_int_equal(cluster_state_save(state, out), 0);
}

static void begin(struct cluster_state *state)
{
    uint8_t pem[] = "pem";
    Drover__HostRecord host = DROVER__HOST_RECORD__INIT;
    host.name = (char *)"host0";
    host.address = (char *)"host:7000";
    Drover__ClusterInit init = DROVER__CLUSTER_INIT__INIT;
    init.level = LEVEL_NEWEST;
    init.cluster_id = (char *)"memory";
    init.lease_ms = 5000;
    init.ca_certificate_pem = init.ca_key_pem =
        (ProtobufCBinaryData){.data = pem, .len = 3};
    init.first_host = &host;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_CLUSTER_INIT;
    command.cluster_init = &init;
    CLEANUP(buffer_done) struct buffer encoded = {0};
    assert_int_equal(command_encode(&command, &encoded), 0);
    assert_true(scarce_memory_apply(state, 1, &encoded) > 5);
    assert_int_equal(cluster_state_view(state)->version, 1);
}

/* What was deleted last comes back, or (each fifth time) all is gone for good. */
static void encode_bin(const Drover__ClusterState *record, uint64_t index, struct buffer *encoded)
{
    Drover__BinBack back = DROVER__BIN_BACK__INIT;
    Drover__BinEmpty empty = DROVER__BIN_EMPTY__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    back.bin_id = record->bin[record->n_bin - 1]->bin_id;
    command.what_case = DROVER__COMMAND__WHAT_BIN_BACK;
    command.bin_back = &back;
    if (index % 5 == 0) {
        command.what_case = DROVER__COMMAND__WHAT_BIN_EMPTY;
        command.bin_empty = &empty;
    }
    encoded->size = 0;
    assert_int_equal(command_encode(&command, encoded), 0);
}

static void test_command_without_memory_changes_nothing(void **state_)
{
    struct cluster_state *state;
    struct scribe *scribe = calloc(1, sizeof(*scribe));
    CLEANUP(buffer_done) struct buffer encoded = {0};
    unsigned failures = 0, visits = 0;
    assert_non_null(scribe);
    scribe->random = 4; /* always the same commands: this is about memory */
    assert_int_equal(cluster_state_create(&state), 0);
    begin(state);
    for (uint64_t index = 2; index < COMMAND_COUNT; index++) {
        scribe_write(scribe, cluster_state_view(state), 1000 + index * 10);
        encoded.size = 0;
        assert_int_equal(command_encode(&scribe->command, &encoded), 0);
        failures += scarce_memory_apply(state, index, &encoded);
        if (cluster_state_view(state)->n_bin > 0 && index % 2 == 0) {
            encode_bin(cluster_state_view(state), index, &encoded);
            failures += scarce_memory_apply(state, ++index, &encoded);
            visits++;
        }
    }
    assert_true(visits > 5);
    assert_true(failures > COMMAND_COUNT);
    struct error err = {0};
    assert_true(cluster_state_valid(state, &err));
    cluster_state_free(state);
    free(scribe);
}

static void test_snapshot_without_memory_changes_nothing(void **state_)
{
    struct cluster_state *state;
    CLEANUP(buffer_done) struct buffer saved = {0};
    CLEANUP(buffer_done) struct buffer again = {0};
    assert_int_equal(cluster_state_create(&state), 0);
    begin(state);
    save(state, &saved);
    unsigned failing = 0;
    int rv = -ENOMEM;
    for (; rv == -ENOMEM; failing++) {
        struct error err = {0};
        scarce_memory_allow((long)failing);
        rv = cluster_state_load(state, saved.data, saved.size, &err);
        scarce_memory_allow(SCARCE_MEMORY_UNLIMITED);
        save(state, &again);
        assert_int_equal(saved.size, again.size);
        assert_memory_equal(saved.data, again.data, saved.size);
    }
    assert_int_equal(rv, 0);
    assert_true(failing > 5);
    cluster_state_free(state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_command_without_memory_changes_nothing),
        cmocka_unit_test(test_snapshot_without_memory_changes_nothing),
    };
    return cmocka_run_group_tests_name("cluster_state_memory", tests, NULL, NULL);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Messages of types that contain themselves, from a peer and from the log. */
#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "base/formats/protobuf_depth.h"
#include "consensus/state/record.h"
#include "node-agent/peers/peer_channel.h"
#include "tests/unit/support/unit.h"

#define MESSAGE_BYTES 4096u

static int receive_lease_request(unsigned depth)
{
    Drover__PoolStatus levels[PROTOBUF_DEPTH_MAX], *links[PROTOBUF_DEPTH_MAX] = {NULL};
    Drover__LeaseRequest request = DROVER__LEASE_REQUEST__INIT;
    Drover__PeerMessage message = DROVER__PEER_MESSAGE__INIT, *received = NULL;
    CLEANUP(buffer_done) struct buffer wire = {0};
    for (unsigned i = 0; i < depth - 2; i++) {
        drover__pool_status__init(&levels[i]);
        links[i] = request.pool;
        levels[i].size_bytes = UINT64_MAX;
        levels[i].pools = &links[i];
        levels[i].n_pools = i > 0;
        request.pool = &levels[i];
    }
    message.what_case = DROVER__PEER_MESSAGE__WHAT_LEASE_REQUEST;
    message.lease_request = &request;
    assert_int_equal(peer_message_encode(&message, MESSAGE_BYTES, &wire), 0);
    int rv = peer_message_decode(&wire, MESSAGE_BYTES, &received);
    record_free(received);
    return rv;
}

static int unpack_storage(unsigned depth)
{
    Drover__HostStorage levels[PROTOBUF_DEPTH_MAX + 1], *links[PROTOBUF_DEPTH_MAX + 1] = {NULL}, *top = NULL;
    uint8_t packed[MESSAGE_BYTES];
    void *unpacked = NULL;
    for (unsigned i = 0; i < depth; i++) {
        drover__host_storage__init(&levels[i]);
        links[i] = top;
        levels[i].pools = &links[i];
        levels[i].n_pools = i > 0;
        top = &levels[i];
    }
    size_t size = drover__host_storage__pack(top, packed);
    int rv = record_unpack(&drover__host_storage__descriptor, packed, size, (void *)&unpacked);
    record_free(unpacked);
    return rv;
}

static void test_one_level_too_many_is_malformed(void **state)
{
    assert_int_equal(receive_lease_request(PROTOBUF_DEPTH_MAX), 1);
    assert_int_equal(receive_lease_request(PROTOBUF_DEPTH_MAX + 1), DROVER_EMALFORMED);
    assert_int_equal(unpack_storage(PROTOBUF_DEPTH_MAX), 0);
    assert_int_equal(unpack_storage(PROTOBUF_DEPTH_MAX + 1), DROVER_EMALFORMED);
}

/* Field 15 is unknown, and comes once with each wire type. */
static void test_unknown_fields_pass_unless_they_are_cut(void **state)
{
    static const uint8_t fields[] = {0x78, 0x80, 1, 0x7a, 1, 0xff, 0x7d, 1, 2, 3, 4, 0x79, 1, 2, 3, 4, 5, 6, 7, 8};
    for (size_t size = 0; size <= sizeof(fields); size++) {
        bool whole = size == 0 || size == 3 || size == 6 || size == 11 || size == sizeof(fields);
        assert_int_equal(protobuf_depth_valid(&drover__pool_status__descriptor, fields, size), whole);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_one_level_too_many_is_malformed),
        cmocka_unit_test(test_unknown_fields_pass_unless_they_are_cut),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

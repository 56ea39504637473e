/* SPDX-License-Identifier: Apache-2.0 */
/* Migrations that the engine encrypts by itself, over cables that can damage a byte. */
#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/err.h"
#include "migration/source.h"
#include "migration/target.h"
#include "tests/unit/migration/fake_guest.h"
#include "tests/unit/support/unit.h"

#define PATIENCE_MS 10000u
#define CABLES_MAX  3u
#define MIB         (UINT64_C(1) << 20)

struct cable {
    struct move *move;
    int fds[2]; /* towards the source, and the target */
    pthread_t thread;
};

struct move {
    struct migration_source_config config;
    atomic_uint_least64_t damage_after; /* bytes on all cables; 0: none is damaged */
    unsigned damaged_side;              /* the sender: 0 is the source */
    bool damages_after_go;
    atomic_uint_least64_t carried;
    struct cable cables[CABLES_MAX];
    unsigned cable_count;
    struct fake_guest from, to;
    struct migration_source *source;
    struct migration_target *target;
    struct migration_status left, arrived;
};

static void secrets_fill(uint8_t number, struct transport_socket *source, struct transport_socket *target)
{
    source->traffic = (struct tls_traffic){.send.bytes = {number, 1},
                                           .receive.bytes = {number, 2},
                                           .secret_size = TLS_TRAFFIC_SECRET_AES_128,
                                           .key_updates = true};
    target->traffic = source->traffic;
    target->traffic.send = source->traffic.receive;
    target->traffic.receive = source->traffic.send;
}

static bool cable_carry(struct cable *cable, unsigned side)
{
    struct move *move = cable->move;
    uint8_t data[20000];
    ssize_t size = recv(cable->fds[side], data, sizeof(data), 0);
    if (size > 0 && side == move->damaged_side && (!move->damages_after_go || atomic_load(&move->to.started))) {
        uint64_t at = move->damage_after - 1 - atomic_fetch_add(&move->carried, (uint64_t)size);
        if (at < (uint64_t)size) {
            data[at] ^= 0x80;
        }
    }
    if (size > 0) {
        (void)send(cable->fds[1 - side], data, (size_t)size,
                   MSG_NOSIGNAL); /* a closed end's last words are still read */
    }
    return size > 0;
}

static void *cable_main(void *owner)
{
    struct cable *cable = owner;
    struct pollfd fds[] = {{cable->fds[0], POLLIN, 0}, {cable->fds[1], POLLIN, 0}};
    while (poll(fds, 2, -1) > 0 && cable_carry(cable, fds[1].revents != 0)) {
    }
    (void)close(cable->fds[0]);
    (void)close(cable->fds[1]);
    return NULL;
}

/* Gives one end to the target, and returns the source's. */
static struct transport_socket cable_add(struct move *move)
{
    struct cable *cable = &move->cables[move->cable_count++];
    struct transport_socket ends[2];
    cable->move = move;
    for (unsigned side = 0; side < 2; side++) {
        int fds[2];
        assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, fds), 0);
        cable->fds[side] = fds[0];
        ends[side].fd = fds[1];
    }
    secrets_fill((uint8_t)move->cable_count, &ends[0], &ends[1]);
    assert_int_equal(pthread_create(&cable->thread, NULL, cable_main, cable), 0);
    assert_int_equal(migration_target_give(move->target, &ends[1]), 0);
    return ends[0];
}

static void move_begin(struct move *move)
{
    const struct fake_guest_config guest = {
        .page_count = 8192, .used_pages = 4096, .hot_pages = 512, .pages_per_second = 100000, .zeroes = true};
    const struct migration_target_config target = {
        .guest = &move->to.guest, .uri = "handed:", .times = migration_times_from(PATIENCE_MS)};
    struct error err = {0};
    fake_guest_init(&move->from, &guest, true);
    fake_guest_init(&move->to, &guest, false);
    move->from.writes_until_stopped = true;
    assert_int_equal(migration_target_create(&target, &move->target, &err), 0);
    assert_int_equal(migration_target_start(move->target), 0);
    move->config.guest = &move->from.guest;
    move->config.uri = target.uri;
    move->config.times = target.times;
    move->config.max_downtime_ms = PATIENCE_MS;
    for (unsigned i = 0; i < move->config.link_count; i++) {
        move->config.links[i] = cable_add(move);
    }
    assert_int_equal(migration_source_create(&move->config, &move->source, &err), 0);
    assert_int_equal(migration_source_start(move->source), 0);
}

static void move_look(struct move *move)
{
    (void)usleep(1000);
    migration_source_status(move->source, &move->left);
    migration_target_status(move->target, &move->arrived);
}

static void move_end(struct move *move, enum migration_state expected)
{
    bool moved = expected == MIGRATION_STATE_DONE;
    assert_soon(migration_state_final(move->left.state) && !move->left.interrupted &&
                    migration_state_final(move->arrived.state),
                move_look(move));
    assert_int_equal(move->left.state, expected);
    assert_int_equal(move->arrived.state, expected);
    assert_int_equal(atomic_load(&move->to.started), moved);
    assert_int_equal(atomic_load(&move->to.abandoned), !moved);
    assert_int_equal(fake_guest_runs(&move->from), !moved);
    assert_int_equal(fake_guest_wrong_pages(moved ? &move->to : &move->from), 0);
    migration_source_free(move->source);
    migration_target_free(move->target);
    for (unsigned i = 0; i < move->cable_count; i++) {
        assert_int_equal(pthread_join(move->cables[i].thread, NULL), 0);
    }
    fake_guest_done(&move->from);
    fake_guest_done(&move->to);
}

static void test_no_write_of_a_busy_guest_is_lost(void **state)
{
    const enum compress_mode modes[] = {COMPRESS_NEVER, COMPRESS_AUTO, COMPRESS_ALWAYS};
    for (unsigned i = 0; i < 6; i++) {
        struct move move = {.config = {.link_count = i < 3 ? 1 : CABLES_MAX, .compress = modes[i % 3]}};
        move_begin(&move);
        move_end(&move, MIGRATION_STATE_DONE);
        assert_true(move.arrived.vmms_encrypt);
    }
}

static void test_a_damaged_page_discards_the_target(void **state)
{
    for (unsigned i = 0; i < 6; i++) {
        struct move move = {.config = {.link_count = 1 + i % CABLES_MAX, .compress = COMPRESS_NEVER},
                            .damage_after = (4 + i) * MIB};
        move_begin(&move);
        move_end(&move, MIGRATION_STATE_FAILED);
        assert_int_equal(move.arrived.error.code, -EBADMSG);
        assert_string_equal(move.arrived.error.text, MIGRATION_ALTERED_TEXT);
    }
}

static void test_a_damaged_reply_is_explained(void **state)
{
    struct move move = {.config.link_count = 1, .damage_after = 10, .damaged_side = 1};
    move_begin(&move);
    move_end(&move, MIGRATION_STATE_FAILED);
    assert_string_equal(move.left.error.text, MIGRATION_ALTERED_TEXT);
}

static void test_the_probe_ends_at_the_bandwidth_limit(void **state)
{
    struct move move = {.config = {.link_count = 1, .predict_only = true, .bandwidth_bytes_per_second = 8000000}};
    move_begin(&move);
    move_end(&move, MIGRATION_STATE_CANCELLED);
    assert_non_null(strstr(move.left.error.text, "predicted only"));
    assert_in_range(move.carried, 1, 4 * MIB);
}

static void test_a_damaged_postcopy_page_is_sent_again_under_fresh_keys(void **state)
{
    struct move move = {.config = {.link_count = 1, .postcopy = MIGRATION_POSTCOPY_NOW},
                        .damage_after = 10000,
                        .damages_after_go = true};
    move_begin(&move);
    assert_soon(move.left.interrupted && move.arrived.interrupted, move_look(&move));
    struct transport_socket socket = cable_add(&move);
    assert_int_equal(migration_source_resume(move.source, &socket), 0);
    move_end(&move, MIGRATION_STATE_DONE);
    assert_int_equal(atomic_load(&move.to.missing.lost), 0);
}

/* The handover relies on both: a partly sent GO counts as sent, and one that counts as unsent never leaves. */
static void test_a_failed_send_tells_whether_a_byte_has_left(void **state)
{
    static uint8_t data[16000];
    for (unsigned is_full = 0; is_full < 2; is_full++) {
        struct transport_socket ends[2];
        struct transport_link *link = NULL;
        size_t accepted = 0;
        int fds[2];
        assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
        assert_int_equal(setsockopt(fds[0], SOL_SOCKET, SO_SNDBUF, &(int){1}, sizeof(int)),
                         0); /* less than the record */
        while (is_full && send(fds[0], data, 1, 0) == 1) {
        }
        ends[0].fd = fds[0];
        secrets_fill(0, &ends[0], &ends[1]);
        assert_int_equal(transport_socket_adopt(&ends[0], -1, &link), 0);
        assert_int_equal(link->ops->send(link, &(struct iovec){data, sizeof(data)}, 1, 0, &accepted),
                         DROVER_ETIMEDOUT2);
        assert_int_equal(accepted == 0, is_full);
        assert_true(recv(fds[1], data, sizeof(data), 0) > 0);
        assert_int_equal(link->ops->send(link, &(struct iovec){data, 1}, 1, 0, &accepted), DROVER_ECLOSED);
        transport_link_close(link);
        assert_int_equal(recv(fds[1], data, sizeof(data), 0), 0);
        assert_int_equal(close(fds[1]), 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_no_write_of_a_busy_guest_is_lost),
        cmocka_unit_test(test_a_damaged_page_discards_the_target),
        cmocka_unit_test(test_a_damaged_reply_is_explained),
        cmocka_unit_test(test_the_probe_ends_at_the_bandwidth_limit),
        cmocka_unit_test(test_a_damaged_postcopy_page_is_sent_again_under_fresh_keys),
        cmocka_unit_test(test_a_failed_send_tells_whether_a_byte_has_left),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An agent's part in a move from host 2 to host 3, whose source is host 1. The state, the files and the processes are real, with
 * a script as drover-standby. The clock, the disk engine, Raft and the connections are stand-ins.
 */
#include "tests/unit/support/unit.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/log.h"
#include "consensus/state/storage/replica_move.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/agent/host/agent_host.h"
#include "node-agent/agent/migration/agent_move.h"
#include "node-agent/agent/storage/agent_disks.h"
#include "node-agent/agent/storage/agent_repairs.h"
#include "node-agent/agent/storage/agent_replica_moves.h"
#include "node-agent/agent/storage/repair_process.h"
#include "node-agent/config/config.h"
#include "node-agent/decide/storage/move_transfer.h"
#include "node-agent/migration/moves.h"
#include "node-agent/peers/propose.h"
#include "node-agent/storage/disk_engine.h"
#include "proto/standby_protocol.h"
#include "tests/unit/support/disk_world.h"

#define SOURCE 1u
#define TARGET 3u

static struct rig {
    struct world world;
    uv_loop_t loop;
    struct log log;
    struct agent_config config;
    struct member_context context;
    struct agent_replica_moves *moves;
    char incarnation[64];
    uint64_t now_ms;
    const struct agent_move_service *service;
    const struct move_dial_ops *dial; /* NULL: none is pending */
    void *dial_owner;
    void *packed; /* the pending proposal */
    size_t packed_size;
    propose_done answer;
    void *answer_owner;
} rig;

/* ---- stand-ins ----------------------------------------------------------------------- */

uint64_t __wrap_clock_now_ms(void);
uint64_t __wrap_clock_now_ms(void)
{
    return rig.now_ms;
}

void agent_turn_wake(struct agent_turn *turn)
{
}

void agent_repairs_suspect(struct agent_repairs *repairs, uint64_t disk_id, uint64_t offset)
{
}

const Drover__VmStatus *agent_host_vmm(const struct agent_host *host, uint64_t vm_id, uint64_t epoch)
{
    return NULL;
}

struct disk_engine *agent_disks_engine(struct agent_disks *disks)
{
    return (void *)&rig;
}

bool disk_engine_ready(const struct disk_engine *engine)
{
    return true;
}

void disk_engine_resume_disks(struct disk_engine *engine)
{
}

bool disk_engine_seen(struct disk_engine *engine, const char *uid, struct disk_seen *ret_seen)
{
    *ret_seen = (struct disk_seen){.made = true, .size_bytes = UINT64_MAX};
    return true;
}

void agent_move_serve_replicas(struct agent_move *move, const struct agent_move_service *ops, void *owner)
{
    rig.service = ops;
}

int agent_move_dial(struct agent_move *move, uint64_t host_id, const char *told, const struct move_wish *wish,
                    const struct move_dial_ops *ops, void *owner, struct move_dial **ret_dial, struct error *err)
{
    assert_null(rig.dial);
    assert_int_equal(host_id, SOURCE);
    rig.dial = ops;
    rig.dial_owner = owner;
    *ret_dial = (void *)&rig;
    return 0;
}

int agent_move_dial_at(struct agent_move *move, uint64_t host_id, const char *address, const struct move_wish *wish,
                       const struct move_dial_ops *ops, void *owner, struct move_dial **ret_dial, struct error *err)
{
    return agent_move_dial(move, host_id, address, wish, ops, owner, ret_dial, err);
}

void moves_dial_cancel(struct move_dial *dial)
{
    rig.dial = NULL;
}

int propose_command(struct propose *propose, const Drover__Command *command, uint64_t now_ms, uint32_t limit_ms,
                    propose_done done, void *owner)
{
    rig.packed = malloc(drover__command__get_packed_size(command));
    assert_non_null(rig.packed);
    rig.packed_size = drover__command__pack(command, rig.packed);
    rig.answer = done;
    rig.answer_owner = owner;
    return 0;
}

/* ---- the rig ------------------------------------------------------------------------- */

static const Drover__ReplicaMoveRecord *move(void)
{
    return disk_world_disk(&rig.world, 1)->move;
}

static void pass(uint64_t ms)
{
    for (uint64_t end_ms = rig.now_ms + ms; rig.now_ms < end_ms; rig.now_ms += MOVE_TRANSFER_POLL_MS) {
        (void)agent_replica_moves_tick(rig.moves);
        if (rig.packed != NULL) {
            Drover__Command *command = drover__command__unpack(NULL, rig.packed_size, rig.packed);
            rig.answer(rig.answer_owner, &(struct propose_answer){.error = world_apply(&rig.world, command)});
            drover__command__free_unpacked(command, NULL);
            free(rig.packed);
            rig.packed = NULL;
        }
    }
}

/* The run directory does not exist yet. */
static void begin(uint64_t host_id)
{
    Drover__ReplicaMove order = DROVER__REPLICA_MOVE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    rig = (struct rig){.now_ms = 1000000, .config.state_dir = "/tmp/replica-moves-XXXXXX"};
    world_init(&rig.world);
    disk_world_hosts(&rig.world, 3);
    order.disk_id = disk_world_whole(&rig.world, "web");
    order.from_host_id = 2;
    order.to_host_id = TARGET;
    command.what_case = DROVER__COMMAND__WHAT_REPLICA_MOVE;
    command.replica_move = &order;
    assert_done(world_apply(&rig.world, &command));
    assert_done(uv_loop_init(&rig.loop));
    assert_non_null(mkdtemp(rig.config.state_dir));
    (void)snprintf(rig.config.run_dir, LIMIT_PATH_SIZE, "%.32s/run", rig.config.state_dir);
    (void)snprintf(rig.config.vmm_path, LIMIT_PATH_SIZE, "%.32s/" STANDBY_PROGRAM, rig.config.state_dir);
    (void)snprintf(rig.incarnation, sizeof(rig.incarnation), "%s", world_host(&rig.world, host_id)->incarnation);
    log_init(&rig.log, "test", LOG_LEVEL_WARN);
    rig.log.fd = memfd_create("log", MFD_CLOEXEC);
    rig.context = (struct member_context){.loop = &rig.loop,
                                          .log = &rig.log,
                                          .config = &rig.config,
                                          .self = {.host_id = host_id, .incarnation = rig.incarnation},
                                          .state = rig.world.state,
                                          .active = true};
    const struct agent_replica_moves_config config = {.context = &rig.context, .disks = (void *)&rig};
    assert_done(agent_replica_moves_create(&config, &rig.moves));
}

static void on_closed(void *owner)
{
    agent_replica_moves_free(owner);
}

static int teardown(void **state)
{
    agent_replica_moves_close(rig.moves, on_closed, rig.moves);
    (void)uv_run(&rig.loop, UV_RUN_DEFAULT);
    world_done(&rig.world);
    (void)close(rig.log.fd);
    (void)unlink(rig.config.vmm_path);
    (void)rmdir(rig.config.run_dir);
    return rmdir(rig.config.state_dir) != 0 || uv_loop_close(&rig.loop) != 0 || rig.dial != NULL;
}

static void assert_one_warning(int error)
{
    char text[4096] = "";
    assert_true(pread(rig.log.fd, text, sizeof(text) - 1, 0) > 0);
    assert_non_null(strstr(text, err_text(error)));
    assert_string_equal(strchr(text, '\n'), "\n");
}

/* A connection whose process runs these shell commands. */
static struct move_socket connection(const char *commands)
{
    char script[256];
    int size =
        snprintf(script, sizeof(script), "#!/bin/sh\ncut=%llu\n%s\n", (unsigned long long)move()->cut_index, commands);
    assert_done(file_replace(rig.config.vmm_path, script, (size_t)size, 0700, FILE_UNTIL_REBOOT));
    return (struct move_socket){.fd = open("/dev/null", O_RDWR | O_CLOEXEC)};
}

static const struct move_dial_ops *take_dial(void)
{
    pass(MOVE_TRANSFER_PROGRESS_MS);
    const struct move_dial_ops *ops = rig.dial;
    assert_non_null(ops);
    rig.dial = NULL;
    return ops;
}

static void receive(const char *commands)
{
    const struct move_dial_ops *ops = take_dial();
    const struct move_socket socket = connection(commands);
    ops->opened(rig.dial_owner, &socket);
    (void)uv_run(&rig.loop, UV_RUN_DEFAULT);
    pass(1);
}

/* ---- tests --------------------------------------------------------------------------- */

static void test_the_target_retries_until_the_switch(void **state)
{
    begin(TARGET);
    pass(1);
    assert_done(mkdir(rig.config.run_dir, 0700));
    for (int i = 0; i < 2; i++) {
        const struct move_dial_ops *ops = take_dial();
        ops->failed(rig.dial_owner, i == 0 ? -EAGAIN : -ECONNREFUSED, "refused");
    }
    receive("echo progress 10 30; exit 1");
    receive("echo progress 20 20; echo caught-up 1 1");
    assert_int_equal(move()->phase, REPLICA_MOVE_PHASE(CUT));
    assert_int_equal(move()->done_bytes, 30);
    receive("echo finished $cut 0");
    assert_int_equal(move()->phase, REPLICA_MOVE_PHASE(SWITCHED));
    pass(MOVE_TRANSFER_HUNG_MS);
    assert_null(rig.dial);
}

static void test_a_fatal_exit_fails_the_move_at_once(void **state)
{
    begin(TARGET);
    assert_done(mkdir(rig.config.run_dir, 0700));
    receive("exit 3");
    assert_int_equal(move()->phase, REPLICA_MOVE_PHASE(FAILED));
}

static void test_a_connection_that_never_opens_fails_the_move_and_is_cancelled(void **state)
{
    begin(TARGET);
    assert_done(mkdir(rig.config.run_dir, 0700));
    pass(MOVE_TRANSFER_HUNG_MS);
    assert_int_equal(move()->phase, REPLICA_MOVE_PHASE(FAILED));
    assert_null(rig.dial);
}

static void test_a_target_without_its_job_file_warns_and_fails_the_move(void **state)
{
    begin(TARGET);
    pass(MOVE_TRANSFER_GIVE_UP_MS + MOVE_TRANSFER_STEADY_MS);
    assert_int_equal(move()->phase, REPLICA_MOVE_PHASE(FAILED));
    assert_non_null(strstr(world_event_text(&rig.world, "disk.move_failed"), err_text(-ENOENT)));
    assert_one_warning(-ENOENT);
}

static int judge(void)
{
    struct move_wish wish = {.replica_move = move()->run->index, .epoch = move()->revision};
    struct error err = {0};
    return rig.service->judge(rig.moves, TARGET, &wish, &err);
}

static void test_a_source_without_its_job_file_warns_and_refuses(void **state)
{
    begin(SOURCE);
    pass(MOVE_TRANSFER_STEADY_MS);
    assert_int_equal(judge(), -EAGAIN);
    assert_one_warning(-ENOENT);
}

static void test_a_new_connection_ends_the_sources_previous_process(void **state)
{
    begin(SOURCE);
    assert_done(mkdir(rig.config.run_dir, 0700));
    pass(1);
    const struct move_wish wish = {.replica_move = move()->run->index, .epoch = move()->revision};
    const struct move_socket socket = connection("exec sleep 3600");
    rig.service->arrived(rig.moves, &wish, &socket);
    assert_int_equal(judge(), -EAGAIN);
    assert_int_equal(judge(), -EAGAIN);
    (void)uv_run(&rig.loop, UV_RUN_DEFAULT);
    assert_done(judge());
}

static void test_a_repair_process_that_cannot_start_is_logged(void **state)
{
    struct rlimit files;
    begin(SOURCE);
    struct repair_process process = {.context = &rig.context, .disk_id = 1};
    assert_done(getrlimit(RLIMIT_NOFILE, &files));
    assert_done(setrlimit(RLIMIT_NOFILE, &(struct rlimit){0, files.rlim_max}));
    int rv = repair_process_serve(&process, -1, NULL);
    assert_done(setrlimit(RLIMIT_NOFILE, &files));
    assert_int_equal(rv, -EMFILE);
    assert_one_warning(-EMFILE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_the_target_retries_until_the_switch, teardown),
        cmocka_unit_test_teardown(test_a_fatal_exit_fails_the_move_at_once, teardown),
        cmocka_unit_test_teardown(test_a_connection_that_never_opens_fails_the_move_and_is_cancelled, teardown),
        cmocka_unit_test_teardown(test_a_target_without_its_job_file_warns_and_fails_the_move, teardown),
        cmocka_unit_test_teardown(test_a_source_without_its_job_file_warns_and_refuses, teardown),
        cmocka_unit_test_teardown(test_a_new_connection_ends_the_sources_previous_process, teardown),
        cmocka_unit_test_teardown(test_a_repair_process_that_cannot_start_is_logged, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* What a host does of an import, from its first copy to the VM's way back, with a drover-import of the test's: it notes what it was asked. */
#include "consensus/events/reason.h"
#include "node-agent/agent/import/agent_imports.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uv.h>

#include "base/err.h"
#include "base/log.h"
#include "base/replica/replicated_device.h"
#include "consensus/state/import/import.h"
#include "consensus/state/storage/disk.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/agent/storage/agent_disks.h"
#include "node-agent/child/child_task.h"
#include "node-agent/config/config.h"
#include "node-agent/peers/propose.h"
#include "tests/unit/support/disk_world.h"
#include "tests/unit/support/import_world.h"
#include "tests/unit/support/unit.h"

#define HOST_ID 1u
#define TURNS   2000u

static const char program[] = "#!/bin/sh\n"
                              "cd \"$(dirname \"$0\")\"\n"
                              "echo \"$*\" >> asked\n"
                              "case \"$*\" in\n"
                              "    *--check*) [ ! -e runs ] || echo running ;;\n"
                              "    *--last*) [ ! -e broken ] || { echo 'its disk cannot be read' >&2; exit 1; } ;;\n"
                              "esac\n"
                              "[ ! -e slow ] || {\n"
                              "    trap 'echo cleaned up >> asked; exit 1' TERM\n"
                              "    rm slow\n"
                              "    while [ -e asked ]; do sleep 0.05; done\n"
                              "}\n"
                              "while [ $# -gt 0 ]; do\n"
                              "    [ \"$1\" != --login-file ] || cat \"$2\" >> logins\n"
                              "    shift\n"
                              "done\n"
                              "[ ! -e later ] || { rm later; echo 'it does not answer' >&2; exit 75; }\n"
                              "printf '    (50.00/100%%)\\r'\n"
                              "echo '{\"bus\": \"sata\", \"card\": \"e1000e\", \"notes\": [\"one note\"]}'\n";

struct fixture {
    struct world world;
    char folder[64];
    uv_loop_t loop;
    struct log log;
    struct agent_config config;
    struct member_context context;
    struct agent_imports *imports;
};

static struct world *told; /* the cluster, which hears each word at once */

/* ---- the rest of the agent --------------------------------------------------------- */

static unsigned discard_count;
static bool flush_hangs, flushing;

int __real_child_task_start(uv_loop_t *loop, const char *const words[], const struct child_task_ops *ops, void *owner,
                            struct child_task **ret_task);
int __wrap_child_task_start(uv_loop_t *loop, const char *const words[], const struct child_task_ops *ops, void *owner,
                            struct child_task **ret_task);
int __wrap_child_task_start(uv_loop_t *loop, const char *const words[], const struct child_task_ops *ops, void *owner,
                            struct child_task **ret_task)
{
    static const char *const nothing[] = {"true", NULL};
    bool discards = strcmp(words[0], "blkdiscard") == 0;
    discard_count += discards;
    return __real_child_task_start(loop, discards ? nothing : words, ops, owner, ret_task);
}

bool __wrap_agent_disks_disk_open(const struct agent_disks *disks, uint64_t disk_id);
bool __wrap_agent_disks_disk_open(const struct agent_disks *disks, uint64_t disk_id)
{
    (void)disks;
    return disk_world_disk(told, disk_id)->task != NULL && !flushing;
}

void __wrap_agent_disks_written(struct agent_disks *disks, uint64_t disk_id);
void __wrap_agent_disks_written(struct agent_disks *disks, uint64_t disk_id)
{
    (void)disks;
    (void)disk_id;
    flushing = flush_hangs;
}

static const char *unlisted_path; /* a block device that /sys lacks; NULL: none */

int __wrap_replicated_device_admit_path(const char *path, enum replicated_access access, struct error *err);
int __wrap_replicated_device_admit_path(const char *path, enum replicated_access access, struct error *err)
{
    assert_int_equal(access, REPLICATED_ACCESS_GUEST);
    return unlisted_path != NULL && strcmp(path, unlisted_path) == 0
               ? replicated_device_admit("/nonexistent", 0, access, path, err)
               : 1;
}

void __wrap_agent_turn_wake(struct agent_turn *turn);
void __wrap_agent_turn_wake(struct agent_turn *turn)
{
    (void)turn;
}

int __wrap_propose_command(struct propose *propose, const Drover__Command *command, uint64_t now_ms, uint32_t limit_ms,
                           propose_done done, void *owner);
int __wrap_propose_command(struct propose *propose, const Drover__Command *command, uint64_t now_ms, uint32_t limit_ms,
                           propose_done done, void *owner)
{
    (void)propose;
    (void)now_ms;
    (void)limit_ms;
    (void)done; /* no answer: the state tells */
    (void)owner;
    (void)world_apply(told, command);
    return -ENOMEM;
}

/* ---- the host ------------------------------------------------------------------------ */

static int setup(void **state)
{
    const uint32_t *level = *state;
    struct fixture *f = calloc(1, sizeof(*f));
    char path[128];
    assert_non_null(f);
    world_init(&f->world);
    f->world.level = level != NULL ? *level : 0;
    told = &f->world;
    unlisted_path = NULL;
    discard_count = 0;
    flush_hangs = flushing = false;
    import_world_hosts(&f->world, 2);
    (void)snprintf(f->folder, sizeof(f->folder), "/tmp/drover-import-XXXXXX");
    assert_non_null(mkdtemp(f->folder));
    (void)snprintf(path, sizeof(path), "%s/drover-import", f->folder);
    FILE *file = fopen(path, "we");
    assert_non_null(file);
    assert_true(fputs(program, file) >= 0);
    assert_int_equal(fclose(file), 0);
    assert_int_equal(chmod(path, 0700), 0);
    assert_int_equal(uv_loop_init(&f->loop), 0);
    log_init(&f->log, "test", LOG_LEVEL_ERROR);
    (void)snprintf(f->config.state_dir, sizeof(f->config.state_dir), "%s", f->folder);
    (void)snprintf(f->config.vmm_path, sizeof(f->config.vmm_path), "%s/drover-vmm", f->folder);
    f->context = (struct member_context){
        .loop = &f->loop,
        .log = &f->log,
        .config = &f->config,
        .state = f->world.state,
        .active = true,
        .self = {.host_id = HOST_ID, .incarnation = world_host(&f->world, HOST_ID)->incarnation}};
    assert_int_equal(agent_imports_create(&f->context, NULL, NULL, &f->imports), 0);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    char command[128];
    agent_imports_free(f->imports);
    (void)uv_run(&f->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&f->loop), 0);
    (void)snprintf(command, sizeof(command), "rm -r %s", f->folder);
    assert_int_equal(system(command), 0); /* NOLINT(cert-env33-c): a folder of this test's */
    world_done(&f->world);
    free(f);
    return 0;
}

static const Drover__ImportRecord *import_of(const struct fixture *f, uint64_t vm_id)
{
    return import_find(cluster_state_view(f->world.state), vm_id);
}

static void take(struct fixture *f, uint64_t vm_id)
{
    Drover__ImportTake order = DROVER__IMPORT_TAKE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    order.vm_id = vm_id;
    order.host_id = HOST_ID;
    command.what_case = DROVER__COMMAND__WHAT_IMPORT_TAKE;
    command.import_take = &order;
    assert_int_equal(world_apply(&f->world, &command), 0);
}

static void set(struct fixture *f, uint64_t vm_id, Drover__ImportOrder what)
{
    Drover__ImportSet order = DROVER__IMPORT_SET__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    order.vm_id = vm_id;
    order.order = what;
    command.what_case = DROVER__COMMAND__WHAT_IMPORT_SET;
    command.import_set = &order;
    assert_int_equal(world_apply(&f->world, &command), 0);
}

/* Until the host has nothing more to do. */
static void work(struct fixture *f, uint64_t vm_id)
{
    for (unsigned i = 0; i < TURNS && import_of(f, vm_id)->incarnation[0] != '\0'; i++) {
        (void)agent_imports_tick(f->imports);
        (void)uv_run(&f->loop, UV_RUN_ONCE);
    }
    assert_string_equal(import_of(f, vm_id)->incarnation, "");
    (void)agent_imports_tick(f->imports);
}

/* The words of the `index`-th call, without the paths. */
static void asked(const struct fixture *f, unsigned index, char ret_line[1024])
{
    char path[128];
    (void)snprintf(path, sizeof(path), "%s/asked", f->folder);
    FILE *file = fopen(path, "re");
    assert_non_null(file);
    for (unsigned i = 0; i <= index; i++) {
        assert_non_null(fgets(ret_line, 1024, file));
    }
    (void)fclose(file);
}

#define assert_asked(f, index, text)                                                                                   \
    do {                                                                                                               \
        char line[1024];                                                                                               \
        asked((f), (index), line);                                                                                     \
        assert_non_null(strstr(line, (text)));                                                                         \
    } while (0)

static void test_a_host_brings_a_vm_here_and_back(void **state)
{
    struct fixture *f = *state;
    char path[128];
    uint64_t vm_id = import_world_vm(&f->world, "web", false);
    take(f, vm_id);
    work(f, vm_id);
    assert_int_equal(import_of(f, vm_id)->phase, DROVER__IMPORT_PHASE__IMPORT_PHASE_COPIED);
    assert_asked(f, 0, "copy --from " IMPORT_WORLD_SOURCE " --vm web --login-file ");
    assert_asked(f, 0, " 1,/dev/mapper/drover-");
    set(f, vm_id, DROVER__IMPORT_ORDER__IMPORT_ORDER_FINISH);
    take(f, vm_id);
    work(f, vm_id);
    assert_int_equal(import_of(f, vm_id)->phase, DROVER__IMPORT_PHASE__IMPORT_PHASE_RUNS);
    assert_asked(f, 1, "stop --from ");
    assert_asked(f, 2, " --last --state ");
    assert_asked(f, 3, "fit --state ");
    assert_string_equal(world_vm(&f->world, vm_id)->spec->disks[0]->bus, "sata");
    assert_string_equal(import_of(f, vm_id)->notes[0], "one note");
    set(f, vm_id, DROVER__IMPORT_ORDER__IMPORT_ORDER_UNDO);
    take(f, vm_id);
    work(f, vm_id);
    assert_int_equal(import_of(f, vm_id)->phase, DROVER__IMPORT_PHASE__IMPORT_PHASE_UNDONE);
    assert_asked(f, 4, "start --from ");
    /* The password was in a file, and that is gone; so are the notes once the import is over. */
    (void)snprintf(path, sizeof(path), "grep -q 'secret of theirs' %s/logins", f->folder);
    assert_int_equal(system(path), 0); /* NOLINT(cert-env33-c) */
    set(f, vm_id, DROVER__IMPORT_ORDER__IMPORT_ORDER_CANCEL);
    (void)agent_imports_tick(f->imports);
    (void)snprintf(path, sizeof(path), "ls %s | grep -q import-", f->folder);
    assert_int_not_equal(system(path), 0); /* NOLINT(cert-env33-c) */
}

static void touch(const struct fixture *f, const char *name)
{
    char path[128];
    (void)snprintf(path, sizeof(path), "%s/%s", f->folder, name);
    FILE *file = fopen(path, "we");
    assert_non_null(file);
    (void)fclose(file);
}

/* Copies a running VM, and works on its switchover. */
static uint64_t switch_over(struct fixture *f, const char *name, unsigned disk_count)
{
    uint64_t vm_id = import_world_disks(&f->world, name, disk_count);
    touch(f, "runs");
    take(f, vm_id);
    work(f, vm_id);
    set(f, vm_id, DROVER__IMPORT_ORDER__IMPORT_ORDER_FINISH);
    take(f, vm_id);
    work(f, vm_id);
    return vm_id;
}

static void test_a_host_restarts_the_source_that_it_has_stopped(void **state)
{
    struct fixture *f = *state;
    char words[1024];
    touch(f, "broken");
    uint64_t vm_id = switch_over(f, "web", 1);
    assert_asked(f, 1, " --check 1,/dev/mapper/drover-");
    assert_asked(f, 2, "stop --from ");
    asked(f, 2, words);
    assert_null(strstr(words, "--check"));
    assert_asked(f, 3, " --last ");
    take(f, vm_id);
    work(f, vm_id);
    assert_asked(f, 4, "start --from ");
    assert_int_equal(import_of(f, vm_id)->phase, DROVER__IMPORT_PHASE__IMPORT_PHASE_COPIED);
}

static void test_an_older_cluster_checks_before_the_shutdown(void **state)
{
    struct fixture *f = *state;
    uint64_t vm_id = switch_over(f, "files", 7);
    assert_non_null(strstr(REASON_TEXT(import_of(f, vm_id), problem), "more than 6 SATA disks"));
    assert_asked(f, 1, " --check ");
    vm_id = switch_over(f, "web", 1);
    assert_asked(f, 2, "copy --from "); /* the first one was not stopped */
    assert_asked(f, 3, " --check ");
    assert_asked(f, 4, "stop --from ");
    assert_int_equal(import_of(f, vm_id)->phase, DROVER__IMPORT_PHASE__IMPORT_PHASE_RUNS);
}

static void test_a_cancelled_copy_may_clean_up(void **state)
{
    struct fixture *f = *state;
    char path[128];
    uint64_t vm_id = import_world_vm(&f->world, "web", false);
    (void)snprintf(path, sizeof(path), "%s/slow", f->folder);
    touch(f, "slow");
    take(f, vm_id);
    (void)agent_imports_tick(f->imports);
    assert_soon(access(path, F_OK) != 0, (void)usleep(10000));
    set(f, vm_id, DROVER__IMPORT_ORDER__IMPORT_ORDER_CANCEL);
    (void)agent_imports_tick(f->imports);
    (void)uv_run(&f->loop, UV_RUN_DEFAULT);
    assert_asked(f, 1, "cleaned up");
}

static void test_a_source_that_does_not_answer_is_asked_later(void **state)
{
    struct fixture *f = *state;
    uint64_t vm_id = import_world_vm(&f->world, "web", false);
    touch(f, "later");
    take(f, vm_id);
    work(f, vm_id);
    assert_string_equal(import_of(f, vm_id)->problem, "it does not answer");
    assert_false(import_of(f, vm_id)->failed);
    assert_int_not_equal(import_of(f, vm_id)->again_unix_ms, 0);
}

static void test_no_importer_starts_on_a_refused_device(void **state)
{
    struct fixture *f = *state;
    static char device[128];
    char path[128];
    uint64_t vm_id = import_world_disks(&f->world, "web", 2);
    (void)snprintf(device, sizeof(device), "%s", world_vm(&f->world, vm_id)->spec->disks[1]->path);
    unlisted_path = device;
    take(f, vm_id);
    work(f, vm_id);
    assert_non_null(strstr(import_of(f, vm_id)->problem, device));
    (void)snprintf(path, sizeof(path), "%s/asked", f->folder);
    assert_int_not_equal(access(path, F_OK), 0);
}

static void test_discards_are_flushed_before_the_copy_begins(void **state)
{
    struct fixture *f = *state;
    char path[128];
    uint64_t vm_id = import_world_vm(&f->world, "web", false);
    take(f, vm_id);
    cluster_state_view(f->world.state)->imports[0]->used = true; /* by another host */
    flush_hangs = true;
    for (unsigned i = 0; i < 3; i++) {
        (void)agent_imports_tick(f->imports);
        (void)uv_run(&f->loop, UV_RUN_DEFAULT);
    }
    assert_int_equal(discard_count, 1);
    (void)snprintf(path, sizeof(path), "%s/asked", f->folder);
    assert_int_not_equal(access(path, F_OK), 0);
    flush_hangs = flushing = false;
    work(f, vm_id);
    assert_int_equal(discard_count, 1);
    assert_int_equal(import_of(f, vm_id)->phase, DROVER__IMPORT_PHASE__IMPORT_PHASE_COPIED);
}

int main(void)
{
    static uint32_t older_level = 2;
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_host_brings_a_vm_here_and_back, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_source_that_does_not_answer_is_asked_later, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_host_restarts_the_source_that_it_has_stopped, setup, teardown),
        cmocka_unit_test_prestate_setup_teardown(test_an_older_cluster_checks_before_the_shutdown, setup, teardown,
                                                 &older_level),
        cmocka_unit_test_setup_teardown(test_a_cancelled_copy_may_clean_up, setup, teardown),
        cmocka_unit_test_setup_teardown(test_no_importer_starts_on_a_refused_device, setup, teardown),
        cmocka_unit_test_setup_teardown(test_discards_are_flushed_before_the_copy_begins, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

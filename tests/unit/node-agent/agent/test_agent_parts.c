/* SPDX-License-Identifier: Apache-2.0 */
/* droverd's start that fails at each of its parts, and its end at any moment: nothing is left, and the next start works. All of it
 * runs in this process, as a cluster of one host. */
#include "node-agent/agent/core/agent_parts.h"

#include <arpa/inet.h>
#include <dirent.h>
#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>
#include <uv.h>

#include "base/err.h"
#include "base/log.h"
#include "node-agent/agent/core/agent.h"
#include "node-agent/config/config.h"
#include "tests/unit/support/free_address.h"
#include "tests/unit/support/unit.h"

#define ROWS_MAX 48u
#define TABLES   2u /* the member's, and its host's */

/* ---- a fault in one row of one table ----------------------------------------------- */

static struct {
    bool wanted, starts;   /* at its start, else when it is made */
    size_t table, row;     /* table: in the order in which they are made */
    size_t tables;         /* made so far */
    size_t counts[TABLES]; /* of their rows */
    unsigned met;
    struct agent_part changed[ROWS_MAX];
} fault;

static int failing_create(void *owner)
{
    (void)owner;
    fault.met++;
    return -ENOMEM;
}

static int failing_start(void *owner, struct error *err)
{
    (void)owner;
    fault.met++;
    return error_set(err, -EIO, "a fault of the test's");
}

int __real_agent_parts_create(struct agent_parts *parts, const struct agent_part *table, size_t count, void *owner);
int __wrap_agent_parts_create(struct agent_parts *parts, const struct agent_part *table, size_t count, void *owner);
int __wrap_agent_parts_create(struct agent_parts *parts, const struct agent_part *table, size_t count, void *owner)
{
    size_t number = fault.tables++;
    assert_true(count <= ROWS_MAX);
    if (number < TABLES) {
        fault.counts[number] = count;
    }
    if (!fault.wanted || number != fault.table) {
        return __real_agent_parts_create(parts, table, count, owner);
    }
    memcpy(fault.changed, table, count * sizeof(*table));
    if (fault.starts) {
        fault.changed[fault.row].start = failing_start;
    } else {
        fault.changed[fault.row].create = failing_create;
    }
    return __real_agent_parts_create(parts, fault.changed, count, owner);
}

/* ---- droverd ----------------------------------------------------------------------- */

struct fixture {
    char folder[32], state[64], run[64], address[FREE_ADDRESS_SIZE], api_address[FREE_ADDRESS_SIZE];
    struct agent_config config;
    struct log log;
    uv_loop_t loop;
    struct agent *agent;
    bool closed;
    pthread_t asker;
    const char *request; /* that is under way */
    size_t request_size;
    char answer[4096];
    atomic_bool sent, answered;
};

static size_t open_files(void)
{
    size_t count = 0;
    DIR *folder = opendir("/proc/self/fd");
    assert_non_null(folder);
    while (readdir(folder) != NULL) {
        count++;
    }
    (void)closedir(folder); /* it was only read */
    return count;
}

/* droverd does not wait for the thread that probes kernel TLS, so that thread's sockets would be counted at random. */
int __wrap_ktls_probe(void);
int __wrap_ktls_probe(void)
{
    return -ENOTSUP;
}

static bool leaves_files(size_t before)
{
    char command[32];
    if (open_files() <= before) {
        return false;
    }
    (void)snprintf(command, sizeof(command), "ls -l /proc/%d/fd", getpid());
    assert_int_equal(system(command), 0);
    return true;
}

static void begin(struct fixture *f)
{
    struct error err = {0};
    f->closed = false;
    fault.tables = 0;
    fault.met = 0;
    assert_int_equal(uv_loop_init(&f->loop), 0);
    assert_int_equal(agent_create(&f->loop, &f->config, &f->log, &f->agent, &err), 0);
    if (agent_start(f->agent, &err) != 0) {
        fail_msg("%s", err.text);
    }
}

static void on_closed(void *owner)
{
    struct fixture *f = owner;
    assert_false(f->closed);
    f->closed = true;
}

static void end(struct fixture *f)
{
    agent_close(f->agent, on_closed, f);
    (void)uv_run(&f->loop, UV_RUN_DEFAULT);
    assert_true(f->closed);
    agent_free(f->agent);
    assert_int_equal(uv_loop_close(&f->loop), 0); /* nothing is left open */
}

/* The agent's loop is this thread's, so another one asks. */
static void *ask_it(void *owner)
{
    struct fixture *f = owner;
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    (void)snprintf(address.sun_path, sizeof(address.sun_path), "%.64s/api.sock", f->run);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    size_t size = 0;
    if (connect(fd, (const struct sockaddr *)&address, sizeof(address)) == 0 &&
        write(fd, f->request, f->request_size) == (ssize_t)f->request_size) {
        ssize_t got = 0;
        atomic_store(&f->sent, true);
        while (size < sizeof(f->answer) - 1 && (got = read(fd, f->answer + size, sizeof(f->answer) - 1 - size)) > 0) {
            size += (size_t)got;
        }
    }
    f->answer[size] = '\0';
    (void)close(fd);
    atomic_store(&f->answered, true);
    return NULL;
}

static void turn(struct fixture *f)
{
    (void)uv_run(&f->loop, UV_RUN_NOWAIT);
    (void)usleep(1000);
}

static void ask_begin(struct fixture *f, const char *request, size_t size)
{
    f->request = request;
    f->request_size = size;
    atomic_store(&f->sent, false);
    atomic_store(&f->answered, false);
    assert_int_equal(pthread_create(&f->asker, NULL, ask_it, f), 0);
}

static const char *ask(struct fixture *f, const char *request, size_t size)
{
    ask_begin(f, request, size);
    assert_soon(atomic_load(&f->answered), turn(f));
    assert_int_equal(pthread_join(f->asker, NULL), 0);
    return f->answer;
}

/* With a body; `request` has room for it. */
static size_t write_request(char *request, size_t room, const char *line, const void *body, size_t size)
{
    int head = snprintf(
        request, room, "%s HTTP/1.1\r\nHost: a\r\nConnection: close\r\nContent-Type: %s\r\nContent-Length: %zu\r\n\r\n",
        line, strncmp(line, "PUT", 3) == 0 ? "application/octet-stream" : "application/json", size);
    assert_true(head > 0 && (size_t)head + size <= room);
    memcpy(request + head, body, size);
    return (size_t)head + size;
}

static const char *post(struct fixture *f, const char *path, const char *json)
{
    char line[128], request[512];
    (void)snprintf(line, sizeof(line), "POST %s", path);
    return ask(f, request, write_request(request, sizeof(request), line, json, strlen(json)));
}

static bool leads(struct fixture *f)
{
    static const char request[] = "GET /api/v1/cluster HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n";
    return strstr(ask(f, request, sizeof(request) - 1), "\"leader\":\"n1\"") != NULL;
}

static int setup(void **state)
{
    static struct fixture f;
    struct error err = {0};
    enum config_action action = CONFIG_ACTION_RUN;
    f = (struct fixture){.folder = "/tmp/drover-parts-XXXXXX"};
    assert_non_null(mkdtemp(f.folder));
    (void)snprintf(f.state, sizeof(f.state), "%s/state", f.folder);
    (void)snprintf(f.run, sizeof(f.run), "%s/run", f.folder);
    free_address(f.address);
    free_address(f.api_address);
    const char *const words[] = {"droverd",    "--config",    "/dev/null",     "--name",      "n1",
                                 "--address",  f.address,     "--api-address", f.api_address, "--web-address",
                                 "none",       "--state-dir", f.state,         "--run-dir",   f.run,
                                 "--watchdog", "none",        "--no-disks",    "--vmm-path",  "/bin/false"};
    assert_int_equal(config_load(sizeof(words) / sizeof(words[0]), (char **)(uintptr_t)words, &f.config, &action, &err),
                     0);
    log_init(&f.log, "test", LOG_LEVEL_ERROR);
    begin(&f);
    const char *said = post(&f, "/api/v1/cluster/init", "{}");
    if (strncmp(said, "HTTP/1.1 201", 12) != 0) {
        fail_msg("no cluster: %s", said);
    }
    assert_soon(leads(&f), turn(&f));
    end(&f);
    *state = &f;
    return 0;
}

static int teardown(void **state)
{
    const struct fixture *f = *state;
    char command[64];
    (void)snprintf(command, sizeof(command), "rm -rf %s", f->folder);
    return system(command); /* it is this test's own */
}

/* ---- the tests --------------------------------------------------------------------- */

static void test_a_start_that_fails_at_any_part_leaves_nothing(void **state)
{
    struct fixture *f = *state;
    size_t before = open_files();
    for (fault.table = 0; fault.table < TABLES; fault.table++) {
        for (fault.row = 0; fault.row < fault.counts[fault.table]; fault.row++) {
            for (unsigned step = 0; step < 4; step++) {
                fault.wanted = true;
                fault.starts = step % 2 == 1;
                begin(f);
                assert_int_equal(fault.met, 1);
                for (unsigned turns = 0; step >= 2 && turns < 20; turns++) { /* what has failed is stopped meanwhile */
                    turn(f);
                }
                end(f);
                if (leaves_files(before)) {
                    fail_msg("table %zu row %zu step %u leaves files open", fault.table, fault.row, step);
                }
            }
        }
    }
    fault.wanted = false;
    begin(f);
    assert_soon(leads(f), turn(f));
    end(f);
}

static void test_it_can_end_at_any_moment(void **state)
{
    struct fixture *f = *state;
    size_t before = open_files();
    for (unsigned turns = 0; turns < 300; turns += 1 + turns / 4) {
        begin(f);
        for (unsigned i = 0; i < turns; i++) {
            turn(f);
        }
        end(f);
        assert_false(leaves_files(before));
    }
}

/* On its way into the cluster's list, too. */
static void test_who_sends_an_image_gets_an_answer_whenever_it_ends(void **state)
{
    static char disc[40000], request[sizeof(disc) + 512]; /* an ISO's head is enough */
    struct fixture *f = *state;
    unsigned made = 0, refused = 0;
    memcpy(disc + 32769, "CD001", 5);
    for (unsigned turns = 3; turns < 60; turns += 4) {
        char body[64];
        begin(f);
        assert_soon(leads(f), turn(f));
        assert_non_null(strstr(post(f, "/api/v1/uploads", "{}"), "\"id\":1,"));
        disc[0] = (char)turns; /* another one each time */
        size_t size = write_request(request, sizeof(request), "PUT /api/v1/uploads/1?offset=0", disc, sizeof(disc));
        assert_non_null(strstr(ask(f, request, size), "HTTP/1.1 200"));
        (void)snprintf(body, sizeof(body), "{\"name\":\"a%u.iso\"}", turns);
        ask_begin(f, request,
                  write_request(request, sizeof(request), "POST /api/v1/uploads/1/image", body, strlen(body)));
        assert_soon(atomic_load(&f->sent), (void)usleep(1000));
        for (unsigned i = 0; i < turns; i++) {
            turn(f);
        }
        end(f);
        assert_int_equal(pthread_join(f->asker, NULL), 0);
        if (strncmp(f->answer, "HTTP/1.1 ", 9) != 0) {
            fail_msg("no answer after %u turns", turns);
        }
        made += strstr(f->answer, "HTTP/1.1 201") != NULL;
        refused += strstr(f->answer, "droverd is stopping") != NULL;
    }
    print_message("%u made, %u refused\n", made, refused);
    assert_true(refused > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_start_that_fails_at_any_part_leaves_nothing),
        cmocka_unit_test(test_it_can_end_at_any_moment),
        cmocka_unit_test(test_who_sends_an_image_gets_an_answer_whenever_it_ends),
    };
    (void)signal(SIGPIPE, SIG_IGN); /* as droverd does */
    unit_end_at_failure();
    return cmocka_run_group_tests(tests, setup, teardown);
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/auth/agent_directory.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/id.h"
#include "base/log.h"
#include "base/process.h"
#include "consensus/state/auth/users.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/record.h"
#include "node-agent/agent/auth/agent_seal.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/api/core/api_error.h"
#include "node-agent/child/child_run.h"
#include "node-agent/config/config.h"
#include "node-agent/directory/directory_answer.h"
#include "node-agent/directory/directory_plan.h"
#include "node-agent/peers/propose.h"

#define JOBS_MOST      8u
#define CONNECT_S      5 /* while there is another server to try */
#define CONNECT_LAST_S 12
#define SERVER_MS      20000u /* for all that one server is asked */
#define RECORD_MS      10000u /* for the leader to note it, and this host to hear of that */
#define LOOK_MS        20u

#define AWAY                                                                                                           \
    "the LDAP directory is unreachable: try again later. Local users can log in, and can diagnose it with 'drover "    \
    "directory test'"

enum kind { KIND_LOGIN, KIND_TEST, KIND_ROUND };

/* One question, from the first server that is asked until the state has the answer. */
struct job {
    struct agent_directory *directory;
    enum kind kind;
    char typed[DIRECTORY_NAME_SIZE], password[DIRECTORY_TEXT_SIZE];
    bool trusted;
    Drover__Directory *settings; /* as they were at its start, open */
    size_t first, tried;         /* servers */
    struct child_run *run;       /* NULL: no server is being asked */
    struct directory_answer answer;
    char name[LIMIT_NAME_SIZE];  /* of the person here */
    json_t *results;             /* of a test */
    uint64_t index, until_ms;    /* of its command, while this host waits to apply it; 0: it does not */
    api_directory_answered done; /* NULL: of a round */
    void *request;
    const char *reason; /* of a refusal by the state, until finish() has returned */
};

struct agent_directory {
    const struct member_context *context;
    struct propose *propose;
    struct job *jobs[JOBS_MOST];
    size_t server; /* that has answered last */
    struct directory_round round;
    bool in_round; /* one of the jobs is */
    bool closing;
    void (*closed)(void *owner);
    void *closed_owner;
};

static const Drover__ClusterState *view(const struct agent_directory *directory)
{
    const struct member_context *context = directory->context;
    return cluster_state_view(context->known != NULL ? context->known : context->state);
}

/* ---- the end of a job -------------------------------------------------------------- */

static void end_if_closed(struct agent_directory *directory)
{
    for (size_t i = 0; i < JOBS_MOST; i++) {
        if (directory->jobs[i] != NULL && directory->jobs[i]->run != NULL) {
            return;
        }
    }
    if (directory->closed != NULL) {
        TAKE(directory->closed)(directory->closed_owner);
    }
}

static void job_free(struct job *job)
{
    if (job->settings != NULL) {
        explicit_bzero(job->settings->bind_password, strlen(job->settings->bind_password));
    }
    record_free(job->settings);
    json_decref(job->results);
    explicit_bzero(job->password, sizeof(job->password));
    free(job);
}

static void finish(struct job *job, int error, const char *text)
{
    struct agent_directory *directory = job->directory;
    for (size_t i = 0; i < JOBS_MOST; i++) {
        directory->jobs[i] = directory->jobs[i] == job ? NULL : directory->jobs[i];
    }
    if (job->kind == KIND_ROUND) {
        directory->in_round = false;
    } else {
        const struct error outcome = error_of_text(error, job->reason, error != 0 ? text : NULL);
        job->done(job->request, &outcome, text);
    }
    if (!directory->closing) {
        agent_turn_wake(directory->context->turn);
    }
    job_free(job);
}

/* ---- what the directory said goes into the state ----------------------------------- */

static void on_recorded(void *owner, const struct propose_answer *answer)
{
    struct job *job = owner;
    bool silent =
        answer->error == DROVER_ENOLEADER || answer->error == DROVER_ENOTLEADER || answer->error == DROVER_ETIMEDOUT2;
    if (job->directory->closing || silent) {
        finish(job, DROVER_ENOLEADER,
               "cannot record this login while the cluster has no quorum: only local users can log in");
    } else if (answer->error != 0) {
        log_warn(job->directory->context->log, "cannot store the LDAP result user=%s err=%s", job->name, answer->text);
        job->reason = answer->reason;
        finish(job, answer->error, answer->text);
    } else {
        job->index = answer->index;
        job->until_ms = clock_now_ms() + RECORD_MS;
        agent_turn_wake(job->directory->context->turn);
    }
}

/* `admitted` false: the person gets in no more. */
static void record_person(struct job *job, bool admitted)
{
    const struct directory_answer *answer = &job->answer;
    const Drover__UserRecord *user = users_user(view(job->directory), job->name);
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__DirectoryPerson order = DROVER__DIRECTORY_PERSON__INIT;
    char *groups[DIRECTORY_GROUPS_MOST];
    uint8_t key[USERS_KEY_SIZE];
    if (admitted ? directory_plan_is_known(user, answer) : !directory_is_person(user)) {
        finish(job, 0, job->name);
        return;
    }
    order.name = job->name;
    order.id = admitted ? job->answer.id : user->directory_id;
    if (admitted) {
        order.dn = job->answer.dn;
        order.stamp = job->answer.stamp;
        order.groups = groups;
        for (; order.n_groups < answer->group_count; order.n_groups++) {
            groups[order.n_groups] = job->answer.groups[order.n_groups];
        }
    }
    order.session_key = (ProtobufCBinaryData){.data = key, .len = job->kind == KIND_LOGIN ? sizeof(key) : 0};
    command.what_case = DROVER__COMMAND__WHAT_DIRECTORY_PERSON;
    command.directory_person = &order;
    int rv = id_random_bytes(key, sizeof(key));
    rv = rv != 0 ? rv : propose_command(job->directory->propose, &command, clock_now_ms(), RECORD_MS, on_recorded, job);
    explicit_bzero(key, sizeof(key));
    if (rv != 0) {
        finish(job, rv, NULL);
    }
}

static void on_problem_recorded(void *owner, const struct propose_answer *answer)
{
    /* If it was not, the next look finds the same news. */
}

static void record_problem(const struct job *job, const char *server, enum directory_news news)
{
    char problem[DIRECTORY_NAME_SIZE + sizeof(job->answer.text) + 2] = "";
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__DirectoryProblem order = DROVER__DIRECTORY_PROBLEM__INIT;
    if (news == DIRECTORY_IS_AWAY) {
        (void)snprintf(problem, sizeof(problem), "%s: %s", server, job->answer.text);
    }
    order.problem = problem;
    command.what_case = DROVER__COMMAND__WHAT_DIRECTORY_PROBLEM;
    command.directory_problem = &order;
    (void)propose_command(job->directory->propose, &command, clock_now_ms(), RECORD_MS, on_problem_recorded, NULL);
}

/* ---- answers ----------------------------------------------------------------------- */

static void end_login(struct job *job)
{
    const struct directory_answer *answer = &job->answer;
    if (answer->verdict == DIRECTORY_GOOD) {
        directory_plan_name(view(job->directory), answer, job->name);
        record_person(job, true);
        return;
    }
    if (answer->account[0] != '\0') { /* else it may be a password that was typed as a name */
        log_notice(job->directory->context->log, "the LDAP directory rejected a login account=%s why=%s",
                   answer->account, answer->text);
    }
    if (answer->verdict == DIRECTORY_AWAY || answer->verdict == DIRECTORY_BROKEN) {
        finish(job, DROVER_EWRONGSTATE, AWAY);
    } else if (answer->verdict == DIRECTORY_HELD) {
        finish(job, API_ETOOFAST, "too many failed logins for this LDAP account: try again later");
    } else {
        finish(job, API_ELOGIN, answer->verdict == DIRECTORY_LATER ? answer->text : "");
    }
}

/* Sessions go on while the directory is away, and while an account is locked: anybody can bring that about. */
static void end_look(struct job *job, const char *server)
{
    enum directory_verdict verdict = job->answer.verdict;
    enum directory_news news = directory_plan_heard(&job->directory->round, view(job->directory)->directory, verdict);
    if (news != DIRECTORY_NO_NEWS) {
        record_problem(job, server, news);
    }
    if (verdict == DIRECTORY_AWAY || verdict == DIRECTORY_BROKEN) {
        finish(job, 0, NULL);
        return;
    }
    bool admitted = verdict == DIRECTORY_GOOD || verdict == DIRECTORY_HELD;
    if (!admitted) {
        log_notice(job->directory->context->log, "the LDAP directory no longer admits a user user=%s why=%s", job->name,
                   job->answer.text);
    }
    record_person(job, admitted);
}

static void end_test(struct job *job)
{
    CLEANUP(cleanup_free) char *text = json_dumps(job->results, JSON_COMPACT);
    finish(job, text != NULL ? 0 : -ENOMEM, text);
}

static void read_answer(struct job *job, const struct child_run_end *end)
{
    char line[ERROR_TEXT_SIZE];
    directory_answer_read(end->error == 0 && end->status == 0 ? end->output : "", &job->answer);
    if (end->error == -ETIMEDOUT || (end->error == 0 && end->status == 128 + SIGALRM)) {
        (void)directory_answer_set(&job->answer, DIRECTORY_AWAY, "the LDAP server or the DNS server timed out");
    } else if (end->error != 0 || end->status != 0) {
        child_run_explain(end, "drover-directory", line);
        (void)directory_answer_set(&job->answer, DIRECTORY_AWAY, "%s", line);
    }
}

static int ask_server(struct job *job);

static void on_answered(void *owner, const struct child_run_end *end)
{
    struct job *job = owner;
    struct agent_directory *directory = job->directory;
    const Drover__Directory *settings = view(directory)->directory;
    size_t server = (job->first + job->tried++) % job->settings->n_servers;
    job->run = NULL;
    if (directory->closing || settings == NULL || settings->since_index != job->settings->since_index) {
        finish(job, DROVER_ECONFLICT, "the LDAP settings have just changed, or droverd is stopping: try again");
        end_if_closed(directory);
        return;
    }
    read_answer(job, end);
    bool away = job->answer.verdict == DIRECTORY_AWAY;
    directory->server = away || job->kind == KIND_TEST ? directory->server : server;
    if (job->kind == KIND_TEST) {
        (void)json_array_append_new(job->results,
                                    directory_plan_result(view(directory), settings->servers[server], &job->answer));
    } else if (away || job->answer.verdict == DIRECTORY_BROKEN) {
        log_warn(directory->context->log, "cannot query the LDAP directory server=%s err=%s", settings->servers[server],
                 job->answer.text);
    }
    if ((away || job->kind == KIND_TEST) && job->tried < settings->n_servers) {
        int rv = ask_server(job);
        if (rv != 0) {
            finish(job, rv, NULL);
        }
    } else if (job->kind == KIND_LOGIN) {
        end_login(job);
    } else if (job->kind == KIND_TEST) {
        end_test(job);
    } else {
        end_look(job, settings->servers[server]);
    }
}

/* ---- questions --------------------------------------------------------------------- */

static char *question_of(const struct job *job)
{
    const Drover__Directory *settings = job->settings;
    CLEANUP(cleanup_free)
    char *ca = strndup(settings->ca_pem.len > 0 ? (const char *)settings->ca_pem.data : "", settings->ca_pem.len);
    struct directory_question question = {.server = settings->servers[(job->first + job->tried) % settings->n_servers],
                                          .domain = settings->domain,
                                          .base = settings->base_dn,
                                          .bind_name = settings->bind_name,
                                          .bind_password = settings->bind_password,
                                          .ca = ca,
                                          .filter = settings->people_filter,
                                          .password = job->kind == KIND_LOGIN ? job->password : NULL,
                                          .connect_s =
                                              job->tried + 1 < settings->n_servers ? CONNECT_S : CONNECT_LAST_S,
                                          .trusted = job->trusted};
    directory_plan_question(view(job->directory), job->typed, &question);
    json_t *object = directory_question_json(&question);
    char *text = json_dumps(object, JSON_COMPACT);
    json_decref(object);
    json_decref(question.groups);
    return text;
}

static int ask_server(struct job *job)
{
    static const struct child_run_ops ops = {.done = on_answered};
    const struct member_context *context = job->directory->context;
    char program[LIMIT_PATH_SIZE + 32];
    process_beside(context->config->vmm_path, "drover-directory", program, sizeof(program));
    const char *const arguments[] = {program, NULL};
    CLEANUP(cleanup_free) char *text = question_of(job);
    if (text == NULL) {
        return -ENOMEM;
    }
    const struct child_run_order order = {
        .arguments = arguments, .input = text, .input_size = strlen(text), .limit_ms = SERVER_MS};
    int rv = child_run_start(context->loop, &order, &ops, job, &job->run);
    explicit_bzero(text, order.input_size);
    return rv;
}

static int start(struct agent_directory *directory, enum kind kind, const struct api_directory_order *order,
                 api_directory_answered done, void *request, struct error *err)
{
    size_t place = 0;
    while (place < JOBS_MOST && directory->jobs[place] != NULL) {
        place++;
    }
    if (place == JOBS_MOST || directory->closing) {
        return error_set(err, API_ETOOFAST, "too many LDAP queries are pending: try again in a moment");
    }
    if (directory->context->identity->witness) {
        return error_set(err, DROVER_EWRONGSTATE,
                         "this host is a witness and cannot query the LDAP directory: use another host");
    }
    struct job *job = calloc(1, sizeof(*job));
    if (job == NULL) {
        return error_set(err, -ENOMEM, "out of memory");
    }
    job->directory = directory;
    job->kind = kind;
    job->trusted = order->trusted;
    job->done = done;
    job->request = request;
    job->first = kind == KIND_TEST ? 0 : directory->server;
    job->results = json_array();
    job->settings = agent_seal_open(directory->context, view(directory)->directory);
    (void)snprintf(job->typed, sizeof(job->typed), "%s", order->name);
    (void)snprintf(job->password, sizeof(job->password), "%s", order->password != NULL ? order->password : "");
    (void)snprintf(job->name, sizeof(job->name), "%s", kind == KIND_ROUND ? order->name : "");
    int rv = job->settings == NULL ? DROVER_EWRONGSTATE : ask_server(job);
    if (rv != 0) {
        job_free(job);
        return error_set(err, rv, "this host cannot query the LDAP directory yet: try again in a moment");
    }
    directory->jobs[place] = job;
    return 0;
}

int agent_directory_ask(struct agent_directory *directory, const struct api_directory_order *order,
                        api_directory_answered done, void *request, struct error *err)
{
    return start(directory, order->password != NULL ? KIND_LOGIN : KIND_TEST, order, done, request, err);
}

uint32_t agent_directory_tick(struct agent_directory *directory, bool leads)
{
    uint64_t now_ms = clock_now_ms();
    uint32_t wait_ms = UINT32_MAX;
    for (size_t i = 0; i < JOBS_MOST; i++) {
        struct job *job = directory->jobs[i];
        if (job == NULL || job->until_ms == 0) {
            continue;
        }
        if (view(directory)->applied_index >= job->index) {
            finish(job, 0, job->name);
        } else if (now_ms >= job->until_ms) {
            finish(job, DROVER_ENOLEADER, "this host is still catching up with the cluster: try again in a moment");
        } else {
            wait_ms = LOOK_MS;
        }
    }
    if (!leads || directory->in_round) {
        return wait_ms;
    }
    uint32_t round_ms = UINT32_MAX;
    const Drover__UserRecord *user = directory_plan_next(&directory->round, view(directory), now_ms, &round_ms);
    if (user != NULL) {
        const struct api_directory_order order = {.name = user->name};
        directory->in_round = start(directory, KIND_ROUND, &order, NULL, NULL, NULL) == 0; /* else in the next round */
        round_ms = directory->in_round ? UINT32_MAX : MS_PER_S;
    }
    return agent_turn_sooner(wait_ms, round_ms);
}

/* ---- its life ---------------------------------------------------------------------- */

int agent_directory_create(const struct member_context *context, struct propose *propose,
                           struct agent_directory **ret_directory)
{
    struct agent_directory *directory = calloc(1, sizeof(*directory));
    if (directory == NULL) {
        return -ENOMEM;
    }
    directory->context = context;
    directory->propose = propose;
    *ret_directory = directory;
    return 0;
}

/* Jobs whose command is out end when the proposals do, which is before this is freed. */
void agent_directory_close(struct agent_directory *directory, void (*closed)(void *owner), void *owner)
{
    CHECK(!directory->closing);
    directory->closing = true;
    for (size_t i = 0; i < JOBS_MOST; i++) {
        struct job *job = directory->jobs[i];
        if (job != NULL && job->run != NULL) {
            child_run_stop(job->run);
        } else if (job != NULL && job->until_ms != 0) {
            finish(job, DROVER_ENOTLEADER, "droverd is stopping on this host: use another host");
        }
    }
    directory->closed = closed;
    directory->closed_owner = owner;
    end_if_closed(directory);
}

void agent_directory_free(struct agent_directory *directory)
{
    free(directory);
}

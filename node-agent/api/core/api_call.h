/* SPDX-License-Identifier: Apache-2.0 */
/* One request as its handler sees it: how to answer it, wait, propose a command and keep data. Loop thread only. */
#ifndef DROVER_NODE_AGENT_API_CORE_API_CALL_H
#define DROVER_NODE_AGENT_API_CORE_API_CALL_H

#include <jansson.h>

#include "base/err.h"
#include "base/limits.h"
#include "consensus/spec/vm_revision.h"
#include "node-agent/api/auth/api_access.h"
#include "node-agent/api/core/api_backend.h"
#include "node-agent/api/core/api_request.h"
#include "node-agent/api/json/json_reader.h"
#include "node-agent/api/json/json_view.h"
#include "node-agent/api/json/json_vm.h"

/* Room for the quotes, and for one more character to detect a value that is too long. */
#define API_REVISION_SIZE (VM_REVISION_TEXT_SIZE + 3)

enum api_call_state {
    API_CALL_STATE_HANDLING, /* in its handler, or in the backend */
    API_CALL_STATE_WAITING,  /* for a change of the state, or a timeout */
    API_CALL_STATE_DONE,     /* the answer is ready */
};

/* Owned by the core until the answer is delivered or the client has gone. Data of one handler belongs in `context`. */
struct api_call {
    struct api_core *core;
    struct api_call *next, *previous;
    unsigned state; /* enum api_call_state */
    bool lent;      /* the backend will call back, so the call must live until then */

    /* The client. */
    struct api_who who;
    struct api_shown shown; /* the credentials, whether valid or not */
    char from[80];          /* as in api_attempt */
    char *session;          /* as in api_incoming */
    char *device;           /* as in api_incoming */
    bool forwarded;
    api_answer answer; /* NULL: the client has gone */
    void *request;

    /* The request. */
    const struct api_route *route;
    char method[8];
    char path[API_PATH_SIZE];               /* as received */
    char text[API_PATH_SIZE];               /* split into segments and query */
    const char *segments[API_SEGMENTS_MAX]; /* after "/api/v1" */
    unsigned segment_count;
    char *query;    /* after the "?", or "" */
    json_t *body;   /* an object; empty if there was none */
    void *raw_body; /* for forwarding */
    size_t raw_size;
    char key[LIMIT_REQUEST_ID_SIZE];  /* Idempotency-Key, or "" */
    uint64_t digest;                  /* of the request, stored with `key` */
    char revision[API_REVISION_SIZE]; /* If-Match, or "" */
    uint64_t subject_id;              /* the VM, host or other record that the request is about */

    /* Routing. */
    uint64_t at_host_id;     /* the host that must answer; 0: the leader */
    bool unconfirmed;        /* this host was the leader, and cannot confirm that it still is */
    bool again;              /* WAITING to be served again from the start */
    uint64_t again_until_ms; /* 0: not served again yet */

    /* WAITING. */
    uint64_t wait_until_ms;
    uint64_t wait_began_ms; /* see api_wait_began_ms() */
    struct api_list *list;  /* the answer is built in slices (api_list.h), or NULL */
    struct {
        void (*then)(struct api_call *call); /* NULL: not waiting for the log */
        bool asked;                          /* the leader was asked after the wait began */
        uint64_t index;                      /* the log index to wait for; UINT64_MAX: not known yet */
        uint64_t until_ms;                   /* 0: has not waited yet */
    } catch_up;

    /* An operation of the backend. */
    void (*then)(struct api_call *call, uint64_t result_id);
    bool (*refused)(struct api_call *call, int error); /* optional; true: it has handled the refusal */
    bool partly;                  /* another command follows this one, so `key` is not recorded yet */
    char notice[ERROR_TEXT_SIZE]; /* a side effect of the command, for the answer, or "" */

    /* See api_audit.h. */
    bool audit_begun;   /* the operation may have changed something, even if it fails */
    bool audit_settled; /* a command or another host has the entry, or it was written before */

    /* See api_context(). */
    void *context;
    size_t context_size;
    void (*context_done)(void *context);

    /* DONE. */
    unsigned status;
    char *answer_text;
    size_t answer_size;
};

/* The handler's own data, which lasts while the call waits or is served again; callbacks find it in call->context. The
 * first use allocates it zeroed. When the call is freed, also because its client has gone, `done` (may be NULL) runs and
 * the memory is wiped. NULL: out of memory, and the call has been answered. */
void *api_context(struct api_call *call, size_t size, void (*done)(void *context));

/* Starts a reader of the request's body. */
void api_reader_init(struct json_reader *reader, const struct api_call *call, struct error *err);

/* Answers the call. Takes `object`. */
void api_finish(struct api_call *call, unsigned status, json_t *object);
/* Answers with JSON text. Takes `text`; NULL means out of memory. */
void api_finish_text(struct api_call *call, unsigned status, char *text);
/* Answers with a part of a file, for a path that ends in "/data". */
void api_finish_data(struct api_call *call, unsigned status, const void *data, size_t size);
/* Answers with an error, as far as the client may see it. */
void api_fail_err(struct api_call *call, const struct error *err);
/* The same after a function that has returned `error`, and may have left `err` empty. */
void api_fail_as(struct api_call *call, int error, const struct error *err);
/* The same with the parameters of error_refuse() and error_refuse_field(). */
#define api_refuse(call, error, reason, ...) api_refuse_field(call, error, reason, NULL, __VA_ARGS__)
void api_refuse_field(struct api_call *call, int error, const char *reason, const char *field, const char *format, ...)
    __attribute__((format(printf, 5, 6)));
/* For a failure that another module reports without a reason: the answer has the general reason of `error`. */
void api_fail(struct api_call *call, int error, const char *text);
/* api_fail_as() before anything was done: after DROVER_ENOTLEADER the next leader is tried, for half a minute. */
void api_fail_untouched(struct api_call *call, int error, const struct error *err);
/* api_fail_err() for an error that rests on this host's copy of the state, before anything was done. On a route that any
 * host answers, the call is first served once more after api_catch_up(). */
void api_fail_late(struct api_call *call, const struct error *err);
/* The same with a fixed text. */
void api_refuse_late(struct api_call *call, int error, const char *reason, const char *text);

/* Proposes a command through Raft; `then` runs when this host has applied it. */
void api_propose(struct api_call *call, const Drover__Command *command,
                 void (*then)(struct api_call *call, uint64_t result_id));
/* The callback for other backend operations: runs call->then, or fails the call. Set call->lent first. */
void api_backend_done(void *request, int error, const char *text, uint64_t result_id);
/* The same as an api_committed. */
void api_backend_committed(void *request, const struct error *outcome, uint64_t result_id);

/* Calls the handler again at `until_ms`, or earlier if the state changes. */
void api_wait(struct api_call *call, uint64_t until_ms);
/* The time of the first use of this function for the call, from which a handler limits its total wait. */
uint64_t api_wait_began_ms(struct api_call *call, uint64_t now_ms);
/* Calls the route's handler, if the client still has the permission. */
void api_handle_again(struct api_call *call);

const struct cluster_state *api_state(const struct api_call *call);
struct api_self api_self_of(const struct api_call *call);
/* The cluster's Unix time, by which all hosts date and check sessions, codes and tokens. */
uint64_t api_now_ms(const struct api_core *core);
struct json_vm_seen api_vm_seen(const struct api_call *call, const Drover__VmRecord *vm);
struct json_host_seen api_host_seen(const struct api_call *call, uint64_t host_id);

#endif

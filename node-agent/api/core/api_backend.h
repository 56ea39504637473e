/* SPDX-License-Identifier: Apache-2.0 */
/* What the API knows of the agent, and asks of it. Loop thread only. */
#ifndef DROVER_NODE_AGENT_API_CORE_API_BACKEND_H
#define DROVER_NODE_AGENT_API_CORE_API_BACKEND_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/limits.h"
#include "proto/peer.pb-c.h"

struct buffer;
struct balance_advice;
struct relief_advice;
struct cluster_state;
struct error;
struct event_search;
struct json_t;
struct metrics;
struct metrics_year;
struct link_table;
struct upsc_result;

/* This host, as the API shows it. */
struct api_self {
    uint64_t host_id;        /* 0: not in a cluster */
    uint64_t leader_host_id; /* 0: none known */
    uint64_t term;
    bool leads; /* and has applied a barrier of this term: may answer for the cluster */
    uint64_t lease_deadline_ms; /* CLOCK_BOOTTIME; 0: none */
    uint64_t quorum_lost_unix_ms; /* since when this host sees no leader; 0: it sees one, or does not know */
    uint32_t watchdog_ms;
    const char *watchdog_text; /* why there is none; may be NULL */
    uint32_t shutdown_move_s, shutdown_stop_s; /* as configured */
    bool can_reboot; /* systemd runs the agent */
    bool leaving;    /* this host is shutting down, even if the cluster does not know it */
    uint64_t without_vote[LIMIT_HOSTS]; /* hosts that gave up their votes until they are back */
    uint64_t gives_up_vote;             /* a host that is about to; 0: none */
    const char *notice;  /* what is wrong with this host's settings or network, and only it knows; NULL: nothing */
    const char *failure; /* why this member of a cluster can't go on for now; NULL: it can */
};

enum api_power_order {
    API_POWER_FENCE,
    API_POWER_TEST,       /* by the machine's GUID */
    API_POWER_TEST_CYCLE, /* by switching the drained host off and on again */
};

/* What this host keeps the cluster's disks on: devices more, or one less; or its key. */
struct api_storage_order {
    const char *const *devices;
    size_t count;
    bool remove;
    const char *key; /* to encrypt it with, */
    bool unlock;     /* or to unlock it */
    bool recreate;   /* its empty pool */
    uint64_t pool_id;
};

/* An image in pieces: agent_images.h. */
struct api_upload {
    enum api_upload_kind {
        API_UPLOAD_BEGIN,  /* of `size` bytes, or 0 if that is not known: the result is its id */
        API_UPLOAD_WRITE,  /* `data` at `offset` */
        API_UPLOAD_FINISH, /* it becomes the image `name`: the result is the image's id */
        API_UPLOAD_DROP,
    } kind;
    uint64_t id, offset;
    bool to_disk; /* `id` is that of a disk's task, and WRITE and FINISH are for its device */
    const void *data;
    uint64_t size;
    const char *name, *sha256; /* sha256 "": any */
    const char *by;            /* who asked for it; "": somebody on a host */
    bool passing;              /* as in ImageRecord, as the next */
    const char *origin;
    bool sha512;               /* BEGIN: `sha256` will be a SHA-512 */
    Drover__Audit *audit; /* as in Command; NULL: none */
};

/* For a reader of OVF, OVA and VMDK: agent_readers.h. Valid during the call. */
struct api_reader_order {
    enum api_reader_kind {
        API_READER_OPEN,
        API_READER_ANSWER,      /* begins `step` with `data`, or goes on with it. -EBUSY: another request is at it */
        API_READER_FETCH,       /* the current frame; a message ends the step */
        API_READER_WRITTEN,     /* the piece was written: the next frame is due */
        API_READER_NOT_WRITTEN, /* the step may be repeated, and gives the same piece */
        API_READER_CLOSE,
    } kind;
    uint64_t id, step;
    const char *by; /* only the user who has opened a reader finds it */
    const void *data;
    size_t size;
    void (*ready)(void *request); /* once, later, if FETCH gives API_READER_PENDING: fetch again */
    void *request;
};

struct api_reader_frame {
    enum api_reader_frame_kind { API_READER_PENDING, API_READER_MESSAGE, API_READER_PIECE } kind;
    uint64_t id;      /* of API_READER_OPEN, which sets nothing else */
    uint64_t offset;  /* of a piece, on its disk */
    const void *data; /* valid until the next order */
    size_t size;
};

/* An image that this host fetches by itself: agent_downloads.h. Valid during the call. */
struct api_download_order {
    const char *url, *name;
    const char *sum; /* SHA-256 or SHA-512; "": one that is published beside it, or any */
    const char *by;  /* who asked for it; "": somebody on a host */
};

struct api_download {
    uint64_t id;
    const char *name, *state; /* "running", "checking", "done" or "failed" */
    uint64_t bytes, size_bytes; /* that have come; of the file, 0: not known */
    bool checked;               /* a checksum is known */
    const char *error;          /* "": none */
};

/* A disk that was written into a file. */
struct api_export {
    bool ready;
    unsigned permille;
    uint64_t size_bytes;
    const char *error; /* "": none */
};

/* Files that are read out of a backup. */
struct api_reading {
    uint64_t bytes; /* that have come so far */
    bool over;
    const char *problem; /* "": none. Valid until the loop's next turn */
};

/* Another product whose VMs are imported. Valid during the call. */
struct api_import_source {
    const char *source;          /* as `drover-import --from` takes it */
    const char *user, *password; /* "": none */
};

/* A question for the company's directory. Valid during the call. */
struct api_directory_order {
    const char *name;     /* as it was typed; of a test also "" */
    const char *password; /* NULL: a test */
    bool trusted;         /* that person has logged in with this browser before */
};

/* Where this host serves the page. */
struct api_web {
    char address[LIMIT_ADDRESS_SIZE]; /* HOST:PORT; "": nowhere */
    char sha256[96];                  /* of its certificate, as browsers show it: "AB:CD..." */
    bool open;
    bool own;               /* the certificate is one that somebody brought */
    uint64_t until_unix_ms; /* when it ends; 0: never */
};

enum api_acme_order { API_ACME_SET, API_ACME_RENEW, API_ACME_OFF };

#define API_SIGNATURE_SIZE 64u /* Ed25519 */

enum api_look {
    API_LOOK_CONSOLE, /* its serial port */
    API_LOOK_SCREEN,
    API_LOOK_FILES, /* out of its backup */
};

#define API_GUEST_TEXT_SIZE 256

/* A new password for a user inside a guest that runs here. Valid during the call. */
struct api_guest_password {
    uint64_t vm_id, epoch;
    const char *user, *password;
};

struct api_init {
    const char *name;        /* of this host */
    const char *address;     /* "HOST:PORT" of its agent */
    const char *api_address; /* "HOST:PORT" of its TLS API */
    const char *address2;    /* IP; "": as droverd is configured */
    uint32_t lease_ms;       /* 0: default */
};

struct api_join {
    const char *token; /* text: join_token.h */
    const char *name;
    const char *address;
    const char *api_address;
    const char *address2;
    bool witness;
};

/* A host's removal; the request's key and digest, as in Command. */
struct api_removal {
    uint64_t host_id;
    const char *request_id;
    uint64_t request_digest;
    bool lose_disks; /* also those whose data it alone has */
    bool lose_majority; /* also if those that are up can decide nothing without it */
    const char *by;  /* as in Command */
    Drover__Audit *audit; /* as in Command; NULL: none */
};

/* What 'drover cluster backup' wrote, and which other hosts an operator says are off. Valid
 * during the call. */
struct api_restore {
    const void *state, *host; /* a saved state, a packed HostBackup */
    size_t state_size, host_size;
    const char *off[LIMIT_HOSTS];
    size_t off_count;
};

/* An operator says that a host is off: controller.h. */
struct api_statement {
    uint64_t host_id;
    uint64_t asked_ms;  /* CLOCK_BOOTTIME of the first time */
    const char *detail; /* who says so, and when */
};

/* `error` 0, or a code with `text` (one line that says what to do). */
typedef void (*api_done)(void *request, int error, const char *text, uint64_t result_id);
/* The same for an operation that the replicated state may refuse. `outcome` is never NULL. */
typedef void (*api_committed)(void *request, const struct error *outcome, uint64_t result_id);
/* `answer`: with the code 0, the name of the user or the JSON of a test. */
typedef void (*api_directory_answered)(void *request, const struct error *outcome, const char *answer);
typedef void (*api_file_read)(void *request, int error, const char *text, const void *data, size_t size);
/* `error` 0 and the leader's answer; or it could not be had, with `text`. */
typedef void (*api_forwarded)(void *request, int error, const char *text, unsigned status,
                              const void *body, size_t size);

/*
 * What the API needs of the agent. Operations with a callback return 0 and call it
 * exactly once, later; or fail with one line in `err` and never call it. Arguments are
 * borrowed during the call.
 */
#define API_SCREEN_SOCKET "screen.sock" /* beside the serial socket, as vmm_folder.h has it */

struct api_silence {
    const char *address, *why; /* where it was tried last, and what came of it */
    bool refused;              /* the connection: the host is on, but droverd does not listen */
    uint64_t lasts_ms;
};

struct api_backend {
    /* The replicated state as applied here; never NULL (version 0: no cluster yet). */
    const struct cluster_state *(*state)(void *owner);
    void (*self)(void *owner, struct api_self *ret_self);
    /* While this host leads (self.leads): controller_observed(),
     * controller_host_usable(), controller_host_expected(), controller_host_silent_ms(). */
    const Drover__VmStatus *(*observed)(void *owner, uint64_t vm_id,
                                        uint64_t *ret_host_id, uint64_t *ret_at_ms);
    /* The same of disks of the cluster's: controller_disk_observed(), controller_pool_observed(). */
    const Drover__DiskStatus *(*disk_observed)(void *owner, uint64_t disk_id, uint64_t host_id);
    const Drover__PoolStatus *(*pool_observed)(void *owner, uint64_t host_id);
    bool (*host_usable)(void *owner, uint64_t host_id);
    bool (*host_expected)(void *owner, uint64_t host_id);
    uint64_t (*host_silent_ms)(void *owner, uint64_t host_id);
    uint64_t (*host_unleased_ms)(void *owner, uint64_t host_id); /* controller_host_unleased_ms() */
    /* controller_stall_describe(). May be NULL. */
    bool (*host_stall)(void *owner, const Drover__HostRecord *host, char *ret_text, size_t size);
    const char *(*host_overload)(void *owner, uint64_t host_id); /* controller_relief_overload(). May be NULL. */
    bool (*power_busy)(void *owner, uint64_t host_id, const char **ret_text);
    /* While it leads: begins what is asked of a host's fence agent; power_busy() tells how
     * it goes. */
    int (*power)(void *owner, uint64_t host_id, enum api_power_order order,
                 struct error *err);

    /* While this host leads: whether it still does, by the word of a majority that was
     * asked after this. DROVER_ENOTLEADER by the callback: no, or that is not known. */
    int (*confirm)(void *owner, api_done done, void *request, struct error *err);
    /* While this host leads: one command through raft, with the text and the result of
     * its apply. DROVER_ETIMEDOUT2 by the callback: it may have been applied. */
    int (*propose)(void *owner, const Drover__Command *command, api_committed done,
                   void *request, struct error *err);
    /* While it does not: to the leader, wherever. request_id is filled in by the agent.
     * DROVER_ENOLEADER if there is none. */
    int (*forward)(void *owner, const Drover__ApiForward *message,
                   api_forwarded forwarded, void *request, struct error *err);
    /* Makes a new cluster with this host in it: CA, certificate, raft's bootstrap,
     * ClusterInit. result_id: the host's. */
    int (*cluster_init)(void *owner, const struct api_init *init, api_done done,
                        void *request, struct error *err);
    /* Joins this host to the token's cluster. `done` when it is a member whose HostUp is
     * applied here. */
    int (*cluster_join)(void *owner, const struct api_join *join, api_done done,
                        void *request, struct error *err);
    /* This host's log is damaged: gets the state anew from the others. `done` when it has
     * all of it. */
    int (*cluster_refill)(void *owner, api_done done, void *request, struct error *err);
    /* A majority is lost for good: this host goes on alone. `lost_ids` are off, by an
     * operator's statement. `done` when the state says so. */
    int (*cluster_recover)(void *owner, const uint64_t *lost_ids, size_t count,
                           api_done done, void *request, struct error *err);
    /* Why this host does not reach another one; false: it does, or has no use for it. */
    bool (*host_silent)(void *owner, uint64_t host_id, struct api_silence *ret_silence);
    /* An operator says where another host is ("HOST" or "HOST:PORT"): it is tried there first. */
    int (*host_address)(void *owner, uint64_t host_id, const char *address, struct error *err);
    /* What time it is for the cluster (agent_time.h); NULL: by this host's own clock. */
    uint64_t (*unix_ms)(void *owner);
    /* At the leader: how full hosts are, and what moves next. `ret_waits` (ERROR_TEXT_SIZE): why not now, or "". 0 or an error. */
    int (*balance)(void *owner, struct balance_advice *ret_advice, struct relief_advice *ret_relief, char *ret_waits);
    /* This host has a second address for the cluster's own traffic from now on, or ("") none. */
    int (*second_address)(void *owner, const char *ip, struct error *err);
    /* This host forgets its cluster. `force`: also while others stay in it. */
    int (*cluster_leave)(void *owner, bool force, api_done done, void *request,
                         struct error *err);
    /* This host, for a backup: a packed HostBackup. */
    int (*host_backup)(void *owner, struct buffer *out, struct error *err);
    /* This host is in no cluster: it makes one from a backup. */
    int (*cluster_restore)(void *owner, const struct api_restore *restore, api_done done,
                           void *request, struct error *err);
    /* While it leads: takes a host out of raft and of the state. */
    int (*member_remove)(void *owner, const struct api_removal *removal, api_committed done,
                         void *request, struct error *err);
    /* While it leads: controller_operator_off(). */
    int (*operator_off)(void *owner, const struct api_statement *statement,
                        uint32_t *ret_wait_ms, struct error *err);
    /* This host's own VMMs, and their end without the cluster: host_core_vmm_at(),
     * host_core_leave_alone(). */
    bool (*vmm_at)(void *owner, size_t index, const Drover__VmStatus **ret_status);
    /* What all VMs and hosts use, as far as this host knows; NULL: nothing is known. */
    struct metrics *(*figures)(void *owner);
    /* The same of the last year. */
    struct metrics_year *(*year)(void *owner);
    /* Of the events in this host's files: the first one's index, and up to which the state's are there, too; 0: none. NULL: it has none. */
    void (*events_kept)(void *owner, uint64_t *ret_oldest_index, uint64_t *ret_written_index);
    /* Looks through them, and not on the loop. Borrows `search` until `done`. -EBUSY: too many do just now. */
    int (*events_search)(void *owner, struct event_search *search, api_done done, void *request);
    /* Who sees whom, as far as this host knows; NULL: nothing is known. */
    const struct link_table *(*links)(void *owner);
    /* Sends a test to who is told of what needs somebody: agent_notify_test(). */
    int (*notify_test)(void *owner, api_done done, void *request, struct error *err);
    /* Reads a UPS from this host: agent_ups_probe(). NULL: it can't. */
    int (*ups_probe)(void *owner, const char *address, struct upsc_result *result, void (*done)(void *request),
                     void *request);
    /* This host reboots, or is switched off; `done` once that has begun. NULL: it can't. */
    int (*reboot)(void *owner, bool off, api_done done, void *request, struct error *err);
    void (*leave_alone)(void *owner, Drover__HostLeaving leaving);
    /* `done` when this host's storage is as ordered. NULL: it can keep no disks. */
    int (*storage)(void *owner, const struct api_storage_order *order, api_done done,
                   void *request, struct error *err);
    int (*storage_has_key)(void *owner, bool *ret_has); /* -EBUSY: it is not known yet */
    /* Files of this host's images. */
    int (*upload)(void *owner, const struct api_upload *order, api_done done, void *request, struct error *err);
    int (*reader)(void *owner, const struct api_reader_order *order, struct api_reader_frame *ret_frame,
                  struct error *err);
    int (*download)(void *owner, const struct api_download_order *order, uint64_t *ret_id, struct error *err);
    /* The one with this id, or (0) the one at `index`; its texts are valid until the loop's next turn. */
    bool (*download_seen)(void *owner, uint64_t id, size_t index, struct api_download *ret_download);
    bool (*download_drop)(void *owner, uint64_t id);
    int (*file_read)(void *owner, const char *name, uint64_t offset, api_file_read done, void *request,
                     struct error *err);
    /* What VMs another product has: agent_imports.h. */
    int (*import_list)(void *owner, const struct api_import_source *source, api_file_read done, void *request, struct error *err);
    bool (*export_seen)(void *owner, uint64_t index, struct api_export *ret_export);
    void (*export_drop)(void *owner, uint64_t index);
    /* Files out of a backup: agent_backup_files.h. */
    int (*files_begin)(void *owner, uint64_t backup_id, const char *path, bool whole, uint64_t *ret_id, struct error *err);
    bool (*files_seen)(void *owner, uint64_t id, struct api_reading *ret_reading);
    const void *(*files_take)(void *owner, uint64_t id, uint64_t offset, size_t *ret_size);
    void (*files_drop)(void *owner, uint64_t id);
    /* Hashes a password, and not on the loop: `done` gets the hash as its text, or API_ELOGIN when
     * `hash` is given and it is of another password. */
    int (*password)(void *owner, const char *password, const char *hash, api_done done, void *request,
                    struct error *err);
    /* `done` of a login gets the name of that user, whose record this host has by then; API_ELOGIN with "" for a wrong name or password;
     * DROVER_EWRONGSTATE if the directory can't be asked. That of a test gets what each server said, as a JSON array. NULL: it can't. */
    int (*directory_ask)(void *owner, const struct api_directory_order *order, api_directory_answered done,
                         void *request, struct error *err);
    void (*web)(void *owner, struct api_web *ret_web);
    /* Takes a certificate for the page: own_certificate.h. NULL, NULL: back to this host's. */
    int (*web_certificate)(void *owner, const char *certificate, const char *key, struct error *err);
    /* As agent_acme.h. NULL: this host has no ACME. */
    struct json_t *(*acme_show)(void *owner);
    int (*acme_change)(void *owner, enum api_acme_order order, const struct json_t *settings, struct error *err);
    /* Opens a secret of the state's (consensus/state/auth/secrets.h) into `out`, with a zero behind that does not count. NULL: none is sealed. */
    int (*secret_open)(void *owner, const char *use, const void *data, size_t size, struct buffer *out);
    /* The state for a backup, with all of them open. NULL: as it is. */
    int (*state_save)(void *owner, struct buffer *out, struct error *err);
    /* Signs what a session says with this host's own key (HostRecord.session_key). DROVER_EWRONGSTATE: it has none. NULL: as that. */
    int (*session_sign)(void *owner, const void *data, size_t size, uint8_t ret_signature[API_SIGNATURE_SIZE]);
    /* Somebody looks into a VM: an event, at most one an hour for each person, VM and way. `who` is as in Command.by. NULL: nobody notes it. */
    void (*looked)(void *owner, const char *who, const char *source, enum api_look look, const char *vm_name);
    /* A user asked for a change, and this was the answer: for the journal. NULL: nobody notes it. */
    void (*asked)(void *owner, const char *who, const char *method, const char *path, unsigned status, const char *from);
    /* A wrong password or code came from that address, for the journal. `name`: of a user, or "". NULL: nobody notes it. */
    void (*guessed)(void *owner, const char *name, const char *from);
    /* Somebody has logged in. NULL: nobody notes it. */
    void (*logged_in)(void *owner, const char *name, const char *from);
    /* The audit log: agent_audit_record(), agent_audit_count() and agent_audit_local(). Each may be NULL. */
    void (*audit_record)(void *owner, const char *by, const Drover__Audit *audit);
    void (*audit_count)(void *owner, const char *by, const Drover__Audit *audit);
    const Drover__HostAudit *(*audit_local)(void *owner);
    /* Asks the agent inside the guest. NULL: this host can't. */
    int (*guest_password)(void *owner, const struct api_guest_password *order, api_done done, void *request,
                          struct error *err);
    /* The directory with the logs of this host's VMs. NULL: it has none. */
    const char *(*run_directory)(void *owner);
    /* Path of the serial socket of a VM that runs on this host:
     * vmm_supervisor_serial_path(). */
    int (*serial_path)(void *owner, uint64_t vm_id, uint64_t epoch, char *ret_path,
                       size_t size);
};

#endif

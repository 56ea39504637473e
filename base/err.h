/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Errors. Functions return 0 or a negative code: either -errno, or one of DROVER_E*
 * below. Both live in one number space; err_text() names them all. Where a person must be
 * told what to do, the function also fills a `struct error` with one line of text.
 */
#ifndef DROVER_BASE_ERR_H
#define DROVER_BASE_ERR_H

#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>

/* X(name, number, text). Numbers are part of the wire contracts: never renumber. */
#define DROVER_ERRORS(X)                                                                 \
    X(EMALFORMED, 5001, "malformed message or file")                                     \
    X(EVERSION, 5002, "unsupported version")                                             \
    X(ELIMIT, 5003, "a limit is exceeded")                                               \
    X(ENOTLEADER, 5004, "this host is not the leader")                                   \
    X(ENOLEADER, 5005, "the cluster has no leader")                                      \
    X(ESTALEEPOCH, 5006, "the request has an outdated epoch")                            \
    X(ECONFLICT, 5007, "the state was changed by another request")                       \
    X(ENOTFOUND, 5008, "no such object")                                                 \
    X(EEXISTS, 5009, "an object with that name already exists")                          \
    X(EINUSE, 5010, "in use")                                                            \
    X(EBADINPUT, 5011, "invalid input")                                                  \
    X(ENOLEASE, 5012, "this host holds no lease")                                        \
    X(ETOKEN, 5013, "the join token is not valid")                                       \
    X(EPEER, 5014, "peer authentication failed")                                         \
    X(ENOKVM, 5015, "KVM cannot be used")                                                \
    X(ENOCAPACITY, 5016, "no host has enough capacity")                                  \
    X(ECANCELLED, 5017, "cancelled")                                                     \
    X(EHANDEDOVER, 5018, "the guest has been handed over")                               \
    X(ETIMEDOUT2, 5019, "no answer in time")                                             \
    X(EGUEST, 5020, "invalid device access by the guest")                                \
    X(ENOSPACE, 5021, "the disk is full")                                                \
    X(ECLOSED, 5022, "the connection is closed")                                         \
    X(EWRONGSTATE, 5023, "not possible in this state")

enum drover_error {
#define X(name, number, text) DROVER_##name = -(number),
    DROVER_ERRORS(X)
#undef X
};

#define ERROR_TEXT_SIZE      320
#define ERROR_FIELD_SIZE     128
#define ERROR_ARGUMENTS_SIZE 448 /* a rule of the replicated state, which stores arguments as they are cut here */

/* The names of the arguments that hold the name of a VM or container. Permissions decide on them. */
#define ERROR_GUEST          "vm"
#define ERROR_OTHER_GUEST    "other_vm"

/* Goes before a field that is at fault even if the request omits it: ERROR_CERTAIN "password". */
#define ERROR_CERTAIN "!"

/* An error as data. It has no pointers, and all zeros mean that nothing is known. */
struct error_detail {
    unsigned message;                     /* its row in refusal_catalog.h, or 0 */
    unsigned short arguments_size;        /* the bytes in use */
    bool incomplete;                      /* an argument was cut or dropped */
    bool field_certain;                   /* see ERROR_CERTAIN */
    char field[ERROR_FIELD_SIZE];         /* the input at fault, such as "disks[2].size", or "" */
    char arguments[ERROR_ARGUMENTS_SIZE]; /* read them with error_argument_next() */
};

/* A failure that a person will read: code as returned, text = one line that says what to
 * do. Programs decide on the other members, never on the text. */
struct error {
    int code;
    const char *reason; /* of error_refuse(); else NULL */
    /* Set by the caller: the error will be stored in the replicated state, so its wording must not change. */
    bool stored;
    char text[ERROR_TEXT_SIZE];
    struct error_detail detail;
};

struct error_argument {
    const char *name; /* "" if it has none */
    const char *value;
};

/* The fixed text of a code; never NULL. Any thread. */
const char *err_text(int code);

/*
 * Fills `err` (which may be NULL) and returns `code`, so that `return error_set(...)` works. Longer text is cut; line
 * breaks become spaces. Each conversion of the format becomes an argument. Braces after a conversion name its argument,
 * and are not printed: "VM '%s{vm}' has %u{count} disks". The API shows the named ones.
 */
int error_set(struct error *err, int code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* As error_set(), with a reason: a string literal such as "vm_not_found", on which programs may branch. It is part of
 * the API and never changes, while the text may be reworded. */
int error_refuse(struct error *err, int code, const char *reason, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
/* As error_refuse(), with the field at fault. Several requests may share a check, so the API shows the field only if
 * the request has it. If they call it differently, list the names: "size,disks[].size". */
int error_refuse_field(struct error *err, int code, const char *reason, const char *field, const char *format, ...)
    __attribute__((format(printf, 5, 6)));
/* `reason` and `field` may be NULL. */
int error_refuse_va(struct error *err, int code, const char *reason, const char *field, const char *format,
                    va_list values) __attribute__((format(printf, 5, 0)));

/* The next three amend a filled error and return `rv`. They do nothing if `rv` is 0 or `err` is NULL. */

/* Names the field at fault, which is ERROR_CERTAIN. */
int error_blame(struct error *err, int rv, const char *field);
/* The check was of this entry of a list: the field "nics[].mac" becomes "nics[2].mac". */
int error_at(struct error *err, int rv, size_t index);
/* The text quotes that of `cause`, and so names its guests too. */
int error_inherit(struct error *err, int rv, const struct error *cause);

/* An error that has arrived as a mere text, or that has a fixed one. `reason` and `text` may be NULL. */
struct error error_of_text(int code, const char *reason, const char *text);
/* Copies all but `stored`, and returns the code. `err` may be NULL. */
int error_copy(struct error *err, const struct error *from);
/* Whether the error has this reason. */
bool error_is(const struct error *err, const char *reason);

/* Advances `argument`, which starts zeroed, in the order of the conversions. False: there are no more. */
bool error_argument_next(const struct error_detail *detail, struct error_argument *argument);
void error_argument_add(struct error_detail *detail, const char *name, const char *value);
bool error_argument_is_guest(const struct error_argument *argument);
/* Writes `format` with the arguments in place of its conversions, and returns `ret_text`. */
const char *error_render(const char *format, const struct error_detail *detail, char ret_text[ERROR_TEXT_SIZE]);

#endif

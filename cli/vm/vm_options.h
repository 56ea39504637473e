/* SPDX-License-Identifier: Apache-2.0 */
/* The options that describe a VM, as `drover vm create` and `drover vm set` take them. */
#ifndef DROVER_CLI_VM_VM_OPTIONS_H
#define DROVER_CLI_VM_VM_OPTIONS_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

/* What --eject calls the disc for Windows Setup, which has no name. */
#define VM_OPTIONS_ANSWERS "answers"

struct vm_options {
    const char *verb;  /* "vm create", "vm set" */
    bool set;          /* `body` is there already, and is changed */
    json_t *body;      /* as the API takes it */
    char *name;        /* of the VM; borrowed from the arguments, as the next */
    bool imports;
    char *source;      /* with `imports`: what it is made of */
    const char *pool;  /* with `imports`: --pool; NULL: not given */
    const char *revision; /* of the description that `body` was; NULL: not known */
    bool start, wait;  /* not: --no-start, --no-wait */
    bool restart;      /* --restart */
    bool windows;      /* --windows */
    const char *container; /* --container; NULL: not given */
    uint64_t timeout_s;
    const json_t *nics_before; /* of `vm set`: "net1" keeps its meaning after --no-net net0 */
};

/* CLI_OK, or an exit status with the reason on stderr. */
int vm_options_parse(struct vm_options *options, int argc, char **argv);
/* Only the VM's name, --restart, --no-wait and --timeout: what is needed before there is a body. */
int vm_options_look(struct vm_options *options, int argc, char **argv);
/* Applies the --smbios options in `body` to the strings of the specification `before`. Not 0: out of memory. */
int vm_options_merge_smbios(const json_t *before, json_t *body);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Commands that add and remove role bindings. Those of a user, token or VM go with it: see step_commit(). */
#include "consensus/commands/auth/apply_users.h"

#include <errno.h>
#include <stdlib.h>

#include "base/err.h"
#include "base/id.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/step/step.h"
#include "consensus/state/auth/role_binding.h"
#include "consensus/state/auth/users.h"
#include "consensus/state/record.h"

#define NO_ROLE DROVER__USER_ROLE__USER_ROLE_UNSPECIFIED

/* What is wrong with its tag or holder; NULL: nothing. */
static const char *objection(const Drover__Right *right)
{
    if (right->vm_id != 0 && right->tag[0] != '\0') {
        return "specify either a tag or a VM";
    }
    if (right->vm_id == 0 && !id_name_valid(right->tag)) {
        return "tag: specify one tag of lowercase letters, digits and '-'";
    }
    if ((right->person[0] != '\0') + (right->group[0] != '\0') + (right->token[0] != '\0') != 1) {
        return "specify exactly one of person, group and token";
    }
    return right->group[0] == '\0' || role_binding_group_valid(right->group)
               ? NULL
               : "group: specify the plain name, not a DN: one line of at most 255 bytes, without leading or trailing "
                 "spaces";
}

static bool role_valid(Drover__UserRole role)
{
    return role == DROVER__USER_ROLE__USER_ROLE_VIEWER || role == DROVER__USER_ROLE__USER_ROLE_OPERATOR;
}

static int check(struct apply_step *step, const Drover__Right *right)
{
    const char *why = right != NULL ? objection(right) : "no permission was specified";
    if (why != NULL) {
        return step_refuse(step, DROVER_EBADINPUT, "role_binding_invalid", "%s", why);
    }
    bool there = role_binding_find(step->record, right) != NULL;
    const Drover__VmRecord *vm = role_binding_vm(step->record, right);
    if (right->vm_id != 0 && (vm == NULL || (right->role != NO_ROLE && step_vm(step, right->vm_id) == NULL))) {
        return step_refuse(step, DROVER_ENOTFOUND, "vm_not_found", "no such VM: see 'drover vm list'");
    }
    if (right->role == NO_ROLE) {
        return there ? 0
                     : step_refuse(
                           step, DROVER_ENOTFOUND, "role_binding_not_found",
                           vm != NULL
                               ? "%s '%.70s' has no permission for VM '%s{vm}': see 'drover permission list'"
                               : "%s '%.70s' has no permission for the tag '%s{tag}': see 'drover permission list'",
                           role_binding_holder_kind(right), role_binding_holder_name(right),
                           vm != NULL ? vm->spec->name : right->tag);
    }
    if (!role_valid(right->role)) {
        return step_refuse_field(step, DROVER_EBADINPUT, "role_invalid", "role", "role: specify viewer or operator");
    }
    if (!role_binding_has_holder(step->record, right) && right->person[0] != '\0' && step->record->directory != NULL) {
        /* A local user of that name would keep this person of the directory out. */
        return step_refuse(
            step, DROVER_ENOTFOUND, "user_not_found",
            "user '%.70s{user}' does not exist: create a local user with 'drover user add'. LDAP users appear "
            "at their first login, so grant the permission to one of their groups (--group)",
            right->person);
    }
    if (!role_binding_has_holder(step->record, right)) {
        const char *noun = right->person[0] != '\0' ? "user" : "token";
        return step_refuse(step, DROVER_ENOTFOUND, "role_holder_not_found",
                           "%s '%.70s' does not exist: add it first (drover %s add NAME --role none)", noun,
                           role_binding_holder_name(right), noun);
    }
    return there || step->record->n_rights < ROLE_BINDINGS_MAX
               ? 0
               : step_refuse(step, DROVER_ELIMIT, "role_binding_limit",
                             "the cluster has reached its limit of %d permissions: remove one, or use groups",
                             ROLE_BINDINGS_MAX);
}

static int append(Drover__ClusterState *people, const Drover__Right *right)
{
    Drover__Right *copy = record_copy(right);
    if (copy == NULL) {
        return -ENOMEM;
    }
    people->rights[people->n_rights++] = copy;
    return 0;
}

static void tell_removed(struct apply_step *step, const Drover__Right *right)
{
    const Drover__VmRecord *vm = role_binding_vm(step->record, right);
    step_event(step, vm != NULL ? EVENT_VM_ROLE_BINDING_REMOVED : EVENT_ROLE_BINDING_REMOVED, STEP_CLUSTER,
               .user = right->person, .group = right->group, .token = right->token, .tag = right->tag,
               .vm = vm != NULL ? vm->spec->name : NULL);
}

static void tell_added(struct apply_step *step, const Drover__Right *right)
{
    const Drover__VmRecord *vm = role_binding_vm(step->record, right);
    step_event(step, vm != NULL ? EVENT_VM_ROLE_BINDING_ADDED : EVENT_ROLE_BINDING_ADDED, STEP_CLUSTER,
               .user = right->person, .group = right->group, .token = right->token,
               .role = users_role_name(right->role), .tag = right->tag, .vm = vm != NULL ? vm->spec->name : NULL);
}

void apply_role_binding_report_orphans(struct apply_step *step)
{
    for (size_t i = 0; i < step->record->n_rights; i++) {
        if (!role_binding_has_holder(step->people, step->record->rights[i])) {
            tell_removed(step, step->record->rights[i]);
        }
    }
}

int apply_role_binding_set(struct apply_step *step, const Drover__RightSet *order)
{
    const Drover__ClusterState *record = step->record;
    const Drover__Right *right = order->right;
    int rv = check(step, right);
    if (rv != 0) {
        return rv;
    }
    const Drover__Right *before = role_binding_find(record, right);
    if (before != NULL && before->role == right->role) {
        return 0;
    }
    Drover__ClusterState *people = apply_users_edit(step);
    if (people == NULL || (people->rights = calloc(record->n_rights + 1, sizeof(Drover__Right *))) == NULL) {
        return -ENOMEM;
    }
    for (size_t i = 0; rv == 0 && i < record->n_rights; i++) {
        rv = record->rights[i] != before ? append(people, record->rights[i]) : 0;
    }
    if (right->role == NO_ROLE) {
        tell_removed(step, right);
        return rv;
    }
    tell_added(step, right);
    return rv != 0 ? rv : append(people, right);
}

bool apply_role_binding_valid(const Drover__ClusterState *record, struct error *err)
{
    bool valid = record->n_rights <= ROLE_BINDINGS_MAX;
    for (size_t i = 0; valid && i < record->n_rights; i++) {
        const Drover__Right *right = record->rights[i];
        valid = objection(right) == NULL && role_valid(right->role) && role_binding_has_holder(record, right) &&
                (right->vm_id == 0 || role_binding_vm(record, right) != NULL);
    }
    if (!valid) {
        (void)error_set(err, DROVER_EMALFORMED,
                        "too many permissions, or a permission without a scope, role or holder");
    }
    return valid;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* /rights and /users/NAME/groups: administrators assign roles for VMs. */
#include <stdio.h>
#include <string.h>

#include "consensus/state/auth/directory.h"
#include "consensus/state/auth/role_binding.h"
#include "consensus/state/auth/users.h"
#include "consensus/state/cluster_state.h"
#include "node-agent/api/auth/api_permissions.h"
#include "node-agent/api/auth/api_users.h"
#include "node-agent/api/auth/auth_handlers.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/json/json_reader.h"

#define GROUP_TEXT_SIZE (ROLE_BINDING_GROUP_SIZE + 1) /* one more, to see what is too long */

/* As the directory's groups with a role have it: "CORP\Ärzte" is "ärzte". */
static char *in_small_letters(const char *typed, char ret_name[GROUP_TEXT_SIZE])
{
    (void)snprintf(ret_name, GROUP_TEXT_SIZE, "%s", directory_account(typed));
    directory_fold(ret_name);
    return ret_name;
}

static json_t *right_json(const struct cluster_state *state, const Drover__Right *right)
{
    const Drover__VmRecord *vm = role_binding_vm(cluster_state_view(state), right);
    json_t *object = json_pack("{s:s, s:s, s:s}", "tag", right->tag, "role", users_role_name(right->role),
                               role_binding_holder_kind(right), role_binding_holder_name(right));
    if (vm != NULL) {
        (void)json_object_update_new(object,
                                     json_pack("{s:s, s:I, s:b}", "vm", vm->spec->name, "vm_id", (json_int_t)vm->vm_id,
                                               "vm_deleted", cluster_state_vm(state, vm->vm_id) == NULL));
    }
    return object;
}

void api_role_binding_list(struct api_call *call)
{
    const Drover__ClusterState *view = cluster_state_view(api_state(call));
    json_t *list = json_array();
    for (size_t i = 0; i < view->n_rights; i++) {
        (void)json_array_append_new(list, right_json(api_state(call), view->rights[i]));
    }
    api_finish(call, 200, json_pack("{s:o, s:b}", "rights", list, "stale", !api_self_of(call).leads));
}

/* The id of the VM with this name, or 0. To remove a permission, the name may also be that of a VM in the recycle bin. */
static uint64_t find_vm(const struct api_call *call, const char *name, const Drover__Right *right)
{
    const Drover__ClusterState *view = cluster_state_view(api_state(call));
    const Drover__VmRecord *vm = cluster_state_vm_by_name(api_state(call), name);
    Drover__Right like = *right;
    like.vm_id = vm != NULL ? vm->vm_id : 0;
    if (right->role != DROVER__USER_ROLE__USER_ROLE_UNSPECIFIED || role_binding_find(view, &like) != NULL) {
        return like.vm_id;
    }
    for (size_t i = 0; i < view->n_bin; i++) {
        const Drover__VmRecord *deleted = view->bin[i]->vm;
        like.vm_id = deleted != NULL && strcmp(deleted->spec->name, name) == 0 ? deleted->vm_id : 0;
        if (like.vm_id != 0 && role_binding_find(view, &like) != NULL) {
            return like.vm_id;
        }
    }
    return vm != NULL ? vm->vm_id : 0;
}

/* Its texts are those of the body, and `group`. Without a role it is taken away. `*ret_vm`: the name in the body. */
static int read_right(const struct api_call *call, Drover__Right *right, char group[GROUP_TEXT_SIZE],
                      const char **ret_vm, struct error *err)
{
    struct json_reader reader;
    bool gives = call->segment_count == 1;
    api_reader_init(&reader, call, err);
    *ret_vm = json_reader_text(&reader, "vm", "");
    right->vm_id = json_reader_number(&reader, "vm_id", 1, INT64_MAX, 0);
    if ((*ret_vm)[0] == '\0' && right->vm_id == 0) {
        json_reader_require(&reader, "tag");
    }
    if (gives) {
        json_reader_require(&reader, "role");
        right->role = users_role(json_reader_text(&reader, "role", ""));
    }
    right->tag = (char *)(uintptr_t)json_reader_text(&reader, "tag", "");
    right->person = (char *)(uintptr_t)api_users_name(call, json_reader_text(&reader, "person", ""));
    right->token = (char *)(uintptr_t)json_reader_text(&reader, "token", "");
    right->group = in_small_letters(json_reader_text(&reader, "group", ""), group);
    int rv = json_reader_end(&reader);
    if (rv == 0 && (right->tag[0] != '\0') + ((*ret_vm)[0] != '\0') + (right->vm_id != 0) > 1) {
        return error_refuse(err, DROVER_EBADINPUT, "role_binding_invalid", "specify only one of tag, vm and vm_id");
    }
    return rv == 0 && gives && right->role == DROVER__USER_ROLE__USER_ROLE_UNSPECIFIED
               ? error_refuse_field(err, DROVER_EBADINPUT, "role_invalid", "role", "role: specify viewer or operator")
               : rv;
}

/* With the VMs that it covers now: anybody may have given them the tag while it meant nothing. */
static void answer_right(struct api_call *call, uint64_t result_id)
{
    const Drover__ClusterState *view = cluster_state_view(api_state(call));
    struct error err = {0};
    char group[GROUP_TEXT_SIZE];
    const char *vm_name = NULL;
    Drover__Right right = DROVER__RIGHT__INIT;
    (void)result_id;
    (void)read_right(call, &right, group, &vm_name, &err); /* as before the command */
    right.vm_id = call->subject_id;
    json_t *object = right_json(api_state(call), &right), *vms = json_array();
    for (size_t i = 0; i < view->n_vms; i++) {
        if (role_binding_covers(&right, view->vms[i])) {
            (void)json_array_append_new(vms, json_string(view->vms[i]->spec->name));
        }
    }
    (void)json_object_set_new(object, "vms", vms);
    api_finish(call, 200, object);
}

void api_role_binding_set(struct api_call *call)
{
    struct error err = {0};
    char group[GROUP_TEXT_SIZE];
    const char *vm_name = NULL;
    Drover__Right right = DROVER__RIGHT__INIT;
    Drover__RightSet order = DROVER__RIGHT_SET__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    if (read_right(call, &right, group, &vm_name, &err) != 0) {
        api_fail_err(call, &err);
        return;
    }
    right.vm_id = vm_name[0] != '\0' ? find_vm(call, vm_name, &right) : right.vm_id;
    if (vm_name[0] != '\0' && right.vm_id == 0) {
        api_refuse(call, DROVER_ENOTFOUND, "vm_not_found", API_NO_VM);
        return;
    }
    call->subject_id = right.vm_id;
    order.right = &right;
    command.what_case = DROVER__COMMAND__WHAT_RIGHT_SET;
    command.right_set = &order;
    api_propose(call, &command, answer_right);
}

void api_user_groups(struct api_call *call)
{
    char names[ROLE_BINDING_GROUPS_MOST][GROUP_TEXT_SIZE], *groups[ROLE_BINDING_GROUPS_MOST];
    Drover__UserGroups order = DROVER__USER_GROUPS__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    const json_t *list = json_object_get(call->body, "groups");
    bool valid =
        json_is_array(list) && json_object_size(call->body) == 1 && json_array_size(list) <= ROLE_BINDING_GROUPS_MOST;
    for (size_t i = 0; valid && i < json_array_size(list); i++) {
        const char *typed = json_string_value(json_array_get(list, i));
        valid = typed != NULL;
        groups[order.n_groups++] = in_small_letters(valid ? typed : "", names[i]);
    }
    if (!valid) {
        struct error err = {0};
        (void)error_refuse_field(&err, DROVER_EBADINPUT, "groups_invalid", ERROR_CERTAIN "groups",
                                 "groups: specify a list of at most %d names, and no other field",
                                 ROLE_BINDING_GROUPS_MOST);
        api_fail_err(call, &err);
        return;
    }
    order.name = (char *)(uintptr_t)call->segments[1];
    order.groups = groups;
    command.what_case = DROVER__COMMAND__WHAT_USER_GROUPS;
    command.user_groups = &order;
    api_propose(call, &command, api_users_answer_user);
}

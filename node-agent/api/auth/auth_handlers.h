/* SPDX-License-Identifier: Apache-2.0 */
/* The handlers for sessions, users, tokens, role bindings and the LDAP directory. Their routes are in core/api_route.c. */
#ifndef DROVER_NODE_AGENT_API_AUTH_AUTH_HANDLERS_H
#define DROVER_NODE_AGENT_API_AUTH_AUTH_HANDLERS_H

#include <stdbool.h>

struct api_call;

/* api_directory.c */
void api_directory_show(struct api_call *call);
void api_directory_set(struct api_call *call);
void api_directory_remove(struct api_call *call);
void api_directory_group(struct api_call *call);
void api_directory_test(struct api_call *call);

/* api_role_bindings.c */
void api_role_binding_list(struct api_call *call);
void api_role_binding_set(struct api_call *call);
void api_user_groups(struct api_call *call);

/* api_session.c */
void api_session_show(struct api_call *call);
void api_session_begin(struct api_call *call);
void api_session_end(struct api_call *call);
void api_session_ended(struct api_call *call);

/* api_two_factor.c */
void api_two_factor_set(struct api_call *call);
void api_two_factor_remove(struct api_call *call);
void api_two_factor_used(struct api_call *call);

/* api_users.c */
/* Where an administrator asks, /users/NAME takes the account of a person of the directory, too. False: answered. */
bool api_users_name_in_path(struct api_call *call);
void api_user_list(struct api_call *call);
void api_user_add(struct api_call *call);
void api_user_set(struct api_call *call);
void api_user_remove(struct api_call *call);
void api_user_password(struct api_call *call);
void api_access_token_list(struct api_call *call);
void api_access_token_add(struct api_call *call);
void api_access_token_remove(struct api_call *call);
void api_web_show(struct api_call *call);
void api_acme_show(struct api_call *call);
void api_acme_set(struct api_call *call);
void api_acme_order(struct api_call *call);
void api_web_certificate(struct api_call *call);

#endif

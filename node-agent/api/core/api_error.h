/* SPDX-License-Identifier: Apache-2.0 */
/* How the API says what went wrong: an error's status, its code, its words. Any thread. */
#ifndef DROVER_NODE_AGENT_API_CORE_API_ERROR_H
#define DROVER_NODE_AGENT_API_CORE_API_ERROR_H

#include <jansson.h>

struct error;

/* Of the API alone, beside those of base/err.h. */
#define API_ELOGIN   (-5580) /* nobody is logged in */
#define API_EROLE    (-5581) /* the role does not allow it */
#define API_ETOOFAST (-5582) /* too many attempts */
#define API_EORIGIN  (-5583) /* another server's page asks */

/* {"error": ...} as text, with the status of the code. An error without a reason or a text gets that of its code.
 * `request` is the body of the request, or NULL. Returns NULL if memory is short. Free the text. */
char *api_error_text(const struct error *err, const json_t *request, unsigned *ret_status);

/* The text of DROVER_EPEER. */
#define API_ERROR_NO_MEMBER                                                              \
    "this certificate does not belong to a member of the cluster"

#endif

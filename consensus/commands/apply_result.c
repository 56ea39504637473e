/* SPDX-License-Identifier: Apache-2.0 */
/* The result of a command as an error. */
#include <string.h>

#include "consensus/commands/cluster_state_apply.h"

struct error apply_result_error(const struct apply_result *result)
{
    struct error err = {.code = result->error, .reason = result->reason, .detail = result->detail};
    memcpy(err.text, result->text, sizeof(err.text));
    return err;
}

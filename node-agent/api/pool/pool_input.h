/* SPDX-License-Identifier: Apache-2.0 */
/* Brings a pool's settings from the forms that people paste into those that pool_check() validates. Pure. */
#ifndef DROVER_NODE_AGENT_API_POOL_POOL_INPUT_H
#define DROVER_NODE_AGENT_API_POOL_POOL_INPUT_H

#include <stddef.h>

#include "consensus/state/pool/pool_check.h"

struct error;

/* Larger than any valid setting, so that one which was cut is refused. */
struct pool_text {
    char text[320];
};

struct pool_monitors {
    struct pool_text at[POOL_MONITORS_MAX + 1];
    size_t count;
};

struct pool_login {
    struct pool_text user, key;
};

/* A list with any separators, mon_host of ceph.conf, or `ceph mon dump`. Of a monitor's addresses, that of v2 is taken. */
void pool_input_monitors(const char *text, struct pool_monitors *ret_monitors);
/* `keyring` may also be a bare key. `user` "": the user of its only key, or else "drover". */
int pool_input_login(const char *keyring, const char *user, struct pool_login *ret_login, struct error *err);
struct pool_text pool_input_word(const char *text);
struct pool_text pool_input_server(const char *text);
struct pool_text pool_input_path(const char *text);
struct pool_text pool_input_options(const char *text);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* /pools: named storage pools. */
#ifndef DROVER_NODE_AGENT_API_POOL_API_POOL_H
#define DROVER_NODE_AGENT_API_POOL_API_POOL_H

#include <stdint.h>

struct api_call;

void api_pool_list(struct api_call *call);
void api_pool_show(struct api_call *call);
void api_pool_add(struct api_call *call);
void api_pool_set(struct api_call *call);
void api_pool_remove(struct api_call *call);
/* The answer to each of the last three, also when it is repeated. */
void api_pool_answer(struct api_call *call, uint64_t pool_id);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* drover pool: named storage pools. */
#ifndef DROVER_CLI_STORAGE_CMD_POOL_H
#define DROVER_CLI_STORAGE_CMD_POOL_H

struct cli_noun;

const struct cli_noun *cli_pool_noun(void);

#endif

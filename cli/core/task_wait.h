/* SPDX-License-Identifier: Apache-2.0 */
/* Waits for the task that a command has begun. An interrupt ends the program, and leaves the task running. */
#ifndef DROVER_CLI_CORE_TASK_WAIT_H
#define DROVER_CLI_CORE_TASK_WAIT_H

#include <jansson.h>
#include <stdbool.h>

struct cli;

bool task_is_finished(const json_t *task);
/* CLI_OK if the finished task has completed. Otherwise prints why not. */
int task_result(const json_t *task);
/* Returns task_result(), or fails after `timeout_s` (0: never). */
int task_wait(struct cli *cli, const char *id, unsigned timeout_s);
/* One pause in a loop that waits for a task. Until it is called with NULL, an interrupt says that the task continues. */
void task_wait_pause(const char *id, unsigned ms);

#endif

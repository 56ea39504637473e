/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/tool_run.h"

#include <errno.h>
#include <unistd.h>

#include "base/process_tool.h"

int tool_run(const char *const arguments[], uint32_t limit_ms, char *ret_text, size_t size, struct error *err)
{
    return tool_run_fed(arguments, NULL, limit_ms, ret_text, size, err);
}

int tool_run_fed(const char *const arguments[], const char *input, uint32_t limit_ms, char *ret_text, size_t size,
                 struct error *err)
{
    /* Without udev, LVM would wait for it to create the device nodes. */
    const char *udev = access("/run/udev/control", F_OK) == 0 ? NULL : "DM_DISABLE_UDEV=1";
    const struct process_tool tool = {.arguments = arguments,
                                      .limit_ms = limit_ms,
                                      .input = input,
                                      .variables = {"LVM_SUPPRESS_FD_WARNINGS=1", udev}};
    int error = process_tool_run(&tool, ret_text, size, err);
    return error == -ENOENT
               ? error_set(err, error,
                           "%s is missing: install the packages drbd-utils, lvm2 and thin-provisioning-tools",
                           arguments[0])
               : error;
}

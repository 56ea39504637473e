/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/core/state_names.h"

#include <string.h>

#include "cli/core/cli.h"

static const struct {
    enum state_subject subject;
    const char *value, *name;
} names[] = {
    {STATE_OF_HOST, "joining", "Joining"},        {STATE_OF_HOST, "up", "Online"},
    {STATE_OF_HOST, "suspect", "Not responding"}, {STATE_OF_HOST, "dead", "Offline"},
    {STATE_OF_HOST, "off", "Shut down"},          {STATE_OF_HOST, "unknown", "Unknown"},
    {STATE_OF_DISK, "making", "creating"},        {STATE_OF_REPLICA, "making", "creating"},
    {STATE_OF_REPLICA, "current", "in sync"},     {STATE_OF_REPLICA, "restarted", "unverified"},
    {STATE_OF_REPLICA, "behind", "out of date"},  {STATE_OF_REPLICA, "filling", "resyncing"},
    {STATE_OF_UPDATE, "looks", "checking"},       {STATE_OF_UPDATE, "waits", "waiting"},
    {STATE_OF_UPDATE, "empties", "draining"},     {STATE_OF_UPDATE, "installs", "installing"},
    {STATE_OF_UPDATE, "reboots", "rebooting"},    {STATE_OF_UPDATE, "returns", "rejoining"},
    {STATE_OF_IMPORT, "last-copy", "final sync"}, {STATE_OF_IMPORT, "fitting", "converting"},
    {STATE_OF_IMPORT, "here", "running here"},    {STATE_OF_IMPORT, "returning", "rolling back"},
    {STATE_OF_IMPORT, "undone", "rolled back"},   {STATE_OF_IMPORT, "over", "finished"},
};

const char *state_name(enum state_subject subject, const json_t *object)
{
    const char *value = cli_text(object, "state");
    if (subject == STATE_OF_HOST && strcmp(value, "off") == 0 && json_is_true(json_object_get(object, "ups_held"))) {
        return "Drained by UPS";
    }
    if (subject == STATE_OF_HOST && strcmp(value, "up") == 0) {
        if (json_is_true(json_object_get(object, "leaving"))) {
            return "Shutting down";
        }
        if (json_is_true(json_object_get(object, "draining"))) {
            bool empty = json_array_size(json_object_get(object, "vms")) == 0 &&
                         json_array_size(json_object_get(object, "remaining")) == 0;
            return empty ? "Maintenance" : "Draining";
        }
    }
    if (subject == STATE_OF_DISK && strcmp(value, "degraded") == 0 && cli_number(object, "lost_range_count") > 0) {
        return "lost blocks";
    }
    if (subject == STATE_OF_REPLICA && json_is_true(json_object_get(object, "kept"))) {
        return "kept";
    }
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (names[i].subject == subject && strcmp(names[i].value, value) == 0) {
            return names[i].name;
        }
    }
    return value;
}

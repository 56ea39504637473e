/* SPDX-License-Identifier: Apache-2.0 */
/* Configures Debian's NUT for a UPS that is attached to this host. It changes only what it has marked as its own. */
#ifndef DROVER_CLI_HOST_NUT_CONFIG_H
#define DROVER_CLI_HOST_NUT_CONFIG_H

#include <stdbool.h>

struct error;

struct nut_config_device {
    const char *name, *driver, *port;
    const char *options; /* further lines for its section in ups.conf; they may hold secrets */
};

/* Adds the section, and starts the driver and the server. Changes nothing if it fails. */
int nut_config_add(const struct nut_config_device *device, struct error *err);
/* Undoes that. Without such a section it does nothing, and `*ret_found` is false. */
int nut_config_remove(const char *name, bool *ret_found, struct error *err);
/* Whether the administrator has set up NUT's upsmon, which powers off this host by its own rules. */
bool nut_config_has_monitor(void);

#endif

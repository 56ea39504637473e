/* SPDX-License-Identifier: Apache-2.0 */
/* What droverd's settings are when nobody said: looked up on this host. */
#include "node-agent/config/config.h"

#include <ctype.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/id.h"
#include "base/process.h"
#include "node-agent/config/own_ips.h"

void config_name_from(const char *hostname, char ret_name[LIMIT_NAME_SIZE])
{
    char name[LIMIT_NAME_SIZE];
    size_t size = 0;
    for (const char *at = hostname; *at != '\0' && *at != '.' && size < sizeof(name) - 1; at++) {
        bool plain = isascii((unsigned char)*at) && isalnum((unsigned char)*at);
        if (plain) {
            name[size++] = (char)tolower((unsigned char)*at);
        } else if (size > 0 && name[size - 1] != '-') {
            name[size++] = '-';
        }
    }
    while (size > 0 && name[size - 1] == '-') {
        size--;
    }
    name[size] = '\0';
    bool unset = strcmp(hostname, "(none)") == 0; /* as the kernel says it */
    (void)snprintf(ret_name, LIMIT_NAME_SIZE, "%s", unset ? "" : name);
}

static void default_name(struct agent_config *config)
{
    char host[256] = "";
    if (gethostname(host, sizeof(host) - 1) == 0) {
        config_name_from(host, config->name);
    }
}

static void default_address(struct agent_config *config)
{
    struct own_ips cards;
    own_ips_read(&cards);
    if (cards.count > 0) { /* else it stays empty: told later */
        (void)config_join_address(own_ips_best(&cards), CONFIG_PEER_PORT_DEFAULT, config->address, sizeof(config->address));
    }
}

static void default_vmm_path(struct agent_config *config)
{
    if (!process_find("drover-vmm", ".:../bin:../vmm", config->vmm_path, sizeof(config->vmm_path))) {
        (void)snprintf(config->vmm_path, sizeof(config->vmm_path), "/usr/bin/drover-vmm");
    }
}

int config_fill_defaults(struct agent_config *config, struct error *err)
{
    if (config->name[0] == '\0') {
        default_name(config);
    }
    if (config->address[0] == '\0') {
        default_address(config);
    }
    if (config->api_address[0] == '\0' && config->address[0] != '\0') {
        char host[LIMIT_ADDRESS_SIZE];
        unsigned port = 0;
        int rv = config_split_address(config->address, CONFIG_PEER_PORT_DEFAULT, host,
                                      &port, err);
        if (rv != 0) {
            return rv;
        }
        rv = config_join_address(host, CONFIG_API_PORT_DEFAULT, config->api_address,
                                 sizeof(config->api_address));
        if (rv != 0) {
            return error_set(err, rv, "address: the host name is too long: shorten it");
        }
    }
    if (config->vmm_path[0] == '\0') {
        default_vmm_path(config);
    }
    return 0;
}

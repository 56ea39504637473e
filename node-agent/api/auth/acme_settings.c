/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/api/auth/acme_settings.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "node-agent/api/json/json_reader.h"

#define LETS_ENCRYPT "https://acme-v02.api.letsencrypt.org/directory"
#define DIGITS       "0123456789"
#define LOWERCASE    "abcdefghijklmnopqrstuvwxyz"
#define UPPERCASE    "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define BLANKS       " \t\r"
#define LABEL_MAX    63u

static int invalid(const char *field, const char *remedy, struct error *err)
{
    return error_blame(err, error_refuse(err, DROVER_EBADINPUT, "field_invalid", "%s: %s", field, remedy), field);
}

static bool consists_of(const char *text, const char *characters)
{
    return text[0] != '\0' && text[0] != '-' && strlen(text) < ACME_NAME_SIZE && text[strspn(text, characters)] == '\0';
}

/* Two labels or more, of which the last is no number: a DNS challenge cannot prove an IP address. */
static bool is_domain(const char *name)
{
    const char *last = strrchr(name, '.');
    if (last == NULL || last[1 + strspn(last + 1, DIGITS)] == '\0') {
        return false;
    }
    for (const char *label = name; label <= last + 1;) {
        size_t length = strspn(label, LOWERCASE DIGITS "-");
        if (length == 0 || length > LABEL_MAX || label[0] == '-' || label[length - 1] == '-' ||
            (label[length] != '.' && label[length] != '\0')) {
            return false;
        }
        label += length + 1;
    }
    return true;
}

static bool read_names(const char *list, struct acme_settings *settings)
{
    for (;; list++) {
        size_t length = strcspn(list, ",");
        if (settings->name_count == ACME_NAMES_MAX || length >= ACME_NAME_SIZE) {
            return false;
        }
        char *name = settings->names[settings->name_count++];
        for (size_t i = 0; i < length; i++) {
            name[i] = (char)tolower((unsigned char)list[i]);
        }
        name[length - (length > 0 && name[length - 1] == '.')] = '\0';
        if (!is_domain(strncmp(name, "*.", 2) == 0 ? name + 2 : name)) {
            return false;
        }
        list += length;
        if (*list == '\0') {
            return true;
        }
    }
}

/* lego names a directory after it. */
static bool is_email(const char *text)
{
    const char *at = strchr(text, '@');
    return consists_of(text, LOWERCASE UPPERCASE DIGITS "@.+_-'") && at != NULL && at != text &&
           at == strrchr(text, '@') && strchr(at, '.') != NULL;
}

/* Without a password, because the API shows it. */
static bool is_server(const char *text)
{
    static const char scheme[] = "https://";
    return strncmp(text, scheme, strlen(scheme)) == 0 &&
           consists_of(text + strlen(scheme), LOWERCASE UPPERCASE DIGITS ".-_:/[]%~");
}

/* "IP", "IP:PORT" or "[IP]:PORT". */
static bool is_resolver(const char *text)
{
    char address[INET6_ADDRSTRLEN];
    struct in6_addr unused;
    const char *colon = strrchr(text, ':');
    if (inet_pton(AF_INET, text, &unused) == 1 || inet_pton(AF_INET6, text, &unused) == 1) {
        return true;
    }
    unsigned long port = colon != NULL && consists_of(colon + 1, DIGITS) ? strtoul(colon + 1, NULL, 10) : 0;
    if (port == 0 || port > UINT16_MAX) {
        return false;
    }
    int bracketed = text[0] == '[' && colon[-1] == ']';
    (void)snprintf(address, sizeof(address), "%.*s", (int)(colon - text) - 2 * bracketed, text + bracketed);
    return inet_pton(bracketed ? AF_INET6 : AF_INET, address, &unused) == 1;
}

static char *trimmed(char *text)
{
    text += strspn(text, BLANKS);
    for (size_t length = strlen(text); length > 0 && strchr(BLANKS, text[length - 1]) != NULL; length--) {
        text[length - 1] = '\0';
    }
    return text;
}

/* Turns a line as providers' manuals show it, such as `export NAME = "value"`, into NAME=value. NULL: it is none. */
static const char *read_variable(char *line)
{
    static const char export[] = "export ";
    line = strncmp(line, export, strlen(export)) == 0 ? trimmed(line + strlen(export)) : line;
    size_t name_length = strspn(line, UPPERCASE DIGITS "_");
    char *value = line + name_length + strspn(line + name_length, BLANKS);
    if (name_length == 0 || *value != '=') {
        return NULL;
    }
    value = trimmed(value + 1);
    char *closing = value[0] == '"' || value[0] == '\'' ? strchr(value + 1, value[0]) : NULL;
    size_t gap = closing != NULL ? strspn(closing + 1, BLANKS) : 0;
    if (gap > 0 && closing[1 + gap] == '#') { /* a comment follows the quoted value */
        closing[1] = '\0';
    }
    size_t length = strlen(value);
    if (length >= 2 && (value[0] == '"' || value[0] == '\'') && value[length - 1] == value[0]) {
        value[length - 1] = '\0';
        value++;
    }
    line[name_length] = '=';
    memmove(line + name_length + 1, value, strlen(value) + 1);
    return strncmp(line, "LD_", 3) == 0 || strncmp(line, "PATH=", 5) == 0 ? NULL : line;
}

static int read_credentials(struct json_reader *reader, const char *text, struct acme_settings *settings,
                            struct error *err)
{
    char remedy[128];
    if (strlen(text) >= sizeof(settings->credentials)) {
        return invalid("credentials", "is too large: list only the DNS provider's variables", err);
    }
    memcpy(settings->credentials, text, strlen(text) + 1);
    char *rest = settings->credentials;
    for (unsigned number = 1; rest != NULL; number++) {
        char *line = trimmed(strsep(&rest, "\n"));
        if (line[0] == '\0' || line[0] == '#') {
            continue;
        }
        const char *variable = read_variable(line);
        if (variable == NULL || settings->variable_count == ACME_VARIABLES_MAX) {
            (void)snprintf(remedy, sizeof(remedy),
                           "line %u is not valid: write up to %u lines NAME=VALUE, with names from 'lego dnshelp'",
                           number, ACME_VARIABLES_MAX);
            return invalid("credentials", remedy, err);
        }
        settings->variables[settings->variable_count++] = variable;
    }
    return 0;
}

int acme_settings_read(struct json_reader *reader, struct acme_settings *ret_settings, struct error *err)
{
    struct acme_settings *settings = ret_settings;
    settings->name_count = settings->variable_count = 0;
    const char *names = json_reader_text(reader, "names", "");
    const char *credentials = json_reader_text(reader, "credentials", "");
    bool accepted = json_reader_bool(reader, "accept_terms", false);
    settings->email = json_reader_text(reader, "email", "");
    settings->provider = json_reader_text(reader, "provider", "");
    settings->server = json_reader_text(reader, "server", LETS_ENCRYPT);
    settings->resolver = json_reader_text(reader, "resolver", "");
    settings->propagation_check = json_reader_bool(reader, "propagation_check", true);
    int rv = json_reader_end(reader);
    if (rv != 0) {
        return rv;
    }
    if (!read_names(names, settings)) {
        return invalid("names", "specify 1 to 16 DNS names such as n1.example.org, in ASCII, and no IP address", err);
    }
    if (!is_email(settings->email)) {
        return invalid("email", "specify an address for the account at the CA, such as anna@example.org", err);
    }
    if (!consists_of(settings->provider, LOWERCASE DIGITS "-") || strcmp(settings->provider, "manual") == 0) {
        return invalid("provider", "specify a code from 'lego dnshelp', other than manual", err);
    }
    if (!is_server(settings->server)) {
        return invalid("server", "specify the https:// URL of the CA's ACME directory", err);
    }
    if (settings->resolver[0] != '\0' && !is_resolver(settings->resolver)) {
        return invalid("resolver", "specify a DNS server as IP or IP:PORT", err);
    }
    if (!accepted) {
        return invalid("accept_terms", "read the CA's terms of service, then accept them with --accept-terms", err);
    }
    return read_credentials(reader, credentials, settings, err);
}

void acme_settings_done(struct acme_settings *settings)
{
    explicit_bzero(settings->credentials, sizeof(settings->credentials));
}

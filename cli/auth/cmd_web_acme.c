/* SPDX-License-Identifier: Apache-2.0 */
/* drover web acme: a trusted certificate for this host, which renews itself. */
#include <stdio.h>
#include <string.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "cli/auth/cmd_web.h"
#include "cli/core/cli.h"
#include "cli/core/file_text.h"
#include "cli/core/options.h"
#include "cli/core/time_text.h"

#define VERB                  "web acme"
#define POLL_MS               200u
#define CREDENTIALS_BYTES_MAX 65536u

const char cmd_web_acme_help[] =
    "usage: drover web acme NAME... --email ADDRESS --provider CODE --credentials FILE --accept-terms\n"
    "                       [--server URL] [--resolver IP[:PORT]] [--no-propagation-check]\n"
    "       drover web acme [--renew | --off]\n"
    "\n"
    "Obtains a certificate for these DNS names with the DNS challenge, so the host need not be reachable\n"
    "from the Internet. The host renews it automatically. If the request fails, nothing changes. Install\n"
    "the package lego first, and repeat the command on each host. Without arguments, shows the status.\n"
    "Changing the settings requires root on the host.\n"
    "\n"
    "  --email ADDRESS         Contact address for the account at the CA.\n"
    "  --provider CODE         DNS provider, as listed by `lego dnshelp`.\n"
    "  --credentials FILE      Lines NAME=VALUE, as listed by `lego dnshelp -c CODE`; \"-\" reads stdin.\n"
    "  --accept-terms          Accept the CA's terms of service.\n"
    "  --server URL            ACME directory of the CA (default: Let's Encrypt). To trust a private\n"
    "                          CA, add LEGO_CA_CERTIFICATES=/PATH/root.pem to the credentials.\n"
    "  --resolver IP[:PORT]    Look up the public zone at this DNS server. Needed with split DNS.\n"
    "  --no-propagation-check  Do not query the zone's name servers, for example behind a firewall.\n"
    "                          lego then waits only one polling interval: add PROVIDER_POLLING_INTERVAL=120\n"
    "                          and a larger PROVIDER_PROPAGATION_TIMEOUT to the credentials.\n"
    "  --renew                 Renew the certificate now.\n"
    "  --off                   Stop renewing and delete the credentials. The certificate stays in use.\n";

enum { OPTION_TEXT = 1, OPTION_CREDENTIALS, OPTION_ACCEPT, OPTION_NO_CHECK, OPTION_RENEW, OPTION_OFF };

struct request {
    json_t *settings;
    const char *credentials_path;
    int order; /* OPTION_RENEW, OPTION_OFF or 0 */
};

static void request_done(struct request *request)
{
    json_decref(request->settings);
}

static int set(struct request *request, const char *field, json_t *value)
{
    return json_object_set_new(request->settings, field, value) == 0 ? CLI_OK
                                                                     : cli_usage(VERB, "%s: use UTF-8 text", field);
}

static int parse_options(struct request *request, int argc, char **argv)
{
    static const struct option known[] = {
        {"email", required_argument, NULL, OPTION_TEXT},
        {"provider", required_argument, NULL, OPTION_TEXT},
        {"server", required_argument, NULL, OPTION_TEXT},
        {"resolver", required_argument, NULL, OPTION_TEXT},
        {"credentials", required_argument, NULL, OPTION_CREDENTIALS},
        {"accept-terms", no_argument, NULL, OPTION_ACCEPT},
        {"no-propagation-check", no_argument, NULL, OPTION_NO_CHECK},
        {"renew", no_argument, NULL, OPTION_RENEW},
        {"off", no_argument, NULL, OPTION_OFF},
        {NULL, 0, NULL, 0},
    };
    int option, index = 0, status = CLI_OK;
    while (status == CLI_OK && (option = options_next(argc, argv, ":", known, &index)) != -1) {
        if (option == OPTION_TEXT) {
            status = set(request, known[index].name, json_string(optarg));
        } else if (option == OPTION_CREDENTIALS) {
            request->credentials_path = optarg;
        } else if (option == OPTION_ACCEPT) {
            status = set(request, "accept_terms", json_true());
        } else if (option == OPTION_NO_CHECK) {
            status = set(request, "propagation_check", json_false());
        } else if (option == OPTION_RENEW || option == OPTION_OFF) {
            request->order = option;
        } else {
            status = cli_bad_option(VERB, argv, option);
        }
    }
    return status == CLI_OK && request->order != 0 && argc > 2 ? cli_usage(VERB, "specify --renew or --off alone")
                                                               : status;
}

static int complete_settings(struct request *request, int count, char **names)
{
    CLEANUP(buffer_done) struct buffer list = {0};
    CLEANUP(buffer_done) struct buffer credentials;
    struct error err = {0};
    buffer_init(&credentials, CREDENTIALS_BYTES_MAX);
    if (count == 0 || request->credentials_path == NULL) {
        return cli_usage(VERB, "specify this host's DNS name, --email, --provider and --credentials");
    }
    if (strchr(request->credentials_path, '=') != NULL) { /* an error about the file would repeat the secret */
        return cli_usage(VERB, "--credentials: write the variables into a file, and specify that file");
    }
    if (file_text_read(request->credentials_path, "--credentials", &credentials, &err) != 0) {
        return cli_fail("%s", err.text);
    }
    for (int i = 0; i < count; i++) {
        if (buffer_printf(&list, "%s%s", i > 0 ? "," : "", names[i]) != 0) {
            return cli_fail("out of memory");
        }
    }
    int status = set(request, "names", json_stringn(list.size > 0 ? (const char *)list.data : "", list.size));
    return status != CLI_OK
               ? status
               : set(request, "credentials",
                     json_stringn(credentials.size > 0 ? (const char *)credentials.data : "", credentials.size));
}

/* The host limits the time of a request. */
static int wait_for_certificate(struct cli *cli, json_t **acme)
{
    int status = CLI_OK;
    if (cli_shows_progress(cli)) {
        (void)fputs("waiting for the DNS provider and the CA, which can take several minutes; Ctrl-C does not cancel "
                    "the request\n",
                    stderr);
    }
    while (status == CLI_OK && json_is_true(json_object_get(*acme, "busy"))) {
        (void)cli_sleep_ms(POLL_MS);
        json_decref(TAKE(*acme));
        status = cli_call(cli, "GET", NULL, acme, "/web/acme");
    }
    if (status == CLI_OK && strcmp(cli_text(*acme, "request_error"), "-") != 0) {
        return cli_fail("cannot obtain a certificate: %s", cli_text(*acme, "request_error"));
    }
    return status != CLI_OK || json_is_true(json_object_get(*acme, "enabled"))
               ? status
               : cli_fail("droverd restarted during the request: repeat the command");
}

static void print_acme(const json_t *acme)
{
    char time[TIME_TEXT_SIZE];
    bool failing = strcmp(cli_text(acme, "renewal_error"), "-") != 0;
    if (!json_is_true(json_object_get(acme, "enabled"))) {
        (void)puts("this host does not use ACME");
    } else {
        (void)printf("names     %s\nprovider  %s\nCA        %s\n", cli_text(acme, "names"), cli_text(acme, "provider"),
                     cli_text(acme, "server"));
        (void)printf("renewal   %s%s\n", failing ? "failed: " : "from ",
                     failing ? cli_text(acme, "renewal_error") : time_text(cli_number(acme, "renew_unix_ms"), time));
    }
    if (json_is_true(json_object_get(acme, "busy"))) {
        (void)puts("request   in progress");
    } else if (!failing && strcmp(cli_text(acme, "request_error"), "-") != 0) {
        (void)printf("request   failed: %s\n", cli_text(acme, "request_error"));
    }
}

int cmd_web_acme_run(struct cli *cli, int argc, char **argv)
{
    CLEANUP(request_done) struct request request = {.settings = json_object()};
    json_t *acme = NULL;
    int status = parse_options(&request, argc, argv);
    bool sets = argc > 1 && request.order == 0;
    if (status == CLI_OK && sets) {
        status = complete_settings(&request, argc - optind, argv + optind);
        status = status != CLI_OK ? status : cli_call(cli, "PUT", TAKE(request.settings), &acme, "/web/acme");
    } else if (status == CLI_OK && request.order == OPTION_RENEW) {
        status = cli_call(cli, "POST", NULL, &acme, "/web/acme/renew");
    } else if (status == CLI_OK) {
        status = cli_call(cli, request.order == OPTION_OFF ? "DELETE" : "GET", NULL, &acme, "/web/acme");
    }
    if (status == CLI_OK && (sets || request.order == OPTION_RENEW)) {
        status = wait_for_certificate(cli, &acme);
    }
    if (status == CLI_OK && cli->json) {
        cli_print_json(acme);
    } else if (status == CLI_OK) {
        print_acme(acme);
        if (sets) {
            (void)puts("API clients, including monitoring and Ansible, must now connect by one of these names, and "
                       "trust this CA");
        } else if (request.order == OPTION_OFF) {
            (void)puts("an ACME certificate stays in use, without renewal; `drover web certificate --remove` restores "
                       "the cluster's own");
        }
    }
    json_decref(acme);
    return status;
}

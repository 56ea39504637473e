/* SPDX-License-Identifier: Apache-2.0 */
/* drover notify: who is told by mail and webhook of what needs somebody. */
#include <stdio.h>
#include <string.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "cli/core/cli.h"
#include "cli/core/file_text.h"
#include "cli/core/options.h"

#define PASSWORD_LIMIT_BYTES 512u

static int print_notify(const json_t *notify)
{
    bool mail = strcmp(cli_text(notify, "mail_to"), "-") != 0;
    bool hook = strcmp(cli_text(notify, "webhook"), "-") != 0;
    bool syslog = strcmp(cli_text(notify, "syslog"), "-") != 0;
    if (!mail && !hook && !syslog) {
        (void)puts("no alert recipients are configured; see 'drover notify set --help'");
        return CLI_OK;
    }
    if (mail) {
        (void)printf("mail     to %s, from %s, via %s\n", cli_text(notify, "mail_to"), cli_text(notify, "mail_from"),
                     cli_text(notify, "mail_server"));
        if (strcmp(cli_text(notify, "mail_user"), "-") != 0 && !json_is_true(json_object_get(notify, "mail_password_set"))) {
            (void)printf("         no password is stored for %s; set it with --mail-password-file\n", cli_text(notify, "mail_user"));
        }
    }
    if (hook) {
        (void)printf("webhook  %s\n", cli_text(notify, "webhook"));
    }
    if (syslog) {
        (void)printf("syslog   %s\n", cli_text(notify, "syslog"));
    }
    return CLI_OK;
}

static int run_notify_show(struct cli *cli, int argc, char **argv)
{
    static const struct cli_show show = {"notify show", "/notify", print_notify};
    return cli_show(cli, &show, argc, argv);
}

/* The first line of a file, so that it is in no list of processes. */
static json_t *read_password(const char *path, struct error *err)
{
    CLEANUP(buffer_done) struct buffer text;
    buffer_init(&text, PASSWORD_LIMIT_BYTES);
    if (file_text_read(path, "--mail-password-file", &text, err) != 0) {
        return NULL;
    }
    size_t length = 0;
    while (length < text.size && text.data[length] != '\n' && text.data[length] != '\r') {
        length++;
    }
    if (length == 0 && text.size > 0) {
        (void)error_set(err, DROVER_EBADINPUT, "%s has no password on its first line", path);
        return NULL;
    }
    return json_stringn(length > 0 ? (const char *)text.data : "", length);
}

static int run_notify_set(struct cli *cli, int argc, char **argv)
{
    static const struct option known[] = {
        {"mail-server", required_argument, NULL, 's'}, {"mail-user", required_argument, NULL, 'u'},
        {"mail-password-file", required_argument, NULL, 'p'}, {"mail-from", required_argument, NULL, 'f'},
        {"mail-to", required_argument, NULL, 't'}, {"webhook", required_argument, NULL, 'w'}, {"syslog", required_argument, NULL, 'y'}, {NULL, 0, NULL, 0}};
    struct error err = {0};
    json_t *body = json_object();
    int option;
    while ((option = options_next_of(argc, argv, ":", known, NULL, "mail-to")) != -1) {
        const char *field = option == 's'   ? "mail_server"
                            : option == 'u' ? "mail_user"
                            : option == 'f' ? "mail_from"
                            : option == 't' ? "mail_to"
                            : option == 'w' ? "webhook"
                            : option == 'y' ? "syslog"
                            : option == 'p' ? "mail_password"
                                            : NULL;
        if (field == NULL) {
            json_decref(body);
            return cli_bad_option("notify set", argv, option);
        }
        bool adds = option == 't' && json_string_length(json_object_get(body, field)) > 0;
        json_t *value = option == 'p' ? read_password(optarg, &err)
                        : adds        ? json_sprintf("%s,%s", cli_text(body, field), optarg)
                                      : json_string(optarg);
        if (value == NULL) {
            json_decref(body);
            return cli_fail("%s", err.text[0] != '\0' ? err.text : "an option is not valid UTF-8");
        }
        (void)json_object_set_new(body, field, value);
    }
    if (optind != argc || json_object_size(body) == 0) {
        json_decref(body);
        return cli_usage("notify set", "specify a setting to change, such as --mail-to or --webhook");
    }
    json_t *notify = NULL;
    int status = cli_call(cli, "PUT", body, &notify, "/notify");
    if (status == CLI_OK && cli->json) {
        cli_print_json(notify);
    } else if (status == CLI_OK) {
        (void)print_notify(notify);
    }
    json_decref(notify);
    return status;
}

/* Each way by itself: who is told that a test was taken takes it for the one that he has in mind. */
static void print_tested(const json_t *notify)
{
    const char *to = cli_text(notify, "mail_to"), *syslog = cli_text(notify, "syslog");
    bool hook = strcmp(cli_text(notify, "webhook"), "-") != 0;
    if (strcmp(to, "-") != 0) {
        (void)printf("mail     test message to %s accepted by %s\n", to, cli_text(notify, "mail_server"));
    } else {
        (void)puts("mail     not configured");
    }
    (void)printf("webhook  %s\n", hook ? "test message accepted; check that it arrived" : "not configured");
    if (strcmp(syslog, "-") == 0) {
        (void)puts("syslog   not configured");
    } else if (strncmp(syslog, "udp://", strlen("udp://")) == 0) {
        (void)printf("syslog   test message sent to %s; check that it arrived, because UDP has no acknowledgement\n", syslog);
    } else {
        (void)printf("syslog   test message accepted by %s\n", syslog);
    }
}

static int run_notify_test(struct cli *cli, int argc, char **argv)
{
    static const struct option known[] = {{NULL, 0, NULL, 0}};
    int option = options_next(argc, argv, ":", known, NULL);
    if (option != -1) {
        return cli_bad_option("notify test", argv, option);
    }
    if (optind != argc) {
        return cli_usage("notify test", "the command takes no arguments");
    }
    json_t *notify = NULL, *answer = NULL;
    int status = cli_call(cli, "GET", NULL, &notify, "/notify");
    status = status != CLI_OK ? status : cli_call(cli, "POST", json_object(), &answer, "/notify/test");
    if (status == CLI_OK && cli->json) {
        cli_print_json(answer);
    } else if (status == CLI_OK) {
        print_tested(notify);
    }
    json_decref(notify);
    json_decref(answer);
    return status;
}

static const struct cli_command notify_commands[] = {
    {"show", run_notify_show, "Show alert recipients", "usage: drover notify show [--json]\n"},
    {"set", run_notify_set, "Configure alerts by email, webhook or syslog",
     "usage: drover notify set [OPTION]...\n"
     "\n"
     "Omitted settings stay unchanged, and \"\" clears a setting.\n"
     "\n"
     "  --mail-to ADDRESS,...      The recipients.\n"
     "  --mail-from ADDRESS        The sender.\n"
     "  --mail-server URL          smtp://HOST[:PORT] or smtps://HOST[:PORT].\n"
     "  --mail-user NAME           The SMTP user name, if the server requires one.\n"
     "  --mail-password-file FILE  Read the SMTP password from the first line of FILE; - reads stdin.\n"
     "                             Give the password again whenever you change the server or user.\n"
     "  --webhook URL              Send each alert as a POST request with {\"text\": \"...\"}.\n"
     "  --syslog SERVER            Forward all events and sign-ins to tls://HOST:PORT, tcp://HOST:PORT or\n"
     "                             udp://HOST:PORT.\n"
     "\n"
     "example: drover notify set --mail-to anna@example.org --mail-from drover@example.org \\\n"
     "             --mail-server smtp://mail.example.org\n"},
    {"test", run_notify_test, "Send a test alert", "usage: drover notify test [--json]\n"},
    {NULL, NULL, NULL, NULL},
};

const struct cli_noun *cli_notify_noun(void)
{
    static const struct cli_noun noun = {"notify", "Alert notifications", notify_commands};
    return &noun;
}

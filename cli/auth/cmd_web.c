/* SPDX-License-Identifier: Apache-2.0 */
/* drover web: where the page is, and with which certificate. */
#include <libwebsockets.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "cli/core/cli.h"
#include "cli/auth/cmd_web.h"
#include "cli/core/file_text.h"
#include "cli/core/options.h"
#include "cli/core/time_text.h"

#define FILE_LIMIT_BYTES 131072u

static int print_web(const json_t *web)
{
    char time[TIME_TEXT_SIZE];
    uint64_t until = cli_number(web, "until_unix_ms");
    if (strcmp(cli_text(web, "url"), "-") == 0) {
        (void)puts("this host serves no web UI, because web-address is set to none");
        return CLI_OK;
    }
    (void)printf("web UI       %s%s\n", cli_text(web, "url"),
                 json_is_true(json_object_get(web, "open")) ? "" : "   (closed until the first 'drover user add')");
    (void)printf("certificate  SHA-256 %s\n", cli_text(web, "sha256"));
    (void)printf("             %s", json_is_true(json_object_get(web, "own")) ? "custom" :
        "issued by the cluster CA");
    (void)printf(until == 0 ? "%s\n" : ", valid until %.10s\n", until == 0 ? "" : time_text(until, time));
    return CLI_OK;
}

static int run_web_show(struct cli *cli, int argc, char **argv)
{
    static const struct cli_show show = {"web show", "/web", print_web};
    return cli_show(cli, &show, argc, argv);
}

/* DER, as Windows saves certificates: an ASN.1 sequence with a long size. Any other file is text. */
static bool is_der(const char *path)
{
    unsigned char head[2] = {0};
    struct stat facts;
    bool regular = strcmp(path, "-") != 0 && stat(path, &facts) == 0 && S_ISREG(facts.st_mode);
    FILE *file = regular ? fopen(path, "re") : NULL; /* a pipe can be read only once */
    bool der = file != NULL && fread(head, 1, sizeof(head), file) == sizeof(head) && head[0] == 0x30 && head[1] >= 0x80;
    if (file != NULL) {
        (void)fclose(file); /* was only read */
    }
    return der;
}

static json_t *read_der(const char *path, struct error *err)
{
    static char data[FILE_LIMIT_BYTES * 3 / 4 - 4], text[FILE_LIMIT_BYTES];
    FILE *file = fopen(path, "re");
    size_t size = file == NULL ? 0 : fread(data, 1, sizeof(data), file);
    if (file != NULL) {
        (void)fclose(file); /* was only read */
    }
    if (size == 0 || size == sizeof(data) || lws_b64_encode_string(data, (int)size, text, sizeof(text)) < 0) {
        (void)error_set(err, DROVER_EBADINPUT, "%s: cannot be read, or is too large for a certificate", path);
        return NULL;
    }
    return json_string(text);
}

json_t *cmd_web_read_certificate(const char *path, const char *what, struct error *err)
{
    CLEANUP(buffer_done) struct buffer text;
    buffer_init(&text, FILE_LIMIT_BYTES);
    if (is_der(path)) {
        return read_der(path, err);
    }
    return file_text_read(path, what, &text, err) != 0 ? NULL : json_stringn((const char *)text.data, text.size);
}

static int tell(struct cli *cli, const char *method, json_t *body)
{
    json_t *web = NULL;
    int status = cli_call(cli, method, body, &web, "/web/certificate");
    if (status == CLI_OK && cli->json) {
        cli_print_json(web);
    } else if (status == CLI_OK) {
        (void)print_web(web);
    }
    json_decref(web);
    return status;
}

static int run_web_certificate(struct cli *cli, int argc, char **argv)
{
    enum { OPTION_REMOVE = 1 };
    static const struct option known[] = {{"remove", no_argument, NULL, OPTION_REMOVE}, {NULL, 0, NULL, 0}};
    struct error err = {0};
    bool remove = false;
    int option;
    while ((option = options_next(argc, argv, ":", known, NULL)) != -1) {
        if (option != OPTION_REMOVE) {
            return cli_bad_option("web certificate", argv, option);
        }
        remove = true;
    }
    int count = argc - optind;
    if (remove ? count != 0 : count < 1 || count > 2) {
        return cli_usage("web certificate", "specify the certificate and key files, or only --remove");
    }
    if (remove) {
        return tell(cli, "DELETE", NULL);
    }
    json_t *certificate = cmd_web_read_certificate(argv[optind], "the certificate", &err);
    json_t *key = certificate == NULL ? NULL : count == 2 ? cmd_web_read_certificate(argv[optind + 1], "the key", &err) : json_string("");
    if (certificate == NULL || key == NULL) {
        json_decref(certificate);
        return cli_fail("%s", err.text[0] != '\0' ? err.text : "out of memory");
    }
    return tell(cli, "PUT", json_pack("{s:o, s:o}", "certificate", certificate, "key", key));
}

static const struct cli_command web_commands[] = {
    {"show", run_web_show, "Show the URL and certificate of this host's web UI", "usage: drover web show [--json]\n"},
    {"certificate", run_web_certificate, "Install a custom TLS certificate on this host",
     "usage: drover web certificate FILE [KEY]\n"
     "       drover web certificate --remove\n"
     "\n"
     "FILE contains the certificate and any intermediates, and KEY its unencrypted private key. Both may\n"
     "be PEM or DER, and one file may hold everything, in any order. The certificate applies to new\n"
     "connections on this host only, so repeat the command on each host. It turns ACME off.\n"
     "\n"
     "  --remove  Revert to the certificate issued by the cluster CA.\n"
     "\n"
     "example: drover web certificate /etc/ssl/n1.example.org.pem /etc/ssl/private/n1.example.org.key\n"},
    {"acme", cmd_web_acme_run, "Obtain and renew a trusted certificate for this host", cmd_web_acme_help},
    {NULL, NULL, NULL, NULL},
};

const struct cli_noun *cli_web_noun(void)
{
    static const struct cli_noun noun = {"web", "Web UI and certificate", web_commands};
    return &noun;
}

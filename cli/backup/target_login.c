/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/backup/target_login.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "base/formats/disk_label.h"
#include "base/formats/share.h"
#include "base/limits.h"
#include "cli/core/cli.h"
#include "cli/core/file_text.h"
#include "cli/core/secret.h"

#define PASSWORD_SIZE 129u /* with the end of its line */
#define KEY_BEGINS    "-----BEGIN "
#define PUTTY_BEGINS  "PuTTY-User-Key-File"

/* "-": from standard input; else a file's first line. */
static int read_password(struct target_login *login, const char *word)
{
    bool input = strcmp(word, "-") == 0;
    FILE *file = input ? stdin : fopen(word, "re");
    if (file == NULL) {
        return cli_fail("%s: %s", word, strerror(errno));
    }
    bool got = secret_read_line(file, login->secret, PASSWORD_SIZE);
    if (!input) {
        (void)fclose(file); /* it was only read from */
    }
    return got ? CLI_OK
               : cli_fail("%s has no password of at most 127 bytes on its first line", input ? "standard input" : word);
}

static int read_ssh_key(struct target_login *login, const char *path)
{
    CLEANUP(buffer_done) struct buffer text;
    struct error err = {0};
    buffer_init(&text, sizeof(login->secret) - 2);
    int rv = file_text_read(path, "--ssh-key", &text, &err);
    if (rv != 0 && rv != DROVER_ELIMIT && rv != DROVER_EBADINPUT) {
        return cli_fail("%s", err.text);
    }
    size_t size = 0;
    for (size_t i = 0; rv == 0 && i < text.size; i++) { /* ssh takes no other ends of lines */
        if (text.data[i] != '\r' && (size > 0 || isspace(text.data[i]) == 0)) {
            login->secret[size++] = (char)text.data[i];
        }
    }
    if (size > 0 && login->secret[size - 1] != '\n') {
        login->secret[size++] = '\n';
    }
    login->secret[size] = '\0';
    if (text.data != NULL) {
        explicit_bzero(text.data, text.size);
    }
    return strlen(login->secret) == size && strncmp(login->secret, KEY_BEGINS, strlen(KEY_BEGINS)) == 0 ? CLI_OK
           : strncmp(login->secret, PUTTY_BEGINS, strlen(PUTTY_BEGINS)) == 0
               ? cli_fail("%s is a PuTTY key; open it in PuTTYgen, and choose Conversions, Export OpenSSH key", path)
               : cli_fail("%s is not a private SSH key; specify the file without .pub, as created by ssh-keygen", path);
}

int target_login_option(struct target_login *login, int option, const char *argument)
{
    login->new_host_key |= option == TARGET_LOGIN_NEW_HOST_KEY;
    return option == TARGET_LOGIN_PASSWORD  ? read_password(login, argument)
           : option == TARGET_LOGIN_SSH_KEY ? read_ssh_key(login, argument)
                                            : CLI_OK;
}

/* Slips that the shell, or a password in an address, make of a place. */
static int check_place(const char *verb, const char *text)
{
    const char *user = strstr(text, "://"), *colon = user != NULL ? strchr(user + 3, ':') : NULL;
    const char *at = colon != NULL ? strchr(colon, '@') : NULL;
    if (text[0] == '\\' && text[1] != '\\') {
        return cli_usage(verb, "the shell removes backslashes; write smb://nas/backup");
    }
    if (disk_label_of(text) != NULL && strchr(text, '\\') != NULL) {
        return cli_usage(verb, "write the label as `lsblk -o LABEL` shows it, in quotes if it contains spaces: 'usb:My "
                               "Disk'");
    }
    if (strncmp(text, "s3:", 3) == 0 && strchr(text, '@') == NULL) {
        return cli_usage(verb, "write s3://KEY-ID@SERVER/BUCKET/PATH, with the access key ID and endpoint (such as "
                               "s3.eu-central-1.example.org) from your provider");
    }
    if (at != NULL && strchr(user + 3, '/') > at) {
        return cli_usage(verb, "omit the password from the URL; enter it at the prompt, or use --password FILE");
    }
    return CLI_OK;
}

/* Without a terminal the cluster may know it already. */
static int ask_password(struct target_login *login, const char *place)
{
    char tidy[LIMIT_PATH_SIZE], prompt[SHARE_USER_SIZE + SHARE_HOST_SIZE + 24];
    struct share share;
    share_tidy(place, tidy, sizeof(tidy));
    if (!share_read(tidy, &share) || share.user[0] == '\0' || isatty(STDIN_FILENO) != 1) {
        return CLI_OK;
    }
    (void)snprintf(prompt, sizeof(prompt), share.s3 ? "Secret key for %s at %s" : "Password for %s on %s", share.user,
                   share.host);
    return secret_ask(prompt, login->secret, PASSWORD_SIZE)
               ? CLI_OK
               : cli_fail("no password entered; type one of at most 127 bytes");
}

int target_login_complete(struct target_login *login, const char *verb, const char *place, json_t *body)
{
    int status = check_place(verb, place);
    status = status != CLI_OK || login->secret[0] != '\0' ? status : ask_password(login, place);
    if (status == CLI_OK && login->secret[0] != '\0') {
        json_t *text = json_string(login->secret);
        status = text != NULL ? CLI_OK : cli_fail("the password must be valid UTF-8");
        (void)json_object_set_new(body, "password", text);
    }
    explicit_bzero(login->secret, sizeof(login->secret));
    if (login->new_host_key) {
        (void)json_object_set_new(body, "new_host_key", json_true());
    }
    return status;
}

void target_login_print_host_key(const json_t *answer)
{
    const char *key = cli_text(answer, "host_key");
    if (strcmp(key, "-") != 0) {
        (void)printf("SSH host key: %s. Verify it with the server's administrator; no other key is accepted from now "
                     "on\n",
                     key);
    }
}

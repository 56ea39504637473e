/* SPDX-License-Identifier: Apache-2.0 */
/* `drover`: finds the command, opens the connection, runs it. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "cli/core/commands.h"
#include "cli/core/dispatch.h"
#include "cli/core/help.h"
#include "cli/core/options.h"
#include "cli/core/secret.h"
#include "cli/monitor/cmd_check.h"

#define REQUEST_TIMEOUT_S 90u
#define TOKEN_SIZE        256u

enum {
    OPTION_SOCKET = 1,
    OPTION_URL,
    OPTION_CA,
    OPTION_CERT,
    OPTION_KEY,
    OPTION_TOKEN_FILE,
    OPTION_REQUEST
};

static const struct option options[] = {
    {"socket", required_argument, NULL, OPTION_SOCKET},
    {"url", required_argument, NULL, OPTION_URL},
    {"ca", required_argument, NULL, OPTION_CA},
    {"cert", required_argument, NULL, OPTION_CERT},
    {"key", required_argument, NULL, OPTION_KEY},
    {"token-file", required_argument, NULL, OPTION_TOKEN_FILE},
    {"request-id", required_argument, NULL, OPTION_REQUEST},
    {"help", no_argument, NULL, 'h'},
    {"version", no_argument, NULL, 'v'},
    {NULL, 0, NULL, 0},
};

/* --json and --quiet may stand anywhere before "--": takes them out of argv. */
static int take_flags(struct cli *cli, int argc, char **argv)
{
    int kept = 1;
    bool reads = true;
    for (int i = 1; i < argc; i++) {
        reads = reads && strcmp(argv[i], "--") != 0;
        if (reads && strcmp(argv[i], "--json") == 0) {
            cli->json = true;
        } else if (reads && strcmp(argv[i], "--quiet") == 0) {
            cli->quiet = true;
        } else {
            argv[kept++] = argv[i];
        }
    }
    argv[kept] = NULL;
    return kept;
}

static bool read_token(const char *path, char ret_token[TOKEN_SIZE])
{
    FILE *file = fopen(path, "re");
    bool found = file != NULL && secret_read_line(file, ret_token, TOKEN_SIZE) && ret_token[0] != '\0';
    if (file != NULL) {
        (void)fclose(file); /* was only read */
    }
    return found;
}

static bool is_check(int argc, char **argv);

static int parse_global(struct client_config *config, char token[TOKEN_SIZE], int argc, char **argv)
{
    /* Monitoring systems append their arguments to a plugin's defaults, and would take a warning for its result. */
    const char *quiet = is_check(argc, argv) ? "socket,url,ca,cert,key,token-file,request-id" : "";
    int option;
    optind = 0;
    while ((option = options_next_of(argc, argv, "+:h", options, NULL, quiet)) != -1) {
        switch (option) {
        case OPTION_SOCKET:
            config->socket_path = optarg;
            break;
        case OPTION_URL:
            optarg[strcspn(optarg, "#?")] = '\0'; /* as a browser shows it: "https://HOST:7443/#/vms" */
            for (size_t size = strlen(optarg); size > 0 && optarg[size - 1] == '/'; size--) {
                optarg[size - 1] = '\0';
            }
            config->url = optarg;
            break;
        case OPTION_CA:
            config->ca_path = optarg;
            break;
        case OPTION_CERT:
            config->certificate_path = optarg;
            break;
        case OPTION_KEY:
            config->key_path = optarg;
            break;
        case OPTION_TOKEN_FILE:
            if (!read_token(optarg, token)) { /* the argument is not repeated: it may be the token itself */
                return cli_usage("", "--token-file: specify a readable file whose first line is an API token");
            }
            config->token = token;
            break;
        case OPTION_REQUEST:
            config->request_id = optarg;
            break;
        case 'h':
            help_print_overview(stdout);
            exit(CLI_OK);
        case 'v':
            (void)puts("drover " DROVER_VERSION);
            exit(CLI_OK);
        default:
            return cli_bad_option("", argv, option);
        }
    }
    if (config->request_id != NULL &&
        (config->request_id[0] == '\0' ||
         strspn(config->request_id, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
                                    "0123456789._-") != strlen(config->request_id))) {
        return cli_usage("", "--request-id: use letters, digits, '.', '_' and '-'");
    }
    if (config->url != NULL && config->token == NULL &&
        (config->ca_path == NULL || config->certificate_path == NULL || config->key_path == NULL)) {
        return cli_usage("", "--url needs a token in $DROVER_TOKEN, or --ca, --cert and --key");
    }
    return CLI_OK;
}

static int run(int argc, char **argv)
{
    char file_token[TOKEN_SIZE];
    struct cli cli = {0};
    argc = take_flags(&cli, argc, argv);
    const char *socket_path = getenv("DROVER_SOCKET");
    const char *token = getenv("DROVER_TOKEN");
    struct client_config config = {
        .socket_path = socket_path != NULL ? socket_path : CLI_SOCKET_PATH_DEFAULT,
        .timeout_s = REQUEST_TIMEOUT_S,
        .token = token != NULL && token[0] != '\0' ? token : NULL,
    };
    int status = parse_global(&config, file_token, argc, argv);
    if (status != CLI_OK) {
        return status;
    }
    if (optind >= argc) {
        help_print_overview(stderr);
        return CLI_USAGE;
    }
    if (getenv("DROVER_URL") != NULL && config.url == NULL && strcmp(config.socket_path, CLI_SOCKET_PATH_DEFAULT) == 0) {
        (void)fputs("warning: $DROVER_URL applies only to Ansible; without --url, drover connects to this host\n", stderr);
        if (strcmp(argv[optind], "check") == 0) {
            return CLI_USAGE;
        }
    }
    cli.config = &config;
    struct error err = {0};
    if (client_create(&config, &cli.client, &err) != 0) {
        return cli_fail("%s", err.text);
    }
    int first = optind;
    optind =
        0; /* each command reads its own options, in any order (getopt starts anew) */
    status = dispatch_run(&cli, argc - first, argv + first);
    client_free(cli.client);
    if ((fflush(stdout) != 0 || ferror(stdout)) && status == CLI_OK) {
        status = cli_fail("cannot write to stdout");
    }
    return status;
}

/* How many arguments a global option with a value occupies: 1 for --NAME=VALUE. 0: `word` is no such option. */
static int option_words(const char *word)
{
    size_t length = strcspn(word, "=");
    for (const struct option *option = options; option->name != NULL; option++) {
        if (strncmp(word, "--", 2) == 0 && length - 2 == strlen(option->name) && strncmp(word + 2, option->name, length - 2) == 0 &&
            option->has_arg == required_argument) {
            return word[length] == '=' ? 1 : 2;
        }
    }
    return 0;
}

/* Whether the command is `drover check`, even if the options before it are wrong. */
static bool is_check(int argc, char **argv)
{
    for (int i = 1; i < argc; i += option_words(argv[i]) == 2 ? 2 : 1) {
        if (argv[i][0] != '-' && commands_select(argc - i, argv + i).group != NULL) {
            return strcmp(argv[i], "check") == 0;
        }
    }
    return false;
}

/* Monitoring systems append their arguments to the command, so the global options may follow `check`. */
static int run_check(int argc, char **argv)
{
    for (int i = 1, front = 1, pending = 0; i < argc; i++) {
        char *word = argv[i];
        pending = pending > 0 ? pending : option_words(word);
        if (pending > argc - i) {
            return cli_usage("check", "%s needs a value", word);
        }
        if (pending > 0) {
            memmove(argv + front + 1, argv + front, (size_t)(i - front) * sizeof(*argv));
            argv[front++] = word;
            pending--;
        }
    }
    return run(argc, argv);
}

int main(int argc, char **argv)
{
    return is_check(argc, argv) ? cmd_check_wrap(run_check, argc, argv) : run(argc, argv);
}

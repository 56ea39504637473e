/* SPDX-License-Identifier: Apache-2.0 */
/* What the commands of `drover` share. */
#include "cli/core/cli.h"

#include <errno.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/err.h"
#include "base/formats/size.h"
#include "base/limits.h"
#include "base/text.h"
#include "cli/core/client.h"
#include "cli/core/legacy_answers.h"
#include "cli/core/options.h"

static void print_error(const char *format, va_list arguments)
{
    char text[2 * ERROR_TEXT_SIZE];
    (void)vsnprintf(text, sizeof(text), format, arguments);
    text_plain(text);
    (void)fprintf(stderr, "drover: %s\n", text);
}

int cli_fail(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    print_error(format, arguments);
    va_end(arguments);
    return CLI_FAIL;
}

int cli_usage(const char *verb, const char *format, ...)
{
    char text[ERROR_TEXT_SIZE];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    if (verb[0] == '\0') {
        (void)cli_fail("%s (see --help)", text);
    } else {
        (void)cli_fail("%s: %s (see --help)", verb, text);
    }
    return CLI_USAGE;
}

bool cli_asks_help(int argc, char **argv)
{
    for (int i = 1; i < argc && strcmp(argv[i], "--") != 0; i++) {
        if (strcmp(argv[i], "--help") == 0) {
            return true;
        }
    }
    return false;
}

int cli_bad_option(const char *verb, char **argv, int option)
{
    if (option == '?' && optopt == OPTIONS_REPEATED) {
        return cli_usage(verb, "--%s takes one value; specify it only once", optarg);
    }
    if (option == ':') {
        return cli_usage(verb, "%s needs a value", argv[optind - 1]);
    }
    if (option == '?' && optopt == 0 && optarg != NULL) {
        return cli_usage(verb, "unknown option %s: did you mean --%s?", argv[optind - 1], optarg);
    }
    bool is_long = optopt == 0 || (strncmp(argv[optind - 1], "--", 2) == 0 && strchr(argv[optind - 1], '=') != NULL);
    return !is_long ? cli_usage(verb, "unknown option -%c; for a file whose name starts with a dash, write ./-NAME", optopt)
                    : cli_usage(verb, "unknown option %s", argv[optind - 1]);
}

/* What people write in lines is shown in lines. */
static void lines_plain(json_t *value)
{
    char *copy = strdup(json_string_value(value));
    for (char *at = copy; at != NULL && *at != '\0';) {
        char *end = at + strcspn(at, "\n");
        char mark = *end;
        *end = '\0';
        text_plain(at);
        *end = mark;
        at = end + (mark == '\n');
    }
    (void)(copy != NULL && json_string_set(value, copy) == 0); /* without memory it stays as it is */
    free(copy);
}

void cli_texts_plain(json_t *value)
{
    const char *key;
    size_t index;
    json_t *part;
    json_object_foreach(value, key, part)
    {
        if ((strcmp(key, "description") == 0 || strcmp(key, "smbios") == 0) && json_is_string(part)) {
            lines_plain(part);
        } else {
            cli_texts_plain(part);
        }
    }
    json_array_foreach(value, index, part)
    {
        cli_texts_plain(part);
    }
    char *copy = json_is_string(value) ? strdup(json_string_value(value)) : NULL;
    if (copy != NULL) {
        text_plain(copy);
        if (strcmp(copy, json_string_value(value)) != 0) {
            (void)json_string_set(value, copy); /* without memory it stays as it is */
        }
        free(copy);
    }
}

/* Steals `body`. */
static int call(struct cli *cli, const char *method, json_t *body, json_t **ret_answer, const char *path, va_list arguments)
{
    char whole_path[LIMIT_PATH_SIZE];
    int size = vsnprintf(whole_path, sizeof(whole_path), path, arguments);
    struct error err = {0};
    int rv =
        size < 0 || (size_t)size >= sizeof(whole_path)
            ? error_set(&err, DROVER_ELIMIT, "the request path is too long")
            : client_call(cli->client, method, whole_path, body, ret_answer, NULL, &err);
    json_decref(body);
    return rv == 0 ? CLI_OK : cli_fail("%s", err.text);
}

int cli_call_exact(struct cli *cli, json_t **ret_answer, const char *path, ...)
{
    va_list arguments;
    va_start(arguments, path);
    int status = call(cli, "GET", NULL, ret_answer, path, arguments);
    va_end(arguments);
    return status;
}

void cli_take_answer(const struct cli *cli, json_t *answer)
{
    if (!cli->json) {
        cli_texts_plain(answer); /* it is for a terminal */
        const char *made_room = json_string_value(json_object_get(answer, "made_room"));
        if (made_room != NULL) {
            (void)fprintf(stderr, "drover: %s\n", made_room);
        }
    }
}

int cli_call(struct cli *cli, const char *method, json_t *body, json_t **ret_answer,
             const char *path, ...)
{
    va_list arguments;
    va_start(arguments, path);
    int status = call(cli, method, body, ret_answer, path, arguments);
    va_end(arguments);
    if (status == CLI_OK) {
        cli_take_answer(cli, *ret_answer);
    }
    return status;
}

int cli_show(struct cli *cli, const struct cli_show *show, int argc, char **argv)
{
    if (argc > 1) {
        return cli_usage(show->verb, "unexpected argument %s", argv[1]);
    }
    json_t *answer = NULL;
    int status = cli_call(cli, "GET", NULL, &answer, "%s", show->path);
    if (status != CLI_OK) {
        return status;
    }
    if (cli->json) {
        cli_print_json(answer);
    } else {
        status = show->print(answer);
    }
    json_decref(answer);
    return status;
}

void cli_print_json(const json_t *value)
{
    (void)json_dumpf(value, stdout, JSON_INDENT(2) | JSON_PRESERVE_ORDER);
    (void)putchar('\n');
}

const char *cli_text(const json_t *object, const char *key)
{
    const char *text = json_string_value(json_object_get(object, key));
    return text == NULL || text[0] == '\0' ? "-" : text;
}

bool cli_is_kind(const json_t *object, const char *key, const char *kind)
{
    char name[64];
    (void)snprintf(name, sizeof(name), "%s_kind", key);
    const char *typed = json_string_value(json_object_get(object, name));
    const char *text = json_string_value(json_object_get(object, key));
    return strcmp(typed != NULL ? typed : legacy_answers_kind(text != NULL ? text : ""), kind) == 0;
}

json_t *cli_alerts(const json_t *cluster, const char *area)
{
    json_t *alerts = json_incref(json_object_get(cluster, "alerts")), *texts = json_array();
    alerts = alerts != NULL ? alerts : legacy_answers_alerts(json_object_get(cluster, "warnings"));
    for (size_t i = 0; i < json_array_size(alerts); i++) {
        const json_t *alert = json_array_get(alerts, i);
        if (strcmp(cli_text(alert, "area"), area) == 0) {
            (void)json_array_append(texts, json_object_get(alert, "text"));
        }
    }
    json_decref(alerts);
    return texts;
}

uint64_t cli_number(const json_t *object, const char *key)
{
    const json_t *value = json_object_get(object, key);
    double number = json_number_value(value);
    if (json_is_integer(value)) {
        json_int_t whole = json_integer_value(value);
        return whole > 0 ? (uint64_t)whole : 0;
    }
    return number > 0 ? (uint64_t)(number + 0.5) : 0;
}

const char *cli_size(uint64_t bytes, char text[CLI_SIZE_SIZE])
{
    static const char units[] = {'K', 'M', 'G', 'T'};
    unsigned unit = 0;
    double value = (double)bytes / 1024;
    while (value >= 1024 && unit + 1 < sizeof(units)) {
        value /= 1024;
        unit++;
    }
    bool whole = value == (double)(uint64_t)value;
    (void)snprintf(text, CLI_SIZE_SIZE, whole ? "%.0f%c" : "%.1f%c", value, units[unit]);
    return text;
}

/* "24159436K"; false: there is none. */
static bool size_field(const json_t *object, const char *key, uint64_t *ret_bytes)
{
    *ret_bytes = 0;
    return size_read(cli_text(object, key), SIZE_OF_API, ret_bytes, NULL) == 0;
}

uint64_t cli_bytes_field(const json_t *object, const char *key)
{
    uint64_t bytes;
    return size_field(object, key, &bytes) ? bytes : 0;
}

const char *cli_size_field(const json_t *object, const char *key, char text[CLI_SIZE_SIZE])
{
    uint64_t bytes;
    return size_field(object, key, &bytes) ? cli_size(bytes, text) : cli_text(object, key);
}

int cli_parse_ms(const char *verb, const char *option, const char *text, uint64_t most_ms, uint64_t *ret_ms)
{
    char *unit = NULL;
    double number = strtod(text, &unit);
    bool plain = (size_t)(unit - text) == strspn(text, "0123456789.");
    unit += strspn(unit, " ");
    bool seconds = strcmp(unit, "s") == 0;
    bool whole_ms = (unit[0] == '\0' || strcmp(unit, "ms") == 0) && strchr(text, '.') == NULL;
    double ms = seconds ? number * 1000 + 0.5 : number;
    if (!plain || !(seconds || whole_ms) || ms < 1 || ms >= (double)most_ms + 1) {
        return cli_usage(verb, "%s: specify 1 to %llu milliseconds, such as 500 or 0.5s, not \"%s\"", option,
                         (unsigned long long)most_ms, text);
    }
    *ret_ms = (uint64_t)ms;
    return CLI_OK;
}

int cli_parse_number(const char *verb, const char *option, const char *text,
                     uint64_t least, uint64_t most, uint64_t *ret_value)
{
    char *end = NULL;
    errno = 0;
    unsigned long long value = strtoull(text, &end, 10);
    if (errno != 0 || end == text || *end != '\0' || text[0] == '-' || value < least ||
        value > most) {
        return cli_usage(verb, "%s: \"%s\" is not a whole number from %llu to %llu",
                         option, text, (unsigned long long)least,
                         (unsigned long long)most);
    }
    *ret_value = value;
    return CLI_OK;
}

static sigset_t interrupt_set(void)
{
    sigset_t set;
    (void)sigemptyset(&set); /* can't fail */
    (void)sigaddset(&set, SIGINT);
    return set;
}

void cli_catch_interrupt(void)
{
    sigset_t set = interrupt_set();
    (void)sigprocmask(SIG_BLOCK, &set, NULL);
}

bool cli_sleep_ms(unsigned ms)
{
    struct timespec rest = {.tv_sec = ms / 1000, .tv_nsec = (long)(ms % 1000) * 1000000L};
    sigset_t set = interrupt_set();
    return sigtimedwait(&set, NULL, &rest) == SIGINT;
}

bool cli_shows_progress(const struct cli *cli)
{
    return !cli->json && !cli->quiet && isatty(STDERR_FILENO) == 1;
}

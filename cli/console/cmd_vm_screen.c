/* SPDX-License-Identifier: Apache-2.0 */
/* drover vm screen, screenshot, type. */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/id.h"
#include "base/limits.h"
#include "base/process.h"
#include "cli/core/options.h"
#include "cli/vm/cmd_vm.h"
#include "cli/console/screen.h"

#define PORT_FIRST  5900
#define PORT_LAST   5999
#define LOOK_MS     200 /* whether the viewer still runs */
#define KEY_PAUSE_MS 20 /* firmware keeps few keys, and no more */
#define KEYS_MAX    32
#define KEYSYM_SHIFT 0xffe1

const char cli_vm_screen_help[] =
    "usage: drover vm screen [--port N] VM\n"
    "\n"
    "Starts a local VNC viewer (vncviewer, remote-viewer or gvncviewer). If none is available, the\n"
    "command prints the address to connect to, and runs until Ctrl-C. Only processes of your own user\n"
    "account can connect.\n"
    "\n"
    "  --port N  Listen on this port of 127.0.0.1 (default: the first free port from 5900).\n";

const char cli_vm_screenshot_help[] =
    "usage: drover vm screenshot VM FILE.png\n"
    "\n"
    "Specify \"-\" as the file to write to stdout.\n";

const char cli_vm_type_help[] =
    "usage: drover vm type VM [TEXT] [--key KEY]...\n"
    "\n"
    "Types TEXT as on a US keyboard, then presses each KEY. The guest's keyboard layout determines the\n"
    "resulting characters.\n"
    "\n"
    "  --key KEY  enter, tab, esc, space, backspace, delete, insert, up, down, left, right, home, end,\n"
    "             pageup, pagedown, f1 to f12, a character, or a combination such as ctrl-alt-delete.\n"
    "\n"
    "examples:\n"
    "  drover vm type web root --key enter\n"
    "  drover vm type desktop --key ctrl-alt-delete\n";

static const struct {
    const char *name;
    uint32_t keysym;
} key_names[] = {
    {"enter", 0xff0d},    {"tab", 0xff09},    {"esc", 0xff1b},      {"space", ' '},
    {"backspace", 0xff08}, {"delete", 0xffff}, {"insert", 0xff63},   {"up", 0xff52},
    {"down", 0xff54},     {"left", 0xff51},   {"right", 0xff53},    {"home", 0xff50},
    {"end", 0xff57},      {"pageup", 0xff55}, {"pagedown", 0xff56}, {"ctrl", 0xffe3},
    {"alt", 0xffe9},      {"shift", KEYSYM_SHIFT}, {"super", 0xffeb},
};

/* ---- what all three need ----------------------------------------------------------- */

/* What the API would refuse as well, but with its words. */
static int check(struct cli *cli, const char *name)
{
    json_t *vm = NULL;
    int status = cli_call(cli, "GET", NULL, &vm, "/vms/%s", name);
    if (status == CLI_OK && cli_vm_is_container(vm)) {
        status = cli_fail("%s is a container and has no screen or keyboard; use `drover vm console %s`", name, name);
    } else if (status == CLI_OK && json_is_null(json_object_get(vm, "host"))) {
        status = cli_fail("%s is not running; start it with `drover vm start %s`", name, name);
    } else if (status == CLI_OK &&
               strcmp(cli_text(json_object_get(vm, "spec"), "screen"), "on") != 0) {
        status = cli_fail("%s has no screen; add one with `drover vm set %s --screen on --restart`",
                          name, name);
    }
    json_decref(vm);
    return status;
}

static int check_name(const char *verb, int argc, char **argv, int index)
{
    return index < argc && id_name_typed(argv[index])
               ? CLI_OK
               : cli_usage(verb, "specify one VM (see `drover vm list`)");
}

/* ---- screenshot -------------------------------------------------------------------- */

int cli_vm_screenshot(struct cli *cli, int argc, char **argv)
{
    static const struct option options[] = {{NULL, 0, NULL, 0}};
    struct screen screen;
    struct error err = {0};
    optind = 0;
    int option = options_next(argc, argv, ":", options, NULL);
    if (option != -1) {
        return cli_bad_option("vm screenshot", argv, option);
    }
    int status = check_name("vm screenshot", argc, argv, optind);
    if (status == CLI_OK && optind + 2 != argc) {
        status = cli_usage("vm screenshot", "specify an output file, such as %s.png", argv[optind]);
    }
    status = status != CLI_OK ? status : check(cli, argv[optind]);
    if (status != CLI_OK) {
        return status;
    }
    if (screen_open(cli, argv[optind], &screen, &err) != 0) {
        return cli_fail("%s", err.text);
    }
    int rv = screen_look(&screen, &err);
    rv = rv != 0 ? rv : screen_png_write(&screen, argv[optind + 1], &err);
    screen_close(&screen);
    return rv == 0 ? CLI_OK : cli_fail("%s", err.text);
}

/* ---- type -------------------------------------------------------------------------- */

/* Keys that are held together; the last is the one that counts. */
struct chord {
    uint32_t keys[4];
    unsigned count;
};

static bool needs_shift(char character)
{
    return (character >= 'A' && character <= 'Z') ||
           (character != '\0' && strchr("~!@#$%^&*()_+{}|:\"<>?", character) != NULL);
}

static bool character_chord(char character, struct chord *ret_chord)
{
    uint32_t keysym = character == '\n'                       ? 0xff0d
                      : character == '\t'                     ? 0xff09
                      : character >= ' ' && character <= '~' ? (uint32_t)character
                                                              : 0;
    *ret_chord = (struct chord){0};
    if (needs_shift(character)) {
        ret_chord->keys[ret_chord->count++] = KEYSYM_SHIFT;
    }
    ret_chord->keys[ret_chord->count++] = keysym;
    return keysym != 0;
}

static bool key_find(const char *name, size_t size, uint32_t *ret_keysym)
{
    for (size_t i = 0; i < sizeof(key_names) / sizeof(key_names[0]); i++) {
        if (strlen(key_names[i].name) == size && strncasecmp(key_names[i].name, name, size) == 0) {
            *ret_keysym = key_names[i].keysym;
            return true;
        }
    }
    unsigned number = 0;
    char after = 0;
    if (size > 1 && size < 4 && sscanf(name, "%*1[fF]%2u%c", &number, &after) >= 1 &&
        number >= 1 && number <= 12) {
        *ret_keysym = 0xffbe + number - 1;
        return true;
    }
    *ret_keysym = (uint32_t)(unsigned char)name[0];
    return size == 1 && name[0] > ' ' && name[0] <= '~';
}

/* "ctrl-alt-delete"; "-" is a key, too. */
static bool chord_parse(const char *text, struct chord *ret_chord)
{
    *ret_chord = (struct chord){0};
    while (ret_chord->count < sizeof(ret_chord->keys) / sizeof(ret_chord->keys[0])) {
        size_t size = text[0] == '-' ? 1 : strcspn(text, "-");
        if (size == 0 || !key_find(text, size, &ret_chord->keys[ret_chord->count])) {
            return false;
        }
        ret_chord->count++;
        if (text[size] == '\0') {
            return true;
        }
        text += size + 1;
    }
    return false;
}

static int chord_press(const struct screen *screen, const struct chord *chord)
{
    int rv = 0;
    for (unsigned i = 0; rv == 0 && i < chord->count; i++) {
        rv = screen_key(screen, chord->keys[i], true);
    }
    for (unsigned i = chord->count; rv == 0 && i > 0; i--) {
        rv = screen_key(screen, chord->keys[i - 1], false);
    }
    (void)poll(NULL, 0, KEY_PAUSE_MS);
    return rv;
}

static int press_all(struct cli *cli, const char *name, const char *text,
                     const struct chord *keys, unsigned key_count)
{
    struct screen screen;
    struct error err = {0};
    if (screen_open(cli, name, &screen, &err) != 0) {
        return cli_fail("%s", err.text);
    }
    int rv = 0;
    for (; rv == 0 && *text != '\0'; text++) {
        struct chord chord;
        (void)character_chord(*text, &chord); /* it was looked at before */
        rv = chord_press(&screen, &chord);
    }
    for (unsigned i = 0; rv == 0 && i < key_count; i++) {
        rv = chord_press(&screen, &keys[i]);
    }
    screen_close(&screen);
    return rv == 0 ? CLI_OK : cli_fail("not all keys were sent: %s", err_text(rv));
}

int cli_vm_type(struct cli *cli, int argc, char **argv)
{
    static const struct option options[] = {{"key", required_argument, NULL, 'k'},
                                            {NULL, 0, NULL, 0}};
    struct chord keys[KEYS_MAX];
    unsigned key_count = 0;
    int option;
    optind = 0;
    while ((option = options_next_of(argc, argv, ":", options, NULL, "key")) != -1) {
        if (option != 'k') {
            return cli_bad_option("vm type", argv, option);
        }
        if (key_count == KEYS_MAX) {
            return cli_usage("vm type", "specify --key at most %d times", KEYS_MAX);
        }
        if (!chord_parse(optarg, &keys[key_count++])) {
            return cli_usage("vm type", "--key %s: no such key", optarg);
        }
    }
    int status = check_name("vm type", argc, argv, optind);
    if (status != CLI_OK) {
        return status;
    }
    const char *text = optind + 1 < argc ? argv[optind + 1] : "";
    if (optind + 2 < argc || (text[0] == '\0' && key_count == 0)) {
        return cli_usage("vm type", "specify one text, in quotes, or keys with --key");
    }
    for (const char *at = text; *at != '\0'; at++) {
        struct chord chord;
        if (!character_chord(*at, &chord)) {
            return cli_usage("vm type", "\"%s\" has characters that are not on a US keyboard", text);
        }
    }
    status = check(cli, argv[optind]);
    return status != CLI_OK ? status : press_all(cli, argv[optind], text, keys, key_count);
}

/* ---- screen ------------------------------------------------------------------------ */

/* The first free port, or the one that was asked for (not 0). */
static int port_listen(unsigned wanted, unsigned *ret_port)
{
    unsigned last = wanted != 0 ? wanted : PORT_LAST;
    int rv = -EADDRINUSE;
    for (unsigned port = wanted != 0 ? wanted : PORT_FIRST; port <= last; port++) {
        const struct sockaddr_in address = {.sin_family = AF_INET,
                                            .sin_port = htons((uint16_t)port),
                                            .sin_addr = {htonl(INADDR_LOOPBACK)}};
        const int on = 1;
        int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        if (fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) == 0 &&
            bind(fd, (const struct sockaddr *)&address, sizeof(address)) == 0 &&
            listen(fd, 4) == 0) {
            *ret_port = port;
            return fd;
        }
        rv = -errno;
        if (fd >= 0) {
            (void)close(fd);
        }
    }
    return rv;
}

/* VNC here has no password: other users of this machine must not connect. The kernel tells whose
 * the other end is. */
static bool is_own(int fd)
{
    struct sockaddr_in peer;
    struct sockaddr_in self;
    socklen_t size = sizeof(peer);
    if (getpeername(fd, (struct sockaddr *)&peer, &size) != 0 ||
        getsockname(fd, (struct sockaddr *)&self, &size) != 0) {
        return false;
    }
    FILE *table = fopen("/proc/net/tcp", "re");
    char line[256];
    bool own = false;
    while (table != NULL && !own && fgets(line, sizeof(line), table) != NULL) {
        unsigned from = 0;
        unsigned from_port = 0;
        unsigned to_port = 0;
        unsigned uid = 0;
        own = sscanf(line, " %*u: %8x:%4x %*8x:%4x %*x %*x:%*x %*x:%*x %*x %u", &from, &from_port,
                     &to_port, &uid) == 4 &&
              from == peer.sin_addr.s_addr && from_port == ntohs(peer.sin_port) &&
              to_port == ntohs(self.sin_port) && (uid == getuid() || uid == 0);
    }
    if (table != NULL) {
        (void)fclose(table);
    }
    return own;
}

/* Its pid; 0: there is none, or no desktop. */
static pid_t viewer_start(unsigned port)
{
    char display[32];
    char uri[32];
    char number[32];
    (void)snprintf(number, sizeof(number), "127.0.0.1:%u", port - PORT_FIRST);
    (void)snprintf(display, sizeof(display), "127.0.0.1::%u", port);
    (void)snprintf(uri, sizeof(uri), "vnc://127.0.0.1:%u", port);
    if (getenv("DISPLAY") == NULL && getenv("WAYLAND_DISPLAY") == NULL) {
        return 0;
    }
    const char *const viewers[][3] = {{"vncviewer", display}, {"remote-viewer", uri}, {"gvncviewer", number}};
    for (size_t i = 0; i < sizeof(viewers) / sizeof(viewers[0]); i++) {
        const struct process_command command = {.arguments = viewers[i],
                                                .fds = {PROCESS_INHERIT, PROCESS_INHERIT, PROCESS_INHERIT},
                                                .flags = PROCESS_KEEP_FDS | PROCESS_KEEP_SIGNALS | PROCESS_CHILD_PATH};
        CLEANUP(process_close) struct process_handle viewer = {0};
        if (process_start(&command, &viewer) == 0) {
            return viewer.pid;
        }
    }
    return 0;
}

/* Until the viewer ends, or Ctrl-C. */
static void serve(struct cli *cli, const char *name, int listener, pid_t viewer)
{
    bool over = false;
    cli_catch_interrupt();
    while (!over) {
        struct pollfd waits = {.fd = listener, .events = POLLIN};
        int fd = poll(&waits, 1, LOOK_MS) == 1 ? accept4(listener, NULL, NULL, SOCK_CLOEXEC) : -1;
        pid_t link = 0;
        if (fd >= 0 && !is_own(fd)) {
            (void)fprintf(stderr, "rejected a connection from another user of this machine\n");
        } else if (fd >= 0 && screen_link(cli, name, fd, &link) != 0) {
            (void)fprintf(stderr, "cannot start a process for another viewer\n");
        }
        if (fd >= 0) {
            (void)close(fd);
        }
        pid_t ended = waitpid(-1, NULL, WNOHANG);
        over = cli_sleep_ms(0) || (viewer != 0 && ended == viewer);
    }
}

int cli_vm_screen(struct cli *cli, int argc, char **argv)
{
    static const struct option options[] = {{"port", required_argument, NULL, 'p'},
                                            {NULL, 0, NULL, 0}};
    uint64_t wanted = 0;
    unsigned port = 0;
    int option;
    int status = CLI_OK;
    optind = 0;
    while (status == CLI_OK && (option = options_next(argc, argv, ":", options, NULL)) != -1) {
        status = option == 'p' ? cli_parse_number("vm screen", "--port", optarg, 1, UINT16_MAX,
                                                  &wanted)
                               : cli_bad_option("vm screen", argv, option);
    }
    status = status != CLI_OK ? status : check_name("vm screen", argc, argv, optind);
    if (status == CLI_OK && optind + 1 != argc) {
        status = cli_usage("vm screen", "specify one VM (see `drover vm list`)");
    }
    status = status != CLI_OK ? status : check(cli, argv[optind]);
    if (status != CLI_OK) {
        return status;
    }
    int listener = port_listen((unsigned)wanted, &port);
    if (listener < 0) {
        return cli_fail("cannot listen on 127.0.0.1: %s", err_text(listener));
    }
    pid_t viewer = viewer_start(port);
    if (viewer == 0) {
        (void)printf("The screen of %s is at 127.0.0.1:%u until you press Ctrl-C. Connect a VNC viewer:\n"
                     "  vncviewer 127.0.0.1::%u\n"
                     "From another machine, first run: ssh -L %u:127.0.0.1:%u THIS-HOST\n",
                     argv[optind], port, port, port, port);
        (void)fflush(stdout);
    }
    serve(cli, argv[optind], listener, viewer);
    (void)close(listener);
    return CLI_OK;
}

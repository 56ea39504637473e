/* SPDX-License-Identifier: Apache-2.0 */
#include "container/runner/agent_server.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/file.h"
#include "container/group.h"
#include "container/runner/instance.h"
#include "container/runner/runtime.h"

#define FROZEN_S_MAX 8u /* as for a VM (vmm/virtio/thaw_guard.h) */
#define LINE_BYTES   8192
#define PRETTY_NAME  "\nPRETTY_NAME="

struct server {
    const struct instance *instance;
    atomic_uint *freezes;
    unsigned freeze; /* the count after this process's own; 0: it has frozen nothing */
};

static json_t *system_name(const struct instance *instance)
{
    char text[4096] = "\n";
    int root_fd = instance->volumes[0].root_fd;
    size_t size = init_process_read(root_fd, "/etc/os-release", text + 1, sizeof(text) - 2);
    text[size + 1] = '\0';
    char *name = strstr(text, PRETTY_NAME);
    if (name != NULL) {
        name += strlen(PRETTY_NAME);
        name += strspn(name, "\"'");
        name[strcspn(name, "\"'\n")] = '\0';
    }
    json_t *answer = name != NULL ? json_pack("{s:s}", "pretty-name", name) : NULL;
    return answer != NULL ? answer : json_object();
}

/* FIFREEZE would leave processes that nothing can kill, were the thaw ever missed. */
static json_t *freeze(struct server *server, struct error *err)
{
    const struct instance *instance = server->instance;
    size_t count = instance->launch->spec->n_disks;
    int rv = 0;
    for (unsigned pass = 0; rv == 0 && pass < 2; pass++) { /* most data is written while the container still runs */
        if (pass == 1) {
            server->freeze = atomic_fetch_add(server->freezes, 1) + 1;
            rv = file_write_text_in(instance->root_group_fd, "cgroup.freeze", "1");
        }
        for (size_t i = 0; rv == 0 && i < count; i++) {
            rv = volume_sync(&instance->volumes[i]);
        }
    }
    if (rv != 0) {
        (void)error_set(err, rv, "cannot flush the container's file systems: %s", err_text(rv));
    }
    return rv == 0 ? json_integer((json_int_t)count) : NULL;
}

static bool thaw(const struct server *server)
{
    int fd = server->instance->root_group_fd;
    bool was_frozen = group_number(fd, "cgroup.freeze", "") != 0;
    atomic_fetch_add(server->freezes, 1);
    return file_write_text_in(fd, "cgroup.freeze", "0") == 0 && was_frozen;
}

static bool base64_write(int fd, const char *text)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    unsigned bits = 0, count = 0;
    for (const char *at = text; *at != '\0' && *at != '='; at++) {
        const char *digit = strchr(digits, *at);
        if (digit == NULL) {
            return false;
        }
        bits = (bits << 6 | (unsigned)(digit - digits)) & 0xffff;
        count += 6;
        if (count >= 8) {
            count -= 8;
            uint8_t byte = (uint8_t)(bits >> count);
            if (byte == '\n' || write(fd, &byte, 1) != 1) {
                return false;
            }
        }
    }
    return true;
}

static json_t *password_set(const struct instance *instance, const json_t *arguments, struct error *err)
{
    static const char *const words[] = {"chpasswd"};
    const char *user = json_string_value(json_object_get(arguments, "username"));
    const char *password = json_string_value(json_object_get(arguments, "password"));
    CLEANUP(cleanup_fd)
    int input = memfd_create("input", MFD_CLOEXEC), output = open("/dev/null", O_WRONLY | O_CLOEXEC);
    if (user == NULL || password == NULL || strpbrk(user, ":\n") != NULL || dprintf(input, "%s:", user) < 0 ||
        !base64_write(input, password) || write(input, "\n", 1) != 1 || lseek(input, 0, SEEK_SET) != 0) {
        (void)error_set(err, DROVER_EBADINPUT, "the user name or password has a line break or colon");
        return NULL;
    }
    const struct runtime_command command = {.words = words, .word_count = 1, .stdio = {input, output, output}};
    pid_t pid = 0;
    int status = -1;
    if (runtime_exec(instance, &command, &pid, NULL, err) != 0 || waitpid(pid, &status, 0) != pid || status != 0) {
        (void)error_set(err, -EIO, "chpasswd failed in the container: check that it has this program and the user");
        return NULL;
    }
    return json_object();
}

/* NULL with an error. */
static json_t *answer(struct server *server, const char *command, const json_t *arguments, struct error *err)
{
    const struct instance *instance = server->instance;
    if (instance->pid == 0) {
        (void)error_set(err, DROVER_EWRONGSTATE, "the container is not running");
    } else if (strcmp(command, "guest-get-osinfo") == 0) {
        return system_name(instance);
    } else if (strcmp(command, "guest-fsfreeze-freeze") == 0) {
        return freeze(server, err);
    } else if (strcmp(command, "guest-fsfreeze-thaw") == 0) {
        return json_integer(thaw(server) ? (json_int_t)instance->launch->spec->n_disks : 0);
    } else if (strcmp(command, "guest-set-user-password") == 0) {
        return password_set(instance, arguments, err);
    } else { /* guest-shutdown too: the power button comes with it */
        (void)error_set(err, DROVER_EBADINPUT, "a container does not support this command");
    }
    return NULL;
}

static void line_handle(struct server *server, const char *line, int socket)
{
    json_t *request = json_loads(line + strspn(line, "\xff"), 0, NULL),
           *arguments = json_object_get(request, "arguments");
    const char *command = json_string_value(json_object_get(request, "execute"));
    bool is_sync = command != NULL && strcmp(command, "guest-sync-delimited") == 0;
    struct error err = {0};
    json_t *value = is_sync ? json_incref(json_object_get(arguments, "id"))
                            : answer(server, command != NULL ? command : "", arguments, &err);
    json_t *reply =
        value != NULL ? json_pack("{s:o}", "return", value) : json_pack("{s:{s:s}}", "error", "desc", err.text);
    CLEANUP(cleanup_free) char *text = json_dumps(reply, JSON_COMPACT);
    (void)dprintf(socket, "%s%s\n", is_sync ? "\xff" : "",
                  text != NULL ? text : ""); /* droverd may have stopped waiting */
    json_decref(reply);
    json_decref(request);
}

void agent_server_serve(const struct instance *instance, atomic_uint *freezes, int socket)
{
    struct server server = {.instance = instance, .freezes = freezes};
    char line[LINE_BYTES];
    FILE *in = fdopen(socket, "r");
    while (in != NULL && server.freeze == 0 && fgets(line, sizeof(line), in) != NULL) {
        line_handle(&server, line, socket);
    }
    if (server.freeze != 0) {
        (void)sleep(FROZEN_S_MAX); /* no signal has a handler here */
        if (atomic_load(freezes) == server.freeze) {
            (void)thaw(&server); /* nobody asks */
        }
    }
    if (in != NULL) {
        (void)fclose(in); /* it was only read */
    }
}

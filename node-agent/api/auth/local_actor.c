/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/api/auth/local_actor.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include "base/file.h"
#include "consensus/state/auth/users.h"
#include "consensus/state/cluster_state.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_route.h"

#define PREFIX           "local:"
#define TOKEN_PREFIX     "token:"
#define PASSWD_PATH      "/etc/passwd"
#define PASSWD_BYTES_MAX 65536u
#define NAME_LETTERS     "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"
#define ACTOR_LEVEL      3u

/* The kernel shows (uid_t)-1 for a process outside any login session. */
static uid_t login_uid(pid_t pid, uid_t fallback)
{
    char path[40];
    char text[16] = "";
    (void)snprintf(path, sizeof(path), "/proc/%d/loginuid", (int)pid);
    ssize_t size = file_read_text(path, text, sizeof(text));
    unsigned long value = strtoul(text, NULL, 10);
    return size > 0 && value < UINT32_MAX ? (uid_t)value : fallback;
}

/*
 * Reads from the kernel's caches only, because this loop renews leases and the root disk may hang. Containers may lack
 * either flag, and then get an ordinary open or read.
 */
static void read_passwd(char ret_text[PASSWD_BYTES_MAX])
{
    struct open_how how = {.flags = O_RDONLY | O_CLOEXEC, .resolve = RESOLVE_CACHED};
    struct iovec part = {.iov_base = ret_text, .iov_len = PASSWD_BYTES_MAX - 1};
    ssize_t size = 0;
    int fd = (int)syscall(SYS_openat2, AT_FDCWD, PASSWD_PATH, &how, sizeof(how));
    if (fd < 0 && errno != EAGAIN) {
        fd = open(PASSWD_PATH, O_RDONLY | O_CLOEXEC);
    }
    if (fd >= 0) {
        size = preadv2(fd, &part, 1, 0, RWF_NOWAIT);
        size = size < 0 && errno == EOPNOTSUPP ? preadv(fd, &part, 1, 0) : size;
        (void)close(fd);
    }
    ret_text[size > 0 ? size : 0] = '\0';
}

void local_actor_find(pid_t pid, uid_t uid, char ret_actor[LOCAL_ACTOR_SIZE])
{
    char passwd[PASSWD_BYTES_MAX];
    char field[16];
    unsigned account = login_uid(pid, uid);
    (void)snprintf(ret_actor, LOCAL_ACTOR_SIZE, PREFIX "%u", account);
    (void)snprintf(field, sizeof(field), ":%u:", account);
    read_passwd(passwd);
    char *rest = passwd;
    for (const char *line = strsep(&rest, "\n"); line != NULL; line = strsep(&rest, "\n")) {
        size_t size = strspn(line, NAME_LETTERS);
        const char *number = size > 0 && line[size] == ':' ? strchr(line + size + 1, ':') : NULL;
        if (number != NULL && strncmp(number, field, strlen(field)) == 0 && size < LOCAL_ACTOR_SIZE - strlen(PREFIX)) {
            (void)snprintf(ret_actor, LOCAL_ACTOR_SIZE, PREFIX "%.*s", (int)size, line);
            return;
        }
    }
}

bool local_actor_is(const char *name)
{
    return strncmp(name, PREFIX, strlen(PREFIX)) == 0 || strncmp(name, TOKEN_PREFIX, strlen(TOKEN_PREFIX)) == 0 ||
           strncmp(name, LOCAL_ACTOR_HOST, strlen(LOCAL_ACTOR_HOST)) == 0;
}

void local_actor_write_from(const char *source, const char *actor, char *ret_from, size_t size)
{
    size_t taken = strlen(actor) + sizeof(" ");
    (void)snprintf(ret_from, size, "%.*s %s", (int)(size > taken ? size - taken : 0), source, actor);
}

const char *local_actor_in(const char *from)
{
    const char *space = strchr(from, ' ');
    return space != NULL && local_actor_is(space + 1) ? space + 1 : "";
}

const char *local_actor_of_who(const Drover__ClusterState *view, const struct api_who *who,
                               char buffer[LIMIT_NAME_SIZE])
{
    if (view->level < ACTOR_LEVEL || who->until_unix_ms != 0 || users_user(view, who->name) == NULL ||
        users_token(view, who->name) == NULL) {
        return who->name;
    }
    (void)snprintf(buffer, LIMIT_NAME_SIZE, TOKEN_PREFIX "%.*s", (int)(LIMIT_NAME_SIZE - sizeof(TOKEN_PREFIX)),
                   who->name);
    return buffer;
}

const char *local_actor_of_call(const struct api_call *call, char buffer[LIMIT_NAME_SIZE])
{
    /* A host that has not loaded the state yet has no level, and keeps its audit entries until it has. */
    const Drover__ClusterState *view = cluster_state_view(api_state(call));
    bool is_local = call->who.name[0] == '\0' && (view->level >= ACTOR_LEVEL || view->version == 0);
    if (is_local) {
        return local_actor_in(call->from);
    }
    /* An open route knows its user by a password, without a session. */
    return (call->route->flags & API_ROUTE_OPEN) != 0 ? call->who.name : local_actor_of_who(view, &call->who, buffer);
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/ceph/ceph_client.h"

#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/err.h"

/* No ceph.conf is read. These also override the cluster's own defaults for its clients. */
static int configure(const struct ceph_client *client, const struct ceph_access *access, const char *monitors)
{
    bool has_long_jobs = client->call.rbd_open != NULL; /* they must outlast the failure of an OSD */
    const char *const options[][2] = {
        {"log_to_stderr", "false"},
        {"err_to_stderr", "false"},
        {"log_file", ""},
        {"admin_socket", ""},
        {"keyring", ""},
        {"mon_host", monitors},
        {"key", access->key},
        {"ms_async_op_threads", "1"},
        {"mon_client_hunt_parallel", "0"}, /* all addresses at once, as several may belong to a monitor that is down */
        {"client_mount_timeout", "8"},
        {"rados_mon_op_timeout", "20"},
        {"rados_osd_op_timeout", has_long_jobs ? "120" : "20"},
        {"rbd_cache", "false"},
        {"rbd_concurrent_management_ops", "32"},
        /* Ceph then keeps a removed snapshot or image until its last clone is removed. */
        {"rbd_default_clone_format", "2"},
        {"rbd_move_parent_to_trash_on_remove", "true"},
    };
    int rv = 0;
    for (size_t i = 0; rv == 0 && i < sizeof(options) / sizeof(options[0]); i++) {
        rv = client->call.rados_conf_set(client->cluster, options[i][0], options[i][1]);
    }
    return rv;
}

static int connect_to(struct ceph_client *client, const struct ceph_access *access, const char *monitors)
{
    uint8_t key[CEPH_KEY_SIZE];
    if (ceph_access_decode_key(access, key) == 0) {
        return -EACCES;
    }
    int rv = client->call.rados_create(&client->cluster, access->user);
    rv = rv != 0 ? rv : configure(client, access, monitors);
    rv = rv != 0 ? rv : client->call.rados_connect(client->cluster);
    if (rv != 0 && client->cluster != NULL) {
        client->call.rados_shutdown(TAKE(client->cluster));
    }
    return rv;
}

/* librados gives up on the whole list if one name does not resolve. */
static void list_resolvable(const char *monitors, char ret_list[CEPH_MONITORS_SIZE])
{
    size_t used = 0;
    ret_list[0] = '\0';
    for (const char *at = monitors; *at != '\0'; at += strspn(at, ",")) {
        char name[NI_MAXHOST];
        struct addrinfo *found = NULL;
        int length = (int)strcspn(at, ",");
        (void)snprintf(name, sizeof(name), "%.*s", (int)strcspn(at, ":,"), at);
        if (name[0] == '[' || getaddrinfo(name, NULL, NULL, &found) == 0) {
            used +=
                (size_t)snprintf(ret_list + used, CEPH_MONITORS_SIZE - used, "%s%.*s", used > 0 ? "," : "", length, at);
        }
        if (found != NULL) {
            freeaddrinfo(found);
        }
        at += length;
    }
}

static int log_in(struct ceph_client *client, const struct ceph_access *access, struct error *err)
{
    int rv = access->addresses[0] != '\0' ? connect_to(client, access, access->addresses) : -ENOENT;
    if (rv != 0) {
        char monitors[CEPH_MONITORS_SIZE];
        list_resolvable(access->monitors, monitors);
        if (monitors[0] == '\0' && rv == -ENOENT) {
            return error_set(err, rv, "cannot resolve %.160s: check the names of the Ceph monitors", access->monitors);
        }
        rv = monitors[0] != '\0' ? connect_to(client, access, monitors) : rv;
    }
    if (rv == -EACCES || rv == -EPERM || rv == -EIO) {
        return error_set(err, -EACCES,
                         "Ceph rejects the key of user '%s': compare it with 'ceph auth get-key client.%s'",
                         access->user, access->user);
    }
    if (rv != 0) { /* librados reports a rejected key only once every address has rejected it */
        return error_set(err, rv,
                         "no Ceph monitor answers at %.120s: check the addresses, the firewall and 'ceph status'. "
                         "If some monitors work, check the key",
                         access->monitors);
    }
    rv = client->call.rados_ioctx_create(client->cluster, access->pool, &client->pool);
    if (rv == -ENOENT) {
        return error_set(err, rv, "Ceph has no pool '%s': see 'ceph osd pool ls'", access->pool);
    }
    if (rv == 0) {
        client->call.rados_set_pool_full_try(client->pool);
    }
    return ceph_client_explain(rv, "open pool", access->pool, err);
}

/* Until it has logged in, librados ignores its log options, and prints a key that it cannot decode. */
static int log_in_quietly(struct ceph_client *client, const struct ceph_access *access, struct error *err)
{
    CLEANUP(cleanup_fd) int log = fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    CLEANUP(cleanup_fd) int null = open("/dev/null", O_WRONLY | O_CLOEXEC);
    bool is_quiet = log >= 0 && null >= 0 && dup2(null, STDERR_FILENO) >= 0;
    int rv = log_in(client, access, err);
    if (is_quiet) {
        (void)dup2(log, STDERR_FILENO); /* both are open */
    }
    return rv;
}

int ceph_client_open(struct ceph_client *client, const struct ceph_access *access, enum ceph_scope scope,
                     struct error *err)
{
    sigset_t all, before;
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before); /* Ceph's threads must not take the caller's signals */
    int rv = ceph_library_load(&client->call, scope, err);
    rv = rv != 0 ? rv : log_in_quietly(client, access, err);
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    return rv;
}

void ceph_client_close(struct ceph_client *client)
{
    if (client->pool != NULL) {
        client->call.rados_ioctx_destroy(client->pool);
    }
    if (client->cluster != NULL) {
        client->call.rados_shutdown(client->cluster);
    }
    *client = (struct ceph_client){0};
}

int ceph_client_command(const struct ceph_client *client, const char *command, char **ret_answer)
{
    char *answer = NULL;
    size_t size = 0;
    int rv = client->call.rados_mon_command(client->cluster, &command, 1, "", 0, &answer, &size, NULL, NULL);
    if (rv == 0 && ret_answer != NULL) {
        *ret_answer = strndup(answer != NULL ? answer : "", size);
        rv = *ret_answer != NULL ? 0 : -ENOMEM;
    }
    client->call.rados_buffer_free(answer);
    return rv;
}

static const char *reason_of(int code)
{
    switch (-code) {
    case ETIMEDOUT:
        return "the cluster does not answer; see 'ceph status'";
    case EPERM:
    case EACCES:
        return "its user needs the capabilities mon 'profile rbd' and osd 'profile rbd pool=POOL'";
    case ENOSPC:
    case EDQUOT:
        return "the pool is full; see 'ceph df detail'";
    case ENOENT:
        return "it does not exist";
    case EBUSY:
        return "it is still in use";
    default:
        return err_text(code);
    }
}

int ceph_client_explain(int code, const char *action, const char *name, struct error *err)
{
    return code >= 0 ? code : error_set(err, code, "cannot %s %s in Ceph: %s", action, name, reason_of(code));
}

int ceph_client_ignore_progress(uint64_t done, uint64_t total, void *owner)
{
    return 0;
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "backup/target/sftp.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "backup/child.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/file.h"
#include "base/formats/share.h"
#include "base/limits.h"
#include "proto/backup_protocol.h"

#define PATH_SIZE   (LIMIT_PATH_SIZE + 16)
#define OPTION_SIZE (PATH_SIZE + 32)
#define WAIT_MS     25000u /* somebody may wait for the answer */
#define LOOK_MS     50u
#define ASKED       "DROVER_BACKUP_LOGIN"
#define KEY_BEGINS  "-----BEGIN "

/* A server that is gone ends the backup after a minute. Other hosts write there, too: what a folder has is believed for a moment only. */
#define OPTIONS                                                                                                        \
    "ServerAliveInterval=15,ServerAliveCountMax=4,ConnectTimeout=20,IdentitiesOnly=yes,IdentityAgent=none,"            \
    "UpdateHostKeys=no,"                                                                                               \
    "GlobalKnownHostsFile=/dev/null,HostKeyAlias=" BACKUP_HOST_ALIAS                                                   \
    ",NumberOfPasswordPrompts=1,dcache_timeout=2,nosuid,nodev"

/* Unlike file_read_line(), this keeps trailing spaces, which a password may have. */
static bool read_line(const char *path, char *ret_line, size_t size)
{
    bool got = file_read_text(path, ret_line, size) > 0;
    ret_line[strcspn(ret_line, "\r\n")] = '\0';
    return got;
}

bool sftp_is_asked(void)
{
    char password[256];
    const char *path = getenv(ASKED);
    if (path == NULL) {
        return false;
    }
    if (read_line(path, password, sizeof(password))) {
        (void)puts(password);
    }
    explicit_bzero(password, sizeof(password));
    return true;
}

/* ---- what ssh complains about ---- */

static int explain(const char *target, const struct share *share, const char *said, struct error *err)
{
    if (strstr(said, "HOST IDENTIFICATION HAS CHANGED") != NULL ||
        strstr(said, "Host key verification failed") != NULL) {
        return error_set(err, -EACCES,
                         "the SSH host key of %s has changed, so nothing was sent. If the server was reinstalled, set "
                         "the target again with --new-host-key; otherwise the connection may be intercepted",
                         share->host);
    }
    if (strstr(said, "Permission denied (") != NULL) {
        return error_set(
            err, -EACCES,
            "%s rejected the login of '%s': specify the user's password (--password FILE) or SSH key (--ssh-key FILE)",
            share->host, share->user);
    }
    if (strstr(said, "No such file or directory") != NULL) {
        return error_set(
            err, DROVER_ENOTFOUND,
            "%s has no directory %.200s: create it first. For a path in the user's home directory, write /~/DIRECTORY",
            share->host, share->path);
    }
    char line[ERROR_TEXT_SIZE / 2];
    (void)snprintf(line, sizeof(line), "%.*s", (int)strcspn(said, "\r\n"), said);
    return error_set(err, -EIO, "cannot reach %s: %s", target,
                     line[0] != '\0' ? line : "sshfs failed without an error message");
}

/* ---- mounted ---- */

/* It serves the folder from now on, until it gets a signal. */
static bool wait_mounted(const struct child *sshfs, const char *folder, const struct stat *before)
{
    static const struct timespec pause = {.tv_nsec = LOOK_MS * 1000000L};
    uint64_t begun_ms = clock_now_ms();
    while (clock_now_ms() < begun_ms + WAIT_MS) {
        struct stat now;
        siginfo_t info = {0};
        if (waitid(P_PID, (id_t)sshfs->process.pid, &info, WEXITED | WNOHANG | WNOWAIT) != 0 || info.si_pid != 0) {
            return false;
        }
        if (stat(folder, &now) == 0 && now.st_dev != before->st_dev) {
            return true;
        }
        (void)nanosleep(&pause, NULL);
    }
    return false;
}

static int start(const char *target, const struct share *share, const char *const arguments[], const char *folder,
                 struct error *err)
{
    char said[ERROR_TEXT_SIZE * 4] = "";
    struct stat before;
    struct child sshfs = {0};
    if (access("/dev/fuse", F_OK) != 0) {
        (void)child_load_fuse(); /* sshfs says what is missing */
    }
    int rv = stat(folder, &before) != 0 ? -errno : child_start(arguments, "/", &sshfs);
    if (rv != 0) {
        return error_set(err, rv, "cannot mount %s: %s", target, strerror(-rv));
    }
    if (wait_mounted(&sshfs, folder, &before)) {
        return 0; /* it ends with this process */
    }
    process_kill(&sshfs.process, SIGKILL);
    rv = child_end(&sshfs, said, sizeof(said));
    return rv == -ENOENT ? error_set(err, rv, "cannot mount %s: install the package sshfs", target)
                         : explain(target, share, said, err);
}

int sftp_mount(const char *target, const struct share *share, const char *key_file, const char *folder, bool first,
               struct error *err)
{
    char login[PATH_SIZE], begins[sizeof(KEY_BEGINS)] = "", known[OPTION_SIZE], identity[OPTION_SIZE],
                           asked[OPTION_SIZE], port[16];
    char program[PATH_SIZE] = "SSH_ASKPASS=", source[sizeof(*share) + 8];
    size_t named = strlen(program);
    /* After an update, process_own_path() would be PROCESS_SELF, and ssh would run itself. */
    (void)process_find("drover-backup", ".", program + named, sizeof(program) - named); /* else by PATH */
    (void)snprintf(login, sizeof(login), "%s.login", key_file);
    (void)read_line(login, begins, sizeof(begins));
    bool key = strcmp(begins, KEY_BEGINS) == 0;
    explicit_bzero(begins, sizeof(begins));
    (void)snprintf(known, sizeof(known), "UserKnownHostsFile=%s.host", key_file);
    (void)snprintf(identity, sizeof(identity), key ? "IdentityFile=%s" : "PubkeyAuthentication=no", login);
    (void)snprintf(asked, sizeof(asked), ASKED "=%s", login);
    (void)snprintf(port, sizeof(port), "port=%s", share->port[0] != '\0' ? share->port : "22");
    bool home = strcmp(share->path, "/~") == 0 || strncmp(share->path, "/~/", 3) == 0;
    (void)snprintf(source, sizeof(source), "%s@%s:%s%s", share->user, share->host, home ? "." : "",
                   share->path + (home ? 2 : 0));
    const char *const arguments[] = {
        "env",
        program,
        "SSH_ASKPASS_REQUIRE=force",
        asked,
        "sshfs",
        "-f",
        "-F",
        "/dev/null",
        "-o",
        OPTIONS,
        "-o",
        first ? "StrictHostKeyChecking=accept-new" : "StrictHostKeyChecking=yes",
        "-o",
        known,
        "-o",
        identity,
        "-o",
        key ? "PasswordAuthentication=no,KbdInteractiveAuthentication=no" : "PasswordAuthentication=yes",
        "-o",
        port,
        source,
        folder,
        NULL};
    return start(target, share, arguments, folder, err);
}

int sftp_host_key(const char *key_file, char ret_key[SFTP_HOST_KEY_SIZE], struct error *err)
{
    char path[PATH_SIZE], line[SFTP_HOST_KEY_SIZE + sizeof(BACKUP_HOST_ALIAS)];
    (void)snprintf(path, sizeof(path), "%s.host", key_file);
    if (!read_line(path, line, sizeof(line)) ||
        strncmp(line, BACKUP_HOST_ALIAS " ", strlen(BACKUP_HOST_ALIAS " ")) != 0) {
        return error_set(err, -EIO, "the server presented no host key");
    }
    (void)snprintf(ret_key, SFTP_HOST_KEY_SIZE, "%s", line + strlen(BACKUP_HOST_ALIAS " "));
    return 0;
}

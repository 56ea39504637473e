/* SPDX-License-Identifier: Apache-2.0 */
#include "backup/target/bucket.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "backup/child.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "base/file.h"
#include "base/formats/share.h"
#include "base/limits.h"

#define NAME    "drover-may-be-deleted"
#define CONTENT "Drover tries to delete this file each day."
/* curl signs them. */
#define CONTENT_SHA  "x-amz-content-sha256: 9b2081b925a62c522e681264bbe7bb7279c3d5282eef8892c845a0e2a431fb01"
#define NOTHING_SHA  "x-amz-content-sha256: e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
#define CONTENT_MD5  "Content-MD5: A429nMz4aVhpLZy+9dM/FQ==" /* buckets with locks want it */
#define VERSION_SIZE 256u
#define URL_SIZE     (sizeof(struct share) + VERSION_SIZE + 64)
#define OK(status)   ((status) / 100 == 2)
#define REFUSED      403u
#define NO_VERSION   "null" /* of what was written before the bucket kept versions */

/* ---- who logs in ------------------------------------------------------------------- */

static int read_secret(const struct share *share, const char *key_file, char ret_secret[BUCKET_SECRET_SIZE],
                       struct error *err)
{
    char path[LIMIT_PATH_SIZE + 16];
    (void)snprintf(path, sizeof(path), "%s.login", key_file);
    int rv = (int)file_read_text(path, ret_secret, BUCKET_SECRET_SIZE);
    if (rv < 0) {
        return error_set(err, rv, "cannot read the secret of key '%s': %s", share->user, strerror(-rv));
    }
    ret_secret[strcspn(ret_secret, "\r\n")] = '\0';
    return 0;
}

/* Most hosts' names have it: s3.eu-central-1.example.org. Others don't care. */
static void find_region(const struct share *share, char ret_region[SHARE_REGION_SIZE])
{
    const char *begin =
        strncmp(share->host, "s3.", 3) == 0 || strncmp(share->host, "s3-", 3) == 0 ? share->host + 3 : "";
    size_t length = strcspn(begin, "."), dots = 0;
    for (const char *at = begin; *at != '\0'; at++) {
        dots += *at == '.';
    }
    bool named = dots >= 2 && length < SHARE_REGION_SIZE;
    (void)snprintf(ret_region, SHARE_REGION_SIZE, "%.*s", named ? (int)length : (int)sizeof("us-east-1") - 1,
                   named ? begin : "us-east-1");
    if (share->region[0] != '\0') {
        (void)snprintf(ret_region, SHARE_REGION_SIZE, "%s", share->region);
    }
}

int bucket_open(const struct share *share, const char *key_file, char *ret_place, size_t size,
                struct bucket_login *ret_login, struct error *err)
{
    static const char name[] = "AWS_SECRET_ACCESS_KEY=";
    char secret[BUCKET_SECRET_SIZE] = "", region[SHARE_REGION_SIZE];
    int rv = read_secret(share, key_file, secret, err);
    find_region(share, region);
    (void)snprintf(ret_login->texts[0], BUCKET_SECRET_SIZE, "AWS_ACCESS_KEY_ID=%s", share->user);
    (void)snprintf(ret_login->texts[1], BUCKET_SECRET_SIZE, "%s%.*s", name, (int)(BUCKET_SECRET_SIZE - sizeof(name)),
                   secret);
    (void)snprintf(ret_login->texts[2], BUCKET_SECRET_SIZE, "AWS_DEFAULT_REGION=%s", region);
    (void)snprintf(ret_login->texts[3], BUCKET_SECRET_SIZE, "HOME=/nonexistent"); /* no other login is found there */
    for (size_t i = 0; i < BUCKET_VARIABLES; i++) {
        ret_login->list[i] = ret_login->texts[i];
    }
    ret_login->list[BUCKET_VARIABLES] = NULL;
    explicit_bzero(secret, sizeof(secret));
    (void)snprintf(ret_place, size, "s3:https://%s%s%s%s", share->host, share->port[0] != '\0' ? ":" : "", share->port,
                   share->path);
    return rv;
}

/* ---- one request -------------------------------------------------------------------- */

/* What curl reads as its options: a file without a name, which it inherits. Others see neither. */
static int write_options(const struct share *share, const char *key_file, struct error *err)
{
    char secret[BUCKET_SECRET_SIZE] = "";
    int rv = read_secret(share, key_file, secret, err);
    CLEANUP(cleanup_fd) int fd = memfd_create("options", 0);
    int written = rv == 0 && fd >= 0 ? dprintf(fd, "user = \"%s:", share->user) : -1;
    for (const char *at = secret; written >= 0 && *at != '\0'; at++) {
        written = dprintf(fd, "%s%c", *at == '"' || *at == '\\' ? "\\" : "", *at);
    }
    explicit_bzero(secret, sizeof(secret));
    written = written >= 0 ? dprintf(fd, "\"\n") : -1;
    return written >= 0 ? take_fd(&fd) : rv != 0 ? rv : error_set(err, -EIO, "out of memory");
}

/* Its status; 0: none came, and `err` says why. `ret_version`: of what was written, where the bucket keeps versions. */
static unsigned ask(const struct share *share, const char *key_file, const char *const more[], const char *version,
                    char ret_version[VERSION_SIZE], struct error *err)
{
    char url[URL_SIZE], options[48], region[SHARE_REGION_SIZE], signs[SHARE_REGION_SIZE + 16],
        said[ERROR_TEXT_SIZE / 2] = "", line[512] = "";
    const char *arguments[24] = {"curl",
                                 "--silent",
                                 "--show-error",
                                 "--max-time",
                                 "25",
                                 "--output",
                                 "/dev/null",
                                 "--write-out",
                                 "%{http_code} %header{x-amz-version-id}\n",
                                 "--config",
                                 options,
                                 "--aws-sigv4",
                                 signs,
                                 url};
    size_t count = 14;
    CLEANUP(cleanup_fd) int fd = write_options(share, key_file, err);
    struct child curl;
    unsigned status = 0;
    if (fd < 0) {
        return 0;
    }
    find_region(share, region);
    (void)snprintf(options, sizeof(options), "/proc/self/fd/%d", fd);
    (void)snprintf(signs, sizeof(signs), "aws:amz:%s:s3", region);
    (void)snprintf(url, sizeof(url), "https://%s%s%s%s/" NAME "%s%s", share->host, share->port[0] != '\0' ? ":" : "",
                   share->port, share->path, version[0] != '\0' ? "?versionId=" : "", version);
    for (size_t i = 0; more[i] != NULL; i++) {
        arguments[count++] = more[i];
    }
    int rv = child_start(arguments, "/", &curl);
    if (rv == 0) {
        bool got = fgets(line, sizeof(line), curl.output) != NULL;
        rv = child_end(&curl, said, sizeof(said));
        rv = rv == 0 && !got ? -EIO : rv;
    }
    if (rv != 0) {
        said[strcspn(said, "\r\n")] = '\0';
        (void)error_set(err, rv, "cannot reach %s: %s", share->host,
                        said[0] != '\0' ? said : "install the package curl");
        return 0;
    }
    ret_version[0] = '\0';
    return sscanf(line, "%u %255s", &status, ret_version) >= 1 ? status : 0;
}

/* ---- written, deleted ------------------------------------------------------------------ */

static int explain(const struct share *share, unsigned status, struct error *err)
{
    const char *name = share->path + 1;
    int length = (int)strcspn(name, "/");
    return status == 0 ? err->code
           : status == REFUSED
               ? error_set(err, -EACCES, "%s rejected key '%s' or its secret, or denies it write access to bucket %.*s",
                           share->host, share->user, length, name)
           : status == 404
               ? error_set(err, DROVER_ENOTFOUND, "%s has no bucket %.*s: create it first", share->host, length, name)
               : error_set(err, -EIO, "cannot write to %s: HTTP status %u", share->host, status);
}

/* Where no versions are kept, to overwrite a file is as good as to delete it. A lock holds the version that was just written, and none of long ago:
 * whoever may delete versions at all is asked for one that never was, and so has no lock. */
int bucket_dare(const struct share *share, const char *key_file, bool *ret_held, struct error *err)
{
    static const char *const writes[] = {"--request", "PUT",           "--header", CONTENT_SHA, "--header",
                                         CONTENT_MD5, "--data-binary", CONTENT,    NULL};
    static const char *const deletes[] = {"--request", "DELETE", "--header", NOTHING_SHA, NULL};
    char version[VERSION_SIZE], unused[VERSION_SIZE];
    unsigned status = ask(share, key_file, writes, "", version, err);
    if (!OK(status)) {
        return explain(share, status, err);
    }
    if (ret_held == NULL) {
        return 0;
    }
    bool kept = version[0] != '\0' && strcmp(version, NO_VERSION) != 0;
    status = kept ? ask(share, key_file, deletes, version, unused, err) : 0;
    status = status == REFUSED ? ask(share, key_file, deletes, NO_VERSION, unused, err) : status;
    if (kept && status == 0) {
        return err->code;
    }
    *ret_held = status == REFUSED;
    return 0;
}

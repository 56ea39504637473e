/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The bugs, and the stable releases that fix them:
 *
 *   dm-thin miscounts references in shared trees (CVE-2026-46107)        6.1.175  6.12.88   6.18.30  7.0.7
 *   dm-thin discards the wrong blocks (since 6.4; commit 62ee9c09366c)            6.12.120  6.18.66  7.3.7
 *   DRBD's activity log lets writes race a resync (CVE-2026-23356)       6.1.167  6.12.77
 */
#include "node-agent/health/health_kernel.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "node-agent/health/health_files.h"

#define DEBIAN " Debian "

/* In ascending order. Series before and between these count as faulty, and later ones as good. */
static const struct {
    const char *series, *fixed;
} fixes[] = {{"6.1.", "6.1.175"}, {"6.12.", "6.12.120"}, {"6.18.", "6.18.66"}, {"7.3.", "7.3.7"}};

/* Debian 12's release is an ABI name such as 6.1.0-41-amd64. All of Debian's kernels have the real number in `uname -v`. */
static const char *read_version(const char *root, char line[HEALTH_FILES_LINE_SIZE])
{
    (void)health_files_line(root, "proc/sys/kernel/version", line);
    char *version = strstr(line, DEBIAN);
    if (version != NULL && isdigit((unsigned char)version[strlen(DEBIAN)])) {
        version += strlen(DEBIAN);
    } else {
        (void)health_files_line(root, "proc/sys/kernel/osrelease", line);
        version = line;
    }
    version[strspn(version, "0123456789.")] = '\0';
    return version;
}

/* The next version without a known bug; NULL: this one has none. */
static const char *find_fix(const char *version)
{
    for (size_t i = 0; i < sizeof(fixes) / sizeof(fixes[0]); i++) {
        if (strverscmp(version, fixes[i].fixed) < 0) {
            return fixes[i].fixed;
        }
        if (strncmp(version, fixes[i].series, strlen(fixes[i].series)) == 0) {
            break;
        }
    }
    return NULL;
}

bool health_kernel_is_faulty(const char *root, struct health_kernel *ret_kernel)
{
    char line[HEALTH_FILES_LINE_SIZE];
    const char *version = read_version(root, line), *fixed = strchr(version, '.') != NULL ? find_fix(version) : NULL;
    if (fixed == NULL) {
        return false;
    }
    (void)snprintf(ret_kernel->name, sizeof(ret_kernel->name), "Linux %.32s", version);
    (void)snprintf(ret_kernel->advice, sizeof(ret_kernel->advice),
                   "Linux %s fixes it; install the current kernel from Debian's security or backports archive, and "
                   "reboot ('drover cluster update')",
                   fixed);
    return true;
}

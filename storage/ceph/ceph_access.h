/* SPDX-License-Identifier: Apache-2.0 */
/* How to connect to a Ceph pool. Each probe saves this under /run, for programs that do not have the cluster state. */
#ifndef DROVER_STORAGE_CEPH_CEPH_ACCESS_H
#define DROVER_STORAGE_CEPH_CEPH_ACCESS_H

#include <stddef.h>
#include <stdint.h>

struct error;

#define CEPH_MONITORS_SIZE 2048u
#define CEPH_KEY_SIZE      256u

struct ceph_access {
    char monitors[CEPH_MONITORS_SIZE]; /* as the user gave them, separated by commas */
    char pool[256], user[256], key[CEPH_KEY_SIZE];
    /* For the kernel, which resolves no names and speaks one protocol: */
    char addresses[CEPH_MONITORS_SIZE];
    char mode[16]; /* its option ms_mode */
};

/* `word` names the pool, as for pool_open(). Only root can read the file. */
int ceph_access_save(const char *word, const struct ceph_access *access, struct error *err);
int ceph_access_load(const char *word, struct ceph_access *ret_access, struct error *err);
void ceph_access_remove(const char *directory, const char *word);
/* The monitors' last known addresses outlast a reboot, because the DNS server may be a guest in this pool. */
void ceph_access_remember(const char *directory, const char *word, const struct ceph_access *access);
/* Sets `addresses`, unless `monitors` has changed since. */
void ceph_access_recall(const char *directory, const char *word, struct ceph_access *access);
/* Returns its size; 0: it is malformed. */
size_t ceph_access_decode_key(const struct ceph_access *access, uint8_t ret_key[CEPH_KEY_SIZE]);

#endif

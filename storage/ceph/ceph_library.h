/* SPDX-License-Identifier: Apache-2.0 */
/* librados and librbd. They are loaded on demand, so that only hosts with a Ceph pool need them, and no build does. */
#ifndef DROVER_STORAGE_CEPH_CEPH_LIBRARY_H
#define DROVER_STORAGE_CEPH_CEPH_LIBRARY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct error;
struct rados_cluster;
struct rados_pool;
struct rbd_image;
struct timeval;

struct rbd_image_entry {
    char *id, *name;
};

struct rbd_snapshot_entry {
    uint64_t id, bytes;
    const char *name;
};

typedef int (*rbd_progress)(uint64_t done, uint64_t total, void *owner);
typedef int (*rbd_extent)(uint64_t offset, size_t length, int exists, void *owner);

/* X(result, name, parameters...) */
#define CEPH_RADOS_FUNCTIONS(X)                                                                                        \
    X(int, rados_create, struct rados_cluster **, const char *)                                                        \
    X(int, rados_conf_set, struct rados_cluster *, const char *, const char *)                                         \
    X(int, rados_connect, struct rados_cluster *)                                                                      \
    X(void, rados_shutdown, struct rados_cluster *)                                                                    \
    X(int, rados_mon_command, struct rados_cluster *, const char **, size_t, const char *, size_t, char **, size_t *,  \
      char **, size_t *)                                                                                               \
    X(void, rados_buffer_free, char *)                                                                                 \
    X(int, rados_wait_for_latest_osdmap, struct rados_cluster *)                                                       \
    X(int, rados_ioctx_create, struct rados_cluster *, const char *, struct rados_pool **)                             \
    X(void, rados_ioctx_destroy, struct rados_pool *)                                                                  \
    X(void, rados_set_pool_full_try, struct rados_pool *)                                                              \
    X(int, rados_nobjects_list_open, struct rados_pool *, void **)                                                     \
    X(int, rados_nobjects_list_next, void *, const char **, const char **, const char **)                              \
    X(void, rados_nobjects_list_close, void *)                                                                         \
    X(int, rados_exec, struct rados_pool *, const char *, const char *, const char *, const char *, size_t, char *,    \
      size_t)                                                                                                          \
    X(int, rados_write_full, struct rados_pool *, const char *, const char *, size_t)                                  \
    X(int, rados_read, struct rados_pool *, const char *, char *, size_t, uint64_t)                                    \
    X(int, rados_remove, struct rados_pool *, const char *)                                                            \
    X(int, rados_lock_shared, struct rados_pool *, const char *, const char *, const char *, const char *,             \
      const char *, struct timeval *, uint8_t)                                                                         \
    X(int, rados_lock_exclusive, struct rados_pool *, const char *, const char *, const char *, const char *,          \
      struct timeval *, uint8_t)

#define CEPH_RBD_FUNCTIONS(X)                                                                                          \
    X(int, rbd_create2, struct rados_pool *, const char *, uint64_t, uint64_t, int *)                                  \
    X(int, rbd_clone, struct rados_pool *, const char *, const char *, struct rados_pool *, const char *, uint64_t,    \
      int *)                                                                                                           \
    X(int, rbd_rename, struct rados_pool *, const char *, const char *)                                                \
    X(int, rbd_remove, struct rados_pool *, const char *)                                                              \
    X(int, rbd_list2, struct rados_pool *, struct rbd_image_entry *, size_t *)                                         \
    X(void, rbd_image_spec_list_cleanup, struct rbd_image_entry *, size_t)                                             \
    X(int, rbd_open, struct rados_pool *, const char *, struct rbd_image **, const char *)                             \
    X(int, rbd_open_read_only, struct rados_pool *, const char *, struct rbd_image **, const char *)                   \
    X(int, rbd_close, struct rbd_image *)                                                                              \
    X(int, rbd_get_size, struct rbd_image *, uint64_t *)                                                               \
    X(int, rbd_resize2, struct rbd_image *, uint64_t, bool, rbd_progress, void *)                                      \
    X(int, rbd_flatten, struct rbd_image *)                                                                            \
    X(int, rbd_metadata_get, struct rbd_image *, const char *, char *, size_t *)                                       \
    X(int, rbd_metadata_list, struct rbd_image *, const char *, uint64_t, char *, size_t *, char *, size_t *)          \
    X(int, rbd_metadata_set, struct rbd_image *, const char *, const char *)                                           \
    X(int, rbd_snap_create2, struct rbd_image *, const char *, uint32_t, rbd_progress, void *)                         \
    X(int, rbd_snap_remove, struct rbd_image *, const char *)                                                          \
    X(int, rbd_snap_list, struct rbd_image *, struct rbd_snapshot_entry *, int *)                                      \
    X(void, rbd_snap_list_end, struct rbd_snapshot_entry *)                                                            \
    X(int, rbd_diff_iterate2, struct rbd_image *, const char *, uint64_t, uint64_t, uint8_t, uint8_t, rbd_extent,      \
      void *)

struct ceph_library {
#define X(result, name, ...) result (*name)(__VA_ARGS__); /* NOLINT(bugprone-macro-parentheses): a declaration */
    CEPH_RADOS_FUNCTIONS(X)
    CEPH_RBD_FUNCTIONS(X)
#undef X
};

enum ceph_scope {
    CEPH_SCOPE_OBJECTS, /* librados */
    CEPH_SCOPE_IMAGES,  /* also librbd, which is slow to load */
};

/* The libraries stay loaded. */
int ceph_library_load(struct ceph_library *library, enum ceph_scope scope, struct error *err);

#endif

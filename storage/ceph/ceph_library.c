/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/ceph/ceph_library.h"

#include <dlfcn.h>
#include <string.h>

#include "base/err.h"

struct function {
    const char *name;
    size_t offset;
};

#define X(result, name, ...) {#name, offsetof(struct ceph_library, name)},
static const struct function rados_functions[] = {CEPH_RADOS_FUNCTIONS(X){0}};
static const struct function rbd_functions[] = {CEPH_RBD_FUNCTIONS(X){0}};
#undef X

static int load(struct ceph_library *library, const char *file, const struct function *functions, struct error *err)
{
    void *handle = dlopen(file, RTLD_LAZY | RTLD_LOCAL);
    if (handle == NULL) {
        return error_set(err, DROVER_ENOTFOUND, "cannot load %s: install the package librbd1", file);
    }
    for (const struct function *function = functions; function->name != NULL; function++) {
        void *address = dlsym(handle, function->name);
        if (address == NULL) {
            return error_set(err, DROVER_EVERSION, "%s lacks %s: install librbd1 of Ceph 16 or later", file,
                             function->name);
        }
        memcpy((char *)library + function->offset, &address, sizeof(address));
    }
    return 0;
}

int ceph_library_load(struct ceph_library *library, enum ceph_scope scope, struct error *err)
{
    int rv = load(library, "librados.so.2", rados_functions, err);
    return rv != 0 || scope == CEPH_SCOPE_OBJECTS ? rv : load(library, "librbd.so.1", rbd_functions, err);
}

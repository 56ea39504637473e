/* SPDX-License-Identifier: Apache-2.0 */
/* All archives are invented. */
#include <archive_entry.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <sys/xattr.h>

#include "base/cleanup.h"
#include "container/image_config.h"
#include "container/unpack/jail.h"
#include "tests/unit/container/unpack/unpack_fixture.h"
#include "tests/unit/support/unit.h"

#define SHELL       {"bin/sh", .text = "shell"}
#define LAYERS(...) ((const struct item *const[]){__VA_ARGS__, NULL})
#define AMD64       "{\"os\":\"linux\",\"architecture\":\"amd64\"}"

static int setup(void **state)
{
    static struct unpack_fixture fixture;
    *state = unpack_fixture_init(&fixture) ? &fixture : NULL;
    return 0;
}

static int teardown(void **state)
{
    if (*state != NULL) {
        unpack_fixture_done(*state);
    }
    return 0;
}

static struct unpack_fixture *fixture_of(void **state)
{
    if (*state == NULL) {
        skip();
        abort(); /* skip() does not return. */
    }
    return *state;
}

/* Valid until the next call. */
static const char *at(const struct unpack_fixture *f, const char *path)
{
    static char full[512];
    (void)snprintf(full, sizeof(full), "%s/%s", f->root, path);
    return full;
}

static struct stat status_of(const struct unpack_fixture *f, const char *path)
{
    struct stat status = {0};
    assert_int_equal(lstat(at(f, path), &status), 0);
    return status;
}

static void assert_absent(const struct unpack_fixture *f, const char *path)
{
    assert_int_equal(lstat(at(f, path), &(struct stat){0}), -1);
}

static void assert_bytes(const struct unpack_fixture *f, const char *path, const char *bytes, size_t size)
{
    char found[512];
    CLEANUP(cleanup_fd) int fd = open(at(f, path), O_RDONLY | O_NOFOLLOW);
    assert_true(fd >= 0);
    assert_int_equal(read(fd, found, sizeof(found)), size);
    assert_memory_equal(found, bytes, size);
}

static void assert_text(const struct unpack_fixture *f, const char *path, const char *text)
{
    assert_bytes(f, path, text, strlen(text));
}

static void assert_unpacks(struct unpack_fixture *f)
{
    int rv = unpack_fixture_run(f);
    assert_string_equal(f->err.text, "");
    assert_int_equal(rv, 0);
}

static void assert_refused(struct unpack_fixture *f, const char *cause)
{
    if (unpack_fixture_run(f) == 0 || strstr(f->err.text, cause) == NULL) {
        fail_msg("expected \"%s\", got \"%s\"", cause, f->err.text);
    }
}

/* The permissions of an ACL's entry; -1 if it has none. */
static int acl_permissions(const struct unpack_fixture *f, const char *path, const char *xattr, unsigned tag,
                           unsigned id)
{
    struct {
        struct posix_acl_xattr_header header;
        struct posix_acl_xattr_entry entries[8];
    } acl = {0};
    (void)getxattr(at(f, path), xattr, &acl, sizeof(acl));
    for (size_t i = 0; i < 8; i++) {
        if (acl.entries[i].e_tag == tag && (tag == ACL_GROUP_OBJ || acl.entries[i].e_id == f->userns.base + id)) {
            return acl.entries[i].e_perm;
        }
    }
    return -1;
}

static void test_every_compression_unpacks(void **state)
{
    struct unpack_fixture *f = fixture_of(state);
    const char *filters[] = {NULL, "gzip", "xz", "zstd", "bzip2", "lz4"};
    for (size_t i = 0; i < sizeof(filters) / sizeof(filters[0]); i++) {
        unpack_fixture_tar(&f->archive, filters[i], ITEMS({.name = "./"}, {"./bin/sh", .text = "shell"}));
        assert_unpacks(f);
        assert_text(f, "bin/sh", "shell");
    }
}

static void test_files_keep_their_attributes(void **state)
{
    struct unpack_fixture *f = fixture_of(state);
    const struct vfs_ns_cap_data bound = {
        VFS_CAP_REVISION_3 | VFS_CAP_FLAGS_EFFECTIVE, {{1u << CAP_NET_RAW, 0}}, 100000};
    unpack_fixture_tar(
        &f->archive, NULL,
        ITEMS({"bin/", .mode = 0500, .uid = 7}, {"bin/su", .text = "su", .mode = 06711, .uid = 65535, .gid = 42},
              {"bin/again", .hardlink = "./bin/su"}, {"bin/link", .symlink = "/nowhere", .uid = 5},
              {"bin/ping", .xattr = "security.capability", .xattr_value = &bound, .xattr_size = sizeof(bound)},
              {"caf\xc3\xa9", .xattr = "user.a", .xattr_value = "b", .xattr_size = 1},
              {"caf\xe9", .text = "latin", .xattr = "trusted.a", .xattr_value = "b", .xattr_size = 1},
              {"sparse", .text = "end", .hole_bytes = 1 << 30}, {"fifo", .type = AE_IFIFO},
              {"null", .type = AE_IFCHR}));
    assert_unpacks(f);

    struct stat su = status_of(f, "bin/su"), bin = status_of(f, "bin"), sparse = status_of(f, "sparse");
    assert_int_equal(su.st_mode, S_IFREG | 06711);
    assert_int_equal(su.st_uid, f->userns.base + 65535);
    assert_int_equal(su.st_gid, f->userns.base + 42);
    assert_int_equal(su.st_mtime, FIXTURE_MTIME);
    assert_int_equal(su.st_ino, status_of(f, "bin/again").st_ino);
    assert_int_equal(bin.st_mode, S_IFDIR | 0500);
    assert_int_equal(bin.st_mtime, FIXTURE_MTIME);
    assert_int_equal(status_of(f, "bin/link").st_uid, f->userns.base + 5);
    assert_int_equal(sparse.st_size, (1 << 30) + 3);
    assert_true(sparse.st_blocks < 100);
    assert_true(S_ISFIFO(status_of(f, "fifo").st_mode));
    assert_absent(f, "null");
    assert_text(f, "caf\xe9", "latin");
    struct vfs_ns_cap_data found;
    assert_int_equal(getxattr(at(f, "bin/ping"), "security.capability", &found, sizeof(found)), sizeof(found));
    assert_int_equal(found.rootid, f->userns.base);
    assert_int_equal(found.data[0].permitted, 1u << CAP_NET_RAW);
    assert_int_equal(getxattr(at(f, "caf\xc3\xa9"), "user.a", NULL, 0), 1);
}

static void test_acls_are_kept_and_not_inherited(void **state)
{
    struct unpack_fixture *f = fixture_of(state);
    const char *acl = "user::rwx,group::--x,other::---,group:adm:r-x,user:1000:rw-,user:unknown:r--,mask::rwx";
    unpack_fixture_tar(&f->archive, NULL,
                       ITEMS(SHELL, {"log/early/", .acl = acl, .default_acl = acl}, {"etc/group", .text = "adm:x:4:\n"},
                             {"log/shared/", .default_acl = "user::rwx,group::r-x,other::---,group:adm:r--,mask::r-x"},
                             {"log/shared/plain", .mode = 0600}));
    assert_unpacks(f);
    assert_int_equal(acl_permissions(f, "log/early", "system.posix_acl_access", ACL_GROUP, 4), 5);
    assert_int_equal(acl_permissions(f, "log/early", "system.posix_acl_access", ACL_GROUP_OBJ, 0), 1);
    assert_int_equal(acl_permissions(f, "log/early", "system.posix_acl_default", ACL_USER, 1000), 6);
    assert_int_equal(acl_permissions(f, "log/shared", "system.posix_acl_default", ACL_GROUP, 4), 4);
    assert_int_equal(acl_permissions(f, "log/shared/plain", "system.posix_acl_access", ACL_GROUP, 4), -1);

    f->job.only = "/log";
    assert_unpacks(f);
    assert_int_equal(acl_permissions(f, "early", "system.posix_acl_access", ACL_GROUP, 4), 5);
}

static void test_incus_and_vzdump_metadata_are_left_out(void **state)
{
    struct unpack_fixture *f = fixture_of(state);
    unpack_fixture_tar(&f->archive, NULL,
                       ITEMS({"metadata.yaml", .text = "a: b"}, {"rootfs/bin/sh", .text = "shell"},
                             {"rootfs/bin/ash", .hardlink = "rootfs/bin/sh"}, {.name = "templates/hosts.tpl"}));
    assert_unpacks(f);
    assert_text(f, "bin/ash", "shell");
    assert_absent(f, "metadata.yaml");
    assert_absent(f, "templates");

    unpack_fixture_tar(&f->archive, NULL,
                       ITEMS({.name = "./etc/vzdump/pct.conf"}, SHELL, {".drover-image", .text = "kept"}));
    assert_unpacks(f);
    assert_absent(f, "etc/vzdump");
    assert_text(f, IMAGE_CONFIG_FILE, "kept");
}

static void test_no_entry_escapes(void **state)
{
    struct unpack_fixture *f = fixture_of(state);
    char absolute[128];
    (void)snprintf(absolute, sizeof(absolute), "%s/escaped", f->directory);
    CLEANUP(cleanup_fd) int secret = open(at(f, "../secret"), O_WRONLY | O_CREAT, 0666);
    assert_int_equal(fchown(secret, f->userns.base, f->userns.base), 0);

    unpack_fixture_tar(&f->archive, NULL, ITEMS(SHELL, {.name = "bin/../../escaped"}));
    assert_refused(f, "contains \"..\"");
    unpack_fixture_tar(&f->archive, NULL, ITEMS(SHELL, {"stolen", .hardlink = "../secret"}));
    assert_refused(f, "contains \"..\"");
    unpack_fixture_tar(&f->archive, NULL, ITEMS(SHELL, {"up", .symlink = ".."}, {"stolen", .hardlink = "up/secret"}));
    assert_refused(f, "cannot create /stolen");
    unpack_fixture_tar(&f->archive, NULL,
                       ITEMS(SHELL, {absolute, .text = "absolute"}, {"up", .symlink = ".."},
                             {"up/escaped", .text = "relative"}, {"out", .symlink = f->directory},
                             {"out/secret", .text = "through"}, {"last", .symlink = "../secret"},
                             {"last", .text = "replaced"}));
    assert_unpacks(f);
    assert_text(f, absolute, "absolute");
    assert_text(f, "escaped", "relative");
    assert_text(f, "last", "replaced");
    unpack_fixture_image(f, "{}",
                         LAYERS(ITEMS({"up", .symlink = ".."}), ITEMS({.name = "up/.wh.secret"}, {.name = ".wh..."})));
    assert_unpacks(f);

    assert_absent(f, "../escaped");
    assert_text(f, "../secret", "");
    assert_int_equal(status_of(f, "../secret").st_nlink, 1);
}

static bool jail_holds(const struct unpack_job *job, pid_t parent)
{
    return unpack_jail_enter(job, parent) == 0 && mkdir("/inner", 0755) == 0 && chroot("/inner") != 0 &&
           socket(AF_UNIX, SOCK_STREAM, 0) < 0 && fstat(STDOUT_FILENO, &(struct stat){0}) != 0 &&
           pwrite(UNPACK_JAIL_ARCHIVE_FD, "x", 1, 0) < 0 && execl("/absent", "absent", (char *)NULL) < 0 &&
           errno == EPERM && mmap(NULL, 4096, PROT_EXEC, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0) == MAP_FAILED;
}

static void test_jail_allows_only_files(void **state)
{
    struct unpack_fixture *f = fixture_of(state);
    CLEANUP(cleanup_fd) int archive_fd = f->job.archive_fd = memfd_create("archive", 0);
    CLEANUP(cleanup_fd) int root_fd = f->job.root_fd = open(f->directory, O_RDONLY);
    pid_t parent = getpid(), pid = fork();
    if (pid == 0) {
        _exit(jail_holds(&f->job, parent) ? 0 : 1);
    }
    int status;
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
    assert_int_equal(status_of(f, "../inner").st_uid, f->userns.base);
}

static void test_other_files_are_refused_with_the_reason(void **state)
{
    struct unpack_fixture *f = fixture_of(state);
    static const char starts[][2048] = {"", "PK\3\4", "070701", "QFI\xfb", "\x89LZO"};
    for (size_t i = 0; i < sizeof(starts) / sizeof(starts[0]); i++) {
        f->archive.size = 0;
        assert_int_equal(buffer_append(&f->archive, starts[i], sizeof(starts[i])), 0);
        assert_refused(f, starts[i][1] == 'L' ? "lzop -d" : "not a tar archive");
    }
    unpack_fixture_tar(&f->archive, NULL, ITEMS({.name = "photos/cat.jpg"}));
    assert_refused(f, "neither a Linux root");
    unpack_fixture_tar(&f->archive, NULL, ITEMS(SHELL, {"a\x1b[2J\n\xff", .uid = 65536}));
    assert_refused(f, "/a [2J ? has a user or group ID above 65535");
}

static void test_truncated_archives_are_refused(void **state)
{
    struct unpack_fixture *f = fixture_of(state);
    unpack_fixture_tar(&f->archive, NULL, ITEMS(SHELL, {"second", .text = "2"}));
    for (f->archive.size = 2048; f->archive.size >= 512; f->archive.size -= 256) {
        assert_refused(f, "truncated");
    }
    unpack_fixture_tar(&f->archive, "xz", ITEMS(SHELL));
    f->archive.size /= 2;
    assert_refused(f, "truncated");
    unpack_fixture_tar(&f->archive, "gzip", ITEMS(SHELL));
    while (f->archive.data[f->archive.size - 1] == 0) { /* padding, and the high bytes of the length */
        f->archive.size--;
    }
    f->archive.data[f->archive.size - 3] ^= 1; /* the checksum */
    assert_int_equal(buffer_append(&f->archive, "\0", 2), 0);
    assert_refused(f, "invalid gzip data");
}

static void test_bombs_are_refused_even_if_skipped(void **state)
{
    struct unpack_fixture *f = fixture_of(state);
    f->job.only = "/srv";
    unpack_fixture_tar(&f->archive, "zstd", ITEMS(SHELL, {"many", .repeats = 150000}));
    assert_refused(f, "too many files");
    unpack_fixture_tar(&f->archive, NULL, ITEMS(SHELL, {"holes", .text = "end", .hole_bytes = INT64_C(9) << 40}));
    assert_refused(f, "expands to far more");

    /* The header announces 7 GiB. Its checksum stays valid, because two digits only change places. */
    unpack_fixture_tar(&f->archive, NULL, ITEMS({"bin/zeros", .text = "1234567"}));
    f->archive.data[124] = '7';
    f->archive.data[134] = '0';
    assert_refused(f, "expands to far more");
}

static void test_full_disk_names_a_size(void **state)
{
    struct unpack_fixture *f = fixture_of(state);
    if (unshare(CLONE_NEWNS) != 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0 ||
        mount("tmpfs", f->root, "tmpfs", 0, "size=4k") != 0) {
        skip();
    }
    unpack_fixture_tar(&f->archive, "zstd",
                       ITEMS({"bin/a", .text = "a"}, {"bin/b", .text = "b"}, {"bin/c", .text = "c"}));
    int rv = unpack_fixture_run(f);
    assert_int_equal(umount(f->root), 0);
    assert_int_equal(rv, DROVER_ENOSPACE);
    assert_non_null(strstr(f->err.text, "too small for 3 files with 0 MiB; choose a size of at least 1G"));
}

static void test_disks_get_their_parts(void **state)
{
    struct unpack_fixture *f = fixture_of(state);
    const struct item *items = ITEMS(SHELL, {"srv/", .uid = 33}, {"srv/a", .text = "a"}, {"srv/b", .hardlink = "srv/a"},
                                     {"srv/db/c", .text = "c"}, {"srv2", .text = "2"});
    f->job.excluded = (const char *const[]){"/srv", "/srv/db", "/mnt/new"};
    f->job.excluded_count = 3;
    for (int image = 0; image < 2; image++) {
        image ? unpack_fixture_image(f, "{}", LAYERS(items)) : unpack_fixture_tar(&f->archive, NULL, items);
        f->job.only = NULL;
        assert_unpacks(f);
        assert_text(f, "srv2", "2");
        assert_int_equal(rmdir(at(f, "srv")), 0);
        assert_int_equal(rmdir(at(f, "mnt/new")), 0);

        f->job.only = "/srv";
        assert_unpacks(f);
        assert_int_equal(status_of(f, "").st_uid, f->userns.base + 33);
        assert_text(f, "b", "a");
        assert_int_equal(rmdir(at(f, "db")), 0);
        assert_absent(f, IMAGE_CONFIG_FILE);

        f->job.only = "/srv/db";
        assert_unpacks(f);
        assert_text(f, "c", "c");
        f->job.only = "/mnt/new";
        assert_unpacks(f);
        assert_absent(f, "bin");
    }
    f->job.only = NULL;
    unpack_fixture_tar(&f->archive, NULL, ITEMS(SHELL, {.name = "srv/a"}, {"b", .hardlink = "srv/a"}));
    assert_refused(f, "not on the same disk");
    unpack_fixture_tar(&f->archive, NULL, ITEMS(SHELL, {"srv", .symlink = "bin"}));
    assert_refused(f, "the mount point /srv");
}

static void test_layers_replace_and_remove(void **state)
{
    struct unpack_fixture *f = fixture_of(state);
    unpack_fixture_image(
        f, "null",
        LAYERS(ITEMS(SHELL, {.name = "gone/deep/file"}, {.name = "opaque/old"}, {.name = "opaque/sub/old"},
                     {.name = "file"}, {.name = "directory/file"}, {"link", .symlink = "bin"},
                     {"lib", .symlink = "/bin"}, {"bin/ash", .hardlink = "bin/sh"}),
               ITEMS({.name = ".wh.gone"}, {.name = ".wh.absent"}, {"opaque/sub/new", .text = "new"},
                     {.name = "opaque/.wh..wh..opq"}, {.name = "file/"}, {"directory", .text = "now a file"},
                     {.name = "link/.wh..wh..opq"}, {.name = "link/"}, {"lib/through", .text = "link"},
                     {"bin/ash", .text = "other"})));
    assert_unpacks(f);
    assert_absent(f, "gone");
    assert_absent(f, ".wh.gone");
    assert_absent(f, "opaque/old");
    assert_absent(f, "opaque/sub/old");
    assert_text(f, "opaque/sub/new", "new");
    assert_true(S_ISDIR(status_of(f, "file").st_mode) && S_ISDIR(status_of(f, "link").st_mode));
    assert_text(f, "directory", "now a file");
    assert_text(f, "bin/sh", "shell");
    assert_text(f, "bin/through", "link");

    f->job.only = "/gone/deep";
    assert_unpacks(f);
    assert_absent(f, "file");
}

static void test_image_configuration_is_written(void **state)
{
    struct unpack_fixture *f = fixture_of(state);
    const struct item *const *layers =
        LAYERS(ITEMS({"etc/passwd", .symlink = "users"}, {"etc/users", .text = "root:x:0:0::/:\nweb:x:33:34::/:"},
                     {"etc/group", .text = "staff:x:50:web\n"}, {".drover-image", .symlink = "etc/group"}));
    static const char whole[] = "arg=/a\0arg=b c\0env=A=1\0cwd=/app\0uid=33\0gid=34\0group=50\0signal=37";
    unpack_fixture_image(f,
                         "{\"Entrypoint\":[\"/a\"],\"Cmd\":[\"b c\"],\"Env\":[\"A=1\"],\"WorkingDir\":\"app\","
                         "\"User\":\"web\",\"StopSignal\":\"SIGRTMIN+3\"}",
                         layers);
    assert_unpacks(f);
    assert_bytes(f, IMAGE_CONFIG_FILE, whole, sizeof(whole));

    static const char numeric[] = "uid=1000\0gid=50\0signal=3";
    unpack_fixture_image(f, "{\"User\":\"1000:staff\",\"StopSignal\":\"QUIT\"}", layers);
    assert_unpacks(f);
    assert_bytes(f, IMAGE_CONFIG_FILE, numeric, sizeof(numeric));

    unpack_fixture_image(f, "{\"User\":\"nobody\"}", layers);
    assert_refused(f, "user \"nobody\" is not in");
}

static void docker_archive_build(struct unpack_fixture *f, const char *manifest, const char *config)
{
    CLEANUP(buffer_done) struct buffer layer = {0};
    unpack_fixture_tar(&layer, NULL, ITEMS(SHELL));
    unpack_fixture_tar(&f->archive, "gzip",
                       ITEMS({"a/layer.tar", .data = &layer}, {"b/layer.tar", .symlink = "../a/layer.tar"},
                             {"c.json", .text = config}, {"manifest.json", .text = manifest}));
}

static void test_docker_archives_unpack_or_are_refused(void **state)
{
    struct unpack_fixture *f = fixture_of(state);
    const char *manifest = "[{\"Config\":\"c.json\",\"Layers\":[\"b/layer.tar\"]}]";
    docker_archive_build(f, manifest, AMD64);
    assert_unpacks(f);
    assert_text(f, "bin/sh", "shell");
    docker_archive_build(f, manifest, "{\"os\":\"linux\",\"architecture\":\"arm64\"}");
    assert_refused(f, "is for linux/arm64");
    docker_archive_build(f, "[{},{}]", AMD64);
    assert_refused(f, "several images");
    docker_archive_build(f, "[{\"Config\":\"c.json\",\"Layers\":[\"absent\"]}]", AMD64);
    assert_refused(f, "lacks the file \"absent\"");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_every_compression_unpacks),
        TEST(test_files_keep_their_attributes),
        TEST(test_acls_are_kept_and_not_inherited),
        TEST(test_incus_and_vzdump_metadata_are_left_out),
        TEST(test_no_entry_escapes),
        TEST(test_jail_allows_only_files),
        TEST(test_other_files_are_refused_with_the_reason),
        TEST(test_truncated_archives_are_refused),
        TEST(test_bombs_are_refused_even_if_skipped),
        TEST(test_full_disk_names_a_size),
        TEST(test_disks_get_their_parts),
        TEST(test_layers_replace_and_remove),
        TEST(test_image_configuration_is_written),
        TEST(test_docker_archives_unpack_or_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

# SPDX-License-Identifier: Apache-2.0
AC_PREREQ([2.71])
AC_INIT([drover], [0.3.0])
AC_CONFIG_AUX_DIR([build-aux])
AC_CONFIG_MACRO_DIRS([m4])
AC_CONFIG_SRCDIR([base/err.h])
AC_CONFIG_HEADERS([config.h])
AM_INIT_AUTOMAKE([1.16 foreign subdir-objects -Wall -Wno-override dist-xz no-define])
AM_SILENT_RULES([yes])

AC_PROG_CC
AC_USE_SYSTEM_EXTENSIONS
AM_PROG_AR
AC_PROG_RANLIB
AC_PROG_MKDIR_P
PKG_PROG_PKG_CONFIG

# C23. GCC 12, which builds the packages for Debian 12, knows it only by the name of its draft.
AC_DEFUN([DROVER_TRY_CFLAG],
  [AC_MSG_CHECKING([whether $CC accepts $1])
   saved_CFLAGS=$CFLAGS
   CFLAGS="$CFLAGS $1"
   AC_COMPILE_IFELSE([AC_LANG_PROGRAM([], [])], [accepted=yes], [accepted=no])
   CFLAGS=$saved_CFLAGS
   AC_MSG_RESULT([$accepted])
   AS_IF([test $accepted = yes], [LANGUAGE_CFLAGS="$LANGUAGE_CFLAGS $1"], [$2])])
LANGUAGE_CFLAGS=
DROVER_TRY_CFLAG([-std=gnu23],
  [DROVER_TRY_CFLAG([-std=gnu2x], [AC_MSG_ERROR([$CC does not compile C23: use GCC 16, or the GCC of Debian 12 or 13])])])
# Since GCC 15, {0} clears only the first member of a union. The rest would reach the kernel, guests and peers uninitialized.
DROVER_TRY_CFLAG([-fzero-init-padding-bits=all])
AC_SUBST([LANGUAGE_CFLAGS])

AC_CHECK_PROG([PROTOC_C], [protoc-c], [protoc-c])
AS_IF([test -z "$PROTOC_C"], [AC_MSG_ERROR([protoc-c is missing: install protobuf-c-compiler])])

PKG_CHECK_MODULES([PROTOBUF_C], [libprotobuf-c >= 1.3])
PKG_CHECK_MODULES([UV], [libuv >= 1.44])
PKG_CHECK_MODULES([RAFT], [raft >= 0.22])
PKG_CHECK_MODULES([OPENSSL], [openssl >= 3.0])
PKG_CHECK_MODULES([LWS], [libwebsockets >= 4.1])
PKG_CHECK_MODULES([JANSSON], [jansson >= 2.13])
PKG_CHECK_MODULES([FYAML], [libfyaml >= 0.7])
PKG_CHECK_MODULES([CURL], [libcurl >= 7.80])
PKG_CHECK_MODULES([ZLIB], [zlib])
PKG_CHECK_MODULES([ARCHIVE], [libarchive >= 3.6])
PKG_CHECK_MODULES([MNL], [libmnl >= 1.0.4])

AC_ARG_ENABLE([witness-only],
  [AS_HELP_STRING([--enable-witness-only], [build droverd and drover alone, also for other processors than x86-64])])
AM_CONDITIONAL([WITNESS_ONLY], [test "x$enable_witness_only" = xyes])
AS_IF([test "x$enable_witness_only" = xyes], [with_rdma=no],
  [PKG_CHECK_MODULES([URING], [liburing >= 2.3])
   PKG_CHECK_MODULES([LZ4], [liblz4])
   PKG_CHECK_MODULES([ZSTD], [libzstd >= 1.4])
   PKG_CHECK_MODULES([SECCOMP], [libseccomp >= 2.5])
   PKG_CHECK_MODULES([FUSE], [fuse3 >= 3.12])
   # The headers of libfuse 3.17 do not pass -Wpedantic.
   FUSE_CFLAGS=$(echo " $FUSE_CFLAGS" | sed 's/ -I/ -isystem/g')
   PKG_CHECK_MODULES([LDAP], [ldap >= 2.5 lber])
   AC_CHECK_LIB([IPSec_MB], [alloc_mb_mgr], [LIBS="$LIBS -Wl,--push-state,--as-needed -lIPSec_MB -Wl,--pop-state"],
     [AC_MSG_ERROR([libIPSec_MB is missing: install libipsec-mb-dev])])
   PKG_CHECK_MODULES([CMOCKA], [cmocka >= 1.1])])

AC_ARG_WITH([rdma],
  [AS_HELP_STRING([--with-rdma], [migrate over RDMA too (libibverbs, librdmacm) @<:@auto@:>@])],
  [], [AS_IF([test "x$enable_witness_only" != xyes], [with_rdma=auto])])
have_rdma=no
AS_IF([test "x$with_rdma" != xno],
  [PKG_CHECK_MODULES([RDMA], [libibverbs librdmacm], [have_rdma=yes],
    [AS_IF([test "x$with_rdma" = xyes], [AC_MSG_ERROR([libibverbs or librdmacm is missing: install libibverbs-dev librdmacm-dev])])])])
AS_IF([test $have_rdma = yes], [AC_DEFINE([HAVE_RDMA], [1], [RDMA transport])])
AM_CONDITIONAL([HAVE_RDMA], [test $have_rdma = yes])

SANITIZE_FLAGS=
AC_ARG_ENABLE([sanitize],
  [AS_HELP_STRING([--enable-sanitize], [AddressSanitizer and UndefinedBehaviorSanitizer])])
AC_ARG_ENABLE([tsan], [AS_HELP_STRING([--enable-tsan], [ThreadSanitizer])])
AS_IF([test "x$enable_sanitize" = xyes && test "x$enable_tsan" = xyes],
  [AC_MSG_ERROR([--enable-sanitize and --enable-tsan exclude each other: choose one])])
AS_IF([test "x$enable_sanitize" = xyes],
  [SANITIZE_FLAGS="-fsanitize=address,undefined -fno-sanitize-recover=undefined -fno-omit-frame-pointer"])
AS_IF([test "x$enable_tsan" = xyes],
  [SANITIZE_FLAGS="-fsanitize=thread -fno-omit-frame-pointer -Wno-tsan"])
AC_SUBST([SANITIZE_FLAGS])

WARN_CFLAGS="-Wall -Wextra -Wpedantic -Wshadow -Wstrict-prototypes -Wmissing-prototypes"
WARN_CFLAGS="$WARN_CFLAGS -Wpointer-arith -Wwrite-strings -Wvla -Wundef -Wformat=2"
WARN_CFLAGS="$WARN_CFLAGS -Wno-unused-parameter -Wimplicit-fallthrough"
AC_ARG_ENABLE([werror], [AS_HELP_STRING([--enable-werror], [warnings are errors (what deploy/check uses)])])
AS_IF([test "x$enable_werror" = xyes], [WARN_CFLAGS="$WARN_CFLAGS -Werror"])
AC_SUBST([WARN_CFLAGS])

# A VMM is started for each VM: its small libraries are linked into it, which spares each start their loading and
# each VM the pages that loading changes. Where an archive is missing, they are loaded as everywhere else.
VMM_ARCHIVES_BEGIN="-Wl,-Bstatic"
VMM_ARCHIVES_END="-Wl,-Bdynamic"
vmm_archives=yes
AC_MSG_CHECKING([for archives of drover-vmm's libraries])
saved_LIBS=$LIBS
LIBS="$VMM_ARCHIVES_BEGIN $PROTOBUF_C_LIBS $URING_LIBS $JANSSON_LIBS $ZLIB_LIBS $LZ4_LIBS $VMM_ARCHIVES_END $LIBS"
AC_LINK_IFELSE([AC_LANG_PROGRAM([], [])], [], [vmm_archives=no])
LIBS=$saved_LIBS
AC_MSG_RESULT([$vmm_archives])
AS_IF([test $vmm_archives = no], [VMM_ARCHIVES_BEGIN= VMM_ARCHIVES_END=])
AC_SUBST([VMM_ARCHIVES_BEGIN])
AC_SUBST([VMM_ARCHIVES_END])

AC_CONFIG_FILES([Makefile])
AC_OUTPUT

# SPDX-License-Identifier: Apache-2.0
# One makefile for the whole tree; each folder's part is its local.mk.
ACLOCAL_AMFLAGS = -I m4
AM_CFLAGS = $(LANGUAGE_CFLAGS) -g $(WARN_CFLAGS) $(SANITIZE_FLAGS) -pthread
AM_CPPFLAGS = -I$(top_srcdir) -I$(top_builddir) -D_GNU_SOURCE -DDROVER_VERSION='"$(PACKAGE_VERSION)"'
AM_LDFLAGS = $(SANITIZE_FLAGS) -pthread

bin_PROGRAMS =
bin_SCRIPTS =
sbin_PROGRAMS =
noinst_LIBRARIES =
noinst_PROGRAMS =
check_PROGRAMS =
dist_check_SCRIPTS =
noinst_DATA =
BUILT_SOURCES =
CLEANFILES =
# An archive has every tracked file, so that deploy/quickstart and deploy/check work from it. REVISION gives its packages
# the version of that commit.
# Automake passes DISTFILES in one shell argument, and the names of all sources exceed its 128 KiB.
DISTFILES = $(DIST_COMMON)
dist-hook:
	@test -e $(srcdir)/.git || { echo "error: make dist needs a git checkout: run it in a clone" >&2; exit 1; }
	bash -o pipefail -c "git -c safe.directory='*' -C $(srcdir) ls-files -z | tar -C $(srcdir) --null -T - -c | tar -C $(distdir) -x --skip-old-files"
	bash -c '. $(srcdir)/deploy/lib.sh; source_revision || true' > $(distdir)/REVISION
# What `make check` runs: unit tests and the simulation. Tests that need root, KVM or the lab
# are run by deploy/check.
TESTS = $(check_PROGRAMS) $(dist_check_SCRIPTS)
# Each under a limit on its memory (MiB): one that runs away fails, and the machine goes on.
LOG_COMPILER = tests/memory_limit
AM_LOG_FLAGS = 2048
noinst_PROGRAMS += tests/memory_limit
tests_memory_limit_SOURCES = tests/memory_limit.c
# It looks at others, and needs no sanitizer itself.
tests_memory_limit_CFLAGS = $(LANGUAGE_CFLAGS) -g $(WARN_CFLAGS)
tests_memory_limit_LDFLAGS =

include base/local.mk
include proto/local.mk
include consensus/local.mk
include fencing/local.mk
include storage/local.mk
include node-agent/local.mk
include web/local.mk
include update/local.mk
include cli/local.mk
include deploy/local.mk
if !WITNESS_ONLY
include migration/local.mk
include vmm/local.mk
include container/local.mk
include backup/local.mk
include standby/local.mk
include directory/local.mk
include importer/local.mk
include selftest/local.mk
include tests/unit/local.mk
include tests/container/local.mk
include tests/sim/local.mk
include tests/guests/local.mk
include tests/bench/local.mk
include tests/fuzz/local.mk
endif

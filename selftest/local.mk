# SPDX-License-Identifier: Apache-2.0
# droverd finds it beside drover-vmm. It is also the guest's init, so it is static and has no sanitizer.
bin_PROGRAMS += drover-selftest
drover_selftest_SOURCES = selftest/main.c selftest/guest.c selftest/guest.h selftest/pattern.c selftest/pattern.h \
	backup/initramfs.c backup/child.c \
	base/buffer.c base/check.c base/clock.c base/err.c base/file.c base/process.c
drover_selftest_CFLAGS = $(LANGUAGE_CFLAGS) -g $(WARN_CFLAGS) -pthread
drover_selftest_LDFLAGS = -static -pthread

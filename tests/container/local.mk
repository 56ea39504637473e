# SPDX-License-Identifier: Apache-2.0
dist_check_SCRIPTS += tests/container/test_container

check_PROGRAMS += tests/container/test_gate
tests_container_test_gate_SOURCES = tests/container/test_gate.c tests/unit/support/unit.h
tests_container_test_gate_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=write_through_write
tests_container_test_gate_LDADD = $(CONTAINER_LIBS) $(UNIT_LIBS)

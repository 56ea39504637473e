# SPDX-License-Identifier: Apache-2.0
check_PROGRAMS += tests/unit/container/runner/test_dhcp
tests_unit_container_runner_test_dhcp_SOURCES = tests/unit/container/runner/test_dhcp.c tests/unit/support/unit.h
tests_unit_container_runner_test_dhcp_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=fork
tests_unit_container_runner_test_dhcp_LDADD = $(CONTAINER_LIBS) $(UNIT_LIBS)

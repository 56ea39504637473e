# SPDX-License-Identifier: Apache-2.0
check_PROGRAMS += tests/unit/support/test_memory_limit
tests_unit_support_test_memory_limit_SOURCES = tests/unit/support/test_memory_limit.c tests/unit/support/unit.h
tests_unit_support_test_memory_limit_LDADD = base/libbase.a $(UNIT_LIBS)

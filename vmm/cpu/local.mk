# SPDX-License-Identifier: Apache-2.0
# Adds to vmm_libvmm_a_SOURCES, which vmm/local.mk begins.
vmm_libvmm_a_SOURCES += \
	vmm/cpu/cpu_guest.c vmm/cpu/cpu_guest.h \
	vmm/cpu/cpu_machine.c vmm/cpu/cpu_machine.h \
	vmm/cpu/cpu_migrate.c vmm/cpu/cpu_migrate.h \
	vmm/cpu/cpu_model.c vmm/cpu/cpu_model.h

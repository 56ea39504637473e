# SPDX-License-Identifier: Apache-2.0
# droverd finds it beside drover-vmm.
bin_SCRIPTS += drover-update
CLEANFILES += drover-update
drover-update: update/drover-update
	$(AM_V_GEN)cp $(srcdir)/update/drover-update $@ && chmod 755 $@

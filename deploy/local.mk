# SPDX-License-Identifier: Apache-2.0
# What `make install` brings beside the programs.
systemdunitdir = $(prefix)/lib/systemd/system
systemdunit_DATA = deploy/systemd/droverd-witness.service
if !WITNESS_ONLY
systemdunit_DATA += deploy/systemd/droverd.service deploy/systemd/drover-guests.service deploy/systemd/drover-kernel-trial.service
networkddir = $(prefix)/lib/systemd/network
networkd_DATA = deploy/systemd/00-drover.network
udevrulesdir = $(prefix)/lib/udev/rules.d
udevrules_DATA = deploy/udev/57-drover.rules
# The fallback to the previous kernel.
grubscriptdir = $(sysconfdir)/grub.d
grubscript_SCRIPTS = deploy/grub/06_drover
grubdefaultdir = $(sysconfdir)/default/grub.d
grubdefault_DATA = deploy/grub/drover.cfg
endif
needrestart_conf = $(sysconfdir)/needrestart/conf.d/drover.conf
dist_doc_DATA = README.md CHANGELOG.md deploy/droverd.conf.example deploy/prometheus-rules.yml deploy/zabbix-template.yaml
# The manual keeps its directories, so that the links between its pages hold. Every page in them is installed.
manualdir = $(docdir)/docs
dist_manual_DATA = docs/known-issues.md docs/openapi.yaml
install-data-local: install-ansible
	$(INSTALL_DATA) -D $(srcdir)/deploy/needrestart.conf "$(DESTDIR)$(needrestart_conf)"
	for directory in $(MANUAL_DIRECTORIES); do \
		$(MKDIR_P) "$(DESTDIR)$(docdir)/$$directory" && $(INSTALL_DATA) $(srcdir)/$$directory/*.md "$(DESTDIR)$(docdir)/$$directory" || exit; \
	done
	$(INSTALL_DATA) -D -t "$(DESTDIR)$(manualdir)/images" $(srcdir)/docs/images/*.png
uninstall-local:
	rm -f "$(DESTDIR)$(manualdir)"/images/*.png
	rm -f "$(DESTDIR)$(needrestart_conf)"
	for directory in $(MANUAL_DIRECTORIES); do rm -f "$(DESTDIR)$(docdir)/$$directory"/*.md; done
	rm -rf "$(DESTDIR)$(ansibledir)"
# With the prefix /usr, Ansible finds the collection by itself.
ansibledir = $(datadir)/ansible/collections/ansible_collections/drover/cluster
.PHONY: install-ansible
install-ansible:
	for file in $$(cd $(srcdir)/deploy/ansible && echo *.* meta/*.yml plugins/*/*.py); do \
		$(INSTALL_DATA) -D $(srcdir)/deploy/ansible/$$file "$(DESTDIR)$(ansibledir)/$$file" || exit; \
	done
# Beside the page that names it.
trialdir = $(docdir)
dist_trial_SCRIPTS = deploy/windows-trial
dist_check_SCRIPTS += tests/unit/deploy/test_check tests/unit/deploy/test_prometheus_rules tests/unit/deploy/test_terms
dist_check_SCRIPTS += tests/unit/installer/test_answers

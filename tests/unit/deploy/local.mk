# SPDX-License-Identifier: Apache-2.0
dist_check_SCRIPTS += tests/unit/deploy/test_debian_sources tests/unit/deploy/test_sources tests/unit/deploy/test_windows_trial

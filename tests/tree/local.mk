# SPDX-License-Identifier: Apache-2.0
dist_check_SCRIPTS += tests/tree/test_docs tests/tree/test_frozen_texts tests/tree/test_function_files \
	tests/tree/test_error_texts tests/tree/test_gate tests/tree/test_includes \
	tests/tree/test_layout tests/tree/test_lint tests/tree/test_tracked tests/tree/test_web_commands

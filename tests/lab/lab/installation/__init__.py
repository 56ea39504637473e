# SPDX-License-Identifier: Apache-2.0
"""Hosts on which a scenario installs Drover or updates."""

# SPDX-License-Identifier: Apache-2.0
---
requires_ansible: ">=2.14.0"
action_groups:
  all: [disk, host_maintenance, image, network, pool, snapshot, user, vm]

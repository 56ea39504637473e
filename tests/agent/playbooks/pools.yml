# SPDX-License-Identifier: Apache-2.0
---
- name: Describe pools
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Devices
      drover.cluster.pool:
        name: hdd
        devices: {n1: [/dev/sdb, /dev/sdc]}
    - name: Export
      drover.cluster.pool:
        name: nas
        nfs: {server: "::1", path: /vms/, options: "vers=3, nconnect=4"}

# SPDX-License-Identifier: Apache-2.0
---
- name: Make mistakes
  hosts: localhost
  gather_facts: false
  ignore_errors: true
  tasks:
    - name: Requires a reboot
      tags: vms
      drover.cluster.vm: {name: web, memory: 48M, description: other}
    - name: Unit
      tags: vms
      drover.cluster.vm: {name: web, state: stopped, memory: "2048"}
    - name: Memroy
      tags: vms
      drover.cluster.vm: {name: db, memory: 32M, settings: {memroy: 1G}}
    - name: Use 1 to 63
      tags: vms
      drover.cluster.vm: {name: ../users/anna, state: absent}
    - name: No host can store
      tags: storage
      drover.cluster.disk: {name: data, size: 1G}
    - name: Such as 40G
      tags: storage
      drover.cluster.disk: {name: data, size: "40"}
    - name: Disk
      tags: vms
      drover.cluster.snapshot: {vm: web, name: before}
    - name: Other content
      tags: storage
      drover.cluster.image: {name: local.iso, src: "{{ lookup('env', 'WORK') }}/files/other.iso"}
    - name: Download has failed
      tags: storage
      drover.cluster.image: {name: gone.iso, source_url: "http://127.0.0.1:8081/gone.iso"}
    - name: Group
      tags: users
      drover.cluster.user: {name: bert, role: viewer, groups: [""]}
    - name: Drover node list
      tags: users
      drover.cluster.host_maintenance: {name: n9}
    - name: Drover token list
      tags: users
      drover.cluster.user: {name: bert, role: viewer, token: wrong-secret}
    - name: Use https
      tags: users
      drover.cluster.user: {name: bert, role: viewer, url: "http://127.0.0.1:7443"}
    - name: Check ca_path
      tags: users
      drover.cluster.user: {name: bert, role: viewer, ca_path: /etc/ssl/certs/ca-certificates.crt}

# SPDX-License-Identifier: Apache-2.0
---
- name: Describe a disk
  hosts: localhost
  gather_facts: false
  vars:
    presence: present
    size: 1.5G
    replicas: 2
  tasks:
    - name: Old snapshot
      drover.cluster.snapshot:
        disk: data
        name: before
        state: absent
      when: presence == 'absent'
    - name: Disk
      drover.cluster.disk:
        name: data
        size: "{{ size }}"
        replicas: "{{ replicas }}"
        pool: "{{ pool | default(omit) }}"
        decrypt: "{{ decrypt | default(omit) }}"
        cache: "{{ cache | default(omit) }}"
        state: "{{ presence }}"
    - name: Snapshot
      drover.cluster.snapshot:
        disk: data
        name: before
      when: presence == 'present'

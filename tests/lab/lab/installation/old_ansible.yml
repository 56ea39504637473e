# SPDX-License-Identifier: Apache-2.0
---
- name: Use the collection of 0.2.0
  hosts: localhost
  gather_facts: false
  vars:
    presence: present
  tasks:
    - name: Inventory
      ansible.builtin.assert:
        that: [guest in groups.drover_state_running, host in groups.drover_hosts]
    - name: Running VM
      drover.cluster.vm: {name: "{{ guest }}", state: started, description: "{{ label }}"}
    - name: Host
      drover.cluster.host_maintenance: {name: "{{ host }}", state: absent}
    - name: Stopped VM
      drover.cluster.vm: {name: "{{ label }}", memory: 64M, settings: {firmware: bios}, state: "{{ presence }}"}
    - name: User
      drover.cluster.user: {name: "{{ label }}", role: viewer, password: password-secret, state: "{{ presence }}"}
    - name: Image
      drover.cluster.image: {name: "{{ label }}.iso", src: "{{ lookup('env', 'HOME') }}/cd.iso", state: "{{ presence }}"}
    - name: Disk
      drover.cluster.disk: {name: "{{ label }}", size: 64M, state: "{{ presence }}"}
    - name: Snapshot
      drover.cluster.snapshot: {vm: "{{ guest }}", name: "{{ label }}", state: "{{ presence }}"}

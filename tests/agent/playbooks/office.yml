# SPDX-License-Identifier: Apache-2.0
---
- name: Describe an office
  hosts: localhost
  gather_facts: false
  vars:
    presence: present
    web_state: started
    web_memory: 32768K
    web_secret: first-secret
    anna_role: operator
    weight: 200
  tasks:
    - name: Upload
      tags: images
      drover.cluster.image:
        name: local.iso
        src: "{{ lookup('env', 'WORK') }}/files/cd.iso"
        state: "{{ presence }}"
    - name: Download
      tags: images
      drover.cluster.image:
        name: remote.iso
        source_url: http://127.0.0.1:8081/other.iso
        state: "{{ presence }}"
    - name: User
      tags: user
      drover.cluster.user:
        name: anna
        role: "{{ anna_role }}"
        groups: [Sales, helpdesk]
        password: password-secret
        state: "{{ presence }}"
    - name: Network
      tags: network
      drover.cluster.network:
        name: office
        vlan: "{{ office_vlan | default(20) }}"
        state: "{{ presence }}"
    - name: Pool
      tags: [never, pool]
      drover.cluster.pool:
        name: hdd
        ceph: "{{ pool_ceph | default(omit) }}"
        default: "{{ pool_default | default(false) }}"
        state: "{{ presence }}"
    - name: Web
      tags: vm
      drover.cluster.vm:
        name: web
        state: "{{ web_state if presence == 'present' else 'absent' }}"
        memory: "{{ web_memory }}"
        nics: [{bridge: br-ansible}]
        tags: [shop-eu, production]
        user_data: "#cloud-config\npassword: {{ web_secret }}\n"
        restart: "{{ may_restart | default(false) }}"
        settings: {kernel: /fake, cmdline: "{{ web_cmdline | default('moves=100 stops=100') }}", cpu_weight: "{{ weight }}", hosts: [n1, n3], screen: false}
    - name: Maintenance
      tags: host
      drover.cluster.host_maintenance:
        name: n2
        state: "{{ presence }}"
        return_vms: false

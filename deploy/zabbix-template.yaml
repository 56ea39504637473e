# SPDX-License-Identifier: Apache-2.0
# Template for Zabbix 6.0 and later: see docs/how-to/monitoring.md. Zabbix matches objects by UUID, so never change one.
zabbix_export:
  version: '6.0'
  groups:
    - {uuid: 02e4df4f20b848e79267641790f241da, name: Templates/Virtualization}
  templates:
    - uuid: e97b83e7bca7493db91f2f28e28e9eb4
      template: Drover by HTTP
      name: Drover by HTTP
      description: Monitors a whole Drover cluster through the API of one of its hosts.
      groups: [{name: Templates/Virtualization}]
      macros:
        - {macro: '{$DROVER.URL}', description: 'URL of a host, such as https://n1.example.org:7443, without a final slash. The Zabbix server must trust its certificate.'}
        - {macro: '{$DROVER.TOKEN}', type: SECRET_TEXT, description: 'API token with the viewer role.'}
        - {macro: '{$DROVER.INTERVAL}', value: 1m, description: 'Polling interval.'}
        - {macro: '{$DROVER.NODATA}', value: 5m, description: 'Time without a response that raises a problem.'}
        - {macro: '{$DROVER.IGNORE}', description: 'Kinds of incidents and alerts to ignore, such as host_maintenance,ha_inactive.'}
        - {macro: '{$DROVER.STORAGE.MAX}', value: '95', description: 'Used storage in percent that raises a problem. The context is the name of a host, or of an added pool.'}
        - {macro: '{$DROVER.VM.MATCHES}', value: '.*', description: 'Regular expression for the names of the VMs to discover.'}
      items:
        - uuid: c85c0cbfdda7430cb4ed4695ddc058e8
          name: Cluster status
          key: drover.cluster
          type: HTTP_AGENT
          url: '{$DROVER.URL}/api/v1/cluster'
          headers: [{name: Authorization, value: 'Bearer {$DROVER.TOKEN}'}]
          verify_peer: 'YES'
          verify_host: 'YES'
          follow_redirects: 'NO'
          timeout: 15s
          delay: '{$DROVER.INTERVAL}'
          value_type: TEXT
          history: '0'
          trends: '0'
        - uuid: c1982e48a71c4dd2ad7694c023563c36
          name: Metrics
          key: drover.metrics
          type: HTTP_AGENT
          url: '{$DROVER.URL}/api/v1/metrics'
          headers: [{name: Authorization, value: 'Bearer {$DROVER.TOKEN}'}]
          verify_peer: 'YES'
          verify_host: 'YES'
          follow_redirects: 'NO'
          timeout: 15s
          delay: '{$DROVER.INTERVAL}'
          value_type: TEXT
          history: '0'
          trends: '0'
        - uuid: ae3f59bf07c74f23b9c49f1844f390b0
          name: 'Quorum'
          key: 'drover.quorum'
          type: DEPENDENT
          master_item: {key: drover.metrics}
          delay: '0'
          preprocessing:
            - {type: PROMETHEUS_PATTERN, parameters: ['drover_cluster_has_leader', 'value', ''], error_handler: DISCARD_VALUE}
          triggers:
            - uuid: 4043c809e6774fcbbe83f3b1088a4f78
              name: 'Drover: API does not respond'
              expression: 'nodata(/Drover by HTTP/drover.quorum,{$DROVER.NODATA})=1'
              priority: HIGH
              description: 'The host is down, the token has expired, or the certificate is not trusted. The item "Metrics" shows the error.'
            - uuid: 45a36d7350414f26aaeb2e36a1ea8235
              name: 'Drover: quorum is lost'
              expression: 'max(/Drover by HTTP/drover.quorum,#2)=0'
              priority: DISASTER
              description: 'The polled host reaches no cluster leader, so no VM can fail over.'
        - uuid: 398f6316a48140d4b9ddecd1da7e5972
          name: 'Host failures tolerated'
          key: 'drover.failures_tolerated'
          type: DEPENDENT
          master_item: {key: drover.metrics}
          delay: '0'
          preprocessing:
            - {type: PROMETHEUS_PATTERN, parameters: ['drover_cluster_failures_tolerated', 'value', ''], error_handler: DISCARD_VALUE}
        - uuid: ad76752887ba4da280c0635048976a95
          name: 'Version'
          key: 'drover.version'
          type: DEPENDENT
          master_item: {key: drover.cluster}
          delay: '0'
          value_type: CHAR
          trends: '0'
          preprocessing:
            - {type: JSONPATH, parameters: ['$.version']}
            - {type: DISCARD_UNCHANGED_HEARTBEAT, parameters: ['1h']}
        - uuid: 73fe25531814491f92d674f93b76b17f
          name: 'VMs running'
          key: 'drover.vms.running'
          type: DEPENDENT
          master_item: {key: drover.cluster}
          delay: '0'
          preprocessing:
            - {type: JSONPATH, parameters: ['$.vms_running']}
        - uuid: 21680d2dec8046e2ab8b31b301978f28
          name: 'VMs unavailable'
          key: 'drover.vms.unavailable'
          type: DEPENDENT
          master_item: {key: drover.cluster}
          delay: '0'
          preprocessing:
            - {type: JSONPATH, parameters: ['$.vms_unavailable']}
        - uuid: c3de9864170f40af9ce88a2c88a83e42
          name: 'Metrics with quorum'
          key: drover.metrics.current
          description: 'Without a leader, as during an election, all VMs have the state "unknown".'
          type: DEPENDENT
          master_item: {key: drover.metrics}
          delay: '0'
          value_type: TEXT
          history: '0'
          trends: '0'
          preprocessing:
            - {type: NOT_MATCHES_REGEX, parameters: ['(?m)^drover_cluster_has_leader 0$'], error_handler: DISCARD_VALUE}
        - uuid: 69894cb4e4794130b54d5fa1839d777a
          name: 'Incidents and alerts'
          key: drover.problems
          description: 'One entry for each kind, VM and host, because a trigger that has fired notifies of nothing further.'
          type: DEPENDENT
          master_item: {key: drover.cluster}
          delay: '0'
          value_type: TEXT
          history: '0'
          trends: '0'
          preprocessing:
            - type: JAVASCRIPT
              parameters:
                - |
                  var ignored = '{$DROVER.IGNORE}'.split(/[ ,]+/);
                  var critical = ['pool_full', 'pool_unavailable', 'ransomware_suspected', 'split_brain', 'storage_failed', 'storage_locked']; // as in 'drover check'
                  var cluster = JSON.parse(value), entries = cluster.incidents.concat(cluster.alerts), texts = {};
                  ['critical', 'warning', 'alert'].forEach(function (level) {
                      entries.forEach(function (entry) {
                          var id = entry.kind + (entry.vm ? ' of ' + entry.vm : '') + (entry.node ? ' on ' + entry.node : '');
                          var own = entry.severity || (critical.indexOf(entry.kind) < 0 ? 'alert' : 'critical');
                          if (own === level && ignored.indexOf(entry.kind) < 0) {
                              texts[id] = (texts[id] ? texts[id] + '; ' : level + ': ') + (entry.title || entry.summary);
                          }
                      });
                  });
                  return JSON.stringify(Object.keys(texts).map(function (id) {
                      return {id: id, text: texts[id]};
                  }));
        - uuid: 13d8218190ed49c8b9fdaab6631e932d
          name: Pools
          key: drover.pools
          description: 'One entry for each Ceph or NFS pool, and for each host of an added replicated pool.'
          type: DEPENDENT
          master_item: {key: drover.metrics}
          delay: '0'
          value_type: TEXT
          history: '0'
          trends: '0'
          preprocessing:
            - type: JAVASCRIPT
              parameters:
                - |
                  var line = /^drover_pool_(size|used)_bytes\{pool="([^"]+)"(?:,host="([^"]+)")?\} (\d+)$/gm, parts = Object.create(null), found;
                  while ((found = line.exec(value))) {
                      var id = found[2] + (found[3] ? ' on ' + found[3] : '');
                      parts[id] = parts[id] || {id: id, pool: found[2]};
                      parts[id][found[1]] = found[4];
                  }
                  return JSON.stringify(Object.keys(parts).map(function (id) {
                      return parts[id];
                  }));
      discovery_rules:
        - uuid: ca3234fc7d7d4e9bb05e2a1c0fcf3ff2
          name: Incidents and alerts
          key: drover.problems.discovery
          type: DEPENDENT
          master_item: {key: drover.problems}
          delay: '0'
          lifetime: 7d
          preprocessing:
            - {type: DISCARD_UNCHANGED_HEARTBEAT, parameters: ['1h']}
          lld_macro_paths: [{lld_macro: '{#PROBLEM}', path: $.id}]
          item_prototypes:
            - uuid: 470ef50f0fa6403d922ee93623b104ac
              name: 'Problem: {#PROBLEM}'
              key: 'drover.problem[{#PROBLEM}]'
              type: DEPENDENT
              master_item: {key: drover.problems}
              delay: '0'
              value_type: TEXT
              trends: '0'
              preprocessing:
                - {type: JSONPATH, parameters: ['$[?(@.id == "{#PROBLEM}")].text.first()'], error_handler: CUSTOM_VALUE, error_handler_params: none}
                - {type: DISCARD_UNCHANGED_HEARTBEAT, parameters: ['1h']}
              trigger_prototypes:
                - uuid: 0f0c74e103e346ebbc8019434b958ea9
                  name: 'Drover: service is affected: {#PROBLEM}'
                  expression: 'find(/Drover by HTTP/drover.problem[{#PROBLEM}],,"regexp","^critical:")=1'
                  priority: HIGH
                  description: '''drover cluster status'' shows the details and the remedy.'
                  opdata: '{ITEM.LASTVALUE1}'
                - uuid: 2dc2167515ba49deb05bd481f55f0aff
                  name: 'Drover: service is at risk: {#PROBLEM}'
                  expression: 'find(/Drover by HTTP/drover.problem[{#PROBLEM}],,"regexp","^warning:")=1'
                  priority: AVERAGE
                  description: '''drover cluster status'' shows the details and the remedy.'
                  opdata: '{ITEM.LASTVALUE1}'
                - uuid: 95a7145255ec4289a11e11fe1e8e7b0a
                  name: 'Drover: alert: {#PROBLEM}'
                  expression: 'find(/Drover by HTTP/drover.problem[{#PROBLEM}],,"regexp","^alert:")=1'
                  priority: WARNING
                  description: '''drover cluster status'' shows the details and the remedy.'
                  opdata: '{ITEM.LASTVALUE1}'
        - uuid: 8e5dff6274a345c2a71583147c6f1ac8
          name: Hosts
          key: drover.hosts
          type: DEPENDENT
          master_item: {key: drover.metrics}
          delay: '0'
          lifetime: 7d
          preprocessing:
            - {type: PROMETHEUS_TO_JSON, parameters: ['drover_host_memory_bytes']}
            - {type: DISCARD_UNCHANGED_HEARTBEAT, parameters: ['1h']}
          lld_macro_paths: [{lld_macro: '{#NODE}', path: $.labels.host}]
          item_prototypes:
            - uuid: cfb547020b8749b787dbb81bbaf36db1
              name: 'Host {#NODE}: online'
              key: 'drover.host.online[{#NODE}]'
              type: DEPENDENT
              master_item: {key: drover.metrics}
              delay: '0'
              preprocessing:
                - {type: PROMETHEUS_PATTERN, parameters: ['drover_host_up{host="{#NODE}"}', 'value', ''], error_handler: DISCARD_VALUE}
              trigger_prototypes:
                - uuid: 110147181aca43518ca1d72f6c763bf1
                  name: 'Drover: host {#NODE} is offline'
                  expression: 'max(/Drover by HTTP/drover.host.online[{#NODE}],#2)=0'
                  priority: AVERAGE
                  description: '''drover cluster status'' shows the details and the remedy.'
            - uuid: d26d48ca7cc04ba5affbfe084fb0d5be
              name: 'Host {#NODE}: CPU usage (100% is one CPU)'
              key: 'drover.host.cpu[{#NODE}]'
              type: DEPENDENT
              master_item: {key: drover.metrics}
              delay: '0'
              value_type: FLOAT
              units: '%'
              preprocessing:
                - {type: PROMETHEUS_PATTERN, parameters: ['drover_host_cpu_seconds_total{host="{#NODE}"}', 'value', ''], error_handler: DISCARD_VALUE}
                - {type: CHANGE_PER_SECOND, parameters: ['']}
                - {type: MULTIPLIER, parameters: ['100']}
            - uuid: c54229032a7e4399be2cadd105b3dccc
              name: 'Host {#NODE}: memory in use'
              key: 'drover.host.memory.used[{#NODE}]'
              type: DEPENDENT
              master_item: {key: drover.metrics}
              delay: '0'
              units: 'B'
              preprocessing:
                - {type: PROMETHEUS_PATTERN, parameters: ['drover_host_memory_in_use_bytes{host="{#NODE}"}', 'value', ''], error_handler: DISCARD_VALUE}
            - uuid: bdee573390654ee991e00ebc3535d716
              name: 'Host {#NODE}: memory allocated to VMs'
              key: 'drover.host.memory.allocated[{#NODE}]'
              type: DEPENDENT
              master_item: {key: drover.metrics}
              delay: '0'
              units: 'B'
              preprocessing:
                - {type: PROMETHEUS_PATTERN, parameters: ['drover_host_memory_used_bytes{host="{#NODE}"}', 'value', ''], error_handler: DISCARD_VALUE}
            - uuid: 8d70979deed3408d9b9db559ecfeccd5
              name: 'Host {#NODE}: memory available to VMs'
              key: 'drover.host.memory.total[{#NODE}]'
              type: DEPENDENT
              master_item: {key: drover.metrics}
              delay: '0'
              units: 'B'
              preprocessing:
                - {type: PROMETHEUS_PATTERN, parameters: ['drover_host_memory_bytes{host="{#NODE}"}', 'value', ''], error_handler: DISCARD_VALUE}
                - {type: DISCARD_UNCHANGED_HEARTBEAT, parameters: ['1h']}
        - uuid: dbd775ed665f4e89adbd8fd8e41d3957
          name: Storage
          key: drover.storage
          type: DEPENDENT
          master_item: {key: drover.metrics}
          delay: '0'
          lifetime: 7d
          preprocessing:
            - {type: PROMETHEUS_TO_JSON, parameters: ['drover_storage_size_bytes']}
            - {type: DISCARD_UNCHANGED_HEARTBEAT, parameters: ['1h']}
          lld_macro_paths: [{lld_macro: '{#NODE}', path: $.labels.host}]
          item_prototypes:
            - uuid: 4dd286887630488f82f74701334beba5
              name: 'Host {#NODE}: storage size'
              key: 'drover.host.storage.size[{#NODE}]'
              type: DEPENDENT
              master_item: {key: drover.metrics}
              delay: '0'
              units: 'B'
              preprocessing:
                - {type: PROMETHEUS_PATTERN, parameters: ['drover_storage_size_bytes{host="{#NODE}"}', 'value', ''], error_handler: DISCARD_VALUE}
            - uuid: 30902095daf04d1e9677ed8917861056
              name: 'Host {#NODE}: storage used'
              key: 'drover.host.storage.used[{#NODE}]'
              type: DEPENDENT
              master_item: {key: drover.metrics}
              delay: '0'
              units: 'B'
              preprocessing:
                - {type: PROMETHEUS_PATTERN, parameters: ['drover_storage_used_bytes{host="{#NODE}"}', 'value', ''], error_handler: DISCARD_VALUE}
          trigger_prototypes:
            - uuid: 7b56c9c1d3db4afd9c02755bbb5452e1
              name: 'Drover: storage of host {#NODE} is nearly full'
              expression: '100*last(/Drover by HTTP/drover.host.storage.used[{#NODE}])/last(/Drover by HTTP/drover.host.storage.size[{#NODE}])>{$DROVER.STORAGE.MAX:"{#NODE}"}'
              priority: HIGH
              description: 'Add a device with ''drover storage add'', or delete or move disks.'
        - uuid: 9f2893f86e7141f5a297f615a101a6e9
          name: Pools
          key: drover.pools.discovery
          type: DEPENDENT
          master_item: {key: drover.pools}
          delay: '0'
          lifetime: 7d
          preprocessing:
            - {type: DISCARD_UNCHANGED_HEARTBEAT, parameters: ['1h']}
          lld_macro_paths: [{lld_macro: '{#PART}', path: $.id}, {lld_macro: '{#POOL}', path: $.pool}]
          item_prototypes:
            - uuid: 608142d760624207b76cf6473a34e359
              name: 'Pool {#PART}: size'
              key: 'drover.pool.size[{#PART}]'
              type: DEPENDENT
              master_item: {key: drover.pools}
              delay: '0'
              units: 'B'
              preprocessing:
                - {type: JSONPATH, parameters: ['$[?(@.id == "{#PART}")].size.first()'], error_handler: DISCARD_VALUE}
            - uuid: 3737df69ea1445f5afd97fef518957c8
              name: 'Pool {#PART}: used'
              key: 'drover.pool.used[{#PART}]'
              type: DEPENDENT
              master_item: {key: drover.pools}
              delay: '0'
              units: 'B'
              preprocessing:
                - {type: JSONPATH, parameters: ['$[?(@.id == "{#PART}")].used.first()'], error_handler: DISCARD_VALUE}
          trigger_prototypes:
            - uuid: 6eda23507b704deb91325b0edbc6602b
              name: 'Drover: pool {#PART} is nearly full'
              expression: '100*last(/Drover by HTTP/drover.pool.used[{#PART}])/last(/Drover by HTTP/drover.pool.size[{#PART}])>{$DROVER.STORAGE.MAX:"{#POOL}"}'
              priority: HIGH
              description: 'Add space to the pool, or delete or move disks.'
        - uuid: 7bf8da70d317411fbd9b5872892262ed
          name: VMs
          key: drover.vms
          type: DEPENDENT
          master_item: {key: drover.metrics}
          delay: '0'
          lifetime: 7d
          preprocessing:
            - {type: PROMETHEUS_TO_JSON, parameters: ['drover_vm_memory_bytes']}
            - {type: DISCARD_UNCHANGED_HEARTBEAT, parameters: ['1h']}
          lld_macro_paths: [{lld_macro: '{#VM}', path: $.labels.vm}]
          filter: {conditions: [{macro: '{#VM}', value: '{$DROVER.VM.MATCHES}', formulaid: A}]}
          item_prototypes:
            - uuid: b26e2bdaedc6487cbac52f141bbedcd3
              name: 'VM {#VM}: state'
              key: 'drover.vm.state[{#VM}]'
              type: DEPENDENT
              master_item: {key: drover.metrics.current}
              delay: '0'
              value_type: CHAR
              trends: '0'
              preprocessing:
                - {type: PROMETHEUS_PATTERN, parameters: ['drover_vm_state{vm="{#VM}"}', 'label', 'state'], error_handler: CUSTOM_VALUE, error_handler_params: deleted}
                - {type: DISCARD_UNCHANGED_HEARTBEAT, parameters: ['1h']}
              trigger_prototypes:
                - uuid: a6b6f55720894b38b4d669f908c026e6
                  name: 'Drover: VM {#VM} is unavailable'
                  expression: 'find(/Drover by HTTP/drover.vm.state[{#VM}],,"regexp","^(failed|unowned|unknown|frozen)$")=1'
                  priority: AVERAGE
                  description: '''drover vm show {#VM}'' shows the reason.'
                  opdata: '{ITEM.LASTVALUE1}'
            - uuid: a26c54ca2be04e7a9451b990b45727c1
              name: 'VM {#VM}: CPU usage (100% is one CPU)'
              key: 'drover.vm.cpu[{#VM}]'
              type: DEPENDENT
              master_item: {key: drover.metrics}
              delay: '0'
              value_type: FLOAT
              units: '%'
              preprocessing:
                - {type: PROMETHEUS_PATTERN, parameters: ['drover_vm_cpu_seconds_total{vm="{#VM}"}', 'value', ''], error_handler: DISCARD_VALUE}
                - {type: CHANGE_PER_SECOND, parameters: ['']}
                - {type: MULTIPLIER, parameters: ['100']}
            - uuid: de9eaf0a30864d56a262a48d833b96b4
              name: 'VM {#VM}: memory in use'
              key: 'drover.vm.memory.used[{#VM}]'
              type: DEPENDENT
              master_item: {key: drover.metrics}
              delay: '0'
              units: 'B'
              preprocessing:
                - {type: PROMETHEUS_PATTERN, parameters: ['drover_vm_memory_in_use_bytes{vm="{#VM}"}', 'value', ''], error_handler: DISCARD_VALUE}
            - uuid: ff0df596aef24a1996e9fb651b30665f
              name: 'VM {#VM}: disk reads'
              key: 'drover.vm.disk.read[{#VM}]'
              type: DEPENDENT
              master_item: {key: drover.metrics}
              delay: '0'
              value_type: FLOAT
              units: 'Bps'
              preprocessing:
                - {type: PROMETHEUS_PATTERN, parameters: ['drover_vm_disk_read_bytes_total{vm="{#VM}"}', 'value', ''], error_handler: DISCARD_VALUE}
                - {type: CHANGE_PER_SECOND, parameters: ['']}
            - uuid: 24da62d3c25b4e688b2b59c876d26fda
              name: 'VM {#VM}: disk writes'
              key: 'drover.vm.disk.write[{#VM}]'
              type: DEPENDENT
              master_item: {key: drover.metrics}
              delay: '0'
              value_type: FLOAT
              units: 'Bps'
              preprocessing:
                - {type: PROMETHEUS_PATTERN, parameters: ['drover_vm_disk_written_bytes_total{vm="{#VM}"}', 'value', ''], error_handler: DISCARD_VALUE}
                - {type: CHANGE_PER_SECOND, parameters: ['']}
            - uuid: b52515a7b0544528be92b1e5d118277a
              name: 'VM {#VM}: network traffic in'
              key: 'drover.vm.net.in[{#VM}]'
              type: DEPENDENT
              master_item: {key: drover.metrics}
              delay: '0'
              value_type: FLOAT
              units: 'Bps'
              preprocessing:
                - {type: PROMETHEUS_PATTERN, parameters: ['drover_vm_network_receive_bytes_total{vm="{#VM}"}', 'value', ''], error_handler: DISCARD_VALUE}
                - {type: CHANGE_PER_SECOND, parameters: ['']}
            - uuid: 32da1d00766548268ad3304d51f9cf21
              name: 'VM {#VM}: network traffic out'
              key: 'drover.vm.net.out[{#VM}]'
              type: DEPENDENT
              master_item: {key: drover.metrics}
              delay: '0'
              value_type: FLOAT
              units: 'Bps'
              preprocessing:
                - {type: PROMETHEUS_PATTERN, parameters: ['drover_vm_network_transmit_bytes_total{vm="{#VM}"}', 'value', ''], error_handler: DISCARD_VALUE}
                - {type: CHANGE_PER_SECOND, parameters: ['']}

# SPDX-License-Identifier: Apache-2.0
# Prometheus alert rules for Drover's /metrics: docs/how-to/monitoring.md. All hosts export the same values, so `max without (instance)` yields one alert.
groups:
  - name: drover
    rules:
      - alert: DroverNoLeader
        expr: max without (instance) (drover_cluster_has_leader) == 0
        for: 1m
        annotations:
          summary: The cluster has had no leader for a minute
          description: The cluster has lost quorum, so no VM can fail over.
      - alert: DroverUnreachable
        expr: max without (instance) (up{job="drover"}) == 0
        for: 2m
        annotations:
          summary: No host of the cluster responds to Prometheus
      - alert: DroverHostDown
        expr: max without (instance) (drover_host_up) == 0
        for: 1m
        annotations:
          summary: "Host {{ $labels.host }} is not responding or offline"
      - alert: DroverNoFailureTolerated
        expr: max without (instance) (drover_cluster_failures_tolerated) == 0
        for: 5m
        annotations:
          summary: The cluster loses quorum if one more host fails
      - alert: DroverVmsNotProtected
        expr: max without (instance) (drover_cluster_ha) == 0
        for: 15m
        annotations:
          summary: Not all VMs would fail over after the loss of one host
          description: "'drover cluster status' lists the VMs and the reasons."
      - alert: DroverVmNotRunning
        expr: max without (instance) (drover_vm_state{state=~"failed|unowned|unknown|frozen"}) == 1
        for: 2m
        annotations:
          summary: "VM {{ $labels.vm }} should be running, but is {{ $labels.state }}"
      - alert: DroverNoWatchdog
        expr: max without (instance) (drover_host_watchdog_armed) == 0
        for: 15m
        annotations:
          summary: "Host {{ $labels.host }} has no watchdog"
          description: If the host becomes unreachable, its VMs wait until it is fenced.
      - alert: DroverPartSick
        expr: max without (instance) (drover_host_part_sick) > 0
        annotations:
          summary: "Host {{ $labels.host }}: {{ $labels.part }} is unhealthy ({{ $labels.kind }})"
          description: "'drover node health {{ $labels.host }}' shows the problem and the remedy."
      - alert: DroverStorageFull
        expr: max without (instance) (drover_storage_used_bytes) / max without (instance) (drover_storage_size_bytes) > 0.85
        for: 5m
        annotations:
          summary: "The storage of host {{ $labels.host }} is {{ $value | humanizePercentage }} full"
      - alert: DroverPoolFull
        expr: max without (instance) (drover_pool_used_bytes) / max without (instance) (drover_pool_size_bytes) > 0.85
        for: 5m
        annotations:
          summary: "Pool {{ $labels.pool }} is {{ $value | humanizePercentage }} full"
      - alert: DroverPoolUnreachable
        expr: count without (host) (max without (instance) (drover_pool_reachable) == 0)
        for: 1m
        annotations:
          summary: "Pool {{ $labels.pool }} is unreachable from {{ $value }} of the hosts"
      - alert: DroverStorageFullSoon
        expr: >
          predict_linear((max without (instance) (drover_storage_used_bytes))[6h:5m], 4 * 86400) > max without (instance) (drover_storage_size_bytes)
          and max without (instance) (drover_storage_used_bytes) / max without (instance) (drover_storage_size_bytes) > 0.5
        for: 1h
        annotations:
          summary: "At this rate the storage of host {{ $labels.host }} will be full within four days"
      - alert: DroverDiskLostBlocks
        expr: max without (instance) (drover_disk_lost_bytes) > 0
        annotations:
          summary: "Disk {{ $labels.disk }} has lost blocks"
      - alert: DroverBackupOld
        expr: time() - max without (instance) (drover_backup_last_success_timestamp_seconds) > 26 * 3600
        for: 5m
        annotations:
          summary: "The latest backup of VM {{ $labels.vm }} is {{ $value | humanizeDuration }} old"
      - alert: DroverCertificateExpires
        expr: max without (instance) (drover_certificate_expiry_timestamp_seconds) - time() < 14 * 86400
        for: 5m
        annotations:
          summary: "The web UI certificate of host {{ $labels.host }} expires in {{ $value | humanizeDuration }}"

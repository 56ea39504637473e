name: applied
memory: 256M
cpus: 2
kernel: /srv/vmlinuz
initrd: /srv/initrd.img
cmdline: root=/dev/vda console=ttyS0
cpu_model: x86-64-v2
cpu_weight: 50
cpu_quota: 100
cpu_affinity: 0-1
huge_pages: false
mergeable: false
prealloc: true
vsock_cid: 9
on_panic: pause
disks:
  - path: /srv/applied.img
    readonly: false
    direct: true
    format: raw
    serial: applied
    queues: 1
    iops: 100
    bandwidth: 5M
    boot: 0
  - path: /srv/applied.luks
    format: luks
    key_file: /srv/applied.key
  - path: /srv/applied.iso
    cdrom: true
  - path: /srv/applied.raw
    bus: scsi
    vendor: GOLDEN
    product: DISK
    wwn: "0x5000c50015ea71ad"
nics:
  - bridge: br1
    mac: 52:54:00:ab:cd:ef
    queues: 1
    mtu: 1400
    bandwidth: 1M
    any_mac: true
    boot: 0
    vhost: "on"
  - network: office
    mac: 52:54:00:ab:cd:f0
    acpi_slot: 19
ha: true
no_balance: true

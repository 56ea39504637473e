/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Every event message: ROW(number, name, kind, template).
 *
 * The template (event_template.h) may be reworded at any time, as only the API renders it. The number and the kind are
 * replicated state, and the name is part of the API: they never change, and a number is never reused. A new message
 * takes the next free number and may stand anywhere. If a command handler emits it, it needs a new cluster level.
 */
#ifndef DROVER_CONSENSUS_EVENTS_EVENT_CATALOG_H
#define DROVER_CONSENSUS_EVENTS_EVENT_CATALOG_H

/* clang-format off */
#define EVENT_CATALOG(ROW) \
    /* Cluster and settings */ \
    ROW(1, CLUSTER_CREATED, "cluster.created", "the cluster was created on host '{host}'") \
    ROW(2, JOIN_TOKEN_CREATED, "token.created", \
        "a join token was created, valid for one host and {duration_ms:minutes_up} minutes") \
    ROW(3, HOST_ADDED, "host.added", "{witness?witness|host} '{host}' ({address}) has joined the cluster") \
    ROW(4, SETTING_HEAL_AFTER, "cluster.changed", \
        "replicas on an offline host are now rebuilt on another host after {count} min") \
    ROW(5, SETTING_FILL_UNLIMITED, "cluster.changed", "the resync bandwidth limit was removed") \
    ROW(6, SETTING_FILL_LIMIT, "cluster.changed", \
        "the resync bandwidth is now limited to {bytes:mib} MiB/s per host") \
    ROW(960, SETTING_ENCRYPT_REPLICATION, "cluster.changed", \
        "encryption of replication traffic is being turned {enabled?on|off}") \
    ROW(961, REPLICATION_ENCRYPTED, "replication.encrypted", "all hosts now encrypt their replication traffic") \
    ROW(962, HOST_IPSEC_FAILED, "host.encryption_failed", "host '{host}' cannot encrypt replication traffic: {reason}") \
    ROW(963, HOST_IPSEC_WORKS, "host.encryption_works", "replication encryption no longer fails on host '{host}'") \
    ROW(7, SETTING_DISK_PROMISE, "cluster.changed", "the disks on a host may now total {percent} % of its storage") \
    ROW(8, SETTING_SNAPSHOTS_OFF, "cluster.changed", "automatic snapshots are now off") \
    ROW(9, SETTING_SNAPSHOTS_NIGHTLY, "cluster.changed", "automatic snapshots are now taken nightly") \
    ROW(10, SETTING_SNAPSHOTS_HOURLY, "cluster.changed", "automatic snapshots are now taken hourly") \
    ROW(11, SETTING_BACKUP_TIME, "cluster.changed", "backups now start at {minute:clock}") \
    ROW(12, SETTING_RETENTION, "cluster.changed", \
        "backup retention now keeps the last backup of each of {count} {unit}") \
    ROW(13, SETTING_IMPORT_COPIES, "cluster.changed", "imports now copy up to {count} VMs at once") \
    ROW(14, SETTING_RDMA, "cluster.changed", "unencrypted live migration over RDMA is now {enabled?allowed|disabled}") \
    ROW(930, SETTING_MIGRATION_TRANSPORT, "cluster.changed", \
        "migrations now use {rdma?RDMA where it is allowed|TCP} by default") \
    ROW(931, SETTING_MIGRATION_DOWNTIME, "cluster.changed", \
        "the default downtime limit of migrations is now {duration_ms} ms") \
    ROW(932, SETTING_MIGRATION_POSTCOPY, "cluster.changed", \
        "by default, migrations now {postcopy?use post-copy if they cannot meet their limits|never use post-copy}") \
    ROW(15, SETTING_STRICT, "cluster.changed", \
        "strict admission is now {enabled?on: a VM starts only with capacity for its failover|off: a VM starts even " \
        "without capacity for its failover}") \
    ROW(16, SETTING_TWO_FACTOR, "cluster.changed", \
        "two-factor authentication is now {enabled?required: users without it set it up at their next " \
        "login|optional}") \
    ROW(17, CLUSTER_LEVEL_RAISED, "cluster.updated", \
        "all hosts are updated: the features of this release are enabled, and older releases can no longer join") \
    ROW(18, SETTING_BALANCE_SUGGEST, "cluster.changed", \
        "load balancing now fills new hosts at night, and migrates VMs for their load only on request") \
    ROW(19, SETTING_BALANCE_OFF, "cluster.changed", "load balancing is now off: no VM leaves a failing or overloaded host") \
    ROW(20, SETTING_BALANCE_ON, "cluster.changed", \
        "load balancing now fills new hosts at night, and migrates VMs off busy hosts automatically") \
    ROW(650, SETTING_BALANCE_AUTO, "cluster.changed", \
        "load balancing is set to auto: VMs leave overloaded hosts, and new hosts are filled at night") \
    ROW(651, NEW_DEFAULTS, "cluster.new_defaults", \
        "from now on VMs leave overloaded and failing hosts by live migration. To turn that off, run " \
        "'drover cluster balance --mode suggest' and 'drover cluster set failing-hosts warn'") \
    ROW(652, HOST_OVERLOADED, "host.overloaded", "host '{host}' is overloaded: {reason}") \
    ROW(21, BALANCE_BEGUN, "balance.begun", \
        "load balancing has started: VMs and disks migrate until the hosts are evenly loaded") \
    ROW(22, BALANCE_ENDED, "balance.ended", "the requested load balancing has ended") \
    ROW(23, HOST_FILLED, "host.filled", "load balancing has finished filling the new host '{host}'") \
    ROW(24, SELFTEST_BEGUN, "selftest.begun", "the self-test has started") \
    ROW(25, SELFTEST_PASSED, "selftest.ended", "the self-test has passed") \
    ROW(26, SELFTEST_CANCELLED, "selftest.ended", "the self-test was cancelled") \
    ROW(27, SELFTEST_FAILED, "selftest.ended", "the self-test has failed: see 'drover cluster selftest --status'") \
    ROW(28, SELFTEST_INCOMPLETE, "selftest.ended", \
        "the self-test is incomplete: see 'drover cluster selftest --status'") \
    ROW(29, LEADER_ELECTED, "leader.elected", "host '{host}' is the cluster leader") \
    ROW(30, LEVEL_WAIT_BEGUN, "cluster.all_new", \
        "all hosts run the new release: its features are enabled in one day, after which a downgrade is not " \
        "possible. 'drover cluster update --finish' enables them now") \
    ROW(31, LEVEL_WAIT_CONTINUES, "cluster.all_new", \
        "the features of the new release are enabled one day after all hosts were updated") \
    ROW(32, LEVEL_WAIT_BROKEN, "cluster.mixed", "a host runs the older release again") \
    ROW(33, LEVEL_WAIT_ENDED, "cluster.finish", \
        "the features of the new release are enabled as soon as all hosts run it, after which a downgrade is not " \
        "possible") \
    ROW(34, HA_AVAILABLE, "cluster.ha", "HA is active: the VMs of any one host can fail over") \
    ROW(35, HA_LOST, "cluster.ha_lost", "HA is inactive: {reason}") \
    ROW(480, QUORUM_LOST, "quorum.lost", \
        "quorum was lost{rebooted? at this time or earlier: host '{host}' booted after a reset, and found no leader|" \
        "{total?: host '{host}' reached {count} of {total} hosts{names?, and not {names*{}|, }}|: droverd stopped " \
        "on host '{host}', and no leader was left to record it}}") \
    ROW(481, QUORUM_RESTORED, "quorum.restored", \
        "quorum was restored after {rebooted?at least }{duration_ms:seconds_up} s") \
    /* Users and access */ \
    ROW(36, USER_ADDED, "user.added", "user '{user}' was added {role?with the role {role}|without a role}") \
    ROW(37, USER_ROLE_SET, "user.changed", "user '{user}' now has {role?the role {role}|no role}") \
    ROW(38, USER_PASSWORD_SET, "user.changed", "the password of user '{user}' was changed") \
    ROW(39, USER_REMOVED, "user.removed", "user '{user}' was removed") \
    ROW(40, USER_RECOVERY_CODE_USED, "user.changed", "user '{user}' used a recovery code; {count} remaining") \
    ROW(41, USER_TWO_FACTOR_SET, "user.changed", \
        "two-factor authentication was {enabled?enabled|disabled} for user '{user}'") \
    ROW(42, USER_GROUPS_SET, "user.changed", \
        "user '{user}' is now in {names?{names=1?the group|the groups} {names*'{}'|, }|no group}") \
    ROW(43, API_TOKEN_ADDED, "token.added", \
        "API token '{token}' was created {role?with the role {role}|without a role}") \
    ROW(44, API_TOKEN_REMOVED, "token.removed", "API token '{token}' was revoked") \
    ROW(1060, API_TOKEN_EXPIRES, "token.expiring", \
        "API token '{token}' expires on {unix_ms:date}: give its clients a new token, and revoke this one") \
    ROW(45, ROLE_BINDING_ADDED, "right.added", \
        "{user?user '{user}'|{group?group '{group}'|token '{token}'}} was granted the role {role} for VMs with the " \
        "tag '{tag}'") \
    ROW(46, ROLE_BINDING_REMOVED, "right.removed", \
        "the permission of {user?user '{user}'|{group?group '{group}'|token '{token}'}} for VMs with the tag " \
        "'{tag}' was removed") \
    ROW(760, VM_ROLE_BINDING_ADDED, "right.added", \
        "{user?user '{user}'|{group?group '{group}'|token '{token}'}} was granted the role {role} for VM '{vm}'") \
    ROW(761, VM_ROLE_BINDING_REMOVED, "right.removed", \
        "the permission of {user?user '{user}'|{group?group '{group}'|token '{token}'}} for VM '{vm}' was removed") \
    ROW(762, AUDIT_REQUEST, "audit.request", "API request: {reason}") \
    ROW(763, AUDIT_LOGIN, "audit.login", "user '{user}' logged in{host? on host '{host}'}") \
    ROW(47, DIRECTORY_GROUP_JOINED, "user.changed", "LDAP user '{user}' has joined the group '{group:200}'") \
    ROW(48, DIRECTORY_GROUP_LEFT, "user.changed", "LDAP user '{user}' has left the group '{group:200}'") \
    ROW(49, DIRECTORY_USER_REMOVED, "user.removed", \
        "user '{user}' was removed: the LDAP directory no longer grants access") \
    ROW(50, DIRECTORY_USER_ADDED, "user.added", \
        "LDAP user '{user}' was added with {role?the role {role}|permissions for specific VMs}") \
    ROW(51, DIRECTORY_USER_ROLE_SET, "user.changed", \
        "LDAP user '{user}' now has {role?the role {role}|permissions for specific VMs}") \
    ROW(52, DIRECTORY_GROUP_ROLE_SET, "directory.set", \
        "LDAP group '{group:200}' now has {role?the role {role}|no role}") \
    ROW(53, DIRECTORY_REMOVED, "directory.set", "LDAP login was disabled") \
    ROW(54, DIRECTORY_SET, "directory.set", "LDAP login now uses {location}{more? and other servers}") \
    ROW(55, DIRECTORY_UNREACHABLE, "directory.away", \
        "the LDAP directory is unreachable, so only local users can log in: {reason}") \
    ROW(56, DIRECTORY_REACHABLE, "directory.back", "the LDAP directory is reachable again") \
    ROW(57, CONSOLE_OPENED, "vm.console", "the console of VM '{vm:63}' was opened") \
    ROW(58, SCREEN_OPENED, "vm.screen", "the screen of VM '{vm:63}' was opened") \
    ROW(59, BACKUP_FILES_READ, "backup.files", "files of VM '{vm:63}' were read from a backup") \
    /* Hosts */ \
    ROW(60, HOST_FIRST_UP, "host.up", \
        "host '{host}' is online for the first time: {cpus} CPUs, {bytes:size} for VMs{watchdog_ms?|, no watchdog}") \
    ROW(61, HOST_UP_AFTER_SHUTDOWN, "host.up", \
        "host '{host}' is back online{rebooted? after a reboot|: it was not shut down}") \
    ROW(62, HOST_UP_AFTER_DEATH, "host.up", "host '{host}' is back online{rebooted? after a reset| without a reset}") \
    ROW(63, HOST_REBOOTED, "host.rebooted", "host '{host}' was {cause=reboot?rebooted|reset} and is back online") \
    ROW(64, HOST_AGENT_RESTARTED, "host.agent_restarted", "droverd was restarted on host '{host}'") \
    ROW(65, VM_DOWN_WITH_HOST, "vm.down", "VM '{vm}' went down with host '{host}'{restarts? and restarts there}") \
    ROW(66, HOST_ADDRESS_TAKEN, "host.address", \
        "host '{host}' reports the address {address}, which belongs to host '{peer}': it keeps the address " \
        "{previous}") \
    ROW(67, HOST_ADDRESS_CHANGED, "host.address", "the address of host '{host}' changed from {previous} to {address}") \
    ROW(68, HOST_DEAD, "host.dead", "host '{host}' is offline (fenced): {reason}") \
    ROW(69, HOST_DRAINING, "host.draining", "host '{host}' is entering maintenance mode: its VMs migrate away") \
    ROW(70, HOST_UNDRAINED, "host.undrained", "host '{host}' has left maintenance mode") \
    ROW(71, VM_RELEASED, "vm.released", "VM '{vm}' was released from the offline host '{host}' and is stopped") \
    ROW(72, HOST_REMOVED, "host.removed", "host '{host}' was removed from the cluster") \
    ROW(73, HOST_SUSPECT, "host.suspect", "host '{host}' has not responded for {duration_ms:seconds_rounded} s") \
    ROW(74, HOST_HEARD, "host.heard", "host '{host}' is responding again") \
    ROW(75, HOST_UNPROVABLE, "host.unprovable", \
        "host '{host}' is not responding and cannot be fenced: it has no armed watchdog, and " \
        "{fence_agent_tested?its fence agent has not confirmed that it is off|no tested fence agent}. Its VMs wait " \
        "until it is back; if it is powered off, confirm it ('drover node fence {host} --confirm-off')") \
    ROW(76, HOST_FENCED, "host.fenced", \
        "host '{host}' is being powered off by its fence agent: its lease has expired, it has no armed watchdog, " \
        "and VMs are waiting to fail over") \
    ROW(921, HOST_FENCED_FOR_LATE_WRITES, "host.fenced", \
        "host '{host}' is being powered off by its fence agent: it may still write to the storage of VMs that are " \
        "waiting to fail over") \
    ROW(77, HOST_POWER_UNKNOWN, "host.power_unknown", \
        "the fence agent of the unresponsive host '{host}' does not report its power state: {reason}") \
    ROW(78, HOST_PATH_LOST, "host.path_lost", \
        "host '{host}' cannot reach '{peer}' at {address}, and uses {fallback} instead: check NICs, cables and the " \
        "switch") \
    ROW(79, HOST_PATH_BACK, "host.path_back", "host '{host}' can reach '{peer}' at {address} again") \
    ROW(80, HOST_STAYS, "host.stays", "the shutdown of host '{host}' was cancelled") \
    ROW(1000, TASK_BEGUN, "task.begun", "task {task} has begun{vm? for VM '{vm}'}{host? for host '{host}'}")           \
    ROW(1001, TASK_FAILED, "task.failed", "task {task} has failed: {reason}")                                          \
    ROW(1002, TASK_CANCELLED, "task.cancelled", "task {task} was cancelled{reason?: {reason}}")                        \
    ROW(1120, HOST_NOT_BOOTED, "host.not_booted", \
        "host '{host}' has not booted since the cluster was shut down, so VMs start without it: power it on") \
    ROW(81, HOST_LEAVING_MIGRATES, "host.leaving", "host '{host}' is shutting down: its VMs migrate away") \
    ROW(82, HOST_LEAVING_STOPS, "host.leaving", "host '{host}' is shutting down: its remaining VMs are shut down") \
    ROW(83, HOST_LEAVING_KILLS, "host.leaving", "host '{host}' is shutting down: its remaining VMs are powered off") \
    ROW(84, HOST_LEFT, "host.left", "host '{host}' has no VMs left and shuts down") \
    ROW(85, FENCE_AGENT_REMOVED, "host.power_set", "the fence agent of host '{host}' was removed") \
    ROW(86, FENCE_AGENT_SET, "host.power_set", \
        "the fence agent of host '{host}' was set to {fence_agent}: it is used after a successful test") \
    ROW(87, FENCE_AGENT_VERIFIED, "host.power_proven", "the fence agent of host '{host}' passed its test: {reason}") \
    ROW(88, FENCE_AGENT_WRONG, "host.power_wrong", \
        "the fence agent of host '{host}' controls another machine and is disabled: {reason}") \
    ROW(89, FENCE_AGENT_CONTRADICTED, "host.power_wrong", \
        "the fence agent of host '{host}' controls another machine and is disabled: it reported the running host as " \
        "powered off") \
    ROW(90, FENCE_AGENT_HARDWARE_CHANGED, "host.power_wrong", \
        "the mainboard or NICs of host '{host}' have changed, so its fence agent may control another machine: it is " \
        "disabled until it is tested again ('drover node fence-agent {host} --test')") \
    ROW(274, HOST_STALLED, "host.stalled", "{reason}") \
    ROW(275, HOST_STALL_ENDED, "host.stall_ended", "host '{host}' is no longer stalled") \
    /* Monitoring */ \
    ROW(91, HOST_PART_FAILING, "host.sick", \
        "host '{host}': {part} {reason}: {advice?{advice}|see 'drover node health'}") \
    ROW(92, HOST_PART_RECOVERED, "host.well", \
        "host '{host}': an alert has cleared, because the component has recovered or was removed. It was: {part} " \
        "{reason}") \
    ROW(452, HOST_GRADED, "host.graded", "host '{host}' is graded {action}: {reason}") \
    ROW(453, HOST_HEALTHY, "host.healthy", "host '{host}' is graded healthy") \
    ROW(454, HOST_GRADE_ACKNOWLEDGED, "host.grade_acknowledged", \
        "the faults of host '{host}' are acknowledged: they no longer count for its grade") \
    ROW(1015, HOST_GRADE_UNACKNOWLEDGED, "host.grade_unacknowledged", \
        "the faults of host '{host}' count for its grade again") \
    ROW(455, HOST_GRADE_CLEARED, "host.grade_cleared", \
        "the faults of host '{host}' are cleared: it checks its hardware again") \
    ROW(456, HOST_EVACUATING, "host.evacuating", "host '{host}' is being evacuated: {reason}") \
    ROW(457, HOST_EVACUATED, "host.evacuated", \
        "host '{host}' is evacuated: after its repair, run 'drover node health {host} --clear'") \
    ROW(458, HOST_EVACUATION_STUCK, "host.evacuation_stuck", "cannot evacuate host '{host}': {reason}") \
    ROW(459, HOST_UPLINK_DOWN, "host.uplink_down", \
        "bridge {device} of host '{host}' has lost its uplink {part}: check the NIC, the cable and the switch") \
    ROW(460, HOST_UPLINK_UP, "host.uplink_up", "bridge {device} of host '{host}' has its uplink {part} again") \
    ROW(1230, NETWORK_ADDED, "network.added", \
        "network '{network}' was added: {device?bridge {device}|default bridge}{vlan?, VLAN {vlan}}" \
        "{enabled?, open to operators}") \
    ROW(1231, NETWORK_CHANGED, "network.changed", \
        "network '{network}'{previous? (formerly '{previous}')} was changed: " \
        "{device?bridge {device}|default bridge}{vlan?, VLAN {vlan}}{enabled?, open to operators}") \
    ROW(1232, NETWORK_REMOVED, "network.removed", "network '{network}' was removed") \
    ROW(1233, NETWORK_UNREACHABLE, "network.unreachable", \
        "host '{host}' does not reach {peer?host '{peer}'|any other host} on network '{network}': check that " \
        "{peer?the links between their switches carry|the switch port of {part} carries} " \
        "{vlan?VLAN {vlan}, tagged|it untagged}") \
    ROW(1234, NETWORK_REACHABLE, "network.reachable", "host '{host}' is connected to network '{network}' again") \
    ROW(310, UPS_ADDED, "ups.added", "UPS '{device}' ({address}) was added") \
    ROW(311, UPS_CHANGED, "ups.changed", "the settings of UPS '{device}' were changed") \
    ROW(312, UPS_REMOVED, "ups.removed", "UPS '{device}' was removed") \
    ROW(313, UPS_ON_BATTERY, "ups.on_battery", \
        "UPS '{device}' is on battery{percent?, charged to {percent} %}{duration_ms?, with about " \
        "{duration_ms:minutes_up} min left}") \
    ROW(314, UPS_LOW, "ups.low", \
        "UPS '{device}' {reason?was on battery and cannot be read|is running out of battery}: " \
        "{cause=cluster?all VMs are shut down}{cause=hosts?VMs leave the hosts that it feeds}" \
        "{cause=none?its hosts have another UPS, so their VMs keep running}") \
    ROW(315, UPS_ON_MAINS, "ups.on_mains", \
        "UPS '{device}' {reason?still cannot be read, and is assumed to be on mains power|is on mains power " \
        "again}{restarts?: its hosts return to service}") \
    ROW(316, UPS_UNREACHABLE, "ups.unreachable", \
        "no host can read UPS '{device}', so a power failure would go unnoticed: {reason}") \
    ROW(317, UPS_REACHABLE, "ups.reachable", "UPS '{device}' can be read again") \
    ROW(318, UPS_BATTERY_WORN, "ups.battery_worn", "UPS '{device}' reports a worn battery: replace the battery") \
    ROW(319, UPS_BATTERY_GOOD, "ups.battery_good", "UPS '{device}' no longer reports a worn battery") \
    ROW(320, UPS_FAULT, "ups.fault", "UPS '{device}' {reason}, so it may not bridge an outage: check the UPS") \
    ROW(321, UPS_FAULT_CLEARED, "ups.fault_cleared", "UPS '{device}' no longer reports a fault") \
    ROW(461, SETTING_FAILING_EVACUATE, "cluster.changed", \
        "VMs now migrate off failing hosts and off hosts with a lost uplink") \
    ROW(462, SETTING_FAILING_AVOID, "cluster.changed", \
        "failing hosts are now the last choice for VMs, but keep their VMs") \
    ROW(463, SETTING_FAILING_WARN, "cluster.changed", "failing hosts now only raise alerts") \
    ROW(93, HOST_CERTIFICATE_EXPIRES, "host.certificate_ends", \
        "the web UI certificate of host '{host}' expires on {unix_ms:date}: replace it with 'drover web " \
        "certificate' on that host") \
    ROW(94, HOST_CERTIFICATE_EXPIRED, "host.certificate_ends", \
        "the web UI certificate of host '{host}' expired on {unix_ms:date}, and browsers reject it: replace it with " \
        "'drover web certificate' on that host") \
    ROW(95, HOST_CERTIFICATE_RENEWED, "host.certificate_lasts", \
        "the web UI certificate of host '{host}' is valid until {unix_ms:date}") \
    ROW(1010, HOST_ACME_ISSUED, "host.acme_issued", \
        "host '{host}' has a new web UI certificate for {address} by ACME, valid until {unix_ms:date}") \
    ROW(1011, HOST_ACME_FAILED, "host.acme_failed", \
        "host '{host}' cannot renew its web UI certificate, which is valid until {unix_ms:date}: {reason}") \
    ROW(1012, HOST_ACME_OFF, "host.acme_off", "host '{host}' no longer renews its web UI certificate by ACME") \
    ROW(96, HOST_CLOCK_WRONG, "host.clock_wrong", \
        "the clock of host '{host}' is {count} {unit} {ahead?fast|slow}: check it with 'timedatectl', and enable " \
        "NTP with 'timedatectl set-ntp true'") \
    ROW(97, HOST_CLOCK_RIGHT, "host.clock_right", "the clock of host '{host}' is correct again") \
    ROW(98, HOST_MTU_BROKEN, "host.packets_cut", \
        "packets of {bytes} bytes from host '{host}' no longer reach '{peer:63}'{more? and {more} more}, but small " \
        "packets do: compare the MTU of NICs, bridges ('ip link') and switches") \
    ROW(99, HOST_MTU_RESTORED, "host.packets_whole", \
        "full-size packets from host '{host}' reach the other hosts again") \
    ROW(100, NOTIFY_SET, "notify.set", \
        "{mail_to?alerts are sent to {mail_to:200}{webhook? and a webhook}|{webhook?alerts are sent to a " \
        "webhook|alerts are no longer sent}}{syslog?; events and logins are sent to {syslog}}") \
    ROW(101, NOTIFY_MAIL_SENT, "notify.mail", "{count} {count=1?event was|events were} sent by mail") \
    ROW(102, NOTIFY_WEBHOOK_SENT, "notify.webhook", "{count} {count=1?event was|events were} sent to the webhook") \
    ROW(103, NOTIFY_FAILED, "notify.failed", \
        "cannot send alerts to {channel=mail?the mail server|the webhook}, retrying: {reason:240}") \
    /* VMs */ \
    ROW(104, VM_CREATED, "vm.created", "VM '{vm}' was created{action=stop?| and is starting}") \
    ROW(105, VM_BALLOON_SET, "vm.balloon", "the memory of VM '{vm}' was set to {bytes:size}") \
    ROW(106, VM_WANTED, "vm.wanted", \
        "a {action=start?start}{action=stop?shutdown}{action=pause?pause}{action=kill?power-off} of VM '{vm}' was " \
        "requested") \
    ROW(107, VM_DELETED_TO_BIN, "vm.deleted", \
        "VM '{vm}' was deleted{with_disks? with its disks|; its disks were kept}: 'drover vm undelete {vm}' " \
        "restores it within a week") \
    ROW(108, VM_DELETED, "vm.deleted", "VM '{vm}' was deleted{with_disks? with its disks|; its disks were kept}") \
    ROW(109, VM_ASSIGNED, "vm.assigned", "VM '{vm}' is starting on host '{host}'{reason?: {reason}}") \
    ROW(110, VM_STARTED, "vm.started", "VM '{vm}' is running on host '{host}'") \
    ROW(111, VM_UNRESPONSIVE, "vm.silent", \
        "VM '{vm}' was not ready five minutes after its start: later VMs start without waiting for it") \
    ROW(112, VM_STOPPED, "vm.stopped", "VM '{vm}' has stopped on host '{host}'{reason?: {reason}}") \
    ROW(113, VM_PROBLEM, "vm.problem", "VM '{vm}': {reason}") \
    ROW(114, VM_PANICKED, "vm.panicked", \
        "the guest kernel of VM '{vm}' has crashed on host '{host}': {action=reset?the VM is " \
        "reset|{action=pause?the VM is paused for inspection|{action=ignore?no action is taken|the VM is stopped, " \
        "and restarted if its desired state is running}}}") \
    ROW(276, VM_RESET_BY_WATCHDOG, "vm.hang_reset", \
        "VM '{vm}' was reset on host '{host}': its guest had not fed its watchdog for {count} s. " \
        "'drover vm set {vm} --watchdog off --restart' turns this off") \
    ROW(277, VM_RESET_BY_HEARTBEAT, "vm.hang_reset", \
        "VM '{vm}' was reset on host '{host}': no reply from its guest agent and no I/O for {count} s. 'drover vm " \
        "set {vm} --heartbeat 0 --restart' turns this off") \
    ROW(278, VM_HUNG, "vm.hung", \
        "VM '{vm}' hangs again after {count} resets within an hour, and is left as it is until that hour is over: " \
        "examine it with 'drover vm console', or run 'drover vm reset {vm}'") \
    ROW(279, VM_HANG_ENDED, "vm.hang_ended", "VM '{vm}' no longer hangs") \
    ROW(115, VM_WAITING, "vm.waiting", "VM '{vm}' is waiting for a host: {reason:200}") \
    ROW(116, VM_FROZEN, "vm.frozen", "VM '{vm}' is frozen: its host has lost its lease") \
    ROW(117, VM_FROZEN_ON_FORMER_HOST, "vm.frozen", \
        "VM '{vm}' was frozen on its former host, which had no lease, and now runs on another host") \
    ROW(118, VM_THAWED, "vm.thawed", "VM '{vm}' has resumed: its host has renewed its lease") \
    ROW(119, VM_NOTICE, "vm.notice", "VM '{vm}': {reason}") \
    ROW(120, VM_STORAGE_STALLED, "vm.storage_trouble", "VM '{vm}': {reason}") \
    ROW(121, VM_STORAGE_RECOVERED, "vm.storage_well", "VM '{vm}': its disks are working again") \
    ROW(122, VM_CHANGED, "vm.changed", \
        "the specification of VM '{vm}' was changed{changes?: }{changes*{field=boot_order?boot " \
        "order|{field=next_boot_order?boot order from its next start|{field=nics?NICs|{field}}}}{from? from {from} " \
        "to {to}}|; }") \
    ROW(1040, VM_CHANGE_REQUESTED, "vm.change_requested", \
        "VM '{vm}' restarts with a changed specification{changes?: }{changes*{field=boot_order?boot " \
        "order|{field=nics?NICs|{field}}}{from? from {from} to {to}}|; }") \
    ROW(1041, VM_ADAPTED, "vm.adapted", \
        "VM '{vm}' has lost settings that name a removed host, or an address or device in use: " \
        "{changes*{field=nics?NICs|{field}}{from? from {from} to {to}}|; }") \
    ROW(1042, VM_DEVICE_WITHDRAWN, "vm.device_withdrawn", \
        "device {device:120} was not added to VM '{vm}': {reason?{reason}|its host failed before checking it}") \
    ROW(1043, HOST_REMOVED_IS_NAMED, "host.still_named", \
        "the removed host '{host}' remains in the host rules or USB devices of these VMs: {names*{}|, }{more? and " \
        "{more} more}") \
    ROW(123, VM_START_FAILED, "vm.unable", \
        "VM '{vm}' could not be started: {host?host '{host}': }{reason?{reason}|no reason was reported}") \
    ROW(124, VM_RENAMED, "vm.renamed", "VM '{vm}' was renamed from {previous}") \
    ROW(125, VM_RESTART_WANTED, "vm.wanted", "a {action=reset?reset|reboot} of VM '{vm}' was requested") \
    ROW(126, VM_SPEC_KEPT, "vm.problem", "the specification of VM '{vm}' was not changed: {reason}") \
    ROW(1260, VM_ROLLBACK_WANTED, "vm.wanted", "a rollback of VM '{vm}' to snapshot '{snapshot}' was requested") \
    ROW(1261, VM_RESTORE_WANTED, "vm.wanted", "a restore of VM '{vm}' from a backup was requested") \
    ROW(1020, VM_FELL_BACK, "vm.reverted", "{reason}") \
    ROW(127, VM_ROLLBACK_FAILED, "vm.problem", \
        "the rollback of VM '{vm}' failed, and the VM starts unchanged: {reason}") \
    /* USB */ \
    ROW(128, VM_USB_LOST, "vm.usb_lost", \
        "VM '{vm}' has lost its USB device {device}: it was unplugged, or host '{host}' is offline") \
    ROW(129, VM_USB_ATTACHED, "vm.usb_there", "USB device {device} is attached to VM '{vm}'") \
    /* Failover */ \
    ROW(130, VM_TAKEN, "vm.taken", "VM '{vm}' can fail over: it is no longer running on host '{host}'") \
    ROW(131, VM_LOST, "vm.lost", "VM '{vm}' is down with host '{host}': HA is disabled for it") \
    ROW(920, VM_AWAITS_POWER_OFF, "vm.lost", \
        "VM '{vm}' cannot fail over until host '{host}' is confirmed off: that host may still write to its storage") \
    ROW(132, MIGRATION_BOTH_HOSTS_LOST, "migration.aborted", \
        "the migration of VM '{vm}' was aborted: its source host failed, and it is not running on the target") \
    ROW(133, MIGRATION_SOURCE_DEAD, "migration.source_dead", \
        "the migration of VM '{vm}' has lost its source: host '{host}' {cause=dead?is offline}{cause=reset?was " \
        "reset}{cause=vmm_lost?has lost its VMM}; the {target_lost?source|target} decides the outcome") \
    ROW(134, MIGRATION_TARGET_DEAD, "migration.target_dead", \
        "the migration of VM '{vm}' has lost its target: host '{host}' {cause=dead?is offline}{cause=reset?was " \
        "reset}{cause=vmm_lost?has lost its VMM}; the source decides the outcome") \
    /* Live migration */ \
    ROW(135, MIGRATION_BEGUN, "migration.begun", \
        "VM '{vm}' is {task=predict?being measured to predict its migration|migrating} from host '{source}' to host " \
        "'{target}'{rdma?, over RDMA (not encrypted) if both support it}") \
    ROW(136, MIGRATION_NOTICE, "migration.notice", \
        "VM '{vm}' is migrating {reason?{reason:200}|over TCP: the target does not support RDMA} (host '{host}')") \
    ROW(137, MIGRATION_READY, "migration.ready", "host '{host}' is ready to receive VM '{vm}'") \
    ROW(933, MIGRATION_REROUTED, "migration.notice", \
        "the migration of VM '{vm}' starts over on another network: host '{target}' stopped responding at {address}") \
    ROW(138, MIGRATION_CANCEL_WANTED, "migration.cancel", "the migration of VM '{vm}' is being cancelled") \
    ROW(139, MIGRATION_DONE, "migration.done", \
        "VM '{vm}' migrated from host '{source}' to host '{target}'{address? ({address})} in {duration_ms} ms, with a " \
        "downtime of {downtime_us:ms_rounded} ms{percent? after throttling by up to {percent} %}" \
        "{rdma?, over RDMA: this migration was not encrypted|" \
        "{source_encryption=vmm?, encrypted by the VMM {target_encryption=vmm?on both sides|at its " \
        "source{target_encryption? and by {target_encryption=kernel?the kernel|a relay} at its target}}}" \
        "{source_encryption=kernel?, encrypted by the kernel {target_encryption=kernel?on both sides|at its " \
        "source{target_encryption? and by {target_encryption=vmm?the VMM|a relay} at its target}}}" \
        "{source_encryption=relay?, encrypted by a relay {target_encryption=relay?on both sides|at its " \
        "source{target_encryption? and by {target_encryption=vmm?the VMM|the kernel} at its target}}}" \
        "{source_encryption?|{target_encryption?, encrypted by {target_encryption=vmm?the " \
        "VMM|{target_encryption=kernel?the kernel|a relay}} at its target}}}" \
        "{postcopy?; post-copy transfers the remaining memory, if any}") \
    ROW(450, MIGRATION_AUTOMATIC, "migration.automatic", \
        "the cluster migrates VM '{vm}' from host '{source}' to host '{target}': {reason}") \
    ROW(870, MIGRATION_PENDING, "migration.pending", \
        "VM '{vm}' migrates to host '{target}' once its replicas have moved there from host '{peer}'") \
    ROW(871, MIGRATION_AUTOMATIC_PENDING, "migration.automatic", \
        "the cluster migrates VM '{vm}' from host '{source}' to host '{target}', after moving its replicas there from " \
        "host '{peer}': {reason}") \
    ROW(873, MIGRATION_PENDING_ABORTED, "migration.aborted", \
        "VM '{vm}' was not migrated to host '{target}': {reason?{reason}|the migration was cancelled}") \
    ROW(872, HOST_DRAINING_REPLICAS, "host.draining", \
        "host '{host}' is entering maintenance mode: its VMs migrate and its replicas move to other hosts") \
    ROW(451, MIGRATION_GAVE_UP, "migration.gave_up", \
        "VM '{vm}' cannot leave host '{source}': its live migration failed {count} times. Migrate it with a longer " \
        "--max-downtime, stop it, or run 'drover node drain {source}' to retry") \
    ROW(940, CONTAINER_MIGRATION_BEGUN, "migration.begun", \
        "container '{vm}' is migrating from host '{source}' to host '{target}', which restarts it") \
    ROW(941, CONTAINER_MIGRATION_DONE, "migration.done", \
        "container '{vm}' migrated by restart from host '{source}' to host '{target}', with a downtime of " \
        "{downtime_us:ms_rounded} ms") \
    ROW(942, CONTAINER_MIGRATION_GAVE_UP, "migration.gave_up", \
        "container '{vm}' cannot leave host '{source}': its migration failed {count} times. Stop it, or run 'drover " \
        "node drain {source}' to retry") \
    ROW(140, MIGRATION_ABORTED, "migration.aborted", \
        "VM '{vm}' was not migrated and {restarts?restarts|stays} on host '{source}'{reason?: {reason}}") \
    ROW(141, MIGRATION_TARGET_UNABLE, "migration.aborted", \
        "VM '{vm}' was not migrated and {restarts?restarts|stays} on host '{source}': {target?host '{target}': " \
        "}{reason?{reason}|no reason was reported}") \
    ROW(142, POSTCOPY_SOURCE_LOST, "migration.source_lost", \
        "host '{source}', which still held memory of VM '{vm}', {cause=dead?is offline}{cause=reset?was " \
        "reset}{cause=vmm_lost?has lost its VMM}: the VM restarts unless post-copy had completed") \
    ROW(143, POSTCOPY_FAILED, "migration.lost", \
        "VM '{vm}' ended before post-copy from host {source?'{source}'|{source_id}} had completed, and restarts if " \
        "its desired state is running{reason?: {reason}}") \
    ROW(144, POSTCOPY_COMPLETE, "migration.complete", \
        "post-copy of VM '{vm}' from host {source?'{source}'|{source_id}} {cause=unneeded?was not needed|is complete}") \
    /* Storage */ \
    ROW(145, DISK_CREATED_SINGLE, "disk.created", \
        "disk '{disk}' of {bytes:size} was created on host '{host}'{degraded? only: no other host can store it now}") \
    ROW(146, DISK_CREATED, "disk.created", "disk '{disk}' of {bytes:size} was created on hosts '{host}' and '{peer}'") \
    ROW(1285, DISK_CREATED_IN_POOL, "disk.created", "disk '{disk}' of {bytes:size} was created in pool '{pool}'") \
    ROW(1286, DISK_FENCED, "disk.fenced", \
        "pool '{pool}' now rejects old writes to disk '{disk}'{host? from host '{host}'}") \
    ROW(1287, DISK_JOB_FAILED, "disk.job_failed", "host '{host}' cannot prepare disk '{disk}', and keeps trying: {reason}") \
    ROW(1288, POOL_UNREACHABLE, "pool.unreachable", "host '{host}' cannot reach pool '{pool}': {reason}") \
    ROW(1289, POOL_REACHABLE, "pool.reachable", "host '{host}' can reach pool '{pool}' again") \
    ROW(1290, POOL_EXHAUSTED, "pool.exhausted", "pool '{pool}' is full, and its VMs are paused: free space on its server") \
    ROW(1291, POOL_WRITABLE, "pool.writable", "pool '{pool}' accepts writes again") \
    ROW(147, DISK_DELETED_TO_BIN, "disk.deleted", \
        "disk '{disk}' was deleted: 'drover disk undelete {disk}' restores it within a week") \
    ROW(148, DISK_DELETED, "disk.deleted", "disk '{disk}' was deleted") \
    ROW(149, DISK_GROWN, "disk.grown", "disk '{disk}' was resized from {previous_bytes:size} to {bytes:size}") \
    ROW(1170, DISK_CACHE_SET, "disk.changed", "the cache mode of disk '{disk}' is now {enabled?writeback|writethrough}") \
    ROW(1171, SETTING_DISK_CACHE, "cluster.changed", "the cache mode of new disks is now {enabled?writeback|writethrough}") \
    ROW(1172, SETTING_DISK_CACHE_AUTO, "cluster.changed", "new disks now cache writes if their storage is slow") \
    ROW(150, REPLICA_DROPPED, "disk.placed", "disk '{disk}' no longer has a replica on host '{host}'") \
    ROW(151, REPLICA_ADDED, "disk.placed", \
        "disk '{disk}' gets a replica on host '{host}'{previous?, replacing the one on host '{previous}'}") \
    ROW(152, REPLICA_CHOSEN, "disk.chosen", \
        "an operator chose the replica of disk '{disk}' on host '{host}' as authoritative: data that only other " \
        "replicas have is discarded") \
    ROW(153, REPLICA_MOVED, "disk.moved", "disk '{disk}' has moved off host '{host}'") \
    ROW(820, REPLICA_MOVE_BEGUN, "disk.move_begun", \
        "copying {vm?the disks of VM '{vm}'|disk '{disk}'} to host '{host}'{previous?, to replace host '{previous}'}") \
    ROW(821, REPLICA_MOVE_DONE, "disk.move_done", \
        "{vm?the disks of VM '{vm}' are|disk '{disk}' is} now in sync on host '{host}'") \
    ROW(822, REPLICA_MOVE_CANCELLED, "disk.move_cancelled", \
        "copying {vm?the disks of VM '{vm}'|disk '{disk}'} to host '{host}' was cancelled") \
    ROW(823, REPLICA_MOVE_FAILED, "disk.move_failed", \
        "cannot copy {vm?the disks of VM '{vm}'|disk '{disk}'} to host '{host}': {reason}") \
    ROW(834, MOVE_SOURCE_SAVED, "disk.source_saved", \
        "the new replica of disk '{disk}' was not verified before a resync overwrote parts of its source on host " \
        "'{host}'. Snapshot '{snapshot}' has the source's data: check the guest's data, and then delete the snapshot") \
    ROW(824, REPLICA_MOVE_SLOW, "disk.move_slow", \
        "copying {vm?the disks of VM '{vm}'|disk '{disk}'} to host '{host}' cannot catch up with the guest's writes: " \
        "raise fill-limit, or limit the VM's disk throughput") \
    ROW(154, REPLICA_REMOVED, "disk.removed", \
        "host '{host}' has removed its replica of disk '{disk}'{last?, which was deleted or replaced}") \
    ROW(155, DISK_READY, "disk.ready", "disk '{disk}' is ready") \
    ROW(156, DISK_READY_SINGLE, "disk.ready", "disk '{disk}' is ready, for now only on host '{host}'") \
    ROW(157, REPLICA_CURRENT, "disk.current", "the replica of disk '{disk}' on host '{host}' is in sync again") \
    ROW(158, REPLICA_LOST, "disk.behind", \
        "the replica of disk '{disk}' on host '{host}' is lost: {reason}. VM '{vm}' now uses the replica on host " \
        "'{peer}', and migrates there") \
    ROW(826, BLOCKS_LOST, "disk.blocks_lost", \
        "{snapshot?snapshot '{snapshot}' of }disk '{disk}' has lost {bytes} bytes at offset {offset}: host '{host}' " \
        "cannot read them, and no in-sync replica can supply them. {peer?The replica on host '{peer}' is kept. }See " \
        "'drover disk show {disk}', then replace {device?{device}|the device that dmesg names there}") \
    ROW(827, BLOCKS_RECOVERED, "disk.blocks_recovered", "disk '{disk}' no longer has lost blocks: back it up again") \
    ROW(828, BLOCKS_CHOSEN, "disk.blocks_chosen", \
        "the lost blocks of disk '{disk}' are replaced with {host?the data of the kept replica on host '{host}'|zeros}") \
    ROW(829, REPLICA_RELEASED, "disk.replica_released", \
        "the replica of disk '{disk}' on host '{host}' is no longer kept") \
    ROW(159, REPLICA_UNREADABLE, "disk.unreadable", \
        "disk '{disk}' has an unreadable sector on host '{host}' ({device?{device}|see dmesg there}), which is " \
        "repaired from the replica on host '{peer}'. {recurring?This has happened before, so the device is about to " \
        "fail:|One such sector is harmless. If more appear,} add a new device (drover storage add {host} DEVICE), " \
        "then remove this one (drover storage remove {host} DEVICE)") \
    ROW(160, STORAGE_FULL, "host.storage_full", \
        "the disk storage of host '{host}' is {percent} % full{metadata? (metadata)}: add a device (drover storage " \
        "add {host} DEVICE), {bin_used?empty the recycle bin (drover recycle-bin empty), }delete or move disks, or " \
        "trim them in their guests (fstrim -a)") \
    ROW(161, STORAGE_FULL_SOON, "host.storage_full", \
        "the disk storage of host '{host}' will be full in {days} days at last week's growth rate: add a device " \
        "(drover storage add {host} DEVICE), {bin_used?empty the recycle bin (drover recycle-bin empty), }or delete " \
        "or move disks") \
    ROW(162, STORAGE_FREED, "host.storage_room", "the disk storage of host '{host}' has free space again") \
    ROW(163, STORAGE_LOCKED, "host.storage_locked", \
        "the disk storage of host '{host}' is locked after a reboot and needs its key: drover storage unlock {host}") \
    ROW(164, STORAGE_UNUSABLE, "host.storage", "host '{host}' cannot store disks: {reason}") \
    ROW(165, STORAGE_FAILED, "host.storage_failed", \
        "host '{host}' cannot store disks: {reason}. Until it is repaired, these VMs have only one replica: " \
        "{names*{}|, }{more? and {more} more}") \
    ROW(780, STORAGE_CHECKING, "host.storage_checking", "the disk storage of host '{host}' is starting: {reason}") \
    ROW(166, STORAGE_SIZE, "host.storage", "host '{host}' has {bytes:size} of disk storage") \
    ROW(1270, POOL_ADDED, "pool.added", "pool '{pool}' ({part}) was added") \
    ROW(1271, POOL_CHANGED, "pool.changed", "the monitors or the key of pool '{pool}' were changed") \
    ROW(1272, POOL_DEFAULT_SET, "pool.changed", "new disks now go to pool '{pool}' by default") \
    ROW(1345, POOL_NEARLY_FULL, "pool.nearly_full", \
        "pool '{pool}' is {percent} % full: add space on its server, or delete or move disks") \
    ROW(1346, POOL_SPACE_FREED, "pool.space_freed", "pool '{pool}' is no longer nearly full") \
    ROW(1273, POOL_REMOVED, "pool.removed", "pool '{pool}' was removed") \
    ROW(1274, HOST_POOL_FULL, "host.storage_full", \
        "pool '{pool}' on host '{host}' is {percent} % full{metadata? (metadata)}: add a device (drover storage add " \
        "{host} DEVICE --pool {pool}), {bin_used?empty the recycle bin, }or delete, move or trim disks") \
    ROW(1275, HOST_POOL_FULL_SOON, "host.storage_full", \
        "pool '{pool}' on host '{host}' will be full in {days} days at last week's growth rate: add a device " \
        "(drover storage add {host} DEVICE --pool {pool}), {bin_used?empty the recycle bin, }or delete or move disks") \
    ROW(1276, HOST_POOL_FREED, "host.storage_room", "pool '{pool}' on host '{host}' has free space again") \
    ROW(1277, HOST_POOL_FAILED, "host.storage_failed", "host '{host}' cannot store disks in pool '{pool}': {reason}") \
    ROW(1278, HOST_POOL_CHECKING, "host.storage_checking", "pool '{pool}' on host '{host}' is starting: {reason}") \
    ROW(1279, HOST_POOL_SIZE, "host.storage", "host '{host}' has {bytes?{bytes:size}|no devices} in pool '{pool}'") \
    ROW(167, REPLICA_BEHIND, "disk.behind", \
        "the replica of disk '{disk}' on host '{host}' is out of date{reason?: {reason}}{cause?: " \
        "}{cause=host_down?its host was offline when the VM started elsewhere}{cause=host_reset?its host was reset " \
        "and may have lost writes}{cause=peer_reset?the VM restarted on the replica that it used before a " \
        "reset}{cause=shutdown?its host was shut down}{cause=drill?its host is reset for a drill}{cause=differed?it " \
        "differed from the replica on host '{peer}'}") \
    ROW(168, DISK_LOST, "disk.lost", \
        "disk '{disk}' was lost with host '{host}'{count?: an older replica remains ('drover disk choose-replica')}") \
    ROW(169, DISK_TASK_BEGUN, "disk.task", \
        "disk '{disk}' is being " \
        "{task=fill?populated}{task=restore?restored}{task=import?imported}{task=export?exported} on host '{host}'") \
    ROW(170, DISK_USABLE_DURING_RESTORE, "disk.task", \
        "disk '{disk}' can be used on host '{host}' while it is restored from its backup") \
    ROW(171, DISK_TASK_FAILED, "disk.task", \
        "disk '{disk}' could not be {task=fill?populated}{task=restore?restored}{task=export?exported} on host " \
        "'{host}': {reason?{reason}|the host was restarted or has failed}") \
    ROW(172, DISK_TASK_DONE, "disk.task", \
        "disk '{disk}' was {task=fill?populated}{task=restore?restored}{task=export?exported} on host '{host}'") \
    ROW(173, REPLICAS_DIFFER, "disk.differs", \
        "the replicas of disk '{disk}' differ in {bytes:some_size}. The cause is guest swap, which is harmless, or a " \
        "faulty device. 'drover disk repair {disk}' resyncs the other replica from the one that its VM reads, and " \
        "verifies them again") \
    ROW(174, REPLICAS_DIFFER_AGAIN, "disk.differs", \
        "the replicas of disk '{disk}' differ in {bytes:some_size}, so a host's storage has corrupted data: check its " \
        "devices (dmesg, smartctl). 'drover disk repair {disk}' resyncs the other replica from the one that its VM " \
        "reads") \
    ROW(175, REPLICAS_VERIFIED, "disk.verified", "both replicas of disk '{disk}' are identical") \
    ROW(176, SNAPSHOT_FAILED, "snapshot.failed", \
        "snapshot '{snapshot}' of {vm?VM '{vm}'|disk '{disk}'} failed: {reason?{reason}|its host failed}") \
    ROW(177, SNAPSHOT_TAKEN, "snapshot.taken", \
        "snapshot '{snapshot}' of {vm?VM '{vm}'|disk '{disk}'} was created on {peer?hosts '{host}' and " \
        "'{peer}'|host {host?'{host}'} only}") \
    ROW(1300, SNAPSHOT_TAKEN_IN_POOL, "snapshot.taken", \
        "snapshot '{snapshot}' of {vm?VM '{vm}'|disk '{disk}'} was created in pool '{pool}'") \
    ROW(178, SNAPSHOT_DELETED, "snapshot.deleted", \
        "snapshot '{snapshot}' of {vm?VM '{vm}'|disk '{disk}'} was deleted") \
    ROW(179, VM_ROLLED_BACK, "vm.back", "VM '{vm}' was rolled back to snapshot '{snapshot}'") \
    ROW(180, BIN_ITEM_PURGED, "bin.emptied", \
        "{vm?VM '{vm}'|{image?image '{image}'|disk '{disk}'}} was permanently deleted: {cause=emptied?the recycle " \
        "bin was emptied}{cause=expired?its week in the recycle bin has ended}{cause=space?host '{host}' needed the " \
        "space}{cause=volume_limit?host '{host}' has too many disks and snapshots}{cause=bin_limit?the recycle bin " \
        "is full}{cause=disk_limit?the cluster has too many disks}") \
    ROW(181, BIN_DISK_RESTORED, "bin.back", "disk '{disk}' was restored from the recycle bin") \
    ROW(182, BIN_IMAGE_RESTORED, "bin.back", "image '{image}' was restored from the recycle bin") \
    ROW(183, BIN_VM_RESTORED, "bin.back", "VM '{vm}' was restored from the recycle bin") \
    /* Images */ \
    ROW(184, BIN_IMAGE_EVICTED, "bin.emptied", \
        "image '{image}' was permanently deleted from the recycle bin to free space") \
    ROW(185, IMAGE_ADDED, "image.added", "image '{image}' was added") \
    ROW(186, IMAGE_REMOVED, "image.removed", "image '{image}' was removed") \
    ROW(187, IMAGE_REMOVED_TO_BIN, "image.removed", \
        "image '{image}' was removed: 'drover image undelete {image}' restores it within a week") \
    /* Backups */ \
    ROW(188, BACKUP_TARGET_SET, "backup.target", "the backup target was set to {location}") \
    ROW(980, BACKUP_POLICY_SET, "cluster.changed", \
        "the backup policy of {vm?VM '{vm}'|tag '{tag}'} was set{scheduled?, start at {minute:clock}}" \
        "{days?, keep {days} daily}{count?, keep {count} weekly}{total?, keep {total} monthly}") \
    ROW(981, BACKUP_POLICY_REMOVED, "cluster.changed", \
        "the backup policy of {vm?VM '{vm}'|tag '{tag}'} was removed") \
    ROW(189, BACKUP_DONE, "backup.done", "VM '{vm}' was backed up to {location}") \
    ROW(990, BACKUP_HAS_LOST_BLOCKS, "backup.lost_blocks", \
        "the backup of VM '{vm}' lacks {bytes} bytes that its disks have lost, first at offset {offset}" \
        "{disk? of disk '{disk}'}: see 'drover disk list'") \
    ROW(190, BACKUP_FAILED, "backup.failed", "the backup of VM '{vm}' failed: {reason}") \
    ROW(730, BACKUP_CANCEL_WANTED, "backup.cancel", "the backup of VM '{vm}' is being cancelled") \
    ROW(731, BACKUP_CANCELLED, "backup.cancelled", "the backup of VM '{vm}' was cancelled") \
    ROW(191, BACKUP_UNDELETED, "backup.kept", "a deleted backup of VM '{vm}' was undeleted") \
    ROW(192, BACKUP_PURGED, "backup.removed", "a backup of VM '{vm}' was deleted") \
    ROW(193, BACKUP_DELETED, "backup.removed", \
        "a backup of VM '{vm}' was deleted: 'drover backup undelete' restores it within a week") \
    ROW(194, BACKUP_TARGET_SHARED, "backup.failed", "two clusters use the same backup target: {reason}") \
    ROW(195, STATE_BACKUP_FAILED, "backup.failed", "the backup of the cluster state failed: {reason}") \
    ROW(196, BACKUPS_LATE, "backup.late", \
        "{count=1?VM '{vm}' has had no backup since yesterday|{count} VMs have had no backup since yesterday, " \
        "including '{vm}'}: see 'drover backup status'") \
    ROW(197, BACKUPS_IN_TIME, "backup.in_time", "all VMs that are scheduled for backup have a recent backup again") \
    ROW(982, BACKUPS_NEAR_LIMIT, "backup.near_limit", \
        "the cluster has {count} backups, and all backups stop at {total}: shorten the retention, or delete backups") \
    ROW(983, BACKUPS_BELOW_LIMIT, "backup.below_limit", "the number of backups is well below the limit again") \
    ROW(198, BACKUP_UNREADABLE, "backup.failed", "the verification of the backups of VM '{vm}' failed: {reason}") \
    ROW(199, RESTORE_TEST_FAILED, "backup.failed", "the restore test of VM '{vm}' failed: {reason}") \
    ROW(200, RESTORE_TEST_PASSED, "backup.proven", "the restore test of VM '{vm}' passed") \
    ROW(201, OFFSITE_TARGET_REMOVED, "copy.place", \
        "the offsite target {location} was removed: its existing copies are kept") \
    ROW(202, OFFSITE_TARGET_ADDED, "copy.place", "the offsite target {location} was added") \
    ROW(203, OFFSITE_COPY_FAILED, "copy.failed", \
        "the offsite copy of the backups of '{vm}' to {location} failed: {reason}") \
    ROW(204, OFFSITE_COPY_COMPLETE, "copy.whole", "the offsite copy on {location} is complete") \
    ROW(205, OFFSITE_COPY_LATE, "copy.late", \
        "the offsite copy on {location:150} has been incomplete for {days} days: {removable?plug that disk into a " \
        "host|see 'drover backup status'}") \
    ROW(206, OFFSITE_COPIES_IN_TIME, "copy.in_time", "all offsite copies are up to date again") \
    /* Imports */ \
    ROW(207, IMPORT_BEGUN, "import.begun", "the import of VM '{vm}' from {location} has started") \
    ROW(208, IMPORT_FINISH_WANTED, "import.finish", \
        "the cutover of VM '{vm}' from {location} was {unix_ms?scheduled for {unix_ms:time}|requested}") \
    ROW(209, IMPORT_FINISH_WITHDRAWN, "import.undo", "the cutover of VM '{vm}' was cancelled: it stays at {location}") \
    ROW(210, IMPORT_UNDO_WANTED, "import.undo", \
        "the import of VM '{vm}' is being rolled back: the VM is stopped here, then {from_files?can be started " \
        "where its files came from:|restarted at} {location}") \
    ROW(211, IMPORT_CANCELLED, "import.cancelled", \
        "the import of VM '{vm}' was cancelled and its copied data removed: the VM at {location} is unchanged") \
    ROW(212, IMPORT_KEPT, "import.kept", "the import of VM '{vm}' from {location} was committed") \
    ROW(213, IMPORT_FAILED, "import.failed", \
        "VM '{vm}': {reason}{source_off? (it is stopped at its source and not ready here)}") \
    ROW(214, IMPORT_RETRIES, "import.waits", \
        "VM '{vm}': {reason}{source_off? (it is stopped at its source and not ready here)}") \
    ROW(215, IMPORT_UNDONE, "import.undone", \
        "VM '{vm}' was rolled back: it runs at {location} again, and does not start here") \
    ROW(216, IMPORT_FROM_FILES_UNDONE, "import.undone", \
        "VM '{vm}' was rolled back and no longer starts here: start it where its files came from ({location})") \
    ROW(217, IMPORT_COPIED, "import.copied", \
        "VM '{vm}' was copied from {location}{scheduled?|: 'drover import cutover' switches it to this cluster}") \
    ROW(218, IMPORT_SOURCE_STOPPED, "import.stopped", \
        "VM '{vm}' was stopped at {location}{unclean?: the guest did not shut down and was powered off}") \
    ROW(219, IMPORT_DONE, "import.done", \
        "the cutover of VM '{vm}' from {location} is complete, and the VM starts here") \
    ROW(220, IMPORT_STARTED_ANYWAY, "import.kept", \
        "VM '{vm}' starts here although it may be running at {location}: its import has ended") \
    ROW(272, IMPORT_ROLLBACK_BEGUN, "import.rollback", \
        "the cutover of VM '{vm}' has failed: the source VM at {location} is restarted") \
    ROW(273, IMPORT_ROLLED_BACK, "import.failed", \
        "VM '{vm}' runs at {location} again after a failed cutover: see 'drover import status'") \
    /* Second site */ \
    ROW(221, PRIMARY_SITE_ADDED, "standby.site", "this cluster is now the DR site of site '{site}'") \
    ROW(222, PRIMARY_SITE_REMOVED, "standby.site", \
        "site '{site}' was disconnected, and its recovery points here were deleted") \
    ROW(223, STANDBY_SITE_ADDED, "standby.site", "site '{site}' may now replicate all VMs of this cluster") \
    ROW(224, STANDBY_SITE_REMOVED, "standby.site", "site '{site}' was disconnected: replication to it has stopped") \
    ROW(225, SITE_TOKEN_CHANGED, "standby.site", "the token of site '{site}' was replaced") \
    ROW(226, SITE_CHANGED, "standby.site", "the settings of site '{site}' were changed") \
    ROW(227, STANDBY_FOLLOWS, "standby.follows", \
        "VM '{vm}' was started at site '{site}': it stays off here, and is replicated from that site") \
    ROW(228, STANDBY_NOT_SENT, "standby.gone", \
        "site '{site}' no longer replicates VM '{vm}'{count?: its recovery points are kept here}") \
    ROW(229, SWITCHOVER_DONE, "standby.moved", "VM '{vm}' was switched over to site '{site}'") \
    ROW(230, SITE_AWAITED, "standby.waits", \
        "all hosts were off: VMs that the other site may have started wait up to 3 minutes for contact with it") \
    ROW(231, SWITCHOVER_BEGUN, "standby.moving", "the switchover of VM '{vm}' to site '{site}' has started") \
    ROW(232, STANDBY_TAKEN_BACK, "standby.stays", "VM '{vm}' is active at this site again, with its local disks") \
    ROW(233, SWITCHOVER_CANCELLED, "standby.stays", \
        "the switchover of VM '{vm}' to site '{site}' was cancelled{reason?: {reason}}") \
    ROW(234, SPLIT_BRAIN_YIELDED, "standby.once", \
        "split brain resolved: VM '{vm}' is active only at site '{site}', and is replicated to this site") \
    ROW(235, STANDBY_DISKS_KEPT, "standby.kept", \
        "the local disks of VM '{vm}' were saved as a snapshot: see 'drover snapshot list {local_vm}'") \
    ROW(236, RECOVERY_POINTS_RELEASED, "standby.released", \
        "the held recovery points of VM '{vm}' were released, and expire normally again") \
    ROW(237, RECOVERY_POINTS_DELETED, "standby.forgotten", \
        "all recovery points of VM '{vm}' of site '{site}' were deleted") \
    ROW(238, SITE_NOT_HEARD, "standby.unheard", \
        "site '{site}' has been unreachable for 3 minutes: VMs start without its confirmation") \
    ROW(239, STANDBY_LATE, "standby.late", "{reason}") \
    ROW(240, STANDBY_IN_TIME, "standby.in_time", "no standby between this site and '{site}' is lagging any longer") \
    ROW(241, RANSOMWARE_SUSPECTED, "standby.suspect", \
        "suspected ransomware: VM '{vm}' of site '{site}' has written {bytes:size} of data that looks encrypted " \
        "since {unix_ms:time}. Its earlier recovery points are held: examine the VM, then run 'drover standby " \
        "release {vm}'") \
    ROW(242, FIRST_RECOVERY_POINT, "standby.first", \
        "the first recovery point of VM '{vm}' has arrived from site '{site}'") \
    ROW(243, STANDBY_STORAGE_FULL, "standby.full", \
        "the storage of host '{host}' is 80 % full: replication from site '{site}' is paused, and all recovery " \
        "points are kept. Add a device ('drover storage add {host} DEVICE')") \
    ROW(244, STANDBY_TEST_FAILED, "standby.test_failed", \
        "the standby of VM '{vm}' of site '{site}' failed its boot test: {reason}") \
    ROW(245, STANDBY_TEST_PASSED, "standby.tested", \
        "the standby of VM '{vm}' of site '{site}' passed its boot test in {duration_ms:seconds} s") \
    ROW(246, SWITCHOVER_ARRIVED, "standby.moved", "VM '{vm}' was switched over to this site from site '{site}'") \
    ROW(247, STANDBY_STARTED, "standby.started", \
        "VM '{vm}' of site '{site}' failed over to this site, from the recovery point of {unix_ms:time}") \
    ROW(248, SPLIT_BRAIN, "standby.twice", \
        "split brain: VM '{vm}' was started both here and at site '{site}'. Stop it at one site, and run 'drover " \
        "standby resolve {vm}' there") \
    ROW(249, SPLIT_BRAIN_STILL_RUNS, "standby.twice", \
        "split brain: VM '{vm}' still runs here, and was started at site '{site}'. Stop it here, or run 'drover " \
        "standby cancel-switchover {vm}' to keep it here") \
    ROW(250, SPLIT_BRAIN_ENDED_THERE, "standby.once", \
        "split brain resolved: VM '{vm}' is active only at this site, and is replicated to site '{site}'") \
    ROW(251, SPLIT_BRAIN_ENDED_HERE, "standby.once", \
        "split brain resolved: VM '{vm}' no longer runs here, and is replicated from site '{site}'") \
    /* Rolling updates */ \
    ROW(252, UPDATE_BEGUN, "update.begun", "a rolling update has started: '{options:command}'") \
    ROW(253, UPDATE_CHECK_FAILED, "update.stopped", "the check for updates failed: {host?host '{host}': }{reason}") \
    ROW(781, UPDATE_CHECKS_FAILING, "update.checks_failing", \
        "host '{host}' cannot check for updates, so it may lack security fixes: {reason}") \
    ROW(782, UPDATE_CHECKS_WORK, "update.checks_work", "host '{host}' can check for updates again") \
    ROW(254, UPDATE_STOPPED, "update.stopped", "the rolling update has stopped: {host?host '{host}': }{reason}") \
    ROW(255, UPDATE_RESUMABLE, "update.left", "fix the cause, then resume the update with '{options:command}'") \
    ROW(256, UPDATE_NOT_NEEDED, "update.done", "all hosts are up to date: there was nothing to install") \
    ROW(257, UPDATE_DONE, "update.done", \
        "{count?{count} of {total} hosts {count=1?was|were} updated, with {packages} " \
        "{packages=1?package|packages}|no packages were installed}{host?; on host '{host:63}' some packages are " \
        "{names?not updated, because they are held or would remove others: {names*{}| }{truncated? and " \
        "more}|{reason:200}}}") \
    ROW(258, UPDATE_CANCELLED, "update.cancelled", \
        "the rolling update was cancelled: the remaining hosts are unchanged, and '{options:command}' resumes it") \
    ROW(259, UPDATE_SCHEDULE_SET, "update.times", \
        "a rolling update is scheduled every " \
        "{weekday=0?Sunday}{weekday=1?Monday}{weekday=2?Tuesday}{weekday=3?Wednesday}{weekday=4?Thursday}" \
        "{weekday=5?Friday}{weekday=6?Saturday}{weekday=7?day} at {minute:clock}: '{options:command}'") \
    ROW(260, UPDATE_SCHEDULE_REMOVED, "update.times", "scheduled updates were disabled") \
    ROW(261, UPDATE_TOMORROW, "update.tomorrow", \
        "a rolling update starts in one day, with {packages} {packages=1?package|packages} and {reboots} " \
        "{reboots=1?reboot|reboots} ('{options:command}'){names?; these VMs will be shut down during it: " \
        "{names*{}|; }}") \
    ROW(262, UPDATE_HOST_BEGUN, "update.host", "host '{host}' is being updated: its VMs migrate away") \
    ROW(263, UPDATE_TRIAL_BEGUN, "update.first", \
        "Drover {version} is on trial on host '{host}': the other hosts are updated in {days} {days=1?day|days}, " \
        "from {unix_ms:time}, unless the update is cancelled") \
    ROW(264, UPDATE_INSTALLED, "update.installed", \
        "host '{host}' has installed its updates{reason?{cancelled? and still needs a reboot| and reboots}: " \
        "{reason}}") \
    ROW(265, DRILL_VM_DELETED, "vm.deleted", "VM '{vm}' was deleted: its drill has ended") \
    ROW(266, DRILL_RESET, "update.reset", \
        "failover drill: the drained host '{host}' is hard-reset instead of rebooted") \
    ROW(267, DRILL_SKIPPED, "update.no_drill", "the drill of host '{host}' was skipped: {reason}") \
    ROW(268, DRILL_CLOCK_CHANGED, "update.no_drill", \
        "the drill of host '{host}' was skipped: the cluster clock was set back") \
    ROW(269, DRILL_HOST_BACK_EARLY, "update.no_drill", \
        "the drill of host '{host}' was skipped: the host was back before its VM failed over") \
    ROW(270, DRILL_PASSED, "update.drill", \
        "the drill passed: {duration_ms:seconds_up} s after host '{host}' was reset, its VM ran on host '{peer}'") \
    ROW(271, DRILL_FAILED, "update.drill_failed", \
        "the drill failed: {duration_ms:seconds_up} s after host '{host}' was reset, its VM had not failed " \
        "over{reason?: {reason}}") \
    ROW(1330, DISK_MOVED_TO_POOL, "disk.moved", \
        "disk '{disk}' was moved from {source?pool '{source}'|{location}} to pool '{target}'")
/* clang-format on */

enum event_message {
    EVENT_UNTYPED = 0,
#define ROW(number, name, kind, template) EVENT_##name = (number),
    EVENT_CATALOG(ROW)
#undef ROW
};

#define EVENT_MESSAGES_MAX 1408u /* above every number */

#endif

// SPDX-License-Identifier: Apache-2.0
// What protects a VM, as it is in effect: HA, replicas and backups.
import { now } from '../api.js';
import { statusOfDisks } from '../storage/replicas.js';
import { Status, duration, exact, html, plain } from '../components.js';

const LATE_MS = 30 * 3600000;      // for a backup, as the cluster counts it

export const hasClusterDisk = (vm) => vm.spec.disks.some((disk) => disk.disk);

// [kind, icon, name, reason]. A leader of an older release sends only the setting.
export function statusOfHa({ spec, ha }) {
    if (!spec.ha) return ['off', 'none', 'Off'];
    if (ha?.state === 'inactive') return ['warn', 'warn', 'Inactive', plain(ha.reason)];
    return ha?.state === 'active' ? ['ok', 'shield', 'Active', ha.reason && plain(ha.reason)] : ['off', 'shield', 'Enabled'];
}

// `disks`: those of the VM, or undefined while they are not known.
export function ReplicaStatus({ vm, disks }) {
    if (!hasClusterDisk(vm)) return html`<span class="muted">None</span>`;
    if (!disks?.length) return null;
    const [kind, text] = statusOfDisks(disks);
    return html`<${Status} kind=${kind}>${text}<//>`;
}

export const isOverdue = (vm, at) => !vm.spec.no_backup && at > 0 && now() - at > LATE_MS;

// `at`: the time of the VM's last backup.
export function LastBackup({ vm, at }) {
    if (!at) return vm.spec.no_backup ? html`<${Status} kind="off">Excluded<//>` : html`<${Status} kind="warn">None<//>`;
    return html`<${Status} kind=${isOverdue(vm, at) ? 'warn' : 'ok'}><span title=${exact(at)}>${duration(Math.max(0, now() - at))} ago</span><//>`;
}

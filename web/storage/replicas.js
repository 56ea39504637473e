// SPDX-License-Identifier: Apache-2.0
// The state of disks and of their replicas, for the storage page, the VM list and a VM's page.
import { state } from '../api.js';
import { Status, Use, capital, duration, html, statusOfHost, statusOfReplica } from '../components.js';
import { sizeOf } from '../monitor/metrics.js';

const DISK_STATES = {              // worst first
    lost: ['crit', 'Lost'], failed: ['crit', 'Failed'], lostBlocks: ['crit', 'Lost blocks'], degraded: ['warn', 'Degraded'], importing: ['busy', 'Importing'], restoring: ['busy', 'Restoring'],
    making: ['busy', 'Creating'], removing: ['busy', 'Removing'], ready: ['ok', 'Ready'],
};
const stateOf = (disk) => (disk.state === 'degraded' && disk.lost_range_count > 0 ? 'lostBlocks' : disk.state);
export const rankOfDisk = (disk) => Object.keys(DISK_STATES).indexOf(stateOf(disk));
const statusOfDisk = (disk) => DISK_STATES[stateOf(disk)] ?? ['warn', disk.state];
// In a Ceph or NFS pool.
export const isShared = (disk) => disk.copies_wanted === 0;
const isResyncing = (copy) => copy.state === 'filling' && copy.behind_bytes > 0;
const percentOf = (disk, copy) => Math.max(0, 100 * (1 - copy.behind_bytes / sizeOf(disk.size)));

// A replica keeps its state while its host is down, but no VM can use it.
const downHostOf = (copy) => state.nodes.find((node) => node.name === copy.host && ['suspect', 'dead', 'off'].includes(node.state));

// Its state changes without an event.
export const isChanging = (disk) => Boolean(disk.task || disk.lost_blocks?.some((range) => range.state !== 'lost') || disk.replica_move || disk.compared?.under_way || disk.copies.some((copy) => copy.state === 'filling'));

export function IsDisk({ disk }) {
    const [kind, name] = statusOfDisk(disk);
    return html`<${Status} kind=${kind}>${name}<//>`;
}

// How far a replica move, a resync, an import or an export is.
export function DiskProgress({ disk }) {
    const move = disk.replica_move;
    if (move) {
        return html`<div><${Use} percent=${move.progress_percent} label=${`Progress of ${disk.name}`}/>
            <small>Move to ${move.to}${move.remaining_ms > 0 && `, ${duration(move.remaining_ms)} left`}</small></div>`;
    }
    const copy = disk.copies.find(isResyncing);
    if (!copy && !disk.task) return null;
    const left = copy?.bytes_per_second > 0 ? `, ${duration(1000 * copy.behind_bytes / copy.bytes_per_second)} left` : '';
    return html`<div><${Use} percent=${disk.task ? disk.task.permille / 10 : percentOf(disk, copy)} label=${`Progress of ${disk.name}`}/>
        <small>${disk.task ? capital(disk.task.kind) : `Resync on ${copy.host}${left}`}</small></div>`;
}

function Replica({ copy }) {
    const down = downHostOf(copy), kind = down ? 'warn' : { current: 'ok', copying: 'busy', filling: 'busy', making: 'busy', removing: 'off' }[copy.state] ?? 'warn';
    return html`<${Status} kind=${kind}>${copy.host}: ${statusOfReplica(copy)}${down && ` (host ${statusOfHost(down)[2].toLowerCase()})`}<//>`;
}
export const Replicas = ({ disk }) => html`<div class="row">${isShared(disk) && html`<span class="muted">Shared pool ${disk.pool}</span>`}${disk.copies.map((copy) => html`<${Replica} key=${copy.host} copy=${copy}/>`)}</div>`;

// [kind, text] for all disks of a VM: that of the worst one.
export function statusOfDisks(disks) {
    const inSync = (disk) => (isShared(disk) ? Number.MAX_SAFE_INTEGER : disk.copies.filter((copy) => copy.state === 'current' && !downHostOf(copy)).length);
    const [disk] = [...disks].sort((a, b) => rankOfDisk(a) - rankOfDisk(b) || inSync(a) - inSync(b)), copy = disk.copies.find(isResyncing);
    if (!['ready', 'degraded'].includes(stateOf(disk))) return statusOfDisk(disk);
    if (isShared(disk)) return disk.state === 'ready' ? ['ok', 'Shared pool'] : statusOfDisk(disk);
    if (copy) return ['warn', `Resyncing ${Math.floor(percentOf(disk, copy))}%`];
    if (disk.state === 'ready' && inSync(disk) < disk.copies_wanted) return ['warn', `${inSync(disk)}/${disk.copies_wanted} available`];
    if (disk.state === 'ready' && disk.copies_wanted === 1) return ['off', '1 replica'];
    return [statusOfDisk(disk)[0], `${inSync(disk)}/${disk.copies_wanted} in sync`];
}

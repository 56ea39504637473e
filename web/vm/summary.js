// SPDX-License-Identifier: Apache-2.0
// The first tab of a VM's page: performance, replicas, details, protection and recent events.
import { ask, isLimited, may, state } from '../api.js';
import { networkOf, sizeRows } from './devices.js';
import { limitsOf } from './limits.js';
import { SetLimits } from './limits_form.js';
import { LastBackup, ReplicaStatus, hasClusterDisk, statusOfHa } from './protection.js';
import { RestoreTest } from '../backup/vm_backups.js';
import { IfStandby } from '../lazy.js';
import { Diagnosis } from '../monitor/diagnosis.js';
import { Graphs } from '../monitor/graphs.js';
import { sizeOf } from '../monitor/metrics.js';
import { DiskProgress, IsDisk, Replicas, isChanging } from '../storage/replicas.js';
import { Card, Facts, Log, Status, Use, bytes, count, html, order, question, quoted, sentence, size, usePolled } from '../components.js';

const RECENT = 8;                  // events
const DISKS_MS = 30000;
const RESYNC_MS = 3000;

const askPassword = (name) => question({
    title: `Reset a guest password in ${name}`, does: 'Set password', text: 'The guest agent replaces the password of an account in the guest.', cmd: (form) => `drover vm password ${name} --user ${quoted(form.get('user') || 'root')}`,
    fields: () => html`<div class="field"><label for="user">User</label><input id="user" name="user" required placeholder="root, Administrator" autocomplete="off" spellcheck="false"/></div>
        <div class="field"><label for="password">New password</label><input id="password" name="password" type="password" required autocomplete="new-password"/></div>`,
    run: (form) => order('POST', `vms/${name}/password`, { user: form.get('user').trim(), password: form.get('password') }, `${form.get('user')} has a new password in ${name}.`),
});

const isAllowed = ({ hosts, not_hosts: others }, host) => (!hosts || hosts.split(',').includes(host)) && !(others ?? '').split(',').includes(host);

// Older VMMs report neither streams nor frames.
function LastMigration({ migration, isRestart }) {
    const { streams, frames, max_throttle_percent: throttle } = migration;
    const details = [
        streams && (throttle ? `Throttled by up to ${throttle}% for ${(migration.throttled_ms / 1000).toFixed(2)} s` : 'Not throttled'),
        frames && `${count(frames.forwarded, 'network frame')} forwarded, ${frames.dropped} dropped${frames.ongoing ? ' so far' : ''}`,
        streams && `${bytes(migration.average_bytes_per_second)}/s over ${count(streams, 'stream')}`,
        !isRestart && (migration.transport === 'rdma' ? 'Not encrypted (RDMA)' : 'Encrypted with TLS 1.3'),
    ];
    const downtime = `${migration.downtime_ms.toFixed(isRestart ? 0 : 1)} ms downtime${streams ? ` (limit ${migration.max_downtime_ms} ms)` : ''}`;
    return html`${isRestart && 'Restarted, '}${downtime}${migration.network_address && `, ${migration.network} network`}${details.filter(Boolean).map((text) => html`<div class="muted">${text}</div>`)}`;
}

function Limits({ vm }) {
    const limits = Object.entries(limitsOf(vm.spec)).filter(([, text]) => text);
    return html`${limits.length > 0 ? limits.map(([title, text]) => html`<div>${title}: ${text}</div>`) : html`<span class="muted">None </span>`}
        ${vm.pending_limits?.length > 0 && html`<small class="tint warn">Pending restart</small>`}<${SetLimits} vm=${vm} quiet/>`;
}

function Details({ vm }) {
    const { name, spec, host, last_migration: migration } = vm;
    const edit = (title, cmd) => may('operator', vm) && html`<a class="btn quiet" href=${`#/vms/${name}/settings`} data-cmd=${cmd}>${title}</a>`;
    return html`<${Card} title="Details" actions=${edit('Edit settings', `drover vm set ${name}`)}><${Facts} rows=${[
        ['Host', !host ? 'None' : isLimited() ? host : html`<a href=${`#/hosts/${host}`}>${host}</a>`],
        vm.agent_answers && ['Guest OS', html`${vm.guest_system || 'Unknown'}${may('admin') && html` <button class="btn quiet" data-cmd=${`drover vm password ${name}`} onClick=${() => askPassword(name)}>Reset password…</button>`}`],
        ...sizeRows(vm),
        ['Limits', html`<${Limits} vm=${vm}/>`],
        spec.nics.length > 0 && ['Network', html`<a href=${`#/vms/${name}/hardware`}>${spec.nics.map(networkOf).join('; ')}</a>`],
        ['IP address', vm.addresses.join(', ') || html`<span class="muted">None detected</span>`],
        (spec.hosts || spec.not_hosts) && ['Allowed hosts', html`${spec.hosts ? spec.hosts.split(',').join(', ') : `all but ${spec.not_hosts.split(',').join(', ')}`}${host && !isAllowed(spec, host) && html`
            <small class="tint warn">Still on ${host}: migrate the VM.</small>`}`],
        migration && ['Last migration', html`<${LastMigration} migration=${migration} isRestart=${spec.container}/>`],
        (spec.description || may('operator', vm)) && ['Notes', html`${spec.description && html`<div class="lines">${spec.description}</div>`}${edit('Edit notes', `drover vm set ${name} --description TEXT`)}`],
    ]}/><//>`;
}

function Protection({ vm, disks, backups }) {
    const [kind, icon, name, reason] = statusOfHa(vm), notSetUp = (href) => html`<${Status} kind="off">${isLimited() ? 'Not set up' : html`<a href=${href}>Not set up</a>`}<//>`;
    return html`<${Card} title="Protection"><${Facts} rows=${[
        ['High availability', html`<${Status} kind=${kind} icon=${icon}>${name}${reason && ` (${reason})`}<//>`],
        ['Replicas', html`<${ReplicaStatus} vm=${vm} disks=${disks}/>`],
        vm.pool_warning && ['Pool', html`<span class="tint warn">${sentence(vm.pool_warning)}</span>`],
        ['Deletion protection', html`<${Status} kind=${vm.spec.protected ? 'ok' : 'off'}>${vm.spec.protected ? 'On' : 'Off'}<//>`],
        ['Last backup', backups && (backups.to || backups.good[0] ? html`<${LastBackup} vm=${vm} at=${backups.good[0]?.unix_ms}/>` : notSetUp('#/backups'))],
        backups?.good[0] && ['Restore test', html`<${RestoreTest} proof=${backups.good.find(({ proof }) => proof)?.proof}/>`],
        !isLimited() && ['DR site', html`<${IfStandby} name="VmStandby" vm=${vm} otherwise=${notSetUp('#/standby')}/>`],
    ]}/><//>`;
}

function Used({ disk }) {
    const copy = disk.copies.find(({ seen, state: how }) => seen && how === 'current');
    return copy ? html`<${Use} percent=${Math.min(100, 100 * copy.used_bytes / sizeOf(disk.size))}/>` : html`<span class="muted">No data</span>`;
}

const DisksAndReplicas = ({ vm, disks }) => html`<${Card} title="Disks and replicas" actions=${html`<a href=${`#/vms/${vm.name}/hardware`}>${may('operator') ? 'Manage disks' : 'View disks'}</a>`}>
    ${!hasClusterDisk(vm) ? html`<p class="muted">The VM has no cluster disk, so nothing is replicated.</p>` : !disks ? html`<p class="muted">Loading…</p>` : html`<div class="scroll"><table class="folds">
        <thead><tr><th>Disk</th><th class="num">Size</th><th>Allocated</th><th>Status</th><th>Replicas</th></tr></thead>
        <tbody>${disks.map((disk) => html`<tr key=${disk.name}><td><b>${disk.name}</b></td><td class="num">${size(disk.size)}</td><td><${Used} disk=${disk}/></td>
            <td class="wraps"><${IsDisk} disk=${disk}/>${disk.reason && html`<small>${sentence(disk.reason)}</small>`}<${DiskProgress} disk=${disk}/></td><td><${Replicas} disk=${disk}/></td></tr>`)}</tbody></table></div>`}<//>`;

export function Summary({ vm, news, events, backups }) {
    const { name, spec } = vm, diskNews = state.events.filter((event) => event.kind.startsWith('disk.')).at(-1)?.index;
    const [disks] = usePolled(async () => (await ask('GET', `disks?vm=${name}`)).disks, [news, diskNews], (found) => (found?.some(isChanging) ? RESYNC_MS : DISKS_MS));
    return html`<div class="grid"><div class="span2 stack">${['running', 'migrating'].includes(vm.state) && html`<${Diagnosis} key=${name} vm=${vm}/>`}
        <${Graphs} path=${`vms/${name}`} cpus=${spec.cpus} memory=${sizeOf(spec.memory)} limits=${limitsOf(spec)} cpuLimit=${spec.cpu_quota}/><${DisksAndReplicas} vm=${vm} disks=${disks}/></div>
        <div class="stack first"><${Details} vm=${vm}/><${Protection} vm=${vm} disks=${disks} backups=${backups}/>
            <${Card} title="Recent events" actions=${html`<a href=${`#/vms/${name}/events`}>View all events</a>`}>${events ? html`<${Log} events=${events.slice(0, RECENT)}/>` : html`<p class="muted">Loading…</p>`}<//></div></div>`;
}

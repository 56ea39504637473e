// SPDX-License-Identifier: Apache-2.0
// The page of one VM: its status and actions, what is happening to it, and its tabs.
import { useRef } from '../vendor/hooks.js';
import { actionsOf, commandOf, itemsOf, stopTimeoutOf, renameItem } from './actions.js';
import { ask, isLimited, may, now, state } from '../api.js';
import { Hardware } from './hardware.js';
import { hasClusterDisk, statusOfHa } from './protection.js';
import { Summary } from './summary.js';
import { findTag, tagsOf, upFor } from './vms.js';
import { VmBackups, useBackupsOf } from '../backup/vm_backups.js';
import { IfStandby, Later } from '../lazy.js';
import { Snapshots, askSnapshot } from '../storage/snapshots.js';
import { Bar, Card, Head, Icon, Is, Log, Menu, Note, Reading, Status, Tabs, bytes, count, duration, html, linesOf, plain, seconds, sentence, statusOfVm, useCluster, useRead } from '../components.js';

const EVENTS = 200;

const Events = ({ events }) => (!events ? html`<${Reading} title="Events"/>`
    : html`<${Card} title="Events" actions=${html`<a href="#/events">Search all events</a>`}><${Log} events=${events} dated/><//>`);

const VmLog = ({ vm }) => (may('operator', vm) ? html`<${Later} name="LogTab" vm=${vm.name}/>`
    : html`<${Card} title="Log"><p>Reading the log needs the operator role for this VM. Its <a href=${`#/vms/${vm.name}/events`}>events</a> show starts, failovers and changes.</p><//>`);

// A host that was cut off reports its events late.
const newestFirst = (one, other) => other.unix_ms - one.unix_ms;

// `Body` gets the VM and what the page has read about it. `numberOf` counts what the tab lists.
const TABS = [
    { key: '', title: 'Summary', Body: Summary },
    { key: 'hardware', title: 'Hardware', Body: Hardware },
    { key: 'snapshots', title: 'Snapshots', Body: Snapshots, numberOf: ({ snapshots }) => snapshots?.length },
    { key: 'backups', title: 'Backups', Body: VmBackups, numberOf: ({ backups }) => backups?.good.length },
    { key: 'permissions', title: 'Permissions', Body: ({ vm }) => html`<${Later} name="VmPermissions" vm=${vm.name}/>`, role: 'admin' },
    { key: 'events', title: 'Events', Body: Events },
    { key: 'log', title: 'Log', Body: VmLog },
];

const ActionButton = ({ action, vm }) => html`<button class=${['start', 'resume'].includes(action.verb) && !vm.host ? 'btn primary' : 'btn'} data-cmd=${commandOf(action, vm)} onClick=${() => action.run(vm)}>${action.title}</button>`;

function Actions({ vm, readSnapshots }) {
    const { name } = vm, actions = actionsOf(vm), of = (...verbs) => actions.filter(({ verb }) => verbs.includes(verb));
    const remove = of('delete').length > 0 ? itemsOf(of('delete'), vm) : [{ title: 'Delete…', whyNot: vm.spec.protected ? 'Deletion protection is on' : 'Shut down the VM first' }];
    return html`${vm.host && html`<a class="btn primary" target="_blank" href=${`console.html#${name}`} data-cmd=${`drover vm console ${name}`}><${Icon} name="term"/>Open console</a>`}
        ${of('start', 'resume', 'migrate').map((action) => html`<${ActionButton} key=${action.verb} action=${action} vm=${vm}/>`)}
        ${hasClusterDisk(vm) && html`<button class="btn" data-cmd=${`drover snapshot create ${name}`} onClick=${() => askSnapshot(vm, readSnapshots)}>Take snapshot…</button>`}
        <${Menu} title="Power" groups=${[itemsOf(of('pause', 'reboot', 'shutdown'), vm), itemsOf(of('kill'), vm)]}/>
        ${may('operator') && html`<${Menu} title="More" groups=${[[...itemsOf(of('clone'), vm), renameItem(vm)], remove]}/>`}`;
}

function Badges({ vm }) {
    const [kind, icon, name] = statusOfHa(vm);
    return html`<${Is} vm=${vm} badge/>${vm.spec.container && html`<span class="chip">Container</span>`}<${Status} badge kind=${kind} icon=${icon}>HA ${name.toLowerCase()}<//>
        ${tagsOf(vm.spec).map((tag) => html`<a class="chip" href="#/vms" aria-label=${`All VMs with the tag ${tag}`} onClick=${() => findTag(tag)}>${tag}</a>`)}`;
}

// ---- what is happening ----

// Alone, or as the first part of a migration.
function ReplicaMove({ vm }) {
    const { from, to, phase, progress_percent: percent, bytes_done: done, bytes_total: total, bytes_per_second: rate, remaining_ms: left, problem } = vm.replica_move;
    const cancel = vm.migration && actionsOf(vm).find(({ verb }) => verb === 'cancel');
    const stats = [['Copied', total > 0 && `${bytes(done)} of ${bytes(total)}`], ['Throughput', rate > 0 && `${bytes(rate)}/s`], ['Time left', left > 0 && duration(left)], ['Step', sentence(phase).slice(0, -1)]];
    return html`<${Card} kind="busy" icon="move" title=${`Replica move from ${from} to ${to}`} actions=${cancel && html`<${ActionButton} action=${cancel} vm=${vm}/>`}
        note=${vm.migration ? `The VM keeps running, and migrates to ${vm.migration.target} afterwards.` : 'The old replica is kept until the new one is in sync.'}><div class="pad stack">
        <div class="progress"><b class="percent">${percent}%</b><${Bar} tall percent=${percent} label="Replica move"/></div>
        ${problem && html`<p>Delayed: ${problem}</p>`}
        <dl class="stats">${stats.filter(([, value]) => value).map(([title, value]) => html`<div><dt>${title}</dt><dd>${value}</dd></div>`)}</dl></div><//>`;
}

function Migration({ vm }) {
    if (vm.replica_move && vm.migration.phase === 'moving_replicas') return null;
    const { source, target, phase, progress_percent: percent, bytes_total: total, bytes_remaining: remaining, remaining_ms: left, ...migration } = vm.migration;
    const cancel = actionsOf(vm).find(({ verb }) => verb === 'cancel'), current = { moving_replicas: 0, preparing: 0, copying: 1 }[phase] ?? 2;
    if (vm.spec.container) {
        return html`<${Card} kind="busy" icon="move" title=${`Migration from ${source} to ${target}`} actions=${cancel && html`<${ActionButton} action=${cancel} vm=${vm}/>`}
            note=${`Started at ${seconds(migration.begun_unix_ms)}. The container is shut down, and restarted on ${target}.`}/>`;
    }
    const stats = [['Remaining', total > 0 && remaining > 0 && `${bytes(remaining)} of ${bytes(total)}`], ['Throughput', `${bytes(migration.bytes_per_second)}/s`], ['Dirty rate', `${bytes(migration.dirty_bytes_per_second)}/s`],
        ['Time left', left > 0 && duration(left)], ['Predicted downtime', migration.predicted_downtime_ms > 0 && `${Math.round(migration.predicted_downtime_ms)} ms`]];
    return html`<${Card} kind="busy" icon="move" title=${`Live migration from ${source} to ${target}`} actions=${cancel && html`<${ActionButton} action=${cancel} vm=${vm}/>`}
        note=${`Started at ${seconds(migration.begun_unix_ms)}. The VM ${vm.wanted === 'paused' ? 'stays paused' : 'keeps running'}.`}><div class="pad stack">
        <div class="progress"><b class="percent">${percent}%</b><${Bar} tall percent=${percent} label="Live migration"/></div>
        <div class="row"><dl class="stats">${stats.filter(([, value]) => value).map(([title, value]) => html`<div><dt>${title}</dt><dd>${value}</dd></div>`)}</dl>
            <ol class="phases end">${['Prepare', 'Copy memory', `Resume on ${target}`].map((title, step) => html`<li aria-current=${step === current ? 'step' : undefined}>
                <${Status} kind=${step < current ? 'ok' : step === current ? 'busy' : 'off'} icon=${step > current ? 'wait' : undefined}>${title}<//></li>`)}</ol></div>
        ${migration.notice && html`<p class="muted">${sentence(migration.notice)}</p>`}</div><//>`;
}

// A guest may ignore the request to shut down.
function Shutdown({ vm, events }) {
    const order = events?.find((event) => event.kind === 'vm.wanted');
    if (order?.arguments?.action !== 'stop') return null;
    const kill = actionsOf(vm).find(({ verb }) => verb === 'kill'), leftMs = Math.max(0, order.unix_ms + stopTimeoutOf(vm) - now());
    return html`<${Card} kind="busy" icon="busy" title="Waiting for the guest to shut down" actions=${kill && html`<${ActionButton} action=${kill} vm=${vm}/>`}
        note=${`Requested at ${seconds(order.unix_ms)}. The VM is powered off in ${duration(leftMs)} at the latest.`}/>`;
}

// Why the VM is not in its desired state, and where that is repaired.
function Problem({ vm }) {
    const own = (tab, title) => [`#/vms/${vm.name}/${tab}`, title], hosts = !isLimited() && ['#/hosts', 'View hosts'];
    const repair = vm.state === 'unknown' ? !isLimited() && vm.host && [`#/hosts/${vm.host}`, `Open host ${vm.host}`]
        : may('operator', vm) && ({ devices_pending: own('hardware', 'View disks and NICs'), disk: !isLimited() && ['#/storage', 'View disks'], no_host: hosts, host_unreachable: hosts, lease_lost: hosts }[vm.reason_kind] ?? own('settings', 'Edit VM settings'));
    return html`<${Note} kind=${statusOfVm(vm)[0] === 'crit' ? 'bad' : 'warn'}>${sentence(vm.reason || 'the guest has crashed')} ${vm.reason_kind === 'host_unreachable' && 'The VM may be stopped, frozen or still running. '}${repair && html`<a href=${repair[0]}>${repair[1]}</a>`}<//>`;
}

const FailedStarts = ({ failures }) => html`<${Card} kind="warn" icon="warn" title="Failed starts"><table><tbody>${failures.map((failure) => html`
    <tr key=${failure.host}><td><b>${failure.host}</b></td><td class="muted">${count(failure.count, 'time')}</td><td class="wrap">${plain(failure.reason)}</td></tr>`)}</tbody></table><//>`;

// ---- the page ----

function Page({ vm, tab }) {
    const { name } = vm, news = state.events.filter((event) => event.vm === name).at(-1)?.index;
    const [events] = useRead(async () => linesOf((await ask('GET', `events?limit=${EVENTS}&vm=${name}`)).events).sort(newestFirst), [news]);
    const [snapshots, readSnapshots] = useRead(async () => (await ask('GET', `vms/${name}/snapshots`)).snapshots, [news]);
    const [backups, readBackups] = useBackupsOf(name, news);
    const known = { vm, news, events, snapshots, readSnapshots, backups, readBackups };
    const tabs = TABS.filter(({ role }) => !role || may(role, vm)), { key, Body } = tabs.find((one) => one.key === tab) ?? tabs[0];
    return html`<${Head} title=${name} badges=${html`<${Badges} vm=${vm}/>`} note=${vm.host ? `On ${vm.host}${upFor(vm) && `, up for ${upFor(vm)}`}` : 'Not assigned to a host'}>
            ${may('operator', vm) ? html`<${Actions} vm=${vm} readSnapshots=${readSnapshots}/>` : html`<small>You have read-only access.</small>`}<//>
        <${Tabs} base=${`#/vms/${name}`} current=${key} tabs=${tabs.map((one) => ({ ...one, number: one.numberOf?.(known) }))}/>
        ${(vm.reason || vm.guest_panicked) && html`<${Problem} vm=${vm}/>`}${vm.replica_move && html`<${ReplicaMove} vm=${vm}/>`}${vm.migration && html`<${Migration} vm=${vm}/>`}${vm.state === 'stopping' && html`<${Shutdown} vm=${vm} events=${events}/>`}
        <${IfStandby} name="VmAtOtherSite" vm=${vm}/>${vm.failures.length > 0 && html`<${FailedStarts} failures=${vm.failures}/>`}
        <${Body} ...${known}/>`;
}

export function Vm({ vm: name, tab }) {
    const { vms } = useCluster();
    const vm = vms.get(name);
    const id = useRef(0);
    id.current = vm?.id ?? id.current;
    if (vm) return html`<${Page} vm=${vm} tab=${tab}/>`;
    const same = [...vms.values()].find((other) => other.id === id.current);
    return html`<${Head} title=${same ? html`${name} was renamed to <a href=${`#/vms/${same.name}`}>${same.name}</a>` : `VM “${name}” not found`}/><p><a href="#/vms">All VMs</a></p>`;
}

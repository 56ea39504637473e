// SPDX-License-Identifier: Apache-2.0
// The overview: status, incidents, capacity, alerts, hosts and recent events.
import { useEffect } from '../vendor/hooks.js';
import { ask, may, state } from '../api.js';
import { Megabytes, diskOf, networkOf, useFigures } from '../monitor/metrics.js';
import { IfStandby, Later } from '../lazy.js';
import { Card, FencingStatus, Head, Icon, IsHost, Log, Use, areAllLeaving, bytes, count, duration, html, linesOf, sentence, useAnswer, useCluster, useRead } from '../components.js';
import { Capacity, Incident, Strip, incidents, isCritical, placeOf } from './status.js';

// An alert leads to the page of its area, which replaces the advice for the command line.
const PAGES = { host: ['#/hosts', 'Hosts'], update: ['#/updates', 'Updates'], storage: ['#/storage', 'Storage'], backup: ['#/backups', 'Backups'], standby: ['#/standby', 'Disaster recovery'], notify: ['#/settings', 'Settings'] };
const URGENT = ['split_brain', 'ransomware_suspected', 'pool_full', 'pool_unavailable'];
function needOf({ area = '', kind = '', summary = '', text }) {
    const [href = '', place] = PAGES[area] ?? [];
    return { bad: URGENT.includes(kind), names: [], href, place, text: sentence(href ? summary : text), more: '' };
}

// During a rolling update the leader may be of a release that has only the texts.
const alertsOf = (cluster) => cluster.alerts ?? (cluster.warnings ?? []).map((text) => ({ text }));

// Where it was looked for, since when, and what came of it: as `drover cluster status` says.
export function silence(node) {
    const silent = node.state !== 'off' && state.cluster?.silent?.find((host) => host.node === node.name);
    return silent ? `No response from ${silent.address} for ${duration(silent.seconds * 1000)}: ${sentence(silent.error)}` : '';
}

// What becomes of a silent host's VMs.
export const ifSilent = (node) => (node.vms.length === 0 ? 'It ran no VMs.' : node.watchdog_ms > 0 || node.power?.proven ? 'Its VMs may still be running, and fail over once it is fenced.'
    : 'No fencing: its VMs may still be running, and do not fail over until you confirm that it is powered off.');

export const countRunning = () => [...state.vms.values()].filter((vm) => vm.since_unix_ms !== null).length;
export const stillRun = (running) => (running === 1 ? '1 is still running' : `${running} are still running`);

function needOfIncident(incident) {
    const [href, place] = placeOf(incident), node = incident.kind === 'host_down' && state.nodes.find(({ name }) => name === incident.node);
    return { bad: isCritical(incident), names: [], href, place, text: sentence(incident.title), more: (node && silence(node)) || incident.outlook };
}

// The incidents and the alerts, worst first: {bad, names, href, place, text, more}
export function needs() {
    const { cluster, nodes } = state;
    const sick = nodes.flatMap(({ name, health }) => (health?.ailments ?? []).map((one) => ({
        key: one.kind + one.part, bad: one.urgent, names: [name], href: `#/hosts/${name}`, place: name, text: `: ${one.part} ${one.text}.`, more: one.advice })));
    const alerts = alertsOf(cluster).filter(({ area }) => area !== 'health'); // those are the sick parts
    const unsaved = { bad: false, names: [], href: '#/backups', place: 'Backups', text: 'No backups are configured.', more: 'Set a backup target' };
    const all = [...incidents().filter(({ kind }) => kind !== 'host_failing').map(needOfIncident), ...sick, ...alerts.map(needOf), ...(cluster.backups_go === false && cluster.vms > 0 ? [unsaved] : [])];
    return [...all.filter(({ bad }) => bad), ...all.filter(({ bad }) => !bad)];
}

// What becomes of a host's VMs, as far as the cluster has judged it.
function IfItFails({ node }) {
    const { ha, failures_tolerated: spare, stale } = state.cluster;
    if (stale || node.state !== 'up') return null;
    const late = (text) => html`<span class="tint warn">${text}</span>`;
    if (spare === 0 && node.vote === 'yes') return late(state.nodes.length === 1 ? 'all VMs are down' : 'quorum would be lost');
    const { vms, vms_unprotected: unprotected } = ha.nodes?.find((one) => one.node === node.name) ?? {};
    if (vms === undefined) return null;
    if (vms === 0) return 'no VMs affected';
    return unprotected > 0 ? late(`${count(unprotected, 'VM')} unprotected`) : `${count(vms, 'VM')} would fail over`;
}

const STORAGE_MS = 60000;
// `list`: "storage" for the hosts' own, or "pools".
export function useStorage(list = 'storage') {
    const [answer, take] = useAnswer({ [list]: [] });
    useEffect(() => {
        const read = () => document.hidden || take(ask('GET', list)).catch(() => {});
        read();
        const timer = setInterval(read, STORAGE_MS);
        return () => clearInterval(timer);
    }, []);
    return answer[list];
}

function freeOn(host) {
    const parts = [host, ...host.pools ?? []].filter((part) => part.size_bytes > 0);
    return parts.length > 0 ? bytes(parts.reduce((sum, part) => sum + Math.max(0, part.size_bytes - part.used_bytes), 0)) : html`<span class="muted">No local storage</span>`;
}

// `technical`: with what each host is, in place of what becomes of its VMs.
export function HostTable({ nodes, storage, technical = false }) {
    const figures = useFigures();
    const busy = (node) => { const rates = node.state === 'up' && figures.node(node.name); return rates && node.cpus > 0 ? html`<${Use} percent=${rates.cpu_percent / node.cpus}/>` : html`<span class="muted">No data</span>`; };
    const free = (node) => { const room = storage.find((one) => one.node === node.name); return room && freeOn(room); };
    return html`<div class="scroll"><table>
    <thead><tr><th>Host</th><th>Status</th><th class="num">VMs</th><th>CPU</th><th>Memory<span class="wide"> allocated</span></th><th class="num wide">Disk free</th>
        ${technical ? html`<th class="num wide">CPUs</th><th class="wide">Fencing</th><th class="wide">Version</th>` : html`<th class="wide">Failure impact</th>`}</tr></thead>
    <tbody>${nodes.map((node) => html`<tr key=${node.name}><td><a href=${'#/hosts/' + node.name}>${node.name}</a></td><td><${IsHost} node=${node}/></td>
        <td class="num">${node.witness ? html`<span class="muted">witness</span>` : node.vms.length}</td><td>${busy(node)}</td>
        <td>${!node.witness && node.memory_bytes > 0 && html`<${Use} percent=${100 * node.memory_used_bytes / node.memory_bytes}/>${technical && html`<small class="wide">of ${bytes(node.memory_bytes)}</small>`}`}</td><td class="num wide">${!node.witness && free(node)}</td>
        ${technical ? html`<td class="num wide">${!node.witness && node.cpus}</td><td class="wide">${!node.witness && html`<${FencingStatus} node=${node}/>`}</td><td class="wide muted">${node.version}</td>`
            : html`<td class="wide muted wraps"><${IfItFails} node=${node}/></td>`}</tr>`)}</tbody>
</table></div>`;
}

// VMs mostly lack the same.
function Weak({ items }) {
    const whys = new Map();
    for (const { vm, why } of items) whys.set(why, [...(whys.get(why) ?? []), vm]);
    return html`<section class="card"><header><h2>VMs without failover</h2></header><ul class="log">${[...whys].slice(0, 12).map(([why, names]) => html`
        <li class="pair-line"><span><${Names} names=${names} place="vms"/></span><p class="muted">${sentence(why)}</p></li>`)}</ul>
        ${whys.size > 12 && html`<p class="muted">${whys.size - 12} more not shown.</p>`}</section>`;
}

const MOST = 12;                   // things that are told at once
const Names = ({ names, place }) => html`${names.slice(0, 6).map((name, index) => html`${index > 0 && ', '}<a href=${`#/${place}/${name}`}><b>${name}</b></a>`)}${names.length > 6 && ` and ${names.length - 6} more`}`;

const FEW = 5;
const RECENT = 8;                  // events
function Busiest({ vms }) {
    const figures = useFigures();
    const busy = [...vms.values()].filter((vm) => ['running', 'migrating'].includes(vm.state) && !vm.unavailable).map((vm) => ({ vm, rates: figures.vm(vm.name) })).filter(({ rates }) => rates)
        .sort((a, b) => b.rates.cpu_percent / b.vm.spec.cpus - a.rates.cpu_percent / a.vm.spec.cpus);
    if (busy.length <= 1) return null;
    return html`<section class="card"><header><h2>Busiest VMs</h2><a href="#/vms">View all VMs</a></header><div class="scroll"><table>
        <thead><tr><th>VM</th><th>Host</th><th>CPU</th><th class="num">Disk, MiB/s</th><th class="num">Net, MiB/s</th></tr></thead>
        <tbody>${busy.slice(0, FEW).map(({ vm, rates }) => html`<tr key=${vm.name}><td class="cut"><a href=${'#/vms/' + vm.name}>${vm.name}</a></td><td>${vm.host}</td>
            <td><${Use} percent=${rates.cpu_percent / vm.spec.cpus}/></td><td class="num"><${Megabytes} of=${diskOf(rates)}/></td><td class="num"><${Megabytes} of=${networkOf(rates)}/></td></tr>`)}</tbody></table></div></section>`;
}

export function Overview() {
    const { cluster, nodes, vms, reading, events } = useCluster();
    const urgent = needs();
    const banners = incidents().filter((incident, index) => index === 0 || isCritical(incident)).slice(0, FEW); // Alerts has the rest
    const storage = useStorage(), pools = useStorage('pools');
    const figures = useFigures();
    const [standby] = useRead(() => ask('GET', 'standby'), [events.filter((event) => event.kind.startsWith('standby.')).at(-1)?.index]);
    const bound = cluster.ha.not_for.filter(({ vm }) => vm);
    const shutdown = areAllLeaving() && (countRunning() > 0 ? `All VMs are being shut down: ${stillRun(countRunning())}.` : 'All VMs are shut down.');
    return html`<${Head} title="Overview" note=${shutdown}>${may('operator') && html`<a class="btn primary" href="#/new" data-cmd="drover vm create"><${Icon} name="plus"/>Create VM…</a>`}<//>
        <${Strip} sites=${standby?.sites}/>${banners.map((incident) => html`<${Incident} incident=${incident}/>`)}
        <div class="grid"><div class="span2 stack"><${Capacity} figures=${figures} storage=${storage} pools=${pools}/><${Later} name="RunningTasks" quiet/>
            <${Card} title="Hosts"><${HostTable} nodes=${nodes} storage=${storage}/><//><${Busiest} vms=${vms}/></div>
        <div class="stack"><${Card} title="Alerts">${urgent.length === 0 ? html`<p class="muted">${reading ? 'Loading…' : 'No alerts.'}</p>` : html`<ul class="list need">
            ${urgent.slice(0, MOST).map((need) => html`<li key=${`${need.href} ${need.key ?? need.text}`} class=${need.bad ? 'crit' : 'warn'}><${Icon} name=${need.bad ? 'crit' : 'warn'}/>
                <div><${Names} names=${need.names} place=${need.href.split('/')[1]}/>${need.text}${need.more && html`<small>${sentence(need.more)}</small>`}</div>
                ${need.href && html`<a class="btn quiet" href=${need.href} aria-label=${`Open ${need.place}`}>Open</a>`}</li>`)}</ul>`}
            ${urgent.length > MOST && html`<p class="muted">${urgent.length - MOST} more. <a href="#/vms">View all VMs</a></p>`}<//>
            ${bound.length > 0 && html`<${Weak} items=${bound}/>`}<${IfStandby} name="StandbyLine"/>
            <${Card} title="Recent events" actions=${html`<a href="#/events">View all events</a>`}><${Log} events=${linesOf(events)} most=${RECENT}/><//></div></div>`;
}

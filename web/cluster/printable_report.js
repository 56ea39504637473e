// SPDX-License-Identifier: Apache-2.0
// The cluster on paper: for a colleague who has to step in, and for an auditor. All times are written out, as paper is read later.
import { useEffect, useState } from '../vendor/hooks.js';
import { ask, may, now, state } from '../api.js';
import { Note, bytes, capital, count, duration, html, size, statusOfHost, statusOfReplica, statusOfVm, useCluster } from '../components.js';

const PART = 1000;                 // events in one answer
const PARTS = 8;                   // of each kind
const ARRIVALS = ['vm.started', 'migration.done'];
const STAYS = 5;                   // of each VM, the latest
const LATE_MS = 26 * 3600000;

const two = (number) => String(number).padStart(2, '0');
const day = (unixMs) => { const date = new Date(unixMs); return `${date.getFullYear()}-${two(date.getMonth() + 1)}-${two(date.getDate())}`; };
const time = (unixMs) => { const date = new Date(unixMs); return `${day(unixMs)}\u00a0${two(date.getHours())}:${two(date.getMinutes())}`; };
const byName = (a, b) => (a.name < b.name ? -1 : 1);
const latest = (list, timeOf) => list.reduce((best, one) => (best && timeOf(best) > timeOf(one) ? best : one), undefined);
const lines = (list) => list.filter(Boolean).map((line) => html`<div>${line}</div>`);

function grouped(list, keyOf) {
    const groups = new Map();
    for (const one of list) {
        if (!groups.has(keyOf(one))) groups.set(keyOf(one), []);
        groups.get(keyOf(one)).push(one);
    }
    return groups;
}

// The latest ones, oldest first; and the index before which others were left out.
async function readKind(kind) {
    let all = [];
    for (let part = 0; part < PARTS; part++) {
        const { events } = await ask('GET', `events?limit=${PART}&text=${kind}${all.length > 0 ? `&before=${all[0].index}` : ''}`);
        if (events.length === 0) return { all, from: 0 };
        all = [...events, ...all];
    }
    return { all, from: all[0].index };
}

async function readEvents() {
    const kinds = await Promise.all(ARRIVALS.map(readKind));
    const from = Math.max(...kinds.map((kind) => kind.from));
    return kinds.flatMap(({ all }, at) => all.filter((event) => event.kind === ARRIVALS[at] && event.index >= from)).sort((a, b) => a.index - b.index);
}

// All or nothing: a page with a part left out would say that there is none of it.
async function readAll() {
    const [events, saved, { disks }, people, programs, given] = await Promise.all([readEvents(), ask('GET', 'backups'), ask('GET', 'disks'),
        ...(may('admin') ? [ask('GET', 'users'), ask('GET', 'access-tokens'), ask('GET', 'rights')] : [])]);
    const { cluster, nodes, vms } = state;
    return { at: now(), cluster, nodes, vms: [...vms.values()].sort(byName), events, saved, disks, users: people?.users, tokens: programs?.access_tokens, rights: given?.rights };
}

const Table = ({ titles, rows }) => (rows.length === 0 ? html`<p class="muted">None.</p>` : html`<div class="scroll" tabindex="0"><table>
    <thead><tr>${titles.map((title) => html`<th>${title}</th>`)}</tr></thead>
    <tbody>${rows.map(([name, ...cells]) => html`<tr><th scope="row">${name}</th>${cells.map((cell) => html`<td>${cell}</td>`)}</tr>`)}</tbody></table></div>`);

const healthOf = ({ health }) => (!health ? 'No data' : health.ailments.length > 0 ? html`<b>${count(health.ailments.length, 'warning')}</b>`
    : `No faults${health.unseen.length > 0 ? '; some checks unavailable' : ''}`);

const HostsPart = ({ nodes }) => html`<section class="card"><header><h2>Hosts</h2></header><${Table} titles=${['Host', 'Status', 'Address', 'Size', 'Fencing', 'Hardware health', 'Version']}
    rows=${nodes.map((node) => [node.name, statusOfHost(node)[2], lines([node.address.replace(/:\d+$/, ''), node.address2]),
        node.witness ? 'witness' : `${count(node.cpus, 'CPU')}, ${bytes(node.memory_bytes)}`,
        node.witness ? '' : lines([node.watchdog_ms > 0 ? 'watchdog' : !node.power?.proven && 'none', node.power?.proven && 'fence agent']), healthOf(node), node.version])}/></section>`;

// A start on the host where it ran before is no new stay.
function staysOf(events = []) {
    const stays = events.filter((event, index) => event.node_id !== events[index - 1]?.node_id);
    return stays.length === 0 ? 'No start recorded' : lines([...stays.slice(-STAYS).reverse().map((event) => `${event.node ?? 'a former host'} from ${time(event.unix_ms)}`),
        stays.length > STAYS && `and ${stays.length - STAYS} earlier`]);
}

function VmsPart({ vms, events, disks }) {
    const arrivals = grouped(events, (event) => event.vm_id);
    const own = grouped(disks, (disk) => disk.vm);
    const disksOf = ({ name, spec }) => {
        const known = own.get(name) ?? [], others = (spec.disks ?? []).filter((disk) => !disk.cdrom).length - known.length;
        return lines([...known.map((disk) => `${size(disk.size)} on ${disk.copies.map((copy) => `${copy.host}${copy.state === 'current' ? '' : ` (${statusOfReplica(copy)})`}`).join(', ') || `pool ${disk.pool}`}`),
            others > 0 && `${others} external`]);
    };
    return html`<section class="card"><header><h2>VMs</h2></header><${Table} titles=${['VM', 'Status', 'Size', 'Disks', 'Addresses', 'Host history']}
        rows=${vms.map((vm) => [html`${vm.name}<small>${[vm.spec.description, vm.guest_system].filter(Boolean).join(' · ')}</small>`, `${statusOfVm(vm)[2]}${vm.host ? ` on ${vm.host}` : ''}`,
            `${count(vm.spec.cpus, 'CPU')}, ${size(vm.spec.memory)}`, disksOf(vm), lines((vm.addresses ?? []).slice(0, 2)), staysOf(arrivals.get(vm.id))])}/>
        ${vms.length > 0 && events.length > 0 && html`<p class="small muted">Based on events since ${time(events[0].unix_ms)}.</p>`}</section>`;
}

function proofOf(backups) {
    const tried = backups.filter(({ proof }) => proof && proof.state !== 'running');
    const last = latest(tried, ({ proof }) => proof.unix_ms), good = latest(tried.filter(({ proof }) => proof.state === 'done'), ({ proof }) => proof.unix_ms);
    return !last ? 'Not tested' : lines([last !== good && html`<b>failed ${time(last.proof.unix_ms)}: ${last.proof.reason}</b>`,
        good && `${time(good.proof.unix_ms)}: backup of ${day(good.unix_ms)} booted in ${duration(good.proof.took_ms)}`]);
}

function BackupsPart({ at, cluster: { settings }, vms, saved }) {
    if (!saved.to) return html`<section class="card"><header><h2>Backups</h2></header><p><b>No backups are configured.</b></p></section>`;
    const of = grouped(saved.backups.filter((backup) => !backup.vm_deleted && backup.state === 'done'), (backup) => backup.vm);
    const row = ({ name, spec }) => {
        const good = of.get(name) ?? [], last = latest(good, (backup) => backup.unix_ms);
        if (!last) return [name, spec.no_backup ? 'excluded' : html`<b>none</b>`, '', ''];
        return [name, html`${time(last.unix_ms)}${spec.no_backup ? ', now excluded' : at - last.unix_ms > LATE_MS && html`, <b>overdue</b>`}`,
            `${good.length} since ${day(latest(good, (backup) => -backup.unix_ms).unix_ms)}`, proofOf(good)];
    };
    const minute = settings.backup_minute ?? 0;
    return html`<section class="card"><header><h2>Backups</h2></header>
        <p>Target: <code>${saved.to}</code>, daily from ${two(Math.floor(minute / 60))}:${two(minute % 60)}. Retention:
            ${' '}${settings.backup_days} daily, ${settings.backup_weeks} weekly and ${settings.backup_months} monthly.
            ${' '}The cluster state ${saved.state_unix_ms ? `was backed up on ${time(saved.state_unix_ms)}` : html`is <b>not</b> backed up`}.</p>
        ${saved.copies.length === 0 ? html`<p>No offsite copy.</p>` : saved.copies.map((copy) => html`<p>Offsite target: <code>${copy.to}</code>.
            ${' '}Last complete copy: ${copy.whole_unix_ms ? time(copy.whole_unix_ms) : 'never'}${copy.late && html`: <b>overdue</b>`}.</p>`)}
        <${Table} titles=${['VM', 'Last backup', 'Retained', 'Last restore test']} rows=${vms.map(row)}/>
        <p class="small muted">A restore test boots a VM from the backup.</p></section>`;
}

const rolesOf = (role, rights) => lines([(role !== 'none' || rights.length === 0) && role, ...rights.map((right) => `${right.role} on ${right.vm ? `VM ${right.vm}` : `VMs tagged ${right.tag}`}`)]);

const PeoplePart = ({ at, cluster, users, tokens, rights }) => html`<section class="card"><header><h2>Users and access</h2></header>${!users ? html`<p class="muted">Visible to administrators only.</p>` : html`
    <${Table} titles=${['Name', 'Type', 'Role', 'Authentication']} rows=${[
        ...users.map((user) => [user.name, 'user', rolesOf(user.role, rights.filter((right) => right.person === user.name || user.groups.includes(right.group))),
            `${user.directory ? 'directory' : user.once ? 'temporary' : 'local'} password${user.second_factor ? ', two-factor' : ''}`]),
        ...tokens.map((token) => [token.name, 'API token', rolesOf(token.role, rights.filter((right) => right.token === token.name)),
            token.expires_unix_ms === 0 ? 'never expires' : `${token.expires_unix_ms < at ? 'expired' : 'valid until'} ${day(token.expires_unix_ms)}`])]}/>
    <p class="small muted">Two-factor authentication is ${cluster.settings.second_factor ? 'required' : 'optional'}. Root on any host also has administrator access.</p>`}</section>`;

export function Paper() {
    const { me } = useCluster();
    const [all, setAll] = useState(null);
    const [failure, setFailure] = useState('');
    const read = () => { setFailure(''); readAll().then(setAll, (error) => setFailure(error.message)); };
    useEffect(read, []);
    if (!all) return failure ? html`<${Note} kind="bad">${capital(failure)}. <button class="btn" onClick=${read}>Try again</button><//>` : html`<p class="muted">Loading…</p>`;
    const { at, cluster, nodes, vms } = all;
    return html`<div class="paper stack"><div class="head"><div><h1>Cluster report, ${time(at)}</h1>
            <p>${capital(count(nodes.length, 'host'))} and ${count(vms.length, 'VM')}. Generated by ${me.name} on ${location.host}. Time zone: ${Intl.DateTimeFormat().resolvedOptions().timeZone}.</p></div>
            <div class="row"><button class="btn primary" onClick=${() => print()}>Print</button></div></div>
        <section class="card"><header><h2>Status</h2></header><ul>
            ${(cluster.incidents ?? []).filter(({ kind, severity }) => severity === 'critical' || kind === 'host_down').map(({ title }) => html`<li><b>${capital(title)}.</b></li>`)}
            <li>${cluster.stale ? html`<b>Quorum lost: this is the last state known to ${cluster.node}.</b>` : cluster.ha.on ? 'HA is active: VMs fail over if any one host fails.'
                : html`<b>HA is inactive:</b> ${cluster.ha.summary ?? cluster.ha.why}.`}</li>
            ${(cluster.warnings ?? []).map((text) => html`<li>${capital(text)}.</li>`)}</ul></section>
        <${HostsPart} ...${all}/><${VmsPart} ...${all}/><${BackupsPart} ...${all}/><${PeoplePart} ...${all}/></div>`;
}

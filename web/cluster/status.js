// SPDX-License-Identifier: Apache-2.0
// The top of the overview: the status strip, incident banners and capacity bars.
import { may, now, state } from '../api.js';
import { Bar, Card, Cmd, Icon, Status, bytes, capital, clock, count, duration, html, moment, plain, seconds, statusOfHost, when } from '../components.js';

const NAMES = 6;
const listed = (names) => `${names.slice(0, NAMES).join(', ')}${names.length > NAMES ? ` and ${names.length - NAMES} more` : ''}`;

// Under a leader of an older release, only the list of VMs tells of guests that have crashed or are frozen.
const unreported = () => (state.cluster.incidents_partial ? [...state.vms.values()].filter((vm) => vm.guest_panicked || vm.state === 'frozen').map(({ name }) => name) : []);

// What is down or at risk, worst first.
export function incidents() {
    const known = state.cluster.incidents ?? [], vms = unreported();
    return vms.length === 0 ? known : [...known.filter(isCritical), {
        kind: 'vms_unavailable', severity: 'critical', vms, title: `${count(vms.length, 'VM')} crashed or frozen`, outlook: '', steps: [],
        impact: [{ state: 'critical', text: `Unavailable: ${listed(vms)}.` }], action: 'The page of each VM gives the cause.', command: `drover vm show ${vms[0]}`,
    }, ...known.filter((one) => !isCritical(one))];
}
export const isCritical = (incident) => incident.severity === 'critical';

// Each tile is [kind, value, detail], and may name an icon after these.
function quorumTile({ stale, voters, leader, voters_up: up, voters_reachable: reachable }) {
    const required = Math.floor(voters / 2) + 1;
    if (stale) return ['crit', 'Quorum lost', reachable < required ? `${reachable} of ${voters} votes, ${required} required` : 'No leader elected'];
    return up < voters && up === required ? ['warn', `${up} of ${voters}`, 'No spare vote'] : ['ok', `${up} of ${voters}`, `Leader ${leader}`];
}

function haTile({ stale, ha, vms_unavailable: unavailable }) {
    const summary = capital(ha.summary ?? ha.why);
    if (ha.state === 'failing_over') return ['crit', 'Failing over', summary];
    if (ha.state === 'inactive' || !ha.on) return [stale || unavailable > 0 ? 'crit' : 'warn', 'Inactive', summary];
    return ['ok', 'Active', ha.fencing_ms ? `Failover takes about ${Math.ceil(ha.fencing_ms / 1000)} s` : summary];
}

function hostsTile() {
    const others = state.nodes.map(statusOfHost).filter(([kind]) => kind !== 'ok');
    const online = state.nodes.length - others.length, drained = state.nodes.filter((node) => node.draining).length;
    const [kind, , name] = others.find(([one]) => one === 'crit') ?? others[0] ?? [];
    if (!kind) return ['ok', `${online} online`, 'None in maintenance'];
    const rest = `${state.cluster.stale ? `${state.nodes.length} in total` : `${online} online`}${drained > 0 && name !== 'Maintenance' ? `, ${drained} in maintenance` : ''}`;
    const down = others.filter((one) => ['Offline', 'Not responding'].includes(one[2]));
    if (down.some((one) => one[2] !== name)) return [kind, `${down.length} down`, rest];
    return [kind, `${others.filter((one) => one[2] === name).length} ${name === 'Maintenance' ? 'in maintenance' : name.toLowerCase()}`, rest];
}

function vmsTile({ stale, vms, vms_running: running, vms_unavailable: reported = 0, vms_stopped: stopped }) {
    const unavailable = reported + unreported().length;
    if (stale) return ['crit', 'Unknown', 'HA VMs freeze'];
    if (unavailable > 0) return ['crit', `${unavailable} unavailable`, `${Math.min(running, vms - unavailable - stopped)} running, ${stopped} stopped`];
    return ['ok', `${running} running`, stopped === undefined ? `${vms} in total` : `${stopped} stopped`];
}

function alertsTile(area) {
    const found = (state.cluster.alerts ?? []).filter((alert) => alert.area === area);
    return found.length > 0 && ['warn', count(found.length, 'alert'), 'See Alerts'];
}

function backupsTile({ backups_go: hasTarget, settings, vms }) {
    if (!hasTarget) return [vms > 0 ? 'warn' : 'off', 'Not set up', 'No backup target'];
    if (incidents().some(({ kind }) => kind === 'backup_failed')) return ['warn', 'Failed', 'See Alerts'];
    return alertsTile('backup') || ['ok', 'Scheduled', `Daily from ${clock(new Date(2000, 0, 1, 0, settings.backup_minute ?? 0).getTime())}`];
}

function recoveryTile(sites) {
    if (!sites) return alertsTile('standby') || ['off', 'No data', ''];
    if (sites.length === 0) return ['off', 'Not set up', 'No DR site'];
    const silent = sites.find((site) => site.state !== 'answers');
    return alertsTile('standby') || (silent ? ['warn', silent.state === 'never-heard' ? 'Not connected' : 'Disconnected', silent.name] : ['ok', 'Connected', listed(sites.map(({ name }) => name))]);
}

// Of the host that is furthest behind, and the oldest check.
function pendingTile(version) {
    const reports = state.nodes.map(({ updates }) => updates).filter((one) => one?.checked_unix_ms), most = (field) => Math.max(...reports.map((one) => one[field]));
    if (state.nodes.some(({ updates }) => updates?.problem) && most('security_count') <= 0) return ['warn', 'Check failed', `Version ${version}`];
    if (reports.length === 0) return ['off', 'Not checked', `Version ${version}`];
    const checked = `Checked ${when(Math.min(...reports.map((one) => one.checked_unix_ms)))}`;
    if (most('package_count') > 0) return [most('security_count') > 0 ? 'warn' : 'busy', `${most('package_count')} available`, checked, most('security_count') > 0 ? 'warn' : 'update'];
    if (reports.some(({ reboot }) => reboot)) return ['warn', 'Reboot required', checked];
    return reports.length < state.nodes.length ? ['off', 'Not checked', count(state.nodes.length - reports.length, 'host')] : ['ok', 'Up to date', checked];
}

const updatesTile = ({ updating, version }) => (updating ? ['busy', 'Updating', 'Rolling update'] : alertsTile('update') || pendingTile(version));

export function Strip({ sites }) {
    const { cluster } = state;
    /** @type {any[][]} */
    const tiles = [['Quorum', 'hosts', quorumTile(cluster)], ['High availability', 'hosts', haTile(cluster)], ['Hosts', 'hosts', hostsTile()], ['Virtual machines', 'vms', vmsTile(cluster)],
        ['Backups', 'backups', backupsTile(cluster)], ['Disaster recovery', 'standby', recoveryTile(sites)], ['Updates', 'updates', updatesTile(cluster)]];
    if (state.silent) for (const tile of tiles) tile[2] = ['off', 'Unknown', 'No connection'];
    return html`<nav class="card strip" aria-label="Cluster status">${tiles.map(([title, place, [kind, value, detail, icon]]) => html`
        <a href=${`#/${place}`} class=${kind}><small>${title}</small><${Status} kind=${kind} icon=${icon}>${value}<//><small>${detail}</small></a>`)}</nav>`;
}

// ---- incidents ----

const PLACES = { blocks_lost: ['#/storage', 'Storage'], replicas_degraded: ['#/storage', 'Storage'], backup_failed: ['#/backups', 'Backups'], vms_unavailable: ['#/vms', 'VMs'] };
// The page on which an incident is dealt with: [href, name].
export function placeOf({ kind, node, vms }) {
    if (node) return [`#/hosts/${node}`, node];
    return kind === 'vms_unavailable' && vms.length === 1 ? [`#/vms/${vms[0]}`, vms[0]] : PLACES[kind] ?? ['#/hosts', 'Hosts'];
}

const MARKS = { ok: ['ok', 'ok'], running: ['busy', 'busy'], waiting: ['off', 'wait'], warning: ['warn', 'warn'], critical: ['crit', 'crit'] };
const Lines = ({ lines, none = 'None.' }) => (lines.length === 0 ? html`<p>${none}</p>` : html`<ul class="steps">${lines.map(({ state: mark, text }) => html`
    <li class=${MARKS[mark][0]}><${Icon} name=${MARKS[mark][1]}/><div>${plain(text)}</div></li>`)}</ul>`);

const DAY_MS = 86400000;
const since = (unixMs) => `Since ${now() - unixMs < DAY_MS ? seconds(unixMs) : moment(unixMs)} (${duration(Math.max(0, now() - unixMs))} ago)`;

export function Incident({ incident }) {
    const { title, outlook, impact, steps, action, command, since_unix_ms: began } = incident;
    const kind = isCritical(incident) ? 'crit' : 'warn', [href, place] = placeOf(incident);
    return html`<section class=${`card incident ${kind}`}>
        <header><${Icon} name=${kind}/><h2 aria-live=${kind === 'crit' ? 'assertive' : 'polite'}>${plain(title)}</h2><span class="end">${began && `${since(began)} · `}<b>${outlook}</b></span></header>
        <div class="panes"><div><h3>Impact</h3><${Lines} lines=${impact}/></div><div><h3>What the cluster does</h3><${Lines} lines=${steps} none="No automatic action."/></div>
            <div><h3>What to do</h3><p>${action}</p><a class="btn" href=${href}>Open ${place}</a>${may('operator') && html`<${Cmd} text=${command}/>`}</div></div></section>`;
}

// ---- capacity ----

// The reserve is the largest online host: what a failover must be able to do without.
function Row({ title, hosts, sizeOf, usedOf, unit }) {
    const sum = (some, of) => some.reduce((all, node) => all + (of(node) ?? 0), 0), online = hosts.filter((node) => node.state === 'up' && !node.draining);
    const total = sum(hosts, sizeOf), lost = total - sum(online, sizeOf), used = sum(online, usedOf), share = (part) => 100 * part / total;
    const reserve = lost > 0 || online.length < 2 ? 0 : Math.max(...online.map((node) => sizeOf(node) ?? 0)), apart = lost || reserve;
    if (total === 0 || online.every((node) => usedOf(node) === undefined)) return html`<div class="cap"><span>${title}</span><b></b><${Bar} tall percent=${0}/><div class="muted">No data</div></div>`;
    return html`<div class="cap"><span>${title}</span><b>${Math.round(share(used))}%</b>
        <${Bar} tall percent=${share(used)}><rect class=${lost ? 'lost' : 'reserve'} x=${`${100 - share(apart)}%`} width=${`${share(apart)}%`} height="100%"/><//>
        <div>${unit(used)} of ${unit(total)}<small>${unit(Math.max(0, total - used - apart))} free${apart > 0 && `, ${unit(apart)} ${lost ? 'unavailable' : 'reserve'}`}</small></div></div>`;
}

// A shared pool counts as one host that is always online, so it has no reserve.
function PoolRow({ pool, hosts }) {
    const isShared = pool.kind !== 'replicated', partOn = (node) => (isShared ? pool : pool.hosts.find((part) => part.node === node.name));
    return html`<${Row} title=${`Pool ${pool.name}`} hosts=${isShared ? [{ state: pool.state === 'unavailable' ? 'dead' : 'up' }] : hosts.filter(partOn)}
        sizeOf=${(node) => partOn(node).size_bytes} usedOf=${(node) => partOn(node).used_bytes} unit=${bytes}/>`;
}
const isInUse = (pool) => pool.default || pool.disks > 0 || pool.kind !== 'replicated' || pool.hosts.some((part) => part.devices.length > 0);

export function Capacity({ figures, storage, pools }) {
    const hosts = state.nodes.filter((node) => !node.witness), pool = (node) => storage.find((one) => one.node === node.name);
    const isWhole = hosts.every((node) => node.state === 'up' && !node.draining);
    const key = (percent, text, kind = '') => html`<small class="key"><${Bar} percent=${percent}>${kind && html`<rect class=${kind} width="100%" height="100%"/>`}<//>${text}</small>`;
    return html`<${Card} title="Capacity" actions=${html`<span class="end">${key(0, 'Used', 'used')}${key(0, 'Free')}${hosts.length > 1 && (isWhole ? key(0, 'Failover reserve', 'reserve') : key(0, 'Unavailable', 'lost'))}</span>`}>
        <${Row} title="CPU" hosts=${hosts} sizeOf=${(node) => node.cpus} usedOf=${(node) => figures.node(node.name) && figures.node(node.name).cpu_percent / 100} unit=${(cpus) => Number(cpus.toFixed(1))}/>
        <${Row} title="Memory" hosts=${hosts} sizeOf=${(node) => node.memory_bytes} usedOf=${(node) => node.memory_used_bytes} unit=${bytes}/>
        ${pools.length > 1 ? pools.filter(isInUse).map((one) => html`<${PoolRow} key=${one.name} pool=${one} hosts=${hosts}/>`)
            : html`<${Row} title="Storage" hosts=${hosts} sizeOf=${(node) => pool(node)?.size_bytes} usedOf=${(node) => pool(node)?.used_bytes} unit=${bytes}/>`}<//>`;
}

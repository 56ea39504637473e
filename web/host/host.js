// SPDX-License-Identifier: Apache-2.0
// The page of one host: its status, what is happening to it, and its tabs.
import { ask, may, state } from '../api.js';
import { Card, Facts, FencingStatus, Head, Is, IsHost, Log, ROWS, Status, Tabs, Use, areAllLeaving, bytes, capital, count, html, linesOf, refuses, statusOfHost, useCluster, useRead } from '../components.js';
import { ifSilent, silence } from '../cluster/overview.js';
import { Later } from '../lazy.js';
import { Graphs } from '../monitor/graphs.js';
import { Megabytes, diskOf, networkOf, useFigures } from '../monitor/metrics.js';
import { Usage } from '../vm/vms.js';
import { Fencing } from './fencing.js';
import { Grade, Health } from './health.js';
import { HostActions, MaintenanceRisks, containerNote, migratingOf, quorumWarning } from './host_actions.js';

const RECENT = 8;                  // events
const EVENTS = 200;

// [title, text] of a state that needs an explanation.
function situationOf(node) {
    const { name, vms } = node, silent = silence(node);
    const check = (otherwise) => (refuses(node) ? 'The host is probably on: check droverd there with “systemctl status droverd”.' : otherwise);
    if (node.state === 'suspect') return [`${name} is not responding${vms.length > 0 ? `: ${count(vms.length, 'VM')} unavailable` : ''}`, `${silent} ${check('Check its power and network.')} ${ifSilent(node)}`];
    if (node.state === 'dead') return [`${name} is offline`, `The host is fenced. ${silent} ${check('Repair it and power it on.')} It rejoins automatically.`];
    if (silent) return [`${name} is not responding`, `${silent} ${check('Check its power and network.')}`];
    if (node.ups_held) return [`${name} is drained by its UPS`, 'The host runs no VMs until mains power is back.'];
    if (node.leaving && !areAllLeaving()) {
        return node.state === 'off' ? [`${name} is shut down`, 'The host was shut down or is rebooting. It rejoins automatically after booting.'] : ['Reboot or shutdown pending', 'The host is about to reboot or shut down.'];
    }
    if (!node.draining) return null;
    const warning = quorumWarning(node), isLastVote = state.nodes.length > 1 && state.cluster.failures_tolerated === 0 && node.vote === 'yes';
    const power = warning || (isLastVote ? 'It can be shut down cleanly, but cutting its power would lose quorum.' : 'It can be powered off.');
    return vms.length === 0 ? [warning ? 'Maintenance mode: keep this host on' : 'Maintenance mode', `The host is drained. ${power} It runs no VMs until you exit maintenance mode.`]
        : [`Draining: ${count(vms.length, 'VM')} remaining`, `${migratingOf(node) > 0 ? 'The VMs are being live-migrated to other hosts. They migrate back after you exit maintenance mode. ' : ''}${containerNote(node)}${warning}`];
}

function Situation({ node }) {
    const [title, text] = situationOf(node) ?? [], [kind, icon] = statusOfHost(node);
    return title && html`<${Card} kind=${kind === 'ok' ? 'busy' : kind} icon=${icon} title=${title}><p>${text}</p>${node.draining && node.state === 'up' && may('operator') && html`<${MaintenanceRisks} node=${node}/>`}<//>`;
}

function OwnVms({ node }) {
    const figures = useFigures();
    const [details] = useRead(async () => node.draining && ask('GET', `nodes/${node.name}`), [node]); // only this answer has what holds up a drain
    const own = node.vms.map((name) => state.vms.get(name)).filter(Boolean), whyOf = (vm) => details?.remaining?.find((item) => item.vm === vm.name && !vm.migration)?.why;
    return html`<${Card} title="Virtual machines" actions=${html`<a href="#/vms">View all VMs</a>`}>${own.length === 0 ? html`<p class="muted">No VMs.</p>` : html`<div class="scroll"><table>
        <thead><tr><th>Name</th><th>Status</th><th>CPU</th><th>Memory</th><th class="num wide">Disk, MiB/s</th><th class="num wide">Net, MiB/s</th></tr></thead>
        <tbody>${own.slice(0, ROWS).map((vm) => html`<tr key=${vm.name}><td class="cut"><a href=${`#/vms/${vm.name}`}>${vm.name}</a></td>
            <td><${Is} vm=${vm}/>${whyOf(vm) && html`<small class="wraps">${capital(whyOf(vm))}</small>`}</td><${Usage} vm=${vm} rates=${figures.vm(vm.name)}/>
            ${[diskOf, networkOf].map((rateOf) => html`<td class="num wide">${figures.vm(vm.name) && html`<${Megabytes} of=${rateOf(figures.vm(vm.name))}/>`}</td>`)}</tr>`)}</tbody></table></div>`}
        ${own.length > ROWS && html`<p class="muted">${own.length - ROWS} more not shown.</p>`}<//>`;
}

const Details = ({ node }) => html`<${Card} title="Details"><${Facts} rows=${[
    ['Role', `${node.witness ? 'Witness: votes, but runs no VMs' : 'Hypervisor'}${node.leader ? ', cluster leader' : ''}`], ['Address', node.address],
    !node.witness && ['CPUs', node.cpus],
    node.memory_bytes > 0 && !node.witness && ['Memory allocated', html`<${Use} percent=${100 * node.memory_used_bytes / node.memory_bytes}/><small>${bytes(node.memory_used_bytes)} of ${bytes(node.memory_bytes)}</small>`],
    !node.witness && ['Fencing', html`<a href=${`#/hosts/${node.name}/fencing`}><${FencingStatus} node=${node}/></a>`], ['Version', node.version],
]}/><//>`;

// A migration is an event of its target, and belongs to its source as well.
const recentEventsOf = (name) => state.events.filter((event) => event.node === name || (event.kind === 'migration.done' && event.arguments?.source === name));

function Performance({ node, large = true }) {
    const rates = useFigures().node(node.name);
    return html`<${Graphs} path=${`nodes/${node.name}`} cpus=${node.cpus || 1} memory=${rates?.memory_total_bytes ?? node.memory_bytes} large=${large} hasDetails=${Boolean(large)} isDown=${['suspect', 'dead', 'off'].includes(node.state)}/>`;
}

const hasFaults = (node) => node.health?.ailments.length > 0;
const Summary = ({ node }) => html`<div class="grid"><div class="span2 stack">${hasFaults(node) && html`<${Health} node=${node}/>`}
        ${!node.witness && html`<${OwnVms} node=${node}/><${Performance} node=${node} large=${false}/>`}${!hasFaults(node) && html`<${Health} node=${node}/>`}</div>
    <div class="stack"><${Details} node=${node}/><${Card} title="Recent events" actions=${html`<a href=${`#/hosts/${node.name}/events`}>View all events</a>`}>
        <${Log} events=${linesOf(recentEventsOf(node.name))} most=${RECENT}/><//></div></div>`;

const UPLINKS = { up: ['ok', 'Up'], unstable: ['warn', 'Unstable'], down: ['crit', 'Down'] };
const Network = ({ node }) => html`<div class="grid"><div class="span2 stack"><${Later} name="Links" node=${node.name}/>
    ${!node.witness && html`<${Later} name="HostNetworks" node=${node.name}/><${Card} title="Uplinks">${!node.uplinks?.length ? html`<p class="muted">No VM on this host uses a bridge with an uplink.</p>` : html`<div class="scroll"><table>
        <thead><tr><th>NIC</th><th>Bridge</th><th>Status</th></tr></thead><tbody>${node.uplinks.map(({ port, bridge, state: how }) => html`
        <tr key=${`${bridge} ${port}`}><td><b>${port}</b></td><td>${bridge}</td><td><${Status} kind=${UPLINKS[how][0]}>${UPLINKS[how][1]}<//></td></tr>`)}</tbody></table></div>`}<//>`}</div>
    <div class="stack"><${Card} title="Addresses"><${Facts} rows=${[['Cluster network', node.address], ['Second network', node.address2 || 'None'], node.api_address && ['API', node.api_address]]}/><//></div></div>`;

function Events({ node: { name } }) {
    const recent = recentEventsOf(name);
    const [stored] = useRead(async () => (await ask('GET', `events?limit=${EVENTS}&node=${name}`)).events, []);
    const older = (stored ?? []).filter((event) => event.index < (recent[0]?.index ?? Infinity));
    return html`<${Card} title="Events" actions=${html`<a href="#/events">Search all events</a>`}><${Log} events=${linesOf([...older, ...recent])} dated/><//>`;
}

// `Body` gets the host. A witness has only the tabs with `witness`.
const TABS = [
    { key: '', title: 'Summary', Body: Summary, witness: true },
    { key: 'performance', title: 'Performance', Body: Performance },
    { key: 'storage', title: 'Storage', Body: ({ node }) => html`<${Later} name="HostStorage" node=${node.name}/>` },
    { key: 'network', title: 'Network', Body: Network, witness: true },
    { key: 'fencing', title: 'Fencing', Body: Fencing },
    { key: 'updates', title: 'Updates', Body: ({ node }) => html`<${Later} name="HostUpdates" node=${node.name}/>`, witness: true },
    { key: 'events', title: 'Events', Body: Events, witness: true },
    { key: 'log', title: 'Log', Body: ({ node }) => html`<${Later} name="LogTab" host=${node.name}/>`, witness: true, role: 'admin' },
];

export function Host({ host: name, tab }) {
    const node = useCluster().nodes.find((one) => one.name === name);
    if (!node) return html`<${Head} title=${`Host “${name}” not found`}/><p><a href="#/hosts">All hosts</a></p>`;
    const tabs = TABS.filter(({ witness, role }) => (witness || !node.witness) && (!role || may(role))), { key, Body } = tabs.find((one) => one.key === tab) ?? tabs[0];
    const facts = [node.address.replace(/:\d+$/, ''), ...(node.witness ? ['Witness'] : [count(node.cpus, 'CPU'), `${bytes(node.memory_bytes)} for VMs`])];
    return html`<${Head} title=${name} badges=${html`<${IsHost} node=${node} badge/>`} note=${facts.join(' · ')}>${may('operator') && html`<${HostActions} node=${node}/>`}<//>
        <${Tabs} base=${`#/hosts/${name}`} tabs=${tabs} current=${key}/><${Situation} node=${node}/><${Grade} node=${node}/><${Body} node=${node}/>`;
}

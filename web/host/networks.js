// SPDX-License-Identifier: Apache-2.0
// The Networks page: the named networks with their state on each host, and which VMs share a network.
import { useState } from '../vendor/hooks.js';
import { ask, may, state } from '../api.js';
import { Card, Facts, Head, Icon, Is, Note, Reading, Status, capital, count, html, matches, order, question, quoted, sentence, tidyName, useCluster, usePolled } from '../components.js';
import { rateText } from '../sizes.js';
import { hasMac, wiringOf } from '../vm/network_field.js';

const FEW = 200; // rows of a network that are shown at once
const POLL_MS = 3000;
const STATES = {
    connected: ['ok', 'Connected'], checking: ['busy', 'Checking'], unchecked: ['off', 'Not checked'], offline: ['off', 'Offline'],
    no_bridge: ['warn', 'No bridge'], no_uplink: ['warn', 'No uplink'], isolated: ['crit', 'Isolated'], split: ['crit', 'Split'],
};
const NEW = { name: '', bridge: '', vlan: 0, description: '', operators: false, check: true };

const input = (id, title, attributes, hint = '') => html`<div class="field"><label for=${id}>${title}</label>
    <input id=${id} name=${id} autocomplete="off" spellcheck="false" ...${attributes}/>${hint && html`<small>${hint}</small>`}</div>`;
const tick = (id, title, isOn, hint) => html`<label class="tick"><input type="checkbox" id=${id} name=${id} defaultChecked=${isOn}/><span>${title}<small>${hint}</small></span></label>`;
const fieldsOf = (network) => html`${input('name', 'Name', { defaultValue: network.name, required: true, maxlength: 32, onInput: tidyName })}
    <div class="pair">${input('vlan', 'VLAN', { defaultValue: network.vlan || '', inputmode: 'numeric', pattern: '[0-9]*', title: 'A VLAN ID, for example 20' }, 'VLAN ID. Leave empty for untagged, which also passes the guest’s own tags')}
        ${input('bridge', 'Bridge', { defaultValue: network.bridge }, 'Leave empty for the default bridge')}</div>
    ${input('description', 'Description', { defaultValue: network.description, maxlength: 200 })}
    ${tick('operators', 'Open to operators', network.operators, 'Otherwise only administrators can connect VMs to it')}
    ${tick('check', 'Check between hosts', network.check, 'Refuses a migration to a host whose switch port lacks the network')}`;

// The fields of the form that differ from `before`.
function changesOf(form, before) {
    if (!form.has('name')) return {};
    const text = (field) => form.get(field).trim();
    const all = { name: text('name'), vlan: Number(text('vlan')), bridge: text('bridge'), description: text('description'), operators: form.has('operators'), check: form.has('check') };
    return Object.fromEntries(Object.entries(all).filter(([field, value]) => value !== before[field]));
}
const optionsOf = (changes) => Object.entries(changes).map(([field, value]) => (typeof value === 'boolean' ? ` --${value ? '' : 'no-'}${field}` : ` --${field} ${quoted(String(value))}`)).join('');

const askAdd = (wiring) => question({
    title: 'Add a network', does: 'Add network', text: 'The switch ports of all hosts must carry its VLAN.', fields: () => fieldsOf({ ...NEW, ...wiring }),
    cmd: (form) => {
        const { name = 'NAME', ...settings } = changesOf(form, NEW);
        return `drover network add ${quoted(String(name))}${optionsOf(settings)}`;
    },
    run: (form) => order('POST', 'networks', changesOf(form, NEW), 'The network was added.'),
});
const askChange = (network) => question({
    title: `Edit network ${network.name}`, does: 'Save network', text: 'The VLAN and bridge can change only while its VMs are stopped.', fields: () => fieldsOf(network),
    cmd: (form) => `drover network set ${network.name}${optionsOf(changesOf(form, network))}`,
    run: (form) => order('PUT', `networks/${network.name}`, changesOf(form, network), 'The network was changed.'),
});
const askRemove = ({ name }) => question({
    title: `Remove network ${name}?`, harm: true, does: 'Remove network', text: 'The hosts’ bridges and the switches stay unchanged.', cmd: `drover network remove ${name}`,
    run: () => order('DELETE', `networks/${name}`, undefined, 'The network was removed.'),
});

// [{network, cards: [{vm, nic}]}]: the named networks, then the other bridges and VLANs that VMs use.
function groupsOf(networks, vms) {
    const groups = new Map(networks.map((network) => [wiringOf(network), { network, cards: [] }]));
    for (const vm of vms) {
        for (const nic of vm.spec.nics) {
            const wiring = nic.network ? networks.find(({ name }) => name === nic.network)
                : networks.find(({ vlan, vms: members, hosts }) => vlan === nic.vlan && members.includes(vm.name) && (!nic.bridge ? vm.spec.nics.length === 1 : hosts[0]?.bridge === nic.bridge)) ?? nic;
            if (!wiring) continue; // it was renamed a moment ago
            if (!groups.has(wiringOf(wiring))) groups.set(wiringOf(wiring), { network: { bridge: nic.bridge, vlan: nic.vlan }, cards: [] });
            groups.get(wiringOf(wiring)).cards.push({ vm, nic });
        }
    }
    return [...groups.values()];
}

// Addresses are detected for a whole VM, so they belong to a NIC only if it is the only one.
function Addresses({ vm, nic }) {
    const isOnly = vm.spec.nics.length === 1, fixed = [nic.ip, nic.ip6].filter((ip) => ip?.includes('/')).map((ip) => ip.split('/')[0]);
    const known = isOnly && vm.addresses.length > 0 ? vm.addresses : fixed;
    return known.length > 0 ? html`<td>${known.join(', ')}</td>` : html`<td class="muted">${vm.addresses.length === 0 ? 'None detected' : 'Unknown for this NIC'}</td>`;
}

const Members = ({ cards }) => html`<div class="scroll"><table class="even">
    <thead><tr><th>VM</th><th>Status</th><th>IP address</th><th class="wide">MAC</th><th class="wide">Limit</th></tr></thead>
    <tbody>${cards.slice(0, FEW).map(({ vm, nic }) => html`<tr key=${nic.mac}><td><a href=${'#/vms/' + vm.name}><b>${vm.name}</b></a></td><td><${Is} vm=${vm}/></td>
        <${Addresses} vm=${vm} nic=${nic}/><td class="wide muted"><code>${nic.mac}</code></td><td class="wide muted">${nic.bandwidth ? rateText(nic.bandwidth) : ''}</td></tr>`)}</tbody></table></div>
    ${cards.length > FEW && html`<p class="muted">${cards.length - FEW} more not shown. Use the filter to narrow the list.</p>`}`;

const Hosts = ({ hosts }) => html`<div class="row">${hosts.map(({ node, state: how }) => {
    const [kind, title] = STATES[how] ?? ['warn', how];
    return html`<${Status} key=${node} kind=${kind} badge>${node}: ${title}<//>`;
})}</div>${hosts.map(({ node, problem }) => problem && html`<${Note} key=${node} kind="warn">${sentence(problem)}<//>`)}`;

function Group({ network, cards }) {
    const action = (title, run) => may('admin') && html`<button class="btn quiet" onClick=${() => run(network)}>${title}</button>`;
    if (!network.name) return html`<${Card} title=${capital(wiringOf(network))} note="Unnamed, not checked" actions=${action('Name network…', askAdd)}><${Members} cards=${cards}/><//>`;
    return html`<${Card} title=${network.name} note=${`${capital(wiringOf(network))}${network.operators ? ', open to operators' : ''}`} actions=${html`${action('Edit…', askChange)}${action('Remove…', askRemove)}`}>
        ${network.description && html`<p class="wraps">${network.description}</p>`}<${Hosts} hosts=${network.hosts}/>
        ${network.check && html`<p class="muted"><small>Checked continuously: the hosts exchange test frames on this network, and report a fault within about 20 seconds.</small></p>`}
        ${cards.length > 0 ? html`<${Members} cards=${cards}/>` : html`<p class="muted">No VMs. Connect one on its Hardware tab.</p>`}<//>`;
}

// The named networks as one host has them.
export function HostNetworks({ node }) {
    const [answer] = usePolled(() => ask('GET', 'networks'), [], () => POLL_MS);
    return answer?.networks.length > 0 && html`<${Card} title="Named networks" actions=${html`<a href="#/networks">Manage networks</a>`}><${Facts} rows=${answer.networks.map((network) => [
        network.name, html`${capital(wiringOf(network))}<${Hosts} hosts=${network.hosts.filter((host) => host.node === node)}/>`])}/><//>`;
}

export function Networks() {
    const vms = [...useCluster().vms.values()];
    const [answer] = usePolled(() => ask('GET', 'networks'), [state.events.filter((event) => event.kind.startsWith('network.')).at(-1)?.index], () => POLL_MS);
    const [text, setText] = useState('');
    const wanted = text.trim().toLowerCase(), groups = groupsOf(answer?.networks ?? [], vms);
    const fits = ({ vm, nic }) => hasMac(nic, wanted) || matches(`${vm.name} ${nic.mac} ${nic.ip} ${nic.ip6} ${vm.addresses.join(' ')}`, wanted);
    const apart = vms.filter((vm) => vm.spec.nics.length === 0).length;
    return html`<${Head} title="Networks" note=${apart > 0 && (apart === vms.length ? 'No VM has a NIC.' : `${count(apart, 'VM has', 'VMs have')} no NIC.`)}>${may('admin') && html`<button class="btn primary" onClick=${() => askAdd({})}>Add network…</button>`}<//>
        ${groups.length > 0 && html`<div class="tools"><label class="find"><${Icon} name="search"/><span class="sr">Filter</span>
            <input type="search" placeholder="Network, VLAN, VM, MAC or IP" value=${text} onInput=${(event) => setText(event.target.value)}/></label></div>`}
        ${answer === undefined ? html`<${Reading} title="Named networks"/>` : groups.map(({ network, cards }) => {
            const isWanted = matches(`${network.name ?? ''} ${wiringOf(network)} ${network.description ?? ''}`, wanted), shown = isWanted ? cards : cards.filter(fits);
            return (isWanted || shown.length > 0) && html`<${Group} key=${wiringOf(network)} network=${network} cards=${shown}/>`;
        })}
        ${answer?.networks.length === 0 && html`<${Card} title="No named networks"><p class="muted">Add a network to give a VLAN or bridge a name. The hosts then check that their switch ports carry it.</p><//>`}`;
}

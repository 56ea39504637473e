// SPDX-License-Identifier: Apache-2.0
// Search: VMs, hosts, networks, disks, actions, pages and chapters of the manual, by the beginnings of their words in any order.
import { useEffect, useRef, useState } from './vendor/hooks.js';
import { actionsOf, actionsOfMany, commandOf } from './vm/actions.js';
import { ask, isLimited, may, state } from './api.js';
import { askDrain } from './host/host_actions.js';
import { askBoot, hasBootOrder } from './vm/devices.js';
import { hasMac, wiringOf } from './vm/network_field.js';
import { later } from './lazy.js';
import { Icon, html, statusOfHost, statusOfVm, useCluster } from './components.js';

const MOST = 12;                   // results
const CHAPTERS = 3;                // of them are kept for the manual
const CANDIDATES = 40;             // VMs whose actions are searched
const REVEAL_MS = 5000;            // for a page to load

const SETTINGS = 'options watchdog shutdown timeout start order priority deletion protection affinity pinning shares weight firmware uefi bios tpm mtu';

// Title, route (with a heading to scroll to), other terms for it, and the required role.
const PLACES = [
    ['Overview', '', 'home dashboard status alerts alarms capacity'], ['Quorum and high availability (HA)', '', 'failover votes leader corosync'],
    ['Virtual machines', 'vms', 'vms guests list inventory tags'], ['Hosts', 'hosts', 'nodes servers esxi version'], ['Storage', 'storage', 'datastore pool capacity free space'],
    ['Disks and replicas', 'storage>Disks', 'disk replication resync drbd volumes degraded resize'], ['Images', 'storage>Images', 'iso upload templates content library'],
    ['Networks', 'networks', 'bridge vlan nic port group vswitch ip mac'], ['Backups', 'backups', 'vzdump veeam'], ['Audit log', 'audit', 'who changed logins sign-ins failed csv export trail', 'admin'], ['Tasks', 'tasks', 'jobs progress running cancel'], ['Events', 'events', 'log history'], ['Cluster report', 'print', 'print pdf inventory'],
    ['Disaster recovery', 'standby', 'dr site standby rpo lag replication replica failover failback switchover srm ransomware'],
    ['Load balancing (DRS)', 'hosts>Load balancing', 'rebalance crs scheduler overload'], ['Cluster links', 'hosts>Cluster links', 'latency packet loss heartbeat'], ['Self-test', 'hosts>Self-test', 'selftest'],
    ['Diagnose a slow VM: choose a VM', 'vms', 'bottleneck sluggish iops cpu wait ready steal'],
    ['Performance graphs: choose a VM', 'vms', 'metrics charts monitoring cpu memory usage'], ['Updates', 'updates', 'rolling update patches upgrade apt version'],
    ['Create VM', 'new', 'new virtual machine template deploy install cloud-init', 'operator'], ['Import VMs', 'move-in', 'vmware esxi vcenter proxmox hyper-v vmdk v2v', 'admin'],
    ['Import OVA', 'ova', 'upload appliance ovf virtualbox vmware', 'operator'],
    ['Users and access', 'people', 'password roles groups two-factor 2fa mfa totp login accounts', 'admin'], ['Permissions', 'people>VM permissions', 'rights acl rbac access', 'admin'],
    ['API tokens', 'people>API tokens', 'key automation', 'admin'], ['Settings', 'settings', 'cluster options datacenter', 'admin'],
    ['Live migration defaults', 'settings', 'downtime transport rdma post-copy', 'admin'],
    ['Admission control', 'settings', 'ha failover reserve', 'admin'], ['Replica rebuild and resync', 'settings', 'delay bandwidth limit overcommit', 'admin'],
    ['Automatic snapshots', 'settings>Snapshots', 'schedule hourly nightly', 'admin'], ['Failing hosts (proactive HA)', 'settings>Failing hosts', 'evacuate', 'admin'],
    ['Notifications', 'settings>Notifications', 'email mail alerts notify smtp webhook syslog', 'admin'], ['LDAP / Active Directory', 'settings>LDAP', 'ad domain groups', 'admin'],
    ['TLS certificate', 'settings>TLS', 'ssl https', 'admin'], ['Add host', 'hosts', 'join server node', 'admin'], ['Cluster shutdown', 'hosts>Cluster shutdown', 'shut down all vms power outage', 'admin'], ['UPS', 'hosts>UPS', 'battery nut power failure'],
    ['Replace a failed storage device', 'storage', 'broken disk ssd add', 'admin'], ['Recycle bin', 'storage>Recycle bin', 'trash undelete deleted'],
    ['Snapshots: choose a VM', 'vms', 'snapshot rollback roll back revert undo checkpoint', 'operator'], ['Clone: choose a VM', 'vms', 'duplicate copy', 'operator'],
    ['Live migration: choose VMs', 'vms', 'migrate move vmotion', 'operator'], ['Maintenance mode: choose a host', 'hosts', 'drain evacuate reboot', 'operator'],
    ['Logs of a VM: choose a VM', 'vms', 'download', 'operator'], ['Logs of a host: choose a host', 'hosts', 'download syslog journal', 'admin'],
    ['Limits: choose a VM', 'vms', 'cpu disk nic iops bandwidth rate throttle quota qos', 'operator'], ['Rename: choose a VM', 'vms', 'name', 'operator'],
    ['VM options: choose a VM, then Hardware', 'vms', SETTINGS], ['Compare hosts', 'hosts>Performance', 'busiest drive latency dropped packets'],
    ['Storage pools', 'storage>Pools', 'datastore ceph rbd nfs hdd'],
    ['Fencing: choose a host', 'hosts', 'fence ipmi idrac ilo bmc stonith watchdog'],
    ['Backup schedule and retention', 'backups', 'job policy prune keep'], ['Backup target', 'backups', 'repository nas nfs smb s3', 'admin'], ['Offsite copies', 'backups>Offsite', 'backup copy immutable', 'admin'],
    ['Restore a VM or a file', 'backups', 'files directory recover', 'admin'],
];
const CALLED = { migrate: 'vmotion live migration move', clone: 'template', start: 'power on', shutdown: 'stop', reboot: 'restart reset', kill: 'stop', delete: 'remove destroy' };
// What has no heading of its own in the manual.
const TOPICS = [
    { title: 'Documentation', kind: 'help', more: 'help manual docs', place: 'manual/index.html' },
    { title: 'Static IP address', kind: 'manual: Manage virtual machines', more: 'gateway dns dhcp', place: 'manual/vms.html#set-a-static-ip-address' },
];

function reveal(heading, until = Date.now() + REVEAL_MS) {
    const found = [...document.querySelectorAll('main h2')].find((one) => one.textContent.startsWith(heading));
    if (found) found.scrollIntoView();
    else if (Date.now() < until) setTimeout(reveal, 100, heading, until);
}
const go = (target) => () => {
    const [route, heading] = target.split('>');
    location.hash = `#/${route}`;
    if (heading) setTimeout(reveal, 100, heading); // after the change of page, which scrolls to the top
};
const wordsOf = (text) => text.toLowerCase().split(/[^\p{L}\p{N}]+/u).filter(Boolean);

function itemsOfVm(vm) {
    const { name } = vm, item = (title, kind, more, run) => ({ title: `${title.replace('…', '')}: ${name}`, kind, more, run });
    return [...actionsOf(vm).map((action) => item(action.title, commandOf(action, vm), `${action.verb} ${CALLED[action.verb] ?? ''}`, () => action.run(vm))),
        may('operator', vm) && vm.host && item('Open console', `drover vm console ${name}`, 'vnc serial', () => open(`console.html#${name}`, '_blank')),
        ...actionsOfMany([vm]).filter(({ what }) => what).map(({ title, what, run }) => item(title, 'action', `${what} take now`, run)),
        may('operator', vm) && item('Settings', `drover vm set ${name}`, 'memory cpu notes change edit', go(`vms/${name}/settings`)),
        may('operator') && item('Rename', `drover vm rename ${name}`, '', () => later(() => import('./vm/rename.js'), 'askRename', vm)),
        may('operator', vm) && hasBootOrder(vm.spec) && item('Boot order', `drover vm set ${name}`, 'iso cd-rom pxe', () => askBoot(name, vm.spec)),
        may('admin') && item('Restore files', `drover vm files ${name}`, 'directory', go(`backups/${name}`)),
        vm.state === 'running' && item('Diagnose', `drover vm diagnose ${name}`, 'slow bottleneck performance graphs', go(`vms/${name}`)),
        may('operator', vm) && item('Log', 'tab', 'logs download', go(`vms/${name}/log`)), item('Events', 'tab', 'history', go(`vms/${name}/events`)),
        item('Hardware', 'tab', `disks nics network vlan usb resize limits iops bandwidth quota ${SETTINGS}`, go(`vms/${name}/hardware`)), item('Snapshots', 'tab', 'revert rollback', go(`vms/${name}/snapshots`)), item('Backups', 'tab', 'restore', go(`vms/${name}/backups`))];
}

const itemsOfHost = (node) => [
    may('operator') && node.state === 'up' && !node.draining && { title: `Enter maintenance mode: ${node.name}`, kind: `drover node maintenance ${node.name}`, more: 'drain evacuate', run: () => askDrain(node) },
    may('admin') && { title: `Log: ${node.name}`, kind: 'tab', more: 'logs download syslog journal', run: go(`hosts/${node.name}/log`) },
    { title: `Fencing: ${node.name}`, kind: 'tab', more: 'fence ipmi watchdog', run: go(`hosts/${node.name}/fencing`) },
    { title: `Performance: ${node.name}`, kind: 'tab', more: 'graphs metrics', run: go(`hosts/${node.name}/performance`) }];

// Among equal matches this order holds. `isObject`: any part of a word matches, as "db" does in "maindb".
function itemsOf(words, { disks = [], networks = [] }) {
    const has = (text) => words.some((word) => text.toLowerCase().includes(word));
    const aboutVm = ({ spec, addresses }) => `${spec.tags ?? ''} ${spec.description ?? ''} ${addresses.join(' ')} ${spec.nics.some((nic) => hasMac(nic, words.join(''))) ? words.join(' ') : ''}`;
    const vms = [...state.vms.values()].filter((vm) => has(`${vm.name} ${aboutVm(vm)}`));
    const named = vms.map((vm) => ({ vm, hits: words.filter((word) => vm.name.includes(word)).length })).filter(({ hits }) => hits > 0).sort((a, b) => b.hits - a.hits || a.vm.name.length - b.vm.name.length);
    return [
        ...vms.map((vm) => ({ isObject: true, title: vm.name, kind: `VM, ${statusOfVm(vm)[2].toLowerCase()}`, more: aboutVm(vm), run: go(`vms/${vm.name}`) })),
        ...state.nodes.map((node) => ({ isObject: true, title: node.name, kind: `host, ${statusOfHost(node)[2].toLowerCase()}`, more: 'node server', run: go(`hosts/${node.name}`) })),
        ...PLACES.filter(([, place, , role]) => (isLimited() ? ['vms', 'tasks', 'events'].includes(place) : true) && (!role || may(role))).map(([title, place, more]) => ({ title, kind: 'page', more, run: go(place) })),
        ...named.slice(0, CANDIDATES).flatMap(({ vm }) => itemsOfVm(vm)), ...state.nodes.filter((node) => !node.witness && has(node.name)).flatMap(itemsOfHost),
        ...networks.map((network) => ({ isObject: true, title: network.name, kind: 'network', more: `${wiringOf(network)} ${network.description}`, run: go(`networks>${network.name}`) })),
        ...disks.map((disk) => ({ isObject: true, title: disk.name, kind: disk.vm ? `disk of ${disk.vm}` : 'disk', more: '', run: go('storage>Disks') })),
    ].filter(Boolean);
}

// Every word must match. Whole words come before beginnings, so "HA" finds high availability before "hardware".
function best(items, words) {
    const rank = ({ title, more = '', isObject = false }) => {
        const inTitle = wordsOf(title), all = [...inTitle, ...wordsOf(more)], each = (among, fits) => words.every((word) => among.some((one) => fits(one, word)));
        const [equals, begins] = [(one, word) => one === word, (one, word) => one.startsWith(word)];
        if (!each(all, isObject ? (one, word) => one.includes(word) : begins)) return -1;
        return [inTitle.join() === words.join(), isObject && each(inTitle, begins), each(inTitle, equals), each(all, equals), each(inTitle, begins), true].indexOf(true);
    };
    return items.map((item) => ({ item, rank: rank(item) })).filter(({ rank: one }) => one >= 0).sort((a, b) => a.rank - b.rank).map(({ item }) => item);
}

function look(text, objects, chapters) {
    const words = wordsOf(text);
    if (words.length === 0) return [];
    const topics = [...best(TOPICS, words), ...best(chapters, words)].map((topic) => ({ kind: `manual: ${topic.page}`, ...topic, run: () => open(topic.place, '_blank') }));
    return [...best(itemsOf(words, objects), words).slice(0, MOST - Math.min(CHAPTERS, topics.length)), ...topics].slice(0, MOST);
}

const known = { disks: [], networks: [], chapters: [] };

export function Find({ close }) {
    useCluster();
    const [text, setText] = useState('');
    const [at, setAt] = useState(0);
    const [, setKnown] = useState(0);
    const dialog = useRef(null);
    useEffect(() => {
        dialog.current.showModal();
        ask('GET', 'disks').then(({ disks }) => { known.disks = disks; setKnown(1); }, () => {});
        if (!isLimited()) ask('GET', 'networks').then(({ networks }) => { known.networks = networks; setKnown(3); }, () => {});
        if (known.chapters.length === 0) fetch('manual/chapters.json').then((answer) => answer.json()).then((chapters) => { known.chapters = chapters; setKnown(2); }, () => {});
    }, []);
    const lookFor = (typed) => look(typed, isLimited() ? {} : known, known.chapters);
    const found = lookFor(text);
    const chosen = Math.min(at, found.length - 1);
    const take = (item) => { dialog.current.close(); item.run(); };
    const press = (event) => {
        const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
        if (step && found.length > 0) { event.preventDefault(); setAt((chosen + step + found.length) % found.length); }
        if (event.key === 'Escape') dialog.current.close(); // else the field would only be emptied
        if (event.key !== 'Enter') return;
        const item = event.target.value === text ? found[chosen] : lookFor(event.target.value)[0];       // the list may be behind the keys
        if (item) { event.preventDefault(); take(item); }
    };
    return html`<dialog ref=${dialog} class="sheet dialog palette" aria-label="Search" onClose=${close} onClick=${(event) => event.target === dialog.current && dialog.current.close()}>
        <label class="find"><${Icon} name="search"/><span class="sr">Search</span><input type="search" autofocus placeholder=${isLimited() ? 'A VM, “reboot web”…' : 'A VM, a host, “migrate web”, “retention”…'} value=${text} autocomplete="off" spellcheck="false" role="combobox"
            aria-expanded=${found.length > 0} aria-controls="found" aria-activedescendant=${found.length > 0 ? `found-${chosen}` : undefined} onInput=${(event) => { setText(event.target.value); setAt(0); }} onKeyDown=${press}/></label>
        ${found.length > 0 && html`<ul id="found" role="listbox" aria-label="Results">${found.map((item, index) => html`<li key=${item.kind + item.title} role="presentation"><button id=${`found-${index}`} type="button" role="option" tabindex="-1" aria-selected=${index === chosen}
            onPointerMove=${() => setAt(index)} onClick=${() => take(item)}>${item.title} <code>${item.kind}</code></button></li>`)}</ul>`}
        ${text.trim() && found.length === 0 && html`<p class="muted" role="status">No results.</p>`}</dialog>`;
}

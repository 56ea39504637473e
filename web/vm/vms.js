// SPDX-License-Identifier: Apache-2.0
// One table of all VMs, worst first.
import { useEffect, useRef, useState } from '../vendor/hooks.js';
import { actionsOf, actionsOfMany, commandOf, itemsOf, renameItem } from './actions.js';
import { limitsOf } from './limits.js';
import { hasMac } from './network_field.js';
import { LastBackup, ReplicaStatus, hasClusterDisk, isOverdue, statusOfHa } from './protection.js';
import { ask, isLimited, may, now, state } from '../api.js';
import { Megabytes, diskOf, networkOf, sizeOf, useFigures } from '../monitor/metrics.js';
import { AllOff } from '../host/hosts.js';
import { isChanging } from '../storage/replicas.js';
import { Bar, Head, Icon, Is, Menu, ROWS, Status, Use, bytes, capital, duration, html, matches, size, statusOfVm, useCluster, usePolled, useRead, when } from '../components.js';

const RANK = { failed: 0, unowned: 1, unknown: 2, frozen: 3, migrating: 4, starting: 5, stopping: 6, running: 7, paused: 8, stopped: 9 };
const BACKUPS_MS = 60000;          // between two reads of the last backups
const DISKS_MS = 30000;            // and of the disks
const RESYNC_MS = 5000;

const isUnavailable = (vm) => statusOfVm(vm)[0] === 'crit';
const isRunning = (vm) => ['running', 'migrating'].includes(vm.state) && !isUnavailable(vm);
const isAtRisk = (vm, { disks, backups }) => disks?.get(vm.name)?.some((disk) => ['degraded', 'lost', 'failed'].includes(disk.state)) || isOverdue(vm, backups?.get(vm.id));
const cannotFailOver = (vm) => vm.ha?.state === 'inactive' && state.nodes.length > 1;     // nobody expects HA of a single host
const awaitsRestart = ({ host, spec, pending_limits: limits }) => Boolean(host && (spec.next_cpus || spec.next_memory || limits?.length));
const FILTERS = [
    { title: 'All', fits: () => true },
    { title: 'Running', fits: isRunning },
    { title: 'Stopped', fits: (vm) => vm.state === 'stopped' },
    { title: 'Needs attention', fits: (vm, known) => isUnavailable(vm) || vm.state === 'unknown' || cannotFailOver(vm) || isAtRisk(vm, known) },
];

const { compare } = new Intl.Collator(undefined, { numeric: true });       // much quicker than localeCompare()
const rankOf = (vm) => (vm.guest_panicked || vm.guest_hung ? 0 : Math.min(RANK[vm.state], vm.unavailable ? RANK.frozen : Infinity));
const ORDERS = {
    name: (a, b) => compare(a.name, b.name),
    state: (a, b) => rankOf(a) - rankOf(b) || ORDERS.name(a, b),
    host: (a, b) => compare(a.host ?? '', b.host ?? '') || ORDERS.name(a, b),
};
const LOADS = {                    // the greatest first
    cpu: (rates, vm) => rates.cpu_percent / vm.spec.cpus, memory: (rates, vm) => 100 * rates.memory_bytes / sizeOf(vm.spec.memory), disk: diskOf, network: networkOf,
};
function orderOf(sorted, vms, figures) {
    if (ORDERS[sorted]) return ORDERS[sorted];
    const loads = new Map(vms.map((vm) => { const rates = figures.vm(vm.name); return [vm.name, rates ? LOADS[sorted](rates, vm) : -1]; }));
    return (a, b) => loads.get(b.name) - loads.get(a.name) || ORDERS.name(a, b);
}

// The moment of each VM's last backup, by its number. Null: backups go nowhere, or that is not known yet.
function useLastBackups() {
    const read = async () => {
        const { to, backups } = await ask('GET', 'backups?last=yes');
        return to && new Map(backups.map((backup) => [backup.vm_id, backup.unix_ms]));
    };
    return useRead(async () => (state.cluster.backups_go === false ? null : read()), [Math.floor(Date.now() / BACKUPS_MS), state.cluster.backups_go])[0];
}

// The disks of each VM, by its name. In a large cluster only those at risk: a list of thousands would hold up the host.
function useDisks(vms) {
    const paths = !vms.some(hasClusterDisk) ? [] : vms.length > ROWS ? ['degraded', 'lost', 'failed'].map((one) => `disks?state=${one}`) : ['disks'];
    const read = async () => {
        const found = new Map();
        for (const path of paths) for (const disk of (await ask('GET', path)).disks) found.set(disk.vm, [...(found.get(disk.vm) ?? []), disk]);
        return found;
    };
    const news = state.events.filter((event) => event.kind.startsWith('disk.')).at(-1)?.index;
    return usePolled(read, [paths.length, news], (found) => ([...found?.values() ?? []].flat().some(isChanging) ? RESYNC_MS : DISKS_MS))[0];
}

// Of a VM that an older release has started, only its time on this host is known.
export const upFor = (vm) => (vm.started_unix_ms ? duration(Math.max(0, now() - vm.started_unix_ms)) : vm.since_unix_ms === null ? '' : duration(Date.now() - vm.since_unix_ms));

// Up and down go from the filter through the names, and with Shift choose them. Space chooses one, Enter opens it.
function walk(event, choose) {
    const step = { ArrowDown: 1, ArrowUp: -1, ' ': 0 }[event.key];
    const places = step === undefined ? [] : [...event.currentTarget.querySelectorAll('.find input, td.name a')];
    const at = places.indexOf(document.activeElement);
    if (at < 0 || (step === 0 && at === 0)) return;
    event.preventDefault();
    const next = places[Math.min(Math.max(at + step, 0), places.length - 1)];
    if (step === 0 || event.shiftKey) choose([places[at], next].filter((place) => place.matches('a')).map((place) => place.dataset.vm), step !== 0);
    next.focus();
}

// The list as it was left, and the VM that was opened from it.
const left = { of: '', text: '', host: '', filter: 0, sorted: 'state', rows: ROWS, chosen: new Set(), opened: '' };
// A choice that somebody has forgotten would be the next action's.
addEventListener('hashchange', () => { if (!location.hash.startsWith('#/vms')) left.chosen = new Set(); });
function useLeft(field) {
    const [value, setValue] = useState(left[field]);
    left[field] = value;
    return [value, setValue];
}

export const tagsOf = (spec) => (spec.tags ?? '').split(',').filter(Boolean);
export const findTag = (tag) => Object.assign(left, { ...(left.of !== state.me.name && { chosen: new Set() }), of: state.me.name, text: `#${tag}`, host: '', filter: 0 });

// "#office" is a tag; all else is looked for in whatever people know of a VM.
function fitsText(typed) {
    const text = typed.trim().toLowerCase();
    if (text.startsWith('#')) return ({ spec }) => tagsOf(spec).some((tag) => tag.startsWith(text.slice(1)));
    return ({ name, host, addresses, spec, disk_pools: pools = [] }) => pools.some(({ pool }) => pool === text) || spec.nics.some((nic) => hasMac(nic, text) || nic.network === text)
        || matches(`${name} ${host ?? ''} ${addresses.join(' ')} ${spec.tags ?? ''} ${spec.description ?? ''}`, text);
}

// Rows keep their place while somebody points at one, or has the focus there.
function usePlaces() {
    const last = useRef({ by: '', places: new Map() });
    return (by, vms) => {
        const { places } = last.current;
        const isHeld = last.current.by === by && document.querySelector('table.vms tbody:is(:hover, :focus-within)') !== null;
        if (isHeld) vms.sort((a, b) => (places.get(a.name) ?? Infinity) - (places.get(b.name) ?? Infinity) || 0);
        last.current = { by, places: new Map(vms.map((vm, place) => [vm.name, place])) };
        return vms;
    };
}

// ---- a row ----

// Who has stopped it, and when, as far as the latest events tell.
function restingSince(vm) {
    const order = state.events.filter((event) => event.kind === 'vm.wanted' && event.vm === vm.name).at(-1);
    if (!['stop', 'kill', 'pause'].includes(order?.arguments?.action)) return ''; // the guest has powered off, or the VM is about to restart
    return order.by ? `${vm.state === 'paused' ? 'Paused' : 'Stopped'} by ${order.by}, ${when(order.unix_ms)}` : '';
}

// The cells for CPU and memory, or why there is no usage.
export function Usage({ vm, rates, kind = '' }) {
    const instead = (content) => html`<td class=${`why ${kind}`} colspan="2">${content}</td>`;
    const { migration } = vm;
    if (migration && vm.spec.container && !vm.replica_move) return instead(html`<small>Restarting on ${migration.target}</small>`);
    if (migration) {
        return instead(html`<${Bar} percent=${migration.progress_percent} label=${`Migration of ${vm.name}`}/><small>To ${migration.target}, ${bytes(migration.bytes_per_second)}/s</small>`);
    }
    if (vm.state === 'unknown' && vm.stale) return instead(html`<small>No data</small>`);
    if (vm.reason) return instead(html`<small>${capital(vm.reason)}</small>`);
    if (['stopped', 'paused'].includes(vm.state)) return instead(html`<small>${restingSince(vm)}</small>`);
    if (!rates || vm.unavailable) return instead(html`<small>No data</small>`);
    return html`<td class=${`cpu ${kind}`}><${Use} percent=${LOADS.cpu(rates, vm)}/></td><td class=${kind}><${Use} percent=${LOADS.memory(rates, vm)}/><small>of ${size(vm.spec.memory)}</small></td>`;
}

function RowActions({ vm }) {
    const actions = actionsOf(vm), start = vm.wanted === 'stopped' && actions.find(({ verb }) => verb === 'start');
    const group = (apart) => itemsOf(actions.filter((action) => Boolean(action.apart) === apart), vm);
    return html`${vm.host && html`<a class="btn quiet icon" aria-label=${`Console of ${vm.name}`} target="_blank" href=${`console.html#${vm.name}`} data-cmd=${`drover vm console ${vm.name}`}><${Icon} name="term"/></a>`}
        ${start && html`<button class="btn quiet icon" aria-label=${`Start ${vm.name}`} data-cmd=${commandOf(start, vm)} onClick=${() => start.run(vm)}><${Icon} name="run"/></button>`}
        <${Menu} label=${`More for ${vm.name}`} groups=${[[...group(false), ...(may('operator') ? [renameItem(vm)] : [])], group(true)]}/>`;
}

function LimitChip({ spec }) {
    const limits = Object.entries(limitsOf(spec)).filter(([, text]) => text).map((limit) => limit.join(': '));
    return limits.length > 0 && html` <span class="chip" title=${limits.join('; ')}>Limits</span>`;
}

function Row({ vm, rates, known: { disks, backups }, isChosen, choose }) {
    const { name, host } = vm, [kind, icon, ha, reason] = statusOfHa(vm), isOwn = may('operator', vm);
    return html`<tr><td class="tick-cell">${isOwn && html`<input type="checkbox" aria-label=${`Select ${name}`} checked=${isChosen} onChange=${(event) => choose([name], event.target.checked)}/>`}</td>
        <td class="name cut"><a href=${`#/vms/${name}`} data-vm=${name} title=${name} onClick=${() => { left.opened = name; }}>${name}</a>${vm.spec.container && html` <span class="chip">Container</span>`}</td><td class="state"><${Is} vm=${vm}/>${awaitsRestart(vm) && html` <span class="chip" title="Changes apply at the next start">Pending changes</span>`}<${LimitChip} spec=${vm.spec}/></td>
        <td class="ha"><${Status} kind=${kind} icon=${icon}>${ha}<//>${reason && html`<small class="cut wide" title=${capital(reason)}>${capital(reason)}</small>`}</td>
        <td class="host wide">${host && !isLimited() ? html`<a href=${`#/hosts/${host}`}>${host}</a>` : host}</td><td class="from-l cut">${vm.addresses[0]}</td>
        <${Usage} vm=${vm} rates=${rates} kind="from-m"/>
        <td class="num from-xl">${rates && html`<${Megabytes} of=${diskOf(rates)}/>`}</td><td class="num from-xl">${rates && html`<${Megabytes} of=${networkOf(rates)}/>`}</td>
        <td class="replicas from-m"><${ReplicaStatus} vm=${vm} disks=${disks?.get(name)}/></td>${backups && html`<td class="backup from-l"><${LastBackup} vm=${vm} at=${backups.get(vm.id)}/></td>`}
        <td class="num muted from-xl">${upFor(vm)}</td><td class="tags from-l">${tagsOf(vm.spec).map((tag) => html`<span class="chip">${tag}</span> `)}</td>
        <td class="same">${isOwn && html`<${RowActions} vm=${vm}/>`}</td></tr>`;
}

// ---- the page ----

function summaryOf(vms) {
    const counts = new Map([['running', 0], ['stopped', 0]]);
    for (const vm of vms) {
        const name = isUnavailable(vm) ? 'unavailable' : isRunning(vm) ? 'running' : statusOfVm(vm)[2].toLowerCase();
        counts.set(name, (counts.get(name) ?? 0) + 1);
    }
    return [...counts].filter(([, number]) => number > 0).map(([name, number]) => `${number} ${name}`).join(', ');
}

const Heading = ({ vms }) => html`<${Head} title="Virtual machines" note=${summaryOf(vms)}>${may('operator') && html`
    ${may('admin') && html`<a class="btn" href="#/move-in" data-cmd="drover import list SOURCE">Import VMs…</a>`}<a class="btn" href="#/ova" data-cmd="drover vm import NAME FILE.ova">Import OVA…</a>
    <a class="btn primary" href="#/new" data-cmd="drover vm create"><${Icon} name="plus"/>Create VM…</a>`}<//>`;

const Choice = ({ title, values, value, set }) => values.length > 0 && html`<select aria-label=${`Filter by ${title.toLowerCase()}`} value=${values.includes(value) ? value : ''} onChange=${(event) => set(event.target.value)}>
    <option value="">${title}: all</option>${values.map((one) => html`<option value=${one}>${title}: ${one}</option>`)}</select>`;

export function Vms() {
    const { vms, nodes } = useCluster();
    const all = [...vms.values()];
    const figures = useFigures();
    const known = { backups: useLastBackups(), disks: useDisks(all) };
    const inPlace = usePlaces();
    if (left.of !== state.me.name) Object.assign(left, { of: state.me.name, text: '', host: '', chosen: new Set(), opened: '' });
    const [text, setText] = useLeft('text');
    const [chosenHost, setHost] = useLeft('host');
    const [filter, setFilter] = useLeft('filter');
    const [sorted, setSorted] = useLeft('sorted');
    const [chosen, setChosen] = useLeft('chosen');
    const [rows, setRows] = useLeft('rows');
    useEffect(() => {
        /** @type {any} */ (document.querySelector(`td.name a[data-vm="${left.opened}"]`))?.focus();
        left.opened = '';
    }, []);
    if (all.length === 0) {
        return html`<${Heading} vms=${all}/><div class="card pad muted">${isLimited() ? 'You have no access to any VM. An administrator can grant you a permission.' : 'No VMs yet.'}</div>`;
    }
    const hosts = nodes.filter((node) => !node.witness).map((node) => node.name), host = hosts.includes(chosenHost) ? chosenHost : '';
    const found = inPlace(`${sorted} ${filter} ${host} ${text}`, all.filter((vm) => FILTERS[filter].fits(vm, known) && (!host || vm.host === host))
        .filter(fitsText(text)).sort(orderOf(sorted, all, figures)));
    const choose = (names, on) => setChosen((before) => {
        const next = new Set(before);
        for (const name of names) if (on) next.add(name); else next.delete(name);
        return next;
    });
    const picked = all.filter((vm) => chosen.has(vm.name) && may('operator', vm));
    const own = found.filter((vm) => may('operator', vm));
    const head = (key, title, kind = '') => html`<th class=${kind} aria-sort=${sorted !== key ? undefined : LOADS[key] ? 'descending' : 'ascending'}><button onClick=${() => setSorted(key)}>${title}</button></th>`;
    return html`<${Heading} vms=${all}/>${may('admin') && html`<${AllOff}/>`}
        <section class="card" aria-label="VM list" onKeyDown=${(event) => walk(event, (names, on) => choose(names, on || !chosen.has(names[0])))}><div class="tools">
            <label class="find"><${Icon} name="search"/><span class="sr">Filter</span>
                <input type="search" placeholder="Filter by name, IP, notes or #tag" value=${text} onInput=${(event) => setText(event.target.value)}/></label>
            <div class="seg" role="radiogroup" aria-label="Filter by status">${FILTERS.map(({ title, fits }, index) => html`<label>
                <input type="radio" name="status" checked=${filter === index} onChange=${() => setFilter(index)}/>${title} ${all.filter((vm) => fits(vm, known)).length}</label>`)}</div>
            <div class="row end wide"><${Choice} title="Host" values=${hosts} value=${host} set=${setHost}/>
                <${Choice} title="Tag" values=${[...new Set(all.flatMap((vm) => tagsOf(vm.spec)))].sort()} value=${text.startsWith('#') && text.slice(1)} set=${(tag) => setText(tag && `#${tag}`)}/></div></div>
        ${picked.length > 0 && html`<div class="row bulk"><b>${picked.length} selected</b>${actionsOfMany(picked).map(({ title, run }) => html`<button class="btn" onClick=${run}>${title}</button>`)}
            <button class="btn quiet end" onClick=${() => setChosen(new Set())}>Clear selection</button></div>`}
        <div class="scroll"><table class="vms" aria-label="All VMs">
            <thead><tr><th class="tick-cell">${all.some((vm) => may('operator', vm)) ? html`<input type="checkbox" aria-label="Select all shown VMs"
                checked=${own.length > 0 && own.every((vm) => chosen.has(vm.name))} onChange=${(event) => choose(own.map((vm) => vm.name), event.target.checked)}/>` : html`<span class="sr">Selection</span>`}</th>
                ${head('name', 'Name')}${head('state', 'Status')}<th>HA</th>${head('host', 'Host', 'wide')}<th class="from-l">IP address</th>
                ${head('cpu', 'CPU', 'from-m')}${head('memory', 'Memory', 'from-m')}${head('disk', 'Disk, MiB/s', 'num from-xl')}${head('network', 'Net, MiB/s', 'num from-xl')}
                <th class="from-m">Replicas</th>${known.backups && html`<th class="from-l">Last backup</th>`}<th class="num from-xl">Uptime</th><th class="from-l">Tags</th><th><span class="sr">Actions</span></th></tr></thead>
            <tbody>${found.slice(0, rows).map((vm) => html`<${Row} key=${vm.name} vm=${vm} rates=${figures.vm(vm.name)} known=${known} isChosen=${chosen.has(vm.name)} choose=${choose}/>`)}</tbody></table></div>
        ${found.length === 0 && html`<p class="muted">No matching VMs.</p>`}
        ${found.length > rows && html`<p><button class="btn" onClick=${() => setRows(rows + 1000)}>Show more (${found.length - rows} remaining)</button></p>`}</section>`;
}

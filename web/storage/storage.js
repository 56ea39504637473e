// SPDX-License-Identifier: Apache-2.0
// Disks of the cluster's, the room for them, and images.
import { useEffect, useState } from '../vendor/hooks.js';
import { ask, may, state } from '../api.js';
import { Bin } from './bin.js';
import { DiskMenu, askResize } from './disk_actions.js';
import { LostBlocks } from './lost_blocks.js';
import { poolOption, readPools } from './pool_field.js';
import { Pools } from './pools.js';
import { AddFile, Adding } from '../image/images.js';
import { DiskProgress, IsDisk, Replicas, isChanging, rankOfDisk } from './replicas.js';
import { Head, IsHost, Note, Reading, Status, Use, bytes, capital, count, day, html, order, plain, question, say, size, useAnswer, useCluster, useFilter, useRead } from '../components.js';
import { askUnlock } from './unlock.js';

function Images({ images, read }) {
    const remove = (image) => question({
        title: `Remove ${image.name}?`, text: 'It stays in the recycle bin for a week.', harm: true, does: `Remove ${image.name}`, cmd: `drover image remove ${image.name}`,
        run: async () => { const done = await order('DELETE', `images/${image.name}`, undefined, `${image.name} was removed.`); read(); return done; },
    });
    return html`<section class="card"><header><h2>Images</h2>${may('operator') && html`<${AddFile} added=${read}/>`}</header>
        <${Adding}/>
        ${images.length === 0 ? html`<p class="muted">No images. Upload an installer ISO or a disk image to create VMs from it.</p>` : html`<div class="scroll"><table>
        <thead><tr><th>Image</th><th>Format</th><th class="num">Size</th><th class="wide">Hosts</th><th><span class="sr">Actions</span></th></tr></thead><tbody>${images.map((image) => html`<tr key=${image.name}>
            <td><b>${image.name}</b></td><td class="muted">${image.format}</td><td class="num">${bytes(image.bytes)}</td><td class="wide muted">${image.hosts.join(', ')}</td>
            <td class="num">${may('operator') && html`<button class="btn quiet" onClick=${() => remove(image)}>Remove…</button>`}</td></tr>`)}</tbody></table></div>`}</section>`;
}

const differs = (disk) => disk.compared?.differs_bytes > 0;

const askMend = (disk, read) => question({
    title: `Repair the replicas of ${disk.name}?`, does: 'Resync replica',
    text: `The replicas differ by ${bytes(disk.compared.differs_bytes)}. The replica that ${disk.vm ?? 'the VM'} reads is authoritative, and the other is resynced from it.`, cmd: `drover disk repair ${disk.name}`,
    run: async () => { const done = await order('POST', `disks/${disk.name}/mend`, {}, `Resync of ${disk.name} started.`); read(); return done; },
});
const askGone = (disk, read) => question({
    title: `Delete ${disk.name}?`, text: 'It stays in the recycle bin for a week.', harm: true, typed: disk.name, does: `Delete ${disk.name}`, cmd: `drover disk delete ${disk.name}`,
    run: async () => { const done = await order('DELETE', `disks/${disk.name}`, undefined, `${disk.name} was deleted.`); read(); return done; },
});

const SOON_MS = 3000;              // while one is being filled
function Disks({ disks, pools, read }) {
    const isFilling = disks.some(isChanging);
    useEffect(() => {
        const timer = isFilling && setInterval(() => document.hidden || read(), SOON_MS);
        return () => clearInterval(timer);
    }, [isFilling]);
    const { shown, field, rest } = useFilter([...disks].sort((a, b) => rankOfDisk(a) - rankOfDisk(b) || Number(differs(b)) - Number(differs(a))), (disk) => `${disk.name} ${disk.vm ?? ''} ${disk.state} ${pools.length > 1 ? disk.pool : ''}`, 'Disk, VM, state');
    return html`<section class="card"><header><h2>Disks</h2></header>${disks.length === 0 ? html`<p class="muted">No disks. Disks are created with their VM.</p>` : html`${field}<div class="scroll"><table class="folds">
        <thead><tr><th>Disk</th><th>Status</th><th class="num">Size</th>${pools.length > 1 && html`<th>Pool</th>`}<th>VM</th><th class="wide">Replicas</th><th><span class="sr">Actions</span></th></tr></thead><tbody>${shown.map((disk) => html`<tr key=${disk.name}>
            <td><b>${disk.name}</b></td><td class="wraps"><${IsDisk} disk=${disk}/>${disk.reason && html`<small>${capital(disk.reason)}</small>`}<${LostBlocks} disk=${disk}/><${DiskProgress} disk=${disk}/>
                ${disk.cache_note ? html`<div><small>${capital(disk.cache_note)}</small></div>` : disk.cache_active && html`<div><small>Write cache on</small></div>`}
                ${differs(disk) && html`<div><${Status} kind="warn">Replicas differ<//></div>`}${disk.compared?.under_way && html`
                <div><${Use} percent=${disk.compared.percent} label=${`Verification of ${disk.name}`}/><small>Verifying replicas</small></div>`}</td>
            <td class="num">${size(disk.size)}</td>${pools.length > 1 && html`<td>${disk.pool}</td>`}<td>${disk.vm && html`<a href=${'#/vms/' + disk.vm}>${disk.vm}</a>`}</td><td class="wide"><${Replicas} disk=${disk}/></td>
            <td class="same">${differs(disk) && may('admin') && html`<button class="btn quiet" data-cmd=${`drover disk repair ${disk.name}`} onClick=${() => askMend(disk, read)}>Repair…</button>`}
                ${may('operator') && disk.state !== 'lost' && html`<button class="btn quiet" aria-label=${`Resize… ${disk.name}`} data-cmd=${`drover disk resize ${disk.name}`} onClick=${() => askResize(disk, read)}>Resize…</button>`}
                ${may('operator') && !disk.vm && html`<button class="btn quiet" data-cmd=${`drover disk delete ${disk.name}`} onClick=${() => askGone(disk, read)}>Delete…</button>`}<${DiskMenu} disk=${disk} pools=${pools} read=${read}/></td></tr>`)}</tbody></table></div>${rest}`}</section>`;
}

// What nothing uses on that host; another device, as a partition, can be typed.
function Device({ hosts }) {
    const [host, setHost] = useState(hosts[0]);
    const [spare, setSpare] = useState(null);
    const [isOther, setOther] = useState(false);
    useEffect(() => {
        let isOver = false;
        setSpare(null);
        setOther(false);
        ask('GET', `nodes/${host}/devices`).then(({ devices }) => isOver || setSpare(devices), () => isOver || setSpare([]));
        return () => { isOver = true; };
    }, [host]);
    useEffect(() => { document.getElementById('host')?.dispatchEvent(new Event('input', { bubbles: true })); }, [spare]); // the command names it
    const isTyped = isOther || spare?.length === 0;
    return html`<div class="field"><label for="host">Host</label><select id="host" name="host" onChange=${(event) => setHost(event.target.value)}>${hosts.map((name) => html`<option>${name}</option>`)}</select></div>
        ${!spare ? html`<p class="muted" role="status">Searching for unused devices…</p>` : spare.length > 0 && html`<fieldset class="options"><legend class="sr">Device</legend>${spare.map(({ path, size_bytes, model, holds }, at) => html`
            <label><input type="radio" name="device" value=${path} defaultChecked=${at === 0} onChange=${() => setOther(false)}/><b>${path}</b><span>${bytes(size_bytes)}${model && `, ${model}`}</span><span class="muted">${holds && `contains ${holds}`}</span></label>`)}
            <label><input type="radio" name="device" value="" onChange=${() => setOther(true)}/><b>Other</b><span class="muted">For example a partition</span><span></span></label></fieldset>`}
        ${isTyped && html`<div class="field"><label for="devices">Device</label><input id="devices" name="devices" required pattern="/dev/.+" title="For example /dev/sdb" placeholder="/dev/sdb" autocomplete="off" spellcheck="false"/>
            ${spare?.length === 0 && html`<small>This host has no unused device.</small>`}</div>`}`;
}
const deviceOf = (form) => (form.get('device') || form.get('devices') || '').trim();
let bereft = { node: '', pool: '' }; // the host whose device was given up last: the new one is for that
const askDevice = (storage, pools, read) => question({
    title: 'Add a storage device', does: 'Add to pool',
    text: 'The whole device is added to the host’s storage pool, and replaces a failed one. A device that holds data is refused.', cmd: (form) => `drover storage add ${form.get('host') ?? 'HOST'} ${deviceOf(form) || 'DEVICE'}${poolOption(form.get('pool'))}`,
    fields: () => html`<${Device} hosts=${storage.map((host) => host.node).sort((a, b) => Number(b === bereft.node) - Number(a === bereft.node))}/>
        ${pools.length > 1 && html`<div class="field"><label for="pool">Pool</label><select id="pool" name="pool" required><option value="">Select a pool</option>${pools.map(({ name }) => html`<option selected=${name === bereft.pool}>${name}</option>`)}</select></div>`}`,
    run: async (form) => {
        const done = await order('POST', `nodes/${form.get('host')}/storage`, { devices: deviceOf(form), pool: form.get('pool') ?? undefined }, `The device was added to ${form.get('host')}.`);
        read();
        return done;
    },
});

// A dead one is "missing": what was on the host comes anew from the other copies.
const askNoDevice = (host, device, read) => question({
    title: device === 'missing' ? `Remove the missing device of ${host.node}?` : `Remove ${device} from ${host.node}?`, harm: true, does: device === 'missing' ? 'Remove permanently' : `Remove ${device}`,
    text: device === 'missing' ? `The replicas on ${host.node} are discarded and rebuilt from the other hosts. If the device may return, wait for it instead.`
        : 'Its data first moves to the host’s other devices while VMs keep running. If the device has failed, its replicas are rebuilt from the other hosts.',
    cmd: `drover storage remove ${host.node} ${device}${poolOption(host.pool)}`,
    run: async () => {
        const done = await order('POST', `nodes/${host.node}/storage/remove`, { devices: device, pool: host.pool }, device === 'missing' ? `The missing device of ${host.node} was removed. Use “Add device…” for its replacement.` : `${device} is being evacuated.`);
        bereft = done ? host : bereft;
        read();
        return done;
    },
});

function Devices({ host, read }) {
    const canGo = may('admin') && host.devices.length > 0 && !host.locked, isMissing = host.problem_kind === 'device_missing';
    return html`${host.problem_kind === 'disks_disabled' ? html`<${Status} kind="off">Disabled by no-disks<//> ` : host.problem && html`<${Status} kind=${host.problem_kind === 'checking' ? 'busy' : 'crit'}>${capital(plain(host.problem))}<//> `}
        ${isMissing && may('admin') && html`<button class="btn" data-cmd=${`drover storage remove ${host.node} missing${poolOption(host.pool)}`} onClick=${() => askNoDevice(host, 'missing', read)}>Remove missing device…</button>`}
        ${isMissing && host.devices.length > 0 && html`<span class="muted"> Remaining devices:</span>`}
        ${host.devices.length > 0 ? host.devices.map((device) => html`<span class="device">${device}${host.emptying === device ? html` <${Status} kind="busy">Evacuating<//> <${Use} percent=${host.emptied_percent} label=${`Evacuation of ${device}`}/>` : canGo && html`
            <button class="btn quiet" aria-label=${`Remove… ${device} of ${host.node}`} data-cmd=${`drover storage remove ${host.node} ${device}${poolOption(host.pool)}`} onClick=${() => askNoDevice(host, device, read)}>Remove…</button>`}</span>`) : host.problem ? '' : host.size_bytes > 0 ? 'File-backed' : 'None'}
        ${host.locked ? may('admin') && html`<button class="btn" aria-label=${`Unlock… ${host.node}`} data-cmd=${`drover storage unlock ${host.node}`} onClick=${() => askUnlock(host.node, read)}>Unlock…</button>` : host.encrypted && ' (encrypted)'}
        ${host.not_emptied && html` <span class="tint warn">Not removed: ${plain(host.not_emptied)}</span>`}`;
}

function Forecast({ host }) {
    const date = host.full_unix_ms > 0 && day(host.full_unix_ms);
    const soon = host.full_in_days > 0 && `in ${count(host.full_in_days, 'day')}`;
    return (date || soon) && html`<small class=${soon ? 'tint warn' : 'muted'} title="Based on the growth of the last week"> full ${[soon, date && `around ${date}`].filter(Boolean).join(', ')}</small>`;
}

function UnlessOnline({ name }) {
    const node = state.nodes.find((one) => one.name === name);
    return node && node.state !== 'up' && html`<${IsHost} node=${node}/>`;
}

function Capacity({ storage, pools, read }) {
    const replicated = pools.filter((pool) => pool.kind === 'replicated'), isNamed = replicated.length > 1;
    const parts = storage.flatMap((host) => [{ ...host, pool: isNamed ? pools[0].name : undefined }, ...host.pools ?? []]);
    return html`<section class="card"><header><h2>Capacity</h2>${may('admin') && storage.length > 0 && html`<button class="btn quiet" data-cmd="drover storage add HOST DEVICE" onClick=${() => askDevice(storage, replicated, read)}>Add device…</button>`}</header>
        <div class="scroll"><table class="folds"><thead><tr><th>Host</th>${isNamed && html`<th>Pool</th>`}<th class="num">Used</th><th>Usage</th><th>Devices</th></tr></thead><tbody>${parts.map((host) => html`<tr key=${`${host.node} ${host.pool}`}>
            <td><a href=${'#/hosts/' + host.node}>${host.node}</a> <${UnlessOnline} name=${host.node}/></td>${isNamed && html`<td>${host.pool}</td>`}<td class="num">${host.size_bytes > 0 && html`${bytes(host.used_bytes)} <span class="muted">of ${bytes(host.size_bytes)}</span>`}</td><td>${host.size_bytes > 0 && html`<${Use} percent=${100 * host.used_bytes / host.size_bytes}/>`}<${Forecast} host=${host}/></td><td class="muted wraps"><${Devices} host=${host} read=${read}/></td></tr>`)}</tbody></table></div>
        ${storage.some((host) => host.size_bytes > 0) && !storage.some((host) => host.full_unix_ms > 0 || host.full_in_days > 0) && html`<p class="small muted">A forecast appears after 7 days of data, if storage will fill within a year.</p>`}</section>`;
}

// The Storage tab of a host: its capacity, and the disks with a replica on it.
export function HostStorage({ node }) {
    const [answer, read] = useRead(() => Promise.all([ask('GET', 'storage'), ask('GET', `disks?host=${node}`), readPools()]), [node, state.events.at(-1)?.index]);
    if (!answer) return html`<${Reading} title="Capacity"/>`;
    const [{ storage }, { disks }, pools] = answer;
    return html`<${Capacity} storage=${storage.filter((host) => host.node === node)} pools=${pools} read=${read}/><${Disks} disks=${disks} pools=${pools} read=${read}/>`;
}

export function Storage() {
    useCluster();
    const [all, take] = useAnswer();
    const read = () => take(Promise.all([readPools(), ...['disks', 'images', 'storage', 'bin'].map((path) => ask('GET', path))])).catch((error) => say(capital(error.message), error));
    const newest = state.events.at(-1)?.index;
    useEffect(() => { read(); }, [newest]);
    if (!all) return html`<p class="muted">Loading…</p>`;
    const [pools, { disks }, { images }, { storage }, { bin }] = all;
    const late = disks.filter((disk) => ['degraded', 'failed', 'lost'].includes(disk.state)).length;
    return html`<${Head} title="Storage" note=${`${count(disks.length, 'disk')}, ${count(images.length, 'image')}`}/>
        ${late > 0 && html`<${Note} kind="warn">${late} of ${count(disks.length, 'disk')} degraded or unavailable.<//>`}
        <${Pools} pools=${pools} read=${read}/><${Capacity} storage=${storage} pools=${pools} read=${read}/><${Disks} disks=${disks} pools=${pools} read=${read}/><${Images} images=${images} read=${read}/><${Bin} bin=${bin} read=${read}/>`;
}

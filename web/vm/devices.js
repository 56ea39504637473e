// SPDX-License-Identifier: Apache-2.0
// The devices on the Hardware tab. Disks, CD-ROM drives, NICs and USB devices can be added and removed while it runs.
import { useState } from '../vendor/hooks.js';
import { ask, may, readVm, state, withoutSizes } from '../api.js';
import { NetworkField } from './network_field.js';
import { watchRestart } from './restart.js';
import { Status, bytes, capital, html, lookUp, order, question, quoted, say, size } from '../components.js';
import { readSize } from '../sizes.js';
import { askResize } from '../storage/disk_actions.js';
import { MoveDisks, PoolField, poolOfDisk } from '../storage/pool_field.js';

const nameOf = (disk) => disk.disk || disk.path || (disk.answers && 'Windows Setup answers') || (disk.cdrom ? 'Empty' : '');

// `devices`: of the description as it is by now. `adds`: it fits to whatever has changed meanwhile, as when a disk has just come.
async function change(name, devices, done, adds = false) {
    const { revision, ...spec } = withoutSizes(state.vms.get(name)?.spec ?? {});
    try {
        await ask('PUT', `vms/${name}`, { ...spec, ...devices(spec) }, { headers: { 'If-Match': `"${revision}"` } });
        say(done);
    } catch (error) {
        if (adds && await readVm(name).then(() => state.vms.get(name)?.spec.revision !== revision, () => false) && error.code === 'conflict') return await change(name, devices, done);
        say(capital(error.message), error);
        return false;
    } finally {
        await readVm(name).catch(() => {});
    }
    return true;
}

// The same for what a VM that runs takes only with a start: it is asked for first.
export async function changeWithStart(name, devices, done, cmd, titles = []) {
    const { revision, ...spec } = withoutSizes(state.vms.get(name)?.spec ?? {});
    const wanted = { ...spec, ...devices(spec) };
    const compared = await order('POST', `vms/${name}/compare`, wanted);
    if (!compared) return false;
    if (!compared.restart) return change(name, devices, done);
    question({
        title: `Reboot ${name} to apply the change?`, harm: true, does: `Reboot ${name}`, cmd: cmd && `${cmd} --restart`,
        text: `This change${titles.length > 0 ? ` (${titles.join(', ')})` : ''} cannot be applied while ${name} is running. The VM shuts down and starts again. If you cancel, nothing is saved.`,
        run: async () => {
            const { spec: now } = state.vms.get(name) ?? { spec }; // with its revision: somebody else may have changed it meanwhile
            const answer = await order('POST', `vms/${name}/restart`, { spec: withoutSizes({ ...now, ...devices(now) }) }, `${name} is rebooting. ${done}`);
            watchRestart(answer);
            await readVm(name).catch(() => {});
            return answer;
        },
    });
    return false;
}

// A container takes no disk or NIC while it runs.
const plug = (name, devices, done, cmd, adds = false) => (state.vms.get(name)?.spec.container ? changeWithStart(name, devices, done, cmd) : change(name, devices, done, adds));

const NEW = '';
const BUSES = { virtio: 'VirtIO', scsi: 'VirtIO SCSI', sata: 'SATA' };
const busOf = (disk) => disk.bus || 'virtio';
const busField = (chosen) => html`<div class="field"><label for="bus">Bus</label><select id="bus" name="bus">
    ${Object.entries(BUSES).map(([bus, title]) => html`<option value=${bus} selected=${bus === chosen}>${title}</option>`)}</select></div>`;

function askBus({ name, spec }, disk) {
    const command = (form) => `drover vm set ${name} --disk ${quoted(`${nameOf(disk)},bus=${form.get('bus') ?? busOf(disk)}`)}`;
    question({
        title: `Change the bus of ${nameOf(disk)}`, harm: true, does: 'Change bus', cmd: command, fields: () => busField(busOf(disk)),
        text: spec.hyperv || spec.clock === 'local'
            ? 'Windows may fail to boot, or take data disks offline. First boot it once with a spare disk on the new bus, and run “Set-StorageSetting -NewDiskPolicy OnlineAll” in it.'
            : 'The guest needs a driver for the new bus, and may name the disk differently.',
        run: (form) => changeWithStart(name, ({ disks }) => ({ disks: disks.map((other) => (!other.cdrom && nameOf(other) === nameOf(disk) ? { ...other, bus: form.get('bus') } : other)) }),
            `${nameOf(disk)} uses ${BUSES[form.get('bus')]}.`, command(form)),
    });
}

async function askDisk(name) {
    const answer = await lookUp('disks');
    if (!answer) return;
    const container = Boolean(state.vms.get(name)?.spec.container);
    const free = answer.disks.filter((disk) => !disk.vm && Boolean(disk.container) === container);
    const proposed = state.vms.get(name)?.spec.disks.some((disk) => disk.bus === 'scsi') ? 'scsi' : 'virtio';
    const busFrom = (form) => (form.get('bus') ?? proposed).replace('virtio', '');
    const poolFrom = (form) => (!form.get('disk') && form.get('pool')) || '';
    const wanted = (form) => (form.get('disk') || readSize(form.get('size') ?? '', 'G').text || 'SIZE') + (poolFrom(form) && `,pool=${poolFrom(form)}`) + (container ? `,mount=${quoted(form.get('mount') || 'PATH')}` : busFrom(form) && `,bus=${busFrom(form)}`);
    question({
        title: `Add a disk to ${name}`, does: 'Attach disk', cmd: (form) => `drover vm set ${name} --disk ${wanted(form)}`,
        fields: () => html`${free.length > 0 && html`<div class="field"><label for="disk">Disk</label><select id="disk" name="disk"><option value=${NEW}>New disk</option>
                ${free.map((disk) => html`<option value=${disk.name}>${disk.name}, ${size(disk.size)}</option>`)}</select></div>`}
            <div class="field"><label for="size">Size of the new disk</label><input id="size" name="size" value="20 GiB" autocomplete="off" spellcheck="false"/><small>Thin provisioned</small></div>
            <${PoolField}/>${!container && busField(proposed)}
            ${container && html`<div class="field"><label for="mount">Mount point</label><input id="mount" name="mount" required pattern="/.+" placeholder="/srv" autocomplete="off" spellcheck="false"/></div>`}`,
        run: (form) => {
            const given = readSize(form.get('size'), 'G');
            if (!form.get('disk') && given.wrong) { say(given.wrong, { field: 'size' }); return false; }
            const disk = form.get('disk') ? { disk: form.get('disk') } : { size: given.text, ...(poolFrom(form) && { pool: poolFrom(form) }) };
            const mount = container && { mount: form.get('mount').trim() };
            const bus = busFrom(form), attach = (devices, done, cmd) => (bus ? changeWithStart(name, devices, done, cmd) : plug(name, devices, done, cmd, true)); // SATA needs a start, as does SCSI on an older machine version
            return attach((spec) => ({ disks: [...spec.disks, { ...disk, ...mount, ...(bus && { bus }) }] }), `The disk was added to ${name}.`, `drover vm set ${name} --disk ${wanted(form)}`);
        },
    });
}

const askNoDisk = (name, disk) => question({
    title: `Detach ${nameOf(disk)} from ${name}?`, text: `${disk.mount ? '' : `Unmount it in ${name} first. `}The data on the disk is kept.`, harm: true,
    does: 'Detach disk', cmd: `drover vm set ${name} --no-disk ${quoted(nameOf(disk))}`,
    run: () => plug(name, (spec) => ({ disks: spec.disks.filter((other) => other.cdrom || nameOf(other) !== nameOf(disk)) }), `${nameOf(disk)} was detached from ${name}.`,
        `drover vm set ${name} --no-disk ${quoted(nameOf(disk))}`),
});

function askBackup(name, disk) {
    const excludes = !disk.no_backup;
    question({
        title: excludes ? `Exclude ${nameOf(disk)} from backups?` : `Include ${nameOf(disk)} in backups?`, harm: excludes, does: excludes ? 'Exclude disk' : 'Include disk',
        text: excludes ? `New backups lack its data. Restoring ${name} in place leaves the disk unchanged; any other restore creates it empty.` : 'The next backup reads the whole disk.',
        cmd: `drover vm set ${name} --disk ${quoted(`${nameOf(disk)},${excludes ? 'no-backup' : 'backup'}`)}`,
        run: () => change(name, (spec) => ({ disks: spec.disks.map((other) => (!other.cdrom && nameOf(other) === nameOf(disk) ? { ...other, no_backup: excludes } : other)) }),
            `${nameOf(disk)} is ${excludes ? 'excluded from' : 'included in'} backups.`),
    });
}

async function askDisc(name, drive) {
    const answer = await lookUp('images');
    if (!answer) return;
    const { path: file, answers } = state.vms.get(name).spec.disks[drive];
    const path = answers ? 'answers' : file;
    const discs = answer.images.filter((image) => image.format === 'iso').map((image) => image.name);
    question({
        title: `Change the CD-ROM media of ${name}`, text: path ? `Unmount ${path} in ${name} first.` : '', does: 'Change media',
        cmd: (form) => `drover vm set ${name}${path ? ` --eject ${quoted(path)}` : ''}${form.get('disc') ? ` --cdrom ${form.get('disc')}` : ''}`,
        fields: () => html`<div class="field"><label for="disc">ISO image</label><select id="disc" name="disc"><option value="">None</option>
            ${discs.map((disc) => html`<option selected=${disc === path}>${disc}</option>`)}</select></div>`,
        run: (form) => change(name, (spec) => ({ disks: spec.disks.map((disk, place) => (place === drive ? { ...disk, path: form.get('disc'), answers: false } : disk)) }),
            form.get('disc') ? `${form.get('disc')} was inserted.` : `The drive of ${name} is empty.`),
    });
}

// One drive more, as Windows wants for its drivers.
async function askDrive(name) {
    const answer = await lookUp('images');
    if (!answer) return;
    const discs = answer.images.filter((image) => image.format === 'iso').map((image) => image.name);
    const command = (disc) => `drover vm set ${name} --cdrom ${disc || 'none'}`;
    question({
        title: `Add a CD-ROM drive to ${name}`, does: 'Attach drive', cmd: (form) => command(form.get('disc')),
        fields: () => html`<div class="field"><label for="disc">ISO image</label><select id="disc" name="disc"><option value="">None</option>${discs.map((disc) => html`<option>${disc}</option>`)}</select></div>`,
        run: (form) => changeWithStart(name, (spec) => ({ disks: [...spec.disks, { cdrom: true, path: form.get('disc') }] }), `The drive was added.`, command(form.get('disc'))),
    });
}

// `field`: boot, or next_boot.
const bootable = ({ disks, nics }, field) => [...disks.map((disk, place) => ({ kind: 'disks', place, boot: disk[field] ?? 0, title: nameOf(disk), rank: disk.cdrom ? 2 : 1, option: `--${disk.cdrom ? 'cdrom' : 'disk'} ${quoted(disk.disk || disk.path || 'none')}` })),
    ...nics.map((nic, place) => ({ kind: 'nics', place, boot: nic[field] ?? 0, title: `network (${nic.mac})`, rank: 3, option: `--net mac=${nic.mac}` }))];
// In the order in which the firmware tries them: numbered ones, then disks, then CD-ROM drives.
const bootOrder = (spec, field) => bootable(spec, field).filter(({ boot, rank }) => boot || rank < 3).sort((a, b) => (a.boot || 1000) - (b.boot || 1000) || a.rank - b.rank);
const orderWaits = (spec) => bootable(spec, 'next_boot').some(({ boot }) => boot);
export const hasBootOrder = (spec) => !spec.kernel && !spec.container && bootable(spec, 'boot').length > 1;
const isSameDevice = (one, other) => one.kind === other?.kind && one.place === other.place;
const PLACES = ['first', 'second', 'third'];

// What is chosen for one place leaves the place that it had to what stood there.
function swapPlaces({ target }) {
    const { was } = target.dataset;
    for (const other of target.form.querySelectorAll('select')) {
        if (other !== target && target.value && other.value === target.value) other.value = was;
        other.dataset.was = other.value;
    }
}

export function askBoot(name, spec) {
    const runs = Boolean(state.vms.get(name).host);
    const all = bootable(spec, 'boot'), now = bootOrder(spec, orderWaits(spec) ? 'next_boot' : 'boot');
    const chosen = (form) => PLACES.map((_, place) => all[Number(form.get(`boot-${place}`) || -1)]).filter((device, place, list) => device && list.indexOf(device) === place);
    const fieldOf = (form) => (runs && !form.get('restart') ? 'next_boot' : 'boot');
    const command = (form) => {
        const first = chosen(form), field = fieldOf(form), word = field.replace('_', '-');
        const others = bootable(spec, field).filter((device) => device.boot && !first.some((one) => isSameDevice(one, device)));
        return `drover vm set ${name}${[...first, ...others].map(({ option }, place) => ` ${option},${word}=${place < first.length ? place + 1 : 0}`).join('')}${form.get('restart') ? ' --restart' : ''}`;
    };
    question({
        title: `Boot order of ${name}`, does: 'Save boot order', cmd: command,
        text: `Devices that are not bootable are skipped.${runs ? ` ${name} is running: the order applies after its next shutdown and start.` : ''}`,
        fields: () => html`${PLACES.slice(0, all.length).map((word, place) => html`<div class="field"><label for=${`boot-${place}`}>${capital(word)} device</label>
            <select id=${`boot-${place}`} name=${`boot-${place}`} data-was=${now[place] ? all.findIndex((device) => isSameDevice(device, now[place])) : ''} onChange=${swapPlaces}>${place > 0 && html`<option value="">Remaining devices</option>`}${all.map((device, index) => html`<option value=${index} selected=${isSameDevice(device, now[place])}>${device.title}</option>`)}</select></div>`)}
            ${runs && html`<label class="tick"><input id="restart" name="restart" type="checkbox"/><span>Reboot ${name} now</span></label>`}`,
        run: async (form) => {
            // The order names devices by their places, so it is for the description that was shown.
            const { revision, ...wanted } = withoutSizes(spec), first = chosen(form), field = fieldOf(form);
            const isAsNow = bootOrder(spec, 'boot').slice(0, first.length).every((device, place) => isSameDevice(device, first[place])) && first.every((device) => device.boot || device.rank < 3);
            for (const kind of ['disks', 'nics']) {
                wanted[kind] = wanted[kind].map((device, place) => ({ ...device, next_boot: 0, ...(!(isAsNow && field === 'next_boot') && { [field]: first.findIndex((one) => isSameDevice(one, { kind, place })) + 1 }) }));
            }
            const done = `${name} boots from ${first[0].title} first${field === 'next_boot' && !isAsNow ? ', from its next start' : ''}.`;
            const answer = await (form.get('restart') ? order('POST', `vms/${name}/restart`, { spec: { ...wanted, revision } }, `${name} is rebooting. ${done}`) : order('PUT', `vms/${name}`, { ...wanted, revision }, done));
            if (form.get('restart')) watchRestart(answer);
            await readVm(name).catch(() => {});
            return answer;
        },
    });
}

// All that a right for the VM allows with a drive: images are the whole cluster's.
const askEject = (name, drive, { path }) => question({
    title: `Eject ${path} from ${name}?`, text: `Unmount it in ${name} first. Only a cluster operator can insert it again.`, does: 'Eject media',
    cmd: `drover vm set ${name} --eject ${quoted(path)}`,
    run: () => change(name, (spec) => ({ disks: spec.disks.map((disk, place) => (place === drive ? { ...disk, path: '' } : disk)) }), `The drive of ${name} is empty.`),
});

export function Disks({ vm, extras }) {
    const { name, spec } = vm;
    const order = spec.kernel ? [] : bootOrder(spec, 'boot');
    const turn = (place) => order.findIndex((device) => device.kind === 'disks' && device.place === place) + 1;
    const action = (title, run, isOwn) => may('operator', isOwn && vm) && html`<button class="btn quiet" onClick=${run}>${title}</button>`;
    return html`<section class="card"><header><h2>Disks</h2><div class="row">${hasBootOrder(spec) && action('Boot order…', () => askBoot(name, spec), true)}${!spec.container && action('Add CD-ROM drive…', () => askDrive(name))}${may('operator') && html`<${MoveDisks} vm=${vm}/>`}${action('Add disk…', () => askDisk(name))}</div></header>${spec.disks.length === 0 ? html`<p class="muted">No disks.</p>` : html`<div class="scroll"><table>
        <thead><tr><th>Disk</th><th>Type</th><th class="num">Size</th><th class="wide">${spec.container ? 'Mount point' : 'Boot order'}</th><th><span class="sr">Actions</span></th></tr></thead>
        <tbody>${spec.disks.map((disk, place) => html`<tr key=${place}><td><b>${nameOf(disk)}</b>${extras.summary(disk)}</td><td class="muted">${disk.cdrom ? 'CD-ROM' : poolOfDisk(vm, disk.disk) ? `Pool ${poolOfDisk(vm, disk.disk)}` : disk.disk ? 'Cluster disk' : 'File or device'}${busOf(disk) !== 'virtio' && `, ${BUSES[disk.bus]}`}${disk.no_backup && ', excluded from backups'}</td>
            <td class="num">${disk.size ? size(disk.size) : ''}</td><td class="wide muted">${spec.container ? disk.mount || '/' : turn(place) || ''}</td>
            <td class="same">${!disk.cdrom && extras.button(disk)}${disk.disk && disk.size && action('Resize…', () => askResize({ name: disk.disk, size: disk.size }, () => readVm(name).catch(() => {})))}
                ${!disk.cdrom && !spec.container && action('Bus…', () => askBus(vm, disk))}${!disk.cdrom && action('Backup…', () => askBackup(name, disk))}${disk.cdrom ? action('Change…', () => askDisc(name, place)) || (disk.path && action('Eject…', () => askEject(name, place, disk), true)) : !(spec.container && place === 0) && action('Detach…', () => askNoDisk(name, disk))}</td></tr>`)}</tbody></table></div>`}
        ${orderWaits(spec) && html`<p class="tint warn wraps">From its next start it boots from ${bootOrder(spec, 'next_boot').map(({ title }) => title).join(', then ')}.</p>`}</section>`;
}

export const networkOf = (nic) => nic.network || `${nic.bridge || 'default bridge'}${nic.vlan ? `, VLAN ${nic.vlan}` : ''}`;

// Bridges and VLANs of hosts are an administrator's to name. Those that VMs use are proposed.
function wiringFields({ bridge = '', vlan = 0 }) {
    const known = [...new Set([...state.vms.values()].flatMap(({ spec }) => spec.nics.map((nic) => nic.bridge)))].filter(Boolean).sort();
    return may('admin') && html`<div class="pair"><div class="field"><label for="bridge">Bridge</label><input id="bridge" name="bridge" list="bridges" defaultValue=${bridge} autocomplete="off" spellcheck="false"/>
            <datalist id="bridges">${known.map((one) => html`<option value=${one}/>`)}</datalist><small>Leave empty for the default bridge</small></div>
        <div class="field"><label for="vlan">VLAN</label><input id="vlan" name="vlan" defaultValue=${vlan || ''} inputmode="numeric" pattern="[0-9]*" title="A VLAN ID, for example 20" autocomplete="off"/><small>VLAN ID. Leave empty for untagged, which also passes the guest’s own tags</small></div></div>`;
}
function NetworkFields({ nic }) {
    const [network, setNetwork] = useState(nic.network ?? '');
    return html`<${NetworkField} value=${network} own=${nic.network} onChange=${(event) => setNetwork(event.target.value)}/>${!network && wiringFields(nic)}`;
}
const networkFields = (nic) => html`<${NetworkFields} nic=${nic}/>`;
// An undefined `network` is not sent, which also suits a leader of an older release.
const networkFrom = (form) => (form.get('network') ? { network: form.get('network'), bridge: '', vlan: 0 } : { network: undefined, bridge: (form.get('bridge') ?? '').trim(), vlan: Number(form.get('vlan')) });
const wordsOf = ({ network, bridge, vlan }) => (network ? [`network=${network}`] : [bridge && `bridge=${bridge}`, vlan && `vlan=${vlan}`].filter(Boolean));

const askCard = (name) => question({
    title: `Add a NIC to ${name}`, text: may('admin') ? '' : 'The NIC connects to the default bridge, or to a network that is open to operators.', does: 'Attach NIC',
    cmd: (form) => `drover vm set ${name} --net ${wordsOf(networkFrom(form)).join(',') || 'default'}`, fields: () => networkFields({}),
    run: (form) => plug(name, (spec) => ({ nics: [...spec.nics, networkFrom(form)] }), `The NIC was added to ${name}.`,
        `drover vm set ${name} --net ${wordsOf(networkFrom(form)).join(',') || 'default'}`, true),
});

function askNetwork(name, card) {
    const command = (form) => {
        const { network, bridge, vlan } = networkFrom(form); // no option takes a bridge back
        return `drover vm set ${name}${card.bridge && !bridge && !network ? ` --no-net ${card.mac}` : ''} --net ${card.network && !network && !bridge ? 'default,' : ''}${[`mac=${card.mac}`, ...wordsOf({ network, bridge, vlan: String(vlan) })].join(',')}`;
    };
    question({
        title: `Change the network of ${name}`, text: `The NIC keeps its MAC address, ${card.mac}.${state.vms.get(name)?.host ? ' Another bridge or VLAN needs a reboot.' : ''}`, does: 'Connect NIC', cmd: command, fields: () => networkFields(card),
        run: (form) => changeWithStart(name, ({ nics }) => ({ nics: nics.map((nic) => (nic.mac === card.mac ? { ...nic, ...networkFrom(form) } : nic)) }),
            `The NIC is connected to ${networkOf(networkFrom(form))}.`, command(form)),
    });
}

const askNoCard = (name, { mac }) => question({
    title: `Remove a NIC from ${name}?`, text: `${name} will no longer be reachable through this NIC.`, harm: true, does: 'Remove NIC',
    cmd: `drover vm set ${name} --no-net ${mac}`,
    run: () => plug(name, (spec) => ({ nics: spec.nics.filter((nic) => nic.mac !== mac) }), `The NIC was removed from ${name}.`, `drover vm set ${name} --no-net ${mac}`),
});

export function Nics({ vm: { name, spec }, extras }) {
    const action = (title, run) => may('operator') && html`<button class="btn quiet" onClick=${run}>${title}</button>`;
    return html`<section class="card"><header><h2>NICs</h2>${action('Add NIC…', () => askCard(name))}</header>${spec.nics.length === 0 ? html`<p class="muted">No NICs.</p>` : html`<div class="scroll"><table class="folds">
        <thead><tr><th>Network</th><th>MAC</th><th><span class="sr">Actions</span></th></tr></thead>
        <tbody>${spec.nics.map((nic) => html`<tr key=${nic.mac}><td><b>${networkOf(nic)}</b>${[nic.ip, nic.ip6].filter(Boolean).map((ip) => html`<br/><code>${ip}</code>`)}</td><td class="muted"><code>${nic.mac}</code>${extras.summary(nic)}</td>
            <td class="same">${extras.button(nic)}${(may('admin') || nic.network) && action('Network…', () => askNetwork(name, nic))}${action('Remove…', () => askNoCard(name, nic))}</td></tr>`)}</tbody></table></div>`}</section>`;
}

async function askUsb(name) {
    const answer = await lookUp('usb');
    if (!answer) return;
    const free = answer.usb.filter((device) => device.state === 'free');
    question({
        title: `Add a USB device to ${name}`, does: 'Attach device', text: free.length === 0 ? 'No free USB device was found. Plug one into a host and try again.' : `${name} keeps the device on any host.`,
        cmd: (form) => `drover vm set ${name} --usb ${[state.vms.get(name).spec.usb, form.get('usb') || 'HOST:PORT'].filter(Boolean).join(',')}`,
        fields: () => free.length > 0 && html`<div class="field"><label for="usb">Device</label><select id="usb" name="usb">
            ${free.map((device) => html`<option value=${device.device}>${device.name || device.kind || device.id}, at ${device.device}</option>`)}</select></div>`,
        run: (form) => form.get('usb') && change(name, (spec) => ({ usb: [spec.usb, form.get('usb')].filter(Boolean).join(',') }), `The USB device was attached to ${name}.`),
    });
}

const askNoUsb = (name, device, others) => question({
    title: `Detach ${device} from ${name}?`, text: 'The guest loses the device immediately.', harm: true, does: 'Detach device',
    cmd: `drover vm set ${name} --usb ${quoted(others)}`, run: () => change(name, () => ({ usb: others }), `${device} was detached from ${name}.`),
});

// Devices of hosts are an administrator's to name. Most VMs have none.
export function Usb({ vm: { name, spec, state: now, usb } }) {
    const devices = (spec.usb ?? '').split(',').filter(Boolean), there = (usb ?? '').split(',');
    const action = (title, run) => may('admin') && html`<button class="btn quiet" onClick=${run}>${title}</button>`;
    return (devices.length > 0 || may('admin')) && html`<section class="card"><header><h2>USB devices</h2>${action('Add USB device…', () => askUsb(name))}</header>${devices.length === 0 ? html`<p class="muted">No USB devices.</p>` : html`<div class="scroll"><table>
        <thead><tr><th>Host and port</th><th>Status</th><th><span class="sr">Actions</span></th></tr></thead>
        <tbody>${devices.map((device) => html`<tr key=${device}><td><b>${device}</b></td><td>${now === 'running' && (there.includes(device) ? html`<${Status} kind="ok">Connected<//>` : html`<${Status} kind="warn">Missing<//>`)}</td>
            <td class="same">${action('Detach…', () => askNoUsb(name, device, devices.filter((other) => other !== device).join(',')))}</td></tr>`)}</tbody></table></div>`}</section>`;
}

// Rows of facts: the CPUs and the memory, with what waits for the next start.
export function sizeRows({ spec, guest_memory: guest }) {
    const next = (value) => html`<small class="tint warn">${value} from its next start</small>`;
    return [['CPUs', html`${spec.cpus}${spec.next_cpus > 0 && next(spec.next_cpus)}`],
        ['Memory', html`${size(spec.memory)}${guest?.total_bytes > 0 && `, ${bytes(guest.total_bytes - guest.available_bytes)} in use`}${spec.next_memory && next(size(spec.next_memory))}`]];
}

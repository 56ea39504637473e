// SPDX-License-Identifier: Apache-2.0
// A new VM in one form; beside it the command that does the same.
import { useEffect, useReducer, useState } from '../vendor/hooks.js';
import { ask, may, readVm, state } from '../api.js';
import { canBeCopied, clone, isTwin, startOption, startsUnasked } from './clone.js';
import { sizeOf } from '../monitor/metrics.js';
import { AddFile, Adding, isContainerArchive, useAdding, whenAdded } from '../image/images.js';
import { Cmd, NAME_PATTERN, Note, bytes, capital, html, nameFrom, plain, quoted, say, size, useAnswer } from '../components.js';
import { NoBridge } from '../host/no_bridge.js';
import { cpusWarning } from './limits.js';
import { NetworkField } from './network_field.js';
import { PoolField } from '../storage/pool_field.js';
import { SizeField, readSize } from '../sizes.js';
import { IpFields, NO_IP, ipFrom, ipOptions } from './static_ip.js';

const SOURCES = [['installer', 'Installer ISO'], ['image', 'Disk image'], ['disk', 'Existing disk'], ['vm', 'Template VM'], ['container', 'Container'], ['none', 'No media']];

const ISO = 'iso';
const ARCHIVES = ['tar', 'archive'];               // what containers are created from
const NO_DISKS = ['kernel', ...ARCHIVES];          // images that no VM of this form starts from
const DRIVERS = /^virtio-win.*/i;                   // Windows has no driver for the disks and network cards of VMs
const DRIVERS_URL = 'https://fedorapeople.org/groups/virt/virtio-win/direct-downloads/stable-virtio/virtio-win.iso';
// "virtio-win.iso" is any version: the last one without a known fault is preferred.
const driversOf = (images) => images.filter((image) => image.format === ISO && DRIVERS.test(image.name))
    .sort((a, b) => Number(!a.warning) - Number(!b.warning) || a.id - b.id).pop();
const ANSWERS = { cdrom: true, path: '', answers: true };  // tells Setup where they are
const looksLikeWindows = (name) => /windows|^win|server_eval/i.test(name) && !DRIVERS.test(name);
// What a file will be whose content nobody has seen yet.
const guessed = (name) => ({ name, format: /\.iso$/i.test(name) ? ISO : isContainerArchive(name) ? 'tar' : 'raw', comes: true });
const fits = (image, from) => (from === 'installer' ? image.format === ISO : from === 'container' ? ARCHIVES.includes(image.format) : image.format !== ISO && !NO_DISKS.includes(image.format));

// An installer asks for the address itself.
const offersIp = (form) => form.net && form.from !== 'installer' && form.from !== 'none';

// The API's description, and the same as options of `drover vm create`.
function describe(typed, images) {
    const form = { ...typed, memory: readSize(typed.memory, 'G').text ?? 'SIZE', size: readSize(typed.size, 'G').text ?? 'SIZE' };
    const source = images.find((image) => image.name === form.image);
    /** @type {any[]} */
    const disks = [];
    const container = form.from === 'container';
    const [pool, inPool] = form.pool ? [{ pool: form.pool }, `,pool=${form.pool}`] : [{}, ''];
    const options = [`--memory ${form.memory} --cpus ${form.cpus}${container ? '' : ` --firmware ${form.firmware}`}`];
    if (container) {
        disks.push({ size: form.size, image: form.image, ...pool });
        options.unshift(`--container ${form.image || 'IMAGE'} --disk ${form.size}${inPool}`);
    } else if (form.from === 'disk') {
        disks.push({ disk: form.disk });
        options.push(`--disk ${form.disk}`);
    } else {
        const image = form.from === 'image' && source ? source.name : '';
        disks.push({ size: form.size, ...(image && { image }), ...pool });
        options.push(image ? `--disk image=${image},size=${form.size}${inPool}` : `--disk ${form.size}${inPool}`);
    }
    if (form.from === 'installer' && source) {
        disks.push({ cdrom: true, path: source.name });
        options.push(`--cdrom ${source.name}`);
    }
    /** @type {any} */
    const card = form.network ? { network: form.network } : { ...(form.bridge && { bridge: form.bridge.trim() }), ...(form.vlan && { vlan: Number(form.vlan) }) };
    const drivers = driversOf(images)?.name;
    if (form.windows) {
        options.unshift('--windows');
        if (drivers) disks.push({ cdrom: true, path: drivers }, ...(form.from === 'installer' && source ? [ANSWERS] : []));
        else {
            disks[0].bus = 'sata';
            card.model = 'e1000e';
        }
    }
    /** @type {Record<string, any>} */
    const spec = { name: form.name, memory: form.memory, cpus: Number(form.cpus), ...(container ? { container } : { firmware: form.firmware }), disks, nics: form.net ? [card] : [], ha: form.ha, ...(form.windows && { hyperv: true, clock: 'local' }), ...(form.windows && form.firmware === 'uefi' && { secure_boot: true, tpm: true }) };
    if (form.from === 'image' && form.user) {
        spec.user = form.user;
        if (form.key) spec.ssh_keys = form.key.trim();
        options.push(`--user ${quoted(form.user)}${form.key && ' --ssh-key FILE'}`);
    }
    const network = form.network || [form.bridge && `bridge=${form.bridge.trim()}`, form.vlan && `vlan=${form.vlan}`].filter(Boolean).join(',');
    if (form.net !== (form.windows || container) || (form.net && network)) options.push(form.net ? `--net ${network || 'default'}` : '--net none');
    const given = offersIp(form) ? ipFrom((id) => form[id]) : {};
    const { dns, ...addresses } = given;
    Object.assign(card, addresses);
    if (dns) spec.dns = dns;
    if (ipOptions(given)) options.push(ipOptions(given).trim());
    if (!form.ha) options.push('--no-ha');
    return { spec, command: `drover vm create ${form.name || 'NAME'} \\\n  ${options.join(' \\\n  ')}` };
}

const NAME = 'Lowercase letters, digits and “-”';
const EMPTY = { name: '', from: 'installer', image: '', disk: '', pool: '', model: '', user: '', key: '', firmware: 'uefi', net: true, network: '', bridge: '', vlan: '', ha: true, windows: null, start: null, ...NO_IP };
const SIZES = { cpus: '2', memory: '4', size: '20' };     // until somebody types others
const SIZES_OF_WINDOWS = { cpus: '4', memory: '8', size: '80' };
const SIZES_OF_CONTAINER = { cpus: '1', memory: '256 MiB', size: '4' };
const draft = { of: '', form: EMPTY };             // stays while its writer looks at other pages
const making = new Set();                          // names of VMs that wait for an image, or for the cluster

export function Create() {
    const [{ images: there }, takeImages] = useAnswer({ images: [] });
    const images = [...there, ...[...useAdding().keys()].filter((name) => !there.some((one) => one.name === name)).map(guessed)];
    const [disks, setDisks] = useState([]);
    const [form, setForm] = useState(draft.of === state.me.name ? draft.form : EMPTY);
    Object.assign(draft, { of: state.me.name, form });
    const [trouble, setTrouble] = useState('');
    const [, again] = useReducer((count) => count + 1, 0);
    const readImages = () => takeImages(ask('GET', 'images')).catch(() => {});
    useEffect(() => {
        readImages();
        ask('GET', 'disks').then((answer) => setDisks(answer.disks.filter((disk) => !disk.vm && !disk.container)), () => {});
    }, []);
    const fitting = images.filter((image) => fits(image, form.from));
    const image = fitting.some((one) => one.name === form.image) ? form.image : fitting[0]?.name ?? '';
    const container = form.from === 'container';
    const windows = !container && (form.windows ?? (form.from === 'installer' && looksLikeWindows(image)));
    const chosen = { ...(container ? SIZES_OF_CONTAINER : windows ? SIZES_OF_WINDOWS : SIZES), ...form, image, windows, disk: form.disk || disks[0]?.name || '' };
    const { spec, command } = describe(chosen, images);
    const largest = Math.max(0, ...state.nodes.map((node) => node.memory_bytes ?? 0));
    const models = form.from === 'vm' ? [...state.vms.values()].filter(canBeCopied) : [];
    const model = models.find((vm) => vm.name === form.model) ?? models[0];
    const starts = !model || (form.start ?? startsUnasked(model));
    const setName = (event) => setForm({ ...form, name: nameFrom(event.target.value) });
    const set = (field) => (event) => setForm({ ...form, [field]: event.target.type === 'checkbox' ? event.target.checked : event.target.value });
    const field = (id, title, attributes = {}, hint = '') => html`<div class="field"><label for=${id}>${title}</label>
        <input id=${id} value=${chosen[id]} onInput=${set(id)} autocomplete="off" spellcheck="false" required ...${attributes}/>${hint && html`<small>${hint}</small>`}</div>`;
    const ipFields = html`<${IpFields} cloned=${Boolean(model)} container=${container || model?.spec.container} bind=${(id) => ({ value: form[id], onInput: set(id) })}/>`;
    const cloneIp = model?.spec.nics.length > 0 ? ipFrom((id) => form[id]) : {};
    const sizeField = (id, title, hint) => html`<${SizeField} id=${id} title=${title} typed=${chosen[id]} hint=${hint} onType=${(text) => setForm({ ...form, [id]: text })}/>`;
    // Whatever the file is, the VM starts from it: from the moment that it was chosen.
    const fromOf = (image, now) => (image.format === ISO ? 'installer' : image.format === 'tar' ? 'container' : fits(image, 'image') ? 'image' : now.from);
    const choose = (names) => {
        const image = guessed(names.find((name) => !DRIVERS.test(name)) ?? names[0]);
        setForm((now) => (DRIVERS.test(image.name) ? now : { ...now, image: image.name, from: fromOf(image, now) }));
    };
    const take = async (image) => {
        await readImages();
        setForm((now) => (now.image === image.name ? { ...now, from: fromOf(image, now) } : now));
    };
    // The description, once all that it names is there. Null: it can't be made, which was said.
    const whole = async () => {
        const names = spec.disks.map((disk) => disk.image ?? disk.path).filter(whenAdded);
        if (names.length === 0) return spec;
        for (const name of names) if (!await whenAdded(name)) return null;
        const { images: now } = await ask('GET', 'images');
        takeImages(Promise.resolve({ images: now }));
        if (form.from !== 'disk' && form.from !== 'none' && !now.some((one) => one.name === image && fits(one, form.from))) throw new Error(`${image} is not ${form.from === 'installer' ? 'an installer ISO' : container ? 'a container archive' : 'a disk image'}: check the source`);
        return describe(chosen, now).spec;
    };
    const create = async (event) => {
        event.preventDefault();
        making.add(spec.name);
        setTrouble('');
        const isHere = () => location.hash === '#/new';    // an upload takes a while: its writer may be elsewhere by then
        try {
            const made = model ? { name: spec.name } : await whole();
            if (!made) return;
            await (model ? clone(model, { name: made.name, start: starts, ...cloneIp }) : ask('POST', 'vms', made));
            await readVm(made.name).catch(() => {}); // it is made, whatever becomes of this
            setForm(EMPTY);
            draft.form = EMPTY;
            say(`${made.name} was created${starts ? ' and is starting' : ''}.`);
            if (isHere()) location.hash = `#/vms/${made.name}`;
        } catch (error) {
            setTrouble(error.message);
            if (!isHere()) say(`${spec.name} was not created: ${plain(error.message)}.`, true);
        } finally {
            making.delete(spec.name);
            again();
        }
    };
    const busy = making.has(spec.name);
    const missing = form.from === 'vm' ? !model : form.from === 'disk' ? disks.length === 0 : form.from !== 'none' && fitting.length === 0;
    return html`<div class="head"><div><h1>Create VM</h1></div><div class="row"><a class="btn" href="#/ova" data-cmd="drover vm import NAME FILE.ova">Import OVA…</a></div></div><div class="grid"><form class="card form span2" onSubmit=${create}>
        <fieldset><legend class="sr">General</legend>
            ${field('name', 'Name', { pattern: NAME_PATTERN, title: NAME, autofocus: true, onInput: setName }, NAME)}
            <div class="field"><span class="label" id="from">Source</span><div class="seg" role="radiogroup" aria-labelledby="from">${SOURCES.map(([value, title]) => html`
                <label><input type="radio" name="from" value=${value} checked=${form.from === value} onChange=${set('from')}/>${title}</label>`)}</div>
                ${form.from === 'vm' ? missing ? html`<p class="muted">No VM has a cluster disk to clone.</p>`
                    : html`<select aria-label="Template" value=${model.name} onChange=${set('model')}>${models.map((vm) => html`<option value=${vm.name}>${vm.name}, ${size(vm.spec.memory)}</option>`)}</select>
                        <small>The new VM gets the template’s current disks, memory and CPUs.${isTwin(model) && ` The guest has the host name and static IP addresses of ${model.name}: change them after the first boot.`}</small>`
                    : form.from === 'none' ? html`<p class="muted">The VM gets an empty disk. Attach an ISO later, or boot from the network.</p>`
                    : form.from === 'disk' ? missing ? html`<p class="muted">No unattached disks.</p>`
                    : html`<select aria-label="Disk" value=${chosen.disk} onChange=${set('disk')}>${disks.map((disk) => html`<option value=${disk.name}>${disk.name}, ${disk.size}</option>`)}</select>`
                    : html`${missing ? html`<p class="muted">${form.from === 'installer' ? 'Upload an ISO file from the operating system’s vendor.' : container ? 'Upload a root file system archive, such as an LXC template, or an OCI image archive.' : 'Upload a disk image with an installed system: qcow2, VMDK, VHD, VHDX, VDI or raw.'}</p>`
                        : html`<select aria-label="Image" value=${chosen.image} onChange=${set('image')}>${fitting.map((image) => html`<option value=${image.name}>${image.name}, ${image.comes ? 'uploading' : bytes(image.bytes)}</option>`)}</select>`}
                        <${Adding}/><div class="row"><${AddFile} added=${take} chosen=${choose}/>${!may('admin') && html`<small class="muted">To download from a URL: <code>drover image add URL</code></small>`}</div>`}</div>
            ${model?.spec.nics.length > 0 && ipFields}
            ${model && html`<label class="tick"><input id="start" type="checkbox" checked=${starts} onChange=${set('start')}/><span>Start after creation${!startsUnasked(model) && html`<small>It has the same IP addresses as ${model.name}, which is running.</small>`}</span></label>`}
            ${form.from === 'image' && html`<div class="pair">${field('user', 'Initial user', { required: false }, 'Requires cloud-init in the image')}
                ${field('key', 'SSH public key', { required: false, placeholder: 'ssh-ed25519 …' })}</div>`}
            ${container && html`<p class="muted">A container shares the host’s kernel, and is restarted when it migrates.</p>`}
            ${form.from !== 'vm' && !container && html`<label class="tick"><input type="checkbox" checked=${chosen.windows} onChange=${set('windows')}/><span>Windows guest<small>${chosen.windows && (images.some((image) => DRIVERS.test(image.name))
                ? 'The VirtIO driver ISO is attached, and Setup loads the drivers automatically.' : html`For better performance, add the VirtIO drivers: <code class="wraps">drover image add ${DRIVERS_URL}</code>`)}</small></span></label>
                ${chosen.windows && driversOf(images)?.warning && html`<p class="tint warn wraps">${driversOf(images).warning}.</p>`}`}
        </fieldset>
        ${form.from !== 'vm' && html`<fieldset><legend class="sr">Size</legend><div class="pair">${field('cpus', 'CPUs', { inputmode: 'numeric', pattern: '[0-9]+' }, cpusWarning(form.cpus, state.nodes))}
            ${sizeField('memory', 'Memory', 'A unit is optional, for example 512 MiB')}${form.from !== 'disk' && sizeField('size', 'Disk', 'Thin provisioned')}</div>
            ${form.from !== 'disk' && html`<${PoolField} value=${form.pool} onChange=${set('pool')}/>`}
            ${largest > 0 && sizeOf(spec.memory ?? '') > largest && html`<${Note} kind="warn">No host has ${size(spec.memory)} of memory: the largest has ${bytes(largest)}. The VM will not be able to start.<//>`}</fieldset>
        <fieldset><legend class="sr">Options</legend>
            <label class="tick"><input type="checkbox" checked=${form.net} onChange=${set('net')}/><span>Connect to the network<small>Uses the host’s bridge.${form.from === 'installer' && ' For a static IP address, use the installer’s network settings.'}</small></span></label>
            ${form.net && html`<${NetworkField} value=${form.network} onChange=${set('network')}/>`}
            ${form.net && !form.network && !form.bridge && html`<${NoBridge}/>`}
            ${form.net && !form.network && may('admin') && html`<div class="pair">${field('bridge', 'Bridge', { required: false }, 'Leave empty for the default bridge')}${field('vlan', 'VLAN', { required: false, inputmode: 'numeric', pattern: '[0-9]*', title: 'A VLAN ID, for example 20' }, 'VLAN ID. Leave empty for untagged, which also passes the guest’s own tags')}</div>`}
            ${offersIp(form) && ipFields}
            <label class="tick"><input type="checkbox" checked=${form.ha} onChange=${set('ha')}/><span>High availability</span></label>
            ${!container && html`<div class="field"><label for="firmware">Firmware</label><select id="firmware" value=${form.firmware} onChange=${set('firmware')}><option value="uefi">UEFI</option><option value="bios">BIOS (legacy)</option></select></div>`}</fieldset>`}
        ${trouble && html`<${Note} kind="bad">${capital(trouble)}<//>`}
        ${busy && spec.disks.some((disk) => whenAdded(disk.image ?? disk.path)) && html`<p class="muted" role="status">${spec.name} is created as soon as ${image} is uploaded. You can use other pages meanwhile.</p>`}
        <div class="row"><button class="btn primary" disabled=${busy || missing} aria-busy=${busy}>Create ${form.name || 'VM'}</button>${missing && html`<small class="muted">${form.from === 'vm' ? 'No template is available' : form.from === 'disk' ? 'No disk is available' : 'Upload an image first'}</small>`}<a class="btn quiet" href="#/vms" onClick=${() => setForm(EMPTY)}>Cancel</a></div>
    </form><aside class="card beside"><header><h2>CLI command</h2></header><${Cmd} text=${model ? `drover vm create ${form.name || 'NAME'} --template ${model.name}${ipOptions(cloneIp)}${startOption(model, starts)}` : command}/></aside></div>`;
}

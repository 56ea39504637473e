// SPDX-License-Identifier: Apache-2.0
// A VM of an OVA, as `drover vm import` makes it. This tab serves the file to the host's reader, which writes the disks.
// It goes on while other pages of this tab are looked at.
import { useEffect, useReducer } from '../vendor/hooks.js';
import { ask, pause, readVm, state } from '../api.js';
import { patiently } from '../image/images.js';
import { Cmd, NAME_PATTERN, Note, bytes, count, html, nameFrom, plain, quoted, say } from '../components.js';
import { NoBridge } from '../host/no_bridge.js';
import { PoolField, poolOption } from '../storage/pool_field.js';
import { Reader } from './reader.js';

const MIB = 1 << 20;
const NAME_MAX = 60;               // "-12" follows for its disks
const SHOW_MS = 200;
const PATIENCE_MS = 120000;        // with a host that does not answer
const SETTLE_MS = 600000;          // for a disk to be made, or all of it to be on a busy one

// `reading`: a file is; `job`: {sent, of, stopped}, in bytes of its disks, while it is sent; `disks`: names of those that are whole, and wait for their VM.
const EMPTY = { of: '', file: null, machine: null, name: '', pool: '', start: true, trouble: '', reading: false, job: null, disks: null };
const draft = { ...EMPTY };
const lookers = new Set();
function set(changes) {
    Object.assign(draft, changes);
    lookers.forEach((look) => look());
}
addEventListener('beforeunload', (event) => draft.job && event.preventDefault());

const mebibytes = (size) => `${Math.ceil(size / MIB)}M`;
const diskNames = (name, machine) => machine.disks.map((_, place) => (place === 0 ? name : `${name}-${place + 1}`));
const specOf = (name, machine, disks) => ({ name, ...machine.spec, disks: disks.map((disk, place) => ({ ...disk, bus: machine.disks[place].bus, ...machine.disks[place].options })) });

// ---- sent ----

const found = (path) => ask('GET', path).catch((error) => { if (error.status === 404) return null; throw error; });
async function checkName(name) {
    if (await found(`vms/${name}`)) throw new Error(`VM ${name} already exists: choose another name`);
}

// All that the cluster can say against it, before anything is sent.
async function check(name, machine, pool) {
    await checkName(name);
    for (const disk of diskNames(name, machine)) if (await found(`disks/${disk}`)) throw new Error(`disk ${disk} already exists: choose another name`);
    await ask('POST', `vms/${name}/compare`, specOf(name, machine, machine.disks.map((disk) => ({ size: mebibytes(disk.disk_bytes), pool }))));
}

// Until `look` has something.
async function soon(job, what, look) {
    for (const until = Date.now() + SETTLE_MS; Date.now() < until; await pause(SHOW_MS)) {
        const seen = await patiently(job, PATIENCE_MS, look);
        if (seen) return seen;
    }
    throw new Error(`timed out ${what}: see Events`);
}

// A disk that qemu-img fills from an image takes as long as it takes.
async function filled(job, name) {
    for (; ; await pause(SHOW_MS)) {
        const { task } = await patiently(job, PATIENCE_MS, () => ask('GET', `disks/${name}`));
        if (task?.error) throw new Error(`cannot write disk ${name}: ${task.error}`);
        if (!task) return;
    }
}

// The reader writes a raw disk or a VMDK straight into the disk.
async function receive(job, name, write) {
    // It is refused until the disk has its copies.
    const { id, node } = await soon(job, `creating disk ${name}`, () => ask('POST', `disks/${name}/receive`).catch((error) => { if (error.code !== 'conflict') throw error; }));
    const path = `nodes/${node}/receive`;
    await soon(job, `opening disk ${name}`, async () => (await ask('GET', `${path}?id=${id}`)).state === 'ready');
    await write('sparse', `&node=${node}&task=${id}`);
    // Its host may have flushed it, though the answer came too late: the disk's state tells.
    await ask('POST', path, { id }).catch((error) => { if (!['away', 'timeout'].includes(error.code)) throw error; });
}

// Other formats become an image first, which goes once its disk is filled. Returns its name.
async function upload(job, size, write) {
    const { id } = await ask('POST', 'uploads', { bytes: size });
    const name = `import-${crypto.randomUUID().slice(-12)}`;
    try {
        await write('all', `&upload=${id}`);
        await patiently(job, SETTLE_MS, () => ask('POST', `uploads/${id}/image`, { name, sha256: '', passing: true }));
        return name;
    } catch (error) {
        ask('DELETE', `uploads/${id}`).catch(() => {});
        throw error;
    }
}

async function sendDisk(job, reader, disk, make) {
    const before = job.sent;
    let shown = 0;
    const write = (mode, target) => reader.answer({ write: mode }, target, (position) => {
        job.sent = before + Math.min(position / (disk.output_bytes || disk.disk_bytes), 1) * disk.disk_bytes;
        if (Date.now() - shown > SHOW_MS) { shown = Date.now(); set({}); }
    });
    let name;
    if (disk.format === 'raw') {
        name = await make(disk.place, { size: mebibytes(disk.disk_bytes), receive: true });
        await receive(job, name, write);
    } else {
        const image = await upload(job, disk.holes ? 0 : disk.output_bytes, write);
        name = await make(disk.place, { image }).catch((error) => { ask('DELETE', `images/${image}`).catch(() => {}); throw error; });
    }
    set({});
    await filled(job, name);
}

// Their names. After a failure there are none.
async function sendDisks(job, file, machine) {
    const names = diskNames(job.name, machine);
    const made = [];
    const make = async (place, fields) => {
        await ask('POST', 'disks', { name: names[place], pool: job.pool, ...fields });
        made.push(names[place]);
        return names[place];
    };
    const reader = new Reader(file, (request) => patiently(job, PATIENCE_MS, request));
    try {
        for (const [place, disk] of machine.disks.entries()) if (disk.empty) await make(place, { size: mebibytes(disk.disk_bytes) });
        await reader.open(job.name);
        for (let disk = await reader.answer({ machine: 0 }); disk.step === 'disk'; disk = await reader.answer({})) await sendDisk(job, reader, disk, make);
        return names;
    } catch (error) {
        const left = [];
        for (const name of made) await ask('DELETE', `disks/${name}`).catch(() => left.push(name));
        throw new Error(`${job.stopped ? 'the import was cancelled' : error.message}${left.length > 0 ? `. Delete ${left.join(', ')} under Storage` : ''}`);
    } finally {
        reader.close();
    }
}

async function create() {
    const { name, file, machine, start } = draft;
    const job = { name, pool: draft.pool || undefined, sent: 0, of: machine.disks.reduce((sum, disk) => sum + (disk.empty ? 0 : disk.disk_bytes), 0), stopped: false };
    const isHere = () => location.hash === '#/ova';
    set({ job, trouble: '' });
    try {
        if (!draft.disks) await check(name, machine, job.pool);
        draft.disks ??= await sendDisks(job, file, machine);
        await patiently(job, PATIENCE_MS, () => checkName(name));
        await ask('POST', 'vms', { ...specOf(name, machine, draft.disks.map((disk) => ({ disk }))), start });
        await readVm(name).catch(() => {}); // it is made, whatever becomes of this
        set({ ...EMPTY, of: draft.of });
        say(`${name} was created${start ? ' and is starting' : ''}.`);
        if (isHere()) location.hash = `#/vms/${name}`;
    } catch (error) {
        const trouble = `${name} was not created: ${plain(error.message)}.${draft.disks ? ` Its disks (${draft.disks.join(', ')}) were uploaded and will be reused.` : ''}`;
        set({ job: null, trouble });
        if (!isHere()) say(trouble, true);
    }
}

// ---- chosen ----

const nameOf = (file) => nameFrom(file.name.replace(/\.\w+$/, '')).replace(/[^a-z0-9]+/g, '-').slice(0, NAME_MAX).replace(/^-|-$/g, '');

// It would not be among the hosts, were it connected as before.
const wasApart = ({ networks }) => networks.length > 1 || networks.some((name) => /vlan|dmz/i.test(name));

async function machineIn(file) {
    const reader = new Reader(file, (request) => request());
    const machine = await reader.open(nameOf(file)).finally(() => reader.close());
    const problem = machine.problems.find(({ stops }) => stops);
    if (problem) throw new Error(`${problem.text.replace(/\.?$/, '.')} ${problem.do.replace(/\.$/, '')}`);
    if (!machine.described) throw new Error('it is not an OVA. Upload a single disk image or ISO under “Create VM”');
    if (machine.disks.some((disk) => !disk.disk_bytes)) throw new Error('the size of a disk is not known in advance: use the CLI command');
    return machine;
}

export async function chooseOva(file) {
    location.hash = '#/ova';
    if (draft.job) {
        say(`${draft.name} is still uploading. Wait until it finishes.`, true);
        return;
    }
    set({ ...EMPTY, of: state.me.name, file, name: nameOf(file), reading: true });
    const read = await machineIn(file).then((machine) => ({ machine }), (error) => ({ trouble: `Cannot import ${file.name}: ${error.message}.` }));
    if (draft.file === file) set({ ...read, reading: false, start: !('machine' in read && wasApart(read.machine)) });
}

function Facts({ machine }) {
    const { spec: { cpus, memory, firmware, secure_boot: secureBoot, tpm, nics }, networks, disks } = machine;
    const [uefi, macs] = [firmware === 'uefi', nics.map(({ mac }) => mac)];
    const rows = [['CPUs', cpus || 1], ['Memory', bytes(parseInt(memory, 10) * MIB)], ['Boot', uefi ? `UEFI${secureBoot ? ', with Secure Boot' : ''}` : 'BIOS'],
        ['Disks', disks.map((disk) => bytes(disk.disk_bytes)).join(', ')],
        ['Network', macs.length === 0 ? 'No NIC' : html`${count(macs.length, 'NIC')} on the default bridge${macs.some(Boolean) && html`<small>${macs.filter(Boolean).join(', ')}</small>`}${networks.length > 0 && html`<small>Source networks: ${networks.join(', ')}</small>`}`],
        ...(uefi && tpm ? [['TPM', 'New TPM']] : [])];
    return html`<dl class="facts">${rows.map(([title, value]) => html`<div><dt>${title}</dt><dd>${value}</dd></div>`)}</dl>`;
}

const Sending = ({ job }) => html`<div class="adding"><p role="status">${job.sent < job.of ? `${bytes(job.sent)} of ${bytes(job.of)} uploaded.` : 'Upload complete.'} Keep this tab open. You can use other pages in it.</p>
    <progress value=${job.of ? job.sent / job.of : undefined} aria-label=${`Uploading ${job.name}`}></progress>
    <button type="button" class="btn quiet" disabled=${job.stopped} onClick=${() => { job.stopped = true; set({}); }}>Cancel</button></div>`;

export function Ova() {
    const [, again] = useReducer((value) => value + 1, 0);
    if (draft.of !== state.me.name && !draft.job) Object.assign(draft, EMPTY, { of: state.me.name });
    useEffect(() => {
        const over = (event) => event.dataTransfer.types.includes('Files') && event.preventDefault(); // or the browser would open it
        const drop = (event) => { over(event); if (event.dataTransfer.files.length > 0) chooseOva(event.dataTransfer.files[0]); };
        lookers.add(again);
        again(); // between the drawing and this
        addEventListener('dragover', over);
        addEventListener('drop', drop);
        return () => {
            lookers.delete(again);
            removeEventListener('dragover', over);
            removeEventListener('drop', drop);
        };
    }, []);
    const { file, machine, name, pool, start, trouble, reading, job } = draft;
    const choose = ({ target }) => { const [chosen] = target.files; target.value = ''; if (chosen) chooseOva(chosen); };
    return html`<div class="head"><div><h1>Import OVA</h1><p>Import an OVA exported from VMware or VirtualBox. Shut down the source VM first.</p></div></div>
        <div class="grid"><form class="card form span2" onSubmit=${(event) => { event.preventDefault(); create(); }}>
            ${!job && html`<div class="row"><label class=${machine ? 'btn' : 'btn primary'}>${file ? 'Change file…' : 'Choose file…'}<input class="sr" type="file" id="ova" accept=".ova,.zip,.tar,.gz,.tgz,.xz,.zst" onChange=${choose}/></label>
                <span class="muted" role="status">${reading ? `Reading ${file.name}…` : machine ? file.name : 'Or drop it on this page'}</span></div>`}
            ${machine && html`<${Facts} machine=${machine}/>${machine.spec.nics.length > 0 && html`<${NoBridge}/>`}
                ${machine.problems.map((problem) => html`<${Note} kind="warn">${problem.text} ${problem.do}<//>`)}
                <div class="field"><label for="name">Name</label><input id="name" value=${name} onInput=${(event) => set({ name: nameFrom(event.target.value) })} required pattern=${NAME_PATTERN} maxlength=${NAME_MAX}
                    disabled=${Boolean(job)} autocomplete="off" spellcheck="false"/><small>Lowercase letters, digits and “-”</small></div>
                <${PoolField} value=${pool} disabled=${Boolean(job || draft.disks)} onChange=${(event) => set({ pool: event.target.value })}/>
                <label class="tick"><input type="checkbox" checked=${start} disabled=${Boolean(job)} onChange=${(event) => set({ start: event.target.checked })}/><span>Start after creation<small>Clear this to change the VM’s settings or network first.</small></span></label>`}
            ${trouble && html`<${Note} kind="bad">${trouble}<//>`}
            ${job ? html`<${Sending} job=${job}/>` : machine && html`<div class="row"><button class="btn primary">Create ${name || 'VM'}</button><a class="btn quiet" href="#/vms" onClick=${() => set(EMPTY)}>Cancel</a></div>`}
        </form><aside class="card beside"><header><h2>CLI command</h2></header><${Cmd} text=${`drover vm import ${name || 'NAME'} ${quoted(file?.name ?? 'FILE.ova')}${poolOption(pool)}${start ? '' : ' --no-start'}`}/></aside></div>`;
}

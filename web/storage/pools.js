// SPDX-License-Identifier: Apache-2.0
// The pools on the Storage page.
import { useEffect, useState } from '../vendor/hooks.js';
import { ask, may, pause, state } from '../api.js';
import { Card, Menu, NAME_PATTERN, Status, Use, bytes, capital, count, html, order, question, quoted, say, sentence, tidyName } from '../components.js';
import { KINDS } from './pool_field.js';

const POLL_MS = 1000;
const VMS_SHOWN = 30;
const TEST_MS = 300000;
const STATES = { ready: ['ok', 'Ready'], testing: ['busy', 'Testing'], degraded: ['warn', 'Degraded'], full: ['crit', 'Low on space'], unavailable: ['crit', 'Unavailable'], empty: ['off', 'No devices'] };

const field = (id, title, attributes, hint = '') => html`<div class="field" key=${id}><label for=${id}>${title}</label>
    <input id=${id} name=${id} required autocomplete="off" spellcheck="false" ...${attributes}/>${hint && html`<small>${hint}</small>`}</div>`;
const monitorsField = (defaultValue) => field('monitors', 'Monitors', { defaultValue, placeholder: '10.0.0.11,10.0.0.12' }, 'Names or addresses, or mon_host from ceph.conf');
const keyField = (required, hint) => field('key', 'Key or keyring', { required, type: 'password', autocomplete: 'new-password' }, hint);
const textOf = (form, name) => (form.get(name) ?? '').trim();

// Either field takes SERVER:/PATH, or a URL.
function splitExport({ target }) {
    const [, server, path] = /^(?:nfs:\/\/)?([^/]+?):?(\/(?!\/).*)$/.exec(target.value.trim()) ?? [];
    if (!server || (target.name === 'path' && !target.value.includes(':/'))) return;
    target.form.elements.server.value = server;
    target.form.elements.path.value = path;
    target.dispatchEvent(new Event('input', { bubbles: true })); // the command names both
}

const SETTINGS = {
    replicated: {
        fields: () => html`<p class="muted">Disks are replicated between the hosts’ own devices. Afterwards, use “Add device…” for each host.</p>`,
        read: () => undefined,
        options: () => '',
    },
    ceph: {
        fields: () => html`${monitorsField('')}<div class="pair">${field('ceph-pool', 'Pool in Ceph', {})}${field('user', 'User', { required: false, placeholder: 'From the keyring, or drover' })}</div>${keyField(true, 'Each host needs the package librbd1')}`,
        read: (form) => ({ monitors: textOf(form, 'monitors'), pool: textOf(form, 'ceph-pool'), user: textOf(form, 'user'), key: textOf(form, 'key') }),
        options: ({ monitors, pool, user }) => ` --ceph ${quoted(monitors || 'MONITORS')} --ceph-pool ${quoted(pool || 'POOL')}${user && ` --user ${quoted(user)}`} --key-file FILE`,
    },
    nfs: {
        fields: () => html`${field('server', 'Server', { placeholder: 'nas.example.org', onChange: splitExport })}${field('path', 'Export', { pattern: '/.*', title: 'An absolute path, such as /srv/vms', placeholder: '/srv/vms', onChange: splitExport }, 'Export it with rw, sync and no_root_squash')}
            ${field('options', 'Mount options', { required: false, placeholder: 'nconnect=4' })}`,
        read: (form) => ({ server: textOf(form, 'server'), path: textOf(form, 'path'), options: textOf(form, 'options') }),
        options: ({ server, path, options }) => ` --nfs ${quoted(`${server || 'SERVER'}:${path || '/PATH'}`)}${options && ` --options ${quoted(options)}`}`,
    },
};

function Kind() {
    const [kind, setKind] = useState('replicated');
    useEffect(() => { document.getElementById('kind')?.dispatchEvent(new Event('input', { bubbles: true })); }, [kind]); // the command names the new fields
    return html`<div class="field"><label for="kind">Type</label><select id="kind" name="kind" onChange=${(event) => setKind(event.target.value)}>
        ${Object.entries(KINDS).map(([value, title]) => html`<option value=${value}>${title}</option>`)}</select></div>${SETTINGS[kind].fields()}`;
}

// A pool that fails its test is removed, so that the corrected form can be sent again.
async function add(body) {
    const path = `pools/${body.name}`, until = Date.now() + TEST_MS;
    let pool = await order('POST', 'pools', body);
    while (pool?.state === 'testing' && Date.now() < until) {
        await pause(POLL_MS);
        pool = await order('GET', path);
    }
    if (pool?.state === 'unavailable') {
        await ask('DELETE', path).catch(() => {}); // the list shows it then
        say(sentence(pool.problem), { path });
        return false;
    }
    if (pool) say(`${pool.name} ${pool.state === 'testing' ? 'is still being tested' : 'was added'}.`);
    return Boolean(pool);
}

const askAdd = (read) => question({
    title: 'Add a storage pool', does: 'Add this pool',
    cmd: (form) => { const kind = SETTINGS[form.get('kind')]; return `drover pool add ${form.get('name') || 'NAME'}${kind.options(kind.read(form))}`; },
    fields: () => html`${field('name', 'Name', { pattern: NAME_PATTERN, maxlength: 16, onInput: tidyName }, 'Lowercase letters, digits and “-”')}<${Kind}/>`,
    run: (form) => { const kind = form.get('kind'); return add({ name: form.get('name'), kind, [kind]: SETTINGS[kind].read(form) }).finally(read); },
});

const askConnection = ({ name, ceph }, read) => question({
    title: `Edit the connection of ${name}`, does: 'Save pool',
    cmd: (form) => `drover pool set ${name} --ceph ${quoted(textOf(form, 'monitors') || 'MONITORS')}${textOf(form, 'key') && ' --key-file FILE'}`,
    fields: () => html`${monitorsField(ceph.monitors)}${keyField(false, 'Leave empty to keep the current key')}`,
    run: (form) => order('PUT', `pools/${name}`, { ceph: { monitors: textOf(form, 'monitors'), key: textOf(form, 'key') } }, `${name} was changed.`).finally(read),
});

const askRemove = ({ name }, read) => question({
    title: `Remove pool ${name}?`, text: 'It must have no devices, and no disks, not even in the recycle bin.', harm: true, does: `Remove ${name}`, cmd: `drover pool remove ${name}`,
    run: () => order('DELETE', `pools/${name}`, undefined, `${name} was removed.`).finally(read),
});

const makeDefault = ({ name }, read) => order('PUT', `pools/${name}`, { default: true }, `New disks go to ${name}.`).finally(read);
const askNfsDefault = (pool, read) => question({
    title: `Put new disks into ${pool.name}?`, does: 'Change default pool', cmd: `drover pool set ${pool.name} --default`, run: () => makeDefault(pool, read),
    text: 'VMs with a disk on NFS get no DR replication and no default snapshots, and containers need another pool.',
});

const actionsOf = (pool, read) => [
    !pool.default && { title: pool.nfs ? 'Make default…' : 'Make default', cmd: `drover pool set ${pool.name} --default`, run: () => (pool.nfs ? askNfsDefault : makeDefault)(pool, read) },
    pool.ceph && { title: 'Edit connection…', cmd: `drover pool set ${pool.name}`, run: () => askConnection(pool, read) },
    pool.id !== 0 && { title: 'Remove pool…', cmd: `drover pool remove ${pool.name}`, harm: true, run: () => askRemove(pool, read) },
].filter(Boolean);

function Members({ pool }) {
    const vms = [...state.vms.values()].filter((vm) => vm.disk_pools?.some((disk) => disk.pool === pool.name));
    return pool.hosts.length > 0 && html`<details><summary>${pool.hosts.filter((host) => host.ready).length} of ${count(pool.hosts.length, 'host')} ready${vms.length > 0 && `, ${count(vms.length, 'VM')}`}</summary>
        ${pool.hosts.map((host) => html`<div><${Status} kind=${host.ready ? 'ok' : 'crit'}>${host.node}: ${host.problem || 'ready'}<//></div>`)}
        ${vms.slice(0, VMS_SHOWN).map(({ name }, at) => html`${at > 0 && ', '}<a href=${`#/vms/${name}`}>${name}</a>`)}${vms.length > VMS_SHOWN && ' and more: filter the VM list by the pool’s name'}</details>`;
}

function Pool({ pool, read }) {
    const [kind, title] = STATES[pool.state] ?? ['warn', pool.state], { ceph, nfs } = pool;
    return html`<tr><td><b>${pool.name}</b>${pool.default && html` <span class="chip">default</span>`}</td>
        <td class="wraps">${KINDS[pool.kind]}${(ceph || nfs) && html`<div><small>${ceph ? `${ceph.pool} at ${ceph.monitors}` : `${nfs.server}:${nfs.path}`}</small></div>`}</td>
        <td class="wraps"><${Status} kind=${kind}>${title}<//>${pool.problem && html`<small>${capital(pool.problem)}</small>`}
            ${nfs && pool.fencing_problem && pool.state !== 'unavailable' && html`<div><${Status} kind="warn">No fencing<//><small>${sentence(pool.fencing_problem)} The rules of path disks apply.</small></div>`}<${Members} pool=${pool}/></td>
        <td class="num">${pool.size_bytes > 0 && html`${bytes(pool.used_bytes)} <span class="muted">of ${bytes(pool.size_bytes)}</span>`}</td>
        <td>${pool.size_bytes > 0 && html`<${Use} percent=${100 * pool.used_bytes / pool.size_bytes}/>`}</td><td class="num wide">${pool.disks}</td>
        <td class="same">${may('admin') && html`<${Menu} label=${`More for pool ${pool.name}`} groups=${[actionsOf(pool, read)]}/>`}</td></tr>`;
}

export const Pools = ({ pools, read }) => pools.length > 0 && html`<${Card} title="Pools" actions=${may('admin') && html`<button class="btn quiet" data-cmd="drover pool add NAME" onClick=${() => askAdd(read)}>Add pool…</button>`}>
    <div class="scroll"><table class="folds"><thead><tr><th>Pool</th><th>Type</th><th>Status</th><th class="num">Used</th><th>Usage</th><th class="num wide">Disks</th><th><span class="sr">Actions</span></th></tr></thead>
    <tbody>${pools.map((pool) => html`<${Pool} key=${pool.name} pool=${pool} read=${read}/>`)}</tbody></table></div><//>`;

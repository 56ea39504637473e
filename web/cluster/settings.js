// SPDX-License-Identifier: Apache-2.0
// What counts for the whole cluster, and the certificate of this page.
import { useEffect, useState } from '../vendor/hooks.js';
import { ask, newest, readHosts, state } from '../api.js';
import { Cmd, Head, day, html, order, question, useAnswer, useCluster } from '../components.js';
import { Directory } from '../auth/directory.js';
import { Notify } from '../monitor/notify.js';

async function change(settings, done) {
    const answer = await order('PUT', 'cluster/settings', settings, done);
    await readHosts().then((hosts) => state.set(newest(hosts)), () => {});
    return answer;
}

const askRdma = () => question({
    title: 'Allow live migration over RDMA?', harm: true, does: 'Allow unencrypted RDMA', cmd: 'drover cluster set allow-unencrypted-rdma on',
    text: 'RDMA traffic is not encrypted: anyone with access to the network can read the memory of migrating VMs. Use it only on a trusted network.',
    run: () => change({ allow_unencrypted_rdma: true }, 'VMs started from now on can migrate over RDMA.'),
});

function Filling({ settings }) {
    const [typed, setTyped] = useState(null);
    const limit = Number(typed ?? settings.fill_mib_per_second);
    const save = async (event) => {
        event.preventDefault();
        if (await change({ fill_mib_per_second: limit }, limit > 0 ? `The resyncs of each host are limited to ${limit} MiB/s.` : 'Resync bandwidth is unlimited.')) setTyped(null);
    };
    return html`<form class="field" onSubmit=${save}><label for="fill-limit">Resync bandwidth limit (MiB/s)</label>
        <div class="row"><input id="fill-limit" type="number" min="0" max="1024" required value=${typed ?? settings.fill_mib_per_second} onInput=${(event) => setTyped(event.target.value)}/>
        <button class="btn" disabled=${typed === null || limit === settings.fill_mib_per_second} data-cmd=${`drover cluster set fill-limit ${limit > 0 ? `${limit}M` : 'none'}`}>Save</button></div>
        <small>Per host. 0 means no limit: a resync uses the bandwidth that VMs leave free.</small></form>`;
}

function Room({ settings }) {
    const [typed, setTyped] = useState(null);
    const percent = Number(typed ?? settings.disk_promise_percent);
    const save = async (event) => {
        event.preventDefault();
        if (await change({ disk_promise_percent: percent }, 'Saved.')) setTyped(null);
    };
    return html`<form class="field" onSubmit=${save}><label for="disk-promise">Storage overcommit limit (%)</label>
        <div class="row"><input id="disk-promise" type="number" min="100" max="1000" required value=${typed ?? settings.disk_promise_percent} onInput=${(event) => setTyped(event.target.value)}/>
        <button class="btn" disabled=${typed === null || percent === settings.disk_promise_percent} data-cmd=${`drover cluster set disk-promise ${percent}`}>Save</button></div>
        <small>Disks are thin provisioned: they use only the space that was written.</small></form>`;
}

const ENCRYPTION = { off: 'Replication is not encrypted.', starting: 'Replication is not encrypted yet: the hosts are switching.', on: 'Replication is encrypted.' };

function Encryption({ settings }) {
    const { cluster } = useCluster();
    const set = (event) => change({ encrypt_replication: event.target.checked }, 'Saved.');
    return html`<label class="tick" data-cmd=${`drover cluster set encrypt-replication ${settings.encrypt_replication ? 'off' : 'on'}`}>
        <input id="encrypt-replication" type="checkbox" checked=${settings.encrypt_replication} onChange=${set}/>
        <span>Encrypt replication traffic<small>${ENCRYPTION[cluster.replication_encryption?.state ?? 'off']} IPsec needs ESP (IP protocol 50) between the hosts.</small></span></label>`;
}

const CACHE_MODES = [['auto', 'On slow storage'], ['writeback', 'Always'], ['writethrough', 'Never']];

function Safety({ settings }) {
    const [minutes, setMinutes] = useState(null);
    const setStrict = (event) => change({ strict: event.target.checked }, event.target.checked ? 'Admission control is on.' : 'Admission control is off.');
    const setRdma = (event) => {
        if (!event.target.checked) { change({ allow_unencrypted_rdma: false }, 'Migration over RDMA is disabled.'); return; }
        event.target.checked = false; // until that is confirmed
        askRdma();
    };
    const save = async (event) => {
        event.preventDefault();
        if (await change({ heal_minutes: Number(minutes) }, 'Saved.')) setMinutes(null);
    };
    return html`<section class="card"><header><h2>Availability and replication</h2></header><div class="form">
        <label class="tick" data-cmd=${`drover cluster set strict ${settings.strict ? 'off' : 'on'}`}><input id="strict" type="checkbox" checked=${settings.strict} onChange=${setStrict}/>
            <span>Admission control<small>Start a VM only with the capacity to fail over after the loss of any one host. The overview lists the VMs that could not fail over.</small></span></label>
        <form class="field" onSubmit=${save}><label for="heal">Replica rebuild delay (minutes)</label>
            <div class="row"><input id="heal" type="number" min="1" max="10080" required value=${minutes ?? settings.heal_minutes} onInput=${(event) => setMinutes(event.target.value)}/>
            <button class="btn" disabled=${minutes === null || Number(minutes) === settings.heal_minutes} data-cmd=${`drover cluster set heal-after ${minutes ?? settings.heal_minutes}`}>Save</button></div>
            <small>Choose a delay longer than a host reboot.</small></form>
        <${Filling} settings=${settings}/>
        <${Room} settings=${settings}/>
        <${Choice} id="disk-cache" title="Write cache for new disks" field="disk_cache" options=${CACHE_MODES} settings=${settings}/>
        <${Encryption} settings=${settings}/>
        <label class="tick" data-cmd=${`drover cluster set allow-unencrypted-rdma ${settings.allow_unencrypted_rdma ? 'off' : 'on'}`}>
            <input id="rdma" type="checkbox" checked=${settings.allow_unencrypted_rdma} onChange=${setRdma}/><span>Allow live migration over RDMA<small>Faster, but not encrypted.</small></span></label></div></section>`;
}

const EACH = [['hourly', 'Hourly'], ['nightly', 'Nightly'], ['off', 'Off']];
const Snapshots = ({ settings }) => html`<section class="card"><header><h2>Snapshots</h2></header><div class="field"><label for="snapshots">Automatic snapshots</label>
    <select id="snapshots" value=${settings.snapshots} data-cmd="drover cluster set snapshots hourly|nightly|off" onChange=${(event) => change({ snapshots: event.target.value }, 'Saved.')}>${EACH.map(([value, title]) => html`
        <option value=${value}>${title}</option>`)}</select></div></section>`;

const FAILING = [['evacuate', 'Evacuate its VMs'], ['avoid', 'Avoid it for new VMs'], ['warn', 'Warn only']];
const FailingHosts = ({ settings }) => html`<section class="card"><header><h2>Failing hosts</h2></header><div class="field"><label for="failing">When a host has a severe fault or loses an uplink</label>
    <select id="failing" value=${settings.failing_hosts} data-cmd="drover cluster set failing-hosts evacuate|avoid|warn" onChange=${(event) => change({ failing_hosts: event.target.value }, 'Saved.')}>${FAILING.map(([value, title]) => html`
        <option value=${value}>${title}</option>`)}</select></div></section>`;

const TRANSPORTS = [['tcp', 'Encrypted TCP'], ['auto', 'RDMA if allowed, else TCP']];
const POST_COPY = [['never', 'Never'], ['auto', 'If the downtime limit cannot be met']];
const Choice = ({ id, title, field, options, settings }) => html`<div class="field"><label for=${id}>${title}</label>
    <select id=${id} value=${settings[field]} data-cmd=${`drover cluster set ${id} ${options.map(([value]) => value).join('|')}`}
        onChange=${(event) => change({ [field]: event.target.value }, 'Saved.')}>${options.map(([value, text]) => html`<option value=${value}>${text}</option>`)}</select></div>`;

function Migration({ settings }) {
    const [typed, setTyped] = useState(null);
    const limit = Number(typed ?? settings.migration_downtime_ms);
    const save = async (event) => {
        event.preventDefault();
        if (await change({ migration_downtime_ms: limit }, `Migrations pause a guest for at most ${limit} ms.`)) setTyped(null);
    };
    return html`<section class="card"><header><h2>Live migration defaults</h2></header>
        <form class="field" onSubmit=${save}><label for="migration-downtime">Downtime limit (ms)</label>
            <div class="row"><input id="migration-downtime" type="number" min="1" max="60000" required value=${typed ?? settings.migration_downtime_ms} onInput=${(event) => setTyped(event.target.value)}/>
            <button class="btn" disabled=${typed === null || limit === settings.migration_downtime_ms} data-cmd=${`drover cluster set migration-downtime ${limit}`}>Save</button></div></form>
        <${Choice} id="migration-transport" title="Transport" field="migration_transport" options=${TRANSPORTS} settings=${settings}/>
        <${Choice} id="migration-post-copy" title="Post-copy" field="migration_postcopy" options=${POST_COPY} settings=${settings}/>
        <p class="muted">These also apply to drains and updates. VMs that leave a failing host never use post-copy.</p></section>`;
}

function Certificate({ node }) {
    const [web, take] = useAnswer();
    useEffect(() => { take(ask('GET', 'web')).catch(() => {}); }, []);
    const install = () => question({
        title: `Install a certificate on ${node}`, does: 'Install certificate', cmd: 'drover web certificate FILE KEY',
        text: 'The web UI reconnects with the new certificate. Repeat this on each host.',
        fields: () => html`<div class="field"><label for="certificate">Certificate with its chain</label><input id="certificate" name="certificate" type="file" required/></div>
            <div class="field"><label for="key">Private key (unencrypted)</label><input id="key" name="key" type="file"/><small>Not needed if the certificate file contains the key</small></div>`,
        run: async (form) => {
            const answer = await order('PUT', 'web/certificate', { certificate: await textOf(form.get('certificate')), key: await textOf(form.get('key')) }, 'The certificate was installed.');
            if (answer) take(answer);
            return answer;
        },
    });
    const remove = async () => {
        const answer = await order('DELETE', 'web/certificate', undefined, 'The certificate of the cluster CA is in use again.');
        if (answer) take(answer);
    };
    return html`<section class="card"><header><h2>TLS certificate</h2><button class="btn quiet" data-cmd="drover web certificate FILE KEY" onClick=${install}>Install certificate…</button></header>
        ${web && html`<p>${web.own ? 'Custom certificate' : 'Issued by the cluster CA'}${web.until_unix_ms > 0 && `, valid until ${day(web.until_unix_ms, true)}`}, on ${node}.
            ${web.own && html` <button class="btn quiet" data-cmd="drover web certificate --remove" onClick=${remove}>Use the cluster CA</button>`}</p>
        <p class="muted">SHA-256 <code class="wraps">${web.sha256}</code></p>`}</section>`;
}

// PEM as it is; DER in base64.
async function textOf(file) {
    const data = new Uint8Array(await file.arrayBuffer());
    const isDer = data[0] === 0x30 && data[1] >= 0x80;
    return isDer ? btoa(Array.from(data, (byte) => String.fromCharCode(byte)).join('')) : new TextDecoder().decode(data);
}

export function Settings() {
    const { cluster } = useCluster();
    return html`<${Head} title="Settings" note="For the whole cluster"/>
        <div class="grid two"><div class="stack"><${Safety} settings=${cluster.settings}/><${FailingHosts} settings=${cluster.settings}/><${Migration} settings=${cluster.settings}/><${Snapshots} settings=${cluster.settings}/></div>
        <div class="stack"><${Notify}/><${Directory} textOf=${textOf}/><${Certificate} node=${state.here}/><section class="card"><header><h2>Cluster state backup</h2></header><p class="muted">Run this regularly on a host and store the file elsewhere. It holds the VM specifications, users and keys.</p>
            <${Cmd} text="drover cluster backup FILE"/></section></div></div>`;
}

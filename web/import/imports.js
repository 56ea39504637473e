// SPDX-License-Identifier: Apache-2.0
// VMs that come from other products: what is there, how far each is, and the way back.
import { useEffect, useState } from '../vendor/hooks.js';
import { ask, may } from '../api.js';
import { Icon, Note, Status, Use, bytes, capital, count, duration, html, order, question, quoted, say, useAnswer, when } from '../components.js';
import { PoolField, poolOption } from '../storage/pool_field.js';

const AGAIN_MS = 3000;

const STATES = {                   // shape, word; and what it does while a host works on it
    copying: ['off', 'Queued', 'Copying (source running)'], copied: ['ok', 'Ready for cutover', 'Syncing (source running)'],
    stopping: ['off', 'Cutover pending', 'Stopping the source'], 'last-copy': ['busy', 'Source stopped', 'Final sync'],
    fitting: ['busy', 'Source stopped', 'Installing drivers'], here: ['ok', 'Cut over'],
    returning: ['busy', 'Rolling back', 'Starting the source'], undone: ['off', 'Rolled back'], failed: ['crit', 'Failed'],
};

const sum = (machine, key) => machine.disks.filter((disk) => disk.comes).reduce((all, disk) => all + disk[key], 0);
const isStopped = (machine) => machine.problems.some((problem) => problem.stops);

// What POST /imports wants.
const orderOf = (login, listed, machine, beginUnixMs, pool) => ({
    ...login, id: machine.id, node: listed.node, spec: machine.spec, one_step: machine.running && !machine.two_steps, begin_unix_ms: beginUnixMs,
    disks: machine.disks.filter((disk) => disk.comes).map((disk) => ({ place: disk.place, size_bytes: disk.size_bytes, options: pool ? { ...disk.options, pool } : disk.options })),
});

// ---- on their way ----

function State({ of }) {
    const [shape, word, busy] = STATES[of.state] ?? ['warn', of.state];
    return html`<${Status} kind=${of.working ? 'busy' : shape}>${(of.working && busy) || word}<//>
        ${of.working && html` <${Use} percent=${of.permille / 10} label=${`Import of ${of.vm}`}/>${of.left_ms > 0 && html` <span class="muted">${duration(of.left_ms)} left</span>`}`}
        ${of.reason && html`<br/><span class=${of.state === 'failed' ? 'tint crit' : 'tint warn'}>${capital(of.reason)}</span>`}
        ${!of.reason && of.finish_unix_ms > 0 && of.off_unix_ms === 0 && !of.ended_unix_ms && html`<br/><span class="muted">Cutover scheduled: ${when(of.finish_unix_ms)}</span>`}
        ${of.notes.map((note) => html`<br/><span class="muted">${note}</span>`)}`;
}

const askFinish = ({ vm, from }, read) => question({
    title: `Cut over ${vm}?`, does: 'Start cutover', cmd: (form) => `drover import cutover ${vm}${form.get('at') ? ` --at '${form.get('at').replace('T', ' ')}'` : ''}`,
    text: `The VM is shut down at ${from}, its last changes are copied, and it starts on this cluster.`,
    fields: () => html`<div class="field"><label for="at">Start time</label><input id="at" name="at" type="datetime-local"/><small>Leave empty to start now</small></div>`,
    run: async (form) => { const done = await order('POST', `imports/${vm}/finish`, { at_unix_ms: form.get('at') ? new Date(form.get('at')).getTime() : 0 }); read(); return done; },
});
const isFiles = (from) => from.startsWith('/');
const askUndo = ({ vm, from, state }, read) => question({
    title: `Roll back the import of ${vm}?`, does: 'Roll back import', harm: true, cmd: `drover import rollback ${vm}`,
    text: state === 'here' ? `The VM is shut down here, and ${isFiles(from) ? 'you must start it at its source' : `starts at ${from}`} in its state before the cutover. Data written here is not copied back.` : isFiles(from) ? 'Start the VM at its source.' : `The VM starts again at ${from}.`,
    run: async () => { const done = await order('POST', `imports/${vm}/undo`); read(); return done; },
});
const askKeep = ({ vm }, read) => question({
    title: `Commit the import of ${vm}?`, does: 'Commit import', cmd: `drover import commit ${vm}`, text: 'Rollback is no longer possible, and the stored source password is deleted.',
    run: async () => { const done = await order('POST', `imports/${vm}/keep`); read(); return done; },
});
const askCancel = ({ vm, from }, read) => question({
    title: `Discard the import of ${vm}?`, does: 'Discard import', harm: true, cmd: `drover import cancel ${vm}`, text: `The copied data is removed. The VM at ${from} is not changed.`,
    run: async () => { const done = await order('DELETE', `imports/${vm}`); read(); return done; },
});

// What can be ordered in each state.
function Acts({ of, read }) {
    const early = ['copying', 'copied'].includes(of.state) || (of.state === 'failed' && of.off_unix_ms === 0 && of.retry !== 'undo');
    const stuck = ['stopping', 'last-copy', 'fitting'].includes(of.state) || (of.state === 'failed' && !early);
    const button = (title, verb, run) => html`<button class="btn quiet" data-cmd=${`drover import ${verb} ${of.vm}`} onClick=${() => run(of, read)}>${title}</button>`;
    return html`${(early || of.retry === 'finish') && button(of.retry ? 'Retry…' : 'Cut over…', 'cutover', askFinish)}
        ${(stuck || of.state === 'here') && button('Roll back…', 'rollback', askUndo)}${of.state === 'here' && button('Commit…', 'commit', askKeep)}
        ${(early || of.state === 'undone') && button('Discard…', 'cancel', askCancel)}`;
}

const Under = ({ imports, read }) => html`<section class="card"><header><h2>Imports in progress</h2></header><div class="scroll"><table class="folds">
    <thead><tr><th>VM</th><th>Status</th><th class="wide">Source</th><th><span class="sr">Actions</span></th></tr></thead><tbody>${imports.map((of) => html`<tr key=${of.vm}>
        <td><a href=${`#/vms/${of.vm}`}><b>${of.vm}</b></a></td><td class="wraps"><${State} of=${of}/></td><td class="wide muted"><code>${of.from}</code></td>
        <td class="same">${may('admin') && html`<${Acts} of=${of} read=${read}/>`}</td></tr>`)}</tbody></table></div></section>`;

// ---- what a source has ----

const Machine = ({ machine, pace, chosen, choose }) => html`<tr><td><label class="tick"><input type="checkbox" aria-label=${`Select ${machine.name}`} checked=${chosen} disabled=${isStopped(machine) || machine.spec.container}
        onChange=${(event) => choose(event.target.checked)}/><b>${machine.name}</b></label></td>
    <td class="wraps muted">${machine.system}${!machine.running && ' (off)'}</td><td class="num">${bytes(sum(machine, 'data_bytes'))}</td>
    <td class="num wide">${pace > 0 && duration(sum(machine, 'data_bytes') / pace * 1000)}</td>
    <td class="wraps">${machine.problems.map((problem) => html`<p class=${problem.stops ? 'tint crit' : 'tint warn'}><${Icon} name=${problem.stops ? 'crit' : 'warn'}/> ${problem.text} ${problem.do}</p>`)}
        ${machine.spec.container && html`<p>Import this container on the host, with <code>drover import start</code>.</p>`}</td></tr>`;

function There({ login, listed, started }) {
    const [chosen, setChosen] = useState(new Set());
    const [at, setAt] = useState('');
    const [pool, setPool] = useState('');
    const machines = listed.machines, picked = machines.filter(({ id }) => chosen.has(id));
    const choose = (id) => (on) => { const next = new Set(chosen); if (on) next.add(id); else next.delete(id); setChosen(next); };
    const start = async () => {
        for (const machine of picked) {
            if (!await order('POST', 'imports', orderOf(login, listed, machine, at ? new Date(at).getTime() : 0, pool))) break; // the reason is shown
            choose(machine.id)(false);
        }
        started();
    };
    const command = `drover import start ${quoted(login.from)} ${picked.map(({ name }) => quoted(name)).join(' ') || 'VM'}${poolOption(pool)}${at && ` --at '${at.replace('T', ' ')}'`}`;
    return html`<section class="card"><header><h2>${listed.source}: ${count(machines.length, 'VM')}</h2></header>${machines.length > 0 && html`<div class="scroll"><table class="folds">
        <thead><tr><th>VM</th><th>Guest OS</th><th class="num">Data</th><th class="num wide">Initial copy</th><th>Issues</th></tr></thead>
        <tbody>${machines.map((machine) => html`<${Machine} key=${machine.id} machine=${machine} pace=${listed.bytes_per_s} chosen=${chosen.has(machine.id)} choose=${choose(machine.id)}/>`)}</tbody></table></div>
        <div class="form"><div class="field"><label for="begin">Start time</label><input id="begin" type="datetime-local" value=${at} onInput=${(event) => setAt(event.target.value)}/>
            <small>Leave empty to start now. The source VMs keep running and are not changed.</small></div>
            <${PoolField} value=${pool} onChange=${(event) => setPool(event.target.value)}/>
            <div class="row"><button class="btn primary" disabled=${picked.length === 0} data-cmd=${command} onClick=${start}>Import ${picked.length === 1 ? picked[0].name : 'selected VMs'}</button></div></div>`}</section>`;
}

function Look({ found }) {
    const [busy, setBusy] = useState(false);
    const look = async (event) => {
        event.preventDefault();
        const form = new FormData(event.target), user = String(form.get('user')).trim();
        const login = { from: String(form.get('from')).trim(), ...(user && { user, password: form.get('password') }) };
        setBusy(true);
        const listed = await order('POST', 'imports/look', login);
        setBusy(false);
        if (!listed) return;
        say('');                   // what was wrong before
        found({ login, listed });
    };
    return html`<form class="form" onSubmit=${look}><div class="field"><label for="from">Import source</label><input id="from" name="from" required placeholder="esxi://10.0.0.5" autocomplete="off" spellcheck="false"/>
            <small>esxi://HOST, vcenter://HOST, proxmox://HOST, or a directory on this host with exported VMs. <a href="#/ova">Upload an OVA instead</a></small></div>
        <div class="pair"><div class="field"><label for="user">User name</label><input id="user" name="user" autocomplete="off" spellcheck="false"/></div>
            <div class="field"><label for="password">Password</label><input id="password" name="password" type="password" autocomplete="off"/></div></div>
        <div class="row"><button class="btn" disabled=${busy} aria-busy=${busy} data-cmd="drover import list SOURCE">${busy ? 'Listing VMs…' : 'List VMs'}</button></div></form>`;
}

export function Imports() {
    const [answer, take] = useAnswer();
    const [found, setFound] = useState(null);
    const read = () => take(ask('GET', 'imports')).catch((error) => answer || say(capital(error.message), error));
    useEffect(() => {
        read();
        const timer = setInterval(() => document.hidden || read(), AGAIN_MS);
        return () => clearInterval(timer);
    }, []);
    if (!answer) return html`<p class="muted">Loading…</p>`;
    const { imports } = answer, stuck = imports.filter((of) => of.state === 'failed');
    return html`<div class="head"><div><h1>Import VMs</h1><p>Copy running VMs from VMware, Proxmox VE or Hyper-V, then cut over. An import can be rolled back until you commit it.</p></div></div>
        ${stuck.length > 0 && html`<${Note} kind="bad">${count(stuck.length, 'import')} failed: ${stuck.map((of) => of.vm).join(', ')}.<//>`}
        ${imports.length > 0 && html`<${Under} imports=${imports} read=${read}/>`}
        ${may('admin') ? html`<section class="card"><header><h2>New import</h2></header><${Look} found=${setFound}/></section>` : html`<p class="muted">Importing VMs requires the admin role.</p>`}
        ${found && html`<${There} key=${found.login.from} login=${found.login} listed=${found.listed} started=${read}/>`}`;
}

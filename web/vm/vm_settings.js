// SPDX-License-Identifier: Apache-2.0
// A VM's settings, to be changed. What somebody else changes meanwhile is shown, and nothing typed is lost.
import { useEffect, useRef, useState } from '../vendor/hooks.js';
import { ask, may, readVm, withoutSizes } from '../api.js';
import { cpusWarning } from './limits.js';
import { smbiosOptions } from './option_forms.js';
import { rename } from './rename.js';
import { watchRestart } from './restart.js';
import { Cmd, NAME_PATTERN, Note, capital, count, html, nameFrom, quoted, say, size, staying, useCluster } from '../components.js';
import { SizeField, readSize } from '../sizes.js';

// What the form has of a description: the names of its fields, how people call them, and as an option of `drover vm set`.
const FIELDS = {
    description: { title: 'Notes', option: (value) => `--description ${quoted(value)}` },
    tags: { title: 'Tags', option: (value) => `--tags ${quoted(value)}` },
    cpus: { title: 'CPUs', option: (value) => `--cpus ${value}` },
    memory: { title: 'Memory', option: (value) => `--memory ${value}` },
    smbios: { title: 'SMBIOS strings', option: smbiosOptions },
    ha: { title: 'High availability', option: (value) => (value ? '--ha' : '--no-ha') },
    protected: { title: 'Deletion protection', option: (value) => (value ? '--protected' : '--unprotected') },
    start_order: { title: 'Start order', option: (value) => `--start-order ${value}` },
    hosts: { title: 'Hosts', option: (value) => `--hosts ${quoted(value)}` },
    apart_from: { title: 'Anti-affinity', option: (value) => `--apart-from ${quoted(value)}` },
    together_with: { title: 'Affinity', option: (value) => `--together-with ${quoted(value)}` },
};
const NUMBERS = ['cpus', 'start_order'];

// What a VM that runs takes only with a start, it can have from its next one on: people see it as it will be.
const SIZES = { cpus: 'next_cpus', memory: 'next_memory' };
const asPlanned = ({ next_cpus: cpus, next_memory: memory, ...spec }) => ({ ...spec, ...(cpus && { cpus }), ...(memory && { memory }) });
const isSame = (field, one, other) => (field === 'memory' ? readSize(one, 'G').bytes === readSize(other, 'G').bytes : one === other);
function fromNextStart(wanted, now) {
    const later = { ...wanted };
    for (const [field, next] of Object.entries(SIZES)) {
        if (!isSame(field, wanted[field], now[field])) later[next] = wanted[field];
        later[field] = now[field];
    }
    return later;
}

// "Office, Customer A" is "office,customer-a"; what is still being typed stays.
const tagsFrom = (text) => text.split(',').map((tag) => nameFrom(tag.trimStart()).replace(/^-+/, '')).join(',');

const valueOf = (spec, field) => spec[field] ?? (NUMBERS.includes(field) ? 0 : field === 'ha' ? true : field === 'protected' ? false : '');
const shown = (value) => (value === true ? 'yes' : value === false ? 'no' : value === '' || value === 0 ? 'none' : value);
const changed = (base, typed) => Object.keys(typed).filter((field) => typed[field] !== valueOf(base, field));

// With the memory as the API has it; without it while it is no size, or the same in other words. And with tags that are whole.
function plain(base, { tags, ...typed }) {
    if (tags !== undefined) typed.tags = [...new Set(tags.split(',').map((tag) => tag.replace(/-+$/, '')).filter(Boolean))].join(',');
    if (typed.memory === undefined) return typed;
    const { memory, ...others } = typed;
    const { text, bytes } = readSize(memory, 'G');
    return text && bytes !== readSize(base.memory, 'G').bytes ? { ...others, memory: text } : others;
}

// What else would have to happen for it: the cluster knows.
function useCompared(name, wanted, isChanged) {
    const [compared, setCompared] = useState(null);
    const text = JSON.stringify(wanted);
    useEffect(() => {
        if (!isChanged) { setCompared(null); return undefined; }
        let isLast = true; // an answer to what stood there before may come after the next one
        const take = (answer) => isLast && setCompared(answer);
        const timer = setTimeout(() => ask('POST', `vms/${name}/compare`, wanted).then(
            (answer) => take({ restart: answer.restart, runs: answer.runs }), (error) => take({ wrong: error.message })), 300);
        return () => { isLast = false; clearTimeout(timer); };
    }, [name, text, isChanged]);
    return compared;
}

export function VmSettings({ vm: name }) {
    const { vms, nodes } = useCluster();
    const vm = vms.get(name);
    const planned = vm && asPlanned(vm.spec);
    const [base, setBase] = useState(planned);           // the version that the form is based on
    const [typed, setTyped] = useState({});
    const [newName, setNewName] = useState(name);
    const [trouble, setTrouble] = useState('');
    const [busy, setBusy] = useState(false);
    const first = useRef(null);
    useEffect(() => first.current?.focus(), []);
    const { revision, ...description } = withoutSizes(base ?? {});
    const given = base ? plain(base, typed) : {};
    const names = base ? changed(base, given) : [];
    const wanted = { ...description, ...Object.fromEntries(names.map((field) => [field, given[field]])) };
    const compared = useCompared(name, vm ? fromNextStart(wanted, vm.spec) : wanted, names.length > 0);
    if (!vm || !base) return html`<div class="head"><div><h1>VM “${name}” not found</h1><p><a href="#/vms">All VMs</a></p></div></div>`;

    // Somebody else has saved another version: the form goes on from that one, with what was typed here.
    const others = vm.spec.revision !== revision
        ? Object.keys(FIELDS).filter((field) => valueOf(planned, field) !== valueOf(base, field)) : [];
    const value = (field) => typed[field] ?? valueOf(base, field);
    const set = (field, text) => setTyped({ ...typed, [field]: NUMBERS.includes(field) && /^\d+$/.test(text) ? Number(text) : text });
    const input = (field, hint, attributes = {}) => html`<div class="field"><label for=${field}>${FIELDS[field].title}</label>
        <input id=${field} value=${value(field)} onInput=${(event) => set(field, event.target.value)} autocomplete="off" spellcheck="false" ...${attributes}/><small>${hint}</small></div>`;
    const vmsInput = (field, hint) => {
        const stranger = value(field).split(',').find((other) => other && !vms.has(other));
        return input(field, stranger ? `VM “${stranger}” does not exist yet` : hint, { onInput: (event) => set(field, event.target.value.replace(/\s/g, '')) });
    };
    const allowed = value('hosts').split(',').filter(Boolean);
    const allow = (host, isOn) => set('hosts', nodes.map((node) => node.name).filter((other) => (other === host ? isOn : allowed.includes(other))).join(','));
    const restart = compared?.restart === true;            // something else than its size is changed, too
    const later = !restart && compared?.runs === true && Object.keys(SIZES).some((field) => !isSame(field, wanted[field], vm.spec[field]));
    const command = (isLater) => `drover vm set ${name}${names.map((field) => ` ${(isLater && SIZES[field] ? '--next-' : '') + FIELDS[field].option(given[field], valueOf(base, field)).slice(isLater && SIZES[field] ? 2 : 0)}`).join('')}`;

    const renames = newName !== name, changeCount = names.length + Number(renames);
    const leave = async (isHere) => {
        if (isHere) location.hash = `#/vms/${name}`;
        await rename(vm, newName);
    };
    const save = async (event) => {
        event.preventDefault();
        if (renames && vms.has(newName)) { setTrouble(`VM ${newName} already exists: choose another name.`); return; }
        if (names.length === 0) { await leave(true); return; }
        const isNow = restart || event.submitter?.value === 'restart';
        const stays = staying();
        setBusy(true);
        setTrouble('');
        const headers = { 'If-Match': `"${revision}"` };
        try {
            const { restart: isNeeded, runs } = await ask('POST', `vms/${name}/compare`, fromNextStart(wanted, vm.spec));
            if (isNeeded && !isNow) { setBusy(false); return; } // Enter was quicker than the question: the button says it in a moment
            const answer = await (isNow && runs ? ask('POST', `vms/${name}/restart`, { spec: wanted }, { headers }) : ask('PUT', `vms/${name}`, runs ? fromNextStart(wanted, vm.spec) : wanted, { headers }));
            await readVm(name).catch(() => {});
            say(isNow && runs ? `${name} is rebooting with the new settings.` : `Settings of ${name} saved${later ? ' for its next start' : ''}.`);
            if (isNow && runs) watchRestart(answer);
            await leave(stays());
        } catch (error) {
            await readVm(name).catch(() => {});
            setTrouble(error.message);
            setBusy(false);
        }
    };
    const hintOf = (field) => (vm.spec[SIZES[field]] ? `Applies at the next start; currently ${field === 'memory' ? size(vm.spec.memory) : vm.spec.cpus}` : 'Applies at the next start');
    const tooMany = cpusWarning(value('cpus'), nodes);
    const goOn = () => { setBase(planned); setTrouble(''); };
    return html`<div class="head"><div><h1>Settings of ${name}</h1><p><a href=${`#/vms/${name}`}>Back to ${name}</a>. Limits and all other settings are on the <a href=${`#/vms/${name}/hardware`}>Hardware tab</a>.</p></div></div>
        <div class="grid"><form class="card form span2" onSubmit=${save}>
            <fieldset><legend class="sr">Name and notes</legend>
                ${may('operator') && html`<div class="field"><label for="vm-name">Name</label><input id="vm-name" value=${newName} required pattern=${NAME_PATTERN}
                    onInput=${(event) => setNewName(nameFrom(event.target.value))} autocomplete="off" spellcheck="false"/></div>`}
                <div class="field"><label for="description">${FIELDS.description.title}</label><textarea id="description" ref=${first} value=${value('description')} maxlength="2000"
                    onInput=${(event) => set('description', event.target.value)}/><small>For example the purpose and owner. The VM list’s filter searches these notes</small></div>
                ${may('operator') && input('tags', 'Comma-separated, for example office,customer-a', { onInput: (event) => set('tags', tagsFrom(event.target.value)) })}</fieldset>
            <fieldset><legend class="sr">Size</legend><div class="pair">
                <div class="field"><label for="cpus">CPUs</label><input id="cpus" value=${value('cpus')} inputmode="numeric" pattern="[0-9]+" required
                    onInput=${(event) => set('cpus', event.target.value)}/><small>${hintOf('cpus')}</small>${tooMany && html`<small class="tint warn">${tooMany}</small>`}</div>
                <${SizeField} id="memory" title=${FIELDS.memory.title} typed=${typed.memory ?? size(base.memory)} hint=${hintOf('memory')} onType=${(text) => set('memory', text)}/></div></fieldset>
            ${may('operator') && html`<fieldset><legend class="sr">Options</legend>
                <label class="tick"><input id="ha" type="checkbox" checked=${value('ha')} onChange=${(event) => set('ha', event.target.checked)}/><span>High availability</span></label>
                <label class="tick"><input id="protected" type="checkbox" checked=${value('protected')} onChange=${(event) => set('protected', event.target.checked)}/><span>Protect the VM and its disks from deletion</span></label>
                ${input('start_order', 'After a power outage, lower numbers start first. 0 means no order', { inputmode: 'numeric', pattern: '[0-9]+', required: true })}
                ${base.firmware && html`<div class="field"><label for="smbios">${FIELDS.smbios.title}</label><textarea id="smbios" value=${value('smbios')} spellcheck="false"
                    onInput=${(event) => set('smbios', event.target.value)}/><small>For licenses that check the hardware. One per line, for example serial=4XK2P93</small></div>`}</fieldset>
            <fieldset><legend class="sr">Placement</legend>
                <div class="field"><span class="label" id="on">Allowed hosts</span><div class="row" role="group" aria-labelledby="on">${nodes.filter((node) => !node.witness).map((node) => html`
                    <label class="tick"><input type="checkbox" checked=${allowed.includes(node.name)} onChange=${(event) => allow(node.name, event.target.checked)}/><span>${node.name}</span></label>`)}</div>
                    <small>${allowed.length === 0 ? 'No selection: all hosts are allowed.' : 'This does not migrate the VM.'}</small></div>
                <div class="pair">${vmsInput('apart_from', 'Prefer a different host than these VMs, for example db1,db2')}
                    ${vmsInput('together_with', 'Prefer the same host as these VMs')}</div></fieldset>`}
            ${others.length > 0 && html`<${Note} kind="warn"><b>Another user has changed ${name}:</b>
                ${' '}${others.map((field) => `${FIELDS[field].title}: ${shown(valueOf(planned, field))}`).join('; ')}. Your input is kept.
                ${' '}<button type="button" class="btn" onClick=${goOn}>Continue with latest version</button><//>`}
            ${others.length === 0 && vm.spec.revision !== revision && html`<${Note} kind="warn"><b>Another user has changed ${name}</b> in settings outside this
                form. Your input is kept. <button type="button" class="btn" onClick=${goOn}>Continue with latest version</button><//>`}
            ${(trouble || compared?.wrong) && html`<${Note} kind="bad">${capital(trouble || compared.wrong)}<//>`}
            <div class="row"><button class=${restart ? 'btn danger' : 'btn primary'} disabled=${busy || changeCount === 0 || !may('operator', vm)} aria-busy=${busy}>
                ${restart ? `Save and reboot ${name}` : `Save ${changeCount === 0 ? 'changes' : count(changeCount, 'change')}${later ? ' for its next start' : ''}`}</button>
                ${later && html`<button class="btn" value="restart" disabled=${busy}>Save and reboot ${name}</button>`}
                <a class="btn quiet" href=${`#/vms/${name}`}>Cancel</a></div>
        </form><aside class="card beside"><header><h2>CLI command</h2></header>${names.length === 0 ? !renames && html`<p class="muted">No changes yet.</p>` : html`<${Cmd} text=${command(later) + (restart ? ' --restart' : '')}/>`}
            ${renames && html`<${Cmd} text=${`drover vm rename ${name} ${newName || 'NAME'}`}/>`}
            ${later && html`<p>${name} is running, so this applies at its next start. To apply it now:</p><${Cmd} text=${`${command(false)} --restart`}/>`}
            ${restart && html`<p><b>${name} must reboot to apply this change.</b> It shuts down and starts again with the new settings.</p>`}</aside></div>`;
}

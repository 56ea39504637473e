// SPDX-License-Identifier: Apache-2.0
// Who has a role for one VM or for the VMs with a tag, and who is in which group: for administrators.
import { useState } from '../vendor/hooks.js';
import { ask, covers, state } from '../api.js';
import { Card, NAME_PATTERN, Reading, html, order, question, quoted, tidyName, useRead } from '../components.js';
import { findTag, tagsOf } from '../vm/vms.js';

const NAMES = 4;                   // of VMs that are told
const ROLES = [['viewer', 'Views the VMs'], ['operator', 'Starts and stops the VMs, opens consoles, takes snapshots']];

const kindOf = (right) => ['person', 'group', 'token'].find((kind) => right[kind]);
const holderOf = (right) => (right.person ?? `${kindOf(right)} ${right[kindOf(right)]}`);
const optionOf = (right) => `--${right.person ? 'user' : kindOf(right)} ${quoted(right[kindOf(right)])}`;
const scopeOf = (right) => (right.vm ? `--vm ${right.vm}` : right.tag);

function vmsWith(tag) {
    const names = [...state.vms.values()].filter((vm) => tagsOf(vm.spec).includes(tag)).map((vm) => vm.name).sort();
    return `${names.slice(0, NAMES).join(', ')}${names.length > NAMES ? ` and ${names.length - NAMES} more` : ''}`;
}

const known = (id, all) => html`<datalist id=${id}>${[...new Set(all)].sort().map((one) => html`<option value=${one}/>`)}</datalist>`;

function Scope() {
    const [scope, setScope] = useState('vm');
    const [tag, setTag] = useState('');
    const name = { required: true, pattern: NAME_PATTERN, autocomplete: 'off', autocapitalize: 'none', spellcheck: false };
    return html`<div class="field"><label for="scope">Applies to</label><select id="scope" name="scope" onChange=${(event) => setScope(event.target.value)}>
            <option value="vm">One VM</option><option value="tag">All VMs with a tag</option></select></div>
        ${scope === 'vm' ? html`<div class="field" key="vm"><label for="vm">VM</label><input id="vm" name="vm" list="vms" ...${name} onInput=${tidyName}/>${known('vms', state.vms.keys())}
            <small>The permission stays with this VM if it is renamed</small></div>`
        : html`<div class="field" key="tag"><label for="tag">VM tag</label><input id="tag" name="tag" list="tags" ...${name}
            onInput=${(event) => { tidyName(event); setTag(event.target.value); }}/>${known('tags', [...state.vms.values()].flatMap((vm) => tagsOf(vm.spec)))}
            <small>${vmsWith(tag) ? `Matching VMs: ${vmsWith(tag)}` : `${tag ? 'No VM has this tag yet. ' : ''}To tag VMs, select them in the VM list and choose “Tag…”`}.
            Afterwards, only administrators can add this tag to a VM or remove it</small></div>`}`;
}

function Fields({ users, tokens, vm }) {
    const [who, setWho] = useState('');
    const options = (label, kind, all) => {
        const some = all.filter(({ role }) => ['none', 'viewer'].includes(role)); // the others may do all that already
        return some.length > 0 && html`<optgroup label=${label}>${some.map(({ name }) => html`<option value=${`${kind} ${name}`}>${name}</option>`)}</optgroup>`;
    };
    return html`<div class="field"><label for="who">User, group or token</label><select id="who" name="who" required onChange=${(event) => setWho(event.target.value)}>
            <option value="">Select…</option>${options('Users', 'person', users)}${options('Tokens', 'token', tokens)}<option value="group">Group</option></select>
            <small>To restrict a user to these VMs, set the cluster role to “none”</small></div>
        ${who === 'group' && html`<div class="field"><label for="group">Group</label><input id="group" name="group" required maxlength="255" list="groups" autocomplete="off" autocapitalize="none" spellcheck="false"/>
            ${known('groups', users.flatMap((user) => user.groups ?? []))}</div>`}
        ${!vm && html`<${Scope}/>`}
        <fieldset class="options"><legend class="sr">Role</legend>${ROLES.map(([role, text]) => html`
            <label><input type="radio" name="role" value=${role} defaultChecked=${role === 'viewer'}/><b>${role}</b><span class="muted">${text}</span><span></span></label>`)}</fieldset>`;
}

function rightOf(form, vm) {
    const [kind, name] = (form.get('who') || 'person').split(' ');
    const scope = form.get('scope') === 'tag' ? { tag: form.get('tag') || 'TAG' } : { vm: vm ?? (form.get('vm') || 'NAME') };
    return { ...scope, role: form.get('role') ?? 'viewer', [kind]: name ?? (form.get('group')?.trim() || 'NAME') };
}

export function askGroups(user, read) {
    const groupsOf = (form) => [...new Set((form.get('groups') ?? '').toLowerCase().split('\n').map((group) => group.trim()).filter(Boolean))];
    question({
        title: `${user.name}’s groups`, does: 'Save', text: `${user.name} inherits the permissions of these groups.`,
        cmd: (form) => `drover user groups ${user.name} ${groupsOf(form).map(quoted).join(' ') || '--none'}`,
        fields: () => html`<div class="field"><label for="groups">Groups</label><textarea id="groups" name="groups" defaultValue=${(user.groups ?? []).join('\n')} spellcheck="false"/><small>One per line</small></div>`,
        run: async (form) => {
            // What somebody else has added or taken away since this was asked stays so.
            const all = await order('GET', 'users');
            if (!all) return false;
            const [was, typed, is] = [user.groups ?? [], groupsOf(form), all.users.find(({ name }) => name === user.name)?.groups ?? []];
            const groups = [...new Set([...is, ...typed])].filter((group) => !was.includes(group) || (is.includes(group) && typed.includes(group)));
            const done = await order('PUT', `users/${user.name}/groups`, { groups });
            read();
            return done;
        },
    });
}

const askAdd = (holders, read, vm) => question({
    title: vm ? `Add a permission on ${vm}` : 'Add a VM permission', does: 'Grant permission', fields: () => html`<${Fields} ...${holders} vm=${vm}/>`,
    cmd: (form) => { const right = rightOf(form, vm); return `drover permission add ${scopeOf(right)} --role ${right.role} ${optionOf(right)}`; },
    run: async (form) => { const done = await order('POST', 'rights', rightOf(form, vm)); read(); return done; },
});

const askRemove = (right, read) => question({
    title: `Revoke the permission of ${holderOf(right)}?`, harm: true, does: 'Revoke permission', cmd: `drover permission remove ${scopeOf(right)} ${optionOf(right)}`,
    text: `This removes the ${right.role} role on ${right.vm ? `VM ${right.vm}` : `VMs tagged ${right.tag}`}, and closes consoles that depend on it.`,
    run: async () => {
        const done = await order('POST', 'rights/remove', { ...(right.vm ? { vm_id: right.vm_id } : { tag: right.tag }), [kindOf(right)]: right[kindOf(right)] });
        read();
        return done;
    },
});

const AppliesTo = ({ right }) => (!right.vm ? html`Tag <a href="#/vms" onClick=${() => findTag(right.tag)}>${right.tag}</a>`
    : right.vm_deleted ? html`VM ${right.vm} <span class="muted">(in the recycle bin)</span>` : html`VM <a href=${`#/vms/${right.vm}`}>${right.vm}</a>`);

const Table = ({ rights, read }) => html`<div class="scroll"><table class="folds">
    <thead><tr><th>Granted to</th><th>Role</th><th>Applies to</th><th class="wide">Matching VMs</th><th><span class="sr">Actions</span></th></tr></thead>
    <tbody>${rights.map((right) => html`<tr key=${`${right.tag} ${right.vm_id} ${optionOf(right)}`}>
        <td><b>${holderOf(right)}</b></td><td>${right.role}</td><td><${AppliesTo} right=${right}/></td><td class="wide muted">${(right.vm ? !right.vm_deleted && right.vm : vmsWith(right.tag)) || 'None'}</td>
        <td class="num"><button class="btn quiet" onClick=${() => askRemove(right, read)}>Revoke…</button></td></tr>`)}</tbody></table></div>`;

const lastChange = () => state.events.filter(({ kind }) => /^(right\.|bin\.|vm\.(renamed|deleted)|(user|token)\.)/.test(kind)).at(-1)?.index;
const AddButton = ({ onClick }) => html`<button class="btn quiet" data-cmd="drover permission add" onClick=${onClick}>Add permission…</button>`;

export function Rights({ users, tokens }) {
    const [answer, read] = useRead(() => ask('GET', 'rights'), [lastChange()]);
    if (answer === undefined) return html`<${Reading} title="VM permissions"/>`;
    const rights = answer?.rights ?? [];
    return html`<${Card} title="VM permissions" actions=${html`<${AddButton} onClick=${() => askAdd({ users, tokens }, read)}/>`}>
        ${rights.length > 0 ? html`<${Table} rights=${rights} read=${read}/>`
        : html`<p class="muted">No permissions. A permission gives a user, group or token access to one VM, or to the VMs with a tag.</p>`}<//>`;
}

// For a VM's page: the permissions that apply to it, directly or by a tag. `vm`: its name.
export function VmPermissions({ vm: name }) {
    const [answer, read] = useRead(() => Promise.all(['rights', 'users', 'access-tokens'].map((path) => ask('GET', path))), [lastChange()]);
    const vm = state.vms.get(name);
    if (answer === undefined || !vm) return html`<${Reading} title="Permissions"/>`;
    if (answer === null) return html`<${Card} title="Permissions"><p class="muted">Only administrators can view permissions.</p><//>`;
    const [{ rights: all }, { users }, { access_tokens: tokens }] = answer;
    const rights = all.filter((right) => covers(right, vm));
    return html`<${Card} title="Permissions" actions=${html`<${AddButton} onClick=${() => askAdd({ users, tokens }, read, name)}/>`}>
        ${rights.length > 0 && html`<${Table} rights=${rights} read=${read}/>`}
        <p class="muted">${rights.length === 0 && 'No permissions on this VM. '}Users and tokens with a cluster role also have access: see <a href="#/people">Users and access</a>.</p><//>`;
}

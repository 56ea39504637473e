// SPDX-License-Identifier: Apache-2.0
// Another name for a VM.
import { ask, pause, readVm, state, taskResult } from '../api.js';
import { NAME_PATTERN, capital, html, order, plain, question, say, tidyName } from '../components.js';

const LOOK_MS = 500;

// False: another user has started or deleted it meanwhile.
async function shutDown(name) {
    if (!await order('POST', `vms/${name}/stop`, undefined, `${name} is shutting down. Keep this tab open until it runs again.`)) return false;
    await readVm(name).catch(() => {});
    for (let vm; (vm = state.vms.get(name))?.wanted === 'stopped'; await pause(LOOK_MS)) {
        if (!vm.host && ['stopped', 'failed'].includes(vm.state)) return true;
    }
    say(`${name} was not renamed: another user started or changed it.`, true);
    return false;
}

// The cluster does it as one task. During an upgrade, its leader or its level has no such task, so this tab steps in.
async function renameWithRestart(vm, name) {
    try {
        if ('task' in await ask('GET', `vms/${vm.name}`)) return await ask('POST', `vms/${vm.name}/rename`, { name, restart: true });
    } catch (error) {
        if (error.reason !== 'level_too_low') {
            say(capital(error.message), error);
            return null;
        }
    }
    if (!await shutDown(vm.name)) return null;
    const answer = await order('POST', `vms/${vm.name}/rename`, { name });
    return await order('POST', `vms/${answer ? name : vm.name}/start`) && answer;
}

async function follow(vm, name, id) {
    const task = id && await taskResult(id);
    if (task && task.state !== 'completed') say(`${task.title}: ${task.state}: ${plain(task.detail)}.`, true);
    else say(`${vm.name} was renamed to ${name}.`);
    await readVm(name).catch(() => {});
    if (state.vms.get(name)?.id === vm.id && `${location.hash}/`.startsWith(`#/vms/${vm.name}/`)) location.replace(location.hash.replace(`#/vms/${vm.name}`, `#/vms/${name}`));
}

const askRestart = (vm, name) => question({
    title: `Restart ${vm.name} to rename it?`, harm: true, does: 'Rename and restart', cmd: `drover vm rename ${vm.name} ${name} --restart`,
    text: 'Until the update of all hosts is finished, a VM must shut down to be renamed. It starts again afterwards.',
    run: async () => {
        const answer = await renameWithRestart(vm, name);
        if (answer) await follow(vm, name, answer.name !== name && answer.task);
        return Boolean(answer);
    },
});

export async function rename(vm, name) {
    if (name === vm.name) return true;
    if (state.vms.has(name)) {
        say(`VM ${name} already exists: choose another name.`, true);
        return false;
    }
    const answer = await order('POST', `vms/${vm.name}/rename`, { name }, '', ({ reason }) => reason === 'vm_running' && askRestart(vm, name));
    if (answer) await follow(vm, name);
    return Boolean(answer);
}

export const askRename = (vm) => question({
    title: `Rename ${vm.name}`, does: 'Rename VM', cmd: (form) => `drover vm rename ${vm.name} ${form.get('name') || 'NAME'}`,
    text: `The VM keeps ${vm.host ? 'running, with ' : ''}its disks, snapshots, backups and events. ${
        vm.spec.instance_id || vm.spec.container ? `The guest receives the new name as its host name at its next start${vm.spec.container ? ', migration' : ''} or failover.` : 'The host name in the guest does not change.'}`,
    fields: () => html`<div class="field"><label for="name">New name</label><input id="name" name="name" defaultValue=${vm.name} required pattern=${NAME_PATTERN}
        onFocus=${(event) => event.target.select()} onInput=${tidyName} autocomplete="off" spellcheck="false"/></div>`,
    run: (form) => rename(vm, form.get('name')),
});

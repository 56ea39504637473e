// SPDX-License-Identifier: Apache-2.0
// Another name for a VM.
import { readVm, state, taskResult } from '../api.js';
import { NAME_PATTERN, html, order, plain, question, say, tidyName } from '../components.js';

async function follow(vm, name, id) {
    const task = id && await taskResult(id);
    if (task && task.state !== 'completed') say(`${task.title}: ${task.state}: ${plain(task.detail)}.`, true);
    else say(`${vm.name} was renamed to ${name}.`);
    await readVm(name).catch(() => {});
    if (state.vms.get(name)?.id === vm.id && `${location.hash}/`.startsWith(`#/vms/${vm.name}/`)) location.replace(location.hash.replace(`#/vms/${vm.name}`, `#/vms/${name}`));
}

export function askRename(vm) {
    const runs = Boolean(vm.host);
    question({
        title : `Rename ${vm.name}`,
        does : runs ? 'Shut down and rename' : 'Rename VM',
        cmd : (form) => `drover vm rename ${vm.name} ${form.get('name') || 'NAME'}${runs ? ' --restart' : ''}`,
        text : `The VM keeps its disks, snapshots, backups and events.${
            vm.spec.instance_id
                ? ' The guest receives the new name as its host name.'
                : ' The host name in the guest does not change.'}${runs ? ' The VM is shut down and restarted.' : ''}`,
        fields : () =>
            html`<div class="field"><label for="name">New name</label><input id="name" name="name" defaultValue=${
                vm.name} required pattern=${NAME_PATTERN} onFocus=${(event) => event.target.select()} onInput=${
                tidyName} autocomplete="off" spellcheck="false"/></div>`,
        run : async (form) => {
            const name = form.get('name');
            if (name === vm.name)
                return true;
            if (state.vms.has(name)) {
                say(`VM ${name} already exists: choose another name.`, true);
                return false;
            }
            const answer = await order('POST', `vms/${vm.name}/rename`, runs ? { name, restart: true } : { name });
            if (answer)
                await follow(vm, name, answer.name !== name && answer.task);
            return Boolean(answer);
        },
    });
}

// SPDX-License-Identifier: Apache-2.0
// What can be done with a VM: when, the command that does the same, and what is asked before.
import { ask, may, readVm, state } from '../api.js';
import { watchRestart } from './restart.js';
import { later } from '../lazy.js';
import { hasClusterDisk } from './protection.js';
import { bytes, duration, html, order, question, say, staying } from '../components.js';

export const stopTimeoutOf = (vm) => 1000 * (vm.spec.stop_timeout || 600);
const runs = (vm) => ['running', 'paused', 'migrating', 'frozen', 'starting', 'stopping'].includes(vm.state);

const places = (vm) => state.nodes.filter((node) => node.name !== vm.host && node.state === 'up' && !node.witness && !node.draining);

const isWaiting = (vm) => ['unowned', 'failed'].includes(vm.state);   // it runs nowhere, but should

async function simple(vm, verb, done, body) {
    const answer = await order('POST', `vms/${vm.name}/${verb}`, body, done);
    if (verb === 'restart') watchRestart(answer);
    if (answer) readVm(vm.name).catch(() => {});
    return answer;
}

const REFUSALS = {                 // as the cluster judges hosts for a VM
    memory: 'has too little free memory', rule: 'is excluded by a placement rule', disk: 'has no replica of the disks', processor: 'has an older CPU',
    machine: 'runs an older Drover version', no_lease: 'is not responding', draining: 'is in maintenance mode', not_up: 'is offline',
};

const COPY_FIRST = 'To use a host without a replica, first choose “Move replica…” for each disk';

// The other hosts: {node, whyNot, free, move}. `free` is bytes of memory; `move` is the replica move that must come first.
export async function whereTo(vm) {
    const judged = await ask('GET', `vms/${vm.name}/placement?now=yes`).catch(() => ({ hosts: [] })); // an older leader knows no such question
    return places(vm).map((node) => {
        const verdict = judged.hosts.find(({ host }) => host === node.name);
        const move = verdict?.replica_move, whyNot = verdict?.unreached_pool ? verdict.text : !move ? REFUSALS[verdict?.refusal] ?? '' : move.problem ? `cannot take it: ${move.problem}` : '';
        return { node, whyNot, move, free: verdict?.memory_left_bytes ?? node.memory_bytes - node.memory_used_bytes };
    });
}

async function askMove(vm) {
    const stays = staying();
    const all = await whereTo(vm);
    if (!stays()) return;
    const lacksCopy = all.some(({ whyNot }) => whyNot === REFUSALS.disk);
    if (all.every(({ whyNot }) => whyNot)) {
        say(`No other host can run ${vm.name}: ${all.map(({ node, whyNot }) => `${node.name} ${whyNot}`).join('; ')}.${lacksCopy ? ` ${COPY_FIRST} under Storage.` : ''}`, true);
        return;
    }
    question({
        title: `Migrate ${vm.name}`, text: vm.spec.container ? 'A container cannot migrate live. It is shut down, and restarted on the target host.' : vm.state === 'paused' ? 'The VM stays paused.' : 'The VM keeps running.', does: `Migrate ${vm.name}`,
        cmd: (form) => `drover vm migrate ${vm.name}${form.get('target') ? ` --to ${form.get('target')}` : ''}`,
        fields: () => html`<fieldset class="options"><legend class="sr">Target host</legend>
            <label><input type="radio" name="target" value="" checked/><b>Automatic</b><span class="muted">Host with the most free memory, preferably one with a replica</span><span></span></label>
            ${all.map(({ node, whyNot, free, move }) => html`<label><input type="radio" name="target" value=${node.name} disabled=${whyNot !== ''}/><b>${node.name}</b>
                <span class="muted">${whyNot || `${bytes(Math.max(0, free))} of memory free${move ? `. About ${bytes(move.bytes)} of disk data moves there from ${move.from} first.` : ''}`}</span><span></span></label>`)}</fieldset>
            ${vm.disk_pools && html`<p class="muted">To change only the storage, use “Move to pool…” under <a href=${`#/vms/${vm.name}/hardware`} onClick=${() => question(null)}>Hardware</a>.</p>`}
            ${lacksCopy && html`<p class="muted">${COPY_FIRST} under <a href="#/storage">Storage</a>.</p>`}`,
        run: (form) => simple(vm, 'migrate', `Migration of ${vm.name} started.`, form.get('target') ? { target: form.get('target') } : {}),
    });
}

function askDelete(vm) {
    if (vm.spec.protected) {
        question({ title: `${vm.name} is protected from deletion`, keep: 'Close', text: html`To delete it, first turn off deletion protection in its <a href=${`#/vms/${vm.name}/settings`}>settings</a>.` });
        return;
    }
    const own = vm.spec.disks.some((disk) => disk.disk);
    question({
        title: `Delete ${vm.name}?`, text: 'The VM stays in the recycle bin for a week. Its disks are kept unless you delete them too.', harm: true, typed: vm.name,
        does: `Delete ${vm.name}`, cmd: (form) => `drover vm delete ${vm.name}${form.get('disks') ? ' --disks' : ''}`,
        fields: () => own && html`<label class="tick"><input type="checkbox" name="disks"/><span>Also delete its disks
            <small>They can be restored with the VM for a week.</small></span></label>`,
        run: async (form) => {
            const stays = staying();
            const done = await order('DELETE', `vms/${vm.name}${form.get('disks') ? '?disks=1' : ''}`, undefined, `${vm.name} was deleted.`);
            if (done && stays()) location.hash = '#/vms';
            return done;
        },
    });
}

const askPause = (vm) => question({
    title: `Pause ${vm.name}?`, text: 'The VM stops executing and does not respond until you resume it.', does: `Pause ${vm.name}`,
    cmd: `drover vm pause ${vm.name}`, run: () => simple(vm, 'pause', `${vm.name} is paused.`),
});
const askStop = (vm) => question({
    title: `Shut down ${vm.name}?`, text: `The guest receives a shutdown request. The VM is powered off if it is still running after ${duration(stopTimeoutOf(vm))}, or after a minute if the guest does not receive the request.`,
    does: `Shut down ${vm.name}`, cmd: `drover vm shutdown ${vm.name}`,
    run: () => simple(vm, 'stop', `${vm.name} is shutting down.`),
});
const askRest = (vm) => question({
    title: `Stop trying to start ${vm.name}?`, text: 'The VM stays stopped until you start it.', does: `Leave ${vm.name} stopped`,
    cmd: `drover vm shutdown ${vm.name}`, run: () => simple(vm, 'stop', `${vm.name} stays stopped.`),
});
const askRestart = (vm) => question({
    rests: true, title: `Reboot ${vm.name}?`, text: 'The VM shuts down and starts again.', does: `Reboot ${vm.name}`,
    cmd: (form) => `drover vm ${form.get('kill') ? 'reset' : 'reboot'} ${vm.name}`,
    fields: () => html`<label class="tick"><input type="checkbox" name="kill"/><span>Hard reset<small>For a hung guest. Data not yet written to disk is lost.</small></span></label>`,
    run: (form) => simple(vm, 'restart', `${vm.name} is rebooting.`, form.get('kill') ? { kill: true } : {}),
});
const askKill = (vm) => question({
    title: `Power off ${vm.name}?`, text: 'This is a hard power-off. Data not yet written to disk is lost.', harm: true,
    does: `Power off ${vm.name}`, cmd: `drover vm kill ${vm.name}`,
    run: () => simple(vm, 'kill', `${vm.name} was powered off.`),
});

// `wide`: it reaches beyond the VM, so a right for that VM is not enough.
export const ACTIONS = [
    { title: 'Start', verb: 'start', fits: (vm) => vm.wanted === 'stopped' && !runs(vm), run: (vm) => simple(vm, 'start', `${vm.name} is starting.`) },
    { title: 'Resume', verb: 'resume', fits: (vm) => vm.wanted === 'paused', run: (vm) => simple(vm, 'resume', `${vm.name} was resumed.`) },
    { title: 'Migrate…', verb: 'migrate', wide: true, fits: (vm) => ['running', 'paused'].includes(vm.state) && !vm.migration && places(vm).length > 0, run: askMove },
    { title: 'Clone…', verb: 'clone', wide: true, fits: (vm) => hasClusterDisk(vm) && !vm.import, run: (vm) => later(() => import('./clone.js'), 'askClone', vm) },
    { title: 'Cancel migration', verb: 'cancel', wide: true, fits: (vm) => vm.migration, run: (vm) => simple(vm, 'cancel', `Migration of ${vm.name} cancelled.`) },
    { title: 'Pause…', verb: 'pause', apart: true, fits: (vm) => vm.state === 'running', run: askPause },
    { title: 'Reboot…', verb: 'reboot', apart: true, fits: (vm) => vm.state === 'running', run: askRestart },
    { title: 'Shut down…', verb: 'shutdown', apart: true, fits: (vm) => vm.wanted !== 'stopped' && !isWaiting(vm), run: askStop },
    { title: 'Stop trying…', verb: 'shutdown', apart: true, fits: (vm) => vm.wanted !== 'stopped' && isWaiting(vm), run: askRest },
    { title: 'Power off…', verb: 'kill', apart: true, harm: true, fits: runs, run: askKill },
    { title: 'Delete…', verb: 'delete', wide: true, apart: true, harm: true, fits: (vm) => vm.wanted === 'stopped' && !runs(vm), run: askDelete },
];

const isOffered = (action, vm) => may('operator', !action.wide && vm) && action.fits(vm);
export const actionsOf = (vm) => ACTIONS.filter((action) => isOffered(action, vm));
export const commandOf = (action, vm) => `drover vm ${action.verb} ${vm.name}`;
export const itemsOf = (actions, vm) => actions.map((action) => ({ title: action.title, harm: action.harm, cmd: commandOf(action, vm), run: () => action.run(vm) }));

// The same for several. Only what loses nothing.
const MANY = [...['start', 'resume', 'migrate', 'reboot'].map((verb) => ACTIONS.find((action) => action.verb === verb)),
    { title: 'Snapshot…', what: 'snapshot', fits: hasClusterDisk }, { title: 'Back up…', what: 'backup', fits: hasClusterDisk }, { title: 'Tag…', what: 'tag', wide: true, fits: () => true },
    ...ACTIONS.filter(({ verb, title }) => verb === 'pause' || title === 'Shut down…')];
export const actionsOfMany = (vms) => MANY.filter((action) => vms.some((vm) => isOffered(action, vm))).map((action) => ({ title: action.title, what: action.what, run: () => later(() => import('./bulk_actions.js'), 'askMany', action, vms) }));
export const renameItem = (vm) => ({ title: 'Rename…', cmd: `drover vm rename ${vm.name} NAME`, run: () => later(() => import('./rename.js'), 'askRename', vm) });

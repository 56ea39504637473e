// SPDX-License-Identifier: Apache-2.0
// The task pane at the bottom of every page, the overview's card, and the page with the full task list.
import { useEffect, useRef, useState } from '../vendor/hooks.js';
import { ask, isLimited, now, state } from '../api.js';
import { Bar, Card, Head, Icon, ROWS, Status, Use, bytes, capital, day, duration, exact, html, order, question, say, seconds, useAnswer, useCluster, useFilter, usePolled } from '../components.js';

const ACTIVE_MS = 1000;            // between two reads while a task runs
const IDLE_MS = 5000;              // a backup begins and ends without an event
const PANE_ROWS = 20;
const CARD_ROWS = 5;

const STATES = {                   // kind, icon, name
    waiting: ['off', 'wait', 'Waiting'], running: ['busy', 'busy', 'Running'], cancelling: ['warn', 'busy', 'Cancelling'],
    completed: ['ok', 'ok', 'Completed'], failed: ['crit', 'crit', 'Failed'], cancelled: ['off', 'none', 'Cancelled'],
};
function ifMigrationIsCancelled({ vm }) {
    const source = state.nodes.find(({ name }) => name === state.vms.get(vm)?.host);
    if (source?.draining && !source.leaving) return `${vm} stays on ${source.name}, and blocks its maintenance mode until you migrate or stop it.`;
    if (source?.leaving || source?.grade?.in_force === 'evacuate') return `${source.name} is being evacuated, so it retries the migration of ${vm}.`;
    return `${vm} keeps running on its current host.`;
}
const CONSEQUENCES = {
    migration: ifMigrationIsCancelled,
    drain: ({ host }) => `${host} leaves maintenance mode, and the VMs that have left it migrate back.`,
    move: () => 'The partial replica is removed, and the old one stays in use.',
    disk_move: () => 'The partial disk is removed, and the old one stays in use. Disks that have moved stay in the new pool.',
    backup: () => 'The partial backup is removed. Earlier backups are kept. A scheduled backup is not repeated until the next day.',
    import: ({ vm }) => `${vm} and its copied disks are deleted from this cluster. The source VM is unchanged.`,
    update: () => 'A host that is installing or rebooting finishes that step. The remaining hosts are not updated.',
    shutdown: ({ vm }) => `${vm} keeps running. If its guest has begun to shut down, it starts again afterwards.`,
    restart: ({ vm }) => `${vm} keeps its current settings and disks. If its guest has begun to shut down, it starts again afterwards.`,
    recovery: ({ vm }) => (vm ? `${vm} keeps its current disks.` : 'Restores that have begun continue. The remaining VMs are left as they are.'),
    host_shutdown: ({ host }) => `${host} returns to service.`,
    cluster_shutdown: () => 'All hosts return to service, and the stopped VMs start again.',
    batch: () => 'The current VM finishes. The remaining VMs are left as they are.',
};

const isActive = (task) => task.ended_unix_ms === null;

// The list, or { problem } while it cannot be read. Also a function that reads it again at once.
function useTasks(query) {
    const { events, ended } = useCluster();
    const [list, take] = useAnswer();
    const [turn, setTurn] = useState(0);
    useEffect(() => {
        let timer = 0;
        const read = async () => {
            const answer = document.hidden ? null : ask('GET', `tasks?${query}`).catch((error) => ({ problem: error.message }));
            if (answer) await take(answer);
            const isBusy = (await answer)?.tasks?.some((task) => isActive(task) && task.state !== 'waiting');
            if (timer >= 0) timer = setTimeout(read, isBusy ? ACTIVE_MS : IDLE_MS);
        };
        if (!ended) read();
        return () => { clearTimeout(timer); timer = -1; };
    }, [query, turn, ended, events.at(-1)?.index]);
    return [list, () => setTurn((before) => before + 1)];
}

// Replaces the dialog if the task finishes while it is open, unless the dialog's own request is under way.
function Consequence({ task, request }) {
    const [latest] = usePolled(() => ask('GET', `tasks/${task.id}`), [], () => ACTIVE_MS);
    useEffect(() => {
        if (latest && !isActive(latest) && !request.isSent) question({ title: task.title, text: `The task has already finished: ${latest.state}.`, keep: 'Close' });
    }, [latest]);
    return CONSEQUENCES[task.kind]?.(task);
}

function askToCancel(task, again) {
    const request = { isSent: false };
    question({
        title: `Cancel task: ${task.title}`, text: html`<${Consequence} task=${task} request=${request}/>`, cmd: `drover task cancel ${task.id}`,
        does: `Cancel ${task.kind.replace('_', ' ')}`, keep: 'Keep running', harm: task.kind === 'import',
        run: () => {
            request.isSent = true;
            return order('POST', `tasks/${task.id}/cancel`, undefined, `${task.title}: cancellation requested.`, () => { request.isSent = false; }).finally(again);
        },
    });
}

// While the pointer is over a list, its rows keep their order: new tasks are appended, and those that have left it get `isGone`.
function useSteady(tasks) {
    const [isHeld, setHeld] = useState(false);
    const shown = useRef([]), before = new Set(shown.current.map(({ id }) => id)), fresh = new Map(tasks.map((task) => [task.id, task]));
    shown.current = !isHeld ? tasks : [...shown.current.map((task) => fresh.get(task.id) ?? { ...task, isGone: true }), ...tasks.filter(({ id }) => !before.has(id))];
    return [shown.current, { onPointerEnter: () => setHeld(true), onPointerLeave: () => setHeld(false) }];
}

// "1.1 GiB/s, 11 s left"
const paceOf = (task) => [task.bytes_per_second && `${bytes(task.bytes_per_second)}/s`, task.remaining_ms && `${duration(task.remaining_ms)} left`,
    task.deadline_unix_ms > now() && `deadline in ${duration(task.deadline_unix_ms - now())}`].filter(Boolean).join(', ');

function Target({ task: { kind, target, vm } }) {
    if (['drain', 'host_shutdown'].includes(kind) && state.nodes.some(({ name }) => name === target)) return html`<a href=${`#/hosts/${target}`}>${target}</a>`;
    if (kind === 'update') return html`<a href="#/updates">Cluster</a>`;
    return state.vms.has(vm) ? html`<a href=${`#/vms/${vm}`}>${vm}</a>` : target;
}

function Progress({ task }) {
    const [kind, icon, name] = STATES[task.state] ?? ['off', 'info', task.state];
    return task.state === 'running' && task.percent !== null ? html`<${Use} percent=${task.percent} label=${task.title}/>` : html`<${Status} kind=${kind} icon=${icon}>${name}<//>`;
}

function Started({ at }) {
    const isToday = new Date(at).toDateString() === new Date(now()).toDateString();
    return at !== null && html`<time datetime=${new Date(at).toISOString()} title=${exact(at)}>${isToday ? '' : `${day(at)}, `}${seconds(at)}</time>`;
}

function Cancel({ task, again }) {
    if (task.cancellable) return html`<button type="button" class="btn quiet" data-cmd=${`drover task cancel ${task.id}`} onClick=${() => askToCancel(task, again)}>Cancel task…</button>`;
    const explain = () => say(`${task.title} cannot be cancelled: ${task.cancel_refusal}.`, false, true);
    return isActive(task) && task.state !== 'cancelling' && html`<button type="button" class="btn quiet muted" onClick=${explain}>Not cancellable</button>`;
}

function Table({ tasks, again }) {
    const [rows, pointer] = useSteady(tasks);
    return html`<div class="scroll" tabindex="0" ...${pointer}><table class="tasks">
    <thead><tr><th>Task</th><th class="wide">Target</th><th class="wide">User</th><th class="wide">Started</th><th class="wide">Duration</th><th>Progress</th><th class="wide">Details</th><th><span class="sr">Actions</span></th></tr></thead>
    <tbody>${rows.filter(({ isGone }) => !isGone).map((task) => html`<tr key=${task.id}><td title=${task.id}>${task.title}${task.state === 'failed' && html`<small class="why">${capital(task.detail)}</small>`}</td>
        <td class="wide cut"><${Target} task=${task}/></td><td class="wide">${task.user ?? 'system'}</td>
        <td class="wide"><${Started} at=${task.started_unix_ms}/></td><td class="wide">${task.duration_ms !== null && duration(task.duration_ms)}</td><td><${Progress} task=${task}/></td>
        <td class="wide muted wraps">${[capital(task.detail), paceOf(task)].filter(Boolean).join(' · ')}</td><td class="num"><${Cancel} task=${task} again=${again}/></td></tr>`)}</tbody></table></div>`;
}

const STALE = 'This host has no quorum, so this is the last state that it knows.';

// What stands in place of the table or above it, if anything.
function Lack({ list }) {
    const text = !list ? 'Loading…' : list.problem ? `The task list is unavailable: ${list.problem}.` : list.stale ? STALE : list.total === 0 ? 'No tasks in the last 24 hours.' : '';
    return text && html`<p class="muted">${text}</p>`;
}

function Summary({ list }) {
    if (!list?.tasks) return list && html`<small>No data</small>`;
    if (list.stale) return html`<small>Unknown: no quorum</small>`;
    const first = list.tasks.find((task) => task.state === 'running');
    return html`${list.active > 0 ? html`<${Status} badge kind="busy">${list.active} active<//>` : html`<small>None active</small>`}
        ${list.failed > 0 && html`<${Status} badge kind="warn">${list.failed} failed<//>`}
        ${first && html`<span class="wide cut">${first.title}</span>`}
        ${first && first.percent !== null && html`<${Bar} percent=${first.percent} label=${first.title}/><small class="wide">${[`${first.percent}%`, paceOf(first)].filter(Boolean).join(' · ')}</small>`}`;
}

export function TaskPane() {
    const [list, again] = useTasks(`limit=${PANE_ROWS}`);
    const [isOpen, setOpen] = useState(false);
    return html`<section aria-label="Task pane"><details class="dock" open=${isOpen} onToggle=${(event) => setOpen(event.currentTarget.open)}>
        <summary><${Icon} name="task"/><b>Tasks</b><${Summary} list=${list}/><span class="end"></span><${Icon} name="up"/></summary>
        ${isOpen && html`<${Lack} list=${list}/>${list?.total > 0 && html`<${Table} tasks=${list.tasks} again=${again}/>
            <p><a href="#/tasks" onClick=${() => setOpen(false)}>View all tasks${list.total > PANE_ROWS && ` (${list.total})`}</a></p>`}`}</details></section>`;
}

function Running({ tasks, again }) {
    const [rows, pointer] = useSteady(tasks);
    return html`<ul class="list" ...${pointer}>${rows.map((task) => html`<li key=${task.id} class=${task.isGone ? 'vacant' : ''}>
        <div>${task.title}<small>${[task.user ?? 'system', capital(task.detail), paceOf(task)].filter(Boolean).join(' · ')}</small></div>
        <${Progress} task=${task}/><${Cancel} task=${task} again=${again}/></li>`)}</ul>`;
}

export function RunningTasks() {
    const [list, again] = useTasks(`state=active&limit=${CARD_ROWS}`);
    return list?.total > 0 && !list.stale && html`<${Card} title="Running tasks" note=${list.total} actions=${html`<a href="#/tasks">View all tasks</a>`}>
        <${Running} tasks=${list.tasks} again=${again}/><//>`;
}

const KINDS = { migration: 'Migrations', drain: 'Drains', backup: 'Backups', restore: 'Restores', import: 'Imports', resync: 'Resyncs', move: 'Replica moves', update: 'Updates' };
const OF_CLUSTER = ['drain', 'import', 'update'];

export function Tasks() {
    const [kind, setKind] = useState('');
    const [list, again] = useTasks(`limit=${ROWS}${kind && `&kind=${kind}`}`);
    const { shown, field, rest } = useFilter(list?.tasks ?? [], (task) => `${task.id} ${task.title} ${task.target} ${task.user ?? 'system'} ${task.state}`, 'Task, target, user or status');
    return html`<${Head} title="Tasks" note=${list?.tasks && `${list.active} active, ${list.total - list.active} finished in the last 24 hours`}/>
        <div class="tools"><label>Type <select onChange=${(event) => setKind(event.target.value)}><option value="">All</option>
            ${Object.entries(KINDS).filter(([key]) => !isLimited() || !OF_CLUSTER.includes(key)).map(([key, name]) => html`<option value=${key}>${name}</option>`)}</select></label>${field}</div>
        <section class="card"><${Lack} list=${list}/>${list?.total > 0 && html`<${Table} tasks=${shown} again=${again}/>${rest}`}
            ${list?.total > ROWS && html`<p class="muted">${list.total - ROWS} more not shown. Choose a type to narrow the list.</p>`}</section>`;
}

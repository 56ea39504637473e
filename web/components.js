// SPDX-License-Identifier: Apache-2.0
// Components that all pages share: cards, states, bars, commands, dialogs and messages.
import { Component, h } from './vendor/preact.js';
import { useEffect, useLayoutEffect, useReducer, useRef, useState } from './vendor/hooks.js';
import htm from './vendor/htm.js';
import { AGAIN_MS, ask, isLimited, now, state } from './api.js';
import { chapterOfRefusal } from './help.js';
import { legacyRefuses } from './legacy_answers.js';

export const html = htm.bind(h);

export function useCluster() {
    const [, again] = useReducer((count) => count + 1, 0);
    const drawn = state.changes;
    useEffect(() => {
        state.listeners.add(again);
        if (state.changes !== drawn) again(); // between the drawing and this
        return () => state.listeners.delete(again);
    }, []);
    return state;
}

// What was read last. `take` gets a question's answer: one to an older question does not replace it.
export function useAnswer(first = null) {
    const [answer, setAnswer] = useState(first);
    const turns = useRef({ asked: 0, taken: 0 }).current;
    const take = async (question) => {
        const turn = ++turns.asked;
        const found = await question;
        if (turn < turns.taken) return;
        turns.taken = turn;
        setAnswer(found);
    };
    return [answer, take];
}

// What `question` answers, asked anew whenever `changes` do, and again while the cluster can't answer. Undefined: it is being read; null: refused.
export function useRead(question, changes) {
    const [answer, take] = useAnswer();
    const [isRefused, setRefused] = useState(false);
    useEffect(() => {
        let again = 0;
        const once = () => take(question()).catch(({ status }) => {
            if (status !== 0 && status < 500) setRefused(true);
            else if (again >= 0) again = setTimeout(once, AGAIN_MS);
        });
        once();
        return () => { clearTimeout(again); again = -1; };
    }, changes);
    return [answer ?? (isRefused ? null : undefined), () => take(question()).catch(() => {}), take];
}

// The same, and read again every `everyMs(answer)` while the page is visible.
export function usePolled(question, changes, everyMs) {
    const [answer, read] = useRead(question, changes);
    const ms = everyMs(answer);
    useEffect(() => {
        const timer = setInterval(() => document.hidden || read(), ms);
        return () => clearInterval(timer);
    }, [ms, ...changes]);
    return [answer, read];
}

// In place of a part whose answer has not come: that is not the same as none.
export const Reading = ({ title }) => html`<section class="card" aria-busy="true"><header><h2>${title}</h2></header><p class="muted">Loading…</p></section>`;

export const Icon = ({ name }) => html`<svg class="i" aria-hidden="true"><use href=${'#i-' + name}/></svg>`;

// ---- layout ----

// A page's title. `note` stands beside it, and the children are its actions.
export const Head = ({ title, note, badges, children }) => html`<div class="head"><h1>${title}</h1>${badges}${note && html`<small>${note}</small>`}${children && html`<div class="row">${children}</div>`}</div>`;

// `kind` tints the header. `actions` stand at its right end.
export const Card = ({ title, note, kind = '', icon, actions, id, children }) => html`<section class=${`card ${kind}`} id=${id}>
    <header>${icon && html`<${Icon} name=${icon}/>`}<h2>${title}</h2>${note && html`<small>${note}</small>`}${actions}</header>${children}</section>`;

// `rows`: [label, value], or something false to leave a row out.
export const Facts = ({ rows }) => html`<dl class="facts">${rows.filter(Boolean).map(([label, value]) => html`<div key=${label}><dt>${label}</dt><dd>${value}</dd></div>`)}</dl>`;

// The sections of one object's page. Each is a link, so it has an address of its own; the arrow keys move between them.
export function Tabs({ base, tabs, current }) {
    const bar = useRef(null);
    useEffect(() => {
        const link = bar.current.querySelector('[aria-current]');
        bar.current.scrollLeft = link.offsetLeft - (bar.current.clientWidth - link.clientWidth) / 2;
    }, [current]);
    const press = (event) => {
        const next = !event.altKey && !event.metaKey && { ArrowLeft: event.target.previousElementSibling, ArrowRight: event.target.nextElementSibling }[event.key];
        if (!next) return;
        event.preventDefault();
        next.focus();
        next.click();
    };
    return html`<nav ref=${bar} class="tabs" aria-label="Sections" onKeyDown=${press}>${tabs.map(({ key, title, number }) => html`
        <a key=${key} href=${key ? `${base}/${key}` : base} aria-current=${key === current ? 'page' : undefined}>${title}${number > 0 && html` <span class="chip">${number}</span>`}</a>`)}</nav>`;
}

// `groups` are lists of {title, cmd, harm, run, whyNot}. Without `title` it is an icon, which `label` names.
export const Menu = ({ title, label, groups }) => groups.flat().length > 0 && html`<details class="menu">
    <summary class=${title ? 'btn' : 'btn quiet icon'} aria-label=${label}>${title}<${Icon} name=${title ? 'down' : 'more'}/></summary>
    <div class="sheet" onClick=${(event) => event.currentTarget.parentElement.removeAttribute('open')}>${groups.map((items) => items.length > 0 && html`<ul>${items.map((item) => html`
        <li key=${item.title}><button class=${item.harm ? 'risky' : ''} disabled=${Boolean(item.whyNot)} onClick=${item.run}>${item.title} ${item.whyNot ? html`<small>${item.whyNot}</small>` : html`<code>${item.cmd}</code>`}</button></li>`)}</ul>`)}</div></details>`;

// ---- states and bars ----

// `kind`: ok, warn (at risk), crit (service affected), busy (in progress) or off.
export const Status = ({ kind, icon = kind === 'off' ? 'none' : kind, badge = false, children }) => html`<span class=${`${badge ? 'badge' : 'st'} ${kind}`}><${Icon} name=${icon}/><span>${children}</span></span>`;

const FULL_PERCENT = 85;
// With `label` it is a progress bar. Without, it shows usage and turns amber when nearly full.
export function Bar({ percent, label = '', tall = false, children = null }) {
    const value = Math.min(100, Math.max(0, percent || 0));
    const meaning = label ? { role: 'progressbar', 'aria-label': label, 'aria-valuenow': Math.floor(value) } : { 'aria-hidden': 'true' };
    return html`<svg class=${`bar${tall ? ' tall' : ''}${!label && value >= FULL_PERCENT ? ' warn' : ''}`} ...${meaning}><rect width=${`${value}%`} height="100%"/>${children}</svg>`;
}

// A short bar with its percentage, for tables.
export const Use = ({ percent, label = '' }) => html`<span class="use"><${Bar} percent=${percent} label=${label}/><span>${label ? Math.floor(percent) : Math.round(percent)}%</span></span>`;

const VM_STATES = {                // kind, icon, name
    running: ['ok', 'run', 'Running'], starting: ['busy', 'busy', 'Starting'], paused: ['off', 'pause', 'Paused'], frozen: ['crit', 'pause', 'Frozen'],
    migrating: ['busy', 'move', 'Migrating'], stopping: ['busy', 'busy', 'Shutting down'], stopped: ['off', 'off', 'Stopped'],
    failed: ['crit', 'crit', 'Failed'], unowned: ['crit', 'wait', 'Waiting'], unknown: ['crit', 'crit', 'Unavailable'],
};
export function statusOfVm(vm) {
    if (vm.guest_panicked || vm.guest_hung) return ['crit', 'crit', vm.guest_panicked ? 'Crashed' : 'Hung'];
    if (vm.state === 'unknown' && vm.stale) return ['warn', 'warn', 'Unknown'];
    if (vm.unavailable && VM_STATES[vm.state]?.[0] !== 'crit') return VM_STATES.unknown;
    return VM_STATES[vm.state] ?? ['warn', 'warn', vm.state];
}
export function Is({ vm, badge }) {
    const [kind, icon, name] = statusOfVm(vm);
    return html`<${Status} kind=${kind} icon=${icon} badge=${badge}>${name}${vm.migration && vm.state === 'migrating' && ` ${vm.migration.progress_percent}%`}<//>`;
}

export const statusOfReplica = (copy) => (copy.kept ? 'kept' : { current: 'in sync', filling: 'resyncing', behind: 'out of date', restarted: 'unverified', making: 'creating' }[copy.state] ?? copy.state);

// Before a planned power cut: the VMs start again after the hosts have been off.
export function areAllLeaving() {
    const hosts = state.nodes.filter((node) => !node.witness && node.state !== 'dead');
    return hosts.length > 0 && hosts.every((node) => node.leaving);
}

// What the answering host knows about a host that it cannot reach.
export const silentOf = (node) => node.state !== 'off' && state.cluster?.silent?.find((host) => host.node === node.name);

// Its operating system answers, but droverd does not listen.
export const refuses = (node) => silentOf(node)?.refuses ?? legacyRefuses(silentOf(node));

// Without a leader all states are unknown, but the answering host knows which hosts it reaches.
export function statusOfHost(node) {
    if (state.silent) return node.name === state.here ? ['crit', 'crit', 'Not responding'] : ['off', 'none', 'Unknown'];
    if (node.state === 'dead') return ['crit', 'crit', 'Offline'];
    if (node.state === 'suspect' || (node.state === 'unknown' && silentOf(node))) return ['crit', 'crit', 'Not responding'];
    if (node.state === 'unknown') return ['warn', 'warn', node.name === state.cluster?.node ? 'No quorum' : 'Unknown'];
    if (node.state === 'joining') return ['busy', 'busy', 'Joining'];
    if (node.state === 'off' && node.ups_held) return ['warn', 'warn', 'Drained by UPS'];
    if (node.state === 'off' && areAllLeaving()) return ['off', 'off', 'Shutdown pending']; // the cluster cannot know whether it is off yet
    if (node.draining) return node.vms.length === 0 ? ['warn', 'wrench', 'Maintenance'] : ['busy', 'move', 'Draining'];
    if (node.state === 'off') return ['off', 'off', 'Shut down'];
    const grade = node.grade?.name;
    return grade === 'evacuate' ? ['crit', 'warn', 'Failing'] : grade === 'avoid' ? ['warn', 'warn', 'Degraded'] : ['ok', 'ok', 'Online'];
}
export function IsHost({ node, badge }) {
    const [kind, icon, name] = statusOfHost(node);
    return html`<${Status} kind=${kind} icon=${icon} badge=${badge}>${name}<//>`;
}

export function FencingStatus({ node: { watchdog_ms: watchdog, power } }) {
    const ways = [watchdog > 0 && 'watchdog', power?.proven && 'fence agent'].filter(Boolean);
    return ways.length > 0 ? html`<${Status} kind="ok">${capital(ways.join(' and '))}<//>` : html`<${Status} kind="warn">None: no automatic failover<//>`;
}

// ---- text and numbers ----

export function bytes(count) {
    const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
    let unit = 0;
    for (; count >= 1024 && unit < units.length - 1; unit++) count /= 1024;
    return `${count >= 100 || unit === 0 || Number.isInteger(count) ? Math.round(count) : count.toFixed(1)} ${units[unit]}`;
}
export const size = (text) => text.replace(/([KMGT])$/, ' $1iB');

export function duration(ms) {
    const total = Math.round(ms / 1000);
    if (total < 90) return `${total} s`;
    if (total < 5400) return `${Math.round(total / 60)} min`;
    return total < 129600 ? `${Math.round(total / 3600)} h` : `${Math.round(total / 86400)} d`;
}

// One form everywhere, in the page's language: "25 Dec, 22:10", with its year where that is not clear.
const MONTHS = 'Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec'.split(' ');
const two = (number) => String(number).padStart(2, '0');
export function day(unixMs, hasYear = Math.abs(now() - unixMs) > 300 * 86400000) {
    const date = new Date(unixMs);
    return `${date.getDate()} ${MONTHS[date.getMonth()]}${hasYear ? ` ${date.getFullYear()}` : ''}`;
}
export const clock = (unixMs) => `${two(new Date(unixMs).getHours())}:${two(new Date(unixMs).getMinutes())}`;
export const moment = (unixMs) => `${day(unixMs)}, ${clock(unixMs)}`;
export const seconds = (unixMs) => `${clock(unixMs)}:${two(new Date(unixMs).getSeconds())}`;
export const exact = (unixMs) => `${day(unixMs, true)}, ${seconds(unixMs)}`;
export const when = (unixMs) => (new Date(unixMs).toDateString() === new Date(now()).toDateString() ? clock(unixMs) : day(unixMs));

export const count = (number, one, many = one + 's') => `${number} ${number === 1 ? one : many}`;
// But for names, as "n1" and "disk.img".
const upper = (text) => (/^\S*[\d./_-]/.test(text) ? text : text.charAt(0).toUpperCase() + text.slice(1));
// Typography only: "VM 'web'" is shown as web. A text without this form is shown as it is.
const NAMED = /\b(?:VM|host) '([\w.-]+)'/gi;
export const capital = (text) => (text.search(NAMED) === 0 ? plain(text) : upper(plain(text)));
export const plain = (text) => text.replace(NAMED, '$1');
export const sentence = (text) => (text ? `${capital(text)}${/[.!?]$/.test(text) ? '' : '.'}` : '');

// ---- commands ----

// A part of a command, as a shell takes it.
export const quoted = (text) => (/^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`);

export function Cmd({ text }) {
    const [copied, setCopied] = useState(false);
    const copy = () => navigator.clipboard.writeText(text).then(() => setCopied(true), () => {});
    return html`<p class="cmd"><code class=${text.startsWith('drover ') && !text.includes('\ndrover ') ? 'prompt' : ''}>${text}</code><button type="button" class="btn quiet icon" aria-label=${copied ? 'Copied' : 'Copy to clipboard'}
        onClick=${copy}><${Icon} name=${copied ? 'ok' : 'copy'}/></button></p>`;
}

// ---- questions and messages: one at a time, above the page ----

const floating = { question: null, message: null };
const floats = new Set();
const tell = () => floats.forEach((again) => again());
let timer = 0;

// `stays`: until something else is said, or its reader closes it.
// `bad`: true, or the refusal that it is about. Its `field` is marked in an open dialog.
export function say(text, /** @type {any} */ bad = false, stays = Boolean(bad)) {
    clearTimeout(timer);
    floating.message = text && { text, bad: Boolean(bad), field: bad?.field, chapter: bad && chapterOfRefusal(bad) };
    if (!stays) timer = setTimeout(() => { floating.message = null; tell(); }, 6000);
    tell();
}

// Whoever uses the keyboard goes on where the question came from: at a button, or at the menu that had it.
let opener = null;
function goBack() {
    if (floating.question || document.activeElement !== document.body || !opener?.isConnected) return;
    (opener.closest('details.menu')?.querySelector('summary') ?? opener).focus();
}

// {title, text, cmd, once, does, harm, typed, fields: () => html, run}: `run` is asked to do it. `cmd` is text, or makes it of the form.
// `once`: it shows a secret only once, and has no Cancel. `rests`: Enter alone cancels, even if there are fields. `keep`: another label for Cancel.
// Without `does` it only informs.
export function question(asked) {
    if (asked && !floating.question) opener = document.activeElement;
    if (!asked) setTimeout(goBack);    // once the question is gone
    floating.question = asked;
    if (asked && floating.message?.bad) floating.message = null; // it is about something before that
    tell();
}

// For what takes a while. Its result tells whether the person is still where it began: else it neither leads elsewhere, nor asks.
export function staying() {
    const [place, asked] = [location.hash, floating.question];
    return () => location.hash === place && [null, asked].includes(floating.question);
}

// What a question needs before it can be asked. Null: it is not to be asked any more.
export async function lookUp(path) {
    const stays = staying();
    const answer = await order('GET', path);
    return stays() ? answer : null;
}

const SLOW_MS = 1000;              // from then on people press again
const WAITING = 'Waiting for the cluster to respond…';

// A request, and what it came to. True: it was done. `refused` hears why it was not.
export async function order(method, path, body, done, refused) {
    const waiting = setTimeout(() => floating.question || say(WAITING, false, true), SLOW_MS);
    try {
        const answer = await ask(method, path, body);
        const room = answer?.made_room && `${capital(answer.made_room)}.`;     // what left the bin for it
        if (done || room || floating.message?.text === WAITING) say([done, room].filter(Boolean).join(' '));
        return answer;
    } catch (error) {
        say(capital(error.message), error);
        refused?.(error);
        return null;
    } finally {
        clearTimeout(waiting);
    }
}

// For `refused`: a code counts once, so a refused one does not stay in its field. `fresh`: the field of a phone that is not set yet.
export const emptyCode = (id, fresh = '') => ({ code, reason }) => {
    const field = document.getElementById(code === 'bad_input' ? fresh : ['two_factor_code_wrong', 'two_factor_code_missing'].includes(reason) ? id : '');
    if (!(field instanceof HTMLInputElement)) return;
    field.value = '';
    field.focus();
};

export const Manual = ({ chapter }) => html`<span class="see">Documentation: <a href=${chapter.href} target="_blank">${chapter.title}</a></span>`;

// Drawn once: drawn again they would forget what was typed and chosen.
class Fields extends Component {
    shouldComponentUpdate() { return false; }

    render({ draw }) { return draw(); }
}

// Repeats an error at its field, or else scrolls to it. Returns the function that removes the mark.
function showRefusal(form, { field, text }) {
    const input = form.elements.namedItem(field?.split('.').at(-1) ?? ''), box = input?.closest?.('.field');
    if (!box) { form.lastElementChild.scrollIntoView({ block: 'nearest' }); return undefined; }
    const line = Object.assign(document.createElement('small'), { className: 'wrong', textContent: text });
    const clear = () => { line.remove(); input.removeAttribute('aria-invalid'); };
    box.append(line);
    input.setAttribute('aria-invalid', 'true');
    input.addEventListener('input', clear, { once: true });
    input.focus();
    box.scrollIntoView({ block: 'center' });
    return clear;
}

function Question({ asked, refusal }) {
    const [typed, setTyped] = useState('');
    const [busy, setBusy] = useState(false);
    const commandOf = (element) => {
        const form = new FormData(element);
        for (const { name, pattern, value } of element.elements) if (pattern === NAME_PATTERN) form.set(name, withoutEnds(value)); // as it will be sent
        return typeof asked.cmd === 'function' ? asked.cmd(form) : asked.cmd;
    };
    const [cmd, setCmd] = useState('');
    const dialog = useRef(null);
    useEffect(() => {
        dialog.current.showModal();
        setCmd(commandOf(dialog.current.firstElementChild));
    }, []);
    useLayoutEffect(() => (refusal ? showRefusal(dialog.current.firstElementChild, refusal) : undefined), [refusal]);
    const isKept = Boolean(asked.once); // what is told only once stays until its reader has it: neither Escape nor "Back" ends that
    const close = () => {
        if (isKept) { dialog.current.showModal(); return; }
        if (floating.message?.bad) floating.message = null;
        question(null);
    };
    useEffect(() => {
        addEventListener('hashchange', leave);
        return () => removeEventListener('hashchange', leave);
        function leave() { if (!isKept) close(); }
    }, []);
    const run = async (event) => {
        event.preventDefault();
        setBusy(true);
        if (floating.message?.bad) { floating.message = null; tell(); }
        const done = await asked.run(new FormData(event.target));
        setBusy(false);
        if (done && floating.question === asked) question(null); // not one that was asked meanwhile
    };
    const show = (event) => setCmd(commandOf(event.currentTarget));
    const keep = busy ? 'Close (continues in the background)' : asked.keep ?? 'Cancel';
    return html`<dialog ref=${dialog} class="sheet dialog" aria-labelledby="asked" onCancel=${(event) => isKept && event.preventDefault()} onClose=${close}>
        <form onSubmit=${run} onInput=${show} onChange=${show}>
            <h2 id="asked">${asked.title}</h2>
            ${asked.text && html`<p>${asked.text}</p>`}
            ${asked.fields && html`<${Fields} draw=${asked.fields}/>`}
            ${asked.typed && html`<div class="field"><label for="typed">Type <code>${asked.typed}</code> to confirm</label>
                <input id="typed" autocomplete="off" value=${typed} onInput=${(e) => setTyped(e.target.value)}/></div>`}
            ${cmd && html`<${Cmd} text=${cmd}/>`}
            ${refusal && html`<${Note} kind="bad">${refusal.text} <${Manual} chapter=${refusal.chapter}/><//>`}
            <footer>${!isKept && html`<button type="button" class="btn" autofocus=${asked.rests || (!asked.fields && !asked.typed)} onClick=${close}>${keep}</button>`}
                ${asked.does && html`<button class=${asked.harm ? 'btn danger' : 'btn primary'} aria-busy=${busy}
                    disabled=${busy || (asked.typed && typed !== asked.typed)}>${asked.does}</button>`}</footer>
        </form>
    </dialog>`;
}

export function Floating() {
    const [, again] = useReducer((value) => value + 1, 0);
    useEffect(() => {
        floats.add(again);
        return () => floats.delete(again);
    }, []);
    const { question: asked, message } = floating;
    const close = () => { floating.message = null; tell(); };
    const isAnswer = asked && message?.bad; // beside a question nobody could close it, or hear it
    return html`
        ${asked && html`<${Question} key=${asked.title} asked=${asked} refusal=${isAnswer ? message : null}/>`}
        ${message && !isAnswer && html`<div class=${`sheet toast ${message.bad ? 'crit' : 'busy'}`} role=${message.bad ? 'alert' : 'status'} popover="manual"
            ref=${(element) => element && !element.matches(':popover-open') && element.showPopover()}><${Icon} name=${message.bad ? 'crit' : 'info'}/><span>${message.text} ${message.chapter && html`<${Manual} chapter=${message.chapter}/>`}</span>
            <button class="btn quiet icon" aria-label="Close" onClick=${close}><${Icon} name="close"/></button></div>`}`;
}

// Menus close as soon as somebody is elsewhere, and by Escape.
const closeMenus = (but) => document.querySelectorAll('details.menu[open]').forEach((menu) => menu !== but && menu.removeAttribute('open'));
for (const kind of ['pointerdown', 'focusin']) addEventListener(kind, ({ target }) => closeMenus(target instanceof Element && target.closest('details.menu')));
addEventListener('keydown', (event) => {
    const menu = event.key === 'Escape' && document.querySelector('details.menu[open]');
    if (!menu) return;
    closeMenus(null);
    menu.querySelector('summary').focus();
});

// For filters: every typed word occurs, in any order.
export const matches = (text, typed) => typed.toLowerCase().split(/\s+/).every((word) => text.toLowerCase().includes(word));

// Long tables show this many rows, and those that fit what is typed.
export const ROWS = 300;
export function useFilter(rows, textOf, hint) {
    const [text, setText] = useState('');
    const found = rows.filter((row) => matches(textOf(row), text));
    return {
        shown: found.slice(0, ROWS),
        field: rows.length > 12 && html`<div class="tools"><label class="find"><${Icon} name="search"/><span class="sr">Filter</span>
            <input type="search" placeholder=${hint} value=${text} onInput=${(event) => setText(event.target.value)}/></label></div>`,
        rest: found.length === 0 ? html`<p class="muted">No results.</p>` : found.length > ROWS && html`<p class="muted">${found.length - ROWS} more not shown. Use the filter to narrow the list.</p>`,
    };
}

export const Note = ({ kind, children }) => html`<div class=${kind === 'bad' ? 'note crit' : 'note warn'} role=${kind === 'bad' ? 'alert' : 'status'}>
    <${Icon} name=${kind === 'bad' ? 'crit' : 'warn'}/><p>${children}</p></div>`;

// Names of VMs, hosts and people have a form; people type others.
export const NAME_PATTERN = '[a-z0-9]([a-z0-9\\-]{0,61}[a-z0-9])?';
const SPELLED = { ä: 'ae', ö: 'oe', ü: 'ue', ß: 'ss', å: 'aa', æ: 'ae', ø: 'oe' }; // as in names of the company's directory
// "Web Server" is "web-server", "Müller" "mueller", and the tag "#Shop" "shop".
export const nameFrom = (typed) => typed.toLowerCase().replace(/^#/, '').replace(/[äöüßåæø]/g, (letter) => SPELLED[letter]).normalize('NFD').replace(/\p{M}/gu, '').replace(/-?[\s_.()]+/g, '-');
export const tidyName = (event) => { const tidy = nameFrom(event.target.value); if (tidy !== event.target.value) event.target.value = tidy; };
// Once a name is typed, no dash stays at its ends: "Before 25.12." is "before-25-12".
const withoutEnds = (name) => name.replace(/^-+|-+$/g, '');
function endName(event) {
    const { type, key, target } = event;
    if ((type === 'keydown' && key !== 'Enter') || target.pattern !== NAME_PATTERN || !/^-|-$/.test(target.value)) return;
    target.value = withoutEnds(target.value);
    target.dispatchEvent(new Event('input', { bubbles: true }));
}
for (const kind of ['focusout', 'keydown']) addEventListener(kind, endName);

// In the web UI a VM's description is a note on its purpose, so the event of a changed spec is put together from its arguments.
function changeOf({ field, from, to }) {
    const name = field.replace(/^next_/, '').replace('cpu_quota', 'CPU limit').replace('cpus', 'CPUs').replace('nics', 'NICs').replaceAll('_', ' ');
    if (from && ['disks', 'nics'].includes(field)) return `${name} now ${to} (before: ${from})`;
    if (!field.startsWith('next_')) return from ? `${name} from ${from} to ${to}` : name;
    return to === 'none' ? `${name} no longer waits for its next start` : `${name}${to ? ` ${to}` : ''} from its next start`;
}
export function told({ message, text, arguments: { vm = '', changes = [] } = {} }) {
    return upper(message === 'VM_CHANGED' ? `the settings of VM '${vm}' were changed${changes.length > 0 ? ': ' : ''}${changes.map(changeOf).join('; ')}` : text);
}

// The same, with links in place of the quoted names of the event's VM and hosts. The VM may have another name by now.
function Told({ event }) {
    const { vm, host, source, target, peer } = event.arguments ?? {};
    const hosts = isLimited() ? [] : [event.node, host, source, target, peer];
    const hrefOf = (name) => (name === (vm ?? event.vm) ? `#/vms/${event.vm ?? name}` : hosts.includes(name) ? `#/hosts/${name}` : '');
    return told(event).split(NAMED).map((part, index) => (index % 2 === 1 && hrefOf(part) ? html`<a href=${hrefOf(part)}>${part}</a>` : part));
}

export const moveOf = (event) => event.kind.startsWith('migration.') && `${event.vm_id} ${event.epoch}`;
const TELLING = ['migration.pending', 'migration.begun', 'migration.done', 'migration.aborted', 'migration.lost']; // the later, the more

// Of each migration the event that tells most, by whoever has begun it. Newest first.
export function linesOf(events) {
    const moves = new Map();
    for (const event of events.filter(moveOf)) {
        const { line, by } = moves.get(moveOf(event)) ?? { line: event };
        moves.set(moveOf(event), { line: TELLING.indexOf(event.kind) >= TELLING.indexOf(line.kind) ? event : line, by: by ?? event.by });
    }
    return events.flatMap((event) => {
        const move = moves.get(moveOf(event));
        return !move ? [event] : move.line === event ? [{ ...event, by: move.by }] : [];
    }).reverse();
}

/** @type {[RegExp, string, string][]} */
const SEVERITIES = [               // by the kind of an event; the first match counts
    [/\.(dead|suspect|lost|down|unable|panicked|hung|frozen|twice|source_dead|source_lost|unreadable|storage_failed|storage_full|exhausted)$/, 'crit', 'Critical'],
    [/(failed|_failing|late|aborted|gave_up|behind|sick|graded|stalled|unprovable|waiting|problem|trouble|wrong|_down|_lost|_cut|_ends|_locked|hang_reset|update\.stopped|\.full|nearly_full|pool\.unreachable|\.away)$/, 'warn', 'Warning'],
    [/\.(up|started|done|ready|current|complete|thawed|proven|power_proven|verified|tested|regained|restored)$/, 'ok', 'Success'],
];
function Severity({ kind }) {
    const [, level = 'off', name = 'Information'] = SEVERITIES.find(([pattern]) => pattern.test(kind)) ?? [];
    return html`<span class=${`tint ${level}`} role="img" aria-label=${name} title=${name}><${Icon} name=${level === 'off' ? 'info' : level}/></span>`;
}

// Newest first. Where only `most` have room, what is told again and again of one thing is one line: also of a VM on several hosts.
// `more` draws what stands below an event.
export function Log({ events, dated = false, nested = false, most, more }) {
    const lines = new Map();
    for (const event of events) {
        const key = most ? told(event).replaceAll(event.vm ? `'${event.node}'` : '', '') + event.by : event;
        if (!lines.has(key)) lines.set(key, { event, times: 0, hosts: new Set() });
        const line = lines.get(key);
        line.times++;
        if (event.vm && event.node) line.hosts.add(event.node);
        line.since = event.unix_ms;
    }
    if (lines.size === 0) return html`<p class="muted">No events.</p>`;
    return html`<table class="log">${dated && !nested && html`<thead><tr><th>Time</th><th><span class="sr">Severity</span></th><th>Event</th><th class="num">User</th></tr></thead>`}<tbody>${[...lines.values()].slice(0, most).map(({ event, times, since, hosts }) => html`<tr key=${event.index + event.kind + event.text}>
        <td class="muted"><time datetime=${new Date(event.unix_ms).toISOString()} title=${exact(event.unix_ms)}>${dated ? `${day(event.unix_ms)}, ${seconds(event.unix_ms)}` : when(event.unix_ms)}</time></td>
        <td><${Severity} kind=${event.kind}/></td>
        <td class="wrap" colspan=${event.by ? 1 : 2}><${Told} event=${event}/>${times > 1 && html` <small>(${times} times since ${when(since)}${hosts.size > 1 && `, on ${[...hosts].sort().join(' and ')}`})</small>`}${more?.(event)}</td>
        ${event.by && html`<td class="muted num"><span class="sr">by </span>${event.by}</td>`}</tr>`)}</tbody></table>`;
}

// SPDX-License-Identifier: Apache-2.0
// The events of a year, searched by the host that serves the page. A migration is one line, with its steps behind it.
import { useEffect, useRef, useState } from '../vendor/hooks.js';
import { ask } from '../api.js';
import { Cmd, Icon, Log, capital, count, html, linesOf, moveOf, nameFrom, quoted, useCluster } from '../components.js';
import { saveFile } from '../download.js';
import { csvField } from './csv.js';

const PART = 200;
const MOST = 1000;                 // as many as a host gives at once
const TYPING_MS = 250;
const DAY_MS = 86400000;
const NOTHING = { text: '', vm: '', by: '', since: '', until: '' };

// ---- what is looked for ----

// told() of components.js words one event in another way than the cluster, which does the search.
const wordsOf = (text) => text.trim().replace(/settings of/i, 'specification of').replace(/were changed/i, 'was changed');
const dayOf = (date, time) => (date ? Math.max(1, new Date(`${date}T${time}`).getTime() || 1) : '');
const given = (fields) => Object.entries(fields).filter(([, value]) => value !== '');
const named = ({ text, vm, by }) => ({ text: wordsOf(text), vm: nameFrom(vm.trim()), by: nameFrom(by.trim()) });

const queryOf = (wanted) => given({ ...named(wanted), since_unix_ms: dayOf(wanted.since, '00:00'), until_unix_ms: dayOf(wanted.until, '23:59:59.999') })
    .map(([name, value]) => `&${name}=${encodeURIComponent(value)}`).join('');
const commandOf = (wanted) => ['drover events', ...given({ ...named(wanted), since: wanted.since, until: wanted.until })
    .map(([name, value]) => `--${name} ${quoted(value)}`)].join(' ');

// Who has ended a VM stands in the order, and that it has stopped comes later.
async function withCauses(events) {
    const stops = events.filter((event) => event.kind === 'vm.stopped' && !event.by);
    if (stops.length === 0) return events;
    const { events: orders } = await ask('GET', `events?limit=${MOST}&text=vm.wanted&before=${stops.at(-1).index}&since_unix_ms=${Math.max(0, stops[0].unix_ms - DAY_MS)}`);
    return events.map((event) => {
        const order = stops.includes(event) && orders.findLast(({ vm_id: id, index }) => id === event.vm_id && index < event.index);
        return order && ['stop', 'kill'].includes(order.arguments?.action) ? { ...event, by: order.by } : event;
    });
}

// {events: oldest first, before: where older ones begin, or 0; problem}. New events that fit are added as they come.
function useFound(query, newest) {
    const [found, setFound] = useState({ events: [], before: 0 });
    const [busy, setBusy] = useState(true);
    const turn = useRef(null);
    const read = async (range, join) => {
        const { signal } = turn.current;
        setBusy(true);
        try {
            const answer = await ask('GET', `events?${range}${query}`, undefined, { signal });
            const events = await withCauses(answer.events);
            if (!signal.aborted) setFound((old) => join(old, { ...answer, events }));
        } catch (error) {
            const problem = error.code === 'not_found' ? 'No VM has or had this name.' : `${capital(error.message)}.`;
            if (!signal.aborted) setFound((old) => ({ ...(old.query === query ? old : { events: [], before: 0 }), problem }));
        }
        if (!signal.aborted) setBusy(false);
    };
    const first = () => read(`limit=${PART}&before=${Number.MAX_SAFE_INTEGER}`,
        (_, answer) => ({ query, events: answer.events, before: answer.before_index, last: answer.last_index, seen: newest }));
    useEffect(() => {
        const stop = new AbortController();
        turn.current = stop;
        setBusy(true);
        const timer = setTimeout(first, query ? TYPING_MS : 0);
        return () => { clearTimeout(timer); stop.abort(); };
    }, [query]);
    useEffect(() => {
        if (busy || found.query !== query || found.problem || found.seen === newest) return;
        read(`limit=${MOST}&after=${found.last}`,
            (old, answer) => ({ ...old, events: [...old.events, ...answer.events], last: answer.last_index, seen: answer.events.length < MOST ? newest : null }));
    }, [newest, busy]);
    const older = () => read(`limit=${MOST}&before=${found.before}`, (old, answer) => ({ ...old, events: [...answer.events, ...old.events], before: answer.before_index, problem: '' }));
    return { ...found, busy, older };
}

// ---- migrations ----

// All of them, also those that the search has not found.
function Steps({ event }) {
    const [steps, setSteps] = useState(null);
    const read = ({ target }) => target.open &&
        ask('GET', `events?limit=${MOST}&text=migration.${event.vm ? `&vm=${event.vm}` : ''}&since_unix_ms=${Math.max(0, event.unix_ms - DAY_MS)}&until_unix_ms=${event.unix_ms + DAY_MS}`)
            .then(({ events }) => setSteps(events.filter((step) => moveOf(step) === moveOf(event))), (error) => setSteps(`${capital(error.message)}.`));
    return html`<details class="steps-of" onToggle=${read}><summary>Details</summary>
        ${Array.isArray(steps) ? html`<${Log} events=${steps} dated nested/>` : html`<p class="muted">${steps ?? 'Loading…'}</p>`}</details>`;
}

// ---- the page ----

function exportEvents(events) {
    const rows = events.map(({ unix_ms: time, kind, vm, node, by, text }) => [new Date(time).toISOString(), kind, vm, node, by, text].map((value) => csvField(value ?? '')));
    saveFile('drover-events.csv', new Blob([['time', 'kind', 'vm', 'host', 'user', 'text'], ...rows].map((row) => `${row.join(',')}\r\n`)));
}

export function Events() {
    const { events: latest } = useCluster();
    const [wanted, setWanted] = useState(NOTHING);
    const query = queryOf(wanted);
    const { events, before, problem, busy, older } = useFound(query, latest.at(-1)?.index);
    const of = (name) => ({ id: `events-${name}`, value: wanted[name], autocomplete: 'off', spellcheck: false, onInput: ({ target }) => setWanted((old) => ({ ...old, [name]: target.value })) });
    const told = events.length === 0 ? '' : before ? `The latest ${count(events.length, query ? 'matching event' : 'event')}` : `${count(events.length, query ? 'matching event' : 'event')} in total`;
    return html`<div class="head"><div><h1>Events</h1><p role="status">${told ? `${told}, newest first.` : 'Events of the last year.'}</p></div>
        ${events.length > 0 && html`<div class="row"><button class="btn" onClick=${() => exportEvents(events)}>Export ${count(events.length, 'event')} as CSV</button></div>`}</div>
        <form class="tools looks-for" role="search" onSubmit=${(event) => event.preventDefault()}>
            <label class="find"><${Icon} name="search"/><span class="sr">Search</span><input type="search" placeholder="Search" maxlength="60" ...${of('text')}/></label>
            <label>VM <input maxlength="63" ...${of('vm')}/></label><label>User <input maxlength="63" ...${of('by')}/></label>
            <label>From <input type="date" ...${of('since')}/></label><label>Until <input type="date" ...${of('until')}/></label></form>
        ${query && html`<${Cmd} text=${commandOf(wanted)}/>`}
        ${events.length > 0 && html`<div class="card"><${Log} events=${linesOf(events)} dated more=${(event) => moveOf(event) && html`<${Steps} event=${event}/>`}/></div>`}
        ${(problem || events.length === 0) && html`<p class="muted">${problem || (busy ? 'Searching…' : 'No matching events. Search matches the event text; use From and Until for dates.')}</p>`}
        ${before > 0 && html`<p><button class="btn" disabled=${busy} aria-busy=${busy} data-cmd=${`${commandOf(wanted)} --before ${before}`} onClick=${older}>Load older events</button></p>`}`;
}

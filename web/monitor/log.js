// SPDX-License-Identifier: Apache-2.0
// The Log tab of a VM or host.
import { useEffect, useState } from '../vendor/hooks.js';
import { ask, now } from '../api.js';
import { Card, Cmd, Icon, Note, Status, capital, exact, html, matches, quoted, say, sentence } from '../components.js';
import { saveFile } from '../download.js';

const LINES = 500;
const POLL_MS = 5000;
const LEVELS = [['', 'All levels'], ['warning', 'Warnings and errors'], ['error', 'Errors']];
const PERIODS = [[0, 'Any time'], [10, 'Last 10 minutes'], [60, 'Last hour'], [1440, 'Last day']]; // in minutes
const KINDS = { error: 'crit', warning: 'warn' };

// The next request waits for the last one, and a failure keeps the lines that are shown.
function useLog(path) {
    const [log, setLog] = useState(null);
    useEffect(() => {
        let timer = 0, isOver = false;
        const read = async () => {
            const found = document.hidden ? {} : await ask('GET', path).then((answer) => ({ ...answer, error: '' }), ({ message }) => ({ error: message }));
            if (isOver) return;
            setLog((before) => ({ ...before, ...found }));
            timer = setTimeout(read, POLL_MS);
        };
        setLog(null);
        read();
        return () => { isOver = true; clearTimeout(timer); };
    }, [path]);
    return log ?? {};
}

const Lines = ({ lines, hasHosts }) => html`<div class="scroll"><table class="folds">
    <thead><tr><th>Time</th>${hasHosts && html`<th>Host</th>`}<th class="wide">Level</th><th>Message</th></tr></thead>
    <tbody>${lines.map(({ unix_ms: time, node, level, text }) => html`<tr key=${`${time} ${text}`}><td class="muted">${time ? exact(time) : 'Unknown'}</td>${hasHosts && html`<td>${node}</td>`}
        <td class="wide">${KINDS[level] ? html`<${Status} kind=${KINDS[level]}>${capital(level)}<//>` : capital(level)}</td><td class="wraps"><code>${text}</code></td></tr>`)}</tbody></table></div>`;

const lineOf = ({ unix_ms: time, node, level, text }) => `${[time ? new Date(time).toISOString() : '-', node, level].filter(Boolean).join(' ')}: ${text}\n`;

// A date alone leaves the browser's combined field empty, so the time has a field of its own.
const Bound = ({ title, id }) => html`<label>${title} <input type="date" id=${id} name=${id}/></label><label><input type="time" name=${`${id}-time`} aria-label=${`${title}, time`}/></label>`;

// A time without a date is today's. 0: no bound.
function boundOf(form, id, isEnd) {
    const date = form.get(id), time = form.get(`${id}-time`), [hour, minute] = (time || (isEnd ? '23:59' : '0:0')).split(':').map(Number);
    return date || time ? Math.max(1, new Date(date ? `${date}T00:00` : now()).setHours(hour, minute, 0, isEnd ? 59999 : 0) || 1) : 0;
}

const timeOf = (ms) => ms > 0 && new Date(ms).toISOString();
const optionsOf = (values) => Object.entries(values).filter(([, value]) => value).map(([name, value]) => ` --${name} ${quoted(value)}`).join('');

// Either `vm` or `host` is a name.
export function LogTab({ vm, host }) {
    const [level, setLevel] = useState('');
    const [text, setText] = useState('');
    const [range, setRange] = useState({ from: 0, to: 0 });
    const [older, setOlder] = useState(0);
    const until = older || range.to;
    const { lines, unreachable = [], error } = useLog(`${vm ? `vms/${vm}` : `nodes/${host}`}/log?limit=${LINES}&since_unix_ms=${range.from}&until_unix_ms=${until}${level && `&level=${level}`}`);
    const shown = lines?.filter((line) => matches(`${vm ? line.node : ''} ${line.level} ${line.text}`, text)).reverse();
    const isCut = lines?.length === LINES;
    const download = () => {
        saveFile(`${vm ?? host}.log`, new Blob(shown.map(lineOf).reverse()));
        if (isCut) say('The file has the lines that are shown. For earlier ones, choose “Show older” and download again.', false, true);
    };
    const changeRange = ({ currentTarget, target }) => {
        if (!target.name) return;
        const isPeriod = target.name === 'period';
        for (const field of currentTarget.querySelectorAll(isPeriod ? 'input[name]' : '[name=period]')) field.value = isPeriod ? '' : '0';
        const form = new FormData(currentTarget), minutes = Number(form.get('period'));
        setRange({ from: minutes > 0 ? Math.round(now() - 60000 * minutes) : boundOf(form, 'log-from', false), to: boundOf(form, 'log-until', true) });
        setOlder(0);
    };
    return html`<${Card} title="Log" note=${until ? `Up to ${exact(until)}` : 'Newest first, updated automatically'} actions=${html`${older > 0 && html`<button class="btn quiet" onClick=${() => setOlder(0)}>Show newest</button>`}
        ${isCut && lines[0].unix_ms > 0 && html`<button class="btn quiet" onClick=${() => setOlder(lines[0].unix_ms)}>Show older</button>`}
        <button class="btn quiet" disabled=${!shown?.length} onClick=${download}>Download</button>`}>
        <form class="tools" onSubmit=${(event) => event.preventDefault()} onChange=${changeRange}><label class="find"><${Icon} name="search"/><span class="sr">Filter</span><input id="log-filter" type="search" placeholder="Filter" value=${text} onInput=${(event) => setText(event.target.value)}/></label>
            <select aria-label="Level" value=${level} onChange=${(event) => setLevel(event.target.value)}>${LEVELS.map(([value, title]) => html`<option value=${value}>${title}</option>`)}</select>
            <select name="period" aria-label="Time range">${PERIODS.map(([value, title]) => html`<option value=${value}>${title}</option>`)}</select>
            <${Bound} title="From" id="log-from"/><${Bound} title="Until" id="log-until"/></form>
        ${error && html`<${Note} kind="warn">${sentence(error)}<//>`}
        ${unreachable.length > 0 && html`<${Note} kind="warn">Lines are missing from hosts that are unreachable or run an older release: ${unreachable.join(', ')}.<//>`}
        ${shown?.length > 0 ? html`<${Lines} lines=${shown} hasHosts=${Boolean(vm)}/>` : !error && html`<p class="muted">${shown ? 'No log lines found.' : 'Loading…'}</p>`}
        ${isCut && html`<p class="muted">Only ${LINES} lines are loaded and filtered at a time. “Show older” loads earlier ones.</p>`}
        <p class="muted">To report a problem, <a href="manual/troubleshooting.html#collect-a-support-bundle" target="_blank">collect a support bundle</a>.</p>
        <${Cmd} text=${`${vm ? `drover vm log ${vm}` : `drover node log ${host}`}${optionsOf({ level, text: text.trim(), since: timeOf(range.from), until: timeOf(until) })}`}/><//>`;
}

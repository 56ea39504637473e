// SPDX-License-Identifier: Apache-2.0
// The bottlenecks of a running VM, as `drover vm diagnose` names them.
import { ask, now } from '../api.js';
import { Card, Status, html, usePolled } from '../components.js';
import { saveFile } from '../download.js';
import { actionsOf, commandOf } from '../vm/actions.js';
import { SetLimits } from '../vm/limits_form.js';

const EACH_MS = 5000;              // hosts measure as often

// Commands come in single quotes.
const withCommands = (text) => text.split(/'(drover [^']+)'/).map((part, index) => (index % 2 ? html`<code>${part}</code>` : part));

const FIGURES = {
    cpu_wait_percent: (value) => `CPU wait (CPU ready) ${Math.round(value)}%`,
    guest_memory_available_percent: (value) => `available memory ${Math.round(value)}%`,
    disk_iops: (value) => `${Math.round(value)} IOPS`,
    disk_latency_median_us: (value) => `median disk latency ${(value / 1000).toFixed(2)} ms`,
    dropped_packets_per_minute: (value) => `${Math.round(value)} dropped packets per minute`,
};

const figuresOf = (values) => Object.entries(FIGURES).filter(([field]) => Number.isFinite(values[field])).map(([field, text]) => text(values[field]));

function download({ name, host }, { summary, findings, unmeasured, measurements }) {
    const parts = [[`${name} on ${host}, ${new Date(now()).toISOString()}`, summary], ...findings.map(({ title, measurement, remedy }) => [title, measurement, remedy]),
        [...figuresOf(measurements), ...unmeasured.map(({ text }) => text)]];
    saveFile(`${name}-diagnosis.txt`, new Blob(parts.map((lines) => `${lines.join('\n')}\n\n`)));
}

function Measured({ values }) {
    const texts = figuresOf(values);
    return texts.length > 0 && html`<p class="muted">Measured: ${texts.join(', ')}. <a href="manual/slow-vm.html#causes-and-remedies" target="_blank">Thresholds</a></p>`;
}

function RemedyButton({ vm, cause }) {
    if (cause.endsWith('_limit')) return html`<${SetLimits} vm=${vm}/>`;
    const action = ['cpu_contention', 'host_memory'].includes(cause) && actionsOf(vm).find(({ verb }) => verb === 'migrate');
    return action && html`<button class="btn" data-cmd=${commandOf(action, vm)} onClick=${() => action.run(vm)}>${action.title}</button>`;
}

const Finding = ({ vm, finding: { cause, title, measurement, remedy } }) => html`<li data-cause=${cause}><div>
    <${Status} kind="warn"><b>${title}</b><//><div>${measurement}</div><div class="muted">${withCommands(remedy)}</div><${RemedyButton} vm=${vm} cause=${cause}/></div></li>`;

// A failed request replaces the last result, which may no longer be true.
const read = (name) => ask('GET', `vms/${name}/diagnosis`).catch(() => ({ summary: 'The diagnosis is unavailable.' }));

export function Diagnosis({ vm }) {
    const [answer] = usePolled(() => read(vm.name), [vm.name, vm.host], () => EACH_MS);
    const { verdict = '', summary = 'Loading…', findings = [], unmeasured = [], measurements = {}, window_ms: windowMs = 0 } = answer ?? {};
    return html`<${Card} id="diagnosis" title="Performance diagnosis" kind=${findings.length > 0 ? 'warn' : ''} note=${windowMs > 0 && `Last ${windowMs / 1000} seconds`}
        actions=${html`${verdict && html`<button class="btn quiet" onClick=${() => download(vm, { summary, findings, unmeasured, measurements })}>Download</button>`}
            <a href="manual/slow-vm.html" target="_blank" data-cmd=${`drover vm diagnose ${vm.name}`}>Why is a VM slow?</a>`}>
        ${findings.length > 0 ? html`<ul>${findings.map((finding) => html`<${Finding} key=${finding.cause + finding.host} vm=${vm} finding=${finding}/>`)}</ul>`
        : html`<p>${verdict === 'none' && html`<${Status} kind="ok"/>`}${withCommands(summary)}</p>`}
        <${Measured} values=${measurements}/>
        ${unmeasured.length > 0 && html`<p class="muted"><b>Not measured</b>${unmeasured.map(({ text }) => html`<br/>${text}`)}</p>`}<//>`;
}

// SPDX-License-Identifier: Apache-2.0
// Graphs of a VM's or a host's resource usage, over the last minutes up to the last year.
import { useState } from '../vendor/hooks.js';
import { ask } from '../api.js';
import { Card, bytes, capital, clock, count, day, duration, html, moment, seconds, usePolled } from '../components.js';
import { saveFile } from '../download.js';

const HOUR_STEP_MS = 20000;
const LONGER_STEP_MS = 300000;
const RECENT = 3;                  // samples: an older value is not shown as the current one
const QUARTERS = [0, 0.25, 0.5, 0.75, 1];
const [MIB, GIB] = [1 << 20, 1 << 30];

const utcDay = (ms) => day(ms + new Date(ms).getTimezoneOffset() * 60000, true);
const [SHORT, SHORT_MS] = ['10 minutes', 600000]; // the end of the hour's samples
const TICK_MINUTES = { [SHORT]: 2, hour: 15, day: 360 };
const SPANS = {                    // the labels of the time axis, and of one sample
    [SHORT]: [clock, seconds], hour: [clock, clock], day: [clock, clock], week: [day, moment], month: [day, moment], year: [(ms) => day(ms, true).replace(/^\d+ /, ''), utcDay],
};

const short = (value) => Number(value.toPrecision(3));
const scaled = (values, unit) => values.map((value) => (value === null ? null : value / unit));
const peakOf = (values) => Math.max(0, ...values.filter((value) => value !== null));

// The top of an axis whose quarters are round numbers.
function roundTop(peak) {
    const power = 10 ** Math.floor(Math.log10(Math.max(peak, 1) / 4));
    return 4 * power * [1, 2, 2.5, 5, 10].find((step) => 4 * power * step >= Math.max(peak, 1));
}

// Runs of [x, y] without a gap, in a box of 100 by 100. A missing sample is a gap, never zero.
function runsOf(values, top) {
    const runs = [];
    values.forEach((value, at) => {
        if (value === null) return;
        if (at === 0 || values[at - 1] === null) runs.push([]);
        runs.at(-1).push([short(100 * at / (values.length - 1)), short(100 - 100 * Math.min(value / top, 1))]);
    });
    return runs;
}

function Line({ values, top, isSecond }) {
    const runs = runsOf(values, top), kind = isSecond ? 'line second' : 'line';
    return html`${!isSecond && html`<path class="area" d=${runs.map((run) => `M${run[0][0]},100 ${run.join(' ')}V100Z`).join('')}/>`}
        <path class=${kind} d=${runs.filter((run) => run.length > 1).map((run) => `M${run.join(' ')}`).join('')}/>
        <path class=${`${kind} dots`} d=${runs.filter((run) => run.length === 1).map(([point]) => `M${point}h0`).join('')}/>`;
}

// Times of day are round in the browser's time zone. Dates are evenly spaced.
function TimeAxis({ span, times }) {
    const first = times[0], length = times.at(-1) - first, step = 60000 * TICK_MINUTES[span], [mark] = SPANS[span];
    if (!step) return html`<div class="x" aria-hidden="true">${QUARTERS.map((part) => html`<span>${mark(first + part * length)}</span>`)}</div>`;
    const ticks = [];
    for (let at = step - (first - new Date(first).getTimezoneOffset() * 60000) % step; at <= length; at += step) ticks.push(at);
    return html`<div class="x placed" aria-hidden="true">${ticks.map((at) => html`<span style=${{ left: `${100 * at / length}%` }}>${mark(first + at)}</span>`)}</div>`;
}

// Each sample is an average over its step, so a longer range has lower peaks.
function Statistics({ lines, times, format, tell }) {
    const known = lines.map(([name, values]) => ({ name, values, samples: values.filter((value) => value !== null) })).filter(({ samples }) => samples.length > 0);
    const each = (textOf) => known.map((line) => `${textOf(line)}${lines.length > 1 ? ` (${line.name})` : ''}`).join(', ');
    const peak = ({ values }) => `${format(peakOf(values))}${peakOf(values) > 0 ? ` at ${tell(times[values.lastIndexOf(peakOf(values))])}` : ''}`;
    const average = ({ samples }) => format(samples.reduce((sum, value) => sum + value) / samples.length);
    return known.length > 0 && html`<p class="muted"><small>Peak (${duration(times[1] - times[0])} average): ${each(peak)}<br/>Average: ${each(average)}</small></p>`;
}

// `lines`: [name, values in `unit`]. The legend has the current values, or those under the pointer.
function Graph({ title, unit, lines, top = roundTop(peakOf(lines.flatMap(([, values]) => values))), format = short, times, span, isDown, limits, ceiling = 0 }) {
    const [pointed, setPointed] = useState(null);
    const [, tell] = SPANS[span], last = times.length - 1, at = pointed === null ? null : Math.round(pointed * last);
    const valueOf = (values) => (at === null ? values.slice(-RECENT).findLast((value) => value !== null) : values[at]) ?? null;
    const point = ({ currentTarget, clientX }) => {
        const { left, width } = currentTarget.getBoundingClientRect();
        setPointed(Math.min(1, Math.max(0, (clientX - left) / width)));
    };
    const hasCeiling = ceiling > 0 && ceiling < top;
    const legend = lines.every(([, values]) => valueOf(values) === null) ? html`<small class="key">No data</small>` : lines.map(([name, values], index) => html`<small class="key">
        <svg aria-hidden="true"><path class=${index > 0 ? 'line second' : 'line'} d="M0 5h16"/></svg><span>${name} <b>${valueOf(values) === null ? 'no data' : format(valueOf(values))}</b>${isDown && at === null && ' (last known)'}</span></small>`);
    return html`<${Card} title=${title} note=${at === null ? unit : tell(times[at])} kind="graph" actions=${html`<span class="end">${legend}</span>`}>
        <div class="chart"><div class="y" aria-hidden="true">${QUARTERS.map((part) => html`<span>${short(top * (1 - part))}</span>`)}</div>
            <svg viewBox="0 0 100 100" preserveAspectRatio="none" role="img" aria-label=${`${title} in ${unit}, last ${span}: ${lines.map(([name, values]) => `${name}, peak ${format(peakOf(values))}`).join('; ')}`}
                onPointerMove=${point} onPointerLeave=${() => setPointed(null)}><path class="rule" d=${QUARTERS.map((part) => `M0 ${100 * part}h100`).join('')}/>
                ${lines.map(([, values], index) => html`<${Line} values=${values} top=${top} isSecond=${index > 0}/>`)}
                ${hasCeiling && html`<path class="line second" d=${`M0 ${100 - 100 * ceiling / top}h100`}/>`}
                ${at !== null && html`<path class="mark" d=${`M${100 * at / last} 0v100`}/>`}</svg>
            <${TimeAxis} span=${span} times=${times}/></div>
        <${Statistics} lines=${lines} times=${times} format=${format} tell=${tell}/>
        ${limits[title] && html`<p class="muted">Limit: ${limits[title]}${hasCeiling && ` (the dashed line at ${format(ceiling)})`}</p>`}<//>`;
}

const percent = (value) => `${Math.round(value)}%`;

// A light load would read as 0.0 in the large unit.
function RateGraph({ axis, title, units: [small, large], lines }) {
    const [unit, size] = peakOf(lines.flatMap(([, values]) => values)) >= large[1] ? large : small;
    return html`<${Graph} ...${axis} title=${title} unit=${unit} format=${(value) => (value > 0 && value < 0.1 ? Number(value.toPrecision(1)) : value.toFixed(1))}
        lines=${lines.map(([name, values]) => [name, scaled(values, size)])}/>`;
}

// VMs, hosts and older releases each have only some of these series: [name, values, divisor].
const present = (...lines) => lines.filter(([, values]) => values).map(([name, values, divisor = 1]) => [name, scaled(values, divisor)]);

const DetailGraphs = ({ axis, past }) => [
    { title: 'Disk latency', unit: 'ms', lines: present(['Median', past.disk_latency_median_us, 1000], ['99th percentile', past.disk_latency_p99_us, 1000], ['Slowest drive', past.drive_latency_us, 1000]) },
    { title: 'IOPS', unit: 'requests/s', lines: present(['Reads and writes', past.disk_iops]) },
    { title: 'Drive utilization', unit: '% of the time', top: 100, format: percent, lines: present(['Busiest drive', past.drive_busy_percent]) },
    { title: 'CPU wait', unit: '% of the time (CPU ready)', top: 100, format: percent, lines: present(['Waiting', past.cpu_wait_percent]) },
    { title: 'Errors', unit: 'per minute', lines: present(['I/O errors', past.disk_errors_per_minute], ['NIC errors', past.nic_errors_per_minute], ['Dropped packets', past.dropped_packets_per_minute]) },
].filter(({ lines }) => lines.length > 0).map((graph) => html`<${Graph} key=${graph.title} ...${axis} ...${graph}/>`);

function timesOf({ span, step_ms: step, until_unix_ms: until, cpu_percent: cpu }) {
    const end = until - (SPANS[span][0] === clock ? 0 : until % step); // longer steps begin on the hour
    return cpu.map((_, index) => end - (cpu.length - 1 - index) * step);
}

const seriesOf = (past) => Object.keys(past).filter((field) => Array.isArray(past[field]));

async function readPast(path, span) {
    const past = await ask('GET', `${path}/stats?last=${span === SHORT ? 'hour' : span}`);
    if (span === SHORT) for (const field of seriesOf(past)) past[field] = past[field].slice(-SHORT_MS / past.step_ms);
    return { ...past, span };
}

function exportPast(path, past) {
    const fields = seriesOf(past), rows = timesOf(past).map((time, at) => [new Date(time).toISOString(), ...fields.map((field) => past[field][at])]);
    const titles = fields.map((field) => (field === 'cpu_percent' ? 'cpu_percent_of_one_cpu' : field)), first = rows.findIndex(([, ...values]) => values.some((value) => value !== null));
    saveFile(`${path.split('/')[1]}-performance.csv`, new Blob([['time', ...titles], ...rows.slice(Math.max(0, first))].map((row) => `${row.join(',')}\r\n`)));
}

function AllGraphs({ past, cpus, memory, isDown, hasDetails, limits, cpuLimit }) {
    const { span, cpu_percent: cpu } = past;
    const axis = { span, isDown, limits, times: timesOf(past) }, unit = memory >= GIB ? GIB : MIB;
    return html`<${Graph} ...${axis} title="CPU" unit=${`% of ${count(cpus, 'CPU')}`} top=${100} ceiling=${cpuLimit / cpus} format=${percent} lines=${[['Usage', scaled(cpu, cpus)]]}/>
        <${Graph} ...${axis} title="Memory" unit=${unit === GIB ? 'GiB' : 'MiB'} top=${memory >= 4 * unit ? 4 * Math.ceil(memory / unit / 4) : Math.ceil(memory / unit) || 1} format=${(value) => bytes(Math.round(value * unit))} lines=${[['Used', scaled(past.memory_bytes, unit)]]}/>
        ${past.sent_bytes_per_second && html`
        <${RateGraph} axis=${axis} title="Disk I/O" units=${[['KiB/s', 1024], ['MiB/s', MIB]]} lines=${[['Read', past.disk_read_bytes_per_second], ['Write', past.disk_written_bytes_per_second]]}/>
        <${RateGraph} axis=${axis} title="Network" units=${[['kbit/s', 1e3 / 8], ['Mbit/s', 1e6 / 8]]} lines=${[['In', past.received_bytes_per_second], ['Out', past.sent_bytes_per_second]]}/>`}
        ${hasDetails && html`<${DetailGraphs} axis=${axis} past=${past}/>`}`;
}

// `path` is that of the VM or host in the API. The host that serves the page has the metrics, so they outlast the failure of any other.
export function Graphs({ path, cpus, memory, large = false, hasDetails = true, isDown = false, limits = {}, cpuLimit = 0 }) {
    const [span, setSpan] = useState('hour');
    const [past] = usePolled(() => readPast(path, span), [path, span], () => ([SHORT, 'hour'].includes(span) ? HOUR_STEP_MS : LONGER_STEP_MS));
    return html`<div class="row"><h2>Performance</h2>${past && html`<small>Last ${past.span}</small><button class="btn quiet" onClick=${() => exportPast(path, past)}>Export CSV</button>`}<div class="seg end" role="radiogroup" aria-label="Time range">${Object.keys(SPANS).map((one) => html`
            <label><input type="radio" name="span" checked=${span === one} onChange=${() => setSpan(one)}/>${capital(one)}</label>`)}</div></div>
        ${past ? html`<div class=${large ? 'stack large' : 'grid two'}><${AllGraphs} past=${past} cpus=${cpus} memory=${memory} isDown=${isDown} hasDetails=${hasDetails} limits=${limits} cpuLimit=${cpuLimit}/></div>` : html`<p class="muted">${past === null ? 'No data.' : 'Loading…'}</p>`}`;
}

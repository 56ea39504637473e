// SPDX-License-Identifier: Apache-2.0
// Graphs of a VM's or a host's resource usage, over the last hour up to the last year.
import { useState } from '../vendor/hooks.js';
import { ask } from '../api.js';
import { Card, bytes, capital, clock, count, day, html, moment, usePolled } from '../components.js';

const HOUR_STEP_MS = 20000;
const LONGER_STEP_MS = 300000;
const RECENT = 3;                  // samples: an older value is not shown as the current one
const QUARTERS = [0, 0.25, 0.5, 0.75, 1];
const [MIB, GIB] = [1 << 20, 1 << 30];

const utcDay = (ms) => day(ms + new Date(ms).getTimezoneOffset() * 60000, true);
const SPANS = {                    // the labels of the time axis, and of one sample
    hour: [clock, clock], day: [clock, clock], week: [day, moment], month: [day, moment], year: [(ms) => day(ms, true).replace(/^\d+ /, ''), utcDay],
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

// `lines`: [name, values in `unit`]. The legend has the current values, or those under the pointer.
function Graph({ title, unit, lines, top = roundTop(peakOf(lines.flatMap(([, values]) => values))), format = short, times, span, isDown, limits }) {
    const [pointed, setPointed] = useState(null);
    const [mark, tell] = SPANS[span], last = times.length - 1, at = pointed === null ? null : Math.round(pointed * last);
    const valueOf = (values) => (at === null ? values.slice(-RECENT).findLast((value) => value !== null) : values[at]) ?? null;
    const point = ({ currentTarget, clientX }) => {
        const { left, width } = currentTarget.getBoundingClientRect();
        setPointed(Math.min(1, Math.max(0, (clientX - left) / width)));
    };
    const peaks = lines.filter(([, values]) => values.some((value) => value !== null)).map(([name, values]) => `${format(peakOf(values))}${lines.length > 1 ? ` (${name})` : ''}`);
    const legend = lines.every(([, values]) => valueOf(values) === null) ? html`<small class="key">No data</small>` : lines.map(([name, values], index) => html`<small class="key">
        <svg aria-hidden="true"><path class=${index > 0 ? 'line second' : 'line'} d="M0 5h16"/></svg><span>${name} <b>${valueOf(values) === null ? 'no data' : format(valueOf(values))}</b>${isDown && at === null && ' (last known)'}</span></small>`);
    return html`<${Card} title=${title} note=${at === null ? unit : tell(times[at])} kind="graph" actions=${html`<span class="end">${legend}</span>`}>
        <div class="chart"><div class="y" aria-hidden="true">${QUARTERS.map((part) => html`<span>${short(top * (1 - part))}</span>`)}</div>
            <svg viewBox="0 0 100 100" preserveAspectRatio="none" role="img" aria-label=${`${title} in ${unit}, last ${span}: ${lines.map(([name, values]) => `${name}, peak ${format(peakOf(values))}`).join('; ')}`}
                onPointerMove=${point} onPointerLeave=${() => setPointed(null)}><path class="rule" d=${QUARTERS.map((part) => `M0 ${100 * part}h100`).join('')}/>
                ${lines.map(([, values], index) => html`<${Line} values=${values} top=${top} isSecond=${index > 0}/>`)}
                ${at !== null && html`<path class="mark" d=${`M${100 * at / last} 0v100`}/>`}</svg>
            <div class="x" aria-hidden="true">${QUARTERS.map((part) => html`<span>${mark(times[0] + part * (times[last] - times[0]))}</span>`)}</div></div>
        ${peaks.length > 0 && html`<p class="muted"><small>Peak: ${peaks.join(', ')}</small></p>`}
        ${limits[title] && html`<p class="muted">Limit: ${limits[title]}</p>`}<//>`;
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
    { title: 'CPU wait', unit: '% of the time', top: 100, format: percent, lines: present(['Waiting', past.cpu_wait_percent]) },
    { title: 'Errors', unit: 'per minute', lines: present(['I/O', past.disk_errors_per_minute], ['NIC', past.nic_errors_per_minute], ['Dropped packets', past.dropped_packets_per_minute]) },
].filter(({ lines }) => lines.length > 0).map((graph) => html`<${Graph} key=${graph.title} ...${axis} ...${graph}/>`);

function AllGraphs({ past, cpus, memory, isDown, hasDetails, limits }) {
    const { span, step_ms: step, until_unix_ms: until, cpu_percent: cpu } = past;
    const end = until - (SPANS[span][0] === clock ? 0 : until % step); // longer steps begin on the hour
    const axis = { span, isDown, limits, times: cpu.map((_, index) => end - (cpu.length - 1 - index) * step) }, unit = memory >= GIB ? GIB : MIB;
    return html`<${Graph} ...${axis} title="CPU" unit=${`% of ${count(cpus, 'CPU')}`} top=${100} format=${percent} lines=${[['Usage', scaled(cpu, cpus)]]}/>
        <${Graph} ...${axis} title="Memory" unit=${unit === GIB ? 'GiB' : 'MiB'} top=${memory >= 4 * unit ? 4 * Math.ceil(memory / unit / 4) : Math.ceil(memory / unit) || 1} format=${(value) => bytes(Math.round(value * unit))} lines=${[['Used', scaled(past.memory_bytes, unit)]]}/>
        ${past.sent_bytes_per_second && html`
        <${RateGraph} axis=${axis} title="Disk I/O" units=${[['KiB/s', 1024], ['MiB/s', MIB]]} lines=${[['Read', past.disk_read_bytes_per_second], ['Write', past.disk_written_bytes_per_second]]}/>
        <${RateGraph} axis=${axis} title="Network" units=${[['kbit/s', 1e3 / 8], ['Mbit/s', 1e6 / 8]]} lines=${[['In', past.received_bytes_per_second], ['Out', past.sent_bytes_per_second]]}/>`}
        ${hasDetails && html`<${DetailGraphs} axis=${axis} past=${past}/>`}`;
}

// `path` is that of the VM or host in the API. The host that serves the page has the metrics, so they outlast the failure of any other.
export function Graphs({ path, cpus, memory, large = false, hasDetails = true, isDown = false, limits = {} }) {
    const [span, setSpan] = useState('hour');
    const [past] = usePolled(async () => ({ ...await ask('GET', `${path}/stats?last=${span}`), span }), [path, span], () => (span === 'hour' ? HOUR_STEP_MS : LONGER_STEP_MS));
    return html`<div class="row"><h2>Performance</h2>${past && html`<small>Last ${past.span}</small>`}<div class="seg end" role="radiogroup" aria-label="Time range">${Object.keys(SPANS).map((one) => html`
            <label><input type="radio" name="span" checked=${span === one} onChange=${() => setSpan(one)}/>${capital(one)}</label>`)}</div></div>
        ${past ? html`<div class=${large ? 'stack large' : 'grid two'}><${AllGraphs} past=${past} cpus=${cpus} memory=${memory} isDown=${isDown} hasDetails=${hasDetails} limits=${limits}/></div>` : html`<p class="muted">${past === null ? 'No data.' : 'Loading…'}</p>`}`;
}

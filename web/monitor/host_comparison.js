// SPDX-License-Identifier: Apache-2.0
// The performance of all hosts in one table, as `drover node stats` prints it.
import { useState } from '../vendor/hooks.js';
import { ask } from '../api.js';
import { Card, duration, html, usePolled } from '../components.js';

const EACH_MS = 20000;             // one sample
const MEGABIT = 1e6 / 8;
const COLUMNS = [
    { title: 'CPU wait', field: 'cpu_wait_percent', unit: '%', digits: 0 },
    { title: 'Drive latency', field: 'drive_latency_us', unit: ' ms', divisor: 1000 },
    { title: 'Drive utilization', field: 'drive_busy_percent', unit: '%', digits: 0 },
    { title: 'IOPS', field: 'disk_iops', unit: '', digits: 0 },
    { title: 'Network in', field: 'received_bytes_per_second', unit: ' Mbit/s', divisor: MEGABIT },
    { title: 'Network out', field: 'sent_bytes_per_second', unit: ' Mbit/s', divisor: MEGABIT },
    { title: 'NIC errors', field: 'nic_errors_per_minute', unit: '/min' },
    { title: 'Dropped packets', field: 'dropped_packets_per_minute', unit: '/min' },
];

function Average({ past, column: { field, unit, divisor = 1, digits = 2 } }) {
    const values = (past?.[field] ?? []).filter((value) => value !== null), shown = (value) => `${(value / divisor).toFixed(digits)}${unit}`;
    return values.length === 0 ? html`<td class="num muted">No data</td>`
        : html`<td class="num" title=${`Peak (${duration(past.step_ms)} average): ${shown(Math.max(...values))}`}>${shown(values.reduce((sum, value) => sum + value) / values.length)}</td>`;
}

export function HostComparison({ nodes }) {
    const [span, setSpan] = useState('hour');
    const names = nodes.filter((node) => !node.witness).map((node) => node.name);
    const read = async () => {
        const found = new Map();
        for (const name of names) found.set(name, await ask('GET', `nodes/${name}/stats?last=${span}`));
        return found;
    };
    const [pasts] = usePolled(read, [names.join(), span], () => EACH_MS);
    return html`<${Card} id="host-comparison" title="Performance" note="Averages" actions=${html`<span class="end"><select aria-label="Time range" data-cmd=${`drover node stats --last ${span}`} value=${span} onChange=${(event) => setSpan(event.target.value)}>
            ${['hour', 'day', 'week', 'month', 'year'].map((one) => html`<option value=${one}>Last ${one}</option>`)}</select></span>`}>
        <div class="scroll"><table><thead><tr><th>Host</th>${COLUMNS.map(({ title }) => html`<th class="num">${title}</th>`)}</tr></thead>
            <tbody>${names.map((name) => html`<tr key=${name}><td><a href=${`#/hosts/${name}/performance`}>${name}</a></td>${COLUMNS.map((column) => html`<${Average} past=${pasts?.get(name)} column=${column}/>`)}</tr>`)}</tbody></table></div><//>`;
}

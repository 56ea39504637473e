// SPDX-License-Identifier: Apache-2.0
// A host's health: its grade with the reason and the effect, and its hardware faults.
import { may } from '../api.js';
import { Card, Icon, Status, capital, clock, html, order, when } from '../components.js';

const EVACUATION = { waiting: 'Evacuation is pending.', running: 'Evacuation is in progress.', done: 'The host is evacuated.' };

const GRADES = { avoid: ['warn', 'Degraded'], evacuate: ['crit', 'Failing'] };

const faultyUplinks = (node) => (node.uplinks ?? []).filter((uplink) => uplink.state !== 'up');
const isGraded = (node) => (node.grade?.name ?? 'healthy') !== 'healthy';
const isDegraded = (node) => isGraded(node) || faultyUplinks(node).length > 0;

function effectOf(grade) {
    if (grade.in_force === 'healthy') return grade.limited_by === 'balance' ? 'Load balancing is off, so the cluster only warns.' : 'The cluster is set to warn only.';
    if (grade.in_force === 'evacuate') return EVACUATION[grade.evacuation] ?? `Evacuation is blocked: ${grade.obstacle}.`;
    return `The host is the last choice for VMs and replicas${grade.probation_until_unix_ms ? ` until ${clock(grade.probation_until_unix_ms)}` : ''}.`;
}

export function Grade({ node }) {
    const { name, grade } = node;
    if (!grade || node.witness || !isDegraded(node)) return null;
    const [kind, title] = isGraded(node) ? GRADES[grade.name] : ['warn', 'Uplink fault'];
    const button = (action, label, done) => html`<button class="btn" data-cmd=${`drover node health ${name} --${action}`}
        onClick=${() => order('POST', `nodes/${name}/grade/${action}`, undefined, done)}>${label}</button>`;
    const actions = may('admin') && html`<div class="row">${isGraded(node) && button('acknowledge', 'Acknowledge', `The warnings of ${name} no longer count for its grade.`)}
        ${button('clear', 'Clear after repair', `${name} checks its hardware again.`)}</div>`;
    return html`<${Card} kind=${kind} icon="warn" title=${isGraded(node) ? `${title}: ${grade.reason}` : title} note=${isGraded(node) && `Since ${when(grade.since_unix_ms)}`} actions=${actions}>
        ${isGraded(node) && html`<p>${effectOf(grade)}</p>`}${faultyUplinks(node).map((uplink) => html`<p>Uplink ${uplink.port} of bridge ${uplink.bridge} is <b>${uplink.state}</b>.</p>`)}<//>`;
}

export function Health({ node: { name, health, state } }) {
    const actions = may('admin') && health?.ailments.some((one) => one.acknowledged) && html`<button class="btn" data-cmd=${`drover node health ${name} --unacknowledge`}
        onClick=${() => order('POST', `nodes/${name}/grade/unacknowledge`, undefined, `The warnings of ${name} count for its grade again.`)}>Undo acknowledgement</button>`;
    return html`<${Card} title="Hardware health" actions=${actions} note=${health && state !== 'up' && 'Last known'}>
        ${!health ? html`<p class="muted">No data yet. Hardware is checked every five minutes.</p>` : health.check_pending && health.ailments.length === 0 ? html`<p class="muted">Past errors are cleared. A new check is pending.</p>`
        : health.ailments.length === 0 ? html`<p><${Status} kind=${state === 'up' ? 'ok' : 'off'} icon="ok">${health.unseen.length > 0 ? 'No faults in the parts that were checked' : 'No faults detected'}<//></p>`
        : html`<ul class="list need">${health.ailments.map((one) => html`<li class=${one.urgent ? 'crit' : 'warn'}><${Icon} name=${one.urgent ? 'crit' : 'warn'}/>
            <div>${capital(one.part)} ${one.text}.<small>${capital(one.advice)}. Since ${when(one.since_unix_ms)}.${one.acknowledged && ' Acknowledged.'}</small></div></li>`)}</ul>`}
        ${health?.unseen.map((line) => html`<p class="small muted">Not checked: ${line}.</p>`)}<//>`;
}

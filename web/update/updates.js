// SPDX-License-Identifier: Apache-2.0
// All hosts are updated, one after the other: the button, and how far that is.
import { useEffect } from '../vendor/hooks.js';
import { ask, may } from '../api.js';
import { Bar, Card, Cmd, Head, Note, Reading, Status, capital, count, day, html, order, question, useAnswer, useCluster, when } from '../components.js';
import { PendingUpdates } from './pending.js';

const AGAIN_MS = 3000;
const DRILLS_SHOWN = 12;

const STATES = {                   // shape, word
    looks: ['busy', 'Checking for updates'], waits: ['off', 'Queued'], empties: ['busy', 'Draining'],
    installs: ['busy', 'Installing'], installed: ['busy', 'Reboot pending'], reboots: ['busy', 'Rebooting'],
    returns: ['busy', 'Migrating VMs back'], done: ['ok', 'Up to date'], stopped: ['crit', 'Stopped'],
};

const HOLD_BACK = ['security', 'try_days', 'no_drill']; // the command line keeps them after an update that has stopped

const optionsOf = (form, two, days) => ({
    security: form.get('debian') === 'security', debian: form.get('debian') === '13' ? 13 : 0, try_days: form.has('try_days') ? days : 0,
    stop_vms: form.has('stop_vms'), no_drill: !two && !form.has('drill'), two_hosts: two,
});

const commandOf = (options, left) => ['drover cluster update', ...Object.entries(options).filter(([, value]) => value)
    .map(([name, value]) => `--${name.replace('_', '-')}${value === true ? '' : ` ${value}`}`),
...(HOLD_BACK.some((name) => left[name] && !options[name]) ? ['--anew'] : [])].join(' ');

// `left`: the options of an update that has not come to its end. After one that somebody has ended, the next Debian must be chosen again.
const askUpdate = (read, two, left, days = left.try_days || 7) => question({
    title: 'Update all hosts?', does: 'Start rolling update',
    cmd: (form) => commandOf(optionsOf(form, two, days), left),
    text: `Each host in turn is drained, receives Debian and Drover updates, and reboots if required.${two
        ? ' If the other host fails meanwhile, all VMs freeze.' : ''}${left.command ? ' The last update did not finish: its options are preselected.' : ''}`,
    fields: () => html`<label class="tick"><input type="checkbox" name="try_days" defaultChecked=${left.try_days > 0}/>Run a new Drover version on one host first, for ${days === 7 ? 'a week' : count(days, 'day')}</label>
        <label class="tick"><input type="checkbox" name="stop_vms" defaultChecked=${left.stop_vms}/>Shut down VMs that cannot migrate while their host reboots</label>
        ${!two && html`<label class="tick"><input type="checkbox" name="drill" defaultChecked=${!left.no_drill}/><span>Run a failover drill instead of the reboot<small>The drained host is hard-reset
            to measure the failover time.</small></span></label>`}
        <div class="field"><label for="debian">Debian updates</label><select id="debian" name="debian"><option value="">All updates</option>
            <option value="security" defaultSelected=${left.security}>Security updates and Drover only</option>
            <option value="13" defaultSelected=${left.debian > 0 && !left.by_hand}>Release upgrade from 12 to 13</option></select></div>`,
    run: async (form) => {
        const done = await order('POST', 'updates', optionsOf(form, two, days));
        read();
        return done;
    },
});

const askEnd = (read) => question({
    title: 'Stop the update?', does: 'Stop update', cmd: 'drover cluster update --cancel', text: 'No further host is updated. A host that is installing or rebooting stays drained until it finishes.',
    run: async () => { const done = await order('DELETE', 'updates'); read(); return done; },
});

const Host = ({ of }) => {
    const [shape, word] = STATES[of.state] ?? ['warn', of.state];
    return html`<tr><td><a href=${`#/hosts/${of.node}`}><b>${of.node}</b></a></td><td><${Status} kind=${shape}>${word}<//></td>
        <td class="wraps muted">${of.state !== 'looks' && count(of.package_count, 'package')}${of.reboot && `, reboot required: ${of.reboot}`}</td></tr>`;
};

// How long after each reset the cluster's own VM ran on another host, the newest first.
function Drills({ drills, drill, unknown }) {
    const shown = drills.slice(-DRILLS_SHOWN).reverse();
    const most = Math.max(1, ...shown.map((one) => one.took_ms ?? 0));
    return html`<section class="card"><header><h2>Failover drills</h2></header>${drill && html`<p>${drill}.</p>`}
        ${unknown.length > 0 && html`<p>Not measured yet: ${unknown.join(', ')}.</p>`}
        <div class="scroll"><table><tbody>${shown.map((one) => html`<tr key=${one.unix_ms}><td><b>${one.node}</b></td><td class="muted">${when(one.unix_ms)}</td>
            <td class="drawn">${one.took_ms !== null && html`<${Bar} percent=${100 * one.took_ms / most}/>`}</td>
            <td>${one.took_ms === null ? html`<${Status} kind="crit">failed<//>` : `${(one.took_ms / 1000).toFixed(1)} s`}</td></tr>`)}</tbody></table></div>
        <p class="muted">Time from the hard reset of a drained host until its test VM ran on another host. Guest boot time is not included.</p></section>`;
}

export function Updates() {
    const { nodes } = useCluster();
    const [answer, take] = useAnswer();
    const read = () => take(ask('GET', 'updates')).catch(() => {}); // during its own update a host does not answer
    useEffect(() => {
        read();
        const timer = setInterval(() => document.hidden || read(), AGAIN_MS);
        return () => clearInterval(timer);
    }, []);
    if (!answer) return html`<${Reading} title="Updates"/>`;
    const open = ['looking', 'updating'].includes(answer.state);
    return html`<${Head} title="Updates">${may('admin') && (open
            ? html`<button class="btn" data-cmd="drover cluster update --cancel" onClick=${() => askEnd(read)}>Stop update…</button>`
            : html`<button class="btn primary" data-cmd="drover cluster update" onClick=${() => askUpdate(read, nodes.length === 2, answer.left ?? {})}>Update all hosts…</button>`)}<//>
        <${Card} title="Rolling update">${!open && !answer.left && html`<p class="muted">Hosts are drained, updated and rebooted one at a time, while their VMs run on the other hosts.</p>`}
        ${answer.left && html`<${Note} kind=${answer.left.by_hand ? 'warn' : 'bad'}>The last update has stopped. ${capital(answer.left.reason)}.<//>
            <p>Resume it with this command:</p><${Cmd} text=${answer.left.command}/>`}
        ${answer.state === 'stopped' && !answer.left && html`<${Note} kind="bad">The check for updates failed. ${capital(answer.reason)}.<//>`}
        ${answer.state === 'done' && html`<p>Last update of all hosts: ${when(answer.ended_unix_ms)}.</p>`}
        ${(open || answer.waits_for) && html`<p>${capital(answer.waits_for ?? 'the update is in progress')}${answer.trial_end_unix_ms > 0 && `, on ${day(answer.trial_end_unix_ms)}`}.</p>`}
        ${answer.trouble && html`<${Note} kind="warn">${capital(answer.trouble)}.<//>`}
        ${answer.state === 'updating' && html`<p class="muted">Started with <code>${answer.command}</code>.</p>`}
        ${(open || answer.state === 'stopped') && html`<div class="scroll"><table><tbody>${answer.nodes.map((of) => html`<${Host} key=${of.node} of=${of}/>`)}</tbody></table></div>`}
        ${answer.times && html`<p class="muted">Scheduled every ${answer.times.every} with <code>${answer.times.command}</code>. Next run: ${answer.times.next}.</p>`}<//>
        <${PendingUpdates}/>
        ${answer.drills.length > 0 && html`<${Drills} drills=${answer.drills} drill=${answer.drill} unknown=${answer.not_drilled}/>`}`;
}

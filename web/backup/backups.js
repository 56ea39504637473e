// SPDX-License-Identifier: Apache-2.0
// Which VM could be had back from when, and where backups go.
import { useEffect } from '../vendor/hooks.js';
import { ask, may, now } from '../api.js';
import { later } from '../lazy.js';
import { Copies, askHostKey } from './offsite.js';
import { PoolField, poolOption } from '../storage/pool_field.js';
import { Policies, Policy, askWhen } from './schedule.js';
import { Card, Cmd, Head, NAME_PATTERN, Note, Status, Use, bytes, capital, count, duration, exact, html, order, question, quoted, say, tidyName, useAnswer, useCluster, useFilter, when } from '../components.js';

const LATE_MS = 26 * 3600 * 1000;  // a night, and what it may take
const AGAIN_MS = 3000;             // while one is under way

const time = (unixMs) => {           // as `drover vm restore --at` takes it
    const date = new Date(unixMs + 60000 - new Date(unixMs).getTimezoneOffset() * 60000);
    return date.toISOString().slice(0, 16).replace('T', ' ');
};

function useBackups() {
    const [answer, take] = useAnswer();
    const read = () => take(ask('GET', 'backups')).catch((error) => answer || say(capital(error.message), error));
    const busy = answer?.backups.some((backup) => ['waiting', 'running'].includes(backup.state));
    useEffect(() => { read(); }, []);
    useEffect(() => {
        const timer = setInterval(() => document.hidden || read(), busy ? AGAIN_MS : 10 * AGAIN_MS);
        return () => clearInterval(timer);
    }, [busy]);
    return [answer, read];
}

const askPlace = (to, read) => question({
    title: 'Set the backup target', does: 'Save target', cmd: (form) => `drover backup target ${quoted(form.get('to') || 'PLACE')}${form.get('key') ? ' --key KEY' : ''}`,
    text: to ? 'New backups go to the new target. Existing backups are not moved.' : '',
    fields: () => html`<div class="field"><label for="to">Directory or share</label><input id="to" name="to" required value=${to ?? ''} placeholder="nfs://nas/backup" autocomplete="off" spellcheck="false"/>
        <small>A directory shared by all hosts, nfs://HOST/PATH, smb://USER@HOST/SHARE, sftp:// or s3://</small></div>
        <div class="field"><label for="password">Password</label><input id="password" name="password" type="password" autocomplete="off"/><small>For smb://, sftp:// and s3://</small></div>
        <div class="field"><label for="key">Encryption key of existing backups</label><input id="key" name="key" autocomplete="off" spellcheck="false"/><small>Leave empty to generate a new key</small></div>`,
    run: async (form) => {
        const made = await order('PUT', 'backups', { to: form.get('to').trim(), ...(form.get('key') && { key: form.get('key').trim() }), ...(form.get('password') && { password: form.get('password') }) });
        if (!made) return false;
        read();
        const verifyHostKey = () => {
            if (made.host_key) askHostKey(made);
            return !made.host_key;
        };
        if (!made.key) return verifyHostKey();
        question({
            title: 'Store this key outside the cluster', text: 'If all hosts are lost, the backups cannot be read without it. While the cluster runs, “drover backup key” shows it.',
            does: 'Done', once: true, fields: () => html`<${Cmd} text=${made.key}/>`, run: verifyHostKey,
        });
        return false;
    },
});

export const excludedOf = (backup) => (backup.excluded_disks ?? []).map((disk) => disk.name).join(', ');

export const askRestore = (name, backups, exists, read, chosen = backups[0]) => question({
    title: `Restore ${name} from a backup`, does: 'Restore', cmd: (form) => `drover vm restore ${name} --at '${time(backups.find(({ id }) => String(id) === form.get('backup')).unix_ms)}' --as ${form.get('as') || 'NAME'}${poolOption(form.get('pool'))} --no-start`,
    text: `The VM is created in the stopped state, then its disks are restored.${backups.some((backup) => excludedOf(backup) || backup.excluded_since?.length) ? ' An excluded disk stays unchanged if you replace a VM that has it. Otherwise it is created empty.' : ''}`,
    fields: () => html`<div class="field"><label for="backup">Backup</label><select id="backup" name="backup">${backups.map((backup) => html`
            <option value=${backup.id} selected=${backup === chosen}>${exact(backup.unix_ms)}, ${bytes(backup.bytes)}${backup.lost_bytes > 0 && ', with lost blocks'}${excludedOf(backup) && `, without ${excludedOf(backup)}`}</option>`)}</select></div>
        <div class="field"><label for="as">Restore as</label><input id="as" name="as" value=${exists ? `${name}-restored` : name} required pattern=${NAME_PATTERN} onInput=${tidyName}
            autocomplete="off" spellcheck="false"/><small>${exists ? `${name} is not changed. To replace it, shut it down and enter its name` : 'Lowercase letters, digits and “-”'}</small></div>
        <${PoolField} unset="Each disk’s own pool"/>`,
    run: async (form) => {
        const vm = await order('POST', `backups/${form.get('backup')}/restore`, { name: form.get('as'), pool: form.get('pool') || undefined }, `Restore of ${form.get('as')} started.`);
        read();
        return vm;
    },
});

export const BackupState = ({ backup }) => {
    if (!backup) return html`<${Status} kind="warn">None<//>`;
    if (backup.cancelled) return html`<${Status} kind="warn">Cancelled<//>`;
    if (backup.state === 'running' && backup.reason) return html`<${Status} kind="warn">Stalled<//><small>${capital(backup.reason)}</small>`;
    if (backup.state === 'failed') return html`<${Status} kind="crit">Failed<//><small>${capital(backup.reason ?? '')}</small>`;
    if (backup.state !== 'done') return backup.state === 'waiting' ? html`<${Status} kind="off" icon="wait">Queued<//>` : html`<${Status} kind="busy">Running<//> <${Use} percent=${backup.percent} label=${`Backup of ${backup.vm}`}/>`;
    if (backup.lost_bytes > 0) return html`<${Status} kind="warn">Lost blocks<//><small>Completed, but ${backup.lost_bytes} bytes stay unreadable after a restore</small>`;
    return now() - backup.unix_ms > LATE_MS ? html`<${Status} kind="warn">Overdue<//>` : html`<${Status} kind="ok">Completed<//>`;
};

// The one that was made last comes first. `backup` has the higher id than `other`: cli/backup/backup_last.c has the same rule, and its reasons.
const isForeign = (backup) => backup.state === 'done' && !backup.host;
const isLater = (backup, other) => !isForeign(backup) || (isForeign(other) && backup.folder === other.folder) || backup.unix_ms >= other.unix_ms;
export const inTurn = (backups) => backups.reduce((sorted, backup) => {
    const at = sorted.findIndex((other) => isLater(backup, other));
    sorted.splice(at < 0 ? sorted.length : at, 0, backup);
    return sorted;
}, []);

// Worst first.
function rowsOf(vms, backups) {
    const of = new Map([...vms.keys()].map((name) => [name, []]));
    for (const backup of backups) {
        const key = backup.vm_deleted ? `${backup.vm} ` : backup.vm; // a VM that has its name now is another one
        of.set(key, [...(of.get(key) ?? []), backup]);
    }
    const rows = [...of].map(([key, all]) => {
        const vm = vms.get(key), name = key.trimEnd();
        const good = inTurn(all.filter((backup) => backup.state === 'done'));
        return { key, name, exists: vms.has(name), vm, last: inTurn(all)[0], good, isMissing: Boolean(vm && !vm.spec.no_backup && !(good[0] && now() - good[0].unix_ms < LATE_MS)) };
    });
    return rows.sort((a, b) => Number(b.isMissing) - Number(a.isMissing) || (a.name < b.name ? -1 : 1));
}

export function Backups() {
    const { vms, cluster } = useCluster();
    const [answer, read] = useBackups();
    const rows = answer ? rowsOf(vms, answer.backups) : [];
    const { shown, field, rest } = useFilter(rows, (row) => row.name, 'VM name');
    if (!answer) return html`<p class="muted">Loading…</p>`;
    const missing = rows.filter((row) => row.isMissing);
    const begin = async (name) => { await order('POST', `vms/${name}/backup`, undefined, `${name} is being backed up.`); read(); };
    const place = () => askPlace(answer.to, read);
    return html`<${Head} title="Backups">${may('operator') && html`${answer.to && vms.size > 0 && html`<button class="btn" data-cmd="drover backup run" onClick=${() => later(() => import('../vm/bulk_actions.js'), 'askMany', { what: 'backup', fits: (vm) => !vm.spec.no_backup }, [...vms.values()])}>Back up all VMs…</button>`}
            ${may('admin') && html`<button class="btn" data-cmd="drover backup schedule" onClick=${() => askWhen(cluster.settings)}>Schedule and retention…</button>`}
            ${may('admin') && html`<button class=${answer.to ? 'btn' : 'btn primary'} data-cmd="drover backup target PLACE" onClick=${place}>${answer.to ? 'Change target…' : 'Set target…'}</button>`}`}<//>
        ${!answer.to && html`<${Note} kind="warn">No backup target. Once a target is set, every VM is backed up daily.${!may('admin') && ' An administrator must set it.'}<//>`}
        ${answer.to && missing.length > 0 && html`<${Note} kind="warn">${count(missing.length, 'VM has', 'VMs have')} no backup in the last 24 hours.<//>`}
        ${answer.state_reason && html`<${Note} kind="warn"><b>The cluster state could not be backed up.</b> ${capital(answer.state_reason)}.
            ${' '}Repair the target or choose another one.<//>`}
        <div class="grid"><div class="span2 stack"><${Card} title="Virtual machines">${field}${rows.length === 0 ? html`<p class="muted">No VMs.</p>` : html`<div class="scroll"><table class="folds"><thead><tr><th>VM</th><th>Status</th><th>Last backup</th><th class="num wide">Size</th><th class="num wide">Retained</th><th><span class="sr">Actions</span></th></tr></thead>
            <tbody>${shown.map(({ key, name, exists, vm, last, good }) => html`<tr key=${key}>
                <td>${vm ? html`<a href=${'#/vms/' + name}><b>${name}</b></a>` : html`<b>${name}</b> <span class="muted">deleted</span>`}</td>
                <td class="wraps">${vm?.spec.no_backup && !last ? html`<${Status} kind="off">Excluded<//>` : html`<${BackupState} backup=${last}/>`}</td>
                <td class="muted" title=${good[0] && exact(good[0].unix_ms)}>${good[0] ? `${when(good[0].unix_ms)}, ${duration(now() - good[0].unix_ms)} ago` : ''}</td>
                <td class="num wide">${good[0] && bytes(good[0].bytes)}</td><td class="num wide muted">${good.length || ''}</td>
                <td class="same">${vm && answer.to && may('operator') && html`<button class="btn quiet" data-cmd=${`drover backup run ${name}`} onClick=${() => begin(name)}>Back up now</button>`}
                    ${good.length > 0 && may('admin') && html`<a class="btn quiet" href=${`#/backups/${name}`} data-cmd=${`drover vm files ${name}`}>Browse files</a>
                        <button class="btn quiet" data-cmd=${`drover vm restore ${name}`} onClick=${() => askRestore(name, good, exists, read)}>Restore…</button>`}</td>
            </tr>`)}</tbody></table></div>${rest}`}<//>
        <${Policies} settings=${cluster.settings}/>
        ${answer.to && html`<${Copies} copies=${answer.copies ?? []} read=${read}/>`}</div><div class="stack first"><${Policy} to=${answer.to} settings=${cluster.settings}/></div></div>`;
}

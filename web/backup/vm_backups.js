// SPDX-License-Identifier: Apache-2.0
// The Backups tab of a VM.
import { ask, isLimited, may } from '../api.js';
import { BackupState, askRestore, excludedOf, inTurn } from './backups.js';
import { Card, Reading, Status, bytes, capital, exact, html, order, usePolled, when } from '../components.js';

const RUNNING_MS = 3000;
const IDLE_MS = 60000;

// {to, all, good, isBusy}, with the newest backup first.
export function useBackupsOf(name, news) {
    return usePolled(async () => {
        const { to, backups } = await ask('GET', `backups?vm=${name}`);
        return { to, all: inTurn(backups), good: inTurn(backups.filter(({ state }) => state === 'done')), isBusy: backups.some(({ state }) => ['waiting', 'running'].includes(state)) };
    }, [news], (found) => (found?.isBusy ? RUNNING_MS : IDLE_MS));
}

export function RestoreTest({ proof }) {
    if (!proof) return html`<span class="muted">Not tested</span>`;
    if (proof.state === 'running') return html`<${Status} kind="busy">Testing<//>`;
    return proof.state === 'done' ? html`<${Status} kind="ok">Passed ${when(proof.unix_ms)}<//>` : html`<${Status} kind="warn">Failed ${when(proof.unix_ms)}<//><small>${capital(proof.reason)}</small>`;
}

export function VmBackups({ vm, backups, readBackups: read }) {
    if (!backups) return html`<${Reading} title="Backups"/>`;
    const { name } = vm, { to, all, good, isBusy } = backups;
    const begin = async () => { await order('POST', `vms/${name}/backup`, undefined, `${name} is being backed up.`); read(); };
    const actions = html`<div class="row">${to && !isLimited() && html`<a class="btn quiet" href="#/backups">Schedule and retention</a>`}
        ${good.length > 0 && may('admin') && html`<a class="btn quiet" href=${`#/backups/${name}`} data-cmd=${`drover vm files ${name}`}>Browse files</a>`}
        ${to && may('operator', vm) && html`<button class="btn quiet" disabled=${isBusy} data-cmd=${`drover backup run ${name}`} onClick=${begin}>Back up now</button>`}</div>`;
    const none = to ? vm.spec.no_backup ? 'The VM is excluded from backups.' : 'No backups yet.'
        : html`No backups. ${isLimited() ? 'An administrator can set a backup target' : html`<a href="#/backups">Set a backup target</a>`} to enable daily backups.`;
    return html`<${Card} title="Backups" note=${good.length > 0 && `${good.length} retained`} actions=${actions}>${all.length === 0 ? html`<p class="muted">${none}</p>` : html`<div class="scroll"><table class="folds">
        <thead><tr><th>Recovery point</th><th>Status</th><th class="num">Size</th><th class="wide">Restore test</th><th><span class="sr">Actions</span></th></tr></thead>
        <tbody>${all.map((backup) => html`<tr key=${backup.id}><td><b>${backup.unix_ms > 0 && exact(backup.unix_ms)}</b></td>
            <td class="wraps">${backup.state === 'done' && !backup.lost_bytes ? html`<${Status} kind="ok">Completed<//>${excludedOf(backup) && html`<small>Without ${excludedOf(backup)}</small>`}` : html`<${BackupState} backup=${backup}/>`}</td>
            <td class="num">${backup.state === 'done' && bytes(backup.bytes)}</td><td class="wide wraps">${backup.state === 'done' && html`<${RestoreTest} proof=${backup.proof}/>`}</td>
            <td class="same">${backup.state === 'done' && may('admin') && html`<button class="btn quiet" data-cmd=${`drover vm restore ${name}`} onClick=${() => askRestore(name, good, true, read, backup)}>Restore…</button>`}</td></tr>`)}</tbody></table></div>`}<//>`;
}

// SPDX-License-Identifier: Apache-2.0
// Parts that the first view does not need. They are loaded behind it, so that they are there when somebody opens them.
import { useEffect, useReducer } from './vendor/hooks.js';
import { ask, isLimited, state } from './api.js';
import { html, say, useRead } from './components.js';

const PARTS = {
    Vms: () => import('./vm/vms.js'), Vm: () => import('./vm/vm.js'), Hosts: () => import('./host/hosts.js'), Host: () => import('./host/host.js'),
    Storage: () => import('./storage/storage.js'), HostStorage: () => import('./storage/storage.js'), Networks: () => import('./host/networks.js'), Backups: () => import('./backup/backups.js'), Create: () => import('./vm/create.js'),
    VmSettings: () => import('./vm/vm_settings.js'), Files: () => import('./backup/files.js'), People: () => import('./auth/users.js'),
    Balance: () => import('./cluster/balance.js'), Links: () => import('./monitor/links.js'), Updates: () => import('./update/updates.js'), Selftest: () => import('./cluster/selftest.js'),
    Standby: () => import('./standby/standby.js'), StandbyLine: () => import('./standby/standby_status.js'), VmStandby: () => import('./standby/standby_status.js'),
    VmAtOtherSite: () => import('./standby/standby_status.js'),
    HostNetworks: () => import('./host/networks.js'), Events: () => import('./monitor/events.js'), LogTab: () => import('./monitor/log.js'),
    Audit: () => import('./monitor/audit.js'), VmPermissions: () => import('./auth/role_bindings.js'),
    PendingUpdates: () => import('./update/pending.js'), HostUpdates: () => import('./update/pending.js'),
    Tasks: () => import('./monitor/tasks.js'), TaskPane: () => import('./monitor/tasks.js'), RunningTasks: () => import('./monitor/tasks.js'),
    Settings: () => import('./cluster/settings.js'), Imports: () => import('./import/imports.js'), Find: () => import('./search.js'),
    Paper: () => import('./cluster/printable_report.js'), Ova: () => import('./import/ova.js'),
};
const loaded = {};
const load = async (name) => { loaded[name] ??= (await PARTS[name]())[name]; };
export const loadAll = async () => { for (const name of Object.keys(PARTS)) if (!['Paper', 'Ova'].includes(name) && !/Standby|Site/.test(name)) await load(name); };

const AWAY = 'This host is not responding. Reload the page when it is back.';
export function Later({ name, quiet = false, ...given }) {
    const [, again] = useReducer((count) => count + 1, 0);
    const Part = loaded[name];
    useEffect(() => { if (!Part) load(name).then(again, () => say(AWAY, true)); }, [name]);
    return Part ? html`<${Part} ...${given}/>` : !quiet && html`<p class="muted">Loading…</p>`;
}

// Only a cluster that has another site loads what tells of it.
export function IfStandby({ otherwise = null, ...given }) {
    const [list] = useRead(async () => (isLimited() ? null : ask('GET', 'standby')), [state.events.filter((event) => event.kind === 'standby.site').at(-1)?.index]);
    return list?.sites.length > 0 ? html`<${Later} first=${list} ...${given}/>` : list !== undefined && otherwise;
}

// A question, or something else that a button does.
export const later = (module, what, ...given) => module().then((found) => found[what](...given), () => say(AWAY, true));

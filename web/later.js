// SPDX-License-Identifier: Apache-2.0
// Parts that the first view does not need. They are loaded behind it, so that they are there when somebody opens them.
import { useEffect, useReducer } from './vendor/hooks.js';
import { ask, isLimited, state } from './api.js';
import { html, say, useRead } from './look.js';

const PARTS = {
    Storage: () => import('./storage.js'), HostRoom: () => import('./storage.js'), Networks: () => import('./networks.js'), Backups: () => import('./backups.js'), Create: () => import('./create.js'),
    VmSettings: () => import('./vm_settings.js'), VmBackups: () => import('./vm_backups.js'), Files: () => import('./files.js'), People: () => import('./people.js'),
    Balance: () => import('./balance.js'), Links: () => import('./links.js'), Updates: () => import('./updates.js'), Selftest: () => import('./selftest.js'),
    Standby: () => import('./standby.js'), StandbyLine: () => import('./standby_words.js'), VmStandby: () => import('./standby_words.js'),
    Events: () => import('./events.js'),
    Settings: () => import('./settings.js'), Imports: () => import('./imports.js'), Find: () => import('./find.js'),
    Paper: () => import('./paper.js'), Ova: () => import('./ova.js'),
};
const loaded = {};
const load = async (name) => { loaded[name] ??= (await PARTS[name]())[name]; };
export const loadAll = async () => { for (const name of Object.keys(PARTS)) if (!['Paper', 'Ova'].includes(name) && !name.includes('Standby')) await load(name); };

const AWAY = 'This host does not answer. Load the page again once it does.';
export function Later({ name, ...given }) {
    const [, again] = useReducer((count) => count + 1, 0);
    const Part = loaded[name];
    useEffect(() => { if (!Part) load(name).then(again, () => say(AWAY, true)); }, [name]);
    return Part ? html`<${Part} ...${given}/>` : html`<p class="soft">Reading…</p>`;
}

// Only a cluster that has another site loads what tells of it.
export function IfStandby(given) {
    const [list] = useRead(async () => (isLimited() ? null : ask('GET', 'standby')), [state.events.filter((event) => event.kind === 'standby.site').at(-1)?.index]);
    return list?.sites.length > 0 && html`<${Later} first=${list} ...${given}/>`;
}

// A question, or something else that a button does.
export const later = (module, what, ...given) => module().then((found) => found[what](...given), () => say(AWAY, true));

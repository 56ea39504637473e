// SPDX-License-Identifier: Apache-2.0
// How the standbys stand, in words: for their page, the overview and a VM's own page.
import { useEffect } from '../vendor/hooks.js';
import { ask, now, state } from '../api.js';
import { Icon, Note, Status, capital, html, useRead } from '../components.js';

const SELDOM_MS = 30000;

// Versions come without an event.
export function useStandby(path, againMs) {
    const news = state.events.filter((event) => event.kind.startsWith('standby.')).at(-1)?.index;
    const [answer, read] = useRead(() => ask('GET', path), [path, news]);
    useEffect(() => {
        const timer = setInterval(() => document.hidden || read(), againMs);
        return () => clearInterval(timer);
    }, [path]);
    return [answer, read];
}

// Two sites, and two VMs of one site, may have one name.
export const pathOf = (standby) => `${standby.site}.${standby.key}`;
export const siteOf = (list, standby) => list.sites.find((site) => site.name === standby.site);

export const some = (number, one, many = `${one}s`) => `${number} ${number === 1 ? one : many}`;
export function since(unixMs) {
    const minutes = Math.floor((now() - unixMs) / 60000), hours = Math.floor(minutes / 60);
    return hours >= 48 ? some(Math.floor(hours / 24), 'day') : hours >= 2 ? some(hours, 'hour') : minutes > 0 ? some(minutes, 'minute') : 'less than a minute';
}

const WORST_FIRST = ['broken', 'late', ''];
const worstFirst = (a, b) => WORST_FIRST.indexOf(a.kind) - WORST_FIRST.indexOf(b.kind);
export const Marked = ({ kind, children }) => html`<span class=${`wraps ${{ broken: 'tint crit', late: 'tint warn', 'under-way': 'tint busy' }[kind] ?? ''}`}>${kind && html`<${Icon} name=${{ broken: 'crit', late: 'warn' }[kind] ?? 'busy'}/> `}${children}</span>`;

const STEPS = { copying: 'copying', stopping: 'shutdown and final sync', given: 'handing over' };

// All that there is to say of one: {kind, text}.
export function notesOf(standby) {
    const { site, held, reason, permille } = standby;
    const [kind, text] = {
        twice: ['broken', 'split brain: started at both sites'], nowhere: ['broken', 'active at neither site'], late: ['late', 'overdue'],
        taken: ['late', `failed over; ${site} is not yet informed`], gone: ['late', `${site} no longer replicates it`],
        moving: ['under-way', `switchover: ${STEPS[standby.move] ?? 'starting'}`],
        'first-copy': ['', 'initial sync pending'], removing: ['', 'being removed'],
    }[standby.state] ?? [];
    return [text && { kind, text },
        held > 0 && { kind: 'broken', text: `ransomware suspected: ${some(held, 'recovery point')} held` },
        standby.sending && { kind: 'under-way', text: `replicating${permille >= 10 ? `, ${Math.floor(permille / 10)}%` : ''}` },
        reason && { kind: '', text: reason },
        standby.tracking_problem && { kind: '', text: `snapshots slow its writes, as changed-block tracking fails: ${standby.tracking_problem}` }].filter(Boolean);
}

// The state class of its worst note.
export function levelOf(standby) {
    const kinds = notesOf(standby).map(({ kind }) => kind);
    return kinds.includes('broken') ? 'crit' : kinds.includes('late') ? 'warn' : standby.fresh_unix_ms ? 'ok' : 'off';
}

function wellOf(site, all, without) {
    const here = all.filter((standby) => standby.here).length, isOne = all.length === 1;
    const who = without > 0 ? `${all.length} of ${all.length + without} VMs` : isOne ? all[0].name : `All ${all.length} VMs`;
    const where = here === all.length ? `to ${site.name}` : here === 0 ? `from ${site.name}` : 'between both sites';
    return `${who} ${isOne && without === 0 ? 'is' : 'are'} replicated ${where}; ${isOne ? '' : 'maximum '}lag: ${since(Math.min(...all.map((standby) => standby.fresh_unix_ms)))}`;
}

// The one sentence about a site: {kind, text}, with the worst that there is.
export function verdictOf(list, site) {
    const all = list.vms.filter((standby) => standby.site === site.name && standby.state !== 'removing');
    const kept = all.filter((standby) => standby.state !== 'gone');
    const those = (kind, fits, one, many) => {
        const found = all.filter(fits);
        return found.length > 0 && { kind, text: found.length === 1 ? one(found[0]) : `${found.length} ${many}` };
    };
    const being = (name) => (standby) => standby.state === name;
    return (site.state === 'ending' && { kind: '', text: `Site ${site.name} is being disconnected` }) ||
        those('broken', being('twice'), ({ name }) => `${name} was started at both sites`, 'VMs were started at both sites') ||
        those('broken', ({ held }) => held > 0, ({ name }) => `Ransomware suspected in ${name}`, 'VMs show signs of ransomware') ||
        (site.state === 'never-heard' && { kind: 'late', text: `Site ${site.name} has not connected yet` }) ||
        (site.state === 'silent' && { kind: 'late', text: `Site ${site.name} is unreachable; last contact ${since(site.heard_unix_ms)} ago` }) ||
        those('broken', being('nowhere'), ({ name }) => `Neither site runs ${name}`, 'VMs run at neither site') ||
        those('late', being('late'), ({ name, fresh_unix_ms: fresh }) => `Replication of ${name} is overdue${fresh ? `; lag: ${since(fresh)}` : ''}`, 'VMs are overdue for replication') ||
        those('late', ({ test }) => test?.state === 'failed', ({ name }) => `The standby of ${name} failed its test`, 'standby VMs failed their tests') ||
        those('', (standby) => standby.state !== 'gone' && standby.fresh_unix_ms === 0, ({ name }) => `${name} has no recovery point yet`, 'VMs have no recovery point yet') ||
        { kind: '', text: kept.length === 0 ? `Site ${site.name} is connected; no VM is replicated` : wellOf(site, kept, site.role === 'second' ? list.without.length : 0) };
}

export function verdictOfAll(list) {
    const [worst] = list.sites.map((site) => verdictOf(list, site)).sort(worstFirst);
    return worst.kind || list.sites.length === 1 ? worst : { kind: '', text: `All ${list.sites.length} other sites are connected, and replication is on schedule` };
}

// On the overview.
export function StandbyLine({ first }) {
    const list = useStandby('standby', SELDOM_MS)[0] ?? first;
    if (list.sites.length === 0) return null;
    const { kind, text } = verdictOfAll(list);
    return html`<section class="card"><header><h2>Disaster recovery</h2><a class="small muted" href="#/standby">All standby VMs</a></header><p class=${kind ? '' : 'muted'}><${Marked} kind=${kind}>${text}.<//></p></section>`;
}

const standbyOf = (list, vm) => list.vms.find((one) => one.vm === vm.name && one.state !== 'removing');
const isAtOtherSite = (standby) => !standby.here && !['twice', 'nowhere'].includes(standby.state);
const lagOf = (standby) => (standby.fresh_unix_ms ? `lag ${since(standby.fresh_unix_ms)}` : 'no recovery point yet');

// At the top of a VM's page.
export function VmAtOtherSite({ first, vm }) {
    const standby = standbyOf(useStandby('standby', SELDOM_MS)[0] ?? first, vm);
    return standby && isAtOtherSite(standby) && html`<${Note} kind="warn"><b>${vm.name} is active at site ${standby.site}</b> and cannot start here.
        ${' '}<a href=${`#/standby/${pathOf(standby)}`}>Standby at this site</a>: ${lagOf(standby)}.<//>`;
}

// Among the facts about a VM's protection.
export function VmStandby({ first, vm }) {
    const list = useStandby('standby', SELDOM_MS)[0] ?? first, standby = standbyOf(list, vm);
    if (!standby) {
        const reason = list.without.find(({ name }) => name === vm.name)?.reason;
        return html`<${Status} kind="off"><a href="#/standby">Not replicated</a>${reason && `: ${reason}.`}<//>`;
    }
    return html`<${Status} kind=${levelOf(standby)}><a href=${`#/standby/${pathOf(standby)}`}>Standby at ${isAtOtherSite(standby) ? 'this site' : standby.site}</a>: ${lagOf(standby)}.<//>
        ${notesOf(standby).map(({ text }) => html`<small>${capital(text)}.</small>`)}`;
}

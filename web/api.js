// SPDX-License-Identifier: Apache-2.0
// Requests to the host that serves this page, and what is known of the cluster: read once, then kept by its events.

const WAIT_MS = 25000;       // for the next event
const PAUSE_MS = 400;        // between two reads: events come in flocks
export const AGAIN_MS = 3000; // after a failure
const NOTICED_MS = 1000;     // a change of a clock
const PATIENCE_MS = 30000;   // with a host that has lost its power, or its network: that refuses nothing
const PULSE_MS = 1000;       // between two checks that the host still answers
const SILENT_MS = 6000;      // without any answer, until the page asks for one
const ANSWER_MS = 3000;      // for that answer
const KEEP_MS = 1200000;     // between two questions of a page that nobody looks at
const STEPS = 60;            // VMs whose steps are followed each second
const LOOK_MS = 4900;        // between two looks at VMs of which nothing is heard
const PAGE = 200;            // VMs that are read at once: long lists hold up whatever else the host does
const NAMES = 12;            // the same, by their names: an address is not endless

export class Refusal extends Error {
    constructor(status, code, message, path = '', reason = '', field = '') {
        super(message);
        this.path = path;
        this.status = status;
        this.code = code;
        this.reason = reason;
        this.field = field;
    }
}

// What is changed with a password or a code of one's own: a wrong one is refused as an ended session is, and only the session itself tells.
const isProven = (path) => /\/(password|second-factor(\/remove)?)$/.test(path);
const hasEnded = (path) => !isProven(path) || (!state.ended && ask('GET', 'session').then(() => false, (error) => error.code === 'login'));

let heard = 0;                     // when the host last answered

// `body`: an object, or bytes. `isData`: so is the answer.
export async function ask(method, path, body, options = {}) {
    const isData = body instanceof Uint8Array;
    const headers = { 'Content-Type': isData ? 'application/octet-stream' : 'application/json', ...options.headers };
    if (method !== 'GET') {
        headers['Idempotency-Key'] = Array.from(crypto.getRandomValues(new Uint8Array(12)), (b) => b.toString(16)).join('');
    }
    let isLate = false;
    const stop = new AbortController();
    const leave = () => stop.abort();
    const giveUp = () => { isLate = true; leave(); };
    const timer = method === 'GET' ? setTimeout(giveUp, (options.patienceMs ?? PATIENCE_MS) + (options.waitMs ?? 0)) : 0;     // an order may take long
    options.signal?.addEventListener('abort', leave);
    let answer;
    let object;
    try {
        answer = await fetch('api/v1/' + path, {
            method, headers, body: isData || body === undefined ? body : JSON.stringify(body), signal: stop.signal,
        });
        object = options.isData && answer.ok ? new Uint8Array(await answer.arrayBuffer()) : await answer.json().catch((error) => { if (error.name === 'SyntaxError') return null; throw error; });
    } catch (error) {
        if (error.name === 'AbortError' && !isLate) throw error;
        throw new Refusal(0, 'away', `${state.here ?? 'this host'} is not responding`);
    } finally {
        clearTimeout(timer);
        options.signal?.removeEventListener('abort', leave);
    }
    if (!object && answer.status >= 502 && answer.status <= 504) throw new Refusal(answer.status, 'away', 'the reverse proxy cannot reach this host');
    heard = performance.now();
    if (state.silent) state.set({ silent: false });
    if (answer.ok && object) return object;
    const { code = 'internal', reason, field, message = `HTTP status ${answer.status}` } = object?.error ?? {};
    if (code === 'login' && state.me && !state.changing && !(path === 'session' && method === 'POST') && await hasEnded(path)) {
        if (!state.ended) state.set({ ended: true });
        throw new Refusal(answer.status, code, 'your session expired and nothing was changed: repeat the action');
    }
    if (code === 'role') readMe().catch(() => {});
    throw new Refusal(answer.status, code, message, path, reason, field);
}

// While somebody changes their password, their session ends and a new one begins: that is no news.
const tellAway = (error) => (error.code === 'login' && state.changing) || state.set({ away: error.message });

// Who is logged in here, and at which host. Somebody may have given another role meanwhile.
export async function readMe() {
    const before = state.me;
    const { name, role, rights, node, unix_ms, second_factor: factor } = await ask('GET', 'session');
    if (state.me !== before) return; // somebody has signed out meanwhile, or in
    const isSame = state.me?.name === name && state.me.role === role && state.me.factor === factor && JSON.stringify(state.me.rights) === JSON.stringify(rights);
    const ahead = unix_ms - Date.now();
    if (isSame && state.here === node && Math.abs(ahead - state.ahead_ms) < NOTICED_MS) return;
    state.set({ here: node, ahead_ms: ahead, ...(!isSame && { me: { name, role, rights, factor } }) });
}

// Another window of this browser may have signed in meanwhile.
export async function lookAgain() {
    const before = state.me;
    const { name, role, rights, second_factor: factor } = await ask('GET', 'session');
    if (state.me === before && (!before || before.name === name)) state.set({ me: { name, role, rights, factor }, ended: false, away: '' });
}

// The host's clock, whose times the page shows: this computer's may be off.
export const now = () => Date.now() + state.ahead_ms;

export const pause = (ms) => new Promise((done) => setTimeout(done, ms));

// What all pages look at. `set` tells those who listen.
export const state = {
    me: undefined,           // {name, role, rights}; null: nobody is logged in; undefined: not known yet
    ended: false,            // the session of `me` has: the page waits for another one
    changing: false,         // the password is: for a moment no session is good
    cluster: null, nodes: [], vms: new Map(), events: [],
    reading: false,          // `vms` is not there yet
    away: '',                // why nothing new comes
    silent: false,           // the host that serves this page does not answer
    here: null,              // the host that serves this page
    ahead_ms: 0,             // so far is the host's clock ahead of this computer's
    listeners: new Set(),
    changes: 0,
    set(changes) {
        if ('me' in changes && (changes.me?.name !== state.me?.name || isLimited(changes.me) !== isLimited())) { // who comes next may see less
            Object.assign(state, { cluster: null, nodes: [], vms: new Map(), events: [] });
        }
        Object.assign(state, changes);
        state.changes++;
        for (const listener of state.listeners) listener();
    },
};

const isEnough = (has, role) => ['viewer', 'operator', 'admin'].indexOf(has) >= ['viewer', 'operator', 'admin'].indexOf(role);
export const covers = (right, vm) => (right.vm_id ? right.vm_id === vm.id : (vm.spec.tags ?? '').split(',').includes(right.tag));
// In the whole cluster; with `vm`, what a right for that one covers.
export const may = (role, vm) => isEnough(state.me?.role, role) ||
    Boolean(vm && state.me?.rights?.some((right) => isEnough(right.role, role) && covers(right, vm)));
// A specification that was read, to be sent back. The size of an existing disk is not part of its revision, and may have grown.
export const withoutSizes = (spec) => ({ ...spec, disks: spec.disks?.map((disk) => (disk.disk ? { ...disk, size: undefined } : disk)) });
// Somebody without a role for the whole cluster sees some VMs, and nothing else.
export const isLimited = (me = state.me) => me?.role === 'none';

let readings = 0;                  // one answer may overtake another: the later question counts
let shown = 0;                     // the reading that has told of the cluster and its hosts

export async function readHosts() {
    const reading = ++readings;
    const wasLimited = isLimited();
    const little = () => [{ node: state.here, stale: [...state.vms.values()].some((vm) => vm.stale) }, { nodes: [] }];
    const [cluster, { nodes }] = await Promise.all([...(wasLimited ? little() : [ask('GET', 'cluster'), ask('GET', 'nodes')]), readMe()]);
    if (wasLimited !== isLimited()) throw new Refusal(403, 'role', 'your role has changed');
    return { reading, hosts: { cluster, nodes } };
}

// What of it `state` is to have.
export function newest({ reading, hosts }) {
    if (reading < shown) return {};
    shown = reading;
    return hosts;
}

// How long a VM has been as it is grows without news of it: since when stays true.
const dated = (vm) => ({ ...vm, since_unix_ms: vm.since_ms === null ? null : Date.now() - vm.since_ms });

const gone = new Map();            // name of a VM: the reading that did not find it any more

// What readings have found, and `others`. `isMeant`: of whom a reading says that they are gone if it has not found them.
function take(answers, others) {
    const vms = new Map(state.vms);
    for (const { reading, found, isMeant } of answers) {
        for (const vm of found) {
            if (vms.get(vm.name)?.reading > reading || gone.get(vm.name) > reading) continue;
            vms.set(vm.name, { ...vm, reading });
        }
        const names = new Set(found.map(({ name }) => name));
        for (const { name, reading: known } of vms.values()) {
            if (names.has(name) || known > reading || !isMeant(name)) continue;
            vms.delete(name);
            gone.set(name, reading);
        }
    }
    state.set({ ...others, vms });
}

async function readPart(after) {
    const reading = ++readings;
    const { vms, more } = await ask('GET', `vms?limit=${PAGE}&after=${after}`);
    const last = more ? vms.at(-1).name : '';
    return { reading, found: vms.map(dated), last, isMeant: (name) => name > after && (!last || name <= last) };
}

async function readParts() {
    const parts = [await readPart('')];
    while (parts.at(-1).last) parts.push(await readPart(parts.at(-1).last));
    return parts;
}

async function readNamed(names) {
    if (names.length > Math.max(NAMES, state.vms.size / 4)) return readParts(); // which takes fewer requests
    const answers = [];
    for (let at = 0; at < names.length; at += NAMES) {
        const some = names.slice(at, at + NAMES);
        const reading = ++readings;
        const { vms } = await ask('GET', `vms?names=${some.join(',')}`);
        answers.push({ reading, found: vms.map(dated), isMeant: (name) => some.includes(name) });
    }
    return answers;
}

export const readVm = async (name) => take(await readNamed([name]));

// The overview does not wait for thousands of VMs.
async function readAll() {
    const found = await readHosts();
    if (!state.cluster && found.hosts.cluster.vms > PAGE) {
        state.set({ ...newest(found), reading: true, away: '' });
        await pause(0); // it is drawn first
    }
    take(await readParts(), { ...newest(found), reading: false, away: '' });
}

// A host that falls silent, or comes back, changes its VMs, and no event names them.
const hasTurned = (node) => state.nodes.some(({ name, state: before }) => name === node.name && before !== node.state);

// Nor does an event name the VMs whose HA becomes active or inactive.
const protectionOf = ({ ha }) => JSON.stringify([ha?.state, ha?.nodes?.map((node) => node.vms_unprotected > 0)]);
const unprotectedOf = (cluster) => new Map((cluster?.ha?.not_for ?? []).filter(({ vm }) => vm).map(({ vm, why }) => [vm, why]));

function withChangedHa(cluster) {
    const before = unprotectedOf(state.cluster), after = unprotectedOf(cluster);
    return [...before.keys(), ...after.keys()].filter((name) => before.get(name) !== after.get(name));
}

async function readSome(names, parts = []) {
    const found = await readHosts();
    if (state.cluster && protectionOf(state.cluster) !== protectionOf(found.hosts.cluster)) {
        take([], newest(found)); // the overview does not wait for thousands of VMs
        return take(await readParts(), { away: '' });
    }
    const theirs = found.hosts.nodes.filter(hasTurned).flatMap((node) => node.vms);
    take([...parts, ...await readNamed([...new Set([...names, ...theirs, ...withChangedHa(found.hosts.cluster)])])], { ...newest(found), away: '' });
}

// What moves or waits has no events for each of its steps.
const isUnderWay = (vm) => vm.migration || vm.replica_move || !['running', 'stopped', 'paused'].includes(vm.state);

// This computer was asleep, or its clock was set: all ages are wrong then.
const clockAhead = () => Date.now() - performance.now();

async function followFigures(isOver) {
    let ahead = clockAhead();
    let [after, looked, asked] = ['', performance.now(), performance.now()];
    while (!isOver()) {
        const names = [...state.vms.values()].filter(isUnderWay).map((vm) => vm.name).slice(0, STEPS);
        await pause(names.length > 0 ? 1000 : 5000);
        if (!isOver() && document.hidden && performance.now() - asked > KEEP_MS) { // a page that is open keeps its session
            asked = performance.now();
            readMe().catch(() => {});
        }
        if (isOver() || document.hidden) continue;
        asked = performance.now();
        try {
            if (Math.abs(clockAhead() - ahead) > NOTICED_MS) {
                ahead = clockAhead();
                await readAll();
            }
            if (performance.now() - looked < LOOK_MS) { await readSome(names); continue; }
            const part = await readPart(after); // in turn: addresses, and what guests use, change without an event, too
            await readSome(names, [part]);
            [after, looked] = [part.last, performance.now()];
        } catch (error) {
            if (!isOver()) tellAway(error);
        }
    }
}

// A browser has six connections to a host: tabs that nobody looks at take none.
async function askWhileSeen(path) {
    const stop = new AbortController();
    const change = () => document.hidden && stop.abort();
    document.addEventListener('visibilitychange', change);
    try {
        return await ask('GET', path, undefined, { signal: stop.signal, waitMs: WAIT_MS });
    } finally {
        document.removeEventListener('visibilitychange', change);
    }
}
const untilSeen = () => new Promise((done) => {
    const change = () => {
        if (document.hidden) return;
        document.removeEventListener('visibilitychange', change);
        done();
    };
    document.addEventListener('visibilitychange', change);
    change();
});

// A browser has six connections to a host: a few windows wait for news, further ones look now and then.
const WAITERS = 3;
async function nextEvents(after) {
    const read = (waitMs) => askWhileSeen(`events?after=${after}&limit=500&wait_ms=${waitMs}`);
    for (let place = 0; place < WAITERS; place++) {
        const news = await navigator.locks.request(`news ${place}`, { ifAvailable: true }, (lock) => lock && read(WAIT_MS));
        if (news) return news;
    }
    await pause(AGAIN_MS);
    return read(0);
}

async function followEvents(isOver) {
    let after = 0;
    let behind = 0;          // events that came in whole answers, one after the other
    while (!isOver()) {
        await untilSeen();
        try {
            if (after === 0) {
                const first = await ask('GET', 'events?limit=200');
                after = first.last_index;
                state.set({ events: first.events });
                await readAll();
            }
            const news = await nextEvents(after);
            if (isOver()) return; // the next session's loop gets the same events
            behind = news.events.length < 500 ? 0 : behind + news.events.length;
            if (news.oldest_index > after || behind > 4000) { // this page was not looked at for long
                after = 0;
                behind = 0;
                continue;
            }
            after = news.last_index;
            if (news.events.length === 0) continue;
            state.set({ events: [...state.events, ...news.events].slice(-1000) });
            const names = new Set(news.events.map((event) => event.vm).filter(Boolean));
            const lost = new Set(news.events.filter((event) => !event.vm || event.kind === 'vm.renamed').map((event) => event.vm_id)); // their names
            const renamed = new Set(news.events.map((event) => event.kind === 'network.changed' && event.arguments?.previous).filter(Boolean));
            await readSome([...names, ...[...state.vms.values()].filter((vm) => lost.has(vm.id) || vm.spec.nics.some((nic) => renamed.has(nic.network))).map((vm) => vm.name)]);
            await pause(PAUSE_MS);
        } catch (error) {
            if (isOver()) return;
            if (error.name === 'AbortError') continue;
            tellAway(error);
            after = 0;
            await pause(AGAIN_MS);
        }
    }
}

// Other requests may wait long for the leader. The host answers this one itself, so a delay means that it is unreachable.
async function followPulse(isOver) {
    for (await pause(PULSE_MS); !isOver(); await pause(PULSE_MS)) {
        const asked = performance.now();
        if (document.hidden || asked - heard < SILENT_MS) continue;
        await ask('GET', 'session', undefined, { patienceMs: ANSWER_MS }).catch(() => {});
        if (heard < asked && !state.silent && !isOver()) state.set({ silent: true });
    }
}

// Until somebody else is logged in, or nobody.
export function follow() {
    const me = state.me;
    const isOver = () => state.me !== me || state.ended;
    followEvents(isOver);
    followFigures(isOver);
    followPulse(isOver);
}

// The task once it has finished. The cluster runs it, whatever becomes of this page.
export async function taskResult(id) {
    for (;; await pause(500)) {
        const task = await ask('GET', `tasks/${id}`).catch((error) => { if (error.code !== 'away') throw error; });
        if (task?.ended_unix_ms) return task;
    }
}

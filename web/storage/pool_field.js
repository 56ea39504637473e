// SPDX-License-Identifier: Apache-2.0
// The choice of a pool in a form, and the dialog that moves disks to one.
import { ask, isLimited } from '../api.js';
import { bytes, html, order, question, quoted, useRead } from '../components.js';

export const KINDS = { replicated: 'Replicated', ceph: 'Ceph', nfs: 'NFS' };

// A leader of an older release has none.
export const readPools = () => (isLimited() ? Promise.resolve([]) : ask('GET', 'pools').then(({ pools }) => pools, (error) => {
    if (error.status === 404) return [];
    throw error;
}));
export const usePools = () => useRead(readPools, [])[0] ?? [];
export const poolOfDisk = (vm, name) => vm.disk_pools?.find(({ disk }) => disk === name)?.pool;
export const poolOption = (pool) => (pool ? ` --pool ${pool}` : '');

const UNUSABLE = { empty: ', no devices', unavailable: ', unavailable' };
const optionOf = (pool) => html`<option value=${pool.name}>${pool.name} (${KINDS[pool.kind]}${pool.size_bytes > 0 && `, ${bytes(Math.max(0, pool.size_bytes - pool.used_bytes))} free${pool.kind === 'replicated' ? ' for all replicas' : ''}`}${UNUSABLE[pool.state]}${pool.nfs && '; no DR or default snapshots'})</option>`;

// It is left out while there is only one pool. `unset` names the empty choice.
export function PoolField({ value = undefined, unset = '', disabled = false, onChange = undefined }) {
    const pools = usePools();
    return pools.length > 1 && html`<div class="field"><label for="pool">Pool</label><select id="pool" name="pool" value=${value} disabled=${disabled} onInput=${onChange} onChange=${onChange}>
        <option value="">${unset || `Default (${pools.find((pool) => pool.default).name})`}</option>${pools.map(optionOf)}</select></div>`;
}

function Decrypt() {
    const [answer] = useRead(() => ask('GET', 'storage'), []);
    return answer?.storage.some((host) => [host, ...host.pools].some((part) => part.encrypted)) && html`<label class="tick"><input type="checkbox" name="decrypt"/>
        <span>Allow an unencrypted pool<small>Data from encrypted storage is then stored without encryption. Drover does not encrypt Ceph or NFS.</small></span></label>`;
}

// `sources`: [{title, kind, name, path}], where `kind` is "disks" or "vms", and `path` names a path disk of that VM.
function askMove(title, sources, pools, read) {
    const sourceOf = (form) => sources[Number(form.get('source') ?? 0)];
    question({
        title, does: 'Start move', text: 'A VM keeps running; a container must be stopped. The old disk stays in the recycle bin for up to a week, under the same name.',
        cmd: (form) => {
            const { kind, name, path } = sourceOf(form);
            return `drover disk move ${name}${poolOption(form.get('pool'))}${path ? ` --path ${quoted(path)}` : kind === 'vms' ? ' --all' : ''}${form.get('leave') ? ' --leave-snapshots' : ''}${form.get('decrypt') ? ' --decrypt' : ''}`;
        },
        fields: () => html`${sources.length > 1 && html`<div class="field"><label for="source">Disk</label><select id="source" name="source">${sources.map((source, at) => html`<option value=${at}>${source.title}</option>`)}</select></div>`}
            <div class="field"><label for="pool">To pool</label><select id="pool" name="pool">${pools.map(optionOf)}</select></div>
            <label class="tick"><input type="checkbox" name="leave"/><span>Leave snapshots behind<small>Snapshots cannot move. If there are any, they are deleted with the old disk.</small></span></label><${Decrypt}/>`,
        run: async (form) => {
            const { kind, name, path } = sourceOf(form), pool = form.get('pool');
            const done = await order('POST', `${kind}/${name}/move-pool`, { pool, path, leave_snapshots: form.has('leave'), decrypt: form.has('decrypt') }, `The move to ${pool} has started. Follow or cancel it under Tasks.`);
            read();
            return done;
        },
    });
}

export const askMoveDisk = (disk, read, pools) => askMove(`Move ${disk.name} to another pool`, [{ kind: 'disks', name: disk.name }], pools.filter((pool) => pool.name !== disk.pool), read);

export function MoveDisks({ vm: { name, spec, disk_pools: placed = [] } }) {
    const pools = usePools();
    const each = pools.length > 1 ? spec.disks.filter(({ disk }) => disk).map(({ disk }) => ({ title: `${disk} (in ${placed.find((one) => one.disk === disk)?.pool})`, kind: 'disks', name: disk })) : [];
    const own = each.length > 0 ? [{ title: 'All disks', kind: 'vms', name }, ...(spec.disks.filter((disk) => !disk.cdrom).length > 1 ? each : [])] : [];
    const sources = [...own, ...spec.disks.filter((disk) => !disk.disk && !disk.cdrom).map(({ path }) => ({ title: path, kind: 'vms', name, path }))];
    const targets = pools.filter((pool) => sources.some(({ path }) => path) || !placed.length || placed.some((one) => one.pool !== pool.name));
    return pools.length > 0 && sources.length > 0 && html`<button class="btn quiet" data-cmd=${`drover disk move ${name} --pool POOL`}
        onClick=${() => askMove(`Move disks of ${name} to a pool`, sources, targets, () => {})}>Move to pool…</button>`;
}

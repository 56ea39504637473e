// SPDX-License-Identifier: Apache-2.0
// What was deleted, until it is gone for good.
import { may, now, state } from '../api.js';
import { bytes, duration, html, order, question, say, when } from '../components.js';
import { poolOption } from './pool_field.js';

const KINDS = { vm: 'VM', disk: 'disk', image: 'image' };

// The pools of the items; null if there is none but the built-in one.
function poolsOf(bin) {
    const pools = [...new Set(bin.flatMap((item) => item.pools ?? []))];
    return pools.some((pool) => pool !== 'main') ? pools : null;
}

// Its own name may have been taken meanwhile: the cluster says so, and the question stays.
const askBack = (item, pools, read) => question({
    title: `Restore ${item.name}?`, does: 'Restore', text: item.kind === 'vm' ? 'The VM is restored in the stopped state.' : '',
    cmd: (form) => `drover ${item.kind} undelete ${item.name}${poolOption(pools && item.kind === 'disk' && item.pools[0])}${form.get('as') && form.get('as') !== item.name ? ` --as ${form.get('as')}` : ''}`,
    fields: () => html`<div class="field"><label for="as">Name</label><input id="as" name="as" value=${item.name} required autocomplete="off" spellcheck="false"/>
        <small>${item.kind === 'vm' && state.vms.has(item.name) ? `A VM named ${item.name} exists: choose another name` : 'Choose another name if this one is in use'}</small></div>`,
    run: async (form) => {
        const done = await order('POST', `bin/${item.id}/undelete`, { name: form.get('as').trim() }, `${form.get('as')} was restored.`);
        read();
        return done;
    },
});

async function empty(bin, pool) {
    if (!pool) return order('DELETE', 'bin', undefined, 'The recycle bin was emptied.');
    for (const item of bin.filter(({ pools }) => pools.includes(pool))) {
        if (!await order('DELETE', `bin/${item.id}`)) return false;
    }
    say(`The items from pool ${pool} were deleted.`);
    return true;
}

const askEmpty = (bin, pools, read) => question({
    title: 'Empty the recycle bin?', text: `${pools ? 'The' : 'All'} items are deleted permanently. Only backups can restore them.`, harm: true, does: 'Delete permanently',
    cmd: (form) => `drover recycle-bin empty${poolOption(form.get('pool'))}`,
    fields: () => pools && html`<div class="field"><label for="pool">Items</label><select id="pool" name="pool"><option value="">All items</option>
        ${pools.map((pool) => html`<option value=${pool}>Items with a disk in ${pool}</option>`)}</select><small>A VM also loses its disks in other pools</small></div>`,
    run: (form) => empty(bin, form.get('pool')).finally(read),
});

export function Bin({ bin, read }) {
    const pools = poolsOf(bin);
    return html`<section class="card"><header><h2>Recycle bin</h2>${may('admin') && bin.length > 0 && html`<button class="btn quiet" data-cmd="drover recycle-bin empty" onClick=${() => askEmpty(bin, pools, read)}>Empty recycle bin…</button>`}</header>
        ${bin.length === 0 ? html`<p class="muted">Empty. Deleted items are kept here for a week.</p>` : html`<div class="scroll"><table class="folds">
        <thead><tr><th>Item</th><th>Deleted</th><th>Expires in</th><th class="num">Size</th><th class="wide">User</th><th><span class="sr">Actions</span></th></tr></thead><tbody>${[...bin].reverse().map((item) => html`<tr key=${item.id}>
            <td>${KINDS[item.kind]} <b>${item.name}</b>${pools && item.pools.length > 0 && html` <span class="muted">in ${item.pools.join(', ')}</span>`}</td><td class="muted">${when(item.deleted_unix_ms)}</td><td>${item.held ? 'Never (cluster restore)' : duration(Math.max(0, item.goes_unix_ms - now()))}</td>
            <td class="num">${item.used_bytes > 0 && bytes(item.used_bytes)}</td><td class="wide muted">${item.by}</td>
            <td class="same">${may('operator') && html`<button class="btn quiet" data-cmd=${`drover ${item.kind} undelete ${item.name}`} onClick=${() => askBack(item, pools, read)}>Restore…</button>`}</td></tr>`)}</tbody></table></div>`}
        ${bin.some((item) => item.kind === 'disk' && !item.by) && html`<p class="small muted">A move to another pool leaves the old disk here, without a user. The moved disk is not affected.</p>`}</section>`;
}

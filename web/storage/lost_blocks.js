// SPDX-License-Identifier: Apache-2.0
// The lost blocks of a disk, and the administrator's decisions about them.
import { capital, html, order, plain, question } from '../components.js';

const SHOWN = 3;

export const keptHosts = (disk) => disk.copies.filter((copy) => copy.kept).map((copy) => copy.host);

export function LostBlocks({ disk }) {
    const ranges = (disk.lost_blocks ?? []).slice(0, SHOWN);
    return html`${ranges.map((range, at) => html`<div><small>${range.bytes} bytes at offset ${range.offset}${range.snapshot && ` of snapshot ${range.snapshot}`}.${
        range.advice !== ranges[at + 1]?.advice && ` ${capital(plain(range.advice))}.`}</small></div>`)}
        ${disk.lost_range_count > SHOWN && html`<div><small>And ${disk.lost_range_count - SHOWN} more.</small></div>`}`;
}

export const askRecoverBlocks = (disk, read) => question({
    title: `Replace the lost blocks of ${disk.name}?`, harm: true, does: 'Replace blocks',
    text: 'The blocks then read without an error, also in snapshots. The data of a kept replica may be older than the lost data. Check the guest’s file systems afterwards.',
    cmd: (form) => `drover disk recover-blocks ${disk.name} ${form.get('host') ? `--from ${form.get('host')}` : '--zeros'}`,
    fields: () => html`<div class="field"><label for="host">Source</label><select id="host" name="host">
        ${keptHosts(disk).map((host) => html`<option value=${host}>Kept replica on ${host}</option>`)}<option value="">Zeros</option></select></div>`,
    run: async (form) => {
        const host = form.get('host');
        const done = await order('POST', `disks/${disk.name}/recover-blocks`, host ? { host } : { zeros: true }, `The lost blocks of ${disk.name} are being replaced.`);
        read();
        return done;
    },
});

export const askRelease = (disk, read) => question({
    title: `Release a kept replica of ${disk.name}?`, harm: true, does: 'Release replica',
    text: 'The replica is overwritten or removed, although it may hold the only good version of a block.',
    cmd: (form) => `drover disk release-replica ${disk.name} ${form.get('host')}`,
    fields: () => html`<div class="field"><label for="host">Host</label><select id="host" name="host">${keptHosts(disk).map((host) => html`<option>${host}</option>`)}</select></div>`,
    run: async (form) => {
        const done = await order('POST', `disks/${disk.name}/release-replica`, { host: form.get('host') }, `The replica on ${form.get('host')} was released.`);
        read();
        return done;
    },
});

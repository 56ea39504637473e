// SPDX-License-Identifier: Apache-2.0
// What is seldom done with a disk of the cluster's, and its copies.
import { useState } from '../vendor/hooks.js';
import { may, state } from '../api.js';
import { Menu, html, order, question, size, statusOfReplica } from '../components.js';
import { askRecoverBlocks, askRelease, keptHosts } from './lost_blocks.js';
import { askMoveDisk } from './pool_field.js';
import { isShared } from './replicas.js';
import { SizeField, readSize } from '../sizes.js';

const others = (disk) => state.nodes.filter((node) => !node.witness && node.state === 'up' && !disk.copies.some((copy) => copy.host === node.name));

// "+10 GiB" adds to the disk's size.
function readNewSize(disk, typed) {
    const given = readSize(typed.replace(/^\s*\+/, ''), 'G');
    if (given.wrong || !typed.includes('+')) return given;
    const mib = Math.ceil((readSize(disk.size, 'B').bytes + given.bytes) / 1024 ** 2);
    return mib % 1024 === 0 ? readSize(String(mib / 1024), 'G') : readSize(String(mib), 'M');
}

function Larger({ disk }) {
    const [typed, setTyped] = useState('');
    return html`<${SizeField} id="size" title="New size" typed=${typed} hint="The total, or an increase such as +10 GiB" read=${(text) => readNewSize(disk, text)} onType=${setTyped}/>`;
}
export const askResize = (disk, read) => question({
    title: `Resize ${disk.name}`, does: 'Resize disk', text: `The current size is ${size(disk.size)}. A disk cannot shrink. Extend the file system in the guest afterwards.`,
    cmd: (form) => `drover disk resize ${disk.name} ${readNewSize(disk, form.get('size') ?? '').text ?? 'SIZE'}`,
    fields: () => html`<${Larger} disk=${disk}/>`,
    run: async (form) => {
        const { text } = readNewSize(disk, form.get('size'));
        const done = await order('POST', `disks/${disk.name}/grow`, { size: text }, `${disk.name} was resized to ${size(text)}.`);
        read();
        return done;
    },
});

const askMoveCopy = (disk, read) => question({
    title: `Move a replica of ${disk.name}`, does: 'Move replica',
    text: `${disk.make_before_break ? 'The new replica is synchronized first.' : 'The disk is not redundant until the new replica is in sync.'} The VM keeps running.`,
    cmd: (form) => `drover disk move ${disk.name} --from ${form.get('from')} --to ${form.get('to')}`,
    fields: () => html`<div class="pair"><div class="field"><label for="from">From</label><select id="from" name="from">${disk.copies.map((copy) => html`<option>${copy.host}</option>`)}</select></div>
        <div class="field"><label for="to">To</label><select id="to" name="to">${others(disk).map((node) => html`<option>${node.name}</option>`)}</select></div></div>`,
    run: async (form) => { const done = await order('POST', `disks/${disk.name}/move`, { from: form.get('from'), to: form.get('to') }, `A replica of ${disk.name} is moving to ${form.get('to')}.`); read(); return done; },
});

const askCopies = (disk, read) => {
    const wanted = disk.copies_wanted > 1 ? 1 : 2;
    question({
        title: wanted === 1 ? `Reduce ${disk.name} to one replica?` : `Add a second replica of ${disk.name}?`, harm: wanted === 1, does: wanted === 1 ? 'Remove replica' : 'Add replica', cmd: `drover disk replicas ${disk.name} ${wanted}`,
        text: wanted === 1 ? 'If its host is lost, the disk can only be restored from a backup.' : 'If one host is lost, the VM can run from the other replica.',
        run: async () => { const done = await order('POST', `disks/${disk.name}/copies`, { copies: wanted }, wanted === 1 ? `${disk.name} keeps one replica.` : `${disk.name} gets a second replica.`); read(); return done; },
    });
};

const askCache = (disk, read) => {
    const enables = disk.cache !== 'writeback';
    const cache = enables ? 'writeback' : 'writethrough';
    const verb = enables ? 'Enable' : 'Disable';
    question({
        title: `${verb} the write cache of ${disk.name}?`, does: `${verb} cache`, cmd: `drover disk set ${disk.name} --cache ${cache}`,
        text: enables ? 'Writes become faster on drives without power-loss protection. A host failure loses the writes that the guest has not flushed. The VM keeps running.'
            : 'Each write then waits until it is durable on all replicas. The VM keeps running.',
        run: async () => { const done = await order('POST', `disks/${disk.name}/set`, { cache }, `The cache mode of ${disk.name} is ${cache}.`); read(); return done; },
    });
};

const compare = async (disk, read) => { await order('POST', `disks/${disk.name}/verify`, {}, `Verification of ${disk.name} started.`); read(); };

const askUse = (disk, read) => question({
    title: `Choose the authoritative replica of ${disk.name}`, harm: true, does: 'Use this replica', text: 'Use this only if the host with the newest replica is permanently lost. Data that exists only on other replicas is discarded.',
    cmd: (form) => `drover disk choose-replica ${disk.name} --copy-of ${form.get('host')}`,
    fields: () => html`<div class="field"><label for="host">Replica</label><select id="host" name="host">${disk.copies.map((copy) => html`<option value=${copy.host}>${copy.host}: ${statusOfReplica(copy)}</option>`)}</select></div>`,
    run: async (form) => { const done = await order('POST', `disks/${disk.name}/use`, { host: form.get('host') }, `The replica on ${form.get('host')} is now authoritative.`); read(); return done; },
});

const ACTIONS = [
    { title: 'Move to pool…', verb: 'move', fits: (disk, pools) => pools.length > 1 && disk.state !== 'lost' && !disk.task, run: askMoveDisk },
    { title: 'Verify replicas', verb: 'verify', fits: (disk) => disk.copies.length > 1, run: compare },
    { title: 'Move replica…', verb: 'move', fits: (disk) => !isShared(disk) && others(disk).length > 0 && disk.state !== 'lost', run: askMoveCopy },
    { title: 'Change replica count…', verb: 'replicas', fits: (disk) => !isShared(disk) && disk.state !== 'lost', run: askCopies },
    { title: 'Enable write cache…', verb: 'set', fits: (disk) => disk.cache_possible && disk.cache !== 'writeback', run: askCache },
    { title: 'Disable write cache…', verb: 'set', fits: (disk) => disk.cache === 'writeback', run: askCache },
    { title: 'Choose replica…', verb: 'choose-replica', fits: (disk) => may('admin') && !isShared(disk) && ['failed', 'lost'].includes(disk.state), run: askUse },
    { title: 'Recover lost blocks…', verb: 'recover-blocks', fits: (disk) => may('admin') && disk.lost_range_count > 0, run: askRecoverBlocks },
    { title: 'Release kept replica…', verb: 'release-replica', fits: (disk) => may('admin') && keptHosts(disk).length > 0, run: askRelease },
];

export function DiskMenu({ disk, pools, read }) {
    const fitting = may('operator') ? ACTIONS.filter((action) => action.fits(disk, pools)) : [];
    return html`<${Menu} label=${`More for ${disk.name}`} groups=${[fitting.map((action) => ({ title: action.title, cmd: `drover disk ${action.verb} ${disk.name}`, run: () => action.run(disk, read, pools) }))]}/>`;
}

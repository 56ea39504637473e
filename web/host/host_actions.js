// SPDX-License-Identifier: Apache-2.0
// What can be done with one host: maintenance mode, reboot, manual fencing and removal.
import { useEffect } from '../vendor/hooks.js';
import { ask, may, state } from '../api.js';
import {Note, capital, count, html, order, question, refuses, say, staying, useAnswer} from '../components.js';

// Why the host must stay on, if it must. Of an even number of voters, the one that shuts down gives up its vote first.
export function quorumWarning({ name, vote }) {
    if (state.nodes.length === 1) return '';
    if (state.cluster.stale) return `Do not power off or reboot ${name} until quorum is restored.`;
    const voters = state.nodes.filter((node) => node.vote !== 'no'), away = state.nodes.filter((node) => node.name !== name && node.state !== 'up');
    if (vote === 'no' || voters.filter((node) => node.name !== name && node.state === 'up').length >= voters.length / 2) return '';
    return `Do not power off or reboot ${name} until ${away.length === 1 ? `${away[0].name} is` : 'more hosts are'} back: the cluster would lose quorum, and HA VMs would freeze.`;
}
const warned = (warning, text) => html`${warning && html`<b class="tint warn">${warning} </b>`}${text}`;

const containersOf = ({ vms }) => vms.filter((name) => state.vms.get(name)?.spec.container).length;
export const migratingOf = (node) => node.vms.length - containersOf(node);
export const containerNote = (node) => (containersOf(node) > 0 ? 'Containers are shut down, and restarted on other hosts, where they stay. ' : '');

const POWER_OFF_ENDS_HA = 'If you also power the host off, all VMs lose HA, wherever their replicas are: another failure would lose quorum.';
const LOSSES_SHOWN = 6;
const Migrations = ({ list = [] }) => list.length > 0 && html`<p><b>Planned:</b> ${list.slice(0, LOSSES_SHOWN).map(({ vm, to }) => `${vm} to ${to}`).join(', ')}${
    list.length > LOSSES_SHOWN && `, and ${list.length - LOSSES_SHOWN} more`}.</p>`;

function HaLosses({ preview, reboots }) {
    if (!preview || preview.stale) return html`<p class="muted">The effect on HA could not be checked.</p>`;
    const { ha_lost: lost, ha_lost_count: total, ha_inactive_count: inactive, blocked } = preview;
    const remarks = [inactive > 0 ? `HA is already inactive for ${count(inactive, 'VM')}.` : total === 0 && !reboots && 'No VM loses HA while the host stays powered on.',
        preview.power_off_ends_ha && POWER_OFF_ENDS_HA].filter(Boolean);
    return html`<${Migrations} list=${preview.migrations}/>${blocked.length > 0 && html`<${Note} kind="warn"><b>Cannot migrate to any other host:</b> ${blocked.join(', ')}.<//>`}
        ${total > 0 && html`<${Note} kind="warn"><b>${capital(count(total, 'VM'))} would lose HA ${reboots ? 'until the host is back' : 'during the maintenance'}.</b>
            ${lost.slice(0, LOSSES_SHOWN).map(({ vm, why }) => html`<br/>${reboots ? vm : `${vm}: ${why}.`}`)}${total > LOSSES_SHOWN && html`<br/>And ${total - LOSSES_SHOWN} more.`}<//>`}
        ${remarks.length > 0 && html`<p>${remarks.join(' ')}</p>`}`;
}

const previewOf = ({ name }) => ask('GET', `nodes/${name}/drain-preview`).catch(() => null); // an older leader has none

export async function askDrain(node) {
    const stays = staying();
    const preview = await previewOf(node);
    if (!stays()) return;
    const helped = preview?.ha_lost.filter((one) => one.replica_move_helps).length ?? 0;
    const gain = helped > 0 ? `This restores HA for ${preview.ha_lost_count > preview.ha_lost.length ? 'at least ' : ''}${count(helped, 'VM')}.` : 'For long maintenance.';
    question({
        title: `Put ${node.name} into maintenance mode?`, does: `Put ${node.name} into maintenance mode`, cmd: (form) => `drover node maintenance ${node.name}${form.get('replicas') ? ' --replicas' : ''}`,
        text: warned(quorumWarning(node), `${migratingOf(node) === 0 ? '' : `Live migration moves ${count(migratingOf(node), 'VM')} to other hosts and back afterwards. `}${containerNote(node)}The host runs no new VMs until you exit maintenance mode.`),
        fields: () => html`<${HaLosses} preview=${preview}/>
            ${preview?.replicas_movable !== false && html`<label class="tick"><input type="checkbox" name="replicas"/><span>Also move its replicas away<small>${gain} All disks stay redundant, even if you power the host off.</small></span></label>`}`,
        run: (form) => order('POST', `nodes/${node.name}/drain`, form.get('replicas') ? { replicas: true } : undefined, `Maintenance mode was requested for ${node.name}.`),
    });
}

const askMoveReplicas = ({ name }) => question({
    title: `Move the replicas of ${name} to other hosts?`, does: 'Move replicas', cmd: `drover node maintenance ${name} --replicas`,
    text: `A VM cannot fail over to its replica on ${name} during the maintenance. The VMs keep running while their data is copied.`,
    run: () => order('POST', `nodes/${name}/drain`, { replicas: true }, `The replicas of ${name} are being moved.`),
});

function usePreview(node) {
    const [preview, take] = useAnswer();
    useEffect(() => { take(previewOf(node)); }, [node.name, node.vms.length === 0, state.cluster.ha.on]);
    return preview;
}

// Of a host that is in maintenance mode.
export function MaintenanceRisks({ node }) {
    const { stale = true, ha_lost_count: lost = 0, power_off_ends_ha: endsHa = false } = usePreview(node) ?? {};
    return !stale && (lost > 0 || endsHa) && html`<p><b>${lost > 0 && `${count(lost, 'VM has', 'VMs have')} no HA during the maintenance. `}${endsHa && POWER_OFF_ENDS_HA}</b></p>`;
}

function MoveReplicas({ node }) {
    const preview = usePreview(node);
    return preview?.replicas_movable && html`<button class="btn" data-cmd=${`drover node maintenance ${node.name} --replicas`} onClick=${() => askMoveReplicas(node)}>Move replicas away…</button>`;
}

const confirmReboot = (node, preview) => question({
    rests: true, title: `Reboot ${node.name}?`, harm: true, does: `Reboot ${node.name}`,
    text: warned(quorumWarning(node), node.vms.length === 0 ? 'The host runs no VMs.' : `${containerNote(node)}${migratingOf(node) === 0 ? ''
        : `${capital(count(migratingOf(node), 'VM'))} ${migratingOf(node) === 1 ? 'migrates' : 'migrate'} to other hosts first. VMs that cannot migrate are shut down and restarted.`}`),
    cmd: (form) => `drover node reboot ${node.name}${form.get('off') ? ' --off' : ''}${form.get('lose') ? ' --lose-majority' : ''}`,
    fields: () => html`<${HaLosses} preview=${preview} reboots/>
        <label class="tick"><input type="checkbox" name="off"/><span>Power off instead of rebooting<small>The host must be powered on manually.</small></span></label>
        ${quorumWarning(node) && html`<label class="tick"><input type="checkbox" name="lose" required/><span>Proceed although quorum is lost</span></label>`}`,
    run: (form) => order('POST', `nodes/${node.name}/reboot`, { off: Boolean(form.get('off')), ...(form.get('lose') && { lose_majority: true }) }, form.get('off') ? `${node.name} powers off after it is drained.` : `${node.name} reboots after it is drained.`),
});

async function askReboot(node) {
    const stays = staying();
    const preview = await previewOf(node);
    if (stays()) confirmReboot(node, preview);
}

const askOff = (node) => question({
    title: `Confirm that ${node.name} is powered off`, harm: true, typed: node.name, does: `Fence ${node.name}`, cmd: `drover node fence ${node.name} --confirm-off`,
    text: warned(refuses(node) && `${node.name} refuses connections, so it is probably still on.`,
        'Verify that the host is off, or disconnect its power. Its VMs then restart on other hosts. If the host is still running, the resulting split brain corrupts their disks.'),
    run: () => order('POST', `nodes/${node.name}/fence`, { confirm_off: true, by: state.me.name }, `${node.name} is fenced.`),
});

const askOut = (node) => question({
    title: `Remove ${node.name} from the cluster?`, harm: true, typed: node.name, does: `Remove ${node.name}`, cmd: `drover cluster remove ${node.name}`,
    text: `Removal is permanent: the host can only join again as a new member. Its replicas are rebuilt on other hosts.${node.name === state.here ? ` You are connected to ${node.name}: use the web UI of another host afterwards.` : ''}`,
    run: async () => {
        const stays = staying();
        const done = await order('DELETE', `cluster/members/${node.name}`, undefined, `${node.name} was removed from the cluster.`);
        if (done?.named_by?.length)
            say(`${node.name} was removed, but remains in the host rules or USB devices of ${
                    done.named_by.join(', ')}. A VM that is pinned to it cannot start.`,
                false, true);
        if (done && stays()) location.hash = '#/hosts';
        return done;
    },
});

export function HostActions({ node }) {
    const { name, vms } = node, isInUse = vms.length > 0 && node.state !== 'dead';
    const mayNeedFencing = node.state === 'suspect' || (['off', 'dead'].includes(node.state) && vms.length > 0); // VMs without HA wait for it
    const undrain = () => order('POST', `nodes/${name}/undrain`, undefined, `${name} has left maintenance mode.`);
    return html`${!node.witness && html`
        ${mayNeedFencing && may('admin') && html`<button class="btn risky" data-cmd=${`drover node fence ${name} --confirm-off`} onClick=${() => askOff(node)}>Confirm powered off…</button>`}
        ${node.draining && node.state === 'up' && may('operator') && html`<${MoveReplicas} node=${node}/>`}
        ${node.draining ? html`<button class="btn primary" data-cmd=${`drover node maintenance ${name} --off`} onClick=${undrain}>${vms.length > 0 ? 'Cancel maintenance mode' : 'Exit maintenance mode'}</button>`
        : !['suspect', 'dead'].includes(node.state) && html`<button class="btn" data-cmd=${`drover node maintenance ${name}`} onClick=${() => askDrain(node)}>Enter maintenance mode…</button>`}
        ${may('admin') && node.state === 'up' && html`<button class="btn" data-cmd=${`drover node reboot ${name}`} onClick=${() => askReboot(node)}>Reboot…</button>`}`}
        ${may('admin') && html`<button class="btn risky" disabled=${isInUse} title=${isInUse ? 'Enter maintenance mode first' : undefined} data-cmd=${`drover cluster remove ${name}`} onClick=${() => askOut(node)}>Remove from cluster…</button>`}`;
}

// SPDX-License-Identifier: Apache-2.0
// The list of hosts, adding one, and the shutdown of the whole cluster.
import { may, state } from '../api.js';
import { Card, Cmd, Head, Icon, Note, areAllLeaving, capital, count, html, order, question, useCluster } from '../components.js';
import { HostTable, countRunning, silence, stillRun, useStorage } from '../cluster/overview.js';
import { Later } from '../lazy.js';
import { HostComparison } from '../monitor/host_comparison.js';
import { Upses } from './ups.js';

// As docs/tutorial/first-cluster.md has it.
const COPY = 'scp -r /srv/drover root@NEW:/srv/';
const INSTALL = `echo "deb [signed-by=/srv/drover/drover.gpg] file:/srv/drover $(. /etc/os-release; echo $VERSION_CODENAME) main" \\
  > /etc/apt/sources.list.d/drover.list
apt update && apt install drover-host`;

function addHost() {
    const address = state.nodes.find(({ name }) => name === state.here).address.replace(/:\d+$|[[\]]/g, '');
    question({
        title: 'Add a host', does: 'Create join command',
        text: html`On an empty server, boot the <a href="manual/install.html#install-from-the-iso" target="_blank">installer ISO</a>, which replaces steps 1 and 2. Otherwise the new host must run Debian 12 or 13.`,
        fields: () => html`<div class="field"><span class="label">1. Copy the Drover package directory from an existing host to the new one</span><${Cmd} text=${COPY}/>
                <small>If the packages come from a web server, use the source line and key from <code>/etc/apt/sources.list.d/drover.list</code> on ${state.here}</small></div>
            <div class="field"><span class="label">2. Install the packages on the new host, as root</span><${Cmd} text=${INSTALL}/></div>
            <div class="field"><span class="label">3. Check the new host’s hardware and its network path</span><${Cmd} text=${`drover node check --with ${address}`}/></div>
            <div class="field"><span class="label">4. Run the join command on the new host</span><small>The command is valid once, for one hour</small></div>
            <div class="field"><span class="label">5. Add storage to the new host, on the Storage page</span><small>Until then it cannot hold replicas, or run VMs that have replicated disks. Ceph and NFS pools need no devices</small></div>`,
        run: async () => {
            const made = await order('POST', 'cluster/tokens', {});
            if (!made) return false;
            question({
                title: 'Run this command on the new host', does: 'Done', once: true, cmd: `drover cluster join ${made.token} --bridge`,
                text: 'The host joins the cluster, creates a VM bridge on its NIC, and appears in the host list. Then add its storage on the Storage page.', run: () => true,
            });
            return false;
        },
    });
}

// Before a power cut: VMs that are only stopped would stay so afterwards.
async function allVms(vms, done) {
    const limits = vms === 'stop' ? await order('GET', 'shutdown') : {};
    return limits && order('POST', 'cluster/shutdown', limits.tasks ? { vms, stop_s: limits.stop_s } : { vms }, done);
}
const askAllOff = (running) => question({
    title: 'Shut down all VMs?', harm: true, does: 'Start cluster shutdown', cmd: 'drover cluster shutdown',
    text: `${capital(count(running, 'VM'))} ${running === 1 ? 'is' : 'are'} running. Guests that do not shut down in time are powered off. No VM starts or migrates afterwards, so you can power off the hosts. The VMs start automatically when the hosts are powered on again.`,
    run: () => allVms('stop', 'Cluster shutdown started.'),
});
const askAllKilled = () => question({
    title: 'Power off the remaining VMs?', harm: true, does: 'Power off now', text: 'This is a hard power-off. Data not yet written to disk is lost.',
    run: () => allVms('kill', 'The remaining VMs were powered off.'),
});

export function AllOff() {
    if (!areAllLeaving() || state.cluster.incidents?.some(({ kind }) => kind === 'power_failure')) return null;
    const running = countRunning();
    return html`<${Note} kind="warn"><b>${running === 0 ? 'All VMs have stopped: you can power off the hosts in any order.' : `All VMs are being shut down: ${stillRun(running)}. Do not power off the hosts yet.`}</b>
        ${' '}They start automatically when the hosts are powered on again. <button class="btn" data-cmd="drover cluster shutdown --undo" onClick=${() => allVms('keep', 'The VMs are starting.')}>Cancel cluster shutdown</button>${running > 0 && html`
        ${' '}<button class="btn risky" onClick=${askAllKilled}>Power off remaining VMs…</button>`}<//>`;
}

export function Hosts() {
    const { nodes } = useCluster();
    const running = countRunning();
    const isOff = areAllLeaving();
    const storage = useStorage();
    const drained = nodes.filter((node) => node.draining).map((node) => node.name);
    const online = state.cluster.stale ? 'Quorum lost' : `${nodes.filter((node) => node.state === 'up').length} of ${nodes.length} online`;
    return html`<${Head} title="Hosts" note=${`${online}${drained.length > 0 ? `, in maintenance: ${drained.join(', ')}` : ''}`}>
            <a class="btn" href="#/print">Cluster report</a>${may('admin') && html`<button class="btn primary" data-cmd="drover cluster token" onClick=${addHost}><${Icon} name="plus"/>Add host…</button>`}<//>
        ${nodes.filter(silence).map((node) => html`<${Note} key=${node.name} kind="bad"><a href=${`#/hosts/${node.name}`}>${node.name}</a>: ${silence(node)}<//>`)}<${AllOff}/>
        <div class="card"><${HostTable} nodes=${nodes} storage=${storage} technical=${true}/></div><${HostComparison} nodes=${nodes}/>
        <div class="grid two"><div class="stack"><${Later} name="Links"/><${Later} name="PendingUpdates"/><${Upses}/></div><div class="stack"><${Later} name="Balance"/><${Later} name="Selftest"/>
            ${may('admin') && !isOff && running > 0 && html`<${Card} title="Cluster shutdown"><p class="muted">Shuts down all VMs before a planned power outage. They start automatically when the hosts are powered on again.</p>
                <div class="row"><button class="btn risky" data-cmd="drover cluster shutdown" onClick=${() => askAllOff(running)}>Shut down all VMs…</button></div><//>`}</div></div>`;
}

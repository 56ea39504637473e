// SPDX-License-Identifier: Apache-2.0
// A VM's configured limits in words.
import { count } from '../components.js';
import { rateText } from '../sizes.js';

const ofDevices = (devices, field, text) => devices.filter((device) => device[field])
    .map((device) => `${text(device[field])}${devices.length > 1 ? ` (${device.disk || device.path || device.mac})` : ''}`).join(', ');

// Empty if a host has that many CPUs, or if the user sees no host.
export function cpusWarning(cpus, nodes) {
    const most = Math.max(0, ...nodes.filter((node) => !node.witness).map((node) => node.cpus));
    return most > 0 && Number(cpus) > most ? `No host has more than ${count(most, 'CPU')}: more vCPUs slow the VM down` : '';
}

// By the title of the graph that each one limits. Empty: no limit.
export const limitsOf = ({ cpu_quota: quota = 0, disks = [], nics = [] }) => ({
    CPU: quota > 0 ? `${quota}% of one CPU` : '', IOPS: ofDevices(disks, 'iops', String),
    'Disk I/O': ofDevices(disks, 'bandwidth', rateText), Network: ofDevices(nics, 'bandwidth', rateText),
});

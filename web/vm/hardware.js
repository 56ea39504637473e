// SPDX-License-Identifier: Apache-2.0
// The Hardware tab of a VM: its devices, and every option that the cluster knows.
import { ask, isLimited, may } from '../api.js';
import { Disks, Nics, Usb, sizeRows } from './devices.js';
import { SetLimits } from './limits_form.js';
import { askOptions, defaultOf, mayEdit, textOf, titleOf } from './option_forms.js';
import { Card, Facts, Note, Reading, html, useRead } from '../components.js';

// An option that no group names is in OTHER.
const GROUPS = {
    Performance: /^(cpu_.*|huge_pages|mergeable|prealloc)$/,
    Container: /^(init|env|host_paths|devices)$/,
    Boot: /^(kernel|initrd|cmdline|firmware|vars|secure_boot.*|tpm.*)$/,
    Machine: /^(machine|uuid|smbios|hyperv|clock|screen|vsock_cid)$/,
    Availability: /^(ha|ha_.*|start_order|ready_port|stop_timeout|on_panic|watchdog|heartbeat)$/,
    Placement: /^(hosts|not_hosts|apart_from|together_with|no_balance|no_restart)$/,
    'Data protection': /^(no_backup|no_snapshots|no_standby|protected)$/,
    'Guest setup': /^(ssh_keys|user|user_data|dns.*|instance_id)$/,
};
const OTHER = 'Other';
const groupOf = ({ name }) => Object.keys(GROUPS).find((title) => GROUPS[title].test(name)) ?? OTHER;

// These have a form of their own, or cannot change.
const ELSEWHERE = {
    vm: ['name', 'container', 'memory', 'cpus', 'next_memory', 'next_cpus', 'usb'],
    disk: ['path', 'disk', 'size', 'image', 'copies', 'pool', 'cache', 'cdrom', 'answers', 'bus', 'no_backup', 'boot', 'next_boot'],
    nic: ['network', 'bridge', 'vlan', 'boot', 'next_boot'],
};
const OF_FILES = ['format', 'key_file'];
const IN_COLUMNS = ['mount', 'ip', 'ip6'];

// The API leaves these out, which does not mean that they are unset.
const isWithheld = (name, vm) => (['user_data', 'env'].includes(name) ? !may('operator', vm) : ['apart_from', 'together_with'].includes(name) && isLimited());
const optionsOf = (tables, kind, vm) => (tables?.[kind] ?? [])
    .filter((option) => option[vm.spec.container ? 'container' : 'vm'] && !ELSEWHERE[kind].includes(option.name) && !isWithheld(option.name, vm));

// What the cluster has chosen for an option that is not set.
const CHOSEN = {
    cpu_model: ({ cpu_model: model }) => `Cluster default: ${model === 'host' ? 'the features that all hosts share' : model}`,
    machine: ({ machine }) => machine,
    watchdog: (vm) => (vm.hang_detection?.watchdog === 'off' ? 'Off' : 'On'),
    secure_boot_keys: ({ spec }) => (spec.secure_boot ? undefined : 'None'),
    hosts: () => 'All',
    ha_priority: () => 'Same as the start order',
};

function Value({ vm, option }) {
    const value = vm.spec[option.name], isSet = value && !(option.generated && value === 'default');
    const text = isSet || option.type === 'flag' ? textOf(option, value) : String(CHOSEN[option.name]?.(vm) ?? defaultOf(option));
    return html`<div class=${isSet ? '' : 'muted'} data-option=${option.name}>${text.split('\n').map((line) => html`<div>${line}</div>`)}</div>`;
}

// Other products have an option for this.
const FIXED = { Availability: [['Start at boot', html`<span class="muted">Automatic, if it was running</span>`]] };

function Group({ vm, title, options }) {
    const edit = options.some((option) => mayEdit(option, vm)) && html`<button class="btn quiet" aria-label=${`Edit… ${title}`} data-cmd=${`drover vm set ${vm.name}`}
        onClick=${() => askOptions(vm, `${title} settings of ${vm.name}`, options)}>Edit…</button>`;
    return options.length > 0 && html`<${Card} title=${title} actions=${html`${title === 'Performance' && html`<${SetLimits} vm=${vm} quiet/>`}${edit}`}><${Facts} rows=${[
        ...FIXED[title] ?? [], ...options.map((option) => [titleOf(option), html`<${Value} vm=${vm} option=${option}/>`])]}/><//>`;
}

const diskOf = (disk) => ({
    title: disk.disk || disk.path, cli: '--disk', selector: disk.disk || disk.path,
    list: 'disks', is: (other) => !other.cdrom && other.path === disk.path,
});
const nicOf = ({ mac }) => ({
    title: `NIC ${mac}`, cli: '--net', selector: `mac=${mac}`, note: 'For its network or VLAN, use “Network…”. With another MAC address, the guest sees a new NIC in place of this one.',
    list: 'nics', is: (other) => other.mac === mac,
});

// What each row of a table of devices gets: its options that are set, and the button that edits all. Limits come first.
function extrasOf(vm, all, deviceOf) {
    const options = [...all].sort((one, other) => other.live - one.live);
    return {
        summary: (values) => options.filter(({ name, generated }) => values[name] && !generated && !IN_COLUMNS.includes(name))
            .map((option) => html`<div class="wraps"><small>${titleOf(option)}: ${textOf(option, values[option.name])}</small></div>`),
        button: (values) => {
            const device = { ...deviceOf(values), values };
            return options.some((option) => mayEdit(option, vm)) && html`<button class="btn quiet" aria-label=${`Edit… ${device.title}`}
                onClick=${() => askOptions(vm, `Limits and options of ${device.title}`, options.filter(({ name }) => !values.disk || !OF_FILES.includes(name)), device)}>Edit…</button>`;
        },
    };
}

const LIMITS = { cpu: 'CPU', disk: 'disk', nic: 'NIC' };

export function Hardware({ vm }) {
    const { name, spec, pending_limits: pending = [] } = vm;
    const [tables] = useRead(() => ask('GET', 'vm-options'), []);
    const options = optionsOf(tables, 'vm', vm);
    const [first, ...groups] = [...Object.keys(GROUPS), OTHER].map((title) => html`<${Group} key=${title} vm=${vm} title=${title} options=${options.filter((option) => groupOf(option) === title)}/>`);
    return html`${pending.length > 0 && html`<${Note} kind="warn"><b>Pending restart:</b> the new ${pending.map((kind) => LIMITS[kind]).join(' and ')} limits apply once ${name} is rebooted or migrated.<//>`}
        <div class="grid"><div class="span2 stack"><${Disks} vm=${vm} extras=${extrasOf(vm, optionsOf(tables, 'disk', vm), diskOf)}/>
            <${Nics} vm=${vm} extras=${extrasOf(vm, optionsOf(tables, 'nic', vm), nicOf)}/>${!spec.container && html`<${Usb} vm=${vm}/>`}</div>
        <div class="stack first"><${Card} title="System" actions=${may('operator', vm) && html`<a class="btn quiet" href=${`#/vms/${name}/settings`} data-cmd=${`drover vm set ${name}`}>Edit settings</a>`}>
            <${Facts} rows=${sizeRows(vm)}/><//>${tables === undefined ? html`<${Reading} title="Settings"/>` : first}</div>${groups}</div>`;
}

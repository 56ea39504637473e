// SPDX-License-Identifier: Apache-2.0
// Shows and edits options of a VM, disk or NIC, as GET /vm-options describes them. An option needs no entry here.
import { may, state } from '../api.js';
import { changeWithStart } from './devices.js';
import { capital, count, html, question, quoted, say, sentence, size } from '../components.js';
import { rateText, rateWord, readRate, readSize } from '../sizes.js';

const TITLES = {
    any_mac: 'Allow other MAC addresses', apart_from: 'Anti-affinity', bandwidth: 'Bandwidth limit', cmdline: 'Kernel arguments', cpu_quota: 'CPU limit', cpu_weight: 'CPU weight (shares)', description: 'Notes',
    devices: 'Host devices', direct: 'Direct I/O', dns: 'DNS servers', dns_search: 'Search domains', env: 'Environment', gateway6: 'IPv6 gateway', ha: 'High availability',
    host_paths: 'Host directories', hosts: 'Allowed hosts', hyperv: 'Hyper-V timers', iops: 'IOPS limit', ip: 'IPv4 address', ip6: 'IPv6 address', mac: 'MAC address',
    machine: 'Machine version', mergeable: 'Page sharing', mount: 'Mount point', no_backup: 'Skip nightly backups', no_balance: 'Skip load balancing', no_restart: 'Never migrate',
    no_snapshots: 'Skip automatic snapshots', no_standby: 'Skip DR replication', not_hosts: 'Excluded hosts', place: 'PCI address', prealloc: 'Preallocation', protected: 'Deletion protection',
    readonly: 'Read-only', sector: 'Sector size', secure_boot: 'Secure Boot', secure_boot_keys: 'Secure Boot keys', stop_timeout: 'Shutdown timeout', together_with: 'Affinity', vars: 'UEFI variables',
};
// These replace help that is written for the API.
export const HINTS = {
    bandwidth: 'Such as 10 MiB/s or 100 Mbit/s; 10M means 10 MiB/s. Default: no limit',
    cpu_quota: 'In percent of one host CPU, or in CPUs, such as 50% or 1.5 CPUs. Default: no limit',
    cpu_weight: 'CPU shares, 1 to 10000: on a busy host, a VM with 200 gets twice the CPU time of one with 100. Default: 100',
    iops: 'Requests per second. Default: no limit',
    stop_timeout: 'How long a shutdown may take before the VM is powered off, such as 90 s or 5 min, up to one day. If the guest never receives the request, the VM is powered off after a minute. Default: 10 min',
    on_panic: 'After a guest kernel panic, “stop” powers the VM off and starts it again, “reset” reboots it at once, “pause” keeps its memory for analysis, and “ignore” only logs an event. Default: stop',
    start_order: '1 to 1000: when several VMs start together, the lowest number starts first. The next ones wait up to five minutes for its ready port or guest agent. Default: after all others',
    ha_priority: '1 to 1000: if a failover or maintenance lacks capacity for all VMs, the lowest numbers get it. The start order decides which VM starts first, and is the default',
    watchdog: 'Resets a guest that has armed it and then hangs, at most three times an hour. “default” is on, except for Windows and machine versions below 4',
};
const ACRONYMS = /\b(acpi|cid|cpu|ha|id|mtu|smbios|ssh|tpm|uuid|vlan|wwn)\b/g;
const SOMETIMES_LIVE = ['ha', 'mac'];
const UNITS = { cpu_quota: '% of one CPU', heartbeat: ' s', stop_timeout: ' s' };

export const titleOf = ({ name }) => TITLES[name] ?? capital(name.replaceAll('_', ' ').replace(ACRONYMS, (word) => word.toUpperCase()));
export const mayEdit = (option, vm) => may(option.role, option.by_permission && vm);
const withUnit = ({ name }, text) => (/^\d/.test(text) ? `${text}${UNITS[name] ?? ''}` : text);
export const defaultOf = (option) => (option.syntax?.split('|').includes(option.default) ? option.default : capital(withUnit(option, option.default ?? 'none')));
const hasLines = (option) => option.separator === '\n' || option.cli_file || option.name === 'description';

// Of a flag, or of a value that is set. Texts that are long, or may hold passwords, appear only in the form.
export function textOf(option, value) {
    if (option.type === 'flag') return value ? 'On' : 'Off';
    if (option.name === 'bandwidth') return rateText(value);
    if (option.cli_file || option.name === 'env') return count(value.trimEnd().split('\n').length, 'line');
    return option.separator === ',' ? value.replaceAll(',', ', ') : withUnit(option, option.type === 'size' ? size(value) : String(value));
}

// ---- the form ----

export const typedOf = (option, value) => (!value ? '' : option.type === 'flag' ? 'on' : option.type === 'size' ? textOf(option, value) : String(value));

function Control({ option, typed, ...common }) {
    const alternatives = option.syntax?.includes('|') ? option.syntax.split('|') : [], choices = alternatives.filter((word) => !/^[A-Z]+$/.test(word));
    if (choices.length > 0 && choices.length === alternatives.length) {
        const values = new Set([...(option.generated ? [] : ['']), ...choices, typed]);
        return html`<select ...${common}>${[...values].map((value) => html`<option value=${value} selected=${value === typed}>${value || 'Default'}</option>`)}</select>`;
    }
    if (hasLines(option)) return html`<textarea ...${common} defaultValue=${typed} spellcheck="false"/>`;
    const list = choices.length > 0 ? `${common.id}-choices` : undefined;
    return html`<input ...${common} defaultValue=${typed} list=${list} autocomplete="off" spellcheck="false" ...${option.type === 'number' && !UNITS[option.name] && { inputmode: 'numeric' }}/>
        ${list && html`<datalist id=${list}>${choices.map((choice) => html`<option value=${choice}/>`)}</datalist>`}`;
}

function Field({ option, value, runs }) {
    const id = `option-${option.name}`, common = { id, name: option.name, 'aria-describedby': `${id}-hint` };
    const help = [option.help, option.details, option.example && !option.help.includes(option.example) && `Example: ${option.example}`, option.default && `Default: ${option.default}`];
    const hints = [...(HINTS[option.name] ? [HINTS[option.name]] : help), runs && (option.live ? 'Can change while the VM runs' : !SOMETIMES_LIVE.includes(option.name) && 'Needs a reboot')];
    const hint = html`<small id=${`${id}-hint`}>${hints.map(sentence).join(' ').replaceAll('`', '')}</small>`;
    return option.type === 'flag' ? html`<div class="field"><label class="tick"><input type="checkbox" ...${common} defaultChecked=${Boolean(value)}/><span>${titleOf(option)}</span></label>${hint}</div>`
        : html`<div class="field"><label for=${id}>${titleOf(option)}</label><${Control} option=${option} typed=${typedOf(option, value)} ...${common}/>${hint}</div>`;
}

// The readers below take trimmed text in lower case, and return NaN for what they do not understand.
const decimal = (digits) => (/^\d*[.,]?\d\d?$/.test(digits) ? Number(digits.replace(',', '.')) : NaN); // "1,000" is ambiguous

const SECONDS = { s: 1, m: 60, h: 3600, d: 86400 };
const TIME_PART = /([\d.,]+)\s*(s(?:ec(?:ond)?s?)?|m(?:in(?:ute)?s?)?|h(?:(?:ou)?rs?)?|d(?:ays?)?)\s*/g;
function readSeconds(text) {
    if (text.replace(TIME_PART, '')) return decimal(text);
    return Number([...text.matchAll(TIME_PART)].reduce((sum, [, digits, unit]) => sum + decimal(digits) * SECONDS[unit[0]], 0).toFixed(2));
}

// Proxmox VE counts this limit in CPUs. So a bare "0.5" is half a CPU, and a bare "2" or "12.5" could mean either.
const FEW_CPUS = 8;
function readCpuPercent(text) {
    const [, digits = '', percent, cpus] = /^([\d.,]+)\s*(?:(%(?: of one cpu)?|percent)|(v?cpus?|cores?))?$/.exec(text) ?? [], number = decimal(digits);
    if (percent || number === 0 || (!cpus && number > FEW_CPUS)) return number;
    return cpus || /[.,]/.test(digits) ? Math.round(100 * number) : NaN;
}

const readCount = (text) => (/^(\d+|[1-9]\d{0,2}([ ,.']\d{3})+)$/.test(text) ? Number(text.replace(/\D/g, '')) : NaN);
function readIops(text) {
    const bare = text.replace(/\s*(iops|\/s)$/, '');
    return bare.endsWith('k') ? Math.round(1000 * decimal(bare.slice(0, -1).trim())) : readCount(bare);
}

const DURATION = { read: readSeconds, problem: 'is not a valid duration: use a form such as 90 s or 5 min' };
const NUMBERS = {
    cpu_quota: { read: readCpuPercent, problem: 'is unclear: use a form such as 50% or 2 CPUs' },
    iops: { read: readIops, problem: 'is not a number of requests per second, such as 500' }, heartbeat: DURATION, stop_timeout: DURATION,
};
function readNumber({ name }, typed) {
    const { read = readCount, problem = 'is not a whole number' } = NUMBERS[name] ?? {}, value = typed ? read(typed.toLowerCase()) : 0;
    return Number.isSafeInteger(value) ? { value } : { value: 'N', wrong: `“${typed}” ${problem}.` };
}

export const LIMITS = ['cpu_quota', 'iops', 'bandwidth'];
const NO_LIMIT = /^\s*(none|off|never|unlimited|no limit|-1)\s*$/i;

// {value} as the API takes it, or {wrong}.
export function parse(option, typed) {
    if (option.type === 'flag') return { value: Boolean(typed) };
    if ([...LIMITS, 'heartbeat'].includes(option.name) && NO_LIMIT.test(typed)) return parse(option, '');
    if (option.type === 'number') return readNumber(option, typed.trim());
    if (option.type === 'text') return { value: option.cli_file ? typed : option.separator === ',' ? typed.trim().replace(/\s*,\s*/g, ',') : typed.trim() };
    if (/^\s*0?\s*$/.test(typed)) return { value: '' };
    const { text = 'SIZE', wrong = '' } = option.name === 'bandwidth' ? readRate(typed) : readSize(typed, 'B');
    return { value: text, wrong };
}

// Only edited fields are sent, so another user's change to the others survives.
const changesOf = (form, options, values) => options.filter((option) => (form.get(option.name) ?? '') !== typedOf(option, values[option.name]).replaceAll('\r\n', '\n'))
    .map((option) => ({ option, ...parse(option, form.get(option.name) ?? '') }));

// `drover vm set` keeps the keys that it does not name.
export function smbiosOptions(value, before) {
    const lines = value.split('\n').filter(Boolean), keys = new Set(before.match(/^[^=\n]+=/gm));
    const removed = [...keys].filter((key) => !lines.some((line) => line.startsWith(key)));
    return [...lines, ...removed].map((line) => `--smbios ${quoted(line)}`).join(' ');
}

export const commandValue = ({ option, value, wrong = '' }) => (option.name === 'bandwidth' && value && !wrong ? rateWord(value) : value || 0);

// Empty if `drover vm set` cannot express one of the changes.
function commandOf({ name, spec }, changes, device) {
    const wordOf = ({ option, value }) => (value === false ? option.cli_off : !(device && option.type === 'text' && (!value || option.name === 'mac')) && option.cli);
    if (changes.length === 0 || !changes.every(wordOf)) return '';
    const words = changes.map((change) => {
        const { option, value } = change, word = wordOf(change);
        if (option.type === 'flag') return device ? word : `--${word}`;
        if (device) return `${word}=${commandValue(change)}`;
        if (option.name === 'smbios') return smbiosOptions(value, spec.smbios ?? '');
        const items = option.cli_file && value ? ['FILE'] : option.separator === '\n' ? value.split('\n') : [String(value)];
        return items.map((item) => `--${word} ${quoted(item)}`).join(' ');
    });
    return `drover vm set ${name} ${device ? `${device.cli} ${quoted([device.selector, ...words].join(','))}` : words.join(' ')}`;
}

// Without `device`, the options are the VM's own. `device.is` finds the device in the specification's `device.list`.
export function askOptions(vm, title, all, device) {
    const options = all.filter((option) => mayEdit(option, vm)), values = device?.values ?? vm.spec;
    question({
        title, text: device?.note, does: 'Save', cmd: (form) => commandOf(vm, changesOf(form, options, values), device),
        fields: () => options.map((option) => html`<${Field} option=${option} value=${values[option.name]} runs=${Boolean(vm.host)}/>`),
        run: (form) => {
            const changes = changesOf(form, options, values), bad = changes.find(({ wrong }) => wrong);
            if (bad) { say(`${titleOf(bad.option)}: ${bad.wrong}`, { field: bad.option.name }); return false; }
            const changed = Object.fromEntries(changes.map(({ option, value }) => [option.name, value]));
            if (device && !state.vms.get(vm.name)?.spec[device.list].some(device.is)) { say(`Another user has removed ${device.title}: nothing was saved.`, true); return false; }
            const edited = (other) => (device.is(other) ? { ...other, ...(changed.mac && { place: '' }), ...changed } : other); // the old NIC still has its PCI address
            const merge = (spec) => (device ? { [device.list]: spec[device.list].map(edited) } : changed);
            const offline = changes.filter(({ option }) => !option.live).map(({ option }) => titleOf(option));
            return changes.length === 0 || changeWithStart(vm.name, merge, `Settings of ${vm.name} saved.`, commandOf(vm, changes, device), offline);
        },
    });
}

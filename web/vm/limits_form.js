// SPDX-License-Identifier: Apache-2.0
// One dialog for the CPU, disk and NIC limits of a VM.
import { may } from '../api.js';
import { changeWithStart } from './devices.js';
import { HINTS, LIMITS, commandValue, mayEdit, parse, titleOf, typedOf } from './option_forms.js';
import { html, lookUp, question, quoted, say } from '../components.js';

const keyOf = (device) => device.mac || device.disk || device.path;

function fieldsOf(vm, tables) {
    const { spec } = vm, { disks = [], nics = [] } = spec;
    const of = (kind, values, suffix, wordsOf) => tables[kind].filter((option) => LIMITS.includes(option.name) && option[spec.container ? 'container' : 'vm'] && mayEdit(option, vm))
        .map((option) => ({ option, key: kind === 'vm' ? '' : keyOf(values), title: `${titleOf(option)}${suffix}`, typed: typedOf(option, values[option.name]), wordsOf }));
    return [
        ...of('vm', spec, '', (word, value) => `--${word} ${value}`),
        ...disks.filter((disk) => !disk.cdrom).flatMap((disk) => of('disk', disk, ` of disk ${keyOf(disk)}`, (word, value) => `--disk ${quoted(`${keyOf(disk)},${word}=${value}`)}`)),
        ...nics.flatMap((nic) => of('nic', nic, ` of NIC ${nic.mac}`, (word, value) => `--net mac=${nic.mac},${word}=${value}`)),
    ].map((field, index) => ({ ...field, id: `limit-${index}` }));
}

async function askLimits(vm) {
    const tables = await lookUp('vm-options');
    if (!tables) return;
    const fields = fieldsOf(vm, tables);
    const changesOf = (form) => fields.filter(({ id, typed }) => form.get(id) !== typed).map((field) => ({ ...field, ...parse(field.option, form.get(field.id) ?? '') }));
    const cmd = (form) => changesOf(form).map((change) => `drover vm set ${vm.name} ${change.wordsOf(change.option.cli, commandValue(change))}`).join(' && ');
    question({
        title: `Limits of ${vm.name}`, text: 'An empty field means no limit.', does: 'Save', cmd,
        fields: () => fields.map(({ id, title, typed, option }) => html`<div class="field"><label for=${id}>${title}</label>
            <input id=${id} name=${id} defaultValue=${typed} aria-describedby=${`${id}-hint`} autocomplete="off" spellcheck="false"/><small id=${`${id}-hint`}>${HINTS[option.name]}</small></div>`),
        run: (form) => {
            const changes = changesOf(form), bad = changes.find(({ wrong }) => wrong);
            if (bad) { say(`${bad.title}: ${bad.wrong}`, { field: bad.id }); return false; }
            const changed = (wanted) => Object.fromEntries(changes.filter(({ key }) => key === wanted).map(({ option, value }) => [option.name, value]));
            const edited = (devices = []) => devices.map((device) => (device.cdrom ? device : { ...device, ...changed(keyOf(device)) }));
            return changes.length === 0 || changeWithStart(vm.name, ({ disks, nics }) => ({ ...changed(''), disks: edited(disks), nics: edited(nics) }), `Limits of ${vm.name} saved.`, '');
        },
    });
}

export const SetLimits = ({ vm, quiet = false }) => may('operator', vm)
    && html`<button class=${quiet ? 'btn quiet' : 'btn'} data-cmd=${`drover vm set ${vm.name}`} onClick=${() => askLimits(vm)}>Set limits…</button>`;

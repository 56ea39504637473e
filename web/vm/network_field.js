// SPDX-License-Identifier: Apache-2.0
// The choice of a NIC's network in a form.
import { ask, may } from '../api.js';
import { html, useRead } from '../components.js';

export const wiringOf = ({ bridge, vlan }) => `${bridge ? `bridge ${bridge}` : 'default bridge'}${vlan ? `, VLAN ${vlan}` : ''}`;

// It is left out if there is no named network to choose. `own` is the NIC's present one, which may stay.
export function NetworkField({ value, own = '', onChange }) {
    const [answer] = useRead(() => ask('GET', 'networks'), []);
    const usable = (answer?.networks ?? []).filter(({ name, operators }) => operators || name === own || may('admin'));
    if (usable.length === 0) return html`<input type="hidden" name="network" value=${value}/>`;
    return html`<div class="field"><label for="network">Network</label><select id="network" name="network" value=${value} onInput=${onChange} onChange=${onChange}>
        <option value="">${may('admin') ? 'Bridge and VLAN, as below' : 'Default bridge'}</option>
        ${usable.map((network) => html`<option value=${network.name}>${network.name} (${wiringOf(network)})</option>`)}</select></div>`;
}

// Whether `typed` is the NIC's MAC address, or at least half of it, as Linux, Windows or a switch writes it.
export function hasMac({ mac = '' }, typed) {
    const digits = typed.toLowerCase().replace(/[\s:.-]/g, '');
    return digits.length >= 6 && mac.replaceAll(':', '').includes(digits);
}

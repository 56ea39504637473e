// SPDX-License-Identifier: Apache-2.0
// Sizes as people write them, for all fields: "64 MB", "1,5 GB", "2 g", "20GiB", and "20" in a field that says GiB.
import { useState } from './vendor/hooks.js';
import { html, size } from './components.js';

const UNITS = 'BKMGT';
// Groups of three digits with marks between them, a point, a unit: as in base/formats/size.c. tests/sizes.txt has the cases of both.
const FORM = /^([1-9]\d{0,2}(?:([ .,'])\d{3}(?:\2\d{3})*)|\d+)(?:([.,])(\d+))?\s*(?:([kmgt])(?:i?[bo]?|bytes?)|(b|o|bytes?))?$/i;

// {text: as the API has it, bytes} or {wrong: why it is none}. `unit`: of a bare number.
export function readSize(typed, unit) {
    const plain = typed.trim().replace(/\s+/g, ' ');   // also the narrow ones that some keyboards and pages have
    const [, whole, mark, point, fraction = '', letter, bytesOnly] = FORM.exec(plain) ?? [];
    if (whole === undefined || (point && point === mark) || (bytesOnly && Number(fraction))) return { wrong: plain ? `“${plain}” is not a valid size: use a form such as 512 MiB or 1.5 GiB` : 'Enter a size, such as 512 MiB or 1.5 GiB' };
    const digits = whole.replace(/\D/g, '');
    if ('.,'.includes(mark ?? ' ') && !point && digits.length - whole.length === -1) { // a thousand for some, a fraction for others
        return { wrong: `“${plain}” may be ${digits} or ${whole.replace(/0+$/, '').replace(/\D$/, '$&0')}: write it without the “${mark}”` };
    }
    let power = UNITS.indexOf(bytesOnly ? 'B' : (letter ?? unit).toUpperCase());
    let count = Number(`${digits}.${fraction || 0}`);
    if (!Number.isInteger(count)) {
        count *= 1024 ** power;
        const step = Number.isInteger(count) ? 1 : 1024 ** Math.min(2, Math.floor(Math.log2(Math.max(count / 16, 1)) / 10)); // to whole MB, or KB
        count = Math.round(count / step) * step;
        for (power = 0; count > 0 && count % 1024 === 0 && power < UNITS.length - 1; power++) count /= 1024;
    }
    const bytes = count * 1024 ** power;
    if (count === 0) return { wrong: 'The size must be greater than zero' };
    return bytes > Number.MAX_SAFE_INTEGER ? { wrong: `“${plain}” is too large` } : { text: `${count}${UNITS[power]}`, bytes };
}

// As readSize(), for bytes per second. Bits count in powers of 1000: "10 MB/s", "100 Mbit/s", "1 Gbps".
export function readRate(typed) {
    const [, count, letter] = /^(\d+(?:[.,]\d\d?)?)\s*([kKmMgG])(?:[bB]its?(?:\/s)?|bps|b\/s)$/.exec(typed.trim()) ?? [];
    const { text, bytes, wrong } = readSize(count ? String(Math.round(Number(count.replace(',', '.')) * 1000 ** UNITS.indexOf(letter.toUpperCase()) / 8)) : typed.replace(/\/s\s*$/, ''), 'B');
    return wrong || !/[a-z]/i.test(typed) ? { wrong: `“${typed.trim()}” is not a valid rate: use a form such as 10 MiB/s or 100 Mbit/s` } : { text, bytes };
}

// A rate of the API, in the unit in which it is a round number.
export function rateText(value) {
    const { bytes = 0 } = readSize(value, 'B');
    return bytes % 125 === 0 && bytes % 1024 ** 2 !== 0 && (bytes % 1024 !== 0 || bytes % 125000 === 0) ? `${bytes / 125000} Mbit/s` : `${size(value)}/s`;
}

// The same for a command line.
export const rateWord = (value) => (rateText(value).endsWith('bit/s') ? rateText(value).replace(' ', '') : value);

const hasUnit = (typed) => /[a-z]/i.test(typed);

// The unit of a bare number stands in the field for as long as none is typed.
export function SizeField({ id, title, typed, unit = 'G', hint, onType, read = readSize }) {
    const [left, setLeft] = useState(false);
    const { wrong = '' } = read(typed, unit);
    return html`<div class="field"><label for=${id}>${title}</label>
        <span class="sized"><input id=${id} name=${id} value=${typed} autocomplete="off" spellcheck="false" aria-describedby=${`${id}-hint`} aria-invalid=${left && wrong ? 'true' : undefined}
            ref=${(input) => input?.setCustomValidity(wrong)} onInput=${(event) => onType(event.target.value)} onBlur=${() => setLeft(true)}/>
            ${!hasUnit(typed) && html`<span class="muted">${unit}iB</span>`}</span>
        <small id=${`${id}-hint`} class=${left && wrong ? 'wrong' : ''}>${left && wrong ? wrong : hint}</small></div>`;
}

// SPDX-License-Identifier: Apache-2.0
// Which hosts hear each other, and what is likely to be at fault where some don't.
import { useEffect } from '../vendor/hooks.js';
import { ask, state } from '../api.js';
import { Note, Status, html, silentOf, useAnswer } from '../components.js';

const AGAIN_MS = 5000;
const MIGRATION = 3; // the number of the migration network
const SHOWN = 12; // of more, only those that are not well
const STATES = { up: ['ok', 'Up'], cut: ['crit', 'Down'], unknown: ['off', 'Unknown'] }; // shape, word

const speed = (mbits) => (mbits % 1000 === 0 ? `${mbits / 1000} Gbit/s` : `${mbits} Mbit/s`);

// The hosts at its ends measure a link. If neither responds, their last report proves nothing.
const isSilent = (name) => state.nodes.some((node) => node.name === name && silentOf(node));
const current = (link) => (link.nodes.every(isSilent) ? { ...link, state: 'unknown', round_trip_us: null, lost_permille: null } : link);

const Link = ({ of, several }) => html`<tr><td><b>${of.nodes.join(' – ')}</b>${(several || of.network === MIGRATION) && html` <span class="muted">${of.network === MIGRATION ? 'migration network' : `network ${of.network}`}</span>`}</td>
    <td><${Status} kind=${STATES[of.state][0]}>${STATES[of.state][1]}<//></td>
    <td class="wraps muted">${[of.round_trip_us !== null && `${(of.round_trip_us / 1000).toFixed(2)} ms`,
        of.lost_permille !== null && (of.lost_permille > 0 ? `${of.lost_permille / 10}% packet loss` : 'no packet loss'), of.mbits && speed(of.mbits)].filter(Boolean).join(', ')}</td></tr>`;

// With `node`, only the links of that host.
export function Links({ node = '' }) {
    const [answer, take] = useAnswer();
    useEffect(() => {
        const read = () => take(ask('GET', 'cluster/links')).catch(() => {}); // the page says it when this host is away
        read();
        const timer = setInterval(() => document.hidden || read(), AGAIN_MS);
        return () => clearInterval(timer);
    }, []);
    if (!answer?.links.length) return null;
    const several = answer.networks > 1;
    const links = answer.links.filter((link) => !node || link.nodes.includes(node)).map(current);
    const shown = links.length <= SHOWN ? links : links.filter((link) => link.state !== 'up' || link.lost_permille > 0);
    return html`<section class="card"><header><h2 data-cmd="drover cluster links">Cluster links</h2></header>
        ${answer.causes.map((cause) => html`<${Note} kind="warn"><b>Likely cause${several && ` on network ${cause.network}`}:</b> ${cause.text}.<//>`)}
        ${shown.length > 0 && html`<div class="scroll"><table><thead><tr><th>Link</th><th>Status</th><th>Latency and loss</th></tr></thead><tbody>${shown.map((of) => html`<${Link} key=${`${of.nodes} ${of.network}`} of=${of} several=${several}/>`)}</tbody></table></div>`}
        ${shown.length < links.length && html`<p class="muted">${shown.length > 0 ? 'All other links' : 'All links'} are up, with no packet loss.</p>`}</section>`;
}

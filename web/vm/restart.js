// SPDX-License-Identifier: Apache-2.0
// Reports a restart that fails. The VM may run again all the same, without the change.
import { ask, pause } from '../api.js';
import { say, sentence } from '../components.js';

const POLL_MS = 1000;

// `vm` is the answer to the request, or null if that was refused. Every task ends by its deadline.
export async function watchRestart(vm) {
    while (vm?.task?.startsWith('restart-')) {
        await pause(POLL_MS);
        const task = await ask('GET', `tasks/${vm.task}`).catch((error) => (error.code === 'away' ? null : {}));
        if (task?.state === 'failed') say(`The restart of ${vm.name} failed. ${sentence(task.detail)}`, true);
        if (task?.state === 'cancelled') say(`The restart of ${vm.name} was cancelled. ${sentence(task.detail)}`);
        if (task && task.ended_unix_ms !== null) return;
    }
}

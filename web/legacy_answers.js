// SPDX-License-Identifier: Apache-2.0
// Recognises in the English text of a 0.2.0 leader what a newer one answers in typed fields. Frozen.

export const legacyRefuses = (silent) => /connection refused/i.test(silent?.error);

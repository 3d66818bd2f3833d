/**
 * Timers that a test runner's fake timers do not replace, for code that waits for a real server. They are taken when
 * this module loads. Fakes of Vitest and Jest that are installed by then keep the originals on their `clock`.
 */
export { performance } from 'node:perf_hooks';

function real<K extends keyof typeof globalThis>(name: K): (typeof globalThis)[K] {
  const current = globalThis[name];
  return current?.clock?.[`_${name}`] ?? current;
}

export const setTimeout = real('setTimeout');
export const clearTimeout = real('clearTimeout');
export const setInterval = real('setInterval');
export const clearInterval = real('clearInterval');
export const setImmediate = real('setImmediate');
export const clearImmediate = real('clearImmediate');
export const RealDate = real('Date');

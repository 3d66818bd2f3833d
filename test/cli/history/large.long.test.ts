import { randomBytes } from 'node:crypto';
import { expect, test } from 'vitest';
import { keelctlProgram, runProgram } from '../../support/programs/ctl.js';
import { describeStores } from '../../support/servers/stores.js';
import { Store } from './support/store.js';

const PRINT_PEAK =
  'data:text/javascript,process.on("exit", () => console.error("peak", process.resourceUsage().maxRSS))';
const TIMEOUT_MS = 1_800_000;

describeStores('undo of a large delete', (kind) => {
  // The server's timeout for a request grows with the election timeout, and must outlast the delete of a million keys.
  const store = new Store({ kind, electionMs: 30_000, flags: [`--quota-backend-bytes=${8 * 2 ** 30}`] });

  /** @returns the peak of keelctl's resident memory in MiB */
  async function deleteAndUndo(count: number): Promise<number> {
    const prefix = `/routes/${count}/`;
    await store.fill(prefix, count, () => randomBytes(1024));
    const sample = await store.values(`${prefix}0099`);
    const args = ['--import', PRINT_PEAK, keelctlProgram, 'undo', String(await store.deletePrefix(prefix)), '--yes'];
    const startedAt = performance.now();
    const { code, err } = await runProgram(process.execPath, { args, env: store.env }, TIMEOUT_MS);
    const peakMiB = Math.round(Number(/peak (\d+)/.exec(err)?.[1]) / 1024);
    console.log(
      `${kind}: ${count} keys came back in ${Math.round((performance.now() - startedAt) / 1000)} s with ${peakMiB} MiB`,
    );
    expect(code, err).toBe(0);
    expect(await store.count(prefix)).toBe(count);
    expect(await store.values(`${prefix}0099`)).toEqual(sample);
    return peakMiB;
  }

  let smallMiB = 0;

  test('100,000 keys of 1 KB come back', { timeout: TIMEOUT_MS }, async () => {
    smallMiB = await deleteAndUndo(100_000);
  });

  // On a busy machine, etcd does not finish the delete of a million keys within its timeout.
  if (kind === 'etcd') return;
  test('ten times as many keys need at most twice the memory', { timeout: TIMEOUT_MS }, async () => {
    expect(await deleteAndUndo(1_000_000)).toBeLessThanOrEqual(2 * smallMiB);
  });
});

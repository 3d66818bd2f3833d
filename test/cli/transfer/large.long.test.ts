import { appendFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { keelctlProgram, runProgram } from '../../support/programs/ctl.js';
import { numbered, Store } from '../history/support/store.js';

const KEYS = 1_000_000;
const PRINT_PEAK =
  'data:text/javascript,process.on("exit", () => console.error("peak", process.resourceUsage().maxRSS))';
const TIMEOUT_MS = 1_800_000;

const store = new Store({ kind: 'keel', electionMs: 30_000 });

test('a million unsorted keys go in, out, and in again within 256 MiB', { timeout: TIMEOUT_MS }, async () => {
  const [input, output] = [join(store.cluster.dir, 'in.jsonl'), join(store.cluster.dir, 'out.jsonl')];
  const record = (index: number): string =>
    `{"key":"${numbered('/k/', (index * 7919) % KEYS)}","value":"${'x'.repeat(256)}"}\n`;
  for (let first = 0; first < KEYS; first += 100)
    appendFileSync(input, Array.from({ length: 100 }, (_, i) => record(first + i)).join(''));
  for (const words of [
    ['import', input],
    ['export', '/k/', '--output', output],
    ['import', output],
  ]) {
    const args = ['--import', PRINT_PEAK, keelctlProgram, ...words];
    const { code, err } = await runProgram(process.execPath, { args, env: store.env }, TIMEOUT_MS);
    const peakMiB = Math.round(Number(/peak (\d+)/.exec(err)?.[1]) / 1024);
    console.log(`${words[0]} took ${peakMiB} MiB`);
    expect(code, err).toBe(0);
    expect(peakMiB).toBeLessThanOrEqual(256);
  }
  expect(await store.count('/k/')).toBe(KEYS);
  expect(statSync(output).size).toBe(statSync(input).size);
});

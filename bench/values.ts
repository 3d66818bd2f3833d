/** Compares `putAll`, `update` and `live()` of the client's typed values with their peers, at one member. */
import { strictEqual } from 'node:assert';
import { execFile } from 'node:child_process';
import { realpathSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { KeelClient } from '../src/client/index.js';
import { findProgram, KEEL_PROGRAM } from '../test/support/programs/binaries.js';
import { Cluster } from '../test/support/servers/cluster.js';
import type { Side } from './load/value-calls.js';
import { flags, KEYS } from './load/value-data.js';
import type { BenchOptions } from './options.js';

const PROGRAM = fileURLToPath(new URL('./load/value-calls.js', import.meta.url));
const RUNS = 3;

/** Makes one run, and returns its figure in ms. */
type Measure = () => Promise<number>;

/** @returns the table, in Markdown */
export async function measureValues({ dir = tmpdir(), nodeArgs }: BenchOptions): Promise<string> {
  const previous = findProgram('keel-previous');
  const keelctl = join(dirname(realpathSync(previous ?? KEEL_PROGRAM)), 'keelctl.js');
  const file = join(dir, 'flags.jsonl');
  const lines = [...flags('flags/')].map(([key, value]) => JSON.stringify({ key, value: JSON.stringify(value) }));
  writeFileSync(file, `${lines.join('\n')}\n`);
  const node = async (...args: string[]) => {
    const env = { ...process.env, XDG_STATE_HOME: dir };
    return (await promisify(execFile)(process.execPath, [...nodeArgs, ...args], { env, maxBuffer: 1 << 28 })).stdout;
  };
  const cpuOf = (side: Side, endpoint: string, prefix: string) => () =>
    node(PROGRAM, side, endpoint, prefix).then(Number);
  // Each bulk write gets a new member, so that both sides meet the same store.
  const timeOf = (write: (endpoint: string) => Promise<unknown>) => () =>
    withMember(dir, async (endpoint, client) => {
      const began = performance.now();
      await write(endpoint);
      const ms = performance.now() - began;
      strictEqual((await client.get('flags/', { prefix: true, countOnly: true })).count, KEYS);
      return ms;
    });

  const bulk = await compare(
    timeOf((endpoint) => cpuOf('putAll', endpoint, 'flags/')()),
    timeOf((endpoint) => node(keelctl, `--endpoints=${endpoint}`, 'import', file)),
  );
  return await withMember(dir, async (endpoint, client) => {
    await client.json().put('large', { count: 0, flags: [...flags('', 10_000)].map(([, flag]) => flag) });
    const update = await compare(cpuOf('update', endpoint, 'large'), cpuOf('etcd3', endpoint, 'large'));
    await client.json().putAll(flags('flags/'));
    const live = await compare(cpuOf('live', endpoint, 'flags/'), cpuOf('entries', endpoint, 'flags/'));
    const release = previous === undefined ? 'this build' : 'the previous release';
    return [
      '| call | peer | measured | call, ms | peer, ms | ratio | ratios of the runs | goal |',
      '|---|---|---|---|---|---|---|---|',
      `| \`putAll\` of 200,000 keys | \`keelctl import\` of ${release} | time | ${bulk} | 1.0 |`,
      `| \`update\` of 1 MB | \`etcd3\` | CPU time | ${update} | 2.0 |`,
      `| \`live()\` of 200,000 keys | \`entries()\` | CPU time | ${live} | 1.5 |`,
    ].join('\n');
  });
}

async function withMember<T>(baseDir: string, work: (endpoint: string, client: KeelClient) => Promise<T>): Promise<T> {
  const cluster = await Cluster.start({ kinds: ['keel'], baseDir });
  const endpoint = `http://127.0.0.1:${cluster.members[0]!.clientPort}`;
  const client = new KeelClient({ endpoints: endpoint });
  try {
    return await work(endpoint, client);
  } finally {
    await client.close();
    await cluster.dispose();
  }
}

/** @returns the cells with both medians, their ratio, and the ratio of each run */
async function compare(ours: Measure, theirs: Measure): Promise<string> {
  const runs: [number, number][] = [];
  while (runs.length < RUNS) runs.push([await ours(), await theirs()]);
  const median = (side: 0 | 1) => runs.map((run) => run[side]).sort((a, b) => a - b)[RUNS >> 1]!;
  const ratios = runs.map(([a, b]) => (a / b).toFixed(2)).join(', ');
  return [median(0).toFixed(0), median(1).toFixed(0), (median(0) / median(1)).toFixed(2), ratios].join(' | ');
}

/** Compares the CPU time of `keelctl get` with that of a bare Node that makes the same request with node:http2. */
import { strictEqual } from 'node:assert';
import { execFile } from 'node:child_process';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { cost } from '../src/tools/bench/method/figures.js';
import { inSlices } from '../src/tools/bench/method/slices.js';
import { compare, intervalText, pairsOf } from '../src/tools/bench/method/statistics.js';
import { KEEL_PROGRAM } from '../test/support/programs/binaries.js';
import { Cluster } from '../test/support/servers/cluster.js';
import type { BenchOptions } from './options.js';
import { childrenMicros } from './proc.js';

const SLICES = 12;
/** The kernel counts the CPU time of ended children in steps of 10 ms. */
const STARTS = 10;

/** Its message is a RangeRequest for the key `a`. */
const BARE = `const session = require('node:http2').connect(process.argv[2]);
const headers = { ':method': 'POST', ':path': '/etcdserverpb.KV/Range', 'content-type': 'application/grpc', te: 'trailers' };
session.request(headers).on('data', (data) => process.stdout.write(data)).on('end', () => session.close())
  .end(Buffer.from([0, 0, 0, 0, 3, 10, 1, 97]));`;

/** @returns the table, in Markdown */
export async function measureStart({ dir = tmpdir(), nodeArgs }: BenchOptions): Promise<string> {
  const cluster = await Cluster.start({ kinds: ['keel'], baseDir: dir });
  const endpoint = `http://127.0.0.1:${cluster.members[0]!.clientPort}`;
  const keelctl = [join(dirname(KEEL_PROGRAM), 'keelctl.js'), `--endpoints=${endpoint}`];
  const bare = join(dir, 'bare.cjs');
  writeFileSync(bare, BARE);
  const node = (args: string[], env: NodeJS.ProcessEnv) =>
    promisify(execFile)(process.execPath, [...nodeArgs, ...args], { env });

  async function measure(env: NodeJS.ProcessEnv): Promise<string> {
    await node([...keelctl, 'put', 'a', 'value'], env);
    const load = async (args: string[]): Promise<number> => {
      const before = childrenMicros();
      for (let i = 0; i < STARTS; i++) strictEqual((await node(args, env)).stdout.includes('value'), true);
      return (childrenMicros() - before) / 1000;
    };
    const [ours, theirs] = await inSlices<string[], number>(
      [
        [...keelctl, 'get', 'a'],
        [bare, endpoint],
      ],
      { isPaced: false, slices: SLICES },
      { load, finish: async (_, ms) => ms },
    );
    const result = compare(
      pairsOf(ours!, theirs!),
      cost(
        (ms: number) => ms,
        () => STARTS,
      ),
    );
    return [result.ours.toFixed(0), result.theirs.toFixed(0), result.ratio.toFixed(2), intervalText(result)].join(
      ' | ',
    );
  }

  try {
    return [
      '| `keelctl get` | CPU ms | bare Node | ratio | 95 % interval |',
      '|---|---|---|---|---|',
      `| with its cache | ${await measure({ HOME: mkdtempSync(join(dir, 'home-')) })} |`,
      `| without | ${await measure({})} |`,
    ].join('\n');
  } finally {
    await cluster.dispose();
  }
}

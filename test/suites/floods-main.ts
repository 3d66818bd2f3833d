/** `npm run suite -- floods`: one client floods a member, and one `keelctl limit` must give another client its latency back. */
import { execFile, fork } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { KV } from '../../src/base/wire/index.js';
import type { Flood } from '../support/clients/floods.js';
import { FLOODS, POLITE_KEY } from '../support/clients/floods.js';
import { H2Client } from '../support/clients/h2-client.js';
import { KEEL_PROGRAM } from '../support/programs/binaries.js';
import { Cluster } from '../support/servers/cluster.js';
import { sleep } from '../support/servers/member-process.js';
import { TXN_OPS_MAX, transactionsOf } from '../support/workloads/fill.js';
import { positive, suiteArgs } from './suite-args.js';

const USAGE = `usage: npm run suite -- floods [--only FLOOD] [--members N] [--seconds N]

  --only FLOOD   one of ${Object.keys(FLOODS).join(', ')}
  --members N    default 3
  --seconds N    length of each measurement, default 5

Prints the median latencies of a client that reads and writes one key: while the cluster is quiet, under a flood of the same member,
and after one \`keelctl limit\`. The exit code is 1 if the last is more than twice the first. It needs Linux, and an idle machine.
`;

const FLOOD_ADDRESS = '127.0.0.7';
const STORE = { keys: 20_000, keyBytes: 20, valueBytes: 200, leases: 0, leasedKeys: 0, revisions: 0, changes: 0 };
const PAUSE_MS = 5;
/** A measurement goes on after its time until it has this many samples. */
const SAMPLES_MIN = 10;
/** Time for a flood to build up, and for the calls that were admitted before the limit to end. */
const SETTLE_MS = 2000;

type Medians = Record<'get' | 'put', number>;

async function mediansOf(client: H2Client, seconds: number): Promise<Medians> {
  const timed = async (path: string, request: Buffer): Promise<number> => {
    await sleep(PAUSE_MS);
    const start = performance.now();
    const outcome = await client.call(path, request);
    if (outcome !== 'OK') throw new Error(`a call of the other client has failed: ${outcome}`);
    return performance.now() - start;
  };
  const gets: number[] = [];
  const puts: number[] = [];
  for (const end = performance.now() + 1000 * seconds; performance.now() < end || gets.length < SAMPLES_MIN; ) {
    puts.push(await timed(KV.Put.path, KV.Put.request.encode({ key: POLITE_KEY, value: Buffer.from('x') })));
    gets.push(await timed(KV.Range.path, KV.Range.request.encode({ key: POLITE_KEY })));
  }
  const median = (times: number[]): number => times.sort((a, b) => a - b)[times.length >> 1] as number;
  return { get: median(gets), put: median(puts) };
}

/** @returns whether the limit has helped */
async function run(name: string, { limit }: Flood, members: number, seconds: number): Promise<boolean> {
  const cluster = await Cluster.start({ kind: 'keel', size: members, flags: [`--max-txn-ops=${TXN_OPS_MAX}`] });
  const { endpoint } = cluster.member(await cluster.leader());
  const client = new H2Client(endpoint, { pace: 'fast' });
  let flooder: ReturnType<typeof fork> | undefined;
  try {
    for (const transaction of transactionsOf(STORE)) await client.call(KV.Txn.path, transaction);
    // This gets the code compiled, so that the quiet latency is not too high.
    await mediansOf(client, seconds);
    const quiet = await mediansOf(client, seconds);
    flooder = fork(fileURLToPath(import.meta.url), ['--only', name, '--flood', endpoint]);
    await sleep(SETTLE_MS);
    const flooded = await mediansOf(client, seconds);
    const command = ['limit', 'set', `address:${FLOOD_ADDRESS}=${limit}`];
    const keelctl = join(KEEL_PROGRAM, '..', 'keelctl.js');
    await promisify(execFile)(process.execPath, [keelctl, '--endpoints', endpoint, ...command]);
    await sleep(SETTLE_MS);
    const limited = await mediansOf(client, seconds);
    if (flooder.exitCode !== null) throw new Error('the flood has ended too early');
    const cells = [quiet, flooded, limited].map(({ get, put }) => `${get.toFixed(2)}, ${put.toFixed(2)}`);
    console.log(`| ${name} | ${limit} | ${cells.join(' | ')} |`);
    return limited.get <= 2 * quiet.get && limited.put <= 2 * quiet.put;
  } finally {
    flooder?.kill();
    client.close();
    await cluster.dispose();
  }
}

function flood({ loops, once }: Flood, endpoint: string): void {
  process.on('disconnect', () => process.exit());
  const client = new H2Client(endpoint, { pace: 'fast', from: FLOOD_ADDRESS });
  const loop = async (index: number): Promise<never> => {
    for (;;) {
      await once(client, index);
      // On a connection that has ended, calls fail without a turn of the event loop.
      await new Promise(setImmediate);
    }
  };
  for (let index = 0; index < loops; index++) void loop(index);
}

const args = suiteArgs(USAGE, {
  only: { type: 'string' },
  members: { type: 'string', default: '3' },
  seconds: { type: 'string', default: '5' },
  // The endpoint, in the child process that makes the flood.
  flood: { type: 'string' },
});
const chosen = Object.entries(FLOODS).filter(([name]) => name === (args.only ?? name));
if (chosen[0] === undefined) throw new Error(`--only ${args.only}: there is no such flood`);
if (args.flood !== undefined) {
  flood(chosen[0][1], args.flood);
} else {
  console.log('| flood | limit | quiet: get, put in ms | flooded | limited |\n|---|---|---|---|---|');
  for (const [name, one] of chosen) {
    const hasHelped = await run(name, one, positive('members', args.members), positive('seconds', args.seconds));
    if (!hasHelped) process.exitCode = 1;
  }
}

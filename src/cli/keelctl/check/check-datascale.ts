import { text } from 'node:stream/consumers';
import { Names } from '../../../base/dns/name-lookup.js';
import { requestMember } from '../../../cluster/member-request.js';
import { PROGRAM } from '../../../tools/terminal/about.js';
import { Exit, Fail } from '../../../tools/terminal/fail.js';
import { Progress } from '../../../tools/terminal/progress.js';
import type { Context } from '../../common/context.js';
import { cleanUp, loadOf, mustBeUnused, putMany, reportErrors } from './check.js';

/** `limit` is the number of key-value pairs. */
const LOADS = {
  s: { limit: 10_000, pairBytes: 1024, clients: 50 },
  m: { limit: 100_000, pairBytes: 1024, clients: 200 },
  l: { limit: 1_000_000, pairBytes: 1024, clients: 500 },
  xl: { limit: 3_000_000, pairBytes: 1024, clients: 1000 },
};

const MEBIBYTE = 1 << 20;
const MEMORY = /^process_resident_memory_bytes\s+(\S+)/m;

/** Measures the memory that a member needs for a number of keys, by its /metrics before and after. */
export async function runCheckDatascale(context: Context): Promise<void> {
  const { limit, pairBytes, clients } = loadOf(context, LOADS);
  const { flags, io } = context;
  const prefix = flags.string('prefix');
  void context.client;
  const endpoint = context.endpoints[0]!;
  await mustBeUnused(context, prefix, (keys) => `${PROGRAM} del --prefix ${keys}`);
  const before = await memoryOf(context, endpoint, 'before');
  io.out(
    `Start data scale check for work load [${limit} key-value pairs, ${pairBytes} bytes per key-value, ${clients} concurrent clients].\n`,
  );
  const progress = new Progress(io);
  let written = 0;
  let left = limit;
  const half = pairBytes / 2;
  const load = { clients, prefix, keyBytes: half, valueBytes: half };
  const stats = await putMany(
    context,
    load,
    () => left-- > 0,
    () => progress.show('Keys', ++written, limit),
  );
  progress.clear();
  const after = await memoryOf(context, endpoint, 'after');
  await cleanUp(context, prefix);
  if (!reportErrors(context, stats)) throw new Fail(Exit.ERROR, null);
  io.out(`PASS: Approximate system memory used : ${((after - before) / MEBIBYTE).toFixed(2)} MB.\n`);
}

/** @throws Fail (1) */
async function memoryOf(context: Context, endpoint: string, when: 'before' | 'after'): Promise<number> {
  const bytes = await residentBytes(context, endpoint).catch((err: Error) => {
    context.io.out(`fetch error: ${err.message}\n`);
    return 0;
  });
  if (bytes > 0) return bytes;
  context.io.out(`FAIL: Could not read process_resident_memory_bytes ${when} the put operations.\n`);
  throw new Fail(Exit.ERROR, null);
}

async function residentBytes(context: Context, endpoint: string): Promise<number> {
  const { tls } = context.clientOptions();
  const secure = /^https:/.test(endpoint) || (tls !== undefined && !/^http:/.test(endpoint));
  const url = new URL(`${secure ? 'https' : 'http'}://${endpoint.replace(/^https?:\/\//, '')}/metrics`);
  const names = new Names();
  const response = requestMember(url, { timeoutMs: context.timeoutMs, tls, lookup: names.forSockets });
  const metrics = await response.then(text).finally(() => names.close());
  return Number(MEMORY.exec(metrics)?.[1] ?? 0);
}

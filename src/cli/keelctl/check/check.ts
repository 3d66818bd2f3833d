import { randomBytes } from 'node:crypto';
import { quote } from '../../../base/go/quote.js';
import { Maintenance } from '../../../base/wire/index.js';
import { KeelClient } from '../../../client/index.js';
import { Exit, Fail } from '../../../tools/terminal/fail.js';
import { bytesOf } from '../../../tools/terminal/raw-text.js';
import type { Context } from '../../common/context.js';
import { errorText, orFail } from '../../common/context.js';
import { call } from '../rpc.js';

/** Shared by both checks: workloads by name, clients that write, and the cleanup. */

const ALIASES: Readonly<Record<string, string>> = {
  s: 's',
  small: 's',
  m: 'm',
  medium: 'm',
  l: 'l',
  large: 'l',
  xl: 'xl',
  xLarge: 'xl',
};
const CLEANUP_MS = 30_000;
/** Random bytes that make each key unique; zeros follow. */
const UNIQUE_BYTES = 9;

/** @throws Fail (4) */
export function loadOf<T>(context: Context, loads: Readonly<Record<string, T>>): T {
  const name = context.flags.string('load');
  const load = loads[ALIASES[name] ?? ''];
  if (load === undefined) throw new Fail(Exit.BAD_FEATURE, `unknown load option ${name}`);
  return load;
}

/** @throws Fail (3) if the prefix has keys, which the cleanup would delete */
export async function mustBeUnused(context: Context, prefix: string, how: (prefix: string) => string): Promise<void> {
  const { kvs } = await orFail(context.client.get(bytesOf(prefix), { prefix: true, limit: 1 }));
  if (kvs.length > 0)
    throw new Fail(Exit.INVALID_INPUT, `prefix ${quote(prefix)} has keys. Delete with ${how(prefix)} first`);
}

export interface PutStats {
  /** Successful requests per second. */
  readonly rps: number;
  /** Seconds. */
  readonly slowest: number;
  readonly stddev: number;
  /** Number of errors by text. */
  readonly errors: ReadonlyMap<string, number>;
}

/**
 * Puts keys under `prefix` with at most `clients` requests in flight, a hundred on each connection.
 * @param next resolves to false to stop
 */
export async function putMany(
  context: Context,
  load: { readonly clients: number; readonly keyBytes: number; readonly valueBytes: number; readonly prefix: string },
  next: () => Promise<boolean> | boolean,
  done: () => void,
): Promise<PutStats> {
  const prefix = bytesOf(load.prefix);
  const value = Buffer.alloc(load.valueBytes);
  const start = performance.now();
  const times: number[] = [];
  const errors = new Map<string, number>();
  // The check asks what the cluster does for any client, and only Keel's own shares requests.
  const options = { ...context.clientOptions(), shareRequests: false };
  const clients = Array.from({ length: Math.ceil(load.clients / 100) }, () => new KeelClient(options));
  const one = async (client: KeelClient): Promise<void> => {
    while (await next()) {
      const key = Buffer.concat([prefix, randomBytes(UNIQUE_BYTES)], prefix.length + load.keyBytes);
      const from = performance.now();
      try {
        await client.put(key, value, { timeoutMs: 0 });
        times.push((performance.now() - from) / 1000);
      } catch (err) {
        const text = errorText(err);
        errors.set(text, (errors.get(text) ?? 0) + 1);
      }
      done();
    }
  };
  await Promise.all(Array.from({ length: load.clients }, (_, i) => one(clients[i % clients.length]!)));
  const seconds = (performance.now() - start) / 1000;
  await Promise.all(clients.map((client) => client.close()));
  return { ...statsOf(times), rps: times.length / seconds, errors };
}

function statsOf(times: readonly number[]): { slowest: number; stddev: number } {
  const mean = times.reduce((sum, time) => sum + time, 0) / Math.max(1, times.length);
  const variance = times.reduce((sum, time) => sum + (time - mean) ** 2, 0) / Math.max(1, times.length);
  return { slowest: times.reduce((most, time) => Math.max(most, time), 0), stddev: Math.sqrt(variance) };
}

/** Deletes the keys, and compacts and defragments if requested. */
export async function cleanUp(context: Context, prefix: string): Promise<void> {
  const { flags, client, io } = context;
  const { header } = await orFail(client.delete(bytesOf(prefix), { prefix: true, timeoutMs: CLEANUP_MS }));
  if (flags.bool('auto-compact')) {
    io.out(`Compacting with revision ${header.revision}\n`);
    await orFail(client.compact(header.revision, { physical: true, timeoutMs: 0 }));
    io.out(`Compacted with revision ${header.revision}\n`);
  }
  if (!flags.bool('auto-defrag')) return;
  for (const endpoint of context.endpoints) {
    io.out(`Defragmenting ${quote(endpoint)}\n`);
    await orFail(call(context, Maintenance.Defragment, {}, 'write', { endpoint }));
    io.out(`Defragmented ${quote(endpoint)}\n`);
  }
}

/** @returns true if there were no errors */
export function reportErrors(context: Context, { errors }: PutStats): boolean {
  if (errors.size === 0) return true;
  context.io.out('FAIL: too many errors\n');
  for (const [text, count] of errors) context.io.out(`FAIL: ERROR(${text}) -> ${count}\n`);
  return false;
}

/** `keel bench`: throughput and latency of puts. */
import { randomBytes } from 'node:crypto';
import { statfsSync } from 'node:fs';
import { Auth } from '../../base/wire/index.js';
import { KeelClient } from '../../client/index.js';
import { formatBytes } from '../ctl/format-bytes.js';
import { TERMINAL_STOP_SIGNALS } from '../stop-signals.js';
import { Members, QUOTA_BYTES as OWN_QUOTA_BYTES } from './members.js';
import type { BenchOptions, Load, Target } from './options.js';
import { parseOptions, USAGE, VALUE_BYTES_MAX } from './options.js';
import type { PutsResult } from './puts.js';
import { measurePuts, PutRefused } from './puts.js';

/** etcd's default, for a server that does not tell its own. */
const QUOTA_BYTES = 2 * 2 ** 30;
/** Bytes that a put adds to a database beside its value, at most; a database's file may take twice its rows. */
const ROW_BYTES = 200;
/** Copies of a value on a disk with three members: in each log and each store. */
const COPIES = 6;
/** The time for removing the keys after Ctrl-C. */
const HURRIED_MS = 1000;
const TMPFS = 0x01021994;

type Column = PutsResult & { readonly name: string };

const tell = (line: string): void => void process.stderr.write(`${line}\n`);
const whole = (n: number): string => Math.round(n).toLocaleString('en-US');
const rateOf = ({ latency, elapsedMs }: PutsResult): number => (1000 * latency.count) / elapsedMs;

/** `keel bench ...`. Sets the exit status. @param keel path of this program */
export async function benchCommand(args: readonly string[], keel: string): Promise<void> {
  if (args.some((arg) => arg === '-h' || arg === '--help')) return void process.stdout.write(USAGE);
  let options: BenchOptions;
  try {
    options = parseOptions(args);
  } catch (err) {
    tell(`Error: ${(err as Error).message}\nUse "keel bench --help" for the flags there are.`);
    process.exitCode = 2;
    return;
  }
  const stop = new AbortController();
  for (const signal of TERMINAL_STOP_SIGNALS) process.on(signal, () => stop.abort());
  stop.signal.addEventListener('abort', () => tell('Stopping.'));
  const { target, etcd, valueBytes, clients, durationMs } = options;
  const columns: Column[] = [];
  try {
    tell(`Puts of ${whole(valueBytes)} bytes, ${whole(clients)} at a time, for ${durationMs / 1000} s.`);
    if (target !== null) columns.push(await measure('the endpoints', target, options, Infinity, stop.signal));
    else columns.push(await measureOwn('Keel', [process.execPath, keel, 'server'], options, stop.signal));
    if (etcd !== undefined) columns.push(await measureOwn('etcd', [etcd], options, stop.signal));
  } catch (err) {
    if (!stop.signal.aborted) tell(`Error: ${(err as Error).message}`);
    process.exitCode = 1;
  }
  if (columns.length > 0) process.stdout.write(tableOf(columns));
}

async function measureOwn(
  name: string,
  command: string[],
  options: BenchOptions,
  signal: AbortSignal,
): Promise<Column> {
  signal.throwIfAborted();
  const { type, bavail, bsize } = statfsSync(options.dir);
  const diskBytes = (bavail * bsize) / COPIES / 2;
  putsWithin(Math.min(diskBytes, OWN_QUOTA_BYTES / 4), options, name);
  const inMemory = type === TMPFS ? ' That is memory, not a disk: name another folder with --dir.' : '';
  tell(`${name}: starting three members, with their data below ${options.dir}.${inMemory}`);
  const members = new Members(options.dir);
  try {
    const leader = await members.start(command, signal);
    return await measure(name, { endpoints: [leader] }, options, diskBytes, signal);
  } catch (err) {
    throw members.failure ?? err;
  } finally {
    await members.remove();
  }
}

/** @param diskBytes of values that may be written, whatever the quota */
async function measure(
  name: string,
  target: Target,
  load: Load,
  diskBytes: number,
  signal: AbortSignal,
): Promise<Column> {
  const client = new KeelClient({ ...target, maxRequestBytes: 2 * VALUE_BYTES_MAX });
  const prefix = `keel-bench/${randomBytes(4).toString('hex')}/`;
  const probe = () => client.put(`${prefix}0`, Buffer.alloc(load.valueBytes), { signal });
  try {
    const { dbSize, dbSizeQuota } = await client.maintenance.status(undefined, { signal });
    // An exhausted quota would stop the writes of all the cluster's users.
    const bytesMax = Math.min(diskBytes, ((dbSizeQuota > 0 ? dbSizeQuota : QUOTA_BYTES) - dbSize) / 4);
    const putsMax = putsWithin(bytesMax, load, name);
    tell(`${name}: writing at most ${formatBytes(Math.floor(bytesMax))} below ${prefix}`);
    try {
      await probe();
      const token = target.auth && (await client.caller.ask(Auth.Authenticate, target.auth, 'read', { signal })).token;
      const progress = (now: PutsResult) =>
        tell(`${name}: ${Math.round(now.elapsedMs / 1000)} s, ${whole(rateOf(now))} puts/s`);
      const result = await measurePuts(load, { target, token, prefix, putsMax, signal, progress });
      signal.throwIfAborted();
      if (result.elapsedMs < load.durationMs) tell(`${name}: ended early, at the limit of bytes.`);
      if (result.ownCpu > 0.8) tell(`${name}: the load took a whole core, so the store may be faster than shown.`);
      return { name, ...result };
    } catch (err) {
      // The client tells why, if the reason lasts.
      if (err instanceof PutRefused) await probe();
      throw err;
    } finally {
      // Members that were started for the measurement are removed whole.
      if (diskBytes === Infinity) await removePrefix(client, prefix, signal);
    }
  } finally {
    await client.close();
  }
}

/** @throws if they are too few for a measurement */
function putsWithin(bytes: number, { valueBytes, clients }: Load, name: string): number {
  const puts = Math.floor(bytes / (valueBytes + ROW_BYTES));
  if (puts < 4 * clients) throw new Error(`${name}: the quota or the disk has too little room; use fewer --clients`);
  return puts;
}

async function removePrefix(client: KeelClient, prefix: string, signal: AbortSignal): Promise<void> {
  try {
    await client.delete(prefix, { prefix: true, ...(signal.aborted ? { timeoutMs: HURRIED_MS } : { signal }) });
    tell(`Removed ${prefix}; its history takes room until the next compaction.`);
  } catch (err) {
    tell(`Could not remove the keys (${(err as Error).message}): run keelctl del --prefix ${prefix}`);
  }
}

function tableOf(columns: readonly Column[]): string {
  const ms = (value: number) => value.toFixed(value < 10 ? 2 : 1);
  const figures = [
    ['puts/s', rateOf, whole],
    ['median, ms', ({ latency }: Column) => latency.quantile(0.5), ms],
    ['99 %, ms', ({ latency }: Column) => latency.quantile(0.99), ms],
    ['slowest, ms', ({ latency }: Column) => latency.max, ms],
  ] as const;
  const rows = [['', ...columns.map(({ name }) => name), ...(columns.length > 1 ? ['ratio'] : [])]];
  for (const [label, of, format] of figures) {
    const values = columns.map(of);
    rows.push([
      label,
      ...values.map(format),
      ...(values.length > 1 ? [`${(values[0]! / values[1]!).toFixed(2)}x`] : []),
    ]);
  }
  return rows
    .map(([label, ...cells]) => `${label!.padEnd(12)}${cells.map((cell) => cell.padStart(14)).join('')}\n`)
    .join('');
}

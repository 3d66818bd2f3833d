/** `keel bench`: throughput and latency of writes. */
import { randomBytes } from 'node:crypto';
import { statfsSync } from 'node:fs';
import { Auth } from '../../base/wire/index.js';
import { KeelClient } from '../../client/index.js';
import { formatBytes } from '../ctl/format-bytes.js';
import { TERMINAL_STOP_SIGNALS } from '../stop-signals.js';
import { kubernetesWork } from './kubernetes/work.js';
import { Members, QUOTA_BYTES as OWN_QUOTA_BYTES } from './members.js';
import type { BenchOptions, Target } from './options.js';
import { parseOptions, USAGE, VALUE_BYTES_MAX } from './options.js';
import { putsWork } from './puts-work.js';
import type { Figure, Work } from './work.js';
import { cleaningUp, Refused } from './work.js';

/** etcd's default, for a server that does not tell its own. */
const QUOTA_BYTES = 2 * 2 ** 30;
/** Copies of a value on a disk with three members: in each log and each store. */
const COPIES = 6;
const TMPFS = 0x01021994;

interface Column {
  readonly name: string;
  readonly figures: readonly Figure[];
}

/** What is known of the members' machine. */
interface Host {
  /** Bytes of values that may be written, whatever the quota. */
  readonly diskBytes: number;
  readonly pids: readonly number[];
}

/** The host of a cluster that runs already. */
const RUNNING: Host = { diskBytes: Infinity, pids: [] };

const tell = (line: string): void => void process.stderr.write(`${line}\n`);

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
  const { load, target, etcd } = options;
  const work = load.work === 'puts' ? putsWork(load) : kubernetesWork(load);
  const columns: Column[] = [];
  try {
    tell(work.title);
    if (target !== null) columns.push(await measure('the endpoints', target, work, RUNNING, stop.signal));
    else columns.push(await measureOwn('Keel', [process.execPath, keel, 'server'], work, options, stop.signal));
    if (etcd !== undefined) columns.push(await measureOwn('etcd', [etcd], work, options, stop.signal));
  } catch (err) {
    if (!stop.signal.aborted) tell(`Error: ${(err as Error).message}`);
    process.exitCode = 1;
  }
  if (columns.length > 0) process.stdout.write(tableOf(columns));
}

async function measureOwn(
  name: string,
  command: string[],
  work: Work,
  { dir, hasTls }: BenchOptions,
  signal: AbortSignal,
): Promise<Column> {
  signal.throwIfAborted();
  const { type, bavail, bsize } = statfsSync(dir);
  const diskBytes = (bavail * bsize) / COPIES / 2;
  checkRoom(Math.min(diskBytes, OWN_QUOTA_BYTES / 4), work, name);
  const inMemory = type === TMPFS ? ' That is memory, not a disk: name another folder with --dir.' : '';
  tell(`${name}: starting three members, with their data below ${dir}.${inMemory}`);
  const members = new Members(dir, { hasTls });
  try {
    const urls = await members.start(command, signal);
    const target = { ...members.access, endpoints: work.usesFollowers ? urls : urls.slice(0, 1) };
    return await measure(name, target, work, { diskBytes, pids: members.pids }, signal);
  } catch (err) {
    throw members.failure ?? err;
  } finally {
    await members.remove();
  }
}

async function measure(
  name: string,
  target: Target,
  work: Work,
  { diskBytes, pids }: Host,
  signal: AbortSignal,
): Promise<Column> {
  const client = new KeelClient({ ...target, maxRequestBytes: 2 * VALUE_BYTES_MAX });
  const prefix = `keel-bench/${randomBytes(4).toString('hex')}/`;
  const probe = () => client.put(`${prefix}0`, Buffer.alloc(work.valueBytes), { signal });
  try {
    const { dbSize, dbSizeQuota } = await client.maintenance.status(undefined, { signal });
    // An exhausted quota would stop the writes of all the cluster's users.
    const bytesMax = Math.min(diskBytes, ((dbSizeQuota > 0 ? dbSizeQuota : QUOTA_BYTES) - dbSize) / 4);
    checkRoom(bytesMax, work, name);
    tell(`${name}: writing at most ${formatBytes(Math.floor(bytesMax))} below ${prefix}`);
    try {
      await probe();
      const token = target.auth && (await client.caller.ask(Auth.Authenticate, target.auth, 'read', { signal })).token;
      const site = {
        client,
        target,
        token,
        prefix,
        pids,
        bytesMax,
        signal,
        tell: (line: string) => tell(`${name}: ${line}`),
      };
      const { figures, ownCpu } = await work.measure(site);
      if (ownCpu > 0.8) site.tell('the load took a whole core, so the store may be faster than shown.');
      return { name, figures };
    } catch (err) {
      // The client tells why, if the reason lasts.
      if (err instanceof Refused) await probe();
      throw err;
    } finally {
      // Members that were started for the measurement are removed whole.
      if (diskBytes === Infinity) await removePrefix(client, prefix, signal);
    }
  } finally {
    await client.close();
  }
}

/** @throws if so many bytes are too few for a measurement */
function checkRoom(bytesMax: number, work: Work, name: string): void {
  const advice = work.adviceFor(bytesMax);
  if (advice !== undefined) throw new Error(`${name}: the quota or the disk has too little room; ${advice}`);
}

async function removePrefix(client: KeelClient, prefix: string, signal: AbortSignal): Promise<void> {
  try {
    await client.delete(prefix, { prefix: true, ...cleaningUp(signal) });
    tell(`Removed ${prefix}; its history takes room until the next compaction.`);
  } catch (err) {
    tell(`Could not remove the keys (${(err as Error).message}): run keelctl del --prefix ${prefix}`);
  }
}

function tableOf(columns: readonly Column[]): string {
  const rows = [['', ...columns.map(({ name }) => name), ...(columns.length > 1 ? ['ratio'] : [])]];
  // A running cluster has no figures of costs, and comes first.
  for (const [i, { label }] of columns[0]!.figures.entries()) {
    const cells = columns.map(({ figures }) => figures[i]!);
    const ratio = cells.length > 1 ? [`${(cells[0]!.value / cells[1]!.value).toFixed(2)}x`] : [];
    rows.push([label, ...cells.map(({ text }) => text), ...ratio]);
  }
  const width = 1 + Math.max(...rows.map(([label]) => label!.length));
  return rows
    .map(([label, ...cells]) => `${label!.padEnd(width)}${cells.map((cell) => cell.padStart(14)).join('')}\n`)
    .join('');
}

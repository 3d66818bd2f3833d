import { TextSet } from '../../base/util/collections/text-map.js';
import type { CallOptions } from '../calls/caller.js';
import { GrpcCode } from '../core/status.js';
import { KeelError } from '../errors.js';
import type { Bytes } from '../messages/bytes.js';
import { fromKey, quoted, toKey } from '../messages/bytes.js';
import { wrongType } from '../messages/encode.js';
import type { GuardOptions } from '../messages/guard.js';
import { checkGuard, comparisonsOf, GUARD_ALIASES } from '../messages/guard.js';
import { CALL_ALIASES, CALL_NAMES, callPart, optionsOf } from '../messages/option-names.js';
import { BatchWriter } from '../recipe-parts/batch-writer.js';
import { gather } from '../recipe-parts/gather.js';
import { overlapped } from '../recipe-parts/overlapped.js';
import { sizeOf, TXN_BYTES_MAX, TXN_OPS_MAX } from '../recipe-parts/txn-limits.js';
import { following } from '../recipe-parts/waits.js';
import type { BasicClient } from '../services/basic-client.js';
import type { Format } from './formats.js';
import { roundTrip } from './formats.js';
import type { Entry } from './put-all-sender.js';
import { PutAllSender } from './put-all-sender.js';

/** The pairs of a key and a value that `putAll` takes, such as a Map, an array or a generator. */
export type PutAllEntries<T> = Iterable<readonly [Bytes, T]> | AsyncIterable<readonly [Bytes, T]>;

/** Options of putAll. `timeoutMs` holds for each request to the cluster, and `guard` for each transaction. */
export interface PutAllOptions extends CallOptions, GuardOptions {}

const readOptions = optionsOf<PutAllOptions>(
  'putAll',
  { ...CALL_NAMES, guard: true },
  { ...CALL_ALIASES, ...GUARD_ALIASES, ttl: 'put(key, value, { ttl })', lease: 'put(key, value, { lease })' },
);

interface Batch {
  /** Number of entries before this batch. */
  readonly start: number;
  readonly sender: PutAllSender;
  /** Whether a later batch with these entries must wait for this one. */
  precedes(entries: readonly Entry[]): boolean;
}

export async function putAll<In>(
  client: BasicClient,
  format: Format<unknown, In>,
  entries: PutAllEntries<In>,
  options?: PutAllOptions,
): Promise<{ written: number }> {
  const progress = { written: 0, inDoubt: 0 };
  try {
    options = readOptions(options);
    checkGuard(options.guard);
    if (!(Symbol.iterator in Object(entries) || Symbol.asyncIterator in Object(entries))) {
      throw wrongType('putAll: the entries', 'an iterable of [key, value], such as Object.entries(object)', entries);
    }
    await writeAll(client, encoded(format, entries), options, progress);
    return { written: progress.written };
  } catch (err) {
    throw Object.assign(err as KeelError, progress, { mayHaveHappened: progress.written + progress.inDoubt > 0 });
  }
}

/** @param progress is set when all batches have ended */
async function writeAll(
  client: BasicClient,
  source: AsyncIterable<Entry>,
  options: PutAllOptions,
  progress: { written: number; inDoubt: number },
): Promise<void> {
  const { caller } = client;
  const call = callPart(options);
  const guard = [options.guard ?? []].flat();
  const ops = TXN_OPS_MAX - guard.flatMap(comparisonsOf).length;
  const writer = new BatchWriter(caller, { ops: Math.max(1, ops), bytes: TXN_BYTES_MAX }, call);
  const shared = { client, guard, options: call };
  const stop = following(call.signal, caller.closed);
  const running = new Map<Batch, Promise<void>>();
  let [taken, reached] = [0, 0];
  /** The first entry that has failed. Batches before it go on, and those after it stop. */
  let failure = { at: Number.POSITIVE_INFINITY, error: null as unknown };

  const write = async ({ start, sender }: Batch, entries: Entry[], earlier: Promise<void>[]) => {
    try {
      await Promise.all(earlier);
      await writer.write(entries, sender);
    } catch (error) {
      if (start < failure.at) failure = { at: start + sender.written, error };
      stop.abort();
    }
    const touched = sender.written + sender.inDoubt;
    if (touched > 0) reached = Math.max(reached, start + touched);
  };
  const begin = async (entries: Entry[]) => {
    const start = taken;
    taken += entries.length;
    const keys = new TextSet(entries.map(({ key }) => key));
    // The server will probably reject such an entry. Nothing overtakes it, so that nothing is in doubt then.
    const isOversized = sizeOf(entries[0] as Entry) > writer.limits.bytes;
    const batch: Batch = {
      start,
      sender: new PutAllSender(shared, () => start > failure.at),
      precedes: (later) => isOversized || later.some(({ key }) => keys.has(key)),
    };
    const earlier = [...running].filter(([other]) => other.precedes(entries)).map(([, done]) => done);
    const done = write(batch, entries, earlier);
    running.set(batch, done);
    await done;
    running.delete(batch);
  };

  let isComplete = false;
  async function* batches() {
    yield* gather(caller, source, () => writer.limits, stop.signal);
    isComplete = !stop.signal.aborted;
  }
  try {
    await overlapped(batches(), begin);
    if (!isComplete) throw KeelError.canceled(stop.signal.reason);
  } catch (error) {
    if (taken < failure.at) failure = { at: taken, error };
  }
  stop.abort();
  progress.written = Math.min(taken, failure.at);
  progress.inDoubt = Math.max(0, reached - progress.written);
  if (failure.at <= taken) throw failure.error;
}

/** @throws KeelError, also for what the iterable or a validator throws, since the error must carry the progress */
async function* encoded<In>(format: Format<unknown, In>, entries: PutAllEntries<In>): AsyncGenerator<Entry> {
  let invalid: KeelError | undefined;
  try {
    for await (const entry of entries) {
      yield await encode(format, entry).catch((err: KeelError) => {
        invalid = err;
        throw err;
      });
    }
  } catch (cause) {
    const reason = cause instanceof Error ? `: ${cause.message}` : '';
    throw (
      invalid ?? new KeelError('ERR_ITERABLE_FAILED', `putAll: the iterable has thrown an error${reason}`, { cause })
    );
  }
}

async function encode<In>(format: Format<unknown, In>, entry: readonly [Bytes, In]): Promise<Entry> {
  if (!Array.isArray(entry) || entry.length !== 2) throw wrongType('putAll: each entry', 'a pair [key, value]', entry);
  const key = toKey(entry[0]);
  if (key === '') {
    throw new KeelError('ERR_EMPTY_KEY', 'etcdserver: key is not provided', { grpcCode: GrpcCode.INVALID_ARGUMENT });
  }
  // The iterable may use its buffer again for the next key.
  const name = typeof entry[0] === 'string' ? entry[0] : fromKey(key);
  try {
    const [value] = await roundTrip(format, name, entry[1]);
    return { key, name, value };
  } catch (cause) {
    if (cause instanceof KeelError) throw cause.with({ key: `${name}` });
    const message = `the schema has thrown an error for the value of ${quoted(name)}`;
    throw new KeelError('ERR_INVALID_VALUE', message, { cause, key: `${name}` });
  }
}

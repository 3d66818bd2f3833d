import { EventType } from '../../base/wire/index.js';
import type { CallOptions } from '../calls/caller.js';
import { deadlineExceeded } from '../core/status.js';
import { KeelError } from '../errors.js';
import type { Bytes } from '../messages/bytes.js';
import { toBuffer, toKey } from '../messages/bytes.js';
import { CALL_ALIASES, optionsOf } from '../messages/option-names.js';
import { countOr } from '../messages/option-values.js';
import type { Header, KeyValue } from '../messages/results.js';
import { toKeyValue } from '../messages/results.js';
import { BackwardSearch } from '../past/backward-search.js';
import { EventReader, unreliableVersion } from '../past/event-reader.js';
import { following, hasCode } from '../recipe-parts/waits.js';
import type { BasicClient } from '../services/basic-client.js';
import type { Format } from './formats.js';
import type { Change, InvalidOptions } from './stored.js';
import { decodeListed, LEFT_OUT } from './stored.js';

/** Options of Values.history. `timeoutMs` holds for the whole call. */
export interface HistoryOptions extends Pick<CallOptions, 'signal' | 'timeoutMs'>, InvalidOptions {
  /** Most changes to read. Default: all. It may come straight from a query string. */
  readonly limit?: number | string | null | undefined;
}

/** Result of Values.history. It is the key's whole history only if `more` is false and `compactRevision` is 0. */
export interface History<T> {
  readonly header: Header;
  /** Newest first, and without a gap. */
  readonly changes: Change<T>[];
  /** Whether the limit has left out older changes. */
  readonly more: boolean;
  /** The store has forgotten the changes up to this revision, except for the value that the key had then. 0 if it has forgotten none. */
  readonly compactRevision: number;
}

/** A write, or without `kv` a deletion. */
interface Version {
  readonly revision: number;
  readonly kv: KeyValue | undefined;
}

const ALL = Number.POSITIVE_INFINITY;

const readOptions = optionsOf<HistoryOptions>(
  'history',
  { limit: true, onInvalid: true, signal: true, timeoutMs: true },
  CALL_ALIASES,
  { limit: countOr(ALL) },
);

export async function history<T>(
  client: BasicClient,
  format: Format<T, never>,
  key: Bytes,
  given: HistoryOptions | undefined,
): Promise<History<T>> {
  const options = readOptions(given);
  const { signal, onInvalid, timeoutMs = client.caller.timeoutMs } = options;
  const limit = Number(options.limit ?? ALL);
  const { timers } = client.caller.core.env;
  const stop = following(signal);
  const timer = timeoutMs > 0 ? timers.set(timeoutMs, () => stop.abort()) : null;
  const { header, versions, compactRevision } = await readVersions(client, key, limit, timeoutMs, stop.signal)
    .catch((err) => {
      const isLate = stop.signal.aborted && !signal?.aborted;
      throw isLate ? timedOut() : err;
    })
    .finally(() => {
      if (timer !== null) timers.clear(timer);
      stop.abort();
    });
  const changes: Change<T>[] = [];
  for (const { revision, kv } of versions.slice(0, limit)) {
    const value = kv && (await decodeListed(format, kv, onInvalid));
    if (value !== LEFT_OUT) changes.push({ key: `${toBuffer(key)}`, value, revision });
  }
  return { header, changes, more: versions.length > limit, compactRevision };
}

const timedOut = () => KeelError.fromStatus(deadlineExceeded({ sent: false, cause: null }));

function silenceError(isProxy: boolean): KeelError {
  const problem =
    "history: the endpoint is a proxy, such as etcd's grpc-proxy, which does not tell when it has sent all changes";
  return isProxy ? new KeelError('ERR_UNIMPLEMENTED', `${problem}; connect to the members`) : timedOut();
}

/** Reads one version beyond the limit, if there is one. */
async function readVersions(client: BasicClient, key: Bytes, limit: number, timeoutMs: number, signal: AbortSignal) {
  const { caller } = client;
  const call = { signal, timeoutMs };
  const unlessCompacted = (revision: number) =>
    client.get(key, { ...call, revision }).catch((err) => (hasCode(err, 'ERR_COMPACTED') ? null : Promise.reject(err)));
  const [{ header, kvs }, first, oldEtcd] = await Promise.all([
    client.get(key, call),
    unlessCompacted(1),
    unreliableVersion(caller, call),
  ]);
  if (oldEtcd !== null) {
    const problem = `history: etcd ${oldEtcd} does not tell when it has sent all changes`;
    throw new KeelError('ERR_UNIMPLEMENTED', `${problem}; upgrade it to at least 3.4.31 or 3.5.13`);
  }
  const start = caller.prefix + toKey(key);
  // With half the time, the reader can say that its endpoint is a proxy before the call times out.
  const reader = new EventReader(caller, { timeoutMs: timeoutMs / 2, signal, silenceError });
  const search = new BackwardSearch<Version>(reader, {
    ranges: [{ start, end: `${start}\0` }],
    limit,
    fragment: true,
    add(byRevision, { type, kv }) {
      const revision = kv.modRevision;
      byRevision.set(revision, {
        revision,
        kv: type === EventType.PUT ? toKeyValue(kv, caller.prefix.length) : undefined,
      });
      // The search ends before it reaches the older values, which may be large.
      if (byRevision.size > limit + 1) byRevision.delete(byRevision.keys().next().value as number);
    },
  });
  const newest = kvs[0]?.modRevision ?? header.revision;
  const versions = await search.upTo(newest, first === null);
  const { compactRevision } = search;
  if (compactRevision > 0 && versions.length <= limit) {
    // A compaction keeps the value that a key has at its revision.
    const kv = newest <= compactRevision ? kvs[0] : (await unlessCompacted(compactRevision))?.kvs[0];
    if (kv !== undefined) versions.push({ revision: kv.modRevision, kv });
  }
  return { header, versions, compactRevision };
}

import { poolsOf } from '../../../base/memory/index.js';
import { assert } from '../../../base/util/assert.js';
import type { Env, IoCallback } from '../../../base/util/interfaces/env.js';
import type { Task } from '../../../base/util/time/task.js';
import { wait } from '../../../base/util/time/task.js';
import type { Entry, HardState, Metadata } from '../../../base/wire/index.js';
import { entryWire } from '../../../base/wire/index.js';
import type { StoredBackend } from '../../storage/backend/index.js';
import { BackendError, openBackend } from '../../storage/backend/index.js';
import type { WalOpened, WalOptions, WalPoint } from '../../storage/wal/index.js';
import { segmentsAmong, Wal, WalError } from '../../storage/wal/index.js';
import type { MemberConfig } from '../config.js';
import { damageOf, noteDamage } from '../data-dir/damage.js';
import { publishedIn } from '../data-dir/listed-members.js';
import { readNote } from '../data-dir/markers.js';
import { logFolder, markFile, storeFolder } from '../data-dir/paths.js';
import { readClusterVersion } from '../state/cluster-version.js';
import { membersAt, parseConfState } from '../state/conf-changes.js';
import { loadMembers } from '../state/load.js';
import type { Facts, StoreFacts } from './facts.js';

/** Opens the store and the log for a start, and holds the rules of durability between the two. */
export class Storage {
  readonly #env: Env;
  readonly #config: MemberConfig;
  #backend: StoredBackend | null = null;
  #store: StoreFacts | null = null;
  #log: WalOpened<Wal> | null = null;
  #wal: Wal | null = null;
  #canRebuild = false;
  /** Until a member runs on the store, the start repairs damage or refuses it. */
  #hasMember = false;

  constructor(env: Env, config: MemberConfig) {
    this.#env = env;
    this.#config = config;
  }

  get backend(): StoredBackend {
    assert(this.#backend !== null, () => 'the store is not open');
    return this.#backend;
  }

  get log(): WalOpened<Wal> {
    assert(this.#log !== null, () => 'the log is not open');
    return this.#log;
  }

  facts(): Pick<Facts, 'store' | 'log'> {
    if (this.#log === null) return { store: this.#store, log: null };
    const { metadata: owner, hardState, entries } = this.#log;
    const { appliedIndex, appliedTerm, confState } = this.backend;
    const members = membersAt(parseConfState(confState), entries);
    const isBlank = hardState === null && entries.length === 0 && appliedIndex === 0;
    const hasServed = (entries.at(-1)?.term ?? appliedTerm) > 1;
    const isAlone = members.size === 1 && members.has(owner.nodeId);
    const voters = [...members].flatMap(([id, { isLearner }]) => (isLearner ? [] : [id]));
    const name = entries.map(publishedIn).findLast((one) => one?.id === owner.nodeId)?.name;
    const log = { owner, name, isBlank, hasServed, isAlone, voters, canRebuild: this.#canRebuild };
    return { store: this.#store, log };
  }

  /** Opens the store, or creates an empty one. */
  *openStore(): Task<void> {
    const { tuning, dataDir } = this.#config;
    const { flushIntervalMs: flushMs, largeRowBytes, valueFileBytes } = tuning;
    const { buffer } = poolsOf(this.#config);
    const sizes = { flushBytes: Math.min(tuning.flushBytes, Math.ceil(buffer / 2)), overlayBytesMax: 2 * buffer };
    const rules = { beforeFlush: this.#beforeFlush, onError: this.#onError };
    const options = { ...rules, ...sizes, flushMs, largeRowBytes, valueFileBytes, replayFrom: this.#replayFrom() };
    const backend = yield* wait<StoredBackend>((done) => openBackend(this.#env, storeFolder(dataDir), options, done));
    this.#backend = backend;
    const { owner, appliedIndex: applied } = backend;
    const { voters } = parseConfState(backend.confState);
    const hasPeers = voters.length === 0 ? null : voters.some((id) => id !== owner?.memberId);
    // Set these facts now: a repair needs them even if loading the members fails on damaged rows.
    const ids = owner ? { nodeId: owner.memberId, clusterId: owner.clusterId } : null;
    this.#store = { owner: ids, applied, hasPeers, version: null, members: [] };
    const members = (yield* loadMembers(backend)).all();
    this.#store = { ...this.#store, members, version: readClusterVersion(backend).decided };
  }

  /** A member applies committed entries before its own log has synced them, but the store's files must never be ahead of the log. */
  readonly #beforeFlush = (proceed: IoCallback): void => {
    // No entry is applied before the log is open.
    if (this.#wal === null) proceed(null);
    else this.#wal.afterSaves(proceed);
  };

  readonly #onError = (err: BackendError): void => {
    if (!this.#hasMember) return;
    if (damageOf(err, this.#config) !== null) noteDamage(this.#env.disk, this.#config.dataDir, 'store', err.message);
    this.#env.fatal(err);
  };

  /**
   * Lowest index of a flush that can be replayed from the log. The log must also reach back to the previous flush, which may be in
   * the previous segment.
   */
  #replayFrom(): number {
    const [first, second] = segmentsAmong(this.#env.disk.list(logFolder(this.#config)));
    if (this.#config.onDiskDamage === 'stop' || first === undefined) return Number.POSITIVE_INFINITY;
    return first.sequence === 0 ? 1 : (second ?? first).index;
  }

  /** @throws BackendError if the log is intact, but the store that it continues from is missing */
  openLog(): void {
    const { disk, log } = this.#env;
    const dir = logFolder(this.#config);
    const from = this.#applied();
    const hadMark = Wal.promise(disk, dir, markFile(this.#config.dataDir)) !== null;
    try {
      this.#take(Wal.open(disk, dir, from, this.#logOptions()));
    } catch (err) {
      const lacksEntries = err instanceof WalError && (err.code === 'ERR_WAL_GAP' || err.code === 'ERR_WAL_MISSING');
      if (from.index > 0 || !lacksEntries) throw err;
      throw new BackendError('ERR_CORRUPT', `the store is gone, and cannot be made of the log: ${err.reason}`, err);
    }
    const { dataDir } = this.#config;
    // This reads the whole log, so only the start of a diverged member does it.
    if (readNote(disk, dataDir, 'state.diverged')) this.#canRebuild = Wal.isComplete(disk, dir, markFile(dataDir));
    const { hardState, entries, cut, uncertain } = this.log;
    // Only warn of a missing mark: an intact log needs none, and Wal.open has now written a new mark.
    if (!hadMark && hardState !== null) log.warn('there was no readable mark beside the write-ahead log', { dir });
    log.info('opened the write-ahead log', {
      'applied-index': from.index,
      entries: entries.length,
      'last-index': entries.at(-1)?.index ?? from.index,
      'commit-index': hardState?.commit ?? 0,
      term: hardState?.term ?? 0,
    });
    if (cut !== null) log.warn('cut a torn tail off the write-ahead log', { ...cut, uncertain });
  }

  createLog(metadata: Metadata): void {
    const wal = Wal.create(this.#env.disk, logFolder(this.#config), metadata, this.#logOptions());
    this.#take({ wal, metadata, hardState: null, entries: [], older: [], snapshots: [], cut: null, uncertain: false });
  }

  /** Replaces a missing log by a new one that starts after the store's state, with the vote withheld. */
  replaceLog(): void {
    const from = this.#applied();
    this.#take(Wal.replace(this.#env.disk, logFolder(this.#config), from, this.#logOptions()));
    this.#env.log.warn('started a new log in place of a missing one', {
      'applied-index': from.index,
      term: this.log.hardState?.term ?? 0,
    });
  }

  /** Durably appends entries that no leader has proposed. The member then needs no leader to catch it up, so it may vote. */
  *append(hardState: HardState, entries: readonly Entry[]): Task<void> {
    const { log } = this;
    for (const entry of entries) entryWire(entry);
    yield* wait((done) => log.wal.save(hardState, entries as never, { sync: true }, done));
    if (log.uncertain) log.wal.settle();
    this.#log = { ...log, hardState, entries: [...log.entries, ...entries], uncertain: false };
  }

  /** Closes the log and the store, before a repair or after a refusal. Ignores errors of closing, which would only hide the cause. */
  *close(): Task<void> {
    for (const part of [this.#log?.wal, this.#backend]) if (part) yield* wait((done) => part.close(() => done(null)));
    this.#backend = null;
    this.#store = null;
    this.#log = null;
    this.#wal = null;
    this.#canRebuild = false;
  }

  /** Ends the start. The rules keep this object alive, so it drops the entries that were read from the log. */
  leaveToMember(): void {
    this.#hasMember = true;
    this.#log = null;
  }

  #take(log: WalOpened<Wal>): void {
    this.#log = log;
    this.#wal = log.wal;
    this.backend.adopt({ memberId: log.metadata.nodeId, clusterId: log.metadata.clusterId });
  }

  #applied(): WalPoint {
    return { index: this.backend.appliedIndex, term: this.backend.appliedTerm };
  }

  #logOptions(): WalOptions {
    const { tuning, maxWals, snapshotCatchUpEntries: keepEntries, dataDir } = this.#config;
    const keepBytes = poolsOf(this.#config).caches / 2;
    return { segmentBytes: tuning.walSegmentBytes, maxWals, keepEntries, keepBytes, markFile: markFile(dataDir) };
  }
}

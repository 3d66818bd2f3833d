import type { Disk } from '../../../../base/util/interfaces/env.js';
import type { Entry, HardState, Metadata, WalSnapshot } from '../../../../base/wire/index.js';
import { entryWire } from '../../../../base/wire/index.js';
import type { WalPoint } from '../../../storage/wal/index.js';
import { scanForeignLog, WalError } from '../../../storage/wal/index.js';

/** The contents of etcd's log other than its entries. */
export interface LogOutline {
  readonly metadata: Metadata;
  readonly hardState: HardState;
  /**
   * The committed snapshot records, oldest first. As in etcd, a record beyond the commit index is ignored: a crash interrupted the
   * install of its snapshot.
   */
  readonly snapshots: readonly WalSnapshot[];
}

/** @throws WalError */
export function readOutline(disk: Disk, dir: string): LogOutline {
  let hardState: HardState = { term: 0, vote: 0n, commit: 0 };
  const snapshots: WalSnapshot[] = [];
  const metadata = scanForeignLog(disk, dir, {
    hardState: (newer) => {
      hardState = newer;
    },
    snapshot: (snapshot) => snapshots.push(snapshot),
  });
  const committed = snapshots.filter(({ index }) => index > 0 && index <= hardState.commit);
  return { metadata, hardState, snapshots: committed.sort((a, b) => a.index - b.index) };
}

/** The end of etcd's log, from which the member continues. */
export interface LogEnd {
  /** Position of the entry just before the first of `entries`. */
  readonly base: WalPoint;
  /** Position of the database's state, at or after `base`. */
  readonly applied: WalPoint;
  readonly entries: readonly Entry[];
  /** The entries that `isWanted` has picked, from the whole log. */
  readonly picked: readonly Entry[];
  /** The log has no gap from this index to its end. */
  readonly firstIndex: number;
}

/** Limits of the applied entries that are kept, so that a member that lags slightly needs no snapshot. */
const KEPT_ENTRIES = 5000;
const KEPT_BYTES = 8 << 20;

/**
 * Reads the entries after the database's index, and the last few entries before it. Memory does not grow with the applied part of
 * the log.
 * @throws WalError if the log does not continue the database
 */
export function readEnd(
  disk: Disk,
  dir: string,
  { snapshots, hardState }: LogOutline,
  appliedIndex: number,
  isWanted: (entry: Entry) => boolean,
): LogEnd {
  const run = new Run(appliedIndex);
  const picked: Entry[] = [];
  const dropPickedFrom = (index: number): void => {
    while ((picked.at(-1)?.index ?? 0) >= index) picked.pop();
  };
  scanForeignLog(disk, dir, {
    entry: (entry) => {
      run.add(entry);
      dropPickedFrom(entry.index);
      if (isWanted(entry)) picked.push(entry);
    },
    snapshot: ({ index, term }) => {
      const counts = snapshots.some((one) => one.index === index && one.term === term);
      if (!counts || !run.isReplacedBy({ index, term })) return;
      run.restartAfter(index);
      dropPickedFrom(index + 1);
    },
  });

  const { entries, firstIndex, lastIndex } = run;
  const lacks = (what: string): WalError => new WalError('ERR_WAL_GAP', what, dir);
  const needed = Math.max(appliedIndex, hardState.commit);
  if (lastIndex < needed) throw lacks(`the log ends at entry ${lastIndex}, but entry ${needed} was committed`);
  const snapshot = appliedIndex === 0 ? { term: 0 } : snapshots.find(({ index }) => index === appliedIndex);
  const term = run.termAt(appliedIndex) ?? snapshot?.term;
  if (term === undefined || firstIndex > appliedIndex + 1) {
    throw lacks(`the log begins at entry ${firstIndex}, but the database is at entry ${appliedIndex}`);
  }
  const applied = { index: appliedIndex, term };
  const first = entries[0];
  if (first === undefined || first.index > appliedIndex) return { base: applied, applied, entries, picked, firstIndex };
  // Make the first entry the base, so that the new log never begins at entry 1. A repair would mistake such a log for complete, although
  // a restored cluster has rows that no entry wrote.
  return { base: { index: first.index, term: first.term }, applied, entries: entries.slice(1), picked, firstIndex };
}

/** The newest entries that follow each other without a gap. */
class Run {
  readonly #appliedIndex: number;
  readonly entries: Entry[] = [];
  /** Index at which the run began. `entries` may begin later, but not after the applied index. */
  firstIndex = 1;
  lastIndex = 0;
  #bytes = 0;

  constructor(appliedIndex: number) {
    this.#appliedIndex = appliedIndex;
  }

  /** Adds an entry, which replaces any entry at the same index and all later entries. */
  add(entry: Entry): void {
    const { entries } = this;
    if (entry.index > this.lastIndex + 1 || entry.index < this.firstIndex) this.restartAfter(entry.index - 1);
    while ((entries.at(-1)?.index ?? 0) >= entry.index) this.#bytes -= entryWire(entries.pop()!).length;
    entries.push(entry);
    this.#bytes += entryWire(entry).length;
    this.lastIndex = entry.index;
    // Trimmed only at twice the limits, since each splice moves all entries.
    const isLarge = entries.length > 2 * KEPT_ENTRIES || this.#bytes > 2 * KEPT_BYTES;
    if (isLarge && entry.index <= this.#appliedIndex) this.#trim();
  }

  #trim(): void {
    const { entries } = this;
    let count = 0;
    while (count < entries.length - 1 && (entries.length - count > KEPT_ENTRIES || this.#bytes > KEPT_BYTES)) {
      this.#bytes -= entryWire(entries[count++]!).length;
    }
    entries.splice(0, count);
  }

  termAt(index: number): number | undefined {
    return this.entries[index - (this.entries[0]?.index ?? 0)]?.term;
  }

  /** Whether a snapshot came from the leader and replaces this log. The member's own snapshots match an entry of the log. */
  isReplacedBy({ index, term }: WalPoint): boolean {
    return index > this.lastIndex || (this.termAt(index) ?? term) !== term;
  }

  restartAfter(index: number): void {
    this.entries.length = 0;
    this.#bytes = 0;
    this.firstIndex = index + 1;
    this.lastIndex = index;
  }
}

import type { MemoryBudget } from '../../../base/memory/index.js';
import { Age } from '../../../base/memory/index.js';
import { hex } from '../../../base/util/bytes/hex.js';
import type { Logger } from '../../../base/util/interfaces/log.js';
import type { PeerHub } from '../../peer/index.js';
import type { Entry, OlderLog, Raft } from '../../raft/index.js';
import type { Wal, WalCursor } from '../../storage/wal/index.js';

/** Bytes of applied entries that stay in memory although no follower needs them. */
const REPLICATED_BYTES_MAX = 512 << 10;

export interface TrimmedLogParts {
  readonly log: Logger;
  readonly raft: Raft;
  readonly wal: Pick<Wal, 'cursor'>;
  readonly hub: Pick<PeerHub, 'activeSince'>;
  readonly wake: () => void;
}

/**
 * Keeps raft's memory small without shortening the log. Applied entries are dropped from memory early, and a follower
 * that needs them gets them from the WAL's segments, until the log compactor discards them.
 *
 *     compacted | in the WAL alone | in raft's memory
 *   ------------+------------------+------------------>
 *             #base              #end
 */
export class TrimmedLog implements OlderLog {
  readonly #parts: TrimmedLogParts;
  readonly #memory: Pick<MemoryBudget, 'pools' | 'scale'>;
  #base = 0;
  /** Last trimmed index. It is valid only if raft's memory begins right after it, since a snapshot may have replaced the log. */
  #end = -1;
  #bytes = 0;
  /** Terms from #base to #end, each with the first index that has it. */
  #terms: { readonly index: number; readonly term: number }[] = [];
  /** Bytes of entries left in raft's memory after the last attempt to trim. */
  #left = 0;
  /** Entries that a connected follower still lacks stay in memory until they are old. */
  readonly #age = new Age('entries');
  readonly #cursors = new Map<bigint, WalCursor>();
  /** Followers for which entries were read in this turn. */
  readonly #served = new Set<bigint>();

  constructor(parts: TrimmedLogParts, memory: Pick<MemoryBudget, 'pools' | 'scale'>) {
    this.#parts = parts;
    this.#memory = memory;
  }

  get #hasTrimmed(): boolean {
    return this.#end === this.#parts.raft.log.firstIndex - 1;
  }

  get firstIndex(): number {
    return this.#hasTrimmed ? this.#base + 1 : this.#parts.raft.log.firstIndex;
  }

  get appliedIndex(): number {
    return this.#parts.raft.appliedIndex;
  }

  /** Estimated bytes of the whole log, in memory or not. */
  get logBytes(): number {
    return this.#parts.raft.log.bytes + (this.#hasTrimmed ? this.#bytes : 0);
  }

  /** Discards the entries up to `index`. */
  compact(index: number): void {
    if (!this.#hasTrimmed || index >= this.#end) {
      this.#end = -1;
      return this.#parts.raft.compact(index);
    }
    this.#bytes *= (this.#end - index) / (this.#end - this.#base);
    this.#base = index;
    this.#terms = this.#terms.slice(this.#terms.findLastIndex((run) => run.index <= index));
  }

  termAt(_id: bigint, index: number): number {
    if (!this.#hasTrimmed || index < this.#base) return -1;
    return this.#terms.findLast((run) => run.index <= index)?.term ?? -1;
  }

  read(id: bigint, from: number, last: number, maxBytes: number): readonly Entry[] {
    // Read at most once per turn for each follower, so that clients and heartbeats are served in between.
    if (this.#served.has(id)) return [];
    this.#served.add(id);
    const cursor = this.#cursors.get(id) ?? this.#parts.wal.cursor();
    this.#cursors.set(id, cursor);
    try {
      return cursor.read({ from, last, maxBytes, termAt: (index) => this.termAt(id, index) });
    } catch (err) {
      this.#end = -1;
      this.#cursors.clear();
      this.#parts.log.warn('the log cannot be read back for a member, which will get a snapshot', {
        'remote-peer-id': hex(id),
        error: (err as Error).message,
      });
      return [];
    }
  }

  tick(now: number): void {
    if (this.#age.tick(now, this.appliedIndex)) this.#left = 0;
  }

  turnEnded(): void {
    const { raft, wake } = this.#parts;
    if (this.#served.size > 0) {
      this.#served.clear();
      raft.replicate();
      wake();
    }
    const { pools, scale } = this.#memory;
    const wanted = Math.min(REPLICATED_BYTES_MAX, pools.buffer) * scale;
    this.#left = Math.min(this.#left, raft.log.bytes);
    // The log is trimmed in steps, since each step copies raft's list of entries.
    if (raft.log.bytes <= Math.max(wanted, this.#left + wanted / 4)) return;
    const forced = raft.log.compactableTo((pools.caches / 2) * scale);
    const unneeded = Math.max(this.#replicated(), this.#age.old);
    this.#trim(Math.max(forced, Math.min(raft.log.compactableTo((3 * wanted) / 4), unneeded)));
    // If entries stayed only because they are not applied and synced yet, try again next turn, even if no new entries arrive.
    this.#left = forced === raft.log.appliedStable && forced < raft.commitIndex ? 0 : raft.log.bytes;
  }

  /** Last index that every connected follower has; Infinity unless this member leads. */
  #replicated(): number {
    const { raft, hub } = this.#parts;
    const followers = raft.isLeader ? raft.status().progress.filter(({ id }) => id !== raft.id) : [];
    return Math.min(...followers.filter(({ id }) => hub.activeSince(id) >= 0).map(({ match }) => match));
  }

  #trim(to: number): void {
    const { raft } = this.#parts;
    if (to < raft.log.firstIndex) return;
    if (!this.#hasTrimmed) {
      this.#base = raft.log.firstIndex - 1;
      this.#bytes = 0;
      this.#terms = [{ index: this.#base, term: raft.log.term(this.#base) }];
    }
    for (let index = raft.log.firstIndex; this.#terms.at(-1)?.term !== raft.log.term(to); index++) {
      if (raft.log.term(index) !== this.#terms.at(-1)?.term) this.#terms.push({ index, term: raft.log.term(index) });
    }
    const before = raft.log.bytes;
    raft.compact(to);
    this.#bytes += before - raft.log.bytes;
    this.#end = to;
  }
}

import { hex } from '../../../../base/util/bytes/hex.js';
import type { Env } from '../../../../base/util/interfaces/env.js';
import type { Logger } from '../../../../base/util/interfaces/log.js';
import type { PeerHub } from '../../../peer/index.js';
import type { Entry, OlderLog, Raft } from '../../../raft/index.js';
import type { Wal, WalCursor } from '../../../storage/wal/index.js';
import type { MemberConfig } from '../../config.js';
import { defaultQuotaBytes } from '../../config.js';

/** The log is no longer kept for a member that has been disconnected for this many election timeouts. */
const AWAY_CHECKS = 30;
/** Segments of the log that must still fit on its disk, since a full disk stops the member. */
const SPARE_SEGMENTS = 4;

export interface KeptLogParts {
  readonly env: Env;
  readonly log: Logger;
  readonly config: MemberConfig;
  readonly raft: Raft;
  readonly wal: Wal;
  readonly hub: PeerHub;
  readonly wake: () => void;
}

/** The log that is kept for one member. */
interface Hold {
  /** Term in which this member leads. */
  readonly term: number;
  /** Terms of the entries from the snapshot on, each with the first index that has it. */
  readonly terms: readonly { readonly index: number; readonly term: number }[];
  readonly cursor: WalCursor;
  /** The member needs the entries after this index. */
  index: number;
  /** Commit index at the last check. A member that reaches it by the next check has caught up. */
  target: number;
  awayChecks: number;
  hasRead: boolean;
}

/**
 * Leader: keeps the log after a snapshot until its receiver has caught up. Otherwise the member would need the next snapshot as
 * soon as it had installed one. Raft's in-memory log is compacted as usual, but the entries stay in the WAL's segments, and are read back
 * from there.
 */
export class KeptLog implements OlderLog {
  readonly #parts: KeptLogParts;
  readonly #rest: OlderLog;
  readonly #holds = new Map<bigint, Hold>();
  /** Bytes of log that are kept for a member at most. */
  readonly #bytesMax: number;
  #checkAt = 0;

  /** @param rest serves the members for which nothing is kept */
  constructor(parts: KeptLogParts, rest: OlderLog) {
    this.#rest = rest;
    this.#parts = parts;
    this.#bytesMax = Math.max(parts.config.quotaBackendBytes, defaultQuotaBytes);
  }

  /** Keeps the entries after `index`, which raft still has, for a member. */
  hold(id: bigint, index: number): void {
    const { raft, wal } = this.#parts;
    const terms = [{ index, term: raft.log.term(index) }];
    for (let i = index + 1; i <= raft.lastIndex && terms.at(-1)?.term !== raft.term; i++) {
      if (raft.log.term(i) !== terms.at(-1)?.term) terms.push({ index: i, term: raft.log.term(i) });
    }
    const target = Number.POSITIVE_INFINITY;
    this.#holds.set(id, { term: raft.term, terms, cursor: wal.cursor(), index, target, awayChecks: 0, hasRead: false });
  }

  release(id: bigint): void {
    this.#holds.delete(id);
  }

  /** Index after which the WAL must keep all entries; Infinity if none are needed. */
  get neededAfter(): number {
    return Math.min(...[...this.#holds.values()].map(({ index }) => index));
  }

  termAt(id: bigint, index: number): number {
    const hold = this.#holds.get(id);
    if (hold === undefined) return this.#rest.termAt(id, index);
    if (hold.term !== this.#parts.raft.term || index < hold.index) return -1;
    return hold.terms.findLast((run) => run.index <= index)?.term ?? -1;
  }

  read(id: bigint, from: number, last: number, maxBytes: number): readonly Entry[] {
    const hold = this.#holds.get(id);
    if (hold === undefined) return this.#rest.read(id, from, last, maxBytes);
    // Read at most once per turn, so that clients and heartbeats are served in between.
    if (hold.hasRead) return [];
    hold.hasRead = true;
    try {
      return hold.cursor.read({ from, last, maxBytes, termAt: (index) => this.termAt(id, index) });
    } catch (err) {
      this.#giveUp(id, `the log cannot be read back: ${(err as Error).message}`);
      return [];
    }
  }

  turnEnded(): void {
    if (this.#holds.size === 0) return;
    for (const hold of this.#holds.values()) {
      if (!hold.hasRead) continue;
      hold.hasRead = false;
      this.#parts.raft.replicate();
      this.#parts.wake();
    }
  }

  tick(now: number): void {
    if (this.#holds.size === 0 || now < this.#checkAt) return;
    const { raft, hub, wal, config } = this.#parts;
    this.#checkAt = now + config.electionMs;
    const { progress } = raft.status();
    for (const [id, hold] of this.#holds) {
      const match = hold.term === raft.term ? progress.find((peer) => peer.id === id)?.match : undefined;
      hold.awayChecks = hub.activeSince(id) < 0 ? hold.awayChecks + 1 : 0;
      if (match === undefined || match >= hold.target || hold.awayChecks > AWAY_CHECKS) {
        this.release(id);
        continue;
      }
      hold.index = Math.max(hold.index, match);
      hold.target = raft.commitIndex;
      if (hold.index + 1 >= raft.log.firstIndex) continue;
      if (wal.bytesAfter(hold.index) > this.#bytesMax) {
        this.#giveUp(
          id,
          `it is more than ${this.#bytesMax} bytes behind; write less, or give it a faster network link`,
        );
      } else if (!wal.hasRoomFor(SPARE_SEGMENTS)) this.#giveUp(id, 'the disk of the log is nearly full');
    }
  }

  #giveUp(id: bigint, reason: string): void {
    this.release(id);
    this.#parts.log.warn('stopped keeping the log for a member, which will need another snapshot', {
      'remote-peer-id': hex(id),
      reason,
    });
  }
}

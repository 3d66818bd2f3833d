import { hex } from '../../../base/util/bytes/hex.js';
import type { Logger } from '../../../base/util/interfaces/log.js';
import { majority } from '../../../base/util/majority.js';
import type { HashKvResult } from '../../mvcc/index.js';
import type { PeerHub, PeerResponder, RequestOf } from '../../peer/index.js';
import type { Raft } from '../../raft/index.js';
import type { ServerError } from '../errors.js';

/** Hash of a member's keys. `revision` is that member's newest revision. */
export type KeysHash = HashKvResult;

export interface CorruptionView {
  readonly raft: Raft;
  readonly hub: PeerHub;
  readonly log: Logger;
  readonly memberId: bigint;
  readonly compactRevision: number;
  /** Timeout of a peer's response, ms. */
  readonly requestTimeoutMs: number;
  /** Hashes this member's keys. @param revision 0: the current one */
  hash(revision: number, cb: (err: ServerError | null, hash: KeysHash | null) => void): void;
  /** Calls back when every entry committed before the call is applied here. */
  whenCurrent(cb: (err: ServerError | null) => void): void;
  /** @param memberId 0n if it is unknown which member is corrupt */
  raiseCorrupt(memberId: bigint): void;
}

export interface CorruptionOptions {
  readonly initial: boolean;
  /** The interval between checks in ms, or 0 to turn them off. */
  readonly everyMs: number;
  /** The interval between checks of the compaction hashes in ms, or 0 to turn them off. */
  readonly compactEveryMs: number;
}

/**
 * Compares the members' keys by HashKV, as etcd's corrupt.go does: before a member serves, at an interval, and after
 * compactions. Finds rows that were changed on disk, which the running hash of divergence.ts cannot see. Each check reads all
 * rows.
 */
export class CorruptionCheck {
  readonly #view: CorruptionView;
  readonly #options: CorruptionOptions;
  #nextCheck: number;
  #nextCompact: number;
  /** Last compact revision that was checked on all members, or found different. */
  #checked = -1;
  #busy = false;

  constructor(view: CorruptionView, options: CorruptionOptions, now: number) {
    this.#view = view;
    this.#options = options;
    this.#nextCheck = now + options.everyMs;
    this.#nextCompact = now + options.compactEveryMs;
  }

  /** Checks before the member serves. @param cb receives the reason not to serve, or null */
  initial(cb: (why: string | null) => void): void {
    if (!this.#options.initial) return cb(null);
    const { log, memberId } = this.#view;
    log.info('starting initial corruption check', { 'local-member-id': hex(memberId) });
    this.#view.hash(0, (err, own) => {
      if (err !== null || own === null) return cb(`${hex(memberId)} failed to fetch hash (${err?.message})`);
      this.#peers(own.revision, (peers) => {
        let different = 0;
        for (const [id, peer] of peers) {
          if (peer.hash === own.hash) continue;
          const same = peer.compactRevision === own.compactRevision;
          if (same) different++;
          log.warn(`found different ${same ? 'hash' : 'compact revision'} values from remote peer`, {
            'local-member-id': hex(memberId),
            'remote-peer-id': hex(id),
            'local-member-revision': own.revision,
            'local-member-hash': own.hash,
            'remote-peer-hash': peer.hash,
          });
        }
        if (different > 0) return cb(`${hex(memberId)} found data inconsistency with peers`);
        log.info('initial corruption checking passed; no corruption', { 'local-member-id': hex(memberId) });
        cb(null);
      });
    });
  }

  tick(now: number): void {
    const { everyMs, compactEveryMs } = this.#options;
    const byTime = everyMs > 0 && now >= this.#nextCheck;
    const byCompaction = compactEveryMs > 0 && now >= this.#nextCompact;
    if (byTime) this.#nextCheck = now + everyMs;
    if (byCompaction) this.#nextCompact = now + compactEveryMs;
    if (this.#busy || !this.#view.raft.isLeader) return;
    if (byTime) this.#periodic();
    else if (byCompaction) this.#compacted();
  }

  #finish = (): void => {
    this.#busy = false;
  };

  /** Hashes the leader's keys, its peers' keys, and the leader's again, in case of writes in between. */
  #periodic(): void {
    const { log, memberId } = this.#view;
    this.#busy = true;
    this.#view.hash(0, (err, own) => {
      if (err !== null || own === null) return this.#finish();
      this.#peers(own.revision, (peers) => {
        this.#view.whenCurrent((currentError) => {
          if (currentError !== null) return this.#finish();
          this.#view.hash(0, (againError, later) => {
            this.#finish();
            if (againError !== null || later === null) return;
            const wrong = new Set<bigint>();
            const sameState = later.revision === own.revision && later.compactRevision === own.compactRevision;
            if (sameState && later.hash !== own.hash) wrong.add(memberId);
            for (const [id, peer] of peers) {
              const ahead = peer.revision > later.revision || peer.compactRevision > later.compactRevision;
              const differs = peer.compactRevision === own.compactRevision && peer.hash !== own.hash;
              if (ahead || differs) wrong.add(id);
            }
            log.info('finished peer corruption check', { 'number-of-peers-checked': peers.size });
            // As in etcd, the alarm names only the first member found.
            const [first] = wrong;
            if (first !== undefined) this.#raise(first, own.revision);
          });
        });
      });
    });
  }

  /** Compares the keys at the last compact revision. Members that differ from the majority are corrupt. */
  #compacted(): void {
    const { log, memberId, raft } = this.#view;
    const revision = this.#view.compactRevision;
    if (revision <= 0 || revision === this.#checked) return;
    this.#busy = true;
    this.#view.hash(revision, (err, own) => {
      if (err !== null || own === null) return this.#finish();
      this.#peers(revision, (peers) => {
        this.#finish();
        const comparable = [...peers].filter(([, peer]) => peer.compactRevision === own.compactRevision);
        const all: [bigint, number][] = [
          [memberId, own.hash],
          ...comparable.map(([id, peer]): [bigint, number] => [id, peer.hash]),
        ];
        const hashes = new Set(all.map(([, hash]) => hash));
        log.info('finished compaction hash check', {
          'compact-revision': revision,
          'number-of-peers-checked': comparable.length,
        });
        if (hashes.size === 1) {
          const { voters } = raft.confState;
          if (all.length >= voters.length) this.#checked = revision;
          return;
        }
        this.#checked = revision;
        const quorum = majority(raft.confState.voters.length);
        const right = [...hashes].find((hash) => all.filter(([, other]) => other === hash).length >= quorum);
        if (right === undefined) return this.#raise(0n, revision);
        for (const [id, hash] of all) if (hash !== right) this.#raise(id, revision);
      });
    });
  }

  #raise(id: bigint, revision: number): void {
    this.#view.log.error('found data inconsistency with peers', { 'remote-peer-id': hex(id), revision });
    this.#view.raiseCorrupt(id);
  }

  /** Collects the peers' hashes. A peer that lags, or has compacted further, answers with an error and is left out. */
  #peers(revision: number, cb: (peers: Map<bigint, KeysHash>) => void): void {
    const { hub, raft, log, memberId, requestTimeoutMs } = this.#view;
    const { voters, learners } = raft.confState;
    const others = [...voters, ...learners].filter((id) => id !== memberId);
    const peers = new Map<bigint, KeysHash>();
    let left = others.length;
    if (left === 0) return cb(peers);
    for (const id of others) {
      hub.request(id, 'hash-kv', { revision }, requestTimeoutMs, (err, body) => {
        if (err === null) peers.set(id, body as KeysHash);
        else {
          log.warn('failed hash kv request', {
            'requested-revision': revision,
            'remote-peer-id': hex(id),
            error: err.message,
          });
        }
        if (--left === 0) cb(peers);
      });
    }
  }

  onHashKv({ revision }: RequestOf<'hash-kv'>, reply: PeerResponder<KeysHash>): void {
    this.#view.hash(revision, reply);
  }
}

import type { Clock, Timers } from '../../../base/util/interfaces/env.js';
import type { MemberParts } from '../replication/parts.js';
import type { History } from './history.js';
import type { Age } from './plan/ages.js';
import type { Progress } from './plan/coverage.js';
import type { Encryption, NewestFile, PeerKeys } from './plan/encryption.js';
import type { Clocks } from './write/clocks.js';

/** The status that members exchange in the peer request `backup` and in its response. Earlier releases omit the optional fields. */
export interface Status {
  readonly history: History | null;
  readonly url: string;
  /** Null unless the member's uploads work. */
  readonly progress: Progress | null;
  readonly wall: number;
  /** `none` unless the member is still finding out whether its cluster owns the history. `failing` if the last attempt failed. */
  readonly doubt?: 'none' | 'checking' | 'failing';
  readonly ages?: readonly Age[];
  /** Lower and upper bound of the destination's clock, as Unix times. */
  readonly destination?: readonly [number, number] | null;
  /** Time since any member last read a file of the history back; null if no member ever has. */
  readonly readAgeMs?: number | null;
  /** The public keys of the member's own --backup-encrypt-to. */
  readonly keys?: readonly string[];
  readonly newestFile?: NewestFile;
  /** A member that has diverged may have written the snapshots up to this index. */
  readonly snapshotDoubt?: number;
}

export function keysIn({ keys, doubt }: Status): PeerKeys {
  if (Array.isArray(keys) && keys.every((key) => typeof key === 'string')) return keys;
  // A status without `doubt` comes from Keel 0.3.0, which cannot encrypt.
  return doubt === undefined ? [] : 'untold';
}

export interface PeersParts extends Pick<MemberParts, 'raft' | 'hub'> {
  readonly env: { readonly clock: Clock; readonly timers: Timers };
  readonly clocks: Clocks;
  readonly encryption: Encryption;
  readonly status: () => Status;
  readonly heard: (from: bigint, status: Status) => void;
}

const REQUEST_TIMEOUT_MS = 1000;

/** Sends the request `backup`, and reads the peers' clocks from the responses. */
export class Peers {
  readonly #parts: PeersParts;
  #isAskingLeader = false;
  #askedAt = Number.NEGATIVE_INFINITY;

  constructor(parts: PeersParts) {
    this.#parts = parts;
  }

  /** Asks the leader, unless this member has asked anyone within `everyMs`. */
  askLeader(everyMs: number): void {
    const { env, raft } = this.#parts;
    if (raft.leader === 0n || this.#isAskingLeader || env.clock.now() - this.#askedAt < everyMs) return;
    this.#isAskingLeader = true;
    this.#ask(raft.leader, () => {
      this.#isAskingLeader = false;
    });
  }

  /** Asks all peers, unless this member has asked anyone within `everyMs`. */
  askAllEvery(everyMs: number): void {
    if (this.#parts.env.clock.now() - this.#askedAt >= everyMs) this.askAll(() => {});
  }

  askAll(done: () => void): void {
    const { env, raft, clocks } = this.#parts;
    const peers = [...raft.confState.voters, ...raft.confState.learners].filter((id) => id !== raft.id);
    clocks.keep(peers);
    this.#askedAt = env.clock.now();
    let left = peers.length;
    if (left === 0) env.timers.defer(done);
    for (const id of peers) this.#ask(id, () => --left === 0 && done());
  }

  #ask(id: bigint, done: () => void): void {
    const { env, raft, hub, clocks, encryption, status, heard } = this.#parts;
    const start = env.clock.now();
    this.#askedAt = start;
    hub.request(id, 'backup', status(), REQUEST_TIMEOUT_MS, (err, body) => {
      // An etcd and a member without --backup-url do not know the request. Neither has keys.
      if (err?.code === 'ERR_UNKNOWN_REQUEST') encryption.heard(id, []);
      if (err === null && typeof body === 'object' && body !== null) {
        const { wall, destination } = body as Status;
        if (Number.isFinite(wall)) clocks.read(id, [wall, wall], start);
        const isTime = Array.isArray(destination) && destination.length === 2 && destination.every(Number.isFinite);
        if (isTime && id === raft.leader) clocks.read('destination', destination, start);
        heard(id, body as Status);
      }
      done();
    });
  }
}

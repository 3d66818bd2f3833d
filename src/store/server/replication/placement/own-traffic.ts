/** Judges what the cluster's own data does to a thin link. No member knows the bandwidth of its links, so both rules assume a low one. */
import { ProgressState } from '../../../raft/index.js';
import type { MemberParts } from '../parts.js';

/** A queue is taken to drain at 256 kbit/s. */
const DRAIN_BYTES_PER_MS = 32;
/** The headers of an append on the wire. */
const APPEND_OVERHEAD_BYTES = 80;
/** Any member can send this much as the leader, if its uplink has 1 Mbit/s. Headers take the other half. */
const BULK_BYTES_PER_MS = 64;

type Parts = Pick<MemberParts, 'raft' | 'hub'>;

/** Returns how long a packet that is sent now may wait behind the leader's unacknowledged appends. It is 0 at a follower. */
export function ownQueueMs({ raft, hub }: Parts): number {
  const { progress, commit } = raft.status();
  const bytes = progress
    .filter(({ id }) => hub.activeSince(id) >= 0)
    .map(({ state, match, inflight }) => {
      // Raft does not count the bytes of a snapshot, nor of the first append to a member that is behind.
      if (state !== ProgressState.Replicate && match < commit) return Number.POSITIVE_INFINITY;
      return inflight.bytes + APPEND_OVERHEAD_BYTES * inflight.appends;
    });
  return bytes.reduce((sum, one) => sum + one, 0) / DRAIN_BYTES_PER_MS;
}

/** Tells whether the members exchange data in bulk. A leader and its followers come to the same result. */
export class TrafficMeter {
  /** It covers the last two periods, since the end of a burst may fall into the second. */
  isBulk = false;
  readonly #parts: Parts;
  #hadBulk = false;
  #periodStart = 0;
  #before = new Map<bigint, { readonly sentBytes: number; readonly receivedBytes: number }>();

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  endPeriod(now: number): void {
    const peers = this.#parts.hub.metrics();
    const bytes = peers.map((peer) => {
      const before = this.#before.get(peer.id) ?? peer;
      return Math.max(peer.sentBytes - before.sentBytes, peer.receivedBytes - before.receivedBytes);
    });
    // A leader that reaches all its peers sends each of them what the busiest link carries.
    const hasBulk = peers.length * Math.max(0, ...bytes) > BULK_BYTES_PER_MS * (now - this.#periodStart);
    this.isBulk = hasBulk || this.#hadBulk;
    this.#hadBulk = hasBulk;
    this.#periodStart = now;
    this.#before = new Map(peers.map((peer) => [peer.id, peer]));
  }
}

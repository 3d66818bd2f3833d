import type { Task } from '../../../../base/util/time/task.js';
import { wait } from '../../../../base/util/time/task.js';
import type { RoundTrip } from '../../../peer/index.js';
import type { MemberParts } from '../parts.js';
import { ownQueueMs } from './own-traffic.js';

/** The mean pause between two probes, ms. The pauses are random, so that probes do not fall into step with a periodic stall. */
const PAUSE_MS = 50;
/** A busy thread also blocks at times, as on the threads of the garbage collector. So its busy time excuses a little more than itself. */
const BUSY_FACTOR = 1.25;

export interface Probed extends RoundTrip {
  readonly queueMs: number;
}

/**
 * Sends one probe after another to a peer.
 * @returns null if the peer has answered none
 */
export function* probeLink(
  parts: Pick<MemberParts, 'env' | 'raft' | 'hub'>,
  id: bigint,
  forMs: number,
): Task<Probed | null> {
  const { env, hub } = parts;
  const { clock, timers, rng } = env;
  const ownBusy = (): number => clock.busy?.() ?? 0;
  const end = clock.now() + forMs;
  const samples: Probed[] = [];
  // How busy the peer was during the first probe is unknown, so all of that round trip is excused.
  let peerBusyBefore = Number.NEGATIVE_INFINITY;
  for (let start = clock.now(); start < end; start = clock.now()) {
    const ownBusyBefore = ownBusy();
    const queueMs = Math.min(ownQueueMs(parts), forMs);
    const peerBusy = yield* wait<unknown>((done) =>
      hub.request(id, 'probe', {}, end - start, (err, busy) => done(null, err?.code ?? busy)),
    );
    // The link to an etcd works, but its speed is unknown.
    if (peerBusy === 'ERR_UNKNOWN_REQUEST' && hub.activeSince(id) >= 0) return { lowMs: 0, highMs: forMs, queueMs };
    if (typeof peerBusy !== 'number') {
      if (samples.length > 0) samples.push({ lowMs: 0, highMs: end - start, queueMs });
      break;
    }
    const highMs = clock.now() - start;
    const busyMs = Math.max(ownBusy() - ownBusyBefore, peerBusy - peerBusyBefore);
    // Appends stay unacknowledged for longer while a member is busy, so the sum of both excuses would count that time twice.
    const excusedMs = Math.max(BUSY_FACTOR * busyMs, queueMs);
    samples.push({ highMs, lowMs: Math.max(0, highMs - excusedMs), queueMs });
    peerBusyBefore = peerBusy;
    yield* wait((done) => timers.set(rng.below(2 * PAUSE_MS), () => done(null)));
  }
  if (samples.length === 0) return null;
  const withoutSlowest = samples.toSorted((a, b) => a.lowMs - b.lowMs).slice(0, -1);
  return {
    highMs: meanOverTime(samples, 'highMs'),
    lowMs: meanOverTime(withoutSlowest, 'lowMs'),
    queueMs: meanOverTime(samples, 'queueMs'),
  };
}

/** Weighs each sample by the time that it covers: a stall delays only one probe, but all the calls that arrive meanwhile. */
function meanOverTime(samples: readonly Probed[], figure: keyof Probed): number {
  const totalMs = samples.reduce((sum, { highMs }) => sum + highMs + PAUSE_MS, 0);
  return samples.reduce((sum, sample) => sum + (sample[figure] * (sample.highMs + PAUSE_MS)) / totalMs, 0);
}

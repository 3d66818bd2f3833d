import type { Task } from '../../../../base/util/task.js';
import { wait } from '../../../../base/util/task.js';
import type { RoundTrip } from '../../../peer/index.js';
import type { MemberParts } from '../parts.js';

/** The mean pause between two probes, ms. The pauses are random, so that probes do not fall into step with a periodic stall. */
const PAUSE_MS = 50;
/** A busy thread also blocks at times, as on the threads of the garbage collector. So its busy time excuses a little more than itself. */
const BUSY_FACTOR = 1.25;

/**
 * Sends one probe after another to a peer.
 * @returns null if the peer has answered none
 */
export function* probeLink(
  { env, hub }: Pick<MemberParts, 'env' | 'hub'>,
  id: bigint,
  forMs: number,
): Task<RoundTrip | null> {
  const { clock, timers, rng } = env;
  const ownBusy = (): number => clock.busy?.() ?? 0;
  const end = clock.now() + forMs;
  const samples: RoundTrip[] = [];
  // How busy the peer was during the first probe is unknown, so all of that round trip is excused.
  let peerBusyBefore = Number.NEGATIVE_INFINITY;
  for (let start = clock.now(); start < end; start = clock.now()) {
    const ownBusyBefore = ownBusy();
    const peerBusy = yield* wait<unknown>((done) =>
      hub.request(id, 'probe', {}, end - start, (err, busy) => done(null, err?.code ?? busy)),
    );
    // The link to an etcd or an older Keel works, but its speed is unknown.
    if (peerBusy === 'ERR_UNKNOWN_REQUEST' && hub.activeSince(id) >= 0) return { lowMs: 0, highMs: forMs };
    if (typeof peerBusy !== 'number') {
      if (samples.length > 0) samples.push({ lowMs: 0, highMs: end - start });
      break;
    }
    const highMs = clock.now() - start;
    const busyMs = Math.max(ownBusy() - ownBusyBefore, peerBusy - peerBusyBefore);
    samples.push({ highMs, lowMs: Math.max(0, highMs - BUSY_FACTOR * busyMs) });
    peerBusyBefore = peerBusy;
    yield* wait((done) => timers.set(rng.below(2 * PAUSE_MS), () => done(null)));
  }
  if (samples.length === 0) return null;
  const withoutSlowest = samples.toSorted((a, b) => a.lowMs - b.lowMs).slice(0, -1);
  return { highMs: meanOverTime(samples, 'highMs'), lowMs: meanOverTime(withoutSlowest, 'lowMs') };
}

/** Weighs each sample by the time that it covers: a stall delays only one probe, but all the calls that arrive meanwhile. */
function meanOverTime(samples: readonly RoundTrip[], bound: keyof RoundTrip): number {
  const totalMs = samples.reduce((sum, { highMs }) => sum + highMs + PAUSE_MS, 0);
  return samples.reduce((sum, sample) => sum + (sample[bound] * (sample.highMs + PAUSE_MS)) / totalMs, 0);
}

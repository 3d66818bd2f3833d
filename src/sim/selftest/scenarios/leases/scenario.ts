/** Checks that no lease ends early, and that abandoned leases end in time, while leadership is transferred again and again. */
import { Rng } from '../../../../base/util/rng.js';
import { AS_ROOT } from '../../../caller.js';
import { SimCluster } from '../../../env/cluster.js';
import { FaultInjector } from '../../faults/injector.js';
import { faultOf } from '../../faults/registry.js';
import { FaultScene } from '../../faults/scene.js';
import { send } from '../../workload/requests.js';
import type { Stalls } from './disturbances.js';
import { IGNORED, moveLeaderRepeatedly, STALL_KINDS, stallRepeatedly } from './disturbances.js';
import { Holder } from './holder.js';

export interface LeaseSituation {
  readonly members: number;
  readonly stalls: Stalls | null;
  /** The longest time between two calls of MoveLeader in ms, or 0 for no calls. */
  readonly moveEveryMs: number;
  /** Whether members also crash and lose their links. Ordinary elections then restart the TTLs, so only the early end of a lease counts. */
  readonly hasFailures: boolean;
  readonly longestTtl: number;
  /** The number of further leases, which outlast the run. Their times take several batches. */
  readonly bystanders: number;
}

const ELECTION_MS = 1000;
const HOLDERS = 16;
const LOOK_MS = 20;
const PUT_EVERY_MS = 200;
const FAILURES = ['crash', 'pause', 'isolate', 'one-way', 'break', 'clog', 'swamp', 'disk-hang'];
const FAILURES_MS = 40_000;

export function drawLeaseSituation(seed: number): LeaseSituation {
  const rng = new Rng(seed).split('lease situation');
  const hasFailures = rng.chance(1, 4);
  const stalls: Stalls = {
    kinds: rng.shuffle([...STALL_KINDS]).slice(0, rng.between(1, 2)),
    victims: rng.pick(['in turns', 'the leader', 'any'] as const),
    gapMs: rng.pick([300, 1000, 3000]),
  };
  const hasStalls = !hasFailures && rng.chance(4, 5);
  return {
    members: rng.pick([3, 3, 5]),
    stalls: hasStalls ? stalls : null,
    moveEveryMs: hasStalls && rng.chance(1, 3) ? 0 : rng.pick([200, 1000, 4000]),
    hasFailures,
    longestTtl: rng.pick([8, 15, 30]),
    bystanders: rng.chance(1, 8) ? 2000 : 0,
  };
}

/** @returns what went wrong, for a report */
export function leaseScenario(seed: number, situation = drawLeaseSituation(seed)): string | null {
  const rng = new Rng(seed).split('lease drill');
  const cluster = new SimCluster({
    seed: rng.u32(),
    size: situation.members,
    config: { electionMs: ELECTION_MS, leaseCheckpoint: rng.chance(1, 2), fastLeaseKeepAlive: rng.chance(1, 2) },
    tuning: { leaseCheckpointMs: rng.pick([500, 1500]) },
    net: { maxDelayUs: rng.pick([500, 5000, 20_000]) },
  });
  const scene = new FaultScene(cluster, () => {});
  let failure: string | null = null;
  for (const node of cluster.nodes) {
    node.onFailure = (err) => {
      failure ??= `${node.name} stops: ${err.stack}`;
    };
  }
  cluster.startAll();
  cluster.run(30_000, () => cluster.nodes.every(({ ready }) => ready));
  for (let i = 1; i <= situation.bystanders; i++) {
    cluster.nodes[0]?.enter((member) => member.leaseGrant({ id: BigInt(-i), ttl: 3600 }, AS_ROOT, IGNORED));
  }
  disturb(scene, rng.split('disturbances'), situation);
  let holders = Array.from({ length: HOLDERS }, (_, i) => {
    const ttl = rng.pick([2, 3, 5, situation.longestTtl]);
    return new Holder(scene, rng.split(`holder ${i}`), BigInt(i + 1), ttl);
  });
  const forMs = situation.hasFailures ? FAILURES_MS : 300_000;
  for (let ms = 0; failure === null && holders.length > 0; ms += LOOK_MS) {
    if (ms > forMs) return situation.hasFailures ? null : `the holders have not ended within ${forMs} ms`;
    if (ms % PUT_EVERY_MS === 0) put(cluster, rng);
    cluster.run(LOOK_MS);
    for (const holder of holders) failure ??= judge(cluster, holder, situation);
    holders = holders.filter(({ isOver }) => !isOver);
  }
  return failure === null ? null : `${failure}, under ${JSON.stringify(situation)}`;
}

function disturb(scene: FaultScene, rng: Rng, { members, stalls, moveEveryMs, hasFailures }: LeaseSituation): void {
  if (stalls !== null) stallRepeatedly(scene, rng.split('stalls'), stalls);
  if (moveEveryMs > 0) moveLeaderRepeatedly(scene, rng.split('moves'), moveEveryMs);
  if (!hasFailures) return;
  const faults = Array.from({ length: 20 }, (_, id) => {
    const kind = rng.pick(FAILURES);
    const who = [rng.chance(1, 2) ? -1 : rng.below(members)];
    if (faultOf(kind).victims === 'link') who.push(rng.below(members));
    return {
      id,
      at: rng.below(FAILURES_MS),
      kind,
      who,
      forMs: rng.pick([100, 700, 1500, 3000]),
      n: rng.below(1 << 16),
    };
  });
  new FaultInjector(scene.cluster, () => {}).start(faults, rng.split('failures'));
}

/** Writes a key, since a disk that hangs is noticed only by a write. */
function put(cluster: SimCluster, rng: Rng): void {
  const op = { kind: 'put', key: 'k', value: 'v', lease: '0', prev: false } as const;
  const node = rng.pick(cluster.nodes);
  if (node.ready) node.enter((member) => send(member, op, IGNORED));
}

/** Judges a lease by the member that has applied the most. Marks its holder as over when it has ended. */
function judge(cluster: SimCluster, holder: Holder, { hasFailures }: LeaseSituation): string | null {
  const states = cluster.members().map(({ inside }) => inside);
  const [newest] = states.sort((a, b) => b.raft.appliedIndex - a.raft.appliedIndex);
  if (newest === undefined || newest.raft.appliedIndex < holder.existsFrom) return null;
  const now = cluster.engine.now / 1000;
  const name = `lease ${holder.id} of ${holder.ttl} s`;
  if (!newest.lessor.exists(holder.id)) {
    holder.isOver = true;
    const earlyMs = Math.ceil(holder.promisedUntil - now);
    return earlyMs > 0 ? `${name} has ended ${earlyMs} ms early` : null;
  }
  const boundMs = 2000 * holder.ttl + 5 * ELECTION_MS;
  if (hasFailures || now - holder.abandonedAt <= boundMs) return null;
  return `${name} still exists ${boundMs} ms after its holder has died, in term ${newest.raft.term}`;
}

import type { FaultKind } from '../faults/kinds.js';
import { LASTING_MS } from '../faults/kinds.js';

/** Faults in words: WHO is the victims, FOR the duration. A kind that is missing here is printed by its name. */
const PHRASES: Readonly<Record<FaultKind, string>> = {
  crash: 'a crash takes WHO down FOR',
  'crash-all': 'a crash takes all members down FOR',
  'crash-busy': 'WHO crashes in its next start or snapshot, and is down FOR',
  'crash-acked': 'WHO crashes after its next response, and is down FOR',
  pause: 'a pause stops WHO FOR',
  isolate: 'WHO is cut off FOR',
  split: 'the cluster is split FOR',
  'one-way': 'messages between WHO pass one way only FOR',
  flap: 'the link between WHO comes and goes FOR',
  break: 'the connections between WHO are reset',
  clog: 'the link between WHO is slow FOR',
  swizzle: 'members are cut off one after the other FOR',
  swamp: 'raft messages between WHO are dropped FOR',
  stall: 'an fsync of WHO stalls FOR',
  'sync-error': 'an fsync of WHO fails',
  'full-disk': "WHO's disk is full FOR",
  'disk-hang': "WHO's disk hangs FOR",
  rot: "bits flip on WHO's disk",
  'stale-sector': "WHO's disk loses a write",
  misdirected: "WHO's disk writes to the wrong place",
  skew: 'WHO applies an entry differently',
  'late-snapshot': 'a follower is cut off FOR, then installs a snapshot on a slow disk',
  'snapshot-cut': 'a follower falls behind, and a host is lost during its snapshot FOR',
  'thin-quorum': 'a bare quorum works alone FOR, then crashes',
  'thin-rot': 'a bare quorum works alone FOR, then crashes, and one log rots',
  'conf-race': 'two voters are added at once, and the cluster is split FOR',
  'wall-jump': "WHO's wall clock jumps",
  'clock-rate': "WHO's clock changes its rate",
  'client-cut': 'clients cannot reach WHO FOR',
  'thin-line': 'WHO is behind a thin line FOR',
  'long-line': 'WHO is behind a long line FOR',
  'slow-name': "look-ups of WHO's name are slow FOR",
  vanish: "WHO's host vanishes FOR",
  freeze: "WHO's host freezes FOR",
};

const AIMS: Readonly<Record<string, string>> = {
  vote: 'the leader, if any, restarts, and FAULT waits for a vote',
  election: 'the leader, if any, restarts, and FAULT waits for the next leader',
  ack: 'FAULT waits for a follower to acknowledge entries',
  commit: 'FAULT waits for the leader to commit',
};

export function faultText(kind: FaultKind, victims: readonly string[], forMs: number): string {
  const [effect, event = ''] = kind.split('-after-');
  const aim = AIMS[event];
  if (aim !== undefined) return aim.replace('FAULT', `the fault "${effect}"`);
  const duration = forMs === LASTING_MS ? 'until the end' : `for ${forMs / 1000} s`;
  return (PHRASES[kind] ?? `${kind} hits WHO FOR`).replace('WHO', victims.join(' and ')).replace('FOR', duration);
}

export function hasDuration(kind: FaultKind): boolean {
  return PHRASES[kind]?.includes('FOR') ?? !kind.includes('-after-');
}

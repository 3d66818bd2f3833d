/**
 * Failures that are understood, and with which a suite passes. A lost or wrong write is never one of them. Those of etcd's own tests
 * are in etcd/known.ts.
 */
import type { Workload } from '../support/workloads/workload.js';
import type { Pair } from './hosts/pairs/draw.js';

export interface KnownFailure {
  /** What fails: the arguments of the suite, or the name of a test. */
  readonly input: string;
  readonly reason: string;
  /** The release in which the failure was first seen. */
  readonly release: string;
}

/** `shows` is a part of the finding, so that another failure on the same input still fails the suite. */
type Entry = KnownFailure & { readonly shows: RegExp };

const OVERSIZED_LEASE = 'workloads --seed 64702638 --runs 1';
const FULL_LEADER_BEHIND_HUNG_FOLLOWER = 'hosts --pairs 1 --seed 223393006';

const KNOWN_FAILURES: readonly Entry[] = [
  {
    input: OVERSIZED_LEASE,
    shows: /^unserved: .*the end of this lease would not fit/,
    reason:
      'under a budget of 256 MiB, Keel rejects puts before a lease has 220,000 keys, since it reserves memory for the end of the lease',
    release: '0.10.0',
  },
  {
    input: 'workloads --file test/suites/guarded-delete.json',
    shows: /^unserved: .*the write does not fit/,
    reason:
      'under a budget of 128 MiB, Keel rejects a transaction with a condition if either branch deletes 220,000 keys, even if the other branch would run',
    release: '0.12.0',
  },
  ...['leader-killed', 'leader-vanishes'].map((fault) => ({
    input: `hosts --only ${fault}`,
    // A restart of one second or more still fails the suite.
    shows: /^level 0\.\d+ s, /,
    reason:
      'a restarted member needs about 0.6 s to catch up, and etcd 0.07 s. Node takes 0.25 s to start, and opening the storage takes 0.15 s',
    release: '0.12.0',
  })),
  {
    input: FULL_LEADER_BEHIND_HUNG_FOLLOWER,
    shows: /^etcd serves lease renewals and Keel does not$/,
    reason:
      "the only follower that has clients has a hung disk, and the leader's disk is full. Keel's follower still forwards writes, on which the leader exits. etcd's forwards only renewals, so its leader writes nothing and stays up",
    release: '0.12.0',
  },
  {
    input: 'hand-overs --from 613511216 --seeds 1',
    shows: /slower/,
    reason: 'the writes fill uplinks of 256 kbit/s unnoticed, and a leadership transfer makes the clients slower',
    release: '0.11.0',
  },
  {
    input: 'cel',
    shows:
      /isURL\(x\)\)\s+is list \[\[true, false, false, false, true, true, true\]\]\s+not list \[\[true, false, false, false, true, false, false\]\]$/,
    reason:
      'Go 1.26 rejects the hosts of https://a[::1] and https://::1. Keel still accepts them, so that objects that it has accepted stay valid',
    release: '0.12.0',
  },
  {
    input: 'cel',
    shows: /f: 3000000000\}\s+is (.*)\s+not <nil> Invalid, \1$/,
    reason:
      'Kubernetes 1.37 checks the range of a custom field with the format int32. Keel does not, so that objects that it has accepted stay valid',
    release: '0.12.0',
  },
];

const NO_SUCH_VOLUME = 'process nodes have no such volumes';

/** The conformance tests with these words in their names need what a process node lacks. */
export const BEYOND_A_PROCESS_NODE: readonly KnownFailure[] = Object.entries({
  'read only busybox container': "compares an error message of busybox with that of the machine's sh",
  'should support sysctls': 'calls /bin/sysctl, which many machines have in /sbin',
  'Pod InPlace Resize': "reads the container's limits from its cgroup, and a process node makes no cgroups",
  'Projected PodCertificate': NO_SUCH_VOLUME,
  ClusterTrustBundle: NO_SUCH_VOLUME,
  ImageVolume: NO_SUCH_VOLUME,
}).map(([input, reason]) => ({ input, reason, release: '0.8.0' }));

/** The release check copies these lines into the part's record. */
export function reportKnown({ input, reason, release }: KnownFailure): void {
  process.stdout.write(`known failure: ${input} | ${reason} | seen in ${release}\n`);
}

/**
 * Returns the input under which a workload's findings are looked up. New seeds also draw leases beyond the limit in
 * docs/store/operations.md, and all those workloads count as one input.
 */
export function inputOfWorkload({ budgetMiB, store }: Pick<Workload, 'budgetMiB' | 'store'>, replay: string): string {
  const leaseEndBytes = (store.leasedKeys / store.leases) * (4 * store.keyBytes + 160);
  // The manual promises a lease at least 145,000 keys of 50 bytes with 256 MiB, of which 56 MiB are the member's own.
  const allowedBytes = (145_000 * (4 * 50 + 160) * (budgetMiB - 56)) / (256 - 56);
  return budgetMiB > 0 && leaseEndBytes > allowedBytes ? OVERSIZED_LEASE : `workloads ${replay}`;
}

/** Returns the input under which the findings of a pair of faults are looked up. Several seeds draw the known pair. */
export function inputOfPair({ faults, balancerPrefers }: Pair, seed: number): string {
  const isLeaderFull = faults.some(({ kind, victim }) => kind === 'full-disk' && victim === 'the leader');
  const hung = faults.find((fault) => fault.kind === 'slow-disk' && fault.syncMs === 'hang')?.victim;
  const isBehindHungFollower = hung !== undefined && hung !== 'the leader' && hung === balancerPrefers;
  return isLeaderFull && isBehindHungFollower ? FULL_LEADER_BEHIND_HUNG_FOLLOWER : `hosts --pairs 1 --seed ${seed}`;
}

function findKnown(input: string, finding: string): KnownFailure | undefined {
  return KNOWN_FAILURES.find((one) => one.input === input && one.shows.test(finding));
}

export function isKnown(input: string, finding: string): boolean {
  return findKnown(input, finding) !== undefined;
}

/** Reports a finding if it is known for this input. @returns whether it is known */
export function maybeReportKnown(input: string, finding: string): boolean {
  const known = findKnown(input, finding);
  if (known !== undefined) reportKnown(known);
  return known !== undefined;
}

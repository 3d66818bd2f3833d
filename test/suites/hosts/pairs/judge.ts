export const REQUEST_KINDS = ['writes', 'linearizable reads', 'lease renewals', 'watch events'] as const;
export type RequestKind = (typeof REQUEST_KINDS)[number];

/** The time for which the clients are observed while both faults last. */
export const WINDOW_MS = 16_000;
/** A finding counts if this many runs in a row show it. */
const RUNS = 3;

/** What the clients of one cluster saw. */
export interface Outcome {
  /** The times of successful responses, in ms since the start of the window. */
  readonly responses: Record<RequestKind, number[]>;
  readonly keptLease: boolean;
  /** Acknowledged writes that are missing afterwards, at the member that misses most. */
  readonly writesLost: number;
  /** Members that serve no read after the faults have ended. A member that lost its directory is not counted. */
  readonly membersDown: number;
}

export const LOST_WRITES = 'Keel loses acknowledged writes';

/** @returns the longest part of the window without a response, in ms */
export function longestOutage(responses: readonly number[]): number {
  const times = [0, ...responses.filter((at) => at > 0 && at < WINDOW_MS), WINDOW_MS];
  return Math.max(...times.slice(1).map((at, i) => at - times[i]!));
}

/** @returns the findings of one run. Keel does not serve if its outage exceeds etcd's by half of the window. */
export function judgePair(keel: Outcome, etcd: Outcome): string[] {
  const findings = REQUEST_KINDS.filter(
    (kind) => longestOutage(keel.responses[kind]) - longestOutage(etcd.responses[kind]) >= WINDOW_MS / 2,
  ).map((kind) => `etcd serves ${kind} and Keel does not`);
  if (etcd.keptLease && !keel.keptLease) findings.push('Keel loses a lease that etcd keeps');
  if (keel.membersDown > etcd.membersDown) findings.push('a member of Keel does not recover');
  if (keel.writesLost > 0) findings.push(LOST_WRITES);
  return findings;
}

/**
 * Elections are random and the machine may be busy, so a finding must repeat. Neither of these excuses a lost write.
 * @param runs the findings of each run so far
 * @returns the findings that count, or undefined if another run is needed
 */
export function confirmed(runs: readonly string[][]): string[] | undefined {
  if (runs.flat().includes(LOST_WRITES)) return [LOST_WRITES];
  const repeated = runs[0]?.filter((finding) => runs.every((run) => run.includes(finding)));
  return repeated?.length === 0 || runs.length >= RUNS ? repeated : undefined;
}

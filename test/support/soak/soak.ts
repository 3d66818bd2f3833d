import type { Member } from '../servers/cluster.js';
import { Cluster } from '../servers/cluster.js';
import { sleep } from '../servers/member-process.js';
import { Churn } from './churn.js';
import type { Sample, Trend } from './sample.js';
import { sampleAll, trend } from './sample.js';

export interface SoakOptions {
  readonly durationMs: number;
  readonly intervalMs: number;
  /** Calls a second. */
  readonly rate: number;
  readonly baseDir?: string;
  readonly progress?: (line: string) => void;
}

export interface SoakReport {
  operations: number;
  failed: number;
  seconds: number;
  samples: Sample[];
  /** Start of the part of the run that is judged. */
  settledMs: number;
  trends: (Trend & { member: string; resource: string; verdict: 'flat' | 'below its bound' | 'grows' })[];
  problems: string[];
  /** The folder, if something was wrong. */
  kept: string | null;
}

const MIB = 2 ** 20;
/** A new process still finds its size, which looks like a leak: so long, or a quarter of a shorter run, is left out. */
const SETTLE_MS = 600_000;
/** Name, field, unit, and the growth that still counts as flat. The log on disk comes and goes by segments of 64 MiB. */
const RESOURCES = [
  ['resident MiB', 'residentBytes', MIB, 64],
  ['live heap MiB', 'heapBytes', MIB, 16],
  ['descriptors', 'fds', 1, 16],
  ['store on disk MiB', 'storeBytes', MIB, 64],
  ['log on disk MiB', 'logBytes', MIB, 64],
] as const;
/** The log may grow to this in a short or slow run: the five segments of `--max-wals` and a new one. */
const LOG_MIB_MAX = 6 * 64;
/** Memory may grow to this in a run that is too short to fill the row cache and raft's log. */
const RESIDENT_MIB_MAX = 384;
/** Slower growth is flat too, however long the run. */
const PERCENT_PER_HOUR_MAX = 10;
const LAG_MAX = 2000;

/** Runs a cluster under load, samples it, and says what grew, fell behind or differed. */
export async function runSoak(options: SoakOptions): Promise<SoakReport> {
  const { durationMs, intervalMs, rate, baseDir, progress = () => {} } = options;
  const settledMs = Math.min(SETTLE_MS, durationMs / 4);
  const report: SoakReport = {
    operations: 0,
    failed: 0,
    seconds: 0,
    samples: [],
    settledMs,
    trends: [],
    problems: [],
    kept: null,
  };
  // The log then tells what each full collection left.
  const nodeArgs = ['--trace-gc'];
  const cluster = await Cluster.start({
    kind: 'keel',
    heartbeatMs: 100,
    electionMs: 1000,
    nodeArgs,
    ...(baseDir === undefined ? {} : { baseDir }),
  });
  const began = performance.now();
  let keep = true;
  try {
    const load = new Churn(cluster, rate);
    progress('      s  member   MiB   heap  fds  threads  status ms   lag  revision   db MiB  disk MiB');
    try {
      for (let next = intervalMs; next <= durationMs + 1; next += intervalMs) {
        await sleep(began + next - performance.now());
        const samples = await sampleAll(cluster, began);
        report.samples.push(...samples);
        for (const sample of samples) progress(row(sample));
        const unequal = await differing(cluster);
        if (unequal) report.problems.push(unequal);
      }
    } finally {
      load.stop();
    }
    report.operations = load.answered;
    report.failed = load.failed;
    report.problems.push(...new Set(load.errors));
    report.seconds = (performance.now() - began) / 1000;
    // Flat metrics prove nothing if the load did not arrive.
    const reached = (load.answered - load.failed) / report.seconds;
    if (reached < 0.9 * rate) report.problems.push(`only ${reached.toFixed(0)} of ${rate} calls a second succeeded`);
    await cluster.converged();
    const unequal = await differing(cluster);
    if (unequal) report.problems.push(unequal);
    judge(report, cluster);
    keep = report.problems.length > 0 || process.env.KEEL_E2E_KEEP === '1';
  } finally {
    if (keep) report.kept = cluster.dir;
    await cluster.dispose({ keep });
  }
  return report;
}

/** @returns what differs between the members, at a revision that all have */
export async function differing(cluster: Cluster): Promise<string | undefined> {
  const statuses = [...(await cluster.statuses(5000)).values()];
  const revision = Math.min(...statuses.map((status) => status.revision));
  const hashes = new Map<string, string>();
  for (const name of cluster.names) {
    const hash = await cluster.client(name).hashKv(revision);
    if (!hash.ok) return undefined; // compacted meanwhile: the next one will do
    // A member that has compacted further hashes fewer rows.
    hashes.set(name, `${hash.value.hash} compacted at ${hash.value.compactRevision}`);
  }
  const compacted = new Set([...hashes.values()].map((hash) => hash.split(' ').at(-1)));
  if (compacted.size > 1 || new Set(hashes.values()).size === 1) return undefined;
  return `HashKV at ${revision} differs: ${JSON.stringify([...hashes])}`;
}

function judge(report: SoakReport, cluster: Cluster): void {
  for (const member of cluster.members) {
    const { name } = member;
    const samples = report.samples.filter((sample) => sample.member === name);
    const settled = samples.filter(({ at }) => at >= report.settledMs);
    for (const [resource, field, unit, growthMax] of RESOURCES) {
      const points = settled.filter((s) => s[field] > 0).map((s) => ({ at: s.at, value: s[field] / unit }));
      if (points.length === 0) continue;
      const found = trend(points);
      const isFlat = found.growth <= growthMax || found.percentPerHour <= PERCENT_PER_HOUR_MAX;
      const isFilling = field === 'residentBytes' && report.settledMs < SETTLE_MS;
      const bound = field === 'logBytes' ? LOG_MIB_MAX : isFilling ? RESIDENT_MIB_MAX : 0;
      const verdict = isFlat ? 'flat' : found.most <= bound ? 'below its bound' : 'grows';
      report.trends.push({ member: name, resource, ...found, verdict });
      if (verdict === 'grows') report.problems.push(`${name}: ${resource} grew by ${found.growth.toFixed(0)}`);
    }
    report.problems.push(...faultsOf(member, settled));
  }
}

/** Says whether the member fell behind in these samples, logged an error or exited. */
export function faultsOf({ name, process }: Member, samples: readonly Sample[]): string[] {
  const faults: string[] = [];
  const lag = Math.max(...samples.filter(({ member }) => member === name).map((s) => s.lag));
  if (lag > LAG_MAX) faults.push(`${name}: ${lag} entries behind`);
  const line = process.log().match(/^.*(unhandled|cannot go on|"level":"(error|fatal|panic)").*$/im)?.[0];
  if (line) faults.push(`${name} logged: ${line}`);
  if (!process.running) faults.push(`${name} is gone`);
  return faults;
}

function row(sample: Sample): string {
  const { member, at, residentBytes, heapBytes, fds, threads, statusMs, lag, revision, dbBytes } = sample;
  return [
    (at / 1000).toFixed(0).padStart(7),
    member.padStart(7),
    (residentBytes / MIB).toFixed(0).padStart(5),
    (heapBytes === 0 ? '-' : (heapBytes / MIB).toFixed(1)).padStart(6),
    String(fds).padStart(4),
    String(threads).padStart(8),
    statusMs.toFixed(1).padStart(10),
    String(lag).padStart(5),
    String(revision).padStart(9),
    (dbBytes / MIB).toFixed(2).padStart(8),
    ((sample.storeBytes + sample.logBytes) / MIB).toFixed(0).padStart(9),
  ].join(' ');
}

import { mkdirSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Cluster } from '../servers/cluster.js';
import { sleep } from '../servers/member-process.js';
import { KubernetesLoad } from './kubernetes-load.js';
import type { Finding, QuietSamples } from './quiet-judge.js';
import { judgeQuiet, MAX_WALS, scheduleOf } from './quiet-judge.js';
import type { Sample } from './sample.js';
import { filesUnder, sampleAll } from './sample.js';
import type { SoakOptions } from './soak.js';
import { differing, faultsOf } from './soak.js';

export interface QuietOptions extends Omit<SoakOptions, 'rate'> {
  readonly hasBackup: boolean;
}

export interface QuietReport {
  readonly jobs: KubernetesLoad['jobs'];
  readonly expiredEvents: number;
  readonly findings: Finding[];
  readonly problems: string[];
  /** The directory with data and logs, if something was wrong. */
  readonly kept: string | null;
}

const MIB = 2 ** 20;
const BACKUP_SILENCE_MS_MAX = 60_000;

/** Runs a small Kubernetes cluster's store, and says what still grew after the warm-up. */
export async function runQuietSoak(options: QuietOptions): Promise<QuietReport> {
  const { durationMs, hasBackup, baseDir = tmpdir(), progress = () => {} } = options;
  const { periodMs } = scheduleOf(durationMs);
  const intervalMs = Math.min(options.intervalMs, periodMs / 5);
  const dir = mkdtempSync(join(baseDir, 'keel-test-soak-'));
  const backupDir = join(dir, 'backup');
  mkdirSync(backupDir);
  // With the default retention the directory would grow for a week, and the first snapshot with data would follow the warm-up.
  const retention = `${Math.ceil((2 * periodMs) / 1000)}s`;
  const backupFlags = [`--backup-url=${pathToFileURL(backupDir)}`, `--backup-retention=${retention}`];
  const cluster = await Cluster.start({
    dir,
    tls: 'both',
    clientCertAuth: true,
    heartbeatMs: 100,
    // A busy machine must not cause an election: a leader needs more memory than a follower, which would look like growth.
    electionMs: 5000,
    flags: [`--max-wals=${MAX_WALS}`, ...(hasBackup ? backupFlags : [])],
  });
  const load = new KubernetesLoad(cluster, periodMs);
  let keep = true;
  try {
    await load.start();
    const began = performance.now();
    const members: Sample[] = [];
    const backup: QuietSamples['backup'] = [];
    progress(`Each column has ${cluster.names.join(', ')}. A star marks the leader.`);
    for (let next = intervalMs; next <= durationMs + 1; next += intervalMs) {
      await sleep(began + next - performance.now());
      const samples = await sampleAll(cluster, began);
      members.push(...samples);
      const bytes = filesUnder(backupDir).reduce((sum, file) => sum + file.bytes, 0);
      if (hasBackup) backup.push({ at: samples[0]!.at, bytes });
      progress(line(samples) + (hasBackup ? ` | backup MiB ${(bytes / MIB).toFixed(1)}` : ''));
    }
    const problems = hasBackup && !hasRecentLog(backupDir) ? ['the backup has no log file of the last minute'] : [];
    problems.push(...(await load.finish()));
    problems.push(...cluster.members.flatMap((member) => faultsOf(member, members)));
    // HashKV reads the whole store, which is no part of a quiet member's work. So it comes only after the last sample.
    await cluster.converged();
    const unequal = await differing(cluster);
    if (unequal) problems.push(unequal);
    const findings = judgeQuiet({ members, backup }, durationMs);
    for (const { subject, resource, warm, end, verdict } of findings) {
      if (verdict === 'grows')
        problems.push(`${subject}: ${resource} grew from ${warm.toFixed(1)} to ${end.toFixed(1)}`);
    }
    keep = problems.length > 0 || process.env.KEEL_E2E_KEEP === '1';
    return { jobs: load.jobs, expiredEvents: load.expiredEvents, findings, problems, kept: keep ? dir : null };
  } finally {
    load.close();
    await cluster.dispose({ keep });
  }
}

/** A backup that has stopped would be steady too. */
function hasRecentLog(backupDir: string): boolean {
  const since = Date.now() - BACKUP_SILENCE_MS_MAX;
  return filesUnder(backupDir).some(({ path, modifiedAt }) => path.endsWith('.log') && modifiedAt > since);
}

function line(samples: readonly Sample[]): string {
  const column = (cell: (sample: Sample) => string): string => samples.map(cell).join(' ');
  const mib = (bytes: number): string => (bytes / MIB).toFixed(0).padStart(3);
  return [
    `${(samples[0]!.at / 1000).toFixed(0).padStart(5)} s`,
    `anonymous MiB ${column((s) => (s.anonymousBytes / MIB).toFixed(1).padStart(5) + (s.isLeader ? '*' : ' '))}`,
    `descriptors ${column((s) => String(s.fds))}`,
    `store MiB ${column((s) => mib(s.storeBytes))}`,
    `log MiB ${column((s) => mib(s.logBytes))}`,
  ].join(' | ');
}

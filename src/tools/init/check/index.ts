/** `keel init DIR --check`: compares the folder with the running cluster, and changes neither. */
import { nextRound } from '../ca-steps.js';
import { Folder } from '../folder.js';
import { readCluster } from '../plan.js';
import { checkBackup } from './backup.js';
import { checkCertificates } from './certificates.js';
import type { Finding, Status } from './finding.js';
import { ok } from './finding.js';
import { checkAuthentication, checkMembers } from './members.js';
import { observe } from './observe.js';
import { checkRestarts } from './restart.js';

/** This is also the JSON output. */
export interface CheckReport {
  readonly status: Status;
  /** Null unless all members have reported their certificates. */
  readonly earliestExpiry: string | null;
  readonly findings: readonly (Finding & { readonly subject: string })[];
}

/** Status 2 stands for wrong arguments. */
export const EXIT_STATUS = { ok: 0, failed: 1, unknown: 3 };

export async function check(dir: string): Promise<CheckReport> {
  const folder = new Folder(dir, { onlyReads: true });
  const cluster = readCluster(folder);
  const observed = await observe(folder, cluster);
  const { findings: ofCertificates, expiry } = checkCertificates(folder, observed.members);
  const bySubject = {
    members: checkMembers(folder, cluster, observed.members),
    certificates: ofCertificates.every(({ status }) => status === 'ok')
      ? [...ofCertificates, ...nextRound(cluster).map(ok)]
      : ofCertificates,
    restart: await checkRestarts(folder, observed.members),
    authentication: checkAuthentication(observed),
    backup: await checkBackup(folder, cluster, observed),
  };
  const findings = Object.entries(bySubject).flatMap(([subject, all]) =>
    all.map((finding) => ({ subject, ...finding })),
  );
  const status =
    (['failed', 'unknown'] as const).find((worst) => findings.some((finding) => finding.status === worst)) ?? 'ok';
  return { status, earliestExpiry: expiry === undefined ? null : new Date(expiry.at).toISOString(), findings };
}

export function reportText({ findings }: CheckReport): string {
  return findings.map(({ status, subject, message }) => `${status.padEnd(8)} ${subject}: ${message}\n`).join('');
}

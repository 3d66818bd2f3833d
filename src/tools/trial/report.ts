import { formatDurationMs } from '../../base/go/duration.js';
import { compareVersions } from '../../base/release/versions.js';
import { COPIES_HAVE_NO_KEYS } from '../../store/embed/offline.js';
import type { Dispute } from '../../store/embed/trial.js';
import { agrees, DISPUTES, defaultQuotaBytes } from '../../store/embed/trial.js';
import { formatBytes } from '../terminal/format-bytes.js';
import type { Comparison, Coverage, Report, Status } from './events.js';
import type { Facts } from './inspect.js';
import { memoryBudgetFor } from './inspect.js';
import { comparisonText } from './output.js';
import { versionsOf } from './plan.js';

/** What the learner has seen since it caught up. */
export interface Findings {
  readonly counts: Report['comparisons'];
  readonly firstDifference: Comparison | null;
  /** The comparison that began after the end of the trial, or null if it has not finished. */
  readonly last: Comparison | null;
  /** Why equal hashes would show too little, or null. */
  readonly doubt: string | null;
  readonly coverage: Coverage | null;
  readonly longestHashMs: number;
  /** The kinds of requests in the log that some etcd applies and Keel refuses. */
  readonly disputes: ReadonlySet<Dispute>;
  readonly keysBytes: number;
  readonly status: Status;
}

const NOTE =
  'A learner does less work than a voter with clients: it serves no reads, watches or logins, and sends the log to nobody.\n' +
  "Keel's figures include Node and this program's client. etcd's memory includes the mapped pages of its database.";

/** With authentication on, older releases of etcd serve these calls without a check (CVE-2026-33413). */
const UNCHECKED_CALLS = {
  agreedSince: ['3.5.28', '3.6.9'],
  calls: [
    'MemberList without a login. Patroni up to 4.1.0 needs that, so update Patroni first',
    'Compact by a user without the role root. kube-apiserver compacts, so its user needs that role',
    "LeaseGrant, LeaseKeepAlive, LeaseTimeToLive and LeaseLeases without a login, or without permission for a lease's keys",
    'Alarm and, in etcd 3.5, Status without a login. To raise or disarm an alarm, a user needs the role root',
  ],
};

export function reportOf(facts: Facts, findings: Findings): Report {
  const { counts, coverage, longestHashMs, status } = findings;
  const { verdict, summary: outcome } = verdictOf(findings);
  const summary = `${outcome}\n${coverageText(coverage)}`;
  const memoryBudget = memoryBudgetFor(findings.keysBytes);
  const differences = differencesOf(facts, findings);
  const steps = verdict === 'equal' ? stepsOf(facts, memoryBudget) : [];
  return {
    verdict,
    summary,
    comparisons: { ...counts },
    coverage,
    longestHashMs,
    status,
    note: NOTE,
    memoryBudget,
    differences,
    steps,
  };
}

function verdictOf({ counts, firstDifference, last, doubt }: Findings): Pick<Report, 'verdict' | 'summary'> {
  if (firstDifference !== null) {
    const advice =
      "Do not move yet. To see whether etcd's members agree with each other, run: keelctl endpoint hashkv --cluster --compare";
    const total = `${counts.different} of ${counts.different + counts.equal} comparisons differed.`;
    return { verdict: 'different', summary: `${total} ${comparisonText(firstDifference)}\n${advice}` };
  }
  const inconclusive = (why: string) => ({ verdict: 'unknown', summary: `The trial is inconclusive. ${why}` }) as const;
  if (doubt !== null) return inconclusive(doubt);
  if (last === null) return inconclusive('The last comparison did not finish in time.');
  if (last.verdict === 'incomparable') return inconclusive(`The last comparison failed: ${last.reason}.`);
  return { verdict: 'equal', summary: `All hashes agreed (comparisons: ${counts.equal}).` };
}

function coverageText(coverage: Coverage | null): string {
  if (coverage === null) return 'Nothing was compared.';
  const { fromRevision, toRevision, fromTime, toTime } = coverage;
  const seconds = Math.round((Date.parse(toTime) - Date.parse(fromTime)) / 1000);
  const revisions =
    fromRevision === toRevision ? `only revision ${toRevision}` : `revisions ${fromRevision} to ${toRevision}`;
  return `The comparisons cover ${revisions}, and the ${formatDurationMs(1000 * seconds)} until ${toTime}.`;
}

function differencesOf(facts: Facts, { disputes }: Findings): string[] {
  const differences = [
    "etcd cannot open Keel's data directory. The way back is a new etcd member, or a snapshot.",
    COPIES_HAVE_NO_KEYS,
  ];
  for (const dispute of new Set([...disputes, ...DISPUTES])) {
    const version = versionsOf(facts).find((one) => !agrees(dispute, one));
    if (version === undefined) continue;
    const { what, agreedSince } = dispute;
    const seen = disputes.has(dispute) ? ' The trial has seen such a request.' : '';
    const wayOut = agreedSince.length > 0 ? ` etcd agrees with Keel since ${agreedSince.join(', ')}.` : '';
    differences.push(`Beside etcd ${version}, a Keel member stops at ${what}.${seen}${wayOut}`);
  }
  const lenient = versionsOf(facts).find((version) => !agrees(UNCHECKED_CALLS, version));
  if (facts.hasAuth && lenient !== undefined) {
    differences.push(
      ...UNCHECKED_CALLS.calls.map((call) => `Unlike etcd ${lenient}, Keel and newer etcd reject ${call}.`),
    );
  }
  if (versionsOf(facts).some((version) => compareVersions(version, '3.6') < 0)) {
    differences.push(
      'Patroni 3.0 and etcd3-py read the JSON errors of etcd 3.5, for which Keel needs --gateway-legacy-errors.',
    );
  }
  if (facts.dbSize > defaultQuotaBytes) {
    differences.push(
      `The database of ${formatBytes(facts.dbSize)} is above the default quota, so keep --quota-backend-bytes.`,
    );
  }
  if (facts.hasV2Api) differences.push('This etcd serves the v2 API. Keel does not, and keys of that API do not move.');
  if (facts.hasAuth) differences.push('After ten wrong passwords, Keel rejects further logins for a while.');
  differences.push('Keel lacks some metrics of etcd, so check your alerts against docs/reference/metrics.md.');
  return differences;
}

function stepsOf({ members, statuses, isOfKubernetes }: Facts, memoryBudget: number): string[] {
  const budget = `${memoryBudget / 2 ** 20}MiB`;
  const leader = statuses[0]?.leader;
  const names = members.toSorted((a, b) => Number(a.id === leader) - Number(b.id === leader)).map(({ name }) => name);
  const compare = names.length > 1 ? ' && keelctl endpoint hashkv --cluster --compare' : '';
  const order = names.length > 1 ? `one at a time, in the order ${names.join(', ')}` : `which is only ${names[0]}`;
  return [
    `Read docs/store/migrating.md${isOfKubernetes ? ', and docs/deploy/kubeadm.md if kubeadm has made this cluster' : ''}.`,
    'Update etcd to its newest patch release, and save a snapshot: etcdctl snapshot save before.db',
    `Stop a member, and start it again as: keel server ITS-FLAGS --import-etcd-data --memory-budget=${budget}\n` +
      `     Beside --config-file, flags are ignored. Add the lines "import-etcd-data: true" and "memory-budget: ${budget}" to that file.`,
    `Check the cluster: keelctl endpoint health --cluster${compare}`,
    `Do steps 3 and 4 for each member, ${order}.${members.length < 3 ? ' The cluster is down during each restart.' : ''}`,
  ];
}

import type { Dispute } from '../../../store/embed/trial.js';
import { agrees, DISPUTES, defaultQuotaBytes } from '../../../store/embed/trial.js';
import { formatBytes } from '../../ctl/format-bytes.js';
import type { Comparison, Report, Status } from './events.js';
import type { Facts } from './inspect.js';
import { memoryBudgetFor } from './inspect.js';
import { comparisonText } from './output.js';
import { versionsOf } from './plan.js';

/** What the learner has seen since it caught up. */
export interface Findings {
  readonly counts: Report['comparisons'];
  readonly firstDifference: Comparison | null;
  readonly failure: Error | null;
  /** The kinds of requests in the log that some etcd applies and Keel refuses. */
  readonly disputes: ReadonlySet<Dispute>;
  readonly keysBytes: number;
  readonly status: Status;
}

const NOTE =
  'A learner does less work than a voter with clients: it serves no reads, watches or logins, and sends the log to nobody.\n' +
  "Keel's figures include Node and this program's client. etcd's memory includes the mapped pages of its database.";

export function reportOf(facts: Facts, findings: Findings): Report {
  const { counts, status } = findings;
  const { verdict, summary } = verdictOf(findings);
  const memoryBudget = memoryBudgetFor(findings.keysBytes);
  const differences = differencesOf(facts, findings);
  const steps = verdict === 'equal' ? stepsOf(facts, memoryBudget) : [];
  return { verdict, summary, comparisons: { ...counts }, status, note: NOTE, memoryBudget, differences, steps };
}

function verdictOf({ counts, firstDifference, failure }: Findings): Pick<Report, 'verdict' | 'summary'> {
  if (firstDifference !== null) {
    const advice =
      "Do not move yet. To see whether etcd's members agree with each other, run: keelctl endpoint hashkv --cluster --compare";
    const total = `${counts.different} of ${counts.different + counts.equal} comparisons differed.`;
    return { verdict: 'different', summary: `${total} ${comparisonText(firstDifference)}\n${advice}` };
  }
  if (failure !== null) return { verdict: 'unknown', summary: `The learner has failed: ${failure.message}` };
  if (counts.equal === 0)
    return { verdict: 'unknown', summary: 'No comparison was possible. Let the trial run for longer.' };
  return { verdict: 'equal', summary: `All hashes agreed (comparisons: ${counts.equal}).` };
}

function differencesOf(facts: Facts, { disputes }: Findings): string[] {
  const differences = ["etcd cannot open Keel's data directory. The way back is a new etcd member, or a snapshot."];
  for (const dispute of new Set([...disputes, ...DISPUTES])) {
    const version = versionsOf(facts).find((one) => !agrees(dispute, one));
    if (version === undefined) continue;
    const { what, agreedSince } = dispute;
    const seen = disputes.has(dispute) ? ' The trial has seen such a request.' : '';
    const wayOut = agreedSince.length > 0 ? ` etcd agrees with Keel since ${agreedSince.join(', ')}.` : '';
    differences.push(`Beside etcd ${version}, a Keel member stops at ${what}.${seen}${wayOut}`);
  }
  if (facts.dbSize > defaultQuotaBytes) {
    differences.push(
      `The database of ${formatBytes(facts.dbSize)} is above the default quota, so keep --quota-backend-bytes.`,
    );
  }
  if (facts.hasV2Api) differences.push('This etcd serves the v2 API. Keel does not, and keys of that API do not move.');
  if (facts.hasAuth) differences.push('After ten wrong passwords, Keel refuses further logins for a while.');
  differences.push('Keel lacks some metrics of etcd, so check your alerts against docs/reference/metrics.md.');
  return differences;
}

function stepsOf({ members, statuses, isOfKubernetes }: Facts, memoryBudget: number): string[] {
  const leader = statuses[0]?.leader;
  const names = members.toSorted((a, b) => Number(a.id === leader) - Number(b.id === leader)).map(({ name }) => name);
  const compare = names.length > 1 ? ' && keelctl endpoint hashkv --cluster --compare' : '';
  const order = names.length > 1 ? `one at a time, in the order ${names.join(', ')}` : `which is only ${names[0]}`;
  return [
    `Read docs/store/migrating.md${isOfKubernetes ? ', and docs/deploy/kubeadm.md if kubeadm has made this cluster' : ''}.`,
    'Update etcd to its newest patch release, and save a snapshot: etcdctl snapshot save before.db',
    `Stop a member, and start it again as: keel server ITS-FLAGS --import-etcd-data --memory-budget=${memoryBudget / 2 ** 20}MiB`,
    `Check the cluster: keelctl endpoint health --cluster${compare}`,
    `Do steps 3 and 4 for each member, ${order}.${members.length < 3 ? ' The cluster is down during each restart.' : ''}`,
  ];
}

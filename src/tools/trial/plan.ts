import { formatDurationMs } from '../../base/go/duration.js';
import { hex } from '../../base/util/bytes/hex.js';
import { formatBytes } from '../terminal/format-bytes.js';
import { PREFETCH_FROM_BYTES } from './comparisons.js';
import type { Plan } from './events.js';
import { delayLimitsOf } from './guard.js';
import type { Facts } from './inspect.js';
import { LEARNER_NAME, needsOf, watchedQuotaOf } from './inspect.js';

export interface PlanOptions {
  readonly dataDir: string;
  readonly advertisePeerUrls: readonly string[];
  /** Infinite without --for. */
  readonly durationMs: number;
  readonly compareIntervalMs: number;
  readonly commandTimeoutMs: number;
}

const PREFETCH =
  ' To keep that short, it sends a snapshot before its first hash, which brings the database into its memory.';

export function versionsOf({ statuses }: Facts): string[] {
  return [...new Set(statuses.map(({ version }) => version))];
}

/** Says what the trial would do, and what that costs the cluster. */
export function planOf(facts: Facts, options: PlanOptions): Plan {
  const { dataDir, advertisePeerUrls, durationMs, compareIntervalMs } = options;
  const { members, keys, dbSize } = facts;
  const { diskBytes, memoryBytes } = needsOf(facts);
  const needs = `${formatBytes(diskBytes)} of disk space and ${formatBytes(memoryBytes)} of memory`;
  const until = Number.isFinite(durationMs) ? `for ${formatDurationMs(durationMs)}` : 'until Ctrl-C';
  const ifKilled =
    members.length === 1
      ? 'Beside one member the learner is then half the quorum, and the cluster stops whenever this process does.'
      : 'The learner then counts for the quorum.';
  return {
    clusterId: hex(facts.clusterId),
    versions: versionsOf(facts),
    members: members.length,
    keys,
    dbSize,
    actions: [
      `Add the learner ${LEARNER_NAME} at ${advertisePeerUrls}. It has no vote, and serves no client.`,
      `Copy all data, secrets included, into ${dataDir}. That needs about ${needs}.`,
      `Compare its hash with etcd's ${until}, with pauses of at least ${formatDurationMs(compareIntervalMs)}.`,
      `Leave early if ${limitsText(facts, options)}.`,
      'Remove the learner, and delete the copy.',
    ],
    costs: [
      `The leader sends its log or its database of ${formatBytes(dbSize)} once, and then every write.`,
      'For each comparison one member, preferably a follower, reads its whole database. The pauses are 50 times as long or more.',
      `That member's writes wait meanwhile, as for etcdctl endpoint hashkv.${dbSize > PREFETCH_FROM_BYTES ? PREFETCH : ''}`,
      'While a member sends its database, it reuses no freed pages, so its file grows with every write. Only a defrag shrinks it again.',
      'Twice a second, the trial asks each endpoint for its status, and makes two reads of one key.',
      "The learner takes the cluster's room for a learner, which by default is one.",
      "If etcd's corruption check is on, it logs that the learner gives it no hash.",
    ],
    warnings: [
      ...blindSpotsOf(facts),
      'The learner can get in the way of adding a member, as with kubeadm join. End the trial first.',
      'Operators and other tools that manage the members may remove the learner, or wait for it. Pause them.',
      `Some systems promote every learner that they see. ${ifKilled}`,
      'A promoted learner ends the trial, and votes until its removal is confirmed. If it is killed, run this command again at once.',
    ],
  };
}

function limitsText(facts: Facts, { commandTimeoutMs }: PlanOptions): string {
  const { hashMs, readMs } = delayLimitsOf(commandTimeoutMs);
  const delays = `a hash takes more than ${formatDurationMs(hashMs)}, or reads keep waiting more than ${formatDurationMs(readMs)}`;
  const quota = watchedQuotaOf(facts);
  return Number.isFinite(quota) ? `a database nears the quota of ${formatBytes(quota)}, ${delays}` : delays;
}

function blindSpotsOf({ quotaBytes, unwatched }: Facts): string[] {
  const warnings: string[] = [];
  if (quotaBytes === null)
    warnings.push('No endpoint tells its quota. If you have set --quota-backend-bytes, watch the free space yourself.');
  if (unwatched.length > 0)
    warnings.push(`The trial cannot watch the quota of ${unwatched.join(', ')}. Name all members in --endpoints.`);
  return warnings;
}

import { formatDurationMs } from '../../../base/go/duration.js';
import { hex } from '../../../base/util/hex.js';
import { formatBytes } from '../../ctl/format-bytes.js';
import { PREFETCH_FROM_BYTES } from './comparisons.js';
import type { Plan } from './events.js';
import type { Facts } from './inspect.js';
import { LEARNER_NAME, needsOf } from './inspect.js';

export interface PlanOptions {
  readonly dataDir: string;
  readonly advertisePeerUrls: readonly string[];
  /** Infinite without --for. */
  readonly durationMs: number;
  readonly compareIntervalMs: number;
}

const PREFETCH = ' To keep that short, it first sends a snapshot, which brings the database into its memory.';

export function versionsOf({ statuses }: Facts): string[] {
  return [...new Set(statuses.map(({ version }) => version))];
}

/** Says what the trial would do, and what that costs the cluster. */
export function planOf(facts: Facts, { dataDir, advertisePeerUrls, durationMs, compareIntervalMs }: PlanOptions): Plan {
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
      'Remove the learner, and delete the copy.',
    ],
    costs: [
      `The leader sends its log or its database of ${formatBytes(dbSize)} once, and then every write.`,
      'For each comparison one member, preferably a follower, reads its whole database. The pauses are 50 times as long or more.',
      `That member's writes wait meanwhile, as for etcdctl endpoint hashkv.${dbSize > PREFETCH_FROM_BYTES ? PREFETCH : ''}`,
      "The learner takes the cluster's room for a learner, which by default is one.",
      "If etcd's corruption check is on, it logs that the learner gives it no hash.",
    ],
    warnings: [
      `Some systems promote every learner that they see. ${ifKilled}`,
      'A promoted learner ends the trial, and votes until its removal is confirmed. If it is killed, run this command again at once.',
    ],
  };
}

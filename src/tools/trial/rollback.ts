import type { RunningMember } from '../../index.js';
import type { Etcd } from './etcd.js';
import { pause } from './pause.js';

/** Soon after a rollback, new writes take etcd past the learner's revision again. */
const POLL_MS = 1000;

/**
 * Notices that etcd has gone back in time, as after a restore or with an older copy of its data directory. Its IDs may stay the same, and
 * the hashes still agree at the revisions that both sides have.
 */
export class RollbackDetector {
  /** What shows that the learner no longer shares etcd's history, or null. */
  evidence: string | null = null;
  readonly #etcd: Etcd;
  readonly #member: Pick<RunningMember['member'], 'memberId' | 'revision'>;

  constructor(etcd: Etcd, member: Pick<RunningMember['member'], 'memberId' | 'revision'>) {
    this.#etcd = etcd;
    this.#member = member;
  }

  async watch(stop: AbortSignal): Promise<void> {
    // The comparisons report an etcd that does not answer.
    for (; !stop.aborted; await pause(POLL_MS, stop)) await this.check().catch(() => {});
  }

  /** Looks for evidence. @throws if etcd does not answer */
  async check(): Promise<void> {
    // The learner applies only committed writes, so a linearizable read that begins later must include them.
    const applied = this.#member.revision;
    const revision = await this.#etcd.revision();
    if (revision < applied) {
      this.evidence ??= `etcd has gone back from revision ${applied} to ${revision}, as after a restore. Run the trial again.`;
    }
    const { members } = await this.#etcd.client.cluster.memberList();
    if (!members.some(({ id }) => id === this.#member.memberId)) {
      this.evidence ??= 'Somebody has removed the learner from the cluster, or has restored etcd from a snapshot.';
    }
  }
}

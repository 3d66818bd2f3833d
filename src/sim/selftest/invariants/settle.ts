import { AlarmType } from '../../../store/server/state/alarms.js';
import type { SimCluster } from '../../env/cluster.js';
import type { SimNode } from '../../env/node.js';
import { listText } from '../../history/words.js';
import { emptyIfStuck, skewed } from '../faults/skew.js';
import type { ClientPort } from '../workload/client-port.js';
import type { SimClient } from '../workload/sim-client.js';
import type { WatchClient } from '../workload/watch-client.js';
import type { Oracle } from './oracle.js';

const FIRST_LEADER_MS = 30_000;

/** I15 (liveness): conditions that the cluster must reach once there are no more faults. */
export class Settle {
  readonly #cluster: SimCluster;
  readonly #oracle: Oracle;
  readonly #work: { port: ClientPort };
  readonly #watches: readonly WatchClient[];
  readonly #others: readonly SimClient[];

  constructor(
    cluster: SimCluster,
    oracle: Oracle,
    work: { port: ClientPort },
    watches: readonly WatchClient[],
    others: readonly SimClient[] = [],
  ) {
    this.#cluster = cluster;
    this.#oracle = oracle;
    this.#work = work;
    this.#watches = watches;
    this.#others = others;
  }

  firstLeader(failed: () => boolean): boolean {
    return this.#within(FIRST_LEADER_MS, failed, () => this.#notReady(), 'after the first start');
  }

  afterFaults(failed: () => boolean): boolean {
    const electionMs = Math.max(...this.#cluster.nodes.map((node) => node.config.electionMs));
    const requestMs = 5000 + 2 * electionMs;
    // Leases that nobody renews take their time to expire.
    const ms = 20 * electionMs + requestMs + 15_000;
    const wrong = (): string | null => this.#notReady() ?? this.#notEqual() ?? this.#notIdle(requestMs + 5000);
    return this.#within(ms, failed, wrong, 'after the faults') && this.#watchersCaughtUp(failed);
  }

  /** Waits for the cluster alone, after all members were restarted. */
  again(failed: () => boolean): boolean {
    return this.#within(
      FIRST_LEADER_MS,
      failed,
      () => this.#notReady() ?? this.#notEqual(),
      'after the last power cut',
    );
  }

  #watchersCaughtUp(failed: () => boolean): boolean {
    let asked = 0;
    const behind = (): string | null => {
      const { revision } = this.#oracle.model;
      const late = this.#watches.filter((watch) => !watch.hasSeen(revision));
      if (late.length === 0) return null;
      if (asked++ % 10 === 0) for (const watch of late) watch.askProgress();
      return `watchers have not come to revision ${revision}: ${late.map((watch) => watch.where()).join(', ')}`;
    };
    if (!this.#within(60_000, failed, behind, 'after the faults')) return false;
    for (const watch of this.#watches) watch.finish(this.#oracle.model.revision);
    return true;
  }

  #within(ms: number, failed: () => boolean, wrong: () => string | null, when: string): boolean {
    const { engine } = this.#cluster;
    const until = engine.now + ms * 1000;
    for (;;) {
      if (failed()) return false;
      const why = wrong();
      if (why === null) return true;
      if (engine.now >= until) {
        this.#oracle.report('I15 liveness', `${ms / 1000} s ${when}: ${why}`);
        return false;
      }
      this.#cluster.run(100, failed);
    }
  }

  #notReady(): string | null {
    const nodes = this.#cluster.nodes.filter((node) => !node.leaving);
    // Without a planted divergence, a member that reports one has found a bug.
    if (this.#cluster.skewed) for (const node of nodes) emptyIfStuck(node);
    const down = nodes.filter((node) => !node.ready).map((node) => node.name);
    if (down.length > 0) {
      // A member that stopped over a failed disk may have been restarted on one that failed again.
      for (const node of nodes) if (!node.up) node.start();
      return `${down.join(' ')} not ready`;
    }
    const learner = nodes.find(({ config, member }) => config.autoRejoin && member?.isLearner);
    if (learner !== undefined) return `${learner.name} has rejoined, and is not promoted`;
    return this.#cluster.leader() === null ? 'there is no leader' : skewed(this.#cluster);
  }

  #notEqual(): string | null {
    const behind: string[] = [];
    for (const node of this.#cluster.nodes) {
      if (node.leaving) continue;
      const index = node.member?.status().raftAppliedIndex ?? 0;
      if (index !== this.#oracle.applied) behind.push(`${node.name} has applied only ${index}`);
    }
    return behind.length === 0 ? null : `entry ${this.#oracle.applied} is committed, but ${behind.join(', ')}`;
  }

  /** Checks that every request has a response and every lease has ended. */
  #notIdle(requestMs: number): string | null {
    const overdue = this.#work.port.overdue(requestMs);
    if (overdue.length > 0) {
      return `no answer to ${overdue.map((call) => `a request at ${call.node}, ${call.sinceMs} ms ago`).join(', ')}`;
    }
    if (this.#work.port.unanswered > 0) return `${this.#work.port.unanswered} requests have no answer`;
    for (const client of this.#others) {
      const what = client.waitsFor?.() ?? null;
      if (what !== null) return what;
    }
    const alarmed = this.#cluster.nodes.find(keepsNeedlessAlarm);
    if (alarmed !== undefined) return `${alarmed.name} has --auto-defrag and room, and keeps its NOSPACE alarm`;
    const leases = [...this.#oracle.model.leases];
    return leases.length === 0 ? null : `${listText(leases, (id) => `lease ${id}`)} should have expired`;
  }
}

function keepsNeedlessAlarm({ config, member, leaving }: SimNode): boolean {
  if (!(config.autoDefrag || config.compactNearQuota) || member === null || leaving) return false;
  const isRaised = member
    .alarms()
    .some(({ memberId, alarm }) => memberId === member.memberId && alarm === AlarmType.NOSPACE);
  return isRaised && member.status().dbSizeInUse < 0.95 * config.quotaBackendBytes;
}

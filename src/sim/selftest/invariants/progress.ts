import type { SimCluster } from '../../env/cluster.js';
import type { SimNode } from '../../env/node.js';
import { Conditions } from '../faults/conditions.js';
import type { FaultInjector } from '../faults/injector.js';
import type { RequiredCall } from './duties.js';
import { REQUIRED_CALLS } from './duties.js';
import type { Oracle } from './oracle.js';

const LOOK_MS = 100;
/** Changes of the conditions after which the check gives up. */
const ROUNDS_MAX = 5;
/** Fraction of the slowest link that writes may take. Above it no member has to catch up. */
const LOAD_MAX = 0.4;

// The check states its own limits. If it took them from the members' code, a mistake there would widen the limits too.
/** Bytes that a leader must be able to have in flight to one member: this much, or this share of a smaller memory budget. */
const WINDOW_BYTES = 64 << 20;
const WINDOW_SHARE = 1 / 128;

/** etcd's timeout of a request. */
function requestTimeoutMs({ electionMs }: SimNode['config']): number {
  return 5000 + 2 * electionMs;
}

/** Time for which a new member asks the others for its id. */
function joinTimeoutMs({ electionMs }: SimNode['config']): number {
  return Math.max(10_000, 5 * electionMs);
}

/** `shown`: all that was due has happened. Else nothing was due, for the reason given, or a rule was broken. */
export type Verdict = 'shown' | 'no quorum' | 'overloaded' | 'unsteady' | 'not checked' | 'failed';

/**
 * I17: progress while faults last. After the load the faults stay as they are, and only so many end that a quorum can
 * talk and write. Clients go on. Each member that can talk to the others must then catch up and do its `REQUIRED_CALLS`.
 */
export class Progress {
  readonly #cluster: SimCluster;
  readonly #oracle: Oracle;
  readonly #injector: FaultInjector;
  readonly #note: (text: string) => void;

  constructor(cluster: SimCluster, oracle: Oracle, injector: FaultInjector, note: (text: string) => void) {
    this.#cluster = cluster;
    this.#oracle = oracle;
    this.#injector = injector;
    this.#note = note;
  }

  check(failed: () => boolean): Verdict {
    this.#injector.hold();
    // Members with different states stop and repair each other in no fixed time.
    if (this.#cluster.skewed) return 'unsteady';
    for (let round = 0; round < ROUNDS_MAX; round++) {
      if (!this.#restoreQuorum(failed)) return failed() ? 'failed' : 'no quorum';
      const verdict = this.#round(failed);
      if (verdict !== 'unsteady') return verdict;
    }
    return 'unsteady';
  }

  /** Ends faults, those of the least harmed members first, until the conditions demand progress. */
  #restoreQuorum(failed: () => boolean): boolean {
    const cluster = this.#cluster;
    const { active } = new Conditions(cluster);
    const nodes = cluster.nodes.filter((node) => !node.gone);
    const healed: SimNode[] = [];
    const isEnough = (now: Conditions): boolean =>
      now.hasQuorum && now.reachable.length > 0 && now.disruptors.length === 0;
    for (const node of [...active, ...nodes.filter((other) => !active.includes(other))]) {
      if (failed() || isEnough(new Conditions(cluster))) break;
      this.#note(`${node.name} is healed, for a quorum`);
      this.#injector.revive(node);
      const now = new Conditions(cluster);
      for (const other of healed) if (!now.near(node, other)) this.#injector.reconnect(node, other);
      healed.push(node);
      // Give it time to open its folder.
      cluster.run(LOOK_MS, failed);
    }
    return !failed() && isEnough(new Conditions(cluster));
  }

  /** Waits for all that is due, as long as the conditions stay the same. */
  #round(failed: () => boolean): Verdict {
    const cluster = this.#cluster;
    const conditions = new Conditions(cluster);
    const bounds = new Bounds(cluster, conditions, this.#oracle);
    // Members rejoin one at a time, so one that is cut off may keep another waiting.
    const mayWait = (node: SimNode): boolean =>
      node.rejoins && cluster.nodes.some((other) => other !== node && other.rejoins);
    const members = conditions.reachable.filter((node) => !node.rotten && !node.leaving && !mayWait(node));
    const owed = new Map<string, RequiredCall>();
    const behind = new Set(members);
    const round = { isOver: false };
    for (const node of members) {
      if (node.member?.isLearner !== false) continue;
      for (const duty of REQUIRED_CALLS) if (bounds.allows(duty)) this.#demand(node, duty, owed, round);
    }
    /** Applied index of the cluster at each look. */
    const applied: number[] = [];
    try {
      for (;;) {
        applied.push(this.#oracle.applied);
        cluster.run(LOOK_MS, failed);
        if (failed()) return 'failed';
        const level = applied.at(-Math.min(applied.length, Math.ceil(bounds.lagMs / LOOK_MS))) as number;
        for (const node of behind) if (node.ready && appliedAt(node) >= level) behind.delete(node);
        if (behind.size === 0 && owed.size === 0) return 'shown';
        const now = new Conditions(cluster);
        if (now.key !== conditions.key || !now.hasQuorum || members.some((node) => node.leaving)) return 'unsteady';
        const ms = applied.length * LOOK_MS;
        if (ms > bounds.fixedMs && bounds.writtenMs > LOAD_MAX * ms) return 'overloaded';
        const extraMs = behind.size > 0 ? 0 : Math.min(...[...owed.values()].map((duty) => duty.extraMs ?? 0));
        if (ms <= bounds.totalMs + extraMs) continue;
        const late = [...behind].map((node) => `${node.name} has not got level (at ${appliedAt(node)} of ${level})`);
        this.#oracle.report(
          'I17 progress',
          `${ms} ms after the check began, with ${bounds.text}: ${summary([...owed.keys(), ...late])}`,
        );
        return 'failed';
      }
    } finally {
      round.isOver = true;
    }
  }

  /** Asks a member again and again, until it succeeds or the round is over. */
  #demand(
    node: SimNode,
    duty: RequiredCall,
    owed: Map<string, RequiredCall>,
    round: { readonly isOver: boolean },
  ): void {
    const text = `${node.name} has not ${duty.text}`;
    const again = (): void => void this.#cluster.engine.schedule(LOOK_MS * 1000, ask);
    const ask = (): void => {
      if (round.isOver) return;
      if (!node.ready) return again();
      node.enter((member) => duty.ask(member, { ok: () => void owed.delete(text), fail: again }));
    };
    owed.set(text, duty);
    ask();
  }
}

function summary(missing: readonly string[]): string {
  return missing.slice(0, 4).join(', ') + (missing.length > 4 ? `, and ${missing.length - 4} more` : '');
}

function appliedAt(node: SimNode): number {
  return node.member?.status().raftAppliedIndex ?? 0;
}

/** Time limits in ms that follow from the members' settings, the worst line between them, and the bytes written. */
class Bounds {
  /** Time for elections, for noticing dead connections and making new ones, and for requests that were lost with them. */
  readonly fixedMs: number;
  /** Age of the state with which a member counts as level. */
  readonly lagMs: number;
  readonly text: string;
  readonly #oracle: Oracle;
  readonly #roundTripMs: number;
  readonly #bytesPerMs: number;
  readonly #timeoutMinMs: number;
  readonly #tuning: SimNode['config']['tuning'];
  /** Bytes that a leader may have in flight to one member. */
  readonly #windowBytes: number;
  readonly #atStart: Oracle['appended'];
  readonly #backlogMs: number;

  constructor(cluster: SimCluster, conditions: Conditions, oracle: Oracle) {
    const configs = cluster.nodes.map((node) => node.config);
    const most = (of: (config: SimNode['config']) => number): number => Math.max(...configs.map(of));
    const { active, bytesPerSecond, lookUpUs, roundTripUs } = conditions;
    this.#oracle = oracle;
    this.#tuning = (configs[0] as SimNode['config']).tuning;
    const budget = Math.min(...configs.map(({ memoryBudget }) => memoryBudget || Number.POSITIVE_INFINITY));
    this.#windowBytes = Math.max(this.#tuning.maxAppendBytes, Math.min(WINDOW_BYTES, WINDOW_SHARE * budget));
    // An append is answered after a sync.
    this.#roundTripMs = (roundTripUs + Math.max(...active.map((node) => node.disk.options.syncUs[1]))) / 1000;
    this.#bytesPerMs = bytesPerSecond / 1000;
    this.#timeoutMinMs = Math.min(...configs.map(requestTimeoutMs));
    this.#atStart = { ...oracle.appended };
    const dialMs = lookUpUs / 1000 + 2 * this.#roundTripMs;
    const rows = oracle.model.log.length;
    const compactionMs = most((config) => (rows / config.compactionBatchLimit) * config.compactionSleepMs);
    // A new member asks one more peer URL for its id each second, and each may be silent.
    const urls = configs.flatMap((config) => config.advertisePeerUrls).length;
    const joinMs = active.some((node) => node.joins || node.rejoins) ? urls * 1000 + most(joinTimeoutMs) : 0;
    const electionsMs = 10 * most((config) => config.electionMs);
    this.fixedMs = electionsMs + 2 * most(requestTimeoutMs) + 5 * dialMs + compactionMs + joinMs;
    this.lagMs = 2 * most((config) => config.heartbeatMs) + 2 * this.#roundTripMs;
    // No snapshot and no log is larger than all that was ever appended.
    const { bytes, entries } = oracle.appended;
    this.#backlogMs = this.#transferMs(bytes, entries - Math.min(...active.map(appliedAt)));
    const line = Number.isFinite(bytesPerSecond) ? `${bytesPerSecond / 1000} kB/s and ` : '';
    this.text = `${active.map((node) => node.name).join(' ')} at ${line}${Math.round(roundTripUs / 1000)} ms of round trip`;
  }

  /** Whether the line is short enough for a request to end within its timeout. */
  allows(duty: RequiredCall): boolean {
    return (duty.roundTrips + 1) * this.#roundTripMs <= this.#timeoutMinMs;
  }

  /** Time that the line needs for the entries appended since the start. */
  get writtenMs(): number {
    const { bytes, entries } = this.#oracle.appended;
    return this.#transferMs(bytes - this.#atStart.bytes, entries - this.#atStart.entries);
  }

  /** Limit for all progress. A transfer may have to begin again under a new leader. */
  get totalMs(): number {
    return this.fixedMs + 2 * this.#backlogMs + 1.5 * this.writtenMs;
  }

  /** Time for entries by the bandwidth, and by the appends and the bytes that may be in flight. */
  #transferMs(bytes: number, entries: number): number {
    const { maxAppendBytes, maxInflightMessages, peerPendingBytesMax } = this.#tuning;
    const appends = Math.max(0, Math.min(entries, (2 * bytes) / maxAppendBytes));
    // A full send queue drops appends, and the leader needs a second round trip to find out where to go on.
    const roundTrips =
      Math.max(appends / maxInflightMessages, bytes / this.#windowBytes) + (2 * bytes) / peerPendingBytesMax;
    return bytes / this.#bytesPerMs + roundTrips * this.#roundTripMs;
  }
}

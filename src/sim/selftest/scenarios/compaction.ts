/**
 * Checks both sides of --adaptive-compaction: writes get their room, and the newest history goes last. A run's own clients compact
 * too, and it is over before any history is old, so this scenario has a cluster of its own.
 */
import { Rng } from '../../../base/util/rng.js';
import { SimCluster } from '../../env/cluster.js';
import type { SimNode } from '../../env/node.js';
import type { SimpleOp } from '../../history/index.js';
import type { SimOptions } from '../options.js';
import { send } from '../workload/requests.js';
import { HarnessFailure } from './harness.js';

const QUOTA = 400_000;
/** Sizes are in percent of the quota. */
const PERCENT = QUOTA / 100;
/** The size of a value whose row takes about half a percent. */
const VALUE_BYTES = PERCENT / 2 - 60;
const TEN_MINUTES_MS = 600_000;
/** Time within which writes must resume after a delete. */
const RESUME_MS = 10_000;

/** A cluster with a small quota. It is judged by the responses to writes, and by its size and compact revision. */
class Harness {
  readonly rng: Rng;
  readonly cluster: SimCluster;
  #keys = 0;

  constructor(rng: Rng) {
    this.rng = rng;
    const config = { quotaBackendBytes: QUOTA, compactNearQuota: true, autoCompactionRetention: 6 * TEN_MINUTES_MS };
    this.cluster = new SimCluster({ seed: rng.u32(), size: rng.pick([1, 3]), config });
    this.#start();
  }

  get leader(): SimNode {
    const leader = this.cluster.leader();
    if (leader === null) throw new HarnessFailure('no member leads');
    return leader;
  }

  get size(): number {
    return this.leader.member!.status().dbSizeInUse / PERCENT;
  }

  get revision(): number {
    return this.leader.member!.revision;
  }

  #start(): void {
    this.cluster.startAll();
    this.cluster.run(30_000, () => this.cluster.nodes.every(({ ready }) => ready));
    this.cluster.run(1000);
  }

  /** After a restart, no member knows the age of any revision. */
  maybeRestart(): void {
    if (this.rng.chance(1, 2)) return;
    this.cluster.run(2000);
    for (const node of this.cluster.nodes) node.crash('process');
    this.#start();
  }

  /** @returns 'ok', or the code of the error */
  #call(op: SimpleOp, node = this.rng.pick(this.cluster.nodes.filter(({ ready }) => ready))): string {
    let outcome = '';
    const done = { ok: () => (outcome = 'ok'), fail: (err: { code: string }) => (outcome = err.code) };
    node.enter((member) => {
      if (op.kind !== 'put' || member.admits(op.value.length, done)) send(member, op, done);
    });
    this.cluster.run(10_000, () => outcome !== '');
    return outcome;
  }

  tryPut(key: string, bytes = VALUE_BYTES): string {
    return this.#call({ kind: 'put', key, value: 'v'.repeat(bytes), lease: '0', prev: false });
  }

  put(key: string, bytes = VALUE_BYTES): void {
    const outcome = this.tryPut(key, bytes);
    if (outcome !== 'ok') throw new HarnessFailure(`a put fails at ${this.size}% of the quota: ${outcome}`);
  }

  /** Writes new keys as fast as they are taken, until the database has this size. */
  load(prefix: string, size: number): void {
    while (this.size < size) this.put(`${prefix}/${this.#keys++}`);
  }

  /** Overwrites one key with so many percent of the quota in all, at a steady rate. */
  rewrite(percent: number, perSecond: number, afterEach = (): void => {}): void {
    for (let i = 0; i < 2 * percent; i++) {
      this.put('busy');
      this.cluster.run(500 / perSecond);
      afterEach();
    }
  }

  /** @returns the revision of the delete */
  delete(prefix: string): number {
    const outcome = this.#call({ kind: 'delete', key: `${prefix}/`, rangeEnd: `${prefix}0`, prev: false }, this.leader);
    if (outcome !== 'ok') throw new HarnessFailure(`a delete fails: ${outcome}`);
    return this.revision;
  }

  /** Checks that the state before a revision can still be read, as an undo of that revision must. */
  mustKeep(revision: number): void {
    const outcome = this.#call({ kind: 'range', key: 'k', rangeEnd: '', revision: revision - 1, serializable: false });
    if (outcome !== 'ok')
      throw new HarnessFailure(`revision ${revision} is lost, at ${this.size}% of the quota: ${outcome}`);
  }

  mustBeBetween(low: number, high: number): void {
    const { size } = this;
    if (size < low || size > high)
      throw new HarnessFailure(`the database takes ${size}% of the quota, not ${low} to ${high}%`);
  }
}

export const COMPACTION_SITUATIONS = {
  'a large delete stays in the history while writes have room'(harness) {
    const { rng, cluster } = harness;
    harness.load('other', rng.between(0, 30));
    harness.load('routes', rng.between(68, 82));
    cluster.run(rng.pick([0, 2000]));
    const deleted = harness.delete('routes');
    harness.maybeRestart();
    harness.rewrite(rng.pick([0, 3]), rng.pick([0.2, 10]));
    cluster.run(RESUME_MS);
    harness.mustKeep(deleted);
  },
  'a delete alone compacts nothing, not even old history'(harness) {
    harness.rewrite(5, 10);
    harness.load('routes', harness.rng.between(80, 85));
    harness.cluster.run(TEN_MINUTES_MS + 1000);
    harness.delete('routes');
    harness.cluster.run(RESUME_MS);
    harness.mustKeep(2);
  },
  'a steady writer never fails, and loses no more history than it needs'(harness) {
    const perSecond = harness.rng.pick([1, 2, 4]);
    harness.load('other', harness.rng.pick([0, 40, 70]));
    harness.rewrite(95 - harness.size, perSecond);
    harness.rewrite(30, perSecond, () => harness.mustBeBetween(86 - 5 * perSecond, 99));
  },
  'old history makes room early, and recent history stays'(harness) {
    harness.rewrite(harness.rng.between(10, 30), 10);
    harness.load('routes', 65);
    harness.cluster.run(TEN_MINUTES_MS + 1000);
    const deleted = harness.delete('routes');
    harness.rewrite(19, 1, () => harness.mustBeBetween(60, 80));
    harness.rewrite(5, 1);
    harness.mustKeep(deleted);
  },
  'writes resume after a delete in a full store'(harness) {
    const { rng, cluster } = harness;
    const bytes = rng.pick([VALUE_BYTES, 10 * PERCENT, 15 * PERCENT]);
    harness.load('routes', rng.between(25, 60));
    for (let i = 0; harness.tryPut(`other/${i}`, bytes) === 'ok'; i++);
    cluster.run(rng.between(0, 6000));
    harness.delete('routes');
    cluster.run(RESUME_MS);
    harness.put('next', bytes);
  },
  'a request that can never fit costs no history'(harness) {
    harness.load('other', 40);
    harness.rewrite(30, 10);
    harness.tryPut('huge', 70 * PERCENT);
    harness.cluster.run(RESUME_MS);
    harness.mustKeep(2);
  },
} satisfies Record<string, (harness: Harness) => void>;

export type CompactionSituation = keyof typeof COMPACTION_SITUATIONS;

/** Returns the situation of a seed, or null if the seed has not drawn --adaptive-compaction. */
export function drawnCompactionSituation({ seed, config }: SimOptions): CompactionSituation | null {
  const situations = Object.keys(COMPACTION_SITUATIONS) as CompactionSituation[];
  return config.compactNearQuota ? new Rng(seed).split('compaction situation').pick(situations) : null;
}

/** @returns what went wrong, for a report */
export function compactionScenario(seed: number, situation: CompactionSituation): string | null {
  try {
    COMPACTION_SITUATIONS[situation](new Harness(new Rng(seed).split('compaction scenario')));
    return null;
  } catch (err) {
    if (err instanceof HarnessFailure) return `${situation}: ${err.message}`;
    throw err;
  }
}

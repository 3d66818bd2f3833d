import { majority } from '../../../../base/util/majority.js';
import type { Rng } from '../../../../base/util/rng.js';
import { AlarmType, makeRangeRequest } from '../../../../base/wire/index.js';
import { readCatalogs } from '../../../../store/server/backup/index.js';
import type { Completion, Member } from '../../../../store/server/index.js';
import { AS_ROOT } from '../../../caller.js';
import { SimCluster } from '../../../env/cluster.js';
import type { SimNode } from '../../../env/node.js';
import { exported, runTool } from '../../invariants/backup/backup-export.js';
import { HarnessFailure } from '../harness.js';
import { Clients, LIVING_LEASE, MARKED_KEY, MARKED_LEASE } from './clients.js';

const WITHIN_MS = 30_000;
/** A response that left a member before the verdict reaches its client within this time. */
const IN_TRANSIT_MS = 10;
/** Within this time a client writes, and the members sync that entry. */
const SYNCED_MS = 150;
const RESTART_US = 300_000;

export function hasKey({ member }: SimNode, key: string): boolean {
  const result = member?.inside.mvcc.range({ ...makeRangeRequest(), key, countOnly: true });
  return typeof result === 'object' && result.count > 0;
}

export const hasMark = (node: SimNode): boolean =>
  hasKey(node, MARKED_KEY) || node.member?.inside.lessor.exists(MARKED_LEASE) === true;

/** Whether the member has heard a verdict, and has not been cleared. The harness reads that from the disk, as an operator would. */
export const isJudged = ({ disk, config }: SimNode): boolean =>
  disk.size(`${config.dataDir}/member/state.diverged`) >= 0;

export const hasAlarm = ({ member }: SimNode): boolean =>
  member?.alarms().some(({ alarm }) => alarm === AlarmType.CORRUPT) === true;

/** A cluster with a backup, clients and supervisors. It checks that no mark is seen after the verdict, and that a quorum takes writes. */
export class DivergenceHarness {
  readonly cluster: SimCluster;
  readonly clients: Clients;
  readonly note: (text: string) => void;
  /** The members of the cluster. */
  members: SimNode[];
  /** The members that the operator has stopped. */
  readonly down = new Set<SimNode>();
  /** The members that were given a mark. */
  readonly victims = new Set<SimNode>();
  /** A mark may be seen until this time, in µs. */
  marksAllowedUntil = 0;
  readonly #rng: Rng;
  /** The members that have exited for a rebuild since the operator's last step. */
  readonly #exited = new Set<SimNode>();
  #problem: string | null = null;

  constructor(rng: Rng, size: number, note: (text: string) => void) {
    this.#rng = rng;
    this.note = note;
    // A short log cannot rebuild a store.
    const log = rng.chance(3, 4) ? { snapshotCount: 10, snapshotCatchUpEntries: 10, maxWals: 1 } : {};
    this.cluster = new SimCluster({
      seed: rng.u32(),
      size,
      config: { ...log, electionMs: 500, strictReconfigCheck: false, backupUrl: 'file:///backup' },
      configOf: (own) => ({ onDiskDamage: own.pick(['repair', 'stop', 'stop', 'stop']) }),
      tuning: {
        walSegmentBytes: 2048,
        flushIntervalMs: 100,
        stateHashEvery: 4,
        stateHashCheckMs: 500,
        backupPulseMs: 1000,
      },
      net: { maxDelayUs: 500, slowOneIn: 0 },
    });
    this.members = [...this.cluster.nodes];
    this.clients = new Clients(this.cluster);
    this.clients.onMark = (node, what) => {
      // A forced or last member serves its state once it has raised CORRUPT.
      if (this.cluster.engine.now > this.marksAllowedUntil && !hasAlarm(node))
        this.#problem ??= `a client sees a diverged state after the verdict: at ${node.name}, ${what}`;
    };
    for (const node of this.members) node.onFailure = (err) => this.#supervise(node, err);
  }

  get running(): SimNode[] {
    return this.members.filter((node) => !this.down.has(node));
  }

  get sound(): SimNode[] {
    return this.running.filter((node) => node.ready && !isJudged(node));
  }

  /** Whether these members are a quorum, and one of them can serve. */
  canServe(nodes: readonly SimNode[]): boolean {
    return nodes.length >= majority(this.members.length) && nodes.some((node) => !isJudged(node));
  }

  begin(): void {
    this.cluster.startAll();
    this.until('all members serve', () => this.members.every(({ ready }) => ready));
    this.ask(this.members[0]!, (member, done) => member.leaseGrant({ id: LIVING_LEASE, ttl: 3600 }, AS_ROOT, done));
    this.clients.start();
    this.pass(800);
  }

  #supervise(node: SimNode, err: Error): void {
    if ((err as { code?: string }).code !== 'ERR_DIVERGED')
      this.#problem ??= `a member stops: ${node.name}: ${err.stack}`;
    if (this.#exited.has(node)) this.#problem ??= `a loop of restarts: ${node.name} exits for its rebuild again`;
    this.#exited.add(node);
    this.note(`${node.name} exits for its rebuild, and is restarted`);
    this.cluster.engine.schedule(RESTART_US, () => this.down.has(node) || node.start());
  }

  /** Waits until each victim has heard the verdict. */
  awaitVerdicts(victims: readonly SimNode[]): void {
    const waiting = new Set(victims);
    this.until('the members notice the divergence', () => {
      for (const node of waiting) if (isJudged(node)) waiting.delete(node);
      return waiting.size === 0;
    });
    this.marksAllowedUntil = this.cluster.engine.now + 1000 * IN_TRANSIT_MS;
    this.note('the verdict is in');
  }

  /** Checks what must hold after each step. All running members then vote, and are up to date. */
  settle(): void {
    const before = this.clients.acknowledged.length;
    this.until('a quorum of the members takes writes', () => this.clients.acknowledged.length > before + 2);
    const commit = Math.max(...this.cluster.members().map(({ inside }) => inside.raft.commitIndex));
    const isCurrent = ({ member }: SimNode) =>
      member?.withholdsVote === false && member.inside.installer.appliedIndex >= commit;
    do {
      this.until('all running members catch up, and vote', () => this.running.every(isCurrent));
      // A member records with its next write to the log that it votes again. A crash before that write takes the vote away again.
      this.pass(SYNCED_MS);
    } while (!this.running.every(isCurrent));
    const infected = this.running.find((node) => hasMark(node) && !(this.victims.has(node) && isJudged(node)));
    if (infected !== undefined)
      throw new HarnessFailure(`a diverged state is outside of quarantine, at ${infected.name}`);
    this.#exited.clear();
  }

  /** Checks that the newest state of the backup soon has the last acknowledged key, and has marks only if they were accepted. */
  checkBackup({ mayHaveMarks } = { mayHaveMarks: false }): void {
    const key = this.clients.acknowledged.at(-1);
    let problem: string | null = null;
    for (let left = 6; left > 0; left--) {
      this.pass(2500);
      problem = this.#problemOfExport(key, mayHaveMarks);
      if (problem === null) return;
    }
    throw new HarnessFailure(`the backup does not recover: the export of its newest state ${problem}`);
  }

  #problemOfExport(lastKey: string | undefined, mayHaveMarks: boolean): string | null {
    try {
      const { kvs, leases } = runTool(this.cluster, this.#rng.split('keelutl'), function* (store, env) {
        return yield* exported(store, env, (yield* readCatalogs(store)).at(-1)!, 'newest');
      });
      const isMarked = kvs.some(({ key }) => key === MARKED_KEY) || leases !== String(LIVING_LEASE);
      if (isMarked && !mayHaveMarks) return 'has the mark';
      return kvs.some(({ key }) => key === lastKey) ? null : `lacks the acknowledged key ${lastKey}`;
    } catch (err) {
      return `fails: ${(err as Error).message}`;
    }
  }

  /** Sends an operator's request. @throws if it fails */
  ask<T>(node: SimNode, request: (member: Member, done: Completion<T>) => void): void {
    const ends: (Error | null)[] = [];
    node.enter((member) => request(member, { ok: () => ends.push(null), fail: (err) => ends.push(err) }));
    this.until(`${node.name} responds to the operator`, () => ends.length > 0);
    if (ends[0]) throw new HarnessFailure(`a request of the operator fails: ${node.name}: ${ends[0].message}`);
  }

  pass(ms: number): void {
    this.cluster.run(ms, () => this.#problem !== null);
    if (this.#problem !== null) throw new HarnessFailure(this.#problem);
  }

  until(what: string, isDone: () => boolean): void {
    if (!isDone()) this.cluster.run(WITHIN_MS, () => this.#problem !== null || isDone());
    if (this.#problem !== null) throw new HarnessFailure(this.#problem);
    if (!isDone())
      throw new HarnessFailure(`expected that ${what}, but that has not happened after ${WITHIN_MS / 1000} s`);
  }
}

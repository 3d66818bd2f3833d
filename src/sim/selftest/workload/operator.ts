import type { Rng } from '../../../base/util/rng.js';
import type { MemberInfo } from '../../../store/server/index.js';
import { AS_ROOT } from '../../caller.js';
import type { SimNode } from '../../env/node.js';
import type { ClientKind, SimClient } from './sim-client.js';
import type { Workload } from './workload.js';
import { pickNode } from './workload.js';

/** Maximum size of the cluster. */
const MEMBERS_MAX = 6;
const LOOK_MS = 300;
const CALL_MS = 8000;
/** Peer URLs at which nobody listens. Members compete for them. They sort last, so a member's first URL stays the same. */
const SPARE_URLS = ['http://spare1:2380', 'http://spare2:2380'];
/** Errors that tell the caller that a member was not added. */
const REFUSALS: ReadonlySet<string> = new Set([
  'ERR_TOO_MANY_LEARNERS',
  'ERR_MEMBER_EXIST',
  'ERR_MEMBER_NOT_FOUND',
  'ERR_PEER_URL_EXIST',
  'ERR_NOT_ENOUGH_STARTED',
  'ERR_UNHEALTHY',
]);
/** Number of requests that may have promoted a learner, by its id. All operators of a run count together. */
const PROMOTIONS = new WeakMap<Workload, Map<bigint, number>>();

/**
 * An operator who changes the cluster: adds voters and learners, promotes, removes, replaces, changes peer URLs and moves the
 * leader. In some seeds several of these run at a time. Machines are started once they are members in the list, whatever the
 * response was.
 */
class Operator implements SimClient {
  readonly #work: Workload;
  readonly #rng: Rng;
  readonly #id: number;
  readonly #atATime: number;
  #count = 0;
  /** Applied index of the newest member list seen. */
  #newest = 0;
  /** Names of requested members by peer URL, until they are in the list. */
  readonly #wanted = new Map<string, string>();
  /** Members whose removal was requested. */
  readonly #unwanted = new Set<bigint>();
  /** Errors of refused additions, by peer URL. */
  readonly #refused = new Map<string, string>();
  readonly #promotions: Map<bigint, number>;
  /** Peer URLs of all current and past members. */
  readonly #seen = new Set<string>();

  constructor(work: Workload, id: number, rng: Rng) {
    this.#work = work;
    this.#id = id;
    this.#rng = rng;
    this.#promotions = PROMOTIONS.get(work) ?? new Map();
    PROMOTIONS.set(work, this.#promotions);
    this.#atATime = rng.pick([1, 1, 2, 3]);
  }

  start(): void {
    const { cluster } = this.#work;
    cluster.changing = true;
    cluster.grow = (leader, count) => Array.from({ length: count }, () => this.#growAt(leader));
    for (let i = 0; i < this.#atATime; i++) this.#pause();
    this.#lookAgain();
  }

  #pause(): void {
    this.#work.port.later(this.#rng.pick([50, 400, 1500, 4000]) * this.#rng.between(500, 1500), () => {
      if (!this.#work.holding) this.#change();
    });
  }

  #change(): void {
    const members = this.#members();
    const voters = members.filter((member) => !member.isLearner);
    const learner = members.find((member) => member.isLearner);
    const mayLeave = voters.length - voters.filter(({ id }) => this.#unwanted.has(id)).length >= 2;
    // A member that has not started yet must find itself in the list by its peer URLs.
    const started = members.filter(({ name }) => name !== '');
    if (started.length > 0 && this.#rng.chance(1, 6)) return this.#update(this.#rng.pick(started));
    const dice = this.#rng.below(10);
    if (learner !== undefined && dice < 4) return this.#promote(learner.id);
    if (dice < 6 && members.length + this.#wanted.size < MEMBERS_MAX) return this.#add(this.#rng.chance(1, 2));
    if (dice < 9 && mayLeave) return this.#remove(members);
    if (voters.length > 0) return this.#moveLeader(this.#rng.pick(voters).id);
    this.#pause();
  }

  #add(isLearner: boolean): void {
    const { url } = this.#newcomer();
    this.#call((member, done) =>
      member.memberAdd({ peerUrls: [url], isLearner }, AS_ROOT, {
        ok: ({ members }) => {
          if (members.every(({ peerUrls }) => peerUrls[0] !== url)) this.#lied(`${url} was added, and is not listed`);
          done.ok();
        },
        fail: (err) => {
          if (REFUSALS.has(err.code)) this.#refused.set(url, err.code);
          done.fail(err as never);
        },
      }),
    );
  }

  /** Gives a member a spare URL beside its own, or takes that away. The update is refused if another member has the URL. */
  #update({ id, peerUrls }: MemberInfo): void {
    const own = peerUrls.filter((url) => !SPARE_URLS.includes(url));
    const wanted = own.length < peerUrls.length ? own : [...own, this.#rng.pick(SPARE_URLS)];
    this.#call((member, done) => member.memberUpdate(id, wanted, AS_ROOT, done));
  }

  #lied(message: string): void {
    this.#work.report('I14 configurations', message);
  }

  #growAt(leader: SimNode): string {
    const { name, url } = this.#newcomer();
    // Run after the leader's current event.
    this.#work.port.later(0, () =>
      leader.enter((member) =>
        member.memberAdd({ peerUrls: [url], isLearner: false }, AS_ROOT, { ok: () => {}, fail: () => {} }),
      ),
    );
    return name;
  }

  #newcomer(): { name: string; url: string } {
    const name = `o${this.#id}n${++this.#count}`;
    const url = `http://${name}:2380`;
    this.#wanted.set(url, name);
    return { name, url };
  }

  #promote(id: bigint): void {
    this.#promotions.set(id, (this.#promotions.get(id) ?? 0) + 1);
    this.#call((member, done) =>
      member.memberPromote(id, AS_ROOT, {
        ok: () => done.ok(),
        fail: (err) => {
          const open = this.#promotions.get(id) as number;
          if (err.code === 'ERR_MEMBER_NOT_LEARNER' && open === 1)
            this.#lied(`learner ${id.toString(16)} was promoted, and the only request for that was refused`);
          if (err.code === 'ERR_LEARNER_NOT_READY') this.#promotions.set(id, open - 1);
          done.fail(err as never);
        },
      }),
    );
  }

  #remove(members: readonly MemberInfo[]): void {
    const leader = this.#work.cluster.leader()?.member?.memberId ?? 0n;
    const { id } = this.#rng.chance(1, 3)
      ? (members.find((member) => member.id === leader) ?? this.#rng.pick(members))
      : this.#rng.pick(members);
    this.#unwanted.add(id);
    this.#call((member, done) => member.memberRemove(id, AS_ROOT, done));
  }

  #moveLeader(target: bigint): void {
    this.#call((member, done) => member.moveLeader(target, AS_ROOT, done), this.#work.cluster.leader());
  }

  #call(
    send: (member: NonNullable<SimNode['member']>, done: { ok(): void; fail(err: never): void }) => void,
    at: SimNode | null = null,
  ): void {
    const over = (): void => this.#pause();
    const node = at ?? pickNode(this.#work, this.#rng);
    this.#work.port.call<void>(node, CALL_MS, send as never, { ok: over, fail: over, lost: over });
  }

  /**
   * Returns the member list of the member with the highest applied index. Empty if no running member has a current one.
   */
  #members(): MemberInfo[] {
    let newest: SimNode['member'] = null;
    for (const member of this.#work.cluster.members()) {
      const index = member.status().raftAppliedIndex;
      if (newest === null || index > newest.status().raftAppliedIndex) newest = member;
    }
    const index = newest?.status().raftAppliedIndex ?? 0;
    // Members with a newer list are down.
    if (newest === null || index < this.#newest) return [];
    this.#newest = index;
    return newest.members();
  }

  #lookAgain(): void {
    this.#look();
    this.#work.port.later(LOOK_MS * 1000, () => this.#lookAgain());
  }

  /** @returns whether a machine was started for a new member */
  #look(): boolean {
    const { cluster } = this.#work;
    const members = this.#members();
    if (members.length === 0) return false;
    let joined = false;
    const others = members.map(({ name, peerUrls }) => ({ name: name === '' ? peerUrls.join() : name, peerUrls }));
    for (const { peerUrls } of members) {
      const url = peerUrls[0] as string;
      this.#seen.add(url);
      if (this.#refused.has(url)) this.#lied(`${url} is a member, and its add failed with ${this.#refused.get(url)}`);
      const name = this.#wanted.get(url);
      if (name === undefined) continue;
      this.#wanted.delete(url);
      cluster.addNode(name, others).start();
      joined = true;
    }
    const now = new Set(members.map(({ peerUrls }) => peerUrls[0]));
    for (const node of cluster.nodes) {
      const url = node.config.advertisePeerUrls[0] as string;
      if (this.#seen.has(url) && !now.has(url)) node.leaving = true;
      // The members that it should join through may be gone, or may not know of it yet.
      if (!node.up && !node.leaving && node.joins) {
        node.setInitialCluster(others);
        node.start();
      }
    }
    return joined;
  }

  waitsFor(): string | null {
    const { cluster } = this.#work;
    if (this.#look()) return 'a new member joins';
    const here = new Set(this.#members().map(({ id }) => id));
    for (const node of cluster.nodes) {
      if (!node.leaving || node.gone) continue;
      if (!node.up && !node.joins) node.start();
      const mayHear = node.member === null || node.member.members().some(({ id }) => here.has(id));
      if (mayHear && !node.joins) return `${node.name} was removed from the cluster and has not stopped`;
      // No member that it knows can tell it of the removal, or it has never started.
      node.crash('process');
      node.gone = true;
    }
    return null;
  }
}

export const operators: ClientKind = {
  name: 'operators',
  counts: [0, 0, 0, 0, 0, 0, 0, 0, 1, 1, 1, 2],
  make: (work, id, rng) => new Operator(work, id, rng),
};

import { Rng } from '../../../../src/base/util/rng.js';
import type { RaftEvent } from '../../../../src/sim/selftest/faults/raft-events.js';
import { eventOfMessage, eventOfReady, RAFT_EVENTS } from '../../../../src/sim/selftest/faults/raft-events.js';
import type { NodeId } from '../../../../src/store/raft/index.js';
import { ConfChange, ConfChangeType } from '../../../../src/store/raft/index.js';
import { Cluster } from './cluster.js';
import { Invariants } from './invariants.js';
import { Losses } from './losses.js';
import type { Member, Settings } from './member.js';
import { historyOf } from './member.js';

/** A random event; `a` and `b` select its targets. */
export interface Step {
  readonly what: Action;
  readonly a: number;
  readonly b: number;
}

export const ACTIONS = [
  'deliver',
  'deliverAll',
  'tick',
  'tickAll',
  'tickOthers',
  'propose',
  'persist',
  'persistAll',
  'apply',
  'applyAll',
  'read',
  'drop',
  'duplicate',
  'crash',
  'restart',
  'flush',
  'compact',
  'confChange',
  'transfer',
  'release',
  'lazy',
  'peerDown',
  'unreachable',
  'cut',
  'partition',
  'misreport',
  'heal',
  'amnesia',
  'crashAll',
  'aim',
  'campaign',
  'depose',
  'askLeaders',
  'slowDisk',
  'copy',
  'putBack',
  'putBackTail',
  'etcdProtocol',
] as const;
export type Action = (typeof ACTIONS)[number];

/** Relative frequency of each action. */
export const BASE_WEIGHTS: [Action, number][] = [
  ['deliver', 40],
  ['deliverAll', 30],
  ['tick', 4],
  ['tickAll', 10],
  ['propose', 8],
  ['persist', 10],
  ['persistAll', 15],
  ['apply', 5],
  ['applyAll', 8],
  ['read', 5],
  ['release', 3],
  ['lazy', 4],
  ['flush', 1],
];
export const FAULTS: [Action, number][] = [
  ['drop', 8],
  ['duplicate', 6],
  ['crash', 2],
  ['compact', 2],
  ['confChange', 5],
  ['transfer', 2],
  ['peerDown', 2],
  ['unreachable', 2],
  ['cut', 2],
  ['partition', 1],
  ['tickOthers', 4],
  ['misreport', 1],
  ['amnesia', 1],
  ['crashAll', 1],
];
/** Faults that wait for an event, and actions that bring about elections, rival leaders and diverging logs. */
export const AIMED: [Action, number][] = [
  ['aim', 3],
  ['campaign', 1],
  ['depose', 4],
  ['askLeaders', 6],
  ['slowDisk', 1],
];
/** Old copies of a disk, taken at any moment. */
export const OLD_COPIES: [Action, number][] = [
  ['copy', 3],
  ['putBack', 2],
  ['putBackTail', 1],
];
/** From this action on, the members talk as they do with etcd, or through a proxy. */
export const ETCD_PROTOCOL: [Action, number] = ['etcdProtocol', 1];
/** Actions that end faults, in every run. */
export const REPAIRS: [Action, number][] = [
  ['restart', 6],
  ['heal', 2],
];

const IDS_MAX = 7;

/** A cluster to which anything may happen, watched by the invariants. */
export class Chaos {
  readonly cluster: Cluster;
  readonly invariants = new Invariants();
  readonly #removed = new Set<NodeId>();
  #proposals = 0;
  #reads = 0;
  #changes = 0;
  readonly #losses: Losses;
  /** The fault that waits for an event, and the member at which that event has happened. */
  #aim: { event: RaftEvent; variant: number; victim?: Member } | null = null;
  /** The member whose disk lags behind the others. */
  #slowest: Member | null = null;
  readonly #note: ((text: string) => void) | undefined;

  /** @param note gets the faults and raft's decisions in words */
  constructor(size: number, settings: Settings, seed: number, slowDisks: boolean, note?: (text: string) => void) {
    this.#note = note;
    const inv = this.invariants;
    const losses = new Losses(() => this.cluster, note);
    this.#losses = losses;
    inv.hasLost = (m) => losses.affects(m);
    this.cluster = new Cluster({
      voters: Array.from({ length: size }, (_, i) => i + 1),
      settings,
      seed,
      traced: note !== undefined,
      carry: (from, message) => losses.carry(from, message),
      drops: (to, message) => losses.drops(to, message),
      events: {
        trace: (m, text) => {
          if (!text.startsWith('ignores Msg')) note?.(`member ${m.id} ${text}`);
        },
        received: (m, message, commitBefore) => {
          inv.onReceived(m, message, commitBefore);
          losses.onReceived(m);
        },
        start: (m) => {
          if (m.disk.hardState.term > 0) note?.(`member ${m.id} restarts`);
          inv.onStart(m);
        },
        send: (m, message) => {
          inv.onSend(m, message);
          this.#happened(eventOfMessage(message), m);
        },
        ready: (m, rd) => {
          if (rd.entries.length > 0)
            note?.(
              `member ${m.id} begins to write its log up to entry ${m.up.lastIndex} of term ${rd.entries.at(-1)?.term}`,
            );
          inv.onReady(m, rd);
          this.#happened(eventOfReady(rd, m.up.role), m);
        },
        apply: (m, e) => inv.onApply(m, e),
        read: (m, ctx, index) => inv.onRead(m, ctx, index),
      },
    });
    this.#slowDisks = slowDisks;
    this.cluster.holds = seed % 2 === 0;
    for (const m of this.cluster.members.values()) this.#manual(m);
  }
  readonly #slowDisks: boolean;

  #manual(m: Member): void {
    m.autoPersist = !this.#slowDisks && m !== this.#slowest;
    m.autoApply = !this.#slowDisks;
  }

  do(step: Step): void {
    const all = [...this.cluster.members.values()];
    const member = all[step.a % all.length] as Member;
    const packets = this.cluster.packets;
    switch (step.what) {
      case 'deliver':
        if (packets.length > 0) this.#arrive(step.a % packets.length, true);
        break;
      case 'deliverAll':
        this.#arriveAll();
        break;
      case 'duplicate':
        if (packets.length > 0) this.#arrive(step.a % packets.length, false);
        break;
      case 'drop':
        if (packets.length > 0) for (const p of packets.splice(step.a % packets.length, 1)) this.cluster.lost(p);
        break;
      case 'tick':
        for (let i = step.b % 4; i >= 0; i--) member.raft?.tick();
        break;
      case 'tickAll':
        for (const m of all) m.raft?.tick();
        break;
      case 'tickOthers':
        for (const m of all) if (m !== member) m.raft?.tick();
        break;
      case 'propose': {
        const to = this.cluster.leader() ?? member;
        to.raft?.propose(Array.from({ length: (step.b % 3) + 1 }, () => Buffer.from(`p${++this.#proposals}`)));
        break;
      }
      case 'persist':
        if (member.raft !== null) member.persist((step.b % 3) + 1);
        break;
      case 'persistAll':
        for (const m of all) if (m.raft !== null && m !== this.#slowest) m.persist(Number.MAX_SAFE_INTEGER);
        break;
      case 'applyAll':
        for (const m of all) if (m.raft !== null) m.apply(Number.MAX_SAFE_INTEGER);
        break;
      case 'apply':
        if (member.raft !== null) member.apply((step.b % 3) + 1);
        break;
      case 'read':
        this.#read(member);
        break;
      case 'crash':
        this.#note?.(`member ${member.id} crashes`);
        member.crash(step.b % 3, (step.b >> 2) % 3);
        break;
      case 'crashAll':
        this.#note?.('all members crash');
        for (const m of all) m.crash();
        for (const m of all) m.start();
        break;
      case 'amnesia':
        if (this.#changes === 0) this.#losses.damage(member, step.b % 5);
        break;
      case 'copy':
        this.#losses.copyAll();
        break;
      case 'putBack':
        if (this.#changes === 0) this.#losses.putBack(member, step.b % 2 === 0 ? 0 : step.b >> 1);
        break;
      case 'putBackTail':
        if (this.#changes === 0) this.#putBackTail(member, step.b);
        break;
      case 'etcdProtocol':
        if (!this.#losses.isEtcdProtocol) this.#note?.("the members use etcd's protocol from now on");
        this.#losses.isEtcdProtocol = true;
        break;
      case 'restart':
        if (member.raft === null) member.start();
        break;
      case 'flush':
        member.flush();
        break;
      case 'compact':
        if (member.raft !== null) member.compact(Math.max(0, member.raft.appliedIndex - (step.b % 5)));
        break;
      case 'confChange':
        this.#confChange(step.a, step.b);
        break;
      case 'transfer':
        this.cluster.leader()?.up.transferLeadership(member.id, { withoutOwnVote: step.b % 2 === 1 });
        break;
      case 'release': {
        const raft = this.cluster.leader()?.up;
        if (step.b % 2 === 0) raft?.lazyReplication.sendHeld();
        else raft?.lazyReplication.clientWaitsAt(member.id);
        break;
      }
      case 'lazy':
        member.raft?.lazyReplication.setHasLocalClients(step.b % 4 === 0);
        this.cluster.leader()?.up.lazyReplication.setEnabled(step.b % 5 !== 0);
        break;
      case 'peerDown':
        member.raft?.quickFailover.peerDown(BigInt((step.b % all.length) + 1));
        break;
      case 'unreachable':
        member.raft?.reportUnreachable(BigInt((step.b % all.length) + 1));
        break;
      case 'cut':
        this.#note?.(`the link from member ${member.id} to member ${(step.b % all.length) + 1} is cut`);
        this.cluster.cut.add(`${(step.a % all.length) + 1}>${(step.b % all.length) + 1}`);
        break;
      case 'partition':
        this.#note?.(
          `a partition cuts off the members [${all.map(({ id }) => id).filter((id) => (step.b >> Number(id)) & 1)}]`,
        );
        for (const m of all) {
          for (const other of all) {
            if (((step.b >> Number(m.id)) & 1) !== ((step.b >> Number(other.id)) & 1)) {
              this.cluster.cut.add(`${m.id}>${other.id}`);
            }
          }
        }
        break;
      case 'misreport':
        this.cluster.misreports = step.b % 2 === 0;
        break;
      case 'heal':
        this.#note?.('all links are healed');
        this.cluster.heal();
        break;
      case 'aim':
        this.#aim = { event: RAFT_EVENTS[step.a % RAFT_EVENTS.length]!, variant: step.b };
        break;
      case 'depose':
        this.#depose(member, step.b);
        break;
      case 'askLeaders':
        for (const m of all.filter(({ raft }) => raft?.isLeader)) {
          if (step.b % 2 === 0) this.#read(m);
          else m.up.propose([Buffer.from(`p${++this.#proposals}`)]);
        }
        break;
      case 'slowDisk':
        this.#slowest = [null, member, this.cluster.leader()][step.b % 3] ?? null;
        for (const m of all) this.#manual(m);
        break;
      case 'campaign':
        for (const m of all) m.raft?.quickFailover.peerDown(m.raft.leader);
        member.raft?.campaign();
        break;
    }
    this.#losses.restartStopped();
    for (const m of all) m.pump();
    this.#hitVictim();
  }

  #read(member: Member): void {
    if (member.raft === null) return;
    const ctx = ++this.#reads;
    this.#note?.(`member ${member.id} begins read ${ctx}`);
    this.invariants.readAsked(ctx);
    member.raft.readIndex(ctx);
  }

  /** Cuts off the leader with entries that only it has, and gives a rival some rounds of messages before any clock ticks. */
  #depose(rival: Member, variant: number): void {
    const { cluster } = this;
    const leader = cluster.leader();
    cluster.heal();
    if (leader !== null) this.#cutOff(leader, variant % 5);
    rival.raft?.campaign();
    for (const m of cluster.members.values()) m.raft?.quickFailover.peerDown(m.raft.leader);
    this.#exchange(variant % 13);
  }

  #cutOff(leader: Member, proposals: number): void {
    this.#note?.(`the leader, member ${leader.id}, is cut off`);
    this.cluster.isolate(Number(leader.id));
    leader.up.propose(Array.from({ length: proposals }, () => Buffer.from(`p${++this.#proposals}`)));
  }

  #exchange(rounds: number): void {
    for (let round = rounds; round > 0; round--) {
      for (const what of ['persistAll', 'deliverAll'] as const) this.do({ what, a: 0, b: 0 });
    }
  }

  #happened(event: RaftEvent | null, member: Member): void {
    if (this.#aim?.event === event) this.#aim.victim ??= member;
  }

  #hitVictim(): void {
    if (this.#aim?.victim === undefined) return;
    const { event, variant, victim } = this.#aim;
    this.#aim = null;
    const isCutOff = variant % 2 === 0;
    this.#note?.(`member ${victim.id} ${isCutOff ? 'is cut off' : 'crashes'} just after its ${event}`);
    if (isCutOff) {
      this.cluster.heal();
      this.cluster.isolate(Number(victim.id));
    } else {
      victim.crash();
      victim.start();
    }
  }

  #arriveAll(): void {
    const { packets } = this.cluster;
    this.cluster.packets = [];
    for (const p of packets) {
      if (this.cluster.holds && this.cluster.isCut(p.message)) this.cluster.packets.push(p);
      else {
        this.cluster.arrive(p);
        this.cluster.members.get(p.message.to)?.pump();
      }
    }
  }

  #arrive(index: number, remove: boolean): void {
    const p = this.cluster.packets[index];
    if (p === undefined || (this.cluster.holds && this.cluster.isCut(p.message))) return;
    if (remove) this.cluster.packets.splice(index, 1);
    // The data of a snapshot is a stream of its own: it comes once.
    else if (p.snapshot !== null) return;
    this.cluster.arrive(p);
    this.cluster.members.get(p.message.to)?.pump();
  }

  #confChange(a: number, b: number): void {
    const leader = this.cluster.leader();
    // A member that has lost entries counts as down, so the configuration must not shrink to where it is needed.
    if (leader === null || this.#losses.hasHappened) return;
    const type = b % 4;
    const id = BigInt((a % IDS_MAX) + 1);
    if (this.#removed.has(id)) return;
    const voters = leader.up.confState.voters;
    if (type === ConfChangeType.REMOVE_NODE) {
      // As the server would: no cluster is shrunk to nothing, and an id that left never returns.
      if (!leader.up.confState.learners.includes(id) && (voters.length <= 2 || !voters.includes(id))) return;
    }
    const cc = ConfChange.make({ id: BigInt(++this.#changes), type, nodeId: id });
    if (leader.up.proposeConfChange(cc) !== 'accepted') return;
    if (type === ConfChangeType.REMOVE_NODE) this.#removed.add(id);
    else if (!this.cluster.members.has(id)) this.#manual(this.cluster.add(Number(id)));
  }

  /** Makes a copy of the leader with entries that only it has, and puts it back when a rival has replaced them. */
  #putBackTail(rival: Member, variant: number): void {
    const leader = this.cluster.leader();
    if (leader === null) return;
    this.#cutOff(leader, 1 + (variant % 16));
    leader.pump();
    this.do({ what: 'persistAll', a: 0, b: 0 });
    if (variant % 5 === 0) this.#losses.damage(leader, 0);
    this.#losses.copyAll();
    this.#depose(rival, 12);
    this.cluster.packets = this.cluster.packets.filter((p) => !this.cluster.isCut(p.message) || p.snapshot !== null);
    for (const what of ['heal', 'tickAll', 'deliverAll', 'persistAll'] as const) this.do({ what, a: 0, b: 0 });
    // Only a heartbeat has arrived, so this copy has the same entries and the rival's term.
    if (variant % 3 > 0) this.#losses.copyAll();
    this.#exchange(2 + (variant % 7));
    this.#losses.putBack(leader, 0);
  }

  /** Everything is repaired; then the cluster must find a leader, commit, and agree (I15, I5). */
  finish(): void {
    const { cluster } = this;
    this.#note?.('all faults end');
    cluster.heal();
    cluster.holds = false;
    cluster.misreports = false;
    for (const p of cluster.packets) cluster.lost(p);
    cluster.packets = [];
    for (const m of cluster.members.values()) {
      m.autoPersist = true;
      m.autoApply = true;
      if (m.raft === null) m.start();
    }
    const before = this.invariants.committed.length;
    const done = 'the end';
    let ticks = 0;
    for (; ticks < 200; ticks++) {
      cluster.tick();
      this.#losses.restartStopped();
      // The server of a removed member stops it.
      for (const m of cluster.members.values()) {
        const { voters, learners } = this.conf();
        if (this.#removed.has(m.id) && !voters.includes(m.id) && !learners.includes(m.id)) m.raft = null;
      }
      const leader = cluster.leader();
      if (leader === null) continue;
      if (!historyOf(leader.machine).some((h) => h.endsWith(`:${done}`))) {
        leader.up.propose([Buffer.from(done)]);
        continue;
      }
      this.#losses.moveLeaderIfNeeded();
      const target = leader.machine.applied;
      const { voters, learners } = this.conf();
      const late = [...voters, ...learners].filter((id) => {
        const { machine, raft } = cluster.get(id);
        return machine.applied < target || raft?.lostEntries.withholdsVote;
      });
      if (late.length === 0) break;
      // The server of a member that withholds its vote proposes an entry, and repeats that.
      if (late.some((id) => cluster.get(id).raft?.lostEntries.withholdsVote))
        leader.up.propose([Buffer.from('published')]);
    }
    if (ticks === 200)
      throw new Error(`I15 liveness: the members do not agree 200 ticks after the last fault:${this.describe()}`);
    const leader = cluster.leader();
    const final = leader === null ? [] : historyOf(leader.machine);
    for (let i = 0; i < before; i++) {
      const c = this.invariants.committed[i] as { term: number; text: string };
      if (c.text !== '' && final[i] !== c.text)
        throw new Error(`I4 same command: entry ${i + 1} was committed as ${c.text}, and is ${final[i]} in the end`);
    }
  }

  /** The newest configuration that any member has applied. */
  conf() {
    const newest = [...this.cluster.members.values()].reduce((a, b) => (b.machine.applied > a.machine.applied ? b : a));
    return newest.machine.confState;
  }

  describe(): string {
    return [...this.cluster.members.values()]
      .map((m) => {
        const s = m.raft?.status();
        const conf = `voters ${m.machine.confState.voters} learners ${m.machine.confState.learners}`;
        return `\n${m.id}: ${s === undefined ? 'down' : `role ${s.role} term ${s.term} lead ${s.leader} commit ${s.commit} applied ${s.applied} last ${s.lastIndex}${s.withheld ? ' withheld' : ''}`} ${conf}`;
      })
      .join('');
  }
}

export interface LongRun {
  size: number;
  slowDisks: boolean;
  seed: number;
  settings: Settings;
  faults: [Action, number][];
}

export function drawSteps({ seed, faults }: Pick<LongRun, 'seed' | 'faults'>, length: number): Step[] {
  const rng = new Rng(seed).split('steps');
  const table = [...BASE_WEIGHTS, ...REPAIRS, ...faults].flatMap(([what, weight]) => Array<Action>(weight).fill(what));
  return Array.from({ length }, () => ({ what: rng.pick(table), a: rng.below(1000), b: rng.below(1000) }));
}

/** Many steps drawn from the seed, then the end. */
export function longRun(r: LongRun, steps: number): Chaos {
  const chaos = new Chaos(r.size, r.settings, r.seed, r.slowDisks);
  for (const step of drawSteps(r, steps)) chaos.do(step);
  chaos.finish();
  return chaos;
}

import { DurableMessages } from '../../../../src/sim/selftest/invariants/durable-messages.js';
import type { Entry, Message, NodeId, Raft, Ready } from '../../../../src/store/raft/index.js';
import { EntryType, MessageKind, Role } from '../../../../src/store/raft/index.js';
import type { Machine, Member } from './member.js';
import { describe } from './member.js';

/** Watches all members at once; throws when a rule of src/sim/README.md breaks. */
export class Invariants {
  /** I1: who led each term. */
  readonly leaders = new Map<number, NodeId>();
  /** I2: by `index/term`, the data and the term of the entry before. */
  readonly #entries = new Map<string, string>();
  /** Term and data of each entry that any member considered committed, at index - 1. */
  readonly committed: { term: number; text: string; inTerm: number }[] = [];
  /** I14: by index, the configuration after it. */
  readonly #confs = new Map<number, string>();
  /** I7: the commit index when each read was requested, by context. */
  readonly reads = new Map<number, { floor: number; answered: boolean }>();
  /** Commit index up to which each member was checked since its start. */
  readonly #checked = new WeakMap<Raft, number>();
  readonly #messages = new Map<Member, DurableMessages>();
  readsAnswered = 0;
  snapshotsInstalled = 0;
  /** Whether a member's disk may lack entries that it has acknowledged, because the test has damaged or replaced it. */
  hasLost = (member: Member): boolean => member.disk.lost;

  onStart(member: Member): void {
    const report = (message: string): never => {
      throw new Error(`I28 durable messages: member ${member.id} ${message}`);
    };
    if (!this.#messages.has(member)) this.#messages.set(member, new DurableMessages(report));
    this.#messages.get(member)!.started(member.up, !this.hasLost(member));
  }

  onSend(member: Member, m: Message): void {
    this.#messages.get(member)!.sent(m);
    const onDisk = member.disk.offset + member.disk.entries.length;
    if (m.kind === MessageKind.AppResp && !m.reject && m.term === member.up.term && m.index > onDisk) {
      throw new Error(
        `I28 durable messages: member ${member.id} acknowledges entry ${m.index}, but its synced log ends at ${onDisk}`,
      );
    }
  }

  /** An append shows that the logs match only up to its last entry (Raft paper, figure 2). */
  onReceived({ id, up: { commitIndex } }: Member, m: Message, commitBefore: number): void {
    const last = m.index + m.entries.length;
    if (m.kind === MessageKind.App && commitIndex > Math.max(commitBefore, last)) {
      throw new Error(
        `I2 log matching: member ${id} commits entry ${commitIndex} after an append that matches its log only up to ${last}`,
      );
    }
  }

  /** A leader commits by counting only an entry of its own term (Raft paper, figure 8), which a majority has on disk. */
  #checkQuorum(leader: Member, { commitIndex: index, term, confState: { voters } }: Raft): void {
    const what = `I3 leader completeness: member ${leader.id} leads term ${term} and commits entry ${index}`;
    if (leader.up.log.term(index) !== term) {
      throw new Error(
        `${what} of term ${leader.up.log.term(index)} by counting replicas, although a later leader may still replace an entry of an earlier term`,
      );
    }
    const holders = [...this.#messages.keys()].filter((member) => {
      const { id, disk } = member;
      const hasEntry = index <= disk.offset || disk.entries[index - disk.offset - 1]?.term === term;
      return voters.includes(id) && (hasEntry || this.hasLost(member));
    });
    if (2 * holders.length <= voters.length) {
      throw new Error(`${what}, which ${holders.length} of ${voters.length} voters have on disk; it needs a majority`);
    }
  }

  onReady(member: Member, rd: Ready): void {
    const raft = member.up;
    if (raft.role === Role.Leader) {
      const known = this.leaders.get(raft.term);
      if (known === undefined) {
        this.leaders.set(raft.term, member.id);
        this.#checkComplete(member, raft);
      } else if (known !== member.id) {
        throw new Error(`I1 one leader a term: members ${known} and ${member.id} both lead term ${raft.term}`);
      }
    }
    for (const e of rd.entries) this.#checkEntry(raft, e);
    if (raft.role === Role.Leader) this.#checkOneChange(member, raft, rd);
    if (rd.snapshot !== null) this.snapshotsInstalled++;
    else this.#checkCommit(member, raft, rd);
  }

  /** I3: what was committed in earlier terms is in the log of every later leader. */
  #checkComplete(member: Member, raft: Raft): void {
    for (let i = raft.log.firstIndex; i <= this.committed.length; i++) {
      const c = this.committed[i - 1]!;
      if (c.inTerm < raft.term && raft.log.term(i) !== c.term) {
        throw new Error(
          `I3 leader completeness: member ${member.id} leads term ${raft.term} without the committed entry ${i} of term ${c.term}`,
        );
      }
    }
  }

  #checkEntry(raft: Raft, e: Entry): void {
    const prev = raft.log.term(e.index - 1);
    if (prev < 0) return;
    const text = `${describe(e)} after an entry of term ${prev}`;
    const key = `${e.index}/${e.term}`;
    const known = this.#entries.get(key);
    if (known === undefined) this.#entries.set(key, text);
    else if (known !== text)
      throw new Error(
        `I2 log matching: entry ${e.index} of term ${e.term} is "${known}" in one log, and "${text}" at member ${raft.id}`,
      );
  }

  /** I14: behind a change that is not committed no other is appended, so that configurations differ by one member. */
  #checkOneChange(member: Member, raft: Raft, rd: Ready): void {
    for (const e of rd.entries) {
      if (e.type === EntryType.NORMAL || e.term !== raft.term) continue;
      for (let i = raft.commitIndex + 1; i < e.index; i++) {
        const text = this.#entries.get(`${i}/${raft.log.term(i)}`) ?? '';
        if (/:(add|remove|learner|update)=/.test(text)) {
          throw new Error(
            `I14 configurations: member ${member.id} appends the change ${describe(e)} before the change at ${i} is committed`,
          );
        }
      }
    }
  }

  #checkCommit(member: Member, raft: Raft, rd: Ready): void {
    if (raft.isLeader && raft.commitIndex > this.committed.length) this.#checkQuorum(member, raft);
    for (let i = Math.max(raft.log.firstIndex, this.committed.length + 1); i <= raft.commitIndex; i++) {
      this.committed.push({ term: raft.log.term(i), text: '', inTerm: raft.term });
      if (this.committed.length !== i)
        throw new Error(
          `I3 leader completeness: member ${member.id} commits entry ${i}, but the committed entries end at ${this.committed.length - 1}`,
        );
    }
    for (let i = Math.max(raft.log.firstIndex, (this.#checked.get(raft) ?? 0) + 1); i <= raft.commitIndex; i++) {
      const known = this.committed[i - 1]?.term;
      if (known !== raft.log.term(i))
        throw new Error(
          `I4 same command: member ${member.id} commits entry ${i} of term ${raft.log.term(i)}, where one of term ${known} was committed`,
        );
    }
    this.#checked.set(raft, raft.commitIndex);
    for (const e of rd.committedEntries) {
      if (member.disk.entries[e.index - member.disk.offset - 1]?.term !== e.term) {
        throw new Error(`I27 own log: member ${member.id} is to apply entry ${e.index}, which is not on its disk`);
      }
    }
  }

  /** I4: the same command at the same index everywhere. */
  onApply(member: Member, e: Entry): void {
    const c = this.committed[e.index - 1];
    if (c === undefined)
      throw new Error(`I4 same command: member ${member.id} applies entry ${e.index}, which nobody committed`);
    const text = describe(e);
    if (c.text === '') c.text = text;
    if (c.text !== text)
      throw new Error(`I4 same command: member ${member.id} applies ${text} at ${e.index}, not ${c.text}`);
    this.#checkMachine(member.id, member.machine);
  }

  #checkMachine(id: NodeId, m: Machine): void {
    const conf = `the voters [${m.confState.voters}] and the learners [${m.confState.learners}]`;
    const known = this.#confs.get(m.applied);
    if (known === undefined) this.#confs.set(m.applied, conf);
    else if (known !== conf)
      throw new Error(`I14 configurations: member ${id} has ${conf} at entry ${m.applied}, not ${known}`);
  }

  /** I7: a read asked for now sees all that anyone knows to be committed. */
  readAsked(ctx: number): void {
    this.reads.set(ctx, { floor: this.committed.length, answered: false });
  }

  onRead(member: Member, ctx: number, index: number): void {
    const read = this.reads.get(ctx);
    if (read === undefined) throw new Error(`${member.id} answers read ${ctx}, which nobody asked for`);
    if (index < read.floor)
      throw new Error(
        `real time: member ${member.id} serves read ${ctx} at entry ${index}, but entry ${read.floor} was committed before the read began`,
      );
    read.answered = true;
    this.readsAnswered++;
  }
}

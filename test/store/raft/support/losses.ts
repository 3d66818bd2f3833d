import { LostLog } from '../../../../src/sim/selftest/faults/lost-log.js';
import { Message, MessageKind, NONE } from '../../../../src/store/raft/index.js';
import type { Cluster } from './cluster.js';
import type { Disk, Member } from './member.js';

/**
 * Disks that lose acknowledged entries, by damage or because an old copy is put back, and what a server and an operator do then. Only
 * one of at least three members is affected at a time: with two voters, the other needs this one's vote and this one needs a leader.
 */
export class Losses {
  /** Whether a disk has lost entries in this run. */
  hasHappened = false;
  /** Whether messages lack the fields that etcd's protocol does not have, so that no leader hears of a loss. */
  isEtcdProtocol = false;
  readonly #cluster: () => Cluster;
  readonly #note: ((text: string) => void) | undefined;
  readonly #copies = new Map<Member, Disk[]>();
  readonly #lostLogs = new Map<Member, LostLog>();
  /** Members that have found out that they run on an old copy, and have stopped. */
  readonly #stopped = new Set<Member>();
  /** The highest term whose leader may count on an acknowledgement that was lost. */
  #lossTerm = 0;

  constructor(cluster: () => Cluster, note?: (text: string) => void) {
    this.#cluster = cluster;
    this.#note = note;
  }

  /** Whether a member's disk may lack entries that it has acknowledged. */
  affects(member: Member): boolean {
    return member.disk.lost || this.#lostLogs.get(member)?.isOver(member.raft) === false;
  }

  /** Cuts up to `count` entries off a log. The member knows that it has lost something. */
  damage(member: Member, count: number): void {
    if (!this.#mayHit(member) || member.disk.lost) return;
    this.#note?.(`member ${member.id} crashes, and the end of its log is damaged`);
    this.#lose(member, member.raft?.term ?? member.disk.hardState.term);
    const { disk } = member;
    const min = disk.machine.applied - disk.offset;
    disk.entries = disk.entries.slice(0, Math.max(min, disk.entries.length - count));
    disk.lost = true;
    member.start();
  }

  copyAll(): void {
    this.#note?.('all disks are copied');
    for (const member of this.#cluster().members.values()) {
      this.#copies.set(member, [{ ...member.disk }, ...(this.#copies.get(member) ?? [])]);
    }
  }

  /** @param nth picks the copy, where 0 is the newest */
  putBack(member: Member, nth: number): void {
    const copies = this.#copies.get(member) ?? [];
    const copy = copies[nth % copies.length];
    const leader = this.#cluster().leader()?.up;
    const term = Math.max(member.raft?.term ?? member.disk.hardState.term, this.#lostLogs.get(member)?.term ?? 0);
    if (copy === undefined || leader === undefined || leader.term < term || !this.#mayHit(member)) return;
    const end = `entry ${copy.offset + copy.entries.length} of term ${copy.entries.at(-1)?.term ?? copy.offsetTerm}`;
    this.#note?.(
      `member ${member.id} gets an old copy that ends at ${end}${copy.lost ? ', with a withheld vote' : ''}`,
    );
    this.#lostLogs.set(member, new LostLog(leader));
    this.#lose(member, leader.term);
    member.disk = { ...copy };
    member.start();
  }

  /** Whether a message from or to a member is lost because that member runs on an old copy. */
  drops(member: Member, message: Message): boolean {
    return this.#lostLogs.get(member)?.drops(member.up, message) === true;
  }

  /** Returns a message as it will arrive, or null if it is lost. */
  carry(from: Member, message: Message): Message | null {
    if (this.drops(from, message)) return null;
    if (!this.isEtcdProtocol) return message;
    const { kind, to, term } = message;
    const report = kind === MessageKind.HeartbeatResp ? { reject: false, index: 0 } : {};
    return Object.assign(new Message(kind, to, message.from, term), message, { session: 0 }, report);
  }

  /** Stops a member whose leader has shown it a loss, as its server does. */
  onReceived(member: Member): void {
    const { lostIndex, withholdsVote } = member.up.lostEntries;
    if (lostIndex === 0 || withholdsVote) return;
    if (!this.affects(member)) {
      throw new Error(
        `a member stopped by itself: member ${member.id} misses entry ${lostIndex}, but has lost nothing`,
      );
    }
    this.#note?.(`member ${member.id} finds that it has lost entry ${lostIndex}, and stops`);
    member.crash();
    this.#stopped.add(member);
  }

  /** Starts those members again. As in `Wal.replace`, the new log begins at the applied entry, and a vote for oneself ends its term. */
  restartStopped(): void {
    for (const member of this.#stopped) {
      this.#lose(member, 0);
      const { machine, hardState } = member.disk;
      const commit = machine.applied;
      const offsetTerm = Number.parseInt(machine.history[commit - 1] ?? '0', 10);
      const term = Math.max(hardState.term + Number(hardState.vote === member.id), offsetTerm);
      const vote = term === hardState.term ? hardState.vote : NONE;
      member.disk = { hardState: { term, vote, commit }, offset: commit, offsetTerm, entries: [], machine, lost: true };
      member.start();
    }
    this.#stopped.clear();
  }

  /** Over etcd's protocol, only a new leader can catch up a member that has lost entries. The operator then moves the leadership. */
  moveLeaderIfNeeded(): void {
    const leader = this.#cluster().leader();
    if (!this.isEtcdProtocol || leader === null || leader.up.term > this.#lossTerm) return;
    const members = [...this.#cluster().members.values()];
    if (!members.some(({ raft }) => raft?.lostEntries.withholdsVote && raft.lostEntries.lostIndex > 0)) return;
    leader.up.transferLeadership(members.find((member) => member !== leader && !this.affects(member))!.id);
  }

  #mayHit(member: Member): boolean {
    const others = [...this.#cluster().members.values()].filter((other) => other !== member);
    return others.length >= 2 && others.every((other) => other.raft !== null && !this.affects(other));
  }

  #lose(member: Member, term: number): void {
    const cluster = this.#cluster();
    this.hasHappened = true;
    this.#lossTerm = Math.max(this.#lossTerm, term);
    member.crash();
    // A reconnect: packets sent on the old connection do not arrive after those of the new one.
    cluster.packets = cluster.packets.filter((p) => p.message.from !== member.id || p.snapshot !== null);
  }
}

import type {
  InitialState,
  PeerStatus,
  RaftConfig,
  ReadState,
  Ready,
  SnapshotMeta,
} from '../../../../src/store/raft/index.js';
import { ConfChange, Entry, EntryType, Message, MessageKind, Raft, Role } from '../../../../src/store/raft/index.js';
import { printMessage } from './print.js';

export interface DriverOptions extends Partial<Omit<RaftConfig, 'id' | 'initial' | 'rng' | 'tracer'>> {
  id?: number;
  voters?: number[];
  learners?: number[];
  /** Entries on the disk, from index 1. */
  log?: Entry[];
  /** Default: the term of the last entry. */
  term?: number;
  vote?: number;
  commit?: number;
  withholdVote?: boolean;
  /** First value of `Driver.draw`. */
  draw?: number;
}

/** Settings of member 1 of three, with an election timeout of 10 ticks and a heartbeat at each tick. */
export function configOf(options: DriverOptions = {}): RaftConfig {
  const { id = 1, voters = [1, 2, 3], learners = [], log = [], term, vote = 0, commit = 0, ...rest } = options;
  const initial: InitialState = {
    hardState: { term: term ?? log.at(-1)?.term ?? 0, vote: BigInt(vote), commit },
    confState: { voters: voters.map(BigInt), learners: learners.map(BigInt) },
    snapshotIndex: 0,
    snapshotTerm: 0,
    entries: log,
    applied: 0,
    withholdVote: options.withholdVote ?? false,
  };
  const rng = { below: () => 0 };
  return { electionTicks: 10, heartbeatTicks: 1, snapshotSource: () => null, ...rest, id: BigInt(id), rng, initial };
}

/** A raft with the work that its server has not finished. */
interface Side {
  readonly raft: Raft;
  readonly writes: Ready[];
  readonly toApply: Entry[];
}

/**
 * One member whose inputs are written by the test, and whose messages are returned as text. Each input goes to a raft with a
 * tracer and to a raft without one, and both must send the same messages.
 */
export class Driver {
  /** The random number that the member draws. With 0, the election timeout is exactly `electionTicks`. */
  draw: number;
  /** Writes wait for `persist()`. */
  holdsWrites = false;
  /** Committed entries wait for `apply()`. */
  holdsEntries = false;
  /** What the last input returned. */
  result: unknown;
  /** What the last input made the member trace. */
  traced: string[] = [];
  /** Messages that the last input made the member send. */
  sent: Message[] = [];
  /** Reads that the last input made the member serve. */
  served: ReadState[] = [];
  readonly #sides: readonly [Side, Side];

  constructor(options: DriverOptions = {}) {
    this.draw = options.draw ?? 0;
    const side = (tracer: ((text: string) => void) | null): Side => ({
      raft: new Raft({ ...configOf(options), rng: { below: () => this.draw }, tracer }),
      writes: [],
      toApply: [],
    });
    this.#sides = [side(null), side((text) => this.traced.push(text))];
  }

  /** For questions only: inputs go through `input()`. */
  get raft(): Raft {
    return this.#sides[1].raft;
  }

  /** The leader's view of a member. */
  peer(id: number): PeerStatus | undefined {
    return this.raft.status().progress.find((p) => p.id === BigInt(id));
  }

  /** Gives the member the inputs of one turn. @returns the messages that follow */
  input(give: (raft: Raft) => unknown): string[] {
    return this.#turn(({ raft }) => give(raft));
  }

  /** Delivers a message, in the member's own term unless `fields` has another. */
  step(kind: MessageKind, from: number, fields: Partial<Message> = {}): string[] {
    return this.input((raft) => raft.step(Object.assign(new Message(kind, raft.id, BigInt(from), raft.term), fields)));
  }

  /** Delivers the acknowledgement of the entries up to `index`. */
  ack(from: number, index: number, fields: Partial<Message> = {}): string[] {
    return this.step(MessageKind.AppResp, from, { index, ...fields });
  }

  campaign(): string[] {
    return this.input((raft) => raft.campaign());
  }

  tick(times = 1): string[] {
    return this.input((raft) => {
      for (let i = 0; i < times; i++) raft.tick();
    });
  }

  /** Ticks until the member asks for votes. @returns the number of ticks; infinity if 40 are not enough */
  ticksToCampaign(): number {
    for (let ticks = 1; ticks <= 40; ticks++) if (this.tick().length > 0) return ticks;
    return Number.POSITIVE_INFINITY;
  }

  propose(...datas: string[]): string[] {
    return this.input((raft) => raft.propose(datas.map((data) => Buffer.from(data))));
  }

  /** Finishes the oldest writes that were held. */
  persist(count = Number.POSITIVE_INFINITY): string[] {
    return this.#turn((side) => this.#persist(side, count));
  }

  /** Applies the oldest entries that were held. */
  apply(count = Number.POSITIVE_INFINITY): string[] {
    return this.#turn((side) => this.#apply(side, count));
  }

  #turn(give: (side: Side) => unknown): string[] {
    const [plain, traced] = this.#sides.map((side) => {
      this.traced = [];
      this.sent = [];
      this.served = [];
      this.result = give(side);
      this.#pump(side);
      return this.sent.map(printMessage);
    }) as [string[], string[]];
    if (plain.join() !== traced.join()) throw new Error(`with a tracer raft sends ${traced}, without one ${plain}`);
    return traced;
  }

  #pump(side: Side): void {
    for (let turns = 0; turns < 100; turns++) {
      if (side.raft.hasReady()) {
        const rd = side.raft.ready();
        this.sent.push(...rd.messages);
        this.served.push(...rd.readStates);
        side.writes.push(rd);
        side.toApply.push(...rd.committedEntries);
      } else if (!this.holdsWrites && side.writes.length > 0) this.#persist(side, side.writes.length);
      else if (!this.holdsEntries && side.toApply.length > 0) this.#apply(side, side.toApply.length);
      else return;
    }
    throw new Error('raft has work without end');
  }

  #persist({ raft, writes }: Side, count: number): void {
    for (const rd of writes.splice(0, count)) {
      this.sent.push(...rd.messagesAfterPersist);
      raft.persisted(rd.token);
    }
  }

  #apply({ raft, toApply }: Side, count: number): void {
    for (const e of toApply.splice(0, count)) {
      if (e.type === EntryType.CONF_CHANGE) raft.applyConfChange(ConfChange.decode(e.data));
      raft.applied(e.index);
    }
  }
}

/** A member that has just heard member 2 as the leader of its term. Without a log, that is term 1. */
export function follower(options: DriverOptions = {}): Driver {
  const d = new Driver({ term: options.log?.at(-1)?.term ?? 1, ...options });
  d.step(MessageKind.Heartbeat, 2);
  return d;
}

/** A member that has won the pre-vote and asked for votes. */
export function candidate(options: DriverOptions = {}): Driver {
  const d = new Driver(options);
  d.campaign();
  for (let id = 2; id <= 5 && d.raft.role === Role.PreCandidate; id++) {
    d.step(MessageKind.PreVoteResp, id, { term: d.raft.term + 1 });
  }
  return d;
}

/** A member that has won the election. Nobody has answered its first append. */
export function newLeader(options: DriverOptions = {}): Driver {
  const d = candidate(options);
  for (let id = 2; id <= 5 && !d.raft.isLeader; id++) d.step(MessageKind.VoteResp, id);
  if (!d.raft.isLeader) throw new Error('the member was not elected');
  return d;
}

/** A leader whose first entry is committed. All members have acknowledged that entry, in the order of their ids. */
export function leader(options: DriverOptions = {}): Driver {
  const d = newLeader(options);
  for (const { id } of d.raft.status().progress) if (id !== d.raft.id) d.ack(Number(id), d.raft.lastIndex);
  return d;
}

/** Sends heartbeats, which member 3 answers. @returns what the response makes the leader send */
export function beat(d: Driver): string[] {
  d.tick();
  return d.step(MessageKind.HeartbeatResp, 3);
}

export function change(type: ConfChange['type'], id: number): ConfChange {
  return { id: 0n, type, nodeId: BigInt(id), context: Buffer.alloc(0) };
}

export function changeEntry(term: number, index: number, cc: ConfChange): Entry {
  return new Entry(EntryType.CONF_CHANGE, term, index, ConfChange.encode(cc));
}

export function snapshotAt(term: number, index: number, voters = [1, 2, 3], learners: number[] = []): SnapshotMeta {
  return { term, index, confState: { voters: voters.map(BigInt), learners: learners.map(BigInt) } };
}

/** The messages for one member. */
export function to(id: number, messages: string[]): string[] {
  return messages.filter((m) => m.includes(`->${id} `));
}

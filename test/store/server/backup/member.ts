/** The parts of a member that the backup is given: the leader of three members, which has applied ten entries. */
import { wait } from '../../../../src/base/util/time/task.js';
import type { Entry } from '../../../../src/base/wire/index.js';
import type { Refused } from '../../../../src/store/server/api.js';
import type { Status } from '../../../../src/store/server/backup/peers.js';
import type { MemberConfig } from '../../../../src/store/server/config.js';
import { memberDefaults } from '../../../../src/store/server/config.js';
import type { ServerError } from '../../../../src/store/server/errors.js';
import { EMPTY_BYTES } from '../../../../src/store/storage/backend/row.js';
import { put, span } from './files.js';
import { errorWith, Machine } from './machine.js';

export const URL = 'file:///backup';
export type Settings = Partial<Omit<MemberConfig, 'tuning'>> & { tuning?: Partial<MemberConfig['tuning']> };

export class Member extends Machine {
  readonly config: MemberConfig;
  readonly #entries = new Map<number, Entry>();
  readonly raft = {
    id: 1n,
    leader: 1n,
    isLeader: true,
    term: 1,
    get lastIndex(): number {
      return this.log.lastIndex;
    },
    confState: { voters: [1n, 2n, 3n], learners: [] as bigint[] },
    log: {
      firstIndex: 1,
      lastIndex: 10,
      at: (index: number): Entry => {
        const { firstIndex, lastIndex } = this.raft.log;
        if (index < firstIndex || index > lastIndex) throw new Error(`the log has no entry ${index}`);
        return this.#entries.get(index) ?? put(index);
      },
    },
  };
  readonly mvcc = { currentRev: 110 };
  /** No peer has another state. */
  readonly divergence = { isDisputed: () => wait<boolean>((done) => done(null, false)) };
  openPins = 0;
  /** Its pins have no rows. */
  readonly backend = {
    appliedIndex: 10,
    appliedTerm: 1,
    sizeInUse: 0,
    flush: (done: (err: null) => void) => this.env.timers.defer(() => done(null)),
    pin: (done: (err: null, pin: unknown) => void) => this.env.timers.defer(() => done(null, this.#pin())),
  };
  /** Rounds of ReadIndex: their number, and what happens in each. */
  readonly reads = {
    rounds: 0,
    ms: 0,
    failure: null as ServerError | null,
    whenCurrent: (refused: Refused, go: () => void): void => {
      const { ms, failure } = this.reads;
      this.reads.rounds++;
      this.env.timers.set(ms, () => (failure === null ? go() : refused.fail(failure)));
    },
  };
  /** The requests to peers. A peer without a response refuses, as an etcd does. */
  readonly hub = {
    activeSince: (_id: bigint): number => 0,
    sent: [] as { to: bigint; kind: string; body: Status; limitMs: number; at: number }[],
    ms: 0,
    answer: (_id: bigint): unknown => undefined,
    request: (to: bigint, kind: string, body: Status, limitMs: number, done: (e: unknown, b: unknown) => void) => {
      this.hub.sent.push({ to, kind, body, limitMs, at: this.elapsed });
      this.env.timers.set(this.hub.ms, () => {
        const answer = this.hub.answer(to);
        done(answer === undefined ? errorWith('ERR_UNKNOWN_REQUEST') : null, answer ?? null);
      });
    },
  };
  onApplied: (entries: Entry[]) => void = () => {};

  constructor(settings: Settings = {}) {
    super();
    const defaults = memberDefaults('m1');
    const tuning = { ...defaults.tuning, ...settings.tuning };
    this.config = { ...defaults, dataDir: '/data', backupUrl: URL, ...settings, tuning };
    this.disk.mkdirp('/data/member');
    for (const dir of ['/', '/data']) this.disk.fsyncDir(dir);
  }

  #pin() {
    this.openPins++;
    const scan = () => ({ next: (_: number, done: (err: null, rows: []) => void) => done(null, []), close() {} });
    const counters = { index: this.backend.appliedIndex, term: 1, sizeInUse: EMPTY_BYTES, rowCount: 0, stateHash: -1 };
    return { ...counters, scan, close: () => this.openPins-- };
  }

  /** Applies puts in one batch. */
  apply(count = 1, valueBytes?: number): void {
    const value = valueBytes === undefined ? undefined : Buffer.alloc(valueBytes);
    const { appliedIndex } = this.backend;
    const entries = span(appliedIndex + 1, appliedIndex + count).map((index) => put(index, this.raft.term, value));
    for (const entry of entries) this.#entries.set(entry.index, entry);
    this.skip(count);
    this.onApplied(entries);
  }

  /** Goes past entries without applying them, as after a snapshot from the leader. */
  skip(count: number): void {
    this.raft.log.lastIndex = this.backend.appliedIndex += count;
    this.backend.appliedTerm = this.raft.term;
    this.mvcc.currentRev += count;
  }

  setLeader(id: bigint): void {
    Object.assign(this.raft, { leader: id, isLeader: id === this.raft.id });
  }
}

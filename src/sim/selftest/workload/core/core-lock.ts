import type { Rng } from '../../../../base/util/rng.js';
import {
  CampaignRequest,
  CampaignResponse,
  Election,
  LeaderRequest,
  LeaderResponse,
  Lock,
  LockRequest,
  LockResponse,
  ProclaimRequest,
  ProclaimResponse,
  ResignRequest,
  ResignResponse,
  UnlockRequest,
  UnlockResponse,
} from '../../../../base/wire/index.js';
import type { OneStream } from '../../../../client/core/one-stream.js';
import type { Denial, Holding, OpRecord, SeenLeader, SimpleOp, TxnOp, Violation } from '../../../history/index.js';
import { checkLocks } from '../../../history/index.js';
import { kvOfKeyValue } from '../requests.js';
import type { ClientKind, SimClient } from '../sim-client.js';
import { rarely } from '../sim-client.js';
import type { Workload } from '../workload.js';
import { CoreHost } from './core-host.js';
import { CoreSession } from './core-session.js';

// No other client deletes ranges that contain these keys.
const LOCK = 'lock';
const ELECTION = 'lead';
const NOT_LEADER = 'election: not leader';

/** Responses to all clients of a run, since mutual exclusion concerns all of them. */
const answers = new WeakMap<Workload, { holdings: Holding[]; leaders: SeenLeader[]; denials: Denial[] }>();

/**
 * Competes for one lock and one election, each time with a new lease. Requests that a member makes for it are recorded
 * when it calls, as operations of unknown outcome, so that every revision has an owner.
 */
class CoreLock implements SimClient {
  readonly #work: Workload;
  readonly #id: number;
  readonly #rng: Rng;
  readonly #host: CoreHost;
  readonly #session: CoreSession;
  readonly #answers: { holdings: Holding[]; leaders: SeenLeader[]; denials: Denial[] };
  #waiting: OneStream | null = null;
  #count = 0;

  constructor(work: Workload, id: number, rng: Rng) {
    this.#work = work;
    this.#id = id;
    this.#rng = rng;
    this.#host = new CoreHost(work, `locker${id}`, rng.split('host'));
    this.#session = new CoreSession(work, this.#host, rng.split('session'));
    this.#answers = answers.get(work) ?? { holdings: [], leaders: [], denials: [] };
    answers.set(work, this.#answers);
  }

  start(): void {
    this.#later(this.#rng.below(1_500_000), () =>
      this.#session.open(
        () => this.#contend(),
        () => this.#leave(),
      ),
    );
  }

  /** Calls `fn` later, unless the load has ended by then: then the session and its lease end. */
  #later(us: number, fn: () => void): void {
    this.#work.port.later(us, () => {
      if (this.#work.stopping) this.#session.drop();
      else fn();
    });
  }

  #leave(): void {
    this.#session.drop();
    this.start();
  }

  /** Returns the current revision of the cluster. */
  #now(): number {
    return this.#work.log().length + 1;
  }

  #contend(): void {
    if (this.#work.stopping) return this.#session.drop();
    const isLock = this.#rng.chance(1, 2);
    const name = isLock ? LOCK : ELECTION;
    const { lease } = this.#session;
    const key = `${name}/${lease.toString(16)}`;
    const value = isLock ? '' : this.#value();
    const put: SimpleOp = { kind: 'put', key, value, lease: lease.toString(), prev: false };
    this.#session.begin({ kind: 'txn', compare: [createdAt(key, 0)], success: [put], failure: [] });
    // The member deletes the key if the wait is abandoned.
    const abandoned = this.#session.begin(deletion(key));
    const path = isLock ? Lock.Lock.path : Election.Campaign.path;
    const request = isLock
      ? LockRequest.encode({ name, lease })
      : CampaignRequest.encode({ name, lease, value: Buffer.from(value) });
    let over = false;
    const stream = this.#host.core.stream(path, request, null, {
      message: (reply) => {
        if (over) return;
        over = true;
        this.#waiting = null;
        // A member that has responded does not delete the key.
        this.#work.history.fail(abandoned, 'it did not have to wait');
        this.#won(isLock ? this.#locked(key, reply) : this.#elected(key, reply), isLock);
      },
      end: () => {
        if (over) return;
        over = true;
        this.#waiting = null;
        this.#leave();
      },
    });
    this.#waiting = stream;
    this.#work.port.later(this.#rng.between(100_000, 9_000_000), () => {
      if (over) return;
      over = true;
      this.#waiting = null;
      stream.cancel();
      this.#leave();
    });
  }

  #value(): string {
    return `${this.#id}.${++this.#count}`;
  }

  #locked(key: string, reply: Buffer): Holding {
    const { header, key: answered } = LockResponse.decode(reply);
    if (answered !== key) throw new Error(`${key} was locked as ${answered}`);
    const from = header?.revision ?? 0;
    return { name: LOCK, key, guard: this.#session.guard, from, until: Infinity, exact: true, create: 0 };
  }

  /** The header's revision is from before the victory. By now no older key exists. */
  #elected(key: string, reply: Buffer): Holding {
    const { leader } = CampaignResponse.decode(reply);
    if (leader?.key !== key) throw new Error(`${key} was elected as ${leader?.key}`);
    const from = this.#now();
    const create = leader.rev;
    return { name: ELECTION, key, guard: this.#session.guard, from, until: Infinity, exact: false, create };
  }

  #won(holding: Holding, isLock: boolean): void {
    this.#answers.holdings.push(holding);
    this.#later(this.#rng.pick([0, 100_000, 500_000, 2_000_000]), () => {
      if (isLock) return this.#release(holding);
      this.#lookUp();
      this.#proclaim(holding);
    });
  }

  #lookUp(): void {
    const request = LeaderRequest.encode({ name: ELECTION });
    const done = (_: unknown, reply: Buffer | null): void => {
      if (reply === null) return;
      const { header, kv } = LeaderResponse.decode(reply);
      if (kv === null) throw new Error('a leader without a key');
      this.#answers.leaders.push({ name: ELECTION, revision: header?.revision ?? 0, kv: kvOfKeyValue(kv) });
    };
    this.#session.call(Election.Leader.path, request, done, true);
  }

  #proclaim(holding: Holding): void {
    const { key } = holding;
    const { lease } = this.#session;
    const value = this.#value();
    const put: SimpleOp = { kind: 'put', key, value, lease: lease.toString(), prev: false };
    const record = this.#session.begin(this.#ifLeader(holding, put));
    const request = ProclaimRequest.encode({ leader: leaderKey(holding, lease), value: Buffer.from(value) });
    this.#session.call(Election.Proclaim.path, request, (status, reply) => {
      if (reply !== null) {
        const revision = ProclaimResponse.decode(reply).header?.revision ?? 0;
        const responses = [{ kind: 'put' as const, revision, prev: null }];
        this.#session.ok(record, { kind: 'txn', revision, succeeded: true, responses });
      } else if (status.message === NOT_LEADER) {
        this.#work.history.fail(record, status.message);
        this.#answers.denials.push({ holding, revision: this.#now() });
      } else this.#work.history.lost(record, status.message);
      this.#later(this.#rng.pick([0, 300_000]), () => this.#release(holding));
    });
  }

  #ifLeader({ key, create }: Holding, op: SimpleOp): TxnOp {
    return { kind: 'txn', compare: [createdAt(key, create)], success: [op], failure: [] };
  }

  #release(holding: Holding): void {
    const isLock = holding.name === LOCK;
    const dice = this.#rng.below(10);
    // Leave without a release: the lease expires.
    if (dice === 0) return this.#leave();
    holding.until = this.#now();
    if (dice < 3) return this.#session.revoke(() => this.start());
    const { key } = holding;
    const op = deletion(key);
    const record = this.#session.begin(isLock ? op : this.#ifLeader(holding, op));
    const path = isLock ? Lock.Unlock.path : Election.Resign.path;
    const request = isLock
      ? UnlockRequest.encode({ key })
      : ResignRequest.encode({ leader: leaderKey(holding, this.#session.lease) });
    this.#session.call(path, request, (status, reply) => {
      if (reply === null) this.#work.history.lost(record, status.message);
      else {
        const { header } = isLock ? UnlockResponse.decode(reply) : ResignResponse.decode(reply);
        this.#released(record, key, header?.revision ?? 0);
      }
      this.#leave();
    });
  }

  /**
   * Records a release. The response does not tell whether it deleted the key. If it did, it deleted only that: the
   * guard still exists.
   */
  #released(record: OpRecord, key: string, revision: number): void {
    const events = this.#work.log()[revision - 2]?.events ?? [];
    const deleted = events.length === 1 && events[0]?.type === 'delete' && events[0].kv.key === key ? 1 : 0;
    const inner = { kind: 'delete' as const, revision, deleted, prevs: [] };
    if (record.op.kind === 'delete') this.#session.ok(record, inner);
    else {
      const succeeded = deleted === 1;
      this.#session.ok(record, { kind: 'txn', revision, succeeded, responses: succeeded ? [inner] : [] });
    }
  }

  waitsFor(): string | null {
    this.#waiting?.cancel();
    this.#waiting = null;
    this.#session.drop();
    return this.#session.calls > 0 ? 'a client of locks has not ended a call' : null;
  }

  violations(): readonly Violation[] {
    // Check once for all clients of this kind.
    return this.#id === 1 ? checkLocks(this.#work.log(), this.#answers) : [];
  }
}

function createdAt(key: string, operand: number): TxnOp['compare'][number] {
  return { key, target: 'create', result: '=', operand };
}

function deletion(key: string): SimpleOp {
  return { kind: 'delete', key, rangeEnd: '', prev: false };
}

function leaderKey({ name, key, create }: Holding, lease: bigint): NonNullable<CampaignResponse['leader']> {
  return { name, key, rev: create, lease };
}

/** Rare, since their requests have unknown outcomes, which take the sweep quadratic time. */
export const lockers: ClientKind = {
  name: 'lockers',
  counts: rarely(10, [2, 3, 4]),
  make: (work, id, rng) => new CoreLock(work, id, rng),
};

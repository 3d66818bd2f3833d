import type { LimitRule } from '../../../../base/store/client-limits.js';
import { hostOfRemote } from '../../../../base/util/net/addresses.js';
import type { AuthenticateRequest, Rpc } from '../../../../base/wire/index.js';
import { Auth, Watch } from '../../../../base/wire/index.js';
import type { MemberApi } from '../../../server/index.js';
import type { StreamCall, UnaryCall } from '../../call.js';
import { catchUp } from '../../catch-up.js';
import type { Status } from '../../errors.js';
import { SERVER_STATUS, statusOf } from '../../errors.js';
import { isExempt } from './exempt.js';
import type { Held } from './give-back.js';
import { givenBackBy, isHeld } from './give-back.js';
import type { Limit, LimitedStatus, TokenBucket } from './limit.js';
import type { LimitsEnv } from './limit-table.js';
import { LimitTable } from './limit-table.js';
import { SlowRefusals } from './slow-refusals.js';

/** Longest wait of a login for its turn. It is well within the five seconds that clients usually allow. */
const LOGIN_WAIT_MS_MAX = 2000;

type Call = UnaryCall | StreamCall;

interface Route {
  readonly rpc: Rpc;
  readonly access: string;
}

/** Admits, delays or refuses calls, according to the limits on their user and their address. A call must be within both limits. */
export class Limiter {
  readonly table: LimitTable;
  /** Calls that were refused since the start, for metrics. */
  refusedCalls = 0;
  readonly #member: MemberApi;
  readonly #env: LimitsEnv;
  readonly #refusals: SlowRefusals;
  /** The calls that wait for their turn, in order of arrival. A watch stream has at most one create request waiting. */
  readonly #waiting = new Map<Call, { cancel(): void; retry(): void }>();

  constructor(member: MemberApi, env: LimitsEnv, configured: readonly LimitRule[]) {
    this.table = new LimitTable(env, configured);
    this.#member = member;
    this.#env = env;
    this.#refusals = new SlowRefusals(env);
  }

  get limitCount(): number {
    return this.table.size;
  }

  /** Calls `go` unless the call is refused. */
  admitUnary(route: Route, request: unknown, call: UnaryCall, go: () => void): void {
    if (isExempt(route.rpc, request, this.#member.guard)) return go();
    const refuse = (status: Status): void => call.refuse(status);
    this.#whenNamed(route, call, refuse, () => {
      if (route.rpc === Auth.Authenticate) return this.#admitLogin((request as AuthenticateRequest).name, call, go);
      const held = givenBackBy(route.rpc, request);
      if (held !== null && isHeld(held, this.#member)) return go();
      const exceeded = this.#take(call);
      if (exceeded === undefined) go();
      else if (held === null || !this.#member.hasLeader) this.#refuseSoon(call, this.#countRefusal(exceeded));
      else this.#admitIfHeld(held, exceeded, call, go);
    });
  }

  /** Catches up, then checks again whether the lease or key is held. This member may be lagging, and clients try a release only once. */
  #admitIfHeld(held: Held, exceeded: Limit, call: UnaryCall, go: () => void): void {
    const refuse = (): void => this.#refuseSoon(call, this.#countRefusal(exceeded));
    const decide = (): void => {
      if (isHeld(held, this.#member)) go();
      // Refuse with the error that the revoke would get anyway, so that a flood of revokes stays out of the Raft log.
      else if (typeof held === 'bigint') this.#refuseSoon(call, SERVER_STATUS.ERR_LEASE_NOT_FOUND);
      else refuse();
    };
    catchUp(this.#member, { ok: decide, fail: refuse });
  }

  #admitLogin(user: string, call: UnaryCall, go: () => void): void {
    const limits = this.#limitsOn(user, call);
    const exceeded = limits.find(({ buckets }) => buckets.login.waitMs(this.#env.clock.now()) > LOGIN_WAIT_MS_MAX);
    if (exceeded !== undefined) return this.#refuseSoon(call, this.#countRefusal(exceeded));
    this.#awaitTurn(call, () => this.#limitsOn(user, call).map(({ buckets }) => buckets.login), go);
  }

  /** Admits a new stream. A watch stream does not count as a call, because each of its watches does. */
  admitStream(route: Route, call: StreamCall, go: () => void): void {
    if (isExempt(route.rpc, null, this.#member.guard)) return go();
    const refuse = (status: Status): void => call.end(status);
    this.#whenNamed(route, call, refuse, () => {
      const exceeded = route.rpc === Watch.Watch ? this.#cutOff(call) : this.#take(call);
      if (exceeded === undefined) return go();
      const status = this.#countRefusal(exceeded);
      this.#refusals.add({ deadline: call.deadline, bytes: 0 }, () => refuse(status));
    });
  }

  /**
   * Calls `go` when a new watch may start. A watch is delayed instead of refused, because clients do not recover from a refusal:
   * clientv3 and jetcd give the watch up, and the package etcd3 never creates another watch. Call `cancelWait` when the stream
   * ends.
   */
  admitWatch(call: StreamCall, go: () => void): void {
    if (this.table.size === 0) return go();
    this.#awaitTurn(call, () => this.#limitsOn(call.identity.user, call).map(({ buckets }) => buckets.call), go);
  }

  cancelWait(call: Call): void {
    this.#waiting.get(call)?.cancel();
    this.#waiting.delete(call);
  }

  /** Gives the waiting calls new turns, after the limits have changed. */
  reschedule(): void {
    const waiting = [...this.#waiting];
    for (const [call] of waiting) this.cancelWait(call);
    for (const [, { retry }] of waiting) retry();
  }

  /** Ends an open stream if its client has a limit of 0. */
  endIfCutOff(rpc: Rpc, call: StreamCall): void {
    const limit = isExempt(rpc, null, this.#member.guard) ? undefined : this.#cutOff(call);
    if (limit !== undefined) call.cutOff(this.#countRefusal(limit));
  }

  stop(): void {
    this.table.stop();
    this.#refusals.stop();
  }

  /** Calls `go` once the caller's user is known. Otherwise a client that has just logged in at another member would pass as anonymous. */
  #whenNamed({ access }: Route, call: Call, refuse: (status: Status) => void, go: () => void): void {
    if (access === 'anybody' || !call.identity.isPending) return go();
    this.#member.guard.asUser(call, { fail: (err) => refuse(statusOf(err)) }, go);
  }

  /** Calls `go` when the call's turn has come. Takes the tokens in advance, so that later calls cannot overtake this call. */
  #awaitTurn(call: Call, bucketsOf: () => TokenBucket[], go: () => void): void {
    const { clock, timers } = this.#env;
    const buckets = bucketsOf();
    const waitMs = Math.max(0, ...buckets.map((bucket) => bucket.waitMs(clock.now())));
    for (const bucket of buckets) bucket.take();
    if (waitMs === 0) return go();
    const onTurn = (): void => {
      this.#waiting.delete(call);
      go();
    };
    const timer = Number.isFinite(waitMs) ? timers.set(waitMs, onTurn) : null;
    const cancel = (): void => {
      if (timer !== null) timers.clear(timer);
      for (const bucket of buckets) bucket.refund();
    };
    this.#waiting.set(call, { cancel, retry: () => this.#awaitTurn(call, bucketsOf, go) });
  }

  /** Takes a token from each of the call's limits if all have one. @returns otherwise, a limit that has no token */
  #take(call: Call): Limit | undefined {
    const limits = this.#limitsOn(call.identity.user, call);
    const exceeded = limits.find(({ buckets }) => buckets.call.waitMs(this.#env.clock.now()) > 0);
    if (exceeded === undefined) for (const { buckets } of limits) buckets.call.take();
    return exceeded;
  }

  #cutOff(call: StreamCall): Limit | undefined {
    return this.#limitsOn(call.identity.user, call).find(({ cutsOff }) => cutsOff);
  }

  #refuseSoon(call: UnaryCall, status: Status): void {
    this.#refusals.add({ deadline: call.deadline, bytes: call.request.length }, () => call.refuse(status));
  }

  #limitsOn(user: string, { remote = '' }: Call): Limit[] {
    const limits = [this.table.of('user', user), this.table.of('address', hostOfRemote(remote))];
    return limits.filter((limit) => limit !== undefined);
  }

  #countRefusal(limit: Limit): LimitedStatus {
    limit.refused++;
    this.refusedCalls++;
    return limit.status;
  }
}

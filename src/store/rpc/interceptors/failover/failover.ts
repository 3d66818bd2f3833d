import type { Env, TimerHandle } from '../../../../base/util/env.js';
import type { Rpc } from '../../../../base/wire/index.js';
import { EMPTY, Lease, Watch } from '../../../../base/wire/index.js';
import type { MemberApi } from '../../../server/index.js';
import type { StreamCall, UnaryCall } from '../../call.js';
import { RPC_STATUS } from '../../errors.js';
import { Attempts } from './attempts.js';
import { HeldCalls } from './held-calls.js';
import { needsLeader, retriesElsewhere } from './retried.js';

/** A member is cut off after this many election timeouts without a leader. An ordinary election ends sooner. */
const CUT_OFF_ELECTIONS = 2;
/** Go's client makes 100 attempts. With a deadline beyond this many request timeouts, its attempts may run out first. */
const FAR_DEADLINE_TIMEOUTS = 30;
/** Such a call is held for up to this many request timeouts instead of one, which makes up for its first, short attempts. */
const HOLD_TIMEOUTS = 1.5;
/** Time for which a renewal waits before it is sent away. */
const RENEWAL_MS = 50;
/** Interval of the checks while the member has no leader. */
const CHECK_MS = 100;

type FailoverEnv = Pick<Env, 'clock' | 'timers' | 'log'>;

/**
 * Sends clients to their other endpoints while this member is cut off. A unary call is sent away only before its handler has run,
 * so it has had no effect. See "Client failover" in rpc/DESIGN.md.
 */
export class Failover {
  readonly #member: MemberApi;
  readonly #env: FailoverEnv;
  readonly #attempts = new Attempts();
  readonly #held = new HeldCalls();
  /** The open watch streams of clients that would resume them elsewhere. */
  readonly #watches = new Set<StreamCall>();
  #timer: TimerHandle | null = null;
  #wasCutOff = false;
  #isStopped = false;

  constructor(member: MemberApi, env: FailoverEnv) {
    this.#member = member;
    this.#env = env;
  }

  get isCutOff(): boolean {
    const member = this.#member;
    if (member.hasLeader || this.#isStopped) return false;
    return member.leaderlessMs >= CUT_OFF_ELECTIONS * member.limits.electionTimeoutMs;
  }

  /** Sends a call away, holds it or runs it. Call it only while the member is cut off. */
  admitUnary(rpc: Rpc, request: unknown, call: UnaryCall, run: () => void): void {
    if (!retriesElsewhere(call) || !needsLeader(rpc, request)) return run();
    const strandedMs = this.#noteAttempt(rpc, call, call.request);
    if (strandedMs === 0) return call.refuse(RPC_STATUS.sentAway);
    // Each wait doubles the call's age, so that its client logs few attempts.
    const until = this.#env.clock.now() + Math.min(strandedMs, this.#holdMsMax(call));
    this.#held.add({ call, run, until });
  }

  /** Sends a new stream away or opens it. Call it only while the member is cut off. Go's client repeats no streams but these two. */
  admitStream(rpc: Rpc, call: StreamCall, open: () => void): void {
    if (!retriesElsewhere(call)) open();
    else if (rpc.path === Lease.LeaseKeepAlive.path) this.#sendRenewalAway(call);
    else if (rpc.path === Watch.Watch.path && this.#noteAttempt(rpc, call, EMPTY) === 0) call.end(RPC_STATUS.sentAway);
    else open();
  }

  opened(rpc: Rpc, call: StreamCall): void {
    if (rpc.path !== Watch.Watch.path || !retriesElsewhere(call)) return;
    // The client of etcd 3.4 would resume with its old token, which may have expired.
    if (call.token && call.metadata('client-api-version') === '3.4') return;
    this.#watches.add(call);
    this.#arm();
  }

  closed(call: StreamCall): void {
    this.#watches.delete(call);
  }

  stop(): void {
    this.#isStopped = true;
    if (this.#timer !== null) this.#env.timers.clear(this.#timer);
    this.#held.release(Number.POSITIVE_INFINITY, this.#member);
  }

  /** `KeepAliveOnce` retries without a limit and without a pause, but fails if its stream ends before it has sent its request. */
  #sendRenewalAway(call: StreamCall): void {
    const endSoon = (): void => void this.#env.timers.set(RENEWAL_MS, () => call.end(RPC_STATUS.sentAway));
    call.handlers = { onMessage: endSoon, onHalfClose: endSoon, onDrain: () => {}, onClose: () => {} };
    call.read();
  }

  #holdMsMax({ deadline }: UnaryCall): number {
    const { requestTimeoutMs } = this.#member.limits;
    const isFar = deadline === 0 || deadline - this.#env.clock.now() > FAR_DEADLINE_TIMEOUTS * requestTimeoutMs;
    return isFar ? HOLD_TIMEOUTS * requestTimeoutMs : requestTimeoutMs;
  }

  #noteAttempt({ path }: Rpc, call: UnaryCall | StreamCall, request: Buffer): number {
    const now = this.#env.clock.now();
    this.#arm();
    return this.#attempts.note({ remote: call.remote ?? '', path, request, deadline: call.deadline }, now);
  }

  #arm(): void {
    const { hasLeader, limits } = this.#member;
    this.#timer ??= this.#env.timers.set(hasLeader ? limits.electionTimeoutMs : CHECK_MS, () => this.#check());
  }

  #check(): void {
    this.#timer = null;
    const now = this.#env.clock.now();
    const { isCutOff } = this;
    const servedElsewhere = this.#attempts.expire(now);
    this.#held.release(now, this.#member);
    if (isCutOff && !this.#wasCutOff) {
      this.#env.log.warn('member has no leader, and sends Go clients to their other endpoints', {
        'way-out': 'check the other members, and the network links to them',
      });
      // A client with a password logs in before it resumes a watch, and a login needs a quorum.
      this.#endWatches((call) => !call.token);
    }
    if (isCutOff && servedElsewhere.size > 0) this.#endWatches((call) => servedElsewhere.has(call.remote ?? ''));
    this.#wasCutOff = isCutOff;
    if (isCutOff || this.#watches.size > 0 || !this.#attempts.isEmpty || !this.#held.isEmpty) this.#arm();
  }

  #endWatches(isChosen: (call: StreamCall) => boolean): void {
    for (const call of this.#watches) {
      if (isChosen(call) && call.handlers.isResumable === true) call.cutOff(RPC_STATUS.sentAway);
    }
  }
}

import type { Env, TimerHandle } from '../../../../base/util/interfaces/env.js';
import type { Rpc } from '../../../../base/wire/index.js';
import { Lease, Watch } from '../../../../base/wire/index.js';
import type { MemberApi } from '../../../server/index.js';
import type { StreamCall, UnaryCall } from '../../call.js';
import { RPC_STATUS } from '../../errors.js';
import { Attempts } from './attempts.js';
import { HeldCalls } from './held-calls.js';
import { needsLeader, retriesElsewhere } from './retried.js';

/** A member is cut off after this many election timeouts without a leader. An ordinary election ends sooner. */
const CUT_OFF_ELECTIONS = 2;
/** Longest hold, in request timeouts. It makes up for the first, short attempts among the 100 that Go's client makes. */
const HOLD_TIMEOUTS = 1.2;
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
    // The logins of two clients differ only in the token from their last login.
    const ageMs = this.#note(call, [Buffer.from(rpc.path + (call.token ?? '')), call.request]);
    if (ageMs === 0) return call.refuse(RPC_STATUS.sentAway);
    // Each hold doubles the call's age, so that its client makes few attempts. It leaves the call time for another endpoint.
    const now = this.#env.clock.now();
    const until = now + Math.min(ageMs, HOLD_TIMEOUTS * this.#member.limits.requestTimeoutMs);
    this.#held.add({ call, run, until: call.deadline === 0 ? until : Math.min(until, (now + call.deadline) / 2) });
  }

  /** Sends a new stream of renewals away, and opens any other. Call it only while the member is cut off. */
  admitStream(rpc: Rpc, call: StreamCall, open: () => void): void {
    if (rpc.path !== Lease.LeaseKeepAlive.path || !retriesElsewhere(call)) return open();
    // `KeepAliveOnce` retries without a limit and without a pause, but fails if its stream ends before it has sent its request.
    const endSoon = (): void => void this.#env.timers.set(CHECK_MS / 2, () => call.end(RPC_STATUS.sentAway));
    call.handlers = { onMessage: endSoon, onHalfClose: endSoon, onDrain: () => {}, onClose: () => {} };
    call.read();
  }

  opened(rpc: Rpc, call: StreamCall): void {
    if (rpc.path !== Watch.Watch.path || !retriesElsewhere(call)) return;
    // A proxy may dial anew for each attempt, which can take too long for the attempts to be recognized.
    if (this.isCutOff && !call.isFirstOfConnection) this.#judgeByFirstRequest(call);
    // To resume a watch with a token, its client needs a new login or an unexpired token. If that fails, it closes the watch.
    if (call.token) return;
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

  /** Sends a new watch stream away, unless its first request keeps coming back. */
  #judgeByFirstRequest(call: StreamCall): void {
    const { handlers } = call;
    call.handlers = {
      onMessage: (message) => {
        call.handlers = handlers;
        if (this.isCutOff && this.#note(call, [message]) === 0) call.end(RPC_STATUS.sentAway);
        else handlers.onMessage(message);
      },
      onHalfClose: () => handlers.onHalfClose(),
      onDrain: () => handlers.onDrain(),
      onClose: () => handlers.onClose(),
    };
  }

  #note(call: UnaryCall | StreamCall, content: readonly Buffer[]): number {
    this.#arm();
    return this.#attempts.note(call, content, this.#env.clock.now());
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
      this.#endWatches(() => true);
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

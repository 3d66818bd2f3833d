import { hostOfRemote } from '../../../../base/util/addresses.js';
import type { LimitRule } from '../../../../base/util/client-limits.js';
import type { AuthenticateRequest, Rpc } from '../../../../base/wire/index.js';
import { Auth, Watch } from '../../../../base/wire/index.js';
import type { AuthGuard } from '../../../server/index.js';
import type { StreamCall, UnaryCall } from '../../call.js';
import type { Status } from '../../errors.js';
import { statusOf } from '../../errors.js';
import { isExempt } from './exempt.js';
import type { Limit, LimitedStatus } from './limit.js';
import type { LimitsEnv } from './limit-table.js';
import { LimitTable } from './limit-table.js';
import { SlowRefusals } from './slow-refusals.js';

type Call = UnaryCall | StreamCall;

interface Route {
  readonly rpc: Rpc;
  readonly access: string;
}

/** Lets calls pass or refuses them, by the limits on their user and their address. A call must be within both. */
export class Limiter {
  readonly table: LimitTable;
  /** Calls that were refused since the start, for metrics. */
  refusedCalls = 0;
  readonly #guard: AuthGuard;
  readonly #env: LimitsEnv;
  readonly #refusals: SlowRefusals;

  constructor(guard: AuthGuard, env: LimitsEnv, standing: readonly LimitRule[]) {
    this.table = new LimitTable(env, standing);
    this.#guard = guard;
    this.#env = env;
    this.#refusals = new SlowRefusals(env);
  }

  get limitCount(): number {
    return this.table.size;
  }

  /** Calls `go` unless the call is refused. */
  admitUnary(route: Route, request: unknown, call: UnaryCall, go: () => void): void {
    if (isExempt(route.rpc, request, this.#guard)) return go();
    const refuse = (status: Status): void => call.refuse(status);
    this.#whenNamed(route, call, refuse, () => {
      const status =
        route.rpc === Auth.Authenticate
          ? this.#take('login', (request as AuthenticateRequest).name, call)
          : this.#take('call', call.identity.user, call);
      if (status === null) go();
      else this.#refusals.add({ deadline: call.deadline, bytes: call.request.length }, () => refuse(status));
    });
  }

  /** The same for a new stream. A stream of watches is no call by itself, since each of its watches is one. */
  admitStream(route: Route, call: StreamCall, go: () => void): void {
    if (isExempt(route.rpc, null, this.#guard)) return go();
    const refuse = (status: Status): void => call.end(status);
    this.#whenNamed(route, call, refuse, () => {
      const status = route.rpc === Watch.Watch ? this.#cutOff(call) : this.#take('call', call.identity.user, call);
      if (status === null) go();
      else this.refuseSoon(call, () => refuse(status));
    });
  }

  /** Counts the creation of a watch. @returns null if it may go on */
  admitWatch(call: StreamCall): LimitedStatus | null {
    return this.table.size === 0 ? null : this.#take('call', call.identity.user, call);
  }

  refuseSoon({ deadline }: StreamCall, refuse: () => void): void {
    this.#refusals.add({ deadline, bytes: 0 }, refuse);
  }

  /** Ends an open stream if its client has a limit of 0. */
  endIfCutOff(rpc: Rpc, call: StreamCall): void {
    const status = isExempt(rpc, null, this.#guard) ? null : this.#cutOff(call);
    if (status !== null) call.cutOff(status);
  }

  stop(): void {
    this.table.stop();
    this.#refusals.stop();
  }

  /** A client that has just logged in at another member would otherwise pass as nobody. */
  #whenNamed({ access }: Route, call: Call, refuse: (status: Status) => void, go: () => void): void {
    if (access === 'anybody' || !call.identity.isPending) return go();
    this.#guard.asUser(call, { fail: (err) => refuse(statusOf(err)) }, go);
  }

  #take(kind: keyof Limit['allowances'], user: string, call: Call): LimitedStatus | null {
    const now = this.#env.clock.now();
    const limits = this.#limitsOn(user, call);
    const exceeded = limits.find(({ allowances }) => !allowances[kind].hasCall(now));
    if (exceeded !== undefined) return this.#countRefusal(exceeded);
    for (const { allowances } of limits) allowances[kind].takeCall();
    return null;
  }

  #cutOff(call: StreamCall): LimitedStatus | null {
    const limit = this.#limitsOn(call.identity.user, call).find(({ cutsOff }) => cutsOff);
    return limit === undefined ? null : this.#countRefusal(limit);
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

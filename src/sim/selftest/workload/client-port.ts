import type { Rng } from '../../../base/util/rng.js';
import type { Completion, Member, ServerError } from '../../../store/server/index.js';
import type { Engine, SimTimer } from '../../env/engine.js';
import type { SimNode } from '../../env/node.js';
import type { FaultInjector } from '../faults/injector.js';

/** Result of a call, as its client sees it. */
export interface Reply<T> {
  ok(value: T): void;
  /** The request certainly had no effect. */
  fail(error: string): void;
  /** The outcome is unknown. */
  lost(error: string): void;
}

/** Errors that prove that the request had no effect. Any other leaves the outcome unknown. */
const DEFINITE = new Set([
  'ERR_COMPACTED',
  'ERR_FUTURE_REV',
  'ERR_LEASE_NOT_FOUND',
  'ERR_LEASE_EXIST',
  'ERR_KEY_NOT_FOUND',
  'ERR_NO_SPACE',
  'ERR_TOO_MANY_REQUESTS',
  'ERR_REQUEST_TOO_LARGE',
  'ERR_NOT_LEADER',
  'ERR_USER_EMPTY',
  'ERR_AUTH_OLD_REVISION',
  'ERR_PERMISSION_DENIED',
]);

export interface ClientPortOptions {
  readonly maxDelayUs: number;
  readonly lossPpm: number;
}

/** A call in flight. */
interface Call {
  readonly node: SimNode;
  /** Time of arrival at the member; -1 before. */
  entered: number;
  over: boolean;
  deadline: SimTimer | null;
  readonly lost: (error: string) => void;
}

/**
 * Connects clients and members, with delays, lost requests and responses, and members that are unreachable or crash.
 */
export class ClientPort {
  readonly #engine: Engine;
  readonly #rng: Rng;
  readonly #injector: FaultInjector;
  readonly #options: ClientPortOptions;
  /** Calls that have reached a member and have no response. */
  readonly #atMembers = new Set<Call>();

  constructor(engine: Engine, rng: Rng, injector: FaultInjector, options: ClientPortOptions) {
    this.#engine = engine;
    this.#rng = rng;
    this.#injector = injector;
    this.#options = options;
  }

  /** Number of calls without a response from their member. */
  get unanswered(): number {
    return this.#atMembers.size;
  }

  delayUs(): number {
    return 20 + this.#rng.below(this.#options.maxDelayUs);
  }

  later(us: number, fn: () => void): SimTimer {
    return this.#engine.schedule(us, fn);
  }

  get now(): number {
    return this.#engine.now;
  }

  /** Whether a message between a client and this member is lost now. */
  loses(node: SimNode): boolean {
    return this.#injector.cutFromClients.has(node.name) || this.#rng.chance(this.#options.lossPpm, 1_000_000);
  }

  reachable(node: SimNode): boolean {
    return node.ready;
  }

  /** @param send passes the request to the member */
  call<T>(
    node: SimNode,
    timeoutMs: number,
    send: (member: Member, done: Completion<T>) => void,
    reply: Reply<T>,
  ): void {
    const call: Call = {
      node,
      entered: -1,
      over: false,
      deadline: null,
      lost: (error) => this.#finish(call, () => reply.lost(error)),
    };
    call.deadline = this.#engine.schedule(timeoutMs * 1000, () => call.lost('client deadline'));
    if (this.loses(node)) return;
    this.#engine.schedule(this.delayUs(), () => {
      if (!this.reachable(node)) {
        this.#engine.schedule(this.delayUs(), () => this.#finish(call, () => reply.fail('connection refused')));
        return;
      }
      call.entered = this.#engine.now;
      this.#atMembers.add(call);
      node.enter((member) =>
        send(member, {
          ok: (value) => this.#answered(call, () => reply.ok(value)),
          fail: (err) => this.#answered(call, () => refused(reply, err)),
        }),
      );
    });
  }

  #answered(call: Call, fn: () => void): void {
    this.#atMembers.delete(call);
    if (call.over || this.loses(call.node)) return;
    this.#engine.schedule(this.delayUs(), () => this.#finish(call, fn));
  }

  #finish(call: Call, fn: () => void): void {
    if (call.over) return;
    call.over = true;
    if (call.deadline !== null) this.#engine.cancel(call.deadline);
    fn();
  }

  /** Resets the clients' connections to a process that has ended. */
  ended(node: SimNode): void {
    for (const call of [...this.#atMembers]) {
      if (call.node !== node) continue;
      this.#atMembers.delete(call);
      if (!call.over) this.#engine.schedule(this.delayUs(), () => call.lost('connection reset'));
    }
  }

  /** Returns calls without a response for more than `ms` since their arrival. */
  overdue(ms: number): { node: string; sinceMs: number }[] {
    return [...this.#atMembers]
      .filter((call) => this.#engine.now - call.entered > ms * 1000)
      .map((call) => ({ node: call.node.name, sinceMs: (this.#engine.now - call.entered) / 1000 }));
  }
}

function refused<T>(reply: Reply<T>, err: ServerError): void {
  if (DEFINITE.has(err.code)) reply.fail(err.code);
  else reply.lost(err.code);
}

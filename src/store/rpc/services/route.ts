import type { Rpc } from '../../../base/wire/index.js';
import type { MemberApi, ServerError } from '../../server/index.js';
import type { ResponseEnv, StreamCall, StreamHandlers, UnaryCall } from '../call.js';
import { catchUp } from '../catch-up.js';
import type { Limiter } from '../interceptors/limits/limiter.js';
import type { AccessContext } from '../streaming/stream-access.js';

/**
 * Permission that an rpc requires while auth is enabled. `anybody`, `user` and `root` are checked before the handler runs.
 * With `by-request` the member checks, because the response depends on the request's keys or names.
 */
export type Access = 'anybody' | 'user' | 'root' | 'by-request';

/** Whether a learner serves the rpc: never, always, or if the function accepts the request. */
export type LearnerRule = false | true | ((request: never) => boolean);

export interface UnaryRoute {
  readonly kind: 'unary';
  readonly rpc: Rpc;
  readonly access: Access;
  readonly learner: LearnerRule;
  readonly run: (member: MemberApi, request: never, call: UnaryCall) => void;
}

/** Rpc in which the client, the server or both send a stream. */
export interface StreamRoute {
  readonly kind: 'stream';
  readonly rpc: Rpc;
  readonly access: Exclude<Access, 'user'>;
  readonly learner: boolean;
  /** The rpc only carries other calls. The router checks and counts those, so it opens this one at once. */
  readonly carriesCalls?: true;
  readonly open: (member: MemberApi, call: StreamCall, context: StreamContext) => StreamHandlers;
}

export type Route = UnaryRoute | StreamRoute;

/** Settings and services for the handlers of streams. */
export interface StreamContext extends AccessContext {
  /** Interval between progress notifications of a new watch stream, ms, with random jitter. */
  watchProgressMs(): number;
  readonly limiter: Limiter;
  readonly responseEnv: ResponseEnv;
  /** Calls `fn` at the end of the turn. */
  readonly defer: (fn: () => void) => void;
}

export function unary<Req>(
  // biome-ignore lint/suspicious/noExplicitAny: the response is the handler's business.
  rpc: Rpc<Req, any>,
  run: Run<Req>,
  { access, onLearner = false }: { access: Access; onLearner?: boolean | ((request: Req) => boolean) },
): UnaryRoute {
  return { kind: 'unary', rpc: rpc as Rpc, access, run: guarded(access, run), learner: onLearner } as UnaryRoute;
}

type Run<Req> = (member: MemberApi, request: Req, call: UnaryCall) => void;

function guarded<Req>(access: Access, run: Run<Req>): Run<Req> {
  if (access !== 'root' && access !== 'user') return run;
  return (member, request, call) => {
    const { guard } = member;
    const go = (): void => run(member, request, call);
    const check = (refused: { fail(err: ServerError): void }): void =>
      guard[access === 'root' ? 'asRoot' : 'asUser'](call, refused, go);
    // After a refusal, catch up and check again: this member may lag behind a grant or an `auth disable` that the caller has seen.
    // Without a leader the member cannot catch up, so the refusal stands.
    const again = { ok: () => check(call), fail: () => check(call) };
    check({ fail: (err) => (member.hasLeader ? catchUp(member, again) : call.fail(err)) });
  };
}

export function stream(
  // biome-ignore lint/suspicious/noExplicitAny: streams decode their messages themselves.
  rpc: Rpc<any, any>,
  open: StreamRoute['open'],
  { access, onLearner = false }: { access: StreamRoute['access']; onLearner?: boolean },
): StreamRoute {
  return { kind: 'stream', rpc: rpc as Rpc, access, open, learner: onLearner };
}

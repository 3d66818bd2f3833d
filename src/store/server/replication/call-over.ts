import type { CallContext } from '../api.js';
import type { ServerError } from '../errors.js';
import { refusal } from '../errors.js';

/**
 * Whether the client has cancelled the call, or its deadline has passed.
 * @param ctx null: a call of the member itself, which never ends early
 * @param now ms, monotonic
 */
export function isCallAbandoned(ctx: CallContext | null, now: number): boolean {
  return ctx !== null && (ctx.isOver === true || (ctx.deadline > 0 && ctx.deadline <= now));
}

/** Returns the error for a call for which isCallAbandoned() is true. */
export function overError(ctx: CallContext | null, now: number): ServerError {
  return refusal(ctx !== null && ctx.deadline > 0 && ctx.deadline <= now ? 'ERR_DEADLINE' : 'ERR_CANCELED');
}

import type { Env } from '../../../base/util/interfaces/env.js';

const LINE_INTERVAL_MS = 60_000;

/** Logs why tokens are refused, which clients are not told. Each reason has its own rate limit, so a frequent one hides no other. */
export class RefusedTokens {
  readonly #env: Pick<Env, 'clock' | 'log'>;
  readonly #byReason = new Map<string, { readonly loggedAt: number; suppressed: number }>();

  constructor(env: Pick<Env, 'clock' | 'log'>) {
    this.#env = env;
  }

  /** @param reason one of a few fixed texts */
  readonly note = (reason: string): void => {
    const now = this.#env.clock.now();
    const last = this.#byReason.get(reason);
    if (last !== undefined && now - last.loggedAt < LINE_INTERVAL_MS) {
      last.suppressed++;
      return;
    }
    this.#byReason.set(reason, { loggedAt: now, suppressed: 0 });
    this.#env.log.warn('invalid auth token', {
      caller: 'store/server/requests/refused-tokens.ts',
      error: reason,
      'suppressed-lines': last?.suppressed ?? 0,
    });
  };
}

import type { CutOff, Reason } from '../../../base/h2/index.js';
import { WAYS_OUT } from '../../../base/h2/index.js';
import type { Logger } from '../../../base/util/interfaces/log.js';
import { Sampler } from '../../../base/util/time/sampler.js';

/** Counts, by reason, the connections that were closed for a client's misbehaviour. Logs each with advice for the client's owner. */
export class CutOffs {
  readonly #counts = new Map(Object.keys(WAYS_OUT).map((reason) => [reason as Reason, 0]));
  readonly #sampler = new Sampler();
  readonly #errorSampler = new Sampler();

  /** @param now ms */
  note({ remote, reason, text, staysOpen }: CutOff, log: Logger, now: number): void {
    if (!staysOpen) this.#counts.set(reason, (this.#counts.get(reason) ?? 0) + 1);
    if (!this.#sampler.take(now)) return;
    const what = staysOpen ? 'reset the unread streams of a client' : 'closed a client connection';
    log.warn(what, { 'remote-addr': remote, reason: text, 'way-out': WAYS_OUT[reason] });
  }

  /** Counts and logs a call or connection that ended with an exception. */
  noteError(err: Error, remote: string, log: Logger, now: number): void {
    this.#counts.set('error', (this.#counts.get('error') ?? 0) + 1);
    if (!this.#errorSampler.take(now)) return;
    const fields = { 'remote-addr': remote, error: err.message, stack: err.stack, 'way-out': WAYS_OUT.error };
    log.error('failed to serve a client', fields);
  }

  [Symbol.iterator](): Iterator<readonly [reason: string, count: number]> {
    return this.#counts.entries();
  }
}

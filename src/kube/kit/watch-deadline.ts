import { clearTimeout, setTimeout } from '../../base/util/time/real-timers.js';
import { TIMEOUT_MS_MAX } from '../../base/util/time/timeout.js';

/**
 * Decides when a watch has been silent for too long. A healthy watch may say nothing for hours, so silence counts only
 * while its connection is being made, and after the `timeoutSeconds` at which the server should have ended it.
 */
export class WatchDeadline {
  readonly #timeoutMs: number;
  readonly #onLate: () => void;
  #silence: NodeJS.Timeout | undefined;
  #end: NodeJS.Timeout | undefined;
  #isStopped = false;

  /** @param timeoutMs the silence that is tolerated; 0 for any */
  constructor(timeoutMs: number, onLate: () => void) {
    this.#timeoutMs = timeoutMs;
    this.#onLate = onLate;
    this.#countSilence();
  }

  /** The request has left. @param lastsMs its `timeoutSeconds`; 0 if it has none */
  sent(lastsMs: number): void {
    clearTimeout(this.#silence);
    this.#silence = undefined;
    if (lastsMs > 0) this.#end = this.#after(lastsMs, () => this.#countSilence());
  }

  heard(): void {
    this.#silence?.refresh();
  }

  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#silence);
    clearTimeout(this.#end);
  }

  #countSilence(): void {
    if (this.#timeoutMs > 0) this.#silence = this.#after(this.#timeoutMs, this.#onLate);
  }

  #after(ms: number, act: () => void): NodeJS.Timeout | undefined {
    return this.#isStopped ? undefined : setTimeout(act, Math.min(ms, TIMEOUT_MS_MAX)).unref();
  }
}

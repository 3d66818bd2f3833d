import { TextMap } from '../../base/util/collections/text-map.js';
import { KeelError } from '../errors.js';

/** Lets the tasks of one program take turns, by name and in the order of their arrival. */
export class Turns {
  /** Waiting tasks of each name whose turn is taken. */
  readonly #waiting = new TextMap<Set<() => void>>();

  isTaken(name: string): boolean {
    return this.#waiting.has(name);
  }

  /** Resolves when the turn is the caller's, who must `pass` it on. @throws KeelError ERR_CANCELED */
  async take(name: string, signal: AbortSignal): Promise<void> {
    if (signal.aborted) throw KeelError.canceled(signal.reason, { sent: false });
    const queue = this.#waiting.get(name);
    if (queue === undefined) return void this.#waiting.set(name, new Set());
    await new Promise<void>((resolve, reject) => {
      const start = () => {
        signal.removeEventListener('abort', giveUp);
        resolve();
      };
      const giveUp = () => {
        queue.delete(start);
        reject(KeelError.canceled(signal.reason, { sent: false }));
      };
      queue.add(start);
      signal.addEventListener('abort', giveUp, { once: true });
    });
  }

  pass(name: string): void {
    const queue = this.#waiting.get(name);
    const [next] = queue ?? [];
    if (next === undefined) return void this.#waiting.delete(name);
    queue?.delete(next);
    next();
  }
}

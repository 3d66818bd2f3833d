import { statSync } from 'node:fs';

/**
 * A value loaded from files, and reloaded after one of them changed. `get` checks for changes, once for each handshake,
 * where etcd reads its files each time.
 */
export class Watched<T> {
  readonly #paths: readonly string[];
  readonly #load: () => T;
  readonly #onFailed: (err: Error) => void;
  #value: T;
  #seen: string;

  /** @throws the error of the first `load` */
  constructor(paths: readonly string[], load: () => T, onFailed: (err: Error) => void) {
    this.#paths = paths.filter((path) => path !== '');
    this.#load = load;
    this.#onFailed = onFailed;
    this.#seen = this.#state();
    this.#value = load();
  }

  /** @returns the last value that loaded without error. Loading may fail between the replacement of a certificate and its key. */
  get(): T {
    const state = this.#state();
    if (state === this.#seen) return this.#value;
    this.#seen = state;
    try {
      this.#value = this.#load();
    } catch (err) {
      this.#onFailed(err as Error);
    }
    return this.#value;
  }

  #state(): string {
    let state = '';
    for (const path of this.#paths) {
      try {
        const { mtimeMs, ctimeMs, size, ino } = statSync(path);
        state += `${mtimeMs} ${ctimeMs} ${size} ${ino};`;
      } catch {
        // The file is missing, or its directory may not be read. Loading it reports which.
        state += '-;';
      }
    }
    return state;
  }
}

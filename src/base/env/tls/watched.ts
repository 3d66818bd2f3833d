import * as fs from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { Refresher } from '../../util/time/refresher.js';
import { bytesOf, fileReader } from '../reread/file-reader.js';
import { stateOfFiles } from '../reread/reader-worker.js';
import type { FileSource } from './files.js';

/** A value is settled once a poll has seen it, and two further polls have found it unchanged. */
const SETTLED_POLLS = 3;

/**
 * A value loaded from files, and reloaded after one of them changed. `refresh` checks for changes, once for each handshake,
 * where etcd reads its files each time. The value is plain data, and stays the same object if the files get the same content again.
 */
export class Watched<T> {
  readonly #paths: readonly string[];
  readonly #load: (source: FileSource) => T;
  readonly #refresher: Refresher;
  #value: T;
  #seen: string;
  /** Polls in a row that have found the value in the files; null while the files are missing or invalid. */
  #polls: number | null = 0;

  /** @throws the error of the first `load` */
  constructor(paths: readonly string[], load: (source: FileSource) => T, onFailed: (err: Error) => void) {
    this.#paths = paths.filter((path) => path !== '');
    this.#load = load;
    this.#refresher = new Refresher(
      (done) => void this.#reload().catch(onFailed).then(done),
      (err) => onFailed(new Error(`${this.#paths.join(', ')}: ${err.message}`)),
    );
    this.#seen = stateOfFiles(fs, this.#paths);
    this.#value = load(fs.readFileSync);
  }

  /** @returns the last value that loaded without error. Loading may fail between the replacement of a certificate and its key. */
  get(): T {
    return this.#value;
  }

  /** Whether the files hold the value, and have done so for long enough that they are not just half written. */
  get isSettled(): boolean {
    return this.#polls !== null && this.#polls >= SETTLED_POLLS;
  }

  /** Resolves with true when `get` has all changes up to this call, and with false if there are no files or they do not answer in time. */
  async refresh(): Promise<boolean> {
    return this.#paths.length > 0 && new Promise((resolve) => this.#refresher.refresh(resolve));
  }

  /** Refreshes, and counts towards `isSettled`. Call it at a fixed interval. */
  async poll(): Promise<void> {
    const isFresh = await this.refresh();
    if (this.#polls !== null) this.#polls = isFresh ? this.#polls + 1 : 0;
  }

  async #reload(): Promise<void> {
    const response = await fileReader.read({ paths: this.#paths, seen: this.#seen });
    if (response.state === this.#seen) return;
    this.#seen = response.state;
    const polls = this.#polls;
    this.#polls = null;
    const value = this.#load((path) => bytesOf(response, path));
    const isSame = isDeepStrictEqual(value, this.#value);
    this.#polls = isSame ? (polls ?? 0) : 0;
    if (!isSame) this.#value = value;
  }
}

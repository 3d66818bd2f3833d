import * as fs from 'node:fs';
import { Refresher } from '../../util/time/refresher.js';
import { bytesOf, fileReader } from '../reread/file-reader.js';
import { stateOfFiles } from '../reread/reader-worker.js';
import type { FileSource } from './files.js';

/**
 * A value loaded from files, and reloaded after one of them changed. `refresh` checks for changes, once for each handshake,
 * where etcd reads its files each time.
 */
export class Watched<T> {
  readonly #paths: readonly string[];
  readonly #load: (source: FileSource) => T;
  readonly #refresher: Refresher;
  #value: T;
  #seen: string;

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

  /** Resolves when `get` has all changes up to this call, or when the files have not answered in time. */
  async refresh(): Promise<void> {
    if (this.#paths.length > 0) await new Promise((resolve) => this.#refresher.refresh(resolve));
  }

  async #reload(): Promise<void> {
    const response = await fileReader.read({ paths: this.#paths, seen: this.#seen });
    if (response.state === this.#seen) return;
    this.#seen = response.state;
    this.#value = this.#load((path) => bytesOf(response, path));
  }
}

import { createRequire } from 'node:module';
import type { Worker } from 'node:worker_threads';
import { PASSWORD_BYTES_MAX } from '../../util/interfaces/env.js';
import { packageThreadOptions, startThread } from '../../util/runtime/thread-options.js';
import { threadProgram } from '../thread-program.js';
import type { BcryptJob, BcryptResult } from './bcrypt-worker.js';
import { bcryptWorker } from './bcrypt-worker.js';

/** Hashes passwords one at a time in a worker thread, started at the first call. */
export class BcryptThread {
  #worker: Worker | null = null;
  #lastId = 0;
  readonly #waiting = new Map<number, (result: BcryptResult) => void>();

  hash(password: string, cost: number, cb: (err: Error | null, hash: string) => void): void {
    if (Buffer.byteLength(password) > PASSWORD_BYTES_MAX) {
      setImmediate(cb, new Error('bcrypt: password length exceeds 72 bytes'), '');
      return;
    }
    this.#run({ password, cost, hash: '' }, ({ error, hash }) => cb(error === null ? null : new Error(error), hash));
  }

  compare(password: string, hash: string, cb: (err: Error | null, same: boolean) => void): void {
    this.#run({ password, cost: 0, hash }, ({ error, same }) => cb(error === null ? null : new Error(error), same));
  }

  /** Ends the thread. Pending calls fail. */
  close(cb: () => void = () => {}): void {
    const worker = this.#worker;
    this.#worker = null;
    this.#fail('bcrypt: the member is closing');
    if (worker === null) cb();
    else worker.terminate().then(cb, cb);
  }

  #run(job: Omit<BcryptJob, 'id'>, done: (result: BcryptResult) => void): void {
    const worker = this.#started();
    const id = ++this.#lastId;
    this.#waiting.set(id, done);
    worker.ref();
    worker.postMessage({ id, ...job } satisfies BcryptJob);
  }

  #started(): Worker {
    if (this.#worker !== null) return this.#worker;
    const worker = startThread(threadProgram(bcryptWorker), {
      // A bundle in CommonJS has no import.meta.url.
      workerData: { module: createRequire(import.meta.url ?? __filename).resolve('bcryptjs') },
      ...packageThreadOptions(),
      // The old generation has no limit of its own, because Yarn's list of a large project's packages must fit.
      resourceLimits: { maxYoungGenerationSizeMb: 8, stackSizeMb: 1 },
    });
    worker.unref();
    worker.on('message', (result: BcryptResult) => {
      const done = this.#waiting.get(result.id);
      this.#waiting.delete(result.id);
      if (this.#waiting.size === 0) worker.unref();
      done?.(result);
    });
    // The next call starts a new worker.
    worker.on('error', (err: Error) => {
      if (this.#worker === worker) this.#worker = null;
      this.#fail(err.message);
    });
    this.#worker = worker;
    return worker;
  }

  #fail(error: string): void {
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const [id, done] of waiting) setImmediate(done, { id, error, hash: '', same: false });
  }
}

import type * as Threads from 'node:worker_threads';

export interface BcryptJob {
  readonly id: number;
  readonly password: string;
  /** Cost of the new hash; 0 to compare the password with `hash`. */
  readonly cost: number;
  readonly hash: string;
}

export interface BcryptResult {
  readonly id: number;
  readonly error: string | null;
  readonly hash: string;
  readonly same: boolean;
}

interface Bcrypt {
  genSaltSync(rounds: number): string;
  hashSync(password: string, salt: string): string;
  compareSync(password: string, hash: string): boolean;
}

/**
 * Program of the thread that hashes passwords, as a hash takes some 60 ms at the default cost. Started from its source text,
 * like disk-worker.ts, so it may use nothing from outside the function but types.
 */
export function bcryptWorker(load: (name: string) => unknown): void {
  const threads = load('node:worker_threads') as typeof Threads;
  const bcrypt = load((threads.workerData as { module: string }).module) as Bcrypt;
  const port = threads.parentPort as Threads.MessagePort;
  port.on('message', ({ id, password, cost, hash }: BcryptJob) => {
    try {
      if (cost === 0) {
        port.postMessage({ id, error: null, hash: '', same: bcrypt.compareSync(password, hash) });
      } else {
        // etcd writes $2a$, which names the same algorithm.
        const salt = bcrypt.genSaltSync(cost).replace(/^\$2[by]\$/, '$2a$');
        port.postMessage({ id, error: null, hash: bcrypt.hashSync(password, salt), same: false });
      }
    } catch (err) {
      port.postMessage({ id, error: String((err as Error).message), hash: '', same: false });
    }
  });
}

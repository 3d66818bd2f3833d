import { RealEnv } from '../../base/env/real-env.js';
import { nullLogger } from '../../base/util/interfaces/log.js';

/** Runs offline work in a real environment, and closes it afterwards. */
export async function withEnv<T>(work: (env: RealEnv) => Promise<T>): Promise<T> {
  const env = new RealEnv({
    log: nullLogger,
    fatal: (err) => {
      throw err;
    },
  });
  try {
    return await work(env);
  } finally {
    await new Promise<void>((resolve) => env.close(resolve));
  }
}

/** Turns a call with a callback into a promise. */
export function done<T>(call: (cb: (err: Error | null, value: T | null) => void) => void): Promise<T> {
  return new Promise((resolve, reject) => {
    call((err, value) => (err === null ? resolve(value as T) : reject(err)));
  });
}

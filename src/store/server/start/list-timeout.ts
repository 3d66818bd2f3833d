import type { Env } from '../../../base/util/interfaces/env.js';
import type { Task } from '../../../base/util/time/task.js';
import { runTask, wait } from '../../../base/util/time/task.js';

/** Longest time that listing the backup may delay the start. The cluster is down, and a hanging destination must not keep it down. */
export const LIST_TIMEOUT_MS = 10_000;

export function* withListTimeout<T>({ timers }: Env, task: Task<T>): Task<T> {
  let stop = (): void => {};
  try {
    return yield* wait<T>((done) => {
      const timeout = new Error(`the backup was not listed within ${LIST_TIMEOUT_MS / 1000} s`);
      const timer = timers.set(LIST_TIMEOUT_MS, () => done(timeout));
      const cancel = runTask(task, done);
      stop = () => {
        timers.clear(timer);
        cancel();
      };
    });
  } finally {
    stop();
  }
}

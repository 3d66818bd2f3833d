/** Work of many steps, written in order as a generator. Unlike a promise, it runs in the turns of `Env`, as the simulator needs. */
export type Task<T> = Generator<Call<unknown>, T, unknown>;

type Call<T> = (done: (err: Error | null, value?: T | null) => void) => void;

/** Waits for a callback, and throws its error: `const bytes = yield* wait<Buffer>((done) => store.read(name, 0, 8, done))`. */
export function* wait<T = void>(call: Call<T>): Task<T> {
  return (yield call) as T;
}

/**
 * Runs a task. `done` is called before this returns if the task never has to wait.
 * @returns a function that ends the task where it waits: its `finally` blocks run, and `done` is not called
 */
export function runTask<T>(task: Task<T>, done: (err: Error | null, value: T | null) => void): () => void {
  let isOver = false;
  let isRunning = false;
  let result: { err: Error | null; value: unknown } | null = null;
  const resume = (err: Error | null, value?: unknown): void => {
    result = { err, value };
    // A callback that comes at once is taken by the loop below, so that the stack does not grow.
    if (isRunning) return;
    isRunning = true;
    while (result !== null && !isOver) {
      const last = result;
      result = null;
      let step: IteratorResult<Call<unknown>, T>;
      try {
        step = last.err === null ? task.next(last.value) : task.throw(last.err);
      } catch (thrown) {
        isOver = true;
        return done(thrown as Error, null);
      }
      if (step.done) {
        isOver = true;
        return done(null, step.value);
      }
      try {
        step.value(resume);
      } catch (thrown) {
        result = { err: thrown as Error, value: null };
      }
    }
    isRunning = false;
  };
  resume(null);
  return () => {
    if (isOver) return;
    isOver = true;
    task.return(undefined as T);
  };
}

/** Makes a call now. @returns a task that waits for its result */
export function begin<T = void>(call: Call<T>): Task<T> {
  let result: Parameters<Parameters<Call<T>>[0]> | null = null;
  let listener: Parameters<Call<T>>[0] | null = null;
  call((err, value) => {
    result = [err, value];
    listener?.(err, value);
  });
  return wait<T>((done) => {
    if (result === null) listener = done;
    else done(...result);
  });
}

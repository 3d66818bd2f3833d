/** Calls in flight. The client prepares the next requests while the server works. */
const CALLS_MAX = 4;

/** Runs `work` on a few items at a time. A failure closes the generator, and is thrown once the other calls have ended. */
export async function overlapped<T>(
  items: Generator<T> | AsyncGenerator<T>,
  work: (item: T) => Promise<void>,
): Promise<void> {
  const workers = Array.from({ length: CALLS_MAX }, async () => {
    for await (const item of items) await work(item);
  });
  for (const result of await Promise.allSettled(workers)) if (result.status === 'rejected') throw result.reason;
}

/** Interval at which the timer looks whether the event loop turns, ms. */
const STEP_MS = 5;

/**
 * Times work in libuv's pool, which does not say when it was done. The main thread hears of the end only at its next poll, and a
 * busy one polls late. But a poll lies between any two runs of a timer, so the work was still going on at the last run but one.
 * The time after that counts for two steps at most.
 * @returns the function to call from the work's callback, which returns the ms
 */
export function timePoolWork(): () => number {
  const began = performance.now();
  let [earlier, last] = [began, began];
  const timer = setInterval(() => {
    [earlier, last] = [last, performance.now()];
  }, STEP_MS).unref();
  return () => {
    clearInterval(timer);
    return Math.min(performance.now(), earlier + 2 * STEP_MS) - began;
  };
}

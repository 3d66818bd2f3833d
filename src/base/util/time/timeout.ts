/** Longest delay of setTimeout, 24.8 days. It treats longer ones as 1 ms. */
export const TIMEOUT_MS_MAX = 2 ** 31 - 1;

/** setTimeout for any delay; Infinity never fires. Cancel it with `clearTimeout`. */
export function setLongTimeout(fn: () => void, delayMs: number, set = setTimeout): NodeJS.Timeout {
  if (delayMs <= TIMEOUT_MS_MAX) return set(fn, delayMs);
  let rounds = Math.ceil(delayMs / TIMEOUT_MS_MAX);
  const timer = set(
    () => {
      if (--rounds > 0) timer.refresh();
      else fn();
    },
    Number.isFinite(rounds) ? delayMs / rounds : TIMEOUT_MS_MAX,
  );
  return timer;
}

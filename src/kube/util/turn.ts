/** Longest time that the work of large requests may block the event loop, in ms. */
const TURN_MS = 10;
/** Time that each request adds to the round in which it begins or continues: a small one takes less. */
const REQUEST_MS = 0.5;
/** Rounds of the event loop in a pause: a small request that reads from the store takes about so many. */
const PAUSE_ROUNDS = 10;
/** Pauses in a row, each because another large request had the round, after which a request goes on in any case. */
const PAUSES_MAX = 3;

const NO_PAUSE = Promise.resolve();

/** Start of the work in this round of the event loop, which all requests share; 0 before it. */
let began = 0;
/** Longest duration of this round, in ms. */
let allowedMs = TURN_MS;

/** Starts the clock of this round of the event loop, unless it runs. For work that cannot pause itself. */
export function startTurn(): void {
  if (began !== 0) return;
  began = performance.now();
  setImmediate(() => {
    began = 0;
    allowedMs = TURN_MS;
  });
}

/**
 * Counts a request that begins in this round, or continues with an answer of the store. Many small requests may fill a
 * round: pausing them would only make all of them slower.
 */
export function joinTurn(): void {
  startTurn();
  allowedMs += REQUEST_MS;
}

/** Whether this round of the event loop has taken long. */
export function isLongTurn(): boolean {
  return began !== 0 && performance.now() - began > allowedMs;
}

/** Pauses if this round of the event loop has taken long. For calls between steps whose work grows with a request. */
export function yieldIfBusy(): Promise<void> {
  if (isLongTurn()) return pause();
  startTurn();
  return NO_PAUSE;
}

async function pause(): Promise<void> {
  for (let pauses = 0; pauses < PAUSES_MAX && isLongTurn(); pauses++) {
    for (let i = 0; i < PAUSE_ROUNDS; i++) await new Promise((resolve) => setImmediate(resolve));
  }
  startTurn();
}

/** Runs a computation that yields between its steps at once. */
export function runSync<T>(steps: Generator<void, T, void>): T {
  for (;;) {
    const { done, value } = steps.next();
    if (done) return value;
  }
}

/** Runs a computation that yields between its steps, and lets others in there. */
export async function runYielding<T>(steps: Generator<void, T, void>): Promise<T> {
  for (;;) {
    const { done, value } = steps.next();
    if (done) return value;
    if (isLongTurn()) await yieldIfBusy();
  }
}

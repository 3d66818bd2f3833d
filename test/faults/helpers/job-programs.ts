/** Programs with scheduled jobs. The numbers are those of the promises in docs/reference/client-promises.md. */
import type { Program, Run } from './run.js';
import type { Actor } from './stage.js';

/** A compaction or a restore can remove the history from which a client would learn the outcome of its claim. */
const CLAIM_ERRORS = ['ERR_COMPACTED', 'ERR_FUTURE_REV'];

/**
 * Lets each process offer every tick when its own clock has reached it, without waiting for the tick before.
 * @returns the check that all calls have ended
 */
function schedule(run: Run, periodMs: number, offer: (actor: Actor, tick: number) => Promise<void>) {
  const first = Math.ceil(run.stage.now() / periodMs) * periodMs;
  let calls = 0;
  const loop = async (actor: Actor) => {
    for (let tick = first; run.isLoaded && run.violation === null; await actor.sleep(250)) {
      for (; tick <= actor.wall(); tick += periodMs) {
        calls++;
        void offer(actor, tick).finally(() => calls--);
      }
    }
  };
  for (const actor of run.actors) void loop(actor);
  return () => run.eventually('J2', () => calls === 0 || `${calls} calls of once have not ended`);
}

/** A job that runs at most once for each tick. */
export const job: Program = async (run) => {
  const { stage } = run;
  /** The number of restores before the call that ran each tick. */
  const ran = new Map<number, number>();
  const skipped = new Set<number>();
  const failed = new Set<number>();
  const allEnd = schedule(run, 1500, async (actor, tick) => {
    const { restores } = stage;
    let hasRun = false;
    const work = () => {
      hasRun = true;
      const isRepeated = ran.get(tick) === stage.restores && restores === stage.restores;
      run.check('J1', !isRepeated, () => `the tick ${tick} ran a second time, in ${actor.name}`);
      ran.set(tick, restores);
    };
    const call = async () => {
      const told = await actor.client.once('app/job', tick, work);
      run.check('J1', told === hasRun, () => `once resolved to ${told} for the tick ${tick}`);
      if (!told) skipped.add(tick);
    };
    if (!(await run.attempt('once', actor, CLAIM_ERRORS, call()))) failed.add(tick);
  });
  return async () => {
    await allEnd();
    // Each process offers all ticks in order. So it can get past a tick that nobody runs only by a call that fails.
    const missed = [...skipped].filter((tick) => !ran.has(tick) && !failed.has(tick));
    run.check('J2', missed.length === 0 || stage.restores > 0, () => `no process ran the ticks ${missed}`);
  };
};

/** A job that another process runs again if the first has lost its lock. */
export const rerun: Program = async (run) => {
  const { stage } = run;
  const completed = new Set<number>();
  const confirmed = new Set<number>();
  const working = new Set<Actor>();
  let newest = 0;
  return schedule(run, 5000, async (actor, tick) => {
    newest = Math.max(newest, tick);
    const work = async ({ signal }: { signal: AbortSignal }) => {
      // A process that was paused with the response to its claim begins before it notices that it has lost the lock.
      const isExcused = stage.restores > 0 || actor.stalledSince(calledAt);
      run.check('J5', !confirmed.has(tick) || isExcused, () => `the finished tick ${tick} ran again`);
      run.check('J7', !working.has(actor), () => `two runs overlap in ${actor.name}`);
      working.add(actor);
      await actor.sleep(1000);
      working.delete(actor);
      if (!signal.aborted) completed.add(tick);
    };
    const calledAt = stage.now();
    const call = async () => {
      if (await actor.client.once('app/rerun', tick, work, { rerunAfterCrash: true, ttl: stage.ttl }))
        confirmed.add(tick);
      run.check('J5', completed.has(tick) || newest > tick, () => `${actor.name} left the tick ${tick} unfinished`);
    };
    await run.attempt('once with reruns', actor, [...CLAIM_ERRORS, 'ERR_SESSION_EXPIRED'], call());
  });
};

/** Decides whether a process has waited for something real, for which virtual time does not stand still. */
import { setTimeout } from '../../base/util/time/real-timers.js';

export const WORK_MS_MAX = 30_000;
const IN_MEMORY = 'Replace it with an object in memory';
const WAYS_OUT = {
  timer:
    'Its function was copied before the search, so look it up at each call, as in new Promise((resolve) => setTimeout(resolve, ms))',
  response: 'Replace that server with an object in memory',
  'child process': IN_MEMORY,
  worker: IN_MEMORY,
  'native call': 'Use its synchronous form, or replace it with a function in memory',
  'file or computation': `It has not ended within ${WORK_MS_MAX / 1000} real seconds. ${IN_MEMORY}`,
};
/** A run without faults waits this long for the callbacks that have not run yet. */
const CALLBACKS = { polls: 200, everyMs: 10 };

/** Something real that a process has started. It fails the run if the process waits for it, or if its end has resumed the program. */
export interface RealWait {
  readonly kind: keyof typeof WAYS_OUT;
  readonly line: string | undefined;
  /** Whether the process is known to wait for it now. */
  isPending(hasFaults: boolean): boolean;
  /** Whether the program has canceled it because virtual time ran ahead, as a service's `stop()` or a timeout does. */
  wasGivenUp?(): boolean;
  /** Whether the code that it woke has made a request, set a timer or returned. */
  hasResumed?: boolean;
  /** Whether it has a callback that has not run yet. Only running it shows whether the program goes on there, or merely logs. */
  isUndecided?: boolean;
}

export interface Waiter {
  readonly name: string;
  readonly life: { readonly alive: boolean };
  readonly realWaits: RealWait[];
}

/** Says what the process has waited for in real time, if anything. Without faults, a wait that it has given up counts too. */
export function realWaitOf({ name, life, realWaits }: Waiter, hasFaults: boolean): string | undefined {
  const stateOf = (wait: RealWait): string | undefined => {
    if (!hasFaults && wait.wasGivenUp?.()) return 'has waited in vain';
    if (wait.hasResumed) return 'has waited';
    return life.alive && wait.isPending(hasFaults) ? 'still waits' : undefined;
  };
  const wait = realWaits.find(stateOf);
  if (wait === undefined) return undefined;
  return (
    `${name} ${stateOf(wait)} for a real ${wait.kind}, which it started at ${wait.line ?? 'an unknown line'}. ` +
    `Virtual time does not wait for that, so the code after it was not tested. ${WAYS_OUT[wait.kind]}. ` +
    'If the wait is harmless, set the option allowRealWaits'
  );
}

export async function untilDecided(processes: readonly Waiter[]): Promise<void> {
  const waits = processes.flatMap(({ realWaits }) => realWaits);
  for (let poll = 0; poll < CALLBACKS.polls && waits.some(({ isUndecided }) => isUndecided); poll++)
    await new Promise((resolve) => setTimeout(resolve, CALLBACKS.everyMs));
}

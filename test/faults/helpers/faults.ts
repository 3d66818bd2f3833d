/** The faults that a client can tell apart, and how the simulator makes them. */
import { abortIterators, changeUsers, interruptQuietWatch } from './ending-faults.js';
import { cutOffBehindBalancer, shutDown, writeThroughNat } from './production-faults.js';
import type { Run } from './run.js';
import type { SimStage } from './sim-stage.js';
import { PROCESSES } from './stage.js';

export interface Step extends Timing {
  readonly kind: HelperFault;
}

interface Timing {
  /** Ms after the start of the programs. */
  readonly at: number;
  readonly forMs: number;
  /** Which of the three members or processes. */
  readonly who: number;
}

interface Fault {
  /** MEMBER, PROCESS and FOR are replaced. */
  readonly phrase: string;
  readonly durations: readonly number[];
  /** Resolves when the fault is over. */
  make(stage: SimStage, step: Timing, run: Run): Promise<void>;
}

const processOf = ({ who }: Timing) => PROCESSES[who] as string;

export const HELPER_FAULTS = {
  crash: {
    phrase: 'MEMBER is down FOR',
    durations: [100, 3000, 15_000],
    make: (stage, { who, forMs }) => stage.takeDown([who], forMs),
  },
  'no-quorum': {
    phrase: 'all members but MEMBER are down FOR',
    durations: [4000, 25_000, 70_000],
    make: (stage, { who, forMs }) => stage.takeDown([(who + 1) % 3, (who + 2) % 3], forMs),
  },
  outage: {
    phrase: 'all members are down FOR',
    durations: [500, 25_000, 150_000],
    make: (stage, { forMs }) => stage.takeDown([0, 1, 2], forMs),
  },
  freeze: {
    phrase: 'MEMBER is frozen FOR',
    durations: [1500, 6000, 25_000],
    make: (stage, { who, forMs }) => stage.freeze(who, forMs),
  },
  reset: {
    phrase: 'the connections of PROCESS are reset',
    durations: [0],
    make: async (stage, step) => stage.reset(processOf(step)),
  },
  cut: {
    phrase: 'PROCESS gets no answers FOR',
    durations: [1000, 5000, 15_000],
    make: (stage, step) => stage.cutOff(processOf(step), step.forMs),
  },
  delay: {
    phrase: 'the requests of PROCESS take 4 s FOR',
    durations: [1000, 7000],
    make: (stage, step) => stage.delay(processOf(step), step.forMs),
  },
  late: {
    phrase: 'the first attempts of the writes of PROCESS fail, and are applied after they were held back FOR',
    durations: [300, 1500, 6000],
    make: (stage, step) => stage.applyLate(processOf(step), step.forMs),
  },
  pause: {
    phrase: 'PROCESS is paused FOR',
    durations: [1500, 6000, 15_000],
    make: (stage, step) => stage.pause(processOf(step), step.forMs),
  },
  'fast-clock': {
    phrase: 'the clock of PROCESS is 2.7 s ahead FOR',
    durations: [4000, 15_000],
    make: (stage, step) => stage.skew(processOf(step), 2700, step.forMs),
  },
  'slow-clock': {
    phrase: 'the clock of PROCESS is 8 s behind FOR',
    durations: [4000, 15_000],
    make: (stage, step) => stage.skew(processOf(step), -8000, step.forMs),
  },
  busy: {
    phrase: 'the next holder of the lock keeps its process busy FOR',
    durations: [2000, 8000],
    make: (stage, { forMs }) => stage.blockNext(forMs),
  },
  compact: {
    phrase: 'the history is compacted',
    durations: [0],
    make: (stage) => stage.compact(),
  },
  restore: {
    phrase: 'a backup is made; the store runs on FOR, and is then restored from it',
    durations: [500, 4000, 12_000],
    make: (stage, { forMs }) => stage.restore(forMs, false),
  },
  'unseen-restore': {
    phrase:
      'a backup is made; the store runs on FOR, is restored, and passes its old revision before the clients return',
    durations: [500, 4000],
    make: (stage, { forMs }) => stage.restore(forMs, true),
  },
  balancer: {
    phrase: 'a member is cut off from the others FOR; the processes reach all members through one load balancer',
    durations: [3000, 11_000],
    make: (stage, { forMs }, run) => cutOffBehindBalancer(run, stage, forMs),
  },
  nat: {
    phrase: 'a process writes, and writes again when its NAT has forgotten its connections',
    durations: [0],
    make: (stage, _, run) => writeThroughNat(run, stage),
  },
  shutdown: {
    phrase: 'a process with locks, a registration and a live map runs FOR at most, and closes its client',
    durations: [15, 60, 2000],
    make: (stage, { at, forMs, who }, run) => shutDown(run, stage, at % forMs, who),
  },
  users: {
    phrase: 'an operator changes other users and roles FOR',
    durations: [200, 1500],
    make: (stage, { forMs }, run) => changeUsers(run, stage, forMs),
  },
  abort: {
    phrase: 'a process reads a watch, a scan and an election FOR at most, and ends them',
    durations: [10, 150, 600],
    make: (stage, { at, forMs, who }, run) => abortIterators(run, stage, at % forMs, who > 0),
  },
  'quiet-watch': {
    phrase: 'a process watches a key that does not change, and loses its connections after a compaction',
    durations: [0],
    make: (stage, _, run) => interruptQuietWatch(run, stage),
  },
} as const satisfies Record<string, Fault>;

export type HelperFault = keyof typeof HELPER_FAULTS;

export function describeStep(step: Step): string {
  return `at ${step.at / 1000} s ${phraseOf(step)}`;
}

export function phraseOf(step: Step): string {
  return HELPER_FAULTS[step.kind].phrase
    .replace('MEMBER', `m${step.who + 1}`)
    .replace('PROCESS', processOf(step))
    .replace('FOR', `for ${step.forMs / 1000} s`);
}

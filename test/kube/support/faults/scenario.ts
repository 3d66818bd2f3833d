/** What fast-check draws for one run. */
import fc from 'fast-check';

const FAULTS = [
  'silent-connections',
  'black-hole',
  'late-answers',
  'reset',
  'throttle',
  'expire',
  'rotate-token',
  'restart-server',
  'restart-replica',
  'failing-leader',
] as const;

type Fault = (typeof FAULTS)[number];

export interface ReplicaPlan {
  readonly leaseMs: number;
  readonly retryMs: number;
  /** How its handler, its index and its sync fail. */
  readonly failure: 'error' | 'nothing' | 'rejection';
}

export interface Write {
  readonly name: string;
  /** `poison` writes an object for which the callbacks fail. */
  readonly verb: 'put' | 'poison' | 'delete' | 'replace';
}

export interface Step {
  readonly fault: Fault;
  /** The replica that is hit: the leader if there is one, or one by its number. */
  readonly victim: 'leader' | number;
  /** Made while the fault lasts. */
  readonly writes: readonly Write[];
  /** How long the fault goes on after the victim's informer has caught up or said that it is stale. */
  readonly lingerMs: number;
}

export interface Scenario {
  readonly replicas: readonly ReplicaPlan[];
  readonly steps: readonly Step[];
}

const replica = fc.record<ReplicaPlan>({
  leaseMs: fc.constantFrom(1000, 2000, 5000),
  retryMs: fc.constantFrom(300, 1500),
  failure: fc.constantFrom('error', 'nothing', 'rejection'),
});

const write = fc.record<Write>({
  name: fc.constantFrom('a', 'b', 'c'),
  verb: fc.constantFrom('put', 'poison', 'delete', 'replace'),
});

const step = fc.record<Step>({
  fault: fc.constantFrom(...FAULTS),
  victim: fc.constantFrom<Step['victim']>('leader', 'leader', 0, 1),
  writes: fc.array(write, { minLength: 1, maxLength: 3 }),
  lingerMs: fc.constantFrom(0, 300, 2500),
});

const scenario = fc.record<Scenario>({
  replicas: fc.array(replica, { minLength: 2, maxLength: 3 }),
  steps: fc.array(step, { minLength: 2, maxLength: 5 }),
});

export function drawScenario(seed: number): Scenario {
  return fc.sample(scenario, { seed, numRuns: 1, unbiased: true })[0]!;
}

/** Replicas on one Lease in simulated time. `npm run suite -- kube-faults` runs them against real servers. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { nullLogger } from '../../../src/base/util/interfaces/log.js';
import type { ApiClient, KubeObject, LeaderElectionOptions } from '../../../src/kube/kit/index.js';
import { ApiStatusError, LeaderElection, sleep } from '../../../src/kube/kit/index.js';
import { checkAsync } from '../../support/vitest/fc.js';
import { HandClock } from '../support/hand-clock.js';

interface ReplicaOptions extends Partial<LeaderElectionOptions> {
  /** Time that the work needs to end after a stop. */
  readonly windDownMs?: number;
  /** Gives the delay of each request and of each answer. */
  readonly delayMs?: () => number;
}

class World {
  readonly clock = new HandClock();
  lease: KubeObject | undefined;
  readonly working = new Set<LeaderElection>();
  terms = 0;
  mostAtOnce = 0;
  #version = 0;

  start({ windDownMs = 0, delayMs = () => 0, ...options }: ReplicaOptions): LeaderElection {
    const call = async (serve: () => KubeObject): Promise<KubeObject> => {
      await sleep(this.clock, delayMs());
      try {
        return serve();
      } finally {
        await sleep(this.clock, delayMs());
      }
    };
    const leases = {
      get: () => call(() => this.#read()),
      create: (_: string, lease: KubeObject) => call(() => this.#write(lease)),
      update: (_: string, lease: KubeObject) => call(() => this.#write(lease)),
    };
    const election: LeaderElection = new LeaderElection({
      client: { resource: () => leases } as unknown as ApiClient,
      clock: this.clock,
      log: nullLogger,
      namespace: 'n',
      name: 'l',
      identity: `replica-${++this.#version}`,
      lead: async (signal) => {
        this.terms++;
        this.mostAtOnce = Math.max(this.mostAtOnce, this.working.add(election).size);
        await new Promise((resolve) => signal.addEventListener('abort', resolve));
        if (windDownMs > 0) await sleep(this.clock, windDownMs);
        this.working.delete(election);
      },
      ...options,
    });
    election.start();
    return election;
  }

  #read(): KubeObject {
    if (this.lease === undefined) throw new ApiStatusError(404, 'NotFound', '');
    return this.lease;
  }

  #write(lease: KubeObject): KubeObject {
    const isCurrent = lease.metadata.resourceVersion === this.lease?.metadata.resourceVersion;
    if (!isCurrent) throw new ApiStatusError(409, 'Conflict', '');
    this.lease = { ...lease, metadata: { resourceVersion: String(++this.#version) } };
    return this.lease;
  }
}

const NEVER_MS = 1e9;

test('replicas with any settings never lead at once, however late their requests and answers are', async () => {
  const replica = fc.record({
    renewDeadlineMs: fc.integer({ min: 2000, max: 40_000 }),
    marginMs: fc.integer({ min: 1, max: 10_000 }),
    retryMs: fc.integer({ min: 1000, max: 60_000 }),
    delays: fc.array(fc.constantFrom(0, 0, 0, 0, 300, 4000, 30_000, NEVER_MS), { maxLength: 30, size: 'max' }),
  });
  const property = fc.asyncProperty(fc.array(replica, { minLength: 2, maxLength: 3 }), async (replicas) => {
    const world = new World();
    for (const { marginMs, delays, ...times } of replicas) {
      const coming = [...delays];
      world.start({ ...times, leaseMs: times.renewDeadlineMs + marginMs, delayMs: () => coming.shift() ?? 0 });
    }
    await world.clock.pass(300_000);
    expect(world.mostAtOnce).toBeLessThan(2);
  });
  await checkAsync(property, { runs: 40 });
});

test.each<[string, ReplicaOptions, ReplicaOptions]>([
  ['has a longer lease than the candidate', { leaseMs: 137_000, renewDeadlineMs: 107_000, retryMs: 26_000 }, {}],
  ['has a retryMs beyond its lease', { retryMs: 60_000 }, {}],
  ['has no identity, like the candidate', { identity: undefined as never }, { identity: '' }],
  ['has its times as text or NaN', { leaseMs: '9000', renewDeadlineMs: '6000', retryMs: Number.NaN } as never, {}],
])('a healthy leader that %s stays the only one', async (_, leader, candidate) => {
  const world = new World();
  world.start(leader);
  await world.clock.pass(100);
  world.start(candidate);
  await world.clock.pass(200_000);
  expect({ terms: world.terms, working: world.working.size }).toEqual({ terms: 1, working: 1 });
});

test('one renewal that is never answered does not end the term', async () => {
  const world = new World();
  const delays: number[] = [];
  world.start({ delayMs: () => delays.shift() ?? 0 });
  await world.clock.pass(100);
  delays.push(NEVER_MS);
  await world.clock.pass(30_000);
  expect({ terms: world.terms, working: world.working.size }).toEqual({ terms: 1, working: 1 });
});

test('a stopped leader keeps the Lease while its work winds down, and then hands it over at once', async () => {
  const world = new World();
  const first = world.start({ windDownMs: 60_000 });
  await world.clock.pass(100);
  const second = world.start({});
  const stopped = first.stop();
  await world.clock.pass(63_000);
  await stopped;
  expect({ mostAtOnce: world.mostAtOnce, leading: second.leading }).toEqual({ mostAtOnce: 1, leading: true });
});

test('a candidate does not take a deleted Lease from the leader that it has seen', async () => {
  const world = new World();
  world.start({ retryMs: 5000 });
  await world.clock.pass(100);
  world.start({ retryMs: 100 });
  await world.clock.pass(1000);
  world.lease = undefined;
  await world.clock.pass(30_000);
  expect(world.terms).toBe(1);
});

test('a leader whose process was paused knows at once that it leads no more', async () => {
  const world = new World();
  const election = world.start({});
  await world.clock.pass(100);
  expect(election.leading).toBe(true);
  world.clock.elapsed = () => 20_000;
  expect(election.leading).toBe(false);
});

test('a lead that throws before it returns a promise is called again', async () => {
  const world = new World();
  let calls = 0;
  world.start({
    lead() {
      calls++;
      throw new Error('not yet');
    },
  });
  await world.clock.pass(5000);
  expect(calls).toBe(2);
});

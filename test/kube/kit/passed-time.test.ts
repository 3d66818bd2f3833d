/** What is measured is the time that has passed, and not what the wall's clock says. */
import { expect, test } from 'vitest';
import { nullLogger } from '../../../src/base/util/interfaces/log.js';
import type { KubeObject } from '../../../src/kube/api/object.js';
import type { ApiClient } from '../../../src/kube/kit/index.js';
import { LeaderElection, LOST } from '../../../src/kube/kit/index.js';
import { sleep } from '../../../src/kube/util/clock.js';
import { KeyQueue } from '../../../src/kube/util/work-queue.js';
import { HandClock } from '../support/hand-clock.js';

const HOUR = 3_600_000;

/** A candidate, and the Lease that it asks for. */
function candidate(clock: HandClock, holderIdentity: string) {
  const server = {
    lease: { apiVersion: 'v1', kind: 'Lease', metadata: { name: 'l' }, spec: { holderIdentity } } as KubeObject,
    isAway: false,
    /** Between a write and its answer. */
    lateMs: 0,
  };
  const answer = async (change: () => void = () => {}): Promise<KubeObject> => {
    if (server.isAway) return new Promise(() => {});
    change();
    return server.lease;
  };
  const leases = {
    get: () => answer(),
    update: async (_: string, lease: KubeObject) => {
      const updated = await answer(() => void (server.lease = lease));
      if (server.lateMs > 0) await sleep(clock, server.lateMs);
      return updated;
    },
  };
  const ends: unknown[] = [];
  const election = new LeaderElection({
    client: { resource: () => leases } as unknown as ApiClient,
    clock,
    log: nullLogger,
    namespace: 'n',
    name: 'l',
    identity: 'us',
    lead: (signal) =>
      new Promise((resolve) =>
        signal.addEventListener('abort', () => {
          ends.push(signal.reason);
          resolve();
        }),
      ),
  });
  election.start();
  return { server, election, ends };
}

test('a clock that jumps forward deposes no leader', async () => {
  const clock = new HandClock();
  const { election } = candidate(clock, 'another');
  await clock.pass(3000);
  clock.set(HOUR);
  await clock.pass(11_000);
  expect(election.leading).toBe(false);
  await clock.pass(4000);
  expect(election.leading).toBe(true);
});

test('a leader whose clock jumps back still steps down in time', async () => {
  const clock = new HandClock();
  const { server, election, ends } = candidate(clock, '');
  await clock.pass(3000);
  expect(election.leading).toBe(true);
  server.isAway = true;
  clock.set(-HOUR);
  await clock.pass(10_000);
  expect(election.leading).toBe(false);
  expect(ends).toEqual([LOST]);
});

test("a leader's term counts from its request for the Lease, not from the response", async () => {
  const clock = new HandClock();
  const { server, election } = candidate(clock, '');
  server.lateMs = 9000;
  await clock.pass(9000);
  expect(election.leading).toBe(true);
  server.isAway = true;
  // Whoever has seen the Lease since it was written takes it after 15 s.
  await clock.pass(5000);
  expect(election.leading).toBe(false);
});

test('a clock that jumps back does not delay retries', async () => {
  const clock = new HandClock();
  const queue = new KeyQueue('q', clock, nullLogger);
  let tries = 0;
  queue.run(1, async () => {
    if (++tries < 3) throw new Error('not yet');
  });
  clock.set(-HOUR);
  queue.add('k');
  await clock.pass(100);
  expect(tries).toBe(3);
});

// @module-tag extended
/** The programs that `npm run test:faults` runs in the simulator, against processes that are killed and paused. */
import { expect, test } from 'vitest';
import * as api from '../../src/client/index.js';
import { PROGRAMS } from '../faults/helpers/property.js';
import { Run } from '../faults/helpers/run.js';
import type { Stage } from '../faults/helpers/stage.js';
import { PASSWORD } from '../faults/helpers/stage.js';
import type { ClusterOptions } from '../support/servers/cluster.js';
import { Cluster } from '../support/servers/cluster.js';
import { sleep } from '../support/servers/member-process.js';
import { TESTS_ALL } from '../support/vitest/slow.js';
import { needs } from '../support/vitest/tiers.js';

function stageOf({ endpoints }: Cluster): Stage {
  return {
    api,
    isSimulated: false,
    ttl: 10,
    restores: 0,
    now: () => performance.now(),
    sleep,
    actor: (name, user) => ({
      name,
      client: new api.KeelClient({ endpoints, ...(user === null ? {} : { auth: { name: user, password: PASSWORD } }) }),
      wall: () => performance.now() + (name === 'c2' ? 2700 : 0),
      sleep,
      maybeBlock: async () => {},
      stalledSince: () => false,
      cutOffSince: () => Number.POSITIVE_INFINITY,
      reconnect() {},
    }),
  };
}

async function keepsPromises(options: ClusterOptions, hasUser: boolean): Promise<void> {
  const cluster = await Cluster.start({
    ...options,
    electionMs: 500,
    flags: ['--auth-token-ttl=5', '--bcrypt-cost=4'],
  });
  const run = new Run(stageOf(cluster), 1, hasUser);
  /** Each fault hits programs that are at work. */
  const work = async () => {
    const kinds = [
      'withLock',
      'withLeadership',
      'Mutex',
      'stm',
      'scan',
      'update',
      'once',
      'withSemaphore',
      'withLock of a list',
    ];
    const before = { ...run.counts };
    const isIdle = (kind: string) => run.counts[kind] === before[kind];
    const withError = (kind: string) => `${kind} (${run.errors[kind]})`;
    await run.eventually(
      'C1',
      () => !kinds.some(isIdle) || `no task succeeds of ${kinds.filter(isIdle).map(withError)}`,
    );
  };
  const leader = () =>
    run.insist(async () => {
      for (const [i, endpoint] of cluster.endpoints.entries()) {
        const { header, leader } = await run.admin.maintenance.status(endpoint);
        if (header.memberId === leader) return `m${i + 1}`;
      }
      throw new Error('no member leads');
    });
  const faults = async () => {
    await work();
    const killed = await leader();
    await cluster.kill9(killed);
    await work();
    await cluster.restart(killed);

    const paused = await leader();
    cluster.pause(paused);
    await sleep(5000);
    await work();
    cluster.resume(paused);
    await work();

    // Longer than a login, a token and a lock last.
    await Promise.all(['m1', 'm2'].map((name) => cluster.kill9(name)));
    await sleep(16_000);
    await cluster.restart('m1', 'm2');
    await work();
  };
  try {
    await run.perform(Object.values(PROGRAMS), faults);
    expect(run.violation).toBeNull();
  } finally {
    await cluster.dispose();
  }
}

const timeout = 600_000;
const etcd = { ...needs('etcd-3.7'), timeout };

// The same programs run below with a user, so test:extended saves this minute.
if (TESTS_ALL) {
  test('the helpers keep their promises against etcd 3.7', etcd, () =>
    keepsPromises({ kind: 'etcd', etcd: 'etcd-3.7' }, false),
  );
}

test('the helpers keep their promises against etcd 3.7, with a user', etcd, () =>
  keepsPromises({ kind: 'etcd', etcd: 'etcd-3.7' }, true),
);

test('the helpers keep their promises against Keel, with a user', { timeout }, () =>
  keepsPromises({ kind: 'keel' }, true),
);

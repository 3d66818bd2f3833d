// @module-tag extended
/** A rolling deployment, in which replicas with the client of 0.6.0 and with today's client share their names. */
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { KeelClient } from '../../../src/client/index.js';
import { needs } from '../../support/vitest/tiers.js';
import { oneMember } from '../one-member.js';
import { releasedClient } from './released-client.js';

type Use = (client: KeelClient, work: () => Promise<void>, tick: number) => Promise<unknown>;

const TICKS = [1, 2, 3, 4, 5, 6];
const options = { ttl: 120 };

describe.each(['keel', 'etcd'] as const)(
  'replicas of 0.6.0 and of today on %s',
  needs('keel-0.6.0', 'etcd'),
  (kind) => {
    const { cluster, connect } = oneMember(kind);

    /** Lets two replicas of each release make a call for each tick. */
    async function contend(use: Use): Promise<{ ran: number[]; mostAtOnce: number }> {
      const released = await releasedClient();
      const settings = { endpoints: cluster().endpoints, requestTimeoutMs: 0 };
      const clients = [1, 2].flatMap(() => [new released.KeelClient(settings), connect(settings)]);
      for (const client of clients) onTestFinished(() => client.close());
      const seen = { ran: [] as number[], mostAtOnce: 0 };
      let running = 0;
      const work = async (tick: number) => {
        seen.ran.push(tick);
        seen.mostAtOnce = Math.max(seen.mostAtOnce, ++running);
        await sleep(30);
        running--;
      };
      await Promise.all(TICKS.flatMap((tick) => clients.map((client) => use(client, () => work(tick), tick))));
      return seen;
    }

    test.each<[string, number, Use]>([
      ['a lock', 1, (client, work, tick) => client.withLock(tick % 2 ? 'a' : ['b', 'a'], work, options)],
      ['an election', 1, (client, work) => client.withLeadership('leader', 'me', work, options)],
      ['a semaphore', 3, (client, work) => client.withSemaphore('slots', 3, work, options)],
    ])('exclude each other at %s (C14)', async (_, count, use) => {
      const { ran, mostAtOnce } = await contend(use);
      expect(ran).toHaveLength(4 * TICKS.length);
      expect(mostAtOnce).toBeLessThanOrEqual(count);
    });

    test('run each tick of a job once (C14)', async () => {
      const { ran } = await contend((client, work, tick) => client.once('job', tick, work));
      expect(ran.sort()).toEqual(TICKS);
    });

    test('take turns at a job with rerunAfterCrash (C14)', async () => {
      const seen = await contend((client, work, tick) =>
        client.once('rerun', tick, work, { ...options, rerunAfterCrash: true }),
      );
      expect(seen).toEqual({ ran: TICKS, mostAtOnce: 1 });
    });
  },
);

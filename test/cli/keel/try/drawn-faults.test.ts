/** Faults are drawn during trials. What the test has cut and written decides which verdict is right. */
import { setTimeout as sleep } from 'node:timers/promises';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { AGREED } from '../../../support/trial/fixture.js';
import { linkedEtcd, TOKEN_TTL_MS } from '../../../support/trial/linked-etcd.js';
import { TESTS_ALL } from '../../../support/vitest/slow.js';
import { needs } from '../../../support/vitest/tiers.js';

type Etcd = Awaited<ReturnType<typeof linkedEtcd>>;

const FAULTS = {
  'cut peer port': (etcd) => etcd.spoil('peer', { cut: true }),
  'silent peer port': (etcd) => etcd.spoil('peer', { held: ['in', 'out'] }),
  'cut client port': (etcd) => etcd.spoil('client', { cut: true }),
  'silent client port': (etcd) => etcd.spoil('client', { held: ['in', 'out'] }),
  'slow link': (etcd) => {
    for (const port of ['client', 'peer'] as const) etcd.spoil(port, { delayMs: 100, jitterMs: 100 });
  },
  restart: ({ cluster }) => cluster.kill9('m1').then(() => cluster.restart('m1')),
  'expired token': () => sleep(TOKEN_TTL_MS),
} satisfies Record<string, (etcd: Etcd) => unknown>;

const WRITES = {
  put: ({ client }) => client.put('key', 'value'),
  'new role': ({ client }) => client.auth.roleAdd(`role-${performance.now()}`),
  compaction: async ({ client }) => client.compact((await client.put('key', 'value')).header.revision),
} satisfies Record<string, (etcd: Etcd) => Promise<unknown>>;

const keyOf = <T extends object>(table: T) => fc.constantFrom(...(Object.keys(table) as (keyof T)[]));
const STEP = fc.record({
  fault: keyOf(FAULTS),
  write: keyOf(WRITES),
  ms: fc.integer({ min: 0, max: TESTS_ALL ? 4000 : 1000 }),
});
const DRAW = fc.record({
  steps: fc.array(STEP, { minLength: 2, maxLength: TESTS_ALL ? 5 : 2 }),
  lastFault: fc.constantFrom('cut peer port', 'silent peer port'),
  lastWrite: keyOf(WRITES),
});

const CASES = [
  ['etcd', 'recovers', 0],
  ['etcd-3.7', 'is idle', 0],
  ['etcd-3.7', 'misses a write', 2],
  ['etcd-3.7', 'recovers', 0],
  ['etcd', 'is idle', 0],
  ['etcd', 'misses a write', 2],
] as const;

describe('keel try under drawn faults', { ...needs('etcd', 'etcd-3.7'), timeout: 480_000 }, () => {
  test.for(TESTS_ALL ? CASES : CASES.slice(0, 3))(
    'a trial on %s that %s ends with %i',
    async ([release, kind, status]) => {
      const etcd = await linkedEtcd(release);
      // All tests have the same seed, and would otherwise draw the same faults.
      const index = CASES.findIndex((one) => one[0] === release && one[1] === kind);
      const draw = fc.array(DRAW, { minLength: index + 1, maxLength: index + 1 }).map((draws) => draws[index]!);
      const property = fc.asyncProperty(draw, async ({ steps, lastFault, lastWrite }) => {
        const running = etcd.trial();
        await running.printed(AGREED);
        for (const { fault, write, ms } of steps) {
          await FAULTS[fault](etcd);
          if (kind !== 'is idle') await WRITES[write](etcd);
          await sleep(ms);
          etcd.heal('client');
          etcd.heal('peer');
        }
        const { revision } = (await etcd.client.get('key')).header;
        if (kind === 'misses a write') {
          FAULTS[lastFault](etcd);
          await WRITES[lastWrite](etcd);
        }

        expect(await running.stop('SIGINT'), running.output).toBe(status);
        if (status === 0) expect(running.report?.coverage?.toRevision).toBe(revision);
        else expect(running.report).toMatchObject({ verdict: 'unknown', steps: [] });
        expect(running.report?.coverage?.toRevision).toBeLessThanOrEqual(revision);
        expect((await etcd.client.cluster.memberList()).members).toHaveLength(1);
        etcd.heal('peer');
      });
      await fc.assert(property, { numRuns: TESTS_ALL ? 3 : 1, endOnFailure: true, unbiased: true });
    },
  );
});

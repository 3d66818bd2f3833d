import { describe, expect, test } from 'vitest';
import { Compare, KeelClient } from '../../../src/client/index.js';
import type { ClusterOptions } from '../../support/servers/cluster.js';
import { withCluster } from '../../support/servers/cluster.js';
import { needs } from '../../support/vitest/tiers.js';
import { errorOf } from '../concurrency/world.js';

const FLAGS = ['--max-txn-ops=10', '--max-request-bytes=50000', '--quota-backend-bytes=3000000'];

function meetsLimits(options: ClusterOptions): Promise<void> {
  return withCluster({ ...options, size: 1, flags: FLAGS }, async ({ endpoints }) => {
    await using client = new KeelClient({ endpoints });
    const view = client.namespace('app/').text();
    const entries = Array.from({ length: 300 }, (_, n) => [`k${n % 200}`, `${n}`.repeat(n < 20 ? 5000 : 1)] as const);
    expect(await view.putAll(entries, { guard: Compare.missing('stop') })).toEqual({ written: 300 });
    const stored = new Map<string, string>();
    for await (const [key, value] of view.entries()) stored.set(key, value);
    expect(stored).toEqual(new Map(entries));

    const oversized = await errorOf(
      view.putAll([
        ['a', ''],
        ['large', 'x'.repeat(2e6)],
        ['b', ''],
      ]),
    );
    expect(oversized).toMatchObject({ key: 'large', written: 1, inDoubt: 0 });
    expect(await view.get('b')).toBeUndefined();

    function* endless(): Generator<[string, string]> {
      for (let n = 0; ; n++) yield [`full/${n}`, 'x'.repeat(10_000)];
    }
    const { code, written = -1, inDoubt = -1 } = await errorOf(view.putAll(endless()));
    const { kvs } = await client.namespace('app/full/').get('', { prefix: true, keysOnly: true });
    const numbers = kvs.map(({ key }) => Number(key));
    expect([code, numbers.filter((n) => n < written).length]).toEqual(['ERR_NO_SPACE', written]);
    expect(Math.max(...numbers)).toBeLessThan(written + inDoubt);
  });
}

describe('putAll adapts to low limits, and reports an oversized entry and a full store (B4)', () => {
  test('on Keel', () => meetsLimits({ kind: 'keel' }));
  test('on etcd 3.5', needs('etcd'), () => meetsLimits({ kind: 'etcd' }));
  test('on etcd 3.7', needs('etcd-3.7'), () => meetsLimits({ kind: 'etcd', etcd: 'etcd-3.7' }));
});

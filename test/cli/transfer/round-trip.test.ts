import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { Op } from '../../../src/client/index.js';
import { ctl } from '../../support/servers/cluster/etcdctl.js';
import { needs } from '../../support/vitest/tiers.js';
import { Store } from '../history/support/store.js';

const bytes = fc.oneof(
  fc.uint8Array().map((array) => Buffer.from(array)),
  fc.string({ unit: 'binary' }).map((text) => Buffer.from(text)),
  fc
    .constantFrom('', '\ufeffa', '\r\n', '\0', '\ufffd', '\x9b\u2028', '__proto__', '010')
    .map((text) => Buffer.from(text)),
  fc.constantFrom('eda080', 'ffff', 'c080').map((hex) => Buffer.from(hex, 'hex')),
);
const contents = fc.uniqueArray(
  fc.tuple(
    bytes.filter((key) => key.length > 0),
    bytes,
  ),
  {
    selector: ([key]) => key.toString('hex'),
    maxLength: 128,
    size: 'max',
  },
);

async function seenByEtcdctl({ cluster }: Store): Promise<string[][]> {
  const { kvs = [] } = JSON.parse(await ctl(cluster, 'get', '', '--prefix', '-w', 'json'));
  return kvs.map(({ key = '', value = '' }) => [key, value]);
}

describe('export and import', needs('etcd', 'etcdctl'), () => {
  const stores = { keel: new Store({ kind: 'keel' }), etcd: new Store({ kind: 'etcd' }) };

  test.each([
    ['keel', 'etcd'],
    ['etcd', 'keel'],
  ] as const)('carry any keys and values from %s to %s', async (source, target) => {
    const [from, to] = [stores[source], stores[target]];
    const property = fc.asyncProperty(contents, async (pairs) => {
      for (const store of [from, to]) await store.ctl('', { args: ['del', '', '--prefix'] });
      await from.client.txn({ success: pairs.map(([key, value]) => Op.put(key, value)) });
      const { out } = await from.ctl('', { args: ['export', ''] });
      expect(await to.ctl('import --max-txn-ops 50', { stdin: Buffer.from(out, 'latin1') })).toMatchObject({ code: 0 });
      const imported = await seenByEtcdctl(to);
      expect(imported).toHaveLength(pairs.length);
      expect(imported).toEqual(await seenByEtcdctl(from));
    });
    await fc.assert(property, { numRuns: 15 });
  });
});

// @module-tag extended
/** `keelctl undo` on Kubernetes objects. */
import fc from 'fast-check';
import { describe, expect, onTestFinished, test } from 'vitest';
import { encodeProtobuf } from '../../../src/kube/api/encoding/protobuf-writer.js';
import { CONFIG_MAPS, orNull, PERSISTENT_VOLUME_CLAIMS, STATEFUL_SETS } from '../../../src/kube/kit/index.js';
import { startTestKube } from '../../../src/testing/index.js';
import { describeStores } from '../../support/servers/stores.js';
import { until } from '../../support/time/until.js';
import { checkAsync } from '../../support/vitest/fc.js';
import { statefulSet } from './support/stateful-set.js';
import { Store } from './support/store.js';

const KINDS = {
  Namespace: ['v1', 'namespaces'],
  Node: ['v1', 'minions'],
  Pod: ['v1', 'pods'],
  ConfigMap: ['v1', 'configmaps'],
  Secret: ['v1', 'secrets'],
  Service: ['v1', 'services/specs'],
  PersistentVolume: ['v1', 'persistentvolumes'],
  PersistentVolumeClaim: ['v1', 'persistentvolumeclaims'],
  StatefulSet: ['apps/v1', 'statefulsets'],
  CustomResourceDefinition: ['apiextensions.k8s.io/v1', 'apiextensions.k8s.io/customresourcedefinitions'],
  Widget: ['a.test/v1', 'a.test/widgets'],
} as const;
type Kind = keyof typeof KINDS;

interface Details {
  readonly owners?: readonly (readonly [Kind, string])[];
  readonly metadata?: object;
  readonly spec?: object;
  readonly format?: 'json' | 'protobuf' | 'encrypted';
}

/** Stores objects as an API server does, below a prefix of their own. */
class Registry {
  static #count = 0;
  readonly root = `/clusters/k8s.${Registry.#count++}`;
  readonly #store: Store;

  constructor(store: Store) {
    this.#store = store;
  }

  /** @param path `name` or `namespace/name`. The uid is made of the kind and the name. @returns the key */
  async put(kind: Kind, path: string, { owners = [], metadata, spec, format = 'json' }: Details = {}): Promise<string> {
    const [name, namespace] = path.split('/').reverse();
    const ownerReferences = owners.map(([kind, name]) => ({
      apiVersion: KINDS[kind][0],
      kind,
      name,
      uid: kind + name,
    }));
    const all = { name, namespace, uid: kind + name, ownerReferences, ...metadata };
    const json = JSON.stringify({ apiVersion: KINDS[kind][0], kind, metadata: all, spec });
    const value = format === 'protobuf' && kind !== 'Widget' ? encodeProtobuf(JSON.parse(json)) : json;
    const key = `${this.root}/${KINDS[kind][1]}/${path}`;
    await this.#store.put(key, format === 'encrypted' ? `k8s:enc:aesgcm:v1:first:${btoa(json)}` : value);
    return key;
  }

  putDefinition(details: Details = {}): Promise<string> {
    const spec = { group: 'a.test', scope: 'Namespaced', names: { kind: 'Widget', plural: 'widgets' } };
    return this.put('CustomResourceDefinition', 'widgets.a.test', { spec, ...details });
  }

  /** Deletes everything. @returns the revision before */
  async clear(): Promise<number> {
    return (await this.#store.deletePrefix(`${this.root}/`)) - 1;
  }

  /** Undoes all changes since a revision. @returns the result, with the action of each key and the revision of its write */
  async undo(to: number, flags = '') {
    const result = await this.#store.json(`undo ${this.root}/ --prefix --to ${to} --yes ${flags}`.trim());
    const actions = Object.fromEntries(result.keys.map(({ key, action }: any) => [atob(key), action]));
    const { revisions } = await this.#store.json(`history ${this.root}/ --prefix`);
    const at: Record<string, number> = {};
    for (const { revision, created = [], changed = [], deleted = [] } of revisions)
      if (revision > result.plan_revision)
        for (const key of [...created, ...changed, ...deleted]) at[atob(key)] = revision;
    return { ...result, actions, at };
  }
}

describeStores('an undo of Kubernetes objects', (kind) => {
  const store = new Store({ kind });

  test('gives each its own revision, creates it after what it depends on, and deletes it before', async () => {
    const drawn = fc.record({
      kind: fc.constantFrom<Kind>('ConfigMap', 'Pod', 'Service', 'StatefulSet', 'Widget'),
      format: fc.constantFrom('json', 'protobuf'),
      owners: fc.array(fc.nat(), { maxLength: 2 }),
    });
    const property = fc.asyncProperty(fc.array(drawn, { minLength: 2, maxLength: 9 }), async (objects) => {
      const registry = new Registry(store);
      const owners = objects.map((each) => each.owners.map((n) => n % objects.length));
      const keys: string[] = [];
      for (const [i, { kind, format }] of objects.entries()) {
        const references = owners[i]!.map((n) => [objects[n]!.kind, `o${n}`] as const);
        keys.push(await registry.put(kind, `shop/o${i}`, { format, owners: references }));
      }
      const { format } = objects[0]!;
      const [namespace, definition] = [
        await registry.put('Namespace', 'shop', { format }),
        await registry.putDefinition({ format }),
      ];
      await store.put(`${registry.root}/plain`, 'no object');
      const before = await store.values(`${registry.root}/`);
      const full = await registry.clear();

      const created = await registry.undo(full);
      expect(await store.values(`${registry.root}/`)).toEqual(before);
      const deleted = await registry.undo(full + 1, '--delete-newer');
      expect([created.code, deleted.code, await store.count(`${registry.root}/`)]).toEqual([0, 0, 0]);

      const above = objects.map((_, i) => new Set(owners[i]));
      for (const all of above) for (const n of all) for (const owner of owners[n]!) all.add(owner);
      for (const [{ at }, sign] of [
        [created, 1],
        [deleted, -1],
      ] as const) {
        const order = (a: string, b: string) => Math.sign(sign * (at[a] - at[b])) || 0;
        for (const [i, key] of keys.entries()) {
          expect(order(key, namespace)).toBe(1);
          if (objects[i]!.kind === 'Widget') expect(order(key, definition)).toBe(1);
          for (const [n, other] of keys.entries()) {
            if (n === i) continue;
            if (above[i]!.has(n)) expect(order(key, other)).toBe(above[n]!.has(i) ? 0 : 1);
            else expect(order(key, other)).not.toBe(0);
          }
        }
      }
    });
    await checkAsync(property, { seed: 1, runs: kind === 'keel' ? 8 : 2 });
  });
});

describe('an undo of Kubernetes objects', () => {
  const store = new Store({ kind: 'keel' });

  async function cluster(): Promise<Registry> {
    const registry = new Registry(store);
    await registry.put('Namespace', 'default');
    return registry;
  }

  /** Deletes keys. @returns the revision before */
  async function remove(keys: readonly string[]): Promise<number> {
    const revision = await store.put('mark', '');
    for (const key of keys) await store.client.delete(key);
    return revision;
  }

  test('leaves alone what Kubernetes would delete again, and fails', async () => {
    const registry = await cluster();
    const put = registry.put.bind(registry);
    const terminating = { metadata: { deletionTimestamp: '2026-01-01T00:00:00Z' } };
    const claimRef = { namespace: 'default', name: 'gone', uid: 'gone' };
    await put('Namespace', 'closing', terminating);
    await put('StatefulSet', 'default/here');
    await put('StatefulSet', 'default/replaced', { metadata: { uid: 'another' } });
    await put('Secret', 'default/sealed', { format: 'encrypted' });
    const dying = await put('StatefulSet', 'default/dying', terminating);
    const orphans = [
      await put('Pod', 'default/a', { owners: [['StatefulSet', 'gone']], format: 'protobuf' }),
      await put('ConfigMap', 'default/of-a', { owners: [['Pod', 'a']] }),
      await put('Pod', 'default/b', {
        owners: [
          ['StatefulSet', 'replaced'],
          ['StatefulSet', 'dying'],
        ],
      }),
      await put('Pod', 'default/c', { spec: { nodeName: 'gone' } }),
      await put('ConfigMap', 'closing/d'),
      await put('Secret', 'gone/e', { format: 'encrypted' }),
      await put('Widget', 'default/f'),
      await put('PersistentVolume', 'g', { spec: { claimRef, persistentVolumeReclaimPolicy: 'Delete' } }),
    ];
    const sound = [
      await put('Pod', 'default/one-owner-is-left', {
        owners: [
          ['StatefulSet', 'gone'],
          ['StatefulSet', 'here'],
        ],
      }),
      await put('Pod', 'default/unreadable-owner', { owners: [['Secret', 'sealed']] }),
      await put('Pod', 'default/unknown-kind', { owners: [['Widget', 'gone']] }),
      await put('PersistentVolume', 'retained', { spec: { claimRef, persistentVolumeReclaimPolicy: 'Retain' } }),
    ];
    const before = await remove([dying, ...orphans, ...sound]);
    const all = (keys: string[], action: string) => Object.fromEntries(keys.map((key) => [key, action]));
    const actions = { [dying]: 'terminating', ...all(orphans, 'orphaned'), ...all(sound, 'create') };
    for (const flags of ['--dry-run', '']) {
      const result = await registry.undo(before, flags);
      expect(result.actions).toEqual(actions);
      expect([result.code, Object.keys(result.at).sort()]).toEqual([1, flags === '' ? sound.sort() : []]);
    }
  });

  test('does not give a living object back to an owner that is gone, since that would delete it', async () => {
    const registry = await cluster();
    await registry.putDefinition();
    const key = await registry.put('PersistentVolumeClaim', 'default/data', { owners: [['Widget', 'gone']] });
    const before = await remove([]);
    await registry.put('PersistentVolumeClaim', 'default/data');
    expect(await registry.undo(before)).toMatchObject({ code: 1, written: 0, actions: { [key]: 'orphaned' } });
  });

  test('writes what a workload uses before it, and its dependents before the next workload', async () => {
    const registry = await cluster();
    const put = registry.put.bind(registry);
    const spec = { template: {} };
    const claimRef = { namespace: 'default', name: 'kept', uid: 'PersistentVolumeClaimkept' };
    const [a, b] = [await put('StatefulSet', 'default/a', { spec }), await put('StatefulSet', 'default/b', { spec })];
    const pod = await put('Pod', 'default/a-0', { owners: [['StatefulSet', 'a']] });
    const owned = await put('PersistentVolumeClaim', 'default/owned', { owners: [['StatefulSet', 'a']] });
    const volume = await put('PersistentVolume', 'v', { spec: { claimRef } });
    const keys = [await put('PersistentVolumeClaim', 'default/kept'), volume, a, owned, pod, b];
    const { at } = await registry.undo(await remove(keys));
    expect(Object.keys(at).sort((x, y) => at[x] - at[y])).toEqual(keys);
  });

  test('is one transaction if it fits and has encrypted objects, and otherwise writes those in the order of their creation', async () => {
    const registry = await cluster();
    const format = 'encrypted';
    const keys = [
      await registry.put('Namespace', 'shop', { format }),
      await registry.put('ConfigMap', 'shop/readable'),
      await registry.put('StatefulSet', 'shop/web', { format }),
      await registry.put('Pod', 'shop/web-0', { owners: [['StatefulSet', 'web']] }),
      await registry.put('PersistentVolumeClaim', 'shop/data', { format, owners: [['StatefulSet', 'web']] }),
    ];
    const before = await remove(keys);
    expect(await registry.undo(before)).toMatchObject({ code: 0, written: 5, transactions: 1 });
    await remove(keys);
    const { code, err, at } = await registry.undo(before, '--max-txn-ops 4');
    expect([code, new Set(Object.values(at)).size]).toEqual([0, 5]);
    expect(Object.keys(at).sort((x, y) => at[x] - at[y])).toEqual(keys);
    expect(err).toContain('stop the garbage collector');
  });

  test('goes on in order after it was killed, and leaves alone the dependents of an owner that has gone since', async () => {
    const registry = await cluster();
    const owner = await registry.put('StatefulSet', 'default/web');
    const owners = [['StatefulSet', 'web']] as const;
    // Encrypted objects go out a few at a time, and the last pod waits for all of them.
    const secrets = Array.from({ length: 1500 }, (_, i) =>
      registry.put('Secret', `default/s${i}`, { format: 'encrypted' }),
    );
    await Promise.all(secrets);
    await registry.put('Secret', 'default/last', { format: 'encrypted' });
    const pod = await registry.put('Pod', 'default/p', { owners: [['Secret', 'last']] });
    const orphan = await registry.put('Pod', 'default/q', { owners, spec: { nodeName: 'late' } });
    await registry.put('Node', 'late', { format: 'encrypted' });
    const { child, exited } = store.spawn(`undo ${(await registry.clear()) + 1} --yes`);
    await until(async () => (await store.count(`${registry.root}/secrets/`)) > 100);
    child.kill('SIGKILL');
    await exited;
    expect(await store.count(pod)).toBe(0);
    await store.client.delete(owner);

    const { code, written, counts } = await store.json('undo --continue --yes');
    expect({ code, written, counts }).toMatchObject({ code: 1, written: 1505, counts: { orphaned: 1, conflict: 0 } });
    expect([await store.count(pod), await store.count(orphan), await store.count(owner)]).toEqual([1, 0, 0]);
  });
});

describe('an undo beside the garbage collector of keel kube', () => {
  const store = new Store({ kind: 'keel' });

  test('brings back a StatefulSet and its claims with their uids, also in a plan that is too large for one transaction', async () => {
    const controllers = 'garbage-collector-controller,persistentvolumeclaim-protection-controller';
    const kube = await startTestKube({
      flags: { 'etcd-servers': `http://${store.cluster.endpoints[0]}`, controllers },
    });
    onTestFinished(() => kube.stop());
    const [sets, claims] = [kube.client.resource(STATEFUL_SETS), kube.client.resource(PERSISTENT_VOLUME_CLAIMS)];
    const maps = kube.client.resource(CONFIG_MAPS);
    const referenceTo = ({ apiVersion, kind, metadata: { name, uid } }: any) => ({ apiVersion, kind, name, uid });
    const createMap = (name: string, ownerReferences: any[] = []) =>
      maps.create('default', { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name, ownerReferences } });
    const collected = (name: string) => until(async () => (await orNull(maps.get('default', name))) === null);
    const uids = async () =>
      [...(await sets.list('default')).items, ...(await claims.list('default')).items].map((o) => o.metadata.uid);
    const set = await sets.create('default', statefulSet(0));
    const ownerReferences = [referenceTo(set)];
    for (let i = 0; i < 12; i++) {
      const { spec } = set.spec.volumeClaimTemplates![0]!;
      const metadata = { name: `data-web-${i}`, ownerReferences };
      await claims.create('default', { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata, spec });
    }
    const before = await uids();

    for (const flags of ['--max-txn-ops 1', '--max-txn-ops 128']) {
      const revision = await store.put('mark', '');
      await sets.delete('default', 'web');
      await until(async () => (await uids()).length === 0);
      await createMap('late', ownerReferences);
      await collected('late');
      expect((await store.ctl(`undo --all --only-deleted --to ${revision} --yes ${flags}`)).code).toBe(0);
      // The collector keeps an object for a restored owner, although it has once found that owner absent.
      const other = await createMap('other');
      await createMap('shared', [...ownerReferences, referenceTo(other)]);
      await createMap('sign', [referenceTo(other)]);
      await maps.delete('default', 'other');
      await collected('sign');
      await until(async () => (await orNull(maps.get('default', 'shared')))?.metadata.ownerReferences?.length !== 2);
      expect((await maps.get('default', 'shared')).metadata.ownerReferences).toEqual(ownerReferences);
      expect(await uids()).toEqual(before);
      await maps.delete('default', 'shared');
    }
  });
});

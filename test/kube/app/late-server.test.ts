/** Two servers share a store, and one gets its responses late. The store's history shows what they have done. */
import { join } from 'node:path';
import fc from 'fast-check';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { nullLogger } from '../../../src/base/util/interfaces/log.js';
import { KeelClient } from '../../../src/client/index.js';
import { hasCondition } from '../../../src/kube/api/conditions.js';
import type { KubeObject } from '../../../src/kube/api/object.js';
import type { RunningKube } from '../../../src/kube/app/index.js';
import { startKube } from '../../../src/kube/app/index.js';
import { fromKubeconfig, HttpApiClient, orNull } from '../../../src/kube/kit/index.js';
import { until, untilPasses } from '../../support/time/until.js';
import { checkAsync } from '../../support/vitest/fc.js';
import { LateLine } from '../support/late-line.js';
import { Plane } from '../support/plane.js';

const DEFINITIONS = { group: 'apiextensions.k8s.io', version: 'v1', plural: 'customresourcedefinitions' };
const API_SERVICES = { group: 'apiregistration.k8s.io', version: 'v1', plural: 'apiservices' };

const line = new LateLine();
let plane: Plane;
let late: RunningKube;
let store: KeelClient;
let promptApi: HttpApiClient;
let lateApi: HttpApiClient;

beforeAll(async () => {
  plane = await Plane.start('embedded', { controllers: [] });
  late = await startKube({
    endpoints: [await line.open(plane.store.endpoints[0]!)],
    dataDir: join(plane.dir, 'data'),
    kubeconfig: join(plane.dir, 'late.kubeconfig'),
    port: 0,
    compactionIntervalMs: 0,
    log: nullLogger,
  });
  store = new KeelClient({ endpoints: plane.store.endpoints });
  promptApi = new HttpApiClient(fromKubeconfig(plane.kube.kubeconfig));
  lateApi = new HttpApiClient(fromKubeconfig(late.kubeconfig));
});
afterAll(async () => {
  for (const client of [promptApi, lateApi, store]) await client?.close();
  await late?.stop();
  line.close();
  await plane?.stop();
});

/** Works with one definition, always under the same name, through the prompt server. */
class User {
  readonly group: string;
  /** Uids of the objects that the user has deleted. */
  readonly deleted = new Set<string | undefined>();
  readonly #name: string;
  readonly #definitions = promptApi.resource(DEFINITIONS);
  readonly #services = promptApi.resource(API_SERVICES);
  readonly #things;
  #state: 'absent' | 'installed' | 'terminating' = 'absent';
  #hasFinalizer = false;
  #kind = '';

  constructor(group: string) {
    this.group = group;
    this.#name = `things.${group}`;
    this.#things = promptApi.resource({ group, version: 'v1', plural: 'things' });
  }

  /** Takes the next step in the life of the definition. */
  async advance(kind: string): Promise<void> {
    if (this.#state === 'absent') return this.#install(kind);
    if (this.#state === 'installed') {
      await this.#definitions.delete('', this.#name);
      this.#state = 'terminating';
      if (this.#hasFinalizer) return;
    }
    if (this.#hasFinalizer) await this.#things.patch('default', 'held', 'merge', { metadata: { finalizers: null } });
    this.#hasFinalizer = false;
    // A change makes the servers look at the definition before their timers do.
    await orNull(this.#definitions.patch('', this.#name, 'merge', { metadata: { labels: { touched: 'yes' } } }));
    await until(async () => (await orNull(this.#definitions.get('', this.#name))) === null, 'the deletion');
    await until(async () => (await orNull(this.#things.list(''))) === null, 'the end of the resource');
    this.#state = 'absent';
  }

  async replaceThing(): Promise<void> {
    if (this.#state !== 'installed') return;
    this.deleted.add((await orNull(this.#things.get('default', 'one')))?.metadata.uid);
    await orNull(this.#things.delete('default', 'one'));
    await this.#create({ name: 'one' });
  }

  async holdThing(): Promise<void> {
    if (this.#state !== 'installed' || this.#hasFinalizer) return;
    await this.#create({ name: 'held', finalizers: ['example.com/hold'] });
    this.#hasFinalizer = true;
  }

  /** Puts an APIService of the user's own in the place of the one that the servers manage. */
  async replaceApiService(): Promise<void> {
    const name = `v1.${this.group}`;
    const spec = { group: this.group, version: 'v1', groupPriorityMinimum: 1, versionPriority: 1 };
    const old = await orNull(this.#services.get('', name));
    if (this.#state !== 'absent' || (old !== null && old.metadata.labels === undefined)) return;
    await untilPasses(async () => {
      await orNull(this.#services.delete('', name));
      const own = { apiVersion: 'apiregistration.k8s.io/v1', kind: 'APIService', metadata: { name }, spec };
      await this.#services.create('', own);
    });
  }

  async #install(kind: string): Promise<void> {
    const versions = [{ name: 'v1', served: true, storage: true, schema: { openAPIV3Schema: { type: 'object' } } }];
    await this.#definitions.create('', {
      apiVersion: 'apiextensions.k8s.io/v1',
      kind: 'CustomResourceDefinition',
      metadata: { name: this.#name },
      spec: { group: this.group, scope: 'Namespaced', names: { kind, plural: 'things' }, versions },
    });
    [this.#state, this.#kind] = ['installed', kind];
    await untilPasses(() => this.#create({ name: 'one' }));
  }

  #create(metadata: KubeObject['metadata']): Promise<unknown> {
    return this.#things.create('default', { apiVersion: `${this.group}/v1`, kind: this.#kind, metadata });
  }
}

const revision = async (): Promise<number> => (await store.get('any')).header.revision;

/** Replays the store's history after a revision. @returns the writes that no server should have made */
async function wrongWrites({ group, deleted }: User, after: number): Promise<string[]> {
  const end = (await store.put('/registry/end', '')).header.revision;
  const wrong: string[] = [];
  const things = new Set<string>();
  let definition: KubeObject | undefined;
  const watch = store.watch('/registry/', { prefix: true, startRevision: after + 1, prevKv: true });
  const judge = (object: KubeObject, isGone: boolean): void => {
    const { name = '', uid, deletionTimestamp, labels } = object.metadata;
    if (object.kind === 'APIService') {
      if (isGone && labels === undefined) wrong.push("the user's APIService is deleted");
    } else if (object.kind === 'CustomResourceDefinition') {
      definition = isGone ? undefined : object;
      const { kind } = object.spec.names;
      if (isGone && things.size > 0) wrong.push('the definition goes before its objects');
      if (hasCondition(object, 'Terminating') && !deletionTimestamp) wrong.push('a living definition is terminating');
      if ((object.status.acceptedNames.kind || kind) !== kind) wrong.push('the definition has the names of another');
    } else {
      things[isGone ? 'delete' : 'add'](name);
      const isMeant = deleted.has(uid) || definition?.metadata.deletionTimestamp !== undefined;
      if ((isGone || deletionTimestamp) && !isMeant) wrong.push(`the object ${name} of a living definition is deleted`);
    }
  };
  await new Promise<void>((resolve) =>
    watch.on('batch', ({ events }) => {
      for (const { type, kv, prevKv } of events) {
        const isGone = type === 'delete';
        if (kv.key.includes(group)) judge(JSON.parse((isGone ? prevKv! : kv).value.toString()), isGone);
        if (kv.modRevision === end) resolve();
      }
    }),
  );
  watch.cancel();
  return wrong;
}

const step = fc.record({
  action: fc.constantFrom('advance', 'advance', 'advance', 'replaceThing', 'holdThing', 'replaceApiService'),
  kind: fc.constantFrom('Thing', 'Gadget'),
  lag: fc.constantFrom(1, 1, 2, 3),
});

test('a late server deletes and changes nothing that was created again under the same name', async () => {
  let runs = 0;
  const property = fc.asyncProperty(fc.array(step, { minLength: 6, maxLength: 10 }), async (steps) => {
    const start = await revision();
    const user = new User(`run${runs++}.example.com`);
    try {
      for (const { action, kind, lag } of steps) {
        line.lag = lag;
        await user[action](kind);
        line.nextTurn();
        // The late server answers this without the store, once it has handled what the line has delivered.
        await lateApi.raw('GET', '/version');
      }
    } finally {
      line.lag = 0;
      line.nextTurn();
    }
    // The late server has caught up when it serves a later definition.
    const marker = new User(`marker${runs}.example.com`);
    await marker.advance('Thing');
    await until(async () => (await lateApi.raw('GET', `/apis/${marker.group}/v1/things`)).status === 200);
    expect(await wrongWrites(user, start)).toEqual([]);
  });
  await checkAsync(property, { runs: 10, seed: 1 });
});

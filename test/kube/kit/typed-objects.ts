/** Types of the kit's objects. The check compiles this file; nothing runs it. */
import type {
  ApiClient,
  Deployment,
  Gvr,
  Informer,
  InformerHandler,
  Informers,
  KubeObject,
  ResourceClient,
} from '../../../src/kube/kit/index.js';
import {
  controllerRef,
  DEPLOYMENTS,
  HttpApiClient,
  keyOf,
  ListWatchInformer,
  PODS,
  SERVICES,
} from '../../../src/kube/kit/index.js';

declare const client: ApiClient;
declare const informers: Informers;
declare const options: Omit<ConstructorParameters<typeof ListWatchInformer>[0], 'client'>;

/** Accepts a value only if its type is exactly T. */
const isExactly =
  <T>() =>
  <U>(_value: U, ..._same: [T, U] extends [U, T] ? (0 extends 1 & U ? ['not any'] : []) : ['another type']): void => {};

/** Objects of a known kind have its fields. */
export async function known(): Promise<void> {
  const deployment = await client.resource(DEPLOYMENTS).get('default', 'web');
  isExactly<Deployment>()(deployment);
  isExactly<number | undefined>()(deployment.spec.replicas);
  isExactly<string>()(deployment.spec.template.spec.containers[0]!.name);
  // @ts-expect-error misspelt
  deployment.spec.replica;
  // @ts-expect-error may be missing
  deployment.status.conditions.length;

  const patch = { metadata: { ownerReferences: [controllerRef(deployment)] }, spec: deployment.spec };
  await client.resource(DEPLOYMENTS).patch('default', 'web', 'merge', patch);
  await client.resource(DEPLOYMENTS).patch('default', 'web', 'json', [{ op: 'add', path: '/spec', value: patch.spec }]);
  await client.resource(PODS).post('default', 'web', 'eviction', { metadata: deployment.metadata });

  const pods = informers.of(PODS);
  pods.addIndex('node', (pod) => [pod.spec.nodeName ?? '']);
  // @ts-expect-error misspelt
  pods.onChange({ add: (pod) => pod.status.phaze });
  isExactly<string | undefined>()(pods.byIndex('node', 'a')[0]!.status.phase);
  new ListWatchInformer({ ...options, client: client.resource(PODS) }).onChange({ add: (pod) => pod.spec.nodeName });
  isExactly<Deployment[]>()((await new HttpApiClient({ server: '' }).resource(DEPLOYMENTS).list('')).items);
  for (const gvr of [PODS, SERVICES]) informers.of(gvr).list().map(keyOf);
}

/** Programs written before objects had types: KubeObject, with any field, everywhere. */
export async function loose(): Promise<void> {
  const widgets: Gvr = { group: 'example.com', version: 'v1', plural: 'widgets' };
  const widget = await client.resource(widgets).get('default', 'one');
  isExactly<KubeObject>()(widget);
  widget.spec.size.width = widget.colour;
  const { items } = await client.resource({ group: 'example.com', version: 'v1', plural: 'widgets' }).list('');
  isExactly<KubeObject[]>()(items);

  const pods: Informer = informers.of(PODS);
  const handler: InformerHandler = { add: (pod) => console.log(keyOf(pod), pod.status.conditions[0].type) };
  pods.onChange(handler);
  informers.of(PODS).onChange(handler);
  const count = (informer: Informer, of: (object: KubeObject) => boolean) => informer.list().filter(of).length;
  count(informers.of(SERVICES), (service) => service.spec.ports.length > 1);
  const pod: KubeObject = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'a' }, spec: { containers: [] } };
  await client.resource(PODS).create('default', pod);
}

/** Clients and informers of a program's own, written for KubeObject. */
export class OwnClient implements ApiClient {
  resource(gvr: Gvr): ResourceClient {
    return client.resource(gvr);
  }
  async raw(): Promise<{ status: number; body: unknown }> {
    return { status: 200, body: {} };
  }
  close(): void {}
}
export const ownInformers = (one: Informer): Informers => ({ of: (_gvr) => one, allSynced: async () => {}, stop() {} });

/** An informer of the official JavaScript client: prints what happens to the ConfigMap that this program makes after its start. */
import { once } from 'node:events';
import { CoreV1Api, KubeConfig, makeInformer } from '@kubernetes/client-node';

const config = new KubeConfig();
config.loadFromDefault();
const core = config.makeApiClient(CoreV1Api);
const namespace = 'default';
const path = `/api/v1/namespaces/${namespace}/configmaps`;
const informer = makeInformer(config, path, () => core.listNamespacedConfigMap({ namespace }));
const told = new EventTarget();
for (const verb of ['add', 'update', 'delete']) {
  informer.on(verb, (map) => {
    if (map.metadata.name !== 'late') return;
    console.log(`${verb} ${map.data.n}`);
    told.dispatchEvent(new Event(verb));
  });
}
await informer.start();
const next = (verb) => once(told, verb, { signal: AbortSignal.timeout(30_000) });
let seen = next('add');
const body = { metadata: { name: 'late' }, data: { n: '1' } };
await core.createNamespacedConfigMap({ namespace, body });
await seen;
seen = next('update');
await core.replaceNamespacedConfigMap({ name: 'late', namespace, body: { ...body, data: { n: '2' } } });
await seen;
seen = next('delete');
await core.deleteNamespacedConfigMap({ name: 'late', namespace });
await seen;
await informer.stop();
process.exit();

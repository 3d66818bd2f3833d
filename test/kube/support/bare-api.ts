/** The built-in resources over a real store, without HTTP and controllers. */
import type { KubeObject } from '../../../src/kube/api/object.js';
import { builtinKinds } from '../../../src/kube/apiserver/kinds/index.js';
import type { Admission } from '../../../src/kube/apiserver/rest/admission.js';
import { liveReader } from '../../../src/kube/apiserver/rest/live-reader.js';
import { openResources } from '../../../src/kube/apiserver/rest/open-resources.js';
import { serverContext } from '../../../src/kube/apiserver/rest/server-user.js';
import { startStore, TestRegistry } from './store.js';

export const CONTEXT = serverContext('test');
export type BareApi = Awaited<ReturnType<typeof startBareApi>>;

export async function startBareApi(admission: Admission = { admit: async () => {}, validate: async () => {} }) {
  const backend = await startStore('keel');
  const opened = new TestRegistry(backend.endpoint);
  const { registry } = opened;
  const kinds = builtinKinds();
  const resources = openResources({ registry, kinds, admission });
  const of = (name: string) => resources.of(kinds.all().find(({ kind }) => kind === name)!);
  return {
    ...{ registry, kinds, resources, of, live: liveReader(kinds, resources) },
    create: (object: KubeObject) => of(object.kind).create(CONTEXT, object.metadata.namespace ?? '', object),
    async stop() {
      await opened.stop();
      await backend.stop();
    },
  };
}

import { join } from 'node:path';
import { fromKubeconfig, HttpApiClient, NODES, orNull, SERVICE_ACCOUNTS } from '../kube/kit/index.js';
import type { Flags } from './keeper-api.js';
import { KeptProcess } from './kept-process.js';

/**
 * Starts `keel kube`, and waits for what follows its ready line: the nodes and the default service account.
 * @returns path of the kubeconfig
 */
export async function startKeptKube(dir: string, flags: Flags): Promise<string> {
  const kubeconfig = join(dir, 'kubeconfig');
  const kube = new KeptProcess('keel kube', 'kube', { ...flags, 'data-dir': dir, 'secure-port': 0, kubeconfig });
  kube.start();
  await kube.ready(() => kube.serves);
  const client = new HttpApiClient(fromKubeconfig(kubeconfig));
  await kube.ready(async () => {
    const { items } = await client.resource(NODES).list('');
    const ready = items.filter(({ status }) =>
      status.conditions?.some((c) => c.type === 'Ready' && c.status === 'True'),
    );
    if (ready.length < Number(flags.nodes)) return false;
    return (
      'controllers' in flags || (await orNull(client.resource(SERVICE_ACCOUNTS).get('default', 'default'))) !== null
    );
  });
  client.close();
  return kubeconfig;
}

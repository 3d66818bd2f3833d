import { join } from 'node:path';
import type { MemberProcess } from '../cluster/member-process.js';
import { fromKubeconfig, HttpApiClient, NODES, orNull, SERVICE_ACCOUNTS } from '../kube/kit/index.js';
import type { Flags } from './keeper-api.js';
import { untilReady } from './kept-process.js';

/**
 * Starts `keel kube`, and waits for what follows its ready line: the nodes and the default service account.
 * @returns path of the kubeconfig
 */
export async function startKeptKube(kube: MemberProcess, dir: string, flags: Flags): Promise<string> {
  const kubeconfig = join(dir, 'kubeconfig');
  const all = { ...flags, 'data-dir': dir, 'secure-port': 0, kubeconfig };
  kube.start(Object.entries(all).map(([flag, value]) => `--${flag}=${value}`));
  await untilReady(kube, () => kube.state === 'up');
  const client = new HttpApiClient(fromKubeconfig(kubeconfig));
  await untilReady(kube, async () => {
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

import type { KubeObject } from '../../../../src/kube/api/object.js';
import type { Gvr } from '../../../../src/kube/kit/index.js';
import {
  CONFIG_MAPS,
  DEPLOYMENTS,
  ENDPOINT_SLICES,
  ENDPOINTS,
  JOBS,
  NODES,
  PODS,
  REPLICA_SETS,
  SERVICES,
  STATEFUL_SETS,
} from '../../../../src/kube/kit/index.js';
import type { SteadyClient } from './steady-client.js';

const KINDS = {
  nodes: NODES,
  pods: PODS,
  services: SERVICES,
  endpoints: ENDPOINTS,
  slices: ENDPOINT_SLICES,
  deployments: DEPLOYMENTS,
  replicaSets: REPLICA_SETS,
  statefulSets: STATEFUL_SETS,
  jobs: JOBS,
  configMaps: CONFIG_MAPS,
  addresses: { group: 'networking.k8s.io', version: 'v1', plural: 'ipaddresses' },
} satisfies Record<string, Gvr>;

/** Objects that a server lists, by kind. */
export type State = Readonly<Record<keyof typeof KINDS, readonly KubeObject[]>>;

export async function readState(client: SteadyClient): Promise<State> {
  const entries = Object.entries(KINDS).map(async ([name, gvr]) => {
    const { items } = await client.read(gvr, (all) => all.list(''));
    return [name, items] as const;
  });
  return Object.fromEntries(await Promise.all(entries)) as unknown as State;
}

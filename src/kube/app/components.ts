/** Parts of the server's process that use it over HTTPS like any client: controllers, DNS, ingress and nodes. */

import { X509Certificate } from 'node:crypto';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import type { KeyAndCertificate } from '../../base/pki/certificate.js';
import { given } from '../../base/util/objects/given.js';
import { isLoopback, parseIpv4Range } from '../apiserver/kinds/index.js';
import type { JoinSettings } from '../controllers/joining/kubeadm-objects.js';
import type { ApiClientOptions } from '../kit/index.js';
import { PodNetwork, processName } from '../node/index.js';
import { REAL_CLOCK, sleep } from '../util/clock.js';
import { claimRange } from './address-ranges.js';
import { dnsIp } from './addresses.js';
import { startControllerThread } from './controller-thread.js';
import { ownControllers, startControllers } from './controllers.js';
import type { RunningNames } from './names.js';
import { startNames } from './names.js';
import type { LocalAgents } from './nodes.js';
import { startLocalNodes } from './nodes.js';
import type { KubeOptions, RunningKube } from './options.js';

export interface ComponentOptions {
  readonly options: KubeOptions;
  /** Connection to the server as an administrator of this machine. */
  readonly client: ApiClientOptions;
  /** Serves the other end of a connection, likewise. */
  readonly serve: (connection: Duplex) => void;
  /** `host:port` as other servers reach it. */
  readonly advertised: string;
  /** `host:port` as machines that join reach it. */
  readonly endpoint: string;
  /** Names and addresses in the server's certificate. */
  readonly serverHosts: readonly string[];
  readonly serviceCidr: string;
  readonly clusterCidr: string;
  /** False if another process of this machine has pods in that range. */
  readonly ownsCidr: boolean;
  readonly ca: KeyAndCertificate;
  /** Receives the kubelets, through which the server reaches the nodes. */
  readonly agents: LocalAgents;
}

export type RunningComponents = Pick<RunningKube, 'dns' | 'ingress' | 'stop'>;

/** Longest wait of a start for its Nodes, which a webhook may hold up. */
const REGISTER_MS = 10_000;

/** @throws KubeConfigError if a port is not available; nothing is left running then */
export async function startComponents(beside: ComponentOptions): Promise<RunningComponents> {
  const names = await namesOf(beside);
  const controllers = controllersOf(beside);
  const nodes = await nodesOf(beside, names, controllers !== undefined);
  // Tests list the nodes as soon as the server is healthy.
  const waiting = new AbortController();
  await Promise.race([nodes?.registered, sleep(REAL_CLOCK, REGISTER_MS, waiting.signal)]);
  waiting.abort();
  return {
    ...given({ dns: names?.dns }),
    ingress: names?.ingress ?? [],
    async stop() {
      await nodes?.stop();
      await names?.stop();
      await controllers?.stop();
    },
  };
}

/** @returns undefined if no controllers are wanted */
function controllersOf(beside: ComponentOptions) {
  const { options, client, serve, clusterCidr, ca, serverHosts } = beside;
  const { controllers: selection = [], controllerProgram: program, nodeGraceMs, leaderElection, log } = options;
  const { approvesServing, signingMs } = options;
  const settings = {
    clusterCidr,
    nodeGraceMs,
    ca,
    approvesServing,
    signingMs,
    serverHosts,
    join: joinSettings(beside),
    besideKubernetes: options.kubernetesBin !== undefined,
  };
  const own = ownControllers(selection, settings);
  if (own.controllers.length === 0) return undefined;
  if (program === undefined) return startControllers({ client, ...own, log, ...leaderElection });
  const job = { server: client.server, selection, settings, leaderElection };
  return startControllerThread({ program, job, serve, log });
}

function joinSettings({ options, endpoint, serviceCidr, clusterCidr, ca }: ComponentOptions): JoinSettings {
  const { serverCert, kubeletCa, approvesServing = false } = options;
  const requestsServing = approvesServing || kubeletCa !== undefined;
  // Kubelets trust these for clients too, so the authorities in the chain of a given certificate are left out.
  const own = serverCert === undefined ? '' : new X509Certificate(serverCert).toString();
  return { endpoint, ca: ca.cert + own, serviceCidr, clusterCidr, dnsIp: dnsIp(serviceCidr), requestsServing };
}

/** Starts DNS and ingress, if Services have addresses of this machine. */
async function namesOf({ options, client, serviceCidr, ca }: ComponentOptions): Promise<RunningNames | undefined> {
  const range = parseIpv4Range(serviceCidr);
  if (range === undefined || !isLoopback(range)) return undefined;
  return startNames({
    client,
    log: options.log,
    dnsIp: dnsIp(serviceCidr),
    ingressHttpPorts: options.ingressHttpPorts ?? [],
    ingressHttpsPorts: options.ingressHttpsPorts ?? [],
    ca,
  });
}

/** @returns undefined if pods share the machine's network */
async function podNetworkOf({ options, ownsCidr, clusterCidr }: ComponentOptions): Promise<PodNetwork | undefined> {
  const { node, podNetwork, dataDir, log } = options;
  const ownRange = node === 'process' && ownsCidr ? clusterCidr : undefined;
  const isWanted = ownRange !== undefined && podNetwork !== undefined && podNetwork !== 'machine';
  const file = join(dataDir, 'network.json');
  const left = PodNetwork.rangeOf(file);
  if (isWanted || left !== undefined) options.beforeMachineChanges?.();
  // A process that was killed has left its network, which is continued or removed.
  if (left !== undefined && !(isWanted && left === ownRange)) {
    const claim = left === ownRange ? undefined : await claimRange(left);
    if (claim !== null) await PodNetwork.remove(file, left);
    claim?.close();
  }
  if (!isWanted) return undefined;
  try {
    return await PodNetwork.open({ range: clusterCidr, file, isForced: podNetwork === 'own', log });
  } catch (err) {
    log.warn('pods share the network of this machine', {
      reason: (err as Error).message,
      see: 'docs/kubernetes/process-node.md',
    });
    return undefined;
  }
}

/** @returns undefined for a bare API server, which does not simulate labelled Nodes either */
async function nodesOf(beside: ComponentOptions, names: RunningNames | undefined, hasControllers: boolean) {
  const { options, client, advertised, agents } = beside;
  const { nodes: count = 0, node, nodeName, images, unsafeSysctls, log, dataDir } = options;
  const network = await podNetworkOf(beside);
  if (count === 0 && node === undefined && !hasControllers) return undefined;
  const signs = {
    server: `https://${advertised}`,
    process: processName(advertised),
    ...given({ leaseMs: options.nodeStatusMs }),
  };
  const { dns, resolvConf } = names ?? {};
  const machine = { dataDir, ...signs, ...given({ dns, resolvConf, name: nodeName, images, network }) };
  const sim = { ...signs, ...given({ prefix: nodeName?.split(',')[0], images, unsafeSysctls }) };
  try {
    return startLocalNodes({ client, log, count, agents, sim, ...(node && { machine }) });
  } catch (err) {
    await network?.close();
    throw err;
  }
}

/** This machine as a node: its pods are processes here. */
import { createServer } from 'node:net';
import { availableParallelism, hostname, release, totalmem, type } from 'node:os';
import { join, resolve } from 'node:path';
import { given } from '../../../base/util/objects/given.js';
import { trimEnd } from '../../../base/util/text/trim-end.js';
import type { Pod } from '../../api/api-types.js';
import type { ControllerContext } from '../../kit/index.js';
import type { NodeOptions } from '../kubelet/kubelet.js';
import { Kubelet } from '../kubelet/kubelet.js';
import type { NodeFacts } from '../kubelet/node-object.js';
import { findNamespaces } from '../process/machine.js';
import type { PodNetwork } from '../process/network/pod-network.js';
import { ProcessRuntime } from '../process/process-runtime.js';
import { canLimit } from '../process/user.js';
import { offerFolders } from '../process/volumes/claimed-folders.js';
import { machineId, tieVolumes } from '../process/volumes/machine-volumes.js';
import { Images } from '../runtime/images.js';
import { PodIps } from '../runtime/pod-ips.js';

export interface ProcessNodeOptions extends NodeOptions {
  /** Default: the machine's. */
  readonly name?: string;
  /** Default 127.0.0.1. */
  readonly address?: string;
  /** Folders of pods lie in `nodes/<name>/pods` of it, those of claims in `volumes`. */
  readonly dataDir: string;
  /** File that maps images to programs; see Images. */
  readonly images?: string;
  readonly kubeletVersion: string;
  /** See ContainerOptions. */
  readonly resolvConf?: (pod: Pod) => string;
  readonly dns?: string;
  /** Absent: pods share the machine's. */
  readonly network?: PodNetwork;
  /** False: containers see the machine as it is. Default: their own view if possible. */
  readonly namespaces?: boolean;
  /** See NodeFacts. */
  readonly server?: string;
}

export interface ProcessNode {
  readonly kubelet: Kubelet;
  /** Also stops the containers. Their statuses stay as they are. */
  stop(): Promise<void>;
}

const ADDRESS = '127.0.0.1';
const NAME_MAX = 63;

export function startProcessNode(context: ControllerContext, options: ProcessNodeOptions): ProcessNode {
  const facts = {
    ...machineFacts(options.name ?? nodeName(hostname()), options.kubeletVersion),
    ...given({ address: options.address, server: options.server }),
    machine: machineId(options.dataDir),
  };
  const namespaces = options.namespaces === false ? null : findNamespaces();
  if (namespaces === null && options.namespaces !== false) {
    context.log.warn('namespaces are not available: mounts of containers lie in folders', {
      see: 'docs/kubernetes/process-node.md',
    });
  }
  const claimedDir = join(resolve(options.dataDir), 'volumes');
  const runtime = new ProcessRuntime({
    context,
    claimedDir,
    dir: join(resolve(options.dataDir), 'nodes', facts.name, 'pods'),
    network: (namespaces?.shared && options.network) || null,
    images: new Images(options.images),
    namespaces,
    canLimit: namespaces !== null && canLimit(),
    hostIp: facts.address,
    resolvConf: options.resolvConf ?? (() => ''),
    ...(options.dns === undefined ? {} : { dns: options.dns }),
  });
  const kubelet = new Kubelet({ ...options, context, facts, runtime });
  kubelet.start();
  const endOffer = offerFolders(context, claimedDir);
  const ties = tieVolumes(context, facts.machine, claimedDir);
  return {
    kubelet,
    async stop() {
      endOffer();
      await Promise.all([kubelet.stop(), ties.stop()]);
      await runtime.close(kubelet.isOurs);
    },
  };
}

function machineFacts(name: string, kubeletVersion: string): NodeFacts {
  return {
    name,
    cpu: String(availableParallelism()),
    memory: `${Math.floor(totalmem() / 1024)}Ki`,
    address: ADDRESS,
    kubeletVersion,
    runtimeVersion: 'process://1',
    kernelVersion: release(),
    osImage: type(),
  };
}

/** Converts a machine's name to a valid name for a Node. */
export function nodeName(machine: string): string {
  const name = machine.toLowerCase().replace(/[^a-z0-9.-]/g, '-');
  const parts = name.split('.').map((part) => trimEnd(part.slice(0, NAME_MAX).replace(/^-+/, ''), '-'));
  return parts.filter(Boolean).join('.') || 'machine';
}

/** @param cidr of pods' addresses @throws Error with the way out if this machine has none of them */
export async function checkAddresses(cidr: string): Promise<void> {
  if (process.platform === 'win32') throw new Error('pods cannot be processes on Windows; use --nodes, or WSL');
  // Linux has all of them. A pod that survived this node's last process may hold the first.
  if (process.platform === 'linux' && cidr.startsWith('127.')) return;
  const address = new PodIps(cidr).take('');
  const server = createServer();
  try {
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject);
      server.listen(0, address, resolve);
    });
  } catch (err) {
    if ((err as NodeJS.ErrnoException).code !== 'EADDRNOTAVAIL') throw err;
    const base = address.replace(/\.\d+$/, '');
    const how =
      process.platform === 'darwin'
        ? `; give it some: for i in $(seq 2 50); do sudo ifconfig lo0 alias ${base}.$i up; done`
        : '; leave --cluster-cidr out to use 127.244.0.0/16';
    throw new Error(`this machine does not have the addresses that pods are to get, as ${address}${how}`);
  } finally {
    server.close();
  }
}

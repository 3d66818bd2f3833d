/**
 * Address ranges of pods and Services. With a process node they lie in 127.0.0.0/8, which is all this machine's own.
 * Several clusters may run on it, so a new one takes the first pair of ranges that no running cluster uses.
 */
import type { Server } from 'node:net';
import { createServer } from 'node:net';
import type { Logger } from '../../base/util/interfaces/log.js';
import type { KeelClient } from '../../client/index.js';
import { numberToIpv4, parseIpv4Range } from '../apiserver/kinds/index.js';
import type { EncryptionOf } from '../apiserver/registry/index.js';
import { DEFAULT_PREFIX, decodeStored } from '../apiserver/registry/index.js';
import type { KubeOptions } from './options.js';
import { KubeConfigError } from './options.js';

export interface AddressRanges {
  readonly serviceCidr: string;
  readonly clusterCidr: string;
  /** False if another process of this machine has pods there. */
  readonly ownsCidr: boolean;
  /** Frees the ranges for other clusters on this machine. */
  release(): void;
}

export interface RangeChoice {
  /** As given by flags. */
  readonly serviceCidr?: string | undefined;
  readonly clusterCidr?: string | undefined;
  /** Cluster IP of the Service `kubernetes`, if there is one. It tells with which range the cluster was created. */
  readonly kubernetesIp: string | undefined;
  readonly log: Logger;
}

const USUAL = { serviceCidr: '10.96.0.0/12', clusterCidr: '10.244.0.0/16' };
const PAIRS = 8;
/** Listening on this port at the first address of the pods' range claims the range. No data is exchanged. */
const CLAIM_PORT = 10_260;

/** @throws KubeConfigError, see localRanges */
export async function addressRanges(
  client: KeelClient,
  options: KubeOptions,
  encryptionOf?: EncryptionOf,
): Promise<AddressRanges> {
  if (options.node !== 'process') return usualRanges(options);
  const key = `${options.prefix ?? DEFAULT_PREFIX}/services/specs/default/kubernetes`;
  const [kv] = (await client.get(key)).kvs;
  const service = kv && decodeStored(encryptionOf?.('', 'services').decrypt(kv.value, key) ?? kv.value, kv.modRevision);
  return localRanges({ ...options, kubernetesIp: service?.spec?.clusterIP });
}

/** `127.96.0.0/12` and `127.244.0.0/16`, `127.112.0.0/12` and `127.243.0.0/16`, ... */
function pair(i: number): { serviceCidr: string; clusterCidr: string } {
  return { serviceCidr: `127.${96 + 16 * i}.0.0/12`, clusterCidr: `127.${244 - i}.0.0/16` };
}

/** Ranges of a cluster whose pods are simulated, or run elsewhere. */
export function usualRanges({ serviceCidr, clusterCidr }: Partial<RangeChoice>): AddressRanges {
  return {
    serviceCidr: serviceCidr ?? USUAL.serviceCidr,
    clusterCidr: clusterCidr ?? USUAL.clusterCidr,
    ownsCidr: true,
    release: () => {},
  };
}

/** @throws KubeConfigError where the cluster's Services have addresses that are not this machine's */
export async function localRanges(choice: RangeChoice): Promise<AddressRanges> {
  const { serviceCidr, clusterCidr, kubernetesIp, log } = choice;
  const pairs = Array.from({ length: PAIRS }, (_, i) => pair(i));
  const known = pairs.find((one) => kubernetesIp === firstAddress(one.serviceCidr));
  if (kubernetesIp !== undefined && !kubernetesIp.startsWith('127.')) {
    throw new KubeConfigError(
      `--node=process: the Services of this cluster have addresses as ${kubernetesIp}, which are not this machine's; ` +
        'begin a new cluster with another --data-dir (or --etcd-prefix)',
    );
  }
  if (serviceCidr !== undefined || clusterCidr !== undefined || kubernetesIp !== undefined) {
    const base = known ?? pair(0);
    const ranges = { serviceCidr: serviceCidr ?? base.serviceCidr, clusterCidr: clusterCidr ?? base.clusterCidr };
    const claim = await claimRange(ranges.clusterCidr);
    // The other process may be another server of the same cluster.
    if (claim === null) log.warn('another process of this machine has these addresses of pods', ranges);
    return { ...ranges, ownsCidr: claim !== null, release: () => void claim?.close() };
  }
  for (const ranges of pairs) {
    const claim = await claimRange(ranges.clusterCidr);
    if (claim !== null) return { ...ranges, ownsCidr: true, release: () => void claim.close() };
  }
  throw new KubeConfigError(
    `--node=process: ${PAIRS} clusters with process nodes run on this machine; choose --cluster-cidr and ` +
      '--service-cluster-ip-range in 127.0.0.0/8 for one more',
  );
}

/** @returns null if another process has the range. checkAddresses reports a machine without the address */
export async function claimRange(cidr: string): Promise<Server | null> {
  const server = createServer((socket) => socket.destroy());
  server.unref();
  return new Promise((resolve) => {
    server.once('error', (err: NodeJS.ErrnoException) => resolve(err.code === 'EADDRINUSE' ? null : server));
    server.listen(CLAIM_PORT, firstAddress(cidr), () => resolve(server));
  });
}

function firstAddress(cidr: string): string {
  const range = parseIpv4Range(cidr);
  if (range === undefined) throw new KubeConfigError(`${JSON.stringify(cidr)} is no range of IPv4 addresses`);
  return numberToIpv4(range.first);
}

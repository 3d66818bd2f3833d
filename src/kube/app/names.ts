/** DNS server and ingress controller of a cluster whose Services are reachable on this machine. */

import type { KeyAndCertificate } from '../../base/pki/certificate.js';
import { makeCertificate } from '../../base/pki/certificate.js';
import type { KubeObject } from '../api/object.js';
import type { ApiClientOptions, Logger } from '../kit/index.js';
import { controllerContext, HttpApiClient } from '../kit/index.js';
import type { RunningDns } from '../node/network/dns/index.js';
import { machineResolvConf, podResolvConf, resolvConfText, startClusterDns } from '../node/network/dns/index.js';
import type { RunningIngress } from '../node/network/ingress/index.js';
import { startIngress } from '../node/network/ingress/index.js';
import { KubeConfigError } from './options.js';

export interface NamesOptions {
  readonly client: ApiClientOptions;
  readonly log: Logger;
  /** Tenth address of the Services' range. */
  readonly dnsIp: string;
  readonly ingressHttpPorts: readonly number[];
  readonly ingressHttpsPorts: readonly number[];
  /** Signs certificates for hosts that have none, so that clients that trust the API server trust them, too. */
  readonly ca: KeyAndCertificate;
}

export interface RunningNames {
  /** `127.96.0.10:53` */
  readonly dns: string;
  /** `http://127.0.0.1:80` */
  readonly ingress: readonly string[];
  /** Content of a pod's /etc/resolv.conf. */
  readonly resolvConf: (pod: KubeObject) => string;
  stop(): Promise<void>;
}

const DAY_MS = 24 * 3_600_000;
const CERTIFICATE_DAYS = 365;

/** @throws KubeConfigError if a port is not available */
export async function startNames(options: NamesOptions): Promise<RunningNames> {
  const { log, dnsIp, ingressHttpPorts: httpPorts, ingressHttpsPorts: httpsPorts, ca: issuer } = options;
  const client = new HttpApiClient({ userAgent: 'keel-names', ...options.client });
  const context = controllerContext({ client, log });
  let dns: RunningDns | undefined;
  let ingress: RunningIngress | undefined;
  const stop = async (): Promise<void> => {
    await Promise.all([dns?.stop(), ingress?.stop()]);
    context.informers.stop();
    client.close();
  };
  const certificateOf = (host: string): KeyAndCertificate => {
    const hosts = host === 'localhost' ? [host, '127.0.0.1', '::1'] : [host];
    const now = Date.now();
    const validity = { notBefore: now - DAY_MS, notAfter: now + CERTIFICATE_DAYS * DAY_MS };
    return makeCertificate({ commonName: 'keel-ingress', hosts, issuer, usages: ['server'], ...validity });
  };
  try {
    const machine = machineResolvConf();
    dns = await startClusterDns(context, { clusterIP: dnsIp, machine });
    if (httpPorts.length + httpsPorts.length > 0) {
      ingress = await startIngress(context, { httpPorts, httpsPorts, makeCertificate: certificateOf }).catch((err) => {
        throw new KubeConfigError(`no port for ingress: ${(err as Error).message}`);
      });
    }
    const { address, port } = dns.listening;
    return {
      dns: `${address}:${port}`,
      ingress: ingress?.urls ?? [],
      // The file has no syntax for ports. If the server has another one than 53, pods keep the machine's resolvers.
      resolvConf: ({ spec, metadata }) =>
        resolvConfText(port === 53 ? podResolvConf(spec, metadata.namespace ?? '', address, machine) : machine),
      stop,
    };
  } catch (err) {
    await stop();
    throw err;
  }
}

/** Public interface: the ingress controller. */

import type { KeyAndCertificate } from '../../../../base/pki/certificate.js';
import type { ControllerContext } from '../../../kit/index.js';
import { ensureIngressClass } from './ingress-class.js';
import type { Incoming } from './ingress-proxy.js';
import { IngressProxy } from './ingress-proxy.js';
import { IngressRules } from './ingress-rules.js';
import { IngressServer } from './ingress-server.js';
import { startReports } from './reports.js';

const ADDRESS = '127.0.0.1';

export interface IngressOptions {
  /** Ports to try in turn; 0 picks one. Empty: no listener for this protocol. */
  readonly httpPorts: readonly number[];
  readonly httpsPorts: readonly number[];
  /** Generates the certificate of a host without a Secret. */
  readonly makeCertificate: (host: string) => KeyAndCertificate;
}

export interface RunningIngress {
  /** URLs of the listeners, at most two: `http://127.0.0.1:80`, `https://127.0.0.1:443`. */
  readonly urls: readonly string[];
  stop(): Promise<void>;
}

/** @throws the system's error if no port is available */
export async function startIngress(context: ControllerContext, options: IngressOptions): Promise<RunningIngress> {
  const { httpPorts, httpsPorts, makeCertificate } = options;
  const rules = new IngressRules(context, makeCertificate);
  const proxy = new IngressProxy((request) => rules.find(request));
  const failed = (err: unknown): void =>
    context.log.warn('ingress connection reset after an exception', { error: (err as Error).stack });
  const handle = (incoming: Incoming): void =>
    void proxy.handle(incoming).catch((err: unknown) => {
      incoming.request.socket.destroy();
      failed(err);
    });
  const plain = new IngressServer(handle, failed);
  const secure = new IngressServer(handle, failed, {
    fallback: makeCertificate('localhost'),
    contextFor: (host) => rules.contextFor(host),
  });
  let reports: { stop(): Promise<void> } | undefined;
  const stop = async (): Promise<void> => {
    await reports?.stop();
    rules.stop();
    await Promise.all([plain.stop(), secure.stop()]);
    proxy.close();
  };
  try {
    // Sync before listening: Ingresses that are not known yet would be answered with 404.
    await rules.whenSynced();
    const listening: { readonly scheme: string; readonly port: number }[] = [];
    if (httpPorts.length > 0) listening.push({ scheme: 'http', port: await plain.listen(ADDRESS, httpPorts) });
    if (httpsPorts.length > 0) listening.push({ scheme: 'https', port: await secure.listen(ADDRESS, httpsPorts) });
    await ensureIngressClass(context.client);
    reports = startReports(context, rules, {
      ip: ADDRESS,
      ports: listening.map(({ port }) => ({ port, protocol: 'TCP' })),
    });
    return { urls: listening.map(({ scheme, port }) => `${scheme}://${ADDRESS}:${port}`), stop };
  } catch (err) {
    await stop();
    throw err;
  }
}

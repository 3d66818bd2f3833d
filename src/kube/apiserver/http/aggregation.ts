/** Forwards requests for groups and versions that another server serves (API aggregation). */
import type { OutgoingHttpHeaders } from 'node:http';
import { ApiError, serviceUnavailable } from '../../api/api-error.js';
import type { UserInfo } from '../../api/request.js';
import type { ApiServices, RemoteService } from '../crd/index.js';
import type { Exchange } from './exchange.js';
import type { ProxyTarget } from './proxy/reverse-proxy.js';
import { proxyRequest } from './proxy/reverse-proxy.js';
import type { ServiceAddresses } from './proxy/service-address.js';

export interface AggregationOptions {
  readonly services: Pick<ApiServices, 'remote'>;
  readonly addresses: ServiceAddresses;
  /** Client certificate for aggregated servers, PEM. They trust our X-Remote headers because of it. */
  readonly proxyCert: string;
  readonly proxyKey: string;
}

export class Aggregation {
  readonly #options: AggregationOptions;

  constructor(options: AggregationOptions) {
    this.#options = options;
  }

  /**
   * @returns false if this server handles the request
   * @throws ApiError 503
   */
  async serve(exchange: Exchange): Promise<boolean> {
    const match = /^(?:\/openapi\/v3)?\/apis\/([^/]+)\/([^/]+)(\/|$)/.exec(exchange.info.path);
    if (match === null) return false;
    const remote = this.#options.services.remote(match[1] as string, match[2] as string);
    if (remote === undefined) return false;
    if (!remote.available) throw serviceUnavailable('service unavailable');
    let target: ProxyTarget;
    try {
      target = await remoteTarget(this.#options, remote, exchange.request.url ?? '/');
    } catch (err) {
      if (err instanceof ApiError) throw serviceUnavailable('service unavailable');
      throw err;
    }
    await proxyRequest(exchange, { ...target, headers: remoteHeaders(exchange.user) });
    return true;
  }
}

/** @throws ApiError 404, 503 if the service has no usable address */
export async function remoteTarget(
  { addresses, proxyCert, proxyKey }: AggregationOptions,
  { service, insecureSkipTLSVerify, ca }: RemoteService,
  path: string,
): Promise<ProxyTarget> {
  const address = await addresses.any(service.namespace, service.name, String(service.port));
  return {
    ...address,
    secure: true,
    path,
    tls: {
      servername: `${service.name}.${service.namespace}.svc`,
      rejectUnauthorized: !insecureSkipTLSVerify,
      cert: proxyCert,
      key: proxyKey,
      ...(ca === undefined ? {} : { ca: ca.toString() }),
    },
  };
}

/** Headers with which an authenticating proxy names the user. */
export function remoteHeaders({ username, uid, groups, extra }: UserInfo): OutgoingHttpHeaders {
  const headers: OutgoingHttpHeaders = {};
  headers['x-remote-user'] = username;
  if (uid !== '') headers['x-remote-uid'] = uid;
  headers['x-remote-group'] = [...groups];
  for (const [key, values] of Object.entries(extra)) {
    headers[`x-remote-extra-${encodeURIComponent(key.toLowerCase())}`] = [...values];
  }
  return headers;
}

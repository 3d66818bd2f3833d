/** Sends a GET as the kubelet does for probes and hooks. Source: core/v1 HTTPGetAction. */
import type { IncomingMessage } from 'node:http';
import { request as plainRequest } from 'node:http';
import { request as tlsRequest } from 'node:https';
import type { HTTPGetAction } from '../../api/api-types.js';
import { KUBERNETES_VERSION } from '../../apiserver/http/index.js';
import { portOf } from '../spec/ports.js';
import type { ContainerAccess } from './container-access.js';
import { dialError } from './network/dial.js';

const BODY_BYTES_MAX = 10 * 1024;
const REDIRECTS_MAX = 10;
const { major, minor } = KUBERNETES_VERSION;

interface Answer {
  readonly status: number;
  readonly location: string | undefined;
}

function urlOf({ scheme = 'HTTP', host, port, path = '/' }: HTTPGetAction, access: ContainerAccess): URL {
  const authority = `${String(scheme).toLowerCase()}://${host || access.host}:${portOf(port, access.ports)}`;
  return new URL(path.startsWith('/') ? path : `/${path}`, authority);
}

/**
 * Follows redirects as long as they stay on the host. Certificates are not verified.
 * @param action with path, port, host, scheme, httpHeaders
 * @returns the status
 * @throws Error `Get "http://...": dial tcp ...: connect: connection refused`
 */
export async function httpGet(action: HTTPGetAction, access: ContainerAccess, timeoutMs: number): Promise<number> {
  const first = urlOf(action, access);
  const headers = headersOf(action.httpHeaders ?? []);
  const signal = AbortSignal.timeout(timeoutMs);
  let url = first;
  for (let hops = 0; ; hops++) {
    const { status, location } = await once(url, headers, signal);
    if (location === undefined || status < 300 || status > 399 || status === 304) return status;
    const next = new URL(location, url);
    // A redirect to another host is the answer, and not followed.
    if (next.hostname !== first.hostname) return status;
    if (hops + 1 >= REDIRECTS_MAX) throw new Error(`Get ${JSON.stringify(next.href)}: stopped after 10 redirects`);
    url = next;
  }
}

function headersOf(given: readonly { name: string; value?: string }[]): Record<string, string | string[]> {
  const headers: Record<string, string | string[]> = {
    'user-agent': `kube-probe/${major}.${minor}`,
    accept: '*/*',
    connection: 'close',
  };
  const own = new Map<string, string[]>();
  for (const { name, value = '' } of given) {
    const key = name.toLowerCase();
    own.set(key, [...(own.get(key) ?? []), value]);
  }
  // An empty value removes the default header.
  for (const [name, values] of own) {
    if (values.every((value) => value === '')) delete headers[name];
    else headers[name] = values.length === 1 ? (values[0] as string) : values;
  }
  return headers;
}

function once(url: URL, headers: Record<string, string | string[]>, signal: AbortSignal): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const failed = (err: Error): void => {
      const port = Number(url.port) || (url.protocol === 'https:' ? 443 : 80);
      const why = signal.aborted
        ? 'context deadline exceeded (Client.Timeout exceeded while awaiting headers)'
        : 'syscall' in err && (err as NodeJS.ErrnoException).syscall !== 'read'
          ? dialError(err, url.hostname, port)
          : err.message === 'socket hang up'
            ? 'EOF'
            : err.message;
      reject(new Error(`Get ${JSON.stringify(url.href)}: ${why}`));
    };
    const make = url.protocol === 'https:' ? tlsRequest : plainRequest;
    try {
      const request = make(url, { headers, agent: false, signal, rejectUnauthorized: false });
      request.once('error', failed);
      request.once('response', (response) => {
        const { statusCode: status = 0 } = response;
        readThrough(response).then(() => resolve({ status, location: response.headers.location }), failed);
      });
      // Without a listener Node drops the request silently.
      request.once('upgrade', ({ statusCode: status = 0 }, socket) => {
        socket.destroy();
        resolve({ status, location: undefined });
      });
      request.end();
    } catch (err) {
      failed(err as Error);
    }
  });
}

/** Reads the body, which may be broken or endless. */
async function readThrough(response: IncomingMessage): Promise<void> {
  let bytes = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes >= BODY_BYTES_MAX) return;
  }
}

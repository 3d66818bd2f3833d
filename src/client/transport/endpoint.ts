/** An endpoint as a grpc-js target, and whether it uses TLS; null if the endpoint does not tell. */
export interface Target {
  readonly target: string;
  readonly secure: boolean | null;
}

/** Scheme, user, host, port. A path after them is ignored, as in etcdctl. */
const URL_PARTS = /^(?:(https?):\/\/)?(?:[^@/\s]*@)?([\w.%-]+|\[[\da-f:.]+(?:%[\w.-]+)?\])(?::(\d+))?(?:[/?#].*)?$/i;
const PORT_MAX = 65_535;

/**
 * Reads `http://host:port`, `https://host:port`, `host:port` or `unix:path`, with white space around it.
 * @param tls whether a bare `host:port` uses TLS
 * @throws TypeError with the expected form
 */
export function parseEndpoint(endpoint: string, tls = false): Target {
  // A missing host means this machine, as in Go.
  const text = endpoint.trim().replace(/^(https?:\/\/)?(?=:\d+$)/i, '$1localhost');
  const unix = /^(unixs?):(?:\/\/)?(.+)$/i.exec(text);
  if (unix !== null) return { target: `unix:${unix[2]}`, secure: unix[1]!.length === 5 ? true : null };
  const [all, scheme, host, port] = URL_PARTS.exec(text) ?? [];
  const name = JSON.stringify(endpoint);
  if (all === undefined || Number(port) > PORT_MAX) {
    throw new TypeError(`${name} is no endpoint: write http://host:port, https://host:port or host:port`);
  }
  const secure = scheme === undefined ? null : scheme.toLowerCase() === 'https';
  // With TLS the port may be missing: 443, of a proxy that terminates TLS.
  if (port === undefined && !(secure ?? tls)) {
    throw new TypeError(`endpoint ${name} has no port: write ${scheme === undefined ? '' : 'http://'}${host}:2379`);
  }
  return { target: `dns:${host}${port === undefined ? '' : `:${port}`}`, secure };
}

/** Returns an endpoint as text. @throws TypeError if it is neither text nor a URL */
export function endpointText(endpoint: string | URL): string {
  if (typeof endpoint === 'string') return endpoint;
  if (!(endpoint instanceof URL))
    throw new TypeError(`an endpoint must be text or a URL, not of type ${typeof endpoint}`);
  // A URL leaves out the default port of its scheme.
  const port = endpoint.port || { 'http:': '80', 'https:': '443' }[endpoint.protocol];
  return port === undefined ? decodeURI(endpoint.href) : `${endpoint.protocol}//${endpoint.hostname}:${port}`;
}

/** Returns an endpoint without the user and password that it may have, for messages. */
export function withoutUser(endpoint: string): string {
  return endpoint.replace(/^(\s*(?:https?:\/\/)?)[^@/\s]*@/i, '$1');
}

/** @throws TypeError if none of the endpoints is valid */
export function checkEndpoints(endpoints: readonly string[], tls: boolean): void {
  let problem = new TypeError('a client needs an endpoint, such as http://127.0.0.1:2379');
  for (const endpoint of endpoints) {
    try {
      parseEndpoint(endpoint, tls);
      return;
    } catch (err) {
      problem = err as TypeError;
    }
  }
  const advice = adviceOnBrackets(endpoints.join());
  throw advice === null ? problem : new TypeError(advice);
}

/** The help of etcdctl and keelctl shows a list as `[a:2379,b:2379]`, and people copy that. @returns null for any other text */
export function adviceOnBrackets(list: string): string | null {
  const inner = /^\s*\[(.+)\]\s*$/.exec(list)?.[1]?.replace(/["']/g, '') ?? '';
  const endpoints = inner.split(/[\s,]+/).filter((endpoint) => endpoint !== '');
  if (endpoints.length === 0 || !endpoints.every(isEndpoint)) return null;
  return `endpoints take no brackets: write ${endpoints.map(withoutUser).join()}`;
}

function isEndpoint(text: string): boolean {
  try {
    parseEndpoint(text);
    return true;
  } catch {
    return false;
  }
}

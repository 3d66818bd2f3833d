import { isIP } from 'node:net';
import type { HttpRequest, HttpResponse } from './http.js';
import { httpError } from './http.js';

export interface AccessRules {
  /** --cors; `*` or an empty list allows every origin. Null, the default: the cluster's own. */
  readonly origins: readonly string[] | null;
  /** --host-whitelist; `*` or an empty list allows every name. */
  readonly hosts: readonly string[];
  /** Client URLs of all members. */
  readonly memberUrls: () => Iterable<string>;
}

/** Decides which browser pages may call a member (CORS), and under which host names it may be addressed. */
export class Access {
  readonly #origins: ReadonlySet<string>;
  readonly #anyOrigin: boolean;
  readonly #hosts: ReadonlySet<string>;
  readonly #memberUrls: () => Iterable<string>;

  constructor({ origins, hosts, memberUrls }: AccessRules) {
    this.#origins = new Set(origins);
    this.#anyOrigin = origins !== null && (origins.length === 0 || this.#origins.has('*'));
    this.#hosts = new Set(hosts.includes('*') ? [] : hosts);
    this.#memberUrls = memberUrls;
  }

  /** Returns the refusal for a wrong host name, or null if the name is allowed. Over TLS, the certificate has already proved the name. */
  refusal(request: HttpRequest): HttpResponse | null {
    if (request.secure || this.#hosts.size === 0) return null;
    const host = hostName(request.host);
    return this.#hosts.has(host) ? null : httpError(421, wrongHost(host));
  }

  /**
   * Returns the refusal for an API call from another site's page, or null if the call is allowed. CORS headers alone would only keep the
   * page from reading the response, after its request was executed. Clients other than browsers send no Origin.
   */
  foreignPage(request: HttpRequest): HttpResponse | null {
    const origin = request.header('origin');
    if (origin === undefined || this.#anyOrigin || this.#origins.has(origin) || this.#isOwn(origin, request))
      return null;
    return httpError(403, `pages of ${origin} may not use this API; --cors=${origin} lets them`);
  }

  headers(origin: string | undefined): Readonly<Record<string, string>> {
    const listed = origin !== undefined && this.#origins.has(origin);
    const allowed = this.#anyOrigin || this.#origins.size === 0 ? '*' : listed ? origin : null;
    if (allowed === null) return NONE;
    return {
      'Access-Control-Allow-Headers': 'accept, content-type, authorization',
      'Access-Control-Allow-Methods': 'POST, GET, OPTIONS, PUT, DELETE',
      'Access-Control-Allow-Origin': allowed,
    };
  }

  /** Whether a page comes from this member or from another member of the cluster. */
  #isOwn(origin: string, { secure, host }: HttpRequest): boolean {
    const place = placeOf(origin);
    if (place === null) return false;
    // Any site can point its own DNS name at this address (DNS rebinding), so over plain HTTP the name must be a known one.
    const known = secure || isAddress(hostName(host)) || this.#hosts.has(hostName(host));
    if (known && place === placeOf(`${secure ? 'https' : 'http'}://${host}`)) return true;
    for (const url of this.#memberUrls()) if (place === placeOf(url)) return true;
    return false;
  }
}

const NONE: Readonly<Record<string, string>> = {};

/** Host without the port. */
function hostName(host: string): string {
  const match = /^(?:\[([^\]]*)\]|([^:]*)):\d*$/.exec(host);
  return match === null ? host : (match[1] ?? match[2] ?? '');
}

function isAddress(name: string): boolean {
  return name === 'localhost' || isIP(name.replace(/^\[|\]$/g, '')) !== 0;
}

/** Returns a URL's scheme, host and port, with every loopback address as `localhost`. Returns null unless the URL is HTTP or HTTPS. */
function placeOf(url: string): string | null {
  if (!URL.canParse(url)) return null;
  const { protocol, hostname, port } = new URL(url);
  if (protocol !== 'http:' && protocol !== 'https:') return null;
  return `${protocol}//${/^(?:127\.\d+\.\d+\.\d+|\[::1\])$/.test(hostname) ? 'localhost' : hostname}:${port}`;
}

/** etcd's text for a wrong host name. */
function wrongHost(host: string): string {
  return `
etcd received your request, but the Host header was unrecognized.

To fix this, choose one of the following options:
- Enable TLS, then any HTTPS request will be allowed.
- Add the hostname you want to use to the whitelist in settings.
  - e.g. etcd --host-whitelist ${JSON.stringify(host)}

This requirement has been added to help prevent "DNS Rebinding" attacks (CVE-2018-5702).
`;
}

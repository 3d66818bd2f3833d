/**
 * Finds the backend of a request by the rules of all Ingresses. Source: networking/v1 Ingress. Independent of Services
 * and sockets.
 *
 * The host decides first: its own rules, else those of the wildcard `*.` above it, else those without a host. Among
 * them an Exact path wins, then the longest Prefix by elements. Unmatched requests go to a defaultBackend: that of an
 * Ingress with rules for this host, else that of the oldest Ingress that has one.
 */
import type { Ingress, IngressBackend } from '../../../api/api-types.js';

export interface Target {
  readonly namespace: string;
  /** Name of the Service. */
  readonly service: string;
  /** Name or number of its port. */
  readonly port: string | number;
}

/** Rule without effect, and the reason. */
export interface RuleConflict {
  readonly ingress: Ingress;
  readonly message: string;
}

interface HostRoutes {
  readonly exact: Map<string, Target>;
  /** By path without its trailing slash; '' matches all paths. */
  readonly prefix: Map<string, Target>;
  fallback: Target | undefined;
}

export class RouteTable {
  readonly clashes: readonly RuleConflict[];
  readonly #hosts = new Map<string, HostRoutes>();
  #fallback: Target | undefined;

  /** @param ingresses of our class; of two rules for the same path the older Ingress's wins */
  constructor(ingresses: readonly Ingress[]) {
    const clashes: RuleConflict[] = [];
    for (const ingress of [...ingresses].sort(oldestFirst)) {
      const { namespace = '' } = ingress.metadata;
      const fallback = targetOf(namespace, ingress.spec.defaultBackend);
      this.#fallback ??= fallback;
      for (const { host = '', http } of ingress.spec.rules ?? []) {
        const routes = this.#routesOf(host.toLowerCase());
        routes.fallback ??= fallback;
        for (const { path = '', pathType, backend } of http?.paths ?? []) {
          const target = targetOf(namespace, backend);
          if (target === undefined) continue;
          const [map, key] = pathType === 'Exact' ? [routes.exact, path] : [routes.prefix, withoutSlash(path)];
          if (map.has(key)) clashes.push({ ingress, message: `${host || '*'}${path || '/'}: an older rule has it` });
          else map.set(key, target);
        }
      }
    }
    this.clashes = clashes;
  }

  /** Whether a rule names the host, or the wildcard `*.` above it. */
  hasHost(host: string): boolean {
    return this.#hosts.has(host) || this.#hosts.has(wildcardOf(host));
  }

  /** @param host from `hostOf` @param path from `pathOf` */
  find(host: string, path: string): Target | undefined {
    const routes = this.#hosts.get(host) ?? this.#hosts.get(wildcardOf(host)) ?? this.#hosts.get('');
    if (routes === undefined) return this.#fallback;
    const exact = routes.exact.get(path);
    if (exact !== undefined) return exact;
    for (let prefix = withoutSlash(path); ; prefix = prefix.slice(0, prefix.lastIndexOf('/'))) {
      const found = routes.prefix.get(prefix);
      if (found !== undefined) return found;
      if (prefix === '') return routes.fallback ?? this.#fallback;
    }
  }

  #routesOf(host: string): HostRoutes {
    let routes = this.#hosts.get(host);
    if (routes === undefined) {
      routes = { exact: new Map(), prefix: new Map(), fallback: undefined };
      this.#hosts.set(host, routes);
    }
    return routes;
  }
}

/** All Services that an Ingress leads to. */
export function targetsOf(ingress: Ingress): Target[] {
  return backendsOf(ingress).flatMap((backend) => targetOf(ingress.metadata.namespace ?? '', backend) ?? []);
}

/** Backends that are not Services: `Bucket/static`. */
export function resourcesOf(ingress: Ingress): string[] {
  return backendsOf(ingress).flatMap(({ resource }) => (resource ? [`${resource.kind}/${resource.name}`] : []));
}

function backendsOf({ spec }: Ingress): IngressBackend[] {
  const { defaultBackend, rules = [] } = spec;
  const backends = rules.flatMap(({ http }) => (http?.paths ?? []).map((one) => one.backend));
  return defaultBackend === undefined ? backends : [defaultBackend, ...backends];
}

function targetOf(namespace: string, backend: IngressBackend | undefined): Target | undefined {
  if (backend?.service === undefined) return undefined;
  const { name, port } = backend.service;
  return { namespace, service: name, port: port?.name || (port?.number ?? 0) };
}

/**
 * Wildcard that matches a host. The star stands for exactly one label: `*.x.com` matches `a.x.com`, but neither `x.com`
 * nor `b.a.x.com`.
 */
export function wildcardOf(host: string): string {
  const dot = host.indexOf('.');
  return dot <= 0 ? ' ' : `*${host.slice(dot)}`;
}

/** @param header `Shop.example:8080` @returns `shop.example` */
export function hostOf(header: string): string {
  return header.toLowerCase().replace(/:\d*$/, '').replace(/\.$/, '');
}

/** Path that rules are compared with: without query, escapes and dots, as the backend will read it. */
export function pathOf(url: string): string {
  const raw = url.replace(/[?#].*$/s, '');
  const elements: string[] = [];
  for (const element of raw.split('/').slice(1)) {
    const plain = unescaped(element);
    if (plain === '..') elements.pop();
    else if (plain !== '.') elements.push(plain);
  }
  const slash = /\/(\.|%2e){1,2}$/i.test(raw) && elements.length > 0 ? '/' : '';
  return `/${elements.join('/')}${slash}`;
}

/** Decodes an element. An escaped slash is part of the element and stays escaped. */
function unescaped(element: string): string {
  if (!element.includes('%')) return element;
  try {
    return decodeURIComponent(element.replace(/%2f/gi, '%252F'));
  } catch {
    return element;
  }
}

function withoutSlash(path: string): string {
  return path.endsWith('/') ? path.slice(0, -1) : path;
}

/** Orders by age, then by name. Earlier Ingresses take precedence. */
export function oldestFirst({ metadata: a }: Ingress, { metadata: b }: Ingress): number {
  const [made, other] = [a.creationTimestamp ?? '', b.creationTimestamp ?? ''];
  if (made !== other) return made < other ? -1 : 1;
  return `${a.namespace}/${a.name}` < `${b.namespace}/${b.name}` ? -1 : 1;
}

/** Checks aggregated servers: whether they respond, and what they serve. */

import { ApiError } from '../../api/api-error.js';
import type { RemoteVersion } from '../../api/discovery/discovery.js';
import type { ApiServices, RemoteService } from '../crd/index.js';
import { SERVER_USER } from '../rest/server-user.js';
import type { AggregationOptions } from './aggregation.js';
import { remoteHeaders, remoteTarget } from './aggregation.js';
import type { RemoteVersions } from './pages/discovery.js';
import { askJson } from './proxy/ask-json.js';
import type { ProxyTarget } from './proxy/reverse-proxy.js';

const ROUND_MS = 30_000;

type Resources = RemoteVersion['resources'];
type Served = Pick<RemoteVersion, 'resources' | 'openapi'>;

interface Finding {
  readonly available: boolean;
  readonly reason: string;
  readonly message: string;
  /** Null if the server does not respond. */
  readonly served: Served | null;
}

export interface ProberOptions extends AggregationOptions {
  readonly services: ApiServices;
  /** Interval of checks in ms. Default 30 s. */
  readonly roundMs?: number;
  readonly onError?: (error: unknown) => void;
}

export class RemoteProber implements RemoteVersions {
  readonly #options: ProberOptions;
  readonly #known = new Map<string, RemoteVersion>();
  generation = 0;
  #timer: ReturnType<typeof setTimeout> | null = null;
  #running = false;
  #again = false;
  #stopped = false;
  #unfollow: () => void = () => {};

  constructor(options: ProberOptions) {
    this.#options = options;
  }

  start(): void {
    this.#unfollow = this.#options.services.services.onChange((object, old) => {
      // Status updates, such as our own, need no new check.
      const before = JSON.stringify(old?.spec?.service ?? null);
      const after = JSON.stringify(object?.spec?.service ?? null);
      if (before !== after) void this.round();
    });
    void this.round();
  }

  stop(): void {
    this.#stopped = true;
    this.#unfollow();
    if (this.#timer !== null) clearTimeout(this.#timer);
  }

  list(): readonly RemoteVersion[] {
    return [...this.#known.values()];
  }

  /** Checks each server once. */
  async round(): Promise<void> {
    if (this.#running) {
      this.#again = true;
      return;
    }
    this.#running = true;
    if (this.#timer !== null) clearTimeout(this.#timer);
    do {
      this.#again = false;
      try {
        const remotes = this.#options.services.remotes();
        const names = new Set(remotes.map(({ name }) => name));
        for (const name of this.#known.keys()) if (!names.has(name) && this.#known.delete(name)) this.generation++;
        await Promise.all(remotes.map((remote) => this.#probeService(remote)));
      } catch (err) {
        this.#options.onError?.(err);
      }
    } while (this.#again && !this.#stopped);
    this.#running = false;
    if (this.#stopped) return;
    this.#timer = setTimeout(() => void this.round(), this.#options.roundMs ?? ROUND_MS);
    this.#timer.unref();
  }

  async #probeService(remote: RemoteService): Promise<void> {
    const { available, reason, message, served } = await this.#probe(remote);
    if (this.#stopped) return;
    await this.#options.services.setAvailable(remote.name, available, reason, message);
    const old = this.#known.get(remote.name);
    const version: RemoteVersion = {
      group: remote.group,
      version: remote.version,
      stale: !available,
      ...(served ?? { resources: old?.resources ?? [] }),
    };
    if (JSON.stringify(old) === JSON.stringify(version)) return;
    this.#known.set(remote.name, version);
    this.generation++;
  }

  async #probe(remote: RemoteService): Promise<Finding> {
    const { namespace, name, port } = remote.service;
    const failed = (reason: string, message: string): Finding => ({
      available: false,
      reason,
      message,
      served: null,
    });
    const path = `/apis/${remote.group}/${remote.version}`;
    try {
      const target = await remoteTarget(this.#options, remote, path);
      const served = { resources: await resourcesOf(target), ...(await openapiOf(target)) };
      return { available: true, reason: 'Passed', message: 'all checks passed', served };
    } catch (err) {
      if (!(err instanceof ApiError)) {
        const why = `failing or missing response from https://${name}.${namespace}.svc:${port}${path}`;
        return failed('FailedDiscoveryCheck', `${why}: ${(err as Error).message}`);
      }
      if (err.code === 404)
        return failed('ServiceNotFound', `service/${name} in ${JSON.stringify(namespace)} is not present`);
      if (err.message.startsWith('no service port')) {
        return failed(
          'ServicePortError',
          `service/${name} in ${JSON.stringify(namespace)} is not listening on port ${port}`,
        );
      }
      return failed(
        'MissingEndpoints',
        `endpoints for service/${name} in ${JSON.stringify(namespace)} have no addresses`,
      );
    }
  }
}

async function resourcesOf(target: ProxyTarget): Promise<Resources> {
  const { resources } = (await askJson(target, remoteHeaders(SERVER_USER))) as { resources?: Resources };
  return Array.isArray(resources) ? resources.filter(isResource) : [];
}

/** Many servers have no OpenAPI v3. */
async function openapiOf(target: ProxyTarget): Promise<Pick<Served, 'openapi'>> {
  try {
    const index = (await askJson({ ...target, path: '/openapi/v3' }, remoteHeaders(SERVER_USER))) as {
      paths: Record<string, { serverRelativeURL: string } | undefined>;
    };
    const openapi = index.paths[target.path.slice(1)]?.serverRelativeURL;
    return typeof openapi === 'string' ? { openapi } : {};
  } catch {
    return {};
  }
}

/** A malformed resource would break discovery of all groups for clients. */
function isResource(one: Partial<Resources[number]> | null): boolean {
  return typeof one?.name === 'string' && typeof one.kind === 'string' && Array.isArray(one.verbs);
}

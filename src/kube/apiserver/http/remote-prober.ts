/** Checks aggregated servers: whether they respond, and what they serve. */

import { ApiError } from '../../api/api-error.js';
import type { RemoteVersion } from '../../api/discovery/discovery.js';
import type { KubeObject } from '../../api/object.js';
import type { ApiServices, RemoteService } from '../crd/index.js';
import { SIMULATED } from '../crd/index.js';
import { SERVER_USER } from '../rest/server-user.js';
import type { WatchedKind } from '../rest/watched-kind.js';
import type { AggregationOptions } from './aggregation.js';
import { remoteHeaders, remoteTarget } from './aggregation.js';
import type { RemoteVersions } from './pages/discovery.js';
import { askJson } from './proxy/ask-json.js';
import type { ProxyTarget } from './proxy/reverse-proxy.js';

const ROUND_MS = 30_000;
const FIRST_RETRY_MS = 250;
const FAILED_CHECK = 'FailedDiscoveryCheck';

type Resources = RemoteVersion['resources'];
type Served = Pick<RemoteVersion, 'resources' | 'openapi'>;

interface Finding {
  readonly available: boolean;
  readonly reason: string;
  readonly message: string;
  /** Null if the server does not respond. */
  readonly served: Served | null;
}

const ONLY_SIMULATED: Finding = {
  available: true,
  reason: SIMULATED,
  message: 'all endpoints are simulated pods, so they count as a server without resources',
  served: { resources: [] },
};

export interface ProberOptions extends AggregationOptions {
  readonly services: ApiServices;
  /** The EndpointSlices. The prober starts this watch once there is an aggregated server, and stops it. */
  readonly slices: WatchedKind<KubeObject>;
  /** Interval of checks in ms. Default 30 s. */
  readonly roundMs?: number;
  readonly onError?: (error: unknown) => void;
}

export class RemoteProber implements RemoteVersions {
  readonly #options: ProberOptions;
  readonly #known = new Map<string, RemoteVersion>();
  generation = 0;
  #timer: NodeJS.Timeout | undefined;
  #retryMs = FIRST_RETRY_MS;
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
      if (before !== after) this.#onChange();
    });
    // A real pod that joins simulated ones may store objects, which the deletion of a namespace must then wait for.
    this.#options.slices.onChange((slice, old) => {
      if (this.#needsProbe(slice ?? old)) this.#onChange();
    });
    void this.round();
  }

  stop(): void {
    this.#stopped = true;
    this.#unfollow();
    this.#options.slices.stop();
    clearTimeout(this.#timer);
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
    clearTimeout(this.#timer);
    let reasons: string[] = [];
    do {
      this.#again = false;
      try {
        const remotes = this.#options.services.remotes();
        if (remotes.length > 0) this.#options.slices.start();
        const names = new Set(remotes.map(({ name }) => name));
        for (const name of this.#known.keys()) if (!names.has(name) && this.#known.delete(name)) this.generation++;
        reasons = await Promise.all(remotes.map((remote) => this.#probeService(remote)));
      } catch (err) {
        this.#options.onError?.(err);
      }
    } while (this.#again && !this.#stopped);
    this.#running = false;
    if (!this.#stopped) this.#planRound(reasons.includes(FAILED_CHECK));
  }

  #onChange(): void {
    this.#retryMs = FIRST_RETRY_MS;
    void this.round();
  }

  /** No object changes when a server begins to listen, so a failed check is repeated with a backoff, as in Kubernetes. */
  #planRound(hasFailed: boolean): void {
    const roundMs = this.#options.roundMs ?? ROUND_MS;
    const delayMs = hasFailed ? Math.min(this.#retryMs, roundMs) : roundMs;
    this.#retryMs = hasFailed ? 2 * delayMs : FIRST_RETRY_MS;
    this.#timer = setTimeout(() => void this.round(), delayMs).unref();
  }

  /** Whether the slice belongs to a server that is simulated or unavailable. One that answers is left to the timer. */
  #needsProbe(slice: KubeObject | null): boolean {
    const { services } = this.#options;
    const { namespace, labels } = slice?.metadata ?? {};
    const name = labels?.['kubernetes.io/service-name'];
    return services
      .remotes()
      .filter(({ service }) => service.namespace === namespace && service.name === name)
      .some(({ group, version }) => !services.remote(group, version)?.available);
  }

  /** @returns the reason of the server's condition, or FAILED_CHECK if that could not be written */
  async #probeService(remote: RemoteService): Promise<string> {
    const { available, reason, message, served } = await this.#probe(remote);
    if (this.#stopped) return reason;
    const isRecorded = await this.#options.services.setAvailable(remote, available, reason, message).then(
      () => true,
      (err) => {
        if (!(err instanceof ApiError && err.reason === 'Conflict')) this.#options.onError?.(err);
        return false;
      },
    );
    const old = this.#known.get(remote.name);
    const version: RemoteVersion = {
      group: remote.group,
      version: remote.version,
      stale: !available,
      ...(served ?? { resources: old?.resources ?? [] }),
    };
    if (JSON.stringify(old) !== JSON.stringify(version)) {
      this.#known.set(remote.name, version);
      this.generation++;
    }
    return isRecorded ? reason : FAILED_CHECK;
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
      if (await this.#options.addresses.isSimulated(namespace, name, String(port))) return ONLY_SIMULATED;
      const target = await remoteTarget(this.#options, remote, path);
      const served = { resources: await resourcesOf(target), ...(await openapiOf(target)) };
      return { available: true, reason: 'Passed', message: 'all checks passed', served };
    } catch (err) {
      if (!(err instanceof ApiError)) {
        const why = `failing or missing response from https://${name}.${namespace}.svc:${port}${path}`;
        return failed(FAILED_CHECK, `${why}: ${(err as Error).message}`);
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

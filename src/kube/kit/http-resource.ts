/** Turns the calls of a ResourceClient into paths, queries and bodies. */
import { given } from '../../base/util/given.js';
import { parseWhole } from '../api/encoding/whole-json.js';
import type { JsonObject, KubeObject } from '../api/object.js';
import type {
  DeleteQuery,
  Gvr,
  ListQuery,
  ObjectListing,
  PatchKind,
  ResourceClient,
  WatchEventFromServer,
} from './api.js';
import {
  checkCollectionOptions,
  checkDeleteOptions,
  checkName,
  checkNamespace,
  checkPatchOptions,
  checkPathPart,
} from './write-checks.js';

const PATCH_TYPES: Readonly<Record<PatchKind, string>> = {
  json: 'application/json-patch+json',
  merge: 'application/merge-patch+json',
  strategic: 'application/strategic-merge-patch+json',
  apply: 'application/apply-patch+yaml',
};

/** The part of HttpApiClient that sends requests. */
interface Transport {
  call(method: string, path: string, body?: unknown, contentType?: string): Promise<JsonObject>;
  stream(path: string, onLine: (line: string) => void, signal: AbortSignal): Promise<void>;
}

/** Fields of Kubernetes' DeleteOptions that programs in JavaScript pass, although DeleteQuery lacks them. */
interface UntypedDeleteOptions {
  readonly dryRun?: unknown;
  readonly orphanDependents?: boolean;
}

export class HttpResource implements ResourceClient {
  readonly gvr: Gvr;
  readonly #client: Transport;
  readonly #prefix: string;

  constructor(client: Transport, gvr: Gvr) {
    this.#client = client;
    this.gvr = gvr;
    this.#prefix = gvr.group === '' ? `/api/${gvr.version}` : `/apis/${gvr.group}/${gvr.version}`;
  }

  get(namespace: string, name: string, subresource?: string): Promise<KubeObject> {
    return this.#call('GET', this.#path(namespace, name, subresource));
  }

  async list(namespace: string, query: ListQuery = {}): Promise<ObjectListing> {
    const list = (await this.#client.call('GET', this.#path(namespace) + queryText({ ...query }))) as unknown as {
      kind: string;
      apiVersion: string;
      metadata: ObjectListing['metadata'];
      items: KubeObject[];
    };
    const kind = list.kind.replace(/List$/, '');
    const items = list.items.map((item) =>
      item.kind === undefined ? { ...item, apiVersion: list.apiVersion, kind } : item,
    );
    return { metadata: list.metadata, items };
  }

  create(namespace: string, object: KubeObject): Promise<KubeObject> {
    return this.#call('POST', this.#path(namespace), object);
  }

  async update(namespace: string, object: KubeObject, subresource?: string): Promise<KubeObject> {
    const path = this.#objectPath(`update of ${this.gvr.plural}`, namespace, object.metadata.name, subresource);
    return this.#call('PUT', path, object);
  }

  async patch(
    namespace: string,
    name: string,
    kind: PatchKind,
    body: object,
    options: { subresource?: string; fieldManager?: string; force?: boolean } = {},
  ): Promise<KubeObject> {
    const call = `patch of ${this.gvr.plural}`;
    checkPatchOptions(call, options);
    const { subresource, ...query } = options;
    const path = this.#objectPath(call, namespace, name, subresource);
    return this.#call('PATCH', path + queryText(query), body, PATCH_TYPES[kind]);
  }

  async post(namespace: string, name: string, subresource: string, body: object): Promise<KubeObject> {
    return this.#call('POST', this.#objectPath(`post to ${this.gvr.plural}`, namespace, name, subresource), body);
  }

  async delete(namespace: string, name: string, query: DeleteQuery = {}): Promise<KubeObject> {
    const call = `delete of ${this.gvr.plural}`;
    checkDeleteOptions(call, query);
    return this.#call('DELETE', this.#objectPath(call, namespace, name), deleteOptions(query));
  }

  async deleteCollection(namespace: string, query: DeleteQuery & ListQuery & UntypedDeleteOptions = {}): Promise<void> {
    const call = `deleteCollection of ${this.gvr.plural}`;
    this.#checkCollection(call, namespace);
    checkCollectionOptions(call, query);
    // A server that finds DeleteOptions in the body ignores those in the query.
    const { propagationPolicy, gracePeriodSeconds, preconditions, dryRun, orphanDependents, ...selection } = query;
    const options = given({ propagationPolicy, gracePeriodSeconds, preconditions, dryRun, orphanDependents });
    await this.#call('DELETE', this.#path(namespace) + queryText({ ...selection }), deleteOptions(options));
  }

  watch(
    namespace: string,
    query: ListQuery & { allowWatchBookmarks?: boolean; timeoutSeconds?: number },
    onEvent: (event: WatchEventFromServer) => void,
    signal: AbortSignal,
  ): Promise<void> {
    const path = this.#path(namespace) + queryText({ watch: true, ...query });
    return this.#client.stream(path, (line) => onEvent(parseWhole(line) as WatchEventFromServer), signal);
  }

  async #call(method: string, path: string, body?: unknown, contentType?: string): Promise<KubeObject> {
    return (await this.#client.call(method, path, body, contentType)) as unknown as KubeObject;
  }

  #checkCollection(call: string, namespace: string): void {
    checkNamespace(call, namespace);
    checkPathPart(call, 'plural of a resource', this.gvr.plural);
  }

  /** Returns the path for a write to one object. @throws TypeError if the path would stand for something else */
  #objectPath(call: string, namespace: string, name: string | undefined, subresource = ''): string {
    this.#checkCollection(call, namespace);
    checkName(call, name);
    if (subresource !== '') checkPathPart(call, 'subresource', subresource);
    return this.#path(namespace, name, subresource);
  }

  #path(namespace: string, name = '', subresource = ''): string {
    const within = namespace === '' ? '' : `/namespaces/${encodeURIComponent(namespace)}`;
    const object = name === '' ? '' : `/${encodeURIComponent(name)}`;
    return `${this.#prefix}${within}/${this.gvr.plural}${object}${subresource === '' ? '' : `/${subresource}`}`;
  }
}

function deleteOptions(query: DeleteQuery & UntypedDeleteOptions): object {
  const options = { kind: 'DeleteOptions', apiVersion: 'v1', ...query };
  // In a query `dryRun` is one word, as a patch takes it. In a body it is a list.
  if (options.dryRun === 'All') return { ...options, dryRun: ['All'] };
  return { ...options, dryRun: options.dryRun || undefined };
}

function queryText(query: Readonly<Record<string, unknown>>): string {
  const text = Object.entries(query)
    .filter(([, value]) => value !== undefined && value !== '')
    .map(([name, value]) => `${name}=${encodeURIComponent(String(value))}`)
    .join('&');
  return text === '' ? '' : `?${text}`;
}

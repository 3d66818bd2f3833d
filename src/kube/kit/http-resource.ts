/** Turns the calls of a ResourceClient into paths, queries and bodies. */
import { given } from '../../base/util/objects/given.js';
import { parseWhole } from '../api/encoding/whole-json.js';
import type { JsonObject, KubeObject } from '../api/object.js';
import type {
  DeleteQuery,
  Gvr,
  ListQuery,
  ObjectListing,
  PatchKind,
  ResourceClient,
  UpdateQuery,
  WatchEventFromServer,
  WriteQuery,
} from './api.js';
import { ApiStatusError } from './api-status-error.js';
import {
  checkCollectionOptions,
  checkCreateOptions,
  checkDeleteOptions,
  checkListOptions,
  checkName,
  checkNamespace,
  checkPathPart,
  checkPostOptions,
  checkUpdateOptions,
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

  async get(namespace: string, name: string, subresource?: string): Promise<KubeObject> {
    // No object has such a name, and its path would lead to the list of all, or to their namespace.
    if (['', '.', '..'].includes(String(name ?? ''))) {
      const message = `get of ${this.gvr.plural}: no object has the name ${JSON.stringify(name)}`;
      throw new ApiStatusError(404, 'NotFound', message);
    }
    return this.#call('GET', this.#path(namespace, name, subresource));
  }

  async list(namespace: string, query: ListQuery = {}): Promise<ObjectListing> {
    checkListOptions(`list of ${this.gvr.plural}`, query);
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

  async create(namespace: string, object: KubeObject, options?: WriteQuery): Promise<KubeObject> {
    checkCreateOptions(`create of ${this.gvr.plural}`, options);
    return this.#call('POST', this.#path(namespace) + queryText(writeQuery(options)), object);
  }

  async update(
    namespace: string,
    object: KubeObject,
    subresource?: string,
    options?: UpdateQuery,
  ): Promise<KubeObject> {
    const call = `update of ${this.gvr.plural}`;
    checkUpdateOptions(call, options);
    const path = this.#objectPath(call, namespace, object.metadata.name, subresource || options?.subresource);
    const body = withPreconditions(call, object, options?.preconditions);
    return this.#call('PUT', path + queryText(writeQuery(options)), body);
  }

  async patch(
    namespace: string,
    name: string,
    kind: PatchKind,
    body: object,
    options: UpdateQuery & { force?: boolean } = {},
  ): Promise<KubeObject> {
    const call = `patch of ${this.gvr.plural}`;
    checkUpdateOptions(call, options);
    const { subresource, preconditions, ...query } = options;
    const path = this.#objectPath(call, namespace, name, subresource) + queryText({ ...query, ...writeQuery(query) });
    return this.#call('PATCH', path, withPreconditions(call, body, preconditions), PATCH_TYPES[kind]);
  }

  async post(
    namespace: string,
    name: string,
    subresource: string,
    body: object,
    options?: WriteQuery,
  ): Promise<KubeObject> {
    const call = `post to ${this.gvr.plural}`;
    checkPostOptions(call, options);
    const path = this.#objectPath(call, namespace, name, subresource);
    return this.#call('POST', path + queryText(writeQuery(options)), body);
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

  async watch(
    namespace: string,
    query: ListQuery & { allowWatchBookmarks?: boolean; timeoutSeconds?: number },
    onEvent: (event: WatchEventFromServer) => void,
    signal: AbortSignal,
  ): Promise<void> {
    checkListOptions(`watch of ${this.gvr.plural}`, query);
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
  return { kind: 'DeleteOptions', apiVersion: 'v1', ...query, dryRun: dryRunOf(query) };
}

function writeQuery(options: WriteQuery | undefined): Record<string, unknown> {
  if (!options) return {};
  return { dryRun: dryRunOf(options), fieldManager: options.fieldManager, fieldValidation: options.fieldValidation };
}

/** Returns the list that the server expects. The server refuses any other word than `All`. */
function dryRunOf(options: WriteQuery | null): string[] | undefined {
  const dryRun = options?.dryRun || [];
  const words = dryRun === true ? ['All'] : [dryRun].flat();
  return words.length === 0 ? undefined : words;
}

/** Only a delete has preconditions in the API. For an update or a patch, the server compares the metadata in the body instead. */
function withPreconditions(call: string, body: object, preconditions: DeleteQuery['preconditions']): object {
  if (!preconditions) return body;
  const wanted = given({ uid: preconditions.uid, resourceVersion: preconditions.resourceVersion });
  const fields = Object.entries(wanted);
  if (Array.isArray(body)) {
    return [...fields.map(([name, value]) => ({ op: 'test', path: `/metadata/${name}`, value })), ...body];
  }
  const { metadata } = body as { metadata?: Record<string, unknown> };
  const [differing] = fields.find(([name, value]) => metadata?.[name] && metadata[name] !== value) ?? [];
  if (differing) throw new TypeError(`${call}: preconditions.${differing} differs from metadata.${differing}`);
  return { ...body, metadata: { ...metadata, ...wanted } };
}

function queryText(query: Readonly<Record<string, unknown>>): string {
  const text = Object.entries(query)
    .filter(([, value]) => value !== undefined && value !== '')
    .map(([name, value]) => `${name}=${encodeURIComponent(String(value))}`)
    .join('&');
  return text === '' ? '' : `?${text}`;
}

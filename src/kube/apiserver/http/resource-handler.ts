/** Handles requests for objects: reads the body, calls the resource and sends the result. */

import { methodNotAllowed, notFound, unknownResource } from '../../api/api-error.js';
import type { Binding } from '../../api/api-types.js';
import type { KubeObject } from '../../api/object.js';
import type { Kind, Verb } from '../kinds/kind.js';
import { takeNamespace } from '../rest/metadata-rules.js';
import type { DeleteResult, Resource, WriteContext } from '../rest/resource.js';
import type { EncodedEvents } from './encoded-events.js';
import type { Exchange } from './exchange.js';
import { listOptions, namespaceOf } from './list-query.js';
import { negotiate, negotiateEncoding } from './negotiation.js';
import type { ServerParts } from './parts.js';
import { readDeleteOptions, readObject, readPatch } from './read-object.js';
import { respond } from './respond.js';
import { respondList, respondObject, viewOptions } from './respond-object.js';
import { bindByName } from './subresources/binding.js';
import type { Subresources } from './subresources/subresource.js';
import type { WatchServerOptions } from './watch-handler.js';
import { serveWatch } from './watch-handler.js';
import { deleteRequest, writeContext } from './write-query.js';

export class ResourceHandler {
  readonly #parts: ServerParts;
  readonly #subresources: Subresources;
  readonly #encoded: EncodedEvents;
  readonly #watching: WatchServerOptions;

  constructor(parts: ServerParts, subresources: Subresources, encoded: EncodedEvents, watching: WatchServerOptions) {
    this.#parts = parts;
    this.#subresources = subresources;
    this.#encoded = encoded;
    this.#watching = watching;
  }

  /** Handles an authorised request. Resolves when the response has been sent. @throws ApiError */
  async handle(exchange: Exchange): Promise<void> {
    const { info } = exchange;
    const find = () => this.#parts.kinds.find(info.group, info.version, info.resource);
    const kind = find() ?? (await this.#parts.whenServed?.(`${info.resource}.${info.group}`).then(find));
    if (kind === undefined) throw unknownResource();
    checkScope(exchange, kind);
    if (kind.deprecation !== undefined) exchange.warn(kind.deprecation);
    if (info.subresource !== '') return await this.#subresource(exchange, kind);
    const resource = this.#parts.resources.of(kind);
    if (info.name === '' && ONE_OBJECT.has(info.verb)) throw methodNotAllowed();
    if (kind.verbs !== undefined && !kind.verbs.includes(info.verb as Verb)) throw methodNotAllowed();
    switch (info.verb) {
      case 'get':
        return await this.#get(exchange, resource);
      case 'list':
        return await this.#list(exchange, resource);
      case 'watch':
        return await serveWatch(exchange, resource, this.#encoded, this.#watching);
      case 'create':
        return await this.#create(exchange, resource);
      case 'update':
      case 'patch':
        return await this.#change(exchange, resource);
      case 'delete':
        return await this.#delete(exchange, resource);
      case 'deletecollection':
        return await this.#deleteCollection(exchange, resource);
      default:
        throw methodNotAllowed();
    }
  }

  async #subresource(exchange: Exchange, kind: Kind): Promise<void> {
    const { info } = exchange;
    const declared = kind.subresources?.find((one) => one.name === info.subresource);
    // Operators know this answer as the sign of a CRD without `subresources.status`.
    if (declared === undefined && kind.schema.ref === undefined) throw notFound(kind, info.name);
    if (declared === undefined || info.name === '') throw unknownResource();
    // CORS preflight requests of browsers are forwarded by proxies.
    const asksFirst = info.verb === 'options' && info.subresource === 'proxy';
    if (!declared.verbs.includes(info.verb as Verb) && !asksFirst) throw methodNotAllowed();
    const handler = this.#subresources.find(kind, info.subresource);
    if (handler !== undefined) return await handler(exchange, kind);
    // The remaining subresources show the object or replace a part of it.
    const resource = this.#parts.resources.of(kind);
    switch (info.verb) {
      case 'get':
        return await this.#get(exchange, resource);
      case 'update':
      case 'patch':
        return await this.#change(exchange, resource);
      default:
        throw methodNotAllowed();
    }
  }

  async #get(exchange: Exchange, resource: Resource): Promise<void> {
    const { info } = exchange;
    const view = viewOptions(exchange, this.#parts.now(), resource.kind);
    const version = info.query.get('resourceVersion') ?? '';
    const namespace = namespaceOf(info, resource.kind);
    const object = await resource.get(namespace, info.name, version === '' ? undefined : version);
    await respondObject(exchange, 200, resource.kind, object, view);
  }

  async #list(exchange: Exchange, resource: Resource): Promise<void> {
    const view = viewOptions(exchange, this.#parts.now(), resource.kind);
    const list = await resource.list(listOptions(exchange.info, resource.kind));
    await respondList(exchange, resource.kind, list, view);
  }

  async #create(exchange: Exchange, resource: Resource): Promise<void> {
    const { info } = exchange;
    const { kind } = resource;
    if (info.name !== '') throw methodNotAllowed();
    const virtual = this.#parts.virtual.get(`${kind.group}/${kind.plural}`);
    const view = viewOptions(exchange, this.#parts.now(), kind, virtual && negotiate(exchange.accept, false));
    const context = writeContext(exchange, 'CreateOptions');
    if (kind.namespaced && info.namespace === '') throw methodNotAllowed();
    const object = await readObject(exchange, kind, context);
    if (kind.group === '' && kind.plural === 'bindings')
      return await bindByName(this.#parts, exchange, object as Binding);
    const namespace = namespaceOf(info, kind);
    if (virtual !== undefined) {
      takeNamespace(kind, object, namespace);
      kind.setDefaults?.(object);
      const answer = await virtual(object, { user: exchange.user, namespace, name: '' });
      return respondObject(exchange, 201, kind, answer, view);
    }
    const result = await resource.create(context, namespace, object);
    await respondObject(exchange, 201, kind, result.object, view);
  }

  async #change(exchange: Exchange, resource: Resource): Promise<void> {
    const { info } = exchange;
    const { kind } = resource;
    const { name, subresource } = info;
    const isPatch = info.verb === 'patch';
    const view = viewOptions(exchange, this.#parts.now(), kind);
    const context = writeContext(exchange, isPatch ? 'PatchOptions' : 'UpdateOptions');
    const namespace = namespaceOf(info, kind);
    const result = isPatch
      ? await resource.patch(context, namespace, name, await readPatch(exchange, kind, context), subresource)
      : await resource.update(context, namespace, name, await readObject(exchange, kind, context), subresource);
    await respondObject(exchange, result.created ? 201 : 200, kind, result.object, view);
  }

  async #delete(exchange: Exchange, resource: Resource): Promise<void> {
    const { info } = exchange;
    const { kind } = resource;
    const form = negotiateEncoding(exchange.accept);
    const { options, context } = await this.#deletion(exchange);
    const result = await resource.delete(context, namespaceOf(info, kind), info.name, options);
    if (!result.done || kind.deleteReturnsObject === true) return respond(exchange, 200, result.object, form);
    respond(exchange, 200, deletedStatus(kind, info.name, result), form);
  }

  async #deleteCollection(exchange: Exchange, resource: Resource): Promise<void> {
    const { kind } = resource;
    const view = viewOptions(exchange, this.#parts.now(), resource.kind);
    const { options, context } = await this.#deletion(exchange);
    const list = await resource.deleteCollection(context, options, listOptions(exchange.info, kind));
    await respondList(exchange, kind, list, view);
  }

  async #deletion(
    exchange: Exchange,
  ): Promise<{ context: WriteContext; options: ReturnType<typeof deleteRequest>['options'] }> {
    const request = deleteRequest(await readDeleteOptions(exchange), exchange.info.query);
    return { context: writeContext(exchange, 'DeleteOptions', request.dryRun), options: request.options };
  }
}

const ONE_OBJECT = new Set(['get', 'update', 'patch', 'delete']);

/** Checks that the path has a namespace exactly if the kind is namespaced. */
function checkScope({ info }: Exchange, kind: Kind): void {
  if (kind.namespaced) {
    const all = info.name === '' || info.verb === 'list' || info.verb === 'watch';
    if (info.namespace === '' && !all) throw unknownResource();
    if (info.namespace === '' && info.verb === 'deletecollection') throw methodNotAllowed();
    return;
  }
  // The path of a Namespace has its name as namespace too.
  const own = kind.group === '' && kind.plural === 'namespaces' && info.namespace === info.name;
  if (info.namespace !== '' && !own) throw unknownResource();
}

function deletedStatus(kind: Kind, name: string, { object }: DeleteResult): unknown {
  const { uid } = (object as KubeObject).metadata;
  return {
    kind: 'Status',
    apiVersion: 'v1',
    metadata: {},
    status: 'Success',
    details: {
      name,
      ...(kind.group === '' ? {} : { group: kind.group }),
      kind: kind.plural,
      ...(uid === undefined ? {} : { uid }),
    },
  };
}

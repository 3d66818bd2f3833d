import type { KubeObject } from '../../../api/object.js';
import { schemaOf } from '../../../api/types/index.js';
import type { Kind } from '../../kinds/kind.js';
import type { AdmissionRequest } from '../../rest/admission.js';
import { takeNamespace } from '../../rest/metadata-rules.js';
import type { WriteContext } from '../../rest/resource.js';
import { optionsOf } from '../../rest/write-flow.js';
import type { Exchange } from '../exchange.js';
import { namespaceOf } from '../list-query.js';
import type { ServerParts } from '../parts.js';
import { isTrue } from '../request-info.js';

/** Runs admission for a connection. Its object is the options in the query, such as PodExecOptions. @throws ApiError */
export async function admitConnection(parts: ServerParts, exchange: Exchange, kind: Kind): Promise<void> {
  const { query, rest, subresource } = exchange.info;
  const { exchanges = kind } = kind.subresources?.find(({ name }) => name === subresource) ?? {};
  const options: Record<string, unknown> = { apiVersion: 'v1', kind: exchanges.kind };
  const fields = schemaOf(`core.v1/${exchanges.kind}`).properties?.() ?? [];
  for (const [name, { type, items }] of fields) {
    const texts = name === 'path' ? [rest] : query.getAll(name);
    const values = texts.map((text) =>
      type === 'boolean' ? isTrue(text) : items?.type === 'integer' ? Number(text) : text,
    );
    if (values.length > 0) options[name] = type === 'array' ? values : values[0];
  }
  await admitSubresource(parts, exchange, kind, 'CONNECT', options as unknown as KubeObject);
}

/**
 * Runs admission for requests that bypass a resource: bindings, evictions, tokens and connections.
 * @param creation its context, or CONNECT for a connection
 * @throws ApiError
 */
export async function admitSubresource(
  parts: ServerParts,
  exchange: Pick<Exchange, 'info' | 'user' | 'warn'>,
  kind: Kind,
  creation: WriteContext | 'CONNECT',
  object: KubeObject,
): Promise<void> {
  const { info, user, warn } = exchange;
  const request: AdmissionRequest = {
    ...(creation === 'CONNECT'
      ? { operation: 'CONNECT', dryRun: false, options: {} }
      : { operation: 'CREATE', dryRun: creation.dryRun, options: optionsOf('CREATE', creation) }),
    kind,
    subresource: info.subresource,
    namespace: namespaceOf(info, kind),
    name: info.name,
    user,
    object,
    oldObject: null,
    warn,
  };
  if (creation !== 'CONNECT') takeNamespace(kind, object, request.namespace);
  await parts.admission.admit(request);
  await parts.admission.validate(request);
}

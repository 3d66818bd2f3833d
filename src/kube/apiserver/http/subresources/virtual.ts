/** Subresources that store nothing: the response is the body with its status filled in (`serviceaccounts/token`). */

import type { VirtualHandler } from '../../rest/virtual.js';
import { negotiateEncoding } from '../negotiation.js';
import type { ServerParts } from '../parts.js';
import { readAs } from '../read-object.js';
import { respond } from '../respond.js';
import { writeContext } from '../write-query.js';
import { admitSubresource } from './admit.js';
import type { SubresourceHandler } from './subresource.js';

export function virtualSubresource(parts: ServerParts, handler: VirtualHandler): SubresourceHandler {
  return async (exchange, kind) => {
    const { info, user } = exchange;
    const form = negotiateEncoding(exchange.accept);
    const exchanged = kind.subresources?.find((one) => one.name === info.subresource)?.exchanges ?? kind;
    const object = await readAs(exchange, exchanged.group, exchanged.version, exchanged.kind);
    await admitSubresource(parts, exchange, kind, writeContext(exchange, 'CreateOptions'), object);
    const answer = await handler(object, { user, namespace: info.namespace, name: info.name });
    respond(exchange, 201, answer, form);
  };
}

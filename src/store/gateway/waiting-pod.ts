import type { HttpRequest, HttpResponse } from './http.js';
import { httpError } from './http.js';
import type { Pages } from './site.js';

/**
 * Answers the probes of an empty member that waits for its backup, or for its cluster to get peer TLS (src/store/server/reconcile/DESIGN.md).
 * Only a probe that asks for `/readyz?allow=tls-wait` finds a member ready, and only while it waits for TLS.
 * @param site the member's pages, or null while it has no ID
 */
export function waitingPodPagesOf(wait: { readonly isWaiting: boolean }, site: Pages | null): Pages {
  const responseTo = ({ path, query }: HttpRequest): HttpResponse | null => {
    if (path === '/readyz' && query.get('allow') === 'tls-wait' && wait.isWaiting) return httpError(200, 'ok');
    if (site !== null) return null;
    return path === '/livez' ? httpError(200, 'ok') : httpError(503, 'this member has not joined its cluster yet');
  };
  return {
    handle(exchange) {
      const response = responseTo(exchange);
      if (response === null) return site?.handle(exchange);
      // A connection that stayed open would never reach the member's own pages.
      exchange.respond(response.status, { ...response.headers, Connection: 'close' });
      exchange.end(response.body);
    },
  };
}

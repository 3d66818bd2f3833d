import { notFound } from './http.js';
import type { Pages } from './site.js';

/** The paths served at --listen-metrics-urls: etcd's paths, and further paths for operators. */
const PATHS = /^\/(?:metrics|health|(?:livez|readyz)(?:\/.*)?|debug\/.*)$/;

/** Restricts a site to its pages for operators. */
export function metricsPagesOf(site: Pages): Pages {
  return {
    handle(exchange) {
      if (PATHS.test(exchange.path)) return site.handle(exchange);
      const { status, headers, body } = notFound();
      exchange.respond(status, { ...headers, 'Content-Length': String(Buffer.byteLength(body)) });
      exchange.end(body);
    },
  };
}

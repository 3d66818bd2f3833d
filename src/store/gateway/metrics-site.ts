import { notFound } from './http.js';
import type { Pages } from './site.js';

/** Paths served at --listen-metrics-urls: those of etcd, and others for operators. */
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

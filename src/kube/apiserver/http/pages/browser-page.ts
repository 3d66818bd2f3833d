import { PageFile } from '../../../../base/release/page-file.js';
import type { Exchange } from '../exchange.js';

const FILES: Readonly<Record<string, PageFile>> = {
  '/ui/': new PageFile('kube.html'),
  '/ui/page.css': new PageFile('page.css'),
  '/ui/kube.js': new PageFile('kube.js'),
};

/**
 * Sends a file of the page for browsers. Everybody may have it: it holds no data, and its calls are authorised like
 * all others.
 * @returns false if there is no such path
 */
export function browserPage(exchange: Exchange): boolean {
  const { request, response, info } = exchange;
  const file = FILES[info.path];
  if (request.method !== 'GET') return false;
  // At `/`, programs still get the list of paths.
  if (info.path === '/ui' || (info.path === '/' && request.headers.accept?.includes('text/html'))) {
    exchange.writeHead(302, { Location: '/ui/', 'Cache-Control': 'no-store' });
    response.end();
    return true;
  }
  if (file === undefined) return false;
  const { status, headers, body } = file.respond([], (name) => {
    const value = request.headers[name];
    return typeof value === 'string' ? value : undefined;
  });
  exchange.writeHead(status, headers);
  response.end(body);
  return true;
}

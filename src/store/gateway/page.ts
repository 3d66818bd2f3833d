import { PageFile } from '../../base/release/page-file.js';
import type { MemberApi } from '../server/index.js';
import type { HttpHandler, HttpRequest, HttpResponse } from './http.js';
import { httpError, onlyGet, plain } from './http.js';

export const PAGE = '/ui/';

const FILES = { '': 'index.html', 'page.css': 'page.css', 'page.js': 'page.js' };

/** Handlers for the page below `/ui/`. */
export function* pageHandlers(member: MemberApi): Generator<[string, HttpHandler]> {
  for (const [path, name] of Object.entries(FILES)) {
    const file = new PageFile(name);
    const handler = onlyGet((request, respond) => {
      if (!mayOpenPage(member, request)) return respond(httpError(403, ONLY_HERE));
      respond(file.respond(originsOf(member), (header) => request.header(header)));
    });
    yield [`${PAGE}${path}`, handler];
  }
}

const ONLY_HERE =
  'Without users, the page opens only on the machine of the member, at http://127.0.0.1:<port>/ui/, or through a tunnel ' +
  '(ssh -L). With "auth enable" it opens everywhere, and asks for a name and a password.';

/** Whether network access alone does not open the web UI: the client must log in, has a certificate, or is on this machine. */
function mayOpenPage(member: MemberApi, { remote, certificateName }: HttpRequest): boolean {
  return member.guard.enabled || certificateName !== '' || /^(?:127\.|\[::1\]|\[::ffff:127\.|$)/.test(remote);
}

/** Returns the origins of all members' client URLs. The web UI asks each member directly for its state. */
function originsOf(member: MemberApi): readonly string[] {
  const urls = member.members().flatMap(({ clientUrls }) => clientUrls);
  return urls.flatMap((url) => (URL.canParse(url) ? [new URL(url).origin] : [])).filter((origin) => origin !== 'null');
}

/** Redirects a browser from `/` or `/ui` to the web UI. At `/`, a client that does not accept HTML gets etcd's response instead. */
export function toPage(request: HttpRequest): HttpResponse | null {
  const { method, path } = request;
  if (method !== 'GET' || (path !== '/' && path !== '/ui')) return null;
  if (path === '/' && !(request.header('accept') ?? '').includes('text/html')) return null;
  return { ...plain(302, ''), headers: { Location: PAGE, 'Cache-Control': 'no-store' } };
}

/** The page for browsers, as a member sends it. */
import { describe, expect, test } from 'vitest';
import { memoryLogger } from '../../../src/base/util/interfaces/log.js';
import type { HttpExchange, HttpResponse, JsonGateway, SiteOptions } from '../../../src/store/gateway/index.js';
import { Site } from '../../../src/store/gateway/index.js';
import type { AuthGuard, MemberApi } from '../../../src/store/server/index.js';
import { fakeMember } from '../rpc/support/fake.js';
import type { Asked } from './support/exchange.js';
import { FakeExchange } from './support/exchange.js';

const gateway = {
  handle: (exchange: HttpExchange) => {
    exchange.respond(200, {});
    exchange.end('called');
  },
} as unknown as JsonGateway;

function ask(asked: Asked, options: SiteOptions = {}, hasUsers = false): Promise<HttpResponse> {
  const member = fakeMember({
    guard: { enabled: hasUsers } as AuthGuard,
    members: () => [
      { id: 2n, name: 'a', peerUrls: [], clientUrls: ['http://127.0.0.1:2379'], isLearner: false },
      { id: 3n, name: 'b', peerUrls: [], clientUrls: ['http://b.example:2379', 'unix://b.sock'], isLearner: false },
    ],
  } as Partial<MemberApi>);
  const site = new Site(member, memoryLogger([]), { gateway, page: true, ...options });
  const exchange = new FakeExchange(asked);
  site.handle(exchange);
  return exchange.done;
}

describe('the web page of a member', () => {
  test('may load only its own files and call only the members', async () => {
    const { status, headers } = await ask({ url: '/ui/' });
    expect(status).toBe(200);
    expect(headers['Content-Security-Policy']).toBe(
      "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; " +
        "connect-src 'self' http://127.0.0.1:2379 http://b.example:2379; " +
        "base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
    );
  });

  test('is sent again only if it has changed', async () => {
    const { headers } = await ask({ url: '/ui/page.css' });
    const again = await ask({ url: '/ui/page.css', headers: { 'if-none-match': headers.ETag as string } });
    expect([again.status, again.body]).toEqual([304, '']);
  });

  test('needs auth enabled before it opens on other machines', async () => {
    const far = { url: '/ui/', remote: '10.0.0.9:5000' };
    expect(await ask(far)).toMatchObject({ status: 403, body: expect.stringContaining('auth enable') });
    expect((await ask(far, {}, true)).status).toBe(200);
    expect((await ask({ ...far, certificateName: 'ann' })).status).toBe(200);
    expect((await ask({ ...far, remote: '[::ffff:127.0.0.1]:5000' })).status).toBe(200);
  });

  test('is the redirect target for browsers, but not for other clients', async () => {
    const browser = { accept: 'text/html,*/*' };
    expect(await ask({ url: '/', headers: browser })).toMatchObject({ status: 302, headers: { Location: '/ui/' } });
    expect((await ask({ url: '/' })).status).toBe(404);
  });

  test('can be turned off, and is off when the gateway is', async () => {
    for (const options of [{ page: false }, { gateway: null }]) {
      expect((await ask({ url: '/ui/' }, options)).status).toBe(404);
      expect((await ask({ url: '/', headers: { accept: 'text/html' } }, options)).status).toBe(404);
    }
  });
});

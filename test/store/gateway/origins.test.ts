/** Pages of other sites are kept from the API. */
import { describe, expect, test } from 'vitest';
import { memoryLogger } from '../../../src/base/util/interfaces/log.js';
import type { HttpExchange, HttpResponse, JsonGateway, SiteOptions } from '../../../src/store/gateway/index.js';
import { Site } from '../../../src/store/gateway/index.js';
import type { MemberApi } from '../../../src/store/server/index.js';
import { fakeMember } from '../rpc/support/fake.js';
import type { Asked } from './support/exchange.js';
import { FakeExchange } from './support/exchange.js';

const gateway = {
  handle: (exchange: HttpExchange) => {
    exchange.respond(200, {});
    exchange.end('called');
  },
} as unknown as JsonGateway;

function ask(asked: Asked, options: SiteOptions = {}): Promise<HttpResponse> {
  const member = fakeMember({
    members: () => [
      { id: 2n, name: 'a', peerUrls: [], clientUrls: ['http://127.0.0.1:2379'], isLearner: false },
      { id: 3n, name: 'b', peerUrls: [], clientUrls: ['http://b.example:2379', 'unix://b.sock'], isLearner: false },
    ],
  } as Partial<MemberApi>);
  const site = new Site(member, memoryLogger([]), { gateway, ...options });
  const exchange = new FakeExchange(asked);
  site.handle(exchange);
  return exchange.done;
}

test('/debug/vars is refused to a page of another site', async () => {
  expect((await ask({ url: '/debug/vars', headers: { origin: 'https://other.example' } })).status).toBe(403);
});

describe('gateway calls from a web page', () => {
  const status = async (origin: string, host: string, options: SiteOptions = {}, secure = false): Promise<number> =>
    (await ask({ method: 'POST', url: '/v3/kv/put', headers: { origin, host }, secure }, options)).status;

  test.each([
    ['of the same address', 'http://10.0.0.1:2379', '10.0.0.1:2379'],
    ['of the same address, as IPv6', 'http://[::1]:2379', '[::1]:2379'],
    ['opened as localhost', 'http://localhost:5000', 'localhost:5000'],
    ['of another member', 'http://b.example:2379', '10.0.0.1:2379'],
    ['of a member that is opened as localhost', 'http://localhost:2379', '10.0.0.1:2379'],
  ])('are allowed %s', async (_, origin, host) => {
    expect(await status(origin, host)).toBe(200);
  });

  test.each([
    ['of another site', 'https://evil.example', '127.0.0.1:2379'],
    ['of another port', 'http://localhost:3000', 'localhost:2379'],
    ['of a sandbox or a file', 'null', '127.0.0.1:2379'],
    ['of a site whose name was led here', 'http://evil.example:2379', 'evil.example:2379'],
  ])('are refused %s', async (_, origin, host) => {
    expect(await status(origin, host)).toBe(403);
  });

  test('are allowed by --cors, and by a name that a certificate or --host-whitelist proves', async () => {
    const [site, own] = ['https://a.example', 'http://keel.example:2379'];
    expect(await status(site, '127.0.0.1:2379', { corsOrigins: [site] })).toBe(200);
    expect(await status(site, '127.0.0.1:2379', { corsOrigins: ['*'] })).toBe(200);
    expect(await status(site, '127.0.0.1:2379', { corsOrigins: ['https://b.example'] })).toBe(403);
    expect(await status(own, 'keel.example:2379', { hostWhitelist: ['keel.example'] })).toBe(200);
    expect(await status('https://keel.example', 'keel.example', {}, true)).toBe(200);
  });

  test('are refused with the flag that would allow them', async () => {
    const { body } = await ask({ method: 'POST', url: '/v3/kv/put', headers: { origin: 'https://a.example' } });
    expect(body).toBe('pages of https://a.example may not use this API; --cors=https://a.example lets them\n');
  });
});

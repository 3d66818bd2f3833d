import { describe, expect, test } from 'vitest';
import { AuthenticateResponse, WatchResponse } from '../../../src/base/wire/index.js';
import { KeelClient } from '../../../src/client/index.js';
import { VirtualTime } from '../../support/time/virtual-time.js';
import { FakeNetwork } from '../fake.js';

const OLD = 'etcdserver: revision of auth store is old';
const INVALID = 'etcdserver: invalid auth token';
const NO_USER = 'etcdserver: user name is empty';
const DENIED = 'etcdserver: permission denied';
const LIMIT_MS = 5000;

const LOGINS = { password: { auth: { name: 'app', password: 'secret' } }, certificate: {}, token: { token: 'given' } };

/** Each kind of request settles when it has failed. */
const REQUESTS: Record<string, (client: KeelClient) => Promise<unknown>> = {
  write: (client) => client.put('a', ''),
  stream: (client) => client.kv.stream('a').next(),
  renewal: (client) => client.lease.keepAlive(1n, { ttl: LIMIT_MS / 1000 }).lost,
  watch: (client) => client.watch('a').created(),
};

/** Refuses each attempt with this message, until the request fails or its time is well over. */
async function refuse(request: string, login: keyof typeof LOGINS, message: string) {
  const time = new VirtualTime();
  const network = new FakeNetwork(time.env());
  let attempts = 0;
  network.answer.set('a', (call) => {
    if (call.path.endsWith('Authenticate')) return call.ok(AuthenticateResponse.encode({ token: 'new' }));
    if (call.path.endsWith('Put')) attempts++;
    call.fail(3, message);
  });
  const client = new KeelClient({
    endpoints: 'a',
    dialer: network,
    env: time.env(),
    requestTimeoutMs: LIMIT_MS,
    ...LOGINS[login],
  });
  let error: unknown;
  void REQUESTS[request]!(client)
    .catch((err) => err)
    .then((err) => (error = err));
  const began = time.now;
  while (error === undefined && time.now - began < 2 * LIMIT_MS) {
    time.advance(25);
    for (const stream of network.streams.splice(0)) {
      attempts++;
      if (request !== 'watch') stream.end(3, message);
      else stream.push(WatchResponse.encode({ created: true, canceled: true, cancelReason: message }));
    }
    await new Promise(setImmediate);
  }
  return { attempts, error, tookMs: time.now - began };
}

describe.each(Object.keys(REQUESTS))('a %s that the auth store refuses (C16)', (request) => {
  test.each([
    ['password', OLD],
    ['password', INVALID],
    ['certificate', OLD],
  ] as const)('is repeated with back-off for all its time, with a %s and "%s"', async (login, message) => {
    const { attempts, tookMs, error } = await refuse(request, login, message);
    expect(tookMs).toBeGreaterThanOrEqual(LIMIT_MS);
    expect(error === undefined).toBe(request === 'watch');
    expect(attempts).toBeGreaterThan(8);
    expect(attempts).toBeLessThan(20);
  });

  test.each([
    ['token', OLD],
    ['token', INVALID],
    ['certificate', NO_USER],
    ['certificate', DENIED],
    ['password', DENIED],
    ['password', NO_USER],
  ] as const)('fails at once with a %s and "%s"', async (login, message) => {
    const { tookMs, error } = await refuse(request, login, message);
    expect(error).toMatchObject({ message });
    expect(tookMs).toBeLessThan(500);
  });
});

test('a write that was refused until its deadline names the refusal, and has not happened (C16)', async () => {
  expect((await refuse('write', 'certificate', OLD)).error).toMatchObject({
    code: 'ERR_DEADLINE_EXCEEDED',
    mayHaveHappened: false,
    cause: { code: 'ERR_AUTH_OLD_REVISION' },
  });
});

import { afterAll, expect, test, vi } from 'vitest';
import { Compare, KeelClient, KeelError, Op } from '../../../src/client/index.js';

/** No member listens here, so a call that passes validation ends at its deadline. */
const client = new KeelClient({ endpoints: 'http://127.0.0.1:1', requestTimeoutMs: 200 });
afterAll(() => client.close());

// Programs in JavaScript hand in what TypeScript would refuse.
const any = (value?: unknown): any => value;
const BYTES = 'text or bytes (a string, Buffer or Uint8Array)';

test.each<[string, () => Promise<unknown>, string]>([
  ['no value', () => client.put('a', any()), `a value must be ${BYTES}, not undefined`],
  ['a number for a value', () => client.put('a', any(5)), `a value must be ${BYTES}, not 5`],
  ['no key', () => client.get(any()), `a key must be ${BYTES}, not undefined`],
  ['no key to delete', () => client.delete(any(null)), `a key must be ${BYTES}, not null`],
  [
    'a revision as text',
    () => client.get('a', { revision: any('5') }),
    'revision must be a whole number, not a string',
  ],
  ['a limit that is no number', () => client.get('a', { limit: Number.NaN }), 'limit must be a whole number, not NaN'],
  ['a lease as a number', () => client.put('a', 'b', { lease: any(5) }), 'lease must be a bigint, such as 5n, not 5'],
  [
    'an order unknown',
    () => client.get('a', { sortOrder: any('up') }),
    'sortOrder must be one of NONE, ASCEND, DESCEND, not undefined',
  ],
  ['no transaction', () => client.txn(any()), 'a transaction must be { compare, success, failure }, not undefined'],
  ['an operation alone', () => client.txn({ success: any(Op.get('a')) }), 'success must be an array, not an object'],
  [
    'an operation by hand',
    () => client.txn({ success: [any({ put: 'a' })] }),
    'each part of success must be made by Op, not an object',
  ],
  ['no TTL', () => client.lease.grant(any()), 'ttl must be a whole number, not undefined'],
  ['a lease to revoke as text', () => client.lease.revoke(any('5')), 'id must be a bigint, such as 5n, not a string'],
  ['a user without a password', () => client.auth.userAdd('a', any()), 'password must be text, not undefined'],
  [
    'a permission unknown',
    () => client.auth.roleGrantPermission('r', any('rw'), 'a'),
    'permType must be one of READ, WRITE, READWRITE, not -1',
  ],
  ['one URL for several', () => client.cluster.memberAdd(any('http://a:1')), 'peerUrls must be an array, not a string'],
  [
    'the prefix as an option',
    () => client.delete('', { prefix: any('app/') }),
    'prefix must be true or false, not a string',
  ],
  [
    'a controller for a signal',
    () => client.get('a', { signal: any(new AbortController()) }),
    'signal must be an AbortSignal, not an object',
  ],
  [
    'a TTL with which its key would stay for ever',
    () => client.put('a', '', { ttl: Number.NaN }),
    'ttl must be a whole number of seconds above 0, not NaN',
  ],
  [
    'a TTL and a lease',
    () => client.put('a', '', { ttl: 5, lease: 1n }),
    'put: give at most one of ttl, lease and ignoreLease',
  ],
  [
    'null for a guard',
    () => client.put('a', '', { guard: any(null) }),
    'guard must be a condition, such as lock.guard(), not null',
  ],
  [
    'a function for a guard',
    () => client.update('a', () => '', { guard: any(() => {}) }),
    'guard must be a condition, such as lock.guard(), not a function',
  ],
  [
    'a guard that it would ignore',
    () => client.lease.revoke(1n, any({ guard: Compare.exists('b') })),
    'a call: unknown option "guard". Did you mean a call that takes a guard: put, delete, update or stm?',
  ],
])('a call with %s rejects with a KeelError that names it', async (_, call, message) => {
  const err = await call().catch((err: unknown) => err);
  expect(err).toBeInstanceOf(KeelError);
  expect(err).toMatchObject({ code: 'ERR_INVALID_ARGUMENT', message, mayHaveHappened: false });
});

test.each<[string, () => unknown, string]>([
  [
    'a watch',
    () => client.watch('a', { startRevision: any('5') }),
    'startRevision must be a whole number, not a string',
  ],
  ['a lease that is kept alive', () => client.lease.keepAlive(any(5)), 'id must be a bigint, such as 5n, not 5'],
  ['an operation', () => Op.put('a', any()), `a value must be ${BYTES}, not undefined`],
  [
    'a condition',
    () => Compare.version('a', any('=='), 0),
    'result must be one of EQUAL, GREATER, LESS, NOT_EQUAL, not undefined',
  ],
])('%s with an invalid argument throws an error that names it', (_, make, message) => {
  expect(make).toThrow(new KeelError('ERR_INVALID_ARGUMENT', message));
});

test.each<[string, object, string]>([
  [
    'the path of a certificate',
    { tls: { ca: '/etc/ca.pem' } },
    "tls.ca holds no PEM: pass the file's content, not its path",
  ],
  [
    'a certificate without its key',
    { tls: { cert: Buffer.from('-----BEGIN CERTIFICATE-----') } },
    'tls.cert and tls.key belong together',
  ],
  ['a user without a password', { auth: { name: 'a' } }, 'password must be text, not undefined'],
  ['a function for a token', { token: Date.now }, 'token must be text, not a function'],
  ['a promise for a token', { token: Promise.resolve('a') }, 'token must be ASCII text'],
  ['a number for an endpoint', { endpoints: [2379] }, 'an endpoint must be text or a URL, not of type number'],
])('a client with %s is refused (C6)', (_, options, message) => {
  expect(() => new KeelClient({ endpoints: 'https://127.0.0.1:1', ...options })).toThrow(message);
});

test('a value without a clear meaning causes one warning, and text with a clear meaning none (C6)', async () => {
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  const options = {
    endpoints: '127.0.0.1:1',
    dialTimeoutMs: Number.NaN,
    requestTimeoutMs: any('5'),
    maxReceiveBytes: -1,
  };
  await new KeelClient(options).close();
  await new KeelClient(options).close();
  expect(warn.mock.calls).toEqual([
    [
      'dialTimeoutMs must be a number that is not negative, not NaN; the default applies',
      { code: 'WARN_INVALID_OPTION' },
    ],
  ]);
  warn.mockRestore();
});

test('an endpoint may be a URL object', async () => {
  await using one = new KeelClient({ endpoints: new URL('http://ann:secret@127.0.0.1:1') });
  expect(one.endpoints).toEqual(['http://127.0.0.1:1']);
  one.setEndpoints([new URL('https://[::1]'), new URL('http://127.0.0.1:80'), new URL('unix:///a b'), '127.0.0.1:2']);
  expect(one.endpoints).toEqual(['https://[::1]:443', 'http://127.0.0.1:80', 'unix:///a b', '127.0.0.1:2']);
});

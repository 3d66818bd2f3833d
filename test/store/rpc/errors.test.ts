import { describe, expect, test } from 'vitest';
import { CHECK_STATUS, SERVER_STATUS, statusOf, unknownPath } from '../../../src/store/rpc/errors.js';
import type { ServerErrorCode } from '../../../src/store/server/index.js';
import { refusal, ServerError } from '../../../src/store/server/index.js';

describe('the table of errors', () => {
  test('has the codes that etcd really sends', () => {
    // etcd defines ResourceExhausted and FailedPrecondition for these two, but sends Unknown.
    expect(SERVER_STATUS.ERR_TOO_MANY_REQUESTS).toEqual({ code: 2, message: 'etcdserver: too many requests' });
    expect(SERVER_STATUS.ERR_NOT_ENOUGH_STARTED.code).toBe(2);
    expect(SERVER_STATUS.ERR_DEADLINE).toEqual({ code: 4, message: 'context deadline exceeded' });
    expect(SERVER_STATUS.ERR_CANCELED).toEqual({ code: 1, message: 'context canceled' });
  });

  test('has a different text for each error', () => {
    const texts = Object.values(SERVER_STATUS)
      .map(({ message }) => message)
      .filter((message) => message !== '');
    expect(new Set(texts).size).toBe(texts.length);
  });

  test('has the same status for a failed validation and the error of a member', () => {
    for (const status of Object.values(CHECK_STATUS)) expect(Object.values(SERVER_STATUS)).toContain(status);
  });

  test('uses the message of an error without a text in the table', () => {
    expect(statusOf(new ServerError('ERR_INTERNAL', 'disk on fire'))).toEqual({ code: 2, message: 'disk on fire' });
    expect(statusOf(new ServerError('ERR_NOT_BUILT', 'not there yet'))).toEqual({ code: 12, message: 'not there yet' });
    expect(statusOf(refusal('ERR_COMPACTED')).message).toBe('etcdserver: mvcc: required revision has been compacted');
  });

  test('maps an unknown code to Unknown, with the message', () => {
    expect(statusOf(new ServerError('ERR_NEW' as ServerErrorCode, 'new'))).toEqual({ code: 2, message: 'new' });
  });
});

test.each([
  ['/a.B/C', 'unknown service a.B'],
  ['/etcdserverpb.KV/', 'unknown method  for service etcdserverpb.KV'],
  ['/etcdserverpb.KV/Range/x', 'unknown service etcdserverpb.KV/Range'],
  ['/Range', 'malformed method name: "/Range"'],
  ['', 'malformed method name: ""'],
])('the unknown path %j is Unimplemented', (path, message) => {
  expect(unknownPath(path, (name) => name === 'etcdserverpb.KV')).toEqual({ code: 12, message });
});

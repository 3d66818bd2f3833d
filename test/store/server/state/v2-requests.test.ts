import { expect, test } from 'vitest';
import { decodeInternalRequest, InternalKind, V2Request } from '../../../../src/base/wire/index.js';
import { decodeV2 } from '../../../../src/store/server/state/v2-requests.js';

/** Logged by an etcd 3.5, bare and not inside an InternalRaftRequest. */
function logged(path: string, val: string, method = 'PUT'): ReturnType<typeof decodeV2> {
  const { kind, body } = decodeInternalRequest(V2Request.encode({ id: 5n, method, path, val }));
  expect(kind).toBe(InternalKind.V2);
  return decodeV2(body);
}

test('members and cluster versions that an etcd 3.5 logs are read', () => {
  const attributes = '{"name":"m1","clientURLs":["http://a:1"]}';
  expect(logged('/0/members/8e9e05c52164694d/attributes', attributes)).toEqual({
    memberId: 0x8e9e05c52164694dn,
    name: 'm1',
    clientUrls: ['http://a:1'],
  });
  expect(logged('/0/members/1/attributes', '{"name":"m1"}')).toEqual({ memberId: 1n, name: 'm1', clientUrls: [] });
  expect(logged('/0/version', '3.5.0')).toEqual({ clusterVersion: '3.5.0' });
});

test('other requests of the v2 API have no effect', () => {
  expect(logged('/1/key', 'value')).toBeNull();
  expect(logged('/0/version', '', 'DELETE')).toBeNull();
});

import { V2Request } from '../../../base/wire/index.js';

/** A fact about the cluster that an etcd 3.5 logs as a request of its v2 API. */
export type V2Fact =
  | { readonly memberId: bigint; readonly name: string; readonly clientUrls: string[] }
  | { readonly clusterVersion: string };

/** @returns null for any other request, such as a client's write. Keel does not keep the keys of the v2 API. */
export function decodeV2(body: Buffer): V2Fact | null {
  const { method, path, val } = V2Request.decode(body);
  if (method !== 'PUT') return null;
  if (path === '/0/version') return { clusterVersion: val };
  const id = /^\/0\/members\/([0-9a-f]{1,16})\/attributes$/.exec(path)?.[1];
  if (id === undefined) return null;
  const { name = '', clientURLs } = JSON.parse(val) as { name?: string; clientURLs?: string[] | null };
  return { memberId: BigInt(`0x${id}`), name, clientUrls: clientURLs ?? [] };
}

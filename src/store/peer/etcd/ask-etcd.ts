import {
  LeaseInternalRequest,
  LeaseInternalResponse,
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
} from '../../../base/wire/index.js';
import type { PeerReply } from '../api.js';
import { peerError } from '../connection/pending-requests.js';
import type { RequestKind } from '../requests/requests.js';
import type { HttpClient, HttpRequest, HttpResponse } from './http-client.js';
import { parseMembers } from './member-json.js';
import { codeIn } from './texts.js';

/** How to send one kind of request between members to an etcd: the HTTP request, and how to read its response. */
interface Question {
  readonly method: 'GET' | 'POST';
  readonly path: string;
  readonly type: string;
  /** Auth token of the client on whose behalf the member sends the request. */
  readonly token?: string;
  readonly body: Buffer | null;
  /** Converts etcd's response into the response that a Keel member would have given. */
  readonly read: (response: HttpResponse) => unknown;
  /** The result to return if etcd responds with 404. */
  readonly missing?: unknown;
}

/** @returns null for a request that only Keel's members know */
function questionOf(kind: RequestKind, request: unknown): Question | null {
  const fields = request as { id?: string; keys?: boolean; revision?: number; token?: string };
  const { id = '0', keys = false, revision, token = '' } = fields;
  switch (kind) {
    case 'lease-renew':
      return {
        method: 'POST',
        path: '/leases',
        type: 'application/protobuf',
        body: LeaseKeepAliveRequest.encode({ id: BigInt(id) }),
        read: ({ body }) => LeaseKeepAliveResponse.decode(body).ttl,
        missing: 0,
      };
    case 'lease-ttl':
      return {
        method: 'POST',
        path: '/leases/internal',
        type: 'application/protobuf',
        body: LeaseInternalRequest.encode({ leaseTimeToLiveRequest: { id: BigInt(id), keys } }),
        read: ({ body }) => {
          const times = LeaseInternalResponse.decode(body).leaseTimeToLiveResponse;
          return { ttl: times?.ttl ?? -1, grantedTtl: times?.grantedTtl ?? 0, keys: times?.keys ?? [] };
        },
        missing: { ttl: -1, grantedTtl: 0, keys: [] },
      };
    case 'member-promote':
      return {
        method: 'POST',
        path: `/members/promote/${BigInt(id)}`,
        type: 'application/json',
        token,
        body: null,
        read: ({ body }) =>
          parseMembers(body.toString()).map((member) => ({ ...member, id: BigInt(`0x${member.id}`).toString() })),
      };
    case 'hash-kv':
      return {
        method: 'GET',
        path: '/members/hashkv',
        type: 'application/json',
        body: Buffer.from(JSON.stringify({ revision })),
        read: ({ body }) => {
          const { header, hash, compact_revision } = JSON.parse(body.toString()) as {
            header?: { revision?: number };
            hash?: number;
            compact_revision?: number;
          };
          const found = { revision: header?.revision ?? 0, compactRevision: compact_revision ?? 0, hash: hash ?? 0 };
          if (!Object.values(found).every(Number.isSafeInteger)) throw new RangeError('not a hash');
          return found;
        },
      };
    default:
      return null;
  }
}

/** Sends a request to an etcd member, and translates the response into Keel's format and error codes. May call back synchronously. */
export function askEtcd(
  client: HttpClient,
  identity: Readonly<Record<string, string>>,
  question: { readonly kind: RequestKind; readonly body: unknown; readonly timeoutMs: number },
  cb: PeerReply,
): void {
  const { kind, timeoutMs } = question;
  if (kind === 'members') return askMembers(client, timeoutMs, cb);
  const asked = questionOf(kind, question.body);
  if (asked === null) return cb(peerError('ERR_UNKNOWN_REQUEST', `an etcd member answers no request ${kind}`), null);
  const { method, path, type, token = '', body, read } = asked;
  const headers = { ...identity, 'Content-Type': type, ...(/^[!-~]+$/.test(token) && { Authorization: token }) };
  const request: HttpRequest = { method, path, headers, body };
  client.call(request, timeoutMs, (err, response) => {
    if (err !== null || response === null) return cb(err, null);
    if (response.status === 404 && 'missing' in asked) return cb(null, asked.missing);
    if (response.status === 200) return settle(cb, () => read(response));
    const text = response.body.toString().trim();
    // Do not retry a refused promotion. etcd hides the reason, such as a missing token, and would refuse again.
    const isFinal = kind === 'member-promote' && text.includes('Internal Server Error');
    // Any other unknown error, such as the leader's own timeout, may be transient.
    const code = codeIn(text) ?? (isFinal ? 'ERR_PEER_REFUSED' : 'ERR_PEER_UNREACHABLE');
    cb(peerError(code, `${path} answered ${response.status}: ${text}`), null);
  });
}

/** Asks for the members and the cluster version, which etcd serves at two separate endpoints. */
function askMembers(client: HttpClient, timeoutMs: number, cb: PeerReply): void {
  const get = (path: string, done: (response: HttpResponse) => void): void =>
    client.call({ method: 'GET', path, headers: {}, body: null }, timeoutMs, (err, response) => {
      if (response?.status === 200) done(response);
      else cb(err ?? peerError('ERR_PEER_UNREACHABLE', `${path} answered ${response?.status}`), null);
    });
  get('/members', (members) =>
    get('/version', (version) =>
      settle(cb, () => {
        const { etcdcluster } = JSON.parse(version.body.toString()) as { etcdcluster?: string };
        return {
          clusterId: members.headers.get('x-etcd-cluster-id') ?? '0',
          clusterVersion: /^\d/.test(etcdcluster ?? '') ? etcdcluster : null,
          members: parseMembers(members.body.toString()),
        };
      }),
    ),
  );
}

/** Calls back with the result of `read`. An exception from `read` means a bad response, since the peer's JSON may have any shape. */
function settle(cb: PeerReply, read: () => unknown): void {
  let response: unknown;
  try {
    response = read();
  } catch (err) {
    return cb(peerError('ERR_PEER_UNREACHABLE', `not an etcd member: ${(err as Error).message}`), null);
  }
  cb(null, response);
}

import { hex } from '../../../base/util/bytes/hex.js';
import { isoTime } from '../../../base/util/text/iso-time.js';
import {
  LeaseInternalRequest,
  LeaseInternalResponse,
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  ResponseHeader,
} from '../../../base/wire/index.js';
import type { PeerHandlers } from '../api.js';
import { isMalformed } from '../frames/malformed.js';
import type { PeerIdentity } from '../identity/peer-identity.js';
import type { RequestKind, ResponseOf } from '../requests/requests.js';
import type { ListedMember } from './member-json.js';
import { memberJson } from './member-json.js';
import { etcdText } from './texts.js';

export interface EndpointCall {
  readonly method: string;
  readonly path: string;
  /** Member that asks; 0n if unknown. */
  readonly from: bigint;
  readonly clusterId: string | undefined;
  readonly body: Buffer;
}

export interface EndpointResponse {
  readonly status: number;
  readonly type: string;
  readonly body: Buffer;
}

interface Asked {
  readonly call: EndpointCall;
  readonly identity: PeerIdentity;
  /** Wall clock time, ms. */
  readonly now: number;
  respond(response: EndpointResponse): void;
  /** Passes a request to the handlers. `done` converts the result to an HTTP response. An error gets its status from `statuses`. */
  ask<K extends RequestKind>(
    kind: K,
    body: unknown,
    statuses: Statuses,
    done: (value: ResponseOf<K>) => EndpointResponse,
  ): void;
}

/** The HTTP status for each error code. `other` applies to all codes that are not listed, and is 500 by default. */
type Statuses = Readonly<Record<string, number>>;

const NO_STATUSES: Statuses = {};
const LEASE_STATUSES: Statuses = { ERR_TIMEOUT: 408, other: 400 };
const PROMOTE_STATUSES: Statuses = {
  ERR_MEMBER_NOT_FOUND: 404,
  ERR_MEMBER_NOT_LEARNER: 412,
  ERR_LEARNER_NOT_READY: 412,
};

const PROMOTE = '/members/promote/';

/** etcd's requests between members, except raft's messages, keyed by `METHOD path`. */
const ENDPOINTS: Readonly<Record<string, (asked: Asked) => void>> = {
  'GET /members': ({ ask }) => ask('members', {}, NO_STATUSES, ({ members }) => list(members)),
  'GET /version': ({ ask, identity }) =>
    ask('members', {}, NO_STATUSES, ({ clusterVersion }) =>
      json({ etcdserver: identity.version, etcdcluster: clusterVersion ?? 'not_decided' }),
    ),
  'GET /downgrade/enabled': ({ ask }) =>
    ask('members', {}, NO_STATUSES, ({ isDowngrading }) => text(200, `${isDowngrading === true}`)),
  'GET /raft/probing': ({ respond, now }) => respond(json({ OK: true, Now: isoTime(now) })),
  'GET /members/hashkv': ({ ask, respond, call, identity }) => {
    const own = hex(identity.clusterId);
    if ((call.clusterId ?? own) !== own) return respond(text(412, etcdText('ERR_CLUSTER_ID_MISMATCH', '')));
    const revision = (JSON.parse(call.body.toString()) as { revision?: unknown } | null)?.revision ?? 0;
    ask('hash-kv', { revision }, { other: 400 }, (found) =>
      json({ header: { revision: found.revision }, hash: found.hash, compact_revision: found.compactRevision }),
    );
  },
  'POST /leases': ({ ask, call }) => {
    const { id } = LeaseKeepAliveRequest.decode(call.body);
    ask('lease-renew', { id: id.toString() }, LEASE_STATUSES, (ttl) =>
      ttl === 0 ? NO_LEASE : protobuf(LeaseKeepAliveResponse.encode({ id, ttl })),
    );
  },
  'POST /leases/internal': ({ ask, call }) => {
    const { id = 0n, keys = false } = LeaseInternalRequest.decode(call.body).leaseTimeToLiveRequest ?? {};
    const request = { id: id.toString(), keys };
    ask('lease-ttl', request, LEASE_STATUSES, (found) => {
      if (found.ttl < 0) return NO_LEASE;
      // Always send a header: an etcd panics if this response has none.
      const header = ResponseHeader.make();
      return protobuf(LeaseInternalResponse.encode({ leaseTimeToLiveResponse: { header, id, ...found } }));
    });
  },
  [`POST ${PROMOTE}`]: ({ ask, respond, call }) => {
    const id = call.path.slice(PROMOTE.length);
    if (!/^\d{1,20}$/.test(id)) return respond(text(404, `member ${id} not found in cluster`));
    ask('member-promote', { id }, PROMOTE_STATUSES, (members) =>
      // The response to `member-promote` has decimal ids, but `list` expects hexadecimal ids.
      list((members as ListedMember[]).map((member) => ({ ...member, id: hex(BigInt(member.id)) }))),
    );
  },
};
const PATHS = new Set(Object.keys(ENDPOINTS).map((name) => name.split(' ')[1]));

/** @param wall time in ms. @returns false for a path that etcd's peer port does not have */
export function serveEtcd(
  call: EndpointCall,
  identity: PeerIdentity,
  handlers: PeerHandlers,
  wall: number,
  respond: (response: EndpointResponse) => void,
): boolean {
  const path = call.path.startsWith(PROMOTE) ? PROMOTE : call.path;
  if (!PATHS.has(path)) return false;
  const endpoint = ENDPOINTS[`${call.method} ${path}`];
  if (endpoint === undefined) {
    respond(text(405, 'Method Not Allowed'));
    return true;
  }
  const ask: Asked['ask'] = (kind, body, statuses, done) =>
    handlers.onRequest(call.from, kind, body, (err, value) => {
      if (err === null) respond(done(value as never));
      else respond(text(statuses[err.code] ?? statuses.other ?? 500, etcdText(err.code, err.message)));
    });
  try {
    endpoint({ call, identity, now: wall, respond, ask });
  } catch (err) {
    if (!isMalformed(err) && !(err instanceof SyntaxError)) throw err;
    respond(text(400, 'error unmarshalling request'));
  }
  return true;
}

/** Makes a response in plain text; errors end with a newline, as Go's do. */
export function text(status: number, body: string): EndpointResponse {
  return { status, type: 'text/plain; charset=utf-8', body: Buffer.from(status === 200 ? body : `${body}\n`) };
}

function json(value: object): EndpointResponse {
  return { status: 200, type: 'application/json', body: Buffer.from(`${JSON.stringify(value)}\n`) };
}

function list(members: readonly ListedMember[]): EndpointResponse {
  return { status: 200, type: 'application/json', body: Buffer.from(`[${members.map(memberJson).join()}]\n`) };
}

function protobuf(body: Buffer): EndpointResponse {
  return { status: 200, type: 'application/protobuf', body };
}

const NO_LEASE = text(404, etcdText('ERR_LEASE_NOT_FOUND', ''));

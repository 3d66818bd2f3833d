import type { Check } from './field-checks.js';
import { isBytes, isHexId, isId, isInteger, isLeaseId, isTexts } from './field-checks.js';
import type { LinkReport } from './link-report.js';
import type { MembersResponse } from './members-response.js';
import type { RuleNews } from './rule-news.js';
import { isRuleNews } from './rule-news.js';

type Empty = Record<never, never>;
type HashPoints = readonly (readonly [index: number, hash: number])[];

/**
 * All requests between members, by kind. Other releases read these fields, so a field may be added, but never changed.
 * IDs are decimal strings unless a row says otherwise.
 */
export interface PeerRequests {
  /** Describes the cluster to anybody who asks. */
  members: { request: Empty; response: MembersResponse };
  /** Asks the leader for a new ID for the empty member at these URLs. */
  rejoin: { request: { peerUrls: readonly string[] }; response: null };
  /** Asks an empty member for the nonce of its new ID. The IDs are hexadecimal. Only a leader with --members-file sends a name. */
  'give-up-id': { request: { clusterId: string; id: string; name?: string }; response: number };
  /**
   * Asks an empty member what it sees at --restore-from: a description of the snapshot file, or else the end of each history of the backup.
   * The response is null if the member cannot read the source.
   */
  'restore-source': {
    request: Empty;
    response: { file: string; histories: readonly { history: string; index: number; revision: number }[] } | null;
  };
  /** Asks the leader to append a configuration change. Older releases send no `rule`. */
  'conf-change': {
    request: { id: string; type: number; nodeId: string; context: Uint8Array; rule?: string };
    response: 'taken';
  };
  /** The response lists the members after the promotion. */
  'member-promote': { request: { id: string; token?: string }; response: readonly object[] };
  /** The response is the TTL in seconds, or 0 if the lease does not exist. */
  'lease-renew': { request: { id: string }; response: number };
  'lease-ttl': {
    request: { id: string; keys?: boolean };
    response: { ttl: number; grantedTtl: number; keys: string[] };
  };
  /**
   * A new leader asks the leader of `term` for the remaining times of up to `limit` further leases. A response without rows is the last.
   * server/requests/lease-times-codec.ts has the format.
   */
  'lease-times': { request: { term: number; limit: number }; response: { index: number; rows: Uint8Array } };
  'hash-kv': { request: { revision: number }; response: { revision: number; compactRevision: number; hash: number } };
  /** Asks for the hashes at the spaced indexes, and `withRecent` also for those at each of the last entries. */
  'state-hashes': {
    request: { withRecent?: boolean };
    response: {
      format: number;
      points: HashPoints;
      isQuarantined?: boolean;
      /** The state comes from a snapshot, and the other voters have not agreed with it yet. */
      isCopy?: boolean;
      /** The content hash. It `isNeeded` if the member has no state hash. It began at the index `since`, which is 0 if there is none. */
      content?: { isNeeded: boolean; appliedIndex: number; since: number; isScanning: boolean; points: HashPoints };
    };
  };
  /** The leader tells a member that its state differs from that of the members in `sound`. */
  diverged: { request: { format: number; index: number; sound: readonly string[] }; response: Empty };
  /** Serves `keelctl top`. The response is an encoded TopMember. */
  traffic: { request: { sort: string }; response: Uint8Array };
  /** Serves `keelctl limit`. The response is an encoded TopMember. If the change `isSpread` by `rules`, only Keel 0.12.0 executes `request`. */
  limit: { request: { request: Uint8Array; isSpread?: boolean }; response: Uint8Array };
  /** Asks for the `max` fullest prefixes. The response is an encoded QuotaResponse. */
  quota: { request: { max: number }; response: Uint8Array };
  /** Spreads changes of limits and quotas. The response is what the member then knows about the same keys, or with `wantsAll` about all. */
  rules: { request: { news: readonly RuleNews[]; wantsAll?: boolean }; response: readonly RuleNews[] };
  /** Both sides send the `Status` of server/backup/peers.ts, and the backup checks its fields. */
  backup: { request: object; response: object };
  /** Measures a round trip. The response is the member's `Clock.busy`. */
  probe: { request: Empty; response: number };
  /** Shows that large packets pass in both directions. The response is the padding. */
  echo: { request: { padding: Uint8Array }; response: Uint8Array };
  /** A follower tells the leader that one of its links has become slower, or was lost or restored. */
  'links-changed': { request: Empty; response: null };
  /** The leader asks a voter how fit it is, and to probe its links for `forMs`, which may be 0. */
  'measure-links': { request: { forMs: number }; response: LinkReport };
  /** The leader announces a hand-over for speed. No member may begin another within `restMs`. */
  'hand-over': { request: { restMs: number }; response: null };
  /** The leader tells a member that the operator has chosen it to lead in `term`. */
  'chosen-leader': { request: { term: number }; response: null };
}

export type RequestKind = keyof PeerRequests;
export type RequestOf<K extends RequestKind> = Readonly<PeerRequests[K]['request']>;
export type ResponseOf<K extends RequestKind> = PeerRequests[K]['response'];

/** Fields that the handler of each kind of request relies on. */
const CHECKS: { readonly [K in RequestKind]: { readonly [Field in keyof RequestOf<K>]?: Check } } = {
  members: {},
  rejoin: { peerUrls: isTexts },
  'give-up-id': { clusterId: isHexId, id: isHexId },
  'restore-source': {},
  'conf-change': {
    id: isId,
    nodeId: isId,
    type: (type) => type === 0 || type === 1 || type === 2 || type === 3,
    context: isBytes,
    rule: (rule) => rule === undefined || typeof rule === 'string',
  },
  'member-promote': { id: isId },
  'lease-renew': { id: isLeaseId },
  'lease-ttl': { id: isLeaseId },
  'lease-times': { term: isInteger, limit: isInteger },
  'hash-kv': { revision: isInteger },
  'state-hashes': {},
  diverged: { index: isInteger, sound: (ids) => Array.isArray(ids) && ids.every(isId) },
  traffic: { sort: (sort) => typeof sort === 'string' },
  limit: { request: isBytes },
  quota: { max: isInteger },
  rules: { news: isRuleNews },
  backup: {},
  probe: {},
  echo: { padding: isBytes },
  'links-changed': {},
  'measure-links': { forMs: isInteger },
  'hand-over': { restMs: isInteger },
  'chosen-leader': { term: isInteger },
};

export function isRequestKind(kind: string): kind is RequestKind {
  return Object.hasOwn(CHECKS, kind);
}

/** Checks a request at the peer port, which anybody who reaches the port can send. @returns what is wrong with it, or null */
export function requestError(kind: string, body: unknown): string | null {
  if (typeof body !== 'object' || body === null) return `request ${kind}: the body is not an object`;
  for (const [field, isValid] of Object.entries<Check>(isRequestKind(kind) ? CHECKS[kind] : {})) {
    if (!isValid((body as Record<string, unknown>)[field])) return `request ${kind}: invalid ${field}`;
  }
  return null;
}

import type { PutRequest, RangeRequest, TxnRequest, WatchCreateRequest } from '../../../src/base/wire/index.js';
import {
  EventType,
  FilterType,
  KV,
  Lease,
  makeWatchRequest,
  OpKind,
  Watch,
  WatchKind,
} from '../../../src/base/wire/index.js';
import type { SimNode } from '../../../src/sim/env/node.js';
import { checkTxn } from '../../../src/store/mvcc/index.js';
import { same } from '../../store/mvcc/support/answers.js';
import type { Step } from '../../store/mvcc/support/model.js';
import { compareAtBorders, put, range, resolveRevisionOffset, resolveTxn } from '../../store/mvcc/support/requests.js';
import { inRange, Twin } from '../../store/mvcc/support/twin.js';
import { ApiCluster, ELECTION_MS, LEASE_CHECK_MS } from './api-cluster.js';
import { deleteReply, kvOf, putReply, rangeReply, txnReply } from './api-replies.js';
import { describeRequest } from './describe-request.js';
import type { Note } from './steps-layer.js';

/** The steps of the store's model that are calls of the API. */
export const CALLS = ['put', 'delete', 'txn', 'range', 'compact', 'grant', 'revoke', 'watch', 'cancel'] as const;

/** The whole life of a short lease. Each extension comes just before the lease would expire. */
interface Expiry {
  readonly do: 'expiry';
  readonly key: string;
  readonly ttl: number;
  readonly extensions: readonly ('renewal' | 'new leader')[];
  /** Whether a renewal arrives just after the lease's end, when the leader has usually not revoked the lease yet. */
  readonly isRenewedLate: boolean;
}

export type ApiStep =
  | Extract<Step, { do: (typeof CALLS)[number] }>
  | Expiry
  | { readonly do: 'powerCut' | 'toggleFollower' | 'moveLeader' };

const LONG_TTL = 3600;
/** etcd raises a TTL to one and a half election timeouts, rounded up. */
const TTL_MIN = 2;
const SHORT_LEASE = 9n;
/** The distance from a lease's end at which it is looked at. A few calls fit into it. */
const MARGIN_MS = 150;

/** Makes each call on a cluster and on the model of the store, and compares the answers. */
export class ApiModel {
  readonly #cluster: ApiCluster;
  readonly #twin = new Twin();
  readonly #note: Note | undefined;
  /** For each open watch, the function that checks its events and cancels it. */
  readonly #watches: (() => void)[] = [];

  constructor(seed: number, size: number, note?: Note) {
    this.#cluster = new ApiCluster(seed, size, note);
    this.#note = note;
  }

  /** @param nth picks the member that gets the call */
  step(step: ApiStep, nth: number): void {
    const cluster = this.#cluster;
    const twin = this.#twin;
    const node = cluster.pick(nth);
    switch (step.do) {
      case 'put':
        return this.#put(node, step.req);
      case 'delete':
        return same(cluster.call(node, KV.DeleteRange, step.req, deleteReply), twin.deleteRange(step.req));
      case 'txn':
        return this.#txn(node, compareAtBorders(resolveTxn(step.req, twin.rev, twin.compactRev), twin.now));
      case 'range':
        return this.#range(node, {
          ...step.req,
          revision: resolveRevisionOffset(step.req.revision, twin.rev, twin.compactRev),
        });
      case 'compact': {
        const request = { revision: twin.rev - step.back, physical: nth % 2 === 0 };
        return same(
          cluster.call(node, KV.Compact, request, () => 'done'),
          twin.compact(request.revision) ?? 'done',
        );
      }
      case 'grant':
        return this.#grant(node, step.id, LONG_TTL);
      case 'revoke':
        return same(
          cluster.call(node, Lease.LeaseRevoke, { id: step.id }, () => 'done'),
          twin.revoke(step.id) ? 'done' : 'lease-not-found',
        );
      case 'watch':
        return this.#watch(node, {
          ...step.req,
          startRevision: resolveRevisionOffset(step.req.startRevision, twin.rev, twin.compactRev),
        });
      case 'cancel':
        return this.#watches.shift()?.();
      case 'expiry':
        return this.#expiry(node, step);
      default:
        cluster[step.do]();
        this.#compareMembers();
    }
  }

  finish(): void {
    for (const end of this.#watches) end();
    this.#compareMembers();
  }

  #compareMembers(): void {
    for (const node of this.#cluster.serving) {
      this.#range(node, range({ key: '\0', rangeEnd: '\0' }));
      const ids = this.#cluster.call(node, Lease.LeaseLeases, {}, ({ leases }) => leases.map(({ id }) => id).sort());
      same(ids, [...this.#twin.leases].sort(), `the leases of ${node.name}`);
    }
  }

  #put(node: SimNode, request: PutRequest): void {
    same(this.#cluster.call(node, KV.Put, request, putReply), this.#twin.put(request));
  }

  #range(node: SimNode, request: RangeRequest): void {
    if (request.serializable) this.#cluster.settle();
    same(this.#cluster.call(node, KV.Range, request, rangeReply), this.#twin.range(request));
  }

  #txn(node: SimNode, request: TxnRequest): void {
    const branches = [request.success, request.failure];
    const putsTwice = branches.some((ops) => {
      const keys = ops.flatMap((op) => (op.kind === OpKind.PUT ? [op.request.key] : []));
      return new Set(keys).size < keys.length;
    });
    // The model does not know the other rules for overlapping writes.
    if (!putsTwice && checkTxn(request, 128) !== null) return;
    if (branches.flat().every((op) => op.kind === OpKind.RANGE && op.request.serializable)) this.#cluster.settle();
    same(this.#cluster.call(node, KV.Txn, request, txnReply), putsTwice ? 'duplicate-key' : this.#twin.txn(request));
  }

  #grant(node: SimNode, id: bigint, ttl: number): void {
    const seen = this.#cluster.call(node, Lease.LeaseGrant, { id, ttl }, (reply) => ({ id: reply.id, ttl: reply.ttl }));
    same(seen, this.#twin.grant(id) ? { id, ttl: Math.max(ttl, TTL_MIN) } : 'lease-exists');
  }

  #expiry(node: SimNode, { key, ttl: asked, extensions, isRenewedLate }: Expiry): void {
    const cluster = this.#cluster;
    const ttl = Math.max(asked, TTL_MIN);
    // The lease's time begins between the call and the leader's next check of leases.
    let earliest = cluster.nowMs + 1000 * ttl;
    this.#grant(node, SHORT_LEASE, asked);
    this.#put(node, put(key, '', { lease: SHORT_LEASE }));
    cluster.waitUntil(cluster.nowMs + 2 * LEASE_CHECK_MS);
    this.#timeToLive(node, { ttl: ttl - 1, grantedTtl: ttl, keys: [key] }, 'just after its grant');
    let latest = cluster.nowMs + 1000 * ttl;
    let hasNewLeader = false;
    for (const extension of [...extensions, null]) {
      cluster.waitUntil(earliest - MARGIN_MS);
      this.#timeToLive(node, { ttl: 0, grantedTtl: ttl, keys: [key] }, `${MARGIN_MS} ms before its end`);
      if (extension === null) break;
      const began = cluster.nowMs;
      // A transfer adds an election timeout and the time that the remaining times travel, but only once between two renewals.
      hasNewLeader = !hasNewLeader && extension === 'new leader' && cluster.moveLeader();
      if (!hasNewLeader) this.#renew(node, ttl);
      earliest = hasNewLeader ? earliest + ELECTION_MS : began + 1000 * ttl;
      latest = hasNewLeader ? latest + ELECTION_MS + cluster.nowMs - began : cluster.nowMs + 1000 * ttl;
    }
    if (isRenewedLate) {
      // A renewal in time fixes the lease's end to within the duration of that call.
      this.#renew(node, ttl);
      latest = cluster.nowMs + 1000 * ttl;
      cluster.waitUntil(latest + 1);
      this.#renew(node, 0);
    }
    cluster.waitUntil(latest + 2 * LEASE_CHECK_MS + MARGIN_MS);
    this.#twin.revoke(SHORT_LEASE);
    this.#timeToLive(node, { ttl: -1, grantedTtl: 0, keys: [] }, 'after its end');
    this.#renew(node, 0);
    this.#range(node, range({ key }));
  }

  #timeToLive(node: SimNode, expected: object, when: string): void {
    const request = { id: SHORT_LEASE, keys: true };
    const seen = this.#cluster.call(node, Lease.LeaseTimeToLive, request, ({ ttl, grantedTtl, keys }) => ({
      ttl,
      grantedTtl,
      keys,
    }));
    same(seen, expected, `lease ${SHORT_LEASE} ${when}`);
  }

  #renew(node: SimNode, expectedTtl: number): void {
    this.#note?.(`${node.name}: LeaseKeepAlive of lease ${SHORT_LEASE}`);
    const stream = this.#cluster.open(node, Lease.LeaseKeepAlive);
    stream.send({ id: SHORT_LEASE });
    this.#cluster.until(`${node.name} answers the renewal`, () => stream.received().length > 0);
    same(
      stream.received().map(({ id, ttl }) => ({ id, ttl })),
      [{ id: SHORT_LEASE, ttl: expectedTtl }],
      `the response to a renewal ${expectedTtl === 0 ? 'after' : 'before'} the end of lease ${SHORT_LEASE}`,
    );
  }

  #watch(node: SimNode, request: WatchCreateRequest): void {
    const { key, rangeEnd, startRevision } = request;
    const { rev, compactRev } = this.#twin;
    const start = startRevision || rev + 1;
    // The layer of the state machine checks refusals, and the events that a compaction leaves of its own revision.
    if (start < 0 || start === compactRev || !inRange(key, key, rangeEnd)) return;
    const name = `the watch ${describeRequest(request)}`;
    this.#cluster.settle();
    this.#note?.(`${node.name}: Watch ${describeRequest(request)}`);
    const stream = this.#cluster.open(node, Watch.Watch);
    const isCanceled = () => stream.received().some(({ canceled }) => canceled);
    stream.send(makeWatchRequest(WatchKind.CREATE, request));
    this.#cluster.until(`${name} is created`, () => stream.received()[0]?.created === true);
    same(stream.received()[0]?.header?.revision, rev, `the revision at which ${name} is created`);
    if (start < compactRev) {
      this.#cluster.until(`${name} is cancelled as compacted`, isCanceled);
      return same(stream.received().at(-1)?.compactRevision, compactRev, `the compact revision for ${name}`);
    }
    this.#watches.push(() => {
      if (!stream.isServed()) return;
      this.#cluster.settle();
      this.#cluster.waitUntil(this.#cluster.nowMs + 100);
      const events = stream.received().flatMap((response) => response.events);
      const seen = events.map(({ type, kv, prevKv }) => ({
        mod: kv?.modRevision,
        key: kv?.key,
        kv: type === EventType.PUT ? kvOf(kv) : null,
        prev: kvOf(prevKv),
      }));
      same(seen, this.#eventsFor(request, start), `the events of ${name}`);
      this.#note?.(`${node.name}: cancel ${name}`);
      stream.send(makeWatchRequest(WatchKind.CANCEL, { watchId: request.watchId }));
      this.#cluster.until(`${name} is cancelled`, isCanceled);
    });
  }

  #eventsFor({ key, rangeEnd, filters, prevKv }: WatchCreateRequest, start: number): object[] {
    return [...this.#twin.events.values()]
      .flat()
      .filter((event) => event.mod >= start && inRange(event.key, key, rangeEnd))
      .filter(({ kv }) => !filters.includes(kv === null ? FilterType.NODELETE : FilterType.NOPUT))
      .map((event) => (prevKv ? event : { ...event, prev: null }));
  }
}

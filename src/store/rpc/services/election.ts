import type { LeaderKey, LeaderRequest, ProclaimRequest, ResignRequest } from '../../../base/wire/index.js';
import {
  CampaignRequest,
  CampaignResponse,
  Election,
  LeaderResponse,
  ProclaimResponse,
  ResignResponse,
} from '../../../base/wire/index.js';
import type { MemberApi } from '../../server/index.js';
import type { StreamCall, UnaryCall } from '../call.js';
import type { Status } from '../errors.js';
import { headerOf } from '../header.js';
import { createdAt, deleteOp, getOp, KeyRequests, putOp, rowOf, sessionKey, unknown } from './keys-in-order.js';
import { ObserveCall } from './observe.js';
import type { Route, StreamContext } from './route.js';
import { stream, unary } from './route.js';
import { Waiter } from './waiter.js';

/** v3electionpb.Election. */
export const electionRoutes: Route[] = [
  stream(Election.Campaign, (member, call, context) => new CampaignCall(member, call, context), {
    access: 'by-request',
  }),
  unary(Election.Proclaim, proclaim, { access: 'by-request' }),
  unary(Election.Leader, leader, { access: 'by-request' }),
  stream(Election.Observe, (member, call, context) => new ObserveCall(member, call, context), { access: 'by-request' }),
  unary(Election.Resign, resign, { access: 'by-request' }),
];

const NO_KEY = unknown('"leader" field must be provided');
const NOT_LEADER = unknown('election: not leader');
const NO_LEADER = unknown('election: no leader');

/** Puts the session's key with its value, and waits until no older key is left. As in etcd, the header has the revision of the put. */
class CampaignCall extends Waiter<CampaignRequest> {
  #name = '';
  /** Key to delete if the client disconnects; null before the put. */
  #candidacy: LeaderKey | null = null;
  #proclaiming = false;

  constructor(member: MemberApi, call: StreamCall, context: StreamContext) {
    super(member, call, context, CampaignRequest);
  }

  protected run({ name, lease, value }: CampaignRequest): void {
    this.#name = name;
    this.requests.session(lease, (id) => this.#enqueue(id, value));
  }

  #enqueue(lease: bigint, value: Buffer): void {
    const key = sessionKey(this.#name, lease);
    this.putOrFind(key, [putOp(key, value, lease)], [getOp(key)], (result) => {
      const kv = rowOf(result, 0);
      const rev = kv?.createRevision ?? result.revision;
      const candidacy = { name: this.#name, key, rev, lease };
      this.#candidacy = candidacy;
      if (kv === null || kv.value.equals(value)) return this.#wait(candidacy, result.revision);
      if (this.over) return;
      this.#proclaiming = true;
      this.requests.txn(createdAt(key, rev), [putOp(key, value, lease)], [], ({ succeeded }) => {
        if (!succeeded) return this.failed(NOT_LEADER);
        this.#proclaiming = false;
        this.#wait(candidacy, result.revision);
      });
    });
  }

  #wait(candidacy: LeaderKey, revision: number): void {
    this.waitForTurn(candidacy, NOT_LEADER, () => {
      const header = headerOf(this.member, revision);
      this.reply(CampaignResponse.encode({ header, leader: candidacy }));
    });
  }

  /** Ends the call. Deletes the candidate's key if its value could not be updated, but keeps the key if only the watch failed. */
  protected override failed(status: Status): void {
    if (this.#proclaiming) this.abandon();
    this.end(status);
  }

  protected abandon(requests = this.afterwards(), done = (): void => {}): void {
    const candidacy = this.#candidacy;
    if (candidacy === null) return done();
    this.#candidacy = null;
    const { key, rev } = candidacy;
    requests.txn(createdAt(key, rev), [deleteOp(key)], [], done);
  }
}

function proclaim(member: MemberApi, request: ProclaimRequest, call: UnaryCall): void {
  const { leader: held, value } = request;
  if (held === null) return call.refuse(NO_KEY);
  const requests = requestsOf(member, call);
  requests.session(held.lease, (lease) => {
    requests.txn(createdAt(held.key, held.rev), [putOp(held.key, value, lease)], [], ({ succeeded, revision }) => {
      if (!succeeded) call.refuse(NOT_LEADER);
      else call.reply(ProclaimResponse.encode({ header: headerOf(member, revision) }));
    });
  });
}

function leader(member: MemberApi, { name }: LeaderRequest, call: UnaryCall): void {
  requestsOf(member, call).first(name, (revision, kv) => {
    if (kv === null) call.refuse(NO_LEADER);
    else call.reply(LeaderResponse.encode({ header: headerOf(member, revision), kv }));
  });
}

/** Deletes the leader's key. Succeeds without effect if the key is not the leader's any more, as in etcd. */
function resign(member: MemberApi, { leader: held }: ResignRequest, call: UnaryCall): void {
  if (held === null) return call.refuse(NO_KEY);
  const requests = requestsOf(member, call);
  requests.session(held.lease, () => {
    requests.txn(createdAt(held.key, held.rev), [deleteOp(held.key)], [], (result) => {
      call.result = result;
      call.reply(ResignResponse.encode({ header: headerOf(member, result.revision) }));
    });
  });
}

function requestsOf(member: MemberApi, call: UnaryCall): KeyRequests {
  return new KeyRequests(member, call, (status) => call.refuse(status));
}

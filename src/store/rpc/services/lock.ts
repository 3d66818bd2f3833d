import type { UnlockRequest } from '../../../base/wire/index.js';
import { Lock, LockRequest, LockResponse, UnlockResponse } from '../../../base/wire/index.js';
import type { MemberApi } from '../../server/index.js';
import type { StreamCall, UnaryCall } from '../call.js';
import type { Status } from '../errors.js';
import { headerOf } from '../header.js';
import { firstOp, getOp, KeyRequests, putOp, rowOf, sessionKey, unknown } from './keys-in-order.js';
import type { Route, StreamContext } from './route.js';
import { stream, unary } from './route.js';
import { Waiter } from './waiter.js';

/** v3lockpb.Lock. */
export const lockRoutes: Route[] = [
  stream(Lock.Lock, (member, call, context) => new LockCall(member, call, context), { access: 'by-request' }),
  unary(Lock.Unlock, unlock, { access: 'by-request' }),
];

const NOTHING = Buffer.alloc(0);
const EXPIRED = unknown('mutex: session is expired');

/** Puts the session's key, or finds it, and waits until no older key is left. */
class LockCall extends Waiter<LockRequest> {
  #name = '';
  #key = '';

  constructor(member: MemberApi, call: StreamCall, context: StreamContext) {
    super(member, call, context, LockRequest);
  }

  protected run({ name, lease }: LockRequest): void {
    this.#name = name;
    this.requests.session(lease, (id) => this.#acquire(id));
  }

  #acquire(lease: bigint): void {
    const key = sessionKey(this.#name, lease);
    const ours = [putOp(key, NOTHING, lease), firstOp(this.#name)];
    this.putOrFind(key, ours, [getOp(key), firstOp(this.#name)], (result) => {
      const createRevision = result.succeeded ? result.revision : (rowOf(result, 0)?.createRevision ?? 0);
      const owner = rowOf(result, 1);
      if (owner === null || owner.createRevision === createRevision) return this.#locked(key, result.revision);
      this.#key = key;
      const place = { name: this.#name, key, rev: createRevision };
      this.waitForTurn(place, EXPIRED, (revision) => this.#locked(key, revision));
    });
  }

  #locked(key: string, revision: number): void {
    this.reply(LockResponse.encode({ header: headerOf(this.member, revision), key }));
  }

  protected override failed(status: Status): void {
    if (this.#key !== '') this.abandon();
    this.end(status);
  }

  /** If the request fails, the key is deleted when its lease expires. */
  protected abandon(requests = this.afterwards(), done = (): void => {}): void {
    const key = this.#key;
    if (key === '') return done();
    this.#key = '';
    requests.delete(key, done);
  }
}

function unlock(member: MemberApi, { key }: UnlockRequest, call: UnaryCall): void {
  new KeyRequests(member, call, (status) => call.refuse(status)).delete(key, (result) => {
    call.result = result;
    call.reply(UnlockResponse.encode({ header: headerOf(member, result.revision) }));
  });
}

import type { Codec, LeaderKey, RequestOp } from '../../../base/wire/index.js';
import { decodeEventField, EventType, WireError } from '../../../base/wire/index.js';
import type { TxnResult } from '../../mvcc/index.js';
import type { MemberApi, ServerError } from '../../server/index.js';
import { INTERNAL_CALL } from '../../server/index.js';
import type { StreamCall, StreamHandlers } from '../call.js';
import type { Status } from '../errors.js';
import { NO_MESSAGE, OK, SERVER_STATUS, statusOf, undecodable } from '../errors.js';
import { createdAt, KeyRequests, unknown } from './keys-in-order.js';
import { QueueReader } from './queue-reader.js';
import type { StreamContext } from './route.js';

/** A session's key in the queue `name`, with the revision of its creation. */
type Place = Pick<LeaderKey, 'name' | 'key' | 'rev'>;

/**
 * Unary call that may wait long for its response: Lock and Campaign. The transport treats it as a stream, since only streams
 * learn that their client has disconnected. The key is then removed from the queue.
 */
export abstract class Waiter<Req> implements StreamHandlers {
  protected readonly member: MemberApi;
  protected readonly call: StreamCall;
  protected readonly requests: KeyRequests;
  /** The call has ended: later responses of the member are ignored. */
  protected over = false;
  readonly #codec: Codec<Req>;
  readonly #context: StreamContext;
  #hasRequest = false;
  /** Set once the key is in the queue, from which it must be deleted if the client disconnects. */
  #queue: QueueReader | null = null;

  constructor(member: MemberApi, call: StreamCall, context: StreamContext, codec: Codec<Req>) {
    this.member = member;
    this.call = call;
    this.#codec = codec;
    this.#context = context;
    this.requests = new KeyRequests(member, call, (status) => this.failed(status));
  }

  protected abstract run(request: Req): void;
  /** Deletes the session's key from the queue, and calls `done` unless the request fails. */
  protected abstract abandon(requests?: KeyRequests, done?: () => void): void;

  onMessage(message: Buffer): void {
    this.#hasRequest = true;
    try {
      this.run(this.#codec.decode(message));
    } catch (err) {
      if (!(err instanceof WireError)) throw err;
      this.end(undecodable(err.message));
    }
  }

  onHalfClose(): void {
    if (!this.#hasRequest) this.end(NO_MESSAGE);
  }

  onDrain(): void {}

  onClose(): void {
    const hasGone = !this.over;
    this.over = true;
    this.#queue?.close();
    if (hasGone && this.#queue !== null) this.abandon();
  }

  protected reply(response: Buffer): void {
    if (this.over) return;
    this.call.send(response);
    this.end(OK);
  }

  protected end(status: Status): void {
    if (this.over) return;
    this.over = true;
    this.call.end(status);
  }

  /** Makes requests in the caller's name that are not cancelled when the call ends. Errors are ignored by default. */
  protected afterwards(refuse: (status: Status) => void = () => {}): KeyRequests {
    const { token, certificateName, identity, meter } = this.call;
    return new KeyRequests(this.member, { deadline: 0, token, certificateName, identity, meter }, refuse);
  }

  /** Called when the member has refused a request. */
  protected failed(status: Status): void {
    this.end(status);
  }

  /**
   * Puts the session's key, or finds it. Calls `next` even if the call has ended meanwhile: the key then exists, and would block later
   * waiters unless it is deleted.
   */
  protected putOrFind(key: string, put: RequestOp[], found: RequestOp[], next: (result: TxnResult) => void): void {
    if (this.over) return;
    this.afterwards((status) => this.failed(status)).txn(createdAt(key, 0), put, found, next);
  }

  /**
   * Waits until all keys that are older than the session's are deleted. Watches only the newest of these keys, so that a
   * deletion wakes one waiter instead of all. If the client has disconnected, deletes the session's own key, unless that key is first in
   * the queue: the session may be retrying its call.
   * @param lost ends the call if the key has been deleted meanwhile, as at the end of its lease. A key that was created again is further
   * back in the queue, and belongs to another call.
   * @param won receives a revision at which the key was the oldest
   */
  protected waitForTurn({ name, key, rev }: Place, lost: Status, won: (revision: number) => void): void {
    const createRevisionMax = rev - 1;
    if (this.over) return this.#leaveUnlessFirst(name, createRevisionMax);
    const queue = new QueueReader(this.call, this.#context, name, {
      failed: (status) => this.failed(status),
      lostAccess: (err) => this.#endWithoutAccess(err),
    });
    this.#queue = queue;
    const verify = (): void =>
      queue.get(key, (revision, kv) => (kv?.createRevision === rev ? won(revision) : this.end(lost)));
    const wait = (): void =>
      queue.lastBefore(createRevisionMax, (revision, kv) => {
        if (kv === null) return verify();
        queue.watch({ key: kv.key, rangeEnd: '' }, revision, (part, leave) => {
          if (part.events.some((event) => decodeEventField(event).type === EventType.DELETE)) leave(wait);
          else if (part.canceled) leave(() => this.failed(unknown(SERVER_STATUS.ERR_COMPACTED.message)));
          return true;
        });
      });
    wait();
  }

  #leaveUnlessFirst(name: string, createRevisionMax: number): void {
    this.afterwards().lastBefore(name, createRevisionMax, (_, kv) => {
      if (kv !== null) this.abandon();
    });
  }

  /**
   * The caller can no longer delete its key, which would block the queue for as long as its lease lives. So the member does, and does so
   * first, since a client that logs in and repeats its call must not find a key that is about to go.
   */
  #endWithoutAccess(err: ServerError): void {
    this.#queue?.close();
    const end = (): void => this.end(statusOf(err));
    this.abandon(new KeyRequests(this.member, INTERNAL_CALL, end), end);
  }
}

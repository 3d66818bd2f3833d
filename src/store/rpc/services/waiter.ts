import type { Codec, RequestOp } from '../../../base/wire/index.js';
import { decodeEventField, EventType, WireError } from '../../../base/wire/index.js';
import type { TxnResult, WatchPart } from '../../mvcc/index.js';
import type { MemberApi } from '../../server/index.js';
import type { StreamCall, StreamHandlers } from '../call.js';
import type { Status } from '../errors.js';
import { NO_MESSAGE, OK, SERVER_STATUS, undecodable } from '../errors.js';
import { createdAt, KeyRequests, KeyWatch, unknown } from './keys-in-order.js';
import type { StreamContext } from './route.js';

/** Returns the status of a cancelled watch. An empty reason means that a compaction cancelled it. */
function endOf({ cancelReason }: WatchPart): Status {
  return unknown(cancelReason === '' ? SERVER_STATUS.ERR_COMPACTED.message : cancelReason);
}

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
  /** The key is in the queue, and must be deleted if the client disconnects. */
  #waits = false;
  #watch: KeyWatch | null = null;

  constructor(member: MemberApi, call: StreamCall, context: StreamContext, codec: Codec<Req>) {
    this.member = member;
    this.call = call;
    this.#codec = codec;
    this.#context = context;
    this.requests = new KeyRequests(member, call, (status) => this.failed(status));
  }

  protected abstract run(request: Req): void;
  /** Called when the client disconnects during the wait. */
  protected abstract abandon(): void;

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
    this.#watch?.close();
    if (hasGone && this.#waits) this.abandon();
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
    const { token, certificateName, meter } = this.call;
    return new KeyRequests(this.member, { deadline: 0, token, certificateName, meter }, refuse);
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
   * Waits until all keys below `name` created up to `createRevisionMax` are deleted. Watches only the newest of these keys, so that a
   * deletion wakes one waiter instead of all. If the client has disconnected, deletes the session's own key, unless that key is first in
   * the queue: the session may be retrying its call.
   */
  protected waitDeletes(name: string, createRevisionMax: number, next: () => void): void {
    this.#waits = true;
    const requests = this.over ? this.afterwards() : this.requests;
    requests.lastBefore(name, createRevisionMax, (revision, kv) => {
      if (kv === null) return this.over ? undefined : next();
      if (this.over) return this.abandon();
      const { member, call } = this;
      this.#watch = new KeyWatch(
        { member, call, context: this.#context },
        { key: kv.key, rangeEnd: '' },
        revision,
        (part, watch) => {
          const gone = part.events.some((event) => decodeEventField(event).type === EventType.DELETE);
          if (gone) watch.leave(this.#context.defer, () => this.waitDeletes(name, createRevisionMax, next));
          else if (part.canceled) watch.leave(this.#context.defer, () => this.failed(endOf(part)));
          return true;
        },
      );
    });
  }
}

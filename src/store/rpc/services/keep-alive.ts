import { RingBuffer } from '../../../base/util/collections/ring-buffer.js';
import { LeaseKeepAliveRequest, LeaseKeepAliveResponse, WireError } from '../../../base/wire/index.js';
import type { CallContext, MemberApi } from '../../server/index.js';
import type { StreamCall, StreamHandlers } from '../call.js';
import type { Status } from '../errors.js';
import { OK, statusOf, undecodableInStream } from '../errors.js';
import { headerOf } from '../header.js';

/** Maximum renewals in progress on a member, about a kilobyte each. Busy streams get equal shares, of at least one renewal each. */
export const RENEWALS_MAX = 2048;

/** Number of streams with a renewal in progress, for each member. */
const BUSY = new WeakMap<MemberApi, { streams: number }>();

/** A position in the ordered queue of a stream's responses. */
interface Slot {
  /** The response, or the status that ends the stream; null while the renewal is in progress. */
  outcome: Buffer | Status | null;
}

/**
 * Stream of lease renewals, with one response for each request, in the order of the requests. An unknown or expired lease is
 * answered with TTL 0, and the stream stays open.
 *
 * Each renewal waits for a round trip in which the leader confirms that it leads. So further requests are read meanwhile, and
 * the renewals share these rounds (server/replication/read-index.ts).
 */
export class KeepAliveCall implements StreamHandlers {
  readonly #member: MemberApi;
  readonly #call: StreamCall;
  readonly #busy: { streams: number };
  readonly #slots = new RingBuffer<Slot>(2);
  /** `reading`: a `read` is pending. `over`: no further request will be read. */
  #input: 'reading' | 'paused' | 'over' = 'reading';
  #isFull = false;

  constructor(member: MemberApi, call: StreamCall) {
    this.#member = member;
    this.#call = call;
    this.#busy = BUSY.get(member) ?? { streams: 0 };
    BUSY.set(member, this.#busy);
  }

  onMessage(message: Buffer): void {
    let id: bigint;
    try {
      id = LeaseKeepAliveRequest.decode(message).id;
    } catch (err) {
      if (!(err instanceof WireError)) throw err;
      return this.#settle(this.#addSlot(), undecodableInStream(err.message));
    }
    this.#input = 'paused';
    this.#renew(id, this.#addSlot());
    this.#maybeRead();
  }

  onHalfClose(): void {
    this.#settle(this.#addSlot(), OK);
  }

  onDrain(): void {
    this.#isFull = false;
    this.#maybeRead();
  }

  onClose(): void {
    this.#input = 'over';
    while (this.#slots.length > 0) this.#dropSlot();
  }

  #renew(id: bigint, slot: Slot): void {
    const member = this.#member;
    this.#call.span?.beginOperation(slot, { id });
    // As in etcd, the header is made before the renewal.
    const header = headerOf(member, member.revision);
    const respond = (ttl: number): void => this.#settle(slot, LeaseKeepAliveResponse.encode({ header, id, ttl }));
    member.leaseRenew(id, member.guard.enabled ? withoutDeadline(this.#call) : NO_DEADLINE, {
      ok: ({ ttl }) => respond(ttl),
      fail: (err) => (err.code === 'ERR_LEASE_NOT_FOUND' ? respond(0) : this.#settle(slot, statusOf(err))),
    });
  }

  /** Records an outcome, and sends every response that no longer waits for an earlier renewal. */
  #settle(slot: Slot, outcome: Buffer | Status): void {
    this.#call.span?.endOperation(slot);
    slot.outcome = outcome;
    if (!Buffer.isBuffer(outcome)) this.#input = 'over';
    for (let next = this.#slots.peek()?.outcome; next; next = this.#slots.peek()?.outcome) {
      this.#dropSlot();
      if (!Buffer.isBuffer(next)) {
        this.onClose();
        return this.#call.end(next);
      }
      if (!this.#call.send(next)) this.#isFull = true;
    }
    this.#maybeRead();
  }

  #maybeRead(): void {
    if (this.#input !== 'paused' || this.#isFull || this.#slots.length * this.#busy.streams >= RENEWALS_MAX) return;
    this.#input = 'reading';
    this.#call.read();
  }

  #addSlot(): Slot {
    const slot = { outcome: null };
    if (this.#slots.length === 0) this.#busy.streams++;
    this.#slots.push(slot);
    return slot;
  }

  #dropSlot(): void {
    this.#slots.shift();
    if (this.#slots.length === 0) this.#busy.streams--;
  }
}

/** Context without the stream's deadline: each renewal has the member's own timeout. */
const NO_DEADLINE: CallContext = { deadline: 0 };

function withoutDeadline({ token, certificateName, remote, identity }: CallContext): CallContext {
  return { deadline: 0, token, certificateName, remote, identity };
}

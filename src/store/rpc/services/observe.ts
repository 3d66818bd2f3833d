import type { KeyValue } from '../../../base/wire/index.js';
import { decodeEventField, EventType, LeaderRequest, LeaderResponse, WireError } from '../../../base/wire/index.js';
import type { WatchPart } from '../../mvcc/index.js';
import type { MemberApi } from '../../server/index.js';
import type { StreamCall, StreamHandlers } from '../call.js';
import { NO_REQUEST, undecodableInStream } from '../errors.js';
import { headerOf } from '../header.js';
import type { WatchContext } from './keys-in-order.js';
import { KeyRequests, KeyWatch, prefixOf, unknown } from './keys-in-order.js';
import type { StreamContext } from './route.js';

/**
 * Election.Observe: sends the current leader and every later one, until the client ends the call. Reads the leader's key and
 * watches it until it is deleted, then reads again. Without a leader, waits for the first key of the election.
 */
export class ObserveCall implements StreamHandlers {
  readonly #member: MemberApi;
  readonly #call: StreamCall;
  readonly #context: StreamContext;
  readonly #watching: WatchContext;
  readonly #requests: KeyRequests;
  #name: string | null = null;
  #watch: KeyWatch | null = null;
  #full = false;
  #over = false;

  constructor(member: MemberApi, call: StreamCall, context: StreamContext) {
    this.#member = member;
    this.#call = call;
    this.#context = context;
    this.#watching = { member, call, context };
    this.#requests = new KeyRequests(member, call, () => this.#endEarly());
  }

  onMessage(message: Buffer): void {
    if (this.#name !== null) return;
    try {
      this.#name = LeaderRequest.decode(message).name;
      this.#findLeader(this.#name);
    } catch (err) {
      if (!(err instanceof WireError)) throw err;
      this.#call.end(undecodableInStream(err.message));
    }
  }

  onHalfClose(): void {
    if (this.#name === null) this.#call.end(NO_REQUEST);
  }

  onDrain(): void {
    this.#full = false;
    this.#watch?.resume();
  }

  onClose(): void {
    this.#over = true;
    this.#watch?.close();
  }

  #findLeader(name: string): void {
    this.#requests.first(name, (revision, kv) => {
      if (this.#over) return;
      if (kv === null) return this.#awaitCandidate(name, revision);
      this.#sendLeader(kv, revision);
      this.#follow(name, kv.key, revision + 1);
    });
  }

  #awaitCandidate(name: string, revision: number): void {
    this.#watch = new KeyWatch(this.#watching, prefixOf(name), revision, (part, watch) => {
      const put = part.events.map((event) => decodeEventField(event)).find((event) => event.type === EventType.PUT);
      const kv = put?.kv ?? null;
      if (kv !== null) {
        // Use the key's own revision, since the part may span several revisions.
        this.#sendLeader(kv, kv.modRevision);
        watch.leave(this.#context.defer, () => this.#follow(name, kv.key, kv.modRevision + 1));
      } else if (part.canceled) watch.leave(this.#context.defer, () => this.#endEarly());
      return !this.#full;
    });
  }

  #follow(name: string, key: string, startRevision: number): void {
    let deleted = false;
    const listener = (part: WatchPart, watch: KeyWatch): boolean => {
      for (const bytes of part.events) {
        const { type, kv } = decodeEventField(bytes);
        if (deleted || kv === null) break;
        if (type === EventType.DELETE) deleted = true;
        else this.#sendLeader(kv, part.revision);
      }
      if (deleted) watch.leave(this.#context.defer, () => this.#findLeader(name));
      else if (part.canceled) watch.leave(this.#context.defer, () => this.#endEarly());
      return !this.#full;
    };
    this.#watch = new KeyWatch(this.#watching, { key, rangeEnd: '' }, startRevision, listener);
  }

  #sendLeader(kv: KeyValue, revision: number): void {
    const response = LeaderResponse.encode({ header: headerOf(this.#member, revision), kv });
    if (!this.#call.send(response)) this.#full = true;
  }

  #endEarly(): void {
    if (!this.#over) this.#call.end(unknown('election: observe closed early'));
  }
}

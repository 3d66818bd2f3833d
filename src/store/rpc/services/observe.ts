import type { KeyValue } from '../../../base/wire/index.js';
import { decodeEventField, EventType, LeaderRequest, LeaderResponse, WireError } from '../../../base/wire/index.js';
import type { MemberApi } from '../../server/index.js';
import type { StreamCall, StreamHandlers } from '../call.js';
import { NO_REQUEST, undecodableInStream } from '../errors.js';
import { headerOf } from '../header.js';
import { statusOfLoss } from '../streaming/stream-access.js';
import { prefixOf, unknown } from './keys-in-order.js';
import { QueueReader } from './queue-reader.js';
import type { StreamContext } from './route.js';

/**
 * Election.Observe: sends the current leader and every later one, until the client ends the call. Reads the leader's key and
 * watches it until it is deleted, then reads again. Without a leader, waits for the first key of the election.
 */
export class ObserveCall implements StreamHandlers {
  readonly #member: MemberApi;
  readonly #call: StreamCall;
  readonly #context: StreamContext;
  #name = '';
  /** Null until the request has come. */
  #queue: QueueReader | null = null;
  #full = false;

  constructor(member: MemberApi, call: StreamCall, context: StreamContext) {
    this.#member = member;
    this.#call = call;
    this.#context = context;
  }

  onMessage(message: Buffer): void {
    if (this.#queue !== null) return;
    try {
      this.#name = LeaderRequest.decode(message).name;
      this.#queue = new QueueReader(this.#call, this.#context, this.#name, {
        failed: () => this.#endEarly(),
        lostAccess: (err) => this.#call.cutOff(statusOfLoss(err)),
      });
      this.#findLeader(this.#queue);
    } catch (err) {
      if (!(err instanceof WireError)) throw err;
      this.#call.end(undecodableInStream(err.message));
    }
  }

  onHalfClose(): void {
    if (this.#queue === null) this.#call.end(NO_REQUEST);
  }

  onDrain(): void {
    this.#full = false;
    this.#queue?.resume();
  }

  onClose(): void {
    this.#queue?.close();
  }

  #findLeader(queue: QueueReader): void {
    queue.first((revision, kv) => {
      if (kv === null) return this.#awaitCandidate(queue, revision);
      this.#sendLeader(kv, revision);
      this.#follow(queue, kv.key, revision + 1);
    });
  }

  #awaitCandidate(queue: QueueReader, revision: number): void {
    queue.watch(prefixOf(this.#name), revision, (part, leave) => {
      const put = part.events.map((event) => decodeEventField(event)).find((event) => event.type === EventType.PUT);
      const kv = put?.kv ?? null;
      if (kv !== null) {
        // Use the key's own revision, since the part may span several revisions.
        this.#sendLeader(kv, kv.modRevision);
        leave(() => this.#follow(queue, kv.key, kv.modRevision + 1));
      } else if (part.canceled) leave(() => this.#endEarly());
      return !this.#full;
    });
  }

  #follow(queue: QueueReader, key: string, startRevision: number): void {
    let deleted = false;
    queue.watch({ key, rangeEnd: '' }, startRevision, (part, leave) => {
      for (const bytes of part.events) {
        const { type, kv } = decodeEventField(bytes);
        if (deleted || kv === null) break;
        if (type === EventType.DELETE) deleted = true;
        else this.#sendLeader(kv, part.revision);
      }
      if (deleted) leave(() => this.#findLeader(queue));
      else if (part.canceled) leave(() => this.#endEarly());
      return !this.#full;
    });
  }

  #sendLeader(kv: KeyValue, revision: number): void {
    const response = LeaderResponse.encode({ header: headerOf(this.#member, revision), kv });
    if (!this.#call.send(response)) this.#full = true;
  }

  #endEarly(): void {
    this.#call.end(unknown('election: observe closed early'));
  }
}

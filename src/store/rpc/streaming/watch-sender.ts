import type { ClientReader } from '../../../base/memory/index.js';
import type { CostMeter } from '../../../base/store/cost-meter.js';
import { failpoint } from '../../../base/store/failpoints.js';
import type { WatchId } from '../../../base/wire/index.js';
import { encodeWatchResponse } from '../../../base/wire/index.js';
import type { LargeRows, WatchPart, WatchSink } from '../../mvcc/index.js';
import type { MemberApi } from '../../server/index.js';
import type { PartSink, ResponseEnv, StreamCall } from '../call.js';
import { Code } from '../errors.js';
import { headerOf } from '../header.js';
import { ChunkedResponse } from './chunked-response.js';
import { partsOf } from './event-parts.js';

/** A response is copied, and may be compressed, only if one copy for every watch stream would total at most this many bytes. */
const COPIES_BYTES_MAX = 4 << 20;
/** Events of at least this size are sent as a separate part, because copying them would cost more. */
const PART_BYTES_MIN = 4 << 10;
const NO_EVENTS: readonly Buffer[] = [];

/** Some events of a large revision, and their total size. The buffers are not concatenated, since all watchers share them. */
interface EventChunk {
  readonly events: readonly Buffer[];
  readonly length: number;
}

/** Encodes and sends the responses of one watch stream. */
export class WatchSender implements WatchSink {
  readonly delivery = 'streamed';
  readonly #member: MemberApi;
  readonly #call: StreamCall;
  readonly #env: ResponseEnv;
  readonly #onRoom: () => void;
  #hasRoom = true;
  /** Large revision that is being sent, and the responses that must wait for its end. */
  #large: ChunkedResponse<EventChunk> | null = null;
  #held: WatchPart[] = [];

  /** @param onRoom called when the sender is no longer full */
  constructor(member: MemberApi, call: StreamCall, env: ResponseEnv, onRoom: () => void) {
    this.#member = member;
    this.#call = call;
    this.#env = env;
    this.#onRoom = onRoom;
  }

  get reader(): ClientReader | null {
    return this.#call.reader;
  }

  get isFull(): boolean {
    return !this.#hasRoom || this.#large !== null;
  }

  send(part: WatchPart): boolean {
    if (this.#large !== null) this.#held.push(part);
    else if (part.large !== null) this.#sendLarge(part, part.large);
    else this.#sendWhole(part);
    return !this.isFull;
  }

  meterFor(id: WatchId): CostMeter | undefined {
    this.#call.trace?.sendsTo(id);
    return this.#call.meter;
  }

  onDrain(): void {
    this.#hasRoom = true;
    if (this.#large === null) this.#onRoom();
    else this.#large.onDrain();
  }

  close(): void {
    this.#large?.onClose();
    for (const { large } of this.#held) large?.close();
  }

  #sendWhole(part: WatchPart): void {
    const { events, eventBytes: bytes } = part;
    const isCopyCheaper = bytes < PART_BYTES_MIN || !this.#call.takesParts;
    if (isCopyCheaper && bytes * this.#member.watch.streamCount <= COPIES_BYTES_MAX) {
      this.#note(this.#call.send(this.#encode(part, events)));
      return;
    }
    this.#call.beginMessage(this.#encode(part, NO_EVENTS), bytes, this.#measure(events));
    this.#sendParts(events);
  }

  #measure(events: readonly Buffer[]): number {
    if (this.#call.measurePart === undefined) return 0;
    let bytes = 0;
    for (const buffer of partsOf(events)) bytes += this.#call.measurePart(buffer);
    return bytes;
  }

  #sendParts(events: readonly Buffer[]): void {
    for (const buffer of partsOf(events)) this.#note(this.#call.sendPart(buffer));
  }

  /** Sends a large revision at the client's pace, either as one message or as one fragment per chunk. */
  #sendLarge(part: WatchPart, large: LargeRows): void {
    const call = this.#call;
    const bytes = large.sizes[0] as number;
    let measuredBytes = 0;
    const measure = ({ events }: EventChunk): void => {
      measuredBytes += this.#measure(events);
    };
    const sink: PartSink<EventChunk> = {
      reader: call.reader,
      frame: (index) => {
        if (index === 0 && !part.fragment) call.beginMessage(this.#encode(part, NO_EVENTS), bytes, measuredBytes);
      },
      rows: ({ events, length }, { isLast }) => {
        if (part.fragment) this.#sendWhole({ ...part, events, eventBytes: length, fragment: !isLast });
        else this.#sendParts(events);
        return this.#hasRoom;
      },
      end: () => this.#largeEnded(),
      abort: ({ message }) => call.reset({ code: Code.UNAVAILABLE, message }),
    };
    this.#large = new ChunkedResponse(this.#env, call.remote, large, chunkOf);
    this.#large.start(sink, part.fragment || call.measurePart === undefined ? undefined : measure);
  }

  #largeEnded(): void {
    this.#large = null;
    for (const part of this.#held.splice(0)) this.send(part);
    if (!this.isFull) this.#onRoom();
  }

  #encode(part: WatchPart, events: readonly Buffer[]): Buffer {
    failpoint('beforeSendWatchResponse');
    const meter = this.meterFor(part.watchId);
    // The cost of a response includes its first event.
    if (part.events.length > 1) meter?.add('event-sent', part.events.length - 1);
    return encodeWatchResponse(headerOf(this.#member, part.revision), part.watchId, part, events);
  }

  #note(hasRoom: boolean): void {
    this.#hasRoom &&= hasRoom;
  }
}

function chunkOf(events: readonly Buffer[]): EventChunk {
  return { events, length: events.reduce((sum, event) => sum + event.length, 0) };
}

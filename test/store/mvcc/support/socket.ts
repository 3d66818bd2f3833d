import type { LargeRows, WatchHub, WatchPart, WatchSink, WatchStream } from '../../../../src/store/mvcc/index.js';
import { assertThat } from './watch-log.js';

export interface SocketOptions {
  /** Runs a function in a later turn. */
  readonly defer: (fn: () => void) => void;
  /** Bytes of events from which the socket is full, until its client has read them in a later turn. */
  readonly bufferBytes?: number;
  /** Whether it takes a large revision chunk by chunk, as a gRPC stream does. */
  readonly isStreamed?: boolean;
}

/** The connection of a watch stream, with a client that reads unless the test freezes it. */
export class Socket implements WatchSink {
  readonly stream: WatchStream;
  readonly delivery: 'streamed' | undefined;
  readonly parts: WatchPart[] = [];
  /** The chunks of all large revisions. */
  readonly chunks: (readonly Buffer[])[] = [];
  /** Set by a test that lets so much time pass that a frozen client counts as stalled. */
  hasStalled = false;
  readonly reader = { mustYield: () => this.hasStalled };
  isFrozen = false;
  onPart: (part: WatchPart) => void = () => {};
  /** Gets the events of a large revision when all have arrived. */
  onMessageEnd: (events: Buffer[]) => void = () => {};
  readonly #defer: SocketOptions['defer'];
  readonly #bufferBytes: number;
  #unreadBytes = 0;
  #isFull = false;
  #message: { readonly rows: LargeRows; readonly events: Buffer[]; left: number; isAsking: boolean } | null = null;

  constructor(hub: WatchHub, { defer, bufferBytes = Number.POSITIVE_INFINITY, isStreamed = false }: SocketOptions) {
    this.#defer = defer;
    this.#bufferBytes = bufferBytes;
    this.delivery = isStreamed ? 'streamed' : undefined;
    this.stream = hub.openStream(this);
  }

  get isInMessage(): boolean {
    return this.#message !== null;
  }

  /** All events that have arrived in whole responses. */
  get events(): Buffer[] {
    return this.parts.flatMap(({ events }) => events);
  }

  send(part: WatchPart): boolean {
    const hasEvents = part.events.length > 0 || part.large !== null;
    const isLaterFragment = this.parts.at(-1)?.fragment === true && this.parts.at(-1)?.large === null;
    assertThat(!hasEvents || !this.#isFull || isLaterFragment, 'a full stream gets no events (W10)');
    this.parts.push(part);
    this.onPart(part);
    this.#unreadBytes += part.eventBytes;
    if (part.large !== null)
      this.#message = { rows: part.large, events: [], left: part.large.sizes[0]!, isAsking: false };
    if (this.isFrozen || this.isInMessage || this.#unreadBytes >= this.#bufferBytes) {
      this.#isFull = true;
      this.#defer(() => this.#isFull && !this.isFrozen && this.read());
    }
    return !this.#isFull;
  }

  freeze(): void {
    this.isFrozen = true;
  }

  thaw(): void {
    this.isFrozen = false;
    this.read();
  }

  /** Takes what is in the buffer, or asks for the next chunk of a large revision. A frozen client reads only so. */
  read(): void {
    const message = this.#message;
    this.hasStalled = false;
    this.#unreadBytes = 0;
    if (message === null) {
      this.#isFull = false;
      this.stream.resume();
    } else if (!message.isAsking) {
      message.isAsking = true;
      message.rows.next((err, events) => err === null && this.#takeChunk(events));
    }
  }

  close(): void {
    this.stream.close();
    this.#message?.rows.close();
    this.#message = null;
  }

  #takeChunk(events: readonly Buffer[]): void {
    const message = this.#message!;
    const bytes = events.reduce((sum, { length }) => sum + length, 0);
    message.isAsking = false;
    message.left -= bytes;
    message.events.push(...events);
    this.chunks.push(events);
    this.#unreadBytes += bytes;
    assertThat(bytes > 0 && message.left >= 0, 'a large revision has the size that it announced');
    if (message.left === 0) {
      message.rows.close();
      this.#message = null;
      this.onMessageEnd(message.events);
    }
    if (!this.isFrozen) this.#defer(() => !this.isFrozen && this.read());
  }
}

import { frame, grpcMessage, HeaderBlocks, windowUpdate } from '../../../base/h2/client-frames.js';
import { Flag, FRAME_BYTES_DEFAULT, FrameType, INT31_MAX, PREFACE, WINDOW_DEFAULT } from '../../../base/h2/frame.js';
import { FrameReader } from '../../../base/h2/frame-reader.js';
import { HpackDecoder } from '../../../base/h2/hpack/decoder.js';
import type { Field } from '../../../base/h2/hpack/field.js';
import type { Socket, SocketListener } from '../../../base/h2/index.js';
import { RingBuffer } from '../../../base/util/collections/ring-buffer.js';
import type { SimNode } from '../../env/node.js';

/** Most bytes that one read of a socket returns. */
const CHUNK_BYTES = 64 << 10;
/** Requests that are sent interleaved. */
const SENDING_MAX = 4;
const SETTINGS_INITIAL_WINDOW_SIZE = 4;

/** A call as its client sees it. The answers are counted, not kept. */
export interface H2Call {
  /** Whether the client gives the window back. A call that is not read receives 64 KiB at most. */
  readonly isRead: boolean;
  /** Complete messages received. */
  messages: number;
  /** `OK`, the text of an error, or null while the call is open. */
  outcome: string | null;
  send(message: Buffer): void;
}

interface Open extends H2Call {
  readonly id: number;
  readonly isUnary: boolean;
  readonly unsent: RingBuffer<Buffer>;
  /** Bytes that were sent, less those that the member has given back. */
  inFlight: number;
  /** The head of the message that is arriving, and the bytes of its body that are still to come. */
  head: number[];
  bodyLeft: number;
}

/** Client that speaks HTTP/2 with a member's real gRPC server. It is also the server's socket. */
export class SimH2Client implements Socket {
  readonly full = false;
  readonly remote: string;
  readonly #node: SimNode;
  readonly #later: (fn: () => void) => void;
  readonly #blocks = new HeaderBlocks('member');
  readonly #decoder = new HpackDecoder(4096);
  readonly #reader: FrameReader;
  readonly #calls = new Map<number, Open>();
  /** Frames that the member has not read yet. */
  readonly #frames = new RingBuffer<Buffer>();
  #server!: SocketListener;
  #nextId = 1;
  #streamWindow = WINDOW_DEFAULT;
  #window = WINDOW_DEFAULT;
  #isPaused = false;
  #isDue = false;
  #isClosed = false;

  /** @param later runs a function after the delay of the network */
  constructor(node: SimNode, remote: string, later: (fn: () => void) => void) {
    this.#node = node;
    this.remote = remote;
    this.#later = later;
    const onFrame = (type: number, flags: number, id: number, buf: Buffer, start: number, end: number): boolean => {
      this.#take(type, flags, id, buf.subarray(start, end));
      return true;
    };
    this.#reader = new FrameReader({ onFrame, onFrameTooLarge: () => this.destroy() }, FRAME_BYTES_DEFAULT);
    this.#queue(PREFACE, frame(FrameType.SETTINGS, 0, 0, Buffer.alloc(0)), windowUpdate(0, INT31_MAX - WINDOW_DEFAULT));
  }

  /** @param request of a unary call; null opens a stream */
  call(path: string, request: Buffer | null, { isRead = true } = {}): H2Call {
    const id = this.#nextId;
    this.#nextId += 2;
    const send = (message: Buffer): void => {
      call.unsent.push(grpcMessage(message));
      this.#queue();
    };
    const state = { unsent: new RingBuffer<Buffer>(2), inFlight: 0, head: [], bodyLeft: 0 };
    const call: Open = { id, isUnary: request !== null, isRead, messages: 0, outcome: null, send, ...state };
    this.#calls.set(id, call);
    this.#queue(frame(FrameType.HEADERS, Flag.END_HEADERS, id, this.#blocks.block(path)));
    if (request !== null) send(request);
    return call;
  }

  // --- the server's socket ---

  listen(listener: SocketListener): void {
    this.#server = listener;
  }

  write(chunks: readonly Buffer[]): boolean {
    for (const chunk of chunks) if (!this.#isClosed) this.#reader.feed(chunk);
    return true;
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#queue();
  }

  end(): void {
    this.destroy();
  }

  destroy(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const call of this.#calls.values()) this.#end(call, 'the connection was closed');
    this.#later(() => this.#node.enter(() => this.#server.onClose()));
  }

  // --- sending ---

  #queue(...frames: Buffer[]): void {
    for (const one of frames) this.#frames.push(one);
    if (this.#isDue) return;
    this.#isDue = true;
    this.#later(() => this.#deliver());
  }

  #deliver(): void {
    this.#isDue = false;
    if (this.#isPaused || this.#isClosed) return;
    const chunk: Buffer[] = [];
    for (let bytes = 0; bytes < CHUNK_BYTES - FRAME_BYTES_DEFAULT; ) {
      const next = this.#frames.shift() ?? this.#nextData();
      if (next === null) break;
      chunk.push(next);
      bytes += next.length;
    }
    if (chunk.length === 0) return;
    this.#node.enter(() => this.#server.onData(Buffer.concat(chunk)));
    this.#queue();
  }

  /** Returns the next DATA frame that the windows allow. */
  #nextData(): Buffer | null {
    const sending = [...this.#calls.values()].filter(({ unsent }) => unsent.length > 0).slice(0, SENDING_MAX);
    const call = sending.find(({ inFlight }) => inFlight < this.#streamWindow);
    if (call === undefined || this.#window === 0) return null;
    const room = Math.min(this.#streamWindow - call.inFlight, this.#window, FRAME_BYTES_DEFAULT);
    const message = call.unsent.shift() as Buffer;
    const part = message.subarray(0, room);
    if (part.length < message.length) call.unsent.unshift(message.subarray(room));
    call.inFlight += part.length;
    this.#window -= part.length;
    return frame(FrameType.DATA, call.isUnary && call.unsent.length === 0 ? Flag.END_STREAM : 0, call.id, part);
  }

  // --- receiving ---

  #take(type: number, flags: number, id: number, payload: Buffer): void {
    const call = this.#calls.get(id);
    if (type === FrameType.SETTINGS && (flags & Flag.ACK) === 0) {
      for (let at = 0; at < payload.length; at += 6) {
        if (payload.readUInt16BE(at) === SETTINGS_INITIAL_WINDOW_SIZE)
          this.#streamWindow = payload.readUInt32BE(at + 2);
      }
      this.#queue(frame(FrameType.SETTINGS, Flag.ACK, 0, Buffer.alloc(0)));
    } else if (type === FrameType.PING) {
      this.#queue(frame(FrameType.PING, Flag.ACK, 0, Buffer.from(payload)));
    } else if (type === FrameType.WINDOW_UPDATE) {
      if (id === 0) this.#window += payload.readUInt32BE(0);
      else if (call !== undefined) call.inFlight -= payload.readUInt32BE(0);
      this.#queue();
    } else if (type === FrameType.HEADERS) {
      const fields: Field[] = [];
      this.#decoder.decode(payload, 0, payload.length, fields, INT31_MAX);
      const error = fields.find(({ name }) => name === 'grpc-message')?.value;
      if (call !== undefined && (flags & Flag.END_STREAM) !== 0) this.#end(call, error || 'OK');
    } else if (call !== undefined && type === FrameType.RST_STREAM) this.#end(call, 'the stream was reset');
    else if (call !== undefined && type === FrameType.DATA) this.#count(call, payload);
  }

  #count(call: Open, data: Buffer): void {
    if (call.isRead && data.length > 0) this.#queue(windowUpdate(call.id, data.length));
    for (let at = 0; at < data.length; ) {
      if (call.head.length < 5) {
        if (call.head.push(data[at++] as number) < 5) continue;
        call.bodyLeft = Buffer.from(call.head).readUInt32BE(1);
      }
      const taken = Math.min(call.bodyLeft, data.length - at);
      at += taken;
      call.bodyLeft -= taken;
      if (call.bodyLeft > 0) return;
      call.head = [];
      call.messages++;
    }
  }

  #end(call: Open, outcome: string): void {
    call.outcome = outcome;
    this.#calls.delete(call.id);
  }
}

import type { IncomingMessage } from 'node:http';
import { STATUS_CODES } from 'node:http';
import type { Socket } from 'node:net';
import { WebSocketServer } from 'ws';
import type { ClientReader } from '../../../base/memory/index.js';
import type { BodyRules, ExchangeListener, HttpExchange } from '../http.js';
import { LineSocket, NEWLINE } from './line-socket.js';
import type { Target } from './node-request.js';
import { NodeRequest } from './node-request.js';
import type { Output, ResponseQueue } from './response-queue.js';

/** Codes of a close frame (RFC 6455 section 7.4, and IANA's registry). */
const NORMAL = 1000;
const TRY_AGAIN_LATER = 1013;
/** Bytes before the payload of a client's ping or pong. */
const CONTROL_HEAD_BYTES = 6;

interface Options {
  /**
   * Passed in, since an import in this lazily loaded module would make rolldown move the queue from a member's bundle to a shared chunk.
   */
  readonly queueFor: (sink: Output) => ResponseQueue;
  readonly onError: (err: Error, remote: string) => void;
}

/**
 * Presents a WebSocket to the gateway as a POST, as in etcd: the client's messages are the body, and each line of the response is a
 * message. The handshake happens in `listen`, so a request that the site refuses gets an ordinary HTTP response.
 */
export class WebSocketExchange extends NodeRequest implements HttpExchange {
  readonly #in: IncomingMessage;
  readonly #socket: Socket;
  readonly #options: Options;
  readonly #queue: ResponseQueue;
  #ws: LineSocket | null = null;
  #listener: ExchangeListener | null = null;
  /** Messages that the listener has not asked for yet; null is the end of the body. */
  readonly #unread: (Buffer | null)[] = [];
  #wanted = false;
  #ended = false;

  /** @param head bytes that followed the request */
  constructor(incoming: IncomingMessage, head: Buffer, target: Target, options: Options) {
    super(incoming, target, 'POST');
    this.#in = incoming;
    this.#socket = incoming.socket;
    this.#options = options;
    this.#queue = options.queueFor({
      write: (bytes) => this.#sendPiece(bytes),
      onDrain: () => this.#guarded(() => this.#listener?.onDrain()),
    });
    if (head.length > 0) this.#socket.unshift(head);
  }

  get reader(): ClientReader {
    return this.#queue.reader;
  }

  /** Browsers cannot set headers, so a token may also be the subprotocols `Bearer, <token>`, or the cookie `token`. */
  override header(name: string): string | undefined {
    if (name !== 'authorization') return super.header(name);
    const token =
      /(?:^|;)\s*token=([^;\s]+)/.exec(super.header('cookie') ?? '') ??
      /^Bearer,\s*(\S+)$/.exec(super.header('sec-websocket-protocol') ?? '');
    return token?.[1] ?? super.header(name);
  }

  listen(listener: ExchangeListener, rules: BodyRules): void {
    const socket = this.#socket;
    this.#listener = listener;
    socket.on('drain', () => this.#queue.resume());
    if (socket.destroyed) queueMicrotask(this.#over);
    else socket.on('close', this.#over);
    const server = new WebSocketServer({
      WebSocket: LineSocket,
      noServer: true,
      clientTracking: false,
      autoPong: false,
      maxPayload: rules.budget.bytesMax,
      handleProtocols: (offered) => offered.has('Bearer') && 'Bearer',
    });
    server.handleUpgrade(this.#in, socket, Buffer.alloc(0), (ws) => this.#opened(ws, rules));
    // If no WebSocket has opened, the handshake was invalid, and ws has answered it.
    this.#ended = this.#ws === null;
  }

  #opened(ws: LineSocket, { isSingle, budget }: BodyRules): void {
    this.#ws = ws;
    // Bytes of the incomplete message that ws holds count towards the budget of all bodies.
    let held = 0;
    const release = (bytes: number): void => {
      budget.give(Math.min(held, bytes));
      held -= Math.min(held, bytes);
    };
    this.#socket.prependListener('data', ({ length }: Buffer) => {
      if (budget.take(length)) held += length;
      else {
        ws.close(TRY_AGAIN_LATER);
        this.#socket.destroy();
      }
    });
    this.#socket.on('close', () => release(held));
    let isComplete = false;
    ws.on('message', (message: Buffer) => {
      release(held);
      if (isComplete || this.#ended) return;
      isComplete = isSingle;
      this.#unread.push(message, isSingle ? null : NEWLINE);
      if (!isSingle) ws.pause();
      this.#give();
    });
    let isPonging = false;
    ws.on('ping', (data) => {
      release(CONTROL_HEAD_BYTES + data.length);
      // Pongs go one at a time, so that they do not pile up for a client that does not read.
      if (!isPonging) ws.betweenFrames(() => ws.pong(data, false, () => (isPonging = false)));
      isPonging = true;
    });
    ws.on('pong', (data) => release(CONTROL_HEAD_BYTES + data.length));
    // On an error, such as a message that is too large, ws has already sent the reason to the client. It cannot do so within a frame.
    ws.on('error', () => (ws.isWithinFrame ? this.abort() : this.#over()));
  }

  read(): void {
    this.#wanted = true;
    queueMicrotask(() => this.#give());
  }

  #give(): void {
    if (!this.#wanted) return;
    const next = this.#unread.shift();
    if (next === undefined) return this.#ws?.resume();
    this.#wanted = false;
    this.#guarded(() => (next === null ? this.#listener?.onEnd() : this.#listener?.onData(next)));
  }

  respond(status: number, headers: Readonly<Record<string, string>>): void {
    if (this.#ws !== null || this.#ended) return;
    const lines = Object.entries({ ...headers, Connection: 'close' }).map(([name, value]) => `${name}: ${value}\r\n`);
    this.#socket.write(`HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\n${lines.join('')}\r\n`);
  }

  /** @param bytes a whole line, or a part of a response whose length is not known and which `end` completes */
  write(bytes: string | Buffer): boolean {
    return this.#ended || this.#enqueue(typeof bytes === 'string' ? Buffer.from(bytes) : bytes);
  }

  #enqueue(buffer: Buffer): boolean {
    // After a truncation of the queue, the same line is written again.
    if (buffer.at(-1) === NEWLINE[0] && !this.#queue.isTruncated) this.#ws?.announce(buffer.length);
    return this.#queue.write(buffer);
  }

  writePart(part: Buffer, offset: number, lineBytes: number): boolean {
    if (this.#ended) return true;
    if (offset === 0) this.#ws?.announce(lineBytes);
    return this.#queue.write(part);
  }

  #sendPiece(piece: Buffer): boolean {
    this.#ws?.sendPiece(piece, this.#socket);
    return !this.#socket.writableNeedDrain;
  }

  end(last: string | Buffer = ''): void {
    if (this.#ended) return;
    const [ws, socket] = [this.#ws, this.#socket];
    this.#ended = true;
    if (ws === null) return void socket.resume().end(last, () => socket.destroy());
    const text = last.toString().replace(/\n$/, '');
    if (text !== '') this.#enqueue(Buffer.from(`${text}\n`));
    this.#queue.end(() => {
      ws.endFragments();
      // Close only once the socket is flushed: the close has a timeout, which must not run while the response crosses a slow link.
      socket.write('', () => {
        ws.resume();
        ws.close(NORMAL);
        this.#over();
      });
    });
  }

  /** Does nothing, since every response closes the connection. */
  hangUp(): void {}

  abort(): void {
    this.#socket.destroy();
  }

  readonly #over = (): void => {
    const listener = this.#listener;
    this.#listener = null;
    this.#ended = true;
    listener?.onClose();
  };

  #guarded(work: () => void): void {
    try {
      work();
    } catch (err) {
      this.#options.onError(err as Error, this.remote);
      this.abort();
    }
  }
}

import type { IncomingMessage } from 'node:http';
import { STATUS_CODES } from 'node:http';
import type { Socket } from 'node:net';
import type { WebSocket } from 'ws';
import { WebSocketServer } from 'ws';
import type { ClientReader } from '../../../base/memory/index.js';
import type { BodyRules, ExchangeListener, HttpExchange } from '../http.js';
import type { Target } from './node-request.js';
import { NodeRequest } from './node-request.js';
import type { Output, ResponseQueue } from './response-queue.js';

const NEWLINE = Buffer.from('\n');
/** Codes of a close frame (RFC 6455 section 7.4, and IANA's registry). */
const NORMAL = 1000;
const TRY_AGAIN_LATER = 1013;
/** Bytes before the payload of a client's ping or pong. */
const CONTROL_HEAD_BYTES = 6;
/**
 * Clients limit the fragments of a message: ws accepts 16,384. So each fragment but the last has a minimum size, which grows with the
 * message. A message of 4 GiB then has fewer than 14,000 fragments.
 */
const FRAGMENT_BYTES_MIN = 8 << 10;
const FRAGMENT_SHARE_MIN = 1 / 2048;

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
  #ws: WebSocket | null = null;
  #listener: ExchangeListener | null = null;
  /** Messages that the listener has not asked for yet; null is the end of the body. */
  readonly #unread: (Buffer | null)[] = [];
  #wanted = false;
  /** Bytes of the current message so far, including those of `#fragment`. */
  #messageBytes = 0;
  /** The pieces of a fragment that is still too small to send. */
  readonly #fragment: Buffer[] = [];
  #fragmentBytes = 0;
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

  #opened(ws: WebSocket, { isSingle, budget }: BodyRules): void {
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
      if (!isPonging) ws.pong(data, false, () => (isPonging = false));
      isPonging = true;
    });
    ws.on('pong', (data) => release(CONTROL_HEAD_BYTES + data.length));
    // On an error, such as a message that is too large, ws has already sent the reason to the client.
    ws.on('error', this.#over);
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

  /** @param bytes a line, or a part of a line */
  write(bytes: string | Buffer): boolean {
    return this.#ended || this.#queue.write(bytes);
  }

  #sendPiece(buffer: Buffer): boolean {
    const fin = buffer.at(-1) === NEWLINE[0];
    const piece = fin ? buffer.subarray(0, -1) : buffer;
    this.#messageBytes = fin ? 0 : this.#messageBytes + piece.length;
    this.#fragmentBytes += piece.length;
    if (fin || this.#fragmentBytes >= Math.max(FRAGMENT_BYTES_MIN, FRAGMENT_SHARE_MIN * this.#messageBytes)) {
      const earlier = this.#fragment.splice(0);
      this.#fragmentBytes = 0;
      this.#ws?.send(earlier.length === 0 ? piece : Buffer.concat([...earlier, piece]), { binary: false, fin });
    } else {
      // Copy the piece: a subarray would keep its whole chunk in memory while the client stalls.
      this.#fragment.push(Buffer.from(piece));
    }
    return !this.#socket.writableNeedDrain;
  }

  end(last: string | Buffer = ''): void {
    if (this.#ended) return;
    const [ws, socket] = [this.#ws, this.#socket];
    this.#ended = true;
    if (ws === null) return void socket.resume().end(last, () => socket.destroy());
    const text = last.toString().replace(/\n$/, '');
    if (text !== '') this.#queue.write(`${text}\n`);
    this.#queue.end(() => {
      if (this.#messageBytes > 0) this.#sendPiece(NEWLINE);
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

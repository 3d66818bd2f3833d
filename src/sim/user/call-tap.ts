import type { Conn, Net } from '../../base/util/interfaces/env.js';
import type { SimConn } from '../env/net/net-conn.js';
import { decodeFrame } from '../rpc/frames.js';

/** A request or an answer on the wire. Each message of a stream is one. */
export interface Message {
  readonly path: string;
  /** The request, also for its answer. It is null for what a member sends on a stream. */
  readonly request: Buffer | null;
  readonly conn: SimConn;
}

export interface CallListener {
  /** The request is held if this calls `hold`. */
  onRequest(message: Message): void;
  /** The answer is lost unless `deliver` is called. Its `body` is null if it is only a status. */
  onAnswer(message: Message, body: Buffer | null, deliver: () => void): void;
}

/** Sits between the clients of a process and its network. The clients above it time out and retry as they do in production. */
export class CallTap {
  readonly net: Net;
  readonly #listener: CallListener;
  /** The writes that wait for `release`, or null if writes pass. */
  #held: (() => void)[] | null = null;

  constructor(inner: Net, listener: CallListener) {
    this.#listener = listener;
    this.net = { ...inner, dial: (address) => this.#tap(inner.dial(address) as SimConn) };
  }

  /** Keeps all further writes in the process, as a real client does until the end of the event loop's turn. */
  hold(): void {
    this.#held ??= [];
  }

  release(): void {
    const held = this.#held ?? [];
    this.#held = null;
    for (const write of held) write();
  }

  #tap(conn: SimConn): Conn {
    const open = new Map<number, Message>();
    const inOrder = (write: () => void): void => void (this.#held === null ? write() : this.#held.push(write));
    const tapped: Conn = {
      remote: conn.remote,
      pendingBytes: 0,
      onOpen: null,
      onData: null,
      onClose: null,
      onDrain: null,
      write: (chunks) => {
        const chunk = Buffer.concat(chunks);
        const { frame, body } = decodeFrame(chunk);
        if ('path' in frame)
          open.set(frame.id, { path: frame.path, request: frame.kind === 'unary' ? body : null, conn });
        const call = open.get(frame.id);
        if (call !== undefined && (frame.kind === 'unary' || frame.kind === 'message'))
          this.#listener.onRequest({ ...call, request: body });
        if (frame.kind === 'cancel') open.delete(frame.id);
        inOrder(() => conn.write([chunk]));
        return true;
      },
      pause: () => conn.pause(),
      resume: () => conn.resume(),
      destroy: () => inOrder(() => conn.destroy()),
    };
    conn.onOpen = () => tapped.onOpen?.();
    conn.onClose = (err) => tapped.onClose?.(err);
    conn.onData = (chunk) => {
      const { frame, body } = decodeFrame(chunk);
      const call = open.get(frame.id);
      if (frame.kind === 'end' || call?.request !== null) open.delete(frame.id);
      const deliver = () => tapped.onData?.(chunk);
      if (call === undefined) deliver();
      else this.#listener.onAnswer(call, frame.kind === 'message' ? body : null, deliver);
    };
    return tapped;
  }
}

import type { Socket } from 'node:net';
import type { SendQueue } from '../../../base/memory/index.js';
import { ClientReader, TRUNCATED_BYTES } from '../../../base/memory/index.js';
import { RingBuffer } from '../../../base/util/collections/ring-buffer.js';
import { remoteOf } from '../../../base/util/net/addresses.js';
import { resetConnection } from '../../../base/util/net/tcp-reset.js';
import type { SocketWindows } from './socket-windows.js';

/** Maximum size of one write. Node reports a write only when all of it is sent, and a slow link must still show progress. */
const WRITE_BYTES = 64 << 10;

export interface Output {
  /** @returns false when full; call the queue's `resume` at the drain */
  write(bytes: Buffer): boolean;
  /** Called when the queue is empty again, after its `write` has returned false. */
  onDrain(): void;
}

/** The unsent body of an HTTP/1.1 or WebSocket response. Bytes are written whenever the socket and its send window have room. */
export class ResponseQueue implements SendQueue {
  readonly reader = new ClientReader(this);
  readonly remote: string;
  progressBytes = 0;
  countsOnlyUnderPressure = true;
  readonly #socket: Socket;
  readonly #windows: SocketWindows | null;
  readonly #output: Output;
  readonly #buffers = new RingBuffer<Buffer>(4);
  #queuedBytes = 0;
  /** Size of the write that has filled the socket; 0 while the socket has room. */
  #blockedBytes = 0;
  #droppedBytes = 0;
  #onEmpty: (() => void) | null = null;

  constructor(socket: Socket, windows: SocketWindows | null, output: Output) {
    this.remote = remoteOf(socket);
    this.#socket = socket;
    this.#windows = windows;
    this.#output = output;
  }

  get pendingBytes(): number {
    return this.#socket.destroyed ? 0 : this.#queuedBytes + this.#blockedBytes;
  }

  get isTruncated(): boolean {
    return this.#droppedBytes > 0;
  }

  /** Always accepts the bytes. @returns false if the next write should wait for `onDrain` */
  write(bytes: string | Buffer): boolean {
    const whole = typeof bytes === 'string' ? Buffer.from(bytes) : bytes;
    const buffer = this.isTruncated ? whole.subarray(-this.#droppedBytes) : whole;
    this.#droppedBytes = 0;
    if (buffer.length > 0) this.#buffers.push(buffer);
    this.#queuedBytes += buffer.length;
    this.#flush();
    if (this.#queuedBytes + this.#blockedBytes === 0) return true;
    this.#windows?.monitor.track(this.reader);
    this.#onEmpty = this.#output.onDrain;
    return false;
  }

  /** Calls back when the output has taken everything, which may be at once. */
  end(cb: () => void): void {
    this.countsOnlyUnderPressure = false;
    this.#onEmpty = cb;
    this.#continue();
  }

  resume(): void {
    this.#blockedBytes = 0;
    this.#continue();
  }

  forEachQueued(visit: (buffer: Buffer, unsent: number) => void): void {
    for (let i = 0; i < this.#buffers.length; i++) visit(this.#buffers.at(i), this.#buffers.at(i).length);
  }

  truncate(): boolean {
    const last = this.#buffers.pop();
    if (last === undefined) return false;
    this.#buffers.push(Buffer.from(last.subarray(0, TRUNCATED_BYTES)));
    this.#droppedBytes = Math.max(0, last.length - TRUNCATED_BYTES);
    this.#queuedBytes -= this.#droppedBytes;
    return this.isTruncated;
  }

  evict(): void {
    resetConnection(this.#socket);
  }

  readonly #continue = (): void => {
    this.#flush();
    if (this.#queuedBytes + this.#blockedBytes > 0) return;
    const onEmpty = this.#onEmpty;
    this.#onEmpty = null;
    onEmpty?.();
  };

  #flush(): void {
    while (this.#blockedBytes === 0 && this.#buffers.length > 0) {
      const wanted = Math.min(this.#buffers.at(0).length, WRITE_BYTES);
      const length = this.#windows?.take(this.#socket, wanted, this.#continue) ?? wanted;
      if (length === 0) return;
      const buffer = this.#buffers.shift()!;
      if (length < buffer.length) this.#buffers.unshift(buffer.subarray(length));
      this.#queuedBytes -= length;
      this.progressBytes += length;
      if (!this.#output.write(buffer.subarray(0, length))) this.#blockedBytes = length;
    }
  }
}

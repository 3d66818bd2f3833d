/**
 * Byte streams multiplexed over one WebSocket. A message is a channel number (one byte) and data, as in Kubernetes'
 * protocols `v4.channel.k8s.io` and `v5.channel.k8s.io`; in those with `base64` a digit and the data in base64.
 */
import { Duplex } from 'node:stream';
import type { WebSocket } from 'ws';

/** Version 5: a message on this channel ends the client's side of the channel whose number it contains. */
const CLOSE = 255;
const DIGIT_0 = 0x30;
/** Unread bytes of a channel at which the socket is paused. */
const BEHIND_BYTES = 64 * 1024;

export class ChannelSocket {
  readonly #socket: WebSocket;
  readonly #channels: readonly Channel[];
  readonly #full = new Set<Channel>();
  readonly #base64: boolean;

  /** @param count number of channels; data for others is dropped */
  constructor(socket: WebSocket, protocol: string, count: number) {
    this.#socket = socket;
    this.#base64 = protocol.includes('base64');
    this.#channels = Array.from({ length: count }, (_, number) => new Channel(number, this));
    // Some clients send bytes as text.
    socket.on('message', (data: Buffer) => {
      if (data.length === 0) return;
      const [first, rest] = [data[0] as number, data.subarray(1)];
      if (this.#base64) this.#take(first - DIGIT_0, Buffer.from(rest.toString('latin1'), 'base64'));
      else this.#take(first, rest);
    });
    socket.once('close', () => {
      for (const channel of this.#channels) channel.destroy();
    });
  }

  /** @returns a stream whose readable side ends when the client closes it */
  channel(number: number): Duplex {
    return this.#channels[number] as Channel;
  }

  /** Closes the socket after pending writes. Drops unread input, so that the client's close frame is read. */
  close(): void {
    for (const channel of this.#channels) channel.resume();
    this.#socket.close(1000);
  }

  send(channel: number, bytes: Buffer, done: (err?: Error | null) => void): void {
    if (this.#base64) {
      const text = String.fromCharCode(DIGIT_0 + channel) + bytes.toString('base64');
      return this.#socket.send(text, { binary: false }, done);
    }
    const message = Buffer.allocUnsafe(1 + bytes.length);
    message[0] = channel;
    bytes.copy(message, 1);
    // Calls back when the system has taken the data, which slows down the writer.
    this.#socket.send(message, { binary: true }, done);
  }

  /** Pauses the socket while any channel is full. */
  hold(channel: Channel, full: boolean): void {
    if (full) this.#full.add(channel);
    else if (!this.#full.delete(channel)) return;
    if (this.#full.size > 0) this.#socket.pause();
    else this.#socket.resume();
  }

  #take(number: number, bytes: Buffer): void {
    if (number === CLOSE) this.#channels[bytes[0] ?? CLOSE]?.deliver(null);
    else if (bytes.length > 0) this.#channels[number]?.deliver(bytes);
  }
}

class Channel extends Duplex {
  readonly #number: number;
  readonly #all: ChannelSocket;
  #ended = false;

  constructor(number: number, all: ChannelSocket) {
    super({ readableHighWaterMark: BEHIND_BYTES });
    this.#number = number;
    this.#all = all;
    // Clients may leave during a write. The writer sees `close`.
    this.on('error', () => {});
  }

  /** @param bytes null at the end */
  deliver(bytes: Buffer | null): void {
    if (this.#ended || this.destroyed) return;
    this.#ended = bytes === null;
    if (!this.push(bytes) && !this.#ended) this.#all.hold(this, true);
  }

  override _read(): void {
    this.#all.hold(this, false);
  }

  override _write(chunk: Buffer, _: BufferEncoding, done: (err?: Error | null) => void): void {
    this.#all.send(this.#number, chunk, done);
  }

  override _destroy(err: Error | null, done: (err: Error | null) => void): void {
    this.#all.hold(this, false);
    done(err);
  }
}

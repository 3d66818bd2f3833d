import type { Entry } from '../../../base/wire/index.js';
import { decodeEntry, entryWire } from '../../../base/wire/index.js';
import { Message, MessageKind } from '../../raft/index.js';
import type { Decoder } from './byte-queue.js';
import type { RaftCodec, Received } from './raft-codec.js';
import { ordinalAt } from './raft-codec.js';

/** The stream types, named as in their URL paths. `msgapp` carries appends, `message` everything else. */
export type StreamType = 'message' | 'msgapp';

/** Largest message that a member sends. */
const MESSAGE_BYTES_MAX = 512 << 20;

/** Encodes the messages of one stream. */
export interface StreamEncoder {
  /** @returns no chunks for a message that must not be sent */
  encode(m: Message): Buffer[];
  /** Keeps the stream alive, since etcd closes a stream that is silent for 5 s. */
  readonly heartbeat: Buffer;
}

export function streamEncoder(type: StreamType, codec: RaftCodec): StreamEncoder {
  return type === 'message' ? new MessageEncoder(codec) : new AppendEncoder(codec);
}

export function streamDecoder(
  type: StreamType,
  codec: RaftCodec,
  ends: { readonly from: bigint; readonly to: bigint },
  onMessage: (received: Received) => void,
): Decoder {
  return type === 'message' ? decodeMessages(codec, onMessage) : decodeAppends(codec, ends, onMessage);
}

/** Encodes the `message` stream: u64 length, raftpb.Message. The stream's own heartbeat is a MsgHeartbeat with `from` and `to` 0. */
class MessageEncoder implements StreamEncoder {
  readonly #codec: RaftCodec;
  readonly heartbeat: Buffer;

  constructor(codec: RaftCodec) {
    this.#codec = codec;
    const nobody = codec.encode(new Message(MessageKind.Heartbeat, 0n, 0n, 0)) as Buffer;
    this.heartbeat = Buffer.concat(framed(nobody));
  }

  encode(m: Message): Buffer[] {
    const bytes = this.#codec.encode(m);
    return bytes === null ? [] : framed(bytes);
  }
}

function* decodeMessages(codec: RaftCodec, onMessage: (received: Received) => void): Decoder {
  for (;;) {
    const received = codec.decode(yield lengthOf(yield 8));
    if (received !== null) onMessage(received);
  }
}

/*
 * `msgapp`: a type, then
 *
 *   0  nothing: a heartbeat of the stream
 *   1  entries that continue the last append, in its term: u64 count, then u64 length and raftpb.Entry each; u64 commit
 *   2  any other append: u64 length, raftpb.Message
 */
const HEARTBEAT = 0;
const CONTINUED = 1;
const FULL = 2;

class AppendEncoder implements StreamEncoder {
  readonly #codec: RaftCodec;
  readonly heartbeat = Buffer.from([HEARTBEAT]);
  #term = 0;
  #index = 0;

  constructor(codec: RaftCodec) {
    this.#codec = codec;
  }

  encode(m: Message): Buffer[] {
    const continues = m.index === this.#index && m.logTerm === this.#term && m.logTerm === m.term;
    this.#term = m.term;
    this.#index = m.index + m.entries.length;
    if (!continues) {
      const bytes = this.#codec.encode(m) as Buffer;
      return [Buffer.from([FULL]), ...framed(bytes)];
    }
    const chunks = [Buffer.from([CONTINUED]), u64(m.entries.length)];
    for (const entry of m.entries) {
      const wire = entryWire(entry);
      chunks.push(...framed(wire));
    }
    chunks.push(u64(m.commit));
    return chunks;
  }
}

function* decodeAppends(
  codec: RaftCodec,
  { from, to }: { readonly from: bigint; readonly to: bigint },
  onMessage: (received: Received) => void,
): Decoder {
  let term = 0;
  let index = 0;
  for (;;) {
    const type = (yield 1)[0];
    if (type === HEARTBEAT) continue;
    if (type === FULL) {
      const received = codec.decode(yield lengthOf(yield 8));
      if (received === null) continue;
      if (received.kind === 'raft') {
        const { message } = received;
        term = message.term;
        index = message.entries.at(-1)?.index ?? message.index;
      }
      onMessage(received);
    } else if (type === CONTINUED) {
      const message = new Message(MessageKind.App, to, from, term);
      message.logTerm = term;
      message.index = index;
      const entries: Entry[] = [];
      for (let left = lengthOf(yield 8); left > 0; left--) entries.push(decodeEntry(yield lengthOf(yield 8)));
      index += entries.length;
      message.entries = entries;
      message.commit = ordinalAt(yield 8, 0);
      onMessage({ kind: 'raft', message });
    } else throw new RangeError(`an append of type ${type}`);
  }
}

/** Prefixes bytes with their length, u64 big endian. */
export function framed(bytes: Buffer): Buffer[] {
  return [u64(bytes.length), bytes];
}

function u64(n: number): Buffer {
  const bytes = Buffer.allocUnsafe(8);
  bytes.writeUInt32BE(Math.floor(n / 0x1_0000_0000), 0);
  bytes.writeUInt32BE(n % 0x1_0000_0000, 4);
  return bytes;
}

/** Reads a u64 length, big endian. @throws RangeError if the length exceeds the largest message that a member sends */
export function lengthOf(bytes: Buffer): number {
  const length = Number(bytes.readBigUInt64BE(0));
  if (length > MESSAGE_BYTES_MAX) throw new RangeError(`a message of ${length} bytes`);
  return length;
}

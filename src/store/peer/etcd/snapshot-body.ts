import type { Conn } from '../../../base/util/interfaces/env.js';
import type { SnapshotSink } from '../api.js';
import type { Decoder } from './byte-queue.js';
import { Decoding } from './byte-queue.js';
import type { EtcdSnapshot, RaftCodec } from './raft-codec.js';
import { lengthOf } from './streams.js';

/** Body of a POST to /raft/snapshot: u64 length, raftpb.Message, then the database until the end. */
export class SnapshotBody {
  readonly #conn: Conn;
  readonly #head: Decoding;
  #sink: SnapshotSink | null = null;
  #failure: string | null = null;
  #writing = 0;
  #ended: ((failure: string | null) => void) | null = null;

  /** @param begin returns null to refuse the snapshot */
  constructor(codec: RaftCodec, conn: Conn, begin: (snapshot: EtcdSnapshot) => SnapshotSink | null) {
    this.#conn = conn;
    const take = (message: Buffer): void => {
      const snapshot = codec.decodeSnapshot(message);
      this.#sink = snapshot === null ? null : begin(snapshot);
      if (this.#sink === null) this.#failure = 'this member takes no snapshot now';
    };
    this.#head = new Decoding(readHead(take));
  }

  /** @throws RangeError, WireError for a malformed message */
  push(chunk: Buffer): void {
    const rest = this.#sink === null && this.#failure === null ? this.#head.push(chunk) : chunk;
    if (rest === null || rest.length === 0 || this.#sink === null || this.#failure !== null) return;
    this.#writing++;
    // Pause the socket until the chunk is on disk, or a large database would fill the memory.
    this.#conn.pause();
    this.#sink.write(rest, (err) => {
      this.#writing--;
      if (err !== null) this.#failure ??= err.message;
      if (this.#writing > 0) return;
      this.#conn.resume();
      this.#finish();
    });
  }

  /** @param cb called once the snapshot is installed or refused */
  end(cb: (failure: string | null) => void): void {
    this.#ended = cb;
    if (this.#writing === 0) this.#finish();
  }

  #finish(): void {
    const [cb, sink] = [this.#ended, this.#sink];
    if (cb === null) return;
    this.#ended = null;
    this.#sink = null;
    if (sink !== null && this.#failure === null) return sink.end((err) => cb(err?.message ?? null));
    sink?.abort();
    cb(this.#failure ?? 'the snapshot has no message');
  }

  abort(): void {
    this.#sink?.abort();
    this.#sink = null;
    this.#ended = null;
    this.#failure ??= 'aborted';
  }
}

function* readHead(take: (message: Buffer) => void): Decoder {
  take(yield lengthOf(yield 8));
}

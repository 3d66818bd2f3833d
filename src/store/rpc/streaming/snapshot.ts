import { Sha256 } from '../../../base/util/bytes/sha.js';
import { SnapshotRequest, SnapshotResponse, WireError } from '../../../base/wire/index.js';
import type { MemberApi, ServerError, SnapshotFile } from '../../server/index.js';
import type { StreamCall, StreamHandlers } from '../call.js';
import { Code, NO_REQUEST, OK, statusOf, undecodableInStream } from '../errors.js';
import type { AccessContext } from './stream-access.js';
import { StreamAccess } from './stream-access.js';

/** Bytes of the file in one message, as in etcd. A larger page is sent as one message, up to BLOB_BYTES_MAX. */
const BLOB_BYTES = 32 << 10;
const BLOB_BYTES_MAX = 512 << 10;

/**
 * Maintenance.Snapshot: sends the file in blobs, each with the number of remaining bytes, then its SHA-256. As in etcd, no
 * response has a header. Reads further pages only when the transport has room.
 */
export class SnapshotCall implements StreamHandlers {
  readonly #member: MemberApi;
  readonly #call: StreamCall;
  readonly #hash = new Sha256();
  #file: SnapshotFile | null = null;
  /** Pages that are not sent completely. */
  #pages: Buffer[] = [];
  /** Bytes sent of the first page. */
  #offset = 0;
  /** Unsent bytes in #pages. */
  #pendingBytes = 0;
  /** Unsent bytes of the file. */
  #remaining = 0;
  #reading = false;
  #full = false;
  #closed = false;
  readonly #access: StreamAccess<this>;
  #isPaused = false;

  constructor(member: MemberApi, call: StreamCall, context: AccessContext) {
    this.#member = member;
    this.#call = call;
    this.#access = new StreamAccess(call, context, {
      all: () => [this],
      refusalOf: () => member.guard.refusalToAdminister(call),
      setPaused: (_, isPaused) => {
        this.#isPaused = isPaused;
        context.timers.defer(() => this.#sendMore());
      },
      end: (_, err) => call.cutOff(statusOf(err)),
    });
  }

  onMessage(message: Buffer): void {
    try {
      SnapshotRequest.decode(message);
    } catch (err) {
      if (!(err instanceof WireError)) throw err;
      this.#call.end(undecodableInStream(err.message));
      return;
    }
    this.#access.keepLogin();
    this.#member.snapshot(this);
  }

  ok(file: SnapshotFile): void {
    if (this.#closed) return file.close();
    this.#file = file;
    const { reader } = this.#call;
    if (reader !== null) reader.holding = { isWanted: false, pinsRows: true };
    this.#remaining = file.size;
    this.#sendMore();
  }

  fail(err: ServerError): void {
    this.#call.end(statusOf(err));
  }

  onHalfClose(): void {
    this.#call.end(NO_REQUEST);
  }

  onDrain(): void {
    this.#full = false;
    this.#sendMore();
  }

  onClose(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#access.close();
    this.#pages = [];
    this.#file?.close();
  }

  #sendMore(): void {
    const file = this.#file;
    if (file === null || this.#isPaused) return;
    while (
      !this.#full &&
      !this.#closed &&
      this.#remaining > 0 &&
      this.#pendingBytes >= Math.min(BLOB_BYTES, this.#remaining)
    ) {
      const page = Math.min(this.#pages[0]!.length - this.#offset, BLOB_BYTES_MAX);
      const blob = this.#take(Math.min(Math.max(BLOB_BYTES, page), this.#remaining));
      this.#remaining -= blob.length;
      this.#hash.update(blob);
      this.#send(file, blob);
    }
    if (this.#full || this.#closed || this.#reading) return;
    if (this.#remaining === 0) {
      this.#send(file, this.#hash.digest());
      this.onClose();
      this.#call.end(OK);
      return;
    }
    this.#reading = true;
    file.next((err, pages) => {
      this.#reading = false;
      if (this.#closed) return;
      if (err !== null || pages === null) {
        this.#call.end({ code: Code.INTERNAL, message: err?.message ?? 'snapshot: the file is shorter than its size' });
        return;
      }
      for (const page of pages) {
        this.#pages.push(page);
        this.#pendingBytes += page.length;
      }
      this.#sendMore();
    });
  }

  #take(bytes: number): Buffer {
    const parts: Buffer[] = [];
    for (let wanted = bytes; wanted > 0; ) {
      const page = this.#pages[0]!;
      const part = page.subarray(this.#offset, this.#offset + wanted);
      parts.push(part);
      wanted -= part.length;
      this.#offset += part.length;
      if (this.#offset < page.length) break;
      this.#pages.shift();
      this.#offset = 0;
    }
    this.#pendingBytes -= bytes;
    return parts.length === 1 ? parts[0]! : Buffer.concat(parts, bytes);
  }

  #send(file: SnapshotFile, blob: Buffer): void {
    const { version } = file;
    this.#full = !this.#call.send(SnapshotResponse.encode({ remainingBytes: this.#remaining, blob, version }));
  }
}

type IoCallback = (err: Error | null) => void;

/**
 * The destination of backups: a folder, or a prefix in an S3 bucket. Names are relative to it, and may contain `/`.
 * Callbacks follow the contract of `Env`. A call that fails may still have taken effect.
 *
 * An object is written once. A second write of its name changes nothing, and is no error. Some S3 servers refuse that write, and
 * others replace the object, so one name must always stand for the same bytes.
 */
export interface ObjectStore {
  /** Stores a small object. Readers see it whole or not at all, and it is durable at the callback, after which `bytes` may change. */
  put(name: string, bytes: Buffer, done: IoCallback): void;
  /** Stores an object of any size in bounded memory. */
  upload(name: string): ObjectUpload;
  /** Reads at most `length` bytes from `offset`; fewer at the end of the object. A missing object fails with the code ENOENT. */
  read(name: string, offset: number, length: number, done: (err: Error | null, bytes: Buffer) => void): void;
  /** Lists the objects whose names begin with `prefix`, sorted by name: all of them, or one page. */
  list(prefix: string, done: (err: Error | null, objects: StoredObject[]) => void, page?: ListPage): void;
  /** A missing object is no error. */
  delete(name: string, done: IoCallback): void;
  /** Gives up the calls in flight, which may then never call back. */
  close(): void;
}

export interface ObjectStoreOptions {
  /** Values of S3's headers for server-side encryption. */
  readonly sse?: string | undefined;
  readonly sseKmsKeyId?: string | undefined;
  /** If given, calls outlast some minutes in which the destination is busy or away. It is told the reason for each wait. */
  readonly onWait?: (reason: string) => void;
  /** Is told of a setting that is ignored. The real environment logs it by default. */
  readonly onWarning?: (text: string) => void;
  /** If given, all calls for a folder fail while the mount on which it belongs is missing. */
  readonly mount?: ExpectedMount;
}

export interface ExpectedMount {
  /** The mount point that `onFound` has reported for this URL; empty if there is none. */
  readonly known: string;
  /** If given, the mount is also looked for while no calls are made. */
  readonly onFound?: (point: string) => void;
}

/** Part of a list. A response with fewer than `limit` objects is the last one. */
export interface ListPage {
  /** Only names that sort after this one, which need not exist; empty for the first page. S3 calls it start-after. */
  readonly after: string;
  readonly limit: number;
}

export interface StoredObject {
  readonly name: string;
  readonly size: number;
  /** Unix time in ms of the last write, by the destination's clock. */
  readonly modifiedAt: number;
}

/** An object that is being written front to back. It takes one call at a time, and only `abort` after a failure. */
export interface ObjectUpload {
  /** Do not change the buffer before the callback. */
  write(bytes: Buffer, done: IoCallback): void;
  /** Makes the object visible and durable. */
  finish(done: IoCallback): void;
  /** Discards what was written. */
  abort(): void;
}

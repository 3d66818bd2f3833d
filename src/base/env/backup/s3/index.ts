/** A prefix in an S3 bucket as the destination of backups. The AWS SDK is loaded when one is opened. */
import type { IoCallback } from '../../../util/interfaces/env.js';
import type {
  ListPage,
  ObjectStore,
  ObjectStoreOptions,
  ObjectUpload,
  StoredObject,
} from '../../../util/interfaces/object-store.js';
import type { Multipart, S3Error } from './bucket.js';
import { S3Bucket } from './bucket.js';
import { makeClients } from './client.js';
import { NoCredentials } from './credential-sources.js';

/** S3 wants parts of at least 5 MiB, and at most 10,000 of them. Some servers want all but the last of one size. */
const PART_BYTES = 8 * 1024 * 1024;
const SILENCE_MS = 20_000;

const URL_FORM = /^s3:\/\/([A-Za-z0-9][\w.-]*)(?:\/([^?#]*))?$/;

/** Reads `s3://BUCKET/PREFIX`. As with `aws s3`, the prefix is taken as it is written. */
export function parseS3Url(url: string): { bucket: string; prefix: string } {
  const [, bucket, path = ''] = URL_FORM.exec(url) ?? [];
  // The URL is not quoted, since it may have a password.
  if (bucket === undefined) {
    throw new Error(
      'an S3 URL is s3://BUCKET/PREFIX, without credentials, port or query. ' +
        'Set AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_REGION and AWS_ENDPOINT_URL for those',
    );
  }
  const folders = path.split('/').filter((folder) => folder !== '');
  if (folders.some((folder) => folder === '.' || folder === '..')) {
    throw new Error('the prefix of an S3 URL cannot have "." or ".." as a directory');
  }
  return { bucket, prefix: folders.map((folder) => `${folder}/`).join('') };
}

/**
 * Throws if the URL is malformed. All other faults, such as missing credentials, fail the calls.
 * @param silenceMs how long a connection may be silent before its request is tried again
 */
export function openS3(url: string, options: ObjectStoreOptions = {}, silenceMs = SILENCE_MS): ObjectStore {
  return new S3Store(parseS3Url(url), options, silenceMs);
}

class S3Store implements ObjectStore {
  readonly #bucket: Promise<S3Bucket>;
  readonly #url: string;
  readonly #prefix: string;
  #isClosed = false;

  constructor({ bucket, prefix }: { bucket: string; prefix: string }, options: ObjectStoreOptions, silenceMs: number) {
    this.#url = `s3://${bucket}/${prefix}`;
    this.#prefix = prefix;
    const { onWarning = () => {} } = options;
    this.#bucket = makeClients(silenceMs, onWarning).then((clients) => new S3Bucket(bucket, clients, options));
    // Each call reports a failure to load the SDK.
    this.#bucket.catch(() => {});
  }

  put(name: string, bytes: Buffer, done: IoCallback): void {
    this.#call('write', name, (bucket, key) => bucket.put(key, bytes), done);
  }

  upload(name: string): ObjectUpload {
    const upload = new Upload();
    return {
      write: (bytes, done) => this.#call('write', name, (bucket, key) => upload.write(bucket, key, bytes), done),
      finish: (done) => this.#call('write', name, (bucket, key) => upload.finish(bucket, key), done),
      abort: () => void this.#bucket.then((bucket) => upload.abort(bucket)).catch(() => {}),
    };
  }

  read(name: string, offset: number, length: number, done: (err: Error | null, bytes: Buffer) => void): void {
    const read = (bucket: S3Bucket, key: string) => bucket.read(key, offset, length);
    this.#call('read', name, read, (err, bytes) => done(err, bytes ?? Buffer.alloc(0)));
  }

  list(prefix: string, done: (err: Error | null, objects: StoredObject[]) => void, page?: ListPage): void {
    const after = page?.after ? this.#prefix + page.after : '';
    const list = async (bucket: S3Bucket, key: string) =>
      (await bucket.list(key, after, page?.limit ?? Number.POSITIVE_INFINITY))
        .map((object) => ({ ...object, name: object.name.slice(this.#prefix.length) }))
        .sort((a, b) => (a.name < b.name ? -1 : 1));
    this.#call('list', prefix, list, (err, objects) => done(err, objects ?? []));
  }

  delete(name: string, done: IoCallback): void {
    this.#call('delete', name, (bucket, key) => bucket.delete(key), done);
  }

  close(): void {
    this.#isClosed = true;
    this.#bucket.then((bucket) => bucket.close()).catch(() => {});
  }

  #call<T>(
    verb: string,
    name: string,
    request: (bucket: S3Bucket, key: string) => Promise<T>,
    done: (err: Error | null, result?: T) => void,
  ): void {
    // Outside of the promise, an exception of the callback is an ordinary crash.
    const respond = (err: Error | null, result?: T) => process.nextTick(() => this.#isClosed || done(err, result));
    this.#bucket
      .then((bucket) => request(bucket, this.#prefix + name))
      .then(
        (result) => respond(null, result),
        async (error) => this.#isClosed || respond(await this.#explain(`cannot ${verb} ${this.#url}${name}`, error)),
      );
  }

  /** Makes a new error, because the SDK's has the request and the response in its fields. */
  async #explain(what: string, error: S3Error): Promise<Error> {
    const code = codeOf(error);
    if (error instanceof NoCredentials) return Object.assign(new Error(`${what}: ${error.message}`), { code });
    const told = [error.name === 'Error' ? '' : error.name, error.message || error.code].filter(Boolean).join(': ');
    const why = await this.#bucket.then((bucket) => bucket.withoutSecrets(told)).catch(() => told);
    const advice = code === 'ERR_S3_DENIED' && what.startsWith('cannot write') ? DENIED_ADVICE : '';
    return Object.assign(new Error(`${what}: ${why}${advice}`), { code });
  }
}

const DENIED_ADVICE = " (if the bucket's policy demands server-side encryption, set --backup-s3-sse)";

/** ERR_S3_OBJECT says that this object cannot be read, although others may: it is archived, or its key or its disk is lost. */
function codeOf({ name, $metadata }: S3Error): string {
  if (name === 'NoSuchKey') return 'ENOENT';
  if (name === 'AccessDenied') return 'ERR_S3_DENIED';
  const isOfObject = name === 'InvalidObjectState' || name.startsWith('KMS.') || $metadata?.httpStatusCode === 500;
  return isOfObject ? 'ERR_S3_OBJECT' : 'ERR_S3';
}

/** Gathers writes into parts. An object smaller than one part takes a single request. */
class Upload {
  #part: Buffer | undefined;
  #filled = 0;
  #multipart: Promise<Multipart> | undefined;
  #isAborted = false;

  async write(bucket: S3Bucket, key: string, bytes: Buffer): Promise<void> {
    for (let offset = 0; offset < bytes.length && !this.#isAborted; ) {
      this.#part ??= Buffer.allocUnsafe(PART_BYTES);
      const copied = bytes.copy(this.#part, this.#filled, offset);
      offset += copied;
      this.#filled += copied;
      if (this.#filled === PART_BYTES) await this.#sendPart(bucket, key);
    }
  }

  async finish(bucket: S3Bucket, key: string): Promise<void> {
    if (this.#multipart === undefined) return bucket.put(key, this.#gathered());
    if (this.#filled > 0) await this.#sendPart(bucket, key);
    await bucket.complete(await this.#multipart);
  }

  async abort(bucket: S3Bucket): Promise<void> {
    this.#isAborted = true;
    if (this.#multipart !== undefined) await bucket.abort(await this.#multipart);
  }

  async #sendPart(bucket: S3Bucket, key: string): Promise<void> {
    this.#multipart ??= bucket.begin(key);
    await bucket.addPart(await this.#multipart, this.#gathered());
    this.#filled = 0;
  }

  #gathered(): Buffer {
    return this.#part?.subarray(0, this.#filled) ?? Buffer.alloc(0);
  }
}

/** The requests to S3. The SDK signs each one, and retries it with backoff after a lost connection, a 5xx or SlowDown. */
import { createHash } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import type { CompletedPart, S3Client, ServerSideEncryption } from '@aws-sdk/client-s3';
import type { ObjectStoreOptions, StoredObject } from '../../../util/interfaces/object-store.js';
import type { Clients, Sdk } from './client.js';

/** The SDK retries a download only until its headers have come. */
const DOWNLOAD_ATTEMPTS = 8;
/** The wait before the second attempt. It doubles each time, to some 13 s in all. */
const DOWNLOAD_BACKOFF_MS = 100;

/** S3 answers 409 to a conditional write that meets another request for its name. After this many, the server is taken to lack conditions. */
const CONFLICT_ATTEMPTS = 4;
const CONFLICT_BACKOFF_MS = 100;

/** How long a caller with `onWait` keeps retrying after SlowDown, and after other transient failures. */
const RETRY_TIMEOUT_MS = { busy: 600_000, failing: 30_000 };
const WAIT_MS_MAX = 10_000;
/** Least time between two looks at the credentials' source, which may be a program or a server. */
const REFRESH_MS = 1000;

export interface S3Error extends Error {
  readonly code?: string;
  readonly $metadata?: { readonly httpStatusCode?: number };
}

/** An upload in parts that has begun. */
export interface Multipart {
  readonly key: string;
  readonly id: string;
  readonly parts: CompletedPart[];
}

/** Not named Bucket: the compiler would rename the requests' field of that name along with the class. */
export class S3Bucket {
  readonly #sdk: Sdk;
  readonly #client: S3Client;
  readonly #completionClient: S3Client;
  readonly #name: string;
  readonly #closed = new AbortController();
  readonly #untilClosed = { abortSignal: this.#closed.signal };
  readonly #options: ObjectStoreOptions;
  #hasAnswered = false;
  /** False once the server has refused a write with If-None-Match, and has taken it without. */
  #takesConditions = true;
  /** The attempts to complete an upload since the last one that succeeded. */
  #completionAttempts = 0;
  #refreshed = { at: Number.NEGATIVE_INFINITY, done: Promise.resolve() };

  constructor(name: string, { sdk, client, completionClient }: Clients, options: ObjectStoreOptions) {
    this.#options = options;
    this.#name = name;
    this.#sdk = sdk;
    this.#client = client;
    this.#completionClient = completionClient;
    setMaxListeners(0, this.#closed.signal);
  }

  async put(key: string, bytes: Buffer): Promise<void> {
    const object = { ...this.#toCreate(key), ...bodyOf(bytes) };
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.#create(attempt, (client, condition) =>
          client.send(new this.#sdk.PutObjectCommand({ ...object, ...condition }), this.#untilClosed),
        );
      } catch (error) {
        if ((error as S3Error).$metadata?.httpStatusCode !== 409 || attempt === CONFLICT_ATTEMPTS) throw error;
        await sleep(CONFLICT_BACKOFF_MS * 2 ** (attempt - 1), undefined, { signal: this.#closed.signal });
      }
    }
  }

  async begin(key: string): Promise<Multipart> {
    const object = this.#toCreate(key);
    const response = await this.#send((client) =>
      client.send(new this.#sdk.CreateMultipartUploadCommand(object), this.#untilClosed),
    );
    if (response.UploadId === undefined) throw new Error('the server gave the upload no id');
    return { key, id: response.UploadId, parts: [] };
  }

  async addPart(upload: Multipart, bytes: Buffer): Promise<void> {
    const PartNumber = upload.parts.length + 1;
    const part = { ...this.#at(upload.key), UploadId: upload.id, PartNumber, ...bodyOf(bytes) };
    const { ETag } = await this.#send((client) =>
      client.send(new this.#sdk.UploadPartCommand(part), this.#untilClosed),
    );
    upload.parts.push({ PartNumber, ETag });
  }

  /** Fails at a conflict, after which S3 wants a new upload with all its parts. Only the caller can produce those again. */
  async complete({ key, id, parts }: Multipart): Promise<void> {
    const whole = { ...this.#at(key), UploadId: id, MultipartUpload: { Parts: parts } };
    await this.#create(++this.#completionAttempts, (_client, condition) =>
      this.#completionClient.send(
        new this.#sdk.CompleteMultipartUploadCommand({ ...whole, ...condition }),
        this.#untilClosed,
      ),
    );
    this.#completionAttempts = 0;
  }

  /** Sends a request that makes an object, on the condition that its name is free. A bucket's policy may demand that condition. */
  async #create(
    attempt: number,
    request: (client: S3Client, condition: { IfNoneMatch?: string }) => Promise<unknown>,
  ): Promise<void> {
    if (this.#takesConditions) {
      try {
        await this.#send((client) => request(client, { IfNoneMatch: '*' }));
        return;
      } catch (error) {
        const status = (error as S3Error).$metadata?.httpStatusCode;
        // The object exists, as when the SDK has repeated a request whose response was lost.
        if (status === 412) return;
        if (!mayLackConditions(error as S3Error) || (status === 409 && attempt < CONFLICT_ATTEMPTS)) throw error;
      }
    }
    await this.#send((client) => request(client, {}));
    this.#takesConditions = false;
  }

  async abort({ key, id }: Multipart): Promise<void> {
    const upload = { ...this.#at(key), UploadId: id };
    await this.#send((client) => client.send(new this.#sdk.AbortMultipartUploadCommand(upload), this.#untilClosed));
  }

  async read(key: string, offset: number, length: number): Promise<Buffer> {
    // A range has at least one byte.
    const range = { ...this.#at(key), Range: `bytes=${offset}-${offset + Math.max(length, 1) - 1}` };
    for (let attempt = 1; ; attempt++) {
      const response = await this.#send((client) =>
        client.send(new this.#sdk.GetObjectCommand(range), this.#untilClosed),
      ).catch((error) => {
        if (error.$metadata?.httpStatusCode !== 416) throw error;
      });
      // The offset is at or behind the end of the object.
      if (response?.Body === undefined) return Buffer.alloc(0);
      try {
        const bytes = await response.Body.transformToByteArray();
        // HTTP lets a server answer a range with the whole object.
        const start = response.ContentRange === undefined ? offset : 0;
        return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).subarray(start, start + length);
      } catch (error) {
        if (attempt === DOWNLOAD_ATTEMPTS) throw error;
        await sleep(DOWNLOAD_BACKOFF_MS * 2 ** (attempt - 1), undefined, { signal: this.#closed.signal });
      }
    }
  }

  async list(prefix: string, after: string, limit: number): Promise<StoredObject[]> {
    const objects: StoredObject[] = [];
    let start: { StartAfter?: string; ContinuationToken?: string } = after === '' ? {} : { StartAfter: after };
    while (objects.length < limit) {
      const request = { Bucket: this.#name, Prefix: prefix, MaxKeys: Math.min(1000, limit - objects.length), ...start };
      const page = await this.#send((client) =>
        client.send(new this.#sdk.ListObjectsV2Command(request), this.#untilClosed),
      );
      for (const { Key = '', Size = 0, LastModified } of page.Contents ?? []) {
        // Web consoles make an empty object for each folder.
        if (!Key.endsWith('/')) objects.push({ name: Key, size: Size, modifiedAt: LastModified?.getTime() ?? 0 });
      }
      if (!page.NextContinuationToken) break;
      start = { ContinuationToken: page.NextContinuationToken };
    }
    return objects.slice(0, limit);
  }

  async delete(key: string): Promise<void> {
    const command = () => new this.#sdk.DeleteObjectCommand(this.#at(key));
    await this.#send((client) => client.send(command(), this.#untilClosed)).catch((error) => {
      // For a missing object, Amazon's S3 returns 204, but Google's returns 404.
      if (error.name !== 'NoSuchKey') throw error;
    });
  }

  /**
   * Retries a request that the SDK has given up on: with new credentials after a refusal, or after a pause if the caller has set
   * `onWait`.
   */
  async #send<T>(request: (client: S3Client) => Promise<T>): Promise<T> {
    const { onWait } = this.#options;
    const start = performance.now();
    for (let waitMs = 500; ; waitMs = Math.min(2 * waitMs, WAIT_MS_MAX)) {
      const used = await this.#client.config.credentials();
      try {
        const response = await request(this.#client);
        this.#hasAnswered = true;
        return response;
      } catch (error) {
        const status = (error as S3Error).$metadata?.httpStatusCode;
        const isRefused = status === 400 || status === 401 || status === 403;
        if (isRefused && waitMs === 500 && (await this.#replaces(used))) continue;
        // A server that has never answered is more likely misspelt than away.
        const mayPass = status === undefined ? this.#hasAnswered && !this.#closed.signal.aborted : status >= 500;
        const retryTimeoutMs =
          status === 503 || status === 429 ? RETRY_TIMEOUT_MS.busy : mayPass ? RETRY_TIMEOUT_MS.failing : 0;
        if (onWait === undefined || performance.now() - start >= retryTimeoutMs) throw error;
        onWait(status === undefined ? 'S3 does not respond' : `S3 responds with ${status} ${(error as Error).name}`);
        await sleep(waitMs * (0.5 + Math.random()), undefined, { signal: this.#closed.signal });
      }
    }
  }

  /** Reads the credentials again, which the SDK does by itself only for those that expire. @returns whether they have changed */
  async #replaces(used: { secretAccessKey: string; sessionToken?: string }): Promise<boolean> {
    const { credentials } = this.#client.config;
    if (performance.now() - this.#refreshed.at >= REFRESH_MS) {
      // If their source fails, the refusal is still the better message.
      const done = credentials({ forceRefresh: true }).then(
        () => {},
        () => {},
      );
      this.#refreshed = { at: performance.now(), done };
    }
    await this.#refreshed.done;
    const { secretAccessKey, sessionToken } = await credentials().catch(() => used);
    return secretAccessKey !== used.secretAccessKey || sessionToken !== used.sessionToken;
  }

  /** Takes the credentials out of a message. */
  async withoutSecrets(message: string): Promise<string> {
    const identity = await this.#client.config.credentials().catch(() => undefined);
    const secrets = [identity?.sessionToken, identity?.secretAccessKey, identity?.accessKeyId];
    return secrets.reduce<string>((text, secret) => (secret ? text.replaceAll(secret, '[hidden]') : text), message);
  }

  close(): void {
    this.#closed.abort();
    this.#client.destroy();
  }

  #at(key: string) {
    return { Bucket: this.#name, Key: key };
  }

  #toCreate(key: string) {
    const { sse, sseKmsKeyId } = this.#options;
    return {
      ...this.#at(key),
      ...(sse ? { ServerSideEncryption: sse as ServerSideEncryption } : {}),
      ...(sseKmsKeyId ? { SSEKMSKeyId: sseKmsKeyId } : {}),
    };
  }
}

/** S3's error codes that name another cause than a header. Most come with status 400, and may be gone at the next request. */
const OTHER_CAUSES = new Set([
  'AuthorizationHeaderMalformed',
  'BadDigest',
  'EntityTooLarge',
  'EntityTooSmall',
  'ExpiredToken',
  'IncompleteBody',
  'InvalidBucketName',
  'InvalidDigest',
  'InvalidPart',
  'InvalidPartOrder',
  'InvalidToken',
  'MalformedXML',
  'NoSuchBucket',
  'NoSuchUpload',
  'RequestExpired',
  'RequestTimeout',
  'ThrottlingException',
  'TokenRefreshRequired',
  'XAmzContentSHA256Mismatch',
]);

/**
 * Servers refuse If-None-Match in many ways; some releases of MinIO answer 404 NoSuchKey. So every refusal of the request
 * counts, unless its status or its code names another cause, such as the credentials, a timeout or the rate of requests.
 */
function mayLackConditions({ name, $metadata }: S3Error): boolean {
  if (OTHER_CAUSES.has(name) || name.startsWith('KMS.')) return false;
  const status = $metadata?.httpStatusCode ?? 0;
  return status === 501 || (status >= 400 && status < 500 && ![401, 403, 408, 429].includes(status));
}

/** With the MD5 a server refuses a damaged upload. A bucket with Object Lock demands it. */
function bodyOf(bytes: Buffer) {
  return { Body: bytes, ContentMD5: createHash('md5').update(bytes).digest('base64') };
}

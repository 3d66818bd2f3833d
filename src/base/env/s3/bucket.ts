/** The requests to S3. The SDK signs each one, and retries it with backoff after a lost connection, a 5xx or SlowDown. */
import { createHash } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import type { CompletedPart, S3Client } from '@aws-sdk/client-s3';
import type { StoredObject } from '../../util/object-store.js';
import type { Sdk } from './client.js';

/** The SDK retries a download only until its headers have come. */
const DOWNLOAD_ATTEMPTS = 8;
/** The wait before the second attempt. It doubles each time, to some 13 s in all. */
const DOWNLOAD_BACKOFF_MS = 100;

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
  readonly #name: string;
  readonly #closed = new AbortController();
  readonly #untilClosed = { abortSignal: this.#closed.signal };

  constructor(name: string, sdk: Sdk, client: S3Client) {
    this.#name = name;
    this.#sdk = sdk;
    this.#client = client;
    setMaxListeners(0, this.#closed.signal);
  }

  async put(key: string, bytes: Buffer): Promise<void> {
    await this.#client.send(new this.#sdk.PutObjectCommand({ ...this.#at(key), ...bodyOf(bytes) }), this.#untilClosed);
  }

  async begin(key: string): Promise<Multipart> {
    const answer = await this.#client.send(
      new this.#sdk.CreateMultipartUploadCommand(this.#at(key)),
      this.#untilClosed,
    );
    if (answer.UploadId === undefined) throw new Error('the server gave the upload no id');
    return { key, id: answer.UploadId, parts: [] };
  }

  async addPart(upload: Multipart, bytes: Buffer): Promise<void> {
    const PartNumber = upload.parts.length + 1;
    const part = { ...this.#at(upload.key), UploadId: upload.id, PartNumber, ...bodyOf(bytes) };
    const { ETag } = await this.#client.send(new this.#sdk.UploadPartCommand(part), this.#untilClosed);
    upload.parts.push({ PartNumber, ETag });
  }

  async complete({ key, id, parts }: Multipart): Promise<void> {
    const whole = { ...this.#at(key), UploadId: id, MultipartUpload: { Parts: parts } };
    await this.#client.send(new this.#sdk.CompleteMultipartUploadCommand(whole), this.#untilClosed);
  }

  async abort({ key, id }: Multipart): Promise<void> {
    await this.#client.send(
      new this.#sdk.AbortMultipartUploadCommand({ ...this.#at(key), UploadId: id }),
      this.#untilClosed,
    );
  }

  async read(key: string, offset: number, length: number): Promise<Buffer> {
    // A range has at least one byte.
    const range = { ...this.#at(key), Range: `bytes=${offset}-${offset + Math.max(length, 1) - 1}` };
    for (let attempt = 1; ; attempt++) {
      const answer = await this.#client
        .send(new this.#sdk.GetObjectCommand(range), this.#untilClosed)
        .catch((error) => {
          if (error.$metadata?.httpStatusCode !== 416) throw error;
        });
      // The offset is at or behind the end of the object.
      if (answer?.Body === undefined) return Buffer.alloc(0);
      try {
        const bytes = await answer.Body.transformToByteArray();
        // HTTP lets a server answer a range with the whole object.
        const start = answer.ContentRange === undefined ? offset : 0;
        return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).subarray(start, start + length);
      } catch (error) {
        if (attempt === DOWNLOAD_ATTEMPTS) throw error;
        await sleep(DOWNLOAD_BACKOFF_MS * 2 ** (attempt - 1), undefined, { signal: this.#closed.signal });
      }
    }
  }

  async list(prefix: string, after: string, limit: number): Promise<StoredObject[]> {
    const objects: StoredObject[] = [];
    const request = { Bucket: this.#name, Prefix: prefix, ...(after === '' ? {} : { StartAfter: after }) };
    for await (const page of this.#sdk.paginateListObjectsV2({ client: this.#client }, request, this.#untilClosed)) {
      // Web consoles make an empty object for each folder.
      for (const { Key = '', Size = 0 } of page.Contents ?? [])
        if (!Key.endsWith('/')) objects.push({ name: Key, size: Size });
      if (objects.length >= limit) break;
    }
    return objects.slice(0, limit);
  }

  async delete(key: string): Promise<void> {
    await this.#client.send(new this.#sdk.DeleteObjectCommand(this.#at(key)), this.#untilClosed).catch((error) => {
      // Amazon's S3 answers 204 for a missing object, but Google's answers 404.
      if (error.name !== 'NoSuchKey') throw error;
    });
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
}

/** With the MD5 a server refuses a damaged upload. A bucket with Object Lock demands it. */
function bodyOf(bytes: Buffer) {
  return { Body: bytes, ContentMD5: createHash('md5').update(bytes).digest('base64') };
}

/** Document that clients cache: its bytes and their hash. */
import { createHash } from 'node:crypto';
import { jsonText } from '../encoding/whole-json.js';

export interface KubeDocument {
  readonly body: Buffer;
  /** Upper-case hex. The ETag header needs quotes around it. */
  readonly hash: string;
}

export function jsonDocument(value: unknown): KubeDocument {
  return documentOf(Buffer.from(jsonText(value)));
}

export function documentOf(body: Buffer): KubeDocument {
  return { body, hash: createHash('sha512').update(body).digest('hex').toUpperCase() };
}

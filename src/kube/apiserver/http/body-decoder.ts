import type { DecodedBody } from '../../api/encoding/accept.js';
import { decodeBody, mediaTypeOf } from '../../api/encoding/accept.js';
import { duplicateFields, parseJson, TextError } from '../../api/encoding/json-text.js';
import { yieldIfBusy } from '../../util/turn.js';
import { INLINE_YAML_MAX, readYaml } from './yaml-thread.js';

/**
 * Decodes a body without blocking other requests.
 * @returns function that returns the decoded body, or throws TextError or ApiError (400, 415)
 */
export async function decodeApart(body: Buffer, contentType: string | undefined): Promise<() => DecodedBody> {
  try {
    const decoded = await decode(body, contentType);
    await yieldIfBusy();
    return () => decoded;
  } catch (err) {
    return () => {
      throw err;
    };
  }
}

async function decode(body: Buffer, contentType: string | undefined): Promise<DecodedBody> {
  const type = mediaTypeOf(contentType);
  if (type === 'application/json') return decodeJson(body.toString());
  if (type !== 'application/yaml') return decodeBody(body, contentType);
  const text = body.toString();
  // Go clients send JSON, which is valid YAML and parses a hundred times faster as JSON.
  if (text.startsWith('{')) {
    try {
      return await decodeJson(text);
    } catch (err) {
      if (!(err instanceof TextError)) throw err;
    }
  }
  return text.length > INLINE_YAML_MAX ? readYaml(text) : decodeBody(body, contentType);
}

async function decodeJson(text: string): Promise<DecodedBody> {
  const value = parseJson(text);
  await yieldIfBusy();
  return { value, duplicates: duplicateFields(text), text };
}

import { escapeHtml } from '../../../base/go/escape-html.js';
import type { Timers } from '../../../base/util/interfaces/env.js';
import type { AnyCodec } from '../../../base/wire/index.js';
import { toJson } from './codec/encode.js';

/** Elements of a repeated field as JSON. */
export interface JsonElements {
  /** Name of the field and its opening bracket, as in `"events":[`. */
  readonly start: string;
  /** The elements, with commas between them. */
  readonly elements: Buffer;
}

/**
 * Cache of the parts that were converted in this turn. An event goes to all its watchers in one turn, so they share its JSON. A part is
 * found by its place in memory, since each watcher has its own view of a run of events.
 */
let converted = new WeakMap<ArrayBufferLike, Map<string, JsonElements>>();
let isEmpty = true;

/** Converts a part of a message (`StreamCall.sendPart`). */
export function elementsAsJson(codec: AnyCodec, part: Buffer, timers: Timers): JsonElements {
  const place = `${part.byteOffset}+${part.length}`;
  const parts = converted.get(part.buffer) ?? new Map<string, JsonElements>();
  const known = parts.get(place);
  if (known !== undefined) return known;
  const json = escapeHtml(toJson(codec, codec.decode(part)));
  const at = json.indexOf('[') + 1;
  const result = { start: json.slice(1, at), elements: Buffer.from(json.slice(at, -2)) };
  if (isEmpty) timers.defer(forget);
  isEmpty = false;
  converted.set(part.buffer, parts.set(place, result));
  return result;
}

function forget(): void {
  converted = new WeakMap();
  isEmpty = true;
}

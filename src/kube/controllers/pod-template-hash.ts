/** Short names from content: an FNV-1a hash of the canonical text, written without vowels and similar characters. */
import type { Loose } from '../api/object.js';
import { canonicalText, semanticallyEqual } from './semantic-equality.js';

export const POD_TEMPLATE_HASH = 'pod-template-hash';
/** No vowels, so that names do not spell words. */
const ALPHABET = 'bcdfghjklmnpqrstvwxz2456789';

export function fnv32a(text: string): number {
  let hash = 0x811c9dc5;
  for (const byte of Buffer.from(text)) hash = Math.imul(hash ^ byte, 0x01000193) >>> 0;
  return hash;
}

/** Replaces each character by one of the alphabet. */
export function safeEncode(text: string): string {
  return Array.from(text, (c) => ALPHABET[(c.codePointAt(0) as number) % ALPHABET.length]).join('');
}

/** @param collisions how many earlier hashes of this content were taken by others */
export function contentHash(content: unknown, collisions: number | undefined): string {
  return safeEncode(String(fnv32a(canonicalText(content) + (collisions ? `/${collisions}` : ''))));
}

export function podTemplateHash(template: unknown, collisions: number | undefined): string {
  return contentHash(withoutHash(template), collisions);
}

/** Returns the template as its author wrote it. */
function withoutHash(template: Loose): unknown {
  const { metadata = {}, ...rest } = template ?? {};
  const { labels = {}, annotations, creationTimestamp: _, ...others } = metadata;
  const { [POD_TEMPLATE_HASH]: __, ...own } = labels;
  const notes = Object.keys(annotations ?? {}).length === 0 ? {} : { annotations };
  return { metadata: { ...others, ...notes, labels: own }, ...rest };
}

export function sameTemplate(a: unknown, b: unknown): boolean {
  return semanticallyEqual(withoutHash(a), withoutHash(b));
}

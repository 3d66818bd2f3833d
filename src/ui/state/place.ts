import { signal } from '@preact/signals';
import type { Bytes } from '../api/bytes.js';
import { Address } from './address.js';

export type View = 'keys' | 'leases' | 'access' | 'top';

/** Keys below a prefix, or one key. */
export interface Selection {
  readonly kind: 'below' | 'key';
  readonly bytes: Bytes;
}

export const view = signal<View>('keys');
export const selection = signal<Selection>({ kind: 'below', bytes: '' });
/** Prefix that the tree and the live changes are limited to. */
export const search = signal<Bytes>('');

export const address = new Address({
  hash: () => hashOf(view.peek(), selection.peek()),
  enter(hash) {
    const [, name = '', rest = ''] = /^#([a-z]+)=?(.*)$/.exec(hash) ?? [];
    view.value = name === 'leases' || name === 'access' || name === 'top' ? name : 'keys';
    if (view.value === 'keys') selection.value = { kind: name === 'key' ? 'key' : 'below', bytes: decode(rest) };
  },
});

function hashOf(view: View, { kind, bytes }: Selection): string {
  return `#${view !== 'keys' ? view : bytes === '' ? 'keys' : `${kind}=${encode(bytes)}`}`;
}

export function openView(view: View): void {
  address.go(hashOf(view, selection.value));
}

/** @param isStep as for Address.go */
export function openKey(key: Bytes, isStep = false): void {
  address.go(hashOf('keys', { kind: 'key', bytes: key }), isStep);
}

export function openPrefix(prefix: Bytes, isStep = false): void {
  address.go(hashOf('keys', { kind: 'below', bytes: prefix }), isStep);
}

/** Goes back from a key, then from a prefix, to everything. */
export function close(): void {
  if (view.value === 'keys') openPrefix(search.value);
}

/** Percent-encodes bytes, not characters: keys need not be UTF-8. */
function encode(bytes: Bytes): string {
  return bytes.replace(/[^\w/.:~-]/g, (char) => `%${char.charCodeAt(0).toString(16).padStart(2, '0')}`);
}

function decode(text: string): Bytes {
  return text.replace(/%([\da-f]{2})/gi, (_, digits: string) => String.fromCharCode(Number.parseInt(digits, 16)));
}

import { batch, signal } from '@preact/signals';
import type { Bytes } from '../api/bytes.js';
import { owner } from '../api/call.js';
import { Address } from './address.js';
import type { Selection } from './key-model.js';
import { unsaved } from './unsaved.js';

export type View = 'keys' | 'leases' | 'access' | 'top';

export const view = signal<View>('keys');
export const selection = signal<Selection>({ kind: 'below', bytes: '' });
/** Prefix that the tree and the live changes are limited to. A selected prefix always lies within it. */
export const search = signal<Bytes>('');

export const address = new Address({
  hash: () => hashOf(view.peek(), selection.peek()),
  owner: () => owner.peek(),
  enter(hash) {
    const [, name = '', rest = ''] = /^#([a-z]+)=?(.*)$/.exec(hash) ?? [];
    view.value = name === 'leases' || name === 'access' || name === 'top' ? name : 'keys';
    if (view.value !== 'keys') return;
    const bytes = decode(rest);
    selection.value = { kind: name === 'key' ? 'key' : 'below', bytes };
    if (name !== 'key' && !bytes.startsWith(search.value)) search.value = bytes;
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

/** Limits the tree to a prefix, and shows its changes unless that would drop an edit. */
export function searchFor(prefix: Bytes): void {
  if (prefix === search.value) return;
  batch(() => {
    search.value = prefix;
    if (unsaved.value === 0) openPrefix(prefix, true);
  });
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

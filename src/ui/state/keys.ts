import { computed, effect, untracked } from '@preact/signals';
import { useEffect, useMemo } from 'preact/hooks';
import type { Bytes } from '../api/bytes.js';
import { needsLogin } from '../api/call.js';
import type { Shown } from './key-model.js';
import { KeyModel } from './key-model.js';
import { search, selection } from './place.js';
import { isVisible } from './while-visible.js';

let last: KeyModel | undefined;

/** The model of the searched prefix. */
export const model = computed(() => {
  last = new KeyModel({ kind: 'below', bytes: search.value }, { separator: last?.separator ?? '/' });
  return last;
});

export function followKeys(): void {
  effect(() => model.value.select(selection.value));
  effect(() => run(model.value));
}

/** A browser opens six connections to an address: tabs that nobody sees must not keep them. */
function run(one: KeyModel): (() => void) | undefined {
  return needsLogin.value || !isVisible.value ? undefined : untracked(() => one.start());
}

/** Loads a key and follows it. A key that the model of the search cannot have gets a model of its own. */
export function useKey(key: Bytes): Shown {
  const searched = model.value;
  const isWithin = key.startsWith(searched.range.bytes) && searched.shown.value.state !== 'denied';
  const own = useMemo(() => (isWithin ? null : new KeyModel({ kind: 'key', bytes: key })), [key, isWithin]);
  const source = own ?? searched;
  useEffect(() => source.hold(key), [source, key]);
  useEffect(() => (own === null ? undefined : effect(() => run(own))), [own]);
  const shown = source.shown.value;
  return shown.state === 'live' && !shown.entries.has(key) ? { ...shown, state: 'connecting' } : shown;
}

/** A row that is scrolled past within this time asks nothing, ms. */
const SETTLE_MS = 150;

/** Tells whether a key below the searched prefix exists. It returns false until the store has answered. */
export function useKeyExists(key: Bytes): boolean {
  const source = model.value;
  useEffect(() => {
    let release = (): void => {};
    const timer = setTimeout(() => {
      if (key.startsWith(source.range.bytes)) release = source.hold(key);
    }, SETTLE_MS);
    return () => {
      clearTimeout(timer);
      release();
    };
  }, [source, key]);
  return Boolean(source.shown.value.entries.get(key));
}

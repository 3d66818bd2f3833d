import { useEffect, useState } from 'preact/hooks';
import type { Bytes } from '../api/bytes.js';
import { hasKey } from '../api/kv.js';
import type { Change } from '../api/watch.js';
import { changeListeners, gaps } from './changes.js';

/** A row that is scrolled past within this time asks nothing, ms. */
const SETTLE_MS = 150;

/** Tells whether a key exists now, and follows its changes. It returns false until the store has answered. */
export function useKeyExists(key: Bytes): boolean {
  const [exists, setExists] = useState(false);
  useEffect(() => {
    let isAnswerWanted = true;
    const ask = async (): Promise<void> => {
      const answer = await hasKey(key);
      if (isAnswerWanted) setExists(answer);
    };
    // The row stays unmarked after an error, which the list's own watch reports.
    const timer = setTimeout(() => ask().catch(() => {}), SETTLE_MS);
    const follow = (changes: readonly Change[]): void => {
      const change = changes.findLast(({ entry }) => entry.key === key);
      if (change === undefined) return;
      // The watch may be ahead of the response, and it brings every later change too.
      isAnswerWanted = false;
      setExists(change.type === 'put');
    };
    changeListeners.add(follow);
    return () => {
      isAnswerWanted = false;
      clearTimeout(timer);
      changeListeners.delete(follow);
    };
  }, [key, gaps.value]);
  return exists;
}

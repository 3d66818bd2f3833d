import type { Bytes } from './bytes.js';
import { prefixEnd, shown } from './bytes.js';
import { scan } from './scan.js';

/** One step of a search ends after this many keys, or this many matches. */
const STEP_KEYS = 10_000;
const STEP_MATCHES = 200;

export interface NameSearch {
  readonly text: string;
  readonly matches: readonly Bytes[];
  /** Number of keys that were looked at, and the last of them. */
  readonly looked: number;
  readonly last: Bytes | null;
  /** Number of keys after `last`. */
  readonly left: number;
}

/**
 * Takes a search one step further, and yields its state after each page. It compares names as the page shows them, in any case.
 * Each step reads the present keys, so a compaction between two steps does not end the search.
 */
export async function* searchOn(prefix: Bytes, before: NameSearch, stop: AbortSignal): AsyncGenerator<NameSearch> {
  const wanted = before.text.toLowerCase();
  const matches = [...before.matches];
  let { looked, last } = before;
  const from = last === null ? prefix : `${last}\0`;
  const isStepOver = (): boolean =>
    looked - before.looked >= STEP_KEYS || matches.length - before.matches.length >= STEP_MATCHES;
  for await (const page of scan({ from, end: prefixEnd(prefix), keysOnly: true }, stop)) {
    let { left } = page;
    for (const { key } of page.entries) {
      if (isStepOver()) break;
      if (shown(key).toLowerCase().includes(wanted)) matches.push(key);
      last = key;
      looked++;
      left--;
    }
    yield { text: before.text, matches: [...matches], looked, last, left };
    if (isStepOver()) return;
  }
}

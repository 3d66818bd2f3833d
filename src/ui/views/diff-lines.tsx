import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { escaped } from '../api/bytes.js';

/** Longer diffs are cut, since laying out their lines takes seconds. */
const CHARACTERS_MAX = 16 << 10;
const CLASSES: Readonly<Record<string, string>> = { '+': 'added', '-': 'removed' };

/** Draws a unified diff. Control characters other than tabs are escaped, so that a changed line end can be seen. */
export function DiffLines({ lines }: { readonly lines: readonly string[] }): JSX.Element {
  const [limit, setLimit] = useState(CHARACTERS_MAX);
  const text = lines.join('\n');
  const visible = text.slice(0, limit).split('\n');
  return (
    <div class="diff">
      {visible.map((line, i) => (
        <div key={i} class={CLASSES[line.charAt(0)]}>
          {`${line.charAt(0)} ${line.slice(1).replace(/[^\t]+/g, escaped)}`}
        </div>
      ))}
      {text.length > limit && (
        <button type="button" onClick={() => setLimit(limit * 4)}>
          Show more of the diff
        </button>
      )}
    </div>
  );
}

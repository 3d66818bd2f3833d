import type { JSX } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import type { Bytes } from '../api/bytes.js';
import type { Format } from '../api/format.js';
import { formatsOf, formatted } from '../api/format.js';
import { size } from './number-formats.js';

/** Longer values are cut, since laying out a megabyte of text takes seconds. */
const SHOWN_MAX = 64 << 10;
const NAMES: Readonly<Record<Format, string>> = { text: 'Text', json: 'JSON', hex: 'Hex' };

export function Value({ value }: { value: Bytes }): JSX.Element {
  const formats = useMemo(() => formatsOf(value), [value]);
  const [chosen, choose] = useState<Format | null>(null);
  const [isWhole, showWhole] = useState(false);
  const format = chosen !== null && formats.includes(chosen) ? chosen : (formats[0] ?? 'hex');
  const text = useMemo(() => formatted(value, format), [value, format]);
  const isCut = !isWhole && text.length > SHOWN_MAX;
  return (
    <div class="value-box">
      {formats.length > 1 && (
        <fieldset class="choice" aria-label="Format">
          {formats.map((one) => (
            <button key={one} type="button" aria-pressed={one === format} onClick={() => choose(one)}>
              {NAMES[one]}
            </button>
          ))}
        </fieldset>
      )}
      {value === '' ? (
        <p class="empty">The value is empty.</p>
      ) : (
        // biome-ignore lint/a11y/noNoninteractiveTabindex: it scrolls, which the keyboard can do then.
        <pre tabIndex={0}>{isCut ? text.slice(0, SHOWN_MAX) : text}</pre>
      )}
      {isCut && (
        <button type="button" onClick={() => showWhole(true)}>
          Show all {size(value.length)}
        </button>
      )}
    </div>
  );
}

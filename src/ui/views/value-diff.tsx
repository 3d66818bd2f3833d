import type { JSX } from 'preact';
import { useMemo } from 'preact/hooks';
import type { Bytes } from '../api/bytes.js';
import { diff } from '../api/diff.js';
import { formatsOf, formatted } from '../api/format.js';
import { DiffLines } from './diff-lines.js';
import { grouped } from './number-formats.js';

/** A value is undefined where the key does not exist. */
interface Props {
  readonly before: Bytes | undefined;
  readonly after: Bytes | undefined;
}

export function ValueDiff({ before, after }: Props): JSX.Element {
  const result = useMemo(() => compare({ before, after }), [before, after]);
  return typeof result === 'string' ? <p class="diff faint">{result}</p> : <DiffLines lines={result} />;
}

/** @returns the lines of the diff, or a sentence if there are none */
function compare({ before, after }: Props): readonly string[] | string {
  if (before === after) return 'The values are the same.';
  if (!before && !after) return 'The value is empty.';
  const formats = [before, after].flatMap((value) => (value ? formatsOf(value).slice(0, 1) : []));
  if (formats.includes('hex')) return [...sizeLine('-', before), ...sizeLine('+', after)];
  // If an edit has broken the JSON, indenting only the valid side would hide that edit among changed lines.
  const format = formats.includes('text') ? 'text' : 'json';
  const lines = diff(formatted(before ?? '', format), formatted(after ?? '', format));
  return lines.length > 0 ? lines : 'The JSON differs only in white space.';
}

function sizeLine(sign: string, value: Bytes | undefined): string[] {
  if (value === undefined) return [];
  return [`${sign}(${formatsOf(value)[0] === 'hex' ? 'binary' : 'text'}, ${grouped(value.length)} B)`];
}

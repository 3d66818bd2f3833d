import type { JSX } from 'preact';
import type { Bytes } from '../api/bytes.js';
import { shown } from '../api/bytes.js';
import { grouped } from './number-formats.js';

export interface ToolProps {
  readonly prefix: Bytes;
  readonly onEnd: () => void;
}

export function keyCount(keys: number): string {
  return `${grouped(keys)} ${keys === 1 ? 'key' : 'keys'}`;
}

export function ToolHeading({ title, prefix }: { readonly title: string; readonly prefix: Bytes }): JSX.Element {
  return (
    <h2>
      {title} {prefix === '' ? 'the whole store' : <code>{shown(prefix)}</code>}
    </h2>
  );
}

import type { JSX } from 'preact';
import { grouped } from './number-formats.js';

/** The revision of a row, in a column that is wide enough for the `newest`. */
export function Revision({ of, newest }: { readonly of: number; readonly newest: number }): JSX.Element {
  return <span class="revision">{`rev ${grouped(of).padStart(grouped(newest).length)}`}</span>;
}

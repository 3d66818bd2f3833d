import type { KeyRange } from '../keys/ranges.js';

/** The key or the prefix that a command works on. */
export interface Selection {
  readonly range: KeyRange;
  /** Such as "the prefix /routes/". */
  readonly label: string;
  /** Ends a message which says that nothing was found. */
  readonly hint: string;
}

/** The revisions after `from`, up to `to`. */
export interface Revisions {
  readonly from: number;
  readonly to: number;
}

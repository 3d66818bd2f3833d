import type { JSX } from 'preact';
import type { Shown } from '../state/key-model.js';

/** Says "live" while a quorum confirms what is shown, and otherwise why it does not. */
export function LiveLabel({ of: { state, error } }: { readonly of: Shown }): JSX.Element {
  return <span class="state">{{ live: 'live', connecting: 'connecting', waiting: error, denied: '' }[state]}</span>;
}

import type { JSX } from 'preact';
import type { Shown } from '../state/key-model.js';

interface Props {
  readonly of: Shown;
  /** Whether the view shows an earlier version, such as the one that is being edited. */
  readonly isOld?: boolean;
}

/** Says "live" while a quorum confirms what is shown, and otherwise why it does not. */
export function LiveLabel({ of: { state, error }, isOld = false }: Props): JSX.Element {
  const text = { live: isOld ? '' : 'live', connecting: 'connecting', waiting: error, denied: '' }[state];
  return <span class="state">{text}</span>;
}

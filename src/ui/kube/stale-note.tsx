import type { JSX } from 'preact';

/** Says that what follows is no longer kept current. @param reason empty while it is */
export function StaleNote({ reason }: { readonly reason: string }): JSX.Element | null {
  if (reason === '') return null;
  return (
    <p class="note" role="alert">
      {reason.replace(/\.$/, '')}: this is the last known state.
    </p>
  );
}

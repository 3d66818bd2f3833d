import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { askToDrop } from '../state/unsaved.js';

/** Asks for something before anything else goes on. Escape closes it, after a question if it `isChanged`. */
export function Dialog({
  label,
  onClose,
  isChanged = false,
  isAway = false,
  children,
}: {
  readonly label: string;
  readonly onClose: () => void;
  readonly isChanged?: boolean;
  /** Steps aside, and keeps its content. */
  readonly isAway?: boolean;
  readonly children: ComponentChildren;
}): JSX.Element {
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => (isAway ? dialog.current?.close() : dialog.current?.showModal()), [isAway]);
  const closed = (): void => {
    if (isAway) return;
    if (!isChanged || askToDrop()) onClose();
    else dialog.current?.showModal();
  };
  return (
    <dialog ref={dialog} aria-label={label} onClose={closed}>
      {children}
    </dialog>
  );
}

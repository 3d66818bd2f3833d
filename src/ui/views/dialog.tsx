import type { ComponentChildren, JSX } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { askToDrop } from '../state/unsaved.js';

/** Asks for something before anything else goes on. Escape closes it, after a question if it `isChanged`. */
export function Dialog({
  label,
  onClose,
  isChanged = false,
  isBusy = false,
  isAway = false,
  children,
}: {
  readonly label: string;
  readonly onClose: () => void;
  readonly isChanged?: boolean;
  /** A write is under way, so the dialog stays to show its outcome. */
  readonly isBusy?: boolean;
  /** Steps aside, and keeps its content. */
  readonly isAway?: boolean;
  readonly children: ComponentChildren;
}): JSX.Element {
  const dialog = useRef<HTMLDialogElement>(null);
  const show = (): void => {
    dialog.current?.showModal();
    // A second Enter must not confirm what the first one has asked for, so the focus starts on the way out.
    if (document.activeElement?.matches('button.main')) {
      dialog.current?.querySelector<HTMLElement>('.actions > :last-child')?.focus();
    }
  };
  useLayoutEffect(() => (isAway ? dialog.current?.close() : show()), [isAway]);
  const closed = (): void => {
    if (isAway) return;
    if (!isBusy && (!isChanged || askToDrop())) onClose();
    else show();
  };
  return (
    <dialog
      ref={dialog}
      aria-label={label}
      onClose={closed}
      onKeyDown={ignoreHeldEnter}
      onClickCapture={ignoreSecondClick}
    >
      {children}
    </dialog>
  );
}

function ignoreHeldEnter(event: KeyboardEvent): void {
  if (event.key === 'Enter' && event.repeat && !(event.target instanceof HTMLTextAreaElement)) event.preventDefault();
}

/** The first click of a double click may have brought another button under the pointer. Use it as `onClickCapture`. */
export function ignoreSecondClick(event: MouseEvent): void {
  if (event.detail < 2 || !(event.target instanceof HTMLButtonElement)) return;
  event.preventDefault();
  event.stopPropagation();
}

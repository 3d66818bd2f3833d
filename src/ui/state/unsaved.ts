import { signal } from '@preact/signals';
import { useLayoutEffect, useMemo } from 'preact/hooks';

/** Number of forms with changes that are not saved. */
export const unsaved = signal(0);

addEventListener('beforeunload', (event) => {
  if (unsaved.peek() > 0) event.preventDefault();
});

export function askToDrop(): boolean {
  return confirm('Your changes are not saved. Drop them?');
}

/** Whether the page may show something else. Asks the user if that would drop changes. */
export function mayLeave(): boolean {
  return unsaved.peek() === 0 || askToDrop();
}

/** Counts a form while it has changes. @returns a function that ends the count before the form has left the screen */
export function useUnsaved(isChanged: boolean): () => void {
  const form = useMemo(() => ({ isCounted: false }), []);
  const count = (is: boolean): void => {
    unsaved.value = unsaved.peek() + Number(is) - Number(form.isCounted);
    form.isCounted = is;
  };
  useLayoutEffect(() => {
    count(isChanged);
    return () => count(false);
  }, [isChanged]);
  return () => count(false);
}

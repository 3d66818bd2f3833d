import { useEffect, useRef, useState } from 'preact/hooks';
import { ApiError } from '../api/call.js';

const PERMISSION_DENIED = 7;
/** DEADLINE_EXCEEDED and UNAVAILABLE. A write that ends so may still be committed. */
const UNSURE = [4, 14];

export const MAY_NOT_READ = 'You may not read all of these keys. Select a prefix that you may read.';
export const MAY_NOT_WRITE = 'You may not write this key.';

export interface Job {
  readonly isRunning: boolean;
  /** Why the last run has failed, or ''. */
  readonly error: string;
  /** Does nothing while a run is under way, so a repeated key press sends no second request. */
  run(work: (stop: AbortSignal) => Promise<void>): void;
  stop(): void;
}

/**
 * Runs one read or write of a form at a time, and stops it when the form goes.
 * @param denied the sentence for a user who lacks the permission
 */
export function useJob(kind: 'read' | 'write', denied: string): Job {
  const running = useRef<AbortController | null>(null);
  const [state, setState] = useState({ isRunning: false, error: '' });
  const end = (error = ''): void => {
    running.current?.abort();
    running.current = null;
    setState({ isRunning: false, error });
  };
  useEffect(() => () => running.current?.abort(), []);
  const explain = (err: Error): string => {
    const code = err instanceof ApiError ? err.code : -1;
    if (code === PERMISSION_DENIED) return denied;
    if (/has been compacted/.test(err.message)) return 'The store was compacted during the read. Try again.';
    if (kind === 'read' || !UNSURE.includes(code)) return err.message;
    return `The cluster has not confirmed the change (${err.message}). It may have been made all the same.`;
  };
  const run: Job['run'] = (work) => {
    if (running.current !== null) return;
    running.current = new AbortController();
    const { signal } = running.current;
    setState({ isRunning: true, error: '' });
    work(signal).then(
      () => signal.aborted || end(),
      (err: Error) => signal.aborted || end(explain(err)),
    );
  };
  return { ...state, run, stop: () => end() };
}

import { EventType } from '../../../base/wire/index.js';
import type { KeyEvent } from '../../../client/past/event-reader.js';
import type { Revisions } from '../selection.js';

/** The changes of the selected keys that a snapshot file or a backup has. */
export interface Past {
  /** Such as "the snapshot". */
  readonly label: string;
  /** The flag that names the file, such as `--snapshot`. */
  readonly flag: string;
  /** Reads stretches of revisions, the newest stretch first. Within a stretch, the events are in order. */
  read(reader: PastReader): Promise<Extent>;
  /**
   * Reads what the file has of these revisions, even if they are newer than the state for which it was opened. The events are in no
   * order, and may include some of other revisions.
   * @returns the newest of these revisions that the file lacks, or 0
   */
  readRevisions(revisions: Revisions, onEvent: PastReader['onEvent']): Promise<number>;
}

export interface PastReader {
  onEvent(event: KeyEvent): void;
  /** Asked after each stretch. True ends the reading. */
  isEnough(): boolean;
}

export interface Extent {
  /** The newest revision that was read. */
  readonly revision: number;
  /** The file lacks the changes up to this revision. It is 0 if the file lacks none, or if the reading has ended early. */
  readonly compactRevision: number;
}

/** Finds the last revision before `absentAt` at which one of the selected keys existed. At `absentAt`, none of them may exist. */
export async function lastPresence(past: Past, absentAt: number): Promise<number | null> {
  let found: number | null = null;
  await past.read({
    onEvent({ type, kv: { modRevision } }) {
      if (type === EventType.DELETE && modRevision <= absentAt) found = modRevision - 1;
    },
    isEnough: () => found !== null,
  });
  return found;
}

import type { KeelClient } from '../../../client/index.js';
import type { EventReader } from '../../../client/past/event-reader.js';
import type { KeyReader } from '../../keys/key-reader.js';
import type { KeyRange } from '../../keys/ranges.js';
import { Exit, Fail } from '../../terminal/fail.js';
import type { Source } from './state.js';

/** The running cluster, as far as the user may read the selected keys. */
export interface Live extends Source {
  /** The cluster's revision at the start of the command, or at the last `refresh`. */
  revision: number;
  readonly client: KeelClient;
  readonly clusterId: bigint;
  readonly parts: readonly KeyRange[];
  readonly isPartial: boolean;
  readonly keys: KeyReader;
  readonly history: EventReader;
  isCompacted(revision: number): Promise<boolean>;
  refresh(): Promise<void>;
}

export function compacted(what: string): Fail {
  return new Fail(
    Exit.ERROR,
    `${what} has been compacted; history, diff and undo can read older revisions with --snapshot FILE or --backup URL`,
  );
}

export function mustHaveReached({ revision: newest }: Live, revision: number): void {
  if (revision > newest)
    throw new Fail(Exit.ERROR, `revision ${revision} is a future revision; the cluster is at revision ${newest}`);
}

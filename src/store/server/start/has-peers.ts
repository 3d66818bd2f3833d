import type { Disk } from '../../../base/util/env.js';
import { readLoggedMembers, Wal } from '../../storage/wal/index.js';
import type { Folders } from '../data-dir/paths.js';
import { logFolder, markFile } from '../data-dir/paths.js';
import { parseConfState } from '../state/conf-changes.js';
import { membersAt } from './force-new-cluster.js';

/** Whether the store's configuration has voters other than `own`; null if it has no voters yet. */
export function hasOtherVoters(confState: Buffer | undefined, own: bigint | undefined): boolean | null {
  const { voters } = parseConfState(confState);
  return voters.length === 0 ? null : voters.some((id) => id !== own);
}

/** Whether the member's last term was another member's. A single voter elects itself in every term but the first. */
export function followsAnother(disk: Disk, folders: Folders): boolean {
  const promise = Wal.promise(disk, logFolder(folders), markFile(folders.dataDir));
  return promise !== null && promise.term > 1 && promise.vote !== promise.metadata.nodeId;
}

/** Whether the log names voters other than its owner; null if too little of it is left to tell. */
export function logHasOtherVoters(disk: Disk, folders: Folders, own: bigint): boolean | null {
  const { confState, changes, isWhole } = readLoggedMembers(disk, logFolder(folders));
  const members = membersAt(confState ?? { voters: [], learners: [] }, changes);
  if ([...members].some(([id, { isLearner }]) => id !== own && !isLearner)) return true;
  return isWhole ? false : null;
}

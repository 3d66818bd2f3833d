import { AUTH_MUTANTS } from './auth.js';
import { BACKUP_MUTANTS } from './backup.js';
import { CLIENT_MUTANTS } from './client.js';
import { COMPACTION_MUTANTS } from './compaction.js';
import { DIVERGENCE_MUTANTS } from './divergence.js';
import { LEASE_MUTANTS } from './lease.js';
import { LIST_MUTANTS } from './lists.js';
import { MEMORY_MUTANTS } from './memory.js';
import type { Mutant } from './mutant.js';
import { MVCC_MUTANTS } from './mvcc.js';
import { OWN_LOG_MUTANTS } from './own-log.js';
import { PLACEMENT_MUTANTS } from './placement.js';
import { PROGRESS_MUTANTS } from './progress.js';
import { QUOTA_MUTANTS } from './quotas.js';
import { RAFT_MUTANTS } from './raft.js';
import { RESTORE_MUTANTS } from './restore.js';
import { SERVER_MUTANTS } from './server.js';
import { SHARING_MUTANTS } from './sharing.js';
import { START_MUTANTS } from './start.js';
import { STORAGE_MUTANTS } from './storage.js';
import { VALUE_MUTANTS } from './values.js';
import { WORLD_MUTANTS } from './worlds.js';

/** All known bugs that the simulator can put back, by folder. */
export const MUTANTS: readonly Mutant[] = [
  ...RAFT_MUTANTS,
  ...SERVER_MUTANTS,
  ...COMPACTION_MUTANTS,
  ...OWN_LOG_MUTANTS,
  ...MVCC_MUTANTS,
  ...QUOTA_MUTANTS,
  ...LEASE_MUTANTS,
  ...AUTH_MUTANTS,
  ...STORAGE_MUTANTS,
  ...VALUE_MUTANTS,
  ...PROGRESS_MUTANTS,
  ...PLACEMENT_MUTANTS,
  ...BACKUP_MUTANTS,
  ...RESTORE_MUTANTS,
  ...MEMORY_MUTANTS,
  ...START_MUTANTS,
  ...LIST_MUTANTS,
  ...WORLD_MUTANTS,
  ...DIVERGENCE_MUTANTS,
  ...SHARING_MUTANTS,
];

/** @throws Error with a message for the user */
export function mutantNamed(name: string): Mutant {
  const all = [...MUTANTS, ...CLIENT_MUTANTS];
  const mutant = all.find((candidate) => candidate.name === name);
  if (mutant === undefined)
    throw new Error(`no known bug is named ${name}; the names are ${all.map((one) => one.name).join(', ')}`);
  return mutant;
}

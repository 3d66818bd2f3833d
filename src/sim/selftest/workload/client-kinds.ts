import type { Rng } from '../../../base/util/rng.js';
import { authKeepers } from './auth-keeper.js';
import { bulkWriters } from './bulk-writer.js';
import { caretakers } from './caretaker.js';
import { coreClients } from './core/core-client.js';
import { lockers } from './core/core-lock.js';
import { failoverClients } from './core/failover-client.js';
import { listers } from './lister.js';
import { maintainers } from './maintainer.js';
import { operators } from './operator.js';
import { renewers } from './renewer.js';
import type { ClientKind } from './sim-client.js';
import { slowReaders } from './slow-reader.js';
import { verifiers } from './verifier.js';

/**
 * All kinds of clients. To add one, write a ClientKind in its own file and list it here: drawing (each kind has its own
 * stream), `--set`, shrinking, the wait at the end and the verdict follow.
 */
export const CLIENT_KINDS: readonly ClientKind[] = [
  verifiers,
  maintainers,
  operators,
  coreClients,
  caretakers,
  authKeepers,
  lockers,
  bulkWriters,
  slowReaders,
  renewers,
  listers,
  failoverClients,
];

/** Draws the number of clients of each kind. */
export function drawClients(rng: Rng): Readonly<Record<string, number>> {
  return Object.fromEntries(CLIENT_KINDS.map(({ name, counts }) => [name, rng.split(name).pick(counts)]));
}

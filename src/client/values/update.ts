import type { CallOptions } from '../calls/caller.js';
import type { KeelError } from '../errors.js';
import type { Bytes } from '../messages/bytes.js';
import type { GuardOptions } from '../messages/guard.js';
import { GUARD_ALIASES } from '../messages/guard.js';
import type { LeaseId } from '../messages/ops.js';
import { CALL_ALIASES, CALL_NAMES, callPart, optionsOf } from '../messages/option-names.js';
import { KEY_TTL } from '../messages/option-values.js';
import type { BasicClient } from '../services/basic-client.js';
import { KeyLeases } from '../services/key-leases.js';
import type { Format } from './formats.js';
import type { Attempt } from './stm.js';
import { stm } from './stm.js';

/** Options of update. `timeoutMs` holds for each request to the cluster; `signal` also ends the retries. */
export interface UpdateOptions extends CallOptions, GuardOptions {
  /** Seconds from this write until the key is deleted, as in `put`. Default: the key keeps its lease. */
  readonly ttl?: number | undefined;
}

/** What the function of `update` returns to delete the key. */
export const DELETE = Symbol.for('keel.DELETE') as symbol & { readonly description: 'keel.DELETE' };

/** Result of an `update` whose function returns `R`. It can be undefined only if `R` can be undefined or `DELETE`. */
export type Updated<Out, R> = R extends typeof DELETE ? undefined : undefined extends R ? Out | undefined : Out;

const readOptions = optionsOf<UpdateOptions>(
  'update',
  { ...CALL_NAMES, guard: true, ttl: true },
  { ...CALL_ALIASES, ...GUARD_ALIASES },
  { ttl: KEY_TTL },
);

export async function update<Out, In, R extends In | undefined | typeof DELETE>(
  client: BasicClient,
  format: Format<Out, In>,
  key: Bytes,
  change: (old: Out | undefined) => R | Promise<R>,
  options?: UpdateOptions,
): Promise<Updated<Out, R>> {
  const { ttl, ...rest } = readOptions(options);
  const leases = new KeyLeases(client.caller);
  /** The lease that the latest attempt takes from the key. */
  let freed = 0n;
  /** The lease of the latest attempt. Each attempt has its own, so that conflicts and a slow `change` do not shorten the ttl. */
  let granted: LeaseId | undefined;
  const work = async (tx: Attempt<Out, In>) => {
    leases.release(granted);
    granted = undefined;
    const value = await change(await tx.get(key));
    if (value === DELETE) tx.delete(key);
    else if (value !== undefined) {
      if (ttl !== undefined) granted = await leases.grant(key, ttl, callPart(rest));
      tx.put(key, value as In, { lease: granted });
    }
    freed = value === DELETE || granted !== undefined ? ((await tx.read(key))?.lease ?? 0n) : 0n;
    return (await tx.get(key)) as Updated<Out, R>;
  };
  try {
    const result = await stm(client, format, work, { ...rest, isolation: 'serializable' });
    if (leases.isGrantedFor(key, freed)) leases.release(freed);
    if (granted !== undefined) leases.remember(key, granted);
    return result;
  } catch (err) {
    if (!(err as KeelError | undefined)?.mayHaveHappened) leases.release(granted);
    throw err;
  }
}

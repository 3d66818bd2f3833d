/**
 * The leases that `put` grants for a `ttl`. Each holds one key, and every member keeps it in memory until it expires. So the
 * client revokes it once its key has been written again or deleted.
 */
import { createHash } from 'node:crypto';
import * as wire from '../base/wire/index.js';
import type { Bytes } from './bytes.js';
import { toKey } from './bytes.js';
import type { Caller, CallOptions } from './caller.js';
import { KeelError } from './errors.js';
import type { LeaseId } from './ops.js';

const { Lease } = wire;

/** A client remembers the leases of this many keys, since a delete or a plain put does not tell which lease its key had. */
const REMEMBERED_MAX = 1024;
const RELEASE_TIMEOUT_MS = 10_000;

/** A client and its namespaces share one. Each method takes the caller in whose namespace the key lies. */
export class KeyLeases {
  /** False once a put was allowed only without its previous value, for a user who may write but not read. */
  mayReadPrevious = true;
  /** By key, the oldest first. */
  readonly #remembered = new Map<string, LeaseId>();

  /** Grants a lease whose ID begins with a hash of the key. That tells every client that the lease is no program's own. */
  async grant(caller: Caller, key: Bytes, ttl: number, options: CallOptions): Promise<LeaseId> {
    const mark = markOf(caller, key);
    for (;;) {
      const id = (mark << 32n) | BigInt(caller.core.env.rng.u32());
      try {
        // The grant is repeated like a read, because a second lease without keys does no harm.
        return (await caller.ask(Lease.LeaseGrant, { ttl, id }, 'read', options)).id;
      } catch (err) {
        if (!(err instanceof KeelError && err.code === 'ERR_LEASE_EXIST')) throw err;
      }
    }
  }

  isGrantedFor(caller: Caller, key: Bytes, lease: LeaseId): boolean {
    return lease !== 0n && lease >> 32n === markOf(caller, key);
  }

  remember(caller: Caller, key: Bytes, lease: LeaseId): void {
    this.#remembered.set(caller.prefix + toKey(key), lease);
    if (this.#remembered.size > REMEMBERED_MAX) this.#remembered.delete(this.#remembered.keys().next().value as string);
  }

  /** Forgets the lease that this client gave a key, and returns it. Call it before the write that frees the lease is sent. */
  take(caller: Caller, key: Bytes): LeaseId | undefined {
    if (this.#remembered.size === 0) return undefined;
    const name = caller.prefix + toKey(key);
    const lease = this.#remembered.get(name);
    this.#remembered.delete(name);
    return lease;
  }

  /** Revokes a lease in the background, unless keys are attached to it. If that fails, the lease expires. */
  release(caller: Caller, id: LeaseId | undefined): void {
    if (id === undefined) return;
    const options = { timeoutMs: RELEASE_TIMEOUT_MS };
    const revokeIfEmpty = async (last: Caller) => {
      const { ttl, keys } = await last.ask(Lease.LeaseTimeToLive, { id, keys: true }, 'read', options);
      if (ttl > 0 && keys.length === 0) await last.ask(Lease.LeaseRevoke, { id }, 'read', options);
    };
    caller.cleanUp(revokeIfEmpty).catch(() => {});
  }
}

/** Returns 31 bits, so that the ID is positive. */
function markOf(caller: Caller, key: Bytes): bigint {
  const hash = createHash('sha256').update(caller.prefix + toKey(key), 'latin1');
  return BigInt(hash.digest().readUInt32BE(0) >>> 1);
}

/**
 * The leases that `put` and `update` grant for a `ttl`. Each holds one key, and every member keeps it in memory until it expires. So the
 * client revokes it once its key has been written again or deleted.
 */

import { createHash } from 'node:crypto';
import { TextMap } from '../../base/util/collections/text-map.js';
import * as wire from '../../base/wire/index.js';
import type { Caller, CallOptions } from '../calls/caller.js';
import type { ClientCore } from '../core/client-core.js';
import { KeelError } from '../errors.js';
import type { Bytes } from '../messages/bytes.js';
import { toKey } from '../messages/bytes.js';
import type { LeaseId, PutOptions } from '../messages/ops.js';
import type { PutResult } from '../messages/results.js';

const { Lease } = wire;

/** A client remembers the leases of this many keys, since a delete or a plain put does not tell which lease its key had. */
const REMEMBERED_MAX = 1024;
const RELEASE_TIMEOUT_MS = 10_000;

/** What a client and all its namespaces know. */
interface Shared {
  /** False once a put was allowed only without its previous value, for a user who may write but not read. */
  mayReadPrevious: boolean;
  /** Leases by their key in the whole keyspace, the oldest first. */
  readonly remembered: TextMap<LeaseId>;
  /** The leases that the program has last renewed with `keepAliveOnce`, the oldest first. */
  readonly renewed: Set<LeaseId>;
}

const sharedOfClients = new WeakMap<ClientCore, Shared>();

/** Grants and releases the leases for the keys of one namespace. */
export class KeyLeases {
  readonly #caller: Caller;
  readonly #shared: Shared;

  constructor(caller: Caller) {
    this.#caller = caller;
    this.#shared = sharedOfClients.get(caller.core) ?? {
      mayReadPrevious: true,
      remembered: new TextMap(),
      renewed: new Set(),
    };
    sharedOfClients.set(caller.core, this.#shared);
  }

  /** Asks for the previous value, which names the key's old lease, unless the user may not read it. */
  async withPrevious(put: (more: PutOptions) => Promise<PutResult>): Promise<PutResult> {
    if (!this.#shared.mayReadPrevious) return await put({});
    try {
      return await put({ prevKv: true });
    } catch (err) {
      if ((err as KeelError).code !== 'ERR_PERMISSION_DENIED') throw err;
    }
    const result = await put({});
    this.#shared.mayReadPrevious = false;
    return result;
  }

  /** Grants a lease whose ID begins with a hash of the key. That tells every client that the lease is no program's own. */
  async grant(key: Bytes, ttl: number, options: CallOptions): Promise<LeaseId> {
    const mark = markOf(this.#nameOf(key));
    for (;;) {
      const id = (mark << 32n) | BigInt(this.#caller.core.env.rng.u32());
      try {
        // The grant is repeated like a read, because a second lease without keys does no harm.
        return (await this.#caller.ask(Lease.LeaseGrant, { ttl, id }, 'read', options)).id;
      } catch (err) {
        if (!(err instanceof KeelError && err.code === 'ERR_LEASE_EXIST')) throw err;
      }
    }
  }

  isGrantedFor(key: Bytes, lease: LeaseId): boolean {
    return lease !== 0n && lease >> 32n === markOf(this.#nameOf(key));
  }

  remember(key: Bytes, lease: LeaseId): void {
    const { remembered } = this.#shared;
    remembered.set(this.#nameOf(key), lease);
    if (remembered.size > REMEMBERED_MAX) remembered.delete(remembered.keys().next().value as string);
  }

  /** Forgets the lease that this client gave a key, and returns it. Call it before the write that frees the lease is sent. */
  take(key: Bytes): LeaseId | undefined {
    const { remembered } = this.#shared;
    if (remembered.size === 0) return undefined;
    const name = this.#nameOf(key);
    const lease = remembered.get(name);
    remembered.delete(name);
    return lease;
  }

  noteRenewal(id: LeaseId): void {
    const { renewed } = this.#shared;
    renewed.delete(id);
    renewed.add(id);
    if (renewed.size > REMEMBERED_MAX) renewed.delete(renewed.values().next().value as LeaseId);
  }

  /** Revokes a lease in the background, unless it has keys or this client renews it. If that fails, the lease expires. */
  release(id: LeaseId | undefined): void {
    if (id === undefined) return;
    const isRenewed = () => this.#caller.core.leases.isRenewing(id) || this.#shared.renewed.has(id);
    if (isRenewed()) return;
    const options = { timeoutMs: RELEASE_TIMEOUT_MS };
    const revokeIfEmpty = async (last: Caller) => {
      const { ttl, keys } = await last.ask(Lease.LeaseTimeToLive, { id, keys: true }, 'read', options);
      if (ttl > 0 && keys.length === 0 && !isRenewed()) await last.ask(Lease.LeaseRevoke, { id }, 'read', options);
    };
    this.#caller.cleanUp(revokeIfEmpty).catch(() => {});
  }

  #nameOf(key: Bytes): string {
    return this.#caller.prefix + toKey(key);
  }
}

/** Returns 31 bits, so that the ID is positive. */
function markOf(name: string): bigint {
  const hash = createHash('sha256').update(name, 'latin1');
  return BigInt(hash.digest().readUInt32BE(0) >>> 1);
}

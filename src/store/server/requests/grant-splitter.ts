import type { InternalRequest, Permission } from '../../../base/wire/index.js';
import {
  AuthRoleGrantPermissionRequest,
  AuthRoleRevokePermissionRequest,
  decodeInternalRequest,
  encodeInternalRequest,
  InternalKind,
} from '../../../base/wire/index.js';
import type { AuthStore } from '../../auth/index.js';
import { isValidRange, narrows } from '../../auth/index.js';
import type { Raft } from '../../raft/index.js';
import { EntryType } from '../../raft/index.js';
import type { RequestIds } from '../ids.js';
import type { Proposals } from '../replication/proposals.js';

export interface GrantSplitterParts {
  readonly auth: Pick<AuthStore, 'permissionsOf'>;
  readonly backend: { readonly appliedIndex: number };
  readonly raft: Pick<Raft, 'log'>;
  readonly proposals: Pick<Proposals, 'submittedOf'>;
  readonly ids: RequestIds;
}

const GRANT = InternalKind.AUTH_ROLE_GRANT_PERMISSION;
const REVOKE = InternalKind.AUTH_ROLE_REVOKE_PERMISSION;

/**
 * Puts a revoke before each grant that takes access from a permission of the same range. At such a grant alone, etcd may keep the old
 * permission beside the new one. A revoke removes all permissions of its range, in etcd as in Keel.
 *
 * It sees proposals as they leave for the log. A leader knows all that precedes them there, so no concurrent grant escapes it. A follower
 * splits too, since its leader may be an etcd. The two entries travel together, and the caller waits for the second.
 */
export class GrantSplitter {
  readonly #parts: GrantSplitterParts;

  constructor(parts: GrantSplitterParts) {
    this.#parts = parts;
  }

  /** @returns the batch of proposals, with the revokes that it needs */
  split(batch: readonly Buffer[]): Buffer[] {
    const out: Buffer[] = [];
    for (const data of batch) {
      const request = decodeInternalRequest(data);
      const revoke = request.kind === GRANT ? this.#revokeFor(request, out) : null;
      if (revoke !== null) out.push(revoke);
      out.push(data);
    }
    return out;
  }

  /** @param earlier the proposals of the batch that precede the grant */
  #revokeFor({ body, username, authRevision }: InternalRequest, earlier: readonly Buffer[]): Buffer | null {
    const { name, perm } = AuthRoleGrantPermissionRequest.decode(body);
    if (perm === null || !isValidRange(perm.key, perm.rangeEnd)) return null;
    const revoke = AuthRoleRevokePermissionRequest.encode({ role: name, key: perm.key, rangeEnd: perm.rangeEnd });
    const last = earlier.length === 0 ? null : decodeInternalRequest(earlier.at(-1) as Buffer);
    if (last?.kind === REVOKE && last.username === username && last.body.equals(revoke)) return null;
    if (!this.#mayHold(name, earlier).some((held) => narrows(perm, held))) return null;
    // The revoke has the grant's caller, so that the apply permits both or neither.
    const { ids } = this.#parts;
    return encodeInternalRequest(ids.full(ids.next()), username, authRevision, REVOKE, revoke);
  }

  /** Lists a role's permissions, and those that are on their way. Revokes on their way do not count, since their apply may reject them. */
  #mayHold(role: string, earlier: readonly Buffer[]): Permission[] {
    const { auth, backend, raft, proposals } = this.#parts;
    const { log } = raft;
    const unapplied = [...earlier, ...proposals.submittedOf(GRANT)];
    for (let index = Math.max(backend.appliedIndex + 1, log.firstIndex); index <= log.lastIndex; index++) {
      const entry = log.at(index);
      if (entry.type === EntryType.NORMAL) unapplied.push(entry.data);
    }
    const held = [...(auth.permissionsOf(role) ?? [])];
    for (const data of unapplied) {
      const { kind, body } = decodeInternalRequest(data);
      if (kind !== GRANT) continue;
      const { name, perm } = AuthRoleGrantPermissionRequest.decode(body);
      if (name === role && perm !== null) held.push(perm);
    }
    return held;
  }
}

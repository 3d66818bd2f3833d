import { TextMap } from '../../base/util/collections/text-map.js';
import { PermissionType } from '../../base/wire/index.js';
import type { AuthTables } from './auth-tables.js';
import type { FirstKeyFrom, KeyRange } from './key-ranges.js';
import { KeyRanges, rangeOf } from './key-ranges.js';
import type { AuthRefusal, Identity } from './types.js';
import { ROOT } from './types.js';

interface UserRanges {
  readonly read: KeyRanges;
  readonly write: KeyRanges;
  readonly hasUnknownType: boolean;
}

type Kind = 'read' | 'write';

export function isKnownType(permType: number): boolean {
  return Object.values<number>(PermissionType).includes(permType);
}

/**
 * Checks permissions, in etcd's order: an anonymous caller, then an outdated auth revision, then the permission itself.
 *
 * Caches each user's ranges, the union over its roles, until the next change of users or roles.
 */
export class Permissions {
  readonly #tables: AuthTables;
  readonly #ranges = new TextMap<UserRanges>();
  readonly #skipsUnknownTypes: boolean;

  constructor(tables: AuthTables, { unknownType }: { readonly unknownType: 'allows-all' | 'allows-nothing' }) {
    this.#tables = tables;
    this.#skipsUnknownTypes = unknownType === 'allows-nothing';
  }

  /** Clears the cache, after a change of users or roles. */
  reset(): void {
    this.#ranges.clear();
  }

  mayRead(who: Identity, key: string, rangeEnd: string): AuthRefusal | null {
    return this.#may(who, key, rangeEnd, 'read');
  }

  /** Returns the parts of a range that the caller may read. It is refused if there are none. */
  readableParts(who: Identity, range: KeyRange): KeyRange[] | AuthRefusal {
    const ranges = this.#rangesToCheck(who, 'read');
    const parts = ranges instanceof KeyRanges ? ranges.within(range) : (ranges ?? [range]);
    return parts.length === 0 ? 'permission-denied' : parts;
  }

  mayWrite(who: Identity, key: string, rangeEnd: string): AuthRefusal | null {
    return this.#may(who, key, rangeEnd, 'write');
  }

  /** Checks a set of keys, with the same result as a check of each key. The set must not be empty. */
  mayAll(who: Identity, firstFrom: FirstKeyFrom, kind: Kind): AuthRefusal | null {
    const ranges = this.#rangesToCheck(who, kind);
    if (!(ranges instanceof KeyRanges)) return ranges;
    return ranges.coversAll(firstFrom) ? null : 'permission-denied';
  }

  /** Requires the root role. As in etcd, the identity's revision is not checked. */
  mayAdminister(who: Identity): AuthRefusal | null {
    if (!this.#tables.enabled) return null;
    if (who.username === '') return 'user-empty';
    // A certificate may name a user that does not exist.
    if (!this.#tables.users.has(who.username)) return 'user-not-found';
    return this.isRoot(who.username) ? null : 'permission-denied';
  }

  /** Requires any identified caller. As in etcd, the user need not exist: a certificate may name anyone. */
  mayConnect(who: Identity): AuthRefusal | null {
    if (!this.#tables.enabled) return null;
    return who.username === '' ? 'user-empty' : null;
  }

  isRoot(username: string): boolean {
    return this.hasRole(username, ROOT);
  }

  hasUnknownType(username: string): boolean {
    return this.#rangesOf(username).hasUnknownType;
  }

  hasRole(username: string, role: string): boolean {
    return this.#tables.users.get(username)?.roles.includes(role) === true;
  }

  #may(who: Identity, key: string, rangeEnd: string, kind: Kind): AuthRefusal | null {
    const ranges = this.#rangesToCheck(who, kind);
    if (!(ranges instanceof KeyRanges)) return ranges;
    return ranges.covers(rangeOf(key, rangeEnd)) ? null : 'permission-denied';
  }

  /** Returns the caller's ranges, or the result of the check if that result does not depend on the keys. */
  #rangesToCheck(who: Identity, kind: Kind): KeyRanges | AuthRefusal | null {
    const tables = this.#tables;
    if (!tables.enabled) return null;
    if (who.revision === 0 || who.username === '') return 'user-empty';
    if (who.revision < tables.revision) return 'old-revision';
    if (this.isRoot(who.username)) return null;
    return this.#rangesOf(who.username)[kind];
  }

  #rangesOf(username: string): UserRanges {
    let ranges = this.#ranges.get(username);
    if (ranges === undefined) {
      ranges = this.#compute(username);
      this.#ranges.set(username, ranges);
    }
    return ranges;
  }

  #compute(username: string): UserRanges {
    const read: KeyRange[] = [];
    const write: KeyRange[] = [];
    let hasUnknownType = false;
    for (const name of this.#tables.users.get(username)?.roles ?? []) {
      for (const { permType, key, rangeEnd } of this.#tables.roles.get(name)?.keyPermission ?? []) {
        if (!isKnownType(permType)) {
          hasUnknownType = true;
          if (this.#skipsUnknownTypes) continue;
        }
        const range = rangeOf(key, rangeEnd);
        if (permType !== PermissionType.WRITE) read.push(range);
        if (permType !== PermissionType.READ) write.push(range);
      }
    }
    return { read: new KeyRanges(read), write: new KeyRanges(write), hasUnknownType };
  }
}

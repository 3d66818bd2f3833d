import { TextMap, TextSet } from '../../base/util/collections/text-map.js';
import { Role, User } from '../../base/wire/index.js';
import type { Backend } from '../storage/backend/index.js';
import { Bucket } from '../storage/backend/index.js';
import { roleHash, userHash } from './access-hash.js';

/** Rows of the three buckets. */
export interface AuthRows {
  readonly auth: readonly (readonly [Buffer, Buffer])[];
  readonly users: readonly Buffer[];
  readonly roles: readonly Buffer[];
}

const ENABLED = Buffer.from('authEnabled');
const REVISION = Buffer.from('authRevision');

/**
 * Users, roles, the enabled flag and the auth revision, in memory and as rows in etcd's buckets. `auth` has authEnabled (one
 * byte) and authRevision (8 bytes, big endian); `authUsers` and `authRoles` have the protobuf messages by name.
 *
 * Without rows the revision is 1, which an etcd member writes at its first start.
 */
export class AuthTables {
  readonly users = new TextMap<User>();
  readonly roles = new TextMap<Role>();
  enabled = false;
  revision = 1;
  /** Sum of the hashes of all users and roles. */
  hash = 0;
  /** Names of the users who have each role. */
  readonly #holders = new TextMap<TextSet>();
  #backend: Backend;

  constructor(backend: Backend) {
    this.#backend = backend;
  }

  load(backend: Backend, rows: AuthRows): void {
    this.#backend = backend;
    this.enabled = false;
    this.revision = 1;
    for (const [key, value] of rows.auth) {
      if (key.equals(ENABLED)) this.enabled = value.length === 1 && value[0] === 1;
      if (key.equals(REVISION) && value.length === 8) this.revision = Math.max(1, Number(value.readBigUInt64BE()));
    }
    this.users.clear();
    this.#holders.clear();
    for (const row of rows.users) {
      const user = User.decode(row);
      this.#setUser(user.name, user);
    }
    this.roles.clear();
    for (const row of rows.roles) {
      const role = Role.decode(row);
      this.roles.set(role.name, role);
    }
    this.hash = 0;
    for (const user of this.users.values()) this.hash += userHash(user);
    for (const role of this.roles.values()) this.hash += roleHash(role);
  }

  putUser(user: User): void {
    this.hash += userHash(user) - userHash(this.users.get(user.name));
    this.#setUser(user.name, user);
    this.#backend.put(Bucket.authUsers, Buffer.from(user.name), User.encode(user));
  }

  deleteUser(name: string): void {
    this.hash -= userHash(this.users.get(name));
    this.#setUser(name, undefined);
    this.#backend.del(Bucket.authUsers, Buffer.from(name));
  }

  #setUser(name: string, user: User | undefined): void {
    for (const role of this.users.get(name)?.roles ?? []) this.#holders.get(role)?.delete(name);
    if (user === undefined) return void this.users.delete(name);
    this.users.set(name, user);
    for (const role of user.roles) this.#holders.set(role, (this.#holders.get(role) ?? new TextSet()).add(name));
  }

  putRole(role: Role): void {
    this.hash += roleHash(role) - roleHash(this.roles.get(role.name));
    this.roles.set(role.name, role);
    this.#backend.put(Bucket.authRoles, Buffer.from(role.name), Role.encode(role));
  }

  /** Deletes a role, and takes it from its users. */
  deleteRole(name: string): void {
    this.hash -= roleHash(this.roles.get(name));
    this.roles.delete(name);
    this.#backend.del(Bucket.authRoles, Buffer.from(name));
    // Sort the names: the running hash depends on the order of writes, and the set's order depends on whether this member was restarted.
    for (const holder of sortNames(this.#holders.get(name) ?? [])) {
      const user = this.users.get(holder) as User;
      this.putUser({ ...user, roles: user.roles.filter((held) => held !== name) });
    }
    this.#holders.delete(name);
  }

  setEnabled(enabled: boolean): void {
    this.enabled = enabled;
    this.#backend.put(Bucket.auth, ENABLED, Buffer.from([enabled ? 1 : 0]));
  }

  bumpRevision(): void {
    this.revision++;
    const value = Buffer.allocUnsafeSlow(8);
    value.writeBigUInt64BE(BigInt(this.revision));
    this.#backend.put(Bucket.auth, REVISION, value);
  }
}

/** Sorts names by their UTF-8 bytes, as Go does. JavaScript compares UTF-16 units. */
export function sortNames(names: Iterable<string>): string[] {
  return [...names].sort((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
}

import type {
  AuthRoleGrantPermissionRequest,
  AuthRoleRevokePermissionRequest,
  AuthUserAddRequest,
  AuthUserChangePasswordRequest,
  Permission,
  User,
} from '../../base/wire/index.js';
import { PermissionType } from '../../base/wire/index.js';
import type { Backend } from '../storage/backend/index.js';
import type { AuthRows } from './auth-tables.js';
import { AuthTables, sortNames } from './auth-tables.js';
import { Logins } from './logins.js';
import { Permissions } from './permissions.js';
import type { AuthRefusal, TokenProvider } from './types.js';
import { ROOT } from './types.js';

/** Permission over every key, which the role root has implicitly. */
const ROOT_PERMISSION: Permission = { permType: PermissionType.READWRITE, key: '', rangeEnd: '\0' };

/**
 * Users, roles and permissions. Replicated: each change is applied from a log entry, and depends only on the entry and the
 * tables. Every effective change raises the auth revision by one.
 */
export class AuthStore {
  /** The permissions at the apply. One of an unknown type allows everything there, since the meaning of an entry never changes. */
  readonly permissions: Permissions;
  /** The permissions in reads and before a proposal, where one of an unknown type allows nothing. */
  readonly strictPermissions: Permissions;
  readonly logins: Logins;
  readonly #tables: AuthTables;
  /** Null where no tokens are given out. */
  readonly #tokens: Pick<TokenProvider, 'authDisabled'> | null;
  /** Called after every change of users and roles, and after a load. */
  onChanged: (() => void) | null = null;

  constructor(backend: Backend, tokens: Pick<TokenProvider, 'authDisabled'> | null) {
    this.#tokens = tokens;
    this.#tables = new AuthTables(backend);
    this.permissions = new Permissions(this.#tables, { unknownType: 'allows-all' });
    this.strictPermissions = new Permissions(this.#tables, { unknownType: 'allows-nothing' });
    this.logins = new Logins(this.#tables);
  }

  get enabled(): boolean {
    return this.#tables.enabled;
  }

  get revision(): number {
    return this.#tables.revision;
  }

  /** Hash of who may do what (access-hash.ts). */
  get accessHash(): number {
    return this.#tables.hash + (this.enabled ? 1 : 0);
  }

  load(backend: Backend, rows: AuthRows): void {
    const { revision } = this;
    this.#tables.load(backend, rows);
    this.logins.loaded(revision);
    this.#announce();
  }

  user(name: string): User | undefined {
    return this.#tables.users.get(name);
  }

  userNames(): string[] {
    return sortNames(this.#tables.users.keys());
  }

  roleNames(): string[] {
    return sortNames(this.#tables.roles.keys());
  }

  permissionsOf(role: string): readonly Permission[] | null {
    const found = this.#tables.roles.get(role);
    if (found === undefined) return null;
    return role === ROOT ? [ROOT_PERMISSION] : found.keyPermission;
  }

  // --- on and off ---

  enable(): AuthRefusal | null {
    if (this.enabled) return null;
    const root = this.user(ROOT);
    if (root === undefined) return 'root-user-missing';
    if (!root.roles.includes(ROOT)) return 'root-role-missing';
    this.#tables.setEnabled(true);
    this.#announce();
    return null;
  }

  disable(): void {
    if (!this.enabled) return;
    this.#tables.setEnabled(false);
    this.#tokens?.authDisabled();
    this.#changed();
  }

  // --- users ---

  userAdd({ name, options, hashedPassword }: AuthUserAddRequest): AuthRefusal | null {
    if (name === '') return 'user-empty';
    if (this.user(name) !== undefined) return 'user-exists';
    const noPassword = options?.noPassword === true;
    const password = noPassword ? '' : decodeHash(hashedPassword);
    if (password === null) return 'no-password-user';
    this.#tables.putUser({ name, password, roles: [], options: { noPassword } });
    this.#changed(name);
    return null;
  }

  userDelete(name: string): AuthRefusal | null {
    if (this.enabled && name === ROOT) return 'invalid-management';
    if (this.user(name) === undefined) return 'user-not-found';
    this.#tables.deleteUser(name);
    this.#changed(name);
    return null;
  }

  userChangePassword({ name, hashedPassword }: AuthUserChangePasswordRequest): AuthRefusal | null {
    const user = this.user(name);
    if (user === undefined) return 'user-not-found';
    const password = user.options?.noPassword === true ? '' : decodeHash(hashedPassword);
    if (password === null) return 'no-password-user';
    this.#tables.putUser({ ...user, password });
    this.#changed(name);
    return null;
  }

  userGrantRole(name: string, role: string): AuthRefusal | null {
    const user = this.user(name);
    if (user === undefined) return 'user-not-found';
    if (role !== ROOT && !this.#tables.roles.has(role)) return 'role-not-found';
    if (user.roles.includes(role)) return null;
    this.#tables.putUser({ ...user, roles: sortNames([...user.roles, role]) });
    this.#changed();
    return null;
  }

  userRevokeRole(name: string, role: string): AuthRefusal | null {
    if (this.enabled && name === ROOT && role === ROOT) return 'invalid-management';
    const user = this.user(name);
    if (user === undefined) return 'user-not-found';
    if (!user.roles.includes(role)) return 'role-not-granted';
    this.#tables.putUser({ ...user, roles: user.roles.filter((held) => held !== role) });
    this.#changed();
    return null;
  }

  // --- roles ---

  roleAdd(name: string): AuthRefusal | null {
    if (name === '') return 'role-empty';
    if (this.#tables.roles.has(name)) return 'role-exists';
    this.#tables.putRole({ name, keyPermission: [] });
    this.#changed();
    return null;
  }

  roleDelete(name: string): AuthRefusal | null {
    if (this.enabled && name === ROOT) return 'invalid-management';
    if (!this.#tables.roles.has(name)) return 'role-not-found';
    this.#tables.deleteRole(name);
    this.#changed();
    return null;
  }

  roleGrantPermission({ name, perm }: AuthRoleGrantPermissionRequest): AuthRefusal | null {
    if (perm === null) return 'permission-not-given';
    if (!isValidRange(perm.key, perm.rangeEnd)) return 'invalid-management';
    const role = this.#tables.roles.get(name);
    if (role === undefined) return 'role-not-found';
    const same = role.keyPermission.findIndex((p) => p.key === perm.key && p.rangeEnd === perm.rangeEnd);
    const keyPermission =
      same < 0 ? [...role.keyPermission, perm].sort(compareKeys) : role.keyPermission.with(same, perm);
    this.#tables.putRole({ ...role, keyPermission });
    this.#changed();
    return null;
  }

  roleRevokePermission({ role: name, key, rangeEnd }: AuthRoleRevokePermissionRequest): AuthRefusal | null {
    const role = this.#tables.roles.get(name);
    if (role === undefined) return 'role-not-found';
    const keyPermission = role.keyPermission.filter((p) => p.key !== key || p.rangeEnd !== rangeEnd);
    if (keyPermission.length === role.keyPermission.length) return 'permission-not-granted';
    this.#tables.putRole({ ...role, keyPermission });
    this.#changed();
    return null;
  }

  /** @param username the user whose earlier logins end with this change */
  #changed(username?: string): void {
    this.#tables.bumpRevision();
    if (username !== undefined) this.logins.changed(username);
    this.#announce();
  }

  #announce(): void {
    this.permissions.reset();
    this.strictPermissions.reset();
    this.onChanged?.();
  }
}

/** Compares by key only: permissions with the same key keep their order. */
function compareKeys(a: Permission, b: Permission): number {
  return a.key < b.key ? -1 : a.key > b.key ? 1 : 0;
}

/** Whether the range of a permission can contain a key. */
export function isValidRange(key: string, rangeEnd: string): boolean {
  return key !== '' && (rangeEnd === '' || rangeEnd === '\0' || key < rangeEnd);
}

/** Whether a grant takes access from a permission that it replaces. */
export function narrows(granted: Permission, held: Permission): boolean {
  const replaces = granted.key === held.key && granted.rangeEnd === held.rangeEnd;
  return replaces && granted.permType !== PermissionType.READWRITE && granted.permType !== held.permType;
}

const BASE64 = /^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$/;

/** Decodes a password hash from a log entry. Returns null if the text is not base64. */
function decodeHash(text: string): string | null {
  return BASE64.test(text) ? Buffer.from(text, 'base64').toString() : null;
}

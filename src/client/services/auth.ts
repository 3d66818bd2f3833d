import * as wire from '../../base/wire/index.js';
import type { Caller, CallOptions } from '../calls/caller.js';
import type { Bytes, KeyRange } from '../messages/bytes.js';
import { fromKey, resolveRange } from '../messages/bytes.js';
import { callOptions, callPart, RANGE_ALIASES, RANGE_NAMES } from '../messages/option-names.js';
import { CLEAR_RANGE } from '../messages/option-values.js';
import type { Header } from '../messages/results.js';
import { toHeader } from '../messages/results.js';

const { Auth } = wire;

const readPermissionOptions = callOptions('a permission', RANGE_NAMES, RANGE_ALIASES, CLEAR_RANGE);

/** What a permission allows on its keys. */
export type PermissionKind = 'read' | 'write' | 'readwrite';

/** A role's permission for one key or a range of keys. */
export interface Permission {
  readonly kind: PermissionKind;
  readonly key: Buffer;
  /** Empty for a single key; one zero byte for an open end. */
  readonly rangeEnd: Buffer;
}

interface HeaderOnly {
  readonly header: Header;
}

/** Users, roles and permissions. */
export class AuthService {
  readonly #caller: Caller;

  constructor(caller: Caller) {
    this.#caller = caller;
  }

  /** Turns authentication on. The user `root` must exist and have the role `root`. */
  async enable(options?: CallOptions): Promise<HeaderOnly> {
    return this.#change(Auth.AuthEnable, {}, options);
  }

  /** Turns authentication off. Users and roles are kept. */
  async disable(options?: CallOptions): Promise<HeaderOnly> {
    return this.#change(Auth.AuthDisable, {}, options);
  }

  /** Tells whether authentication is on. `authRevision` grows with each change of users or roles. */
  async status(
    options?: CallOptions,
  ): Promise<HeaderOnly & { readonly enabled: boolean; readonly authRevision: number }> {
    const r = await this.#caller.ask(Auth.AuthStatus, {}, 'read', options);
    return { header: toHeader(r.header), enabled: r.enabled, authRevision: r.authRevision };
  }

  /** Adds a user without roles. With the password `null`, the user can log in only with a certificate. */
  async userAdd(name: string, password: string | null, options?: CallOptions): Promise<HeaderOnly> {
    const noPassword = password === null;
    // Not `??`: a forgotten password must be refused, not taken for an empty one.
    const request = {
      name,
      password: noPassword ? '' : password,
      options: wire.UserAddOptions.make({ noPassword }),
    };
    return this.#change(Auth.UserAdd, request, options);
  }

  /** Deletes a user. */
  async userDelete(name: string, options?: CallOptions): Promise<HeaderOnly> {
    return this.#change(Auth.UserDelete, { name }, options);
  }

  /** Returns the names of a user's roles. */
  async userGet(name: string, options?: CallOptions): Promise<HeaderOnly & { readonly roles: string[] }> {
    const r = await this.#caller.ask(Auth.UserGet, { name }, 'read', options);
    return { header: toHeader(r.header), roles: r.roles };
  }

  /** Returns the names of all users. */
  async userList(options?: CallOptions): Promise<HeaderOnly & { readonly users: string[] }> {
    const r = await this.#caller.ask(Auth.UserList, {}, 'read', options);
    return { header: toHeader(r.header), users: r.users };
  }

  /** Gives a user a new password, after which its clients must log in again. */
  async userChangePassword(name: string, password: string, options?: CallOptions): Promise<HeaderOnly> {
    return this.#change(Auth.UserChangePassword, { name, password }, options);
  }

  /** Gives a user the permissions of a role. */
  async userGrantRole(user: string, role: string, options?: CallOptions): Promise<HeaderOnly> {
    return this.#change(Auth.UserGrantRole, { user, role }, options);
  }

  /** Takes a role away from a user. */
  async userRevokeRole(name: string, role: string, options?: CallOptions): Promise<HeaderOnly> {
    return this.#change(Auth.UserRevokeRole, { name, role }, options);
  }

  /** Adds a role without permissions. */
  async roleAdd(name: string, options?: CallOptions): Promise<HeaderOnly> {
    return this.#change(Auth.RoleAdd, { name }, options);
  }

  /** Deletes a role, and takes it away from all users. */
  async roleDelete(role: string, options?: CallOptions): Promise<HeaderOnly> {
    return this.#change(Auth.RoleDelete, { role }, options);
  }

  /** Returns a role's permissions. */
  async roleGet(role: string, options?: CallOptions): Promise<HeaderOnly & { readonly permissions: Permission[] }> {
    const r = await this.#caller.ask(Auth.RoleGet, { role }, 'read', options);
    const permissions = r.perm.map((p) => ({
      kind: KINDS[p.permType] ?? 'read',
      key: fromKey(p.key),
      rangeEnd: fromKey(p.rangeEnd),
    }));
    return { header: toHeader(r.header), permissions };
  }

  /** Returns the names of all roles. */
  async roleList(options?: CallOptions): Promise<HeaderOnly & { readonly roles: string[] }> {
    const r = await this.#caller.ask(Auth.RoleList, {}, 'read', options);
    return { header: toHeader(r.header), roles: r.roles };
  }

  /** Gives a role a permission for a key, or for the range that the options name. */
  async roleGrantPermission(
    role: string,
    kind: PermissionKind,
    key: Bytes,
    options: KeyRange & CallOptions = {},
  ): Promise<HeaderOnly> {
    options = readPermissionOptions(options);
    const perm = wire.Permission.make({ permType: KINDS.indexOf(kind), ...resolveRange(key, options) });
    return this.#change(Auth.RoleGrantPermission, { name: role, perm }, callPart(options));
  }

  /** Takes a permission away from a role. The key and the range must be exactly those that were granted. */
  async roleRevokePermission(role: string, key: Bytes, options: KeyRange & CallOptions = {}): Promise<HeaderOnly> {
    options = readPermissionOptions(options);
    return this.#change(Auth.RoleRevokePermission, { role, ...resolveRange(key, options) }, callPart(options));
  }

  async #change<Req, Res extends wire.HeaderOnly>(
    rpc: wire.Rpc<Req, Res>,
    request: wire.Input<Req>,
    options: CallOptions | undefined,
  ): Promise<HeaderOnly> {
    const reply = await this.#caller.ask(rpc, request, 'write', options);
    return { header: toHeader(reply.header) };
  }
}

const KINDS: readonly PermissionKind[] = ['read', 'write', 'readwrite'];

import * as wire from '../base/wire/index.js';
import type { Bytes, KeyRange } from './bytes.js';
import { fromKey, resolveRange } from './bytes.js';
import type { Caller, CallOptions } from './caller.js';
import { callOptions, callPart, RANGE_ALIASES, RANGE_NAMES } from './option-names.js';
import type { Header } from './results.js';
import { toHeader } from './results.js';

const { Auth } = wire;

const checkPermission = callOptions('a permission', RANGE_NAMES, RANGE_ALIASES);

export type PermissionKind = 'read' | 'write' | 'readwrite';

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

  async enable(options?: CallOptions): Promise<HeaderOnly> {
    return this.#change(Auth.AuthEnable, {}, options);
  }

  async disable(options?: CallOptions): Promise<HeaderOnly> {
    return this.#change(Auth.AuthDisable, {}, options);
  }

  async status(
    options?: CallOptions,
  ): Promise<HeaderOnly & { readonly enabled: boolean; readonly authRevision: number }> {
    const r = await this.#caller.ask(Auth.AuthStatus, {}, 'read', options);
    return { header: toHeader(r.header), enabled: r.enabled, authRevision: r.authRevision };
  }

  /** @param password null: the user can only authenticate with a certificate */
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

  async userDelete(name: string, options?: CallOptions): Promise<HeaderOnly> {
    return this.#change(Auth.UserDelete, { name }, options);
  }

  async userGet(name: string, options?: CallOptions): Promise<HeaderOnly & { readonly roles: string[] }> {
    const r = await this.#caller.ask(Auth.UserGet, { name }, 'read', options);
    return { header: toHeader(r.header), roles: r.roles };
  }

  async userList(options?: CallOptions): Promise<HeaderOnly & { readonly users: string[] }> {
    const r = await this.#caller.ask(Auth.UserList, {}, 'read', options);
    return { header: toHeader(r.header), users: r.users };
  }

  async userChangePassword(name: string, password: string, options?: CallOptions): Promise<HeaderOnly> {
    return this.#change(Auth.UserChangePassword, { name, password }, options);
  }

  async userGrantRole(user: string, role: string, options?: CallOptions): Promise<HeaderOnly> {
    return this.#change(Auth.UserGrantRole, { user, role }, options);
  }

  async userRevokeRole(name: string, role: string, options?: CallOptions): Promise<HeaderOnly> {
    return this.#change(Auth.UserRevokeRole, { name, role }, options);
  }

  async roleAdd(name: string, options?: CallOptions): Promise<HeaderOnly> {
    return this.#change(Auth.RoleAdd, { name }, options);
  }

  async roleDelete(role: string, options?: CallOptions): Promise<HeaderOnly> {
    return this.#change(Auth.RoleDelete, { role }, options);
  }

  async roleGet(role: string, options?: CallOptions): Promise<HeaderOnly & { readonly permissions: Permission[] }> {
    const r = await this.#caller.ask(Auth.RoleGet, { role }, 'read', options);
    const permissions = r.perm.map((p) => ({
      kind: KINDS[p.permType] ?? 'read',
      key: fromKey(p.key),
      rangeEnd: fromKey(p.rangeEnd),
    }));
    return { header: toHeader(r.header), permissions };
  }

  async roleList(options?: CallOptions): Promise<HeaderOnly & { readonly roles: string[] }> {
    const r = await this.#caller.ask(Auth.RoleList, {}, 'read', options);
    return { header: toHeader(r.header), roles: r.roles };
  }

  async roleGrantPermission(
    role: string,
    kind: PermissionKind,
    key: Bytes,
    options: KeyRange & CallOptions = {},
  ): Promise<HeaderOnly> {
    checkPermission(options);
    const perm = wire.Permission.make({ permType: KINDS.indexOf(kind), ...resolveRange(key, options) });
    return this.#change(Auth.RoleGrantPermission, { name: role, perm }, callPart(options));
  }

  async roleRevokePermission(role: string, key: Bytes, options: KeyRange & CallOptions = {}): Promise<HeaderOnly> {
    checkPermission(options);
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

import type {
  AuthenticateRequest,
  AuthUserAddRequest,
  AuthUserChangePasswordRequest,
  HeaderOnly,
  Nothing,
  ResponseHeader,
  Rpc,
} from '../../../base/wire/index.js';
import {
  Auth,
  AuthDisableResponse,
  AuthEnableResponse,
  AuthenticateResponse,
  AuthRoleAddResponse,
  AuthRoleDeleteResponse,
  AuthRoleGetResponse,
  AuthRoleGrantPermissionResponse,
  AuthRoleListResponse,
  AuthRoleRevokePermissionResponse,
  AuthStatusResponse,
  AuthUserAddResponse,
  AuthUserChangePasswordResponse,
  AuthUserDeleteResponse,
  AuthUserGetResponse,
  AuthUserGrantRoleResponse,
  AuthUserListResponse,
  AuthUserRevokeRoleResponse,
  InternalKind,
} from '../../../base/wire/index.js';
import type { AuthResults, MemberApi } from '../../server/index.js';
import type { UnaryCall } from '../call.js';
import { headerOf } from '../header.js';
import type { Access, Route } from './route.js';
import { unary } from './route.js';

/** Requests that do not require root. A user may read its own user record and its own roles. */
const ACCESS = new Map<number, Access>([
  [InternalKind.AUTH_STATUS, 'anybody'],
  [InternalKind.AUTH_USER_GET, 'by-request'],
  [InternalKind.AUTH_ROLE_GET, 'by-request'],
]);

interface Encoder<M> {
  encode(message: M): Buffer;
}

/** Makes a route that proposes the request's bytes. `fields` makes the response from the result of the apply. */
function proposed<Req, K extends keyof AuthResults, M>(
  // biome-ignore lint/suspicious/noExplicitAny: the response is encoded below.
  rpc: Rpc<Req, any>,
  kind: K,
  response: Encoder<M>,
  fields: (header: ResponseHeader, value: AuthResults[K]) => M,
): Route {
  const encode = (member: MemberApi, value: AuthResults[K]): Buffer =>
    response.encode(fields(headerOf(member, member.revision), value));
  const ask = (member: MemberApi, _request: Req, call: UnaryCall): void =>
    member.auth.ask<AuthResults[K]>(kind, call.request, call, call.respondWith(encode));
  return unary(rpc, ask, { access: ACCESS.get(kind) ?? 'root' });
}

/** Like `proposed`, for a response that has only a header. */
// biome-ignore lint/suspicious/noExplicitAny: the response is encoded by `proposed`.
function change<Req>(rpc: Rpc<Req, any>, kind: keyof AuthResults, response: Encoder<HeaderOnly>): Route {
  return proposed(rpc, kind, response, (header) => ({ header }));
}

/** etcdserverpb.Auth. */
export const authRoutes: Route[] = [
  change<Nothing>(Auth.AuthEnable, InternalKind.AUTH_ENABLE, AuthEnableResponse),
  change<Nothing>(Auth.AuthDisable, InternalKind.AUTH_DISABLE, AuthDisableResponse),
  proposed(Auth.AuthStatus, InternalKind.AUTH_STATUS, AuthStatusResponse, (header, { enabled, revision }) => ({
    header,
    enabled,
    authRevision: revision,
  })),
  unary(Auth.Authenticate, authenticate, { access: 'anybody' }),
  unary(Auth.UserAdd, userAdd, { access: 'root' }),
  proposed(Auth.UserGet, InternalKind.AUTH_USER_GET, AuthUserGetResponse, (header, roles) => ({
    header,
    roles: [...roles],
  })),
  proposed(Auth.UserList, InternalKind.AUTH_USER_LIST, AuthUserListResponse, (header, users) => ({
    header,
    users: [...users],
  })),
  change(Auth.UserDelete, InternalKind.AUTH_USER_DELETE, AuthUserDeleteResponse),
  unary(Auth.UserChangePassword, userChangePassword, { access: 'root' }),
  change(Auth.UserGrantRole, InternalKind.AUTH_USER_GRANT_ROLE, AuthUserGrantRoleResponse),
  change(Auth.UserRevokeRole, InternalKind.AUTH_USER_REVOKE_ROLE, AuthUserRevokeRoleResponse),
  change(Auth.RoleAdd, InternalKind.AUTH_ROLE_ADD, AuthRoleAddResponse),
  proposed(Auth.RoleGet, InternalKind.AUTH_ROLE_GET, AuthRoleGetResponse, (header, perm) => ({
    header,
    perm: [...perm],
  })),
  proposed(Auth.RoleList, InternalKind.AUTH_ROLE_LIST, AuthRoleListResponse, (header, roles) => ({
    header,
    roles: [...roles],
  })),
  change(Auth.RoleDelete, InternalKind.AUTH_ROLE_DELETE, AuthRoleDeleteResponse),
  change(Auth.RoleGrantPermission, InternalKind.AUTH_ROLE_GRANT_PERMISSION, AuthRoleGrantPermissionResponse),
  change(Auth.RoleRevokePermission, InternalKind.AUTH_ROLE_REVOKE_PERMISSION, AuthRoleRevokePermissionResponse),
];

function authenticate(member: MemberApi, { name, password }: AuthenticateRequest, call: UnaryCall): void {
  member.auth.authenticate(name, password, call, call.respondWith(encodeToken));
}

function encodeToken(member: MemberApi, token: string): Buffer {
  return AuthenticateResponse.encode({ header: headerOf(member, member.revision), token });
}

function userAdd(member: MemberApi, request: AuthUserAddRequest, call: UnaryCall): void {
  member.auth.userAdd(request, call, call.respondWith<void>(encodeUserAdd));
}

function encodeUserAdd(member: MemberApi): Buffer {
  return AuthUserAddResponse.encode({ header: headerOf(member, member.revision) });
}

function userChangePassword(member: MemberApi, request: AuthUserChangePasswordRequest, call: UnaryCall): void {
  member.auth.userChangePassword(request, call, call.respondWith<void>(encodeChangePassword));
}

function encodeChangePassword(member: MemberApi): Buffer {
  return AuthUserChangePasswordResponse.encode({ header: headerOf(member, member.revision) });
}

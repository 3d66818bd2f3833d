import type { Permission } from '../../../base/wire/index.js';
import {
  AuthRoleAddRequest,
  AuthRoleDeleteRequest,
  AuthRoleGetRequest,
  AuthRoleGrantPermissionRequest,
  AuthRoleRevokePermissionRequest,
  AuthUserAddRequest,
  AuthUserChangePasswordRequest,
  AuthUserDeleteRequest,
  AuthUserGetRequest,
  AuthUserGrantRoleRequest,
  AuthUserRevokeRoleRequest,
  InternalAuthenticateRequest,
  InternalKind,
} from '../../../base/wire/index.js';
import type { AuthRefusal, AuthStore, TokenProvider } from '../../auth/index.js';
import { ServerError } from '../errors.js';
import { authRefusal } from './auth-errors.js';
import type { ApplyTable, AuthResults } from './results.js';

/** Returns the functions that apply auth requests. Permissions were checked before (auth-checks.ts), except for UserGet and RoleGet. */
export function authApplyTable(auth: AuthStore, tokens: TokenProvider): ApplyTable<AuthResults> {
  return {
    [InternalKind.AUTH_ENABLE]: () => done(auth.enable()),
    [InternalKind.AUTH_DISABLE]: () => void auth.disable(),
    [InternalKind.AUTH_STATUS]: () => ({ enabled: auth.enabled, revision: auth.revision }),
    [InternalKind.AUTHENTICATE]: ({ body }, pending, index) =>
      authenticate(auth, tokens, body, index, pending !== undefined),
    [InternalKind.AUTH_USER_ADD]: ({ body }) => done(auth.userAdd(AuthUserAddRequest.decode(body))),
    [InternalKind.AUTH_USER_DELETE]: ({ body }) => done(auth.userDelete(AuthUserDeleteRequest.decode(body).name)),
    [InternalKind.AUTH_USER_GET]: ({ body, username }) => userGet(auth, AuthUserGetRequest.decode(body).name, username),
    [InternalKind.AUTH_USER_CHANGE_PASSWORD]: ({ body }) =>
      done(auth.userChangePassword(AuthUserChangePasswordRequest.decode(body))),
    [InternalKind.AUTH_USER_GRANT_ROLE]: ({ body }) => {
      const { user, role } = AuthUserGrantRoleRequest.decode(body);
      return done(auth.userGrantRole(user, role));
    },
    [InternalKind.AUTH_USER_REVOKE_ROLE]: ({ body }) => {
      const { name, role } = AuthUserRevokeRoleRequest.decode(body);
      return done(auth.userRevokeRole(name, role));
    },
    [InternalKind.AUTH_USER_LIST]: () => auth.userNames(),
    [InternalKind.AUTH_ROLE_LIST]: () => auth.roleNames(),
    [InternalKind.AUTH_ROLE_ADD]: ({ body }) => done(auth.roleAdd(AuthRoleAddRequest.decode(body).name)),
    [InternalKind.AUTH_ROLE_DELETE]: ({ body }) => done(auth.roleDelete(AuthRoleDeleteRequest.decode(body).role)),
    [InternalKind.AUTH_ROLE_GET]: ({ body, username }) => roleGet(auth, AuthRoleGetRequest.decode(body).role, username),
    [InternalKind.AUTH_ROLE_GRANT_PERMISSION]: ({ body }) =>
      done(auth.roleGrantPermission(AuthRoleGrantPermissionRequest.decode(body))),
    [InternalKind.AUTH_ROLE_REVOKE_PERMISSION]: ({ body }) =>
      done(auth.roleRevokePermission(AuthRoleRevokePermissionRequest.decode(body))),
  };
}

function done(refused: AuthRefusal | null): ServerError | undefined {
  return refused === null ? undefined : authRefusal(refused);
}

/**
 * Assigns a token. The password was checked before the proposal and is not in the log.
 * @param wanted whether a call waits for the result on this member. A token is signed only in that case.
 */
function authenticate(
  auth: AuthStore,
  tokens: TokenProvider,
  body: Buffer,
  index: number,
  wanted: boolean,
): ServerError | string {
  if (!auth.enabled) return authRefusal('not-enabled');
  const { name, simpleToken } = InternalAuthenticateRequest.decode(body);
  const user = auth.user(name);
  if (user === undefined || user.options?.noPassword === true) return authRefusal('auth-failed');
  return (
    tokens.assign(auth.logins.of(name), simpleToken, index, wanted) ??
    new ServerError('ERR_INTERNAL', 'auth: this member has no private key to sign tokens with')
  );
}

function userGet(auth: AuthStore, name: string, caller: string): ServerError | readonly string[] {
  const refused = auth.permissions.mayAdminister({ username: caller, revision: 0 });
  if (refused !== null && name !== caller) return authRefusal(refused);
  const user = auth.user(name);
  return user === undefined ? authRefusal('user-not-found') : user.roles;
}

function roleGet(auth: AuthStore, role: string, caller: string): ServerError | readonly Permission[] {
  const refused = auth.permissions.mayAdminister({ username: caller, revision: 0 });
  if (refused !== null && !auth.permissions.hasRole(caller, role)) return authRefusal(refused);
  return auth.permissionsOf(role) ?? authRefusal('role-not-found');
}

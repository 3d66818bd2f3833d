/**
 * Hashes of what users and roles allow. They leave out what differs between sound members that come from etcd: the hashes of passwords,
 * and the order and the duplicates of roles and permissions.
 */

import { crc32c } from '../../base/util/bytes/crc32c.js';
import { TextSet } from '../../base/util/collections/text-map.js';
import type { Role, User } from '../../base/wire/index.js';
import { PermissionType } from '../../base/wire/index.js';
import { KeyRanges, rangeOf } from './key-ranges.js';
import { ROOT } from './types.js';

const hashOf = (...fields: unknown[]): number => crc32c(Buffer.from(JSON.stringify(fields)));

/** @returns 0 if there is no such user */
export function userHash(user: User | undefined): number {
  return user === undefined ? 0 : hashOf('user', user.name, [...new TextSet(user.roles)].sort());
}

/** @returns 0 if there is no such role */
export function roleHash(role: Role | undefined): number {
  if (role === undefined) return 0;
  // The role root allows everything, whatever its permissions are.
  const permissions = role.name === ROOT ? [] : role.keyPermission;
  const keysWithout = (type: number) =>
    new KeyRanges(permissions.filter((p) => p.permType !== type).map((p) => rangeOf(p.key, p.rangeEnd))).intervals;
  return hashOf('role', role.name, keysWithout(PermissionType.WRITE), keysWithout(PermissionType.READ));
}

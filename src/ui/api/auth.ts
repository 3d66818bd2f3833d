import type { Bytes } from './bytes.js';
import { fromBase64, prefixEnd, shown } from './bytes.js';
import { read } from './call.js';

export interface Permission {
  readonly type: 'READ' | 'WRITE' | 'READWRITE';
  readonly key: Bytes;
  /** '' for a single key. */
  readonly end: Bytes;
}

/** A user who is not root may ask only for its own roles, and for their permissions. */
export async function rolesOf(name: string): Promise<readonly string[]> {
  return (await read<{ roles?: string[] }>('auth/user/get', { name })).roles ?? [];
}

export async function permissionsOf(role: string): Promise<readonly Permission[]> {
  type Answer = { perm?: { permType?: Permission['type']; key?: string; range_end?: string }[] };
  const { perm = [] } = await read<Answer>('auth/role/get', { role });
  return perm.map(({ permType = 'READ', key, range_end }) => ({
    type: permType,
    key: fromBase64(key),
    end: fromBase64(range_end),
  }));
}

export function describeKeys({ key, end }: Permission): string {
  if (end === '') return shown(key);
  if (end === '\0') return key === '' || key === '\0' ? 'all keys' : `${shown(key)} and all behind`;
  return end === prefixEnd(key) ? `${shown(key)}…` : `${shown(key)} to ${shown(end)}`;
}

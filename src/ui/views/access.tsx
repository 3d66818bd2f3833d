import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { Permission } from '../api/auth.js';
import { describeKeys, permissionsOf, rolesOf } from '../api/auth.js';
import { read } from '../api/call.js';

interface Access {
  readonly isOn: boolean;
  readonly users: readonly { readonly name: string; readonly roles: readonly string[] }[];
  readonly roles: readonly { readonly name: string; readonly permissions: readonly Permission[] }[];
}

/** Users, and the keys that their roles let them use. */
export function AccessView(): JSX.Element {
  const [access, setAccess] = useState<Access | null>(null);
  const [error, setError] = useState('');
  useEffect(() => {
    load().then(setAccess, (err: Error) => setError(err.message));
  }, []);
  if (error !== '') return <p class="empty">{/denied/.test(error) ? 'Only root sees users and roles.' : error}</p>;
  if (access === null) return <p class="empty">Loading</p>;
  return (
    <main class="list">
      <p class="note">
        {access.isOn
          ? 'Users must log in.'
          : 'Everybody may read and write all keys, until "auth enable" asks for users.'}
      </p>
      {access.users.length > 0 && (
        <Table head={['User', 'Roles']} rows={access.users.map(({ name, roles }) => [name, roles.join(', ')])} />
      )}
      {access.roles.length > 0 && (
        <Table
          head={['Role', 'May']}
          rows={access.roles.map(({ name, permissions }) => [
            name,
            name === 'root' ? 'everything' : permissions.map(describePermission).join('; '),
          ])}
        />
      )}
    </main>
  );
}

function Table({ head, rows }: { head: readonly string[]; rows: readonly (readonly string[])[] }): JSX.Element {
  return (
    <table>
      <thead>
        <tr>
          {head.map((name) => (
            <th key={name}>{name}</th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map(([name, text]) => (
          <tr key={name}>
            <th scope="row">{name}</th>
            <td>{text || <span class="faint">none</span>}</td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

async function load(): Promise<Access> {
  const status = await read<{ enabled?: boolean }>('auth/status', {});
  const { users = [] } = await read<{ users?: string[] }>('auth/user/list', {});
  const { roles = [] } = await read<{ roles?: string[] }>('auth/role/list', {});
  return {
    isOn: status.enabled ?? false,
    users: await Promise.all(users.map(async (name) => ({ name, roles: await rolesOf(name) }))),
    roles: await Promise.all(roles.map(async (name) => ({ name, permissions: await permissionsOf(name) }))),
  };
}

const VERBS = { READ: 'read', WRITE: 'write', READWRITE: 'read and write' };

function describePermission(permission: Permission): string {
  return `${VERBS[permission.type]} ${describeKeys(permission)}`;
}

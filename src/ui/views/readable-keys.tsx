import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { Permission } from '../api/auth.js';
import { describeKeys, permissionsOf, rolesOf } from '../api/auth.js';
import { prefixEnd } from '../api/bytes.js';
import { owner } from '../api/call.js';
import { openKey, searchFor } from '../state/place.js';

/** Stands in for a tree that the user may not read, and offers what the user's roles allow. */
export function ReadableKeys(): JSX.Element {
  const [readable, setReadable] = useState<readonly Permission[] | null>(null);
  const [error, setError] = useState('');
  useEffect(() => {
    readableBy(owner.value ?? '').then(setReadable, (err: Error) => setError(err.message));
  }, []);
  return (
    <>
      <p class="empty" role="alert">
        {readable?.length === 0
          ? 'Your roles let you read no keys.'
          : 'You may not read all of these keys. Choose or search for a prefix that you may read.'}
        {error !== '' && ` Your roles could not be read: ${error}`}
      </p>
      <ul class="readable" aria-label="You may read">
        {readable?.map((permission) => (
          <li key={describeKeys(permission)}>
            <Offer permission={permission} />
          </li>
        ))}
      </ul>
    </>
  );
}

/** The page can open a key or a prefix. It only names any other range. */
function Offer({ permission }: { readonly permission: Permission }): JSX.Element {
  const { key, end } = permission;
  if (end !== '' && end !== prefixEnd(key)) return <code>{describeKeys(permission)}</code>;
  return (
    <button type="button" class="link" onClick={() => (end === '' ? openKey(key) : searchFor(key))}>
      {describeKeys(permission)}
    </button>
  );
}

async function readableBy(user: string): Promise<Permission[]> {
  const all = (await Promise.all((await rolesOf(user)).map(permissionsOf))).flat();
  const byText = new Map(all.filter(({ type }) => type !== 'WRITE').map((one) => [describeKeys(one), one]));
  return [...byText.values()].sort((a, b) => (a.key < b.key ? -1 : 1));
}

import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { KeyRange } from '../../tools/keys/ranges.js';
import { overlap, rangeOf } from '../../tools/keys/ranges.js';
import { hasCode } from '../../tools/keys/retry.js';
import type { Context } from '../common/context.js';

/** Finds the parts of a range that the user may read, and returns the result of `read` for each of them. */
export async function findReadable<T>(context: Context, range: KeyRange, read: (part: KeyRange) => Promise<T>) {
  try {
    return { parts: [range], results: [await read(range)], isPartial: false };
  } catch (err) {
    const parts = hasCode(err, 'ERR_PERMISSION_DENIED') ? await readableParts(context, range) : [];
    if (parts.length === 0) throw err;
    const results: T[] = [];
    for (const part of parts) results.push(await read(part));
    return { parts, results, isPartial: true };
  }
}

/** Returns the parts of a range that the user's roles may read, in order and without overlaps. Users may look up their own roles. */
async function readableParts(context: Context, range: KeyRange): Promise<KeyRange[]> {
  const { auth } = context.client;
  const user = userName(context);
  const granted: KeyRange[] = [];
  for (const role of user === '' ? [] : (await auth.userGet(user)).roles) {
    for (const { kind, key, rangeEnd } of (await auth.roleGet(role)).permissions) {
      const part = overlap(range, rangeOf(key.toString('latin1'), rangeEnd.toString('latin1')));
      if (kind !== 'write' && part !== null) granted.push(part);
    }
  }
  const parts: KeyRange[] = [];
  for (const next of granted.sort((a, b) => (a.start < b.start ? -1 : 1))) {
    const last = parts.at(-1);
    if (last === undefined || (last.end !== null && last.end < next.start)) parts.push(next);
    else if (last.end !== null && (next.end === null || next.end > last.end))
      parts.splice(-1, 1, { ...last, end: next.end });
  }
  return parts;
}

/** Finds the name by which the server knows the user: that of the token, of --user, or of the certificate. */
function userName({ flags }: Context): string {
  const [token, user, cert] = [flags.string('auth-jwt-token'), flags.string('user'), flags.string('cert')];
  if (token !== '') return claimedName(token);
  if (user !== '') return flags.changed('password') ? user : (user.split(':')[0] as string);
  return cert === '' ? '' : String(new X509Certificate(readFileSync(cert)).toLegacyObject().subject.CN ?? '');
}

function claimedName(token: string): string {
  try {
    return String(JSON.parse(Buffer.from(token.split('.')[1] ?? '', 'base64url').toString()).username ?? '');
  } catch {
    // A simple token does not name its user.
    return '';
  }
}

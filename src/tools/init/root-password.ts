/** Root's password stays with the operator. The machines get only its hash. */
import { randomBytes } from 'node:crypto';
import { compareSync, hashSync } from 'bcryptjs';
import type { Folder } from './folder.js';
import { OPERATOR } from './folder.js';

export const PASSWORD_FILE = `${OPERATOR}/root.password`;
const HASH_FILE = `${OPERATOR}/root.hash`;
/** The default of --bcrypt-cost. */
const COST = 10;

export function rootPassword(folder: Folder): string | undefined {
  return folder.read(PASSWORD_FILE)?.split('\n')[0];
}

/** Returns the text of the members' root.hash. The operator may have changed the password's file, or taken it to a safer place. */
export function planRootHash(folder: Folder): string {
  const randomPassword = randomBytes(18).toString('base64url');
  if (folder.isNew) folder.putSecret(PASSWORD_FILE, `${randomPassword}\n`);
  const password = rootPassword(folder);
  const known = folder.read(HASH_FILE);
  if (known && (!password || compareSync(password, known.trim()))) return known;
  // Without either file, nobody knows the password. Root can still log in by its certificate, and set another one.
  const text = `${hashSync(password || randomPassword, COST)}\n`;
  folder.putSecret(HASH_FILE, text);
  return text;
}

/** The backup's key is the first one in operator/backup.key. cluster.json only remembers its public half, for when that file is away. */
import { makeIdentity, recipientOf } from '../../base/env/backup/real-packer.js';
import type { Backup } from './cluster.js';
import type { Folder } from './folder.js';
import { OPERATOR } from './folder.js';
import { InitError } from './init-error.js';

export const BACKUP_KEY_FILE = `${OPERATOR}/backup.key`;

export function secretKeys(folder: Folder): string[] {
  return folder.read(BACKUP_KEY_FILE)?.match(/^AGE-SECRET-KEY-\S+/gm) ?? [];
}

/** @returns null if the folder has no usable secret key */
export function publicKey(folder: Folder): Promise<string | null> {
  return recipientOf(secretKeys(folder)[0] ?? '');
}

/** Makes a key only for a new backup or a new operator's folder, since the operator may have taken the key to a safer place. */
export async function planBackup(folder: Folder, url: string, before: Backup | undefined): Promise<Backup> {
  if ((before === undefined || folder.isNew) && !folder.has(BACKUP_KEY_FILE)) {
    const identity = await makeIdentity();
    folder.putSecret(BACKUP_KEY_FILE, `# public key: ${await recipientOf(identity)}\n${identity}\n`);
  }
  const encryptTo = (await publicKey(folder)) ?? before?.encryptTo;
  if (encryptTo === undefined)
    throw new InitError(`${folder.pathOf(BACKUP_KEY_FILE)} is not a secret key in the age format`);
  const earlier = before === undefined ? [] : [...(before.formerKeys ?? []), before.encryptTo];
  const formerKeys = earlier.filter((key) => key !== encryptTo);
  return { url, encryptTo, ...(formerKeys.length > 0 && { formerKeys }) };
}

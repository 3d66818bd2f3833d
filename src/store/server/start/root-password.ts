/** Reads --initial-root-password-file for a member that founds a cluster. member/initial-auth.ts puts the hash into the log. */
import { isUtf8 } from 'node:buffer';
import { utf8Of } from '../../../base/util/files/text-file.js';
import type { Disk, Env } from '../../../base/util/interfaces/env.js';
import { PASSWORD_BYTES_MAX } from '../../../base/util/interfaces/env.js';
import type { Task } from '../../../base/util/time/task.js';
import { wait } from '../../../base/util/time/task.js';
import type { Metadata } from '../../../base/wire/index.js';
import type { MemberConfig } from '../config.js';
import { ConfigError } from '../config.js';
import type { DiscoveryState } from './facts.js';
import { hasMember, hasRun } from './identity.js';

const BCRYPT_HASH = /^\$2[aby]\$(?:0[4-9]|[12]\d|3[01])\$[./A-Za-z\d]{53}$/;
/** Detects a truncated hash or a whole line of htpasswd. Using such a text as the password would lock the operator out. */
const PART_OF_A_HASH = /\$2[a-z]?\$\d\d\$/;
const READ_BYTES_MAX = 4096;

/**
 * @returns the bcrypt hash of root's password; null without the setting, or if the other founders serve clients already
 * @throws ConfigError, which never quotes the content of the file
 */
export function* initialRootHash(
  env: Env,
  config: MemberConfig,
  founder: Metadata,
  discovery: DiscoveryState | null,
): Task<string | null> {
  const path = config.initialRootPasswordFile;
  const othersServe = discovery?.peers.some(
    ({ response }) => response !== null && hasMember(response, founder) && response.members.some(hasRun),
  );
  if (!path || othersServe) return null;
  const secret = readSecret(env.disk, path);
  if (BCRYPT_HASH.test(secret)) return secret;
  return yield* wait<string>((done) => env.crypto.bcryptHash(secret, config.bcryptCost, done));
}

function readSecret(disk: Disk, path: string): string {
  const refusal = (problem: string): ConfigError =>
    new ConfigError(
      `--initial-root-password-file=${path} ${problem}; it must be a regular file with root's password or its bcrypt hash on one line`,
    );
  let bytes: Uint8Array;
  try {
    bytes = utf8Of(disk.read(path, 0, READ_BYTES_MAX));
  } catch (err) {
    throw refusal(`cannot be read (${(err as Error).message})`);
  }
  const [secret = '', ...moreLines] = new TextDecoder().decode(bytes).match(/[^\r\n]+/g) ?? [];
  if (secret.trim() === '') throw refusal('is empty');
  if (!isUtf8(bytes) || secret.includes('\0')) throw refusal('is not text in UTF-8');
  if (moreLines.length > 0) throw refusal('has more than one line');
  if (PART_OF_A_HASH.test(secret) && !BCRYPT_HASH.test(secret)) {
    throw refusal('has a malformed bcrypt hash, or other text beside the hash');
  }
  if (Buffer.byteLength(secret) > PASSWORD_BYTES_MAX) {
    throw refusal(`has a password of more than ${PASSWORD_BYTES_MAX} bytes`);
  }
  return secret;
}

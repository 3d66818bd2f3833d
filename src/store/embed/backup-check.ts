import { findBadRecipient } from '../../base/env/real-packer.js';
import { loadSdk } from '../../base/env/s3/client.js';
import { recipientsOf } from '../server/config.js';
import type { MemberConfig } from '../server/index.js';
import { ConfigError } from '../server/index.js';

/** Refuses settings with which no upload could ever work, and which only a library can judge. @throws ConfigError */
export async function checkBackup(config: MemberConfig): Promise<void> {
  const recipients = recipientsOf(config);
  const bad = recipients.length === 0 ? -1 : await findBadRecipient(recipients);
  if (bad >= 0) {
    // The text is not quoted, since it may be the secret key.
    throw new ConfigError(
      `--backup-encrypt-to: key ${bad + 1} is no public key in the age format, which begins with age1`,
    );
  }
  if (!config.backupUrl.startsWith('s3:')) return;
  await loadSdk().catch((err) => {
    throw new ConfigError(`--backup-url: ${err.message}`);
  });
}

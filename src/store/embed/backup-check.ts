import { findBadRecipient } from '../../base/env/backup/real-packer.js';
import { loadSdk } from '../../base/env/backup/s3/client.js';
import type { Logger } from '../../base/util/interfaces/log.js';
import { recipientsOf } from '../server/config.js';
import type { MemberConfig } from '../server/index.js';
import { ConfigError } from '../server/index.js';

/** Public keys whose secret key stays in a device, such as a YubiKey or a TPM. Only a plug-in of age can use such a secret key. */
const HARDWARE_KEY = /^age1tag(pq)?1/;

/**
 * Refuses backup settings with which no upload could work, where the check needs a library. Warns of keys that keelutl cannot use.
 * @throws ConfigError
 */
export async function checkBackup(log: Logger, config: MemberConfig): Promise<void> {
  const recipients = recipientsOf(config);
  const bad = recipients.length === 0 ? -1 : await findBadRecipient(recipients);
  if (bad >= 0) {
    // Do not quote the key in the error: it may be the secret key.
    throw new ConfigError(
      `--backup-encrypt-to: key ${bad + 1} is no public key in the age format, which begins with age1`,
    );
  }
  for (const key of recipients.filter((recipient) => HARDWARE_KEY.test(recipient))) {
    log.warn(
      '--backup-encrypt-to has a hardware key, with which keelutl cannot open the backup; it needs a key of age-keygen in the list',
      { caller: 'store/embed/backup-check.ts', key },
    );
  }
  if (!config.backupUrl.startsWith('s3:')) return;
  await loadSdk().catch((err) => {
    throw new ConfigError(`--backup-url: ${err.message}`);
  });
}

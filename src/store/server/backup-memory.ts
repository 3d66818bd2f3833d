import type { MemberConfig } from './config.js';

const MiB = 1 << 20;

/** The AWS SDK with its CAs, one part of an upload, and the answers with which a snapshot is read back. */
const S3_BYTES = 28 * MiB;
/** The library for age, and the pieces that it encrypts. */
const ENCRYPTION_BYTES = 4 * MiB;

/** Returns the memory that a backup takes whatever the budget is. The caches and buffers share what it leaves. */
export function backupBytesOf(config: Partial<Pick<MemberConfig, 'backupUrl' | 'backupEncryptTo'>> = {}): number {
  return (config.backupUrl?.startsWith('s3:') ? S3_BYTES : 0) + (config.backupEncryptTo ? ENCRYPTION_BYTES : 0);
}

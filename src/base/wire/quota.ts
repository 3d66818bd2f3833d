import type { MessageType } from './codec.js';
import { bool, define, int, key, list, message, string } from './codec.js';
import { ResponseHeader } from './response-header.js';
import { TopMember } from './top.js';

export const QuotaBound = define('keelpb.QuotaBound', { max: int(1) });
export type QuotaBound = MessageType<typeof QuotaBound>;

export const PrefixQuota = define('keelpb.PrefixQuota', {
  pattern: key(1),
  bytes: message(2, () => QuotaBound),
  keys: message(3, () => QuotaBound),
  bytesPerSecond: message(4, () => QuotaBound),
});
export type PrefixQuota = MessageType<typeof PrefixQuota>;

export const PrefixUse = define('keelpb.PrefixUse', {
  prefix: key(1),
  pattern: key(2),
  bytes: int(3),
  keys: int(4),
  rejected: int(5),
});
export type PrefixUse = MessageType<typeof PrefixUse>;

export const QuotaRequest = define('keelpb.QuotaRequest', {
  set: list(message(1, () => PrefixQuota)),
  remove: list(key(2)),
  limit: int(3),
});
export type QuotaRequest = MessageType<typeof QuotaRequest>;

export const QuotaResponse = define('keelpb.QuotaResponse', {
  header: message(1, () => ResponseHeader),
  members: list(message(2, () => TopMember)),
  quotas: list(message(3, () => PrefixQuota)),
  uses: list(message(4, () => PrefixUse)),
  prefixes: int(5),
  stored: bool(6),
  whyNotStored: string(7),
  unknownPatterns: list(key(8)),
});
export type QuotaResponse = MessageType<typeof QuotaResponse>;

/** Default and maximum of `QuotaRequest.limit`. With prefixes of the usual length, the maximum fits the 4 MiB that clients accept. */
export const QUOTA_USES_DEFAULT = 20;
export const QUOTA_USES_MAX = 10_000;

import type { MessageType } from './codec.js';
import { bool, define, int, key, list, message } from './codec.js';
import { ResponseHeader } from './response-header.js';

export const UsageRequest = define('keelpb.UsageRequest', { prefix: key(1), depth: int(2), limit: int(3) });
export type UsageRequest = MessageType<typeof UsageRequest>;

export const PrefixUsage = define('keelpb.PrefixUsage', {
  prefix: key(1),
  keys: int(2),
  bytes: int(3),
  oldRevisions: int(4),
  oldBytes: int(5),
});
export type PrefixUsage = MessageType<typeof PrefixUsage>;

export const UsageResponse = define('keelpb.UsageResponse', {
  header: message(1, () => ResponseHeader),
  prefixes: list(message(2, () => PrefixUsage)),
  otherPrefixes: int(3),
  others: message(4, () => PrefixUsage),
  total: message(5, () => PrefixUsage),
  partial: bool(6),
});
export type UsageResponse = MessageType<typeof UsageResponse>;

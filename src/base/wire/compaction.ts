import type { Codec, MessageType } from './codec.js';
import { bool, define, int, message } from './codec.js';
import { ResponseHeader } from './response-header.js';

export const CompactionRequest = define('etcdserverpb.CompactionRequest', { revision: int(1), physical: bool(2) });
export type CompactionRequest = MessageType<typeof CompactionRequest>;

/** Response with a header and no other field. */
export interface HeaderOnly {
  header: ResponseHeader | null;
}

/** @param name without the package etcdserverpb */
export function headerOnly(name: string): Codec<HeaderOnly> {
  return define(`etcdserverpb.${name}`, { header: message(1, () => ResponseHeader) });
}

export const CompactionResponse = headerOnly('CompactionResponse');
export type CompactionResponse = HeaderOnly;

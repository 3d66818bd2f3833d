import type { MessageType } from './codec.js';
import { bool, bytes, define, enumeration, int, list, message, string, uint32 } from './codec.js';

/** The limits of the rpc Keel.Batch. docs/reference/limits.md states them. */
export const BATCH_LIMITS = {
  calls: 256,
  /**
   * With its gRPC head, a request fits into one frame of HTTP/2. A client interleaves the frames of its streams, so a later
   * call could overtake a larger request.
   */
  requestBytes: 16 * 1024 - 5,
  /** A read must come again singly if its response is larger than this, or would take the sum beyond the next limit. */
  oneResponseBytes: 32 * 1024,
  responseBytes: 256 * 1024,
} as const;

export const BatchMethod = { NONE: 0, RANGE: 1, PUT: 2, DELETE_RANGE: 3, TXN: 4 } as const;

export const BatchHeader = define('keelpb.BatchHeader', { name: string(1), value: string(2) });
export const BatchMetadata = define('keelpb.BatchMetadata', { headers: list(message(1, () => BatchHeader)) });
export type BatchMetadata = MessageType<typeof BatchMetadata>;

export const BatchCall = define('keelpb.BatchCall', {
  method: enumeration(1, BatchMethod),
  request: bytes(2),
  timeoutMs: int(3),
  metadata: uint32(4),
});
export type BatchCall = MessageType<typeof BatchCall>;

export const BatchRequest = define('keelpb.BatchRequest', {
  calls: list(message(1, () => BatchCall)),
  metadata: list(message(2, () => BatchMetadata)),
});
export type BatchRequest = MessageType<typeof BatchRequest>;

export const BatchResult = define('keelpb.BatchResult', {
  call: uint32(1),
  response: bytes(2),
  code: uint32(3),
  message: string(4),
  exceeded: int(5),
  comeAgain: bool(6),
});
export type BatchResult = MessageType<typeof BatchResult>;

export const BatchResponse = define('keelpb.BatchResponse', { results: list(message(1, () => BatchResult)) });
export type BatchResponse = MessageType<typeof BatchResponse>;

/**
 * Bytes that are not a valid message. `message` is the text that Go's generated decoders give for the same bytes. A
 * server answers with it after `grpc: error unmarshalling request: `, with code 13.
 */
export class WireError extends Error {
  override readonly name = 'WireError';
  readonly code = 'ERR_WIRE';
}

export const UNEXPECTED_EOF = 'unexpected EOF';
export const INTEGER_OVERFLOW = 'proto: integer overflow';
export const NEGATIVE_LENGTH = 'proto: negative length found during unmarshaling';
export const UNEXPECTED_END_GROUP = 'proto: unexpected end of group';
export const RECURSION = 'proto: exceeded maximum recursion depth';

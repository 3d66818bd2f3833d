/**
 * Bytes that are not a valid message. `message` is the text that the decoders of etcd 3.5 give for the same bytes.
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
export const INVALID_UTF8 = 'string field contains invalid UTF-8';

/** A transaction has more than `TxnLimits.maxTxnItems`. */
export class TxnTooLarge extends Error {}

/** Checks one field of a request or response from a peer. */
export type Check = (value: unknown) => boolean;

export const isInteger: Check = Number.isSafeInteger;
/** Ids are sent as decimal strings, since msgpack has no u64. Lease ids are signed. */
export const isLeaseId: Check = (value) => isDecimal(value) && BigInt.asIntN(64, BigInt(value)) === BigInt(value);
export const isId: Check = (value) => isDecimal(value) && BigInt.asUintN(64, BigInt(value)) === BigInt(value);
export const isHexId: Check = (value) => typeof value === 'string' && /^[0-9a-f]{1,16}$/.test(value);
export const isBytes: Check = (value) => value instanceof Uint8Array;
export const isTexts: Check = (value) => Array.isArray(value) && value.every((item) => typeof item === 'string');

function isDecimal(value: unknown): value is string {
  return typeof value === 'string' && /^-?\d{1,20}$/.test(value);
}

import { quoteLatin1 } from '../../go/quote.js';

const ALPHABET = /[^A-Za-z0-9+/]/;

/** Whether the value of a metadata entry is base64. */
export function isBinary(name: string): boolean {
  return name.endsWith('-bin');
}

/** @returns the error text of gRPC for Go for an invalid `-bin` value; null: valid */
export function binaryFault(name: string, value: string): string | null {
  const digits = value.length % 4 === 0 ? value.replace(/={1,2}$/, '') : value;
  const foreign = digits.search(ALPHABET);
  const at = foreign >= 0 ? foreign : digits.length % 4 === 1 ? digits.length - 1 : -1;
  if (at < 0) return null;
  const why = `illegal base64 data at input byte ${at}`;
  return `malformed binary metadata ${quoteLatin1(value)} in header ${quoteLatin1(name)}: ${why}`;
}

/** Decodes base64 to one character per byte. */
export function decodeBinary(value: string): string {
  return Buffer.from(value, 'base64').toString('latin1');
}

/** Returns the range end that covers all keys with a prefix, in latin1. It is a zero byte if the range has no end. */
export function bytePrefixEnd(prefix: string): string {
  for (let i = prefix.length - 1; i >= 0; i--) {
    const byte = prefix.charCodeAt(i);
    if (byte < 0xff) return prefix.slice(0, i) + String.fromCharCode(byte + 1);
  }
  return '\0';
}

/** For each type from 0xc0 to 0xdf, the size of the number, count or length that follows it. -1 marks an extension. */
const FOLLOWING = [
  0, -1, 0, 0, 1, 2, 4, -1, -1, -1, 4, 8, 1, 2, 4, 8, 1, 2, 4, 8, -1, -1, -1, -1, -1, 1, 2, 4, 2, 4, 2, 4,
];

/**
 * Whether the MessagePack bytes use no extension except msgpackr's `undefined`. msgpackr cannot turn the other extensions off. They build
 * errors, regular expressions and references, so that a few hundred bytes can take hours to decode.
 */
export function isPlainMsgpack(bytes: Buffer): boolean {
  for (let at = 0; at < bytes.length; ) {
    const type = bytes[at++] as number;
    if (type < 0xa0 || type > 0xdf) continue;
    if (type < 0xc0) at += type - 0xa0;
    else if (type === 0xd4 && bytes[at] === 0) at += 2;
    else {
      const size = FOLLOWING[type - 0xc0] as number;
      if (size < 0 || at + size > bytes.length) return false;
      const isBytesOrText = (type >= 0xc4 && type <= 0xc6) || (type >= 0xd9 && type <= 0xdb);
      at += size + (isBytesOrText ? bytes.readUIntBE(at, size) : 0);
    }
  }
  return true;
}

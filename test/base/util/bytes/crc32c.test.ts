import fc from 'fast-check';
import { describe, expect, test, vi } from 'vitest';
import { combine, crc32c, update } from '../../../../src/base/util/bytes/crc32c.js';
import { compileBlocks } from '../../../../src/base/util/bytes/crc32c-blocks.js';
import { check } from '../../../support/vitest/fc.js';

/** Computes the checksum bit by bit, straight from the polynomial. */
function bitwiseCrc(bytes: Uint8Array): number {
  let crc = 0xffffffff;
  for (const byte of bytes) {
    crc ^= byte;
    for (let i = 0; i < 8; i++) crc = crc & 1 ? (crc >>> 1) ^ 0x82f63b78 : crc >>> 1;
  }
  return ~crc >>> 0;
}

describe('crc32c', () => {
  test.each([
    ['nothing', Buffer.alloc(0), 0],
    ['the digits', Buffer.from('123456789'), 0xe3069283],
    // RFC 3720 appendix B.4
    ['32 zeros', Buffer.alloc(32), 0x8a9136aa],
    ['32 ones', Buffer.alloc(32, 0xff), 0x62a8ab43],
    ['0 to 31', Buffer.from(Array.from({ length: 32 }, (_, i) => i)), 0x46dd794e],
    ['31 to 0', Buffer.from(Array.from({ length: 32 }, (_, i) => 31 - i)), 0x113fdb5c],
    [
      'an iSCSI read command',
      Buffer.from(
        '01c0000000000000000000000000000014000000000004000000001400000018280000000000000002000000' + '00000000',
        'hex',
      ),
      0xd9963a56,
    ],
  ])('of %s has the published value', (_name, bytes, expected) => {
    expect(crc32c(bytes)).toBe(expected);
  });

  test('equals a bitwise computation at any length and offset', () => {
    check(
      fc.property(fc.uint8Array({ maxLength: 70 }), fc.nat(7), (bytes, offset) => {
        const start = Math.min(offset, bytes.length);
        expect(update(0, bytes, start, bytes.length)).toBe(bitwiseCrc(bytes.subarray(start)));
      }),
    );
  });

  test('equals a bitwise computation for long inputs', () => {
    const bytes = Buffer.from(Array.from({ length: 120_000 }, (_, i) => (i * 2654435761) >>> 24));
    check(
      fc.property(fc.nat(300), fc.oneof(fc.nat(600), fc.integer({ min: 40_000, max: 110_000 })), (start, length) => {
        const seed = bitwiseCrc(bytes.subarray(0, start));
        expect(update(seed, bytes, start, start + length)).toBe(bitwiseCrc(bytes.subarray(0, start + length)));
      }),
      { runs: 40 },
    );
  });

  test('equals a bitwise computation at every length at which folding begins', () => {
    const bytes = Buffer.from(Array.from({ length: 1200 }, (_, i) => (i * 2654435761) >>> 24));
    const seed = bitwiseCrc(bytes.subarray(0, 3));
    for (let end = 3; end <= bytes.length; end++) {
      expect(update(seed, bytes, 3, end), `${end}`).toBe(bitwiseCrc(bytes.subarray(0, end)));
    }
  });

  test('reports that WebAssembly cannot allocate memory', () => {
    const refused = class {
      constructor() {
        throw new RangeError('WebAssembly.Instance(): Out of memory');
      }
    };
    vi.stubGlobal('WebAssembly', { Module: class {}, Instance: refused });
    try {
      expect(compileBlocks(new Int32Array(4096))).toBeNull();
    } finally {
      vi.unstubAllGlobals();
    }
  });

  test('continues across pieces', () => {
    check(
      fc.property(fc.uint8Array({ maxLength: 50 }), fc.uint8Array({ maxLength: 50 }), (a, b) => {
        expect(crc32c(b, crc32c(a))).toBe(crc32c(Buffer.concat([a, b])));
      }),
    );
  });

  test('of adjacent inputs can be combined from their checksums', () => {
    check(
      fc.property(fc.uint8Array({ maxLength: 50 }), fc.uint8Array({ maxLength: 3000 }), (a, b) => {
        expect(combine(crc32c(a), crc32c(b), b.length)).toBe(crc32c(b, crc32c(a)));
        expect(combine(crc32c(a), crc32c(b) | 0, b.length)).toBe(crc32c(b, crc32c(a)));
      }),
    );
  });
});

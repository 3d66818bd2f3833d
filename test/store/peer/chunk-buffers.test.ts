import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { ChunkBuffers } from '../../../src/store/peer/connection/chunk-buffers.js';
import { check } from '../../support/vitest/fc.js';

describe("the buffers of a snapshot's chunks", () => {
  test('are used again, but never while their chunk is still held', () => {
    check(
      fc.property(fc.array(fc.tuple(fc.integer({ min: 1, max: 40 }), fc.boolean()), { maxLength: 20 }), (steps) => {
        const buffers = new ChunkBuffers();
        const held: [chunk: Buffer, copy: Buffer][] = [];
        for (const [i, [bytes, isOneStored]] of steps.entries()) {
          held.push([buffers.take(bytes).fill(i), Buffer.alloc(bytes, i)]);
          for (const [chunk, copy] of held) expect(chunk).toEqual(copy);
          if (isOneStored) buffers.recycle(held.shift()![0].subarray(1));
        }
      }),
    );
    const buffers = new ChunkBuffers();
    const first = buffers.take(10);
    buffers.recycle(first);
    expect(buffers.take(9).buffer).toBe(first.buffer);
  });

  test("do not include the memory of a socket's read", () => {
    const buffers = new ChunkBuffers();
    const read = Buffer.alloc(100);
    buffers.recycle(read);
    expect(buffers.take(10).buffer).not.toBe(read.buffer);
  });
});

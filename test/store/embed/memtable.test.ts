import { expect, test } from 'vitest';
import { startMemberOn } from '../../../src/store/embed/start-member.js';

/** Returns the size with which a member would open LevelDB. The start ends before it has opened anything. */
async function memtableBytes(memoryBudget: number): Promise<number> {
  let bytes = 0;
  const start = startMemberOn(
    ({ level }) => {
      bytes = level?.writeBufferSize ?? 0;
      throw new Error('measured');
    },
    { config: { memoryBudget } },
  );
  await expect(start).rejects.toThrow('measured');
  return bytes;
}

test.each([128, 256, 4096])(
  'members with a budget of %i MiB have memtables of different sizes, so that they do not all compact at once',
  async (mebibytes) => {
    const sizes = await Promise.all(Array.from({ length: 50 }, () => memtableBytes(mebibytes * 2 ** 20)));
    expect(Math.max(...sizes)).toBeLessThanOrEqual(8 << 20);
    expect(Math.min(...sizes) / Math.max(...sizes)).toBeGreaterThan(0.7);
    expect(Math.min(...sizes) / Math.max(...sizes)).toBeLessThan(0.9);
  },
);

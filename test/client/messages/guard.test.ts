import { expect, test } from 'vitest';
import type { GuardOptions, TxnSpec } from '../../../src/client/index.js';
import { Compare, Txn } from '../../../src/client/index.js';
import { simulated } from '../concurrency/world.js';
import { codeOf } from '../one-member.js';

test(
  'the option guard can be passed on as one condition of a transaction (L7)',
  simulated(async ({ other }) => {
    const holds = async ({ guard }: { guard: NonNullable<GuardOptions['guard']> }) => {
      const built: TxnSpec = Txn.if(guard);
      const flat: readonly Compare[] = built.compare ?? [];
      return [(await other.txn({ compare: [guard] })).succeeded, (await other.txn({ compare: flat })).succeeded];
    };
    const [yes, no] = [Compare.missing('a'), Compare.exists('a')];
    expect(await holds({ guard: yes })).toEqual([true, true]);
    expect(await holds({ guard: [yes, no] })).toEqual([false, false]);
    expect(await codeOf(other.txn({ compare: [[]] }))).toBe('ERR_INVALID_ARGUMENT');
  }),
);

/** A mix is the data of a cluster and a list of what its clients do, as plain values that fast-check draws and shrinks. */
import fc from 'fast-check';

/**
 * A slow client takes 64 KiB every 20 ms. A frozen one takes nothing, and keeps its call open. A stalled one does not even read its
 * socket, which costs the member's kernel memory. Only a real limit shows that, so `anyMix` draws no such reader.
 */
export type Pace = 'fast' | 'slow' | 'frozen' | 'stalled';

export type Action = {
  /** Whether the next action waits for the end of this one. */
  readonly waits: boolean;
} & (
  | { readonly kind: 'puts'; readonly connections: number; readonly atOnce: number; readonly prevKv: boolean }
  | { readonly kind: 'one-value' }
  | { readonly kind: 'keep-values' }
  | { readonly kind: 'gets'; readonly calls: number; readonly pace: Pace }
  | { readonly kind: 'lists'; readonly calls: number; readonly pace: Pace; readonly how: ListHow }
  | { readonly kind: 'write-and-list'; readonly calls: number; readonly pace: Pace }
  | { readonly kind: 'delete'; readonly prevKv: boolean; readonly pace: Pace }
  | {
      readonly kind: 'watches';
      readonly calls: number;
      readonly pace: Pace;
      readonly prevKv: boolean;
      readonly fragment: boolean;
      readonly fromStart: boolean;
    }
  | { readonly kind: 'paused-watchers'; readonly connections: number }
  | { readonly kind: 'revoke' }
  | { readonly kind: 'compact' }
  | { readonly kind: 'snapshot'; readonly pace: Pace }
  | { readonly kind: 'restart' }
);

export type ListHow = 'all' | 'page' | 'keys-only' | 'by-revision' | 'by-value' | 'gzip';

export interface Mix {
  readonly members: number;
  readonly keyBytes: number;
  readonly valueBytes: number;
  /** Bytes of all keys and values, unless that would be too many keys for the budget. */
  readonly dataMiB: number;
  /** Whether the keys are on one lease, as many as it takes. */
  readonly isLeased: boolean;
  /** Round trip of the healthy client that lists beside the mix. Default 0. */
  readonly roundTripMs?: number;
  readonly actions: readonly Action[];
}

const pace = fc.constantFrom<Pace>('fast', 'slow', 'frozen');
const calls = fc.constantFrom(1, 4, 30, 300);
const how = fc.constantFrom<ListHow>('all', 'page', 'keys-only', 'by-revision', 'by-value', 'gzip');
const flag = fc.boolean();

function action(weight: number, kind: Action['kind'], fields: Record<string, fc.Arbitrary<unknown>> = {}) {
  const arbitrary = fc.record({ kind: fc.constant(kind), waits: flag, ...fields }, { noNullPrototype: true });
  return { weight, arbitrary: arbitrary as fc.Arbitrary<Action> };
}

const anyAction = fc.oneof(
  action(3, 'puts', { connections: fc.constantFrom(1, 10, 100), atOnce: fc.constantFrom(4, 100, 2000), prevKv: flag }),
  action(2, 'one-value'),
  action(1, 'keep-values'),
  action(1, 'gets', { calls, pace }),
  action(3, 'lists', { calls, pace, how }),
  action(1, 'write-and-list', { calls, pace }),
  action(2, 'delete', { prevKv: flag, pace }),
  action(5, 'watches', { calls, pace, prevKv: flag, fragment: flag, fromStart: flag }),
  action(1, 'paused-watchers', { connections: fc.constantFrom(10, 100) }),
  action(1, 'revoke'),
  action(1, 'compact'),
  action(1, 'snapshot', { pace }),
  action(1, 'restart'),
);

export const anyMix: fc.Arbitrary<Mix> = fc.noBias(
  fc.record({
    // Three members cost three times the CPU, so they are rare.
    members: fc.constantFrom(1, 1, 1, 1, 1, 1, 1, 3),
    keyBytes: fc.constantFrom(10, 10, 100, 500),
    valueBytes: fc.constantFrom(10, 1000, 3000, 20_000, 200_000, 1_400_000),
    dataMiB: fc.constantFrom(10, 60, 150),
    isLeased: flag,
    actions: fc.array(anyAction, { minLength: 1, maxLength: 8, size: 'max' }),
    roundTripMs: fc.constantFrom(0, 0, 20, 120),
  }),
);

import { describe, expect, it } from 'vitest';
import type { Holding, Kv, KvEvent, LockAnswers, LogRevision } from '../../../src/sim/history/index.js';
import { checkLocks } from '../../../src/sim/history/index.js';

/** Revisions from 2 on, one event or several each: `+key` puts, `-key` deletes. */
function logOf(...steps: string[]): LogRevision[] {
  const live = new Map<string, Kv>();
  return steps.map((step, i) => {
    const revision = i + 2;
    const events = step.split(' ').map((text): KvEvent => {
      const key = text.slice(1);
      if (text[0] === '-') {
        live.delete(key);
        return { type: 'delete', kv: { key, value: '', create: 0, mod: revision, version: 0, lease: '0' } };
      }
      const before = live.get(key);
      const kv = {
        key,
        value: '',
        create: before?.create ?? revision,
        mod: revision,
        version: (before?.version ?? 0) + 1,
        lease: key.slice(-1),
      };
      live.set(key, kv);
      return { type: 'put', kv };
    });
    return { revision, events };
  });
}

const hold = (lease: string, from: number, until = Number.POSITIVE_INFINITY, more: Partial<Holding> = {}): Holding => ({
  name: 'lock',
  key: `lock/${lease}`,
  guard: `guard/${lease}`,
  from,
  until,
  exact: true,
  create: 0,
  ...more,
});

function rules(log: LogRevision[], answers: Partial<LockAnswers>): string[] {
  return checkLocks(log, { holdings: [], leaders: [], denials: [], ...answers }).map(({ rule }) => rule);
}

/**       2           3           4          5          6          7 */
const TURNS = ['+guard/a', '+guard/b', '+lock/a', '+lock/b', '-lock/a', '-lock/b'];

describe('the check of mutual exclusion', () => {
  it('accepts holders one after the other', () => {
    expect(rules(logOf(...TURNS), { holdings: [hold('a', 4, 5), hold('b', 6, 6)] })).toEqual([]);
  });

  it('ignores a holder whose lease has ended', () => {
    const log = logOf('+guard/a', '+guard/b', '+lock/a', '+lock/b', '-guard/a -lock/a', '-lock/b');
    expect(rules(log, { holdings: [hold('a', 4), hold('b', 6, 6)] })).toEqual([]);
  });

  it('finds a holder that is second in the queue', () => {
    const found = rules(logOf(...TURNS), { holdings: [hold('a', 4, 5), hold('b', 5, 6)] });
    expect(found).toContain('mutual exclusion');
  });

  it('finds a holder while an older key exists, even if that one never got a response', () => {
    expect(rules(logOf(...TURNS), { holdings: [hold('b', 5, 6)] })).toEqual(['mutual exclusion']);
  });

  it('finds two holders with live leases, even if the key of the first is gone', () => {
    const found = rules(logOf(...TURNS), { holdings: [hold('a', 4, 6), hold('b', 6, 6)] });
    expect(found).toContain('mutual exclusion');
    expect(found).toContain('lock held');
  });

  it('accepts holders of different names', () => {
    const log = logOf('+guard/a', '+guard/b', '+lock/a', '+seat/b');
    expect(rules(log, { holdings: [hold('a', 4), hold('b', 5, 5, { name: 'seat', key: 'seat/b' })] })).toEqual([]);
  });
});

describe('the check of a held lock', () => {
  it('finds a response without the key', () => {
    const log = logOf('+guard/a', '+lock/a', '-guard/a -lock/a');
    expect(rules(log, { holdings: [hold('a', 4)] })).toEqual(['lock held']);
    expect(rules(log, { holdings: [hold('a', 4, 4, { exact: false })] })).toEqual([]);
  });

  it('finds a key that vanishes while its lease lives', () => {
    expect(rules(logOf('+guard/a', '+lock/a', '-lock/a'), { holdings: [hold('a', 3)] })).toEqual(['lock held']);
  });

  it('finds a wrong create revision in a response', () => {
    const log = logOf('+guard/a', '+lock/a');
    expect(rules(log, { holdings: [hold('a', 3, 3, { create: 3 })] })).toEqual([]);
    expect(rules(log, { holdings: [hold('a', 3, 3, { create: 2 })] })).toEqual(['lock held']);
  });

  it('finds a response with an unknown revision', () => {
    expect(rules(logOf('+guard/a', '+lock/a'), { holdings: [hold('a', 9)] })).toEqual(['known revision']);
  });

  it('finds a holder that is denied while its lease lives', () => {
    const log = logOf('+guard/a', '+lock/a', '-guard/a -lock/a');
    const holding = hold('a', 3);
    expect(rules(log, { holdings: [holding], denials: [{ holding, revision: 4 }] })).toEqual([]);
    expect(rules(log, { holdings: [holding], denials: [{ holding, revision: 3 }] })).toEqual(['lock held']);
  });
});

describe('the check of an observed leader', () => {
  const leader = (log: LogRevision[], at: number, revision: number) => ({
    name: 'lock',
    revision,
    kv: (log[at - 2] as LogRevision).events[0]?.kv as Kv,
  });

  it('accepts the oldest key', () => {
    const log = logOf(...TURNS);
    expect(rules(log, { leaders: [leader(log, 4, 4), leader(log, 4, 5), leader(log, 5, 6)] })).toEqual([]);
  });

  it('finds a newer key, and one that is gone', () => {
    const log = logOf(...TURNS);
    expect(rules(log, { leaders: [leader(log, 5, 5)] })).toEqual(['leader']);
    expect(rules(log, { leaders: [leader(log, 4, 6)] })).toEqual(['leader']);
    expect(rules(log, { leaders: [leader(log, 5, 9)] })).toEqual(['known revision']);
  });
});

import { describe, expect, it } from 'vitest';
import type { Share } from '../../../../src/store/mvcc/read/budget.js';
import { Budget } from '../../../../src/store/mvcc/read/budget.js';

/** A client may hold 400 of these bytes, a share counts for at most 1000, shares of 100 may pass, and loans may take 800. */
const BYTES = 1600;

/** Makes a budget of which callers without an address hold these shares. */
function holding(...sizes: number[]): [Budget, ...Share[]] {
  const budget = new Budget(BYTES);
  return [budget, ...sizes.map((bytes) => budget.ask('', bytes, false))];
}

const granted = (...shares: Share[]): boolean[] => shares.map(({ isGranted }) => isGranted);

/** Lets each of these clients wait for 600 bytes, of which there is room for one. @returns the clients in the order of their turns */
function turnsOf(clients: string[], before: (budget: Budget) => void = () => {}): string[] {
  const [budget, , first] = holding(1000, 600);
  const turns: string[] = [];
  const running = [first!];
  for (const [i, client] of clients.entries()) {
    const share = budget.ask(client, 600, false);
    share.onGranted = () => {
      turns.push(`${client}${i}`);
      running.push(share);
    };
  }
  before(budget);
  for (const share of running) budget.release(share);
  return turns;
}

describe('a share of the read budget', () => {
  it('is granted while it fits, and otherwise once another share is released', () => {
    const [budget, large, rest, late] = holding(1000, 600, 1);
    let calls = 0;
    late!.onGranted = () => calls++;
    expect(granted(large!, rest!, late!)).toEqual([true, true, false]);
    expect(budget.isShort).toBe(true);
    budget.release(rest!);
    expect([late!.isGranted, calls, budget.isShort]).toEqual([true, 1, false]);
  });

  it('counts in whole bytes, and for at most five eighths of the budget', () => {
    const [, huge, small] = holding(1e9, 10.2);
    expect([huge!.bytes, small!.bytes]).toEqual([1000, 11]);
    expect(granted(huge!, small!)).toEqual([true, true]);
  });

  it('gives no memory back and is never granted if it is released while it waits', () => {
    const [budget, , held, leaving, staying] = holding(1000, 600, 300, 300);
    budget.release(leaving!);
    expect(staying!.isGranted).toBe(false);
    budget.release(held!);
    expect(granted(leaving!, staying!)).toEqual([false, true]);
  });

  it('lets the shares behind it run when it stops waiting', () => {
    const [budget] = holding(1000);
    const [large, behind] = [budget.ask('a', 700, false), budget.ask('b', 200, false)];
    expect(behind.isGranted).toBe(false);
    budget.release(large);
    expect([behind.isGranted, budget.isShort]).toEqual([true, false]);
  });

  it.each([
    [100, true],
    [101, false],
  ])('of %i bytes passes a larger share that waits: %s', (bytes, passes) => {
    const [budget] = holding(1000);
    budget.ask('a', 700, false);
    expect(budget.ask('b', bytes, false).isGranted).toBe(passes);
  });

  it('lets a waiting share run when its estimate is lowered', () => {
    const [budget, first, , waiting] = holding(1000, 600, 300);
    budget.resize(first!, 701);
    expect([first!.bytes, waiting!.isGranted]).toEqual([701, false]);
    budget.resize(first!, 700);
    expect(waiting!.isGranted).toBe(true);
  });
});

describe('a client of the read budget', () => {
  it('holds at most a quarter in several shares, but any amount in one', () => {
    const [budget] = holding();
    const shares = [300, 100, 1].map((bytes) => budget.ask('a', bytes, false));
    expect(granted(...shares, budget.ask('b', 1000, false))).toEqual([true, true, false, true]);
  });

  it('does not make the budget short while it waits only for its own shares', () => {
    const [budget] = holding();
    budget.ask('a', 300, false);
    expect(budget.ask('a', 300, false).isGranted).toBe(false);
    expect(budget.isShort).toBe(false);
  });

  it('is still charged for its other shares after it has released one', () => {
    const [budget] = holding();
    budget.ask('a', 300, false);
    budget.release(budget.ask('a', 100, false));
    expect(budget.ask('a', 101, false).isGranted).toBe(false);
  });

  it('is charged for a share that was granted when its only other share was released', () => {
    const [budget] = holding();
    const [first, second] = [budget.ask('a', 300, false), budget.ask('a', 300, false)];
    budget.release(first);
    expect(granted(second, budget.ask('a', 300, false))).toEqual([true, false]);
  });

  it('is forgotten when it neither holds nor waits for a share', () => {
    const [budget] = holding();
    const first = budget.ask('a', 300, false);
    budget.release(first);
    expect(budget.ask('a', 300, false).account).not.toBe(first.account);
  });

  it('takes turns with other clients, and its own reads keep their order', () => {
    expect(turnsOf(['', '', '', 'b', 'c'])).toEqual(['0', 'b3', 'c4', '1', '2']);
  });

  it('gets the next turn if it came last and a reader has stalled', () => {
    expect(turnsOf(['a', 'b', 'c'], (budget) => budget.preferNewest())).toEqual(['c2', 'a0', 'b1']);
  });
});

describe('the share of a brief answer', () => {
  it('runs beyond the budget, but only one at a time', () => {
    const [budget] = holding(1000, 600);
    const [first, second] = [budget.ask('a', 200, true), budget.ask('b', 200, true)];
    expect(granted(first, second)).toEqual([true, false]);
    budget.release(first);
    expect(second.isGranted).toBe(true);
  });

  it('waits neither for the lists of its own client nor behind those of others', () => {
    const [budget] = holding();
    budget.ask('a', 1000, false);
    const lists = [budget.ask('a', 300, false), budget.ask('b', 700, false)];
    expect(granted(...lists, budget.ask('a', 300, true))).toEqual([false, false, true]);
  });

  it('counts against a quarter for each client', () => {
    const [budget] = holding();
    expect(granted(...['a', 'a', 'b'].map((client) => budget.ask(client, 300, true)))).toEqual([true, false, true]);
  });

  it('has no privilege if its caller has no address', () => {
    const [budget] = holding(1000, 600);
    expect(budget.ask('', 200, true).isGranted).toBe(false);
  });
});

describe('a share that wants to grow', () => {
  it('may take the rest of the budget, and no more', () => {
    const [budget] = holding(1000);
    const share = budget.ask('a', 100, false);
    expect([budget.maybeGrow(share, 601), share.bytes]).toEqual([false, 100]);
    expect([budget.maybeGrow(share, 600), share.bytes]).toEqual([true, 600]);
    expect(budget.ask('b', 1, false).isGranted).toBe(false);
  });

  it('keeps its size if that is enough, even beyond the budget', () => {
    const [budget] = holding(1000, 600);
    const share = budget.ask('a', 200, true);
    expect([budget.maybeGrow(share, 200), budget.maybeGrow(share, 50), share.bytes]).toEqual([true, true, 200]);
  });

  it('stays within the quarter of a client that holds another share', () => {
    const [budget] = holding();
    budget.ask('a', 100, false);
    const share = budget.ask('a', 100, false);
    expect([budget.maybeGrow(share, 301), budget.maybeGrow(share, 300)]).toEqual([false, true]);
  });

  it('stays small while another client waits, unless it has waited too', () => {
    const [budget] = holding(1000);
    const share = budget.ask('a', 50, false);
    budget.ask('b', 700, false);
    expect([budget.maybeGrow(share, 100), budget.maybeGrow(share, 101)]).toEqual([true, false]);
    share.onGranted = () => {};
    expect(budget.maybeGrow(share, 500)).toBe(true);
  });
});

describe('a loan from the read budget', () => {
  const borrow = (budget: Budget, bytes: number) => budget.borrow(bytes, () => 'memory');

  it.each([
    ['half of the budget', 0, 800],
    ['the memory that no share needs', 1000, 600],
  ])('and the other loans take at most %s', (_, held, room) => {
    const [budget] = holding(held);
    const loans = [room - 100, 101, 100].map((bytes) => borrow(budget, bytes));
    expect(loans).toEqual([
      { bytes: room - 100, value: 'memory' },
      { bytes: 101, value: null },
      { bytes: 100, value: 'memory' },
    ]);
  });

  it('is taken back when a share needs the room, and the other loans stay', () => {
    const [budget] = holding();
    const loans = [borrow(budget, 400), borrow(budget, 400)];
    budget.ask('a', 800, false);
    expect(loans.map(({ value }) => value)).toEqual(['memory', 'memory']);
    expect(budget.ask('b', 1, false).isGranted).toBe(true);
    expect(loans.map(({ value }) => value)).toEqual([null, 'memory']);
  });

  it('makes room only once, however often it is repaid', () => {
    const [budget] = holding();
    const [loan, refused] = [borrow(budget, 800), borrow(budget, 800)];
    for (const repaid of [loan, loan, refused, null]) budget.repay(repaid);
    expect([loan.value, borrow(budget, 800).value, borrow(budget, 1).value]).toEqual([null, 'memory', null]);
  });
});

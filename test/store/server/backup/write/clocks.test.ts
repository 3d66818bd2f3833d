import { describe, expect, test } from 'vitest';
import { Clocks } from '../../../../../src/store/server/backup/write/clocks.js';
import { Machine, START, WALL } from '../machine.js';

function setUp() {
  const machine = new Machine();
  const { clock } = machine.env;
  const clocks = new Clocks(clock);
  /** Reads a clock that is wrong by `low` to `high` ms. */
  const read = (who: bigint | 'destination', low: number, high = low) =>
    clocks.read(who, [WALL + machine.elapsed + low, WALL + machine.elapsed + high], clock.now());
  const moment = (waitMs = 100) => {
    const [appliedAt, wall] = [clock.now(), clock.wall()];
    return { index: 1, revision: 2, link: 3, notBefore: appliedAt - waitMs, appliedAt, wall };
  };
  /** Returns the bounds of an entry that was committed in the last 100 ms, relative to the right time. */
  const bounds = () => {
    const { earliest, time } = clocks.bounds(moment());
    return [earliest - WALL - machine.elapsed, time - WALL - machine.elapsed];
  };
  return { machine, clocks, read, moment, bounds };
}

describe('the clock of the destination', () => {
  test('is unknown until it is read, even if those of peers are known', () => {
    const { clocks, read } = setUp();
    read(2n, 0);
    expect([clocks.knowsDestination, clocks.destination]).toEqual([false, null]);
  });

  test('has bounds that include the duration of the reading, and that move with the time', () => {
    const { machine, clocks } = setUp();
    machine.pass(300);
    clocks.read('destination', [5000, 6000], START);
    machine.pass(10);
    expect([clocks.knowsDestination, clocks.destination]).toEqual([true, [5010, 6310]]);
  });

  test.each([
    ['keeps its reading after a slow one that agrees', -1000, 1001, [0, 1000]],
    ['keeps its reading after a slow one with the same lower bound', 0, 3000, [0, 1000]],
    ['keeps its reading after a slow one with the same upper bound', -3000, 1000, [0, 1000]],
    ['takes a reading that is precise to two seconds', -500, 1500, [-500, 1500]],
    ['takes a slow reading that begins later', 1, 5000, [1, 5000]],
    ['takes a slow reading that ends earlier', -5000, 999, [-5000, 999]],
  ])('%s', (_, low, high, expected) => {
    const { clocks, read } = setUp();
    read('destination', 0, 1000);
    read('destination', low, high);
    expect(clocks.destination!.map((time) => time - WALL)).toEqual(expected);
  });

  test('takes a slow reading if it is the first', () => {
    const { clocks, read } = setUp();
    read('destination', 0, 9000);
    expect(clocks.destination).toEqual([WALL, WALL + 9000]);
  });
});

describe('the skew', () => {
  test.each([
    [[], 0],
    [[2000], 0],
    [[2001], 2001],
    [[-2001], 2001],
    [[9000, -5000], 5000],
    [[9000, 0], 0],
  ])('from clocks that differ by %j ms is %d ms', (errors, skewMs) => {
    const { clocks, read } = setUp();
    for (const [i, ms] of errors.entries()) read(BigInt(i + 2), ms);
    expect(clocks.skewMs).toBe(skewMs);
  });

  test('leaves out the clocks of removed members, and keeps all others', () => {
    const { clocks, read } = setUp();
    read(2n, 0);
    read(3n, 5000);
    read('destination', 9000);
    clocks.keep([3n]);
    expect(clocks.skewMs).toBe(5000);
    clocks.keep([]);
    expect(clocks.skewMs).toBe(9000);
  });
});

describe('the bounds of an entry', () => {
  test.each([
    ["come from the member's clock if another one is within two seconds of it", [2000, 9000], [-100, 0]],
    ['cover both clocks if the only other one is ahead', [2001], [-100, 2001]],
    ['cover both clocks if the only other one is behind', [-5000], [-5100, 0]],
    ['come from two clocks that are ahead', [5000, 6000], [4900, 6000]],
    ['come from two clocks that are behind', [-6000, -5000], [-6100, -5000]],
  ])('%s', (_, errors, expected) => {
    const { read, bounds } = setUp();
    for (const [i, ms] of errors.entries()) read(BigInt(i + 2), ms);
    expect(bounds()).toEqual(expected);
  });

  test.each([
    [2000, [8900, 9000]],
    [2001, [1901, 9000]],
    [-2001, [-2101, 9000]],
  ])(
    "include the member's clock only if it has jumped by over two seconds since the readings: %d ms",
    (ms, expected) => {
      const { machine, read, bounds } = setUp();
      read(2n, 9000);
      read(3n, 9000);
      machine.wallErrorMs = ms;
      expect(bounds()).toEqual(expected);
    },
  );

  test('begin at 0 if no lower bound is known', () => {
    const { clocks, read, moment } = setUp();
    read(2n, 0);
    expect(clocks.mark(moment(Infinity))).toEqual({ index: 1, revision: 2, link: 3, earliest: 0, time: WALL });
  });
});

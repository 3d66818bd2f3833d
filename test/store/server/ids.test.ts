import { describe, expect, test } from 'vitest';
import { clusterIdOf, memberIdOf, RequestIds } from '../../../src/store/server/ids.js';

describe('member and cluster ids', () => {
  test('equal those of etcd', () => {
    const id = memberIdOf(['http://localhost:2380'], 'etcd-cluster');
    expect(id.toString(16)).toBe('8e9e05c52164694d');
    expect(clusterIdOf([id]).toString(16)).toBe('cdf818194e3a8c32');
  });

  test('do not depend on the order of URLs and members', () => {
    expect(memberIdOf(['b', 'a'], 't')).toBe(memberIdOf(['a', 'b'], 't'));
    expect(clusterIdOf([2n, 1n, 3n])).toBe(clusterIdOf([3n, 2n, 1n]));
  });

  test('of members added later hash the time instead of the token', () => {
    expect(memberIdOf(['a'], '', 17)).toBe(memberIdOf(['a'], '17'));
  });
});

describe('proposal ids', () => {
  test('ascend, and contain the member and the start time', () => {
    const ids = new RequestIds(0xabcd_1234n, 1_700_000_000_000);
    const [first, second] = [ids.next(), ids.next()];
    expect(second).toBe(first + 1);
    expect(ids.full(first) >> 48n).toBe(0x1234n);
    expect(Number.isSafeInteger(first)).toBe(true);
  });

  test('do not repeat after a restart a millisecond later', () => {
    const early = new RequestIds(1n, 1000);
    const late = new RequestIds(1n, 1001);
    for (let i = 0; i < 255; i++) early.next();
    expect(early.next()).toBeLessThan(late.next());
  });
});

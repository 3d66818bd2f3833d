import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { RESERVED_PREFIX } from '../../../../src/base/store/quota-rules.js';
import type { PrefixQuotas } from '../../../../src/store/server/prefix-quotas/prefix-quotas.js';
import { RuleTree } from '../../../../src/store/server/prefix-quotas/rule-tree.js';
import { check } from '../../../support/vitest/fc.js';
import { compare, opDel, opPut, opTxn } from '../../mvcc/support/requests.js';
import { NO_DEADLINE } from '../requests/members-support.js';
import { REJECTED, rule, WithQuotas } from './support.js';

const text = (bytes: number): string => 'x'.repeat(bytes);
const many = <T>(count: number, make: (i: number) => T): T[] => Array.from({ length: count }, (_, i) => make(i));
const alone = () => new WithQuotas({ size: 1 });

describe('the rules of a key', () => {
  const segments = (...names: string[]) => fc.array(fc.constantFrom(...names), { maxLength: 3 });
  const path = (...names: string[]) =>
    fc.tuple(segments(...names), fc.constantFrom('', 'a', 'ab')).map(([first, last]) => [...first, last].join('/'));

  test('are one for each of its prefixes: the one with a name where the others have their first star', () => {
    const patterns = fc.uniqueArray(path('', 'a', 'ab', '*'), { maxLength: 30, size: 'max' });
    const property = fc.property(patterns, path('', 'a', 'ab', '*'), (all, key) => {
      const expected = new Map<string, string>();
      const namesFirst = (pattern: string) => pattern.replaceAll('*', '~');
      for (const pattern of all.toSorted((a, b) => (namesFirst(a) > namesFirst(b) ? -1 : 1))) {
        const prefix = new RegExp(`^${pattern.replaceAll('*', '[^/]*')}`).exec(key)?.[0];
        if (prefix !== undefined) expected.set(prefix, pattern);
      }
      const found = new RuleTree(all.map((pattern) => rule(pattern))).matches(key);
      expect(found.map((match) => [match.prefix, `${match.rule.pattern}`]).sort()).toEqual([...expected].sort());
    });
    check(property, { runs: 500 });
  });

  test('give one tenant a larger quota than the others, within a total', () => {
    const cluster = alone().setRules(
      rule('/t/*/', { keys: 2 }),
      rule('/t/big/', { keys: 9 }),
      rule('/t/', { keys: 7 }),
    );
    const fill = (tenant: string) => cluster.writeAll(many(10, (i) => opPut(`/t/${tenant}/${i}`)));
    expect([fill('a'), fill('big'), fill('b'), cluster.write(opPut('/other'))]).toEqual([2, 5, 0, 'ok']);
  });

  test("leave out Keel's own keys", () => {
    const cluster = alone().setRules(rule('_', { keys: 0 }), rule('*/', { keys: 0 }));
    expect([cluster.write(opPut(`${RESERVED_PREFIX}a`)), cluster.write(opPut('_a'))]).toEqual(['ok', REJECTED]);
    expect(cluster.lead.member!.quotas.uses()).toMatchObject([{ keys: 0, bytes: 0, rejected: 1 }]);
  });
});

describe('a quota of bytes or keys', () => {
  test('rejects a write before the proposal, and raises no alarm', () => {
    const cluster = new WithQuotas().setRules(rule('a/', { bytes: 1000 }));
    expect(cluster.write(opPut('a/1', text(600)))).toBe('ok');
    const before = cluster.lead.member!.status().raftIndex;
    for (const node of cluster.nodes) expect(cluster.write(opPut('a/2', text(600)), node)).toBe(REJECTED);
    expect(cluster.lead.member!.status()).toMatchObject({ raftIndex: before, errors: [] });
    expect(cluster.use('a/')).toMatchObject({ keys: 1, rejected: 1 });
  });

  test('passes deletes, and updates that do not grow a value, even far above the quota', () => {
    const cluster = alone();
    const sizes = [0, 1, 127, 128, 129, 16_383, 16_384];
    for (const id of [2n ** 62n, -5n])
      cluster.call(cluster.lead, (member, done) => member.leaseGrant({ id, ttl: 600 }, NO_DEADLINE, done));
    cluster.writeAll(sizes.map((size) => opPut(`a/${size}`, text(size))));
    cluster.setRules(rule('a/', { bytes: 0, keys: 0 }));
    // The revision and the leases change the size of the rows meanwhile.
    for (const lease of [0n, 2n ** 62n, -5n, 0n, ...many(12, () => 0n)]) {
      for (const size of sizes) {
        expect(cluster.write(opPut(`a/${size}`, text(size), { lease }))).toBe('ok');
        expect(cluster.write(opPut(`a/${size}`, text(size + 1), { lease }))).toBe(REJECTED);
        expect(cluster.write(opPut(`a/${size}`, '', { lease, ignoreValue: true }))).toBe('ok');
      }
    }
    expect(cluster.write(opPut('a/128', 'less'))).toBe('ok');
    expect(cluster.write(opTxn({ success: [opDel('a/1'), opDel('a/2', 'a0')] }))).toBe('ok');
  });

  test('lets updates grow a prefix to a quarter above it, and creates only to the quota', () => {
    const cluster = alone().setRules(rule('a/', { bytes: 10_000 }));
    expect(cluster.write(opPut('a/1', text(9900)))).toBe('ok');
    const outcomes = [opPut('a/2', text(100)), opPut('a/1', text(12_400)), opPut('a/1', text(12_500))];
    expect(outcomes.map((op) => cluster.write(op))).toEqual([REJECTED, 'ok', REJECTED]);
  });

  test('counts the larger branch of a transaction, at any depth', () => {
    const cluster = alone().setRules(rule('a/', { keys: 2 }));
    const either = (success: string[], failure: string[]) =>
      opTxn({
        compare: [compare({ key: 'k' })],
        success: success.map((key) => opPut(key)),
        failure: failure.map((key) => opPut(key)),
      });
    expect(cluster.write(opTxn({ success: [opPut('b'), opPut('a/0'), either([], ['a/1', 'a/2'])] }))).toBe(REJECTED);
    expect(cluster.lead.member!.revision).toBe(1);
    expect(cluster.write(opTxn({ success: [either(['a/1', 'a/2'], ['a/3', 'a/4'])] }))).toBe('ok');
  });

  test('lets a full prefix move a key, but not multiply it', () => {
    const cluster = alone().setRules(rule('a/', { keys: 8 }));
    cluster.writeAll(many(8, (i) => opPut(`a/${i}`)));
    const move = (from: string, to: string) => opTxn({ success: [opDel(from), opPut(to)] });
    expect(cluster.write(move('a/0', 'a/moved'))).toBe('ok');
    for (let from = 1; from < 8; from++) cluster.writeAll(many(50, (i) => move(`a/${from}`, `a/${from}.${i}`)));
    expect(cluster.use('a/').keys).toBeLessThanOrEqual(10);
  });

  test('is not exceeded by a burst at one member, and at most threefold by bursts at three', () => {
    const cluster = new WithQuotas().setRules(rule('*/', { keys: 20 }));
    expect(
      cluster.writeAll(
        many(300, (i) => opPut(`one/${i}`)),
        [cluster.follower],
      ),
    ).toBe(20);
    expect(
      cluster.writeAll(
        many(300, (i) => opPut(`three/${i}`)),
        cluster.nodes,
      ),
    ).toBeLessThanOrEqual(60);
    for (const node of cluster.nodes) expect(cluster.write(opPut('three/more'), node)).toBe(REJECTED);
  });

  test('does not reject concurrent puts of its last key', () => {
    const cluster = new WithQuotas().setRules(rule('a/', { keys: 1 }));
    expect(cluster.writeAll(many(20, () => opPut('a/1')))).toBe(20);
  });

  test('is judged on the current state by a member that is behind', () => {
    const cluster = new WithQuotas().setRules(rule('a/', { keys: 1 }));
    const { lead, follower } = cluster;
    cluster.write(opPut('a/1'), follower);
    cluster.net.clog(lead.name, follower.name, 200_000);
    cluster.write(opDel('a/1'));
    expect(cluster.use('a/', follower).keys).toBe(1);
    expect(cluster.write(opPut('a/2'), follower)).toBe('ok');
  });
});

describe('a quota of bytes per second', () => {
  const RATE = 10_000;

  test.each([
    ['tiny keys', 0, 1],
    ['tiny keys', 0, 3],
    ['values of five seconds', 5 * RATE, 1],
    ['values of five seconds', 5 * RATE, 3],
  ])('holds for %s of %i bytes, at %i members together', (_, bytes, members) => {
    const cluster = new WithQuotas().setRules(rule('a/', { bytesPerSecond: RATE }));
    const SECONDS = 30;
    for (let i = 0; i < SECONDS * 10; i++) {
      for (const node of cluster.nodes.slice(0, members))
        for (let k = 0; k < (bytes === 0 ? 25 : 1); k++)
          cluster.send(opPut(`a/${i}${node.name}${k}`, text(bytes)), node);
      cluster.run(100);
    }
    const written = cluster.use('a/').bytes;
    expect(written).toBeGreaterThan(0.9 * SECONDS * RATE);
    expect(written).toBeLessThan(SECONDS * RATE + members * (RATE + bytes + 100));
  });

  test('gives creates and updates an allowance each, counts a kept value, and passes deletes', () => {
    const cluster = alone().setRules(rule('a/', { bytesPerSecond: 100 }));
    const kept = opPut('a/1', '', { ignoreValue: true });
    const ops = [opPut('a/1', text(1000)), opPut('a/2'), kept, kept, opTxn({ success: [opDel('a/1')] })];
    expect(ops.map((op) => cluster.write(op))).toEqual(['ok', REJECTED, 'ok', REJECTED, 'ok']);
    // New rules do not forgive a debt.
    cluster.setRules(rule('a/', { bytesPerSecond: 100 }), rule('b/')).run(8000);
    expect(cluster.write(opPut('a/2'))).toBe(REJECTED);
    cluster.run(2000);
    expect(cluster.write(opPut('a/2'))).toBe('ok');
  });

  test('blames a tenant for only a few seconds of the writes with which a member catches up', () => {
    const cluster = new WithQuotas().setRules(rule('a/', { bytesPerSecond: RATE }));
    const { follower } = cluster;
    cluster.write(opPut('a/first'), follower);
    follower.pause();
    for (let i = 0; i < 300; i++) {
      expect(cluster.write(opPut(`a/${i}`, text(1500)))).toBe('ok');
      cluster.run(200);
    }
    follower.resume();
    cluster.run(8000);
    expect(cluster.write(opPut('a/last'), follower)).toBe('ok');
  });
});

describe('a tenant that invents prefixes', () => {
  test('takes a bounded memory, and a prefix whose account was dropped keeps its quota', () => {
    const cluster = alone().setRules(rule('t/*/', { keys: 1 }));
    cluster.write(opPut('t/first/1'));
    const long = text(100_000);
    for (let i = 0; i < 300; i++) cluster.write(opTxn({ success: [opDel(`t/${i}${long}/1`), opPut('other')] }));
    const { accounts } = cluster.lead.member!.quotas as PrefixQuotas;
    expect([...accounts.all()].length).toBeLessThan(170);
    expect(accounts.find('t/first/')).toBeUndefined();
    expect(cluster.write(opPut('t/first/2'))).toBe(REJECTED);
  });

  test('is counted over several turns', () => {
    const cluster = alone().setRules(rule('t/*/x/*/', { keys: 4 }));
    for (let i = 0; i < 30; i++) cluster.write(opTxn({ success: many(100, (j) => opPut(`t/${i}/x/${j}/1`)) }));
    cluster.writeAll([opPut('t/7/x/7/2'), opPut('t/7/y/7/2'), opPut('t/7/x/flat'), opPut('t/flat')]);
    const { quotas } = cluster.lead.member!;
    const found: unknown[] = [];
    cluster.lead.enter(() => quotas.fullest(1, (uses, count) => found.push(`${uses.map((use) => use.prefix)}`, count)));
    cluster.lead.enter(() => quotas.figures());
    expect(found).toEqual([]);
    cluster.run(100);
    expect(found).toEqual(['t/7/x/7/', 3000]);
    expect(quotas.figures()).toMatchObject([{ keys: 2 }]);
  });
});

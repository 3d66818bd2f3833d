import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { clusterVersionOf, KEEL_VERSION } from '../../../../src/base/release/versions.js';
import { memoryLogger } from '../../../../src/base/util/interfaces/log.js';
import { ConfChange } from '../../../../src/base/wire/index.js';
import type { MemberConfig } from '../../../../src/store/server/config.js';
import { memberDefaults, validate } from '../../../../src/store/server/config.js';
import { findSameUrls } from '../../../../src/store/server/requests/peer-urls.js';
import { asListed, bootstrapNew } from '../../../../src/store/server/start/bootstrap.js';
import { confStateJson, parseConfState } from '../../../../src/store/server/state/conf-changes.js';
import { MemberRecord, parseMember } from '../../../../src/store/server/state/member-record.js';
import { VirtualTime } from '../../../support/time/virtual-time.js';

const config = (more: Partial<MemberConfig> = {}): MemberConfig => ({ ...memberDefaults('a'), ...more });
const three = ['a', 'b', 'c'].map((name, i) => ({ name, peerUrls: [`http://h:${i + 1}`] }));

describe('the first log of a new cluster', () => {
  test('has one committed configuration change for each member, by id, the same on every member', () => {
    const logs = three.map(({ name, peerUrls }) =>
      bootstrapNew(config({ name, initialCluster: three, advertisePeerUrls: peerUrls })),
    );
    const [first] = logs;
    expect(first?.hardState).toEqual({ term: 1, vote: 0n, commit: 3 });
    expect(new Set(logs.map((log) => log.clusterId)).size).toBe(1);
    expect(new Set(logs.map((log) => log.memberId)).size).toBe(3);
    for (const log of logs) {
      expect(log.entries.map((e) => [e.index, e.term, e.data.toString('hex')])).toEqual(
        first?.entries.map((e) => [e.index, e.term, e.data.toString('hex')]),
      );
    }
    const ids = first?.entries.map((e) => ConfChange.decode(e.data).nodeId) ?? [];
    expect([...ids].sort((x, y) => (x < y ? -1 : 1))).toEqual(ids);
    const { member } = parseMember(ConfChange.decode(first!.entries[0]!.data).context.toString());
    expect(three.map((m) => m.name)).toContain(member.name);
  });

  test.each([
    [{ name: 'z', initialCluster: three }, `couldn't find local name "z" in the initial cluster configuration`],
    [{ initialCluster: three, advertisePeerUrls: ['http://h:9'] }, '--initial-cluster must include a=http://h:9'],
    [
      { initialCluster: [{ name: 'a', peerUrls: ['http://h:1', 'http://h:2'] }], advertisePeerUrls: ['http://h:1'] },
      '--initial-cluster has a=http://h:2 but missing from --initial-advertise-peer-urls=http://h:1',
    ],
    [
      { initialCluster: [...three, { name: 'd', peerUrls: ['http://h:1'] }], advertisePeerUrls: ['http://h:1'] },
      'initial cluster has duplicate URL "http://h:1"',
    ],
  ])('%j is refused', (more, text) => {
    expect(() => bootstrapNew(config(more))).toThrow(text);
  });
});

describe('advertised peer URLs', () => {
  const names: Record<string, string[]> = {
    'node-1': ['10.0.0.1'],
    both: ['::1', '127.0.0.1'],
    localhost: ['127.0.0.1'],
  };
  const net = {
    lookup: (host: string, cb: (found: string[]) => void) => cb(names[host] ?? (/^[\d.:]+$/.test(host) ? [host] : [])),
  };

  test.each([
    [['http://node-1:2380'], ['http://10.0.0.1:2380'], true],
    [['http://10.0.0.1:2380'], ['http://node-1:2380'], true],
    [['http://both:1'], ['http://localhost:1'], true],
    [['http://[::1]:1'], ['http://both:1'], true],
    [['http://node-1:2380', 'http://localhost:1'], ['http://127.0.0.1:1', 'http://10.0.0.1:2380'], true],
    [['http://[FD00:0:0::01]:1'], ['http://[fd00::1]:1'], true],
    [['http://[0::0001]:1'], ['http://both:1'], true],
    [['http://unknown:1'], ['http://unknown:1'], true],
    [['http://unknown:1'], ['http://gone:1'], false],
    [['http://node-1:2380'], ['http://10.0.0.1:2381'], false],
    [['http://node-1:2380'], ['https://10.0.0.1:2380'], false],
    [['http://node-1:1', 'http://10.0.0.1:1'], ['http://node-1:1', 'http://localhost:1'], false],
  ])('%j have the same addresses as %j: %s', (advertisePeerUrls, peerUrls, isSame) => {
    const found: readonly string[][] = [];
    const given = config({ initialCluster: [{ name: 'a', peerUrls }], advertisePeerUrls });
    asListed(net, given, (known) => (found as string[][]).push([...known.advertisePeerUrls]));
    expect(found).toEqual([isSame ? peerUrls : advertisePeerUrls]);
  });
});

describe('the configuration of a member', () => {
  test.each([
    [{ heartbeatMs: 0 }, '--heartbeat-interval must be >0 (set to 0ms)'],
    [{ electionMs: 0 }, '--election-timeout must be >0 (set to 0ms)'],
    [
      { heartbeatMs: 100, electionMs: 400 },
      '--election-timeout[400ms] should be at least as 5 times as --heartbeat-interval[100ms]',
    ],
    [{ electionMs: 60_000 }, '--election-timeout[60000ms] is too long, and should be set less than 50000ms'],
    [{ snapshotCount: 0 }, '--snapshot-count must be >0 (set to 0)'],
  ])('%j is refused', (more, text) => {
    expect(() => validate(config(more))).toThrow(text);
  });
});

describe("a member in etcd's JSON", () => {
  test('has 64-bit ids as numbers, and omits empty fields', () => {
    const id = 0xfedc_ba98_7654_3210n;
    expect(new MemberRecord(id, ['http://h:1']).json()).toBe(`{"id":${id},"peerURLs":["http://h:1"]}`);
    const full = new MemberRecord(id, ['http://h:1'], true, 'n', ['http://h:2']);
    expect(full.json(false)).toBe(
      `{"id":${id},"peerURLs":["http://h:1"],"isLearner":true,"name":"n","clientURLs":["http://h:2"],"isPromote":false}`,
    );
    expect(parseMember(full.json(true))).toEqual({ member: full, isPromote: true });
  });

  test('a ConfState in JSON has 64-bit ids as numbers', () => {
    const state = { voters: [1n, 0xffff_ffff_ffff_ffffn], learners: [3n] };
    expect(parseConfState(Buffer.from(confStateJson(state)))).toEqual(state);
    expect(parseConfState(undefined)).toEqual({ voters: [], learners: [] });
  });
});

test('the cluster version is the lowest version of its members, up to the configured maximum', () => {
  expect(clusterVersionOf(['3.6.14', '3.6.0'], null)).toBe('3.6.0');
  expect(clusterVersionOf(['3.6.14', '3.5.30'], null)).toBe('3.5.0');
  expect(clusterVersionOf(['3.6.14'], '3.5')).toBe('3.5.0');
});

test('members report the version in package.json', () => {
  const { version } = JSON.parse(readFileSync(new URL('../../../../package.json', import.meta.url), 'utf8')) as {
    version: string;
  };
  expect(KEEL_VERSION).toBe(version);
});

describe('a member whose own name has no address yet', () => {
  function compare(knownAtMs: number, answers = true) {
    const time = new VirtualTime();
    const { timers } = time.env();
    const lookup = (host: string, cb: (found: string[]) => void): void => {
      if (answers) timers.defer(() => cb(host === '10.0.0.1' || time.now >= knownAtMs ? ['10.0.0.1'] : []));
    };
    const initialCluster = [{ name: 'a', peerUrls: ['http://10.0.0.1:1'] }];
    const results: unknown[] = [];
    asListed(
      { lookup },
      config({ initialCluster, advertisePeerUrls: ['http://m.test:1'] }),
      (known, unresolved) => results.push([time.now, unresolved?.message ?? known.advertisePeerUrls]),
      { timers, log: memoryLogger([]) },
    );
    time.advance(60_000);
    expect(time.waiting).toBe(0);
    return results;
  }

  test('waits until the name appears', () => {
    expect(compare(7500)).toEqual([[8000, ['http://10.0.0.1:1']]]);
  });

  test.each([true, false])('gives up after 30 s and names both URLs (the resolver answers: %s)', (answers) => {
    const text =
      'failed to resolve http://m.test:1 to match --initial-cluster=a=http://10.0.0.1:1 (no address for m.test';
    expect(compare(40_000, answers)).toEqual([[30_000, expect.stringContaining(text)]]);
  });
});

test("a joining member finds its URLs although another member's name gets no response", () => {
  const lookup = (host: string, cb: (found: string[]) => void): void => void (host === 'dead' || cb(['10.0.0.4']));
  const found: number[] = [];
  findSameUrls({ lookup }, ['http://m4:1'], [['http://dead:1'], ['http://10.0.0.4:1']], (index) => found.push(index));
  expect(found).toEqual([1]);
});

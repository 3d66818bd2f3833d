import { describe, expect, test } from 'vitest';
import { ConfChange } from '../../../../src/base/wire/index.js';
import { asListed, bootstrapNew } from '../../../../src/store/server/start/bootstrap.js';
import type { Flags } from '../../../../src/store/server/start/facts.js';
import { MemberRecord } from '../../../../src/store/server/state/member-record.js';
import { clusterOf, flagsOf, idOf, OWN, urlsOf } from './members.js';

function membersOf(flags: Partial<Flags>): unknown[] {
  return bootstrapNew(flagsOf(flags)).entries.map(({ index, term, data }) => {
    const { nodeId, context } = ConfChange.decode(data);
    return [index, term, nodeId, MemberRecord.parse(context.toString())];
  });
}

const voters = (nameOf: (name: string) => string) =>
  [...'abc'].map((name, i) => [i + 1, 1, idOf(name), new MemberRecord(idOf(name), urlsOf(name), false, nameOf(name))]);

describe('the first log', () => {
  test.each(['abc', 'cba', 'bca'])('adds the voters by ascending ID when the flag lists them as %s', (names) => {
    expect(membersOf({ initialCluster: clusterOf(names) })).toEqual(voters((name) => name));
  });

  test('has no names if the member knows only its own', () => {
    const initialCluster = clusterOf('abc').map((one) => ({ ...one, name: one.name === 'a' ? 'a' : '' }));
    expect(membersOf({ initialCluster })).toEqual(voters(() => ''));
  });

  test.each([
    [1, 0n],
    [2, OWN.nodeId],
  ])('leaves the vote open only in the first term (term %i)', (term, vote) => {
    expect(bootstrapNew(flagsOf(), term)).toMatchObject({
      memberId: OWN.nodeId,
      clusterId: OWN.clusterId,
      hardState: { term, vote, commit: 3 },
    });
  });

  const two = ['http://a:2', 'http://a:1'];
  const noUrls = { name: 'x', peerUrls: [] };

  test.each<[Partial<Flags>, string]>([
    [{ name: 'z' }, 'local name "z" in the initial cluster configuration; --name must be one of a, b, c'],
    [{ initialCluster: [...clusterOf('a'), noUrls, noUrls] }, 'initial cluster contains duplicate members'],
    [{ initialCluster: [...clusterOf('a'), { name: 'b', peerUrls: ['http://A:2380'] }] }, 'duplicate URL "http://A:'],
    [
      { advertisePeerUrls: two },
      'must include a=http://a:1 given --initial-advertise-peer-urls=http://a:1,http://a:2; it has http://a:2380',
    ],
    [
      { initialCluster: [{ name: 'a', peerUrls: two }], advertisePeerUrls: ['http://a:1'] },
      'has a=http://a:2 but missing from --initial-advertise-peer-urls=http://a:1',
    ],
  ])('is not made from flags that contradict each other (%#)', (flags, text) => {
    expect(() => bootstrapNew(flagsOf(flags))).toThrow(text);
  });
});

describe('an advertised peer URL that --initial-cluster spells differently', () => {
  const failure =
    'failed to resolve http://x:2380 to match --initial-cluster=b=http://b:2380 (no address for x, b); correct the name';

  test.each<[string, string, (host: string) => string[], string, unknown]>([
    ['is replaced if the addresses are equal', 'b', () => ['10.0.0.1'], 'b', undefined],
    ['is kept if the addresses differ', 'b', (host) => [host === 'x' ? '10.0.0.1' : '10.0.0.2'], 'x', undefined],
    ['is kept if the member is not listed', 'z', () => ['10.0.0.1'], 'x', undefined],
    ['is refused if the names have no address', 'b', () => [], 'x', expect.stringContaining(failure)],
  ])('%s', (_, name, addressesOf, host, error) => {
    const results: unknown[] = [];
    const flags = flagsOf({ name, advertisePeerUrls: urlsOf('x') });
    asListed({ lookup: (wanted, cb) => cb(addressesOf(wanted)) }, flags, (known, err) =>
      results.push(known, err?.message),
    );
    expect(results).toEqual([{ ...flags, advertisePeerUrls: urlsOf(host) }, error]);
  });
});

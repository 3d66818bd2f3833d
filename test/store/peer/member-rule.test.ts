import { expect, test } from 'vitest';
import type { MembersResponse, OwnView } from '../../../src/store/peer/index.js';
import { recordCounts } from '../../../src/store/peer/index.js';

const url = (host: string): string => `http://${host}:2380`;

/** Member 1 runs at host a, and knows its peers 2 and 3 at b and c. */
const OWN: OwnView = {
  clusterId: 'c1',
  memberId: '1',
  knownIds: ['1', '2', '3'],
  peerUrls: [url('a')],
  appliedIndex: 10,
  listed: [],
  givenUrls: [url('b'), url('c')],
  isQuorumConnected: false,
};

/** @param hosts the host of each member, by ID */
function record(hosts: Record<string, string>, more: Partial<MembersResponse> = {}): MembersResponse {
  const members = Object.entries(hosts).map(([id, host]) => ({
    id,
    name: `m${id}`,
    peerUrls: [url(host)],
    clientUrls: [],
  }));
  return { clusterId: 'c1', clusterVersion: null, appliedIndex: 20, members, ...more };
}

const MOVED = { 1: 'a', 2: 'x', 3: 'c' };
const listing = (host: string): Partial<MembersResponse> => ({
  list: { key: `m1=${url(host)} m2=${url('x')}`, peerUrls: url('x'), connected: [], state: 'serving' },
});

test.each([
  ['a known peer tells of a move', record(MOVED), 'c'],
  ['new members have taken over the given addresses', record({ 4: 'b', 5: 'c' }), 'c'],
  ['a member without a quorum reads it at a peer that has moved', record(MOVED), 'x'],
  ['the members file of that peer names this member', record(MOVED, listing('a')), 'x'],
])("another member's record counts if %s", (_, response, host) => {
  expect(recordCounts(response, url(host), OWN)).toBe(true);
});

test.each([
  ['it is of another cluster', record(MOVED, { clusterId: 'c2' }), 'c', {}],
  ['it is older than our own', record(MOVED, { appliedIndex: 9 }), 'c', {}],
  ['it is that of a forced copy', record({ 2: 'x' }), 'x', {}],
  ["it is that of a forced copy on a dead member's machine", record({ 2: 'c', 4: 'y' }), 'c', {}],
  ['it is that of copies with a members file of their own', record(MOVED, listing('z')), 'x', {}],
  [
    'our members file has that member elsewhere',
    record(MOVED),
    'x',
    { listed: [{ name: 'm2', peerUrls: [url('b')] }] },
  ],
  ['its address was only announced, and we reach a quorum', record(MOVED), 'x', { isQuorumConnected: true }],
])("another member's record is ignored if %s", (_, response, host, own) => {
  expect(recordCounts(response, url(host), { ...OWN, ...own })).toBe(false);
});

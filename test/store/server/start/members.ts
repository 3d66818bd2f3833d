/** A cluster of the members a, b and c, whose IDs ascend in this order. */
import { hex } from '../../../../src/base/util/bytes/hex.js';
import type { Metadata } from '../../../../src/base/wire/index.js';
import { ConfChange, ConfChangeType, Entry, EntryType } from '../../../../src/base/wire/index.js';
import type { MembersResponse } from '../../../../src/store/peer/index.js';
import type { MemberConfig } from '../../../../src/store/server/config.js';
import { defaultTuning, memberDefaults } from '../../../../src/store/server/config.js';
import { clusterIdOf, memberIdOf } from '../../../../src/store/server/ids.js';
import type { ReportedMember } from '../../../../src/store/server/start/facts.js';
import { MemberRecord } from '../../../../src/store/server/state/member-record.js';

const TOKEN = 'start';

export const urlsOf = (name: string): string[] => [`http://${name}:2380`];
export const idOf = (name: string): bigint => memberIdOf(urlsOf(name), TOKEN);
export const idsOf = (names: string): bigint[] => [...names].map(idOf);
export const clusterOf = (names: string) => [...names].map((name) => ({ name, peerUrls: urlsOf(name) }));

/** Member a, with the cluster ID that etcd would compute. */
export const OWN: Metadata = { nodeId: idOf('a'), clusterId: clusterIdOf(idsOf('abc')) };

/** The ID of the cluster that --auto-rejoin founds on these volumes. */
export function foundedOn(volumes: readonly string[]): bigint {
  return clusterIdOf([...idsOf('abc'), ...volumes.map((volume) => BigInt(`0x${volume}`))]);
}

/** The flags of member a, unless `more` has another name. */
export function flagsOf(more: Partial<MemberConfig> = {}): MemberConfig {
  const { name = 'a' } = more;
  return {
    ...memberDefaults(name),
    dataDir: '/d',
    initialCluster: clusterOf('abc'),
    initialClusterToken: TOKEN,
    advertisePeerUrls: urlsOf(name),
    tuning: { ...defaultTuning, walSegmentBytes: 4096 },
    ...more,
  };
}

/** The record of a member that has run. */
export function recordOf(name: string, isLearner = false): MemberRecord {
  return new MemberRecord(idOf(name), urlsOf(name), isLearner, name, [`http://${name}:2379`]);
}

/** A member in a peer's response. It has never run, unless `more` gives it client URLs. */
export function listed(name: string, more: Partial<ReportedMember> = {}): ReportedMember {
  return { id: hex(idOf(name)), name, peerUrls: urlsOf(name), clientUrls: [], ...more };
}

export const HAS_RUN = { clientUrls: ['http://host:2379'] };

/** The response of a running peer. `own` changes its row about member a, and null leaves that row out. */
export function answerWith(own: Partial<ReportedMember> | null, more: Partial<MembersResponse> = {}): MembersResponse {
  const members = [...(own === null ? [] : [listed('a', own)]), listed('b', HAS_RUN), listed('c', HAS_RUN)];
  return { clusterId: hex(OWN.clusterId), clusterVersion: '3.7.0', members, ...more };
}

/** An entry without its position. */
export type Payload = Pick<Entry, 'type' | 'data'>;

export const normal = (data: Buffer = Buffer.alloc(0)): Payload => ({ type: EntryType.NORMAL, data });

export function change(type: keyof typeof ConfChangeType, nodeId: bigint, json = ''): Payload {
  const data = ConfChange.encode({ id: 0n, type: ConfChangeType[type], nodeId, context: Buffer.from(json) });
  return { type: EntryType.CONF_CHANGE, data };
}

const jsonOf = (name: string, isLearner: boolean): string =>
  new MemberRecord(idOf(name), urlsOf(name), isLearner).json();

export const add = (name: string): Payload => change('ADD_NODE', idOf(name), jsonOf(name, false));
export const addLearner = (name: string): Payload => change('ADD_LEARNER_NODE', idOf(name), jsonOf(name, true));
export const promote = (name: string): Payload => change('ADD_NODE', idOf(name), recordOf(name).json(true));
export const remove = (name: string): Payload => change('REMOVE_NODE', idOf(name));

export function entriesOf(payloads: readonly Payload[], first = 1, term = 2): Entry[] {
  return payloads.map(({ type, data }, i) => new Entry(type, term, first + i, data));
}

/** Empty entries with the indexes from `first` to `last`. */
export function emptyEntries(first: number, last: number, term = 2): Entry[] {
  return entriesOf(new Array(last - first + 1).fill(normal()), first, term);
}

/**
 * Runs `decide` on every combination of facts and flags. A fact gets its value when it is first read, by `decide` or by a check, and
 * the search then tries its other values. So one run stands for all the values of the facts that nobody has read.
 */
import { expect, test } from 'vitest';
import { hex } from '../../../../src/base/util/bytes/hex.js';
import type { Metadata } from '../../../../src/base/wire/index.js';
import type { MembersResponse } from '../../../../src/store/peer/index.js';
import type { Files } from '../../../../src/store/server/data-dir/inspect.js';
import { clusterIdOf, memberDefaults, memberIdOf } from '../../../../src/store/server/index.js';
import { decide } from '../../../../src/store/server/start/decide.js';
import type { Action, DiscoveryState, Facts, Flags, Peer } from '../../../../src/store/server/start/facts.js';
import { restoreDigest } from '../../../../src/store/server/start/identity.js';
import { extended } from '../../../support/vitest/tiers.js';

/** The choices of the current run, each with the number of its values. */
const trail: { taken: number; count: number }[] = [];
let depth = 0;
/** What the current run has read, for the report of a failure. */
let read: [string, unknown][] = [];

type Values<T> = { readonly [K in keyof T]: () => readonly T[K][] };

/** Returns a maker of objects whose fields are chosen at their first use. */
function anyOf<T extends object>(values: Values<T>, fixed: object = {}): () => T {
  const shape = { ...fixed };
  for (const [name, options] of Object.entries(values) as [string, () => unknown[]][]) {
    const get = function (this: { chosen: Map<string, unknown> }) {
      if (this.chosen.has(name)) return this.chosen.get(name);
      const all = options();
      trail[depth] ??= { taken: 0, count: all.length };
      const value = all[trail[depth++]!.taken];
      this.chosen.set(name, value);
      read.push([name, value]);
      return value;
    };
    Object.defineProperty(shape, name, { get });
  }
  return () => Object.assign(Object.create(shape), { chosen: new Map() });
}

const EITHER = () => [false, true];
const urlOf = (name: string): string[] => [`http://${name}:2380`];
const ID_BY_NAME = new Map(['a', 'b', 'c'].map((name) => [name, memberIdOf(urlOf(name), 'etcd-cluster')]));
const idOf = (name: string): bigint => ID_BY_NAME.get(name)!;
/** The three members by ascending ID. */
const [FIRST, SECOND, THIRD] = ['a', 'b', 'c'].sort((x, y) => (idOf(x) < idOf(y) ? -1 : 1)) as [string, string, string];
const THREE = [FIRST, SECOND, THIRD].map((name) => ({ name, peerUrls: urlOf(name) }));
const IDS = THREE.map(({ name }) => idOf(name));
const OWN: Metadata = { nodeId: idOf(FIRST), clusterId: clusterIdOf(IDS) };
const FOREIGN: Metadata = { nodeId: idOf(FIRST), clusterId: 7n };
const listed = (name: string, hasRun: boolean) => ({
  name,
  peerUrls: urlOf(name),
  clientUrls: hasRun ? ['http://x:1'] : [],
});
const MEMBERS = THREE.map(({ name }) => ({ id: idOf(name), ...listed(name, true) }));
const damageOf = (part: 'log' | 'store') => ({ part, file: 'f', offset: -1, reason: 'r' });

let facts: Facts;
let flags: Flags;

function explore(makeFacts: () => Facts, makeFlags: () => Flags): Record<string, number> {
  const counts: Record<string, number> = {};
  do {
    [depth, read, facts, flags] = [0, [], makeFacts(), makeFlags()];
    const decision = decide(facts, flags);
    const kind = typeof decision === 'string' ? 'refuse' : decision.kind;
    const fault = typeof decision === 'string' ? faultOfRefusal(decision) : faultOf(decision);
    if (fault)
      expect.fail(`${kind}: ${fault}\n${JSON.stringify(read, (_, v) => (typeof v === 'bigint' ? hex(v) : v))}`);
    counts[kind] = (counts[kind] ?? 0) + 1;
    while (trail.length > 0 && ++trail.at(-1)!.taken === trail.at(-1)!.count) trail.pop();
  } while (trail.length > 0);
  return counts;
}

function faultOfRefusal(text: string): string | false {
  const helps = /keel(ctl|utl) |--[a-z]|add it first|empty |put .* back|move them out|start a release/.test(text);
  return !helps && `it names no way out: ${text}`;
}

/** The rules that every action must keep. They do not share any code with `decide`. */
function faultOf(action: Action): string | false {
  const { files } = facts;
  if (action.kind === 'give-up') return faultOfRefusal(action.why);
  if (files.unfinished === 'restore') return 'a restore has not finished';
  if (action.kind === 'import') {
    if (files.unfinished === 'import') return files.etcd === 'used' && 'etcd has run since the import began';
    if (files.hasOwnFiles || files.marker !== null) return "it would replace Keel's data";
    return (
      (!flags.importEtcdData || files.kept.length > 0) && 'nobody has asked for it, or it would overwrite kept files'
    );
  }
  if (files.etcd === 'used' || files.unfinished === 'import') return "etcd's data would be dropped or mixed in";
  if (files.differs !== null) return 'the state differs from that of the cluster';
  if (action.kind === 'lock') return false;
  if (!facts.isLocked) return 'it acts without the lock';
  if (files.walDir?.isLeftThere && !files.hasLog) return 'the log is in another folder';
  if (action.kind === 'open-store' || action.kind === 'ask') return false;
  const owners = [files.logOwner, files.owner, facts.store?.owner].filter(Boolean);
  if (new Set(owners).size > 1 && (files.hasLog ? files.logOwner : files.promise) !== null)
    return 'it mixes two members';
  if (action.kind === 'restore') {
    const isAgreed = flags.restoreFrom && facts.discovery?.peers.every(({ response }) => response?.rejoin?.restore);
    return isAgreed
      ? faultOfIdentity({ ...action, kind: 'found', term: 1 })
      : 'not all members have asked for a restore';
  }
  if (action.kind === 'found' && flags.restoreFrom) return 'it founds an empty cluster in place of a restored one';
  if (action.kind === 'found' || action.kind === 'join') return faultOfIdentity(action);
  if (action.kind === 'set-aside' || action.kind === 'accept-copy' || action.kind === 'replace-log')
    return faultOfRepair(action);
  if (facts.damage !== null || facts.store === null || !files.hasLog) return 'the data is damaged or missing';
  if (action.kind === 'open-log') return false;
  if (facts.log === null || facts.store.version === '9.0.0') return 'the log is not open, or the cluster is too new';
  const mustJump = facts.log.isAlone && (files.isForcing || (flags.forceNewCluster && files.logOrigin === 'copy'));
  if (action.kind === 'serve') return mustJump && 'it would give revisions out again';
  if (action.kind === 'force' && mustJump) return false;
  // No peer here reports itself as a voter, so only a complete log allows a rebuild.
  if (action.kind === 'rebuild')
    return (flags.onDiskDamage === 'stop' || !facts.log.canRebuild) && 'the store must stay';
  if (!flags.forceNewCluster || files.forcedAs === flags.name)
    return 'nobody has asked for a new cluster at this start';
  if (facts.log.isAlone) return false;
  if (!facts.log.hasServed) return 'it would serve an empty store';
  const isCopy = flags.advertisePeerUrls[0] !== urlOf(FIRST)[0];
  return (
    !isCopy &&
    !facts.discovery?.peers.every(({ isPending, response }) => !isPending && !response?.isLeader) &&
    'the cluster may be alive'
  );
}

function faultOfRepair(action: Action): string | false {
  const { files, damage, store } = facts;
  if (damage === null || flags.onDiskDamage === 'stop') return 'nothing may be repaired';
  const followed = files.promise !== null && files.promise.vote !== OWN.nodeId;
  if (action.kind === 'accept-copy') {
    if (damage.endOfCopy === null || files.noted !== null) return 'it is no copy';
    if (files.logOrigin === 'own' && !(action.forces && flags.forceNewCluster)) return 'nobody has accepted the loss';
    return (
      !flags.forceNewCluster &&
      (followed || store?.hasPeers || damage.logHasPeers) === true &&
      'peers count on the lost entries'
    );
  }
  if (action.kind === 'set-aside') {
    if (facts.repaired.includes(damage.part)) return 'the repair would never end';
    if (!action.parts.includes('log')) return !damage.isLogComplete && 'nothing can rebuild the store';
  } else if (files.hasLog || store === null) return 'there is a log, or no store';
  if (files.promise === null) return 'the vote would be forgotten';
  if (followed) return false;
  const isKnownAlone = store?.hasPeers === false || (store?.hasPeers !== true && damage.logHasPeers === false);
  const hasSign = store?.hasPeers || damage.logHasPeers || damage.hadPeers || flags.initialCluster.length > 1;
  return (isKnownAlone || !hasSign) && 'no peer has the entries that are dropped';
}

function faultOfIdentity(action: Action & { kind: 'found' | 'join' }): string | false {
  const { files, store, log, discovery } = facts;
  if (action.kind === 'found' && flags.initialClusterState !== 'new') return 'the flags say that the cluster exists';
  if (log !== null) return !(action.kind === 'found' && log.isBlank) && 'the log has an identity';
  const isJustRestored =
    action.kind === 'join' && action.owner === store?.owner && files.restoredAs === hex(action.owner.clusterId);
  if (isJustRestored) return (files.hasLog || files.promise !== null) && 'the restored member has had a log';
  if (files.hasLog || files.promise !== null || (store?.applied ?? 0) > 0 || files.noted !== null)
    return 'the directory is not empty';
  if (discovery === null) return 'it has not asked its peers';
  const id = hex(action.kind === 'join' ? action.owner.nodeId : idOf(flags.name));
  const answers = discovery.peers.map(({ response }) => response);
  if (answers.some((response) => response?.members.some((one) => one.id === id && one.clientUrls.length > 0)))
    return 'the ID has run before';
  if (discovery.givenUp.includes(id)) return 'the ID was given up';
  if (action.kind === 'join') return !discovery.peers.some(({ own }) => own?.id === id) && 'no peer lists the ID';
  if (files.traces.length > 0 || store?.owner) return 'the directory has had data';
  const hasServed = answers.some((response) => response?.members.some(({ clientUrls }) => clientUrls.length > 0));
  const wasOffered = answers.some((response) => response?.rejoin?.founders?.includes(action.founders[0] ?? ''));
  if (!hasServed && !wasOffered && discovery.backup.state !== 'clear') return 'the backup may have keys';
  if (!flags.autoRejoin) return discovery.peers.some(({ isPending }) => isPending) && 'a peer may still answer';
  if (answers.some((response) => (response?.rejoin?.term ?? 0) > action.term))
    return "it could vote again in a peer's term";
  // Beside members that cannot draw a cluster ID, it only takes its place in the cluster that those have founded.
  if (action.founders.length === 0)
    return answers.some((response) => response === null) && 'a peer has not confirmed that the ID is unused';
  if (!action.founders.includes(discovery.volume ?? '')) return 'its volume is not among the founders';
  const clusterId = hex(clusterIdOf([...IDS, ...action.founders.map((volume) => BigInt(`0x${volume}`))]));
  if (discovery.clusters.some((seen) => seen !== clusterId)) return 'another cluster has shown itself';
  if (answers.some((response) => response?.clusterId === clusterId)) return false;
  const areAllEmpty = discovery.hasListened && answers.every((response) => response?.rejoin?.volume !== undefined);
  return !(areAllEmpty && flags.name === FIRST) && 'a peer may have data, or may found a cluster too';
}

const EMPTY: Files = {
  ...{ marker: null, etcd: 'none', hasOwnFiles: false, hasStore: false, hasLog: false, owner: null, logOwner: null },
  ...{
    promise: null,
    walDir: null,
    unfinished: null,
    kept: [],
    traces: [],
    noted: null,
    differs: null,
    diverged: null,
  },
  ...{ founders: [], forcedAs: null, restoredAs: null, wasRemoved: false, hasRemovedData: false },
  ...{ isForcing: false, logOrigin: null },
};

/** Only values that `inspect` can return together: a mark is one of Keel's own files, for example. */
const anyFiles = anyOf<Files>({
  marker: () => (facts.files.etcd === 'none' ? [null, 'own'] : [null]),
  etcd: () => ['none', 'unused', 'used'],
  hasOwnFiles: EITHER,
  hasStore: () => (facts.files.hasOwnFiles ? [false, true] : [false]),
  hasLog: EITHER,
  owner: () => (facts.files.hasOwnFiles ? [null, OWN] : [null]),
  logOwner: () => (facts.files.hasLog ? [null, OWN, FOREIGN] : [null]),
  promise: () => [
    null,
    ...(facts.files.owner ? [OWN.nodeId, 2n].map((vote) => ({ metadata: OWN, term: 5, vote })) : []),
  ],
  walDir: () => [null, ...[0, 1, 2].map((n) => ({ last: '/wal', isLeftThere: n === 1, isInStore: n === 2 }))],
  unfinished: () => [null, 'restore', 'import', 'repair'],
  kept: () => [[], ['kept']],
  traces: () => [[], ['trace']],
  noted: () => [null, damageOf('log'), damageOf('store')],
  differs: () => [null, 'empty its data directory'],
  diverged: () => [null, 'diverged: at entry 8'],
  founders: () => [[]],
  wasRemoved: EITHER,
  hasRemovedData: EITHER,
  restoredAs: () => [null, hex(OWN.clusterId)],
  forcedAs: () => [null, flags.name],
  isForcing: EITHER,
  logOrigin: () => (facts.files.hasLog ? [null, 'own', 'copy'] : [null]),
});

const anyStore = anyOf<NonNullable<Facts['store']>>({
  owner: () => [null, OWN, FOREIGN],
  applied: () => [0, 9],
  version: () => ['3.7.0', '9.0.0'],
  members: () => [MEMBERS],
  hasPeers: () => [null, false, true],
});

const anyLog = anyOf<NonNullable<Facts['log']>>({
  owner: () => [OWN],
  isBlank: EITHER,
  hasServed: () => (facts.log?.isBlank ? [false] : [false, true]),
  isAlone: () => (facts.log?.isBlank ? [false] : [false, true]),
  voters: () => [facts.log?.isAlone ? [OWN.nodeId] : MEMBERS.map(({ id }) => id)],
  canRebuild: () => (facts.files.diverged === null ? [false] : [false, true]),
});

const anyDamage = anyOf<Omit<NonNullable<Facts['damage']>, 'file' | 'offset' | 'reason'>>({
  part: () => (facts.files.noted ? [facts.files.noted.part] : facts.store === null ? ['store'] : ['store', 'log']),
  isLogComplete: () => (facts.files.hasLog ? [false, true] : [false]),
  logHasPeers: () => (facts.files.logOwner ? [null, false, true] : [null]),
  isLogUnwritten: () => (facts.files.owner && !facts.files.promise ? [false, true] : [false]),
  hadPeers: EITHER,
  endOfCopy: () => (facts.files.hasLog ? [null, 9] : [null]),
}) as () => NonNullable<Facts['damage']>;

function peerWith(name: string, response: Partial<MembersResponse> | null, isPending = false): Peer {
  const whole = response && { clusterId: hex(OWN.clusterId), clusterVersion: null, members: [], ...response };
  const own = whole?.members.find(({ peerUrls }) => peerUrls[0] === urlOf(flags.name)[0]);
  return { urls: urlOf(name), isPending, response: whole, own, error: '' };
}

const NOTHING_HEARD = {
  volume: null,
  hasListened: false,
  clusters: [],
  givenUp: [],
  newIds: [],
  backup: { state: 'clear' },
} as const;

function directories(files: () => Files): () => Facts {
  return anyOf<Facts>({
    files: () => [files()],
    list: () => [null],
    hasDownload: () => [false],
    isLocked: EITHER,
    store: () => (facts.isLocked && facts.files.hasStore ? [null, anyStore()] : [null]),
    log: () => (facts.store !== null && facts.files.hasLog ? [null, anyLog()] : [null]),
    damage: () => {
      const { noted, hasLog, promise } = facts.files;
      return facts.store !== null && (noted !== null || (!hasLog && promise !== null))
        ? [anyDamage()]
        : [null, anyDamage()];
    },
    repaired: () => [[], ['store', 'log']],
    discovery: () => {
      const peers = [peerWith(SECOND, null, true), peerWith(SECOND, null), peerWith(SECOND, { isLeader: true })];
      return [null, ...peers.map((peer) => ({ ...NOTHING_HEARD, peers: [peer] }))];
    },
  });
}

const anyFlags = anyOf(
  {
    importEtcdData: EITHER,
    autoRejoin: EITHER,
    forceNewCluster: EITHER,
    onDiskDamage: () => ['repair', 'stop'],
    initialClusterState: () => ['new', 'existing'],
    initialCluster: () => [THREE, THREE.slice(0, 1)],
    advertisePeerUrls: () => [urlOf(FIRST), urlOf('spare')],
  },
  memberDefaults(FIRST),
) as unknown as () => Flags;

test(
  'in every data directory, a start drops and mixes nothing, and serves an empty store only without a sign of data',
  extended,
  () => {
    const counts = explore(directories(anyFiles), anyFlags);
    expect(Object.keys(counts).sort().join(' ')).toBe(
      'accept-copy ask force found give-up import join lock open-log open-store rebuild refuse replace-log serve set-aside',
    );
  },
);

test(
  'whatever its peers answer, an empty member takes no ID that has run, and founds no cluster beside another',
  extended,
  () => {
    const founders = ['a1', 'b1', 'c1'];
    const founded = hex(clusterIdOf([...IDS, ...founders.map((volume) => BigInt(`0x${volume}`))]));
    const restoreFrom = 'file:///backup';
    const restore = restoreDigest({ ...memberDefaults(), restoreFrom })!;
    const peersAt = (name: string): Peer[] => {
      const membersWith = (own: object) =>
        THREE.map((one) => ({
          id: hex(idOf(one.name)),
          ...listed(one.name, false),
          ...(one.name === flags.name && own),
        }));
      const [unused, used] = [membersWith({}), membersWith(listed(flags.name, true))];
      const rejoin = { term: 3, isLeader: false };
      const answers: Partial<MembersResponse>[] = [
        { rejoin: { ...rejoin, term: 0 } },
        { rejoin: { ...rejoin, term: 0, volume: `${name}2` } },
        { rejoin: { ...rejoin, term: 0, volume: `${name}2`, restore } },
        { members: unused },
        { members: used },
        { members: unused, clusterVersion: '9.0.0' },
        { members: unused, rejoin, clusterId: '7' },
        { members: unused, rejoin: { ...rejoin, founders }, clusterId: founded },
        { members: used, rejoin: { ...rejoin, founders, isLeader: true }, clusterId: founded },
        { members: membersWith({ id: 'add', name: '' }), rejoin },
        { members: membersWith({ id: 'fee', name: '' }), rejoin: { ...rejoin, isLeader: true } },
      ];
      return [peerWith(name, null, true), peerWith(name, null), ...answers.map((response) => peerWith(name, response))];
    };
    const pairs: Record<string, Peer[][]> = {};
    const anyHeard = anyOf<DiscoveryState>({
      peers: () => {
        if (pairs[flags.name] !== undefined) return pairs[flags.name]!;
        const [one, other] = THREE.filter(({ name }) => name !== flags.name).map(({ name }) => peersAt(name));
        pairs[flags.name] = one!.flatMap((first) => other!.map((second) => [first, second]));
        return pairs[flags.name]!;
      },
      volume: () => (flags.initialClusterState === 'new' ? ['a1', 'dd'] : [null]),
      hasListened: EITHER,
      clusters: () => {
        const answered =
          facts.discovery?.peers.flatMap(({ response }) => (response?.members.length ? [response.clusterId] : [])) ??
          [];
        return [[], [founded], ['7']].map((dialers) => [...answered, ...dialers]);
      },
      givenUp: () => {
        if (!flags.autoRejoin || facts.discovery?.clusters.length === 0) return [[]];
        return [
          [hex(idOf(flags.name))],
          ...(facts.discovery?.peers.some(({ own }) => own?.clientUrls.length) ? [] : [[]]),
        ];
      },
      newIds: () => [['fee']],
      backup: () => [
        { state: 'clear' },
        { state: 'pending' },
        { state: 'failed', error: 'denied' },
        { state: 'written', histories: ['h'] },
      ],
    });
    const counts = explore(
      () => ({
        files: EMPTY,
        list: null,
        isLocked: true,
        store: null,
        log: null,
        damage: null,
        repaired: [],
        hasDownload: true,
        discovery: anyHeard(),
      }),
      anyOf(
        {
          name: () => [FIRST, SECOND],
          autoRejoin: EITHER,
          restoreFrom: () => (flags.autoRejoin ? ['', restoreFrom] : ['']),
          initialClusterState: () => ['new', 'existing'],
        },
        { ...memberDefaults(), initialCluster: THREE },
      ) as unknown as () => Flags,
    );
    expect(Object.keys(counts).sort()).toEqual(['ask', 'found', 'join', 'refuse', 'restore']);
  },
);

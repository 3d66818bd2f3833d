import { describe, expect, test, vi } from 'vitest';
import { hex } from '../../../../src/base/util/bytes/hex.js';
import type { MemberConfig } from '../../../../src/store/server/config.js';
import { ConfigError } from '../../../../src/store/server/config.js';
import { DamageError, noteDamage } from '../../../../src/store/server/data-dir/damage.js';
import { lockDataDir, readMarker, writeMarker } from '../../../../src/store/server/data-dir/markers.js';
import type { Member } from '../../../../src/store/server/member/member.js';
import { openMember } from '../../../../src/store/server/start/run.js';
import { Wal } from '../../../../src/store/storage/wal/index.js';
import { errorWith, FIRST_SEGMENT, Host, LOG_DIR, MARK, STORE_DIR, thrownBy } from './host.js';
import { answerWith, clusterOf, emptyEntries, flagsOf, foundedOn, idOf, OWN, recordOf, urlsOf } from './members.js';

const SEGMENT = `${LOG_DIR}/${FIRST_SEGMENT}`;
const VOLUMES = ['a', 'b', 'c'].map((digit) => digit.repeat(16));
const OWN_IDS = { 'local-member-id': hex(OWN.nodeId), 'cluster-id': hex(OWN.clusterId) };
const CALLER = { caller: 'store/server/start/run.ts' };

function open(host: Host, more: Partial<MemberConfig> = {}): Member {
  return host.wait<Member>((cb) => openMember(host.env, flagsOf(more), cb, ['a:2380']));
}

/** Member a of these members, which has applied 3 of its 5 entries and has voted in term 2. */
function served(names = 'abc', vote = idOf('a')): Host {
  const host = new Host();
  host.writeStore(
    { index: 3, term: 2 },
    [...names].map((name) => recordOf(name)),
  );
  host.writeLog({ term: 2, vote, commit: 3 }, emptyEntries(1, 5));
  return host;
}

const promiseOf = (host: Host) => Wal.promise(host.disk, LOG_DIR, MARK);
const isWithheld = (member: Member): boolean => member.inside.raft.status().withheld;

describe('the first start of a new cluster', () => {
  test('leaves a log, a store and a marker that survive a power cut', () => {
    const host = new Host();
    expect(open(host)).toMatchObject({ memberId: OWN.nodeId, clusterId: OWN.clusterId });
    expect(host.logged('starting as a member of a new cluster')).toEqual([{ ...CALLER, ...OWN_IDS }]);
    host.restart();
    expect(host.disk.list('/d/member')).toEqual(['keel', 'lock', 'snap', 'wal', 'wal.identity', 'wal.synced']);
    expect(promiseOf(host)).toEqual({ metadata: OWN, term: 1, vote: 0n });
  });

  test.each([
    [600, 500],
    [3000, 1500],
  ])('with an election timeout of %i ms waits %i ms for a silent peer', (electionMs, waited) => {
    const host = new Host();
    host.peer('b');
    open(host, { electionMs });
    expect(host.ms - waited).toBeGreaterThanOrEqual(0);
    expect(host.ms - waited).toBeLessThan(100);
  });

  test('reports wrong flags before it asks a peer', () => {
    const host = new Host();
    const { asked } = host.peer('b');
    expect(() => open(host, { name: 'z' })).toThrow(`couldn't find local name "z"`);
    expect(asked).toEqual([]);
  });

  test('goes on with the store that an interrupted one has left', () => {
    const host = new Host();
    host.openStore();
    host.restart('process');
    expect(open(host).memberId).toBe(OWN.nodeId);
  });

  test('goes on with the blank log that an interrupted one has left', () => {
    const host = new Host();
    Wal.create(host.disk, LOG_DIR, OWN, { markFile: MARK, segmentBytes: 4096 });
    expect(open(host).inside.raft.lastIndex).toBe(3);
  });

  test('does not try to repair a store that is damaged as soon as it is made', () => {
    const host = new Host();
    host.node.stores.failNext('open', 'ERR_CORRUPT');
    expect(thrownBy(() => open(host))).toMatchObject({ name: 'BackendError', code: 'ERR_CORRUPT' });
  });
});

describe('a member that joins', () => {
  const existing = { initialClusterState: 'existing' } as const;

  test('takes its IDs from a peer, and can repair its log before the first entry arrives', () => {
    const host = new Host();
    host.peer('b', { members: answerWith({ id: '77' }, { clusterId: '88' }) });
    expect(open(host, { ...existing, initialCluster: clusterOf('b') })).toMatchObject({
      memberId: 0x77n,
      clusterId: 0x88n,
    });
    expect(host.logged('joining the cluster')).toEqual([{ ...CALLER, 'local-member-id': '77', 'cluster-id': '88' }]);
    expect(promiseOf(host)?.metadata).toEqual({ nodeId: 0x77n, clusterId: 0x88n });
    expect(host.read('/d/member/founders')).toBeNull();
  });

  test('finds itself under another name of its address', () => {
    const host = new Host();
    host.peer('b', { members: answerWith({ id: '77', peerUrls: urlsOf('alias') }) });
    vi.spyOn(host.env.net, 'lookup').mockImplementation((name, cb) => cb([/^a/.test(name) ? '10.0.0.1' : '10.0.0.2']));
    expect(open(host, existing).memberId).toBe(0x77n);
  });

  test('waits 10 s for a silent peer, and leaves its directory free for the next try', () => {
    const host = new Host();
    host.peer('b');
    const err = thrownBy(() => open(host, existing));
    expect([err instanceof ConfigError, host.ms]).toEqual([true, 10_000]);
    expect(err.message).toMatch(/^cannot fetch cluster info.*correct --initial-cluster$/);
    expect(() => lockDataDir(host.disk, { dataDir: '/d' })).not.toThrow();
  });
});

describe('an empty member with --auto-rejoin', () => {
  /** Returns the note of the volume's ID while the member waits for its peers. */
  function volumeAfter(noted: string | null, more: Partial<MemberConfig> = {}): string | null {
    const host = new Host();
    if (noted !== null) host.write('/d/member/volume.id', noted);
    openMember(host.env, flagsOf({ autoRejoin: true, ...more }), () => {});
    host.pass(1);
    return host.read('/d/member/volume.id');
  }

  test.each([null, 'a', `${VOLUMES[0]}0`, 'z'.repeat(16)])('gives its volume an ID if the note is %j', (noted) => {
    expect(volumeAfter(noted)).toMatch(/^[0-9a-f]{16}\n$/);
  });

  test('offers no volume if its cluster is said to exist', () => {
    expect(volumeAfter(VOLUMES[0]!, { initialClusterState: 'existing' })).toBeNull();
  });

  test('follows the founders of its volume, and gives no vote in the term that they have reached', () => {
    const host = new Host();
    host.write('/d/member/volume.id', `${VOLUMES[0]}\n`);
    const clusterId = foundedOn(VOLUMES);
    const rejoin = { isLeader: false, term: 7, founders: VOLUMES };
    const peer = host.peer('b', { members: answerWith({}, { clusterId: hex(clusterId), rejoin }) });
    const member = open(host, { autoRejoin: true });
    expect(promiseOf(host)).toEqual({ metadata: { nodeId: OWN.nodeId, clusterId }, term: 7, vote: OWN.nodeId });
    expect([host.read('/d/member/founders'), host.read('/d/member/volume.id')]).toEqual([
      `${VOLUMES.join(' ')}\n`,
      null,
    ]);
    // The start has stopped asking, and has given up the peer port.
    host.pass(1000);
    expect(peer.asked.length).toBe(1);
    host.wait<string>((cb) => member.listen('a:2380', cb));
  });

  test('stops asking when it is refused', () => {
    const host = new Host();
    const peer = host.peer('b', { members: answerWith({}, { clusterVersion: '9.0.0' }) });
    expect(() => open(host, { autoRejoin: true })).toThrow('incompatible with current running cluster');
    host.pass(1000);
    expect(peer.asked.length).toBe(1);
  });
});

describe('a member that has served', () => {
  test('starts without a warning, and gets the marker that an earlier release has not written', () => {
    const host = served();
    expect(open(host).inside.wasImported).toBe(false);
    expect(host.lines.filter(({ level }) => level !== 'info' && level !== 'debug')).toEqual([]);
    expect(readMarker(host.disk, '/d')).toBe('own');
  });

  test('remembers that it was imported', () => {
    const host = served();
    writeMarker(host.disk, '/d/member/snap', 'imported');
    expect([open(host).inside.wasImported, readMarker(host.disk, '/d')]).toEqual([true, 'imported']);
  });

  test('notes the folder to which its log has moved', () => {
    const host = served();
    host.disk.rename(LOG_DIR, '/log');
    open(host, { walDir: '/log' });
    expect(host.read('/d/member/wal.path')).toBe('/log\n');
  });

  const moved = { advertisePeerUrls: urlsOf('new') };
  test.each<[string, Partial<MemberConfig>, boolean]>([
    ['a new name and address', { ...moved, name: 'new' }, true],
    ['a new address and --force-new-cluster', { ...moved, forceNewCluster: true }, true],
    ['a new address alone', moved, true],
    ['a new name alone', { name: 'new', advertisePeerUrls: urlsOf('a') }, false],
  ])('knows whether to warn of its old peer URLs with %s', (_, flags, warns) => {
    const host = served('a');
    open(host, flags);
    const command = `keelctl member update ${hex(OWN.nodeId)} --peer-urls=http://new:2380`;
    const warning = {
      ...CALLER,
      'listed-peer-urls': urlsOf('a'),
      'initial-advertise-peer-urls': urlsOf('new'),
      command,
    };
    expect(host.logged('the cluster still lists the old peer URLs')).toEqual(warns ? [warning] : []);
  });
});

describe('--force-new-cluster', () => {
  const flags = { forceNewCluster: true, initialCluster: clusterOf('ad') };

  test('asks the members of the store and of the flags for two election timeouts, and then removes them', () => {
    const host = served();
    const peers = [host.peer('b'), host.peer('d')];
    const began = host.ms;
    // The two removals and the jump have an index each.
    expect(open(host, flags).inside.raft.lastIndex).toBe(5 + 3);
    expect(peers.map(({ asked }) => asked.length)).toEqual([1, 1]);
    expect(Math.floor((host.ms - began) / 100)).toBe(20);
    expect(host.read('/d/member/forced')).toBe('a\n');
    expect(host.read('/d/member/source')).toContain('Z: forced from the data of member a');
    host.restart('process');
    open(host);
    expect(host.read('/d/member/forced')).toBeNull();
  });

  test('that is left on is ignored with a warning, but acts again on a copy of the only member', () => {
    const host = served();
    const { revision } = open(host, flags);
    expect(host.logged('--force-new-cluster is ignored')).toEqual([]);
    host.restart('process');
    expect(open(host, flags).revision).toBe(revision);
    expect(host.logged('--force-new-cluster is ignored')).toHaveLength(1);
    host.restart('process');
    host.write('/d/member/wal.identity', 'another folder');
    expect(open(host, flags).revision).toBe(revision + 1_000_000_000);
  });

  test('lets an empty member without peers start, with a warning', () => {
    const host = new Host();
    open(host, { ...flags, initialCluster: clusterOf('a') });
    expect(host.lines.filter(({ level }) => level === 'warn')).toMatchObject([
      { msg: expect.stringContaining('--force-new-cluster has nothing to force') },
    ]);
  });

  test('is ignored with a warning if the cluster has a leader', () => {
    const host = served();
    host.peer('c', { members: answerWith({}, { isLeader: true }) });
    expect(open(host, flags).inside.raft.lastIndex).toBe(5);
    const reason = 'the cluster has a leader at http://c:2380; remove the flag';
    expect(host.logged('--force-new-cluster is ignored')).toEqual([{ ...CALLER, reason }]);
    expect(host.read('/d/member/forced')).toBe('a\n');
  });
});

describe('a start that meets damage', () => {
  const setAside = (host: Host): unknown[] =>
    host.logged('damaged data was set aside').map((line) => line['set-aside']);

  test('rebuilds a store that does not open from the log', () => {
    const host = served();
    host.node.stores.failNext('open', 'ERR_CORRUPT');
    const member = open(host);
    expect(setAside(host)).toEqual(['store']);
    expect(member.inside.backend.appliedIndex).toBe(0);
    expect(isWithheld(member)).toBe(false);
  });

  test('rebuilds a store whose keys cannot be loaded', () => {
    const host = served();
    // The marker is the last thing that a start writes before it loads the keys.
    host.onFolderCall((call) => {
      if (call === 'mkdirp /d/member/snap') host.node.stores.failNext('read', 'ERR_CORRUPT');
    });
    open(host);
    expect(setAside(host)).toEqual(['store']);
  });

  test('gives up if the new store is damaged too', () => {
    const host = served();
    for (const _ of ['old', 'new']) host.node.stores.failNext('open', 'ERR_CORRUPT');
    expect(() => open(host)).toThrow('what took its place is damaged too');
  });

  test.each(['abc', 'a'])('tells a founder of %s whose log has no entry yet that it may begin anew', (names) => {
    const flags = { initialCluster: clusterOf(names) };
    const host = new Host();
    Wal.create(host.disk, LOG_DIR, OWN, { markFile: MARK, segmentBytes: 4096 });
    host.disk.flipBit(SEGMENT, 30, 0);
    expect(() => open(host, flags)).toThrow(/^damaged log: .* it has no data yet: empty \/d, and start it again$/);
    host.restart();
    host.disk.removeTree('/d');
    expect(open(host, flags).inside.raft.lastIndex).toBeGreaterThanOrEqual(names.length);
  });

  test('replaces a damaged log, and withholds its vote', () => {
    const host = served();
    host.disk.flipBit(SEGMENT, 100, 0);
    expect([isWithheld(open(host)), setAside(host)]).toEqual([true, ['log']]);
  });

  test('opens the store before it acts on a note, since only the store may know that there are no peers', () => {
    const host = served('a');
    host.disk.flipBit(SEGMENT, 100, 0);
    noteDamage(host.disk, '/d', 'log', 'it was noted');
    expect(() => open(host)).toThrow('it was noted; a cluster of one voter has no peers');
  });

  test('names the folder of a log that is gone, and closes the store', () => {
    const host = served('a');
    host.disk.removeTree(LOG_DIR);
    const err = thrownBy(() => open(host));
    const damage = { part: 'log', file: LOG_DIR, offset: -1, reason: 'the log is gone (is its disk mounted?)' };
    expect(err).toBeInstanceOf(DamageError);
    expect(err).toMatchObject({ damage });
    expect(host.openStore(STORE_DIR).appliedIndex).toBe(3);
  });

  test('does not elect itself without its log if it has followed another member, even if its store names no other', () => {
    const host = served('a', idOf('b'));
    host.disk.removeTree(LOG_DIR);
    expect([isWithheld(open(host)), setAside(host)]).toEqual([true, []]);
  });

  test('does not elect itself with a new log if it had voted for itself, and its store has not learnt of the others yet', () => {
    const host = served('a');
    host.disk.removeTree(LOG_DIR);
    Wal.replace(host.disk, LOG_DIR, { index: 3, term: 2 }, { markFile: MARK, segmentBytes: 4096 });
    expect(isWithheld(open(host))).toBe(true);
  });

  test('may elect itself after a torn tail without a mark, if it is the only voter and has led the last term', () => {
    const host = served('a');
    host.disk.unlink(MARK);
    host.disk.flipBit(`${LOG_DIR}/${FIRST_SEGMENT}`, 3000, 0);
    expect(isWithheld(open(host))).toBe(false);
    expect(host.logged('cut a torn tail')).toMatchObject([{ uncertain: true }]);
  });

  test.each([
    ['its log', 5, 5],
    ['its store', 2, 3],
  ])('goes on with a copy of a single running member, up to the end of %s', (_, copied, lastIndex) => {
    const host = new Host();
    host.writeStore({ index: 3, term: 2 }, [recordOf('a')]);
    host.writeLog({ term: 2, vote: OWN.nodeId, commit: 2 }, emptyEntries(1, copied));
    const copy = host.disk.read(SEGMENT, 0, 4096);
    const { wal } = Wal.open(host.disk, LOG_DIR, { index: 0, term: 0 }, { markFile: MARK, segmentBytes: 4096 });
    host.wait((cb) => wal.save(null, emptyEntries(copied + 1, 9), { sync: true }, cb));
    host.wait((cb) => wal.close(cb));
    host.write(SEGMENT, Buffer.from(copy));
    expect(open(host).inside.raft.lastIndex).toBe(lastIndex);
    expect(host.logged('the write-ahead log ends before its last sync')).toMatchObject([{ 'last-index': lastIndex }]);
  });

  test('does not take an error of the disk for damage', () => {
    const host = served();
    host.node.stores.failNext('open', 'EIO');
    expect(() => open(host)).toThrow('failure of open');
    expect(setAside(host)).toEqual([]);
  });
});

describe('an error of the system at a start', () => {
  const readOnly = /; .*mount it read-write.*"keelutl snapshot save FILE --data-dir \/d"$/;
  const notOwned = /; run Keel as the user that owns \/d, .*chown -R/;

  test.each([
    ['EROFS: mkdir', readOnly],
    ['IO error: Read-only file system', readOnly],
    ['EACCES: mkdir', notOwned],
    ['EPERM: mkdir', notOwned],
    ['IO error: Permission denied', notOwned],
    ['listen EACCES', /^listen EACCES$/],
    ['--auth-token: EACCES', /^--auth-token: EACCES$/],
    ['EIO: mkdir', /^EIO: mkdir$/],
  ])('names a way out only if the directory is the cause: %s', (message, text) => {
    const host = new Host();
    host.onFolderCall(() => {
      throw errorWith('E', message);
    });
    expect(() => open(host)).toThrow(text);
  });
});

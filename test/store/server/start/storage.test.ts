import { describe, expect, test } from 'vitest';
import { defaultTuning } from '../../../../src/store/server/config.js';
import type { Flags } from '../../../../src/store/server/start/facts.js';
import { Storage } from '../../../../src/store/server/start/storage.js';
import { Bucket } from '../../../../src/store/storage/backend/index.js';
import { segmentName } from '../../../../src/store/storage/wal/format.js';
import { errorWith, FIRST_SEGMENT, Host, LOG_DIR, MARK, STORE_DIR, thrownBy } from './host.js';
import { add, emptyEntries, entriesOf, flagsOf, idOf, normal, OWN, recordOf, remove } from './members.js';

const AT_3 = { index: 3, term: 2 };
const VOTED = { term: 2, vote: OWN.nodeId, commit: 4 };

function withStore(host: Host, flags: Partial<Flags> = {}): Storage {
  const storage = new Storage(host.env, flagsOf(flags));
  host.run(storage.openStore());
  return storage;
}

function withLog(host: Host, flags: Partial<Flags> = {}): Storage {
  const storage = withStore(host, flags);
  storage.openLog();
  return storage;
}

describe('the store of a start', () => {
  test('is created empty, and is closed for the next one to open', () => {
    const host = new Host();
    const storage = withStore(host);
    const store = { owner: null, applied: 0, hasPeers: null, version: null, members: [] };
    expect(storage.facts()).toEqual({ store, log: null });
    expect(() => storage.log).toThrow('the log is not open');
    host.run(storage.close());
    expect(storage.facts()).toEqual({ store: null, log: null });
    expect(() => storage.backend).toThrow('the store is not open');
    host.openStore();
  });

  test.each([
    ['another voter', [recordOf('a'), recordOf('b')], true],
    ['a learner', [recordOf('a'), recordOf('b', true)], false],
  ])('tells its owner, its members and its version, and whether %s is a peer', (_, members, hasPeers) => {
    const host = new Host();
    const version = [Buffer.from('clusterVersion'), Buffer.from('3.6.0')] as const;
    host.writeStore(AT_3, members, (backend) => backend.put(Bucket.cluster, ...version));
    expect(withStore(host).facts().store).toEqual({ owner: OWN, applied: 3, hasPeers, version: '3.6.0', members });
  });

  test('tells whether it has peers even if the rows of its members are damaged', () => {
    const host = new Host();
    host.writeStore(AT_3, [recordOf('a'), recordOf('b')]);
    host.node.stores.rot(`${STORE_DIR}/db-1`, Buffer.from([Bucket.members]));
    const storage = new Storage(host.env, flagsOf());
    expect(thrownBy(() => host.run(storage.openStore()))).toMatchObject({ code: 'ERR_CORRUPT' });
    expect(storage.facts().store).toEqual({ owner: OWN, applied: 3, hasPeers: true, version: null, members: [] });
  });

  test.each<[string, Partial<Flags>]>([
    ['its tuning', { tuning: { ...defaultTuning, flushBytes: 1000 } }],
    ['its share of the memory budget', { memoryBudget: 4 * 96 * 1000 }],
  ])('flushes at the size that %s gives', (_, flags) => {
    const host = new Host();
    const { backend } = withStore(host, flags);
    backend.put(Bucket.key, Buffer.from('key'), Buffer.alloc(2000));
    backend.setApplied(1, 1);
    host.pass(50);
    expect(backend.flushedIndex).toBe(1);
  });
});

describe('a store whose last flush points behind the end of a value file', () => {
  /** The flush of index 20 is the one that lacks its value. @returns the index at which the store opens, or its error */
  function reopen(segments: [sequence: number, index: number][], flags: Partial<Flags> = {}): unknown {
    const host = new Host();
    const backend = host.openStore();
    for (const index of [10, 20]) {
      backend.put(Bucket.key, Buffer.from(`key ${index}`), Buffer.alloc(5000));
      backend.setApplied(index, 1);
      host.wait((cb) => backend.flush(cb));
    }
    host.restart('process');
    const values = host.disk.list(`${STORE_DIR}/db-1`).find((name) => name.endsWith('.val'));
    host.disk.open(`${STORE_DIR}/db-1/${values}`, { create: false }).truncateSync(7000);
    for (const [sequence, index] of segments) host.write(`${LOG_DIR}/${segmentName(sequence, index)}`);
    try {
      return withStore(host, flags).backend.appliedIndex;
    } catch (err) {
      return (err as { code?: string }).code;
    }
  }

  // biome-ignore format: one case in each line
  test.each<[string, [number, number][], Partial<Flags>, unknown]>([
    ['goes back if the log is complete', [[0, 0], [1, 30]], {}, 10],
    ['goes back if the log has a whole segment before that flush', [[4, 5], [5, 15]], {}, 10],
    ['goes back if the only segment begins before that flush', [[4, 5]], {}, 10],
    ['is damaged if that flush is in the oldest of several segments', [[4, 15], [5, 30]], {}, 'ERR_CORRUPT'],
    ['is damaged if there is no log', [], {}, 'ERR_CORRUPT'],
    ['is left as it is with --on-disk-damage=stop', [[0, 0]], { onDiskDamage: 'stop' }, 'ERR_CORRUPT'],
  ])('%s', (_, segments, flags, expected) => {
    expect(reopen(segments, flags)).toBe(expected);
  });
});

describe('the log of a start', () => {
  test('is read from the index of the store, with older entries for members that lag', () => {
    const host = new Host();
    host.writeStore(AT_3, [recordOf('a')]);
    host.writeLog(VOTED, emptyEntries(1, 6));
    const { entries, older } = withLog(host, { snapshotCatchUpEntries: 2 }).log;
    expect([older, entries].map((some) => some.map(({ index }) => index).join())).toEqual(['2,3', '4,5,6']);
    expect(host.lines.map(({ msg }) => msg)).toEqual(['opened the write-ahead log']);
    expect(host.logged('opened')).toEqual([
      { 'applied-index': 3, entries: 3, 'last-index': 6, 'commit-index': 4, term: 2 },
    ]);
  });

  test('is blank when it is new, gives the store its owner, and opens without a warning', () => {
    const host = new Host();
    const storage = withStore(host);
    storage.createLog(OWN);
    const log = { owner: OWN, isBlank: true, hasServed: false, isAlone: false, voters: [], canRebuild: false };
    expect(storage.facts().log).toEqual(log);
    expect(storage.log).toMatchObject({ older: [], snapshots: [], cut: null, uncertain: false });
    host.restart();
    expect(withLog(host).facts()).toMatchObject({ store: { owner: OWN }, log });
    expect(host.lines).toMatchObject([{ level: 'info', fields: { 'last-index': 0, 'commit-index': 0, term: 0 } }]);
  });

  const first = (...names: string[]) => entriesOf(names.map(add), 1, 1);

  test.each([
    ['a vote', null, VOTED, [], { hasServed: false, isAlone: false }],
    ['its own first entry', null, null, first('a'), { hasServed: false, isAlone: true }],
    ["another member's first entry", null, null, first('b'), { isAlone: false }],
    ['an entry of a leader', null, VOTED, [...first('a', 'b'), ...emptyEntries(3, 3)], { hasServed: true }],
    ['nothing after a store of term 2', 'ab', null, [], { hasServed: true, isAlone: false }],
    ['the removal of the only peer', 'ab', VOTED, entriesOf([normal(), remove('b')], 4), { isAlone: true }],
  ])('with %s is not blank', (_, voters, hardState, entries, facts) => {
    const host = new Host();
    if (voters !== null)
      host.writeStore(
        AT_3,
        [...voters].map((name) => recordOf(name)),
      );
    host.writeLog(hardState, entries);
    expect(withLog(host).facts().log).toMatchObject({ isBlank: false, ...facts });
  });

  test('warns of a torn tail and of a missing mark', () => {
    const host = new Host();
    host.writeLog(VOTED, emptyEntries(1, 4));
    host.disk.unlink(MARK);
    host.disk.flipBit(`${LOG_DIR}/${FIRST_SEGMENT}`, 3000, 0);
    withLog(host);
    expect(host.logged('there was no readable mark beside the write-ahead log')).toEqual([{ dir: LOG_DIR }]);
    expect(host.logged('cut a torn tail')).toMatchObject([{ file: `${LOG_DIR}/${FIRST_SEGMENT}`, uncertain: true }]);
  });

  test.each([
    ['goes on after a snapshot', FIRST_SEGMENT, 'the log continues after a snapshot at 8'],
    ['has released its first entries', segmentName(1, 9), 'the log begins at entry 9'],
  ])('that %s shows that an empty store is the damaged part', (_, name, reason) => {
    const host = new Host();
    host.writeLog(VOTED, emptyEntries(9, 10));
    if (name !== FIRST_SEGMENT) host.disk.rename(`${LOG_DIR}/${FIRST_SEGMENT}`, `${LOG_DIR}/${name}`);
    expect(thrownBy(() => withLog(host))).toMatchObject({
      code: 'ERR_CORRUPT',
      message: expect.stringContaining(`the store is gone, and cannot be made of the log: ${reason}`),
    });
  });

  test('is the damaged part if it begins after a store that has data', () => {
    const host = new Host();
    host.writeStore(AT_3, [recordOf('a')]);
    host.writeLog(VOTED, emptyEntries(9, 10));
    expect(thrownBy(() => withLog(host))).toMatchObject({ code: 'ERR_WAL_GAP' });
  });

  test('is the damaged part if one of its bits has flipped', () => {
    const host = new Host();
    host.writeLog(VOTED, emptyEntries(1, 4));
    host.disk.flipBit(`${LOG_DIR}/${FIRST_SEGMENT}`, 120, 0);
    expect(thrownBy(() => withLog(host))).toMatchObject({ code: 'ERR_WAL_ROT' });
  });

  test('passes on an error of the disk', () => {
    const host = new Host();
    host.writeLog(VOTED, emptyEntries(1, 4));
    const storage = withStore(host);
    host.disk.open = () => {
      throw errorWith('EIO');
    };
    expect(thrownBy(() => storage.openLog())).toMatchObject({ code: 'EIO' });
  });
});

describe('a log that takes the place of a missing one', () => {
  const FOLLOWED = { ...VOTED, vote: idOf('b') };

  function replaced(hardState: typeof VOTED | null, applied = AT_3) {
    const host = new Host();
    host.writeStore(applied, [recordOf('a'), recordOf('b')]);
    host.writeLog(hardState, []);
    host.disk.removeTree(LOG_DIR);
    const storage = withStore(host);
    storage.replaceLog();
    return { host, storage };
  }

  test('begins after the store, keeps the vote, and withholds further ones', () => {
    const { host } = replaced(FOLLOWED);
    expect(host.logged('started a new log in place of a missing one')).toEqual([{ 'applied-index': 3, term: 2 }]);
    host.restart();
    expect(withLog(host).log).toMatchObject({ hardState: { ...FOLLOWED, commit: 3 }, entries: [], uncertain: true });
  });

  test('begins in the next term if the member had voted for itself', () => {
    const { host } = replaced(VOTED);
    host.restart();
    expect(withLog(host).log).toMatchObject({ hardState: { term: 3, vote: 0n, commit: 3 }, uncertain: true });
  });

  test('begins in term 0 if the member has never had another', () => {
    const { host } = replaced(null, { index: 0, term: 0 });
    expect(host.logged('started a new log')).toEqual([{ 'applied-index': 0, term: 0 }]);
  });

  test('may vote again once the member has appended entries of its own', () => {
    const { host, storage } = replaced(FOLLOWED);
    host.run(storage.append(FOLLOWED, entriesOf([remove('b')], 4)));
    const expected = { hardState: FOLLOWED, entries: [{ index: 4 }], uncertain: false };
    expect(storage.log).toMatchObject(expected);
    host.run(storage.close());
    host.restart();
    expect(withLog(host).log).toMatchObject(expected);
  });
});

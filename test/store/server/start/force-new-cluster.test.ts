import { describe, expect, test } from 'vitest';
import { hex } from '../../../../src/base/util/bytes/hex.js';
import type { Entry, HardState } from '../../../../src/base/wire/index.js';
import { ConfChange } from '../../../../src/base/wire/index.js';
import { forceNewCluster } from '../../../../src/store/server/start/bootstrap.js';
import { Storage } from '../../../../src/store/server/start/storage.js';
import { memberChange } from '../../../../src/store/server/state/conf-changes.js';
import type { MemberRecord } from '../../../../src/store/server/state/member-record.js';
import { Wal } from '../../../../src/store/storage/wal/index.js';
import { Host, LOG_DIR, MARK } from './host.js';
import { add, emptyEntries, entriesOf, flagsOf, idOf, normal, OWN, recordOf, urlsOf } from './members.js';

const APPLIED = { index: 3, term: 2 };
const HISTORY = '/d/member/backup.history';

/** Forces a new cluster on a store at index 3, and reads the log after a power cut. */
function force(members: MemberRecord[], hardState: HardState | null, entries: Entry[] = []) {
  const host = new Host();
  host.writeStore(APPLIED, members);
  host.writeLog(hardState, [...emptyEntries(1, 3), ...entries]);
  host.write(HISTORY);
  const storage = new Storage(host.env, flagsOf());
  host.run(storage.openStore());
  storage.openLog();
  host.run(forceNewCluster(host.env, flagsOf(), storage));
  const [kept, forced] = [host.logged('keeping WAL entries'), host.logged('forcing restart member')];
  host.restart();
  const log = Wal.open(host.disk, LOG_DIR, APPLIED, { markFile: MARK });
  const added = log.entries
    .slice(entries.length)
    .map(({ index, term, data }) => ({ index, term, ...memberChange(ConfChange.decode(data)) }));
  return { host, kept, forced, added, hardState: log.hardState };
}

describe('a forced cluster', () => {
  test('commits the whole log, and removes every other member that the store or the log has', () => {
    const members = [recordOf('a'), recordOf('b'), recordOf('c', true)];
    const voted = { term: 5, vote: idOf('b'), commit: 4 };
    const { added, hardState, kept, forced } = force(members, voted, entriesOf([normal(), add('d'), normal()], 4));
    expect(added).toEqual(
      [...'bcd'].map((name, i) => ({ index: 7 + i, term: 5, kind: 'remove', id: idOf(name), member: null })),
    );
    expect(hardState).toEqual({ ...voted, commit: 9 });
    expect(kept).toMatchObject([{ 'entry-index': 5, 'commit-index-from-wal': 4, 'number-of-kept-entries': 2 }]);
    expect(forced).toEqual([
      {
        caller: 'store/server/start/bootstrap.ts',
        'cluster-id': hex(OWN.clusterId),
        'local-member-id': hex(OWN.nodeId),
        'wal-commit-index': 4,
        'commit-index': 9,
      },
    ]);
  });

  test('goes on from the store if the log has no hard state, and leaves the history of its backup', () => {
    const { host, added, hardState, kept } = force([recordOf('a'), recordOf('b')], null);
    expect(added).toMatchObject([{ index: 4, term: 2, kind: 'remove' }]);
    expect([hardState, kept]).toEqual([{ term: 2, vote: 0n, commit: 4 }, []]);
    expect(host.read(HISTORY)).toBeNull();
  });

  test.each([
    ['promotes a learner', [recordOf('a', true)], { kind: 'promote' }],
    ['adds a member that it does not list', [], { kind: 'add', member: { peerUrls: urlsOf('a'), isLearner: false } }],
  ])('first %s, so that it always has a voter', (_, own, first) => {
    expect(force([recordOf('b'), ...own], { term: 2, vote: 0n, commit: 3 }).added).toMatchObject([
      { id: OWN.nodeId, ...first },
      { kind: 'remove', id: idOf('b') },
    ]);
  });
});

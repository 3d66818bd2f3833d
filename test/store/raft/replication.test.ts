import { describe, expect, it } from 'vitest';
import type { Entry, OlderLog, SnapshotMeta } from '../../../src/store/raft/index.js';
import { MessageKind as K, ProgressState } from '../../../src/store/raft/index.js';
import type { Driver, DriverOptions } from './support/driver.js';
import { beat, follower, leader, newLeader, snapshotAt, to } from './support/driver.js';
import { entries } from './support/solo.js';

const { Probe, Replicate, Snapshot } = ProgressState;

const unreachable = (d: Driver, id = 3n) => d.input((raft) => raft.reportUnreachable(id));

// Each entry counts 32 bytes beside its data.
describe('appends to a member that keeps up', () => {
  it('are filled up to maxAppendBytes', () => {
    expect(to(3, leader({ maxAppendBytes: 66 }).propose('a', 'b', 'c'))).toEqual([
      '1->3 MsgApp term=1 prev=1/1 commit=1 [1/2 a, 1/3 b]',
      '1->3 MsgApp term=1 prev=1/3 commit=1 [1/4 c]',
    ]);
  });

  it.each<DriverOptions>([{ maxInflightMessages: 2 }, { maxInflightBytes: 66 }])(
    'wait for an acknowledgement when the window of %j is full',
    (limit) => {
      const d = leader({ maxAppendBytes: 1, ...limit });
      expect(to(3, d.propose('a', 'b', 'c', 'd'))).toHaveLength(2);
      expect(to(3, d.ack(3, 2))).toEqual(['1->3 MsgApp term=1 prev=1/3 commit=2 [1/4 c]']);
    },
  );

  it('take no room in the window if they are empty', () => {
    const d = leader({ maxInflightMessages: 1 });
    d.propose('a');
    d.ack(3, 2);
    expect(to(3, d.propose('b'))).toEqual(['1->3 MsgApp term=1 prev=1/2 commit=2 [1/3 b]']);
  });

  it('announce the commit index again until it has gone out with entries that reach it', () => {
    const d = leader({ maxAppendBytes: 1, maxInflightMessages: 1 });
    d.propose('a', 'b');
    for (const index of [2, 3]) d.ack(2, index);
    expect(beat(d)).toEqual(['1->3 MsgApp term=1 prev=1/2 commit=3']);
    expect(d.ack(3, 2)).toEqual(['1->3 MsgApp term=1 prev=1/2 commit=3 [1/3 b]']);
    expect(d.ack(3, 3)).toEqual([]);
  });
});

describe('the response to a heartbeat', () => {
  it('causes no append if the member has everything', () => expect(beat(leader())).toEqual([]));

  it('causes one empty append for each heartbeat if entries are not acknowledged', () => {
    const d = leader();
    d.propose('a');
    expect(d.step(K.HeartbeatResp, 3)).toEqual([]);
    expect(beat(d)).toEqual(['1->3 MsgApp term=1 prev=1/2 commit=1']);
    expect(d.step(K.HeartbeatResp, 3)).toEqual([]);
  });

  it('causes no append before the first heartbeat of the term', () => {
    expect(newLeader().step(K.HeartbeatResp, 3)).toEqual([]);
  });

  it('causes a probe of a member that was unreachable, even if it has everything', () => {
    const d = leader();
    expect([unreachable(d), d.traced]).toEqual([[], ['takes 3 for unreachable']]);
    expect(beat(d)).toEqual(['1->3 MsgApp term=1 prev=1/1 commit=1']);
    d.ack(3, 1);
    expect(d.peer(3)?.state).toBe(Replicate);
  });

  it.each([
    ['with its entries up to 1 KiB', [992], 1],
    ['without its entries above 1 KiB', [993], 0],
    ['without its entries if only the first fits 1 KiB', [992, 0], 0],
  ])('repeats a probe %s', (_, sizes, count) => {
    const d = leader();
    unreachable(d);
    d.propose(...sizes.map((size) => 'x'.repeat(size)));
    beat(d);
    expect(d.sent.map((m) => [m.index, m.entries.length])).toEqual([[1, count]]);
    expect(to(3, d.propose('more'))).toEqual([]);
  });

  it('sends a first probe with its entries, however large they are', () => {
    const d = leader();
    d.propose('x'.repeat(2000));
    d.ack(3, 2);
    d.tick();
    d.step(K.HeartbeatResp, 3, { reject: true, session: 7, index: 1 });
    expect(d.sent.map((m) => [m.index, m.entries.length])).toEqual([[1, 1]]);
  });
});

describe('a probe', () => {
  it('is not ended by an acknowledgement of less than is known to match', () => {
    const d = leader();
    d.propose('a');
    d.ack(3, 2);
    unreachable(d);
    d.ack(3, 1);
    expect(d.peer(3)?.state).toBe(Probe);
  });

  it('asks for a response even if it carries only the commit index', () => {
    const d = leader({ voters: [1, 2, 3, 4, 5] });
    d.propose('a');
    d.ack(3, 2);
    unreachable(d);
    expect(to(3, d.ack(2, 2))).toEqual(['1->3 MsgApp term=1 prev=1/2 commit=2']);
  });

  it.each([
    ['skips the entries of higher terms than the member has', 1, '1->3 MsgApp term=3 prev=1/1 [2/2]'],
    ['goes to the hint if the refusal has no term', 0, '1->3 MsgApp term=3 prev=2/2 [2/3]'],
  ])('%s', (_, logTerm, probe) => {
    const d = newLeader({ log: entries([1, 2, 2, 2]), maxAppendBytes: 1 });
    const refusal = { reject: true, index: 4, rejectHint: 2, logTerm };
    expect(d.step(K.AppResp, 3, refusal)).toEqual([probe]);
    expect([d.step(K.AppResp, 3, refusal), d.traced]).toEqual([[], []]);
  });

  it('is not begun by a report about the leader, a stranger or a member that is probed already', () => {
    const d = newLeader();
    for (const id of [1n, 9n, 3n]) expect([unreachable(d, id), d.traced]).toEqual([[], []]);
  });

  it('is not begun by a follower', () => {
    const d = follower();
    expect([unreachable(d), d.traced]).toEqual([[], []]);
  });
});

describe('a member that needs compacted entries', () => {
  /** Member 3 has entry 1 of 4. The leader has committed all four and compacted three. */
  function lagging(snapshot: SnapshotMeta | null, options: DriverOptions = {}): Driver {
    const d = leader({ snapshotSource: () => snapshot, ...options });
    d.propose('a', 'b', 'c');
    d.ack(2, 4);
    d.input((raft) => raft.compact(3));
    return d;
  }

  /** The snapshot at `index` is on its way to member 3. */
  function sending(index: number): Driver {
    const d = lagging(snapshotAt(1, index));
    unreachable(d);
    return d;
  }

  const report = (d: Driver, ok: boolean, id = 3n) => d.input((raft) => raft.reportSnapshot(id, ok));

  it.each([3, 4])('gets the snapshot at %i, and then nothing but heartbeats', (index) => {
    const d = lagging(snapshotAt(1, index));
    expect(unreachable(d)).toEqual([`1->3 MsgSnap term=1 snapshot=1/${index} voters=1,2,3`]);
    expect(d.traced).toContain(`sends snapshot 1/${index} to 3, which needs 2`);
    expect(d.peer(3)).toMatchObject({ state: Snapshot, next: index + 1 });
    expect([to(3, d.propose('d')), beat(d)]).toEqual([[], []]);
  });

  it.each([
    ['none is ready', null, 'has no snapshot ready for 3'],
    ['it ends before the log begins', snapshotAt(1, 2), 'has only snapshot 2, before the first entry 4'],
  ])('gets no snapshot if %s, and the leader looks again only after a heartbeat', (_, snapshot, line) => {
    const d = lagging(snapshot);
    expect([unreachable(d), d.traced]).toEqual([[], ['takes 3 for unreachable', line]]);
    d.propose('d');
    expect(d.traced).toEqual([]);
    expect([beat(d), d.traced]).toEqual([[], [line]]);
  });

  it('gets no snapshot before it has answered since the last check of the quorum', () => {
    const d = lagging(snapshotAt(1, 3));
    d.tick(10);
    expect(unreachable(d)).toEqual([]);
    expect(beat(d)).toEqual(['1->3 MsgSnap term=1 snapshot=1/3 voters=1,2,3']);
  });

  it('stops the leader if the snapshot holds entries that are not committed', () => {
    expect(() => sending(5)).toThrow('raft: snapshot 5, commit 4');
  });

  it('is probed after the snapshot that it took, when it has answered a heartbeat', () => {
    const d = sending(3);
    expect([report(d, true), d.traced]).toEqual([[], ['hears that 3 took snapshot 3']]);
    expect(to(3, d.propose('d'))).toEqual([]);
    expect(beat(d)).toEqual(['1->3 MsgApp term=1 prev=1/3 commit=4 [1/4 c, 1/5 d]']);
  });

  it('gets the snapshot again if it did not take it', () => {
    const d = sending(3);
    expect([report(d, false), d.traced]).toEqual([[], ['hears that 3 did not take snapshot 3']]);
    expect(beat(d)).toEqual(['1->3 MsgSnap term=1 snapshot=1/3 voters=1,2,3']);
  });

  it('gets entries again as soon as its log reaches that of the leader', () => {
    const d = sending(4);
    expect([d.ack(3, 2), d.peer(3)?.state]).toEqual([[], Snapshot]);
    expect(d.ack(3, 3)).toEqual(['1->3 MsgApp term=1 prev=1/3 commit=4 [1/4 c]']);
    expect(d.traced).toEqual(['replicates to 3 again, snapshot 4 or not']);
  });

  it('may acknowledge more than the snapshot holds, and still lack compacted entries', () => {
    const d = sending(3);
    d.propose('d', 'e');
    d.ack(2, 6);
    d.input((raft) => raft.compact(6));
    d.ack(3, 4);
    expect(d.peer(3)).toMatchObject({ match: 4, next: 5, state: Snapshot });
  });

  it('is the only member whose report of a snapshot counts', () => {
    const d = sending(3);
    for (const id of [2n, 9n]) expect([report(d, false, id), d.traced]).toEqual([[], []]);
    expect(d.peer(2)?.state).toBe(Replicate);
  });

  describe('and that the older log serves', () => {
    /** An older log that gives one entry at a time, and records what it is asked for. */
    function withOlderLog(options: DriverOptions = {}) {
      const older = { isAtHand: true, isKept: true, asked: [] as unknown[] };
      const log: OlderLog = {
        termAt: (id) => (id === 3n && older.isKept ? 1 : -1),
        read(id, from, last, maxBytes): Entry[] {
          older.asked = [id, from, last, maxBytes];
          return older.isAtHand ? entries([1], from) : [];
        },
      };
      return { d: lagging(snapshotAt(1, 4), { ...options, olderLog: log }), older };
    }

    it('gets the older entries and then those in memory, without a snapshot', () => {
      const { d, older } = withOlderLog({ maxAppendBytes: 500 });
      expect(unreachable(d)).toEqual(['1->3 MsgApp term=1 prev=1/1 commit=4 [1/2]']);
      expect(older.asked).toEqual([3n, 2, 3, 500]);
      expect(d.ack(3, 2)).toEqual([
        '1->3 MsgApp term=1 prev=1/2 commit=4 [1/3]',
        '1->3 MsgApp term=1 prev=1/3 commit=4 [1/4 c]',
      ]);
    });

    it('gets nothing until the older entries are at hand', () => {
      const { d, older } = withOlderLog();
      older.isAtHand = false;
      expect(unreachable(d)).toEqual([]);
      older.isAtHand = true;
      expect(d.input((raft) => raft.replicate())).toEqual(['1->3 MsgApp term=1 prev=1/1 commit=4 [1/2]']);
    });

    it('gets a repeated probe without entries', () => {
      const { d } = withOlderLog();
      unreachable(d);
      expect(beat(d)).toEqual(['1->3 MsgApp term=1 prev=1/1 commit=4']);
    });

    it('gets a snapshot once the older log is no longer kept', () => {
      const { d, older } = withOlderLog();
      older.isKept = false;
      expect(unreachable(d)).toEqual(['1->3 MsgSnap term=1 snapshot=1/4 voters=1,2,3']);
    });

    it('stops the leader if the older log gives an entry the term 0', () => {
      const d = lagging(null, { olderLog: { termAt: () => 0, read: (_, from) => entries([1], from) } });
      expect(() => unreachable(d)).toThrow('raft: an append after 1 without its term');
    });
  });
});

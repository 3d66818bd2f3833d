import { describe, expect, it, vi } from 'vitest';
import type { WatchCreateRequest } from '../../../../src/base/wire/index.js';
import { FilterType } from '../../../../src/base/wire/index.js';
import { EventSlabs } from '../../../../src/store/mvcc/watch/change.js';
import type { RoundHub, RoundLimits } from '../../../../src/store/mvcc/watch/watch-round.js';
import { WatchRound } from '../../../../src/store/mvcc/watch/watch-round.js';
import type { Watcher } from '../../../../src/store/mvcc/watch/watcher.js';
import { CLOSED } from '../../../../src/store/mvcc/watch/watcher.js';
import { firstKeys, VALUE } from '../read/support/observed-store.js';
import { opDel, opPut } from '../support/requests.js';
import { bytesOf, loneWatcher, showEvents, WatchedStore } from './support/watched-store.js';

const cursors = (watchers: Iterable<Watcher>): string => [...watchers].map(({ id, next }) => `${id}>${next}`).join(' ');

/** A round with a hub that writes down what it is told. `0>5` says that watcher 0 goes on at revision 5. */
class Pass implements RoundHub {
  readonly round: WatchRound;
  readonly watchers: Watcher[];
  /** Ids of the watchers whose stream is full after each response. */
  readonly slow = new Set<unknown>();
  readonly #subject: WatchedStore;
  #told: string[] = [];

  constructor(subject: WatchedStore, inits: Partial<WatchCreateRequest>[] = [{}], limits: Partial<RoundLimits> = {}) {
    this.#subject = subject;
    this.watchers = inits.map((init, watchId) => loneWatcher({ watchId, ...init }));
    const all = { to: subject.store.currentRev, sliceRows: 3, pieceBytes: 1e9, revisionBytesMax: 1e9, ...limits };
    this.round = new WatchRound(this, subject.space, this.watchers, all, new EventSlabs());
  }

  /** Runs so many turns, by default all. @returns what the hub was told since the last call */
  told(turns?: number): string[] {
    this.#subject.loop.run(turns);
    return this.#told.splice(0);
  }

  deliver({ id, stream }: Watcher, upTo: number, events: readonly Buffer[], bytes: number): void {
    expect(bytes).toBe(bytesOf(events));
    this.#told.push([id, `@${upTo}`, ...showEvents(events)].join(' '));
    stream.full = this.slow.has(id);
  }

  enqueue(watcher: Watcher): void {
    this.#told.push(`left ${cursors([watcher])}`);
  }

  compacted({ id }: Watcher): void {
    this.#told.push(`compacted ${id}`);
  }

  roundDone(_round: WatchRound, members: Iterable<Watcher>, largeRev?: number): void {
    this.#told.push(`done ${cursors(members)}${largeRev === undefined ? '' : ` before ${largeRev}`}`.trim());
  }

  roundWaits(): void {
    this.#told.push('waits');
  }

  failed(err: Error): void {
    this.#told.push(err.message);
  }
}

/** Makes the revisions from 2 to 10, each a put of the key k. */
const nine = (): WatchedStore => new WatchedStore().put('k', 'v', 9).toDisk();

describe('a round', () => {
  it('sends each slice but its last revision, and the last slice together with the end', () => {
    const subject = nine();
    expect(new Pass(subject).told()).toEqual([
      '0 @3 k@2 k@3',
      '0 @6 k@4 k@5 k@6',
      '0 @10 k@7 k@8 k@9 k@10',
      'done 0>11',
    ]);
    expect([subject.disk.openCursors.size, subject.disk.fetches]).toEqual([0, []]);
  });

  it('reads from the earliest cursor to its last revision, with a cursor that reuses its memory', () => {
    const subject = nine();
    const scan = vi.spyOn(subject.backend, 'scan');
    const pass = new Pass(subject, [{ startRevision: 6 }, { startRevision: 5 }], { to: 6 });
    expect(pass.told()).toEqual(['0 @6 k@6', '1 @6 k@5 k@6', 'done 0>7 1>7']);
    expect([subject.disk.scans, scan.mock.calls[0]![3]]).toEqual([[[5, 7]], { reuse: true }]);
  });

  it('takes a short slice for the last one', () => {
    const pass = new Pass(nine(), [{ startRevision: 9 }], { to: 12 });
    expect(pass.told()).toEqual(['0 @12 k@9 k@10', 'done 0>13']);
  });

  it('sends a revision at once if a later row shows that it is complete, and nothing for a slice without events', () => {
    const subject = new WatchedStore().put('k', '', 2).put('other', '', 4).put('k').put('other');
    expect(new Pass(subject).told()).toEqual(['0 @3 k@2 k@3', '0 @9 k@8', 'done 0>10']);
  });

  it('tells the watchers with which it shares a stream', () => {
    const { round, watchers } = new Pass(nine(), [{}, {}]);
    expect([round.sharesStream([loneWatcher(), watchers[1]!]), round.sharesStream([loneWatcher()])]).toEqual([
      true,
      false,
    ]);
  });

  it('sends nothing more to a cancelled watcher, and stops reading when none is left', () => {
    const subject = nine();
    const pass = new Pass(subject, [{}, {}]);
    pass.watchers[0]!.state = CLOSED;
    expect(pass.told(1)).toEqual(['1 @3 k@2 k@3']);
    pass.watchers[1]!.state = CLOSED;
    expect([pass.told(), subject.disk.slicesRead, subject.disk.openCursors.size]).toEqual([['done'], 2, 0]);
  });

  it('sends nothing to a watcher that the response to another one has cancelled', () => {
    const pass = new Pass(nine(), [{}, {}]);
    const deliver = pass.deliver.bind(pass);
    pass.deliver = (...args) => {
      deliver(...args);
      pass.watchers[1]!.state = CLOSED;
    };
    expect(pass.told(1)).toEqual(['0 @3 k@2 k@3']);
  });

  it('cancels the open watchers that a compaction has passed, although the index has lost their key (W6)', () => {
    const subject = new WatchedStore().put('k1', '', 2).write(opDel('k1')).put('k2', '', 2);
    subject.disk.hold();
    const pass = new Pass(
      subject,
      [2, 2, 5].map((startRevision) => ({ startRevision, prevKv: true })),
    );
    pass.watchers[1]!.state = CLOSED;
    subject.compact(5);
    subject.loop.run();
    subject.disk.release();
    expect(pass.told()).toEqual(['compacted 0', '2 @6 k2@5 k2@6<', 'done 2>7']);
  });

  it.each([
    ['a slice', 0],
    ['previous rows', 1],
  ])('reports a failed read of %s, and closes its cursor', (_, turns) => {
    const subject = nine();
    const pass = new Pass(subject, [{ prevKv: true }]);
    pass.told(turns);
    const { message } = subject.disk.fail();
    expect([pass.told(), subject.disk.openCursors.size]).toEqual([[message], 0]);
  });

  it.each([
    ['a slice', {}, 1, '0>4'],
    ['previous rows', { prevKv: true }, 3, '0>4'],
    ['the end, with events that are not sent yet', {}, 3, '0>7'],
  ])(
    'that is aborted while it reads %s returns its open watchers after what they were sent',
    (_, init, turns, next) => {
      const subject = nine();
      const pass = new Pass(subject, [init, init]);
      pass.told(turns);
      pass.watchers[1]!.state = CLOSED;
      expect(cursors(pass.round.abort())).toBe(next);
      expect([pass.told(), subject.disk.openCursors.size]).toEqual([[], 0]);
    },
  );
});

describe('a round with full streams (W10)', () => {
  it('waits without reading, and goes on when a stream has room', () => {
    const subject = nine();
    const pass = new Pass(subject);
    pass.slow.add(0);
    pass.round.resume();
    expect([pass.round.isWaiting, pass.told(), pass.round.isWaiting]).toEqual([false, ['0 @3 k@2 k@3', 'waits'], true]);
    pass.round.resume();
    expect([pass.told(), subject.disk.slicesRead]).toEqual([[], 1]);
    pass.watchers[0]!.stream.full = false;
    pass.round.resume();
    expect([pass.round.isWaiting, pass.told()]).toEqual([false, ['0 @6 k@4 k@5 k@6', 'waits']]);
  });

  it('ends without another read if its last watcher is cancelled while it waits', () => {
    const subject = new WatchedStore().put('k', 'v', 9).toDisk();
    const pass = new Pass(subject, [{ prevKv: true }]);
    pass.slow.add(0);
    pass.told();
    pass.watchers[0]!.state = CLOSED;
    pass.round.resume();
    expect([pass.told(0), subject.disk.slicesRead, subject.disk.openCursors.size]).toEqual([['done'], 1, 0]);
  });

  it('lets a slow watcher leave after what it was sent, and goes on for the others', () => {
    const pass = new Pass(nine(), [{}, {}]);
    pass.slow.add(0);
    expect(pass.told().slice(2)).toEqual(['left 0>4', '1 @6 k@4 k@5 k@6', '1 @10 k@7 k@8 k@9 k@10', 'done 1>11']);
  });

  it('fetches no more previous rows once the watchers that wanted them are gone', () => {
    const subject = nine();
    const pass = new Pass(subject, [{ prevKv: true }, {}]);
    pass.watchers[0]!.state = CLOSED;
    expect([pass.told().at(-1), subject.disk.fetches]).toEqual(['done 1>11', []]);
  });
});

describe('the previous rows of a round (W12)', () => {
  it('are fetched a piece at a time, up to the end of a revision, and only the watchers that want them get them', () => {
    const subject = new WatchedStore().fill(7).put('k000', VALUE).put('k001', VALUE).put('k002', VALUE);
    subject.write(opPut('k003', VALUE), opPut('k004', VALUE), opPut('k005', VALUE)).put('other').toDisk();
    // Each event lacks 200 bytes.
    const inits = [
      { startRevision: 3, prevKv: true },
      { startRevision: 5, key: 'k002', rangeEnd: '' },
    ];
    expect(new Pass(subject, inits, { sliceRows: 100, pieceBytes: 400 }).told()).toEqual([
      '0 @7 k000@3<vvv k001@4<vvv k002@5<vvv k003@6<vvv k004@6<vvv k005@6<vvv',
      '1 @7 k002@5',
      'done 0>8 1>8',
    ]);
    expect(subject.disk.fetches.map(({ length }) => length)).toEqual([2, 4]);
  });
});

describe('the responses of a round (W5)', () => {
  const LONG = { sliceRows: 2000 };

  it('have 1000 revisions, and a round that then waits has moved the cursor past them', () => {
    const subject = new WatchedStore().fill(2).put('k', '', 1002);
    const pass = new Pass(subject, [{}], LONG);
    pass.slow.add(0);
    expect(pass.told()).toEqual(['0 @1001 k000@2 (999 more) k@1001', 'waits']);
    expect(cursors(pass.round.abort())).toBe('0>1002');
  });

  it('end after the revision with which they reach 1 MiB', () => {
    // An event has 21 bytes beside this value.
    const subject = new WatchedStore()
      .put('k', 'v'.repeat(2 ** 19 - 21), 2)
      .put('k')
      .put('other');
    expect(new Pass(subject, [{}], LONG).told().map((told) => told.replace(/@\d+ /, ''))).toEqual([
      '0 k@2 k@3',
      '0 k@4',
      'done 0>6',
    ]);
  });

  it('do not end within a revision', () => {
    const large = 'v'.repeat(2 ** 20);
    const subject = new WatchedStore().write(opPut('k1', large), opPut('k2'));
    expect(new Pass(subject, [{}], LONG).told()).toEqual(['0 @2 k1@2 k2@2', 'done 0>3']);
  });

  it.each([
    [0, ['0 @3 k@2 k@3', '0 @4 k@4']],
    [-1, ['0 @4 k@2 k@3 k@4']],
  ])('of the last slice do not wait for the end if their changes hold 1 MiB: %i bytes more', (more, said) => {
    // A change holds 406 bytes beside this value.
    const subject = new WatchedStore().put('k', 'v'.repeat(2 ** 19 - 406)).put('k', 'v'.repeat(2 ** 19 - 406 + more));
    expect(new Pass(subject.put('k'), [{}], LONG).told()).toEqual([...said, 'done 0>5']);
  });

  it('count towards that only since the last time that all were sent', () => {
    const subject = new WatchedStore().put('k', 'v'.repeat(2 ** 20)).put('k', '', 4);
    expect(new Pass(subject).told().slice(-2)).toEqual(['0 @6 k@4 k@5 k@6', 'done 0>7']);
  });

  /** Makes five revisions that rewrite a key. The first two changes hold 1 MiB with their previous rows, plus `more` bytes. */
  function rewritten(more: number): WatchedStore {
    const subject = new WatchedStore().fill(5, '');
    const bytes = [2 ** 18 - 225, 2 ** 18 - 225 + more / 2, 0, 0, 0];
    for (const [i, key] of firstKeys(5).entries()) subject.put(key, 'v'.repeat(bytes[i]!));
    return subject.toDisk();
  }

  it.each([
    [0, 1, 4],
    [-2, 1, 5],
    [0, 1e9, 6],
  ])(
    'are sent between two pieces once all changes hold 1 MiB: %i bytes more, pieces of %i bytes',
    (more, pieceBytes, upTo) => {
      const pass = new Pass(rewritten(more), [{ startRevision: 3, prevKv: true }], { ...LONG, pieceBytes });
      expect(pass.told()[0]).toMatch(`0 @${upTo} k000@3<`);
    },
  );

  it('are not repeated if the round is aborted during the next fetch', () => {
    const pass = new Pass(rewritten(0), [{ startRevision: 3, prevKv: true }], { ...LONG, pieceBytes: 1 });
    expect([pass.told(3), cursors(pass.round.abort())]).toEqual([['0 @4 k000@3< k001@4<'], '0>5']);
  });
});

describe('a large revision in a round', () => {
  /** Revision 4 rewrites two keys. Each of its changes holds 490 bytes, and 200 more with its previous row. */
  const history = (): WatchedStore => new WatchedStore().fill(2).put('k', VALUE).fill(2).put('k');
  const FROM_3 = { startRevision: 3 };

  it.each<[string, Partial<WatchCreateRequest>[], number, number]>([
    ['its changes', [FROM_3], 100, 2 * 490],
    ['its changes in all slices', [FROM_3], 2, 2 * 490],
    ['their previous rows', [{ ...FROM_3, prevKv: true }], 100, 2 * 690],
    ['24 bytes for each further audience', [FROM_3, FROM_3, { ...FROM_3, key: 'j' }], 100, 2 * 514],
  ])('is measured with %s, and the round stops before it', (_, inits, sliceRows, bytes) => {
    const subject = history();
    expect(new Pass(subject, inits, { sliceRows, revisionBytesMax: bytes }).told().at(-1)).toMatch(/^done 0>6/);
    const told = new Pass(subject, inits, { sliceRows, revisionBytesMax: bytes - 1 }).told();
    expect(told.sort()).toEqual([
      ...inits.map((_, id) => `${id} @3 k@3`),
      `done ${inits.map((_, id) => `${id}>4`).join(' ')} before 4`,
    ]);
    expect(subject.disk.openCursors.size).toBe(0);
  });

  it.each<[string, Partial<WatchCreateRequest>]>([
    ['has only one change for its watchers', { key: 'k001', rangeEnd: '' }],
    ['is dropped by the filters of its watchers', { filters: [FilterType.NOPUT] }],
  ])('does not stop the round if it %s', (_, init) => {
    expect(new Pass(history(), [init], { revisionBytesMax: 1 }).told().at(-1)).toBe('done 0>6');
  });
});

import { describe, expect, test } from 'vitest';
import { crc32c } from '../../../../src/base/util/bytes/crc32c.js';
import type { Disk, FileIdentity } from '../../../../src/base/util/interfaces/env.js';
import { wait } from '../../../../src/base/util/time/task.js';
import type { History } from '../../../../src/store/server/backup/history.js';
import {
  forgetHistory,
  isHistory,
  newHistory,
  readHistory,
  readState,
  supersedes,
  writeHistory,
  writeState,
} from '../../../../src/store/server/backup/history.js';
import { HISTORY } from './files.js';
import { WALL } from './machine.js';
import { Member } from './member.js';

const OURS = { name: HISTORY, epoch: 3 };
const HISTORY_FILE = '/data/member/backup.history';
const STATE_FILE = '/data/member/backup.state';

function setUp() {
  const member = new Member();
  const { disk } = member;
  const save = (history: History) => member.run(wait((done) => writeHistory(disk, '/data', history, done)));
  const saveState = () => member.run(wait((done) => writeState(disk, '/data', OURS, { ages: [[5, 70]] }, done)));
  return { member, disk, save, saveState };
}

describe('a new history', () => {
  test('is named after the time in seconds, the cluster and a random number', () => {
    const { env } = new Member();
    const [a, b] = [newHistory(env, 0xc1n, 4), newHistory(env, 0xc1n, 4)];
    expect(a).toEqual({ name: expect.stringMatching(/^1800000000-c1-[0-9a-f]{8}$/), epoch: 4 });
    expect(b.name).not.toBe(a.name);
  });

  test('has a valid name even if the clock shows a time before 1970', () => {
    const member = new Member();
    member.wallErrorMs = -2 * WALL;
    expect(newHistory(member.env, 1n, 1).name).toMatch(/^0000000000-1-/);
  });
});

test.each([
  [OURS, true],
  [{ name: '1700000000000-cdf818194e3a8c32-5be0c1d7', epoch: 1 }, true],
  [null, false],
  [{ name: HISTORY }, false],
  [{ name: [HISTORY], epoch: 1 }, false],
  [{ name: `../${HISTORY}`, epoch: 1 }, false],
  [{ name: `${HISTORY}/..`, epoch: 1 }, false],
  [{ name: '170000000-c1-0000000a', epoch: 1 }, false],
])('whether %j from a peer or a file is a history: %s', (value, expected) => {
  expect(isHistory(value)).toBe(expected);
});

test.each([
  ['z', 4, true],
  ['a', 3, true],
  ['m', 3, false],
  ['z', 3, false],
  ['a', 2, false],
])('whether a member leaves the history m of epoch 3 for %s of epoch %d: %s', (name, epoch, expected) => {
  expect(supersedes({ name, epoch }, { name: 'm', epoch: 3 })).toBe(expected);
  expect(supersedes({ name, epoch }, null)).toBe(true);
});

describe('the file backup.history', () => {
  test('has the name, the epoch and their checksum, and survives a power cut', () => {
    const { disk, save } = setUp();
    save({ ...OURS, epoch: 1_000_000 });
    save(OURS);
    disk.crash('none');
    expect(disk.read(HISTORY_FILE, 0, 200).toString()).toBe(
      `${HISTORY} 3 ${crc32c(Buffer.from(`${HISTORY} 3`)) >>> 0}\n`,
    );
    expect(readHistory(disk, '/data')).toEqual(OURS);
  });

  test('is ignored if it is missing, is damaged, or has no valid name', () => {
    const { disk, save } = setUp();
    expect(readHistory(disk, '/data')).toBeNull();
    save(OURS);
    disk.flipBit(HISTORY_FILE, 0, 0);
    expect(readHistory(disk, '/data')).toBeNull();
    save({ name: '..', epoch: 1 });
    expect(readHistory(disk, '/data')).toBeNull();
  });

  test('stays removed after a power cut, and may be removed twice', () => {
    const { disk, save } = setUp();
    save(OURS);
    forgetHistory(disk, '/data');
    disk.crash('none');
    expect(disk.size(HISTORY_FILE)).toBe(-1);
    forgetHistory(disk, '/data');
  });

  test('is removed even if it is empty', () => {
    const { disk } = setUp();
    disk.open(HISTORY_FILE, { create: true }).close();
    forgetHistory(disk, '/data');
    expect(disk.size(HISTORY_FILE)).toBe(-1);
  });
});

describe('the file backup.state', () => {
  const file = (inode: string, createdAt: string, mount = 'boot'): FileIdentity => ({ inode, createdAt, mount });

  test.each([
    ['the same file', file('1', 'noon'), file('1', 'noon'), 'same'],
    ['the same file after a reboot', file('1', 'noon'), file('1', 'noon', 'other'), 'unknown'],
    ['another file', file('1', 'noon'), file('2', 'night'), 'copy'],
    ['another file without a time of creation', file('1', ''), file('2', ''), 'copy'],
    ['a file that was numbered anew', file('1', 'noon'), file('2', 'noon'), 'unknown'],
    ['a file that had no identity', null, file('1', ''), 'unknown'],
    ['a file that has no identity now', file('1', ''), null, 'unknown'],
  ])('gives the origin of %s, and the ages', (_, then, now, origin) => {
    const { disk, saveState } = setUp();
    const identify = (identity: FileIdentity | null) =>
      Object.assign(disk, { identify: identity === null ? undefined : ((() => identity) satisfies Disk['identify']) });
    identify(then);
    saveState();
    identify(now);
    expect(readState(disk, '/data', OURS)).toEqual({ origin, ages: [[5, 70]] });
  });

  test('tells nothing if it is missing, is damaged, or belongs to another history', () => {
    const { disk, saveState } = setUp();
    const nothing = { origin: 'unknown', ages: [] };
    expect(readState(disk, '/data', OURS)).toEqual(nothing);
    saveState();
    expect(readState(disk, '/data', { name: 'other', epoch: 3 })).toEqual(nothing);
    disk.flipBit(STATE_FILE, disk.size(STATE_FILE) - 2, 0);
    expect(readState(disk, '/data', OURS)).toEqual(nothing);
  });
});

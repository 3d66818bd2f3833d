import { expect, test } from 'vitest';
import { HashQueue } from '../../../src/store/auth/index.js';

function setUp() {
  const queue = new HashQueue();
  const running: (() => void)[] = [];
  const hashed: string[] = [];
  const refused: string[] = [];
  const add = (user: string, host: string): void =>
    queue.add({
      user,
      host,
      run: (done) => {
        hashed.push(`${user}@${host}`);
        running.push(done);
      },
      refuse: () => void refused.push(`${user}@${host}`),
    });
  const finish = (count: number): void => {
    for (let i = 0; i < count; i++) running.shift()?.();
  };
  return { queue, add, finish, hashed, refused };
}

test.each([
  ['one user on the same host', () => ['flood', 'h']],
  ['one user on many hosts', (i: number) => ['flood', `h${i}`]],
  ['many users on one other host', (i: number) => [`flood${i}`, 'other']],
  ['the same user on another host', () => ['ann', 'other']],
])('a flood of logins of %s neither refuses nor starves those of another client', (_, sender) => {
  const { add, finish, hashed, refused } = setUp();
  for (let i = 0; i < 100; i++) add(...(sender(i) as [string, string]));
  for (let i = 0; i < 17; i++) add('ann', 'h');
  expect(refused).toHaveLength(117 - 64);
  expect(refused).not.toContain('ann@h');
  finish(2 * 17 + 1);
  expect(hashed.filter((name) => name === 'ann@h')).toHaveLength(17);
  finish(64);
  expect(hashed).toHaveLength(64);
});

test('clients that log in one after the other do not starve a client with many logins', () => {
  const { add, finish, hashed } = setUp();
  for (let i = 0; i < 20; i++) add('many', 'a');
  for (let i = 0; i < 40; i++) {
    add(`single${i}`, `host${i}`);
    finish(1);
  }
  expect(hashed.filter((name) => name === 'many@a').length).toBeGreaterThan(6);
});

test('a cleared queue refuses the jobs that wait, and starts no other', () => {
  const { queue, add, finish, hashed, refused } = setUp();
  for (let i = 0; i < 5; i++) add('ann', 'h');
  queue.clear();
  finish(5);
  expect([hashed.length, refused.length]).toEqual([2, 3]);
});

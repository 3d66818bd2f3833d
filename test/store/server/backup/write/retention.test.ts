import { expect, test } from 'vitest';
import { deleteBefore } from '../../../../../src/store/server/backup/write/retention.js';
import { HISTORY, log, namesOf, snapshot, span } from '../files.js';
import { Machine } from '../machine.js';

function setUp() {
  const machine = new Machine();
  const { objects } = machine;
  return { machine, objects, prune: (index: number) => machine.run(deleteBefore(objects, HISTORY, snapshot(index))) };
}

test('all that a restore from a snapshot does not need is deleted, in both layouts, and the snapshots first', () => {
  const { objects, prune } = setUp();
  const [base, twin, older] = [snapshot(6), snapshot(6, { random: '0b' }), snapshot(5)];
  const kept = [base, twin, log(6, 7), log(7, 8, { layout: 1 }), log(1, 2, { history: 'other' })];
  objects.add(...kept, older, snapshot(2, { layout: 1 }), log(3, 4, { layout: 1 }), log(5, 6));
  expect(prune(6)).toBe(5);
  expect(objects.names()).toEqual([...namesOf(kept), base.sumName, twin.sumName].sort());
  const folders = objects.calls.filter((call) => call.startsWith('delete')).map((call) => call.split('/')[2]);
  expect(folders).toEqual(['snapshots', 'snapshots', 'snapshots', 'log', 'log']);
});

test.each(['.partial/0000000000000001-a', '0000000000000001-a/b', '0000000000000001', '00-a'])(
  'the object %s among the files of the log is left alone',
  (name) => {
    const { objects, prune } = setUp();
    objects.set(`v2/${HISTORY}/log/${name}`);
    expect([prune(6), objects.stored.size]).toEqual([0, 1]);
  },
);

test('several files are deleted at a time', () => {
  const { machine, objects, prune } = setUp();
  objects.add(...span(1, 17).map((index) => log(index, index)));
  objects.disturb(/^delete/, 100);
  expect(prune(17)).toBe(17);
  expect(objects.names()).toEqual([]);
  expect(machine.elapsed).toBeLessThan(500);
});

test('the log stays if a snapshot before it cannot be deleted', () => {
  const { objects, prune } = setUp();
  objects.add(snapshot(2), log(3, 6));
  objects.disturb(/^delete .*snap$/, new Error('denied'));
  expect(() => prune(6)).toThrow('denied');
  expect(objects.names(/\.log$/)).toHaveLength(1);
});

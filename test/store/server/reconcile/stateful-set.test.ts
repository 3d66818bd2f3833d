/** The limits of --stateful-set and --allow-peer-tls-change. test/sim/lists.test.ts draws the updates that they make possible. */
import { beforeEach, expect, test } from 'vitest';
import { Rng } from '../../../../src/base/util/rng.js';
import { giveFile } from '../../../../src/sim/lists/fleet.js';
import { first, ListLab } from '../../../../src/sim/lists/list-lab.js';
import { StatefulSet } from '../../../../src/sim/lists/stateful-set.js';
import { setNote } from '../../../../src/store/server/data-dir/markers.js';

let lab: ListLab;
let set: StatefulSet;

beforeEach(() => {
  lab = new ListLab(new Rng(1));
  set = new StatefulSet(lab);
});

const running = (): string[] => lab.nodes.filter(({ up }) => up).map(({ name }) => name);

function deleteAllPods(hasTls: boolean): void {
  set.update({ size: 3, hasTls, image: 0 });
  lab.fleet.run(first(0));
  lab.wait(3000);
}

test('if all pods are deleted, the first exits at once, and the others after three minutes', () => {
  deleteAllPods(false);
  lab.wait(170_000);
  expect(running()).toEqual(['m2', 'm3']);
  lab.wait(12_000);
  expect(running()).toEqual([]);
});

test('deleted pods exit as soon as the first one is back with a list that names them', () => {
  deleteAllPods(false);
  lab.fleet.run(first(1));
  lab.wait(10_000);
  expect(running()).toEqual(['m1']);
});

test.each([true, false])(
  'deleted pods with TLS serve a peer without it only if it has the right proof (%s)',
  (hasProof) => {
    deleteAllPods(true);
    const node = lab.cluster.node('m1');
    if (!hasProof) setNote(node.disk, node.config.dataDir, 'tls.proof', 'another');
    giveFile(node, first(1));
    lab.fleet.run(first(1));
    lab.wait(20_000);
    expect(node.ready).toBe(hasProof);
  },
);

test('a member with TLS ignores an empty member without it, until its own list turns TLS off', () => {
  set.update({ size: 1, hasTls: true, image: 0 });
  const [old, added] = [lab.cluster.node('m1'), lab.cluster.node('m2')];
  giveFile(added, first(2));
  giveFile(old, new Map(first(2)).set('m1', 'https://m1:2380'));
  lab.fleet.run(first(2));
  lab.wait(15_000);
  expect(added.member).toBeNull();
  giveFile(old, first(2));
  lab.wait(15_000);
  expect(added.ready).toBe(true);
});

test('a member that starts with a list too short for a quorum waits, and reports the reason', () => {
  set.update({ size: 3, hasTls: false, image: 0 });
  for (const node of lab.nodes) node.crash('process');
  lab.stopAll();
  lab.apply(first(1));
  lab.wait(8000);
  expect(lab.cluster.node('m1').member?.metrics().listMismatch).toBe('no-quorum');
});

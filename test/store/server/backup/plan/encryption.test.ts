/** While any member encrypts, none uploads in the clear. */
import { expect, test } from 'vitest';
import type { SimNode } from '../../../../../src/sim/env/node.js';
import { log, snapshot } from '../files.js';
import { Member, URL } from '../member.js';
import { OURS, start } from '../roles-setup.js';
import { World } from '../world.js';

function clearFiles(world: World): string[] {
  return [...world.names('.log'), ...world.names('.snap')];
}

function restart(world: World, node: SimNode, backupEncryptTo: string): void {
  node.crash('process');
  node.configure({ backupEncryptTo });
  world.start([node]);
}

function backUp(world: World): void {
  const revision = world.put('k');
  world.until(() => world.has(revision), 10_000);
}

/** Returns a new cluster in which one member has a key. */
function withOneKey(place: number): { world: World; keyed: SimNode } {
  const world = new World();
  const keyed = world.cluster.nodes[place]!;
  keyed.configure({ backupEncryptTo: 'key' });
  backUp(world.start());
  return { world, keyed };
}

test.each([0, 1, 2])('the key of member %d alone encrypts all files, whoever leads, and the others warn', (place) => {
  const { world } = withOneKey(place);
  world.cluster.run(10_000);
  for (const node of world.cluster.nodes) {
    node.crash('process');
    backUp(world);
    world.start();
    world.cluster.run(10_000);
  }
  expect(clearFiles(world)).toEqual([]);
  expect(world.warnings).toContainEqual(expect.stringContaining('encrypts to the keys of a peer'));
});

test('members without the key upload nothing after a restart, until the member with the key is back', () => {
  const { world, keyed } = withOneKey(0);
  for (const node of world.cluster.nodes) node.crash('process');
  world.start(world.cluster.nodes.filter((node) => node !== keyed));
  const revision = world.put('secret');
  world.cluster.run(30_000);
  expect(world.has(revision)).toBe(false);
  expect(world.warnings).toContainEqual(expect.stringMatching(/^the backup is behind.* lacks --backup-encrypt-to/));
  world.start().until(() => world.has(revision), 5000);
  expect(clearFiles(world)).toEqual([]);
});

test('an unencrypted backup goes on after a restart, although one member stays away', () => {
  const world = new World().start();
  backUp(world);
  for (const node of world.cluster.nodes) node.crash('process');
  backUp(world.start(world.cluster.nodes.slice(1)));
  expect(world.names('.age')).toEqual([]);
});

test('a key that a follower gets is used at once, and encryption ends with a warning when no member has one', () => {
  const world = new World().start();
  backUp(world);
  const follower = world.cluster.nodes.find((node) => node !== world.leader)!;
  restart(world, follower, 'key');
  world.cluster.run(3000);
  const before = clearFiles(world);
  backUp(world);
  expect(clearFiles(world)).toEqual(before);

  restart(world, follower, '');
  backUp(world);
  expect(clearFiles(world).length).toBeGreaterThan(before.length);
  expect(world.warnings).toContainEqual(expect.stringContaining('new files are unencrypted'));
});

test.each([
  ['uploads nothing to an encrypted history', 'key', 0],
  ['goes on with an unencrypted history', '', 1],
])('a leader without a key beside Keel 0.4.0, which does not tell its keys, %s', (_, key, files) => {
  const member = new Member();
  member.objects.add(snapshot(8), log(9, 10, { key }));
  const { run, uploads, status, askForSnapshot } = start(member);
  member.hub.answer = () => ({ history: OURS, url: URL, progress: null, doubt: 'none' });
  member.apply();
  run(3000);
  expect(uploads()).toBe(files);
  // Since the leader reports no progress, the followers upload.
  expect(status().progress !== null).toBe(files > 0);
  expect(String(askForSnapshot()[0]).includes('lacks --backup-encrypt-to')).toBe(files === 0);
});

/** Empty members beside a backup, on simulated machines. test/e2e/beside-backup.test.ts has the real processes. */
import { describe, expect, test } from 'vitest';
import type { LogLine } from '../../../../src/base/util/interfaces/log.js';
import { memoryLogger } from '../../../../src/base/util/interfaces/log.js';
import type { SimNode } from '../../../../src/sim/env/node.js';
import type { Copy } from '../../../../src/sim/selftest/faults/copies.js';
import { copyFiles, filesBelow, writeFiles } from '../../../../src/sim/selftest/faults/copies.js';
import { writeFile } from '../../../../src/store/server/data-dir/markers.js';
import type { MemberConfig } from '../../../../src/store/server/index.js';
import { World } from '../backup/world.js';

const URL = 'file:///backup';
const WAYS = ['--initial-cluster', '--auto-rejoin', '--members-file'] as const;
const HISTORY = '1600000000-abc-0123abcd';

class Story extends World {
  readonly lines: LogLine[];

  constructor(way: (typeof WAYS)[number], size: number, config: Partial<MemberConfig> = {}) {
    const lines: LogLine[] = [];
    const membersFile = way === '--members-file' ? '/members' : '';
    super({
      size,
      logger: memoryLogger(lines),
      config: { autoRejoin: way === '--auto-rejoin', membersFile, ...config },
    });
    this.lines = lines;
  }

  get nodes(): SimNode[] {
    return this.cluster.nodes;
  }

  /** Starts the members anew, with changed flags. */
  boot(flags: Partial<MemberConfig> = {}, nodes = this.nodes): void {
    for (const node of nodes) {
      node.crash('process');
      node.startTool();
      writeFile(node.disk, '/members', this.nodes.map(({ name }) => `${name}=http://${name}:2380`).join());
      node.disk.fsyncDir('/');
      node.crash('process');
      node.configure(flags);
      node.start();
    }
  }

  /** Writes a key, and loses all volumes once the backup has it. @returns copies of the volumes */
  writeAndLose(): Copy[] {
    this.mustServe();
    const revision = this.put('key');
    this.cluster.run(5000);
    expect(this.has(revision)).toBe(true);
    return this.nodes.map((node) => {
      node.crash('process');
      const volume = copyFiles(node, filesBelow(node, node.config.dataDir));
      node.loseVolume();
      return volume;
    });
  }

  mustServe(nodes = this.nodes): void {
    this.until(() => nodes.every(({ ready }) => ready));
  }

  /** @returns the last reason for waiting that was logged */
  mustWait(nodes = this.nodes): string {
    this.lines.length = 0;
    this.cluster.run(15_000);
    expect(nodes.map(({ up, member }) => [up, member !== null])).toEqual(nodes.map(() => [true, false]));
    return String(this.lines.findLast(({ msg }) => msg.endsWith('this member waits'))?.fields.reason);
  }

  get revision(): number {
    return this.leader.member!.revision;
  }
}

function afterLoss(...args: ConstructorParameters<typeof Story>): { story: Story; volumes: Copy[] } {
  const story = new Story(...args);
  story.boot();
  return { story, volumes: story.writeAndLose() };
}

const ignoredIn = (reason: string): string => /--backup-ignore-history=(\S+)/.exec(reason)![1]!;

describe.each(WAYS.flatMap((way) => [1, 3].map((size) => [size, way] as const)))('%i empty with %s', (size, way) => {
  test('wait beside a backup with keys, which they can neither read nor decrypt, and restore it when they are told to', () => {
    const { story } = afterLoss(way, size, { backupEncryptTo: 'age1x' });
    story.cluster.objects.denials.set('*', ['read']);
    story.boot();
    expect(story.mustWait()).toMatch(/volumes with the data back.*--restore-from=file:\/\/\/backup.*on purpose/);
    expect(story.catalogs()).toHaveLength(1);

    story.cluster.objects.denials.clear();
    for (const { disk } of story.nodes) writeFile(disk, '/key', 'AGE-SECRET-KEY-1X\n');
    story.boot({ autoRejoin: true, restoreFrom: URL, restoreIdentityFile: '/key' });
    story.mustServe();
    expect(story.revision).toBeGreaterThan(1_000_000_000);
  });

  test('start empty if the setting names the history, and wait after the next loss although it was left on', () => {
    const { story } = afterLoss(way, size);
    story.boot({ backupIgnoreHistory: HISTORY });
    const first = ignoredIn(story.mustWait());
    story.boot({ backupIgnoreHistory: first });
    story.mustServe();
    expect(story.revision).toBe(1);

    story.writeAndLose();
    story.boot();
    const both = ignoredIn(story.mustWait());
    expect(both.split(',')).toEqual([first, story.catalogs().at(-1)!.history]);
    story.boot({ backupIgnoreHistory: both });
    story.mustServe();
  });

  test.each(['fails', 'hangs'] as const)('wait while the listing %s, and go on when it succeeds', (trouble) => {
    const story = new Story(way, size);
    story.trouble(trouble);
    story.boot();
    expect(story.mustWait()).toContain(`cannot be listed (simulated destination ${trouble})`);
    story.trouble(null);
    story.mustServe();
  });

  test('found a cluster beside a history in which no key was written', () => {
    const story = new Story(way, size);
    story.boot();
    story.until(() => story.names('.snap').length > 0);
    for (const node of story.nodes) node.loseVolume();
    story.boot();
    story.mustServe();
  });

  test('serve with their volumes again, although the backup cannot be listed', () => {
    const { story, volumes } = afterLoss(way, size);
    story.boot();
    story.mustWait();
    story.trouble('fails');
    for (const [i, node] of story.nodes.entries()) {
      node.loseVolume();
      writeFiles(node, volumes[i]!);
    }
    story.boot();
    story.mustServe();
    expect(story.revision).toBe(2);
  });
});

test.each(['--auto-rejoin', '--members-file'] as const)(
  'with %s, a waiting member rejoins by itself when the volumes of its peers are back',
  (way) => {
    const { story, volumes } = afterLoss(way, 3);
    story.boot();
    story.mustWait();
    const returned = story.nodes.slice(1);
    for (const [i, node] of returned.entries()) {
      node.loseVolume();
      writeFiles(node, volumes[i + 1]!);
    }
    story.boot({}, returned);
    story.mustServe();
    expect(story.revision).toBe(2);
  },
);

test.each([
  ['has keys', false],
  ['cannot be listed', true],
])('a late founder waits only until it reaches its running cluster, although the backup %s', (_, fails) => {
  for (const autoRejoin of [false, true]) {
    const story = new Story('--initial-cluster', 3);
    const [late, ...early] = story.nodes as [SimNode, ...SimNode[]];
    story.start(early).put('key');
    story.cluster.run(5000);
    if (fails) story.trouble('fails', late.name);
    for (const node of early) node.crash('process');
    story.boot({ autoRejoin }, [late]);
    story.mustWait([late]);
    story.boot({}, early);
    story.mustServe();
  }
});

test.each(WAYS)('with %s, one member that ignores the backup starts no cluster with the others', (way) => {
  for (const odd of [0, 1, 2]) {
    const { story } = afterLoss(way, 3);
    story.nodes[odd]!.configure({ backupUrl: '' });
    story.boot();
    story.mustWait(story.nodes.filter((_, i) => i !== odd));
    expect(story.nodes[odd]!.ready).toBe(false);
  }
});

test('a member with --auto-rejoin does not complete the empty cluster that members without the flag have founded', () => {
  const { story } = afterLoss('--initial-cluster', 2);
  const [first, second] = story.nodes as [SimNode, SimNode];
  story.boot({ backupUrl: '' }, [first]);
  story.boot({ autoRejoin: true }, [second]);
  expect(story.mustWait([second])).toContain('the backup has the keys');
});

test('an empty member with --force-new-cluster waits too', () => {
  const { story } = afterLoss('--initial-cluster', 1);
  story.boot({ forceNewCluster: true });
  expect(story.mustWait()).toContain('the backup has the keys');
});

test.each([
  [`v1/${HISTORY}/snapshots/0000000000000009-2-1600000000000-00000001-ab.snap`, 'has the keys'],
  [`v1/${HISTORY}/log/0000000000000009-2-1600000000000-00000001-5.log`, 'has the keys'],
  [`v2/${HISTORY}/snapshots/0000000000000009-2-0-1600000000000-00000001-ab.snap.age`, 'has the keys'],
  [`v2/${HISTORY}/log/0000000000000009-2-0-1600000000000-00000001-5-1-00000001.log`, 'has the keys'],
  [`v3/${HISTORY}/anything`, 'layout version 3'],
])('the name %s is enough to keep a member waiting', (name, reason) => {
  const story = new Story('--initial-cluster', 1);
  story.store(`v2/${HISTORY}/snapshots/0000000000000004-1-0-1600000000000-00000001-ab.snap`, Buffer.alloc(1));
  story.store(name, Buffer.alloc(1));
  story.boot();
  expect(story.mustWait()).toContain(reason);
});

test('members see a backup whose mount appears while they wait for a peer', () => {
  const { story } = afterLoss('--auto-rejoin', 3);
  const { objects } = story.cluster.objects;
  const files = [...objects];
  objects.clear();
  story.boot({}, story.nodes.slice(1));
  story.mustWait(story.nodes.slice(1));
  for (const [name, bytes] of files) objects.set(name, bytes);
  story.cluster.run(6000);
  story.boot({ backupUrl: '' }, story.nodes.slice(0, 1));
  story.mustWait();
});

test('a member goes on waiting when the mount of its backup vanishes', () => {
  const { story } = afterLoss('--initial-cluster', 1);
  story.boot();
  story.mustWait();
  story.cluster.objects.objects.clear();
  expect(story.mustWait()).toContain('has the keys');
});

test('--backup-ignore-history is rejected without --backup-url', () => {
  const story = new Story('--initial-cluster', 1);
  story.boot({ backupUrl: '', backupIgnoreHistory: HISTORY });
  story.until(() => !story.nodes[0]!.up);
  expect(story.nodes[0]!.failure?.message).toBe('--backup-ignore-history needs --backup-url');
});

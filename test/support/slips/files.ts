/** What an operator does to a member's files, and how a test sees that they have changed. */
import { execFile } from 'node:child_process';
import { existsSync, lstatSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { untilPasses } from '../time/until.js';
import type { Target } from './draw.js';

const run = promisify(execFile);

export function pathOf(target: Target, dataDir: string): string {
  const [keel, wal] = [join(dataDir, 'member', 'keel'), join(dataDir, 'member', 'wal')];
  if (target === 'store') return join(keel, /db-\d+/.exec(readFileSync(join(keel, 'KEEL'), 'utf8'))![0]);
  const segments = readdirSync(wal).filter((name) => name.endsWith('.wal'));
  return { data: dataDir, member: join(dataDir, 'member'), keel, wal, segment: join(wal, segments.sort().at(-1)!) }[
    target
  ];
}

/** Unlike Node's own copy, `cp` keeps the log's segments sparse. */
export async function copy(from: string, to: string): Promise<void> {
  await run('cp', ['-a', from, to]);
}

/** Writes a copy over the files of a directory, which keep their inodes. */
export function overwrite(from: string, to: string): Promise<void> {
  return copy(`${from}/.`, to);
}

/** `rm` fails if the member creates a file meanwhile, and an operator would then run it again. */
export async function remove(...paths: string[]): Promise<void> {
  await untilPasses(() => run('rm', ['-rf', ...paths]));
}

/** Lists everything at and below a path with its inode, size and time, so that any write changes the list. */
export function listing(path: string): string[] {
  if (!existsSync(path)) return [];
  const stats = lstatSync(path, { bigint: true });
  const inside = stats.isDirectory() ? readdirSync(path).sort() : [];
  return [`${stats.ino} ${stats.size} ${stats.mtimeNs}`, ...inside.flatMap(listedIn(path))];
}

const listedIn = (dir: string) => (name: string) => listing(join(dir, name)).map((line) => `${name}/${line}`);

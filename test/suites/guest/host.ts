/** What the suite uses of the machine that it runs on: some programs, and a folder in the user's cache. */
import { execFile } from 'node:child_process';
import { createHash, randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, renameSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { onPath } from '../../support/programs/binaries.js';

export const CACHE = join(process.env.XDG_CACHE_HOME || join(homedir(), '.cache'), 'keel', 'guest');

/** Debian's package of each program. */
const PACKAGES = {
  mmdebstrap: 'mmdebstrap',
  'linux.uml': 'user-mode-linux',
  'qemu-aarch64': 'qemu-user',
  buildah: 'buildah',
  'mkfs.ext4': 'e2fsprogs',
  ip: 'iproute2',
  gcc: 'gcc libc6-dev',
};

/** Why the suite cannot run here and what to do about it, or undefined if it can. */
export function guestMissing(): string | undefined {
  if (process.platform !== 'linux' || process.arch !== 'x64') return 'the guest needs Linux on x64';
  const lacking = Object.entries(PACKAGES).filter(([program]) => onPath(program) === undefined);
  const install = `apt-get install --no-install-recommends ${lacking.map(([, name]) => name).join(' ')}`;
  if (lacking.length > 0) return `the guest needs more programs; on Debian, as root: ${install}`;
  if (process.getuid?.() !== 0) return 'the guest needs root, to build its system and to enter namespaces';
  return undefined;
}

export const say = (line: string): void => void process.stdout.write(`${line}\n`);

/** Runs a program to its end. @returns its standard output @throws with all that it printed */
export async function runProgram(program: string, args: readonly string[], cwd?: string): Promise<string> {
  try {
    return (await promisify(execFile)(program, args, { cwd, maxBuffer: 256 << 20 })).stdout.trim();
  } catch (err) {
    throw new Error(`${(err as Error).message}\n${(err as { stdout?: string }).stdout ?? ''}`);
  }
}

export async function copySparse(from: string, to: string): Promise<void> {
  await runProgram('cp', ['--sparse=always', from, to]);
}

/**
 * Returns a folder of the cache. If none was made from these inputs, `fill` gets an empty one, which replaces older
 * folders of this name once it is complete.
 */
export async function cached(
  name: string,
  inputs: readonly string[],
  fill: (dir: string) => Promise<void>,
): Promise<string> {
  const dir = join(CACHE, `${name}.${createHash('sha256').update(inputs.join('\0')).digest('hex').slice(0, 12)}`);
  if (existsSync(dir)) return dir;
  say(`making ${dir} ...`);
  mkdirSync(CACHE, { recursive: true });
  const older = readdirSync(CACHE).filter((entry) => entry.startsWith(`${name}.`));
  const unfinished = `${dir}.${randomUUID()}`;
  mkdirSync(unfinished);
  await fill(unfinished);
  renameSync(unfinished, dir);
  // A run that was killed may have left a mount of mmdebstrap behind.
  for (const entry of older) await runProgram('rm', ['-rf', '--one-file-system', join(CACHE, entry)]);
  return dir;
}

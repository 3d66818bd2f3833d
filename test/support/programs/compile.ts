import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { REPO_ROOT } from './binaries.js';

/**
 * Compiles a few modules of src/, and what they import, into a folder of their own, for tests that need a program in a
 * child process but not a whole build. No type checks.
 * @param files below src/, e.g. `store/storage/wal/index.ts`
 * @returns the folder, laid out as dist/, and a function that removes it
 */
export function compile(files: readonly string[]): { dir: string; remove: () => void } {
  const dir = mkdtempSync(join(tmpdir(), 'keel-compiled-'));
  writeFileSync(join(dir, 'package.json'), '{"type":"module"}');
  symlinkSync(join(REPO_ROOT, 'node_modules'), join(dir, 'node_modules'));
  const config = {
    extends: join(REPO_ROOT, 'tsconfig.build.json'),
    compilerOptions: {
      noCheck: true,
      declaration: false,
      sourceMap: false,
      rootDir: join(REPO_ROOT, 'src'),
      outDir: dir,
    },
    include: [],
    files: files.map((f) => join(REPO_ROOT, 'src', f)),
  };
  const path = join(dir, 'tsconfig.json');
  writeFileSync(path, JSON.stringify(config));
  const tsc = join(REPO_ROOT, 'node_modules', 'typescript', 'bin', 'tsc');
  const { status, stdout, stderr } = spawnSync(process.execPath, [tsc, '-p', path], {
    cwd: REPO_ROOT,
    encoding: 'utf8',
  });
  if (status !== 0) throw new Error(`tsc: ${stdout}${stderr}`);
  return { dir, remove: () => rmSync(dir, { recursive: true, force: true }) };
}

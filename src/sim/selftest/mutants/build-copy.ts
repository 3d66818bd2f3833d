import {
  copyFileSync,
  existsSync,
  linkSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { mutantNamed } from './index.js';
import type { Edit } from './mutant.js';
import { applyEdit } from './mutant.js';

const ROOT = fileURLToPath(new URL('../../../../', import.meta.url));
const imported = new Map<string, Promise<unknown>>();

/**
 * Imports a module of a copy of the build in which known bugs are put back. Nothing it imports is shared with this
 * build, so classes of the two are different ones.
 * @param file path below dist/
 * @throws Error for an unknown name, or an edit that does not match exactly once
 */
export function importMutated(names: readonly string[], file: string): Promise<unknown> {
  const key = `${names} ${file}`;
  const module = imported.get(key) ?? importCopy(names, file);
  imported.set(key, module);
  return module;
}

async function importCopy(names: readonly string[], file: string): Promise<unknown> {
  const edits = new Set(names.flatMap((name) => mutantNamed(name).edits));
  const copy = mkdtempSync(join(tmpdir(), 'keel-mutant-'));
  try {
    copyMutated(copy, edits);
    return await import(pathToFileURL(join(copy, 'dist', file)).href);
  } finally {
    rmSync(copy, { recursive: true, force: true });
  }
}

/** Copies the build into the folder `dist` of `copy`, and edits it there. */
export function copyMutated(copy: string, edits: Iterable<Edit>): void {
  copyBuild(copy);
  for (const edit of edits) {
    const path = join(copy, 'dist', edit.file);
    const text = applyEdit(readFileSync(path, 'utf8'), edit);
    // The file may be a hard link to that of the build: replace it.
    rmSync(path);
    writeFileSync(path, text);
  }
}

/** Copies the modules that the simulator may load, as hard links where the file system has them. */
function copyBuild(copy: string): void {
  const others = /^(cli(?!.common)|kube|tools(?!.terminal))\b/;
  for (const file of [
    'package.json',
    ...readdirSync(join(ROOT, 'dist'), { recursive: true, encoding: 'utf8' })
      .filter((name) => /\.c?js$/.test(name) && !others.test(name))
      .map((name) => join('dist', name)),
  ]) {
    const to = join(copy, file);
    mkdirSync(dirname(to), { recursive: true });
    try {
      linkSync(join(ROOT, file), to);
    } catch {
      copyFileSync(join(ROOT, file), to);
    }
  }
  const { dependencies } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as {
    dependencies: Record<string, string>;
  };
  for (const name of Object.keys(dependencies)) {
    const to = join(copy, 'node_modules', name);
    mkdirSync(dirname(to), { recursive: true });
    symlinkSync(installed(name), to, 'junction');
  }
}

/** Finds a dependency as Node does: in the nearest node_modules that has it. */
function installed(name: string): string {
  for (let folder = ROOT; ; folder = dirname(folder)) {
    const path = join(folder, 'node_modules', name);
    if (existsSync(path) || folder === dirname(folder)) return path;
  }
}

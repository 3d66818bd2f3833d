/**
 * The house rules as functions over file texts, so that the tests can run them on the tree and on bad examples.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join, posix, relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseAst } from 'vitest/node';

export const root = dirname(dirname(dirname(fileURLToPath(import.meta.url))));

/** A file of the repository: its path from the root, with forward slashes, and its text. */
export interface SourceFile {
  path: string;
  text: string;
}

/** An import or re-export, in whatever form it is written. */
export interface Import {
  specifier: string;
  line: number;
  /** Whether the import is erased at run time. */
  typeOnly: boolean;
}

export interface Node {
  type: string;
  start: number;
  end: number;
  [key: string]: unknown;
}

/** TypeScript of src/, with the views of the page. */
export function sourceFiles(): SourceFile[] {
  return [...filesUnder('src', '.ts'), ...filesUnder('src', '.tsx')];
}

/** All files below a folder of the repository whose names end so. */
export function filesUnder(folder: string, ending: string): SourceFile[] {
  const paths = readdirSync(join(root, folder), { withFileTypes: true, recursive: true })
    .filter((entry) => entry.isFile() && entry.name.endsWith(ending))
    .map((entry) => relative(root, join(entry.parentPath, entry.name)).split(sep).join('/'))
    .sort();
  return paths.map((path) => ({ path, text: readFileSync(join(root, path), 'utf8') }));
}

/** Text files that git tracks and that exist. Without git (an unpacked archive): all of the project's files. */
export function trackedFiles(): SourceFile[] {
  const files: SourceFile[] = [];
  for (const path of trackedPaths()) {
    try {
      const text = readFileSync(join(root, path), 'utf8');
      if (!text.includes('\0')) files.push({ path, text });
    } catch (error) {
      // Deleted and not committed yet, or a link to nowhere: there is nothing to read in it.
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    }
  }
  return files;
}

function trackedPaths(): string[] {
  if (existsSync(join(root, '.git'))) {
    const args = ['-c', 'safe.directory=*', 'ls-files', '-z'];
    const names = execFileSync('git', args, { cwd: root, encoding: 'utf8', maxBuffer: 1 << 26 });
    return names.split('\0').filter((path) => path !== '');
  }
  const ours = (name: string) => !/^(node_modules|dist.*|coverage|data|.*\.etcd)$/.test(name);
  return readdirSync(root)
    .filter(ours)
    .flatMap((name) =>
      statSync(join(root, name)).isDirectory() ? filesUnder(name, '').map((file) => file.path) : [name],
    );
}

/** Calls `visit` for every node of the file, outer ones first. */
export function walk(file: SourceFile, visit: (node: Node, line: () => number) => void): void {
  const seen = (value: unknown): void => {
    if (Array.isArray(value)) {
      for (const element of value) seen(element);
    } else if (typeof value === 'object' && value !== null) {
      const node = value as Node;
      if (typeof node.type === 'string') visit(node, () => lineOf(file.text, node.start));
      for (const key in node) if (key !== 'type') seen(node[key]);
    }
  };
  const lang = file.path.endsWith('.tsx') ? 'tsx' : 'ts';
  seen(parseAst(file.text, { lang, astType: 'ts' }, file.path));
}

function lineOf(text: string, offset: number): number {
  let line = 1;
  for (let i = text.indexOf('\n'); i >= 0 && i < offset; i = text.indexOf('\n', i + 1)) line++;
  return line;
}

/** Imports by file, since parsing all of src takes seconds. */
const known = new WeakMap<SourceFile, Import[]>();

/** Every import of a file: static, re-exported, dynamic, and `import('x').T` in a type. */
export function importsOf(file: SourceFile): Import[] {
  const before = known.get(file);
  if (before !== undefined) return before;
  const imports: Import[] = [];
  known.set(file, imports);
  walk(file, (node, line) => {
    const source = node.source as { type: string; value: unknown } | null | undefined;
    if (!/^(Import(Declaration|Expression)|Export(Named|All)Declaration|TSImportType)$/.test(node.type)) return;
    if (source?.type !== 'Literal' || typeof source.value !== 'string') return;
    const typeOnly = node.importKind === 'type' || node.exportKind === 'type' || node.type === 'TSImportType';
    imports.push({ specifier: source.value, line: line(), typeOnly });
  });
  return imports;
}

/**
 * Circles of imports, as `src/a.ts -> src/b.ts -> src/a.ts`. Files of a circle are loaded in an order that depends on
 * who imports them first, so one may find the other's constants and base classes undefined. Types count too: files
 * that need each other can only be understood together.
 */
export function importCircles(files: readonly SourceFile[]): string[] {
  const byOutput = new Map(files.map(({ path }) => [path.replace(/tsx?$/, 'js'), path]));
  const imported = new Map(
    files.map((file) => {
      const own = importsOf(file).filter(({ specifier }) => specifier[0] === '.');
      const folder = posix.dirname(file.path);
      return [file.path, own.flatMap(({ specifier }) => byOutput.get(posix.join(folder, specifier)) ?? [])];
    }),
  );
  const circles: string[] = [];
  const done = new Set<string>();
  const follow = (path: string, trail: readonly string[]): void => {
    const from = trail.indexOf(path);
    if (from >= 0) circles.push([...trail.slice(from), path].join(' -> '));
    if (from >= 0 || done.has(path)) return;
    for (const next of imported.get(path) ?? []) follow(next, [...trail, path]);
    done.add(path);
  };
  for (const path of imported.keys()) follow(path, []);
  return circles;
}

/** The folders that are synchronous state machines with callbacks: they run in the simulator as they are. */
export const SANS_IO = [
  ...['raft', 'storage', 'mvcc', 'lease', 'auth', 'server', 'peer'].map((name) => `store/${name}`),
  'client/core',
];

/** Finds what the linter's tables cannot: promises, and a few properties of otherwise harmless globals. */
export function sansIoOffences(file: SourceFile): string[] {
  const offences: string[] = [];
  walk(file, (node, line) => {
    const what = impurity(node);
    if (what !== undefined) offences.push(`${file.path}:${line()}: ${what}`);
  });
  return offences;
}

const GLOBALS = [
  'Date',
  'performance',
  'process',
  'fetch',
  'setTimeout',
  'setInterval',
  'setImmediate',
  'queueMicrotask',
];

function impurity(node: Node): string | undefined {
  if (node.async === true) return 'an async function';
  if (node.type === 'AwaitExpression') return 'await';
  const name = (of: unknown) => (of as { type?: string; name?: string } | undefined)?.name;
  if (node.type === 'NewExpression' && name(node.callee) === 'Promise') return 'a promise';
  if (node.type === 'TSTypeReference' && /^Promise(Like)?$/.test(name(node.typeName) ?? '')) return 'a promise';
  if (node.type === 'NewExpression' && name(node.callee) === 'Date') return 'new Date';
  if (node.type === 'CallExpression' && GLOBALS.includes(name(node.callee) ?? '')) return `${name(node.callee)}()`;
  if (node.type !== 'MemberExpression') return undefined;
  const object = name(node.object) ?? '';
  const property = name(node.property) ?? '';
  if (object === 'Math' && property === 'random') return 'Math.random';
  if (object === 'Promise' || GLOBALS.includes(object)) return `${object}.${property}`;
  if (object === 'globalThis') return `globalThis.${property}`;
  return undefined;
}

/** `word` in a text that is a path of somebody's machine, the name of an npm registry, a note to oneself or a dead citation. */
export function textOffences(file: SourceFile): string[] {
  const offences: string[] = [];
  const rules: [RegExp, string][] = [
    [/(?<![\w.~-])\/(?:work|opt|root|tmp|home|Users)\/[\w.-]+/g, 'a path of one machine'],
    [/\b[A-Za-z]:\\\\?Users\\/g, 'a path of one machine'],
    [/\bregistry\.(?:npmjs|yarnpkg|npmmirror)\.\w+/g, 'the host of a registry'],
    [/"resolved":\s*"http/g, 'the host of a registry'],
    [new RegExp(`\\b${'FIX'}${'ME'}\\b`, 'g'), 'a note to oneself'],
    // A section sign needs a public document right before it: "RFC 9113 §6.8", "thesis §4.2.3".
    [/(?<!(?:RFC ?\d+|thesis),? §?)§/g, 'a section of a document that a reader cannot open'],
  ];
  for (const [pattern, what] of rules) {
    for (const match of file.text.matchAll(pattern)) {
      offences.push(`${file.path}:${lineOf(file.text, match.index + 1)}: ${what}: ${match[0]}`);
    }
  }
  return offences;
}

/** Paths that a document names in backquotes and that lead into the repository. */
export function pathsNamedIn(file: SourceFile): string[] {
  const named: string[] = [];
  for (const match of file.text.matchAll(/`((?:src|test|proto|docs|scripts|bench)\/[\w./-]*|[\w-]+\.md)`/g))
    named.push(match[1]!);
  return named;
}

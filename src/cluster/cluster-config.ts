import { existsSync, readdirSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import type { Node, ParseError } from 'jsonc-parser';
import { getNodeValue, parse, parseTree, printParseErrorCode } from 'jsonc-parser';
import { readText } from '../base/util/files/text-file.js';
import type { TlsOptions } from '../client/index.js';

/** Invalid configuration. The message is one line with the file, the place in it and the reason. */
export class ClusterConfigError extends Error {
  override readonly name = 'ClusterConfigError';
  readonly code = 'ERR_CLUSTER_CONFIG';
}

export interface ClusterMember {
  readonly name: string;
  /** Absolute. */
  readonly dataDir: string;
  readonly clientUrls: readonly string[];
  readonly peerUrls: readonly string[];
  /** Further flags of `keel server`. */
  readonly flags: Readonly<Record<string, string>>;
}

export interface ClusterConfig {
  /** Absolute. */
  readonly file: string;
  /** Absolute. Contains the members' folders and the file of the running cluster. */
  readonly dataDir: string;
  readonly members: readonly ClusterMember[];
  /** Certificates for clients of the members, if their URLs are https. */
  readonly tls?: TlsOptions;
  /** The flags with which etcdctl uses those certificates, quoted for a shell. */
  readonly tlsFlags?: string;
}

const ROOT_KEYS = ['dataDir', 'members', 'flags'];
const DATA_DIR = 'data';

/** Flags that are derived from the rest of the file and could only contradict it. */
const DERIVED = [
  'name',
  'data-dir',
  'listen-client-urls',
  'advertise-client-urls',
  'listen-peer-urls',
  'initial-advertise-peer-urls',
  'initial-cluster',
  'initial-cluster-state',
];

/**
 * Reads cluster.config.json.
 * @param knownFlags names that are allowed in `flags`
 * @throws ClusterConfigError
 */
export function loadClusterConfig(path: string, knownFlags: ReadonlySet<string>): ClusterConfig {
  const file = resolve(path);
  let text: string;
  try {
    text = readText(file);
  } catch (err) {
    throw new ClusterConfigError(
      (err as NodeJS.ErrnoException).code === 'ENOENT'
        ? `there is no ${file}; --config FILE names another file`
        : `${path}: ${(err as Error).message}`,
    );
  }
  return parseClusterConfig(getNodeValue(syntaxTreeOf(text, path)), file, path, knownFlags);
}

/** Parses JSON that may have comments and trailing commas. @throws ClusterConfigError */
export function syntaxTreeOf(text: string, shown: string): Node {
  const errors: ParseError[] = [];
  const tree = parseTree(text, errors, { allowTrailingComma: true });
  const [first] = errors;
  if (first === undefined) return tree!;
  const lines = text.slice(0, first.offset).split('\n');
  const cause = printParseErrorCode(first.error)
    .replace(/\B[A-Z]/g, ' $&')
    .toLowerCase();
  throw new ClusterConfigError(
    `${shown}: not JSON: ${cause} in line ${lines.length}, column ${lines.at(-1)!.length + 1}`,
  );
}

/** Returns the cluster's directory, even if the file is broken or gone. With `isGuess`, the file may have named another directory. */
export function dataDirOf(file: string): { dataDir: string; isGuess: boolean } {
  const errors: ParseError[] = [];
  try {
    const root = parse(readText(file), errors, { allowTrailingComma: true });
    const isGuess = errors.length > 0 || Object.keys(root).some((key) => !ROOT_KEYS.includes(key));
    return { dataDir: dataPath(file, root.dataDir ?? DATA_DIR), isGuess };
  } catch {
    return { dataDir: resolve(dirname(file), DATA_DIR), isGuess: true };
  }
}

/** Earlier releases did not expand `~`, so a directory of that name keeps the data that it has. */
function dataPath(file: string, path: string): string {
  const literal = resolve(dirname(file), path);
  const expanded = resolve(dirname(file), withHome(path));
  return expanded === literal || dataDirsIn(literal).length > 0 ? literal : expanded;
}

function withHome(path: string): string {
  return path.replace(/^~(?=$|[/\\])/, homedir);
}

export function hasData({ dataDir }: Pick<ClusterMember, 'dataDir'>): boolean {
  return existsSync(join(dataDir, 'member'));
}

/** Lists the data directories of members among a directory and its entries. */
export function dataDirsIn(dir: string): string[] {
  try {
    return [dir, ...readdirSync(dir).map((name) => join(dir, name))].filter((dataDir) => hasData({ dataDir }));
  } catch {
    return []; // The start reports a directory that it cannot use.
  }
}

/** @returns why a member cannot have this name, or null */
export function nameProblem(name: string): string | null {
  return /^[A-Za-z0-9][A-Za-z0-9._-]*$/.test(name) ? null : `"${name}" must be letters, digits, ".", "_" and "-"`;
}

export function parseClusterConfig(
  json: unknown,
  file: string,
  shown: string,
  knownFlags: ReadonlySet<string>,
): ClusterConfig {
  const bad = (where: string, why: string): ClusterConfigError => new ClusterConfigError(`${shown}: ${where}: ${why}`);
  const root = objectAt(json, 'the file', bad);
  onlyKeys(root, ROOT_KEYS, '', bad);
  const dataDir = dataPath(file, stringAt(root.dataDir ?? DATA_DIR, 'dataDir', bad));
  const common = flagsAt(root.flags ?? {}, 'flags', knownFlags, bad);
  if (!Array.isArray(root.members)) throw bad('members', 'must be a list');
  if (root.members.length === 0) throw bad('members', 'must name at least one member');
  const names = new Set<string>();
  const urls = new Map<string, string>();
  const members = root.members.map((item: unknown, i) => {
    const at = `members[${i}]`;
    const fields = objectAt(item, at, bad);
    onlyKeys(fields, ['name', 'listenClientUrls', 'listenPeerUrls', 'dataDir', 'flags'], `${at}.`, bad);
    const name = stringAt(fields.name, `${at}.name`, bad);
    const problem = nameProblem(name);
    if (problem !== null) throw bad(`${at}.name`, problem);
    if (names.has(name)) throw bad(`${at}.name`, `"${name}" is used twice`);
    names.add(name);
    const clientUrls = urlsAt(fields.listenClientUrls, `${at}.listenClientUrls`, bad);
    const peerUrls = urlsAt(fields.listenPeerUrls, `${at}.listenPeerUrls`, bad);
    for (const url of [...clientUrls, ...peerUrls]) {
      const other = urls.get(url);
      if (other !== undefined) throw bad(at, `${url} is also in ${other}`);
      urls.set(url, at);
    }
    return {
      name,
      dataDir:
        fields.dataDir === undefined
          ? resolve(dataDir, name)
          : dataPath(file, stringAt(fields.dataDir, `${at}.dataDir`, bad)),
      clientUrls,
      peerUrls,
      flags: { ...common, ...flagsAt(fields.flags ?? {}, `${at}.flags`, knownFlags, bad) },
    };
  });
  return { file, dataDir, members };
}

type MakeError = (where: string, why: string) => ClusterConfigError;

function objectAt(value: unknown, at: string, bad: MakeError): Record<string, unknown> {
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) return value as Record<string, unknown>;
  throw bad(at, 'must be an object');
}

function onlyKeys(object: Record<string, unknown>, keys: readonly string[], prefix: string, bad: MakeError): void {
  for (const key of Object.keys(object)) {
    if (!keys.includes(key)) throw bad(`${prefix}${key}`, `is unknown; use ${keys.join(', ')}`);
  }
}

function stringAt(value: unknown, at: string, bad: MakeError): string {
  if (typeof value === 'string' && value !== '') return value;
  throw bad(at, value === undefined ? 'is missing' : 'must be a non-empty string');
}

function urlsAt(value: unknown, at: string, bad: MakeError): string[] {
  const urls = stringAt(value, at, bad)
    .split(',')
    .map((url) => url.trim().replace(/\/$/, ''));
  for (const url of urls) {
    const port = /^http:\/\/(?:\[[0-9a-fA-F:.]+\]|[A-Za-z0-9.-]+):(\d+)$/.exec(url)?.[1];
    if (port === undefined) throw bad(at, `"${url}" must be http://host:port`);
    if (Number(port) < 1 || Number(port) > 65535) throw bad(at, `port ${port} of "${url}" must be 1 to 65535`);
  }
  return urls;
}

function flagsAt(value: unknown, at: string, known: ReadonlySet<string>, bad: MakeError): Record<string, string> {
  const flags: Record<string, string> = {};
  for (const [name, setting] of Object.entries(objectAt(value, at, bad))) {
    const where = `${at}.${name}`;
    if (DERIVED.includes(name)) throw bad(where, 'is derived from the rest of the file; remove it');
    if (!known.has(name)) throw bad(where, 'is not a flag of keel server');
    if (!['string', 'number', 'boolean'].includes(typeof setting)) {
      throw bad(where, 'must be a string, a number or a boolean');
    }
    const text = String(setting);
    flags[name] = /-(dir|file)$/.test(name) && !existsSync(text) ? withHome(text) : text;
  }
  return flags;
}

/**
 * Returns the arguments of `keel server` for a member.
 * @param joins the members of the running cluster that it joins. By default, it founds a cluster with the file's members
 */
export function memberArgs(
  config: Pick<ClusterConfig, 'members'>,
  member: ClusterMember,
  joins?: readonly Pick<ClusterMember, 'name' | 'peerUrls'>[],
): string[] {
  const initial = (joins ?? config.members)
    .flatMap((other) => other.peerUrls.map((url) => `${other.name}=${url}`))
    .join(',');
  const args = [
    `--name=${member.name}`,
    `--data-dir=${member.dataDir}`,
    `--listen-client-urls=${member.clientUrls.join(',')}`,
    `--advertise-client-urls=${member.clientUrls.join(',')}`,
    `--listen-peer-urls=${member.peerUrls.join(',')}`,
    `--initial-advertise-peer-urls=${member.peerUrls.join(',')}`,
    `--initial-cluster=${initial}`,
    `--initial-cluster-state=${joins === undefined ? 'new' : 'existing'}`,
  ];
  for (const [name, setting] of Object.entries(member.flags)) args.push(`--${name}=${setting}`);
  return args;
}

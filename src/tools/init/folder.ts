/** The folder of `keel init`. A run first collects all its changes, so that a mistake is found before anything is written. */
import { existsSync, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { dirname, join, posix, resolve } from 'node:path';
import { lockFile } from '../../base/env/disk/file-lock.js';
import { makeFolderDurably, renameDurably, writeDurably } from '../../base/util/files/durable-file.js';
import { PART_NAME } from '../../base/util/files/part-names.js';
import { readText } from '../../base/util/files/text-file.js';
import { InitError } from './init-error.js';
import { hasControlCharacter } from './names.js';

export const OPERATOR = 'operator';
export const CLUSTER_FILE = `${OPERATOR}/cluster.json`;
const LOCK_FILE = `${OPERATOR}/lock`;
/** Prefix of the operator's folder while the first run writes it. */
const UNFINISHED = '.keel-init-';
const USER_PREFIX = 'user-';
const MEMBER_PREFIX = 'member-';

export function memberFolder(name: string): string {
  return `${MEMBER_PREFIX}${name}`;
}

export function userFolder(name: string): string {
  return `${USER_PREFIX}${name}`;
}

interface Change {
  readonly content: string | Buffer;
  readonly mode: number;
}

/** All paths are relative to the folder, with `/`. */
export class Folder {
  readonly dir: string;
  /** Whether the operator's folder has yet to be made. */
  readonly isNew: boolean;
  /** Whether members have folders here, and the operator has none. */
  readonly hasLostOperator: boolean;
  /** In the order in which they are written. */
  readonly #changes = new Map<string, Change>();
  readonly #removals: string[] = [];
  #unlock = (): void => {};

  /** Keeps other runs out of an existing cluster's folder until `close`, unless it only reads. */
  constructor(dir: string, { onlyReads = false } = {}) {
    if (dir === '' || hasControlCharacter(resolve(dir))) {
      throw new InitError(
        `${JSON.stringify(dir)} cannot be the directory: its path is empty or has a control character`,
      );
    }
    this.dir = resolve(dir);
    this.isNew = !this.has(CLUSTER_FILE);
    this.#mustNotBeFile(this.dir);
    this.hasLostOperator = this.isNew && this.members().length > 0;
    if (onlyReads || this.hasLostOperator) return;
    if (this.isNew) this.#mustBeEmpty();
    else this.#lock();
  }

  pathOf(path: string): string {
    return join(this.dir, path);
  }

  has(path: string): boolean {
    return this.#changes.has(path) || existsSync(this.pathOf(path));
  }

  /** @returns the text that a file will have after `save`; null if there is no such file */
  read(path: string): string | null {
    const change = this.#changes.get(path);
    if (change !== undefined) return String(change.content);
    return this.has(path) ? readText(this.pathOf(path)) : null;
  }

  /** Returns a member's keel.yaml, or empty text if it has none. */
  configOf(name: string): string {
    return this.read(`${memberFolder(name)}/keel.yaml`) ?? '';
  }

  /** Names of the users that have a folder. */
  users(): string[] {
    return this.#namesWith(USER_PREFIX, 'client.crt');
  }

  /** Names of the members that have a folder, whether or not they are removed. */
  members(): string[] {
    return this.#namesWith(MEMBER_PREFIX, 'keel.yaml');
  }

  #namesWith(prefix: string, file: string): string[] {
    return this.#entries(this.dir)
      .filter((entry) => entry.startsWith(prefix) && this.has(`${entry}/${file}`))
      .map((entry) => entry.slice(prefix.length));
  }

  put(path: string, text: string): void {
    if (this.read(path) !== text) this.#changes.set(path, { content: text, mode: 0o644 });
  }

  putSecret(path: string, content: string | Buffer): void {
    this.#changes.set(path, { content, mode: 0o600 });
  }

  /** `save` deletes the file after it has written all others. */
  remove(path: string): void {
    this.#removals.push(path);
  }

  /** Writes the changes. If it is interrupted, the same command completes them. */
  save(): void {
    for (const dir of new Set([...this.#changes.keys()].map(posix.dirname))) this.#mustNotBeFile(this.pathOf(dir));
    if (this.isNew) this.#found();
    for (const [path, { content, mode }] of this.#changes) {
      const dir = dirname(this.pathOf(path));
      makeFolderDurably(dir);
      this.#removeLeftovers(dir, (entry) => PART_NAME.test(entry));
      writeDurably(this.pathOf(path), content, { mode });
    }
    this.#changes.clear();
    for (const path of this.#removals.splice(0)) rmSync(this.pathOf(path), { force: true });
  }

  close(): void {
    this.#unlock();
  }

  /** The operator's folder appears whole or not at all. So a CA that is missing later was taken away, and is never made again. */
  #found(): void {
    makeFolderDurably(this.dir);
    const unfinished = mkdtempSync(this.pathOf(UNFINISHED));
    try {
      for (const [path, { content, mode }] of this.#changes) {
        if (posix.dirname(path) !== OPERATOR) continue;
        writeDurably(join(unfinished, posix.basename(path)), content, { mode });
        this.#changes.delete(path);
      }
      // This fails if another run has come first.
      renameDurably(unfinished, this.pathOf(OPERATOR));
    } finally {
      rmSync(unfinished, { recursive: true, force: true });
    }
    this.#lock();
    this.#removeLeftovers(this.dir, (entry) => entry.startsWith(UNFINISHED));
  }

  #lock(): void {
    const unlock = lockFile(this.pathOf(LOCK_FILE), 'exclusive');
    if (unlock === null) throw new InitError(`another keel init is working in ${this.dir}`);
    this.#unlock = unlock;
  }

  #mustBeEmpty(): void {
    const foreign = this.#entries(this.dir).find((entry) => !entry.startsWith(UNFINISHED));
    if (foreign === undefined) return;
    throw new InitError(
      `${this.dir} is not empty, and has no ${CLUSTER_FILE} of an earlier keel init; name a new or empty directory`,
    );
  }

  #mustNotBeFile(path: string): void {
    if (existsSync(path) && !statSync(path).isDirectory()) throw new InitError(`${path} is a file, not a directory`);
  }

  #removeLeftovers(dir: string, isLeftover: (entry: string) => boolean): void {
    for (const entry of this.#entries(dir).filter(isLeftover))
      rmSync(join(dir, entry), { recursive: true, force: true });
  }

  #entries(dir: string): string[] {
    return existsSync(dir) ? readdirSync(dir).sort() : [];
  }
}

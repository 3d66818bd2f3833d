import type { BigIntStats } from 'node:fs';
import { closeSync, fstatSync, openSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { makeFolderDurably } from '../base/util/files/durable-file.js';
import { dataDirOf } from './cluster-config.js';
import { isListening } from './taken-ports.js';

/** A start creates its run file, and then writes it. A reader waits this long for the content of an empty file. */
const WRITE_WAIT_MS = 2000;
const POLL_MS = 20;

/** Address of a running `keel cluster up` for the other commands, in `<dataDir>/cluster.run.json`. */
export interface RunFile {
  readonly pid: number;
  /** Port of the control listener on 127.0.0.1. */
  readonly port: number;
  /** Required in each command, so that only users who can read the file may send one. */
  readonly token: string;
  /** The configuration file. */
  readonly file: string;
  readonly isDetached: boolean;
  /** Whether it runs in a terminal, and so writes the log as a detached cluster does. */
  readonly hasLog: boolean;
  /** The device and inode of the data directory, which a rename keeps and a copy does not. */
  readonly directoryId: string;
}

export function runFilePath(dataDir: string): string {
  return join(dataDir, 'cluster.run.json');
}

export function logFilePath(dataDir: string): string {
  return join(dataDir, 'cluster.run.log');
}

/** @throws Error if a cluster is running on the folder */
export async function mustNotRun(dataDir: string): Promise<void> {
  const run = await readRunFile(dataDir);
  if (run === null) return;
  throw new Error(`a cluster is already running on ${dataDir} (process ${run.pid}); "keel cluster stop" stops it`);
}

/**
 * Finds the cluster that runs on a file's `dataDir`. The file may have been broken, changed or deleted since the start, so
 * this also looks in the folders beside it for a cluster that was started from it.
 */
export async function findCluster(file: string): Promise<{ run: RunFile; dataDir: string } | null> {
  const named = dataDirOf(file);
  for (const dataDir of [named.dataDir, ...directoriesBeside(file)]) {
    const run = await readRunFile(dataDir).catch((err) => {
      // The other directories may belong to anybody.
      if (dataDir === named.dataDir) throw err;
      return null;
    });
    const isNamed = dataDir === named.dataDir && !named.isGuess;
    if (run !== null && (isNamed || run.file === resolve(file))) return { run, dataDir };
  }
  return null;
}

function directoriesBeside(file: string): string[] {
  const parent = dirname(resolve(file));
  try {
    return [parent, ...readdirSync(parent).map((name) => join(parent, name))];
  } catch {
    return [parent]; // The caller reports that the file cannot be read.
  }
}

/** The run file of this process. It stays open, because only then can a deleted file be told from a moved one. */
export class OwnRunFile {
  readonly #path: string;
  readonly #fd: number;
  readonly #token: string;
  readonly #configFile: string;
  /** The device and inode of the configuration file's directory. */
  readonly #projectId: string;

  /** @throws Error if a cluster is running in the directory */
  static async create(dataDir: string, run: Omit<RunFile, 'directoryId'>): Promise<OwnRunFile> {
    makeFolderDurably(dataDir);
    const path = runFilePath(dataDir);
    for (;;) {
      try {
        return new OwnRunFile(path, { ...run, directoryId: idAt(dataDir) });
      } catch (err) {
        if ((err as NodeJS.ErrnoException).code !== 'EEXIST') throw err;
      }
      const found = textAt(path);
      await mustNotRun(dataDir);
      // Another start may have replaced the stale file in the meantime.
      if (textAt(path) === found) rmSync(path, { force: true });
    }
  }

  private constructor(path: string, run: RunFile) {
    this.#path = path;
    this.#token = run.token;
    this.#configFile = run.file;
    this.#projectId = idAt(dirname(this.#configFile));
    this.#fd = openSync(path, 'wx', 0o600);
    try {
      // An empty file, which a full disk or a power cut could leave, would block the next start.
      writeFileSync(this.#fd, `${JSON.stringify(run)}\n`, { flush: true });
    } catch (err) {
      this.remove();
      throw err;
    }
  }

  /**
   * Whether the file was deleted, overwritten with that of another run, or moved to where no command looks, as to the trash. It may
   * move with its whole project.
   */
  get isLost(): boolean {
    try {
      if (fstatSync(this.#fd).nlink === 0) return true;
      if (statSync(this.#path, { throwIfNoEntry: false }) && this.isInPlace) {
        return (JSON.parse(readFileSync(this.#path, 'utf8')) as RunFile).token !== this.#token;
      }
      if (idAt(dirname(this.#configFile)) !== this.#projectId) return false;
      return !directoriesBeside(this.#configFile).some((dataDir) => this.#isAt(runFilePath(dataDir)));
    } catch {
      return false; // Neither an I/O error nor damaged content shows that the file is gone.
    }
  }

  get isInPlace(): boolean {
    return this.#isAt(this.#path);
  }

  #isAt(path: string): boolean {
    return idAt(path) === idOf(fstatSync(this.#fd, { bigint: true }));
  }

  /** After a move or a deletion, the file at the old path may be that of another cluster, and stays. */
  remove(): void {
    if (this.isInPlace) rmSync(this.#path, { force: true });
    closeSync(this.#fd);
  }
}

/**
 * Reads the run file; null if no cluster is running on this folder. A stale file is recognized by its port, on which
 * nothing listens. Its process id may belong to another process by now, in a container almost certainly.
 * @throws Error if the file exists, but cannot be read
 */
export async function readRunFile(dataDir: string): Promise<RunFile | null> {
  const path = runFilePath(dataDir);
  try {
    const run = JSON.parse(await readWhenWritten(path)) as RunFile;
    const isCopy = run.directoryId !== idAt(dataDir);
    return !isCopy && (await isListening('127.0.0.1', run.port)) ? run : null;
  } catch (err) {
    const { code, message } = err as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ENOTDIR') return null;
    throw new Error(
      `cannot tell whether a cluster is running, because ${path} cannot be read (${message}). ` +
        'Run the command as the user who started the cluster, or delete the file, which stops the cluster',
    );
  }
}

async function readWhenWritten(path: string): Promise<string> {
  for (let waitedMs = 0; ; waitedMs += POLL_MS) {
    const text = readFileSync(path, 'utf8');
    if (text !== '' || waitedMs >= WRITE_WAIT_MS) return text;
    await sleep(POLL_MS);
  }
}

/** @returns the content of a file, or null if it cannot be read */
function textAt(path: string): string | null {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return null;
  }
}

const idOf = ({ dev, ino }: BigIntStats): string => `${dev}:${ino}`;

/** @returns the device and inode of a path, or '' if it cannot be reached */
function idAt(path: string): string {
  try {
    return idOf(statSync(path, { bigint: true }));
  } catch {
    return '';
  }
}

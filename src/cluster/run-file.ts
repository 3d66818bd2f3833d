import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { dirname, join, resolve } from 'node:path';
import { makeFolderDurably } from '../base/util/files/durable-file.js';
import { dataDirOf } from './cluster-config.js';

/** Address of a running `keel cluster up` for the other commands, in `<dataDir>/cluster.run.json`. */
export interface RunFile {
  readonly pid: number;
  /** Port of the control listener on 127.0.0.1. */
  readonly port: number;
  /** Required in each command, so that only users who can read the file may send one. */
  readonly token: string;
  /** The configuration file. Releases before 0.9.0 wrote neither this field nor the next. */
  readonly file?: string;
  readonly isDetached?: boolean;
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
  const folder = dirname(resolve(file));
  for (const dataDir of [named.dataDir, folder, ...entriesOf(folder)]) {
    const run = await readRunFile(dataDir);
    const isNamed = dataDir === named.dataDir && !named.isGuess;
    if (run !== null && (isNamed || run.file === resolve(file))) return { run, dataDir };
  }
  return null;
}

function entriesOf(folder: string): string[] {
  try {
    return readdirSync(folder).map((name) => join(folder, name));
  } catch {
    return []; // The caller reports that the file cannot be read.
  }
}

/** Claims the folder. @throws Error if a cluster is running there */
export async function claimFolder(dataDir: string, run: RunFile): Promise<void> {
  makeFolderDurably(dataDir);
  for (;;) {
    try {
      writeFileSync(runFilePath(dataDir), `${JSON.stringify(run)}\n`, { mode: 0o600, flag: 'wx' });
      return;
    } catch (err) {
      if ((err as NodeJS.ErrnoException).code !== 'EEXIST') throw err;
    }
    await mustNotRun(dataDir);
    removeRunFile(dataDir);
  }
}

export function removeRunFile(dataDir: string): void {
  rmSync(runFilePath(dataDir), { force: true });
}

/**
 * Reads the run file; null if no cluster is running on this folder. A stale file is recognized by its port, on which
 * nothing listens. Its process id may belong to another process by now, in a container almost certainly.
 */
export async function readRunFile(dataDir: string): Promise<RunFile | null> {
  try {
    const run = JSON.parse(readFileSync(runFilePath(dataDir), 'utf8')) as RunFile;
    return (await isListening(run.port)) ? run : null;
  } catch {
    return null;
  }
}

function isListening(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1');
    socket.once('error', () => resolve(false));
    socket.once('connect', () => {
      socket.destroy();
      resolve(true);
    });
  });
}

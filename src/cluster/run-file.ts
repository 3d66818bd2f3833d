import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { makeFolderDurably } from '../base/util/files/durable-file.js';

/** Address of a running `keel cluster up` for the other commands, in `<dataDir>/cluster.run.json`. */
export interface RunFile {
  readonly pid: number;
  /** Port of the control listener on 127.0.0.1. */
  readonly port: number;
  /** Required in each command, so that only users who can read the file may send one. */
  readonly token: string;
}

export function runFilePath(dataDir: string): string {
  return join(dataDir, 'cluster.run.json');
}

/**
 * Claims the folder, unless a cluster is running there.
 * @returns the run file of that cluster, or null if the folder was claimed
 */
export async function claimFolder(dataDir: string, run: RunFile): Promise<RunFile | null> {
  makeFolderDurably(dataDir);
  for (;;) {
    try {
      writeFileSync(runFilePath(dataDir), `${JSON.stringify(run)}\n`, { mode: 0o600, flag: 'wx' });
      return null;
    } catch (err) {
      if ((err as NodeJS.ErrnoException).code !== 'EEXIST') throw err;
    }
    const other = await readRunFile(dataDir);
    if (other !== null) return other;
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

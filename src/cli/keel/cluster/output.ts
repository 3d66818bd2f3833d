/** The output of `keel cluster up`. A terminal gets short lines, and the log in the data directory then has the full ones. */

import { constants, openSync, writeSync } from 'node:fs';
import type { LogSubject } from '../../../cluster/index.js';
import { logFilePath, ShortLines } from '../../../cluster/index.js';
import { fitTo } from '../../../tools/terminal/fit.js';

const shortLines = new ShortLines();

/** Prints a line of the supervisor or of a member. A pipe or a file gets it unchanged. */
export function show(line: string, subjects?: readonly LogSubject[]): void {
  const { isTTY, columns } = process.stdout;
  const shown = isTTY ? shortLines.of(line, columns || 80, subjects) : line;
  if (shown !== null) process.stdout.write(`${line.startsWith('keel: ') ? fitTo(process.stdout, shown) : shown}\n`);
}

/** Empties the log. The caller must know that no other cluster runs in the directory. */
export function openLog(dataDir: string): number {
  const { O_WRONLY, O_CREAT, O_TRUNC, O_APPEND } = constants;
  return openSync(logFilePath(dataDir), O_WRONLY | O_CREAT | O_TRUNC | O_APPEND, 0o600);
}

export function appendToLog(log: number, line: string): void {
  try {
    writeSync(log, `${line}\n`);
  } catch {
    // The members report a full or failing disk, and the terminal shows that.
  }
}

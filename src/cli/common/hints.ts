/** A hint is a command that a message has in double quotes. It must work when the user pastes it into the shell. */
import { realpathSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { shellWord } from '../../base/util/text/shell-word.js';

/** The path of one of our programs. This module runs from cli/packed/. */
export function programPath(name: string): string {
  return fileURLToPath(new URL(`../${name}.js`, import.meta.url));
}

/** The directory of the user's shell. npm runs a script in its package's directory instead. */
export function shellDirectory(): string {
  return (isFromNpm() && process.env.INIT_CWD) || '.';
}

/** Writes the programs in a message's hints as the user's shell can start them. */
export function withProgramPaths(message: string): string {
  return message.replace(/(?<=")keel(ctl|utl)?(?= )/g, commandFor);
}

function commandFor(name: string): string {
  const program = programPath(name);
  // npm adds directories to the PATH, which the user's shell lacks.
  if (!isFromNpm() && isOnPath(name, program)) return name;
  const inClone = `dist/cli/${name}.js`;
  return `node ${realPath(resolve(shellDirectory(), inClone)) === program ? inClone : shellWord(program)}`;
}

function isFromNpm(): boolean {
  return /^"?keel\b|scripts\/start\.mjs/.test(process.env.npm_lifecycle_script ?? '');
}

/** A link to another package's program does not count. A wrapper script, as pnpm and Windows have it, is trusted. */
function isOnPath(name: string, program: string): boolean {
  const directories = (process.env.PATH ?? '').split(delimiter);
  const found = directories.map((directory) => realPath(join(directory, name))).find((path) => path !== undefined);
  return found !== undefined && (found === program || !found.endsWith('.js'));
}

function realPath(path: string): string | undefined {
  try {
    return realpathSync(path);
  } catch {
    return undefined; // The shell could not start such a file either.
  }
}

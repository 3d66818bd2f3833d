import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { shellWord } from '../../../base/util/text/shell-word.js';
import { DEFAULT_FILE } from './command-line.js';

/** The path of one of our programs. This module runs from cli/packed/. */
export function programPath(name: string): string {
  return fileURLToPath(new URL(`../${name}.js`, import.meta.url));
}

/** Completes the commands that a message has in double quotes, so that they work in the user's shell. */
export function pasteable(message: string, file: string): string {
  const config = resolve(file) === resolve(DEFAULT_FILE) ? '' : ` --config ${shellWord(resolve(file))}`;
  // If npm has started this program, the user's PATH may lack it.
  const isFromNpm = /^"?keel\b|scripts\/start\.mjs/.test(process.env.npm_lifecycle_script ?? '');
  return message
    .replace(/(?<="keel cluster [^"]*)"/g, () => `${config}"`)
    .replace(/(?<=")keel(ctl)?(?= )/g, (name) => (isFromNpm ? `node ${shellWord(programPath(name))}` : name));
}

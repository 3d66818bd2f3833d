import { resolve } from 'node:path';
import { shellWord } from '../../../base/util/text/shell-word.js';
import { shellDirectory, withProgramPaths } from '../../common/hints.js';
import { DEFAULT_FILE } from './command-line.js';

/** Completes the commands that a message has in double quotes, so that they work in the user's shell. */
export function pasteable(message: string, file: string): string {
  const isDefault = resolve(file) === resolve(shellDirectory(), DEFAULT_FILE);
  const config = isDefault ? '' : ` --config ${shellWord(resolve(file))}`;
  return withProgramPaths(message.replace(/(?<="keel cluster [^"]*)"/g, () => `${config}"`));
}

/** The parts that several printed steps share. */

import { shellWord } from '../../base/util/text/shell-word.js';
import { BROWSER_PASSWORD } from './certificates.js';
import type { Member } from './cluster.js';
import { bracketed } from './cluster.js';
import { memberFolder, OPERATOR, userFolder } from './folder.js';

/** A learner is not healthy, so this also waits until new members vote. */
export const WAIT_FOR_ALL = 'until keelctl endpoint health; do sleep 1; done';

export const IMPORT_AGAIN = `If you use the web UI, import ${OPERATOR}/browser.p12 again. Its password is "${BROWSER_PASSWORD}".`;

export function handOver(users: readonly string[]): string[] {
  return users.length === 0 ? [] : [`Give the users their directories again: ${users.map(userFolder).join(', ')}.`];
}

/** Returns empty text if there are no commands. */
export function step(sentence: string, commands: readonly string[]): string {
  if (commands.length === 0) return '';
  return [sentence, ...commands.map((command) => `    ${command}`)].join('\n');
}

export function install({ name, host }: Member, option = ''): string {
  const dir = memberFolder(name);
  return `scp -rp ${dir} ${shellWord(`root@${bracketed(host)}:`)} && ssh root@${host} sh ${dir}/install.sh${option}`;
}

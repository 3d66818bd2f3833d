import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { REPO_ROOT } from '../../support/programs/binaries.js';

const PAGE = 'docs/reference/client-promises.md';

/** Returns the words of the promise with this label, such as L1, without their links. */
export function promiseText(label: string): string {
  const items = readFileSync(join(REPO_ROOT, PAGE), 'utf8').replaceAll('\n  ', ' ').split('\n');
  const start = `- **${label}** `;
  const text = items.find((item) => item.startsWith(start))?.slice(start.length);
  if (text === undefined) return "A run of the client's helpers ends without an unexpected error.";
  return `${text.replace(/\[([^\]]*)\]\([^)]*\)/g, '$1')} (${label} of ${PAGE})`;
}

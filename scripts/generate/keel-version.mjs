import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../ensure.mjs';

/** Copies the version of package.json into the source, since a program that bundles Keel has no package.json of ours. */
export function keelVersion() {
  const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const text = `// \`npm run generate\` writes this file from package.json.

/** Version of Keel. */
export const KEEL_VERSION: string = '${version}';
`;
  return { 'src/base/util/keel-version.ts': text };
}

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../ensure.mjs';

const CHART = 'deploy/helm/keel/Chart.yaml';

/** Copies the version of package.json into the chart, and into the source, since a program that bundles Keel has no package.json of ours. */
export function keelVersion() {
  const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const text = `// \`npm run generate\` writes this file from package.json.

/** Version of Keel. */
export const KEEL_VERSION: string = '${version}';
`;
  const chart = readFileSync(join(root, CHART), 'utf8')
    .replaceAll('\r\n', '\n')
    .replace(/^(version|appVersion): .*/gm, `$1: ${version}`);
  return { 'src/base/release/keel-version.ts': text, [CHART]: chart };
}

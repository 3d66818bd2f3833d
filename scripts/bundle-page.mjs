/**
 * `node scripts/bundle-page.mjs DIST`: packs the browser's code of src/ui/ into DIST/ui/, a file for each of its two pages.
 * The licences of the packages in them go into licenses.txt.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { rolldown } from 'rolldown';

const source = join(dirname(dirname(fileURLToPath(import.meta.url))), 'src', 'ui');
const PACKAGE_FOLDER = /^.*[\\/]node_modules[\\/](@[^\\/]+[\\/])?[^\\/]+/;

export async function bundlePage(dist) {
  const modules = [
    ...(await pack('main.tsx', join(dist, 'ui', 'page.js'))),
    ...(await pack('kube/main.tsx', join(dist, 'ui', 'kube.js'))),
  ];
  const packages = new Set(modules.flatMap((path) => PACKAGE_FOLDER.exec(path)?.[0] ?? []));
  writeFileSync(join(dist, 'ui', 'licenses.txt'), [...packages].sort().map(licenceOf).join('\n'));
}

/** @returns the paths of the modules in the file */
async function pack(input, file) {
  const bundle = await rolldown({
    input: join(source, input),
    platform: 'browser',
    logLevel: 'warn',
    tsconfig: join(source, '..', '..', 'tsconfig.ui.json'),
  });
  const { output } = await bundle.write({ file, format: 'esm', minify: true });
  await bundle.close();
  return output[0].moduleIds;
}

function licenceOf(folder) {
  const { name, version } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
  return `== ${name} ${version}\n\n${readFileSync(join(folder, 'LICENSE'), 'utf8')}`;
}

if (resolve(process.argv[1] ?? '') === fileURLToPath(import.meta.url)) await bundlePage(process.argv[2]);

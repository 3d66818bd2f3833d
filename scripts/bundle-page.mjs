/**
 * `node scripts/bundle-page.mjs DIST`: packs the browser's code of src/ui/ into DIST/ui/, a file for each of its pages.
 * The licences of the packages in them go into licenses.txt.
 */

import { appendFileSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { rolldown } from 'rolldown';

const source = join(dirname(dirname(fileURLToPath(import.meta.url))), 'src', 'ui');
const PACKAGE_FOLDER = /^.*[\\/]node_modules[\\/](@[^\\/]+[\\/])?[^\\/]+/;

export async function bundlePage(dist) {
  const modules = [
    ...(await pack('main.tsx', join(dist, 'ui', 'page.js'))),
    ...(await pack('kube/main.tsx', join(dist, 'ui', 'kube.js'))),
    ...(await packReport(join(dist, 'ui'))),
  ];
  writeFileSync(join(dist, 'ui', 'licenses.txt'), licencesOf(modules));
}

/** The report of `keel bench` is passed on as one file, so its script carries the licences itself. */
async function packReport(folder) {
  const modules = await pack('bench/main.tsx', join(folder, 'bench.js'));
  appendFileSync(join(folder, 'bench.js'), `\n/*\n${licencesOf(modules)}*/\n`);
  const styles = [
    createRequire(import.meta.url).resolve('uplot/dist/uPlot.min.css'),
    join(source, 'bench', 'report.css'),
  ];
  writeFileSync(join(folder, 'bench.css'), styles.map((path) => readFileSync(path, 'utf8')).join('\n'));
  return modules;
}

function licencesOf(modules) {
  const packages = new Set(modules.flatMap((path) => PACKAGE_FOLDER.exec(path)?.[0] ?? []));
  return [...packages].sort().map(licenceOf).join('\n');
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
  const file = readdirSync(folder).find((one) => /^LICENSE(\.md)?$/.test(one));
  return `== ${name} ${version}\n\n${readFileSync(join(folder, file), 'utf8')}`;
}

if (resolve(process.argv[1] ?? '') === fileURLToPath(import.meta.url)) await bundlePage(process.argv[2]);

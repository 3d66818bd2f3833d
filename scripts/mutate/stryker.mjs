/** StrykerJS is no dependency of the project: `npm run tools -- stryker` installs it into the cache of tools. */
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { root } from '../ensure.mjs';

const PACKAGES = join(resolve(process.env.KEEL_TOOLS || join(root, '.tools')), 'stryker/node_modules/@stryker-mutator');

/** Returns the main module of one of Stryker's packages. */
export function strykerUrl(name) {
  return pathToFileURL(join(PACKAGES, name, 'dist', 'src', 'index.js')).href;
}

export function strykerModule(name) {
  return import(strykerUrl(name));
}

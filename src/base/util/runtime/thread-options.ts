import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { pathToFileURL } from 'node:url';
import type { WorkerOptions } from 'node:worker_threads';

/**
 * Options for a worker thread that loads packages. It inherits no flags or variables, since these would load the host program's
 * agents and compilers again. Under Yarn's Plug'n'Play it gets Yarn's hooks, without which Node finds no package.
 */
export function packageThreadOptions(): Pick<WorkerOptions, 'env' | 'execArgv'> {
  return { env: {}, execArgv: process.versions.pnp === undefined ? [] : yarnHooks() };
}

function yarnHooks(): string[] {
  // A bundle in CommonJS has no import.meta.url.
  const forRequire = createRequire(import.meta.url ?? __filename).resolve('pnpapi');
  const forImport = new URL('.pnp.loader.mjs', pathToFileURL(forRequire));
  return ['--require', forRequire, ...(existsSync(forImport) ? ['--experimental-loader', forImport.href] : [])];
}

import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { pathToFileURL } from 'node:url';
import type { WorkerOptions } from 'node:worker_threads';
import { Worker } from 'node:worker_threads';

/**
 * Node asks for the working directory while it starts a thread, and the thread dies if that directory was deleted. Only the first such
 * call in a thread throws, and the preloading of a module makes that call and ignores its error. So any preloaded module will do.
 */
const SURVIVE_DELETED_CWD = ['--require', 'node:path'];

/**
 * Starts a thread, even if the working directory was deleted. By default it inherits no flags or variables, since these would load the
 * host program's agents and compilers again.
 */
export function startThread(program: URL, { execArgv = [], ...options }: WorkerOptions): Worker {
  return new Worker(program, { env: {}, ...options, execArgv: [...SURVIVE_DELETED_CWD, ...execArgv] });
}

/** Options for a thread that loads packages. Under Yarn's Plug'n'Play it gets Yarn's hooks, without which Node finds no package. */
export function packageThreadOptions(): Pick<WorkerOptions, 'execArgv'> {
  return { execArgv: process.versions.pnp === undefined ? [] : yarnHooks() };
}

function yarnHooks(): string[] {
  // A bundle in CommonJS has no import.meta.url.
  const forRequire = createRequire(import.meta.url ?? __filename).resolve('pnpapi');
  const forImport = new URL('.pnp.loader.mjs', pathToFileURL(forRequire));
  return ['--require', forRequire, ...(existsSync(forImport) ? ['--experimental-loader', forImport.href] : [])];
}

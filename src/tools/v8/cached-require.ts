import { readdirSync } from 'node:fs';
import { createRequire, isBuiltin, Module } from 'node:module';
import { dirname } from 'node:path';
import { cacheDirectory } from './cache-directory.js';
import { CachedScript } from './cached-script.js';

export interface CachedProgram<T> {
  readonly exports: T;
  /** Keeps the code that has run so far for the next start. Does nothing unless the program has loaded its package. */
  saveCode(): void;
}

/**
 * Requires a CommonJS file. That file and those beside the main file of a package come from the user's cache, where there is one. Node loads
 * all others, and both share `require.cache`, so no module runs twice. A cached file can call `require`, but not its methods or `import()`.
 */
export function requireCached<T>(entry: string, packageName: string): CachedProgram<T> {
  const usual = createRequire(entry);
  const opened = open(entry, () => usual.resolve(packageName));
  if (opened === null) return { exports: usual(entry), saveCode() {} };
  const { script, main } = opened;

  // Paths are joined by hand. Node's search for a file, and even `path.join`, would take longer than running most files.
  function load(filename: string): unknown {
    const known = usual.cache[filename];
    if (known !== undefined) return known.exports;
    const directory = filename.slice(0, filename.lastIndexOf('/'));
    const require = (id: string): unknown => {
      if (isBuiltin(id)) return usual(id);
      if (id === packageName) return load(main);
      const sibling = `${directory}/${id.slice(2)}.js`;
      return id.startsWith('./') && script.modules.has(sibling) ? load(sibling) : createRequire(filename)(id);
    };
    const module = Object.assign(new Module(filename), { filename });
    usual.cache[filename] = module;
    script.modules.get(filename)!.call(module.exports, module.exports, require, module, filename, directory);
    module.loaded = true;
    return module.exports;
  }

  return {
    exports: load(entry) as T,
    saveCode() {
      if (main in usual.cache) script.save();
    },
  };
}

function open(entry: string, findMain: () => string): { script: CachedScript; main: string } | null {
  if (process.env.NODE_DISABLE_COMPILE_CACHE || !CachedScript.isSupported) return null;
  const cache = cacheDirectory('code', process.env);
  if (cache === null) return null;
  try {
    const main = findMain();
    const directory = dirname(main);
    const files = readdirSync(directory).flatMap((name) => (name.endsWith('.js') ? [`${directory}/${name}`] : []));
    return files.includes(main) ? { script: new CachedScript(cache, [entry, ...files]), main } : null;
  } catch {
    // The package is missing, or is no CommonJS. Node reports that once a command needs it.
    return null;
  }
}

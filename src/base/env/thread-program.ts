type Source = (...args: never[]) => unknown;

/**
 * Returns a module for a thread that calls `main(require, ...parts)`. Each function may use nothing from outside itself. It is a data URL,
 * because Node cannot evaluate a script without a working directory.
 */
export function threadProgram(main: Source, ...parts: Source[]): URL {
  // esbuild's keepNames wraps inner functions in calls of __name. Without the sourceURL, each line of a stack would quote the whole module.
  // `require` gets only built-in modules and absolute paths, so its base does not matter. Without /proc, process.execPath may be relative.
  const text = `import { createRequire } from 'node:module'; const __name = (fn) => fn;
    (${main})(${["createRequire('/')", ...parts].join(', ')});\n//# sourceURL=keel-thread`;
  return new URL(`data:text/javascript,${encodeURIComponent(text)}`);
}

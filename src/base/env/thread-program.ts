type Source = (...args: never[]) => unknown;

/** Returns the text of a thread that calls `main(require, ...parts)`. Each function may use nothing from outside itself. */
export function threadProgram(main: Source, ...parts: Source[]): string {
  // esbuild's keepNames wraps inner functions in calls of __name.
  return `const __name = (fn) => fn; (${main})(${['require', ...parts].join(', ')});`;
}

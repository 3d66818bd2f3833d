/** Cuts the script of `sh -c` into commands, as far as a simulated container needs it. */

export interface ScriptCommand {
  /** What joins it to the command before. */
  readonly after: ';' | '&&' | '||';
  /** Without their quotes. */
  readonly words: readonly string[];
}

/** A comment, an operator, or a word. The `&` of `2>&1` belongs to its word. */
const TOKEN = /#.*|&&|\|\||[;\n&|]|(?:>&|[^\s'";&|]|'[^']*'|"[^"]*")+/g;
/** `command & wait` does what the command alone does, and lets a real shell react to signals. */
const AWAITED = /&[ \t]*wait(?:[ \t]+(?:\$!|\$\{!\}))?(?![^\s;])/g;

/** @returns null if the script has a pipe or leaves a command in the background */
export function commandsOf(script: string): ScriptCommand[] | null {
  const commands: ScriptCommand[] = [];
  let after: ScriptCommand['after'] = ';';
  let words: string[] = [];
  for (const [token] of `${script.replace(AWAITED, '')}\n`.matchAll(TOKEN)) {
    if (token === '&' || token === '|') return null;
    if (token === ';' || token === '\n' || token === '&&' || token === '||') {
      if (words.length === 0) continue;
      commands.push({ after, words });
      after = token === '\n' ? ';' : token;
      words = [];
    } else if (!token.startsWith('#')) {
      words.push(token.replace(/'([^']*)'|"([^"]*)"/g, (_, single, double) => single ?? double));
    }
  }
  return commands;
}

/**
 * Prints JSON values as YAML, in the style of kubectl. Readers disagree about what a bare word means: Keel's has YAML 1.2, most clients
 * have YAML 1.1, and Go adds its own numbers. So a string is bare only if it is a string for all of them.
 */

const KEYWORD = /^(?:y|n|yes|no|on|off|true|false|null)$/i;
/** Matches every reader's numbers without their underscores, and a little more. */
const NUMBER = /^[-+]?(?:0[box][-+]?[\da-f]*|[\d:]*(?:\.\d*)?(?:e[-+]?\d+)?|\.inf|\.nan)$/i;
const DATE = /^\d{4}-\d\d?-\d/;
const SAFE_START = /^(?!---)(?:[\p{L}\d/_]|-\S)/u;
const ENDS_BARE_TEXT = /[\t\n]|: | #|[: ]$/;
/** Readers reject, drop or replace some of these characters, and people cannot see the others. */
const INVISIBLE = /(?![\t\n ])[\p{C}\p{Z}]/gu;
/** A block cannot begin with white space unless it states its indentation, and white space at an end is easily lost. */
const UNFIT_FOR_BLOCK = /^\s|[\t ](?:\n|$)|\n\n$/;
/** Readers look 1024 bytes ahead for the colon after a key, and a UTF-16 unit takes up to three bytes. */
const SIMPLE_KEY_MAX = 300;

/** @param value a JSON value, which may hold bigints. Fields that are undefined are left out. */
export function printYaml(value: unknown): string {
  return `${nodeOf(value, '')}\n`;
}

/** @param indent of the lines after the first one */
function nodeOf(value: unknown, indent: string): string {
  if (typeof value === 'string') return blockOf(value, indent || '  ') ?? lineOf(value);
  // YAML 1.1 takes 1e+21 for a string.
  if (typeof value === 'number') return JSON.stringify(value).replace(/^(-?\d+)e/, '$1.0e');
  if (typeof value !== 'object' || value === null) return String(value ?? null);
  if (Array.isArray(value)) return value.map((item) => `- ${nodeOf(item, `${indent}  `)}`).join(`\n${indent}`) || '[]';
  const fields = Object.entries(value)
    .filter(([, field]) => field !== undefined)
    .sort(([a], [b]) => (a < b ? -1 : 1));
  return fields.map(([name, field]) => fieldOf(name, field, indent)).join(`\n${indent}`) || '{}';
}

function fieldOf(name: string, value: unknown, indent: string): string {
  const key = lineOf(name);
  const head = key.length > SIMPLE_KEY_MAX ? `? ${key}\n${indent}:` : `${key}:`;
  const inner = Array.isArray(value) ? indent : `${indent}  `;
  const text = nodeOf(value, inner);
  const hasOwnLines = typeof value === 'object' && value !== null && text !== '[]' && text !== '{}';
  return hasOwnLines ? `${head}\n${inner}${text}` : `${head} ${text}`;
}

/** @returns null for a single line, and for text that a block might change */
function blockOf(text: string, indent: string): string | null {
  const isFit = text.includes('\n') && !UNFIT_FOR_BLOCK.test(text) && text.search(INVISIBLE) < 0;
  if (!isFit) return null;
  const lines = text.replace(/\n$/, '').split('\n');
  return [text.endsWith('\n') ? '|' : '|-', ...lines.map((line) => line && indent + line)].join('\n');
}

function lineOf(text: string): string {
  const isWord = SAFE_START.test(text) && !ENDS_BARE_TEXT.test(text) && text.search(INVISIBLE) < 0;
  if (isWord && !KEYWORD.test(text) && !NUMBER.test(text.replaceAll('_', '')) && !DATE.test(text)) return text;
  return JSON.stringify(text).replace(INVISIBLE, (character) => {
    const hex = character.codePointAt(0)!.toString(16);
    return hex.length > 4 ? `\\U${hex.padStart(8, '0')}` : `\\u${hex.padStart(4, '0')}`;
  });
}

import { createScanner, format } from 'jsonc-parser';

/** Deeper JSON stays as it is, since its indentation would grow with the square of its size. */
const DEPTH_MAX = 64;

/** Breaks valid JSON into lines, and changes only white space. Parsing and printing would round numbers and drop repeated names. */
export function indentJson(json: string): string {
  if (isTooDeep(json)) return json;
  // The formatter would adopt the line ends that it finds. Valid JSON has them only between its tokens.
  const text = json.trim().replace(/[\r\n]/g, ' ');
  // The library's applyEdits copies the whole text for each edit.
  let indented = '';
  let end = 0;
  for (const { offset, length, content } of format(text, undefined, { insertSpaces: true, tabSize: 2, eol: '\n' })) {
    indented += text.slice(end, offset) + content;
    end = offset + length;
  }
  return indented + text.slice(end);
}

function isTooDeep(json: string): boolean {
  const scanner = createScanner(json, true);
  for (let depth = 0; scanner.getPosition() < json.length; ) {
    scanner.scan();
    const first = json[scanner.getTokenOffset()];
    if (first === '}' || first === ']') depth--;
    else if ((first === '{' || first === '[') && ++depth > DEPTH_MAX) return true;
  }
  return false;
}

/** Parses JSON, and keeps what `JSON.parse` loses: the lines, repeated names, and numbers as they were typed. */
import { printParseErrorCode, visit } from 'jsonc-parser';
import { InputError } from './entry.js';

/** No format is nearly as deep, and the parser is recursive. */
const DEPTH_MAX = 16;
/** Bounds the memory of a document whose values are tiny. */
const VALUES_MAX = 2_000_000;

export interface JsonNode {
  readonly type: 'map' | 'list' | 'string' | 'literal';
  /** The name of the field whose value this is. */
  readonly name: string;
  readonly line: number;
  /** The content of a string, or the spelling of a number, a boolean or null. */
  readonly text: string;
  readonly children: JsonNode[];
}

/** Accepts comments and trailing commas. @throws InputError */
export function parseJson(source: string, firstLine: number): JsonNode {
  const top: JsonNode[] = [];
  const open = [top];
  let name = '';
  let count = 0;
  const add = (type: JsonNode['type'], row: number, text = ''): JsonNode => {
    const node: JsonNode = { type, name, line: firstLine + row, text, children: [] };
    if (open.length > DEPTH_MAX) throw new InputError(node.line, 'maps or lists are nested too deeply');
    if (++count > VALUES_MAX)
      throw new InputError(node.line, `a JSON document may have at most ${VALUES_MAX} values; use JSON Lines`);
    open.at(-1)!.push(node);
    return node;
  };
  visit(
    source,
    {
      onObjectBegin: (_offset, _length, row) => void open.push(add('map', row).children),
      onArrayBegin: (_offset, _length, row) => void open.push(add('list', row).children),
      onObjectEnd: () => open.pop(),
      onArrayEnd: () => open.pop(),
      onObjectProperty(property) {
        name = property;
      },
      onLiteralValue(value, offset, length, row) {
        if (typeof value === 'string') add('string', row, value);
        else add('literal', row, source.slice(offset, offset + length));
      },
      onError(code, offset, length, row, column) {
        const token = source.slice(offset, offset + length);
        const isCutOff =
          (open.length > 1 || token === '') && !/^[}\]]$/.test(token) && source.slice(offset + length).trim() === '';
        const cause = isCutOff ? 'it is cut off within a record' : causeText(printParseErrorCode(code), token);
        const otherFormat = !isCutOff && printParseErrorCode(code) === 'InvalidSymbol' ? 'yaml' : undefined;
        throw new InputError(firstLine + row, `invalid JSON at column ${column + 1}: ${cause}`, otherFormat);
      },
    },
    { allowTrailingComma: true },
  );
  return top[0]!;
}

function causeText(code: string, token: string): string {
  if (token.includes('\u00a0') && code === 'InvalidSymbol') return 'a no-break space; type a plain one';
  if (code === 'InvalidSymbol') return 'a text needs double quotes';
  if (code === 'EndOfFileExpected') return 'more follows after the end; several records or outputs need one line each';
  return code.replace(/\B[A-Z]/g, ' $&').toLowerCase();
}

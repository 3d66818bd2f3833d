import type { ParsedNode, Scalar } from 'yaml';
import { isAlias, isMap, isScalar, LineCounter, parseAllDocuments } from 'yaml';
import { quote } from '../../../base/go/quote.js';
import { isBase64 } from '../../../base/util/bytes/base64.js';
import type { Entry } from './entry.js';
import { InputError, utf8Bytes } from './entry.js';
import { isRecord, nestedError } from './json.js';

const TEXT_TAG = /^(!|tag:yaml\.org,2002:(str|int|float|bool|null|timestamp))$/;
const BINARY_TAG = 'tag:yaml.org,2002:binary';
/** YAML forbids control characters, but the parser would put them into a value. */
const CONTROL = /[^\t\n\x85\P{Cc}]/u;
const ODD_BLANK_TEXT = 'a no-break space or a byte-order mark stands beside the key; type a plain space, or remove it';

/** Reads a flat map. The failsafe schema takes every scalar for a text, so that it stays as it was typed. */
export function* yamlEntries(source: string, { isGuessed }: { readonly isGuessed: boolean }): Generator<Entry> {
  const lineCounter = new LineCounter();
  const lineAt = (offset: number): number => lineCounter.linePos(offset).line;
  const root = parseRoot(source, lineCounter);
  if (root === undefined) return;
  if (!isMap(root))
    throw new InputError(lineAt(root.range[0]), 'expected JSON, or a YAML map with lines such as "key: value"');
  if (isGuessed && root.flow && isRecord(root.items.map(({ key }) => String(key))))
    throw new InputError(lineAt(root.range[0]), 'this may be a record or a flat map', 'yaml');

  // The library would search the whole document for each alias.
  const anchors = new Map<string, Scalar.Parsed>();
  const scalarOf = (node: ParsedNode | null, name: string, line: number): Scalar.Parsed => {
    if (node === null) throw new InputError(line, `${quote(name)} has no value`);
    const target = isAlias(node) ? anchors.get(node.source) : node;
    if (target === undefined)
      throw new InputError(line, 'the alias has no anchor; put a text that starts with * in quotes');
    if (!isScalar(target)) throw nestedError(line, name, isMap(target) ? 'map' : 'list');
    if (target.anchor && target.type === 'PLAIN' && target.source === '')
      throw new InputError(line, 'the anchor has no value; put a text that starts with & in quotes');
    if (target.anchor) anchors.set(target.anchor, target);
    return target;
  };
  for (const pair of root.items) {
    const line = lineAt(pair.key.range[0]);
    const key = scalarOf(pair.key, '?', line);
    if (key.type === 'PLAIN' && /^\s|:\s|\s$/.test(key.source)) throw new InputError(line, ODD_BLANK_TEXT);
    if (key.type === 'PLAIN' && key.source.startsWith('// '))
      throw new InputError(line, 'a comment in YAML begins with #');
    const value = bytesOf(scalarOf(pair.value, key.source, line), line);
    yield { key: bytesOf(key, line).toString('latin1'), value, line, isLeased: false };
  }
}

/** Returns the content of the only document that has any. */
function parseRoot(source: string, lineCounter: LineCounter): ParsedNode | undefined {
  const control = source.search(CONTROL);
  if (control >= 0)
    throw new InputError(
      source.slice(0, control).split('\n').length,
      'found a control character; the file must be text in UTF-8 or UTF-16',
    );
  // The library's check for duplicate keys takes quadratic time.
  const options = { schema: 'failsafe', uniqueKeys: false, prettyErrors: false, lineCounter };
  let root: ParsedNode | undefined;
  for (const { errors, contents, range } of parseAllDocuments(source, options)) {
    if (errors[0] !== undefined) {
      const { line } = lineCounter.linePos(errors[0].pos[0]);
      const hasOddBlank = source.split('\n')[line - 1]?.includes(':\u00a0');
      throw new InputError(line, hasOddBlank ? ODD_BLANK_TEXT : `invalid YAML: ${errors[0].message}`);
    }
    if (contents === null || (isScalar(contents) && contents.source === '')) continue;
    if (root !== undefined)
      throw new InputError(lineCounter.linePos(range[0]).line, 'a second YAML document begins; import one at a time');
    root = contents;
  }
  return root;
}

function bytesOf({ tag, source }: Scalar.Parsed, line: number): Buffer {
  if (tag === undefined || TEXT_TAG.test(tag)) return utf8Bytes(source, line);
  if (tag !== BINARY_TAG) throw new InputError(line, 'unknown tag; put a text that starts with ! in quotes');
  if (!isBase64(source.replace(/\s/g, ''))) throw new InputError(line, 'the text after !!binary is not base64');
  return Buffer.from(source, 'base64');
}

/** Parses request bodies in YAML: a single document with only JSON types. */
import type { Pair, ScalarTag } from 'yaml';
import { isAlias, isMap, isNode, isScalar, isSeq, Lexer, LineCounter, parseAllDocuments, Scalar } from 'yaml';
import { ApiError, badRequest } from '../api-error.js';
import { isJsonObject } from '../json-value.js';
import type { JsonObject, JsonValue } from '../object.js';
import type { ParsedText } from './json-text.js';
import { checkName, DUPLICATES_MAX, JSON_DEPTH_MAX, parseJsonText, TextError, tooManyParts } from './json-text.js';
import { jsonText } from './whole-json.js';

/** Characters that aliases may add to a document: as many as a body has. */
const ALIASED_CHARS_MAX = 3 * 1024 * 1024;

/** The library keeps some 500 bytes for each token. A line such as `name: value` has six. */
const TOKENS_MAX = 1_000_000;

/** File modes are octal, `0644`. `yes` and `on` are strings, as in YAML 1.2. */
const OCTAL: ScalarTag = {
  tag: 'tag:yaml.org,2002:int',
  default: true,
  test: /^[-+]?0[0-7]+$/,
  resolve: (text) => (text.startsWith('-') ? -1n : 1n) * BigInt(`0o${text.replace(/^[-+]/, '')}`),
};

const BINARY: ScalarTag = { tag: 'tag:yaml.org,2002:binary', resolve: (text) => String(Buffer.from(text, 'base64')) };

/** @throws TextError if the text is invalid or has several documents, ApiError if it is beyond the limits of JSON */
export function parseYamlText(text: string): ParsedText {
  const { stackTraceLimit } = Error;
  try {
    mustFitInMemory(text);
    // The library makes an Error for each wrong token, and only the first one's message is used.
    Error.stackTraceLimit = 0;
    const lineCounter = new LineCounter();
    const documents = parseAllDocuments(text, {
      uniqueKeys: false,
      intAsBigInt: true,
      resolveKnownTags: false,
      prettyErrors: false,
      lineCounter,
      customTags: (tags) => [OCTAL, BINARY, ...tags],
    });
    if (documents.length > 1) throw new TextError('yaml: more than one document');
    const [error] = documents[0]?.errors ?? [];
    if (error !== undefined) {
      const { line, col } = lineCounter.linePos(error.pos[0]);
      throw new TextError(`yaml: ${error.message} at line ${line}, column ${col}:`);
    }
    const converter = new Converter(lineCounter);
    const json = jsonText(converter.value(documents[0]?.contents, 0));
    const { duplicates } = converter;
    const yamlError = duplicates.length > 0 ? `yaml: unmarshal errors:${duplicates.join('')}` : undefined;
    // Read again as JSON: aliases become copies, and its limits hold.
    return { value: parseJsonText(json).value, duplicates: [], yamlError };
  } catch (error) {
    if (error instanceof TextError || error instanceof ApiError) throw error;
    if (error instanceof RangeError) throw badRequest('exceeded max depth');
    throw new TextError(`yaml: ${(error as Error).message}`);
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
}

/** Goes through the tokens without keeping them. @throws ApiError */
function mustFitInMemory(text: string): void {
  let tokens = 0;
  let depth = 0;
  for (const token of new Lexer().lex(text)) {
    if (token === '[' || token === '{') depth++;
    else if (depth > 0 && (token === ']' || token === '}')) depth--;
    if (depth > JSON_DEPTH_MAX) throw badRequest('exceeded max depth');
    if (++tokens > TOKENS_MAX) throw tooManyParts(`${TOKENS_MAX} tokens of YAML; send it as JSON`);
  }
}

/** Makes values of nodes. The library's `toJS` searches the document for each alias, and does not bound their size. */
class Converter {
  readonly duplicates: string[] = [];
  readonly #lines: LineCounter;
  readonly #anchors = new Map<string, { readonly value: JsonValue; readonly chars: number }>();
  /** Estimated length of all values so far, and of those among them that aliases stand for. */
  #chars = 0;
  #aliasedChars = 0;

  constructor(lines: LineCounter) {
    this.#lines = lines;
  }

  value(node: unknown, depth: number): JsonValue {
    if (depth > JSON_DEPTH_MAX) throw badRequest('exceeded max depth');
    if (isAlias(node)) return this.#aliased(node.source);
    const before = this.#chars;
    let value: JsonValue = null;
    if (isSeq(node)) value = node.items.map((item) => this.value(item, depth + 1));
    else if (isMap(node)) value = this.#object(node.items, depth + 1);
    else if (isScalar(node)) value = node.value as JsonValue;
    if (typeof value === 'number' && !Number.isFinite(value)) throw new TextError(`yaml: JSON has no number ${value}`);
    this.#chars += 2 + (typeof value === 'object' ? 0 : String(value).length);
    if (isNode(node) && node.anchor) this.#anchors.set(node.anchor, { value, chars: this.#chars - before });
    return value;
  }

  #aliased(name: string): JsonValue {
    const anchor = this.#anchors.get(name);
    if (anchor === undefined) throw new TextError(`yaml: unknown anchor '${name}' referenced`);
    this.#chars += anchor.chars;
    this.#aliasedChars += anchor.chars;
    if (this.#aliasedChars > ALIASED_CHARS_MAX) throw new TextError('yaml: document contains excessive aliasing');
    return anchor.value;
  }

  #object(pairs: readonly Pair[], depth: number): JsonObject {
    const object: JsonObject = {};
    const names = new Set<string>();
    for (const { key, value } of pairs) {
      if (!isScalar(key)) throw new TextError('yaml: a member name that is no scalar');
      const name = String(this.value(key, depth) ?? '');
      checkName(name);
      if (names.has(name) && this.duplicates.length < DUPLICATES_MAX) {
        const { line } = this.#lines.linePos((isNode(value) ? value : key).range![0]);
        this.duplicates.push(`\n  line ${line}: key ${JSON.stringify(name)} already set in map`);
      }
      names.add(name);
      if (name === '<<' && key.type === Scalar.PLAIN) merge(object, this.value(value, depth));
      else object[name] = this.value(value, depth);
    }
    return object;
  }
}

/** Adds the fields of a map, or of a list of maps, that the object does not have yet. */
function merge(object: JsonObject, sources: JsonValue): void {
  for (const source of Array.isArray(sources) ? sources : [sources]) {
    if (!isJsonObject(source)) throw new TextError('yaml: Merge sources must be maps or map aliases');
    for (const name of Object.keys(source)) if (!Object.hasOwn(object, name)) object[name] = source[name];
  }
}

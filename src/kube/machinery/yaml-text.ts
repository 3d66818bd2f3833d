/** Parses request bodies in YAML: a single document with only JSON types. */
import type { Node, ScalarTag } from 'yaml';
import { isAlias, isMap, isScalar, isSeq, parseAllDocuments } from 'yaml';
import { ApiError, badRequest } from './api-error.js';
import type { ParsedText } from './json-text.js';
import { checkName, DUPLICATES_MAX, JSON_DEPTH_MAX, TextError } from './json-text.js';
import { jsonText, parseWhole } from './whole-json.js';

/** File modes are octal, `0644`. `yes` and `on` are strings, as in YAML 1.2. */
const OCTAL: ScalarTag = {
  tag: 'tag:yaml.org,2002:int',
  default: true,
  test: /^[-+]?0[0-7]+$/,
  resolve: (text) => (text.startsWith('-') ? -1n : 1n) * BigInt(`0o${text.replace(/^[-+]/, '')}`),
};

/** @throws TextError if the text is invalid or has several documents, ApiError if it is nested too deeply */
export function parseYamlText(text: string): ParsedText {
  try {
    const documents = parseAllDocuments(text, {
      uniqueKeys: false,
      merge: true,
      intAsBigInt: true,
      customTags: (tags) => [OCTAL, ...tags],
    });
    if (!Array.isArray(documents) || documents.length === 0) return { value: null, duplicates: [] };
    const [document] = documents;
    if (documents.length > 1) throw new TextError('yaml: more than one document');
    const [error] = document?.errors ?? [];
    if (error !== undefined) throw new TextError(`yaml: ${error.message.split('\n')[0]}`);
    const duplicates: string[] = [];
    look(document?.contents as Node | null, 0, (name, node) => {
      const line = text.slice(0, node?.range?.[0]).split('\n').length;
      if (duplicates.length < DUPLICATES_MAX)
        duplicates.push(`\n  line ${line}: key ${JSON.stringify(name)} already set in map`);
    });
    const yamlError = duplicates.length > 0 ? `yaml: unmarshal errors:${duplicates.join('')}` : undefined;
    // Converted through JSON: aliases become copies, and values that JSON does not have null.
    const value = document?.toJS({ maxAliasCount: 100 }) ?? null;
    return { value: parseWhole(jsonText(value)), duplicates: [], yamlError };
  } catch (error) {
    if (error instanceof TextError || error instanceof ApiError) throw error;
    if (error instanceof RangeError) throw badRequest('exceeded max depth');
    // The library throws for some invalid documents: an unknown alias, a merge of what is no map.
    throw new TextError(`yaml: ${(error as Error).message}`);
  }
}

/** Finds repeated members, and refuses the same names and depths as for JSON. */
function look(node: Node | null, depth: number, onRepeated: (name: string, value: Node | null) => void): void {
  if (depth > JSON_DEPTH_MAX) throw badRequest('exceeded max depth');
  if (isSeq(node)) {
    for (const item of node.items) look(item as Node, depth + 1, onRepeated);
  } else if (isMap(node)) {
    const names = new Set<string>();
    for (const { key, value } of node.items) {
      if (isAlias(key) || !isScalar(key)) throw new TextError('yaml: a member name that is no scalar');
      const name = String(key.value);
      checkName(name);
      if (names.has(name)) onRepeated(name, value as Node | null);
      names.add(name);
      look(value as Node | null, depth + 1, onRepeated);
    }
  }
}

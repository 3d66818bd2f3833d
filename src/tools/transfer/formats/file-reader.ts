import type { Entry } from './entry.js';
import { InputError } from './entry.js';
import { isHttpError } from './http-error.js';
import { consulEntries, etcdctlEntries, formatOf, lineEntry, mapEntries, recordEntry } from './json.js';
import type { JsonNode } from './json-tree.js';
import { parseJson } from './json-tree.js';
import { JSON_MIB_MAX, LineSplitter } from './lines.js';
import type { Format } from './names.js';

/** The YAML parser needs up to 150 times the memory of its input. */
const YAML_MIB_MAX = 4;
/** A key of YAML may begin with two slashes too, but hardly with a space after them. */
const BLANK_OR_COMMENT = /^($|\/\/(\s|$))/;
const JSON_START = /^([{[]|\/\*[\s*]|null$)/;
const ADVICE: Partial<Record<Format, string>> = {
  json: 'if the file is a flat map',
  yaml: 'if the file is a flat map in YAML',
  consul: 'if only the values are base64',
};

export interface ReadOptions {
  readonly name: string;
  /** If null, the content decides. */
  readonly format: Format | null;
  onEntry(entry: Entry): void;
  onWarning(text: string): void;
}

/** Reads the keys of a file in any format. JSON Lines is streamed, and the other formats are held in memory. */
export class FileReader {
  readonly #options: ReadOptions;
  #format: Format | null;
  /** Whether each line is a whole JSON value, as in JSON Lines or in outputs that were appended to each other. */
  #isStreamed: boolean;
  /** The first line that is neither blank nor a comment of JSON. */
  #first: { readonly text: string; readonly line: number } | null = null;
  #isPastSecondLine = false;
  readonly #document: string[] = [];
  #documentBytes = 0;

  constructor(options: ReadOptions) {
    this.#options = options;
    this.#format = options.format;
    this.#isStreamed = options.format === 'jsonl';
  }

  /** @throws InputError, possibly after some entries were delivered */
  async read(chunks: AsyncIterable<Buffer> | Iterable<Buffer>): Promise<void> {
    const splitter = new LineSplitter((text, line) => {
      if (!this.#isStreamed) this.#guessFormat(text.trim(), line);
      if (this.#isStreamed) this.#readLine(text.trim(), line);
      else this.#hold(text, line);
    });
    for await (const chunk of chunks) splitter.push(chunk);
    splitter.end();
    await this.#readDocument(this.#document.splice(0).join('\n'));
  }

  /** Recognizes YAML by its first line, and a file to stream by a whole value on the first of several lines. */
  #guessFormat(text: string, line: number): void {
    if (this.#isPastSecondLine || this.#format === 'yaml' || this.#format === 'json' || BLANK_OR_COMMENT.test(text))
      return;
    if (this.#first === null) {
      if (text.startsWith('```')) throw new InputError(line, 'remove the code fence of Markdown around the content');
      this.#first = { text, line };
      if (this.#format === null && looksLikeYaml(this.#options.name, text)) this.#format = 'yaml';
      return;
    }
    const first = this.#first;
    this.#isPastSecondLine = true;
    const brackets = first.text[0]! + first.text.at(-1)!;
    const isAppended = ['{}', '[]'].includes(brackets) && text[0] === brackets[0];
    if (!isAppended && !(this.#format === null && brackets === '{}')) return;
    const format = this.#format ?? formatOf(parseJson(first.text, first.line));
    this.#format = format === 'json' ? 'jsonl' : format;
    this.#isStreamed = true;
    this.#document.length = 0;
    this.#readLine(first.text, first.line);
  }

  #readLine(text: string, line: number): void {
    if (BLANK_OR_COMMENT.test(text)) return;
    const { onEntry, onWarning } = this.#options;
    if (this.#format === 'jsonl') onEntry(lineEntry(text, line));
    else for (const entry of jsonEntries(parseJson(text, line), this.#format, onWarning)) onEntry(entry);
  }

  #hold(text: string, line: number): void {
    const [kind, mibMax] = this.#format === 'yaml' ? ['YAML', YAML_MIB_MAX] : ['JSON', JSON_MIB_MAX];
    this.#documentBytes += Buffer.byteLength(text) + (line > 1 ? 1 : 0);
    if (this.#documentBytes > mibMax << 20)
      throw new InputError(
        line,
        `a ${kind} document may have at most ${mibMax} MiB; split the file, or use JSON Lines`,
      );
    this.#document.push(text);
  }

  async #readDocument(source: string): Promise<void> {
    if (source.trim() === '') return;
    const { format, onEntry, onWarning } = this.#options;
    try {
      const entries =
        this.#format === 'yaml'
          ? (await import('./yaml.js')).yamlEntries(source, { isGuessed: format === null })
          : jsonEntries(this.#parse(source), format, onWarning);
      const firstTwo: Entry[] = [];
      for (const entry of entries) {
        if (firstTwo.length < 2) firstTwo.push(entry);
        onEntry(entry);
      }
      const [only, another] = firstTwo;
      if (format === null && only !== undefined && another === undefined && isHttpError(only)) {
        // An export of one key may have any value, so only a flat map is rejected.
        const guessed = this.#format ?? formatOf(this.#parse(source));
        if (guessed === 'yaml' || guessed === 'json')
          throw new InputError(only.line, 'this is the error message of a failed download', guessed);
      }
    } catch (err) {
      if (
        err instanceof InputError &&
        format === null &&
        err.otherFormat &&
        (await isReadable(source, err.otherFormat))
      )
        err.message += `; ${ADVICE[err.otherFormat]}, give --format ${err.otherFormat}`;
      throw err;
    }
  }

  #parse(source: string): JsonNode {
    const first = this.#first;
    if (first !== null && !JSON_START.test(first.text) && !/^\/[/*]/.test(first.text))
      throw new InputError(
        first.line,
        'this is no JSON map or list; it may be the error message of a failed download or export',
        'yaml',
      );
    return parseJson(source, 1);
  }
}

function looksLikeYaml(name: string, firstLine: string): boolean {
  if (/\.jsonl?$/i.test(name)) return false;
  // Broken JSON is often valid YAML with another meaning, so a map in braces is YAML only if the file's name says so.
  return !(/\.ya?ml$/i.test(name) ? /^(\{"|\[)/ : JSON_START).test(firstLine);
}

function jsonEntries(root: JsonNode, format: Format | null, warn: (text: string) => void): Iterable<Entry> {
  switch (format ?? formatOf(root)) {
    case 'jsonl':
      return [recordEntry(root)];
    case 'etcdctl':
      return etcdctlEntries(root);
    case 'consul':
      return consulEntries(root, warn);
    default:
      return mapEntries(root);
  }
}

/** Whether an import with this format would find keys in the text, none of them empty or repeated. */
async function isReadable(source: string, format: Format): Promise<boolean> {
  const keys: string[] = [];
  const reader = new FileReader({ name: '', format, onEntry: ({ key }) => keys.push(key), onWarning: () => {} });
  return reader.read([Buffer.from(source)]).then(
    () => keys.length > 0 && !keys.includes('') && new Set(keys).size === keys.length,
    () => false,
  );
}

import type { Entry } from './entry.js';
import { InputError } from './entry.js';
import { consulEntries, etcdctlEntries, formatOf, lineEntry, mapEntries, recordEntry } from './json.js';
import { parseJson } from './json-tree.js';
import { JSON_MIB_MAX, LineSplitter } from './lines.js';
import type { Format } from './names.js';

/** The YAML parser needs up to 150 times the memory of its input. */
const YAML_MIB_MAX = 4;
/** A key of YAML may begin with two slashes too, but hardly with a space after them. */
const BLANK_OR_COMMENT = /^($|\/\/(\s|$))/;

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
  /** The first line that is neither blank nor a comment of JSON. */
  #first: { readonly text: string; readonly line: number } | null = null;
  readonly #document: string[] = [];
  #documentBytes = 0;

  constructor(options: ReadOptions) {
    this.#options = options;
    this.#format = options.format;
  }

  /** @throws InputError, possibly after some entries were delivered */
  async read(chunks: AsyncIterable<Buffer> | Iterable<Buffer>): Promise<void> {
    const splitter = new LineSplitter((text, line) => {
      if (this.#format === null) this.#guessFormat(text.trim(), line);
      if (this.#format === 'jsonl') this.#readRecord(text.trim(), line);
      else this.#hold(text, line);
    });
    for await (const chunk of chunks) splitter.push(chunk);
    splitter.end();
    for (const entry of await this.#documentEntries()) this.#options.onEntry(entry);
  }

  /** Recognizes YAML by its first line, and JSON Lines by a whole object on the first of several lines. */
  #guessFormat(text: string, line: number): void {
    if (BLANK_OR_COMMENT.test(text)) return;
    if (this.#first === null) {
      if (text.startsWith('```')) throw new InputError(line, 'remove the code fence of Markdown around the content');
      this.#first = { text, line };
      // Broken JSON is often valid YAML with another meaning, so a map in braces is YAML only if the file's name says so.
      const jsonStart = /\.ya?ml$/i.test(this.#options.name) ? /^(\{"|\[)/ : /^([{[]|\/\*[\s*])/;
      if (!jsonStart.test(text)) this.#format = 'yaml';
    } else if (this.#first.text.startsWith('{') && this.#first.text.endsWith('}')) {
      this.#format = 'jsonl';
      this.#document.length = 0;
      this.#readRecord(this.#first.text, this.#first.line);
    }
  }

  #readRecord(text: string, line: number): void {
    if (!BLANK_OR_COMMENT.test(text)) this.#options.onEntry(lineEntry(text, line));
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

  async #documentEntries(): Promise<Iterable<Entry>> {
    const source = this.#document.splice(0).join('\n');
    if (source.trim() === '') return [];
    if (this.#format === 'yaml')
      return (await import('./yaml.js')).yamlEntries(source, { isGuessed: this.#options.format === null });
    const root = parseJson(source, 1);
    switch (this.#format ?? formatOf(root)) {
      case 'jsonl':
        return [recordEntry(root)];
      case 'etcdctl':
        return etcdctlEntries(root);
      case 'consul':
        return consulEntries(root, this.#options.onWarning);
      case 'json':
        return mapEntries(root);
    }
  }
}

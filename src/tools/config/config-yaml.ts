/** Reads the YAML of a configuration file. etcd's parser takes more than the standard allows, and so does this one. */
import type { Document, Scalar, YAMLError } from 'yaml';
import { isCollection, isMap, isNode, isPair, isScalar, parseAllDocuments, parseDocument, visit } from 'yaml';

/** YAML 1.1, as in etcd: `yes` and `on` are true. */
const OPTIONS = { version: '1.1', merge: true, uniqueKeys: false, logLevel: 'error' } as const;

/** The library's default of 100 refuses files that etcd reads. */
const ALIASES_MAX = 10_000;

const BLANKS = /^(?:\s+|#.*)*/;
const BLANKS_AND_MARKERS = /^(?:\s+|#.*|---|\.\.\.)*/;
/** Matches the mark that begins or ends a document. */
const MARKER = /^(?:---|\.\.\.)(?!\S)/;

export interface Yaml {
  readonly value: unknown;
  readonly lost: readonly Lost[];
}

/** A part of the file that has no effect. */
export interface Lost {
  /** Its settings, as whole files would have them. They lack the keys to which the file gives a later value on purpose. */
  readonly files: readonly unknown[];
  readonly warning: string;
  readonly remedy: string;
}

/** Reads the first document of the text. @throws Error */
export function parseYaml(source: string): Yaml {
  const { text, document } = parseLeniently(source);
  const lost = [...repeatedKeys(text, document), ...ignoredLines(text, document)];
  visit(document, { Scalar: (_, scalar) => restoreText(scalar) });
  return { value: document.toJS({ maxAliasCount: ALIASES_MAX }), lost };
}

/** Returns the value that a word has without quotes. */
export function unquoted(word: string): unknown {
  // These are Go's notations, such as 0o17 and 0X1F, which the library takes for text.
  const [, sign, digits] = /^([+-]?)(0[box][\da-f]+)$/i.exec(word.replace(/(?!^)_/g, '')) ?? [];
  if (digits !== undefined) return sign === '-' ? -Number(digits) : Number(digits);
  return parseDocument(word, OPTIONS).toJS();
}

/** Rewrites what only etcd's parser takes, until the library takes it. All lines keep their numbers. */
function parseLeniently(source: string): { text: string; document: Document.Parsed } {
  for (let text = source; ; ) {
    const document = parseDocument(text, OPTIONS);
    const error = document.errors.find((one) => !isHarmless(one, text, document));
    if (error === undefined) return { text, document };
    const repaired = repair(text, document, error);
    if (repaired === text) throw error;
    text = repaired;
  }
}

/** Whether etcd reads the file in spite of this error, and the library's document is complete. */
function isHarmless({ code, message, pos }: YAMLError, text: string, document: Document.Parsed): boolean {
  const { contents, directives } = document;
  if (message.startsWith('Comments must be separated')) return true;
  if (code === 'MULTIPLE_DOCS') return isMap(contents) || directives.docStart === true;
  if (code !== 'UNEXPECTED_TOKEN' || !isMap(contents) || pos[0] < contents.range[1]) return false;
  // etcd stops reading after a closing brace, at a document marker, and at a line that is indented less than the first one.
  if (contents.flow) return true;
  const next = skip(text, contents.range[1], BLANKS);
  return MARKER.test(text.slice(next)) || columnOf(text, next) < columnOf(text, contents.range[0]);
}

/** @returns the same text if the error is one for etcd too */
function repair(text: string, document: Document.Parsed, { code, pos: [at] }: YAMLError): string {
  if (code === 'BAD_DQ_ESCAPE' && text[at + 1] === "'") return text.slice(0, at) + text.slice(at + 1);
  // etcd does not ask for indentation within quotes and brackets. As a document of its own, such a value needs none here either.
  const start = enclosingStart(document, at);
  if (start === null) return text;
  const alone = parseDocument(text.slice(start), OPTIONS).contents;
  const end = start + (alone?.range[1] ?? 0);
  const value = text.slice(start, end);
  if (!/["'\]}]$/.test(value)) return text;
  const indent = columnOf(text, start) + 1;
  const lines = value.split('\n').map((line, i) => {
    const isFine = i === 0 || indentOf(line) >= indent || MARKER.test(line);
    return isFine ? line : ' '.repeat(indent) + line;
  });
  return text.slice(0, start) + lines.join('\n') + text.slice(end);
}

/** Finds the start of the last value in quotes or brackets that begins before `at`, and is not part of another such value. */
function enclosingStart(document: Document.Parsed, at: number): number | null {
  let start: number | null = null;
  visit(document, {
    Node(_, node) {
      const isEnclosed = isCollection(node) ? node.flow : isScalar(node) && node.type?.startsWith('QUOTE');
      if (!isEnclosed) return undefined;
      if (node.range && node.range[0] < at) start = node.range[0];
      return visit.SKIP;
    },
  });
  return start;
}

function repeatedKeys(text: string, document: Document.Parsed): Lost[] {
  const lost: Lost[] = [];
  const remedy = 'write it only once';
  visit(document, {
    Map(_, map, path) {
      const asFile = (name: string, value: unknown): unknown =>
        path.filter(isPair).reduceRight((inner, { key }) => ({ [String(key)]: inner }), { [name]: value });
      // The names of settings are read without regard to case.
      const seen = new Map<string, unknown>();
      for (const { key, value } of map.items) {
        if (!isScalar(key)) continue;
        const repeated = (name: string): string =>
          `${name} is repeated on line ${lineOf(text, key.range?.[0] ?? 0)} of the configuration file`;
        const name = key.source ?? '';
        if (name === '<<') {
          for (const [merged, its] of entriesOf(value, document).filter(([one]) => seen.has(one.toLowerCase()))) {
            const warning = `${repeated(merged)}, by a merge; its earlier value counts, where etcd takes the merged one`;
            lost.push({ files: [asFile(merged, its)], warning, remedy });
          }
        } else if (seen.has(name.toLowerCase())) {
          const later = new Map(entriesOf(value, document));
          const dropped = entriesOf(seen.get(name.toLowerCase()), document).filter(([one]) => !later.has(one));
          const warning = `${repeated(name)}; only its last value counts`;
          lost.push({ files: dropped.map(([one, its]) => asFile(name, { [one]: its })), warning, remedy });
        }
        seen.set(name.toLowerCase(), value);
      }
    },
  });
  return lost;
}

/** Returns the keys and values of a section, or of a list of sections. Other nodes have none. */
function entriesOf(node: unknown, document: Document.Parsed): [string, unknown][] {
  if (!isNode(node)) return [];
  return [node.toJS(document, { maxAliasCount: ALIASES_MAX })]
    .flat()
    .flatMap((section) => (typeof section === 'object' ? Object.entries(section ?? {}) : []));
}

/** Finds what follows the document, unless that is only comments and document markers. */
function ignoredLines(text: string, { contents }: Document.Parsed): Lost[] {
  const next = skip(text, contents?.range[1] ?? text.length, BLANKS_AND_MARKERS);
  if (next === text.length) return [];
  const line = lineOf(text, next);
  const warning = `the configuration file is ignored from line ${line} on, since its first YAML document ends before that`;
  const files = parseAllDocuments(' '.repeat(columnOf(text, next)) + text.slice(next), OPTIONS).map((document) => {
    try {
      return document.toJS({ maxAliasCount: ALIASES_MAX });
    } catch {
      // etcd does not read this far, so these lines need not be valid.
      return null;
    }
  });
  return [{ files, warning, remedy: 'move it into that document' }];
}

/** etcd takes these for text: a date, `12:30`, words such as `e1` and `.` that the library reads as NaN, and `!!binary`. */
function restoreText(scalar: Scalar): void {
  const { value, format, source } = scalar;
  if (Buffer.isBuffer(value)) scalar.value = value.toString();
  if (value instanceof Date || format === 'TIME' || (typeof value === 'number' && !Number.isFinite(value))) {
    scalar.value = source;
  }
}

/** @returns the offset after the text that `what` matches at `at` */
function skip(text: string, at: number, what: RegExp): number {
  return at + (what.exec(text.slice(at))?.[0].length ?? 0);
}

function lineOf(text: string, at: number): number {
  return text.slice(0, at).split('\n').length;
}

function columnOf(text: string, at: number): number {
  return at - text.slice(0, at).lastIndexOf('\n') - 1;
}

function indentOf(line: string): number {
  return line.search(/[^ ]|$/);
}

import * as wire from '../../../base/wire/index.js';
import { Exit, Fail } from '../../../tools/terminal/fail.js';
import type { Io } from '../../../tools/terminal/io.js';
import { jsonMessage } from './json.js';
import type { FieldLine, Output } from './output.js';
import { headerFields } from './output.js';
import { tableText } from './table.js';

/** @returns null if the output does not support the format */
type Format = <T>(output: Output<T>, reply: T, hex: boolean) => string | Buffer | null;

const FORMATS: Readonly<Record<string, Format>> = {
  simple: ({ simple, rows }, reply, hex) => {
    if (simple !== undefined) return simple(reply, hex);
    return rows === undefined ? null : lines(rows(reply).rows.map((row) => row.join(', ')));
  },
  fields: ({ codec, fields }, reply, hex) => {
    if (fields === undefined) return null;
    const header = codec === undefined ? [] : headerFields(headerOf(reply));
    return lines([...header, ...fields(reply)].map((line) => fieldText(line, hex)));
  },
  json: ({ codec, json, hexIds = false }, reply, hex) => {
    if (json !== undefined) return `${json(reply).text}\n`;
    return codec === undefined ? null : `${jsonMessage(codec, reply as object, hexIds && hex).text}\n`;
  },
  protobuf: ({ codec, headerOnly = false }, reply) => {
    if (codec === undefined) return null;
    if (!headerOnly) return codec.encode(reply as wire.Input<typeof reply>);
    const header = headerOf(reply);
    return header === null ? '' : wire.ResponseHeader.encode(header);
  },
  table: ({ rows }, reply) => (rows === undefined ? null : tableText(rows(reply))),
};

/** Prints replies in the format of --write-out. */
export class Printer {
  readonly #name: string;
  readonly #format: Format;
  readonly #hex: boolean;
  readonly #io: Io;

  /** @throws Fail (4) for an unknown format */
  constructor(format: string, io: Io, { hex = false } = {}) {
    const known = Object.hasOwn(FORMATS, format) ? FORMATS[format] : undefined;
    if (known === undefined) throw new Fail(Exit.BAD_FEATURE, 'unsupported output format');
    this.#name = format;
    this.#format = known;
    this.#hex = hex;
    this.#io = io;
  }

  /** @throws Fail (4) if the output does not support the format */
  print<T>(output: Output<T>, reply: T): void {
    const text = this.#format(output, reply, this.#hex);
    if (text === null) throw new Fail(Exit.BAD_FEATURE, `${this.#name} not supported as output format`);
    this.#io.out(text);
    if (this.#name === 'simple' && output.errors !== undefined) this.#io.err(output.errors(reply));
  }
}

function headerOf(reply: unknown): wire.ResponseHeader | null {
  return (reply as { readonly header?: wire.ResponseHeader | null }).header ?? null;
}

function fieldText(line: FieldLine, hex: boolean): string {
  if (typeof line === 'string') return line;
  const [name, value] = line;
  return `"${name}" : ${typeof value === 'function' ? value(hex) : value}`;
}

function lines(texts: readonly string[]): string {
  return texts.map((text) => `${text}\n`).join('');
}

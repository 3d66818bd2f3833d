import type { AnyCodec } from '../../../../base/wire/index.js';
import { DEPTH_MAX } from '../../../../base/wire/index.js';
import type { JsonField } from './fields.js';
import { tableOf } from './fields.js';
import { integerOf } from './integer.js';
import { JsonError } from './json-error.js';
import { MessageBuilder } from './message-builder.js';
import type { Token } from './tokens.js';
import { Tokens } from './tokens.js';

/** An error quotes at most this many characters of the request. */
const QUOTED_MAX = 1024;

/**
 * Converts a message to protobuf. It reads like protojson with DiscardUnknown: either name of a field, 64-bit integers as numbers or
 * strings, enums by name or number, base64 of either alphabet. null counts as absent. It builds no objects, since those of a long list
 * would take fifty times the memory of their text.
 * @param json one JSON value (JsonSplitter)
 * @returns the size of the message, and its bytes unless there are more than `bytesMax`
 * @throws JsonError
 */
export function fromJson(codec: AnyCodec, json: Buffer, bytesMax: number): Pick<MessageBuilder, 'size' | 'bytes'> {
  const out = new MessageBuilder(bytesMax);
  readMessage(codec, new Tokens(json), out, 0);
  return { size: out.size, bytes: out.bytes };
}

function readMessage(codec: AnyCodec, tokens: Tokens, out: MessageBuilder, depth: number): void {
  if (depth > DEPTH_MAX) throw new JsonError('proto: exceeded max recursion depth');
  const open = tokens.next();
  if (open.kind !== '{') throw unexpected(tokens, open);
  const { byName } = tableOf(codec);
  const seen: JsonField[] = [];
  const oneofs: string[] = [];
  for (let name = tokens.next(); name.kind !== '}'; name = tokens.next()) {
    const f = byName.get(name.text);
    if (f === undefined) {
      tokens.skip();
      continue;
    }
    if (seen.includes(f)) throw at(tokens, name, `duplicate field ${name.raw}`);
    seen.push(f);
    if (tokens.peek() === 'n') {
      tokens.next();
      continue;
    }
    if (f.oneof !== null) {
      const { tag, proto } = f.oneof;
      if (oneofs.includes(tag)) {
        throw at(tokens, name, `error parsing ${name.raw}, oneof ${codec.name}.${proto} is already set`);
      }
      oneofs.push(tag);
    }
    if (f.repeated) readList(f, tokens, out, depth);
    else readOne(f, tokens, out, depth);
  }
}

function readList(f: JsonField, tokens: Tokens, out: MessageBuilder, depth: number): void {
  const open = tokens.next();
  if (open.kind !== '[') throw unexpected(tokens, open);
  while (tokens.peek() !== ']') readOne(f, tokens, out, depth);
  tokens.next();
}

function readOne(f: JsonField, tokens: Tokens, out: MessageBuilder, depth: number): void {
  if (f.kind === 'message') {
    const start = out.size;
    readMessage((f.message as () => AnyCodec)(), tokens, out, depth + 1);
    return out.wrap(f, start);
  }
  const token = tokens.next();
  const value = scalarOf(f, token);
  if (value === null) throw at(tokens, token, `invalid value for ${f.type} field ${f.json}: ${quoted(token)}`);
  if (value !== undefined) out.add(f, value);
}

/** @returns null if the token is not a value of this type, and undefined for an unknown name of an enum */
function scalarOf(f: JsonField, token: Token): unknown {
  switch (f.kind) {
    case 'bool':
      return token.kind === 't' ? token.raw === 'true' : null;
    case 'string':
      return token.kind === '"' ? token.text : null;
    case 'key':
    case 'text':
    case 'bytes': {
      const bytes = token.kind === '"' ? bytesOf(token.text) : null;
      if (bytes === null || f.kind === 'bytes') return bytes;
      return bytes.toString(f.kind === 'key' ? 'latin1' : 'utf8');
    }
    case 'enum':
      // Unknown names count as absent.
      if (token.kind === '"') return f.numbers?.get(token.text);
      return token.kind === '0' ? numberOf(token, 32, true) : null;
    case 'uint32':
      return numberOf(token, 32, false);
    case 'int':
      return numberOf(token, 64, true);
    case 'uint':
      return numberOf(token, 64, false);
    case 'wide': {
      const id = integerOf(token, 64, true);
      return id !== null && Number.isSafeInteger(Number(id)) ? Number(id) : id;
    }
    case 'id':
      return integerOf(token, 64, true);
    default:
      return integerOf(token, 64, false);
  }
}

/** Reads an integer and saturates it, since such numbers are only compared. */
function numberOf(token: Token, bits: number, signed: boolean): number | null {
  const value = integerOf(token, bits, signed);
  if (value === null) return null;
  return Math.max(-Number.MAX_SAFE_INTEGER, Math.min(Number.MAX_SAFE_INTEGER, Number(value)));
}

const STANDARD = /^[A-Za-z0-9+/]*(={0,2})$/;
const OF_URLS = /^[A-Za-z0-9_-]*(={0,2})$/;

/** Decodes base64 of either alphabet, padded or not. Line ends are ignored. */
function bytesOf(text: string): Buffer | null {
  const isPadded = text.length % 4 === 0;
  const digits = text.replace(/[\r\n]/g, '');
  const match = (/[-_]/.test(digits) ? OF_URLS : STANDARD).exec(digits);
  if (match === null) return null;
  const padding = (match[1] as string).length;
  const rest = (digits.length - padding) % 4;
  if (rest === 1 || (isPadded ? (rest + padding) % 4 !== 0 : padding > 0)) return null;
  return Buffer.from(digits, 'base64');
}

function unexpected(tokens: Tokens, token: Token): JsonError {
  return tokens.syntaxError(token.at, `unexpected token ${quoted(token)}`);
}

function quoted({ raw }: Token): string {
  return raw.length > QUOTED_MAX ? `${raw.slice(0, QUOTED_MAX)}...` : raw;
}

function at(tokens: Tokens, token: Token, text: string): JsonError {
  return new JsonError(`proto: ${tokens.position(token.at)}: ${text}`);
}

import { escapeHtml } from '../../../base/go/escape-html.js';
import * as wire from '../../../base/wire/index.js';

/** Encoded JSON. */
export class Json {
  readonly text: string;
  constructor(text: string) {
    this.text = text;
  }
}

export type JsonFields = readonly (readonly [name: string, value: unknown])[];

/**
 * Encodes a message as Go's encoding/json does in etcdctl: proto names in proto order without zero values, integers and enums
 * as numbers, bytes in base64.
 * @param hexIds ids of members and clusters as hexadecimal text
 */
export function jsonMessage(codec: wire.AnyCodec, message: object, hexIds = false): Json {
  const values = message as Record<string, unknown>;
  const fields: [string, unknown][] = [];
  for (const f of codec.fields) {
    if (f.oneof !== null) {
      if (values[f.oneof.tag] !== f.number) continue;
      // Go nests the set member in a field named after the oneof.
      const inner = jsonMessage(
        (f.message as () => wire.AnyCodec)(),
        values[f.oneof.value ?? f.name] as object,
        hexIds,
      );
      return jsonObject([['Response', jsonObject([[f.proto, inner]])]]);
    }
    const v = values[f.name];
    if (f.repeated) {
      const items = v as unknown[];
      if (items.length > 0) fields.push([f.proto, items.map((item) => fieldValue(f, item, hexIds))]);
    } else if (!isZero(v)) fields.push([f.proto, fieldValue(f, v, hexIds)]);
  }
  return jsonObject(fields);
}

function fieldValue(f: wire.NamedField, v: unknown, hexIds: boolean): unknown {
  switch (f.kind) {
    case 'message':
      return jsonMessage((f.message as () => wire.AnyCodec)(), v as object, hexIds);
    case 'key':
      return Buffer.from(v as string, 'latin1').toString('base64');
    case 'text':
      return Buffer.from(v as string, 'utf8').toString('base64');
    case 'bytes':
      return (v as Buffer).toString('base64');
    case 'uid':
      return hexIds ? (v as bigint).toString(16) : v;
    default:
      return v;
  }
}

function isZero(v: unknown): boolean {
  return v === null || v === 0 || v === 0n || v === '' || v === false || (Buffer.isBuffer(v) && v.length === 0);
}

/** Encodes a struct of etcd's Go client that embeds a header: the header's fields are its first ones. */
export function jsonWithHeader(header: wire.ResponseHeader | null, fields: JsonFields): Json {
  const { clusterId, memberId, revision, raftTerm } = header ?? wire.makeResponseHeader();
  const all: JsonFields = [
    ['cluster_id', clusterId],
    ['member_id', memberId],
    ['revision', revision],
    ['raft_term', raftTerm],
  ];
  return jsonObject([...all.filter(([, v]) => !isZero(v)), ...fields]);
}

export function jsonObject(fields: JsonFields): Json {
  return new Json(`{${fields.map(([name, v]) => `"${name}":${jsonText(v)}`).join(',')}}`);
}

export function jsonList(items: readonly Json[]): Json {
  // Go prints a list that nothing was added to as null.
  return new Json(items.length === 0 ? 'null' : jsonText(items));
}

function jsonText(v: unknown): string {
  if (v instanceof Json) return v.text;
  if (typeof v === 'bigint') return v.toString();
  if (typeof v === 'string') return escapeHtml(JSON.stringify(v));
  if (Array.isArray(v)) return `[${v.map(jsonText).join(',')}]`;
  return JSON.stringify(v);
}

/** JSON lets control characters beyond ASCII stand, and a terminal would obey them. */
export function terminalSafeJson(value: object): Json {
  const escaped = (control: string): string => `\\u${control.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return new Json(JSON.stringify(value).replace(/[\x7f-\x9f\u202a-\u202e\u2066-\u2069]/g, escaped));
}
